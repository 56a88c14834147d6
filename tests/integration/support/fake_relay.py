# SPDX-License-Identifier: Apache-2.0
"""A server that answers TURN requests with an error, and can fall silent for one transport."""

from __future__ import annotations

import contextlib
import socket
import socketserver
import ssl
import threading
from typing import Iterator

from harness import free_port


def error_for(request: bytes) -> bytes:
    return b"\x01\x13\0\0" + request[4:20]


class FakeRelay:
    """`silent` has "tcp" or "udp". The next `losses` datagrams are ignored."""

    def __init__(self) -> None:
        self.port, self.losses, self.datagrams = free_port(), 0, 0
        self.silent: set[str] = set()
        self.respond = error_for


@contextlib.contextmanager
def fake_relay(tls: ssl.SSLContext | None = None, host: str = "127.0.0.1") -> Iterator[FakeRelay]:
    relay = FakeRelay()

    class Stream(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
                stream: socket.socket = self.request
                if tls:
                    stream = stack.enter_context(tls.wrap_socket(stream, server_side=True))
                while request := stream.recv(20):
                    if "tcp" not in relay.silent:
                        stream.sendall(relay.respond(request))

    class Datagram(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            request, udp = self.request
            relay.datagrams += 1
            if relay.losses:
                relay.losses -= 1
            elif "udp" not in relay.silent:
                udp.sendto(relay.respond(request), self.client_address)

    address = (host, relay.port)
    streams = socketserver.ThreadingTCPServer(address, Stream)
    streams.daemon_threads = True
    with streams, socketserver.UDPServer(address, Datagram) as datagrams:
        for server in (streams, datagrams):
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield relay
        finally:
            streams.shutdown()
            datagrams.shutdown()
