# SPDX-License-Identifier: Apache-2.0
"""The period, the figures and the warning that `aurora public check` derives from nftables'
counters. test_public_traffic.py has real counters."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

import pytest

from site_templates import TEMPLATES

pytestmark = pytest.mark.extended("needs jq")

HOUR, PACKET_BYTES = 3600, 1000
COUNTERS = ("dropped", "relayed", "small_dropped", "small_relayed")
# Loads only definitions, and replaces the clock and nft, so that nothing can change this machine.
LOAD = """set -euo pipefail; shopt -s inherit_errexit; source "$0/files.bash"
source "$0/traffic.bash"; TRAFFIC_SAMPLES=$1 now=$2 relay_limit=20
uptime_s() { echo "$now"; }; nft() { grep .; }; chgrp() { :; }; sync() { :; }
warn() { echo "$*" >&2; }; fail() { warn "$@" && exit 3; }; $3"""


class Site:
    """A host that has been up for 100 days."""

    def __init__(self, samples: Path) -> None:
        self.samples, self.now, self.table = samples, 2400 * HOUR, 7
        self.packets = dict.fromkeys(COUNTERS, 0)

    def wait(self, seconds: int, **packets: int) -> None:
        self.now += seconds
        for name, count in packets.items():
            self.packets[name] += count

    def run(self, action: str) -> str:
        counters = [{"counter": {"name": name, "handle": handle, "packets": count,
                                 "bytes": count * PACKET_BYTES}}
                    for handle, (name, count) in enumerate(self.packets.items())]  # fmt: skip
        listing = json.dumps({"nftables": [{"table": {"handle": self.table}}, *counters]})
        done = subprocess.run(["bash", "-c", LOAD, TEMPLATES, self.samples, str(self.now), action],
                              input=listing if self.table else "", text=True, check=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)  # fmt: skip
        return done.stdout

    def sample(self) -> None:
        assert not self.run("traffic_sample")

    def check(self) -> str:
        return self.run("traffic_report")


@pytest.fixture(name="site")
def site_fixture(tmp_path: Path) -> Site:
    site = Site(tmp_path / "samples")
    site.wait(0, relayed=10**12, dropped=10**9, small_relayed=10**10, small_dropped=10**9)
    site.sample()
    return site


def test_report_has_the_traffic_of_its_period(site: Site) -> None:
    site.wait(HOUR + 125, relayed=7_000_049, dropped=1250, small_relayed=3900, small_dropped=100)
    assert site.check().splitlines() == [
        "Relay traffic in the last 1 h 2 min",
        "all flows    sent 7000.0 MB in 7000049 packets, dropped 1250 packets (0.02 %)",
        "small flows  sent 3.9 MB in 3900 packets, dropped 100 packets (2.50 %)",
        "warning: small flows, such as calls, lost 2.50 % of their packets at the relay's limit of "
        "20 Mbit/s in the last 1 h 2 min. To raise it, run: "
        "sudo aurora public up --relay-limit MBIT",
    ]


@pytest.mark.parametrize("seconds, period", [(0, "0 s"), (59, "59 s"), (HOUR - 1, "59 min"),
                                             (24 * HOUR, "24 h 0 min")])  # fmt: skip
def test_idle_relay_has_a_period_and_no_loss(site: Site, seconds: int, period: str) -> None:
    site.wait(seconds)
    output = site.check()
    assert f"last {period}\n" in output and output.count("dropped 0 packets (0.00 %)") == 2


@pytest.mark.parametrize("sent, dropped, warns", [
    (9900, 100, False), (9899, 100, True), (0, 49, False), (0, 50, True), (10**6, 0, False)])
def test_warning_needs_over_one_percent_and_fifty_packets_of_small_flows(
    site: Site, sent: int, dropped: int, warns: bool
) -> None:
    site.wait(60, small_relayed=sent, small_dropped=dropped, relayed=10**6, dropped=10**6)
    assert ("--relay-limit" in site.check()) == warns


def test_loss_is_reported_for_a_day(site: Site) -> None:
    site.wait(HOUR, small_relayed=500, small_dropped=500)
    site.sample()
    site.wait(23 * HOUR)
    assert "--relay-limit" in site.check()
    site.wait(1)
    output = site.check()
    assert "last 23 h 0 min" in output and "--relay-limit" not in output


def test_frequent_checks_keep_one_sample_for_each_hour_and_the_latest(site: Site) -> None:
    for _ in range(5):
        site.wait(HOUR // 3, relayed=1)
        site.sample()
    assert len(site.samples.read_text().splitlines()) == 3
    assert re.search(r"1 h 40 min\n.* in 5 packets", site.check())


@pytest.mark.parametrize("reset", ["new table", "zeroed counter", "reboot", "stopped timer"])
def test_period_starts_again_without_a_comparable_sample(site: Site, reset: str) -> None:
    site.wait(60, small_dropped=1000)
    site.sample()
    site.wait(24 * HOUR + 1 if reset == "stopped timer" else 60, relayed=5)
    if reset == "new table":
        site.table += 1
    elif reset == "zeroed counter":
        site.packets["small_dropped"] -= 1  # it has passed the first sample again
    elif reset == "reboot":
        site.samples.unlink()
    assert not re.search(r"\d", site.check())
    site.wait(30, relayed=8)
    assert re.search(r"last 30 s\n.* in 8 packets, dropped 0 .*\n.* dropped 0 ", site.check())


@pytest.mark.parametrize("missing", ["table", *COUNTERS])
def test_missing_counters_give_no_figure(site: Site, missing: str) -> None:
    if missing == "table":
        site.table = 0
    else:
        del site.packets[missing]
    site.sample()
    assert re.fullmatch(r"\D*unknown\D*aurora public up\D*", site.check())


def test_samples_that_cannot_be_saved_do_not_fail_the_check(site: Site) -> None:
    site.samples /= "below-a-file"
    assert "cannot write" in site.run("traffic_sample") and "cannot write" in site.check()
