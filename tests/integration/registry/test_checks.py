# SPDX-License-Identifier: Apache-2.0
"""Health checks: a node checks the peers that are registered there and send no heartbeats."""

from __future__ import annotations

import http.client
import json
import socket
from typing import Any, Callable, Iterator, List

import pytest

import harness
from python_stage import Server, read_request

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


class Service:
    """A program with a health page."""

    def __init__(self, server: Callable[..., Server]) -> None:
        self.status = "200 OK"
        self.asked = ""
        self.port = server(self._answer).port

    def _answer(self, sock: socket.socket, _server: Server) -> None:
        self.asked = read_request(sock)
        sock.sendall(f"HTTP/1.1 {self.status}\r\nConnection: close\r\n\r\n".encode())


@pytest.fixture
def service(server: Callable[..., Server]) -> Iterator[Service]:
    yield Service(server)


def health(node: Any, peer_id: str) -> Any:
    return node.get(f"/v1/peers/{peer_id}").json().get("health")


def ids(node: Any, *states: str) -> List[str]:
    peers = node.get("/v1/peers", params={"health": states}).json()["peers"]
    return [peer["peer_id"] for peer in peers]


def test_a_peer_is_as_healthy_as_its_page_says(cluster: Any, service: Service) -> None:
    home, other = cluster.start(2)
    closed = harness.free_port()
    web = {"peer_id": "web", "port": service.port, "ttl_seconds": 10}
    assert home.register("by-heartbeat").status_code == 200
    harness.aurora("--node", home.url(""), "register", "gone", "--port", closed, "--ttl", 10,
                   "--check", "tcp")  # fmt: skip
    assert home.post("/register", {**web, "check": {"path": "/health?full"}}).status_code == 200
    registered = home.get("/v1/peers/web").json()
    cluster.wait_everywhere(lambda node: health(node, "web") == "healthy", 5, "healthy")
    cluster.wait_everywhere(lambda node: health(node, "gone") == "unhealthy", 5, "found closed")
    assert service.asked.startswith("GET /health?full HTTP/1.1\r\n")
    assert ids(other, "healthy", "unknown") == ["by-heartbeat", "web"]
    found = other.peers(health=["unhealthy", "healthy"])
    assert [found[name]["health"] for name in sorted(found)] == ["unhealthy", "healthy"]

    healthy = other.get("/v1/watch?health=healthy", stream=True)
    service.status = "302 Found\r\nLocation: /elsewhere"
    cluster.wait_everywhere(lambda node: health(node, "web") == "unhealthy", 8, "unhealthy")
    assert any(b'"reason":"filter"' in line for line in healthy.iter_lines(chunk_size=1))
    healthy.close()
    reason = f"its health check of http://127.0.0.1:{service.port}/health?full returned 302"
    assert reason in harness.aurora("--node", other.url(""), "why", "web")
    service.status = "103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 204 No Content"
    cluster.wait_everywhere(lambda node: health(node, "web") == "healthy", 8, "healthy again")
    assert home.get("/v1/peers/web").json()["last_seen"] > registered["last_seen"]

    home.wait_saved("web")
    home.kill()
    home.start(seeds=[other])
    service.asked = ""
    harness.wait_until(lambda: service.asked, 8, "the restarted home goes on")
    harness.wait_until(lambda: ids(home) == ["by-heartbeat", "web"], 8, "nobody renews the other")


def test_a_host_that_may_be_a_load_balancer_is_not_asked(cluster: Any, service: Service) -> None:
    """Peers behind a load balancer seem to have its address, so a health check could make the
    node request any page from it. The test's load balancer is 127.0.0.2, and sends no
    X-Forwarded-For."""
    unsure, sure = cluster.add("unsure"), cluster.add("sure", ["--trust-proxy", "none"])
    body = json.dumps({"peer_id": "x", "port": service.port, "check": {"path": "/admin"}})

    def register_from_there(node: Any) -> http.client.HTTPResponse:
        balancer = http.client.HTTPConnection(node.url("")[7:], source_address=("127.0.0.2", 0))
        balancer.request("POST", "/register", body)
        return balancer.getresponse()

    refusal = register_from_there(unsure)
    assert (refusal.status, b"--trust-proxy" in refusal.read()) == (400, True)
    assert register_from_there(sure).status == 200
