# SPDX-License-Identifier: Apache-2.0
"""Behaviour that differed between releases 1.3.0 and 1.4.0 works for the programs of both."""

from __future__ import annotations

import contextlib
import http.server
import json
import pathlib
import re
import subprocess
from typing import Any, Iterator

import pytest

from dialogue import Program
from harness import AURORA, NODE, Cluster, Node, aurora, ended, environment, run, wait_until
from model_server import model_server, running, serving
from own_network import own_network  # noqa: F401  (a fixture)
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGE_MAX_BYTES = 10_000


@contextlib.contextmanager
def worker(node: Node, peer_id: str, *words: str) -> Iterator[None]:
    with Running([node], "serve", "--id", peer_id, *words):
        wait_until(lambda: node.post(f"/v1/peers/{peer_id}/ask", {}).ok, 15, "it accepts jobs")
        yield


def worker_for(node: Node, query: str) -> str | int:
    """Sends a job. Returns the worker's id, or the status of the error."""
    response = node.post(f"/v1/ask?{query}", {})
    return response.headers.get("Aurora-Peer", response.status_code)


# --- Jobs ---


def test_job_for_a_model_reaches_its_server(node: Node) -> None:
    with model_server("llama") as server, serving(node, "pc", server.url, "--archetype", "gpu"):
        for query in ("archetype=llama", "archetype=gpu&archetype=llama",
                      "archetype=llama&key=k&archetype=gpu&wait=true"):  # fmt: skip
            assert worker_for(node, query) == "pc", query
        assert worker_for(node, "archetype=llama&exclude=pc") == 404
        aurora("--node", node.http, "ask", "llama", "hello")


def test_model_takes_no_jobs_of_a_worker_that_is_away(node: Node) -> None:
    with worker(node, "kai", "--archetype", "other", "--archetype", "review", "--", "cat"):
        pass
    wait_until(lambda: "kai" not in node.peers(), 20, "the worker has gone")
    for _ in range(2):
        with model_server("llama", "review") as server:
            with serving(node, "pc", server.url, "--archetype", "gpu"):
                assert worker_for(node, "archetype=llama") == "pc"
                for query in ("", "archetype=llama&", "archetype=gpu&archetype=llama&"):
                    assert worker_for(node, f"{query}archetype=review") == 404, query
        node.replace(node.program).wait_converged()


def test_model_takes_no_jobs_of_a_worker_whose_id_is_used_again(node: Node) -> None:
    with model_server("review") as server, serving(node, "pc", server.url, "--archetype", "gpu"):
        with worker(node, "kai", "--archetype", "review", "--", "cat"):
            pass
        wait_until(lambda: "kai" not in node.peers(), 20, "the worker has gone")
        assert node.get("/v1/peers/kai/messages?peek=true").ok
        wait_until(lambda: "kai" in node.peers(), 20, "the reader is listed")
        assert worker_for(node, "archetype=review") == 404
        with worker(node, "kai", "--archetype", "other", "--", "cat"):
            assert worker_for(node, "archetype=review") == 404
        wait_until(lambda: "kai" not in node.peers(), 20, "the second worker has gone")
        assert worker_for(node, "archetype=review") == 404


def test_model_takes_no_jobs_from_a_node_that_missed_the_worker(cluster: Cluster) -> None:
    first = cluster.start(1)[0]
    with model_server("llama", "review") as server:
        with serving(first, "pc", server.url, "--archetype", "gpu"):
            assert worker_for(first, "archetype=review") == "pc"  # the node caches this match
            with worker(first, "kai", "--archetype", "review", "--", "cat"):
                pass
            wait_until(lambda: "kai" not in first.peers(), 20, "the worker has gone")
            late = cluster.add("late")
            wait_until(lambda: worker_for(late, "archetype=llama") == "pc", 20, "it has joined")
            wait_until(lambda: worker_for(late, "archetype=review") == 404, 5, "it is refused")
            assert worker_for(late, "archetype=gpu&archetype=review") == 404
            for choice in ("key=a", "to=all"):
                for name, status in (("review", 404), ("llama", 200)):
                    response = late.post(f"/v1/ask?archetype={name}&{choice}", {})
                    assert response.status_code == status, (choice, name)
            assert late.get("/at/review/").status_code == 200


