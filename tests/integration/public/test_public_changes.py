# SPDX-License-Identifier: Apache-2.0
"""A working site meets the guides' commands, new options, and changes to its DNS records."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Iterator

import pytest

import manual
from internet import Machine
from public_lab import NAME, REQUIREMENTS, STATE, UP, Lab, PublicHost, public_lab

pytestmark = [pytest.mark.extended("needs root", minutes=2), *REQUIREMENTS]
SLOW = pytest.mark.release_check("repeats `up` and its check several times")

CDN, OWN_IPV6, OTHER_NAME = "192.0.2.80", "2001:db8:5::2", "meet.example.org"
CDN_CONFIG = """defaults\n mode http\n timeout connect 5s\n timeout client 50s\n timeout server 50s
 option forwardfor\nlisten plain\n bind :80\n http-request redirect scheme https
listen secure\n bind :443 ssl crt {pem}\n server site {address}:443 ssl verify none\n"""


@pytest.fixture(name="lab", scope="module")
def lab_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    with public_lab(tmp_path_factory.mktemp("changes")) as lab:
        yield lab


@pytest.fixture(name="host", scope="module")
def host_fixture(lab: Lab) -> PublicHost:
    host = lab.installed_host()
    up(host, f"{UP} --host {host.dns_name}")
    return host


def up(host: PublicHost, words: str, status: int = 0) -> str:
    """Afterwards, only the test starts hourly runs."""
    output = host.public(words, status)
    host.sh("systemctl stop aurora-public.timer")
    return output


def guide_commands() -> list[str]:
    """Returns every command of the manual that changes the permissions of an existing site."""
    pages = (path.read_text(encoding="utf-8") for path in sorted(manual.ROOT.glob("docs/**/*.md")))
    return re.findall(r"(?m)^sudo aurora public (up .*--can .*)",
                      "\n".join(pages).replace("\\\n", ""))  # fmt: skip


def test_refusal_names_the_pages_and_changes_nothing(lab: Lab, host: PublicHost) -> None:
    lab.add_record(OTHER_NAME, host.address)
    snapshot = host.snapshot()
    output = host.public(f"up {OTHER_NAME} --can read", 3)
    assert f"https://{NAME}\n" in output and "join rooms" in output and "--yes" in output
    assert host.dns_name in host.public("invite host2.example.net --host host3.example.net", 3)
    assert host.snapshot() == snapshot


def test_guides_switch_off_only_what_they_say(lab: Lab, host: PublicHost) -> None:
    commands = guide_commands()
    assert len(commands) >= 3
    settings = "/etc/aurora/public/settings"
    defaults = host.sh(f"grep '^can ' {settings}").strip()
    for command in commands:
        host.sh(f"sed -i 's/^can .*/{defaults}/' {settings}")  # as after the first guide
        stopped = re.findall("(?m)^  pages .*--can (.*)[)]", up(host, f"{command} --yes"))
        assert stopped == ["register", "send"], command
        assert lab.register("visitor-1", "browser") == lab.status("/peerjs/id") == 200
        assert lab.register("impostor", "worker") == 403
        token = host.sh(f"aurora token show --json $(cat {STATE}/token)")
        assert "rooms" in token


def test_only_a_dead_aaaa_record_fails(lab: Lab, host: PublicHost) -> None:
    lab.add_record(NAME, OWN_IPV6)
    lab.add_record(host.dns_name, OWN_IPV6)
    try:
        assert "AAAA" not in host.public("check"), "a host without IPv6 cannot know"
        host.ip("address", "add", f"{OWN_IPV6}/64", "dev", "lan", "nodad")
        assert f"FAILED  name: the AAAA record of {NAME}" in host.public("check", 8)
        assert lab.status("/public-health") == 200
        assert "AAAA" in host.public("up", 3)
        host.sh("systemctl restart aurora && aurora status --wait")  # it looks the names up again
        assert host.hourly_run() == 0
        assert lab.status("/public-health") == 200 and lab.relay_login()
        peers = json.loads(host.sh("aurora peers --json"))["peers"]
        assert "unhealthy" not in [peer["health"] for peer in peers]
    finally:
        lab.change_record(NAME, host.address)
        lab.change_record(host.dns_name, host.address)


@SLOW
def test_cdn_fails_until_the_node_trusts_it(lab: Lab, host: PublicHost) -> None:
    cdn = Machine(lab.internet, "cdn", CDN)
    pem, config = cdn.folder / "pem", cdn.folder / "cfg"
    signed = lab.authority.sign("cdn", f"DNS:{NAME},DNS:{host.dns_name}")
    pem.write_text("".join(Path(one).read_text() for one in signed))
    config.write_text(CDN_CONFIG.format(pem=pem, address=host.address))
    cdn.spawn("haproxy", "-db", "-f", config)
    cdn.wait_listening(443)
    lab.change_record(NAME, CDN)
    try:
        assert f"{NAME} ({CDN}) is a CDN" in host.public("up", 3)
        assert host.hourly_run() == 0
        assert lab.status("/public-health") == lab.status("/v1/ice") == 200
        host.sh("sed -i '1i trust-proxy = 198.51.100.0/24' /etc/aurora/node.conf")
        assert f"FAILED  name: {NAME} ({CDN}) is a CDN" in host.public("check", 8)
        host.sh(f"sed -i '1s|$|, {CDN}|' /etc/aurora/node.conf")
        up(host, "up")
        host.sh(f"grep 'unless . src .*{CDN}' /etc/aurora/public/haproxy.cfg")
        lab.change_record(host.dns_name, CDN)
        assert "cannot carry TURN" in host.public("up", 3)
        host.sh(f"! grep -r {CDN} /etc/aurora/public/settings /etc/aurora/public/turnserver.conf")
    finally:
        lab.change_record(NAME, host.address)
        lab.change_record(host.dns_name, host.address)


@SLOW
def test_other_addresses_that_are_no_cdn_pass(lab: Lab, host: PublicHost) -> None:
    lab.add_record(NAME, "203.0.113.2")  # a dead host
    try:
        host.public("check")
    finally:
        lab.change_record(NAME, host.address)


@SLOW
def test_behind_proxy_has_an_opposite(lab: Lab, host: PublicHost) -> None:
    assert "--no-behind-proxy" in up(host, "up --behind-proxy --yes", 8)
    assert lab.status("/v1/ice") == 0
    assert up(host, "up --no-behind-proxy").count("ok      turn") == 3
    assert lab.status("/public-health") == 200


@SLOW
def test_up_works_after_down(lab: Lab, host: PublicHost) -> None:
    assert lab.register("visitor-2", "browser") == 200
    host.public("down")
    up(host, UP)
    assert lab.status("/public-health") == 200
