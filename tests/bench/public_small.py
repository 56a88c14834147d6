# SPDX-License-Identifier: Apache-2.0
"""Measures how quickly the JavaScript clients of a small site recover, next to the last release's.

Both clients visit this build's nodes."""

from __future__ import annotations

import pathlib
import time
from typing import Any, Callable, Iterator, Optional

from harness import wait_until
from measure import progress
from public_clients import CLIENTS, LIBRARY, Clients
from public_crowd import KEEPALIVE_MIN_S
from public_hosts import running_site
from public_options import hosts_for_faults
from releases import PREVIOUS, unpack
from table import row

RECOVERY_MAX_S = 60
FORGET_S = 4  # clients forget a failure once another node has worked for 3 seconds


def recovery_s(clients: Clients, fault: Callable[[], None]) -> float:
    time.sleep(FORGET_S)
    began_s = time.monotonic()
    fault()
    wait_until(lambda: not clients.down(), RECOVERY_MAX_S, "all clients are back")
    back_s = float(clients.last_back_s()) - began_s
    if unreached := clients.unreachable():
        raise RuntimeError(f"{unreached} clients are registered, but receive no message")
    return back_s


def measure(folder: pathlib.Path, library: pathlib.Path) -> dict[str, float]:
    progress(f"{CLIENTS} clients, {folder.name}")
    with running_site(folder, hosts_for_faults(), CLIENTS) as site:
        first, second, *_ = site.hosts
        clients = Clients(site, library)
        clients.open(CLIENTS, KEEPALIVE_MIN_S)
        return {
            "drained restart: time until all are back (s)": recovery_s(clients, second.restart),
            "dead host: time until all are back (s)": recovery_s(clients, first.power_off),
            "wait of a newcomer whose first host is dead (s)": clients.newcomer_s(first),
        }


def small(folder: pathlib.Path, _: Optional[float]) -> Iterator[dict[str, Any]]:
    release, source = PREVIOUS, folder / "source"
    source.mkdir()
    unpack(release, source)
    ours = measure(folder / "small-today", LIBRARY)
    theirs = measure(folder / f"small-{release.version}", source / "clients/web")
    for what, figure in ours.items():
        yield row(f"{CLIENTS} clients, {what}", figure, theirs[what], f"release {release.version}")
