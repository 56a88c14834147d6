# SPDX-License-Identifier: Apache-2.0
"""Measures the CPU time and memory of an idle page and of a call, next to PeerServer's."""

from __future__ import annotations

import math
import pathlib
import time
from typing import Any, Iterator, Optional

from measure import progress
from public_crowd import Crowd
from public_hosts import running_site
from public_options import counted, host_counts, number, page_counts
from public_usage import PROXIES, SERVERS, Usage, memory_bytes
from table import row

IDLE_S = 28  # over half of a simulated page's TTL, so that each lease is renewed once
CALLS_PER_S = 150
CALLING_S = 8
START_S = 1  # a server that has just started still allocates and frees memory

Figures = dict[str, dict[str, float]]  # by group of processes, and by title


def memory_of(crowd: Crowd) -> dict[str, int]:
    return {group: memory_bytes(crowd, group) for group in (SERVERS, PROXIES)}


def idle_usage(crowd: Crowd, title: str, least_s: float) -> Usage:
    """A page learns its final interval from its next heartbeat. Pages that arrived together also
    send together, so only whole intervals give the true average."""
    interval_s = crowd.keepalive_s()
    crowd.wait(f"{title}, settling", interval_s + 1)
    usage, heartbeats = Usage(crowd), crowd.total("heartbeats")
    crowd.wait(f"{title}, idle", interval_s * math.ceil(least_s / interval_s))
    usage.stop()
    progress(f"{title}: {(crowd.total('heartbeats') - heartbeats) / usage.seconds():.0f} heartbeats"
             f" a second, {100 * usage.cores(SERVERS):.1f}% of a core")  # fmt: skip
    return usage


def calling_usage(crowd: Crowd, title: str) -> Usage:
    usage = Usage(crowd)
    crowd.set_rates(calls_per_s=CALLS_PER_S)
    crowd.wait(f"{title}, calling", CALLING_S)
    crowd.set_rates()
    crowd.finish_calls()
    usage.stop()
    return usage


def steady_calls(crowd: Crowd, title: str, idle: Usage, calling: Usage) -> int:
    """Returns the number of calls. Fails if any call has failed or any page has been dropped."""
    failed, calls = crowd.calls(calling.began_s)
    if failed or not calls or crowd.since(idle.began_s, "drop"):
        raise RuntimeError(f"{title} was not steady: {crowd.troubles(idle.began_s)}")
    progress(f"{title}: {calls:,} calls, generator {crowd.late_s(idle.began_s):.2f} s late")
    return calls


def call_ms(group: str, idle: Usage, calling: Usage, calls: int) -> float:
    return 1e3 * (calling.cpu_s(group) - idle.cores(group) * calling.seconds()) / calls


def measure(folder: pathlib.Path, pages: int, hosts: int, idle_s: float,
            is_peerserver: bool = False) -> Figures:  # fmt: skip
    title = "PeerServer" if is_peerserver else counted(hosts, "node")
    place = folder / f"cost-{pages}-{'peerserver' if is_peerserver else hosts}"
    with running_site(place, hosts, pages // hosts, is_peerserver) as site:
        crowd = Crowd(site, pages)
        time.sleep(START_S)
        empty = memory_of(crowd)
        crowd.fill()
        idle = idle_usage(crowd, title, idle_s)
        filled = memory_of(crowd)
        calling = calling_usage(crowd, title)
        called = memory_of(crowd)
        calls = steady_calls(crowd, title, idle, calling)
    return {group: {
        "CPU per idle page (µs per second)": 1e6 * idle.cores(group) / pages,
        "memory with idle pages (MB)": filled[group] / 1e6,
        "memory growth per idle page (KB)": (filled[group] - empty[group]) / pages / 1e3,
        "CPU per call (ms)": call_ms(group, idle, calling, calls),
        "memory growth per call (KB)": max(0, called[group] - filled[group]) / calls / 1e3,
        "memory after the calls (MB)": called[group] / 1e6,
    } for group in (SERVERS, PROXIES)}  # fmt: skip


def cost(folder: pathlib.Path, seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    has_rival, idle_s = number("PEERSERVER", 1, 0, 1), seconds or IDLE_S
    for pages in page_counts():
        for hosts in host_counts():
            ours = measure(folder, pages, hosts, idle_s)
            theirs = measure(folder, pages, 1, idle_s, True) if has_rival and hosts == 1 else None
            nodes = counted(hosts, "node")
            for group, name in ((SERVERS, nodes), (PROXIES, f"HAProxy of {nodes}")):
                for what, figure in ours[group].items():
                    title = f"{pages:,} pages, {name}: {what}"
                    if theirs:
                        demand = "ratio <= 1" if group == SERVERS else ""
                        yield row(title, figure, theirs[group][what], "PeerServer", demand)
                    else:
                        yield row(title, figure)
