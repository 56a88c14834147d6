# SPDX-License-Identifier: Apache-2.0
"""The life of a public site on one host, from `aurora public up` to the uninstaller."""

from __future__ import annotations

import json
import re
import time
from pathlib import Path

import pytest

from harness import wait_until
from public_lab import INSTALLER, NAME, REQUIREMENTS, STATE, UP, URL, Lab, PublicHost, public_lab
from rtc_peers import TIMEOUT_S

pytestmark = [pytest.mark.extended("needs root and browsers", minutes=2), *REQUIREMENTS]


def mistakes_are_explained(host: PublicHost) -> None:
    assert "add --agree-tos" in host.public(f"up {NAME}", 1)
    assert "add --can read" in host.public(f"{UP} --can send", 1)
    assert "has no A record" in host.public("up absent.example.net --agree-tos", 3)
    assert "not public yet" in host.public("check", 3)
    host.sh("aurora register own-stun --archetype stun --port 3478")
    host.sh("aurora register payroll --archetype db --port 5432 --ttl 1h")
    assert re.search('peers of .db.;.*--publish', host.public(UP, 3))
    assert "with --publish NAME" in host.public(f"{UP} --publish-peers", 1)
    host.sh("aurora deregister own-stun")
    assert not (host.folder / "etc/aurora/public").exists()


def tokens_are_added_only_if_absent(lab: Lab, host: PublicHost) -> None:
    assert lab.register("printer", "printer") == 200
    listed = json.loads(lab.request("/dev/discover")[1])["peers"]
    assert [peer["peer_id"] for peer in listed] == ["payroll", "printer"]
    assert lab.status("/metrics") == 403
    token = host.sh("aurora token new --can read").strip()
    assert lab.status("/metrics", "-H", f"X-Api-Key: {token}") == 200
    assert lab.status("/metrics", "-H", f"Authorization: Bearer {token}") == 200
    assert lab.status(f"/metrics?access_token={token}") == 200
    assert lab.status("/v1/peers", "-H", "X-Api-Key: wrong") == 401


def served_certificate(host: PublicHost) -> str:
    return host.sh(f"openssl s_client -connect {NAME}:443 | openssl x509")


def age_certificate_and_token(lab: Lab, host: PublicHost) -> None:
    certificate, key = lab.authority.sign("old", f"DNS:{NAME}", begins=-77, ends=13)
    host.sh(f"cd {STATE} && cat {certificate} {key} >site.pem && "
            f"cp {certificate} acme-*/certs/site/cert.pem && systemctl reload aurora-edge && "
            "aurora token new --can public --can read --for 10d >token")  # fmt: skip
    wait_until(lambda: served_certificate(host) in Path(certificate).read_text(), TIMEOUT_S,
               "HAProxy serves the old certificate")  # fmt: skip


def failure_is_reported_until_renewal(lab: Lab, host: PublicHost) -> None:
    age_certificate_and_token(lab, host)
    assert "FAILED  certificate: expires within 14 days" in host.public("check", 8)
    assert lab.register("impostor", "site") == 403
    assert lab.register(f"site-{NAME}", "browser") != 200
    assert lab.request("/public-health") == (503, "")
    wait_until(lambda: re.search("(?s)critical.*14 days", host.sh("aurora problems || true")),
               TIMEOUT_S, "the failure is a problem")  # fmt: skip

    token = host.sh(f"cat {STATE}/token")
    print(host.sh("systemctl start aurora-public || journalctl -u aurora-public"))
    assert lab.request("/public-health") == (200, "")
    assert host.sh(f"cat {STATE}/token") != token
    peers = json.loads(host.sh("aurora peers --archetype site --json"))["peers"]
    assert [peer["health"] for peer in peers] == ["healthy"]


def old_result_is_a_failure(lab: Lab, host: PublicHost, checked_after: float) -> None:
    until = int(host.sh(f"sed -n 's/^healthy-until //p' {STATE}/edge.map"))
    assert int(checked_after) <= until - 7200 <= time.time()
    host.sh(f"echo set map {STATE}/edge.map healthy-until {until - 7200} | "
            "socat -t 60 - /run/aurora-edge/admin.sock")  # fmt: skip
    assert lab.status("/public-health") == 503


def narrow_permissions_protect_own_peers(lab: Lab, host: PublicHost) -> None:
    old_token = host.sh(f"cat {STATE}/token").strip()
    output = host.public("up --yes --can read --can register:browser --can send:browser")
    assert "any archetype" not in output
    assert lab.register("tab", "browser") == 200
    assert lab.register("replica", "db") == lab.register("payroll", "browser") == 403
    assert lab.status("/v1/peers/payroll", "-X", "DELETE") == 403
    assert json.loads(lab.request("/v1/peers/payroll")[1])["port"] == 5432
    assert lab.status("/v1/peers", "-H", f"X-Api-Key: {old_token}") == 401


def test_one_command_makes_a_site_that_lasts(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host = lab.installed_host()
        host.sh("echo 'http-connections = 5000' >>/etc/aurora/node.conf")
        own_files = "cat /etc/aurora/node.conf /etc/passwd /etc/group; ls /etc/aurora"
        before = host.sh(own_files)
        mistakes_are_explained(host)

        output = host.public(f"{UP} --publish db")
        assert output.endswith(f"\n{URL}\n") and f"{URL}/demo" in output
        assert "20 Mbit/s, or 6696 GB" in output and "of any archetype" in output
        assert output.count("ok      turn") == 3
        assert json.loads(host.sh("aurora status --json"))["limits"]["http_connections"] == 5000
        host.sh("systemctl stop aurora-public.timer")  # the test decides when it fires
        tokens_are_added_only_if_absent(lab, host)
        snapshot = host.snapshot()
        host.public(UP)
        host.sh("systemctl stop aurora-public.timer")
        assert host.snapshot() == snapshot

        office, phone = lab.browser("office", "only port 443"), lab.browser("phone", "no UDP")
        call = office.peer("anna", [URL]).connect(phone.peer("ben", [URL]).id)
        call.ping()
        started = time.time()
        failure_is_reported_until_renewal(lab, host)
        call.ping()
        old_result_is_a_failure(lab, host, started)

        host.do(INSTALLER)  # an upgrade
        call.ping()
        host.reboot()
        host.sh("systemctl is-active aurora-public.timer && nft list table inet aurora_public")
        wait_until(lambda: "turns:" in lab.request("/v1/ice")[1], TIMEOUT_S, "the site is back")
        office.peer("carl", [URL]).connect(phone.peer("dora", [URL]).id).ping()
        narrow_permissions_protect_own_peers(lab, host)

        assert "the public site" in host.sh("aurora uninstall --yes")
        assert host.sh(own_files) == before
        assert not host.sh("ss -Hlntu; nft list ruleset; find /etc/systemd /usr/local -name 'aur*'")
