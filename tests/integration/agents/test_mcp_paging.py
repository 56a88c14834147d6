# SPDX-License-Identifier: Apache-2.0
"""Coding agents get MCP results in pages, and scripts get them whole."""

from __future__ import annotations

import json
import re
from typing import Any

import pytest

from dialogue import Program
from harness import AURORA, Cluster, Node, wait_until
from test_job_queries import worker

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

PAGE_MAX_BYTES = 10_000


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
        assert not is_whole({"User-Agent": ""}), "the same mode as the agent's last client"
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


def test_client_without_a_session_keeps_its_pages_on_another_node(cluster: Cluster) -> None:
    def send(node: Node, name: str, body: Any) -> Any:
        """Sends neither a session ID nor a User-Agent."""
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
