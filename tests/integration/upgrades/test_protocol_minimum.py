# SPDX-License-Identifier: Apache-2.0
"""A node beside one whose protocol is below the minimum reports it, and recovers by itself."""

from __future__ import annotations

import socket
from typing import Callable, Sequence

import pytest

from harness import BUILD, Cluster, Node, aurora, ended, free_port, secret_file, wait_until
from releases import PREVIOUS, TODAY, TOO_OLD, Release, program

pytestmark = pytest.mark.extended("builds older releases", minutes=2)

# A node that is too old counts as running for 15 s after its last sign of life.
RECOVERY_S = 45


def add(
    cluster: Cluster, name: str, release: Release, seeds: Sequence[Node], *options: str
) -> Node:
    cluster.program = program(release)
    node: Node = cluster.add(name, options, seeds)
    return node


def register(node: Node) -> None:
    """Registers a peer that is named after the node."""
    wait_until(lambda: node.register(f"at-{node.name}", ttl=600).ok, 20, "it takes registrations")


def assert_reports(node: Node, old: Node) -> None:
    wait_until(lambda: node.status()["outdated"], 20, f"{node.name} has noticed {old.name}")
    status = node.status()
    assert status["outdated"]["name"] == old.name
    assert not (status["compatible"] or status["converged"] or status["complete"])
    assert node.get("/discover").headers.get("X-Aurora-Converged") != "true"
    assert node.members().get(old.name) != "alive"
    assert node.metric("aurora_compatible") == 0

    def problems() -> str:
        return str(ended(BUILD / "aurora", "problems", "--node", node.url("")).stdout)

    wait_until(lambda: "incompatible" in problems(), 20, "the problem is listed")
    status_text = ended(BUILD / "aurora", "status", "--node", node.url("")).stdout
    for text in (status_text, problems(), node.said("cluster.incompatible")[0]):
        assert f"{old.name} runs" in text and "1.11.0" in text, text


def assert_recovers(node: Node, *peers: str) -> None:
    def is_whole() -> bool:
        return bool(node.status()["complete"]) and set(node.peers()) == set(peers)

    wait_until(is_whole, RECOVERY_S, f"{node.name} has {peers}")
    assert node.status()["outdated"] is None and node.status()["compatible"]
    assert "incompatible" not in node.get("/v1/problems").text
    wait_until(lambda: node.get("/ready").ok, 20, "it is ready")


def test_seed_that_is_too_old_is_reported_until_it_is_upgraded(cluster: Cluster) -> None:
    old = add(cluster, "old", TOO_OLD, [])
    register(old)
    new = add(cluster, "new", TODAY, [old])
    assert_reports(new, old)
    wait_until(lambda: new.get("/ready").json()["reason"] == "incompatible", 10, "it says why")
    wait_until(lambda: old.said("node.too_old"), 10, "the old node reports it too")

    old.replace(program(PREVIOUS))
    assert_recovers(new, "at-old")


def test_joining_node_that_is_too_old_is_reported_until_it_stops(cluster: Cluster) -> None:
    new = add(cluster, "new", TODAY, [])
    register(new)
    old = add(cluster, "old", TOO_OLD, [new])
    assert_reports(new, old)
    later = add(cluster, "later", TODAY, [new])
    assert_reports(later, old)
    assert not later.said("converged")

    old.kill()
    assert_recovers(new, "at-new")
    assert_recovers(later, "at-new")


def test_every_member_reports_a_node_that_has_contacted_only_one(cluster: Cluster) -> None:
    seed = add(cluster, "seed", TODAY, [])
    others = [add(cluster, name, TODAY, [seed]) for name in ("n1", "n2")]
    previous = add(cluster, "previous", PREVIOUS, [seed])
    cluster.wait_all_alive()
    old = add(cluster, "old", TOO_OLD, [seed])
    for node in (seed, *others):
        assert_reports(node, old)

    old.kill()
    late = add(cluster, "late", PREVIOUS, [seed])
    for node in (seed, *others):
        assert_recovers(node)
    assert "old" not in previous.members() and "old" not in late.members()


def test_answers_do_not_deny_the_peers_of_a_node_that_is_too_old(cluster: Cluster) -> None:
    port = free_port()
    new = add(cluster, "new", TODAY, [], "--dns", f"127.0.0.1:{port}")
    add(cluster, "other", TODAY, [new])
    cluster.wait_all_alive()
    register(new)

    def dns_result(peer: str) -> str:
        name = b"".join(bytes([len(part)]) + part.encode() for part in (peer, "peer", "aurora", ""))
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(10)
            client.sendto(b"\0\1\0\0\0\1" + bytes(6) + name + b"\0\1\0\1", ("127.0.0.1", port))
            return {0: "NOERROR", 2: "SERVFAIL", 3: "NXDOMAIN"}[client.recv(512)[3] & 15]

    wait_until(lambda: dns_result("at-old") == "NXDOMAIN", 20, "it denies unknown names")
    old = add(cluster, "old", TOO_OLD, [new])
    assert_reports(new, old)
    wait_until(lambda: dns_result("at-old") == "SERVFAIL", 10, "it denies nothing")
    assert dns_result("at-new") == "NOERROR"
    assert new.get("/v1/peers/at-new").ok
    assert new.get("/v1/peers/at-old").status_code == 503

    old.kill()
    assert_recovers(new, "at-new")
    wait_until(lambda: dns_result("at-old") == "NXDOMAIN", 10, "it denies unknown names again")
    assert new.get("/v1/peers/at-old").status_code == 404


