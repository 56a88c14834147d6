# SPDX-License-Identifier: Apache-2.0
"""Measures nine real nodes in three regions, beside Serf and the simulator. Needs root.

A round mostly waits, so all rounds of all systems run at once, each in its own process and network.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import json
import multiprocessing
import os
import random
import shutil
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, Dict, Iterator, Union

import harness
from measure import Missing, median, progress, simulate
from regions_systems import AuroraMember, SerfMember
from table import row
from wide_network import WideNetwork

Member = Union[AuroraMember, SerfMember]
Figures = Dict[str, float]

REGIONS = ("eu", "us", "ap")
NODES_PER_REGION = 3
ROUND_TRIPS_MS = {("eu", "us"): 80, ("ap", "eu"): 200, ("ap", "us"): 200}
LOSS = 0.005
CUT_REGION, FAILING_REGION = "ap", "us"
ROUNDS = 3
TIMED_CHANGES = 20
REGISTRATIONS_PER_MINUTE = 200
STAY_S = 1  # before a registration is removed
PHASE_S = 60  # covers one full state exchange of Serf's WAN profile
SETTLE_S = 15
SERF_RECONNECT_S = 30  # the rounds end their cuts at different points of this cycle
TIMEOUT_S = 300
SYSTEMS: dict[str, Callable[..., Member]] = {
    "Aurora": AuroraMember,
    "Serf, LAN profile": functools.partial(SerfMember, "lan"),
    "Serf, WAN profile": functools.partial(SerfMember, "wan"),
}
TITLES = {
    "write": "write latency, median (ms)",
    "visible": "time until a write is visible on all nodes, median (ms)",
    "slowest": f"same, slowest of {TIMED_CHANGES} writes (ms)",
    "detection": "time for all nodes to detect a dead host (s)",
    "recovery": "time to recover after a region was cut off (s)",
    "idle": "traffic between regions per node, idle (B/s)",
    "busy": "traffic between regions per node, with writes (B/s)",
}


def one_way_s(one: str, other: str) -> float:
    return ROUND_TRIPS_MS[min(one, other), max(one, other)] / 2000


def seconds_until(members: list[Member], condition: Callable[[Member], bool], what: str) -> float:
    """Polls until the condition has held at each member. The pauses add at most 2%, or 2 ms."""
    began = time.monotonic()
    while members := [member for member in members if not condition(member)]:
        elapsed_s = time.monotonic() - began
        if elapsed_s > TIMEOUT_S:
            raise RuntimeError(f"not within {TIMEOUT_S} s at {members[0].name}: {what}")
        time.sleep(max(0.002, elapsed_s / 50))
    return time.monotonic() - began


class Round:
    def __init__(self, network: WideNetwork, members: list[Member], seed: int) -> None:
        self.network, self.members, self.random = network, members, random.Random(seed)
        self.names = [member.name for member in members]
        self.write_ms: list[float] = []

    def new_value(self) -> str:
        return f"peer-{self.random.getrandbits(32):08x}"

    def visible_ms(self) -> float:
        """Polls while the write is in progress, since Serf can respond after it is visible."""
        time.sleep(self.random.random() / 2)
        value = self.new_value()
        with ThreadPoolExecutor() as pool:
            began = time.monotonic()
            write = pool.submit(self.random.choice(self.members).add, value)
            seconds_until(self.members, lambda member: member.shows(value), value)
            took_s = time.monotonic() - began
        write.result()
        return took_s * 1000

    def add_and_remove(self, member: Member, value: str) -> None:
        began = time.monotonic()
        member.add(value)
        self.write_ms.append((time.monotonic() - began) * 1000)
        time.sleep(STAY_S)
        member.remove(value)

    def keep_writing(self, seconds: float) -> None:
        """Writes at a constant rate, however slowly the system responds."""
        began, spacing_s, writes = time.monotonic(), 60 / REGISTRATIONS_PER_MINUTE, []
        with ThreadPoolExecutor(64) as pool:
            for number in range(round(seconds / spacing_s)):
                time.sleep(max(0, began + number * spacing_s - time.monotonic()))
                member = self.random.choice(self.members)
                writes.append(pool.submit(self.add_and_remove, member, self.new_value()))
        for write in writes:
            write.result()

    def bytes_per_s(self, activity: Callable[[float], None], seconds: float) -> float:
        before = self.network.crossed_bytes
        activity(seconds)
        return (self.network.crossed_bytes - before) / seconds / len(self.members)

    def recovery_s(self, cut_s: float) -> float:
        """A node has recovered when it sees all members alive, and the last write of each."""
        self.network.cut_region = CUT_REGION
        self.keep_writing(cut_s)
        values = [self.new_value() for _ in self.members]
        with ThreadPoolExecutor(len(values)) as pool:
            list(pool.map(lambda member, value: member.add(value), self.members, values))
        self.network.cut_region = None
        return seconds_until(
            self.members,
            lambda member: member.sees_alive(self.names) and all(map(member.shows, values)),
            "recovery",
        )

    def detection_s(self) -> float:
        seconds_until(self.members, lambda member: member.sees_alive(self.names), "all are alive")
        victim = next(member for member in self.members if member.host.region == FAILING_REGION)
        victim.host.is_connected = False
        others = [member for member in self.members if member is not victim]
        return seconds_until(others, lambda member: member.sees_dead(victim.name), "detection")

    def measure(self, phase_s: float, offset_s: float) -> Figures:
        seconds_until(self.members, lambda member: member.sees_alive(self.names), "all have joined")
        time.sleep(SETTLE_S + offset_s)
        figures = {"idle": self.bytes_per_s(time.sleep, phase_s)}
        delays_ms = [self.visible_ms() for _ in range(TIMED_CHANGES)]
        figures.update(visible=median(delays_ms), slowest=max(delays_ms))
        figures["busy"] = self.bytes_per_s(self.keep_writing, phase_s)
        figures["write"] = median(self.write_ms)
        figures["recovery"] = self.recovery_s(phase_s)
        time.sleep(SETTLE_S)
        return {**figures, "detection": self.detection_s()}


def run_round(system: str, number: int, folder: Path, phase_s: float) -> Figures:
    folder = folder / f"{list(SYSTEMS).index(system)}-{number}"
    folder.mkdir()
    is_ours = system == "Aurora"
    key = harness.aurora("key", "new") if is_ours else base64.b64encode(os.urandom(32)).decode()
    with contextlib.ExitStack() as stack:
        network = stack.enter_context(contextlib.closing(WideNetwork(one_way_s, LOSS, number)))
        hosts = [network.add(f"10.0.{subnet}.{index + 1}", region)
                 for subnet, region in enumerate(REGIONS)
                 for index in range(NODES_PER_REGION)]  # fmt: skip
        members = []
        for index, host in enumerate(hosts):
            members.append(SYSTEMS[system](f"{host.region}{index}", host, hosts[0], folder, key))
            stack.callback(members[-1].kill)
        offset_s = SERF_RECONNECT_S * number / ROUNDS
        figures = Round(network, members, number).measure(phase_s, offset_s)
    shown = ", ".join(f"{name} {figure:.1f}" for name, figure in figures.items())
    progress(f"{system}, seed {number}: {shown}; load average {os.getloadavg()[1]:.1f}")
    return figures


def simulate_plan(folder: Path, *lines: str) -> Any:
    sites = [f"site {region} {NODES_PER_REGION} nodes zone {region}" for region in REGIONS]
    links = [f"link {a} {b} {ms} ms loss {LOSS:.1%}" for (a, b), ms in ROUND_TRIPS_MS.items()]
    plan = folder / "regions.plan"
    plan.write_text("\n".join([*sites, *links, *lines, ""]))
    return json.loads(simulate("plan", plan, "--repetitions", ROUNDS, "--json", "-")[0])


def prediction(folder: Path, cut_s: float) -> Figures:
    def bytes_per_s(day: Any) -> float:
        total = float(day["metrics"]["between_mb_per_day"]) * 1e6 / 86400
        return total / (len(REGIONS) * NODES_PER_REGION)

    idle = simulate_plan(folder, "registrations 0 a minute")
    busy = simulate_plan(folder, f"registrations {REGISTRATIONS_PER_MINUTE} a minute",
                         f"06:00 cut {CUT_REGION} {cut_s:.0f}s",
                         f"12:00 kill 1 {FAILING_REGION}")  # fmt: skip
    (events,) = [sheet for sheet in busy["sheets"] if sheet["title"] == "events"]
    cut, kill = (dict(zip(events["columns"], cells)) for cells in events["rows"])
    return {
        "visible": busy["metrics"]["visible_ms"],
        "detection": kill["last_known_s"],
        "recovery": cut["whole_s"],
        "idle": bytes_per_s(idle),
        "busy": bytes_per_s(busy),
    }


def rows_of(measured: dict[str, list[Figures]], predicted: Figures) -> Iterator[dict[str, Any]]:
    """Each figure is compared with the profile of Serf that is better at it."""
    for key, title in TITLES.items():
        results = {system: [one[key] for one in rounds] for system, rounds in measured.items()}
        ours = results.pop("Aurora")
        better = min(results, key=lambda system: median(results[system]))
        yield row(title, ours, results[better], better)
        if key in predicted:
            yield row(title, ours, predicted[key], "the simulator's prediction")
        if key == "visible":
            yield row(title, ours, max(ROUND_TRIPS_MS.values()) / 2, "the longest one-way delay")


def regions(folder: Path, seconds: float | None) -> Iterator[dict[str, Any]]:
    if shutil.which("serf") is None:
        raise Missing("serf", "serf")
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="run it as root")
    phase_s = seconds or PHASE_S
    predicted = prediction(folder, phase_s)
    with ProcessPoolExecutor(len(SYSTEMS) * ROUNDS, multiprocessing.get_context("fork")) as pool:
        runs = {system: [pool.submit(run_round, system, n, folder, phase_s) for n in range(ROUNDS)]
                for system in SYSTEMS}  # fmt: skip
    measured = {system: [one.result() for one in runs[system]] for system in SYSTEMS}
    return rows_of(measured, predicted)
