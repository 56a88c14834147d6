# SPDX-License-Identifier: Apache-2.0
"""DNS, Traefik's list, the watch, the command and both libraries agree with serving=true, while
peers change at random and their nodes stop. SEED=N repeats a run."""

import contextlib
import json
import os
import random
import re
import socket

import pytest

from drivers import Driver
from harness import aurora, run, wait_until
from running import Running

pytestmark = pytest.mark.extended("needs dig and Node.js")

QUERY = {"archetype": "web", "serving": "true"}
STATES = ["unchecked", "healthy", "pending", "unhealthy", "unhealthy", "maintenance", "gone"]
TIMEOUT_S = 20


def ports_of(peers):
    return {peer["port"] for peer in peers}


class Consumers:
    """Everything that chooses peers through one node. A peer's ID is its port."""

    def __init__(self, node, stack, home, authority):
        self.node = node
        self.watch = stack.enter_context(
            Running([node], "watch", "--archetype", "web", "--serving", "--json"))
        self.clients = [stack.enter_context(Driver(kind, home, authority.file)).create([node])
                        for kind in ("python", "web")]

    def watched(self):
        ports = set()
        for event in map(json.loads, list(self.watch.out)):
            if event["event"] == "down":
                ports.remove(int(event["peer_id"]))
            else:
                ports |= ports_of(event["peers"] if "peers" in event else [event["peer"]])
        return ports

    def lists(self):
        dns = re.search(r" dns=\S+:(\d+)", self.node.log())[1]
        records = run("dig", "@127.0.0.1", "-p", dns, "+short", "_web._tcp.aurora", "SRV")
        printed = aurora("--node", self.node.http, "peers", "--archetype", "web", "--serving")
        traefik = self.node.get("/v1/traefik/web").text
        return {
            "discover": ports_of(self.node.peers(**QUERY).values()),
            "peers": ports_of(self.node.get("/v1/peers", params=QUERY).json()["peers"]),
            "command": set(map(int, re.findall(r"^\d+", printed, re.M))),
            "dns": {int(line.split()[2]) for line in records.splitlines()},
            "traefik": set(map(int, re.findall(r':(\d+)"', traefik))),
            "watch": self.watched(),
        }

    def expect(self, ports):
        with contextlib.suppress(AssertionError):  # the assertion below shows who differs
            wait_until(lambda: ports_of(self.node.peers(**QUERY).values()) == ports, TIMEOUT_S,
                       "the node has the change")
            wait_until(lambda: all(one == ports for one in self.lists().values()), 5, "agreement")
        lists = self.lists()
        assert lists == dict.fromkeys(lists, ports)
        for client in self.clients:
            assert choices(client, ports) == (ports or {None})
            wait_until(lambda: choices(client, ports, cached=True) == (ports or {None}), 5,
                       "the library's cached list follows")


def choices(client, ports, **options):
    """Calls choose() until it has returned all of these ports, or another one."""
    chosen = []
    while len(chosen) < 6 or (set(chosen) < ports and len(chosen) < 200):
        chosen.append((client.choose("web", **options) or {}).get("port"))
    return set(chosen)


def put(node, port, state):
    node.session.delete(node.url(f"/v1/peers/{port}"))
    # The sockets accept connections, so a TCP check passes, but not 100 times.
    check = {"healthy": {"interval_seconds": 1, "timeout_seconds": 1},
             "pending": {"success_threshold": 100}}.get(state)
    report = {"unhealthy": {"health": "unhealthy"}, "maintenance": {"maintenance": True}}.get(state)
    if state != "gone":
        more = {"check": check} if check else {}
        assert node.register(str(port), ["web"], port, "127.0.0.1", **more).ok
    if report:
        assert node.post(f"/v1/peers/{port}/health", report).ok


def best_of(states):
    """The rule of docs/reference/health.md."""
    for group in ({"unchecked", "healthy"}, {"orphaned"}, {"pending"}, {"unhealthy"}):
        if ports := {port for port, state in states.items() if state in group}:
            return ports
    return set()


def test_all_consumers_choose_the_same_peers(cluster, authority, tmp_path):
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    print("seed", seed)
    rng = random.Random(seed)
    cluster.options = ["--dns", "127.0.0.1:0"]
    *staying, stopped, killed = cluster.start(4)
    with contextlib.ExitStack() as stack:
        consumers = Consumers(staying[0], stack, tmp_path, authority)
        *ports, first, second = (
            stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
            for _ in range(5))
        states = {}

        def change(node, port, state):
            put(node, port, state)
            states[port] = state
            consumers.expect(best_of(states))

        def shuffle(count):
            for _ in range(count):
                change(rng.choice(staying), rng.choice(ports), rng.choice(STATES))

        shuffle(12)
        change(staying[0], ports[0], "healthy")
        # After a stop, the last check counts for a while, so only time removes the first peer.
        for node, port, state, end in ((stopped, first, "healthy", stopped.stop),
                                       (killed, second, "unchecked", killed.kill)):
            change(node, port, state)
            end()
            states[port] = "orphaned"
            consumers.expect(best_of(states))
        change(staying[0], ports[0], "unhealthy")
        shuffle(6)
