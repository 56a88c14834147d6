# SPDX-License-Identifier: Apache-2.0
"""Two nodes that reach only a third one exchange messages, jobs and requests through it."""

from __future__ import annotations

import contextlib
from typing import Any, Iterator

import pytest

from harness import Cluster, Node, wait_until
from home_router import INNER, HomeRouter
from model_server import model_server, serving, shown
from own_network import own_network  # noqa: F401 (a fixture)
from releases import PREVIOUS, TODAY, program
from test_connect import Client, connect
from test_network import ip, network  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs root")

MIB = "x" * (1 << 20)
RELAYED, PROBES = "aurora_packets_relayed_total", "aurora_probes_sent_total"
# Addresses in the public network. HTTP has a network of its own, so that the test reaches all
# nodes.
HUB, ROUTERS = "198.51.100.1", ("198.51.100.11", "198.51.100.12")


@pytest.fixture
def lan(network: Any) -> Any:  # noqa: F811
    return network


def start(
    cluster: Cluster,
    lan: Any,
    binds: list[list[str]],
    seeds: list[str],
    old: str = "",
) -> list[Node]:
    """Starts a hub and two other nodes, which listen at these addresses. The node named `old` is of
    the previous release."""
    for i, name in enumerate(("hub", "a", "b")):
        options = ["--http", f"10.213.77.{i + 1}:4780"]
        for address in binds[i]:
            options += ["--bind", address]
        prefix = ["ip", "netns", "exec", lan.hosts[i]]
        cluster.program = program(PREVIOUS if name == old else TODAY)
        cluster.add(name, options, [seeds[i - 1]] if i else [], wait=False, prefix=prefix)
    for node in cluster.nodes:
        node.wait_ready()
    cluster.wait_all_alive(20)
    return cluster.nodes


async def register(node: Node, peer_id: str) -> Client:
    client = await connect(node, max_size=None)
    await client.say("register", peer_id=peer_id, port=1, archetypes=[peer_id])
    await client.hears("registered")
    return client


async def exchange(a: Node, b: Node) -> None:
    """Checks that messages and jobs pass between the peers of two nodes."""
    ann, bob = await register(a, "ann"), await register(b, "bob")
    wait_until(lambda: "bob" in a.peers() and "ann" in b.peers(), 10, "they know each other")
    for writer, to, reader in ((ann, "bob", bob), (bob, "ann", ann)):
        for data in ("hello", MIB):
            await writer.say("send", to=to, data=data, id="1")
            assert (await reader.until("message"))["data"] == data
            await writer.until("sent")
    await bob.say("join", group="all")
    await bob.until("joined")
    await ann.say("publish", group="all", data="to all", id="2")
    assert (await bob.until("message"))["data"] == "to all"
    await bob.say("work", jobs=1)
    await bob.until("working")
    await ann.say("ask", to="bob", data="2+2", id="3")
    await bob.say("result", job=(await bob.until("job"))["job"], data=4)
    assert (await ann.until("answer"))["data"] == 4


def request(a: Node, b: Node) -> None:
    """Checks that one node passes requests on to an HTTP server behind a worker of another one."""
    with model_server("llama") as server, serving(b, "pc", server.url):
        wait_until(lambda: "pc" in a.peers(), 10, "the worker is known")
        answer = a.session.post(a.url("/to/pc/x"), data=b"body", timeout=10)
        assert shown(answer)["body"] == b"body"


@pytest.mark.parametrize("works_one_way", [False, True])
async def test_spokes_of_a_hub(lan: Any, cluster: Cluster, works_one_way: bool) -> None:
    lan.drop(1, 2)
    if not works_one_way:
        lan.drop(2, 1)
    binds = [[f"10.213.77.{i}:4747"] for i in (1, 2, 3)]
    nodes = start(cluster, lan, binds, ["10.213.77.1:4747"] * 2)
    await exchange(*nodes[1:])
    request(*nodes[1:])
    wait_until(lambda: nodes[0].metric(RELAYED) > 0, 5, "the hub counts what it relays")


async def test_a_node_with_ipv4_and_one_with_ipv6(lan: Any, cluster: Cluster) -> None:
    for i in (0, 2):
        words = ["addr", "add", f"fd77::{i + 1}/64", "dev", "eth0", "nodad"]
        ip("-n", lan.hosts[i], *words)
    binds = [["10.213.77.1:4747", "[fd77::1]:4747"], ["10.213.77.2:4747"], ["[fd77::3]:4747"]]
    nodes = start(cluster, lan, binds, ["10.213.77.1:4747", "[fd77::1]:4747"])
    await exchange(*nodes[1:])
    request(*nodes[1:])
    wait_until(lambda: nodes[0].metric(RELAYED) > 0, 5, "the hub counts what it relays")


@pytest.mark.parametrize("which", ["hub", "a"])
async def test_a_node_of_the_previous_release(lan: Any, cluster: Cluster, which: str) -> None:
    """Two nodes (spokes) reach each other only through a third (the hub)."""
    lan.isolate([1], [2])
    binds = [[f"10.213.77.{i}:4747"] for i in (1, 2, 3)]
    nodes = start(cluster, lan, binds, ["10.213.77.1:4747"] * 2, old=which)
    await exchange(*nodes[1:])
    request(*nodes[1:])
    for node in nodes:
        assert set(node.members().values()) == {"alive"}
        assert not node.said("member.dead")


async def test_nodes_that_reach_each_other_need_no_relay(lan: Any, cluster: Cluster) -> None:
    binds = [[f"10.213.77.{i}:4747"] for i in (1, 2, 3)]
    nodes = start(cluster, lan, binds, ["10.213.77.1:4747"] * 2)
    await exchange(*nodes[1:])
    wait_until(lambda: all(node.metric(PROBES) > 0 for node in nodes), 10, "new counts")
    assert cluster.metric(RELAYED) == 0


@contextlib.contextmanager
def homes(lan: Any, is_symmetric: bool) -> Iterator[None]:
    """Puts each of two hosts behind its own NAT router. Both get the same private address."""
    ip("-n", lan.hosts[0], "addr", "add", f"{HUB}/24", "dev", "eth0")
    with contextlib.ExitStack() as stack:
        for host, outer in zip(lan.hosts[1:], ROUTERS):
            ip("addr", "add", f"{outer}/24", "dev", lan.bridge)
            stack.enter_context(contextlib.closing(HomeRouter(host, outer, is_symmetric)))
        yield


def address_of_other(node: Node) -> str:
    """Returns the IP address to which node "a" sends its packets for "b", or vice versa."""
    other = {"a": "b", "b": "a"}[node.name]
    members = node.get("/v1/members").json()["members"]
    return next(m["gossip"] for m in members if m["name"] == other).rpartition(":")[0]


@pytest.mark.parametrize("is_symmetric", [False, True])
async def test_two_homes(lan: Any, cluster: Cluster, is_symmetric: bool) -> None:
    """Behind ordinary routers, the nodes soon reach each other directly."""
    with homes(lan, is_symmetric):
        binds = [[f"{HUB}:4747"], [f"{INNER}:4747"], [f"{INNER}:4747"]]
        nodes = start(cluster, lan, binds, [f"{HUB}:4747"] * 2)
        await exchange(*nodes[1:])
        request(*nodes[1:])
        for node, outer in zip(nodes[1:], reversed(ROUTERS)):
            expected = HUB if is_symmetric else outer
            wait_until(lambda n=node, e=expected: address_of_other(n) == e, 5, expected)
