# SPDX-License-Identifier: Apache-2.0
"""Steady synthetic streams between two allocations on one coturn, over UDP."""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import random
import socket
import struct
import time
from typing import Any, Sequence

from aioice import stun

from internet import Machine
from network_lab import TURN_PORT
from turn_client import UDP

CHANNEL = 0x4000
HEADER_BYTES = 32  # of IP, UDP and ChannelData
RTP, DTLS = b"\x80", b"\x17"  # the first byte of video, and of a data channel's packet
SO_RCVBUFFORCE = 33
REQUEST_TRIES, DRAIN_S = 120, 0.5


class Allocation:
    def __init__(self, machine: Machine, source: str, server: str, login: dict[str, Any]) -> None:
        with machine.entered():
            self.socket = socket.socket(type=socket.SOCK_DGRAM)
        machine.internet.cleanup.callback(self.socket.close)
        self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
        self.socket.bind((source, 0))
        self.socket.connect((server, TURN_PORT))
        self.socket.settimeout(1)
        self.login: dict[str, Any] = {}
        challenge = self.request(stun.Method.ALLOCATE, {"REQUESTED-TRANSPORT": UDP})
        user, realm = login["username"], challenge["REALM"]
        self.login = {"USERNAME": user, "REALM": realm, "NONCE": challenge["NONCE"]}
        self.key = hashlib.md5(f"{user}:{realm}:{login['credential']}".encode()).digest()
        response = self.request(stun.Method.ALLOCATE, {"REQUESTED-TRANSPORT": UDP})
        self.address = response["XOR-RELAYED-ADDRESS"]

    def request(self, method: stun.Method, attributes: dict[str, Any]) -> dict[str, Any]:
        message = stun.Message(method, stun.Class.REQUEST)
        message.attributes.update({**attributes, **self.login})
        if self.login:
            message.add_message_integrity(self.key)
        for _ in range(REQUEST_TRIES):
            self.socket.send(bytes(message))
            with contextlib.suppress(TimeoutError):
                while True:
                    response = stun.parse_message(self.socket.recv(2000))
                    if response.transaction_id == message.transaction_id:
                        return dict(response.attributes)
        raise TimeoutError(f"coturn did not respond to {method.name}")


class Stream:
    """Both ends are on `machine`, at the address `source`. Sizes include the IP header."""

    def __init__(self, machine: Machine, source: str, server: str, login: dict[str, Any],
                 kbit_per_s: float, content: bytes = RTP, packet_bytes: int = 1232) -> None:
        ends = [Allocation(machine, source, server, login) for _ in range(2)]
        for end, other in itertools.permutations(ends):
            end.request(stun.Method.CHANNEL_BIND,
                        {"CHANNEL-NUMBER": CHANNEL, "XOR-PEER-ADDRESS": other.address})  # fmt: skip
        self.sender, self.recipient = (end.socket for end in ends)
        self.recipient.setblocking(False)
        length = packet_bytes - HEADER_BYTES
        self.message = struct.pack(">HH", CHANNEL, length) + content.ljust(length, b"\0")
        self.packet_bytes, self.packets_per_s = packet_bytes, kbit_per_s * 125 / packet_bytes
        self.sent = self.arrived = 0

    def advance(self, elapsed_s: float) -> None:
        while self.sent < elapsed_s * self.packets_per_s:
            self.sender.send(self.message)
            self.sent += 1
        with contextlib.suppress(BlockingIOError):
            while self.recipient.recv(1):
                self.arrived += 1

    def loss(self) -> float:
        return 1 - self.arrived / self.sent


def play(streams: Sequence[Stream], seconds: float) -> float:
    """Sends all streams at once, and counts their packets anew. Returns the seconds that it took
    until the last packet was counted."""
    for stream in streams:
        stream.advance(0)
        stream.sent = stream.arrived = 0
    started = time.monotonic()
    while (elapsed_s := time.monotonic() - started) < seconds + DRAIN_S:
        for stream in random.sample(streams, len(streams)):  # a bucket would favour the first
            stream.advance(min(elapsed_s, seconds))
        time.sleep(0.002)
    return time.monotonic() - started


def arrived_bytes(streams: Sequence[Stream]) -> int:
    return sum(stream.arrived * stream.packet_bytes for stream in streams)
