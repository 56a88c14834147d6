# SPDX-License-Identifier: Apache-2.0
"""The last acknowledged write wins, whichever nodes a client's requests reach.

tests/scenario/test_conflicts.c tests the conflict rules in virtual time. These tests cover what the
simulator's scenarios lack: WebSocket leases, health reports and self-certifying peers."""

import contextlib
import json

import pytest

from harness import TimedOut, wait_until
from lease_kinds import SelfCertifying
from lease_kinds import make_peers, network  # noqa: F401  (fixtures)

pytestmark = pytest.mark.extended("needs root")


@pytest.fixture
def split(network, make_peers):  # noqa: F811
    """Returns a function that registers peers, and then isolates a node that is not their home.
    The WebSocket peer has moved from that node, and is still connected to it."""

    def start():
        home, _, isolated = network.start(3)
        peers = make_peers()
        for node in (isolated, home):
            peers.send("register", node, 1111)
            network.wait_in_sync()
        peers.expect(network.nodes, 1111)
        network.isolate(isolated)
        return network, peers, home, isolated

    return start


def heal(cluster):
    cluster.heal()
    cluster.wait_in_sync()


# --- Partitions ---


def test_heartbeat_at_an_isolated_node_does_not_undo_an_update(split):
    cluster, peers, home, isolated = split()
    peers.send("register", home, 2222)
    peers.insist("heartbeat", isolated)
    heal(cluster)
    peers.expect(cluster.nodes, 2222)
    for node in cluster.nodes:
        peers.send("heartbeat", node)
    peers.expect(cluster.nodes, 2222, for_s=0.5)


def test_heartbeat_at_an_isolated_node_does_not_undo_a_delete(split):
    cluster, peers, home, isolated = split()
    peers.send("delete", home)
    peers.insist("heartbeat", isolated)
    heal(cluster)
    peers.expect(cluster.nodes, None, for_s=0.5)


@pytest.mark.parametrize("side", ["majority", "isolated"])
def test_maintenance_that_begins_during_a_partition_survives_heartbeats(split, side):
    cluster, peers, home, isolated = split()
    writer, renewer = (home, isolated) if side == "majority" else (isolated, home)
    peers.insist("heartbeat", writer)  # only a peer's home node can record a report
    peers.send("maintain", writer)
    peers.insist("heartbeat", renewer)
    heal(cluster)
    peers.expect(cluster.nodes, True, "maintenance", for_s=0.5)


# --- Quick writes on a healthy cluster ---

PEER_COUNT = 300


class Link:
    """A minimal HTTP client. Its requests must follow each other within a millisecond."""

    def __init__(self, node):
        self.socket = node.dial()
        self.responses = self.socket.makefile("rb")

    def send(self, peer, method, path, body=b""):
        token = f"Authorization: Bearer {peer.token}\r\n" if peer.token else ""
        head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{token}"
        self.socket.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body)
        status, length = int(self.responses.readline().split()[1]), 0
        while line := self.responses.readline().strip():
            if line.lower().startswith(b"content-length:"):
                length = int(line.partition(b":")[2])
        peer.token = json.loads(self.responses.read(length)).get("lease_token", peer.token)
        return status


def test_second_of_two_signed_updates_at_different_nodes_wins(cluster):
    nodes = cluster.start(3)
    links = [Link(node) for node in nodes]
    peers = [SelfCertifying(f"p{i}") for i in range(PEER_COUNT)]
    bodies = [[json.dumps(peer.body(port)).encode() for port in (1, 2, 3)] for peer in peers]
    for peer, (body, _, _) in zip(peers, bodies):
        assert links[0].send(peer, "POST", peer.route, body) == 200
    cluster.wait_views_equal()
    for number, (peer, (_, earlier, later)) in enumerate(zip(peers, bodies)):
        assert links[number % 3].send(peer, "POST", peer.route, earlier) == 200
        assert links[(number + 1) % 3].send(peer, "POST", peer.route, later) == 200
    expected = {peer.id: 3 for peer in peers}

    def lost(node):
        listed = {name: peer["port"] for name, peer in node.peers().items()}
        return len(dict(listed.items() ^ expected.items()))

    with contextlib.suppress(TimedOut):
        wait_until(lambda: not any(map(lost, nodes)), 10, "the last writes have arrived")
    cluster.wait_views_equal()
    assert [lost(node) for node in nodes] == [0, 0, 0]
