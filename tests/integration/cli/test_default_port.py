# SPDX-License-Identifier: Apache-2.0
"""The port that `aurora` uses for a host without one."""

import pytest

from harness import Cluster, aurora
from own_network import own_network  # noqa: F401 (a fixture)
from running import Running

pytestmark = [pytest.mark.extended("needs root"), pytest.mark.usefixtures("own_network")]

HINT = "HOST:80"


def test_host_without_a_port_means_4780(cluster: Cluster) -> None:
    cluster.add("at-80", ["--http", "127.0.0.1:80"]).wait_converged()
    for words in ("status", "status --wait --timeout 1", "listen", "watch"):
        assert HINT in aurora("--node", "127.0.0.1", *words.split(), status=2), words
    with Running([], "--node", "127.0.0.1", "run", "sleep", "600") as running:
        running.wait_line(HINT, of="err")
    assert HINT not in aurora("--node", "127.0.0.1:4780", "status", status=2)
    assert "at-80" in aurora("--node", "127.0.0.1:80", "status")
    cluster.add("at-4780", ["--http", "127.0.0.1:4780"], seeds=[]).wait_converged()
    assert "at-4780" in aurora("--node", "127.0.0.1", "status")
