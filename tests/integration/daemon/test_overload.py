# SPDX-License-Identifier: Apache-2.0
"""A node whose connections are used up still answers health checks, and renews its own peers."""

from __future__ import annotations

import contextlib
import socket
from typing import Iterator

import pytest
import requests

from harness import Cluster, Node, wait_until

LIMIT, SPARES = 32, 4
READY = b"GET /ready HTTP/1.0\r\n\r\n"
# Each reaches one of the two limits, on behalf of a load balancer.
LIMITS = {
    "node": ["--http-connections", str(LIMIT), "--trust-proxy", "127.0.0.1", "--http-threads", "2"],
    "address": ["--http-connections-per-address", str(LIMIT)],
}


@pytest.fixture(params=LIMITS)
def node(cluster: Cluster, request: pytest.FixtureRequest) -> Node:
    node = cluster.add("n0", LIMITS[request.param]).wait_converged()
    assert node.register("own").ok
    return node


@contextlib.contextmanager
def occupied(node: Node, count: int) -> Iterator[None]:
    """Keeps this many connections busy with requests whose body never arrives."""
    wait_until(lambda: node.metric("aurora_http_connections") == 1, 10, "others have closed")
    node.session.close()
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            client = stack.enter_context(node.dial())
            client.sendall(b"POST /register HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n"
                           b"Expect: 100-continue\r\n\r\n")  # fmt: skip
            assert status_of(client) == 100
        yield


def status_of(client: socket.socket) -> int:
    return int(client.recv(12)[9:])


def is_refused(response: requests.Response) -> bool:
    return response.status_code == 503 and response.headers["Retry-After"] == "1"


def test_only_health_checks_and_renewals_are_served(node: Node) -> None:
    with occupied(node, LIMIT):
        for _ in range(2 * SPARES):
            assert node.get("/ready").status_code == 200
            assert node.get("/health").status_code == 200
            assert node.heartbeat("own").status_code == 200
            assert node.post("/v1/peers/own/heartbeat", None).status_code == 200
        assert is_refused(node.heartbeat("unknown"))
        assert is_refused(node.register("new"))
        assert is_refused(node.get("/discover"))
        assert is_refused(node.get("/v1/watch", stream=True))
    wait_until(lambda: node.get("/discover").ok, 10, "the overload has ended")
    assert list(node.peers()) == ["own"]
    assert node.metric("aurora_http_connections_refused_total") >= 4


def test_a_health_check_is_not_replaced_before_its_request_arrives(node: Node) -> None:
    with occupied(node, LIMIT - 1), node.dial() as check:
        assert node.get("/health").ok
        check.sendall(READY)
        assert status_of(check) == 200


@pytest.mark.extended("waits for a timeout")
def test_silent_clients_lose_their_spare_connections(node: Node) -> None:
    with occupied(node, LIMIT), contextlib.ExitStack() as stack:
        silent = [stack.enter_context(node.dial()) for _ in range(SPARES + 1)]
        assert [status_of(client) for client in silent] == [503] * (SPARES + 1)
        wait_until(lambda: node.get("/ready").ok, 10, "a spare connection is free")
