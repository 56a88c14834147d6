# SPDX-License-Identifier: Apache-2.0
"""Measures what the visitors of a public site notice of a drained restart and of a dead host.

    make bench-visitors                       three sizes, in about seven minutes, as root
    VISITORS=30000 make bench-visitors        other sizes, separated by commas
    make bench-release-visitors               also measures the last release
    VISITORS=1000 tests/bench/run --seconds 5 visitors     a short run, with a heartbeat every 5 s

BUILD/bench-visitors/ gets the logs of each run. The generators log one failure a second.
"""

from __future__ import annotations

import concurrent.futures
import os
import pathlib
import shutil
import tempfile
import time
from typing import Any, Callable, Iterator, NamedTuple, Optional

from beside_releases import RIVAL, programs
from harness import BUILD, NODE, Node
from loads import require
from measure import Missing, cpu_seconds, memory_bytes, progress
from partitions import Unavailable
from public_site import IS_REGISTERED, WAS_UNKNOWN, Site, Totals, is_ready, public_site
from table import row

SIZES = "10000,30000,100000"
PERIOD_S = 30
RESTARTED = 1  # the index of the node
PHASE_MAX_S = 120
FILL_MAX_S = 300
TICK_S = 0.25
PROGRESS_S = 5
AUDIT_S = 10
LATE_MAX_S = 1  # a generator that is further behind has changed the load noticeably
KEPT = BUILD / "bench-visitors"
CAPACITY = "visitors per core of each node, through both faults (estimate)"
# The targets, by the end of a row's title.
DEMANDS = {
    "steady: failed requests": "value <= 0",
    "restart: failed requests": "value <= 0",
    "until the node is ready (s)": "value <= 20",
    "until the last failed request (s)": "value <= 15",
    "missing visitors": "value <= 0",
}

Figures = dict[str, float]


class Usage(NamedTuple):
    time_s: float
    cpu_s: list[float]  # of each node, including its earlier processes