def query_of(size: int, last: str) -> str:
    query = "archetype=echo" + "".join(f"&exclude={number:0100}" for number in range(37))
    return query + "&exclude=".ljust(size - len(query) - len(last), "x") + last


def test_job_query_is_used_in_full_or_rejected(cluster: Cluster) -> None:
    nodes = cluster.start(2)
    with worker(nodes[0], "bob", "--archetype", "echo", "--", "cat"):
        wait_until(lambda: "bob" in nodes[1].peers(), 15, "both nodes know the worker")
        for node in nodes:
            assert worker_for(node, query_of(4096, "&exclude=ada")) == "bob"
            assert worker_for(node, query_of(4096, "&exclude=bob")) == 404
            assert worker_for(node, query_of(4097, "&exclude=bob")) == 400
            for key in ("key=k", "key=" + "k" * 100):
                assert worker_for(node, query_of(4096, "&exclude=ada") + f"&{key}") == "bob"
                assert worker_for(node, f"{key}&" + query_of(4096, "&exclude=bob")) == 404
                assert worker_for(node, f"{key}&" + query_of(4097, "&exclude=ada")) == 400
            assert worker_for(node, "archetype=echo&key=" + "k" * 9000) == 400
    assert nodes[0].post(f"/v1/peers/bob/ask?exclude={'x' * 4096}", {}).status_code == 400


# --- MCP ---


def rpc(method: str, **params: Any) -> dict[str, Any]:
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}


def session(node: Node, client: str) -> dict[str, str]:
    response = node.post("/mcp/mia", rpc("initialize", clientInfo={"name": client}))
    return {"Mcp-Session-Id": response.headers["Mcp-Session-Id"]}


def call(node: Node, tool: str, headers: Any = None, query: str = "", **arguments: Any) -> Any:
    body = rpc("tools/call", name=tool, arguments=arguments)
    return node.post(f"/mcp/mia{query}", body, headers=headers).json()["result"]


def text_of(result: Any) -> str:
    assert not result.get("isError"), result
    return str(result["content"][0]["text"])


def test_only_coding_agents_get_an_answer_in_pages(node: Node) -> None:
    def is_whole(headers: Any = None, query: str = "") -> bool:
        text = text_of(call(node, "ask", headers, query, to="counter", task="count"))
        assert text.count("\n> ") == 5000 or len(text) <= PAGE_MAX_BYTES
        return len(text) > PAGE_MAX_BYTES

    with worker(node, "counter", "--", "seq", "5000"):
        assert is_whole() and not is_whole(query="?paged=true")
        script, agent = session(node, "my-script"), session(node, "codex-mcp-client")
        assert is_whole(script) and not is_whole(agent)
        assert is_whole({"User-Agent": "curl/7.88.1"}), "a script without a session"
        assert not is_whole({"User-Agent": ""}), "`aurora mcp` of 1.4.0"
    node.replace(node.program).wait_converged()
    with worker(node, "counter", "--", "seq", "5000"):
        assert is_whole(script) and not is_whole(agent), "sessions survive a restart"


def test_paged_is_a_boolean_or_is_rejected(node: Node) -> None:
    with worker(node, "counter", "--", "seq", "5000"):
        for value, is_paged in (("1", True), ("TRUE", True), ("on", True), ("0", False)):
            text = text_of(call(node, "ask", None, f"?paged={value}", to="counter", task="count"))
            assert (len(text) <= PAGE_MAX_BYTES) == is_paged, value
    assert node.post("/mcp/mia?paged=yes", rpc("ping")).status_code == 400


