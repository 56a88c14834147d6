# SPDX-License-Identifier: Apache-2.0
"""A site that the previous release has set up is upgraded, and then meets the events of a year."""

from __future__ import annotations

import json
import re
import shutil
import socket
import ssl
from typing import Iterator

import pytest

import debian_packages
from harness import wait_until
from hosts import UNIT_DIRECTORY
from installations import release_installer
from public_lab import INSTALLER, NAME, REQUIREMENTS, STATE, UP, Lab, PublicHost, public_lab
from rtc_peers import TIMEOUT_S

pytestmark = [pytest.mark.extended("needs root", minutes=6), *REQUIREMENTS]

# Leaves out the elements of sets and their number, which depend on the traffic.
RULES = "nft -st list table inet aurora_public 2>&1 | grep -vw size || true"


@pytest.fixture(name="lab", scope="module")
def lab_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    with public_lab(tmp_path_factory.mktemp("upkeep")) as lab:
        yield lab


@pytest.fixture(name="host", scope="module")
def upgraded_host(lab: Lab) -> PublicHost:
    """Debian's coturn has taken the node's STUN port, and the operator has configured HAProxy.
    The site lacks the permission `signalling`."""
    host = PublicHost(lab, 1)
    shutil.copy(UNIT_DIRECTORY / "nftables.service", host.folder / "units")
    (host.folder / "etc/nftables.conf").write_text("flush ruleset\n")
    host.do(release_installer(lab.folder / "release"))
    debian_packages.start_without(host)
    host.public(f"{UP} --can read --can register --can send --can rooms")
    client = lab.allocate(host)
    host.sh("systemctl unmask coturn haproxy")  # as on a site that release 1.10.0 has set up
    debian_packages.update(host, "2.6.1")
    assert debian_packages.states(host, "coturn") == ["enabled", "inactive"]
    host.sh("echo '# mine' >>/etc/haproxy/haproxy.cfg; systemctl stop aurora; "
            "systemctl start --no-block coturn")  # fmt: skip
    wait_until(lambda: host.sh("ss -Hlntu sport = 3478"), TIMEOUT_S, "Debian's coturn listens")

    host.do(INSTALLER)
    host.sh("systemctl is-active aurora-public.timer && systemctl stop aurora-public.timer")
    assert client.bind(("192.0.2.7", 9)), "the upgrade has kept the allocation"
    client.close()
    return host


def main_pid(host: PublicHost, unit: str) -> str:
    return host.sh(f"systemctl show --value -p MainPID {unit}")


def wait_for_monitor(lab: Lab, status: int) -> None:
    _, seconds = wait_until(lambda: lab.status("/public-health") == status, 60, f"it is {status}")
    print(f"/public-health is {status} after {seconds:.0f} s")


def test_only_the_unconfigured_service_is_masked(lab: Lab, host: PublicHost) -> None:
    assert debian_packages.states(host, "coturn") == ["masked", "inactive"]
    assert debian_packages.states(host, "haproxy")[0] == "enabled"
    assert lab.status("/health") == 200


def test_relay_keeps_running_with_its_rules(host: PublicHost) -> None:
    rules, pid = host.sh(RULES), main_pid(host, "aurora-turn")
    assert "limit rate over" in rules
    actions = [f"systemctl {verb} nftables" for verb in
               ("enable --now", "reload", "restart", "stop", "start", "disable --now")]  # fmt: skip
    for action in (*actions, "nft flush ruleset", "nft flush chain inet aurora_public coturn"):
        host.sh(action)
        wait_until(lambda: host.sh(RULES) == rules, 15, f"the rules are back after {action}")
        assert main_pid(host, "aurora-turn") == pid, action


def test_relay_stops_if_its_rules_cannot_be_loaded(host: PublicHost) -> None:
    host.sh("systemctl restart aurora-turn && cd /etc/aurora/public && mv relay.nft away && "
            "nft flush ruleset")  # fmt: skip
    wait_until(lambda: not host.sh("ss -Hlnu sport = 3479"), TIMEOUT_S, "coturn has stopped")
    host.sh("cd /etc/aurora/public && mv away relay.nft && systemctl start aurora-turn")


