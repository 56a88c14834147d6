# SPDX-License-Identifier: Apache-2.0
"""The CPU time of every interface just after a write, as the registry grows, and of one change to a
watched service. tests/bench/README.md describes the method.

READS=REGEX in the environment selects rows, and SIZES=1000,10000 the numbers of peers."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import pathlib
import re
import resource
import socket
import struct
import subprocess
import sys
import time
from typing import Any, Iterator, NamedTuple, Sequence

from beside_releases import RIVAL, programs
from bulk import send_all
from harness import Cluster, Node, environment, free_port
from measure import progress
from nodes import LASTING, cluster_in
from registry_shape import BUSY, SEED, encoded, peer
from releases import ROOT
from table import row

SIZES = (1000, 10000, 100000)
ROUNDS = 3  # the first two may fill caches and build indexes
SLOW_MS = 2000  # a read is not repeated once it has taken this long
WATCHERS, WATCHED, SHARDS, CHANGES = 200, 1000, 100, 9
# For ten times as many peers. A read that walks the registry approaches 10, whereas the processor's
# caches can explain about 2.
GROWTH_MAX = 3
NOISE_MS = 1  # lower costs vary too much to tell how they grow
MARK = "costs more than its answer explains (growth factor)"
TIMEOUT_S = 300
DNS_TYPES = {"A": 1, "TXT": 16, "AAAA": 28, "SRV": 33}
# The first word selects a method of Registry.
READS = (
    "GET /discover",
    "GET /discover?limit=100000",
    "GET /discover?archetype=small&archetype=prod",
    "GET /discover?archetype=svc-0&serving=true",
    "GET /discover?archetype=prod&sample=5&serving=true",
    "GET /discover?meta.rack=x",
    "GET /discover?archetype=svc-0&meta.rack=r3",
    "GET /discover?health=unhealthy",
    "GET /v1/peers?limit=50&sort=-registered_at",
    "GET /v1/peers?contains=nowhere",
    "GET /v1/peers?address=10.0.0.7",
    "GET /v1/peers/PEER",
    "pages /v1/peers?sort=peer_id",
    "pages /v1/peers?sort=registered_at",
    "pages /v1/peers?sort=-registered_at&archetype=prod",
    "watch /v1/watch",
    "watch /v1/watch?archetype=small",
    "watch /v1/watch?meta.zone=nowhere",
    "POST /search",
    "GET /v1/traefik",
    "GET /v1/traefik/small",
    "GET /v1/prometheus",
    "GET /v1/prometheus?archetype=small",
    "GET /v1/why/PEER",
    "GET /v1/services",
    "GET /v1/services/svc-0",
    "GET /v1/archetypes",
    "GET /v1/problems",
    "GET /v1/status",
    "GET /metrics",
    "GET /v1/catalog/services",
    "GET /v1/catalog/nodes",
    "GET /v1/catalog/node/n0",
    "GET /v1/health/service/small?tag=prod",
    "GET /v1/health/service/svc-0",
    "GET /v1/health/state/any",
    "GET /v1/health/state/critical",
    "DNS A prod.small.aurora",
    "DNS A prod.aurora",
    "DNS AAAA prod.aurora",
    "DNS SRV prod.aurora",
    "DNS TXT prod.aurora",
    "DNS A PEER.peer.aurora",
    "aurora peers",
    "aurora services",
    "aurora status",
    "aurora problems",
    "aurora why PEER",
    "Python choose('prod')",
    "Python discover('small')",
    "JavaScript choose('prod')",
    "JavaScript discover('small')",
    "restart",
)
# These print the CPU time of one call in ms, which excludes the start of the interpreter.
PYTHON = """import time, aurora_p2p
client = aurora_p2p.AuroraP2PClient([{url!r}], auto_register=False)
before = time.process_time()
assert client.{call}
print((time.process_time() - before) * 1000)"""
JAVASCRIPT = """import {{ DiscoveryClient }} from './clients/web/aurora.js';
const client = new DiscoveryClient({{ endpoints: [{url!r}] }});
await client.health();
const before = process.cpuUsage(), found = await client.{call}, used = process.cpuUsage(before);
console.log((used.user + used.system) / 1000);
process.exit(found ? 0 : 1);"""
versions = itertools.count(10000)  # a new version or port makes each write a change


class Cost(NamedTuple):
    cpu_ms: float
    answer_bytes: float


def cpu_ms(node: Node) -> float:
    """Reads the process's CPU clock, whose ID Linux derives from the process ID."""
    return time.clock_gettime(~node.process.pid << 3 | 2) * 1000


