# SPDX-License-Identifier: Apache-2.0
"""Measures a pool of Node.js workers from Chromium: its shares, its failover, and a small request.

    make bench-pools                  as root
    make bench-page ONLY=pools        the same, and updates the performance page
"""

from __future__ import annotations

import contextlib
import functools
import json
import os
from pathlib import Path
from typing import Any, Iterator, Optional

import npm
from dialogue import Program
from loads import require
from measure import ROUNDS, Missing, column, in_turns
from nodes import cluster_in
from rtc_peers import PeerError, Runtime
from table import row
from transfers_bench import FLAGS
from wide_network import WideNetwork

WORKER = Path(__file__).resolve().with_name("pools_worker.mjs")
HOME_ADDRESS, PAGE_ADDRESS = "192.0.2.1", "192.0.2.2"
JOBS_MS = {"fast": 80, "medium": 160, "slow": 320}
PAGES, JOBS_PER_PAGE = 3, 40
SLOW_ROUNDS = 3  # of batches and failovers; five would take three minutes
ROUND_TRIP_MS = 40
Rows = Iterator[dict[str, Any]]


class Setup:
    """A host with the node and the workers, and one with the browser."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack) -> None:
        self.folder, self.stack, self.round_trip_ms = folder, stack, 0
        network = WideNetwork(lambda *_: self.round_trip_ms / 2000)
        stack.callback(network.close)
        self.home = network.add(HOME_ADDRESS, "home")
        with self.home.entered():
            options = ["--cors-origin", "*", "--http", f"{HOME_ADDRESS}:0"]
            self.node_url = stack.enter_context(cluster_in(folder, options)).start(1)[0].url("")
        with network.add(PAGE_ADDRESS, "page").entered():
            self.browser = Runtime("chromium", folder / "browser", flags=FLAGS)
        stack.callback(self.browser.close)

    def start_worker(self, job_ms: int) -> str:
        """Returns the URL of its HTTP server."""
        variables = {"PATH": os.environ["PATH"], "HOME": str(self.folder)}
        with self.home.entered():
            worker = Program("node", WORKER, self.node_url, str(job_ms), env=variables,
                             cwd=npm.PACKAGES.parent)  # fmt: skip
        port = self.stack.enter_context(worker).says("^ready (.*)")
        return f"http://{HOME_ADDRESS}:{port}/"

    def call(self, function: str, *arguments: Any) -> Any:
        """Calls a function of pools_page.mjs, with the node's URL as its first argument."""
        given = json.dumps([self.node_url, *arguments])
        return self.browser.evaluate("const page = await import('/tests/bench/pools_page.mjs');"
                                     f"return page.{function}(...{given});")  # fmt: skip


def batch_rows(setup: Setup) -> Rows:
    results = in_turns({way: functools.partial(setup.call, "batch", way, PAGES, JOBS_PER_PAGE)
                        for way in ("pool", "random")}, SLOW_ROUNDS)  # fmt: skip
    total = PAGES * JOBS_PER_PAGE
    ideal_ms = total / sum(1 / job_ms for job_ms in JOBS_MS.values())
    what, seconds = f"{total} requests: total time (s)", column(results, "pool", "seconds")
    yield row(what, seconds, ideal_ms / 1000, "the ideal", "ratio <= 1.2")
    yield row(what, seconds, column(results, "random", "seconds"), "random choice")
    for name, job_ms in JOBS_MS.items():
        counts = {way: [jobs.count(job_ms) for jobs in column(results, way, "jobsMs")]
                  for way in results}  # fmt: skip
        what = f"Requests that the {name} worker gets"
        yield row(what, counts["pool"], round(ideal_ms / job_ms), "the ideal")
        yield row(what, counts["pool"], counts["random"], "random choice")


def small_request_rows(setup: Setup, worker_url: str) -> Rows:
    for setup.round_trip_ms in (ROUND_TRIP_MS, 0):
        times = setup.call("roundTrips", worker_url, ROUNDS)
        path = f"at a round trip of {ROUND_TRIP_MS} ms" if setup.round_trip_ms else "without delay"
        # HTTP takes one round trip. The target is two, and a little for processing.
        yield row(f"A small request {path} (ms)", times["pool"], times["http"], "HTTP",
                  "ratio <= 2.1" if setup.round_trip_ms else "")  # fmt: skip


def failover_rows(setup: Setup) -> Rows:
    seconds = []
    for number in range(SLOW_ROUNDS):
        seconds.append(setup.call("failover", str(setup.folder / f"crash-{number}")))
        setup.start_worker(JOBS_MS["fast"])
    yield row("From kill -9 to another worker's reply (s)", seconds, demand="value <= 10")


def pools(folder: Path, _seconds: Optional[float]) -> Rows:
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="sudo make bench-pools")
    for program in ("chromium", "npm"):
        require(program, program)
    npm.install(npm.SHARED, npm.PACKAGES.parent)
    try:
        with contextlib.ExitStack() as stack:
            setup = Setup(folder, stack)
            urls = [setup.start_worker(job_ms) for job_ms in JOBS_MS.values()]
            yield from batch_rows(setup)
            yield from small_request_rows(setup, urls[0])
            yield from failover_rows(setup)
    except PeerError as error:
        raise RuntimeError(str(error)) from error
