# SPDX-License-Identifier: Apache-2.0
"""Nodes keep working when their addresses change, and prefer the local network.

All hosts share one bridge, but reach each other only within a subnet, because their default routes
lead to routers that do not exist. HTTP has a subnet of its own, which never changes."""

from __future__ import annotations

from typing import Any

import pytest

from harness import Cluster, Node, aurora, secret_file, wait_until
from home_router import INNER
from own_network import own_network  # noqa: F401 (a fixture)
from test_network import ip, network  # noqa: F401 (a fixture)
from test_relay import HUB, homes, lan, start  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs root")

QUICK = ["--probe-interval", "0.2", "--suspicion-min", "0.5"]
PUBLIC = "198.51.100.11"


def plug(hosts: Any, host: int, address: str, is_default: bool = True) -> None:
    ip("-n", hosts.hosts[host], "addr", "add", f"{address}/24", "dev", "eth0")
    if is_default:
        router = address.rpartition(".")[0] + ".254"
        ip("-n", hosts.hosts[host], "route", "replace", "default", "via", router)


def unplug(hosts: Any, host: int, address: str) -> None:
    ip("-n", hosts.hosts[host], "route", "flush", "exact", "0.0.0.0/0")
    ip("-n", hosts.hosts[host], "addr", "del", f"{address}/24", "dev", "eth0")


def add(cluster: Cluster, hosts: Any, name: str, options: str, *seeds: str) -> Node:
    host = len(cluster.nodes)
    words = ["--http", f"10.213.77.{host + 1}:4780", *options.split()]
    prefix = ["ip", "netns", "exec", hosts.hosts[host]]
    return cluster.add(name, words, [f"{seed}:4747" for seed in seeds], prefix=prefix)


def member(node: Node, name: str) -> dict[str, Any]:
    found = [each for each in node.get("/v1/members").json()["members"] if each["name"] == name]
    return found[0] if found else {}


def wait_reached(node: Node, name: str, address: str, timeout_s: float = 10) -> None:
    def is_reached() -> bool:
        return (
            member(node, name).get("gossip") == f"{address}:4747"
            and node.get(f"/v1/members/{name}/report").ok
        )

    wait_until(is_reached, timeout_s, f"{node.name} reaches {name} at {address}")


def keep_gossip_off_the_http_network(hosts: Any) -> None:
    hosts.isolate([0], [1])


@pytest.mark.parametrize("server_restarts", [False, True])
@pytest.mark.parametrize("public_is", ["advertised", "a seed"])
def test_laptop_finds_its_server_from_another_network(
    lan: Any, cluster: Cluster, public_is: str, server_restarts: bool  # noqa: F811
) -> None:
    cluster.options += QUICK
    keep_gossip_off_the_http_network(lan)
    plug(lan, 0, "192.168.1.10")
    plug(lan, 0, PUBLIC, is_default=False)
    plug(lan, 1, "192.168.1.11")
    advertise = f"--advertise {PUBLIC}" if public_is == "advertised" else ""
    server = add(cluster, lan, "server", f"--bind 0.0.0.0:4747 {advertise}")
    seeds = ["192.168.1.10"] + [PUBLIC] * (public_is == "a seed")
    laptop = add(cluster, lan, "laptop", "--bind 0.0.0.0:4747", *seeds)
    wait_reached(laptop, "server", "192.168.1.10")
    unplug(lan, 1, "192.168.1.11")
    wait_until(lambda: laptop.members()["server"] == "dead", 20, "the laptop is offline")
    if server_restarts:
        server.kill()
        server.start()
    plug(lan, 1, "198.51.100.55")
    wait_reached(laptop, "server", PUBLIC)
    wait_reached(server, "laptop", "198.51.100.55")
    wait_until(lambda: laptop.status()["gossip"] == ["198.51.100.55:4747"], 5, "it says so")
    assert laptop.said("address.changed")


def test_neighbours_with_outdated_addresses_use_the_local_network(
    lan: Any, cluster: Cluster  # noqa: F811
) -> None:
    """Release 1.3.0 wrote the address of the day into `advertise`. The two can also reach each
    other at the addresses that the hub sees."""
    plug(lan, 0, HUB)
    add(cluster, lan, "hub", f"--bind {HUB}:4747")
    for host, name in ((1, "a"), (2, "b")):
        plug(lan, host, f"192.168.1.{host}1")
        plug(lan, host, f"198.51.100.{host}1", is_default=False)
        add(cluster, lan, name, f"--bind 0.0.0.0:4747 --advertise 192.168.1.{host}0", HUB)
    _, a, b = cluster.nodes
    wait_reached(a, "b", "192.168.1.21", 20)
    wait_reached(b, "a", "192.168.1.11", 20)
    assert member(a, "b")["gossip_all"] == ["192.168.1.20:4747", "192.168.1.21:4747"]


def test_node_follows_dhcp_although_bind_names_the_old_address(
    lan: Any, cluster: Cluster  # noqa: F811
) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    cluster.options += ["--key-file", keys]
    plug(lan, 0, "10.0.0.1")
    plug(lan, 1, "10.0.0.2")
    first = add(cluster, lan, "first", "--bind 10.0.0.1:4747")
    other = add(cluster, lan, "other", "--bind 10.0.0.2:4747", "10.0.0.1")
    wait_reached(other, "first", "10.0.0.1")

    unplug(lan, 0, "10.0.0.1")
    plug(lan, 0, "10.0.0.77")
    wait_reached(other, "first", "10.0.0.77")
    assert first.said("bind.moved")

    assert first.stop() == 0
    unplug(lan, 0, "10.0.0.77")
    plug(lan, 0, "10.0.0.78")
    first.start()
    wait_reached(other, "first", "10.0.0.78")

    assert first.stop() == 0
    unplug(lan, 0, "10.0.0.78")
    plug(lan, 0, "10.0.1.78")
    first.start(wait=False)
    wait_until(lambda: not first.is_running(), 10, "it does not move to another subnet")
    assert first.said("bind.failed")


def test_http_follows_dhcp_although_the_old_address_can_be_bound(
    lan: Any, cluster: Cluster  # noqa: F811
) -> None:
    cluster.options += ["--key-file", secret_file(cluster.folder / "keys", aurora("key", "new"))]
    inside = "netns", "exec", lan.hosts[0]
    ip(*inside, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
    plug(lan, 0, "10.0.0.77")
    add(cluster, lan, "first", "--bind 0.0.0.0:4747 --http 10.0.0.1:4780 --access write")
    ip(*inside, "bash", "-c", ": </dev/tcp/10.0.0.77/4780")


def test_relayed_traffic_resumes_after_the_hub_restarts(
    lan: Any, cluster: Cluster  # noqa: F811
) -> None:
    """The simulator checks how quickly (tests/scenario/test_relay.c). Here the nodes' periodic
    search for members is off, so that it cannot hide a failure."""
    cluster.options += ["--rejoin-interval", "600"]
    with homes(lan, is_symmetric=True):
        binds = [[f"{HUB}:4747"], [f"{INNER}:4747"], [f"{INNER}:4747"]]
        hub, a, _ = start(cluster, lan, binds, [f"{HUB}:4747"] * 2)
        for end in (hub.stop, hub.kill):
            wait_reached(a, "b", HUB)
            end()
            hub.start()
            wait_reached(a, "b", HUB)
            wait_until(lambda: hub.said("joined"), 5, "the hub has joined through a spoke")