def settled_cpu_ms(node: Node, quiet_s: float = 0.003) -> float:
    """Waits until the node has been nearly idle for this long, so that deferred work counts."""
    after = cpu_ms(node)
    for _ in range(100):
        time.sleep(quiet_s)
        before, after = after, cpu_ms(node)
        if after - before < quiet_s * 1000 / 100:
            break
    return after


def children_cpu_ms() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (usage.ru_utime + usage.ru_stime) * 1000


class Registry:
    """A node with default settings, and DNS. Each read returns the CPU time of its client if that
    is ours, and the size of its answer."""

    def __init__(self, cluster: Cluster, program: pathlib.Path) -> None:
        cluster.program, self.dns_port, self.count = program, free_port(), 0
        self.node = cluster.add("n0", ["--dns", f"127.0.0.1:{self.dns_port}"]).wait_converged(60)
        self.node.session.headers["Accept-Encoding"] = "identity"

    def write(self, bodies: Sequence[bytes]) -> None:
        send_all(self.node, (("POST /register?wait=none", body) for body in bodies))

    def grow(self, bodies: Sequence[bytes]) -> Cost:
        before = cpu_ms(self.node)
        self.write(bodies)
        self.count += len(bodies)
        return Cost((settled_cpu_ms(self.node, 0.1) - before) / len(bodies), 1)

    def request(self, method: str, path: str, body: Any = None) -> bytes:
        got = self.node.session.request(method, self.node.url(path), json=body, timeout=TIMEOUT_S)
        assert got.status_code == 200, f"{path}: {got.status_code} {got.text[:200]}"
        return got.content

    def read_get(self, path: str) -> Cost:
        return Cost(0, len(self.request("GET", path)))

    def read_post(self, path: str) -> Cost:
        return Cost(0, len(self.request("POST", path, {"query": {"text": "billing données 翻訳"}})))

    def read_pages(self, path: str) -> Cost:
        """Writes between the pages, so that a snapshot of the list would not help."""
        cursor, size = "", 0
        while cursor is not None:
            page = self.request("GET", f"{path}&limit=1000&cursor={cursor}")
            cursor = json.loads(b"{" + page[page.rindex(b'"cursor":') :])["cursor"]
            size += len(page)
            self.change()
        return Cost(0, size)

    def read_watch(self, path: str) -> Cost:
        with self.node.dial(TIMEOUT_S) as watch:
            watch.sendall(f"GET {path} HTTP/1.1\r\nHost: {self.node.http}\r\n\r\n".encode())
            return Cost(0, read_until(watch, b'"more":false'))

    def read_dns(self, kind: str, name: str) -> Cost:
        labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
        head, tail = struct.pack(">6H", 1, 0, 1, 0, 0, 0), struct.pack(">xHH", DNS_TYPES[kind], 1)
        with socket.create_connection(("127.0.0.1", self.dns_port), TIMEOUT_S) as client:
            client.sendall(struct.pack(">H", len(head + labels + tail)) + head + labels + tail)
            with client.makefile("rb") as stream:
                answer = stream.read(int.from_bytes(stream.read(2), "big"))
        assert answer[3] & 15 == 0, f"{name} has the result code {answer[3] & 15}"
        assert kind == "AAAA" or answer[6:8] != b"\0\0", f"{name} has no {kind} records"
        return Cost(0, len(answer))

    def output_of(self, *words: Any) -> bytes:
        variables = environment(PYTHONPATH=str(ROOT / "clients/python"))
        done = subprocess.run(words, capture_output=True, cwd=ROOT, env=variables,
                              timeout=TIMEOUT_S)  # fmt: skip
        assert done.stdout and done.returncode in (0, "problems" in words), done.stderr[-500:]
        return done.stdout

    def read_aurora(self, *words: str) -> Cost:
        before, program = children_cpu_ms(), self.node.program.resolve().with_name("aurora")
        output = self.output_of(program, "--node", self.node.url(""), *words)
        return Cost(children_cpu_ms() - before, len(output))

    def read_python(self, call: str) -> Cost:
        code = PYTHON.format(url=self.node.url(""), call=call)
        return Cost(float(self.output_of(sys.executable, "-c", code)), 1)

    def read_javascript(self, call: str) -> Cost:
        code = JAVASCRIPT.format(url=self.node.url(""), call=call)
        return Cost(float(self.output_of("node", "--input-type=module", "-e", code)), 1)

    def restart(self) -> Cost:
        self.node.stop(TIMEOUT_S)
        self.node.start().wait_converged(TIMEOUT_S)
        return Cost(settled_cpu_ms(self.node, 0.1), self.count)

    def change(self) -> None:
        self.write([encoded(peer(number, next(versions))) for number in (0, BUSY)])

    def cost_once(self, read: str) -> Cost:
        if read == "restart":
            return self.restart()
        kind, *words = read.replace("PEER", peer(0)["peer_id"]).split()
        self.change()
        before = settled_cpu_ms(self.node)
        client_ms, size = getattr(self, f"read_{kind.lower()}")(*words)
        return Cost(settled_cpu_ms(self.node) - before + client_ms, size)

    def cost(self, read: str) -> Cost:
        costs: list[Cost] = []
        while len(costs) < ROUNDS and sum(cost.cpu_ms for cost in costs) < SLOW_MS:
            costs.append(self.cost_once(read))
        return min(costs)


