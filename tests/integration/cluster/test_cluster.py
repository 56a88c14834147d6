# SPDX-License-Identifier: Apache-2.0
"""Real nodes that are killed, restarted, or have a full disk. tests/scenario tests the same rules
in virtual time."""

import os
import subprocess
import time

import pytest

from harness import secret_file, wait_until


def test_a_home_that_stands_still_has_the_forward_timeout_to_answer(cluster):
    cluster.options += ["--forward-timeout", "2"]
    nodes = cluster.start(3)
    assert nodes[2].register("roamer").status_code == 200
    cluster.wait_everywhere(lambda node: "roamer" in node.peers(), 5, "roamer is everywhere")
    nodes[2].freeze()
    started = time.monotonic()
    assert nodes[0].heartbeat("roamer").status_code == 200
    assert time.monotonic() - started > 1.9
    peers = nodes[0].get("/v1/peers").json()["peers"]
    assert [peer["home"] for peer in peers] == ["n0"]


def test_a_restarted_node_lists_its_peers_before_another_node_answers(cluster, nobody):
    node = cluster.start(1)[0]
    assert node.register("kept").status_code == 200
    node.wait_saved("kept")
    node.kill()
    node.start([nobody])
    answer = node.get("/discover")
    assert [peer["peer_id"] for peer in answer.json()["peers"]] == ["kept"]
    assert answer.headers["X-Aurora-Converged"] == "false"
    node.wait_converged()
    assert "kept" in node.peers()


def test_a_node_without_the_key_is_refused_counted_and_logged_once(cluster, tmp_path):
    keyed = ["--key-file", secret_file(tmp_path / "key", "ab" * 32 + "\n")]
    first = cluster.add("n0", keyed)
    second = cluster.add("n1", keyed)
    stranger = cluster.add("stranger", [], seeds=[first])
    wait_until(
        lambda: first.sees_alive(["n0", "n1"]) and second.sees_alive(["n0", "n1"]), 10, "two"
    )
    wait_until(lambda: first.metric("aurora_drops_total") >= 3, 20, "its packets are counted")
    assert "stranger" not in first.members()
    assert list(stranger.members()) == ["stranger"]
    assert len(first.said("packet.unknown_key")) == 1


def test_a_seed_may_be_a_host_name(cluster):
    first = cluster.add("n0")
    port = first.gossip.rsplit(":", 1)[1]
    second = cluster.add("n1", seeds=[f"localhost:{port}"])
    wait_until(lambda: second.sees_alive(["n0", "n1"]), 10, "joined by name")


def test_ipv6_only_nodes_form_a_cluster(needs_ipv6, cluster):
    v6 = ["--bind", "[::1]:0", "--http", "[::1]:0"]
    first = cluster.add("n0", v6)
    second = cluster.add("n1", v6)
    wait_until(
        lambda: first.sees_alive(["n0", "n1"]) and second.sees_alive(["n0", "n1"]), 10, "both"
    )
    wait_until(lambda: second.status()["synced"], 5, "it knows what there is")
    assert second.register("six", address="2001:db8::1").status_code == 200
    wait_until(lambda: "six" in first.peers(), 5, "spread over IPv6")


@pytest.mark.extended("needs root")
def test_a_full_disk_stops_nothing(cluster, tmp_path):
    """With its data on a full disk, a node still lists new peers, and logs the problem."""
    folder = tmp_path / "tiny"
    folder.mkdir()
    if (
        os.geteuid() != 0
        or subprocess.run(
            ["mount", "-t", "tmpfs", "-o", "size=1m", "none", str(folder)], check=False
        ).returncode
    ):
        pytest.skip("needs the right to mount a file system")
    try:
        node = cluster.add("n0", ["--data", str(folder)], wait=False)
        node.data = folder
        node.wait_ready()
        with open(folder / "ballast", "wb", buffering=0) as ballast:
            try:
                while ballast.write(b"x" * 4096):
                    pass
            except OSError:
                pass  # the disk is full
        node.wait_converged()
        for i in range(100):
            assert node.register(f"peer-{i}").status_code == 200
        wait_until(lambda: "No space left" in node.log(), 10, "the log names the full disk")
        assert len(node.peers()) == 100
        (folder / "ballast").unlink()
        wait_until(lambda: node.register("after").status_code == 200, 10, "it saves again")
        node.wait_saved("after", 10)
        node.kill()
        node.start([])
        node.wait_converged()
        assert node.heartbeat("after").status_code == 200
        assert node.heartbeat("peer-7").status_code == 200
    finally:
        cluster.close()
        subprocess.run(["umount", str(folder)], check=False)