@pytest.mark.parametrize("words, status", [("problems", 8), ("status", None), ("members", None)])
def test_commands_fail_and_name_the_node_that_is_too_old(
    cluster: Cluster, words: str, status: int | None
) -> None:
    ready = add(cluster, "ready", TODAY, [])
    add(cluster, "other", TODAY, [ready])
    cluster.wait_all_alive()
    wait_until(lambda: ready.get("/ready").ok, 20, "it is ready")
    old = add(cluster, "old", TOO_OLD, [ready])
    assert_reports(ready, old)
    late = add(cluster, "late", TODAY, [ready])
    assert_reports(late, old)

    options = {"status": ["--wait", "--min-nodes", "2", "--timeout", "1"], "members": ["--all"]}
    for node in (late, ready):
        done = ended(BUILD / "aurora", words, *options.get(words, []), "--node", node.url(""))
        text = done.stdout + done.stderr
        assert done.returncode != 0 and status in (None, done.returncode), text
        assert "old runs" in text and "upgrade it to Aurora 1.11.0" in text, text
        assert not any(hint in text for hint in ("catching up", "up to date yet", "not yet")), text


def test_cluster_upgrades_through_the_previous_release(cluster: Cluster) -> None:
    middle = add(cluster, "middle", PREVIOUS, [])
    old = add(cluster, "old", TOO_OLD, [middle])
    cluster.wait_all_alive()
    new = add(cluster, "new", TODAY, [middle])
    for node in cluster.nodes:
        register(node)
    assert_reports(new, old)
    assert not new.said("converged")

    for node, release in ((old, PREVIOUS), (middle, TODAY), (old, TODAY)):
        node.replace(program(release))
        cluster.wait_all_alive(RECOVERY_S)
        for each in cluster.nodes:
            assert_recovers(each, "at-old", "at-middle", "at-new")


@pytest.mark.parametrize("end", [Node.kill, Node.stop], ids=["dead", "left"])
def test_peers_of_a_stopped_member_that_is_too_old_stay_listed(
    cluster: Cluster, end: Callable[[Node], object]
) -> None:
    middle = add(cluster, "middle", PREVIOUS, [], "--orphan-grace", "600")
    add(cluster, "witness", PREVIOUS, [middle], "--orphan-grace", "600")  # a death needs a quorum
    old = add(cluster, "old", TOO_OLD, [middle])
    cluster.wait_all_alive()
    register(old)
    wait_until(middle.peers, 10, "the peer has spread")
    early = add(cluster, "early", TODAY, [middle], "--orphan-grace", "600")
    assert_reports(early, old)

    end(old)
    assert_recovers(early, "at-old")
    late = add(cluster, "late", TODAY, [middle], "--orphan-grace", "600")
    assert_recovers(late, "at-old")
    assert not late.said("cluster.incompatible")


def test_unreachable_member_that_is_too_old_is_reported_until_forgotten(cluster: Cluster) -> None:
    cluster.options += ["--probe-interval", "0.2", "--suspicion-min", "0.5"]
    middle = add(cluster, "middle", PREVIOUS, [])
    old = add(cluster, "old", TOO_OLD, [middle])
    new = add(cluster, "new", TODAY, [middle])
    wait_until(lambda: middle.sees_alive(["old", "new"]), 20, "both have joined")
    old.kill()
    wait_until(lambda: middle.members()["old"] == "unreachable", 30, "no quorum is reached")
    assert_reports(new, old)

    aurora("forget", "old", "--data", middle.data)
    assert_recovers(new)


def test_stopped_cluster_that_is_too_old_rejoins_through_its_saved_members(
    cluster: Cluster,
) -> None:
    cluster.program = program(TOO_OLD)
    first, second, gone = cluster.start(3)
    for node in cluster.nodes:
        register(node)
        node.wait_saved(f"at-{node.name}")
    cluster.wait_views_equal()
    for node in cluster.nodes:
        node.freeze()
    for node in cluster.nodes:
        node.kill()

    for node in (first, second):
        node.options += ["--bind", node.gossip]
        node.program = program(TODAY)
        node.start(seeds=[])
    cluster.wait_all_alive(RECOVERY_S)
    for node in (first, second):
        wait_until(lambda: {"at-n0", "at-n1"} <= set(node.peers()), 20, "it has both peers")
        assert not node.said("cluster.incompatible") and node.members().get(gone.name) != "alive"


def test_node_without_the_cluster_key_is_not_reported(cluster: Cluster) -> None:
    def key(digit: str) -> str:
        return str(secret_file(cluster.folder / f"{digit}.key", digit * 64 + "\n"))

    new = add(cluster, "new", TODAY, [], "--key-file", key("1"), "--access", "open")
    add(cluster, "old", TOO_OLD, [new], "--key-file", key("2"))
    dropped = 'aurora_drops_total{reason="unknown_key"} '

    def count() -> int:
        return int(new.get("/metrics").text.partition(dropped)[2].split("\n")[0] or 0)

    wait_until(lambda: count() >= 3, 20, "its JOINs have arrived")
    assert_recovers(new)
    assert not new.said("cluster.incompatible")