def open_websocket(lab: Lab, host: PublicHost) -> ssl.SSLSocket:
    with lab.visitor.entered():
        plain = socket.create_connection((host.address, 443), TIMEOUT_S)
    tls = ssl.create_default_context(cafile=lab.roots).wrap_socket(plain, server_hostname=NAME)
    tls.sendall(f"GET /v1/connect HTTP/1.1\r\nHost: {NAME}\r\nConnection: upgrade\r\n"
                "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                f"Sec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode())  # fmt: skip
    assert b" 101 " in tls.recv(4096)
    return lab.cleanup.enter_context(tls)


def runs_installed_program(host: PublicHost, name: str) -> bool:
    """The link of a process whose program has been replaced ends with " (deleted)"."""
    unit = {"haproxy": "aurora-edge", "coturn": "aurora-turn"}[name]
    programs = host.sh(f"for pid in $(cat /sys/fs/cgroup/system.slice/{unit}.service/cgroup.procs)"
                       "; do readlink /proc/$pid/exe || true; done")  # fmt: skip
    return debian_packages.PROGRAMS[name] in programs.splitlines()


def test_updates_take_effect_without_ending_calls(lab: Lab, host: PublicHost) -> None:
    websocket, client = open_websocket(lab, host), lab.allocate(host)
    debian_packages.update(host, "2.6.2")
    assert debian_packages.states(host, "coturn") == ["masked", "inactive"]
    assert not runs_installed_program(host, "haproxy")
    assert host.hourly_run() == 0
    assert runs_installed_program(host, "haproxy")
    websocket.sendall(b"\x89\x84\0\0\0\0ping")
    while b"\x8a\x04ping" not in (data := websocket.recv(4096)):
        assert data, "the WebSocket was closed"
    assert client.bind(("192.0.2.7", 9)) and not runs_installed_program(host, "coturn")

    client.close()  # only the allocations of that run's own check remain
    assert host.hourly_run() == 0
    assert runs_installed_program(host, "coturn")


def test_busy_relay_restarts_a_day_after_its_update(lab: Lab, host: PublicHost) -> None:
    client = lab.allocate(host)
    host.do("touch", debian_packages.PROGRAMS["coturn"])
    pid = main_pid(host, "aurora-turn")
    assert host.hourly_run(hours_ahead=24) == 0
    assert main_pid(host, "aurora-turn") != pid
    client.close()


def test_monitor_follows_the_node_and_the_relay(lab: Lab, host: PublicHost) -> None:
    assert host.hourly_run() == 0
    wait_for_monitor(lab, 200)
    host.sh("systemctl stop aurora")
    wait_for_monitor(lab, 503)
    host.sh("systemctl start aurora")
    wait_for_monitor(lab, 200)

    host.sh("systemctl stop aurora-turn")
    wait_for_monitor(lab, 503)
    host.sh("systemctl start aurora-public.timer")
    wait_until(lambda: "failed" in host.sh("systemctl is-failed aurora-public || true"), TIMEOUT_S,
               "the timer's check has failed")  # its result must not outlast the fault
    host.sh("systemctl start aurora-turn")
    wait_for_monitor(lab, 200)
    host.sh("systemctl stop aurora-public.timer")


def test_signalling_is_granted_only_by_the_command_that_up_prints(lab: Lab,
                                                                  host: PublicHost) -> None:
    (command,) = re.findall("sudo aurora public up --can .*", host.public("up"))
    assert lab.status("/peerjs/id") == 403
    assert "--can signalling" not in host.sh(f"{command}; systemctl stop aurora-public.timer")
    assert lab.status("/peerjs/id") == lab.status("/v1/peers") == 200


def test_site_follows_its_address_only_to_this_host(lab: Lab, host: PublicHost) -> None:
    old, config = host.address, host.sh("cat /etc/aurora/node.conf")
    lab.change_record(NAME, "192.0.2.1")  # another machine
    assert host.hourly_run() == 8
    assert host.sh("cat /etc/aurora/node.conf") == config

    host.move_to("203.0.113.77")
    lab.change_record(NAME, host.address)
    assert host.hourly_run() == 0
    assert lab.status("/public-health") == 200
    urls = [url for server in json.loads(lab.request("/v1/ice")[1])["ice_servers"]
            for url in server["urls"] if url.startswith("stun:")]  # fmt: skip
    assert urls == [f"stun:{host.address}:3478"]
    assert lab.allocate(host).address[0] == host.address
    assert old not in host.sh(f"cat /etc/aurora/node.conf /etc/aurora/public/*; {RULES}")
    assert not host.sh(f"find {STATE} /etc/aurora -name '*.new' -o -name '*.public'")
