# SPDX-License-Identifier: Apache-2.0
"""Grows a crowd of pages in steps until something runs out, and reports the last good step."""

from __future__ import annotations

import os
import pathlib
import time
from typing import Any, Iterator, Optional

from measure import progress
from public_crowd import Crowd
from public_hosts import FILES, PROXY_CONNECTIONS, running_site
from public_options import PAGES_MAX, counted, host_counts, number, page_counts
from public_usage import GROUPS, PROXIES, SERVERS, Usage, kilobytes_in, memory_bytes, running
from table import row

STEP = 2900  # four steps end just below the 12,000 WebSockets that the template allows
PAGES_PER_HOST_MAX = min(FILES, 65536) * 3 // 4  # a node's share of its open files for WebSockets
HOLD_S = 8
LATE_MAX_S = 1
FULL = 0.9
REFUSALS = ("aurora_http_watch_refused_total", "aurora_http_connections_refused_total")


def shortage(crowd: Crowd, usage: Usage) -> str:
    """Returns what has run out, or an empty string."""
    if sum(map(usage.cores, GROUPS)) >= FULL * len(os.sched_getaffinity(0)):
        return "the machine's CPU"
    if any(host.metric(name) for host in crowd.site.hosts for name in REFUSALS):
        return "the node's limit of connections"
    if any(len(os.listdir(f"/proc/{pid}/fd")) >= 2 * PROXY_CONNECTIONS
           for pid in running(crowd, PROXIES)):  # fmt: skip
        return "HAProxy's limit of connections"
    free, total = (kilobytes_in("/proc/meminfo", name) for name in ("MemAvailable", "MemTotal"))
    if free < (1 - FULL) * total:
        return "the machine's memory"
    return "the generator's speed" if crowd.late_s(usage.began_s) > LATE_MAX_S else ""


def step(crowd: Crowd, pages: int) -> tuple[Usage, str]:
    """Adds pages, and lets all of them come and go for a while. Also returns what has run out."""
    began_s = time.monotonic()
    crowd.set_rates()
    arrival = Usage(crowd)
    is_complete = crowd.grow(pages)
    arrival.stop()
    crowd.set_rates(has_visits=True)
    usage = Usage(crowd)
    crowd.wait(f"holding {crowd.size:,} pages", max(HOLD_S, crowd.keepalive_s()))
    usage.stop()
    limit = shortage(crowd, usage)
    if troubles := crowd.troubles(began_s):
        progress(f"{crowd.size:,} pages: {troubles}")
    if not limit and (not is_complete or crowd.since(began_s, "drop") or crowd.calls(began_s)[0]):
        limit = shortage(crowd, arrival) or "failures of an unknown cause"
    return usage, limit


def measure(folder: pathlib.Path, hosts: int) -> dict[str, float]:
    pages = hosts * number("STEP", STEP, 20, PAGES_MAX // hosts)
    most = max(page_counts(str(PAGES_MAX)))
    figures: dict[str, float] = {}
    carried, limit = 0, ""
    with running_site(folder / f"maximum-{hosts}", hosts, PAGES_PER_HOST_MAX) as site:
        crowd = Crowd(site, most)
        while not limit and crowd.size + pages <= most:
            usage, limit = step(crowd, pages)
            if not limit:
                carried = crowd.size
                figures = {
                    "CPU per node (% of a core)": 100 * usage.cores(SERVERS) / hosts,
                    "memory per node (MB)": memory_bytes(crowd, SERVERS) / 1e6 / hosts,
                    "HAProxy's CPU per host (% of a core)": 100 * usage.cores(PROXIES) / hosts,
                    "HAProxy's memory per host (MB)": memory_bytes(crowd, PROXIES) / 1e6 / hosts,
                }
                progress(f"{carried:,} pages: " + ", ".join(
                    f"{what} {figure:.0f}" for what, figure in figures.items()))  # fmt: skip
        reached = f"pages registered at {limit or 'the end of the benchmark'}"
        return {reached: crowd.registered(), "pages in the last good step": carried, **figures}


def maximum(folder: pathlib.Path, _: Optional[float]) -> Iterator[dict[str, Any]]:
    for hosts in host_counts():
        for what, figure in measure(folder, hosts).items():
            yield row(f"{counted(hosts, 'host')}: {what}", figure)
