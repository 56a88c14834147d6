# SPDX-License-Identifier: Apache-2.0
"""`aurora serve` runs commands as a shell would, and keeps working whatever they and callers do."""

import concurrent.futures
import os
import select
import signal
import subprocess
import sys
import time

import pytest
import requests

from harness import AURORA, aurora, ended, environment, wait_until
from history_peers import PEERS, call_tool, peer_environment, rpc
from running import Running
from test_acknowledging import PYTHON, WEB, wait_read
from test_cli_serve import kai

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def ask(node, text, query=""):
    return requests.post(node.url(f"/v1/peers/kai/ask{query}"), data=text, timeout=40)


def test_answer_equals_that_of_a_pipeline(node, tmp_path):
    text = "first\n" + "more than a pipe holds\n" * 20000
    scripts = [
        "exec > >(sleep 0.2; tee /dev/null); echo late",
        "echo one; echo two > /dev/stdout; echo three",
        "read x; cat /dev/stdin",
        "exec <&-; echo unread",
        "tee /dev/stderr",
    ]
    with kai(node, f"exec bash {tmp_path}/script"):
        for script in scripts:
            (tmp_path / "script").write_text(script)
            shell = subprocess.run(["bash", "-c", script], input=text, text=True,
                                   capture_output=True, check=True)  # fmt: skip
            assert ask(node, text).text == shell.stdout, script


@pytest.mark.parametrize("rest", ["echo alive >&2) >/dev/null", "echo alive)"])
def test_background_process_can_keep_its_streams(node, tmp_path, rest):
    os.mkfifo(tmp_path / "gate")
    with kai(node, f"(cat {tmp_path}/gate; {rest} & echo started") as server:
        response = ask(node, "x")
        assert response.text == "started\n"
        assert ("X-Worker-Warning" in response.headers) == ("/dev/null" not in rest)
        (tmp_path / "gate").write_text("")
        server.wait_line("alive", of="err")


def test_every_caller_is_warned_of_output_that_is_still_open(node, tmp_path):
    """A failed command's error is still its own last line."""
    os.mkfifo(tmp_path / "gate")
    script = f"""cat {tmp_path}/gate & case $(cat) in
        fail) echo first >&2; echo no disk >&2; exit 1;; long) seq 300000;; quiet) ;; *) echo part
        esac"""
    python = "c.register()\nfor job in 'x', 'long': c.ask(to='kai', data=job)"
    web = "for (const job of ['x', 'long']) await c.ask(null, job, { to: 'kai' }); await c.close();"
    with kai(node, script, "--jobs", "16"), concurrent.futures.ThreadPoolExecutor(8) as pool:
        programs = [pool.submit(ended, *words, node.url(""), env=peer_environment()) for words in (
            [sys.executable, "-c", PYTHON.replace('"kai"', '"ada"') + python],
            [PEERS["web"][0], "--input-type=module", "-e", WEB.replace("kai", "bob") + web],
        )]  # fmt: skip
        command = pool.submit(ended, AURORA, "--node", node.http, "ask", "--to", "kai", "x",
                              stdin=subprocess.DEVNULL, env=environment())  # fmt: skip
        mcp = pool.submit(call_tool, node, "max", rpc("ask", to="kai", task="x"))
        failed, long = (pool.submit(ask, node, job) for job in ("fail", "long"))
        ids = [node.post("/v1/peers/kai/messages?from=mia", text).json()["message"]
               for text in ("x", "quiet", "fail")]  # fmt: skip
        warning = long.result().headers["X-Worker-Warning"]
        assert failed.result().json()["error"].splitlines()[-1] == "no disk"
        assert warning in mcp.result()
        assert command.result().stdout == "part\n" and warning in command.result().stderr
        assert [one.result().stderr.count(warning) for one in programs] == [2, 2]
        wait_read(node, ids)
    (tmp_path / "gate").write_text("")
    replies = node.get("/v1/peers/mia/messages?peek=true&wait=15").json()["messages"]
    assert sorted((one["data"] for one in replies), key=lambda data: ids.index(data["re"])) == [
        {"re": ids[0], "text": "part\n", "warning": warning},
        {"re": ids[1], "text": "", "warning": warning},
        {"re": ids[2], "text": "", "error": "no disk"},
    ]
    assert f"part (warning: {warning})" in aurora("--node", node.http, "read", "mia")