class Phase:
    """Observes the site from now on."""

    def __init__(self, site: Site, title: str, period_s: float) -> None:
        self.site, self.title, self.period_s = site, title, period_s
        self.first: Totals = site.totals()
        self.last = self.first
        self.began_s = self.shown_s = self.audited_s = self.troubled_s = time.monotonic()
        self.ready_s = 0.0  # how long a restarted node took
        self.cpu_s: list[dict[int, float]] = [{} for _ in site.nodes]  # by process ID
        self.usage: list[Usage] = []
        self.memory_mb = 0.0
        self.late_s = 0.0
        self.unknown_before = site.visitors_with(WAS_UNKNOWN)
        self.registered = site.visitors_with(IS_REGISTERED)
        self.missing: set[int] = set()
        self.audit_count = 0
        self.has_recovered = False
        self.sample()

    def sample(self, is_last: bool = False) -> None:
        self.last = self.site.totals()
        self.late_s = max(self.late_s, self.last.late_s)
        self.troubled_s = max(self.troubled_s, self.last.failed_s, self.last.slow_s)
        now_s = time.monotonic()
        if is_last or not self.usage or now_s >= self.usage[-1].time_s + 1:
            for node, cpu_s in zip(self.site.nodes, self.cpu_s):
                self.sample_process(node.process.pid, cpu_s)
            self.usage.append(Usage(now_s, [sum(each.values()) for each in self.cpu_s]))
        if now_s >= self.shown_s + PROGRESS_S:
            self.shown_s = now_s
            progress(f"{self.title}, {now_s - self.began_s:.0f} s: {self.last.seated:,} visitors, "
                     f"{self.last.requests - self.first.requests:,} requests, {self.failed():,} "
                     f"failed, {self.last.waiting:,} waiting, {len(self.missing):,} missing, "
                     f"{self.cpu_percent(PROGRESS_S):.0f}% of a core at most")  # fmt: skip

    def sample_process(self, pid: int, cpu_s: dict[int, float]) -> None:
        try:
            cpu_s[pid] = max(cpu_s.get(pid, 0), cpu_seconds(pid))
            self.memory_mb = max(self.memory_mb, memory_bytes(pid) / 1e6)
        except (OSError, RuntimeError):
            pass  # the node has exited

    def audit(self, nodes: list[Node]) -> None:
        """Looks for the visitors that were registered at the previous audit, and still are."""
        registered = self.site.visitors_with(IS_REGISTERED)
        for node in nodes:
            absent = (self.registered & registered) - self.site.listed_at(node)
            self.missing |= absent
            if absent:
                self.troubled_s = time.monotonic()
        self.registered, self.audited_s = registered, time.monotonic()

    def audit_next(self, nodes: list[Node]) -> None:
        """Audits one of these nodes at a time, because a whole list costs it CPU time."""
        if nodes and time.monotonic() >= self.audited_s + AUDIT_S:
            self.audit_count += 1
            try:
                self.audit([nodes[self.audit_count % len(nodes)]])
            except OSError as error:
                progress(f"no list: {error}")
                self.troubled_s = self.audited_s = time.monotonic()

    def observe(self, nodes: list[Node], quiet_s: float, is_acting: Callable[[], bool]) -> None:
        """Returns when these nodes are ready and all has been normal for `quiet_s`, or after
        PHASE_MAX_S."""
        while time.monotonic() < min(self.troubled_s + quiet_s, self.began_s + PHASE_MAX_S):
            time.sleep(TICK_S)
            was_acting = is_acting()
            ready = [node for node in nodes if is_ready(node)]
            if was_acting or len(ready) < len(nodes):
                self.troubled_s = time.monotonic()
            self.sample()
            self.audit_next([one for one in ready if not was_acting or one is not nodes[RESTARTED]])
        self.sample(is_last=True)
        self.has_recovered = time.monotonic() >= self.troubled_s + quiet_s
        if self.has_recovered:
            self.audit(nodes)
        self.missing |= self.site.visitors_with(WAS_UNKNOWN) - self.unknown_before

    def failed(self) -> int:
        return self.last.failed - self.first.failed

    def normal_after_s(self) -> float:
        return self.troubled_s - self.began_s if self.has_recovered else PHASE_MAX_S

    def cpu_percent(self, window_s: float) -> float:
        """Returns the most that one node has used in any window, or in all of a shorter phase."""
        first, last = self.usage[0], self.usage[-1]
        pairs = [(start, next(end for end in self.usage if end.time_s >= start.time_s + window_s))
                 for start in self.usage if start.time_s + window_s <= last.time_s]  # fmt: skip
        return max((100 * (after - before) / (end.time_s - start.time_s)
                    for start, end in pairs or [(first, last)] if end is not start
                    for before, after in zip(start.cpu_s, end.cpu_s)), default=0)  # fmt: skip


def fill(site: Site, visitors: int, period_s: float) -> None:
    site.open(visitors, period_s)
    phase = Phase(site, f"{visitors:,}, arriving", period_s)
    while phase.last.seated < visitors:
        if time.monotonic() > phase.began_s + FILL_MAX_S:
            raise RuntimeError(f"only {phase.last.seated:,} visitors arrived in {FILL_MAX_S} s")
        time.sleep(TICK_S)
        phase.sample()
    time.sleep(period_s / 10)  # for the nodes to save and spread the last registrations


def play(site: Site, visitors: int, period_s: float) -> tuple[Phase, Phase, Phase]:
    """A fault's phase lasts until every visitor has had a turn without any trouble."""
    fill(site, visitors, period_s)
    steady = Phase(site, f"{visitors:,}, steady", period_s)
    before = site.helpers_cpu_s()
    steady.observe(site.nodes, period_s / 3, lambda: False)
    proxies, generators = (100 * (after_s - before_s) / (time.monotonic() - steady.began_s)
                           for before_s, after_s in zip(before, site.helpers_cpu_s()))  # fmt: skip
    progress(f"the load balancers use {proxies:.0f}% of a core, the generators {generators:.0f}%")
    restart = Phase(site, f"{visitors:,}, restart", period_s)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # This has its own thread, because an audit can take seconds, and would delay the result.
        restarting = pool.submit(site.restart, site.nodes[RESTARTED], PHASE_MAX_S)
        restart.observe(site.nodes, period_s, lambda: not restarting.done())
        restart.ready_s = restarting.result()
    death = Phase(site, f"{visitors:,}, dead host", period_s)
    site.power_off(site.nodes[2])
    death.observe(site.nodes[:2], period_s, lambda: False)
    return steady, restart, death


