# SPDX-License-Identifier: Apache-2.0
"""Measures for how many seconds a registry's answers differ from what clients can really use.

Four machines run 20 instances, which register in five ways (traffic_machines.py). A seeded schedule
plays 15 ordinary events (traffic_schedule.py), while each machine compares its node's answers with
what responds (traffic_score.py). The unit is the instance-second, averaged over the machines: 1 is
one instance that is wrong everywhere for a second. All products play a seed at the same time, each
in its own namespaces. That takes root, half a core and eight minutes; one seed runs for each core.
Each machine also sends three requests a second through its own HAProxy (traffic_proxy.py).

    make bench-traffic
    AGAINST=../old/build make bench-traffic           also measures another build
    SEEDS=7 EVENTS=hang,reboot make bench-traffic     a short run
    PARALLEL=3 make bench-traffic                     plays three seeds at the same time

BUILD/bench-traffic/ gets the logs of each run, and a list of its errors, in errors.json.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import json
import multiprocessing
import os
import pathlib
import shutil
import statistics
from typing import Any, Iterator, NamedTuple, Sequence

import conda
import consul
from harness import BUILD, run
from hosts import PATH, connected_hosts
from measure import Missing, progress
from table import row
from traffic_machines import KINDS, Machine
from traffic_products import Aurora, Consul
from traffic_schedule import EVENTS, Schedule
from traffic_score import WRONG, Episode

SEEDS = "1,2,3"
MACHINE_COUNT = 4
SAMPLER_NICENESS = -5
HERE = "this build"
KEPT = BUILD / "bench-traffic"
SHARED_EVENTS = [event for event in EVENTS if event != "dhcp"]  # which Consul does not play
REGISTRY_EVENTS = ["node_restart", "node_killed", "node_frozen", "node_replaced",
                   "all_nodes_restart", "isolation"]  # fmt: skip
FAULTS = {
    "faults of services": [event for event in SHARED_EVENTS if event not in REGISTRY_EVENTS],
    "faults of the registry": REGISTRY_EVENTS,
}


class Result(NamedTuple):
    seconds: dict[tuple[str, str, str, str], float]  # by event, via, error and kind
    lasting: list[Episode]
    played: list[str]
    failed_requests: collections.Counter[str]  # by event


class Selection(NamedTuple):
    """The errors that a row adds up."""

    errors: Sequence[str] = WRONG
    events: Sequence[str] = SHARED_EVENTS
    via: str = "dns"
    scale: float = 1

    def total(self, result: Result) -> float:
        return self.scale * sum(
            seconds for (event, via, error, _), seconds in result.seconds.items()
            if event in self.events and via == self.via and error in self.errors
        )  # fmt: skip


TOTALS = {
    "wrong DNS answers (instance-seconds)": Selection(),
    **{f"wrong DNS answers, {name}": Selection(events=events) for name, events in FAULTS.items()},
}
ROWS = {
    **TOTALS,
    "wrong DNS answers, a dead instance was offered": Selection(["dead"]),
    "wrong DNS answers, a working instance was missing": Selection(["missing"]),
    "wrong DNS answers, another service had the address": Selection(["misrouted"]),
    "wrong HTTP answers (instance-seconds)": Selection(via="http"),
    "failed DNS lookups (service-seconds)": Selection(["failed"]),
    # The mean over the host's instances and the surviving machines.
    "time until a dead host's instances leave DNS (s)": Selection(
        ["dead"], ["host_death"], scale=MACHINE_COUNT / (MACHINE_COUNT - 1) / len(KINDS)
    ),
    **{f"event {event} (instance-seconds)": Selection(events=[event]) for event in EVENTS},
}
REQUEST_ROWS = {
    "failed requests through HAProxy": SHARED_EVENTS,
    **{f"failed requests, {name}": events for name, events in FAULTS.items()},
    **{f"event {event} (failed requests)": [event] for event in EVENTS},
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
    result = Result(dict(sampler.score.seconds), lasting, schedule.played,
                    sampler.score.failed_requests)  # fmt: skip
    progress(f"{name}, seed {seed}: {Selection().total(result):.0f} wrong seconds; "
             f"{sampler.score.request_count:,} requests and "
             f"{sampler.lookup_count:,} lookups in {sampler.clock_s:.0f} s, "
             f"and {sampler.stalled_s:.0f} s too busy to sample")  # fmt: skip
    for each in lasting:
        progress(f"  lasting after {each.event}: {each.name} {each.error} "
                 f"for {each.ended_s - each.began_s:.0f} s")  # fmt: skip
    return result


def mean_row(what: str, own: Sequence[float], other: Sequence[float], name: str) -> dict[str, Any]:
    """Each schedule counts as a round in the rule for ties."""
    mean = row(what, statistics.fmean(own), statistics.fmean(other), name)
    return {**mean, "rounds": own, "rival_rounds": other}


def seconds_rows(what: str, ours: list[Result], theirs: list[Result],
                 name: str) -> Iterator[dict[str, Any]]:  # fmt: skip
    """Yields the mean, and for a total also the range."""
    own, other = (list(map(ROWS[what].total, each)) for each in (ours, theirs))
    yield mean_row(what, own, other, name)
    if what in TOTALS:
        yield row("... in the best schedule", min(own), min(other), name)
        yield row("... in the worst schedule", max(own), max(other), name)


def requests_row(what: str, ours: list[Result], theirs: list[Result], name: str) -> dict[str, Any]:
    """Compares counts, since a share would favour the product that takes longer to settle."""
    own, other = ([sum(result.failed_requests[event] for event in REQUEST_ROWS[what])
                   for result in each] for each in (ours, theirs))  # fmt: skip
    return mean_row(what, own, other, name)


def rows(results: dict[str, list[Result]]) -> Iterator[dict[str, Any]]:
    ours = results[HERE]
    rivals = {name: each for name, each in results.items() if name != HERE}
    for what, selection in ROWS.items():
        for name, theirs in rivals.items():
            if set(selection.events) & set(theirs[0].played):
                yield from seconds_rows(what, ours, theirs, name)
    for what, events in REQUEST_ROWS.items():
        for name, theirs in rivals.items():
            if set(events) & set(theirs[0].played):
                yield requests_row(what, ours, theirs, name)
    for name, theirs in rivals.items():
        own, other = (sum(len(result.lasting) for result in each) for each in (ours, theirs))
        yield row("errors that outlasted their event, in all runs", own, other, name)


def products() -> dict[str, pathlib.Path]:
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="run the benchmark as root")
    if shutil.which("haproxy", path=PATH) is None:
        raise Missing("haproxy", "haproxy")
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
