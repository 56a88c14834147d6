# SPDX-License-Identifier: Apache-2.0
"""The cluster of docs/start/public-site.md, with its load balancers and visitors (visitors.c).

The nodes' settings and HAProxy's configuration come from the templates of `aurora public`."""

from __future__ import annotations

import contextlib
import json
import pathlib
import re
import socket
import subprocess
import time
from typing import Iterator, NamedTuple

from harness import NODE, Node, TimedOut, aurora, run, secret_file, wait_until
from measure import cpu_seconds, helper
from partitions import Network, private_network
from site_templates import narrow_permissions, node_settings, plain_haproxy, replaced

HOSTS = 3
SAMPLE = 5  # as on the WebRTC guide's page
VISITORS_MAX = 1 << 20  # of each generator; visitors.c has the same number and states
IS_REGISTERED, WAS_UNKNOWN = 1, 2
# Each request takes two of HAProxy's open files, and a process may be limited to 20,000.
PROXY_CONNECTIONS = 9800
# A page moves to another host when its own fails. The generators cannot, so HAProxy does that.
FAILOVER = """balance source
    hash-type consistent
    option httpchk GET /ready
    option redispatch 1
    timeout check 3s
    default-server check inter 1s fall 2
"""


class Totals(NamedTuple):
    """What the generators have reported. Times are those of time.monotonic()."""

    seated: int
    waiting: int
    requests: int
    failed: int
    failed_s: float  # the last failure
    slow_s: float  # the last request that took over a second
    late_s: float  # the longest delay of a generator since the previous totals


def node_options(has_public_tokens: bool) -> list[str]:
    """Without public tokens, all visitors would share one client's rate limits, so those keep their
    defaults."""
    settings = {**node_settings(), "cors-origin": "https://example.net"}
    return [f"--{name}={value}" for name, value in settings.items()
            if has_public_tokens or not name.startswith("client-")]


def proxy_config(folder: pathlib.Path, port: int, nodes: list[Node]) -> str:
    """Visitors share connections, so each request names its visitor's address."""
    text = plain_haproxy(folder, f"127.0.0.1:{port}", nodes[0].http)
    text = replaced(r"maxconn \d+", f"maxconn {PROXY_CONNECTIONS}", text)
    text = replaced(r"(?=http-request add-header X-Forwarded-For)",
                    "http-request set-src hdr(X-Visitor)\n    ", text)  # fmt: skip
    servers = "".join(f"    server {node.name} {node.http} tcp-ut 3s\n" for node in nodes)
    text = replaced(r"server node .*", FAILOVER + servers, text)
    return f"global\n    nbthread 1\n    maxconn {PROXY_CONNECTIONS}\n{text}"


def page_token(node: Node, has_public_tokens: bool) -> str:
    words = narrow_permissions()
    if not has_public_tokens:
        del words[words.index("public") - 1 : words.index("public") + 1]
    token: str = aurora("token", "new", *words, "--data", node.data)
    return token


def is_ready(node: Node) -> bool:
    with contextlib.suppress(OSError):
        # With a query, the node does not take the request for a load balancer's.
        return node.is_running() and bool(node.get("/ready?bench").ok)
    return False


