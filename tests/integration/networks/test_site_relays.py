# SPDX-License-Identifier: Apache-2.0
"""What a public site's relays can reach, how many an address gets, and how failures are noticed."""

from __future__ import annotations

import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

import site_config
from harness import ended, wait_until
from internet import Machine
from network_lab import ALLOCATIONS_MAX, TURN_PORT, Server, Site, stop
from network_lab import site_fixture, sites  # noqa: F401 (fixtures)
from rtc_peers import TIMEOUT_S
from turn_client import TCP, TurnClient, credentials_of

pytestmark = pytest.mark.extended("needs root, HAProxy and coturn")

# The namespaces are the test's own, so these ports are free. The second is in the relays' range.
SERVICE_PORT, HIGH_PORT = 5000, 65000
NEIGHBOURS = ["10.0.0.99", "100.64.7.7", "169.254.7.7", "172.31.7.7", "192.168.7.7", "fd00::99"]


def allocate(site: Site, server: Server) -> TurnClient:
    return TurnClient(site.outsider, server, credentials_of(site.outsider, server))


def udp_socket(machine: Machine, port: int = 0) -> socket.socket:
    """Listens on all of the machine's addresses, in both families."""
    with machine.entered():
        udp = machine.internet.cleanup.enter_context(
            socket.socket(socket.AF_INET6, socket.SOCK_DGRAM))  # fmt: skip
    udp.settimeout(TIMEOUT_S)
    udp.bind(("::", port))
    return udp


def assert_data_passes(sender: TurnClient, recipient: TurnClient) -> None:
    channel = sender.bind(recipient.address)
    assert channel and recipient.bind(sender.address)
    sender.send(channel, b"hello")
    assert recipient.receive() == b"hello"


def test_relay_reaches_other_relays_and_nothing_private(site: Site) -> None:
    own, *others = site.servers
    neighbour = Machine(site.internet, "neighbour")
    neighbour.ip(f"route add default dev {neighbour.plug_into(site.lan, *NEIGHBOURS)}")
    own.ip(*(f"route add {address} dev {own.interface}" for address in NEIGHBOURS))
    loopback = ["127.0.0.1", "127.0.7.7", "0.0.0.0", "::1"]
    targets = [(udp_socket(own, SERVICE_PORT), [own.private, own.public, "fd00::1", *loopback]),
               (udp_socket(own, HIGH_PORT), loopback),
               (udp_socket(neighbour, HIGH_PORT), NEIGHBOURS),
               *((udp_socket(host, SERVICE_PORT), [host.private, host.public]) for host in others)]
    relay, local_program = allocate(site, own), udp_socket(own)

    def as_ipv6(address: str) -> str:
        return address if ":" in address else f"::ffff:{address}"

    for listener, addresses in targets:
        for address in sorted({*addresses, *map(as_ipv6, addresses)}):
            if channel := relay.bind((address, listener.getsockname()[1])):
                relay.send(channel, f"relayed to {address}".encode())
    # The relay must survive that, because an honest peer's candidates may name such addresses.
    # This also waits until coturn has handled the data above.
    for server in site.servers:
        assert_data_passes(relay, allocate(site, server))
    for listener, addresses in targets:
        for address in addresses:
            local_program.sendto(b"reachable", (as_ipv6(address), listener.getsockname()[1]))
            assert listener.recv(100) == b"reachable"


def test_relay_offers_neither_tcp_nor_ipv6(site: Site) -> None:
    """The firewall rules cover only UDP, and the denied addresses only IPv4."""
    server = site.servers[0]
    credentials = credentials_of(site.outsider, server)
    assert TurnClient(site.outsider, server, credentials, TCP).error == 442
    with site.outsider.entered():
        done = ended("turnutils_uclient", "-x", "-y", "-n", 1, "-p", TURN_PORT,
                     "-u", credentials["username"], "-w", credentials["credential"], server.public)
    assert "error 440" in done.stdout + done.stderr


def test_loading_the_firewall_again_changes_no_rule(site: Site) -> None:
    server = site.servers[0]
    before = server.run("nft", "-s", "list", "ruleset")
    server.run("nft", "-f", server.files.firewall)
    assert "table ip provider" in before and server.run("nft", "-s", "list", "ruleset") == before


@pytest.mark.release_check("makes hundreds of allocations")
def test_quota_admits_the_promised_calls_of_each_address(site: Site) -> None:
    server, school = site.servers[0], site.device("school", "home NAT")
    credentials = credentials_of(school, server)
    with ThreadPoolExecutor(16) as pool:
        errors = pool.map(lambda _: TurnClient(school, server, credentials).error,
                          range(site_config.promised_calls() * ALLOCATIONS_MAX))  # fmt: skip
        assert set(errors) == {None}
    assert TurnClient(school, server, credentials_of(school, site.servers[1])).error == 486
    assert allocate(site, server).address


def wait_for_problems(site: Site, names: set[str], ignored: tuple[str, ...] = ()) -> None:
    def failing_services() -> set[str]:
        report = json.loads(site.servers[1].aurora("problems", "--json", "--for", "0"))
        return {problem["name"] for problem in report["problems"]
                if problem["kind"] == "service" and problem["name"] not in ignored}  # fmt: skip

    wait_until(lambda: failing_services() == names, TIMEOUT_S, f"the problems are {names}")


@pytest.mark.release_check("waits for health checks")
def test_stopped_relay_is_reported_and_withdrawn(site: Site) -> None:
    server = site.servers[0]
    wait_for_problems(site, set())
    others = {url for url in site.relay_urls(server) if server.name not in url}
    stop(server.coturn)
    try:
        wait_for_problems(site, {"turn", "turn-tls"})
        wait_until(lambda: site.relay_urls(server) == others, TIMEOUT_S, "the relay is withdrawn")
    finally:
        server.start_coturn()


@pytest.mark.release_check("waits for health checks")
def test_expired_certificate_is_reported(site: Site) -> None:
    server = site.servers[0]
    relays = ("turn", "turn-tls")  # their check may notice HAProxy's restarts
    wait_for_problems(site, set(), relays)
    for days, problems in ((-1, {"site"}), (30, set())):
        stop(server.haproxy)
        server.start_haproxy(certificate_days=days)
        wait_for_problems(site, problems, relays)
