# SPDX-License-Identifier: Apache-2.0
"""Measures how fast a new node copies the peers of ten other nodes, and whether it answers
probes meanwhile.

The ten nodes run in one process (homes.c). Their peers have 36-character ids, two archetypes and
100 bytes of metadata. The clock runs from before the start of the new node's process until its view
has all peers and is converged. Neither process is pinned, so the new node may use all cores to
verify signatures.
"""

import contextlib
import json
import os
import subprocess
import time

from harness import DEFAULT_CLUSTER, wait_until
from measure import cpu_seconds, helper, memory_bytes, progress, slowness
from nodes import cluster_in
from table import row

JOIN_TIMEOUT_S = 600


class Homes:
    """The process of homes.c, used as `with Homes(peers) as homes`. The homes are connected and
    ready when the block starts."""

    def __init__(self, peers, at_once=1, churn=0):
        self.peers = peers
        # This program simulates ten machines on one. Without huge pages, its large heap would slow
        # down the measured node.
        environment = {**os.environ, "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}
        self.process = subprocess.Popen(
            [helper("homes"), str(peers), str(at_once), str(churn)],
            stdout=subprocess.PIPE,
            env=environment,
            text=True,
        )
        self.counters = None

    def __enter__(self):
        progress(f"ten homes make {self.peers} peers")
        self.seed = self.process.stdout.readline().strip()
        if not self.seed:
            raise RuntimeError(f"the homes ended with {self.process.wait()}")
        return self

    def end(self):
        """Ends the homes. Returns what they have counted since they were ready."""
        if self.counters is None:
            self.process.terminate()
            self.counters = json.loads(self.process.stdout.read())
            self.process.wait()
        return self.counters

    def __exit__(self, *_):
        with contextlib.suppress(ValueError):
            self.end()
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()


def is_whole(status, peers):
    return status["converged"] and status["peers"] >= peers


def is_close(status, peers):
    """Returns whether nearly all peers are there. If peers come and go all the time, no view is
    ever complete."""
    return status["synced"] and status["peers"] >= 0.99 * peers


def pause():
    """Limits how often the node is polled, since each answer costs it time."""
    time.sleep(0.05)


def join(cluster, homes, is_enough=is_whole):
    """Lets a new node join. Returns (the node, the seconds it took, its CPU seconds)."""
    cluster.name = DEFAULT_CLUSTER  # as in homes.c
    node = cluster.add(f"n{len(cluster.nodes)}", seeds=[homes.seed])
    wait_until(
        lambda: is_enough(node.status(), homes.peers) or pause(),
        JOIN_TIMEOUT_S,
        "all peers are taken over",
    )
    took_s = time.monotonic() - node.spawned
    cpu_s = cpu_seconds(node.process.pid)
    progress(f"{homes.peers} peers after {took_s:.2f} s, {cpu_s:.1f} s of CPU")
    return node, took_s, cpu_s


def joining_of(peers, wanted_s, rounds):
    """Returns a benchmark part with this many peers."""

    def joining(folder, _seconds):
        times, cpu, memory, slow, failed = [], [], [], [], 0
        with Homes(peers) as homes, cluster_in(folder) as cluster:
            for _ in range(rounds):
                node, took_s, cpu_s = join(cluster, homes)
                times.append(took_s)
                slow.append(slowness())
                cpu.append(cpu_s * 1e6 / peers)
                memory.append(memory_bytes(node.process.pid) / peers)
                failed += node.metric("aurora_probes_failed_total")
                failed += node.metric("aurora_accusations_made_total")
                if node.stop(timeout_s=30) != 0:
                    raise RuntimeError("the node did not end well")
            seen = homes.end()
        what = f"a fresh node takes over {peers:,} peers"
        blamed = seen["accusations"] + seen["not_alive"]
        return [
            row(f"{what} (s)", times, demand=f"value <= {wanted_s}", slowness=slow),
            row("  node CPU time per peer (us)", cpu),
            row("  node memory per peer (PSS, B)", memory),
            row("  probes of the node that failed, its accusations", failed, demand="value <= 0"),
            row("  accusations and suspicions of the homes", blamed, demand="value <= 0"),
        ]

    return joining
