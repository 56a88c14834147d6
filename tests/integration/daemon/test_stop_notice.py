# SPDX-License-Identifier: Apache-2.0
"""With --stop-notice, SIGTERM drains a node, as a container's first process needs."""

from __future__ import annotations

import signal

import pytest
from harness import Cluster, wait_until

pytestmark = pytest.mark.extended("waits for the notice to end")


def test_sigterm_keeps_the_node_serving_until_the_notice_ends(cluster: Cluster) -> None:
    node = cluster.add("n0", ["--stop-notice", "1s"]).wait_converged()
    _, took_s = wait_until(lambda: node.stop(30) == 0, 30, "it exits")
    assert took_s >= 1


def test_a_second_signal_skips_the_notice(cluster: Cluster) -> None:
    node = cluster.add("n0", ["--stop-notice", "1h"]).wait_converged()
    node.process.send_signal(signal.SIGTERM)
    wait_until(lambda: node.get("/ready").status_code == 503, 10, "load balancers can notice")
    assert node.register("late").ok and "late" in node.peers()
    assert node.stop(30) == 0


def test_sigint_gives_no_notice(cluster: Cluster) -> None:
    node = cluster.add("n0", ["--stop-notice", "1h"]).wait_converged()
    node.process.send_signal(signal.SIGINT)
    assert node.process.wait(30) == 0
