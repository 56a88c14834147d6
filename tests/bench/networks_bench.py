# SPDX-License-Identifier: Apache-2.0
"""Measures calls between visitors' networks, through a public site: make bench-networks, as root.

Prints the time of every pair as a matrix. The rows of the result have each network's slowest one.
"""

from __future__ import annotations

import contextlib
import os
import time
from pathlib import Path
from typing import Any, Iterator, Optional

from internet import NETWORKS
from loads import require
from measure import Missing, progress
from network_lab import Site
from rtc_peers import PeerError
from table import row

BROWSERS = ("chromium", "firefox")
PACKAGES = {"haproxy": "haproxy", "turnserver": "coturn", "tayga": "tayga", "nft": "nftables",
            "dnsmasq": "dnsmasq-base", "certutil": "libnss3-tools"}  # fmt: skip
Rows = Iterator[dict[str, Any]]


def matrix(site: Site, label: str) -> Rows:
    for browser in BROWSERS:  # so that no browser is still starting during a measurement
        for network in NETWORKS:
            site.peer(browser, network)
    seconds, allocations = {}, {}
    progress(f"{label}: seconds to connect, with Chromium in the rows and Firefox in the columns")
    progress("".join(f"{name:>15}" for name in ("", *NETWORKS)))
    for i, one in enumerate(NETWORKS):
        for j, other in enumerate(NETWORKS):
            site.close_peers()
            peers = [site.peer("chromium", one), site.peer("firefox", other)]
            caller, callee = peers[::-1] if (i + j) % 2 else peers
            before, started = site.allocations(), time.monotonic()
            try:
                caller.connect(callee.id, timeout_s=30).ping()
            except PeerError as error:
                raise RuntimeError(f"Chromium in {one}, Firefox in {other}: {error}") from error
            seconds[one, other] = time.monotonic() - started
            allocations[one, other] = len(site.allocations() - before)
        progress(f"{one:>15}" + "".join(f"{seconds[one, other]:15.1f}" for other in NETWORKS))
    homes = "home NAT", "home NAT"
    yield row(f"{label}: direct call (s)", seconds[homes], demand="value <= 5")
    for network in NETWORKS:
        slowest = max(taken for pair, taken in seconds.items() if network in pair)
        yield row(f"{label}, {network}: slowest call (s)", slowest, demand="value <= 5")
    yield row(f"{label}: allocations of a direct call", allocations[homes], demand="value <= 0")
    yield row(f"{label}: most allocations of a relayed call", max(allocations.values()))


def moves(site: Site) -> Rows:
    for browser, other in (BROWSERS, BROWSERS[::-1]):
        for network in ("symmetric NAT", "only port 443"):
            site.close_peers()
            channel = site.direct_call(f"{browser} to {network}", other)
            yield row(f"{browser.title()} moves to {network}: time until data flows (s)",
                      site.move(channel, network), demand="value <= 10")  # fmt: skip


def networks(folder: Path, _seconds: Optional[float]) -> Rows:
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="sudo make bench-networks")
    for program, package in PACKAGES.items():
        require(program, package)
    for host_count, label in ((1, "one host"), (3, "three hosts")):
        (folder / str(host_count)).mkdir()
        with contextlib.ExitStack() as cleanup:
            site = Site(folder / str(host_count), cleanup, host_count)
            yield from matrix(site, label)
            if host_count == 3:
                yield from moves(site)
