# SPDX-License-Identifier: Apache-2.0
"""A TURN client (RFC 8656) that lets a test choose each destination, and see each error code."""

from __future__ import annotations

import hashlib
import itertools
import socket
import ssl
import struct
from typing import Any

from aioice import stun

from internet import Device
from network_lab import TURN_PORT, Server
from rtc_peers import TIMEOUT_S

UDP, TCP = 17 << 24, 6 << 24  # values of REQUESTED-TRANSPORT


def credentials_of(device: Device, server: Server) -> dict[str, Any]:
    return dict(server.site.get("/v1/ice", server, device)["ice_servers"][-1])


class TurnClient:
    """Requests an allocation over TCP, or with `tls` on port 443. Has either its `address`, or an
    `error` code."""

    def __init__(self, device: Device, server: Server, credentials: dict[str, Any],
                 transport: int = UDP, tls: ssl.SSLContext | None = None) -> None:  # fmt: skip
        port = 443 if tls else TURN_PORT
        with device.entered():
            self.socket = socket.create_connection((server.public, port), TIMEOUT_S)
        if tls:
            self.socket = tls.wrap_socket(self.socket)
        device.internet.cleanup.callback(self.socket.close)
        self.input = device.internet.cleanup.enter_context(self.socket.makefile("rb"))
        self.channels = itertools.count(0x4000)
        self.login: dict[str, Any] = {}
        wanted = {"REQUESTED-TRANSPORT": transport}
        challenge = self._request(stun.Method.ALLOCATE, wanted)
        user, realm = credentials["username"], challenge["REALM"]
        self.login = {"USERNAME": user, "REALM": realm, "NONCE": challenge["NONCE"]}
        self.key = hashlib.md5(f"{user}:{realm}:{credentials['credential']}".encode()).digest()
        response = self._request(stun.Method.ALLOCATE, wanted)
        self.address: Any = response.get("XOR-RELAYED-ADDRESS")
        self.error = response.get("ERROR-CODE", [None])[0]

    def _request(self, method: stun.Method, attributes: dict[str, Any]) -> dict[str, Any]:
        message = stun.Message(method, stun.Class.REQUEST)
        message.attributes.update({**attributes, **self.login})
        if self.login:
            message.add_message_integrity(self.key)
        self.socket.sendall(bytes(message))
        header = self.input.read(20)
        body = self.input.read(int.from_bytes(header[2:4], "big"))
        return dict(stun.parse_message(header + body).attributes)

    def bind(self, peer: tuple[str, int]) -> int | None:
        """Returns the number of a channel to the peer, or None if the server refuses."""
        number = next(self.channels)
        attributes = {"CHANNEL-NUMBER": number, "XOR-PEER-ADDRESS": peer}
        response = self._request(stun.Method.CHANNEL_BIND, attributes)
        return None if "ERROR-CODE" in response else number

    def close(self) -> None:
        """Ends the allocation."""
        self.input.close()
        self.socket.close()

    def send(self, channel: int, data: bytes) -> None:
        self.socket.sendall(struct.pack(">HH", channel, len(data)) + data + bytes(-len(data) % 4))

    def receive(self) -> bytes:
        _, length = struct.unpack(">HH", self.input.read(4))
        return self.input.read(length + -length % 4)[:length]
