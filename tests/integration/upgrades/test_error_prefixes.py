# SPDX-License-Identifier: Apache-2.0
"""The previous release's clients match the beginning of these messages, so they must not change."""

from __future__ import annotations

from typing import Any

import pytest
import websockets.version

from harness import Cluster, Node, aurora, secret_file, wait_until
from test_connect import connect

WEBSOCKETS_MAJOR = int(websockets.version.version.split(".")[0])
HEADERS_OPTION = "additional_headers" if WEBSOCKETS_MAJOR >= 14 else "extra_headers"


def bearer(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"}


def expect(response: Any, status: int, prefix: str) -> None:
    assert (response.status_code, response.json()["error"][: len(prefix)]) == (status, prefix)


async def expect_over_websocket(
    node: Node, status: int, prefix: str, kind: str, members: Any, token: str = ""
) -> None:
    client = await connect(node, **{HEADERS_OPTION: bearer(token) if token else {}})
    await client.say(kind, **members)
    error = await client.until("error")
    assert (error["status"], error["error"][: len(prefix)]) == (status, prefix)


@pytest.fixture(name="protected")
def node_with_a_protected_peer(node: Node) -> Node:
    assert node.post("/v1/peers", {"peer_id": "kai", "port": 0, "archetypes": ["a"]}).ok
    wait_until(lambda: "kai" in node.peers(), 10, "the peer is listed")
    return node


async def test_unknown_peer(node: Node) -> None:
    """The JavaScript client registers again after this error."""
    expect(node.get("/v1/peers/kai"), 404, "unknown peer")
    expect(node.post("/v1/peers/kai/heartbeat", {}), 404, "unknown peer")
    expect(node.post("/v1/peers/kai/messages", "hello"), 404, "unknown peer")
    client = await connect(node)
    await client.say("register", peer_id="mia", port=0, archetypes=["a"])
    await client.until("registered")
    await client.say("send", to="kai", data=1)
    assert (await client.until("error"))["error"].startswith("unknown peer")


async def test_wrong_lease_token(protected: Node) -> None:
    """`aurora listen` and `aurora serve` ask for --token after this error."""
    wrong = "x" * 32
    expect(protected.post("/v1/peers/kai/heartbeat", {}, headers=bearer(wrong)), 403, "token:")
    peer = {"peer_id": "kai", "port": 0, "archetypes": ["a"], "lease_token": wrong}
    await expect_over_websocket(protected, 403, "token:", "register", peer)


async def test_refused_sender(protected: Node) -> None:
    """`aurora ask` sends the job anonymously after this error."""
    expect(protected.post("/v1/ask?archetype=a&from=kai", {}), 403, "from:")
    job = {"query": "archetype=a", "from": "kai", "data": 1}
    await expect_over_websocket(protected, 403, "from:", "ask", job)


async def test_missing_access_token(cluster: Cluster) -> None:
    """The command requests a token from the local node after this error."""
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys, "--access", "write"]).wait_converged()
    peer = {"peer_id": "kai", "port": 0, "archetypes": ["a"]}
    expect(node.post("/v1/peers", peer), 401, "access token")
    expect(node.post("/v1/ask?archetype=a", {}, headers=bearer("aurora_x")), 401, "access token")
    await expect_over_websocket(node, 401, "access token", "register", peer)


def test_unknown_route(node: Node) -> None:
    """The command reports that the node is too old after this error."""
    expect(node.get("/v1/later"), 404, "no such path")


def test_messages_begin_with_an_id(node: Node) -> None:
    """aurora-wake finds the id with a regular expression."""
    assert node.get("/v1/peers/kai/messages?peek=true&wait=0").ok
    assert node.post("/v1/peers/kai/messages", "hello").ok
    assert node.get("/v1/peers/kai/messages?peek=true").text.startswith('{"messages":[{"message":"')
