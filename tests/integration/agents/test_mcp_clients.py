# SPDX-License-Identifier: Apache-2.0
"""The official clients of the Model Context Protocol work unmodified, at different nodes."""

import json
import pathlib
import subprocess

import pytest
import requests

import npm
from harness import AURORA, aurora, run, wait_until
from python_stage import answers
from test_messages import Listener

pytestmark = pytest.mark.extended("needs npm")

SOURCES = pathlib.Path(__file__).resolve().parent / "mcp"


def test_agents_of_both_eras_and_over_stdio_work_together(cluster):
    one, other = cluster.start(2)
    folder = npm.installed(SOURCES)
    command = ["sh", "-c", "echo looks good: $(cat)"]
    worker = Listener([other], "serve", "--archetype", "review", "--", *command)
    try:
        cluster.wait_everywhere(lambda node: node.peers(archetype="review"), 10, "a reviewer")
        ended = subprocess.run(
            ["node", "agents.mjs", one.url(""), other.url(""), str(AURORA)],
            cwd=folder,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
    finally:
        worker.process.kill()
        worker.process.wait()
    assert ended.returncode == 0, ended.stderr
    said = [json.loads(line) for line in ended.stdout.splitlines()]
    assert [status for _, status, _ in said] == ["done"] * 8, said
    texts = [text for _, _, text in said]
    assert "kai" in texts[1] and "fixing the tests" in texts[1] and "review" in texts[1]
    assert texts[2].startswith("From ") and texts[2].endswith(":\n> looks good: int main(){}\n")
    assert "From mia" in texts[4] and "May I rebase?" in texts[4]
    assert sum("From kai" in text and "At one." in text for text in texts[5:]) == 1


def call(node, tool, **arguments):
    """Calls a tool as the agent mia. Returns the text of its result."""
    params = {"name": tool, "arguments": arguments}
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    answer = requests.post(node.url("/mcp/mia"), json=request, timeout=120)
    return answer.json()["result"]["content"][0]["text"]


def test_scripts_see_what_an_agent_is_doing(node):
    call(node, "set_status", doing="fixing tests")
    wait_until(lambda: "fixing tests" in aurora("peers", "--node", node.http), 60, "its status")


def test_an_agent_hears_once_that_a_crash_has_ended_its_tasks(node):
    assert call(node, "read_messages") == "No new messages."
    node.kill()
    node.start()
    assert "have been lost; send those tasks again" in call(node, "read_messages")
    assert call(node, "read_messages") == "No new messages."


def test_a_script_that_ends_its_input_gets_all_answers(node, tmp_path):
    pings = [json.dumps({"jsonrpc": "2.0", "id": number, "method": "ping"}) for number in range(20)]
    # From a file, `aurora mcp` reads EOF while all requests still wait for their responses.
    script = tmp_path / "script"
    script.write_text("\n".join([*pings, ""]))
    with script.open() as source:
        said = run(AURORA, "mcp", "--node", node.url(""), stdin=source)
    assert {json.loads(line)["id"] for line in said.splitlines()} == set(range(20))


def test_a_batch_is_refused_not_ignored(node):
    ping = {"jsonrpc": "2.0", "id": 1, "method": "ping"}
    said = json.loads(run(AURORA, "mcp", "--node", node.url(""), input=json.dumps([ping]) + "\n"))
    assert said["id"] is None and "Not a valid JSON-RPC message" in said["error"]["message"]


def test_the_next_node_is_asked_if_one_is_stopping(node, server):
    stopping = server(answers('{"error":"this node is stopping"}', "503 Service Unavailable"))
    ping = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "ping"})
    nodes = ["--node", node.url(""), "--node", stopping.url]  # the last --node is tried first
    said = run(AURORA, "mcp", *nodes, input=ping + "\n")
    assert stopping.connections > 0 and json.loads(said).get("result") == {}, said


def test_an_error_of_a_proxy_has_a_cause(server):
    proxy = server(answers("<html>nobody is there</html>", "502 Bad Gateway"))
    ping = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "ping"})
    said = json.loads(run(AURORA, "mcp", "--node", proxy.url, input=ping + "\n"))
    assert "502" in said["error"]["message"]


def test_the_name_of_a_folder_is_not_cut_inside_a_character(node, tmp_path):
    folder = tmp_path / ("a" + "\u00fc" * 40)
    folder.mkdir()
    ping = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "ping"})
    said = run(AURORA, "mcp", "--node", node.url(""), input=ping + "\n", cwd=folder)
    assert json.loads(said)["id"] == 1
