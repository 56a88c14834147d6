# SPDX-License-Identifier: Apache-2.0
"""Partitions and other network faults between nodes in separate network namespaces."""

import asyncio
import contextlib
import ctypes
import socket
import subprocess
import time
import uuid

import pytest
import websockets

from harness import aurora, wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from test_signalling import Guest

pytestmark = pytest.mark.extended("needs root")


def ip(*words):
    subprocess.run(["ip", *words], check=True, capture_output=True)


class Network:
    """Network namespaces on one bridge. The test itself has an address there, too."""

    def __init__(self, count):
        self.tag = uuid.uuid4().hex[:6]
        self.hosts = [f"au{self.tag}{i}" for i in range(count)]
        self.bridge = f"au{self.tag}b"
        self.made = []
        ip("link", "add", self.bridge, "type", "bridge")
        ip("addr", "add", "10.213.77.254/24", "dev", self.bridge)
        ip("link", "set", self.bridge, "up")
        for i, host in enumerate(self.hosts):
            ip("netns", "add", host)
            self.made.append(host)
            ip("link", "add", f"v{host}", "type", "veth", "peer", "name", "eth0", "netns", host)
            ip("link", "set", f"v{host}", "master", self.bridge, "up")
            ip("-n", host, "addr", "add", f"10.213.77.{i + 1}/24", "dev", "eth0")
            ip("-n", host, "link", "set", "eth0", "up")
            ip("-n", host, "link", "set", "lo", "up")

    def drop(self, host, target):
        """Drops all packets from one host to another, but not those that come back."""
        ip("-n", self.hosts[host], "route", "add", "blackhole", f"10.213.77.{target + 1}/32")

    def isolate(self, hosts, others):
        """Drops all packets between the two sets of hosts. Both still reach the test."""
        for a in hosts:
            for b in others:
                self.drop(a, b)
                self.drop(b, a)

    def dial(self, host, address):
        """Opens a connection from this host. The socket stays in the host's namespace."""
        libc = ctypes.CDLL(None, use_errno=True)
        with contextlib.ExitStack() as stack:
            here = stack.enter_context(open("/proc/thread-self/ns/net", "rb"))
            there = stack.enter_context(open(f"/run/netns/{self.hosts[host]}", "rb"))
            assert libc.setns(there.fileno(), 0) == 0
            try:
                return socket.create_connection(address.rsplit(":", 1), 5)
            finally:
                assert libc.setns(here.fileno(), 0) == 0

    def unplug(self, host):
        """Cuts the host's cable. Its connections stay open, without FIN or RST."""
        ip("link", "set", f"v{self.hosts[host]}", "down")

    def heal(self):
        for host in self.hosts:
            ip("-n", host, "route", "flush", "type", "blackhole")

    def close(self):
        for host in self.made:
            subprocess.run(["ip", "netns", "del", host], check=False)
        subprocess.run(["ip", "link", "del", self.bridge], check=False)


@pytest.fixture
def network(own_network):  # noqa: F811
    """The test has a namespace of its own, too, since Chromium drops what it is loading when an
    interface of its namespace comes or goes."""
    try:
        made = Network(5)
    except subprocess.CalledProcessError as error:
        pytest.skip(f"no bridges here: {error.stderr.decode()}")
    yield made
    made.close()


def start(cluster, network, count):
    for i, host in enumerate(network.hosts[:count]):
        address = f"10.213.77.{i + 1}"
        cluster.add(
            f"n{i}",
            ["--bind", f"{address}:4747", "--http", f"{address}:4780", "--orphan-grace", "4"],
            seeds=["10.213.77.1:4747"] if i else [],
            wait=False,
            prefix=["ip", "netns", "exec", host],
        )
    for node in cluster.nodes:
        node.wait_ready()
    cluster.wait_all_alive(20)
    return cluster.nodes


async def heal_with_an_id_taken_twice(network, nodes):
    """Heals the network while two tabs use the same id. Returns the seconds until one of them is
    told that it has lost the id."""
    tabs = [await Guest.at(node, f"/peerjs?key=peerjs&id=a&token={node.name}") for node in nodes]
    for tab in tabs:
        await tab.hear(type="OPEN")
    network.heal()
    healed = time.monotonic()
    told = [asyncio.ensure_future(tab.hear(type="ID-TAKEN")) for tab in tabs]
    done, others = await asyncio.wait(told, return_when=asyncio.FIRST_COMPLETED)
    took = time.monotonic() - healed
    for task in others:
        task.cancel()
    assert done.pop().result()
    for tab in tabs:  # since websockets 14, connections outlive their event loop
        await tab.socket.close()
    return took


