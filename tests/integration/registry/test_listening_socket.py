# SPDX-License-Identifier: Apache-2.0
"""On its own machine, a node tells a successor from a second ID by the listening socket."""

import socket

import pytest

from harness import wait_until

pytestmark = pytest.mark.extended("waits for several checks")


def listen(port=0, host="127.0.0.1"):
    family = socket.AF_INET6 if host == "::" else socket.AF_INET
    return socket.create_server((host, port), family=family, reuse_port=True,
                                dualstack_ipv6=host == "::")  # fmt: skip


def record(node, peer_id):
    return node.get(f"/v1/peers/{peer_id}").json()


def register(node, peer_id, server):
    body = {"peer_id": peer_id, "port": server.getsockname()[1], "archetypes": [peer_id],
            "check": {"interval_seconds": 1}}  # fmt: skip
    assert node.post("/register", body).ok
    wait_until(lambda: record(node, peer_id)["health"] == "healthy", 10, f"{peer_id} is healthy")


def assert_still_renewed(node, peer_id):
    renewals = set()

    def has_three_renewals():
        renewals.add(record(node, peer_id)["last_seen"])
        return len(renewals) >= 3

    wait_until(has_three_renewals, 15, f"checks renew {peer_id}")
    assert record(node, peer_id)["health"] == "healthy"


def test_only_ids_of_the_new_socket_survive_an_outage(cluster):
    node = cluster.add("n0").wait_converged()
    with listen() as old:
        port = old.getsockname()[1]
        for name in "dead", "restarted":
            register(node, name, old)
    for name in "dead", "restarted":
        wait_until(lambda: record(node, name)["health"] == "unhealthy", 10, f"{name} has failed")
    with listen(port) as new:
        for name in "restarted", "successor":
            register(node, name, new)
        wait_until(lambda: record(node, "dead").get("replaced"), 10, "the dead peer is replaced")
        assert_still_renewed(node, "restarted")


def test_server_that_restarts_between_two_checks_may_add_an_id(cluster):
    node = cluster.add("n0").wait_converged()
    with listen() as old:
        register(node, "web", old)
        new = listen(old.getsockname()[1])  # so that no check finds the port closed
    with new:
        register(node, "admin", new)
        assert_still_renewed(node, "web")


@pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0", "::"])
def test_second_id_right_after_a_restart_of_the_node(cluster, host):
    node = cluster.add("n0").wait_converged()
    with listen(host=host) as server:
        register(node, "web", server)
        assert node.stop() == 0
        node.start()
        node.wait_converged()
        register(node, "admin", server)
        assert_still_renewed(node, "web")


def test_workers_that_share_a_port_do_not_replace_each_other(cluster):
    node = cluster.add("n0").wait_converged()
    with listen() as first:
        register(node, "first", first)
        # With this many, the kernel almost certainly hands the check to another socket.
        others = [listen(first.getsockname()[1]) for _ in range(50)]
        register(node, "other", others[0])
        assert_still_renewed(node, "first")
        for other in others:
            other.close()
        assert_still_renewed(node, "first")
