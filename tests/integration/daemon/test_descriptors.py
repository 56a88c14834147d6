# SPDX-License-Identifier: Apache-2.0
"""A node with few file descriptors closes idle connections for new clients, and always keeps enough
descriptors for its disk, control socket and gossip."""

from __future__ import annotations

import contextlib
import http.client
import select
import socket
from typing import Any, Iterator, List

import pytest

from harness import aurora, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

FEW = 128
HEALTH = b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n"


@contextlib.contextmanager
def crowd(node: Any, count: int, says: bytes = b"") -> Iterator[List[socket.socket]]:
    """Opens this many connections, from the same address as most tests, and keeps them open."""
    with contextlib.ExitStack() as stack:
        socks = [stack.enter_context(node.dial()) for _ in range(count)]
        for sock in socks:
            with contextlib.suppress(OSError):  # the node has already closed the connection
                sock.sendall(says)
        yield socks


def ask(node: Any, source: str, method: str, path: str, body: str = "") -> int:
    """Sends a request from this source address. Returns the HTTP status."""
    host, _, port = node.http.rpartition(":")
    connection = http.client.HTTPConnection(host, int(port), 5, source_address=(source, 0))
    with contextlib.closing(connection):
        connection.request(method, path, body or None)
        return connection.getresponse().status


def started(cluster: Any, *options: str, descriptors: int = FEW) -> Any:
    prefix = ["prlimit", f"--nofile={descriptors}"]
    return cluster.add("n0", list(options), prefix=prefix).wait_converged()


@pytest.mark.parametrize("says", [b"", HEALTH], ids=["silent", "asked once"])
@pytest.mark.parametrize("threads", ["1", "3"])
def test_idle_connections_keep_nobody_out(cluster: Any, says: bytes, threads: str) -> None:
    node = started(cluster, "--http-threads", threads)
    with crowd(node, 2 * FEW, says) as socks:
        for number in range(2 * FEW):
            body = f'{{"peer_id":"p{number}","port":1}}'
            assert ask(node, "127.0.0.2", "POST", "/register", body) == 200
        node.wait_saved(f"p{2 * FEW - 1}")
        assert "p1" in aurora("peers", AURORA_NODE=node.url(""))
        assert "converged" in aurora("status", "--data", node.data)
        other = cluster.add("n1")
        wait_until(lambda: other.sees_alive(["n0", "n1"]), 10, "another node joins")
        closed = select.poll()
        for sock in socks:
            closed.register(sock, select.POLLRDHUP)
        assert len(closed.poll(0)) > FEW
    # The counter omits spare connections, which the node closes after one response.
    assert says or node.metric("aurora_http_connections_replaced_total") > FEW
    assert "Too many open files" not in node.log()


def test_even_with_fewer_than_the_node_would_keep_somebody_is_answered(cluster: Any) -> None:
    node = started(cluster, descriptors=24)
    with crowd(node, FEW):
        assert ask(node, "127.0.0.2", "POST", "/register", '{"peer_id":"p","port":1}') == 200
        node.wait_saved("p")
    assert node.metric("aurora_http_accept_errors_total") == 0


def test_a_client_that_asks_now_and_then_keeps_its_connection(cluster: Any) -> None:
    """When descriptors run out, the node closes idle connections of the address that has many, not
    the single connection of another client."""
    node = started(cluster)
    host, _, port = node.http.rpartition(":")
    client = http.client.HTTPConnection(host, int(port), 5, source_address=("127.0.0.2", 0))
    with contextlib.closing(client), crowd(node, 1):
        client.connect()
        first = client.sock
        for _ in range(5):
            with crowd(node, FEW):
                client.request("GET", "/health")
                assert client.getresponse().read()
        assert client.sock is first


def test_what_is_in_use_is_not_closed(cluster: Any) -> None:
    """Open streams are never closed to make room. Instead, each address may open only a limited
    number, which leaves room for other clients."""
    node = started(cluster)
    watch = b"GET /v1/watch HTTP/1.1\r\nHost: x\r\n\r\n"
    with contextlib.ExitStack() as stack:
        streams: List[socket.socket] = []

        def refused() -> bool:
            sock = stack.enter_context(node.dial())
            sock.sendall(watch)
            is_refused = sock.recv(12) != b"HTTP/1.1 200"
            streams.extend([] if is_refused else [sock])
            return is_refused

        wait_until(refused, 10, "there are too many")
        assert FEW // 4 < len(streams) < FEW // 2
        for _ in range(FEW):
            assert ask(node, "127.0.0.2", "GET", "/health") == 200
        for sock in streams:
            sock.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                while True:
                    assert sock.recv(65536) != b"", "it was closed"
