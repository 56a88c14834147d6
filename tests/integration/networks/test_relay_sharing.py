# SPDX-License-Identifier: Apache-2.0
"""How the firewall rules of `aurora public` share the relay's limit.

Sockets of coturn's user stand in for coturn. A flow that must lose nothing sends less than its
bucket holds, so no result depends on the machine's speed.
"""

from __future__ import annotations

import contextlib
import json
import os
import pwd
import socket
import time
from pathlib import Path
from typing import Iterator, Sequence

import pytest

import site_config
from harness import run, wait_until
from internet import Internet, Machine
from network_lab import TURN_PORT
from rtc_peers import TIMEOUT_S
from site_templates import render
from wide_network import LIBC

pytestmark = [pytest.mark.extended("needs root and nftables"),
              pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")]

LIMIT_MBIT = 8
LIMIT_BYTES_PER_S = LIMIT_MBIT * 125_000
PACKET_BYTES, HEADER_BYTES = 1200, 28
RELAY_PORT = 50000  # in a namespace of the test's own
SO_RCVBUFFORCE = 33
RTP, DTLS_1_2, DTLS_1_3 = b"\x80", b"\x17", b"\x2f"
CHANNEL_DATA = b"\x40\0\0\0"
DATA_INDICATION = b"\0\x17" + bytes(18) + b"\0\x13\0\0"
# Less than the buckets hold: 5 % of a second at the limit for an address, and 30 % for calls.
SMALL_PACKETS, CALL_PACKETS = 40, 200


class Flow:
    def __init__(self, sender: socket.socket, recipient: socket.socket, start: bytes,
                 packet_bytes: int) -> None:  # fmt: skip
        self.sender, self.recipient, self.packet_bytes = sender, recipient, packet_bytes
        self.data = start.ljust(packet_bytes - HEADER_BYTES, b"\0")
        self.sent = self.arrived = 0

    def send(self, count: int = 1) -> None:
        for _ in range(count):
            self.sender.sendto(self.data, self.recipient.getsockname())
        self.sent += count

    def lost(self) -> int:
        with contextlib.suppress(BlockingIOError):
            while self.recipient.recv(1):
                self.arrived += 1
        return self.sent - self.arrived


class Relay:
    """A host with the rules, on one link with all its visitors."""

    def __init__(self, folder: Path, cleanup: contextlib.ExitStack) -> None:
        internet = Internet(folder, cleanup, {})
        self.cleanup = cleanup
        self.host, self.visitors = Machine(internet, "host"), Machine(internet, "visitors")
        self.visitors.add_bridge(*(f"10.0.0.{number}/24" for number in range(10, 20)))
        link = self.host.plug_into(self.visitors, "10.0.0.1/24")
        self.host.ip(*(f"neighbour add 10.0.0.{number} lladdr 02:00:00:00:00:01 dev {link}"
                       for number in range(10, 20)))  # fmt: skip
        self.senders = {port: self._socket(self.host, "10.0.0.1", port, is_coturns=True)
                        for port in (TURN_PORT, RELAY_PORT)}  # fmt: skip
        probe = self.flow()
        wait_until(lambda: probe.send() or probe.lost() < probe.sent, TIMEOUT_S, "the link is up")
        self.load()

    def _socket(self, machine: Machine, address: str, port: int = 0,
                is_coturns: bool = False) -> socket.socket:  # fmt: skip
        with machine.entered():
            LIBC.setfsuid(pwd.getpwnam(site_config.TURN_USER).pw_uid if is_coturns else 0)
            try:
                udp = self.cleanup.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            finally:
                LIBC.setfsuid(0)
        udp.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 26)
        udp.bind((address, port))
        return udp

    def load(self, limit_mbit: int = LIMIT_MBIT) -> None:
        site_config.write_relay_files(self.host.folder, limit_mbit=limit_mbit)
        self.host.run("nft", "-f", self.host.folder / "relay.nft")

    def flow(self, start: bytes = RTP, port: int = RELAY_PORT, visitor: int = 10,
             packet_bytes: int = PACKET_BYTES) -> Flow:  # fmt: skip
        recipient = self._socket(self.visitors, f"10.0.0.{visitor}")
        recipient.setblocking(False)
        return Flow(self.senders[port], recipient, start, packet_bytes)

    def local_flow(self, start: bytes, port: int) -> Flow:
        recipient = self._socket(self.host, "10.0.0.1", port)
        recipient.setblocking(False)
        return Flow(self.senders[RELAY_PORT], recipient, start, PACKET_BYTES)

    def arriving_flow(self, start: bytes, port: int, is_for_coturn: bool = True) -> Flow:
        recipient = self._socket(self.host, "10.0.0.1", port, is_for_coturn)
        recipient.setblocking(False)
        return Flow(self._socket(self.visitors, "10.0.0.10"), recipient, start, PACKET_BYTES)

    def counters(self) -> dict[str, int]:
        """Returns each counter's bytes."""
        items = json.loads(self.host.run("nft", "-j", "list", "counters"))["nftables"][1:]
        return {item["counter"]["name"]: item["counter"]["bytes"] for item in items}


