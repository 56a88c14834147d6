# SPDX-License-Identifier: Apache-2.0
"""What visitors see of an operator's services, after an upgrade and after a rollback."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from harness import wait_until
from installations import release_installer
from public_lab import INSTALLER, REQUIREMENTS, UP, Lab, PublicHost, public_lab
from rtc_peers import TIMEOUT_S

pytestmark = [pytest.mark.extended("needs root", minutes=2), *REQUIREMENTS]


def add_service(host: PublicHost, name: str) -> None:
    host.sh(f"sed -i '1i service = {name} 192.0.2.5:80 check=none id={name}' /etc/aurora/node.conf"
            " && systemctl reload aurora")  # fmt: skip
    wait_until(lambda: name in host.sh("aurora peers"), TIMEOUT_S, f"{name} is listed")


def wait_seen(lab: Lab, *names: str) -> None:
    def seen() -> list[str] | None:
        status, body = lab.request("/dev/discover")
        return [peer["peer_id"] for peer in json.loads(body)["peers"]] if status == 200 else None

    wait_until(lambda: seen() == list(names), TIMEOUT_S, f"visitors see {names}")


def old_site(lab: Lab, options: str = "") -> tuple[PublicHost, Path]:
    host, installer = PublicHost(lab, 1), release_installer(lab.folder / "release")
    host.do(installer)
    host.public(f"{UP} {options}")
    host.sh("systemctl stop aurora-public.timer")
    add_service(host, "game")
    return host, installer


def test_upgrade_names_what_it_hides(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host, _ = old_site(lab)
        add_service(host, "payroll")
        output = host.sh(f"{INSTALLER} 2>&1")
        assert "do not see these services: game payroll\n" in output and "--publish" in output
        wait_seen(lab)
        assert "do not see these services: payroll\n" in host.public("up --publish game,chat")
        wait_seen(lab, "game")
        host.public("up --publish '' --yes")
        wait_seen(lab)


def test_publish_peers_keeps_the_services_of_the_upgrades_time(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host, old_installer = old_site(lab, "--publish-peers")
        assert "keeps publishing these services: game\n" in host.sh(f"{INSTALLER} 2>&1")
        add_service(host, "payroll")
        wait_seen(lab, "game")

        host.do(old_installer)
        wait_until(lambda: '"payroll"' in lab.request("/discover")[1], TIMEOUT_S, "the rollback")
        host.do(INSTALLER)
        host.public("up")
        wait_seen(lab, "game")


def test_upgrade_names_the_services_only_of_a_node_with_visitors(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host = lab.installed_host()
        add_service(host, "payroll")
        assert "payroll" not in host.sh(f"{INSTALLER} 2>&1")
        host.sh("echo 'access = all' >>/etc/aurora/node.conf && systemctl restart aurora && "
                "aurora status --wait && aurora token new --can read --can public --for 9d")
        output = host.sh(f"{INSTALLER} 2>&1")
        assert "these services: payroll\n" in output and "meta.publish=" in output
