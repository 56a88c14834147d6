# SPDX-License-Identifier: Apache-2.0
"""Real packets stay within --relay-limit while the files of release 1.10.0 are replaced."""

from __future__ import annotations

import json
import socket
import ssl
import time
from pathlib import Path

import pytest
from aioice import stun

from public_lab import INSTALLER, NEARBY, REQUIREMENTS, UP, Lab, PublicHost, public_lab
from relay_streams import DTLS, RTP, Allocation, arrived_bytes, play
from releases import ROOT
from rtc_peers import TIMEOUT_S
from site_templates import replaced

pytestmark = [pytest.mark.extended("needs root", minutes=2),
              pytest.mark.release_check("sets up a site twice, and floods it four times"),
              *REQUIREMENTS]  # fmt: skip

LIMIT_BYTES_PER_S = 125_000  # below max-bps, so that only the firewall can enforce it
COTURN = "/etc/aurora/public/turnserver.conf"


def nearby_socket(lab: Lab, host: PublicHost) -> socket.socket:
    with host.gateway.entered():
        udp = lab.cleanup.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    udp.bind((NEARBY, 0))
    return udp


def assert_limit_holds(lab: Lab, host: PublicHost) -> None:
    """Offers several times the limit over UDP, and then on port 443."""
    streams = [lab.stream(host, 1500, content) for content in (RTP, DTLS) * 2]
    elapsed_s = play(streams, 2)
    assert 0 < arrived_bytes(streams) <= LIMIT_BYTES_PER_S * (elapsed_s + 1)

    tls = ssl.create_default_context(cafile=lab.roots)
    tls.check_hostname = False
    client, peer = lab.allocate(host, tls), nearby_socket(lab, host)
    assert client.bind(peer.getsockname())
    started, received = time.monotonic(), 0
    while received < 3 * LIMIT_BYTES_PER_S:
        for _ in range(20):
            peer.sendto(bytes(1000), ("10.0.0.2", client.address[1]))
        received += sum(len(client.receive()) for _ in range(20))
    assert received <= LIMIT_BYTES_PER_S * (time.monotonic() - started + 1)
    client.close()


def counters(host: PublicHost) -> dict[str, int]:
    items = json.loads(host.sh("nft -j list counters"))["nftables"][1:]
    return {item["counter"]["name"]: item["counter"]["bytes"] for item in items}


def assert_indication_has_the_layout_that_the_rules_expect(lab: Lab, host: PublicHost) -> None:
    client = Allocation(host.gateway, NEARBY, "10.0.0.2", lab.relay_login())
    peer = nearby_socket(lab, host)
    client.request(stun.Method.CREATE_PERMISSION, {"XOR-PEER-ADDRESS": peer.getsockname()})
    peer.sendto(b"data", ("10.0.0.2", client.address[1]))
    client.socket.settimeout(TIMEOUT_S)
    indication = client.socket.recv(2000)
    assert (indication[:2], indication[24:28]) == (b"\0\x17", b"data")


def install_saved_files(host: PublicHost) -> None:
    """Gives the relay the rules and the limit for each allocation that release 1.10.0 wrote."""
    rules = (ROOT / "tests/releases/1.10.0/public/relay.nft").read_text()
    rules = replaced(r"\d+ bytes/second", f"{LIMIT_BYTES_PER_S} bytes/second", rules)
    (host.folder / "etc/aurora/public/relay.nft").write_text(rules)
    host.sh(f"echo max-bps=250000 >>{COTURN} && systemctl restart aurora-turn")


def test_limit_holds_with_every_mix_of_old_and_new_files(tmp_path: Path) -> None:
    """HAProxy has no part in the limit, and coturn never runs without the rules. So `up` and the
    hourly run, wherever they stop, leave one of these four mixes."""
    with public_lab(tmp_path) as lab:
        host = lab.installed_host()
        host.public(f"{UP} --relay-limit 1")
        host.sh("systemctl stop aurora-public.timer")
        install_saved_files(host)
        host.do(INSTALLER)
        assert not counters(host)
        assert_limit_holds(lab, host)

        # After a change of address, the hourly run restarts coturn before it writes the rules.
        host.sh(f"sed -i.old /^max-bps=/d {COTURN} && systemctl restart aurora-turn")
        assert_limit_holds(lab, host)
        host.sh(f"mv {COTURN}.old {COTURN} && systemctl restart aurora-turn")
        lab.relay_login()

        assert host.hourly_run() == 0
        assert "max-bps" in host.sh(f"cat {COTURN}")
        assert_limit_holds(lab, host)
        before = counters(host)
        assert before["dropped"] > 0
        host.hourly_run()
        assert all(counters(host)[name] >= value for name, value in before.items())

        host.public("up")
        assert "max-bps" not in host.sh(f"cat {COTURN}")
        assert_indication_has_the_layout_that_the_rules_expect(lab, host)
        assert_limit_holds(lab, host)
        run_id = host.sh("systemctl show --value -p InvocationID aurora-turn").strip()
        log = host.sh(f"journalctl --sync; journalctl _SYSTEMD_INVOCATION_ID={run_id} -o cat")
        assert log.strip() and "loading the firewall rules again" not in log, "it fills the buckets"
