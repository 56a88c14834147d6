# SPDX-License-Identifier: Apache-2.0
"""Counts how often Trystero's BitTorrent strategy connects five pages, beside bittorrent-tracker.

    make bench-trystero           20 runs with each tracker, as root
    RUNS=3 make bench-trystero    another number, which the performance page does not show
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
from pathlib import Path
from typing import Any, Iterator, Optional

import guests
import npm
from loads import require
from measure import Missing, progress, run_text
from nodes import cluster_in
from public_options import number
from rtc_peers import PeerError, Runtime
from table import row
from transfers_bench import DEFAULT_ROUTE, FLAGS

RUNS = 20
PAGES = 5
WITHIN_S = 10
# The runs use these times between two joins in turn. A page announces itself four times in its
# first two seconds, so the gap decides which other pages exist by then.
GAPS_MS = (0, 100, 300, 1000)
ORIGINAL = "bittorrent-tracker"
IMPORT = "const page = await import('/tests/bench/trystero_page.mjs');"


def bundled_library() -> str:
    command = [npm.PACKAGES / ".bin/esbuild", "--bundle", "--global-name=trystero"]
    return subprocess.run(command, input="export * from '@trystero-p2p/torrent';", check=True,
                          cwd=npm.PACKAGES.parent, stdout=subprocess.PIPE, text=True).stdout


def meet(browser: Runtime, servers: list[Any], gap_ms: int) -> Optional[float]:
    """The pages use the servers in turn. Returns the milliseconds until all were connected."""
    urls = [guests.url_of("tracker", servers[page % len(servers)]) for page in range(PAGES)]
    arguments = json.dumps([urls, gap_ms, 1000 * WITHIN_S])
    took_ms: Optional[float] = browser.evaluate(f"{IMPORT} return page.meet(...{arguments});")
    return took_ms


def count_successes(browser: Runtime, trackers: dict[str, list[Any]], runs: int) -> dict[str, int]:
    script = json.dumps(f"{bundled_library()}\nwindow.trystero = trystero;")
    browser.evaluate(f"{IMPORT} page.load({script});")
    meet(browser, trackers["one node"], 0)  # the browser's first connections are slow
    successes = dict.fromkeys(trackers, 0)
    for run in range(runs):
        gap_ms = GAPS_MS[run % len(GAPS_MS)]
        for name, servers in trackers.items():
            took_ms = meet(browser, servers, gap_ms)
            successes[name] += took_ms is not None
            outcome = "not connected" if took_ms is None else f"{took_ms:.0f} ms"
            progress(f"run {run + 1}, gaps of {gap_ms} ms, {name}: {outcome}")
    return successes


def trystero(folder: Path, _seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="sudo make bench-trystero")
    for program in ("chromium", "npm"):
        require(program, program)
    runs = number("RUNS", RUNS, 1, 1000)
    with contextlib.ExitStack() as stack:
        stack.enter_context(guests.own_loopback())  # also installs Trystero and its tracker
        run_text(["ip", "-batch", "-"], DEFAULT_ROUTE)
        trackers = {
            name: stack.enter_context(cluster_in(folder, ["--cors-origin", "*"])).start(count)
            for name, count in (("one node", 1), ("three nodes", 3))
        }
        original = [stack.enter_context(guests.own_servers())]
        browser = Runtime("chromium", folder / "browser", flags=FLAGS)
        stack.callback(browser.close)
        try:
            successes = count_successes(browser, {**trackers, ORIGINAL: original}, runs)
        except PeerError as error:
            raise RuntimeError(str(error)) from error
    for name in trackers:
        what = f"{name}: runs of {runs} with all pages connected within {WITHIN_S} s"
        yield row(what, successes[name], successes[ORIGINAL], ORIGINAL, "ratio >= 1")
