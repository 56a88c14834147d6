# SPDX-License-Identifier: Apache-2.0
"""A small server with a public address, and two laptops behind home routers: from `aurora invite`
to the first answered job, and after the laptops have woken up in other networks."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import Iterator, List, NamedTuple

import pytest

import masquerade
from harness import BUILD, wait_until
from hosts import Host, connected_hosts

STATIC = BUILD / "static"

pytestmark = [
    pytest.mark.extended("needs root and `make static`"),
    pytest.mark.skipif(not STATIC.exists(), reason="made by `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]


class World(NamedTuple):
    server: Host
    laptops: List[Host]
    routers: List[Host]  # one for each laptop, and a phone's hotspot


def connect(laptop: Host, router: Host, network: str) -> None:
    """Gives the laptop an address such as 192.168.1.2, and the router as its only way out."""
    router.ip(*f"link add home type veth peer name lan netns {laptop.pid}".split())
    router.ip(*f"address add {network}.1/24 dev home".split())
    router.ip(*"link set home up".split())
    laptop.ip(*f"address add {network}.2/24 dev lan".split())
    laptop.ip(*"link set lan up".split())
    laptop.ip(*f"route add default via {network}.1".split())


def laptop_behind(router: Host) -> Host:
    """Makes a laptop behind this router. All laptops get the same private address and host name."""
    laptop = Host(router.folder / "laptop")
    laptop.ip(*"link set lo up".split())
    connect(laptop, router, "192.168.1")
    return laptop


@pytest.fixture(name="world")
def server_and_homes(tmp_path: Path) -> Iterator[World]:
    with connected_hosts(tmp_path, 4) as (server, *routers):
        for router in routers:
            router.has_systemd = False
            router.do("python3", masquerade.__file__)
        laptops = [laptop_behind(router) for router in routers[:2]]
        yield World(server, laptops, routers)
        for laptop in laptops:
            laptop.end()


def serve(host: Host, peer: str) -> None:
    """Starts a peer that answers each job with its text in capitals."""
    command = f"aurora serve --id {peer} --archetype shout -- tr a-z A-Z"
    host.do("sh", "-c", f"{command} >/run/serve.log 2>&1 &")


def invite(server: Host, laptops: List[Host]) -> None:
    server.do(STATIC / "install")
    lines = [server.do("aurora", "invite", "--bind", "10.0.0.1") for _ in laptops]
    for laptop, line in zip(laptops, lines):
        laptop.do("sh", "-c", f"cd /run && {line}")


def test_from_an_invitation_to_the_first_job(world: World) -> None:
    server, (ann, bob), _ = world
    started = time.monotonic()
    invite(server, [ann, bob])
    serve(ann, "ann")
    assert bob.do("aurora", "ask", "shout", "--wait", "hello") == "HELLO"
    print(f"{time.monotonic() - started:.1f} s from the invitation to the first answer")
    serve(bob, "bob")
    serve(server, "server")
    for asker, peer in ((ann, "bob"), (ann, "server"), (server, "ann"), (server, "bob")):
        assert asker.do("aurora", "ask", "--to", peer, "--wait", "hello") == "HELLO"


def test_laptops_wake_up_in_other_networks(world: World) -> None:
    """The laptops' nodes must rejoin from their new networks without a restart or any command."""
    server, (ann, bob), (home_of_ann, _, hotspot) = world
    invite(server, [ann, bob])
    serve(ann, "ann")
    serve(bob, "bob")
    for peer in ("ann", "bob"):
        assert server.do("aurora", "ask", "--to", peer, "--wait", "hello") == "HELLO"
    for laptop in (ann, bob):
        laptop.sh("systemctl kill --signal=STOP aurora")
        laptop.ip("link", "delete", "lan")
    wait_until(lambda: "is cut off" in server.do("aurora", "status"), 30, "both are missed")
    connect(ann, hotspot, "172.20.10")
    connect(bob, home_of_ann, "192.168.7")
    started = time.monotonic()
    for laptop in (ann, bob):
        laptop.sh("systemctl kill --signal=CONT aurora")
    for asker, peer in ((server, "ann"), (server, "bob"), (ann, "bob"), (bob, "ann")):
        assert asker.do("aurora", "ask", "--to", peer, "--wait", "hello") == "HELLO"
        print(f"{time.monotonic() - started:.1f} s from waking up to the answer of {peer}")
