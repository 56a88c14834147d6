# SPDX-License-Identifier: Apache-2.0
"""Nodes that are replaced instead of restarted, such as pods, do not stay in the member list."""

import pytest
from harness import run, wait_until
from own_network import own_network  # noqa: F401

pytestmark = pytest.mark.extended("needs root")

QUICK = ["--rejoin-interval", "200ms"]
POD = ["--forget-after", "1s"]


@pytest.fixture
def survivors(cluster):
    cluster.options += QUICK
    return list(cluster.start(3))


def wait_forgotten(nodes, name):
    wait_until(lambda: all(name not in node.members() for node in nodes), 30, f"{name} is gone")


def test_only_nodes_that_asked_for_it_are_forgotten_early(cluster, survivors):
    server, stopped, killed = cluster.add("server"), cluster.add("a", POD), cluster.add("b", POD)
    cluster.wait_all_alive()
    assert killed.register("web-1").status_code == 200
    cluster.wait_everywhere(lambda node: "web-1" in node.peers(), 10, "all know the peer")
    assert server.stop() == 0 and stopped.stop() == 0
    killed.kill()
    wait_forgotten(survivors, "a")
    wait_forgotten(survivors, "b")
    for node in survivors:
        assert node.members()["server"] == "left"
        assert "web-1" in node.peers(), "its client still has time to find another node"
    wait_until(lambda: survivors[0].metric("aurora_members") == 4, 5, "no alert sees a dead member")
    newcomer = cluster.add("c").wait_converged()
    assert "a" not in newcomer.members()
    wait_forgotten([newcomer], "b")  # it came with its peer, which is still listed


@pytest.mark.parametrize("has_peers", [False, True])
def test_a_forgotten_node_that_was_only_paused_comes_back(cluster, survivors, has_peers):
    pod = cluster.add("pod", POD)
    cluster.wait_all_alive()
    if has_peers:
        assert pod.register("web-1").status_code == 200
        cluster.wait_everywhere(lambda node: "web-1" in node.peers(), 10, "all know the peer")
    pod.freeze()
    wait_forgotten(survivors, "pod")
    pod.thaw()
    cluster.wait_all_alive(30)
    cluster.wait_views_equal()


@pytest.mark.usefixtures("own_network")
def test_halves_that_have_forgotten_each_other_reunite_through_their_seeds(cluster):
    addresses = [f"127.0.{side}.{number}" for side in (1, 2) for number in (1, 2, 3)]
    nodes = [cluster.add(f"n{number}", [*QUICK, *POD, "--bind", address], addresses)
             for number, address in enumerate(addresses)]
    cluster.wait_all_alive()
    assert nodes[0].register("left").ok and nodes[5].register("right").ok
    run("nft", "-f", "-", input="""table ip split { chain input {
        type filter hook input priority 0
        ip saddr 127.0.1.0/24 ip daddr 127.0.2.0/24 drop
        ip saddr 127.0.2.0/24 ip daddr 127.0.1.0/24 drop
    }; }""")
    wait_until(lambda: all(len(node.members()) == 3 for node in nodes), 60, "the halves forget")
    run("nft", "delete", "table", "ip", "split")
    cluster.wait_all_alive(30)
    cluster.wait_everywhere(lambda node: set(node.peers()) == {"left", "right"}, 30, "all peers")
