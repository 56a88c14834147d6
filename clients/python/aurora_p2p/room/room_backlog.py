# SPDX-License-Identifier: Apache-2.0
"""The messages that one member has not confirmed yet, and how they are cut into frames.

clients/PROTOCOL.md describes the protocol.
"""

from __future__ import annotations

import math
from collections import OrderedDict
from dataclasses import dataclass, field

from ..base.loop import Changing
from ..channel.frames import SMALL_MAX_BYTES, Header
from ..channel.message_link import MessageLink
from ..channel.payload import Payload
from ..channel.transfer_messages import OnProgress, Progress, report_progress

# What one lane may have sent without a response. This is what a slow receiver has to hold.
WINDOW_BYTES = 8 * 1024 * 1024
# The protocol allows 4,096. But aiortc sends each message in a packet of its own, and a larger
# burst overflows a socket's buffer, from which aiortc recovers in quadratic time.
WINDOW_MESSAGES = 256
FILE_PIECE_BYTES = 63 * 1024  # with its header, a piece fits in one message of any browser
OVERHEAD_BYTES = 256  # about the memory that an empty message takes


class Outgoing(Changing):
    """One message, for all of its recipients. `to` is None for a broadcast."""

    def __init__(
        self, payload: Payload, to: list[str] | None, is_file: bool = False,
        on_progress: OnProgress = None, kind: str = "message",
    ) -> None:
        super().__init__()
        self.payload, self.to, self.is_file, self.kind = payload, to, is_file, kind
        self.on_progress = on_progress
        self.number = 0  # until it is queued
        self.size = len(payload.view)
        self.cost_bytes = self.size + OVERHEAD_BYTES
        self.is_strict = is_file or to is not None  # it fails unless all recipients confirm it
        self.awaited: set[str] = set()  # what send() is waiting for
        self.outcomes: dict[str, str | None] = {}  # an error's code, or None if confirmed
        self.arrived_bytes: dict[str, int] = {}  # by recipient
        self.backlog_count = 0
        self._reported_bytes = -1

    def stop_awaiting(self, member: str) -> None:
        self.awaited.discard(member)
        if not self.awaited:
            self.changed()

    def note_progress(self, member: str, count: int) -> None:
        """The mean never falls, even if the message starts again on a new channel."""
        self.arrived_bytes[member] = count
        mean = sum(self.arrived_bytes.values()) // len(self.arrived_bytes)
        if mean > self._reported_bytes:
            self._reported_bytes = mean
            report_progress(self.on_progress, Progress(mean, self.size, self.payload.description))


@dataclass(eq=False)
class _Delivery:
    message: Outgoing
    has_begun: bool = False
    sent_bytes: int = 0
    acknowledged_bytes: int = 0


@dataclass(eq=False)
class _Lane:
    """Both dicts are by number, oldest first. A plain dict is slow to find its first entry."""

    pending: OrderedDict[int, _Delivery] = field(default_factory=OrderedDict)
    unsent: OrderedDict[int, _Delivery] = field(default_factory=OrderedDict)  # wholly or partly
    flying_bytes: int = 0

    @property
    def is_window_open(self) -> bool:
        sent_count = len(self.pending) - len(self.unsent)
        return self.flying_bytes < WINDOW_BYTES and sent_count < WINDOW_MESSAGES


class Backlog:
    """The rule: ordered messages and files each leave in order, without waiting for responses
    within the window. A file also waits until all earlier ordered messages are confirmed, so only
    files are overtaken. On a new channel, all unconfirmed messages start again."""

    def __init__(self) -> None:
        self.link: MessageLink | None = None  # None while the member has no channel
        self.ordered_bytes = 0
        self._ordered, self._files = self._lanes = (_Lane(), _Lane())  # the index is `is_file`

    def __len__(self) -> int:
        return len(self._ordered.pending) + len(self._files.pending)

    @property
    def messages(self) -> list[Outgoing]:
        return [one.message for lane in self._lanes for one in lane.pending.values()]

    def find(self, number: int) -> Outgoing | None:
        delivery = self._ordered.pending.get(number) or self._files.pending.get(number)
        return delivery.message if delivery else None

    def add(self, message: Outgoing) -> None:
        lane = self._lanes[message.is_file]
        lane.pending[message.number] = lane.unsent[message.number] = _Delivery(message)
        self.ordered_bytes += 0 if message.is_file else message.cost_bytes

    def acknowledge(self, message: Outgoing, count: int) -> None:
        lane = self._lanes[message.is_file]
        delivery = lane.pending[message.number]
        gain = max(0, min(count, delivery.sent_bytes) - delivery.acknowledged_bytes)
        delivery.acknowledged_bytes += gain
        lane.flying_bytes -= gain

    def remove(self, message: Outgoing) -> None:
        self.acknowledge(message, message.size)
        lane = self._lanes[message.is_file]
        delivery = lane.pending.pop(message.number)
        self.ordered_bytes -= 0 if message.is_file else message.cost_bytes
        if lane.unsent.pop(message.number, None) and delivery.has_begun and self.link is not None:
            self.link.send_in_lane(message.is_file, {"type": "discard", "id": message.number})

    def attach(self, link: MessageLink) -> None:
        self.link, link.on_writable = link, self.transmit
        for lane in self._lanes:
            lane.pending = OrderedDict(
                (number, _Delivery(one.message)) for number, one in lane.pending.items()
            )
            lane.unsent, lane.flying_bytes = lane.pending.copy(), 0

    def transmit(self) -> None:
        """Sends what the window and the send buffers allow. Call this after any change."""
        self._transmit_lane(self._ordered, math.inf)
        self._transmit_lane(self._files, next(iter(self._ordered.pending), math.inf))

    def _transmit_lane(self, lane: _Lane, number_limit: float) -> None:
        while self.link is not None and lane.unsent and lane.is_window_open:
            delivery = next(iter(lane.unsent.values()))
            message = delivery.message
            if message.number > number_limit or not self.link.is_writable(message.is_file):
                return
            header, data = _next_frame(delivery)
            delivery.has_begun = True
            delivery.sent_bytes += len(data)
            lane.flying_bytes += len(data)
            if delivery.sent_bytes == message.size:
                del lane.unsent[message.number]
            self.link.send_in_lane(message.is_file, header, data)


def _next_frame(delivery: _Delivery) -> tuple[Header, memoryview]:
    message, start = delivery.message, delivery.sent_bytes
    view = message.payload.view
    if delivery.has_begun:
        end = start + (FILE_PIECE_BYTES if message.is_file else SMALL_MAX_BYTES)
        return {"type": "piece", "id": message.number}, view[start:end]
    header: Header = {"type": message.kind, "id": message.number}
    if message.kind == "message":
        header.update(json=message.payload.is_json, description=message.payload.description)
    if message.payload.is_large:
        header["size"] = message.size
    return header, view[:SMALL_MAX_BYTES]
