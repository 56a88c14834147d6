# SPDX-License-Identifier: Apache-2.0
"""Follows "Securing a cluster that has no key" in docs/reference/access.md."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

from harness import NODE, Cluster, Node, aurora, run, wait_until


def restart(node: Node, *options: str) -> None:
    node.options += options
    node.replace(node.program)


@pytest.mark.parametrize("order", ["reload", "all stop first"])
def test_a_keyless_cluster_gets_a_key_and_tokens_without_losing_a_peer(
    cluster: Cluster, tmp_path: Path, order: str
) -> None:
    config = tmp_path / "node.conf"
    config.write_text("access = open\n")
    cluster.options += ["--config", str(config)]
    nodes = cluster.start(3)
    names = {f"web-{node.name}" for node in nodes}
    for node in nodes:
        assert node.register(f"web-{node.name}").ok
    assert nodes[0].register("gone").ok
    assert nodes[0].session.delete(nodes[0].url("/v1/peers/gone"), timeout=5).ok

    def check_cluster(headers: dict[str, str]) -> None:
        cluster.wait_all_alive(30)
        cluster.wait_everywhere(lambda node: node.status()["converged"], 30, "all have converged")
        for node in nodes:
            assert set(node.peers()) == names
            for name in names:
                assert node.post("/heartbeat", {"peer_id": name}, headers=headers).ok

    key = str(tmp_path / "cluster.key")
    aurora("key", "new", "--file", key)
    config.write_text(f"access = open\nkey-file = {key}\n")
    if order == "all stop first":
        for node in nodes:
            node.stop(30)
    for node in nodes:
        if order == "reload":
            node.process.send_signal(signal.SIGHUP)
        else:
            restart(node)
    if order == "reload":
        cluster.wait_everywhere(lambda node: node.said("reloaded"), 30, "all have the key")
        assert all(set(node.peers()) == names for node in nodes)
    check_cluster({})

    token = aurora("token", "new", "--can", "read", "--can", "register", "--data", nodes[0].data)
    check_cluster({"X-Api-Key": token})
    for node in nodes:
        restart(node, "--access", "write")
        check_cluster({"X-Api-Key": token})
        assert node.register("without-token").status_code == 401


def test_only_a_keyless_node_with_members_is_first_advised_to_stay_open(cluster: Cluster) -> None:
    def advice(node: Node) -> str:
        return run(NODE, "--check", "--data", node.data, "--bind", "0.0.0.0", status=2)

    node = cluster.add("n0").wait_converged()
    assert node.register("web").ok
    assert advice(node).index("--key-file") < advice(node).index("--access open")
    cluster.add("n1")
    wait_until(lambda: "all nodes together" in advice(node), 30, "the member is saved")
    assert advice(node).index("--access open") < advice(node).index("--key-file")
