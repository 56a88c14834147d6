# SPDX-License-Identifier: Apache-2.0
"""Measures what the registry's guarantees cost: writes with wait=none and memory per peer beside
the last release, and a restart beside a join."""

import contextlib
import itertools
import time
from functools import partial

import requests

from beside_consul import Aurora, Connection, under_load
from beside_releases import NO_HIGHER, NO_LOWER, SETTLE_S, compared, programs
from harness import wait_until
from loads import CONNECTIONS, SEQUENCE
from measure import column, in_turns, median, memory_bytes
from nodes import LASTING, cluster_in, fill
from table import row

TURNS = 25
REQUESTS = 20  # per turn
PEERS = 100000
TIMEOUT_S = 120
serials = itertools.count()


def registration(name):
    method, path, body = Aurora.registration(name, "load")
    return method, f"{path}?wait=none", body


def latencies(client):
    names = [f"peer-{next(serials)}" for _ in range(REQUESTS)]
    return {
        "registration": median([client.request_ms(*registration(name)) for name in names]),
        "heartbeat": median(
            [client.request_ms("POST", "/heartbeat", {"peer_id": name}) for name in names]
        ),
        "lookup": median([client.request_ms("GET", f"/v1/peers/{name}") for name in names]),
    }


def rate(folder, path, seconds):
    with cluster_in(folder, LASTING) as cluster:
        cluster.program = path
        return under_load(Aurora(cluster.start(3)), seconds, *registration(f"load-{SEQUENCE}"))


def without_waiting(folder, seconds):
    paths = programs()
    with contextlib.ExitStack() as stack:
        turns = {}
        for name, path in paths.items():
            cluster = stack.enter_context(cluster_in(folder, LASTING))
            cluster.program = path
            client = stack.enter_context(contextlib.closing(Connection(cluster.start(3)[0].http)))
            turns[name] = partial(latencies, client)
        seen = in_turns(turns, TURNS)
    for kind, title in (("registration", "registration with wait=none"), ("heartbeat", "heartbeat"),
                        ("lookup", "lookup")):  # fmt: skip
        yield compared(f"latency of a {title} (ms)", seen, kind, NO_HIGHER)
    seen = in_turns({name: partial(rate, folder, paths[name], seconds or 1) for name in paths})
    what = f"registrations per second with wait=none from {CONNECTIONS} clients"
    yield compared(what, seen, "rps", NO_LOWER)


def seconds_until_ready(node):
    def is_ready():
        return node.get("/ready").ok and node.status()["peers"] == PEERS

    wait_until(lambda: is_ready() or time.sleep(0.02), TIMEOUT_S, f"{node.name} is ready")
    return time.monotonic() - node.spawned


def join_and_restart(folder, path):
    with cluster_in(folder, LASTING) as cluster:
        cluster.program = path
        [home] = cluster.start(1)
        fill(home, 0, PEERS)
        joiner = cluster.add("joiner")
        join_s = seconds_until_ready(joiner)
        time.sleep(SETTLE_S)
        each = memory_bytes(joiner.process.pid) / PEERS
        home.options += ["--bind", home.gossip, "--http", home.http]
        home.kill()
        home.session = requests.Session()
        home.start()
        return {"join": join_s, "bytes": each, "restart": seconds_until_ready(home)}


def restart_and_memory(folder, _seconds):
    paths = programs()
    seen = in_turns({name: partial(join_and_restart, folder, paths[name]) for name in paths}, 3)
    what = f"time until a restarted node with {PEERS:,} peers is ready (s)"
    restarts, joins = column(seen, "here", "restart"), column(seen, "here", "join")
    yield row(what, restarts, joins, "a joining node", "ratio <= 3")
    yield compared(what, seen, "restart")
    what = f"memory per peer with {PEERS:,} peers (PSS, bytes)"
    yield compared(what, seen, "bytes", NO_HIGHER)
