# SPDX-License-Identifier: Apache-2.0
"""The clusters that the harness starts stay apart, although they share loopback's ports. Their
logs are up to date."""

import contextlib
import os
import pathlib
import subprocess
import sys

import pytest

from harness import Cluster, Node, free_port, run, wait_until
from releases import RELEASES, program


def test_release_that_ci_does_not_build_is_refused():
    with pytest.raises(pytest.fail.Exception, match="use PREVIOUS"):
        program(RELEASES[0])


def test_clusters_do_not_merge_when_a_port_is_reused(cluster, tmp_path_factory):
    """A node keeps contacting its seed's address after the seed has died."""
    cluster.options += ["--probe-interval", "0.1", "--suspicion-min", "0.5"]
    cluster.options += ["--rejoin-interval", "0.1"]
    seed, survivor = cluster.start(2)
    with contextlib.closing(Cluster(tmp_path_factory.mktemp("other"))) as other:
        seed.freeze()  # it keeps its port until the stranger needs it
        wait_until(lambda: survivor.members()[seed.name] == "dead", 30, "the seed is dead")
        seed.kill()
        stranger = other.add("stranger", ["--bind", seed.gossip])

        def has_refused_packets():
            assert list(stranger.members()) == ["stranger"]
            return stranger.metric("aurora_drops_total") >= 10

        wait_until(has_refused_packets, 30, "the survivor's packets have arrived")
        assert "stranger" not in survivor.members()


def test_free_ports_are_not_among_those_that_linux_assigns_by_default():
    assert max(free_port() for _ in range(20)) < 32768


def test_free_port_is_not_returned_again_before_its_program_binds_it():
    """The other process draws this port first."""
    port = free_port()
    code = ("import harness, secrets\n"
            f"draws = iter([{port}, *harness.FREE_PORTS])\n"
            "secrets.choice = lambda _: next(draws)\n"
            "print(harness.free_port())")
    support = pathlib.Path(__file__).parents[1] / "support"
    assert int(run(sys.executable, "-c", code, cwd=support)) != port


def test_node_that_is_made_by_hand_belongs_to_the_cluster_of_its_folder(cluster, node):
    cluster.nodes.append(Node("own", cluster.folder).start([node]))
    cluster.wait_all_alive()


def test_options_and_files_can_choose_the_cluster_name(cluster, tmp_path):
    config = tmp_path / "node.conf"
    config.write_text("cluster = chosen\n")
    for number, options in enumerate([["--cluster", "chosen"], ["--config", config]]):
        node = cluster.add(f"n{number}", options)
        assert node.status()["cluster"] == "chosen" and not node.said("config.overridden")


def test_log_has_the_lines_about_what_a_node_has_already_done(node):
    """On a busy machine, the thread that writes the log runs long after the response has left."""
    threads = pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")
    (writer,) = (int(path.parent.name) for path in threads if path.read_text() == "aurora-log\n")
    with subprocess.Popen([sys.executable, "-c", "for _ in range(10**9): pass"]) as busy:
        try:
            for thread in writer, busy.pid:
                os.sched_setaffinity(thread, [min(os.sched_getaffinity(0))])
            os.sched_setscheduler(writer, os.SCHED_IDLE, os.sched_param(0))
            for count in range(1, 11):
                url = node.url(f"/v1/services/service{count}")
                assert node.session.put(url, json={"expected": 1}, timeout=5).ok
                assert len(node.said("service.expected")) == count
        finally:
            busy.kill()
