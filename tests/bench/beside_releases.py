# SPDX-License-Identifier: Apache-2.0
"""Compares this build with the last release: the memory of an idle node, a million peers, and many
nodes that start together.

The release is built from the git history, with optimisation."""

import contextlib
import time
from functools import partial

import crowd
from harness import NODE
from joining import Homes, join
from measure import column, in_turns, median, memory_bytes, progress
from nodes import LASTING, cluster_in, registering_at
from releases import PREVIOUS, program
from table import row

# The demands allow for the noise between two runs of the same program.
NO_HIGHER, NO_LOWER = "ratio <= 1.05", "ratio >= 0.95"
RIVAL = f"release {PREVIOUS.version}"
IDLE_NODES = 30
IDLE_S = 20
MILLION = 1000000
CROWD_NODES = 300
SETTLE_S = 3  # a node returns the memory that it needed only for catching up
CATCH_UP_S = 300


def programs():
    return {"here": NODE, "old": program(PREVIOUS, is_optimised=True)}


def compared(what, seen, key, demand=""):
    return row(what, column(seen, "here", key), column(seen, "old", key), RIVAL, demand)


def idle(folder, seconds):
    """Both clusters run at the same time. The nodes of each share the pages of their program."""
    with contextlib.ExitStack() as stack:
        clusters = {}
        for name, path in programs().items():
            clusters[name] = stack.enter_context(cluster_in(folder))
            clusters[name].program = path
            clusters[name].start(IDLE_NODES)
        time.sleep(seconds or IDLE_S)
        seen = {
            name: [{"mb": median([memory_bytes(node.process.pid) for node in one.nodes]) / 1e6}]
            for name, one in clusters.items()
        }
    what = f"memory per idle node in a cluster of {IDLE_NODES} (PSS, MB)"
    yield compared(what, seen, "mb", "ratio <= 1")


def catching_up(folder, _seconds):
    """A new node of each version copies a million peers from the same ten nodes (joining.py)."""
    paths = programs()

    def measured(path):
        with cluster_in(folder) as cluster:
            cluster.program = path
            node, took_s, _ = join(cluster, homes)
            time.sleep(SETTLE_S)
            each = memory_bytes(node.process.pid) / MILLION
            node.stop(timeout_s=30)
        return {"s": took_s, "bytes": each}

    with Homes(MILLION) as homes:
        seen = in_turns({name: partial(measured, paths[name]) for name in paths}, 3)
    what = f"time for a new node to sync {MILLION:,} peers (s)"
    yield compared(what, seen, "s", NO_HIGHER)
    what = f"memory per peer with {MILLION:,} peers (PSS, bytes)"
    yield compared(what, seen, "bytes", "value <= 400")


def held_by_three(folder, path):
    """Registers a third of a million peers at each node. Returns how many all three then hold."""
    with cluster_in(folder, LASTING) as cluster:
        cluster.program = path
        nodes = cluster.start(3)
        with registering_at(nodes, -(-MILLION // 3), statuses="200,429,503,507") as finishes:
            results = [finish() for finish in finishes]
        accepted = sum(one["requests"] - one["refused"] for one in results)
        progress(f"{accepted:,} registrations were accepted")
        cluster.wait_everywhere(
            lambda node: node.status()["peers"] >= accepted or time.sleep(0.2), CATCH_UP_S, "all"
        )
        return {"peers": accepted}


def capacity(folder, _seconds):
    seen = {name: [held_by_three(folder, path)] for name, path in programs().items()}
    what = f"peers accepted by three nodes from one client (out of {MILLION:,})"
    yield compared(what, seen, "peers")


def starting_together(folder, _seconds):
    paths = programs()
    seen = {
        name: [crowd.start_together(folder, path, CROWD_NODES, crowd.in_a_loop)]
        for name, path in paths.items()
    }
    if any(one["s"] is None for [one] in seen.values()):
        raise RuntimeError(f"{CROWD_NODES} nodes did not converge: {seen}")
    yield compared(f"time for {CROWD_NODES} nodes to form a cluster (s)", seen, "s")
    yield compared("CPU time to join, per pair of nodes (us)", seen, "cpu_us")
