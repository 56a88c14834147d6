# SPDX-License-Identifier: Apache-2.0
"""Measures what a write costs each node when writes arrive at random times and at random nodes.

A small cluster of real nodes shows the cost at a low rate. No machine can run a large one at a high
rate, so there one real node has mock members, in a network namespace, which needs root."""

import contextlib
import itertools
import os
import random
import time
from functools import partial

from beside_consul import Aurora, Connection
from beside_releases import NO_HIGHER, compared, programs
from harness import DEFAULT_CLUSTER, wait_until
from measure import Missing, alone, column, in_turns
from mock_members import SPREAD_BATCH, SPREAD_NEWS, MockCluster
from own_network import own_loopback
from nodes import LASTING, cluster_in, cpu_of
from table import row

NODES, NODES_RATE = 30, 30
MOCKS, MOCKS_RATE = int(os.environ.get("AURORA_BENCH_MEMBERS", "5000")), 1000
SECONDS, WARM_UP_S, ROUNDS, SEED = 3, 1, 3, 1
COUNTERS = {"verified": "aurora_signatures_verified_total", "packets": "aurora_packets_out_total"}
ANNOUNCE = 15
HEAD_DELAY_S, ATTACH_PAUSE_S = 0.5, 0.02  # as in gossip/records/head.c
CHILDREN = 3  # each node receives a broadcast once, so one node in three forwards it to three
serials = itertools.count()


def arrivals(dice, rate, seconds):
    total_s = WARM_UP_S + seconds
    return sorted(dice.uniform(0, total_s) for _ in range(int(rate * total_s)))


def costs(cluster, times, actions):
    """Performs the (time, function) pairs for writes at these times. Returns the costs per node and
    write. The CPU time includes all that the nodes do between the warm-up and the last write."""
    time.sleep(1.3)  # nodes publish their counters once a second
    counted = {key: cluster.metric(name) for key, name in COUNTERS.items()}
    cpu, began = [], time.monotonic()
    readings = [(at, lambda: cpu.append(cpu_of(cluster.nodes))) for at in (WARM_UP_S, times[-1])]
    for at, action in sorted(actions + readings, key=lambda pair: pair[0]):
        time.sleep(max(0, began + at - time.monotonic()))
        action()
    time.sleep(HEAD_DELAY_S + 1.3)
    seen = {key: (cluster.metric(COUNTERS[key]) - counted[key]) / len(times) for key in COUNTERS}
    seen["cpu_us"] = (cpu[1] - cpu[0]) * 1e6 / sum(at > WARM_UP_S for at in times)
    return {**{key: seen[key] / len(cluster.nodes) for key in seen}, **alone()}


def among_nodes(folder, path, seconds):
    with cluster_in(folder, LASTING) as cluster, contextlib.ExitStack() as stack:
        cluster.program, dice = path, random.Random(SEED)
        nodes = cluster.start(NODES)
        clients = [stack.enter_context(contextlib.closing(Connection(n.http))) for n in nodes]

        def write():
            dice.choice(clients).request_ms(*Aurora.registration(f"peer-{next(serials)}", "a"))

        times = arrivals(dice, NODES_RATE, seconds)
        seen = costs(cluster, times, [(at, write) for at in times])
        cluster.wait_views_equal()
        return seen


class Writers(MockCluster):
    """Mocks that send the node what it would get from members of its own release, except for
    comparisons of logs. tests/scenario/test_many_homes.c counts the same with real cores."""

    def responses(self, member, kind, fields):
        if kind == ANNOUNCE:  # on average, a node receives as many as it sends
            return [[ANNOUNCE, *fields]]
        return super().responses(member, kind, fields)

    def hop(self, dice, kind, *payload):
        """Returns a function that sends this broadcast to the node."""
        high = self.node_tag + 1
        if dice.randrange(CHILDREN) == 0:
            ring = itertools.chain(self.members_after(self.node_tag), self.members)
            high = next(itertools.islice(ring, CHILDREN, None)).tag
        message = [kind, dice.getrandbits(64), self.node_tag, high, *payload]
        return partial(self.send, dice.choice(self.members), message)

    def broadcasts(self, dice, times):
        """Yields (time, function) for each batch and each separate HEAD."""
        timers, attached = {}, {}  # times by home node
        for at in [*times, float("inf")]:
            for home in list(itertools.takewhile(lambda one: timers[one] <= at, timers)):
                due = timers.pop(home)
                if home.signed_head is None:
                    yield due, self.hop(dice, SPREAD_NEWS, [home.head()])
            if at > times[-1]:
                return
            home = dice.choice(self.members)
            is_lone = home.signed_head and at >= attached.get(home, -1) + ATTACH_PAUSE_S
            payload = [home.register(f"{next(serials):036}", ["a"])]
            timers.setdefault(home, at + HEAD_DELAY_S)
            if is_lone:
                attached[home] = at
                payload.append(home.head())
            yield at, self.hop(dice, SPREAD_BATCH, *payload)


def among_mocks(folder, path, seconds):
    if os.geteuid() != 0:
        raise Missing("right to create a network namespace", command="only root has it")
    mocks, dice = Writers(MOCKS), random.Random(SEED)
    for member in mocks.members:
        member.register(f"{next(serials):036}", ["a"])
    with own_loopback(), mocks.serving(), cluster_in(folder, LASTING) as cluster:
        cluster.program = path
        cluster.name = DEFAULT_CLUSTER
        node = cluster.add("real", seeds=[mocks.seed]).wait_converged(60)
        times = arrivals(dice, MOCKS_RATE, seconds)
        seen = costs(cluster, times, list(mocks.broadcasts(dice, times)))
        wait_until(lambda: node.status()["peers"] == MOCKS + len(times), 10, "all writes are shown")
        node.wait_converged()
        return seen


def rows(measure, title, demand, folder, seconds):
    paths = programs()
    turns = {name: partial(measure, folder, paths[name], seconds or SECONDS) for name in paths}
    seen = in_turns(turns, ROUNDS)
    what, ours = f"{title}: CPU time per node and write (us)", partial(column, seen, "here")
    yield compared(what, seen, "cpu_us", demand)
    yield row(what, ours("cpu_us"), ours("verify_us"), "verifying one signature")
    yield compared(f"{title}: verifications per node and write", seen, "verified")
    yield compared(f"{title}: packets sent per node and write", seen, "packets")


large = partial(rows, among_mocks, f"{MOCKS:,} mocks, {MOCKS_RATE:,} writes/s", NO_HIGHER)
small = partial(rows, among_nodes, f"{NODES} nodes, {NODES_RATE} writes/s", "")
