# SPDX-License-Identifier: Apache-2.0
"""A node that is alone joins the members that contact it, and `--min-nodes` waits for that."""

from __future__ import annotations

import json
import subprocess

import pytest

from harness import AURORA, Cluster, Node, aurora, ended, free_port, secret_file, wait_until


def key_options(cluster: Cluster, name: str) -> list[str]:
    return ["--key-file", secret_file(cluster.folder / name, aurora("key", "new"))]


def replace_member(cluster: Cluster, old: list[str], new: list[str]) -> tuple[Node, Node]:
    """Returns a member, and a new node at a lost member's address, whose seed does not exist."""
    first = cluster.add("first", [*old, "--probe-interval", "0.2"])
    lost = cluster.add("lost", old)
    cluster.wait_all_alive()
    assert first.register("web-1").ok
    lost.kill()
    seeds = [f"127.0.0.1:{free_port()}"]
    return first, cluster.add("new", [*new, "--bind", lost.gossip], seeds)


def test_replacement_joins_without_a_working_seed(cluster: Cluster) -> None:
    keys = key_options(cluster, "keys")
    first, new = replace_member(cluster, keys, keys)
    aurora("--data", new.data, "status", "--wait", "--min-nodes", "2", "--timeout", "40")
    assert "web-1" in new.peers() and new.status()["trouble"] is None
    wait_until(lambda: first.sees_alive(["new"]), 10, "the member lists it")


@pytest.mark.parametrize("reason", ["nearby off", "no key file", "new key", "other cluster"])
def test_node_stays_alone(cluster: Cluster, reason: str) -> None:
    keys = key_options(cluster, "keys")
    old, options = {
        "nearby off": (keys, [*keys, "--nearby", "off"]),
        "no key file": ([], ["--nearby", "on"]),
        "new key": (keys, key_options(cluster, "other")),
        "other cluster": (keys, [*keys, "--cluster", "other"]),
    }[reason]
    _, new = replace_member(cluster, old, options)
    wait_until(lambda: new.metric("aurora_drops_total") >= 3, 20, "probes have arrived")
    assert list(new.members()) == ["new"]


def test_min_nodes_waits_for_other_members(cluster: Cluster) -> None:
    first = cluster.add("first")
    status = [str(AURORA), "--data", str(first.data), "status", "--wait", "--min-nodes"]
    assert ended(*status, "0").returncode == 1
    assert ended(*status, "1").returncode == 0
    assert ended(*status, "2", "--timeout", "1").returncode == 5
    with subprocess.Popen([*status, "2", "--json", "--timeout", "30"], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as waiting:  # fmt: skip
        assert waiting.stderr is not None and "waiting" in waiting.stderr.readline()
        cluster.add("second")
        output, _ = waiting.communicate(timeout=40)
    assert waiting.returncode == 0 and json.loads(output)["members_alive"] == 2
