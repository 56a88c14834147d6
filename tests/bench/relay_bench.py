# SPDX-License-Identifier: Apache-2.0
"""Measures how a site of `aurora public up` shares its relay, beside the limits of release 1.10.0.

    make bench-relay            all three parts, as root
    make bench-relay-files      a lone file between two Chromium browsers
    make bench-relay-streams    a small synthetic stream beside heavy ones
    make bench-relay-calls      a video call between two Chromium browsers, beside others' files
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import time
from pathlib import Path
from typing import Any, Callable, Iterator, Optional, TypeVar

from loads import require
from measure import Missing, progress
from table import row

Rows = Iterator[dict[str, Any]]
Result = TypeVar("Result")

PACKAGES = {"haproxy": "haproxy", "turnserver": "coturn", "pebble": "pebble", "nft": "nftables",
            "dehydrated": "dehydrated", "dnsmasq": "dnsmasq-base", "socat": "socat", "jq": "jq",
            "chromium": "chromium", "certutil": "libnss3-tools"}  # fmt: skip
EARLIER = "one bucket and max-bps"
LIMIT_MBIT = 20  # the default
# The templates for a site that is set up by hand still have the limits of release 1.10.0.
USE_EARLIER_LIMITS = """cd /etc/aurora/public && echo max-bps=250000 >>turnserver.conf &&
sed -i '/^# relay-sharing.nft - /,$d' relay.nft && systemctl restart aurora-turn"""
TRANSFERS, TRANSFER_S, STREAM_S, CALL_S, CALL_START_S = 5, 6, 12, 12, 3
# Visitors on two such networks have no direct path.
NETWORKS = {"UDP": "symmetric NAT", "port 443": "only port 443"}
VIDEO_KBIT = (1500, 2500)  # below max-bps, and Chromium's own limit for 720p
PEER_NUMBERS = itertools.count()


def call(browser: Any, function: str, *arguments: Any) -> Any:
    """Calls a function of relay_page.mjs."""
    return browser.evaluate("const page = await import('/tests/bench/relay_page.mjs');"
                            f"return page.{function}(...{json.dumps(arguments)});")  # fmt: skip


@contextlib.contextmanager
def site(folder: Path) -> Iterator[tuple[Any, Any]]:
    """Returns the lab and its public host."""
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="sudo make bench-relay")
    for program, package in PACKAGES.items():
        require(program, package)
    from public_lab import UP, public_lab  # needs aioice, which other benchmarks do without

    folder.chmod(0o755)
    with public_lab(folder) as lab:
        host = lab.installed_host()
        host.sh(f"aurora public {UP} 2>&1 && systemctl stop aurora-public.timer")
        yield lab, host


def with_both_limits(lab: Any, host: Any, measure: Callable[[], Result]) -> tuple[Result, Result]:
    """Returns the results of this build, and those with the earlier limits."""
    ours = measure()
    progress(f"changing to {EARLIER}")
    host.sh(USE_EARLIER_LIMITS)
    lab.relay_login()
    return ours, measure()


def browsers(lab: Any, name: str, network: str) -> list[Any]:
    return [lab.browser(f"{name} {role}", network) for role in ("sender", "receiver")]


@contextlib.contextmanager
def connected(sender: Any, receiver: Any, count: int) -> Iterator[None]:
    """Opens a connection for each file."""
    from public_lab import URL

    names = [[f"visitor-{next(PEER_NUMBERS)}" for _ in range(count)] for _ in range(2)]
    call(sender, "join", names[0], URL)
    call(receiver, "join", names[1], URL)
    call(sender, "connect", names[1])
    yield
    call(sender, "leave")
    call(receiver, "leave")


def file_rate(sender: Any, receiver: Any) -> float:
    with connected(sender, receiver, 1):
        call(sender, "sendFiles")
        rate = float(call(receiver, "fileRate", TRANSFER_S))
    progress(f"a file moved at {rate:.1f} Mbit/s")
    return rate


def files(folder: Path, _seconds: Optional[float]) -> Rows:
    with site(folder) as (lab, host):
        pairs = {way: browsers(lab, way, network) for way, network in NETWORKS.items()}
        ours, theirs = with_both_limits(lab, host, lambda: {
            way: [file_rate(*pair) for _ in range(TRANSFERS)] for way, pair in pairs.items()})
    for way in NETWORKS:
        yield row(f"a lone file over {way} (Mbit/s)", ours[way], theirs[way], EARLIER, "value >= 6")


def streams(folder: Path, _seconds: Optional[float]) -> Rows:
    def measure() -> tuple[float, float]:
        from relay_streams import arrived_bytes, play

        small, *heavy = (lab.stream(host, rate) for rate in (300, *[1800] * 14))
        play([small, *heavy], 4)  # empties the buckets
        elapsed_s = play([small, *heavy], STREAM_S)  # with the pause that refills the buckets
        return 100 * small.loss(), arrived_bytes([small, *heavy]) * 8e-6 / elapsed_s

    with site(folder) as (lab, host):
        (loss, total), (earlier_loss, earlier_total) = with_both_limits(lab, host, measure)
    yield row("300 kbit/s beside 14 streams of 1.8 Mbit/s: lost (%)", loss, earlier_loss, EARLIER,
              "value <= 1")  # fmt: skip
    yield row("all 15 streams together (Mbit/s)", total, earlier_total, EARLIER,
              f"value <= {LIMIT_MBIT}")  # fmt: skip


def watch_call(lab: Any, callers: list[Any], others: list[Any], kbit: int,
               file_count: int) -> tuple[float, float]:  # fmt: skip
    """Returns the video's frozen seconds and frames per second, from the start of the files."""
    from public_lab import NAME

    servers = [{**lab.relay_login(), "urls": f"turn:{NAME}:3479"}]
    offer = call(callers[0], "describe", servers, kbit)
    call(callers[0], "startVideo", call(callers[1], "describe", servers, kbit, offer), kbit)
    with connected(others[0], others[1], file_count):
        time.sleep(CALL_START_S)
        call(others[0], "sendFiles")
        rate = others[1].start("evaluate", "return (await import('/tests/bench/relay_page.mjs'))"
                               f".fileRate({CALL_S})")  # fmt: skip
        video = call(callers[1], "watchVideo", CALL_S)
        progress(f"{kbit} kbit/s beside {file_count} files of {rate():.1f} Mbit/s in all: "
                 + ", ".join(f"{name} {value:.4g}" for name, value in video.items()))  # fmt: skip
    for browser in callers:
        call(browser, "hangUp")
    if video["height"] != 720:
        raise RuntimeError(f"the video has {video['height']} lines instead of 720")
    return video["frozen_s"], video["frames_per_s"]


def calls(folder: Path, _seconds: Optional[float]) -> Rows:
    cases = list(itertools.product(VIDEO_KBIT, (1, 4)))
    with site(folder) as (lab, host):
        callers, others = (browsers(lab, name, NETWORKS["UDP"]) for name in ("call", "file"))
        results = with_both_limits(
            lab, host, lambda: [watch_call(lab, callers, others, *case) for case in cases])
    for (kbit, count), ours, theirs in zip(cases, *results):
        beside = "one file" if count == 1 else "four files"
        what = f"720p at {kbit / 1000} Mbit/s beside {beside}"
        yield row(f"{what}: frozen (s of {CALL_S})", ours[0], theirs[0], EARLIER,
                  f"value <= {theirs[0]:.3f}")  # fmt: skip
        yield row(f"{what}: frames per second", ours[1], theirs[1], EARLIER)
