# SPDX-License-Identifier: Apache-2.0
"""The hourly run keeps HAProxy's list of other hosts equal to the A records of the site's name."""

from __future__ import annotations

from pathlib import Path

from harness import run
from site_templates import TEMPLATES

# Loads only definitions, and replaces those that would reach DNS or change this machine.
RENEW = """HERE=$0 STATE=$1 CONFIG=$1 name=site.example.net host=$2 public_ip=203.0.113.1
source "$HERE/failover.bash"; records=$3
lookup() { [[ $records ]] && echo "$records"; }
file_write() { echo "$3" >"$1"; }
edge_upgrade() { failover_servers >"$CONFIG/haproxy.cfg"; echo reloaded; }
touch "$CONFIG/haproxy.cfg"; failover_renew"""


def renew(folder: Path, *numbers: int, host: str = "one.example.net") -> tuple[list[int], bool]:
    """Returns the last byte of each listed address, and whether HAProxy was reloaded."""
    records = " ".join(f"203.0.113.{number}" for number in numbers)
    output = run("bash", "-euc", RENEW, TEMPLATES, folder, host, records)
    lines = (folder / "haproxy.cfg").read_text().splitlines()
    return [int(line.split()[1].split(".")[3]) for line in lines], "reloaded" in output


def test_list_follows_the_records(tmp_path: Path) -> None:
    assert renew(tmp_path, 1) == ([], False)
    assert renew(tmp_path, 1, 2, 3) == ([2, 3], True)
    assert renew(tmp_path, 1, 2, 3) == ([2, 3], False)
    assert renew(tmp_path) == ([2, 3], False), "DNS has failed"
    assert renew(tmp_path, 1, 2, 77) == ([2, 77], True)
    assert renew(tmp_path, 1) == ([], True)


def test_host_without_a_name_of_its_own_uses_no_other(tmp_path: Path) -> None:
    assert renew(tmp_path, 1, 2, host="site.example.net") == ([], False)
