# SPDX-License-Identifier: Apache-2.0
"""GET /ready tells load balancers and scripts whether a node can serve clients, and if not, why."""

from __future__ import annotations

import pathlib
import signal
from typing import Any, List

import pytest

import harness
from harness import secret_file, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def reason(node: Any) -> str:
    """Returns why the node is not ready, or ""."""
    answer = node.get("/ready")
    assert answer.status_code == (200 if answer.json()["ready"] else 503)
    return str(answer.json().get("reason", ""))


def test_a_node_that_missed_a_key_change_says_that_nobody_hears_it(cluster: Any) -> None:
    old, new = harness.aurora("key", "new"), harness.aurora("key", "new")
    files: List[pathlib.Path] = [cluster.folder / f"keys{i}" for i in range(4)]
    for number, file in enumerate(files):
        cluster.add(f"n{number}", ["--key-file", secret_file(file, f"{old}\n{new}")])
    cluster.wait_all_alive()
    for node, file in list(zip(cluster.nodes, files))[:3]:
        secret_file(file, new)
        node.process.send_signal(signal.SIGHUP)
    lost = cluster.nodes[3]
    wait_until(lambda: reason(lost) == "unheard", 20, "it says so")
    assert [reason(node) for node in cluster.nodes[:3]] == ["", "", ""]
    assert lost.get("/health").ok
    secret_file(files[3], new)
    lost.process.send_signal(signal.SIGHUP)
    wait_until(lambda: reason(lost) == "", 30, "it is back")


def test_all_restarted_at_once_are_ready_again_with_all_peers(cluster: Any) -> None:
    nodes = cluster.start(3)
    for node in nodes:
        assert node.register(f"of-{node.name}", ttl_seconds=600).ok
        node.wait_saved(f"of-{node.name}")
        node.options += ["--bind", node.gossip, "--http", node.http]
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start(nodes[:1], wait=False)
    for node in nodes:
        node.wait_ready()
        wait_until(lambda n=node: reason(n) == "", 20, "it is ready")
        assert len(node.peers()) == 3


def test_the_command_line_waits_until_the_node_is_ready(cluster: Any, nobody: str) -> None:
    node = cluster.add("n0", ["--join-wait", "1"], [nobody])
    asked = ["--node", node.url(""), "status", "--wait"]
    said = harness.aurora(*asked, "--timeout", "0.1", status=5)
    assert "waiting for" in said and said.endswith("it has not received the whole registry yet")
    assert "converged" in harness.aurora(*asked)
    node.kill()
    assert "gave up waiting" in harness.aurora(*asked, "--timeout", "0.1", status=2)