def growth_of(costs: Sequence[Cost]) -> float:
    """There is one cost for each size. The worst step from one size to the next counts."""
    return max(
        large.cpu_ms / max(small.cpu_ms, NOISE_MS / GROWTH_MAX)
        / max(1, large.answer_bytes / small.answer_bytes)
        for small, large in zip(costs, costs[1:])
    )  # fmt: skip


def growth_row(read: str, ours: Sequence[Cost], theirs: Sequence[Cost]) -> dict[str, Any]:
    what = f"`{read}` {MARK}" if growth_of(ours) > GROWTH_MAX else f"`{read}`, growth"
    return row(what, growth_of(ours), growth_of(theirs), RIVAL, f"value <= {GROWTH_MAX}")


def reads(folder: pathlib.Path, _seconds: float | None) -> Iterator[dict[str, Any]]:
    sizes = [int(one) for one in os.environ.get("SIZES", "").split(",") if one] or SIZES
    chosen = [read for read in READS if re.search(os.environ.get("READS", ""), read)]
    costs: dict[str, list[list[Cost]]] = {read: [] for read in ["POST /register", *chosen]}
    with contextlib.ExitStack() as stack:
        sides = [Registry(stack.enter_context(cluster_in(folder)), program)
                 for program in programs().values()]  # fmt: skip
        for size in sizes:
            progress(f"registering {size:,} peers, with the seed {SEED}")
            bodies = [encoded(peer(number)) for number in range(sides[0].count, size)]
            for read, found in costs.items():
                found.append([side.cost(read) if read in chosen else side.grow(bodies)
                              for side in sides])  # fmt: skip
                ours, theirs = (cost.cpu_ms for cost in found[-1])
                yield row(f"`{read}`, {size:,} peers (ms)", ours, theirs, RIVAL)
    if len(sizes) > 1:
        for read, found in costs.items():
            yield growth_row(read, *zip(*found))


def register(node: Node, numbers: Sequence[int]) -> int:
    """Registers instances of the watched service. Returns the port that they now have."""
    port = next(versions)
    peers = ({"peer_id": f"p{n}", "archetypes": ["api"], "port": port,
              "address": f"192.0.2.{n % 250 + 1}",
              "metadata": {"name": f"peer-{n}.", "shard": f"k{n % SHARDS}"}}
             for n in numbers)  # fmt: skip
    send_all(node, (("POST /register?wait=none", body) for body in peers))
    return port


def read_until(watch: socket.socket, text: bytes) -> int:
    """Returns the number of bytes that it has read."""
    received, size = b"", 0
    while text not in received:
        more = watch.recv(1 << 20)
        assert more, "a watch ended"
        received, size = received[-len(text) :] + more, size + len(more)
    return size


def change_costs(node: Node, option: str, is_filtered: bool) -> list[float]:
    """Returns the CPU time of a change in each round, including that of the write itself."""
    costs = []
    with contextlib.ExitStack() as stack:
        watches = [stack.enter_context(node.dial(TIMEOUT_S)) for _ in range(WATCHERS)]
        for number, watch in enumerate(watches):
            query = f"archetype=api{option}" + f"&meta.shard=k{number % SHARDS}" * is_filtered
            watch.sendall(f"GET /v1/watch?{query} HTTP/1.1\r\nHost: {node.http}\r\n\r\n".encode())
            read_until(watch, b'"more":false')
        before = settled_cpu_ms(node, 0.2)
        for _ in range(CHANGES):
            port = register(node, [0])
            for watch in watches[:: SHARDS if is_filtered else 1]:
                read_until(watch, b'"port":%d' % port)
            costs.append(settled_cpu_ms(node, 0.2) - before)
            before += costs[-1]
    return costs


def watchers(folder: pathlib.Path, _seconds: float | None) -> Iterator[dict[str, Any]]:
    with cluster_in(folder, LASTING) as cluster:
        node = cluster.add("n0").wait_converged()
        register(node, range(WATCHED))
        for is_filtered in (False, True):
            serving, plain = (change_costs(node, one, is_filtered) for one in ("&serving=true", ""))
            what = f"one change, {WATCHERS} {'filtered ' * is_filtered}`serving=true` watchers (ms)"
            yield row(what, serving, plain, "plain watchers", "ratio <= 2")