def figures_of(steady: Phase, restart: Phase, death: Phase) -> Figures:
    phases = (steady, restart, death)
    return {
        "steady: failed requests": steady.failed(),
        "steady: CPU of the busiest node (% of a core)": steady.cpu_percent(PHASE_MAX_S),
        "steady: memory of the largest node (PSS, MB)": steady.memory_mb,
        "restart: failed requests": restart.failed(),
        "restart: time until the node is ready (s)": restart.ready_s,
        "restart: time until all is normal (s)": restart.normal_after_s(),
        "dead host: failed requests": death.failed(),
        "dead host: time until the last failed request (s)":
            max(0, death.last.failed_s - death.began_s),
        "dead host: time until all is normal (s)": death.normal_after_s(),
        "faults: CPU of the busiest node (% of a core)":
            max(phase.cpu_percent(phase.period_s) for phase in (restart, death)),
        "faults: memory of the largest node (PSS, MB)": max(restart.memory_mb, death.memory_mb),
        "all phases: missing visitors": len(set().union(*(phase.missing for phase in phases))),
    }  # fmt: skip


def capacity_of(visitors: int, figures: Figures) -> float:
    """Returns 0 unless the site has come through both faults."""
    if figures["all phases: missing visitors"] or PHASE_MAX_S in (
        figures[f"{fault}: time until all is normal (s)"] for fault in ("restart", "dead host")
    ):
        return 0
    return float(f"{100 * visitors / figures['faults: CPU of the busiest node (% of a core)']:.2g}")


def measure(folder: pathlib.Path, program: pathlib.Path, name: str, visitors: int,
            period_s: float) -> Figures:  # fmt: skip
    place = pathlib.Path(tempfile.mkdtemp(dir=folder))
    try:
        with public_site(place, program) as site:
            phases = play(site, visitors, period_s)
    except Unavailable as error:
        raise Missing("network namespaces or nftables", command=str(error)) from error
    finally:
        kept = KEPT / f"{name}-{visitors}"
        kept.mkdir(parents=True, exist_ok=True)
        for log in place.glob("*.log"):
            shutil.copy(log, kept)
    late_s = max(phase.late_s for phase in phases)
    warning = "; the machine is too busy for this size" if late_s > LATE_MAX_S else ""
    progress(f"the generators were at most {1000 * late_s:.0f} ms late{warning}")
    return figures_of(*phases)


def rows(folder: pathlib.Path, seconds: Optional[float], builds: dict[str, pathlib.Path],
         rival: str) -> Iterator[dict[str, Any]]:  # fmt: skip
    require("haproxy", "haproxy")
    sizes = os.environ.get("VISITORS", SIZES).split(",")
    if not all(size.isdigit() and 100 <= int(size) <= 1000000 for size in sizes):
        raise RuntimeError(f"VISITORS: expected numbers from 100 to 1000000, such as {SIZES}")
    capacities = dict.fromkeys(builds, 0.0)
    for visitors in sorted(map(int, sizes)):
        seen = {name: measure(folder, program, name, visitors, seconds or PERIOD_S)
                for name, program in builds.items()}  # fmt: skip
        for what, figure in seen["here"].items():
            demand = next((text for end, text in DEMANDS.items() if what.endswith(end)), "")
            theirs = seen["old"][what] if rival else None
            yield row(f"{visitors:,}, {what}", figure, theirs, rival, demand)
        for name, figures in seen.items():  # the largest size that came through counts
            capacities[name] = capacity_of(visitors, figures) or capacities[name]
    yield row(CAPACITY, capacities["here"], capacities.get("old"), rival)


def visitors(folder: pathlib.Path, seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    return rows(folder, seconds, {"here": NODE}, "")


def beside_release(folder: pathlib.Path, seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    return rows(folder, seconds, programs(), RIVAL)