class Site:
    """Each host has a node and a load balancer, and each load balancer has its own generator."""

    def __init__(self, network: Network, stack: contextlib.ExitStack) -> None:
        self.network, self.stack, self.folder = network, stack, network.folder
        self.helpers: list[subprocess.Popen[bytes]] = []
        self.lines_read = [0] * HOSTS
        # Public tokens and samples came with the same release.
        self.is_current = "--visitor-limit" in run(network.program, "--help")
        keys = secret_file(self.folder / "keys", aurora("key", "new") + "\n")
        network.options += ["--key-file", keys, *node_options(self.is_current)]
        self.nodes: list[Node] = network.start(HOSTS, wait=False)
        wait_until(lambda: all(map(is_ready, self.nodes)), 60, "all nodes are ready")
        admin = aurora("token", "new", "--can", "admin", "--data", self.nodes[0].data)
        for node in self.nodes:
            node.session.headers["X-Api-Key"] = admin
        network.wait_all_alive()

    def launch(self, name: str, *command: object) -> None:
        with open(self.folder / f"{name}.out", "wb") as out:
            with open(self.folder / f"{name}.log", "wb") as log:
                process = subprocess.Popen(list(map(str, command)), stdout=out, stderr=log)
        self.stack.enter_context(process)
        self.stack.callback(process.kill)
        self.helpers.append(process)

    def start_proxy(self, host: int) -> int:
        port: int = self.network.reserve_port()
        config = self.folder / f"haproxy{host}.cfg"
        config.write_text(proxy_config(self.folder, port, self.nodes))
        self.launch(f"haproxy{host}", "haproxy", "-db", "-f", config)

        def is_listening() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_until(is_listening, 15, "HAProxy listens")
        return port

    def open(self, visitors: int, period_s: float) -> None:
        token = page_token(self.nodes[0], self.is_current)
        lookup = f"/discover?archetype=browser&{'sample' if self.is_current else 'limit'}={SAMPLE}"
        for host, port in enumerate([self.start_proxy(host) for host in range(HOSTS)]):
            self.launch(f"visitors{host}", helper("visitors"), f"127.0.0.1:{port}",
                        (visitors + host) // HOSTS, period_s, host * VISITORS_MAX,
                        self.folder / f"visitors{host}.state", token, lookup)  # fmt: skip
        wait_until(lambda: all(map(self.reports, range(HOSTS))), 15, "the generators report")

    def helpers_cpu_s(self) -> tuple[float, float]:
        """Returns the CPU time of all load balancers, and of all generators."""
        each = [cpu_seconds(process.pid) for process in self.helpers]
        return sum(each[:HOSTS]), sum(each[HOSTS:])

    def reports(self, host: int) -> list[str]:
        for process in self.helpers:
            if process.poll() is not None:
                raise RuntimeError(f"a load balancer or generator has exited: {process.args!r:.80}")
        text: str = (self.folder / f"visitors{host}.out").read_text()
        return text.split("\n")[:-1]

    def totals(self) -> Totals:
        last, new = [], []
        for host in range(HOSTS):
            lines = self.reports(host)
            last.append(json.loads(lines[-1]))
            new += [json.loads(line) for line in lines[self.lines_read[host] :]]
            self.lines_read[host] = len(lines)
        seated, waiting, requests, failed = (sum(one[key] for one in last)
                                             for key in Totals._fields[:4])  # fmt: skip
        failed_s, slow_s = (max(one[key] for one in last) / 1e6 for key in ("failed_us", "slow_us"))
        late_s = max((one["late_us"] for one in new), default=0) / 1e6
        return Totals(seated, waiting, requests, failed, failed_s, slow_s, late_s)

    def visitors_with(self, state: int) -> set[int]:
        """Returns the numbers of the visitors that have this bit in their state."""
        found: set[int] = set()
        for host in range(HOSTS):
            states = (self.folder / f"visitors{host}.state").read_bytes().rstrip(b"\0")
            found.update(n for n, bits in enumerate(states, host * VISITORS_MAX) if bits & state)
        return found

    def listed_at(self, node: Node) -> set[int]:
        """Returns the numbers of all visitors in the node's list."""
        found: set[int] = set()
        query = {"archetype": "browser", "limit": "10000"}
        while True:
            response = node.get("/v1/peers", params=query)
            response.raise_for_status()
            found.update(map(int, re.findall(rb'-8000-(\d{12})"', response.content)))
            cursor = re.search(rb'"cursor":"([^"]+)"', response.content)
            if cursor is None:
                return found
            query["cursor"] = cursor[1].decode()

    def restart(self, node: Node, timeout_s: float) -> float:
        """Does what `systemctl restart` does. Returns how long the new process has taken to become
        ready, or `timeout_s`."""
        aurora("drain", "--data", node.data)
        node.stop(timeout_s=60)
        node.start(node.seeds, wait=False)
        with contextlib.suppress(TimedOut):
            wait_until(lambda: is_ready(node), timeout_s, "the restarted node is ready")
        ready_s: float = time.monotonic() - node.spawned
        return min(ready_s, timeout_s)

    def power_off(self, node: Node) -> None:
        """Drops the host's packets first, so that not even a TCP reset tells of its death."""
        port = node.http.rpartition(":")[2]
        self.network.isolate(node)
        run("nft", f"add rule ip faults input tcp dport {port} drop; "
                   f"add rule ip faults input tcp sport {port} drop")  # fmt: skip
        node.kill()


@contextlib.contextmanager
def public_site(folder: pathlib.Path, program: pathlib.Path = NODE) -> Iterator[Site]:
    """Yields a running cluster, in a network namespace of its own, that has no visitors yet."""
    with private_network(folder) as network, contextlib.ExitStack() as stack:
        network.program = program
        yield Site(network, stack)
