#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Restarts a cluster node by node, as `aurora help drain` recommends, while clients go on: Python
and JavaScript clients, and programs that know only the URL of a load balancer. Every disturbance
that one of them notices is a fault.

    python3 tests/integration/daemon/maintenance.py --nodes 5 --clients 1000
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import datetime
import json
import pathlib
import subprocess
import sys
import tempfile
import threading
from typing import Any, Callable, Dict, List, Sequence

import requests

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / name)
                for name in ("support", "clients")]

import python_stage  # noqa: F401  (makes aurora_p2p importable)
from aurora_p2p import AuroraError, AuroraP2PClient
from balancer import Balancer, Place, balancer
from harness import BUILD, Cluster, Node, TimedOut, aurora, wait_until

HEARTBEAT_S = 5  # for clients with a WebSocket, which also carries the heartbeats
# TTL for clients without a WebSocket. They send a heartbeat every 75 s, like programs that do not
# choose a TTL.
TTL_S = 300
PAUSE_S = 0.1  # pause between the actions of two clients of the same kind
SCRIPT = pathlib.Path(__file__).with_suffix(".mjs")


class Faults:
    """The faults that clients noticed. Any thread may add one."""

    def __init__(self, say: Callable[[str], None]) -> None:
        self.say = say
        self.lines: List[str] = []

    def add(self, who: str, what: object) -> None:
        now = datetime.datetime.now(datetime.timezone.utc)  # as in the nodes' logs
        line = f"{now:%H:%M:%S.%f}: {who}: {what}"
        self.lines.append(line)
        self.say(line)


class Clients:
    """Clients of one kind. They act in turn, in a thread, until stop()."""

    def __init__(self, ids: Sequence[str], everybody: Sequence[str], faults: Faults) -> None:
        self.ids, self.everybody, self.faults = list(ids), set(everybody), faults
        self.lists = 0
        self.must_stop = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def start(self) -> None:
        """Starts the thread. All clients must be registered by then."""
        self.thread.start()

    def run(self) -> None:
        number = 0
        while not self.must_stop.wait(PAUSE_S):
            self.act(number % len(self.ids))
            number += 1

    def act(self, number: int) -> None:
        raise NotImplementedError

    def listed(self, number: int, there: Sequence[str], source: str) -> None:
        """Records a fault if `there`, the peer ids that client `number` received from `source`,
        lacks any other client's peer."""
        self.lists += 1
        missing = self.everybody - {self.ids[number], *there}
        if missing:
            self.faults.add(self.ids[number], f"{source} lacks {len(missing)}: {min(missing)}")

    def stop(self) -> None:
        self.must_stop.set()
        self.thread.join(30)