def test_queued_task_waits_for_a_command_that_cannot_start(node, tmp_path):
    command = tmp_path / "command"
    command.symlink_to("/bin/cat")
    server = Running([node], "serve", "--id", "kai", "--", str(command))
    try:
        server.wait_line("kai serves", of="err")
        command.unlink()
        message = node.post("/v1/peers/kai/messages?from=mia", "hello").json()["message"]
        server.wait_line("cannot run", of="err")
        command.symlink_to("/bin/cat")
        replies = requests.get(node.url("/v1/peers/mia/messages?wait=30"), timeout=40).json()
        assert [one["data"] for one in replies["messages"]] == [{"re": message, "text": "hello"}]
    finally:
        server.process.kill()
        server.process.wait()


def test_command_that_ignores_sigterm_is_killed(node):
    with kai(node, 'trap "" TERM; [ "$(cat)" = quick ] || sleep 60; echo done'):
        assert not ask(node, "slow", "?timeout=1").ok
        assert ask(node, "quick", "?timeout=30").text == "done\n"


@pytest.mark.parametrize("worker_exits", [False, True])
def test_redirected_child_that_ignores_sigterm_is_killed(node, tmp_path, worker_exits):
    os.mkfifo(tmp_path / "gate")
    child = f"(trap '' TERM; exec sleep 60 3>{tmp_path}/gate) >/dev/null 2>&1"
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with kai(node, f'[ "$(cat)" = quick ] || {child}; echo done') as server:
            begun = time.monotonic()
            asked = pool.submit(ask, node, "slow", "?timeout=2")
            with open(tmp_path / "gate") as gate:
                assert not asked.result().ok
                assert ask(node, "quick", "?timeout=30").text == "done\n"
                if worker_exits:
                    server.process.terminate()
                assert select.select([gate], [], [], 20)[0], "the child's end of the pipe is closed"
                assert time.monotonic() - begun > 6, "it had time to clean up"


def test_worker_registers_again_after_its_lease_has_ended_during_a_stall(node):
    token = "lease-token-of-kai-123456"
    with kai(node, "cat", "--token", token) as server:
        server.process.send_signal(signal.SIGSTOP)
        assert node.post("/v1/peers/kai/messages?from=mia", "hello").ok
        own = {"Authorization": f"Bearer {token}"}
        assert requests.delete(node.url("/v1/peers/kai"), headers=own, timeout=5).ok
        server.process.send_signal(signal.SIGCONT)
        assert ask(node, "again", "?wait=true&timeout=15").text == "again"
        replies = requests.get(node.url("/v1/peers/mia/messages?wait=15"), timeout=30).json()
        assert [one["data"]["text"] for one in replies["messages"]] == ["hello"]


def test_unread_replies_do_not_fill_the_workers_mailbox(node):
    def send(to, sender):
        response = node.post(f"/v1/peers/{to}/messages?from={sender}", "x" * 1048000)
        return f"/v1/messages/{response.json()['message']}"

    assert node.get("/v1/peers/sensor/messages?recent=true").ok
    for _ in range(16):  # uses up kai's share of the mailbox
        send("sensor", "kai")
    with kai(node, "cat"):
        first, *_, last = [send("kai", "sensor") for _ in range(9)]
        wait_until(lambda: node.get(first).json()["state"] == "read", 30, "a reply is dropped")
        assert node.get(last).json()["state"] == "delivered", "a harmless backlog is kept"


def test_queued_task_survives_a_restart_of_the_only_worker(node, tmp_path):
    def task(text):
        call = {"name": "ask", "arguments": {"to": "review", "task": text}}
        body = {"jsonrpc": "2.0", "id": text, "method": "tools/call", "params": call}
        return requests.post(node.url("/mcp/mia"), json=body, timeout=55).json()["result"]

    os.mkfifo(tmp_path / "gate")
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        with kai(node, f"cat {tmp_path}/gate", "--archetype", "review") as server:
            pool.submit(task, "first")
            with open(tmp_path / "gate", "w"):
                second = pool.submit(task, "second")
                wait_until(lambda: node.metric("aurora_jobs_waiting") == 1, 10, "it is queued")
                server.process.terminate()
                server.wait_line("no longer accepting", of="err")
            server.process.wait(15)
        with kai(node, "tr a-z A-Z", "--archetype", "review"):
            assert "SECOND" in second.result()["content"][0]["text"]