def test_a_partition_heals_into_one_view_without_an_operator(network, cluster):
    nodes = start(cluster, network, 5)
    for i, node in enumerate(nodes):
        assert node.register(f"peer-{i}", ttl_seconds=60).status_code == 200
    cluster.wait_everywhere(lambda node: len(node.peers()) == 5, 5, "five peers everywhere")
    network.isolate([0, 1, 2], [3, 4])
    wait_until(
        lambda: nodes[0].members()["n4"] == "dead" and nodes[4].members()["n0"] != "alive",
        20,
        "the halves miss each other",
    )
    # Both halves of the partitioned cluster still accept registrations.
    assert nodes[0].register("left-side", ttl_seconds=60).status_code == 200
    assert nodes[4].register("right-side", ttl_seconds=60).status_code == 200
    wait_until(
        lambda: "left-side" in nodes[2].peers() and "right-side" in nodes[3].peers(),
        5,
        "each half serves its own",
    )
    # Two accusers are too few for a quorum, so the minority declares nobody dead.
    assert "dead" not in nodes[4].members().values()
    took = asyncio.run(heal_with_an_id_taken_twice(network, [nodes[0], nodes[4]]))
    print(f"told {took:.2f} s after the heal")
    assert took < 2  # nodes first wait half a second, in case the peer is a page that reloads
    cluster.wait_all_alive(25)
    cluster.wait_everywhere(lambda node: len(node.peers()) == 7, 15, "all seven everywhere")
    cluster.wait_views_equal()


async def seconds_until_open(node, path):
    """Reconnects until the node grants the PeerJS id, which an old connection may still hold.
    Returns the seconds that took."""
    began = time.monotonic()
    told = None
    while told != "OPEN":
        page = await Guest.at(node, path)
        told = (await page.hear())["type"]
    return time.monotonic() - began


async def test_an_id_is_free_soon_after_its_connection_fell_silent(network, cluster):
    """Each page reloads with a new token after its host has lost the network."""
    nodes = start(cluster, network, 2)
    paths = [f"/peerjs?key=peerjs&id=page{number}&token=" for number in range(2)]
    for path in paths:
        url, line = f"ws://{nodes[0].http}{path}old", network.dial(4, nodes[0].http)
        page = Guest(await websockets.connect(url, sock=line, close_timeout=0.1))
        await page.hear(type="OPEN")
    network.unplug(4)
    took = await asyncio.gather(
        *(seconds_until_open(node, f"{path}new") for node, path in zip(nodes, paths))
    )
    print("at the same node, and at another one, after", *(f"{seconds:.2f} s" for seconds in took))
    assert max(took) < 15  # without a ping, the node would take 20 s to notice a dead client


def test_hosts_that_all_get_other_addresses_need_one_join(network, cluster):
    """Every host's gossip address changes. The nodes serve HTTP on a second subnet that stays the
    same, so that the test can still reach them."""
    ip("addr", "add", "10.213.78.254/24", "dev", network.bridge)
    nodes = []
    for i, host in enumerate(network.hosts[:3], 1):
        ip("-n", host, "addr", "add", f"10.213.78.{i}/24", "dev", "eth0")
        options = ["--bind", "0.0.0.0:4747", "--advertise", f"10.213.77.{i}"]
        options += ["--http", f"10.213.78.{i}:4780"]
        prefix = ["ip", "netns", "exec", host]
        nodes.append(cluster.add(f"n{i}", options, ["10.213.77.1:4747"], False, prefix))
    for node in nodes:
        node.wait_ready()
    cluster.wait_all_alive(20)
    for i, host in enumerate(network.hosts[:3], 1):
        ip("-n", host, "addr", "del", f"10.213.77.{i}/24", "dev", "eth0")
        ip("-n", host, "addr", "add", f"10.213.79.{i}/24", "dev", "eth0")
    wait_until(lambda: all(node.status()["cut_off"] for node in nodes), 30, "all are cut off")
    for node in nodes[1:]:
        aurora("join", "--data", str(node.data), "10.213.79.1:4747")

    def listed():
        return [
            {member["name"]: member["gossip"] for member in answer.json()["members"]}
            for answer in [node.get("/v1/members") for node in nodes]
        ]

    def are_together():
        moved = {f"n{i}": f"10.213.79.{i}:4747" for i in (1, 2, 3)}
        return all(
            # A node lists itself with the address that it advertises, so ignore that entry.
            {**places, node.name: moved[node.name]} == moved and not node.status()["cut_off"]
            for node, places in zip(nodes, listed(), strict=True)
        )

    wait_until(are_together, 30, "all are found at their new addresses")
    cluster.wait_all_alive(10)
