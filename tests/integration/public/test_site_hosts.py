# SPDX-License-Identifier: Apache-2.0
"""The hourly run makes the other hosts' names the node's seeds, and `check` warns about a split."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from harness import NODE, ended, run
from site_templates import TEMPLATES

pytestmark = pytest.mark.extended("needs jq")

# Loads only definitions, and replaces those that would reach DNS or change this machine.
LOAD = """set -o pipefail; shopt -s inherit_errexit
HERE=$0 STATE=$1 BIN=$1 name=site.test host=h1.test public_ip=203.0.113.1 is_invited=yes
for each in files node hosts; do source "$HERE/$each.bash"; done; NODE_CONF=$1/node.conf
lookup() { grep . "$STATE/dns-$1" 2>/dev/null; }
warn() { echo "$*"; }
node_reload() { echo reloaded; }
"$2"
"""
BLOCK = ("# begin aurora public (generated; put your own settings above)\n"
         "consul = off\n# end aurora public\n")  # fmt: skip
INVITATION = '# invitation 00\ncluster = "aurora"\nseed = "10.0.0.2:4747"\nseed = "h2.test:4747"\n'
OWN_SEED = 'zone = a\nseed = "192.0.2.9:4747"\n'


class Site:
    """What host 1 sees. Host N is hN.test, at 203.0.113.N."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.config = folder, folder / "node.conf"
        self.config.write_text(BLOCK)
        (folder / "aurora").write_text(f'#!/bin/sh\nexec cat "{folder}/$3.json"\n')
        (folder / "aurora").chmod(0o755)
        for number in range(1, 30):
            self.records(f"h{number}", number)
        self.records("site", 1)
        self.members()

    def records(self, name: str, *numbers: int) -> None:
        addresses = " ".join(f"203.0.113.{number}" for number in numbers)
        (self.folder / f"dns-{name}.test").write_text(addresses)

    def members(self, **states: str) -> None:
        """Only members whose names begin with h are hosts of the site."""
        members = [{"self": name == "h1", "state": state, "http": f"https://{name}.test",
                    "gossip_all": ["192.0.2.1:4747"]}
                   for name, state in {"h1": "alive", **states}.items()]  # fmt: skip
        peers = [{"address": f"{name}.test"} for name in ("h1", *states) if name[0] == "h"]
        (self.folder / "members.json").write_text(json.dumps({"members": members}))
        (self.folder / "peers.json").write_text(json.dumps({"peers": peers}))

    def call(self, function: str) -> str:
        return str(run("bash", "-euc", LOAD, TEMPLATES, self.folder, function))

    def renew(self) -> list[str]:
        """Returns the seeds, as the node reads them."""
        self.call("hosts_renew")
        report = ended(NODE, "--check", "--config", self.config)
        assert report.returncode == 0, report.stderr
        return re.findall(r"(\S+), port 4747", report.stdout)

    def warning(self) -> str:
        return self.call("hosts_warn")


@pytest.fixture(name="site")
def site_with_two_hosts(tmp_path: Path) -> Site:
    site = Site(tmp_path)
    site.records("site", 1, 2)
    site.members(h2="alive", worker="alive")
    assert site.renew() == ["site.test", "h2.test"] and not site.warning()
    return site


def test_single_host_gets_no_seed_and_no_warning(tmp_path: Path) -> None:
    site = Site(tmp_path)
    assert site.call("hosts_renew") + site.warning() == ""
    assert site.config.read_text() == BLOCK


def test_node_is_reloaded_only_after_a_change(site: Site) -> None:
    assert site.call("hosts_renew") == ""
    settings = site.call("node_block_lines").splitlines()[0]
    site.members(h2="alive", h3="alive")
    assert site.call("hosts_renew") == "reloaded\n"
    assert settings == "consul = off" and settings in site.config.read_text()


@pytest.mark.parametrize("records", [(1, 2), (71, 72), ()], ids=["right", "outdated", "no DNS"])
def test_lost_host_stays_a_seed_and_causes_a_warning(site: Site, records: tuple[int, ...]) -> None:
    site.records("site", *records)
    site.records("h2", *records[1:])
    site.members(worker="alive")
    assert "h2.test" in site.renew()
    assert "reaches none of the site's other hosts (h2.test)" in site.warning()


def test_seeds_stay_while_the_node_is_stopped(site: Site) -> None:
    for name in ("members.json", "peers.json"):
        (site.folder / name).unlink()
    assert site.renew() == ["site.test", "h2.test"] and not site.warning()


def test_one_reachable_host_prevents_the_warning(site: Site) -> None:
    site.members(h2="dead", h3="alive")
    assert not site.warning()


def test_host_that_was_never_met_is_sought_under_the_sites_name(tmp_path: Path) -> None:
    site = Site(tmp_path)
    site.records("site", 1, 2)
    assert site.renew() == ["site.test"] and "reaches none" in site.warning()


@pytest.mark.parametrize("records", [(1,), (99,)], ids=["direct", "behind a proxy"])
def test_removed_host_is_dropped(site: Site, records: tuple[int, ...]) -> None:
    site.members(h2="dead")
    site.records("site", *records)
    site.records("h2")
    assert not site.warning() and site.renew() == []


def test_host_outside_the_sites_records_counts_while_it_is_a_member(site: Site) -> None:
    site.records("site", 1)
    assert site.renew() == ["h2.test"]
    site.members(h2="dead")
    assert site.renew() == [] and "(h2.test)" in site.warning()
    site.members()
    assert not site.warning()


def test_names_replace_only_the_invitations_seeds(tmp_path: Path) -> None:
    site = Site(tmp_path)
    site.config.write_text(INVITATION + OWN_SEED + BLOCK)
    assert site.renew() == ["10.0.0.2", "h2.test", "192.0.2.9"], "no name is known yet"
    site.members(h3="alive")
    for _ in range(2):
        assert site.renew() == ["192.0.2.9", "h3.test"]
    site.members(h3="alive", h4="alive")
    assert site.renew() == ["192.0.2.9", "h3.test", "h4.test"]


def test_seeds_stay_within_the_nodes_limit(site: Site) -> None:
    site.config.write_text("seed = 192.0.2.8, 192.0.2.9\n" + site.config.read_text())
    site.members(**{f"h{number}": "alive" for number in range(2, 22)})
    seeds = site.renew()
    assert len(seeds) == 16 and seeds[:3] == ["192.0.2.8", "192.0.2.9", "site.test"]
