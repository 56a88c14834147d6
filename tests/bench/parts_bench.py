# SPDX-License-Identifier: Apache-2.0
"""Measures streamed replies on a delayed network, beside room.send(): make bench-parts, as root.

The browsers are those of rooms_bench.py. Each measurement has a new connection.
"""

from __future__ import annotations

import functools
import json
import statistics
from pathlib import Path
from typing import Any, Iterator, Optional

from connect_bench import require_site
from connect_lab import running_site
from measure import column, in_turns, median, progress
from rooms_bench import Pair
from rtc_peers import PeerError, Runtime
from table import row

ROUNDS = 3
RTT_MS = 40
TOKENS_PER_S, TOKEN_SECONDS = 100, 15
MEGABYTES = 12
STREAMED = {"stream": "file.stream()", "pieces": "parts of 4 MiB"}


def call(browser: Runtime, function: str, *arguments: Any) -> Any:
    """Calls a function of parts_page.mjs."""
    return browser.evaluate("const page = await import('/tests/bench/parts_page.mjs');"
                            f"return page.{function}(...{json.dumps(arguments)});")  # fmt: skip


def token_rows(pair: Pair) -> Iterator[dict[str, Any]]:
    sender, receiver = pair.browsers
    count = TOKENS_PER_S * TOKEN_SECONDS
    with pair.connected("room"):
        call(sender, "serve")
        delays_ms = call(receiver, "receiveTokens", count, 1000 / TOKENS_PER_S)
    if len(delays_ms) != count:
        raise RuntimeError(f"{len(delays_ms)} of {count} tokens have arrived")
    for name, second in (("first", delays_ms[:TOKENS_PER_S]), ("last", delays_ms[-TOKENS_PER_S:])):
        yield row(f"{TOKENS_PER_S} tokens a second: delay in the {name} of {TOKEN_SECONDS} s (ms)",
                  median(second), demand=f"value <= {RTT_MS}")  # fmt: skip


def transfer(pair: Pair, way: str, digest: str) -> dict[str, float]:
    sender, receiver = pair.browsers
    with pair.connected("room"):
        call(sender, "serve")
        received = call(receiver, "receiveFile", way)
        call(sender, "stopChat")
    if received["digest"] != digest:
        raise RuntimeError(f"{way}: the received bytes differ from those that were sent")
    rate, delays_ms = MEGABYTES / received["seconds"], received["chat_delays_ms"]
    chat_ms = statistics.mean(delays_ms)
    progress(f"{way}: {rate:.1f} MB/s; chat took {chat_ms:.0f} ms, at most {max(delays_ms):.0f} ms")
    return {"rate": rate, "chat_ms": chat_ms}


def file_rows(pair: Pair) -> Iterator[dict[str, Any]]:
    digest = call(pair.browsers[0], "prepare", MEGABYTES * 10**6)
    results = in_turns({way: functools.partial(transfer, pair, way, digest)
                        for way in ("send", *STREAMED)}, ROUNDS)  # fmt: skip
    for key, what, demand in (
        ("rate", f"throughput of {MEGABYTES} MB (MB/s)", "ratio >= 0.8"),
        ("chat_ms", "delay of a chat message (ms)", "ratio <= 1"),
    ):
        for way, name in STREAMED.items():
            yield row(f"{name}: {what}", column(results, way, key), column(results, "send", key),
                      "room.send()", demand)  # fmt: skip


def parts(folder: Path, _seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    require_site("sudo make bench-parts")
    try:
        with running_site(folder, None, False) as site:
            pair = Pair(site)
            site.internet.ipv4.one_way_s = lambda *_: RTT_MS / 2000
            yield from token_rows(pair)
            yield from file_rows(pair)
    except PeerError as error:
        raise RuntimeError(str(error)) from error