@pytest.fixture(name="relay")
def relay_fixture(tmp_path: Path) -> Iterator[Relay]:
    with contextlib.ExitStack() as cleanup:
        yield Relay(tmp_path, cleanup)


def send_in_turns(rounds: int, heavy: Sequence[Flow], light: Sequence[Flow] = ()) -> None:
    for _ in range(rounds):
        for flow in heavy:
            flow.send(10)
        for flow in light:
            flow.send()


def arrived_bytes(flows: Sequence[Flow]) -> int:
    return sum((flow.sent - flow.lost()) * flow.packet_bytes for flow in flows)


def allowed_bytes(started: float, share: float = 1) -> float:
    """A bucket starts with a second's worth."""
    return share * LIMIT_BYTES_PER_S * (time.monotonic() - started + 1)


def test_small_flow_loses_nothing_beside_many_calls(relay: Relay) -> None:
    calls, small = [relay.flow() for _ in range(14)], relay.flow(visitor=11)
    send_in_turns(10, calls)
    send_in_turns(SMALL_PACKETS, [], [*calls, small])
    assert small.lost() == 0 < sum(call.lost() for call in calls)


def test_all_kinds_of_flows_together_stay_within_the_limit(relay: Relay) -> None:
    heavy = [relay.flow(start) for start in (RTP, DTLS_1_2) * 3]
    small = [relay.flow(visitor=10 + number % 10) for number in range(40)]
    started = time.monotonic()
    send_in_turns(30, heavy, small)
    assert 0.99 * LIMIT_BYTES_PER_S < arrived_bytes(heavy + small) <= allowed_bytes(started)


@pytest.mark.parametrize("port, header, content", [
    (RELAY_PORT, b"", DTLS_1_2), (RELAY_PORT, b"", DTLS_1_3), (TURN_PORT, CHANNEL_DATA, DTLS_1_2),
    (TURN_PORT, DATA_INDICATION, DTLS_1_2)], ids=["peer", "DTLS 1.3", "channel", "indication"])
def test_call_loses_nothing_beside_files(relay: Relay, port: int, header: bytes,
                                         content: bytes) -> None:  # fmt: skip
    """Each file is slower than a call may be, so only its content gives it away."""
    files = [relay.flow(header + content, port) for _ in range(6)]
    call = relay.flow(header + RTP, port)
    send_in_turns(6, files)
    send_in_turns(CALL_PACKETS, [], [*files, call])
    assert call.lost() == 0 < sum(file.lost() for file in files)


def test_call_loses_nothing_beside_faster_flows_of_unknown_content(relay: Relay) -> None:
    floods, call = [relay.flow() for _ in range(2)], relay.flow()
    for flood in floods:
        wait_until(lambda: flood.send(400) or flood.lost(), TIMEOUT_S, "the flow is limited")
        flood.send(400)
    relay.load()  # fills the buckets, from which the floods took while they seemed to be calls
    before = arrived_bytes(floods)
    send_in_turns(CALL_PACKETS, floods, [call])
    assert call.lost() == 0 and arrived_bytes(floods) > before


def test_calls_leave_a_tenth_to_small_flows(relay: Relay) -> None:
    calls = [relay.flow(visitor=10 + number) for number in range(6)]
    started = time.monotonic()
    send_in_turns(30, calls)
    assert arrived_bytes(calls) <= allowed_bytes(started, 0.9)


def test_audio_loses_nothing_beside_a_file_in_its_own_flow(relay: Relay) -> None:
    file, audio = relay.flow(DTLS_1_2), relay.flow(packet_bytes=300)
    audio.recipient = file.recipient
    send_in_turns(300, [file], [audio])
    sizes = []
    with contextlib.suppress(BlockingIOError):
        while True:
            sizes.append(len(file.recipient.recv(2000)))
    assert sizes.count(len(audio.data)) == audio.sent and len(sizes) < file.sent


def test_one_address_cannot_take_all_that_is_reserved_for_small_flows(relay: Relay) -> None:
    greedy, other = [relay.flow() for _ in range(100)], relay.flow(visitor=11)
    send_in_turns(10, [], greedy)
    send_in_turns(SMALL_PACKETS, [], [*greedy, other])
    assert other.lost() == 0 < relay.counters()["small_dropped"]


