# SPDX-License-Identifier: Apache-2.0
"""Runs a cluster in a network namespace of its own, and drops packets between its nodes.

Each node gossips from its own loopback address, and faults apply only to those addresses. Clients
use 127.0.0.1, so they can always reach every running node. It needs root and nftables.
"""

import contextlib
import pathlib
import shutil

from harness import Cluster, Node, free_port, run, wait_until
from own_network import own_loopback

RESERVED_PORTS = pathlib.Path("/proc/sys/net/ipv4/ip_local_reserved_ports")


class Unavailable(Exception):
    """This machine cannot create the namespace or the packet filter."""


def host_of(node):
    return node.gossip.partition(":")[0]


class Network(Cluster):
    """A cluster whose nodes keep their addresses across restarts. See private_network()."""

    def reserve_port(self):
        """Returns a port that no client gets as its own, even while the server is down."""
        port = free_port()
        RESERVED_PORTS.write_text(",".join([*RESERVED_PORTS.read_text().split(), str(port)]))
        return port

    def plan(self, count):
        """Creates the nodes n0, n1, ... without starting them. Each has all others as seeds."""
        for number in range(count):
            node = Node(f"n{number}", self.folder, self.options)
            node.program = self.program
            node.gossip = f"127.0.0.{11 + number}:{self.reserve_port()}"
            node.http = f"127.0.0.1:{self.reserve_port()}"
            node.options += ["--bind", node.gossip, "--http", node.http]
            self.nodes.append(node)
        for node in self.nodes:
            node.seeds = [other for other in self.nodes if other is not node]
        return self.nodes

    def start(self, count, wait=True):
        self.launch(*self.plan(count))
        if wait:
            self.wait_all_alive()
        return self.nodes

    def launch(self, *nodes):
        """Starts or restarts these nodes at the same time, and waits until they listen."""
        for node in nodes:
            node.start(node.seeds, wait=False)
        for node in nodes:
            node.wait_ready()

    def kill(self, *nodes):
        """Kills these nodes at the same time, so that none of them reacts to another's death."""
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.process.wait()

    def drop(self, sender, recipient, percent=100):
        chance = f"numgen random mod 100 < {percent}" if percent < 100 else ""
        run("nft", f"add rule ip faults input ip saddr {host_of(sender)} "
                   f"ip daddr {host_of(recipient)} {chance} drop")  # fmt: skip

    def isolate(self, node):
        run("nft", f"add rule ip faults input ip saddr {host_of(node)} drop; "
                   f"add rule ip faults input ip daddr {host_of(node)} drop")  # fmt: skip

    def heal(self):
        run("nft", "flush chain ip faults input")

    def wait_in_sync(self, timeout_s=30):
        """Waits until the running nodes see each other, and have applied each other's logs. Unlike
        equal lists, this shows that no change is still on its way."""
        self.wait_all_alive(timeout_s)

        def versions(status):
            return {(log["id"], log["epoch"]): log["version"] for log in status["homes"]}

        def is_in_sync():
            statuses = [node.status() for node in self.running()]
            own = [(each["id"], each["epoch"]) for each in statuses]
            applied = {tuple(versions(each).get(log, 0) for log in own) for each in statuses}
            return len(applied) == 1 and all(each["converged"] for each in statuses)

        wait_until(is_in_sync, timeout_s, "the nodes have applied each other's logs")


@contextlib.contextmanager
def private_network(folder):
    """Moves this thread to a new namespace, and yields a Network that has no nodes yet."""
    if shutil.which("nft") is None:
        raise Unavailable("nft is missing: install nftables")
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_loopback())
        except PermissionError as error:
            raise Unavailable(f"no network namespaces here: {error}") from error
        run("nft", "add table ip faults; "
                   "add chain ip faults input { type filter hook input priority 0; }")  # fmt: skip
        yield stack.enter_context(contextlib.closing(Network(folder)))
