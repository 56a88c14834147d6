# SPDX-License-Identifier: Apache-2.0
"""The options of `make bench-public`, which are environment variables.

    PAGES=1000,10000    the sizes of the crowd (cost, faults, overload), or its limit (maximum)
    HOSTS=1,3           the numbers of hosts; faults, overload and small take one, of at least 2
    PEERSERVER=0        leaves PeerServer out (cost)
    BUSY=2              busy loops for each core (overload)
    STEP=2900           the pages that each step adds for each host (maximum)
    NODE_FLAGS=...      further options of aurora-node

`tests/bench/run --seconds S public-cost` measures idle pages for at least S seconds.
BUILD/bench-public/ gets the logs of each site.
"""

from __future__ import annotations

import os

HOSTS_MAX = 8
PAGES_MAX = 100000


def numbers(name: str, default: str, least: int, most: int) -> list[int]:
    words = os.environ.get(name, default).split(",")
    if not all(word.isdigit() and least <= int(word) <= most for word in words):
        raise RuntimeError(f"{name}: expected numbers from {least} to {most}, such as {default}")
    return sorted(set(map(int, words)))


def number(name: str, default: int, least: int, most: int) -> int:
    first, *others = numbers(name, str(default), least, most)
    if others:
        raise RuntimeError(f"{name}: expected only one number, such as {default}")
    return first


def page_counts(default: str = "1000,10000") -> list[int]:
    return numbers("PAGES", default, 20, PAGES_MAX)


def host_counts() -> list[int]:
    return numbers("HOSTS", "1,3", 1, HOSTS_MAX)


def hosts_for_faults() -> int:
    return number("HOSTS", 3, 2, HOSTS_MAX)


def counted(count: int, noun: str) -> str:
    return f"one {noun}" if count == 1 else f"{'three' if count == 3 else count} {noun}s"
