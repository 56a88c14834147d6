# SPDX-License-Identifier: Apache-2.0
"""Compares the discovery rows of tests/bench/README.md with the last release, in a few minutes.

The large sizes are reduced. Deployments, and faults other than a killed node, are left out, because
they depend on timers, and would take many more rounds: see `tests/bench/against OTHER detector`."""

import contextlib
import random
import time
from functools import partial
from statistics import mean

import cost
import crowd
import watch_parts
from beside_consul import (INSTANCES, Aurora, back_to_back, detection_s, memory_mb, under_load,
                           watched)
from beside_releases import NO_HIGHER, NO_LOWER, SETTLE_S, compared, programs
from joining import Homes, join
from loads import CONNECTIONS, SEQUENCE, ask, ask_each
from measure import in_turns, median, memory_bytes
from nodes import LASTING, cluster_in, fill, single_node
from reads import path_of
from spreading import SEED, SPACING_S, Observer
from writes import HEARTBEAT_IDS, heartbeats, register

PEERS, CROWD_NODES, REGISTRATIONS, IDLE_S = 200000, 100, 40, 10


def rows(seen):
    for what in seen["here"][0]:
        demand = NO_LOWER if "per second" in what else NO_HIGHER
        yield compared(what, seen, what, demand)


def in_new_clusters(measure, rounds, folder, seconds):
    """`measure` gets an empty cluster, and returns {title of a row: figure}."""

    def turn(path):
        with cluster_in(folder, LASTING) as cluster:
            cluster.program = path
            return measure(cluster, seconds or 1)

    return rows(in_turns({key: partial(turn, one) for key, one in programs().items()}, rounds))


def three_nodes(cluster, seconds):
    system = Aurora(cluster.start(3))
    fill(cluster.nodes[0], 1, INSTANCES)
    load = system.registration(f"load-{SEQUENCE}", "load")
    return {
        "three nodes: memory per node (PSS, MB)": memory_mb(system),
        "three nodes: lookups per second":
            under_load(system, seconds, "GET", path_of(1))["rps"],
        **{f"three nodes: time to {kind} (ms)": ms for kind, ms in back_to_back(system).items()},
        "three nodes: time to reach a watcher (ms)": watched(system)["ms"],
        "three nodes: registrations per second": under_load(system, seconds, *load)["rps"],
    }


def killed_node(cluster, _seconds):
    return {"three nodes: time to detect a killed node (s)": detection_s(Aurora(cluster.start(3)))}


def one_core(cluster, seconds):
    node = single_node(cluster)
    fill(node, INSTANCES, INSTANCES)
    seen = {"lookups": ask(node.url(path_of(INSTANCES)), seconds)}
    seen["registrations"] = register(node.url(""), seconds)
    known = min(HEARTBEAT_IDS, seen["registrations"]["requests"] - CONNECTIONS)
    seen["heartbeats"] = ask_each(heartbeats(node, known), seconds)
    return {f"one core: {kind} per second": one["rps"] for kind, one in seen.items()}


def propagation(folder, _seconds):
    def turn(observer, dice):
        delays = []
        for _ in range(REGISTRATIONS):
            time.sleep(2 * SPACING_S * dice.random())
            delays.append(observer.register(dice.randrange(cost.NODES), dice.getrandbits(39))[1])
        return {f"time for a registration to reach {cost.NODES} nodes (ms)": median(delays)}

    with contextlib.ExitStack() as stack:
        turns = {}
        for name, path in programs().items():
            cluster = stack.enter_context(cluster_in(folder))
            cluster.program = path
            turns[name] = partial(turn, Observer(cluster.start(cost.NODES)), random.Random(SEED))
        return rows(in_turns(turns))


def idle(folder, _seconds):
    def titled(seen):
        return [{"idle: memory per node (PSS, MB)": seen["memory"] / 1e6,
                 "idle: CPU per node (ms/s)": mean(seen["cpu_ms"]),
                 "idle: UDP payload sent per node (B/s)": mean(seen["sent"])}]  # fmt: skip

    builds = {name: path.parent for name, path in programs().items()}
    return rows({key: titled(one) for key, one in cost.of_builds(folder, builds, IDLE_S).items()})


def sync(folder, seconds):
    def measure(cluster, _seconds):
        node, took_s, _ = join(cluster, homes)
        time.sleep(SETTLE_S)
        each = memory_bytes(node.process.pid) / PEERS
        node.stop(timeout_s=30)
        return {f"time to sync {PEERS:,} peers (s)": took_s, "memory per peer (PSS, bytes)": each}

    with Homes(PEERS) as homes:
        return in_new_clusters(measure, 3, folder, seconds)


def mass_start(cluster, _seconds):
    seen = crowd.start_together(cluster.folder, cluster.program, CROWD_NODES, crowd.at_once)
    return {f"{CROWD_NODES} nodes start: CPU time per pair (us)": seen["cpu_us"]}


def watchers(cluster, seconds):
    seen = watch_parts.of_node(cluster.folder, cluster.program, int(2 * seconds))
    return {f"{watch_parts.WATCHERS:,} watchers: {key} delay (ms)": seen[f"{key}_ms"]
            for key in ("p50", "p99")}  # fmt: skip


PARTS = {
    "last-release-cluster": partial(in_new_clusters, three_nodes, 7),
    "last-release-detection": partial(in_new_clusters, killed_node, 15),
    "last-release-core": partial(in_new_clusters, one_core, 5),
    "last-release-propagation": propagation,
    "last-release-idle": idle,
    "last-release-sync": sync,
    "last-release-crowd": partial(in_new_clusters, mass_start, 3),
    "last-release-watch": partial(in_new_clusters, watchers, 3),
}
