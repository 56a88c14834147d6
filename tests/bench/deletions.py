# SPDX-License-Identifier: Apache-2.0
"""Measures how long a node with 100,000 deletions on its disk takes to become ready after a
restart, beside the last release."""

import contextlib
import json
import pathlib
import subprocess
import time
from functools import partial
from typing import Any, Dict, Iterator

import requests
from beside_releases import NO_HIGHER, compared, programs
from harness import Node, wait_until
from loads import SEQUENCE
from measure import cpu_seconds, helper, in_turns, progress
from nodes import LASTING, cluster_in

DELETIONS, ROUNDS, TIMEOUT_S = 100000, 3, 300


def send_for_each_job(node: Node, request: str, body: str = "") -> None:
    head = f"{request}?wait=none HTTP/1.1\r\nHost: bench\r\n"
    text = f"{head}Content-Length: {len(body)}\r\n\r\n{body}"
    command = [helper("asker"), *node.http.rsplit(":", 1), TIMEOUT_S, 1, 200, "any", DELETIONS]
    subprocess.run(
        list(map(str, command)), input=f"{text}\0".encode(), stdout=subprocess.DEVNULL, check=True
    )


def run_jobs(node: Node) -> None:
    """Registers and deregisters peers whose TTL makes their deletions last for a day."""
    peer = {"peer_id": f"job-{SEQUENCE}", "port": 80, "archetypes": ["ci"]}
    send_for_each_job(node, "POST /register", json.dumps(peer))
    send_for_each_job(node, f"DELETE /v1/peers/job-{SEQUENCE}")
    progress(f"deregistered {DELETIONS:,} peers")


def wait_for_deletions(node: Node) -> None:
    wait_until(lambda: node.metric("aurora_deletions") == DELETIONS, TIMEOUT_S, "all deletions")
    node.wait_converged(TIMEOUT_S)


def restart(node: Node) -> Dict[str, float]:
    if node.stop(timeout_s=60) != 0:
        raise RuntimeError("the node did not stop cleanly")
    node.session = requests.Session()
    node.start(wait=False)
    wait_until(lambda: node.get("/ready").ok, TIMEOUT_S, "the node is ready")
    seen = {"s": time.monotonic() - node.spawned, "cpu": cpu_seconds(node.process.pid)}
    progress(f"ready after {seen['s']:.2f} s and {seen['cpu']:.2f} s of CPU")
    wait_for_deletions(node)
    return seen


def restarts(folder: pathlib.Path, _seconds: float) -> Iterator[Any]:
    """Each cluster has two nodes. The one that has signed the deletions restarts first."""
    with contextlib.ExitStack() as stack:
        pairs = {}
        for name, path in programs().items():
            cluster = stack.enter_context(cluster_in(folder, LASTING))
            cluster.program = path
            pairs[name] = cluster.start(2)
            run_jobs(pairs[name][0])
            for node in pairs[name]:
                node.options += ["--bind", node.gossip, "--http", node.http]
                wait_for_deletions(node)
        for index, who in enumerate(["their home node", "another node"]):
            seen = in_turns({name: partial(restart, pairs[name][index]) for name in pairs}, ROUNDS)
            what = f"{DELETIONS:,} deletions, {who} restarts"
            yield compared(f"{what}: time until ready (s)", seen, "s", NO_HIGHER)
            yield compared(f"{what}: CPU time (s)", seen, "cpu")
