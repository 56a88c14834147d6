# SPDX-License-Identifier: Apache-2.0
"""A node that cannot send tells operators why, in its log and in every command, and when it can
send again."""

from __future__ import annotations

import subprocess
from typing import Any

import pytest

from harness import AURORA, wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from test_network import ip, network  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs root")

NODES = 3
LAST = NODES - 1


def gossip_address(number: int) -> str:
    """Returns the node's gossip address. Its HTTP address is another one, so that the test can
    still query a node whose gossip address is gone."""
    return f"10.213.77.{number + 101}"


@pytest.fixture
def node(network: Any, cluster: Any) -> Any:  # noqa: F811
    """The last node of a cluster of three."""
    for number, host in enumerate(network.hosts[:NODES]):
        ip("-n", host, "addr", "add", f"{gossip_address(number)}/24", "dev", "eth0")
        cluster.add(
            f"n{number}",
            ["--bind", f"{gossip_address(number)}:4747", "--http", f"10.213.77.{number + 1}:4780"],
            seeds=[f"{gossip_address(0)}:4747"],
            wait=False,
            prefix=["ip", "netns", "exec", host],
        )
    for one in cluster.nodes:
        one.wait_ready()
    cluster.wait_all_alive(30)
    return cluster.nodes[LAST]


def route(host: str, action: str, kind: str) -> None:
    """Adds or removes a route of this kind to the other nodes. With `prohibit`, the system answers
    as a firewall does."""
    for number in range(LAST):
        ip("-n", host, "route", action, kind, f"{gossip_address(number)}/32")


def own_address(host: str, action: str) -> None:
    ip("-n", host, "addr", action, f"{gossip_address(LAST)}/24", "dev", "eth0")


def has_trouble(node: Any, name: str | None) -> bool:
    trouble = node.status()["trouble"]
    return (trouble and trouble["name"]) == name


def says(node: Any, *words: str) -> str:
    """Returns everything the command prints, including warnings."""
    command = [str(AURORA), *words, "--node", node.url("")]
    done = subprocess.run(command, capture_output=True, text=True, timeout=30, check=True)
    return done.stdout + done.stderr


@pytest.mark.parametrize(
    ("cause", "change", "begin", "end"),
    [
        ("forbidden", route, ("add", "prohibit"), ("del", "prohibit")),
        ("no-route", route, ("add", "unreachable"), ("del", "unreachable")),
        ("address-gone", own_address, ("del",), ("add",)),
    ],
)
def test_a_node_that_cannot_send_says_why(
    network: Any,  # noqa: F811
    node: Any,
    cause: str,
    change: Any,
    begin: tuple[str, ...],
    end: tuple[str, ...],
) -> None:
    change(network.hosts[LAST], *begin)
    wait_until(lambda: has_trouble(node, cause), 30, cause)
    text = node.status()["trouble"]["text"]
    for words in (["members"], ["status"], ["why", node.name]):
        assert text in says(node, *words), words
    change(network.hosts[LAST], *end)
    wait_until(lambda: has_trouble(node, None), 30, "that is over")
    wait_until(lambda: " node.well: " in node.log(), 5, "the log says so")
    assert node.log().count(text) == 1, "it is said once"


def test_others_say_that_nobody_is_at_a_dead_nodes_address(cluster: Any) -> None:
    first, _, last = cluster.start(3)
    last.kill()
    wait_until(lambda: first.members()["n2"] == "dead", 30, "n2 is missed")
    assert "its process has exited" in says(first, "members")
    assert "its process has exited" in says(first, "why", "n2")
    assert first.log().count("its process has exited") == 1, "it is said once"
    last.start([first])
    cluster.wait_all_alive(30)
    assert "nobody" not in says(first, "members")
