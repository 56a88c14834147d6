# SPDX-License-Identifier: Apache-2.0
"""A public site grows to three hosts that share no private network."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from harness import wait_until
from installations import release_installer
from public_lab import INSTALLER, NAME, REQUIREMENTS, UP, URL, Lab, PublicHost, public_lab
from rtc_peers import TIMEOUT_S

pytestmark = [
    pytest.mark.extended("needs root and browsers", minutes=5),
    pytest.mark.release_check("boots three machines, and waits until each is declared dead"),
    *REQUIREMENTS,
]
SPLIT = "reaches none of the site's other hosts"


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


def status_at(lab: Lab, host: PublicHost, path: str) -> int:
    """Requests the site's name, as a browser does that has chosen this host's address."""
    return lab.status(path, "--resolve", f"{NAME}:443:{host.address}")


def test_site_survives_a_stopped_node_during_and_after_an_upgrade(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        first, second = PublicHost(lab, 1), PublicHost(lab, 2)
        first.do(release_installer(lab.folder / "release"))
        first.public(f"{UP} --host {first.dns_name}")
        second.sh(first.sh(f"aurora public invite {second.dns_name}"))
        lab.add_record(NAME, second.address)

        def upgrade(host: PublicHost) -> None:
            host.do(INSTALLER)
            host.sh("systemctl stop aurora-public.timer")
            assert host.hourly_run() == 0

        def wait_for_failover(host: PublicHost) -> None:
            wait_until(lambda: status_at(lab, host, "/v1/peers") == 200, TIMEOUT_S,
                       "the other host responds")  # fmt: skip

        upgrade(first)
        assert [status_at(lab, host, "/v1/peers") for host in (first, second)] == [200, 200]
        first.sh("systemctl stop aurora")
        wait_for_failover(first)
        upgrade(second)
        wait_for_failover(first)
        assert status_at(lab, first, "/ready") == 503
        assert "FAILED  HTTPS: status 503" in first.public("check", 8)
        assert status_at(lab, first, "/public-health") == 503

        second.move_to("203.0.113.77")
        lab.change_record(second.dns_name, second.address)
        lab.change_record(NAME, first.address)
        lab.add_record(NAME, second.address)
        first.sh("systemctl stop aurora-public.timer")
        assert first.hourly_run() == 8, "its node is still stopped"
        wait_for_failover(first)


def test_upgraded_hosts_meet_at_new_addresses_and_the_last_one_serves(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        hosts = first, second = PublicHost(lab, 1), PublicHost(lab, 2)
        first.do(release_installer(lab.folder / "release"))
        first.public(f"{UP} --host {first.dns_name}")
        second.sh(first.sh(f"aurora public invite {second.dns_name}"))
        lab.add_record(NAME, second.address)
        for host in hosts:
            host.sh("systemctl stop aurora-public.timer")
            host.do(INSTALLER)
        for host, other in (hosts, hosts[::-1]):
            assert f"\nseed = {other.dns_name}:4747\n" in host.sh("cat /etc/aurora/node.conf")

        for host, address in zip(hosts, ("203.0.113.71", "203.0.113.72")):
            host.sh("systemctl stop aurora-public.timer aurora")
            host.move_to(address)
            lab.change_record(host.dns_name, address)
        lab.change_record(NAME, first.address)
        lab.add_record(NAME, second.address)
        for host in hosts:
            host.sh("systemctl start aurora")
        first.sh("aurora status --wait --min-nodes 2 --timeout 120")
        for host in hosts:
            host.hourly_run()
        second.sh("aurora status --wait --min-nodes 2 --timeout 120")
        assert SPLIT not in second.public("check")

        def assert_serves_alone() -> None:
            url = f"https://{second.dns_name}"
            assert SPLIT in second.public("check")
            assert lab.status("/public-health", url=url) == 200
            assert f"turn:{second.dns_name}:3479" in lab.request("/v1/ice", url=url)[1]

        with first.closed("", "drop"):
            wait_until(lambda: re.search("dead|unreachable", second.sh("aurora members || true")),
                       TIMEOUT_S, "the first host is missed")  # fmt: skip
            assert_serves_alone()
            second.reboot()
            second.sh("systemctl stop aurora-public.timer; aurora status --wait --timeout 120")
            assert_serves_alone()

            lab.change_record(NAME, second.address)
            second.sh(f"aurora forget {first.name}")
            assert SPLIT not in second.public("renew")
            assert "\nseed" not in second.sh("cat /etc/aurora/node.conf")
