# SPDX-License-Identifier: Apache-2.0
"""Tests which STUN and TURN servers /v1/ice lists, depending on their health."""

import socket

import pytest

from fake_relay import fake_relay
from harness import aurora, secret_file, wait_until


@pytest.fixture
def start(cluster, tmp_path):
    def start_node(*services, options=()):
        cluster.options = ["--turn-secret-file", secret_file(tmp_path / "turn", "north"), *options]
        for service in services:
            cluster.options += ["--service", service]
        return cluster.start(1)[0]

    return start_node


def urls(node):
    return {server["urls"][0] for server in node.get("/v1/ice").json()["ice_servers"]}


def peers(node, query):
    return node.get(f"/v1/peers?{query}").json()["peers"]


def maintain(node, peer_id):
    aurora("maintenance", peer_id, "on", "--node", node.url(""))


@pytest.mark.parametrize("kind", ["stun", "turn"])
def test_unhealthy_server_is_omitted_while_an_equivalent_one_is_healthy(start, kind):
    with fake_relay() as relay, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        port, other_port = relay.port, closed.getsockname()[1]
        node = start(
            f"{kind} 127.0.0.1:{port} id=healthy",
            f"{kind} 127.0.0.2:{port} interval=1",
            f"{kind} 127.0.0.1:{other_port} interval=1",
            f"turn 127.0.0.3:{port} archetype=turn-tls interval=1",
            f"{kind} 192.0.2.1:{other_port} check=none",
        )
        wait_until(lambda: len(peers(node, "health=unhealthy")) == 3, 30, "three failed checks")
        wait_until(lambda: peers(node, "health=healthy"), 30, "a passed check")
        irreplaceable = {
            f"{kind}:127.0.0.1:{other_port}",
            f"turns:127.0.0.3:{port}?transport=tcp",
            f"{kind}:192.0.2.1:{other_port}",
        }
        assert urls(node) == irreplaceable | {f"{kind}:127.0.0.1:{port}"}
        maintain(node, "healthy")
        assert urls(node) == irreplaceable | {f"{kind}:127.0.0.2:{port}"}


def test_last_servers_are_omitted_in_maintenance(start):
    node = start("turn 127.0.0.1:3479 check=none", options=["--stun", "127.0.0.1:0"])
    wait_until(lambda: len(peers(node, "")) == 2, 30, "both servers")
    assert len(urls(node)) == 2
    for peer in peers(node, ""):
        maintain(node, peer["peer_id"])
    assert urls(node) == set()
    assert "maintenance" in node.get("/v1/ice").json()["no_turn_because"]


def test_relay_of_a_dead_node_is_omitted_while_an_equivalent_one_remains(cluster, tmp_path):
    cluster.options = ["--turn-secret-file", secret_file(tmp_path / "turn", "north")]
    survivor, _, victim = cluster.start(3)
    for number, (node, port) in enumerate([(survivor, 3479), (victim, 3479), (victim, 443)], 1):
        node.register(f"turn-{number}", archetypes=["turn"], address=f"192.0.2.{number}",
                      port=port, ttl_seconds=600)  # fmt: skip
    wait_until(lambda: len(urls(survivor)) == 3, 30, "all relays are listed")
    victim.kill()
    wait_until(lambda: urls(survivor) == {"turn:192.0.2.1:3479", "turn:192.0.2.3:443"}, 30,
               "only the replaceable relay is omitted")  # fmt: skip