@pytest.mark.parametrize("client, options, is_paged", [
    ("my-script", [], False), ("my-script", ["--paged"], True), ("claude-code", [], True),
])  # fmt: skip
def test_aurora_mcp_keeps_its_pages_across_a_restart(
    node: Node, client: str, options: list[str], is_paged: bool
) -> None:
    words = [str(AURORA), "--node", node.http, "mcp", "--name", "mia", *options]
    with Program(*words, stderr=None) as mcp:
        mcp.tell(json.dumps(rpc("initialize", clientInfo={"name": client})))
        mcp.says("serverInfo")
        node.replace(node.program).wait_converged()
        call(node, "list_peers")
        assert node.post("/v1/peers/mia/messages", "x" * 30_000).ok
        mcp.tell(json.dumps(rpc("tools/call", name="read_messages")))
        text = text_of(json.loads(mcp.says("content"))["result"])
        assert (len(text) <= PAGE_MAX_BYTES) == is_paged


def test_old_aurora_mcp_keeps_its_pages_on_a_node_that_missed_its_start(cluster: Cluster) -> None:
    def send(node: Node, name: str, body: Any) -> Any:
        """Like `aurora mcp` up to 1.4.0, sends neither a session ID nor a User-Agent."""
        return node.post(f"/mcp/{name}", body, headers={"User-Agent": ""}).json()["result"]

    def is_paged(node: Node, name: str) -> bool:
        send(node, name, rpc("ping"))
        assert node.post(f"/v1/peers/{name}/messages", "x" * 30_000).ok
        result = send(node, name, rpc("tools/call", name="read_messages"))
        return len(text_of(result)) <= PAGE_MAX_BYTES

    first, second = cluster.start(2)
    clients = {"moves": "claude-code", "stays": "opencode", "script": "my-script"}
    for name, client in clients.items():
        send(first, name, rpc("initialize", clientInfo={"name": client}))
    wait_until(lambda: set(clients) <= set(second.peers()), 15, "both nodes know the clients")
    assert is_paged(second, "moves") and not is_paged(second, "script")
    first.replace(first.program).wait_converged()
    assert is_paged(first, "stays")


def test_script_reads_its_whole_backlog_once(node: Node) -> None:
    call(node, "list_peers")
    messages = ["x" * 500_000, *map(str, range(120))]
    for message in messages:
        assert node.post("/v1/peers/mia/messages", message).ok
    assert re.findall("^> (.*)", text_of(call(node, "read_messages")), re.M) == messages
    assert "\n> " not in text_of(call(node, "read_messages"))


def test_extra_argument_is_ignored_unless_it_is_misspelled(node: Node) -> None:
    assert not call(node, "set_status", doing="reviewing", request_id="17").get("isError")
    assert not call(node, "list_peers", can="review", scan=True).get("isError")
    for name in ("wiat", "Wait", "recnt"):
        arguments: Any = {name: True}
        assert call(node, "read_messages", **arguments).get("isError"), name
    assert call(node, "list_peers", session(node, "opencode"), skill="review").get("isError")


# --- Addresses ---


def test_program_may_use_the_wildcard_address_but_a_browser_may_not(node: Node) -> None:
    host = f"0.0.0.0:{node.http.rpartition(':')[2]}"
    with model_server("llama") as server, serving(node, "pc", server.url):
        for agent, status in (("curl/7.88.1", 200), ("Mozilla/5.0", 403)):
            for path in ("/to/pc/", "/at/llama/", "/v1/peers/kai/messages"):
                response = node.get(path, headers={"Host": host, "User-Agent": agent})
                assert response.status_code == status, (agent, path)


@pytest.mark.usefixtures("own_network")
def test_host_without_a_port_reaches_4780_or_else_80(cluster: Cluster) -> None:
    def reached(*words: str, **variables: str) -> str:
        return str(json.loads(aurora(*words, "status", "--json", **variables))["name"])

    cluster.add("old", ["--http", "127.0.0.1:80"]).wait_converged()
    assert reached("--node", "127.0.0.1") == reached(AURORA_NODE="127.0.0.2,localhost") == "old"
    cluster.add("new", ["--http", "127.0.0.1:4780"], seeds=[]).wait_converged()
    assert reached("--node", "127.0.0.1") == "new"


