# SPDX-License-Identifier: Apache-2.0
"""The streams of one address cannot keep it from making requests, or from registering services."""

from __future__ import annotations

import contextlib
import socket

import pytest

from aurora_p2p import AuroraP2PClient
from harness import Cluster, Node, wait_until
from running import Running
from test_connect import connect

LIMIT, RESERVE = 8, 8
UPGRADE = ("Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
           "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n")  # fmt: skip


@pytest.fixture
def limited(cluster: Cluster) -> Node:
    return cluster.add("n0", ["--http-connections-per-address", str(LIMIT)]).wait_converged()


def fill(stack: contextlib.ExitStack, node: Node, path: str, headers: str = "") -> int:
    """Opens streams until the node refuses one. Returns how many it has accepted."""
    node.session.close()
    for count in range(100):
        stream: socket.socket = stack.enter_context(node.dial())
        stream.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n".encode())
        if stream.recv(12).endswith(b"503"):
            stream.close()
            return count
    raise AssertionError("there is no limit")


def test_requests_work_while_streams_fill_the_limit_and_their_reserve(limited: Node) -> None:
    with contextlib.ExitStack() as stack:
        assert fill(stack, limited, "/v1/watch") == LIMIT
        assert fill(stack, limited, "/v1/connect", UPGRADE) == RESERVE
        assert limited.register("web-1").ok
        wait_until(lambda: limited.said("http.refused"), 10, "the refusal is logged")
        (line,) = limited.said("http.refused")
        assert "127.0.0.1" in line and "--http-connections-per-address" in line
    wait_until(lambda: limited.metric("aurora_http_connections") == 1, 10, "all have closed")
    with contextlib.ExitStack() as stack:
        assert fill(stack, limited, "/v1/watch") == LIMIT


async def test_websocket_in_the_reserve_can_register_but_not_watch(limited: Node) -> None:
    early = await connect(limited)
    with contextlib.ExitStack() as stack:
        assert fill(stack, limited, "/v1/watch") == LIMIT - 1
        late = await connect(limited)
        await late.say("watch", query="")
        assert (await late.hears("error"))["status"] == 503
        await late.say("register", peer_id="late", port=0)
        await late.hears("registered")
        await early.say("watch", query="")
        await early.hears("snapshot")


def test_cached_choices_leave_room_for_other_programs(limited: Node) -> None:
    limited.register("db-1", [f"db{LIMIT}"])
    with AuroraP2PClient(limited.url(""), auto_register=False) as client:
        peers = [client.choose(f"db{number}", cached=True) for number in range(LIMIT + 1)]
        assert peers[LIMIT].peer_id == "db-1", "a refused watch polls instead"
        with Running([limited], "run", "--id", "job", "--", "cat"):
            wait_until(lambda: "job" in limited.peers(), 20, "aurora run has registered")
