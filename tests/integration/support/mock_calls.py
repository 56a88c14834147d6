# SPDX-License-Identifier: Apache-2.0
"""Calls to a Python handler whose other side is the test, on mock channels. They need no network
and no aiortc. The frames follow clients/PROTOCOL.md, and not the client's own encoder."""

import asyncio
import collections
import json
import types

import python_stage  # noqa: F401 (sets the import path)
from aurora_p2p.channel.budget import Budget
from aurora_p2p.channel.message_link import MessageLink
from aurora_p2p.channel.request_link import RequestLink


def ignore_real_time(monkeypatch):
    """Makes requests and streams independent of the machine's speed."""
    for name in ("request_handler.SLOW_S", "parts.SLOW_STEP_S", "part_writer.CHECK_S",
                 "part_reader.CREDIT_DELAY_S"):  # fmt: skip
        monkeypatch.setattr(f"aurora_p2p.channel.{name}", 1e6)


class MockChannel:
    """Stands in for aiortc's channel. While `is_read` is false, its send buffer grows."""

    def __init__(self, label):
        self.id, self.label, self.readyState, self.bufferedAmount = 1, label, "open", 0
        self.transport = types.SimpleNamespace(state="connected", _inbound_streams={})
        self.is_read = True
        self.sent, self._listeners = [], collections.defaultdict(list)

    def on(self, event, listener):
        self._listeners[event].append(listener)

    def emit(self, event, *arguments):
        for listener in self._listeners[event]:
            listener(*arguments)

    def send(self, data):
        self.sent.append(json.loads(data) if isinstance(data, str) else data)
        self.bufferedAmount += 0 if self.is_read else len(data)

    def resume_reading(self):
        self.is_read, self.bufferedAmount = True, 0
        self.emit("bufferedamountlow")

    def close(self):
        if self.readyState == "open":
            self.readyState = "closed"
            self.emit("close")


async def settle(turn_count=6):
    for _ in range(turn_count):
        await asyncio.sleep(0)


class MockCall:
    """`small` and `large` are the caller's channels, and `replies` and `parts` carry the handler's
    large data. `reason` is why the handler's side has ended the call."""

    def __init__(self, handler, name="caller"):
        self.reason, self._last_number = None, 0
        self.small, self.large, self.replies = map(MockChannel, ("small", "large", "large"))
        self.parts = MockChannel("parts")
        self.link = MessageLink(name, self._create_channel, Budget(name, self.end))
        self.link.is_supported = True
        self.requests = RequestLink(name, self.link, handler, lambda: False)
        self.requests.listen()
        self.link.accept(self.small)
        self.link.accept(self.large)

    def _create_channel(self, label, **_):
        return self.parts if label == "parts" else self.replies

    def join(self, messages):
        """Makes this the call of a member of the room with these RoomMessages."""
        messages.attach(types.SimpleNamespace(
            peer_id="member", metadata={}, identity=None, missed=False, _link=self.link,
            _requests=self.requests,
        ))  # fmt: skip

    def end(self, reason=None):
        self.reason = reason
        self.link.close()
        self.requests.close()

    def pass_seconds(self, count):
        """Runs the checks that the streams to this caller make each second."""
        for incoming in list(self.requests._caller.unfinished.values()) * count:
            if incoming.writer is not None and not incoming.writer._timer.cancelled():
                incoming.writer._timer.cancel()
                incoming.writer._check()

    def send(self, header, data=b""):
        self.small.emit("message", json.dumps(header).encode() + b"\n" + data)

    def _request_header(self, **fields):
        self._last_number += 1
        return {"type": "request", "id": self._last_number, **fields}

    def request(self, *data, **fields):
        for one in data:
            self.send(self._request_header(**fields), one)

    async def offer(self, size, **fields):
        """Announces a large request."""
        header = self._request_header(**fields)
        offer = {"type": "offer", "id": header["id"], "size": size, "header": header}
        self.large.emit("message", json.dumps(offer))
        await settle()

    @property
    def headers(self):
        return [json.loads(frame.partition(b"\n")[0]) for frame in self.small.sent]

    @property
    def outcomes(self):
        """By the number of each request, "reply" or the code of its error."""
        return {one["id"]: one.get("code", one["type"]) for one in self.headers}
