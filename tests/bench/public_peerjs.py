# SPDX-License-Identifier: Apache-2.0
"""Measures what PeerJS's clients cost a public site's nodes, and what they cost PeerServer."""

from __future__ import annotations

import pathlib
import time
from typing import Any, Iterator, Optional

from measure import progress
from public_cost import START_S, call_ms, calling_usage, idle_usage, steady_calls
from public_crowd import Crowd
from public_hosts import running_site
from public_options import counted, host_counts, number, page_counts
from public_usage import SERVERS, Usage, memory_bytes
from table import row

PAGES = "3000"
# A node renews the lease of each PeerJS client every 40 s, which must fall into the measurement.
RENEWAL_S = 40


def measure(place: pathlib.Path, pages: int, hosts: int, idle_s: float,
            is_peerserver: bool = False) -> dict[str, float]:  # fmt: skip
    title = "PeerServer" if is_peerserver else counted(hosts, "node")
    with running_site(place, hosts, pages // hosts, is_peerserver) as site:
        crowd = Crowd(site, pages, is_peerjs=True)
        time.sleep(START_S)
        arriving = Usage(crowd)
        crowd.fill()
        arriving.stop()
        progress(f"{title}: {arriving.cpu_s(SERVERS):.2f} s of CPU time for the arrivals")
        idle = idle_usage(crowd, title, idle_s)
        memory = memory_bytes(crowd, SERVERS)
        calling = calling_usage(crowd, title)
        calls = steady_calls(crowd, title, idle, calling)
    return {
        "CPU per arrival (ms)": 1e3 * arriving.cpu_s(SERVERS) / pages,
        "CPU per idle page (µs per second)": 1e6 * idle.cores(SERVERS) / pages,
        "CPU per call (ms)": call_ms(SERVERS, idle, calling, calls),
        "memory with idle pages (MB)": memory / 1e6,
    }


def cost(folder: pathlib.Path, seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    has_rival, idle_s = number("PEERSERVER", 1, 0, 1), seconds or RENEWAL_S
    for pages in page_counts(PAGES):
        place = folder / f"peerjs-{pages}-peerserver"
        theirs = measure(place, pages, 1, idle_s, True) if has_rival else None
        for hosts in host_counts():
            ours = measure(folder / f"peerjs-{pages}-{hosts}", pages, hosts, idle_s)
            for what, figure in ours.items():
                title = f"{pages:,} pages, {counted(hosts, 'node')}: {what}"
                if theirs:
                    demand = "ratio <= 1" if hosts == 1 else ""
                    yield row(title, figure, theirs[what], "PeerServer", demand)
                else:
                    yield row(title, figure)
