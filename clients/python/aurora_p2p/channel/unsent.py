# SPDX-License-Identifier: Apache-2.0
"""What one call has not sent yet, because the other side reads more slowly than we write."""

from __future__ import annotations

import asyncio
import collections
from typing import Any, Callable

from .budget import Budget

BUFFER_MAX_BYTES = 1024 * 1024  # further frames wait here, and not in aiortc
# aiortc has one send queue for all channels, so a room's data delays whatever is sent after it.
LANE_BUFFER_BYTES = 64 * 1024
IDLE_BUFFER_BYTES = 16 * 1024
PAUSE_BYTES = 4 * 1024 * 1024
REPLY_MIN_BYTES = 256  # about the memory that a short reply takes
REPLIES_MAX = 65536  # of small replies, beyond those that the handler's places can cause


class Unsent:
    """The rule: too many unsent replies pause the other side's requests, and far too many end its
    call. A reply is whatever the other side's frames cause. The program's own frames never count,
    and go last, so that two peers which flood each other still confirm what they get."""

    def __init__(self, budget: Budget) -> None:
        self.on_resume: Callable[[], None] = lambda: None
        self.on_writable: Callable[[], None] = lambda: None
        self.place_count: Callable[[], int] = lambda: 0
        self._budget = budget
        self._raw: Any = None
        self._replies: collections.deque[bytes] = collections.deque()
        self._own: collections.deque[bytes] = collections.deque()
        self._replaceable: bytes | None = None
        self._large_sizes: dict[asyncio.Task[None], int] = {}  # of replies, oldest first
        self._reply_bytes = 0

    @property
    def has_channel(self) -> bool:
        return self._raw is not None

    @property
    def is_idle(self) -> bool:
        """True if a frame that is added now would wait for hardly anything."""
        raw = self._raw
        if raw is None or self._replies or self._own:
            return False
        return bool(raw.readyState == "open" and raw.bufferedAmount <= IDLE_BUFFER_BYTES)

    @property
    def is_writable(self) -> bool:
        """True if a frame that is added now would leave soon."""
        raw = self._raw
        return bool(raw.readyState == "open" and raw.bufferedAmount <= LANE_BUFFER_BYTES)

    @property
    def is_paused(self) -> bool:
        """The large reply that is being transferred does not count."""
        return self._reply_bytes - next(iter(self._large_sizes.values()), 0) > PAUSE_BYTES

    def attach(self, raw: Any) -> None:
        """Takes the channel for all our frames."""
        self._raw = raw
        raw.bufferedAmountLowThreshold = LANE_BUFFER_BYTES
        for event in ("open", "bufferedamountlow", "close"):
            raw.on(event, self._channel_changed)

    def _channel_changed(self) -> None:
        self._drain()
        self.on_writable()

    def add_frame(self, frame: bytes, is_reply: bool) -> None:
        (self._replies if is_reply else self._own).append(frame)
        if is_reply:
            self._reply_bytes += max(len(frame), REPLY_MIN_BYTES)
        self._drain()
        if len(self._replies) > (count_max := REPLIES_MAX + self.place_count()):
            self._budget.exceed(f"{count_max} unsent replies")

    def replace_frame(self, frame: bytes) -> None:
        """Adds a reply of which only the latest matters."""
        self._replaceable = frame
        self._drain()

    def add_large_reply(self, sending: asyncio.Task[None], size: int) -> None:
        self._large_sizes[sending] = size
        self._reply_bytes += size
        sending.add_done_callback(self._large_reply_ended)

    def _large_reply_ended(self, sending: asyncio.Task[None]) -> None:
        self._reply_bytes -= self._large_sizes.pop(sending)
        self.on_resume()

    def _drain(self) -> None:
        raw, was_paused = self._raw, self.is_paused
        if raw.readyState in ("closing", "closed"):
            self.clear()
        has_room = raw.readyState == "open" and raw.bufferedAmount <= BUFFER_MAX_BYTES
        if self._replaceable and has_room:
            frame, self._replaceable = self._replaceable, None
            raw.send(frame)
        while (self._replies or self._own) and raw.readyState == "open":
            if raw.bufferedAmount > BUFFER_MAX_BYTES:
                break
            raw.send(self._pop_reply() if self._replies else self._own.popleft())
        if was_paused and not self.is_paused:
            asyncio.get_running_loop().call_soon(self.on_resume)

    def _pop_reply(self) -> bytes:
        self._reply_bytes -= max(len(self._replies[0]), REPLY_MIN_BYTES)
        return self._replies.popleft()

    def clear(self) -> None:
        self._own.clear()
        while self._replies:
            self._pop_reply()
