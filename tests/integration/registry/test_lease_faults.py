# SPDX-License-Identifier: Apache-2.0
"""Slow faults on real nodes, with every kind of lease.

tests/scenario/test_conflicts.c has the same faults in virtual time, but no WebSocket leases.
"""

import contextlib
import json

import pytest

from harness import TimedOut, wait_until
from lease_kinds import Plain, Protected, SelfCertifying, throughout
from lease_kinds import make_peers, network  # noqa: F401  (fixtures)
from test_conflicts import PEER_COUNT, Link, heal
from test_recovery import crash_before_saving, delete_while_home_is_down

pytestmark = [pytest.mark.extended("needs root", minutes=2),
              pytest.mark.release_check("waits for leases to expire")]  # fmt: skip

TTL_MIN_S = 10
LOGS_MAX = 8  # a node keeps this many logs of each member


@pytest.fixture
def split(network, make_peers):  # noqa: F811
    """Returns a function that registers peers, and then isolates a node that is not their home.
    The WebSocket peer has moved from that node, and is still connected to it."""

    def start(**options):
        home, _, isolated = network.start(3)
        peers = make_peers(**options)
        for node in (isolated, home):
            peers.send("register", node, 1111)
            network.wait_in_sync()
        peers.expect(network.nodes, 1111)
        network.isolate(isolated)
        return network, peers, home, isolated

    return start


def test_delete_after_a_heartbeat_at_an_isolated_node_lasts(split):
    cluster, peers, home, isolated = split()
    peers.insist("heartbeat", isolated)
    peers.send("delete", home)
    heal(cluster)
    peers.expect(cluster.nodes, None, for_s=0.5)


def test_lease_that_expires_at_an_isolated_node_does_not_remove_a_live_peer(split):
    cluster, peers, home, isolated = split(ttl_s=TTL_MIN_S)
    peers.insist("heartbeat", isolated)  # the last one before a load balancer avoids this node
    peers.each("disconnect", isolated)

    def has_expired_there():
        peers.send("heartbeat", home)
        return not peers.wrong([isolated], "port", None)

    wait_until(has_expired_there, 3 * TTL_MIN_S, "the isolated node's leases have expired")
    cluster.heal()

    def is_listed_everywhere():
        peers.send("heartbeat", home)
        return not peers.wrong(cluster.nodes, "port", 1111)

    wait_until(is_listed_everywhere, 15, "all nodes list the peers again")
    cluster.wait_in_sync()
    for _ in throughout(1):
        assert is_listed_everywhere()


def test_update_at_a_node_that_flap_damping_keeps_dead_does_not_remove_a_live_peer(split):
    """A node that is declared dead twice waits 25 s before it refutes that."""
    cluster, peers, home, isolated = split(ttl_s=TTL_MIN_S)
    peers.each("disconnect", isolated)

    def is_dead():
        peers.send("heartbeat", home)
        return home.members()[isolated.name] == "dead"

    wait_until(is_dead, 30, "the node is declared dead")
    cluster.heal()
    wait_until(lambda: not is_dead(), 30, "the node has refuted its death")
    cluster.wait_in_sync()
    cluster.isolate(isolated)
    wait_until(is_dead, 30, "the node is declared dead again")
    for _ in throughout(TTL_MIN_S + 1):
        assert is_dead()
    peers.insist("register", isolated, 2222)
    peers.each("disconnect", isolated)
    cluster.heal()
    for _ in throughout(TTL_MIN_S + 2):
        peers.send("heartbeat", home)
    peers.expect(cluster.nodes, 2222)


@pytest.mark.parametrize("second", ["update", "delete"])
@pytest.mark.parametrize("kind", [Plain, Protected, SelfCertifying])
def test_second_of_two_sequential_writes_at_different_nodes_wins(cluster, kind, second):
    nodes = cluster.start(3)
    links, peers = [Link(node) for node in nodes], [kind(f"p{i}") for i in range(PEER_COUNT)]
    bodies = [[json.dumps(peer.body(port)).encode() for port in (1, 2, 3)] for peer in peers]
    for peer, (body, _, _) in zip(peers, bodies):
        assert links[0].send(peer, "POST", peer.route, body) == 200
    cluster.wait_views_equal()
    for number, (peer, (_, earlier, later)) in enumerate(zip(peers, bodies)):
        last = ("POST", peer.route, later) if second == "update" else ("DELETE", peer.path())
        assert links[number % 3].send(peer, "POST", peer.route, earlier) == 200
        assert links[(number + 1) % 3].send(peer, *last) == 200
    expected = {peer.id: 3 for peer in peers} if second == "update" else {}

    def lost(node):
        listed = {name: peer["port"] for name, peer in node.peers().items()}
        return len(dict(listed.items() ^ expected.items()))

    with contextlib.suppress(TimedOut):
        wait_until(lambda: not any(map(lost, nodes)), 10, "the last writes have arrived")
    cluster.wait_views_equal()
    assert [lost(node) for node in nodes] == [0, 0, 0]


def test_replicated_registrations_survive_a_crash_loop(network, make_peers):  # noqa: F811
    home, *others = network.start(3)
    generations = [make_peers(f"run{number}") for number in range(LOGS_MAX + 4)]
    for each in generations:
        with crash_before_saving(network, home):
            each.insist("register", home)
            each.expect(others, 1)
    network.wait_in_sync()
    for each in generations:
        each.expect(network.nodes, 1)


def test_deleted_peer_stays_gone_after_many_restarts(network, make_peers):  # noqa: F811
    peers = make_peers()
    deleter = delete_while_home_is_down(network, peers)
    for number in range(LOGS_MAX + 2):
        assert deleter.stop() == 0
        network.launch(deleter)
        wait_until(lambda name=f"run{number}": deleter.register(name).ok, 15, "it has a new log")
        network.wait_in_sync()
    peers.expect(network.running(), None)
    network.launch(network.nodes[0])
    network.wait_in_sync()
    peers.expect(network.nodes, None, for_s=2)
