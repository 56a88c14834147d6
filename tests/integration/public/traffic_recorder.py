# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy that records the HTTP requests and WebSocket messages of one page."""

from __future__ import annotations

import contextlib
import json
import socket
import socketserver
import threading
import time
from typing import Any, Iterator, NamedTuple

TEXT, CLOSE = 1, 8


class Message(NamedTuple):
    """A close frame has the type `close`, and the field `code`."""

    time: float
    is_from_page: bool
    size: int
    fields: dict[str, Any]


class Tap:
    """Reads from one socket, and passes everything on to another."""

    def __init__(self, source: socket.socket, target: socket.socket) -> None:
        self.source, self.target = source, target
        self.unread = b""
        self.arrived_at = 0.0

    def fill(self) -> None:
        data = self.source.recv(65536)
        if not data:
            raise EOFError
        self.arrived_at = time.monotonic()
        self.unread += data
        with contextlib.suppress(OSError):  # the rest must still be recorded
            self.target.sendall(data)

    def read(self, size: int) -> bytes:
        while len(self.unread) < size:
            self.fill()
        data, self.unread = self.unread[:size], self.unread[size:]
        return data

    def read_head(self) -> str:
        while b"\r\n\r\n" not in self.unread:
            self.fill()
        return self.read(self.unread.index(b"\r\n\r\n") + 4).decode("latin-1")

    def read_frame(self) -> tuple[int, bytes]:
        first, second = self.read(2)
        size = second & 127
        if size >= 126:
            size = int.from_bytes(self.read(2 if size == 126 else 8), "big")
        mask = self.read(4) if second & 128 else bytes(4)
        return first & 15, bytes(byte ^ mask[i % 4] for i, byte in enumerate(self.read(size)))


class Recorder(socketserver.ThreadingTCPServer):
    """`requests` has the head of each request. Requests with a body are not supported."""

    daemon_threads = True

    def __init__(self, target: tuple[str, int]) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.target = target
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.requests: list[str] = []
        self.messages: list[Message] = []

    def finish_request(self, request: Any, client_address: Any) -> None:
        with socket.create_connection(self.target) as server:
            for each in (request, server):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=self.relay, args=(server, request, False))
            responses.daemon = True
            responses.start()
            self.relay(request, server, True)
            responses.join()

    def relay(self, source: socket.socket, target: socket.socket, is_from_page: bool) -> None:
        tap = Tap(source, target)
        with contextlib.suppress(EOFError, OSError):
            while True:
                head = tap.read_head()
                if is_from_page:
                    self.requests.append(head)
                if "upgrade: websocket" in head.lower():
                    self.record_frames(tap, is_from_page)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)

    def record_frames(self, tap: Tap, is_from_page: bool) -> None:
        while True:
            opcode, data = tap.read_frame()
            if opcode in (TEXT, CLOSE):
                fields = (json.loads(data) if opcode == TEXT
                          else {"type": "close", "code": int.from_bytes(data[:2], "big")})
                self.messages.append(Message(tap.arrived_at, is_from_page, len(data), fields))

    def sent(self, kind: str) -> list[Message]:
        """Returns the page's messages of this type."""
        return [each for each in self.messages if each.is_from_page and each.fields["type"] == kind]


@contextlib.contextmanager
def recording(target: tuple[str, int]) -> Iterator[Recorder]:
    with Recorder(target) as recorder:
        threading.Thread(target=recorder.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield recorder
        finally:
            recorder.shutdown()
