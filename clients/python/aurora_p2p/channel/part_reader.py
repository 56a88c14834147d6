# SPDX-License-Identifier: Apache-2.0
"""Buffers the frames of one streamed reply, and returns credit as the program reads them."""

from __future__ import annotations

import asyncio
import time
from typing import Callable

from .frames import FRAME_MAX_BYTES, Header
from .parts import FRAME_COST_BYTES, WINDOW_BYTES, PartError

HELD_MAX_BYTES = WINDOW_BYTES + FRAME_MAX_BYTES + FRAME_COST_BYTES
# Credit returns in steps, but soon enough that a slow reader is not taken for a paused one.
CREDIT_STEP_BYTES, CREDIT_DELAY_S = 256 * 1024, 1.0


class PartReader:
    """The rule: frames are read in the order of their `seq`, whichever channel has carried them."""

    def __init__(
        self, send_credit: Callable[[int], None], check_size: Callable[[Header, int], None]
    ) -> None:
        """check_size() raises PartError for a part that is too large."""
        self.end_count: int | None = None  # of frames, once the other side has announced it
        self._send_credit, self._check_size = send_credit, check_size
        self._frames: dict[int, tuple[Header, bytes]] = {}
        self._read_count = self._held_bytes = self._credit_bytes = 0
        self._credit_due_at = 0.0
        self._credit_timer: asyncio.TimerHandle | None = None
        self._first: Header | None = None  # of the part that is being put together
        self._pieces = bytearray()

    @property
    def arrived_count(self) -> int:
        return self._read_count + len(self._frames)

    @property
    def has_all_arrived(self) -> bool:
        return self.end_count is not None and self.arrived_count >= self.end_count

    @property
    def is_all_read(self) -> bool:
        return self.end_count is not None and self._read_count >= self.end_count

    @property
    def is_inside_part(self) -> bool:
        return self._first is not None

    def add(self, header: Header, data: bytes) -> bool:
        """Returns false for a frame that is ignored. Raises PartError."""
        if header["seq"] < self._read_count or header["seq"] in self._frames:
            return False
        if self._held_bytes >= HELD_MAX_BYTES:
            raise PartError("failed", "the peer has sent more parts than its credit allows")
        self._frames[header["seq"]] = header, data
        self._held_bytes += header["frame_bytes"] + FRAME_COST_BYTES
        return True

    def take(self) -> tuple[Header, bytes] | None:
        """Returns the next part, if all of it has arrived. Raises PartError."""
        while self._read_count in self._frames and not self.is_all_read:
            header, data = self._frames.pop(self._read_count)
            self._read_count += 1
            self._add_credit(header["frame_bytes"] + FRAME_COST_BYTES)
            if self._first is None:
                size = header.setdefault("size", len(data))
                self._check_size(header, size)
                if size == len(data):
                    return header, data
                self._first = header
            self._pieces += data
            if len(self._pieces) > self._first["size"]:
                raise PartError("failed", "a part of the reply exceeds its announced size")
            if len(self._pieces) == self._first["size"]:
                part = self._first, bytes(self._pieces)
                self._first, self._pieces = None, bytearray()
                return part
        return None

    def _add_credit(self, size: int) -> None:
        self._held_bytes -= size
        self._credit_bytes += size
        if self._credit_timer is None:
            self._credit_due_at = time.monotonic() + CREDIT_DELAY_S
            self._credit_timer = asyncio.get_running_loop().call_later(
                CREDIT_DELAY_S, self._return_credit
            )
        if self._credit_bytes >= CREDIT_STEP_BYTES or time.monotonic() >= self._credit_due_at:
            self._return_credit()

    def _return_credit(self) -> None:
        self._stop_timer()
        size, self._credit_bytes = self._credit_bytes, 0
        if self.end_count is None:
            self._send_credit(size)

    def _stop_timer(self) -> None:
        if self._credit_timer is not None:
            self._credit_timer.cancel()
            self._credit_timer = None

    def close(self) -> None:
        """Frees the buffers, which an exception's traceback would keep."""
        self._stop_timer()
        self._frames.clear()
        self._pieces.clear()
