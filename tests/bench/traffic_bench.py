# SPDX-License-Identifier: Apache-2.0
"""Measures for how many seconds a registry's answers differ from what clients can really use.

Four machines run 24 instances, which register in six ways (traffic_machines.py). A seeded schedule
plays 15 ordinary events (traffic_schedule.py), while each machine compares its node's answers with
what responds (traffic_score.py). The unit is the instance-second, averaged over the machines: 1 is
one instance that is wrong everywhere for a second. All products play a seed at the same time, each
in its own namespaces. That takes root, half a core and seven minutes; one seed runs for each core.

    make bench-traffic
    AGAINST=../old/build make bench-traffic           also measures another build, 1.6.0 or later
    SEEDS=7 EVENTS=hang,reboot make bench-traffic     a short run
    PARALLEL=4 make bench-traffic                     plays four seeds at the same time

BUILD/bench-traffic/ gets the logs of each run, and a list of its errors, in errors.json.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import multiprocessing
import os
import pathlib
import shutil
import statistics
from typing import Any, Iterator, NamedTuple, Optional, Sequence

import conda
import consul
from harness import BUILD, run
from hosts import connected_hosts
from measure import Missing, progress
from table import row
from traffic_machines import Machine
from traffic_products import Aurora, Consul
from traffic_schedule import EVENTS, Schedule
from traffic_score import WRONG, Episode

SEEDS = "1,2,3,4"
MACHINE_COUNT = 4
SAMPLER_NICENESS = -5
HERE = "this build"
KEPT = BUILD / "bench-traffic"
SHARED_EVENTS = [event for event in EVENTS if event != "dhcp"]  # which Consul does not play


class Result(NamedTuple):
    seconds: dict[tuple[str, str, str, str], float]  # by event, via, error and kind
    lasting: list[Episode]
    played: list[str]


class Selection(NamedTuple):
    """The errors that a row adds up."""

    errors: Sequence[str] = WRONG
    events: Sequence[str] = SHARED_EVENTS
    via: str = "dns"
    kind: Optional[str] = None

    def mean(self, results: list[Result]) -> float:
        return statistics.fmean(
            sum(seconds for (event, via, error, kind), seconds in result.seconds.items()
                if event in self.events and via == self.via and error in self.errors
                and self.kind in (None, kind))
            for result in results
        )  # fmt: skip


TOTAL = "wrong DNS answers (instance-seconds)"
ROWS = {
    TOTAL: Selection(),
    "of these: a dead instance was offered": Selection(["dead"]),
    "of these: a working instance was missing": Selection(["missing"]),
    "of these: another service had the address": Selection(["misrouted"]),
    "of these: instances under `aurora run --check`": Selection(kind="run"),
    "wrong HTTP answers (instance-seconds)": Selection(via="http"),
    "failed DNS lookups (service-seconds)": Selection(["failed"]),
    **{f"event {event} (instance-seconds)": Selection(events=[event]) for event in EVENTS},
}


def session_begin() -> None:
    """Linux shares the CPU among sessions, and each instance has its own. A sampler needs a
    twentieth of a core, but needs it on time, so it gets a session with a higher priority."""
    os.setsid()
    with contextlib.suppress(OSError):  # the kernel may lack this feature
        pathlib.Path("/proc/self/autogroup").write_text(str(SAMPLER_NICENESS))


def measure(folder: pathlib.Path, name: str, path: pathlib.Path, seed: int,
            events: list[str]) -> Result:  # fmt: skip
    """`path` is Consul's program, or a build directory."""
    folder.mkdir()
    product = Consul(path) if name == consul.NAME else Aurora(path, folder)
    kept = KEPT / folder.name
    kept.mkdir(parents=True)
    try:
        # The first host has the bridge, so it serves only as the switch.
        with connected_hosts(folder, 1 + MACHINE_COUNT) as (switch, *hosts):
            machines = [Machine(host, switch, number) for number, host in enumerate(hosts, 2)]
            schedule = Schedule(product, machines)
            try:
                schedule.run(seed, events)
            finally:
                for machine in machines:
                    machine.power_off()
    finally:
        for log in folder.glob("*.log"):
            shutil.copy(log, kept)
    sampler, episodes = schedule.sampler, schedule.sampler.score.episodes
    (kept / "errors.json").write_text(json.dumps(list(map(dataclasses.asdict, episodes)), indent=1))
    lasting = [each for each in episodes if each.is_lasting and each.via == "dns"]
    result = Result(dict(sampler.score.seconds), lasting, schedule.played)
    progress(f"{name}, seed {seed}: {Selection().mean([result]):.0f} wrong seconds; "
             f"{sampler.lookup_count:,} lookups in {sampler.clock_s:.0f} s, "
             f"and {sampler.stalled_s:.0f} s too busy to sample")  # fmt: skip
    for each in lasting:
        progress(f"  lasting after {each.event}: {each.name} {each.error} "
                 f"for {each.ended_s - each.began_s:.0f} s")  # fmt: skip
    return result


def rows(results: dict[str, list[Result]]) -> Iterator[dict[str, Any]]:
    ours = results[HERE]
    rivals = {name: each for name, each in results.items() if name != HERE}
    for what, selection in ROWS.items():
        for name, theirs in rivals.items():
            if set(selection.events) & set(theirs[0].played):
                yield row(what, selection.mean(ours), selection.mean(theirs), name)
    for name, theirs in rivals.items():
        own, other = (sum(len(result.lasting) for result in each) for each in (ours, theirs))
        yield row("errors that outlasted their event, in all runs", own, other, name)


def products() -> dict[str, pathlib.Path]:
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="run the benchmark as root")
    program = conda.program("consul", consul.VERSION)
    if program is None:
        raise Missing("consul", command="install micromamba, which downloads it from conda-forge")
    found = {HERE: BUILD, consul.NAME: program}
    if "AGAINST" in os.environ:
        other = pathlib.Path(os.environ["AGAINST"]).resolve()
        found["Aurora " + run(other / "aurora", "--version").split()[1]] = other
    return found


def traffic(folder: pathlib.Path, _seconds: Any) -> list[dict[str, Any]]:
    seeds = [int(seed) for seed in os.environ.get("SEEDS", SEEDS).split(",")]
    events = os.environ["EVENTS"].split(",") if "EVENTS" in os.environ else []
    if set(events) - set(EVENTS) or len(set(events)) < len(events) or "host_death" in events[:-1]:
        raise RuntimeError(f"EVENTS: expected some of {','.join(EVENTS)}, each once, and "
                           "host_death only at the end")  # fmt: skip
    paths = products()
    shutil.rmtree(KEPT, ignore_errors=True)
    results: dict[str, list[Result]] = {name: [] for name in paths}
    at_once = int(os.environ.get("PARALLEL", os.cpu_count() or 1))
    for first in range(0, len(seeds), at_once):
        jobs = [(folder / f"{name.replace(' ', '-')}-{seed}", name, path, seed, events)
                for seed in seeds[first : first + at_once]
                for name, path in paths.items()]  # fmt: skip
        with multiprocessing.Pool(len(jobs), session_begin) as pool:
            for job, result in zip(jobs, pool.starmap(measure, jobs, 1)):
                results[job[1]].append(result)
    return list(rows(results))