class PythonClients(Clients):
    """Clients with a WebSocket that send each other messages. Some also watch."""

    def __init__(
        self, urls: Sequence[str], ids: Sequence[str], everybody: Sequence[str], faults: Faults
    ) -> None:
        super().__init__(ids, everybody, faults)
        self.sent = self.received = 0
        self.clients = [self.made(urls, number) for number in range(len(ids))]
        for client in self.clients:
            client.start_heartbeat()

    def made(self, urls: Sequence[str], number: int) -> AuroraP2PClient:
        turn = number % len(urls)
        client = AuroraP2PClient(
            [*urls[turn:], *urls[:turn]],
            self.ids[number],
            port=1,
            archetypes=["maintained"],
            heartbeat_interval=HEARTBEAT_S,
            ttl=TTL_S,
            address="192.0.2.1",
        )
        client.on("state", lambda state, why: self.heard_state(number, state, why))
        client.on("message", lambda _sender, _data: self.heard_message())
        return client

    def heard_state(self, number: int, state: str, why: str) -> None:
        if state == "lost":
            self.faults.add(self.ids[number], f"lost: {why}")

    def heard_message(self) -> None:
        self.received += 1

    def start(self) -> None:
        super().start()
        for client in self.clients[:: max(1, len(self.clients) // 10)]:
            client.on("peer_down", self.heard_down)
            client.start_watch("maintained")

    def heard_down(self, peer: Any, reason: str) -> None:
        if not self.must_stop.is_set():
            self.faults.add("a watch", f"{peer.peer_id} is gone: {reason}")

    def act(self, number: int) -> None:
        client = self.clients[number]
        try:
            there = [peer.peer_id for peer in client.discover()]
            self.listed(number, there, client._nodes.urls[0])
            client.send(self.ids[(number + 1) % len(self.ids)], {"number": number})
            self.sent += 1
        except AuroraError as error:
            self.faults.add(self.ids[number], error)

    def stop(self) -> None:
        super().stop()
        try:
            wait_until(lambda: self.received >= self.sent, 10, "all that was sent is received")
        except TimedOut:
            self.faults.add("Python", f"lost messages: {self.sent - self.received}")
        for client in self.clients:
            client.stop()


class PlainClients(Clients):
    """Clients like curl: they open a connection for each request, and know only the balancer's
    URL."""

    def __init__(
        self, url: str, ids: Sequence[str], everybody: Sequence[str], faults: Faults
    ) -> None:
        super().__init__(ids, everybody, faults)
        self.url = url
        for peer_id in ids:
            body = {"peer_id": peer_id, "address": "192.0.2.1", "port": 1, "ttl_seconds": TTL_S,
                    "archetypes": ["maintained"]}  # fmt: skip
            requests.post(f"{url}/register", json=body, timeout=10).raise_for_status()
        self.beating = threading.Thread(target=self.beat, daemon=True)

    def start(self) -> None:
        super().start()
        self.beating.start()

    def beat(self) -> None:
        """Sends a heartbeat for each client every TTL_S / 4 seconds, evenly spaced."""
        while True:
            for peer_id in self.ids:
                if self.must_stop.wait(TTL_S / 4 / len(self.ids)):
                    return
                self.ask(peer_id, "POST", "/heartbeat", json={"peer_id": peer_id})

    def ask(self, peer_id: str, method: str, path: str, **more: Any) -> Dict[str, Any]:
        try:
            answer = requests.request(method, self.url + path, timeout=10, **more)
            if answer.ok:
                return {**answer.json(), "converged": answer.headers.get("X-Aurora-Converged")}
            self.faults.add(peer_id, f"{method} {path}: {answer.status_code}: {answer.text}")
        except (requests.RequestException, ValueError) as error:
            self.faults.add(peer_id, f"{method} {path}: {error}")
        return {}

    def act(self, number: int) -> None:
        found = self.ask(self.ids[number], "GET", "/discover")
        if found:
            self.listed(number, [peer["peer_id"] for peer in found["peers"]],
                        f"the balancer's node (converged: {found['converged']})")  # fmt: skip


class WebClients:
    """JavaScript clients, which run in a Node.js process."""

    def __init__(
        self, urls: Sequence[str], ids: Sequence[str], everybody: Sequence[str], faults: Faults
    ) -> None:
        self.faults = faults
        self.process = subprocess.Popen(
            ["node", "--no-warnings", str(SCRIPT), str(BUILD / "web")],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        )  # fmt: skip
        self.say(json.dumps({"endpoints": urls, "ids": ids, "everybody": everybody,
                             "pauseMs": PAUSE_S * 1000}))  # fmt: skip
        assert self.process.stdout is not None
        self.out = self.process.stdout
        assert self.out.readline() == "ready\n"
        self.counts: Dict[str, int] = {}
        self.reading = threading.Thread(target=self.read, daemon=True)
        self.reading.start()

    def say(self, line: str) -> None:
        assert self.process.stdin is not None
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def start(self) -> None:
        self.say("go")

    def read(self) -> None:
        for line in self.out:
            if line.startswith("done "):
                self.counts = json.loads(line[5:])
            else:
                self.faults.add("JavaScript", line.rstrip())

    def stop(self) -> None:
        assert self.process.stdin is not None
        self.process.stdin.close()
        self.process.wait(30)
        self.reading.join(10)
        if self.counts["received"] < self.counts["sent"]:
            self.faults.add("JavaScript", f"lost messages: {self.counts}")


def place_of(node: Node) -> Place:
    host, port = node.http.rsplit(":", 1)
    return host, int(port)


def restart(node: Node, others: List[Node], balance: Balancer) -> None:
    """Restarts one node as `aurora help drain` recommends. The notice lasts until the balancer has
    reacted, which may take long, because it shares this process with many clients."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        draining = pool.submit(aurora, "drain", "--data", node.data, "--notice", 50)
        wait_until(lambda: node.get("/ready").json().get("reason") == "leaving", 20, "the notice")
        wait_until(lambda: place_of(node) not in balance.ready(), 20, "the balancer has noticed")
        assert node.stop(30) == 0  # the signal ends the notice, and the drain continues
        draining.result()
    node.start(others[:1])
    aurora("--node", node.url(""), "status", "--wait", "--min-nodes", len(others) + 1,
           "--timeout", "60")  # fmt: skip


def wait_settled(cluster: Cluster, balance: Balancer, websocket_count: int) -> None:
    """The default notice of 15 s leaves time for this between two nodes; a short one may not."""
    wait_until(lambda: len(balance.ready()) == len(cluster.nodes), 30, "all nodes are ready")
    wait_until(lambda: cluster.metric("aurora_http_connects") >= websocket_count, 30,
               "all clients are connected")  # fmt: skip


def restart_all(cluster: Cluster, count: int, say: Callable[[str], None]) -> Faults:
    """Restarts all nodes with `count` clients, a third of each kind. Returns the faults."""
    nodes, faults = cluster.nodes, Faults(say)
    ids = [f"{kind}-{i}" for i in range((count + 2) // 3) for kind in ("python", "web", "plain")]
    ids = ids[:count]
    urls = [node.url("") for node in nodes]
    with balancer(list(map(place_of, nodes))) as balance, contextlib.ExitStack() as running:
        wait_settled(cluster, balance, 0)
        kinds = [
            PlainClients(balance.url, ids[2::3], ids, faults),
            PythonClients(urls, ids[0::3], ids, faults),
            WebClients(urls, ids[1::3], ids, faults),
        ]
        cluster.wait_everywhere(lambda node: len(node.peers()) == count, 60, "all are listed")
        say(f"{count} clients are there")
        for kind in reversed(kinds):
            kind.start()
            running.callback(kind.stop)
        for node in nodes:
            restart(node, [other for other in nodes if other is not node], balance)
            wait_settled(cluster, balance, count - len(ids[2::3]))
            say(f"{node.name} was restarted; {len(faults.lines)} faults")
        running.close()
        say(f"{[vars(kind).get('counts', vars(kind).get('lists')) for kind in kinds]}")
    return faults


def started(folder: pathlib.Path, count: int, *options: str) -> Cluster:
    """Starts nodes that keep their addresses when they restart."""
    cluster = Cluster(folder, ["--http-connections-per-address", "4096", *options])
    for node in cluster.start(count):
        node.options += ["--bind", node.gossip, "--http", node.http]
    return cluster


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--nodes", type=int, default=5)
    parser.add_argument("--clients", type=int, default=1000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        cluster = started(pathlib.Path(folder), options.nodes)
        try:
            faults = restart_all(cluster, options.clients, lambda text: print(text, flush=True))
        finally:
            cluster.close()
    print(f"{len(faults.lines)} faults" if faults.lines else "nobody has noticed anything")
    return 1 if faults.lines else 0


if __name__ == "__main__":
    sys.exit(main())
