# SPDX-License-Identifier: Apache-2.0
"""Registrations and deregistrations survive crashes, and a node that lacks some of them does not
claim to be ready or converged."""

import contextlib
import http.client
import json
import shutil
import time

import pytest

from harness import AURORA, ended, wait_until
from lease_kinds import Plain, throughout
from lease_kinds import make_peers, network  # noqa: F401  (fixtures)
from test_conflicts import Link

pytestmark = pytest.mark.extended("needs root", minutes=1)

GRACE_S = 2
SAVE_S = 1.5  # a node saves a change within a second


@pytest.fixture
def cluster(network):  # noqa: F811
    return network


@pytest.fixture
def peers(make_peers):  # noqa: F811
    return make_peers()


def end(node, how):
    if how == "stop":
        assert node.stop() == 0
    else:
        node.kill()


@contextlib.contextmanager
def crash_before_saving(cluster, node):
    """Kills and restarts the node after the block, and discards what it has saved of the block's
    changes. A test cannot reliably be faster than the node's disk."""
    snapshot = node.data / "snapshot"
    saved = snapshot.read_bytes() if snapshot.exists() else None
    yield
    node.kill()
    if saved is None:
        snapshot.unlink(missing_ok=True)
    else:
        snapshot.write_bytes(saved)
    cluster.launch(node)


def register_many(node, count):
    link = Link(node)
    for peer in (Plain(f"{node.name}-{number}") for number in range(count)):
        assert link.send(peer, "POST", peer.route, json.dumps(peer.body(1)).encode()) == 200
    return peer.id


# --- What other nodes have received is not lost ---


@pytest.mark.parametrize("how", ["stop", "kill"])
def test_node_catches_up_with_a_home_node_that_is_down(cluster, make_peers, how):  # noqa: F811
    home, other, _, late = cluster.start(4)  # two witnesses can declare a node dead
    deleted, updated, new = (make_peers(name) for name in ("deleted", "updated", "new"))
    for each in (deleted, updated):
        each.send("register", home, 1111)
        each.expect(cluster.nodes, 1111)
    cluster.isolate(late)
    deleted.send("delete", home)
    for each in (updated, new):
        each.send("register", home, 2222)
        each.expect([other], 2222)
    end(home, how)
    wait_until(lambda: other.members()[home.name] in ("dead", "left"), 15, "the home node is gone")
    for _ in throughout(3):  # until `other` has given up forwarding the changes
        assert not new.wrong([late], "port", None)
    cluster.heal()
    for each, port in ((deleted, None), (updated, 2222), (new, 2222)):
        each.expect([other, late], port)
    report = json.loads(ended(AURORA, "--node", other.http, "members", "--all", "--json").stdout)
    assert "peers" in [row["what"] for row in report["same"]], report["differences"]


def test_replicated_writes_survive_a_crash_of_their_home_node(cluster, make_peers):  # noqa: F811
    cluster.options += ["--orphan-grace", str(GRACE_S)]
    home, *others = cluster.start(3)
    deleted, updated, new = (make_peers(name) for name in ("deleted", "updated", "new"))
    expected = ((deleted, None), (updated, 2222), (new, 2222))
    for each in (deleted, updated):
        each.send("register", home, 1111)
    home.wait_saved(updated.all["WebSocket"].id)
    with crash_before_saving(cluster, home):
        deleted.send("delete", home)
        updated.send("register", home, 2222)
        new.send("register", home, 2222)
        for each, port in expected:
            each.expect(others, port)
    cluster.wait_in_sync()
    new.expect(cluster.nodes, 2222, for_s=GRACE_S + 1)
    for each, port in expected:
        each.expect(cluster.nodes, port)
    new.expect(cluster.nodes, "live", "status")
    new.send("heartbeat", home)


def lose_disk(cluster, node):
    """Replaces the node with a new one at the same address."""
    node.kill()
    shutil.rmtree(node.data)
    cluster.launch(node)


def test_orphans_survive_a_crash_of_all_remaining_nodes(cluster, make_peers):  # noqa: F811
    home, *others = cluster.start(3)
    kept, deleted, updated = (make_peers(name) for name in ("kept", "deleted", "updated"))
    for each in (kept, deleted, updated):
        each.send("register", home, 1111)
    lose_disk(cluster, home)
    kept.expect(cluster.nodes, "orphaned", "status")
    files = [node.data / "orphans" for node in others]
    last_id = updated.all["WebSocket"].id.encode()
    wait_until(lambda: any(file.exists() and last_id in file.read_bytes() for file in files), 15,
               "the orphans are saved")  # fmt: skip
    deleted.send("delete", others[0])
    updated.send("register", others[1], 2222)
    cluster.kill(*cluster.nodes)
    cluster.launch(*cluster.nodes)
    for each, port in ((kept, 1111), (deleted, None), (updated, 2222)):
        each.expect(cluster.nodes, port)
    kept.expect(cluster.nodes, "orphaned", "status")
    kept.send("heartbeat", home)
    kept.expect(cluster.nodes, "live", "status")


def test_restarted_cluster_does_not_wait_for_a_replaced_member(cluster):
    cluster.options += ["--join-wait", "600"]
    lose_disk(cluster, cluster.start(3)[-1])
    for node in cluster.nodes:
        wait_until(lambda node=node: len(node.get("/v1/members").json()["members"]) == 4, 15,
                   "it knows both the old and the new member")  # fmt: skip
    for node in cluster.nodes:
        assert node.register(f"at-{node.name}").ok  # saves the members, too
    cluster.kill(*cluster.nodes)
    cluster.launch(*cluster.nodes)
    for node in cluster.nodes:
        node.wait_converged()


