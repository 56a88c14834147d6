# SPDX-License-Identifier: Apache-2.0
"""`aurora public` with closed ports, interruptions, a greedy visitor, and another web server."""

from __future__ import annotations

import contextlib
import re
import socket
import time
from pathlib import Path
from typing import Iterator

import pytest

from harness import wait_until
from internet import Machine
from public_lab import NAME, REQUIREMENTS, STATE, UP, Lab, public_lab
from rtc_peers import TIMEOUT_S

pytestmark = [
    pytest.mark.extended("needs root", minutes=5),
    pytest.mark.release_check("sets up a site many times, and waits for checks to fail"),
    *REQUIREMENTS,
]


@pytest.fixture(name="lab")
def lab_fixture(tmp_path: Path) -> Iterator[Lab]:
    with public_lab(tmp_path) as lab:
        yield lab


def test_failed_and_interrupted_runs_can_be_repeated_and_undone(lab: Lab) -> None:
    host = lab.installed_host()
    own_files = ("cat /etc/aurora/node.conf /etc/passwd; "
                 "find /etc/aurora /etc/systemd ! -type d | sort")  # fmt: skip
    before = host.sh(own_files)
    with host.closed("tcp dport 80"):
        assert "open TCP port 80" in host.public(UP, 3)
    with host.closed("iifname eth0 tcp dport 80"):
        assert re.search("(?s)no certificate.*acme-challenge.*port 80", host.public(UP, 3))
    for step in ("start aurora-turn", "stop aurora", "reload-or-restart aurora-edge"):
        host.before_systemctl(f'[ "$*" != "-q {step}" ] || {{ kill -9 $PPID; exit; }}')
        host.public(f"{UP} >&2; exit $?", 137)
        assert lab.status("/metrics") != 200
    host.before_systemctl("")
    host.public(UP)
    assert "no problems" in host.sh("aurora problems --warnings --for 0")

    host.sh(f"aurora token revoke $(cat {STATE}/token)")
    assert lab.status("/v1/peers") == 401
    host.sh("sed -i 's/^static-auth-secret=/&x/' /etc/aurora/public/turnserver.conf && "
            "systemctl restart aurora-turn")  # fmt: skip
    assert host.public("renew", 8).count("FAILED  turn") == 3
    assert (lab.status("/v1/peers"), lab.status("/public-health")) == (200, 503)
    host.public("up")

    host.sh("aurora services --expect turn=1")  # as after an hour
    for _ in range(2):
        host.public("down")
        assert host.sh(own_files) == before
    assert "no problems" in host.sh("aurora problems --warnings --for 0")
    with host.closed("tcp dport 14000"):
        host.public(UP)
    host.sh(f"aurora uninstall --purge --yes && test ! -e {STATE}")


def test_the_users_own_haproxy_and_coturn_are_left_alone(lab: Lab) -> None:
    host = lab.installed_host()
    etc = host.folder / "etc"
    (etc / "haproxy").mkdir()
    (etc / "haproxy/haproxy.cfg").write_text("frontend own\n bind :8080\n")
    (etc / "turnserver.conf").write_text("listening-port=3478\n")
    for unit, command in (("haproxy", "haproxy -f /etc/haproxy"), ("coturn", "turnserver")):
        (etc / f"systemd/system/{unit}.service").write_text(f"[Service]\nExecStart={command}\n")
    host.sh("systemctl start haproxy coturn")
    wait_until(lambda: host.sh("ss -Hlnu sport = 3478"), TIMEOUT_S, "coturn listens")
    assert "UDP port 3478 is in use by turnserver" in host.public(UP, 3)

    host.sh("echo listening-port=5000 >/etc/turnserver.conf; systemctl restart coturn")
    state = ("systemctl show -p MainPID haproxy coturn; cat /etc/haproxy/* /etc/turnserver.conf; "
             "nft list table inet own")  # fmt: skip
    before = host.sh(f"nft add table inet own; {state}")
    assert "MainPID=0" not in before
    for words in (UP, "down"):
        host.public(words)
        assert host.sh(state) == before


def test_relayed_traffic_is_capped_and_calls_outlast_the_excess(lab: Lab) -> None:
    host = lab.installed_host()
    host.public(f"{UP} --relay-limit 1")
    with Machine(lab.internet, "sink", "192.0.2.7").entered():
        sink = lab.cleanup.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    sink.bind(("192.0.2.7", 0))
    sink.settimeout(0.02)
    clients = [lab.allocate(host) for _ in range(4)]
    channels = {client: client.bind(sink.getsockname()) for client in clients}

    def relay(data: bytes, count: int) -> list[bytes]:
        for client in clients * count:
            client.send(channels[client], data)
        received = []
        with contextlib.suppress(TimeoutError):
            while True:
                received.append(sink.recv(2000))
        return received

    started = time.monotonic()
    kilobytes = sum(len(relay(bytes(1000), 10)) for _ in range(100))
    allowed = 125 * (time.monotonic() - started + 1)
    print(f"{kilobytes} of 4000 kB arrived, and {allowed:.0f} were allowed")
    assert 100 < kilobytes <= allowed < 4000
    wait_until(lambda: b"later" in relay(b"later", 1), TIMEOUT_S, "the relays still work")


def test_it_works_behind_a_web_server_and_can_require_tokens(lab: Lab) -> None:
    host = lab.installed_host()
    output = host.public(f"up {NAME} --behind-proxy --origin https://example.net", 8)
    (location,) = re.findall("(?s)location / {.*?}", output)
    certificate, key = lab.authority.sign("own", f"DNS:{NAME}")
    (host.folder / "etc/nginx.conf").write_text(f"""user root; daemon off; events {{}}
        http {{ server {{ listen 443 ssl; ssl_certificate {certificate}; ssl_certificate_key {key};
            location /own {{ return 204; }} {location} }} }}""")
    (host.folder / "etc/systemd/system/own.service").write_text(
        "[Service]\nStateDirectory=nginx\nLogsDirectory=nginx\nExecStart=nginx -c /etc/nginx.conf")
    host.sh("systemctl start own")
    wait_until(lambda: lab.status("/own") == 204, TIMEOUT_S, "nginx runs")
    assert host.public("check").count("ok      turn") == 2
    assert lab.register("tab", "browser") == lab.status("/public-health") == 200
    headers = lab.request("/v1/peers", "-i", "-H", "Origin: https://example.net")[1]
    assert "allow-origin: https://example.net" in headers.lower()

    host.public("up --require-token --yes")
    token = host.sh("aurora token new --can public --can read").strip()
    assert (lab.status("/v1/peers"), lab.status(f"/v1/peers?access_token={token}")) == (401, 200)
    host.public("down")
    assert re.search("port 443 is in use by nginx.*--behind-proxy", host.public(UP, 3))
    assert lab.status("/own") == 204


def test_down_keeps_access_if_the_node_cannot_start_without_it(lab: Lab) -> None:
    host = lab.installed_host()
    host.public(UP)
    host.sh("echo http = 0.0.0.0 >>/etc/aurora/node.conf; systemctl restart aurora")
    host.public("down")
    host.sh("aurora status --wait; grep -x 'access = all' /etc/aurora/node.conf")
