# SPDX-License-Identifier: Apache-2.0
"""What `aurora public check` publishes. It runs against a real node, with simulated probes."""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from harness import BUILD, aurora, wait_until
from site_templates import TEMPLATES

pytestmark = pytest.mark.extended("needs jq")

# A probe fails if its title matches the pattern $broken. Nothing can change this machine.
CHECK = """STATE=$1 host=$2 broken=$3 NODE=$4 program=$5 public_ip=192.0.2.1 behind_proxy=yes
for each in files servers check relay-health; do source "$0/$each.bash"; done
RELAY_RECOVERY_S=1
aurora() { "$program" --node "$NODE" "$@"; }; fail() { exit 3; }; chgrp() { :; }
edge_command() { echo "$1" >>"$STATE/log"; }; systemctl() { echo "$*" >>"$STATE/log"; }
relay_allocations() { :; }; probe_allocations_record() { :; }; with_retries() { :; }
report_probe() { [[ $1 == $broken ]] && echo "FAILED  $1: no data" || echo "ok      $1"; }
check_site || exit 8"""
ONE, TWO = "127.0.0.1", "127.0.0.2"


class Result(NamedTuple):
    status: int
    is_green: bool
    is_repeated: bool
    output: str


class Site:
    def __init__(self, cluster: Any, folder: Path) -> None:
        services = [f"--service={line} check=none" for host in (ONE, TWO) for line in (
            f"turn {host}:3479 id=turn-{host}", f"site {host}:443 id=site-{host}")]  # fmt: skip
        self.node, self.folder = cluster.add("node", services), folder
        wait_until(lambda: len(self.node.get("/v1/peers").json()["peers"]) == 4, 60, "all listed")
        (folder / "edge.map").write_text("healthy-until 1\ntoken none\n")

    def check(self, host: str, broken: str = "") -> Result:
        (self.folder / "log").write_text("")
        words = [TEMPLATES, self.folder, host, broken, self.node.url(""), BUILD / "aurora"]
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", CHECK, *map(str, words)],
                              stdout=subprocess.PIPE, text=True, check=False)  # fmt: skip
        log = (self.folder / "log").read_text()
        assert "healthy-until" in log
        return Result(done.returncode, "healthy-until 0" not in log, "timer" in log, done.stdout)

    def failing(self) -> set[str]:
        peers = self.node.get("/v1/peers?health=unhealthy").json()["peers"]
        return {peer["peer_id"] for peer in peers}

    def report(self, peer_id: str, *words: str) -> None:
        aurora("health", peer_id, *words, "--node", self.node.url(""))


@pytest.fixture(name="site")
def site_fixture(cluster: Any, tmp_path: Path) -> Site:
    return Site(cluster, tmp_path)


def test_own_relay_without_data_is_withdrawn_until_it_passes(site: Site) -> None:
    assert site.check(ONE, "turn:*tcp")[:3] == (8, False, True)
    assert site.failing() == {f"turn-{ONE}", f"site-{ONE}"}, "the fault may be this host's"
    other = site.check(TWO)
    assert other[:3] == (0, True, False) and f"warning turn:{ONE}:3479: " in other.output
    assert site.check(ONE)[:3] == (0, True, False)
    assert not site.failing()


def test_outsiders_report_fails_only_the_relays_host(site: Site) -> None:
    assert site.check(ONE, f"turn:{TWO}:3479")[:3] == (8, True, True)
    assert site.failing() == {f"turn-{TWO}"}
    own = site.check(TWO)
    assert own[:3] == (8, False, True) and f"check on {ONE}" in own.output
    assert site.check(ONE)[:3] == (0, True, False)
    assert site.check(TWO).status == 0 and not site.failing()

    site.check(ONE, f"turn:{TWO}:3479")
    site.report(f"site-{ONE}", "unhealthy")
    assert site.check(TWO).status == 0, "a failed host's report does not stand"


def test_operators_report_is_kept(site: Site) -> None:
    site.report(f"turn-{ONE}", "unhealthy", "--reason", "mine")
    assert f"FAILED  turn:{ONE}:3479: reported as unhealthy: mine" in site.check(ONE).output


def test_failure_is_published_if_it_cannot_be_saved(site: Site) -> None:
    assert site.check(ONE).is_green
    (site.folder / "edge.map.new").symlink_to("/dev/full")
    assert site.check(ONE, "stun:*")[:3] == (8, False, True)
    assert site.failing() == {f"site-{ONE}"}
    assert (site.folder / "edge.map").read_text() == "healthy-until 0000000000\ntoken none\n"
    assert site.check(ONE)[:2] == (0, True) and not site.failing()
