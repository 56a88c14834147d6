# SPDX-License-Identifier: Apache-2.0
"""Measures how a crowd of pages recovers from faults, on an idle machine and on a saturated one."""

from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import math
import os
import pathlib
import sys
import time
from typing import Any, Callable, Iterator, Optional

from measure import progress
from public_clients import CLIENTS, Clients
from public_crowd import Crowd
from public_hosts import Site, running_site
from public_options import hosts_for_faults, number, page_counts
from public_usage import GENERATOR, PROXIES, SERVERS, Usage
from table import row

RECOVERY_MAX_S = 120
CALM_S = 1  # longer than the generator's reports take
BUSY_MAX_S = 600
SLOWEST_SHOWN = 3
BACK = "time until all pages are back (s)"
UNREACHED = "pages that the audit did not reach"
# The targets, by the end of a row's title.
DEMANDS = {
    "drained restart: failed calls": "value <= 0",
    f", dead host: {BACK}": "value <= 15",
    f"restart, then a dead host: {BACK}": "value <= 15",
    UNREACHED: "value <= 0",
    "still down at the end": "value <= 0",
}

Row = dict[str, Any]


def recover(crowd: Crowd, clients: Clients, title: str, fault: Callable[[], None]) -> None:
    """Causes the fault, and waits until everybody is back, or for RECOVERY_MAX_S."""
    troubled_s = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        acting = pool.submit(fault)

        def is_calm() -> bool:
            nonlocal troubled_s
            if not acting.done() or crowd.down() or clients.down():
                troubled_s = time.monotonic()
            return time.monotonic() >= troubled_s + CALM_S

        crowd.wait(title, RECOVERY_MAX_S, is_calm)
        acting.result()


def fault_rows(crowd: Crowd, clients: Clients, name: str, fault: Callable[[], None]) -> list[Row]:
    """Pages arrive and call from before the fault until everybody is back."""
    title = f"{crowd.size:,} pages, {name}"
    crowd.set_rates(has_visits=True)
    crowd.wait(title, CALM_S)
    usage, handshakes = Usage(crowd), crowd.total("handshakes")
    began_s = usage.began_s
    recover(crowd, clients, title, fault)
    usage.stop()
    handshakes = crowd.total("handshakes") - handshakes
    down, clients_down = crowd.down(), clients.down()
    backs = crowd.since(began_s, "back")
    back_s = max((one["t"] for one in backs), default=began_s) - began_s
    clients_back_s = max(0, clients.last_back_s() - began_s)
    audit_s = time.monotonic() - began_s
    unreached = crowd.unreachable() + clients.unreachable()
    crowd.finish_calls()
    reached_s = max((one["t"] for one in crowd.since(began_s, "reached")), default=began_s)
    progress(f"{title}: audit from {audit_s:.1f} to {reached_s - began_s:.1f} s; "
             f"{crowd.troubles(began_s)}")  # fmt: skip
    for one in sorted(backs, key=lambda one: one["t"])[-SLOWEST_SHOWN:]:
        progress(f"{title}: page {one['page']}: {crowd.steps(began_s, one['page'])}")
    newcomers = crowd.since(began_s, "new")
    failed, calls = crowd.calls(began_s)
    figures = {
        "calls": calls,
        "failed calls": failed,
        BACK: RECOVERY_MAX_S if down else back_s,
        "time until all JavaScript clients are back (s)":
            RECOVERY_MAX_S if clients_down else clients_back_s,
        "pages still down at the end": down + clients_down,
        UNREACHED: unreached,
        "a newcomer's longest time to load the library (s)":
            max((one["bundle_seconds"] for one in newcomers), default=0),
        "a newcomer's longest time to register after that (s)":
            max((one["seconds"] - one["bundle_seconds"] for one in newcomers), default=0),
        "reconnections": len(backs),
        "TLS handshakes per reconnection": handshakes / max(1, len(backs)),
        "CPU of all nodes (% of a core)": 100 * usage.cores(SERVERS),
        "CPU of all HAProxy processes (% of a core)": 100 * usage.cores(PROXIES),
        "CPU of the generator (% of a core)": 100 * usage.cores(GENERATOR),
        "longest delay of the generator (s)": crowd.late_s(began_s),
    }  # fmt: skip
    return [demanded(f"{title}: {what}", figure) for what, figure in figures.items()]


def demanded(what: str, figure: float) -> Row:
    demand = next((text for end, text in DEMANDS.items() if what.endswith(end)), "")
    return dict(row(what, figure, demand=demand))


@contextlib.contextmanager
def visited_site(folder: pathlib.Path, name: str, pages: int) -> Iterator[tuple[Crowd, Clients]]:
    hosts = hosts_for_faults()
    # After a drain and a death, one of three hosts has three quarters of the pages.
    most_per_host = min(pages, math.ceil(1.5 * pages / (hosts - 1)))
    with running_site(folder / f"{name}-{pages}", hosts, most_per_host) as site:
        crowd, clients = Crowd(site, pages), Clients(site)
        crowd.fill()
        clients.open(CLIENTS, crowd.keepalive_s())  # meanwhile, the pages' intervals settle
        yield crowd, clients


def faults(folder: pathlib.Path, _: Optional[float]) -> Iterator[Row]:
    """Pages do not return to a restarted node, so a death after that moves more of them."""
    for pages in page_counts():
        with visited_site(folder, "death", pages) as (crowd, clients):
            yield from fault_rows(crowd, clients, "dead host", crowd.site.hosts[0].power_off)
        with visited_site(folder, "faults", pages) as (crowd, clients):
            first, second, *_others = crowd.site.hosts
            yield from fault_rows(crowd, clients, "drained restart", second.restart)
            yield from fault_rows(crowd, clients, "restart, then a dead host", first.power_off)


def saturate(site: Site) -> None:
    """The loops also end by themselves, in case the benchmark is killed."""
    loop = f"import time\nend = time.time() + {BUSY_MAX_S}\nwhile time.time() < end: pass"
    for _ in range(number("BUSY", 2, 0, 16) * len(os.sched_getaffinity(0))):
        site.launch("busy", sys.executable, "-c", loop)


def restart_proxies(site: Site) -> None:
    for host in site.living():
        host.kill_proxies()
    for host in site.living():
        host.start_proxies()


def overload(folder: pathlib.Path, _: Optional[float]) -> Iterator[Row]:
    for pages in page_counts("10000"):
        with visited_site(folder, "overload", pages) as (crowd, clients):
            site = crowd.site
            saturate(site)
            yield from fault_rows(crowd, clients, "restart of every HAProxy",
                                  functools.partial(restart_proxies, site))  # fmt: skip
            yield from fault_rows(crowd, clients, "dead host under load", site.hosts[0].power_off)