@pytest.mark.usefixtures("own_network")
def test_another_server_on_port_80_gets_no_token() -> None:
    tokens = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            tokens.append(self.headers.get("Authorization"))
            self.send_error(404)

    with running(http.server.HTTPServer(("127.0.0.1", 80), Handler)):
        aurora("--node", "127.0.0.1", "--api-key", "secret", "members", status=2)
    assert not any(tokens)


# --- Environment variables ---

ANY_PORTS = ["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"]


def run_until_ready(*words: Any, **variables: Any) -> str:
    """Returns the log up to that point."""
    command = [str(word) for word in (NODE, *ANY_PORTS, *words)]
    env = environment(**{name: str(value) for name, value in variables.items()})
    with subprocess.Popen(command, env=env, stderr=subprocess.PIPE, text=True) as process:
        try:
            log = ""
            for line in process.stderr or []:
                log += line
                if " ready: " in line:
                    return log
            raise AssertionError(f"it has exited: {log}")
        finally:
            process.terminate()


def config_with(folder: pathlib.Path, text: str) -> pathlib.Path:
    (folder / "node.conf").write_text(text)
    return folder / "node.conf"


def test_aurora_data_of_a_running_node_does_not_stop_a_second(node: Node) -> None:
    own = node.folder / "own"
    shared = {"AURORA_DATA": node.data, "AURORA_LOG_LEVEL": "info", "AURORA_ZONE": "eu"}
    run_until_ready(**shared)
    run_until_ready("--config", config_with(node.folder, f"data = {own}"), **shared)
    assert (own / "identity").exists()
    variables = environment(AURORA_DATA=str(node.data), AURORA_NAME="configured-by-variables")
    assert ended(NODE, *ANY_PORTS, env=variables).returncode == 1


@pytest.mark.parametrize("used, has_name, chosen", [
    ([], False, "file"), (["file"], False, "file"), (["file", "variable"], False, "file"),
    (["variable"], False, "variable"), (["file"], True, "variable"),
])  # fmt: skip
def test_node_keeps_its_directory_if_the_file_and_aurora_data_differ(
    tmp_path: pathlib.Path, used: list[str], has_name: bool, chosen: str
) -> None:
    for name in used:
        run_until_ready("--data", tmp_path / name)
    config = config_with(tmp_path, f"data = {tmp_path / 'file'}")
    variables = environment(AURORA_DATA=str(tmp_path / "variable"), AURORA_LOG_LEVEL="info",
                            AURORA_NAME="n1" if has_name else "")  # fmt: skip
    assert str(tmp_path / chosen) in run(NODE, "--check", "--config", config, env=variables)


def test_node_warns_if_aurora_data_overrides_the_file(tmp_path: pathlib.Path) -> None:
    run_until_ready("--data", tmp_path / "variable")
    config = config_with(tmp_path, f"data = {tmp_path / 'file'}")
    assert "config.warning" not in run_until_ready(AURORA_DATA=tmp_path / "variable")
    log = run_until_ready("--config", config, AURORA_DATA=tmp_path / "variable")
    assert "config.warning" in log


def test_aurora_data_alone_selects_the_directory(tmp_path: pathlib.Path) -> None:
    run_until_ready(AURORA_DATA=tmp_path / "data")
    assert (tmp_path / "data/identity").exists()


@pytest.mark.parametrize("text, host", [("http = 127.0.0.1", "127.0.0.1"), ("", "0.0.0.0")])
def test_variables_of_the_image_do_not_override_http_in_a_file(
    tmp_path: pathlib.Path, text: str, host: str
) -> None:
    last_stage = (ROOT / "Containerfile").read_text().rpartition("\nFROM ")[2]
    variables = environment(**dict(re.findall(r"(AURORA_\w+)=(\S+)", last_stage)))
    settings = run(NODE, "--settings", "--config", config_with(tmp_path, text), env=variables)
    assert json.loads(settings)["http"] == [{"host": host, "port": 4780}]