def test_replicated_peer_with_a_health_check_survives_a_crash_of_its_home_node(cluster):
    """Such a peer sends no heartbeats, so nothing else would bring it back."""
    cluster.options += ["--orphan-grace", str(GRACE_S)]
    home, other, service = cluster.start(3)
    peer, port = Plain("web"), int(service.http.partition(":")[2])

    def is_healthy(node):
        return peer.field(node, "health") == "healthy" and peer.field(node, "status") == "live"

    with crash_before_saving(cluster, home):
        check = {"path": "/health", "interval_seconds": 1}
        home.register(peer.id, address="127.0.0.1", port=port, check=check).raise_for_status()
        wait_until(lambda: is_healthy(other), 10, "another node has the peer")
    cluster.wait_in_sync()
    cluster.wait_everywhere(is_healthy, 15, "the peer is restored")
    for _ in throughout(GRACE_S + 1):
        assert is_healthy(other)
    service.kill()
    wait_until(lambda: peer.field(other, "health") == "unhealthy", 15, "the check is running")


# --- A deregistered peer stays gone ---


def delete_while_home_is_down(cluster, peers, count=3):
    """Returns the node that has accepted the deletions."""
    home, deleter, *_ = cluster.start(count)
    peers.send("register", home)
    peers.expect(cluster.nodes, 1)
    assert home.stop() == 0
    peers.each("disconnect", home)
    peers.insist("delete", deleter)
    peers.expect(cluster.running(), None)
    return deleter


@pytest.mark.parametrize("how", ["stop", "kill"])
def test_deleted_peer_stays_gone_after_a_restart_of_all_nodes(cluster, peers, how):
    delete_while_home_is_down(cluster, peers)
    peers.expect(cluster.running(), None, for_s=SAVE_S if how == "kill" else 0)
    for node in cluster.running():
        end(node, how)
    cluster.launch(*cluster.nodes)
    cluster.wait_in_sync()
    peers.expect(cluster.nodes, None, for_s=2)


def test_deleted_peer_stays_gone_when_the_deleting_node_is_forgotten(cluster, peers):
    cluster.options += ["--forget-after", "1"]
    deleter = delete_while_home_is_down(cluster, peers, count=4)
    assert deleter.stop() == 0
    cluster.wait_everywhere(lambda node: deleter.name not in node.members(), 30, "it is forgotten")
    peers.expect(cluster.running(), None, for_s=1)
    cluster.launch(cluster.nodes[0])
    cluster.wait_in_sync()
    peers.expect(cluster.running(), None, for_s=2)


# --- Ready and converged are true ---


def assert_incomplete(nodes, peer_id):
    for _ in throughout(1):
        for node in nodes:
            assert node.get("/ready?once").status_code == 503
            assert not node.status()["converged"]
    # The node holds this request for a few seconds, in case the registry arrives.
    url, body = nodes[0].url("/heartbeat"), {"peer_id": peer_id}
    assert nodes[0].session.post(url, json=body, timeout=15).status_code == 503


def test_new_nodes_are_not_ready_before_a_slow_seed_has_responded(cluster):
    old, *new = cluster.plan(3)
    old.start().wait_converged()
    peer_id = register_many(old, 100)
    cluster.isolate(old)
    for node in new:
        node.options += ["--join-wait", "60"]
    cluster.launch(*new)
    assert_incomplete(new, peer_id)
    cluster.heal()
    for node in new:
        assert len(node.wait_converged(20).peers()) == 100


def test_restarted_nodes_are_not_ready_before_a_slow_member_has_returned(cluster):
    cluster.options += ["--join-wait", "60"]
    slow, *others = cluster.start(3)
    peer_id = register_many(slow, 100)
    slow.wait_saved(peer_id)
    cluster.wait_in_sync()
    cluster.kill(*cluster.nodes)
    cluster.launch(*others)
    assert_incomplete(others, peer_id)
    cluster.launch(slow)
    for node in others:
        assert len(node.wait_converged(20).peers()) == 100


def test_new_cluster_does_not_wait_for_the_join_timeout(cluster):
    cluster.options += ["--join-wait", "60"]
    cluster.launch(*cluster.plan(3))
    cluster.wait_everywhere(lambda node: node.get("/ready?once").ok, 10, "all nodes are ready")


def first_snapshot_count(node):
    """Returns the number of peers in a new watch's snapshot, or None if it is refused."""
    count, deadline = 0, time.monotonic() + 30
    with contextlib.closing(http.client.HTTPConnection(node.http, timeout=30)) as connection:
        connection.request("GET", "/v1/watch")
        response = connection.getresponse()
        for line in response if response.status == 200 else ():
            assert time.monotonic() < deadline, "the watch has sent no snapshot"
            if line.startswith(b"data:"):
                page = json.loads(line[5:])
                count += len(page["peers"])
                if not page["more"]:
                    return count
    return None


def test_first_snapshot_after_a_crash_of_all_nodes_is_complete(cluster):
    nodes, count = cluster.start(3), 2000
    for node, last in [(node, register_many(node, count)) for node in nodes]:
        node.wait_saved(last)
    cluster.kill(*nodes)
    cluster.launch(*nodes)
    counts = []

    def has_snapshot():
        counts.append(first_snapshot_count(nodes[1]))
        return counts[-1] is not None

    wait_until(has_snapshot, 30, "the node accepts a watch")
    assert counts[-1] == len(nodes) * count
