# SPDX-License-Identifier: Apache-2.0
"""Measures channel.request() from Chromium to each kind of worker, beside the same call's channel.

    make bench-requests                  both parts, as root
    make bench-page ONLY=requests-       the same, and updates the performance page
"""

from __future__ import annotations

import contextlib
import functools
import json
import os
import sys
from pathlib import Path
from typing import Any, Callable, Iterator, Optional

import guests
import npm
from dialogue import Program
from loads import require
from measure import ROUNDS, Missing, in_turns, median, run_text
from nodes import cluster_in
from releases import ROOT
from rtc_peers import PeerError, Runtime
from table import row
from transfers_bench import DEFAULT_ROUTE, FLAGS

HERE = Path(__file__).resolve().parent
WORKERS = {"chromium": "Chromium", "node": "Node.js", "coroutine": "Python, coroutine",
           "function": "Python, plain function"}  # fmt: skip
BATCHES = 5  # of each way in a round
MEGABYTES = 20
LARGE_ROUNDS = 3  # five would take over a minute
WARM_UP_MB = 1  # opens the channels, and lets JavaScript compile each way's code
NODE_WORKER = f"""import wrtc from '@roamhq/wrtc';
import {{ serve }} from '{(HERE / "requests_peer.mjs").as_uri()}';
await serve({{ endpoints: process.argv[1], peerId: 'node',
              RTCPeerConnection: wrtc.RTCPeerConnection }});
console.log('ready');"""


def call(browser: Runtime, function: str, *arguments: Any) -> Any:
    """Calls a function of requests_peer.mjs."""
    return browser.evaluate("const peer = await import('/tests/bench/requests_peer.mjs');"
                            f"return peer.{function}(...{json.dumps(arguments)});")  # fmt: skip


@contextlib.contextmanager
def running_worker(kind: str, folder: Path, node_url: str) -> Iterator[None]:
    """The worker's kind is also its peer ID."""
    if kind == "chromium":
        with contextlib.closing(Runtime(kind, folder / "worker", flags=FLAGS)) as browser:
            call(browser, "serve", {"endpoints": node_url, "peerId": kind})
            yield
        return
    command = [sys.executable, "-B", HERE / "requests_worker.py", node_url, kind]
    if kind == "node":
        command = ["node", "--input-type=module", "-e", NODE_WORKER, node_url]
    variables = {"PATH": os.environ["PATH"], "HOME": str(folder),
                 "PYTHONPATH": str(ROOT / "clients/python")}  # fmt: skip
    with Program(*command, cwd=npm.PACKAGES.parent, env=variables) as program:
        program.says("^ready$")
        yield


def with_each_worker(folder: Path,
                     measure: Callable[[Runtime], Any]) -> Iterator[tuple[str, Any]]:  # fmt: skip
    """Connects one browser to each worker in turn. Yields the worker's name and the measurement."""
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="sudo make bench-requests")
    for program in ("chromium", "npm"):
        require(program, program)
    with contextlib.ExitStack() as stack:
        stack.enter_context(guests.own_loopback())  # also installs @roamhq/wrtc
        run_text(["ip", "-batch", "-"], DEFAULT_ROUTE)
        url = stack.enter_context(cluster_in(folder, ["--cors-origin", "*"])).start(1)[0].url("")
        caller = Runtime("chromium", folder / "caller", flags=FLAGS)
        stack.callback(caller.close)
        for kind, name in WORKERS.items():
            try:
                with running_worker(kind, folder, url):
                    call(caller, "connect", url, kind)
                    yield name, measure(caller)
            except PeerError as error:
                raise RuntimeError(f"{name}: {error}") from error


def round_trips_ms(caller: Runtime) -> dict[str, list[float]]:
    call(caller, "roundTrips", BATCHES)  # the warm-up
    rounds = [call(caller, "roundTrips", BATCHES) for _ in range(ROUNDS)]
    return {way: [median(one[way]) for one in rounds] for way in ("request", "bare")}


def rates_mb_per_s(caller: Runtime) -> dict[str, list[float]]:
    def rate(way: str, megabytes: int) -> float:
        return megabytes / float(call(caller, "sendLarge", way, megabytes * 10**6))

    ways = ("request", "transfer")
    for way in ways:
        rate(way, WARM_UP_MB)
    return in_turns({way: functools.partial(rate, way, MEGABYTES) for way in ways}, LARGE_ROUNDS)


def small(folder: Path, _seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    for name, times in with_each_worker(folder, round_trips_ms):
        yield row(f"{name}: round trip of a small request (ms)", times["request"], times["bare"],
                  "a bare channel", "ratio <= 1.5")  # fmt: skip


def large(folder: Path, _seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    for name, rates in with_each_worker(folder, rates_mb_per_s):
        yield row(f"{name}: throughput of a {MEGABYTES} MB request (MB/s)", rates["request"],
                  rates["transfer"], "a plain transfer")  # fmt: skip
