# SPDX-License-Identifier: Apache-2.0
"""A public site grows to three hosts that share no private network."""

from __future__ import annotations

from pathlib import Path

import pytest

from harness import wait_until
from public_lab import NAME, REQUIREMENTS, UP, URL, PublicHost, public_lab
from rtc_peers import TIMEOUT_S

pytestmark = [
    pytest.mark.extended("needs root and browsers", minutes=5),
    pytest.mark.release_check("boots three machines, and waits until each is declared dead"),
    *REQUIREMENTS,
]


def test_one_line_adds_a_host_and_pages_survive_the_death_of_any(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        hosts = [lab.installed_host(), PublicHost(lab, 2), PublicHost(lab, 3)]
        first, second, third = hosts
        first.public(UP)
        assert "--host" in first.public(f"invite {second.dns_name}", 3)
        for inviter, new in ((first, second), (second, third)):
            line = inviter.sh(f"aurora public invite {new.dns_name} --host {inviter.dns_name}")
            assert line.count("\n") == 1 and len(line) < 4096, "a terminal's limit"
            assert new.sh(line).endswith(f"\n{URL}\n")
            lab.add_record(NAME, new.address)
        assert first.public("renew").count("ok      turn") == 9
        assert third.address in first.sh("nft list table inet aurora_public")

        office, phone = lab.browser("office", "only port 443"), lab.browser("phone", "no UDP")
        urls = [f"https://{host.dns_name}" for host in hosts]
        for number, dead in enumerate(hosts):
            endpoints, survivor = urls[number:] + urls[:number], hosts[number - 1]
            anna, ben = office.peer(f"anna{number}", endpoints), phone.peer(f"ben{number}", urls)
            anna.connect(ben.id).ping()
            pages = f"aurora peers | grep -e {anna.id} -e {ben.id}"
            with dead.closed("", "drop"):
                wait_until(lambda: "dead" in survivor.sh("aurora members || true") and
                           dead.name not in survivor.sh(pages),
                           TIMEOUT_S, "the pages have moved")  # fmt: skip
                anna.connect(ben.id).ping()
            wait_until(lambda: dead.sh("aurora members || true").count("alive") == 3, TIMEOUT_S,
                       "the host is back")  # fmt: skip

        assert "stays in its cluster" in first.public("down")
        first.sh("aurora status --wait --min-nodes 3 --timeout 120")