@pytest.mark.parametrize("is_local", [False, True], ids=["to a peer", "between two relays"])
def test_file_loses_single_packets_before_the_bucket_is_empty(relay: Relay, is_local: bool) -> None:
    file, call = relay.flow(DTLS_1_2), relay.flow()
    if is_local:
        file, call = relay.local_flow(DTLS_1_2, 50001), relay.local_flow(RTP, 50002)
    started = time.monotonic()

    def file_loses() -> int:
        relay.load()
        call.send(200)  # causes the overload, because the file alone stays within the burst
        file.send(90)
        return file.lost()

    wait_until(file_loses, TIMEOUT_S, "the file loses a packet")
    assert call.lost() == 0 and file.lost() <= 1 + 2 * (time.monotonic() - started)


def test_arriving_file_loses_single_packets_only_at_a_relays_port(relay: Relay) -> None:
    file, call = relay.arriving_flow(DTLS_1_2, 50001), relay.arriving_flow(RTP, 50002)
    foreign = relay.arriving_flow(DTLS_1_2, 50003, is_for_coturn=False)
    started = time.monotonic()

    def file_loses() -> int:
        for flow in (call, foreign, file):
            flow.recipient.sendto(b"acknowledgement", flow.sender.getsockname())
            flow.send(200)
        return file.lost()

    wait_until(file_loses, TIMEOUT_S, "the file loses a packet")
    assert call.lost() == foreign.lost() == relay.counters()["small_dropped"] == 0
    assert file.lost() <= 1 + 2 * (time.monotonic() - started)


def test_file_cannot_reach_the_hosts_own_services(relay: Relay) -> None:
    flows = [relay.local_flow(start, 5000 + start[0]) for start in (DTLS_1_2, RTP)]
    send_in_turns(50, flows)
    assert arrived_bytes(flows) == 0


@pytest.mark.parametrize("limit_mbit", [1, LIMIT_MBIT])
def test_counters_match_what_arrived_and_blame_no_lone_file(relay: Relay, limit_mbit: int) -> None:
    relay.load(limit_mbit)
    file, acknowledgements = relay.flow(DTLS_1_2), relay.flow(DTLS_1_2, packet_bytes=100)
    send_in_turns(200, [file], [acknowledgements])
    counters = relay.counters()
    assert counters["relayed"] == arrived_bytes([file, acknowledgements])
    assert counters["dropped"] == file.lost() * PACKET_BYTES > 0 == counters["small_dropped"]
    assert arrived_bytes([acknowledgements]) < counters["small_relayed"] < counters["relayed"]
    relay.load(limit_mbit)
    assert relay.counters() == counters


def test_traffic_does_not_change_the_listing_that_the_service_compares(relay: Relay) -> None:
    before = relay.host.run("nft", "-st", "list", "table", "inet", "aurora_public")
    send_in_turns(100, [relay.flow(DTLS_1_2), relay.flow()], [relay.flow()])
    after = relay.host.run("nft", "-st", "list", "table", "inet", "aurora_public")
    assert {line.split()[0] for line in {*after.splitlines()} ^ {*before.splitlines()}} <= {"size"}


def test_raised_limit_applies_to_an_address_that_is_already_metered(relay: Relay) -> None:
    relay.load(1)
    send_in_turns(20, [], [relay.flow() for _ in range(20)])
    file = relay.flow(DTLS_1_2)
    file.send(100)
    relay.load(100)
    listing = relay.host.run("nft", "list", "table", "inet", "aurora_public")
    assert file.lost() and "over 6250 bytes" not in listing and "over 60/second" not in listing


def test_templates_filled_by_hand_keep_one_bucket_and_the_limit_for_an_allocation(
        relay: Relay) -> None:  # fmt: skip
    relay.host.nft(render("relay.nft", HOST_IPS="203.0.113.1", TURN_USER=site_config.TURN_USER,
                          RELAY_BYTES_PER_S=LIMIT_BYTES_PER_S))  # fmt: skip
    file, started = relay.flow(DTLS_1_2), time.monotonic()
    file.send(3000)
    assert 0.99 * LIMIT_BYTES_PER_S < arrived_bytes([file]) <= allowed_bytes(started)
    values = dict.fromkeys(("NAME", "PRIVATE_IP", "PUBLIC_IP", "TURN_SECRET"), "")
    assert "\nmax-bps=250000\n" in render("turnserver.conf", **values)
    assert "max-bps" not in (relay.host.folder / "turnserver.conf").read_text()


def test_a_ruleset_that_was_saved_during_traffic_loads_again(relay: Relay) -> None:
    """Operators keep their firewall with `nft list ruleset`, which includes the sets' elements."""
    relay.flow(DTLS_1_2).send(2000)
    for visitor in range(11, 20):
        relay.flow(visitor=visitor).send(200)
    with relay.host.entered():
        saved = run("nft", "list", "ruleset")
        assert "bytes/second" in saved.partition("elements")[2].partition("chain")[0]
        run("nft", "-f", "-", input=f"flush ruleset\n{saved}")
