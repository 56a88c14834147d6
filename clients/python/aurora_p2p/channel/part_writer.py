# SPDX-License-Identifier: Apache-2.0
"""Sends the parts of one streamed reply, as fast as its caller returns credit."""

from __future__ import annotations

import asyncio
from typing import Callable

from ..base.loop import Changing
from .frames import SMALL_MAX_BYTES, Header, encode_frame
from .message_link import MessageLink
from .parts import FRAME_COST_BYTES
from .payload import Payload

PIECE_MAX_BYTES = 63 * 1024  # with its header, a frame fits in one message of any browser
# Checks are counted instead of reading the clock, because a blocked event loop receives no credit.
CHECK_S, UNREAD_MAX_CHECKS = 1.0, 30


class PartWriter:
    """The rule: a frame is sent only while less than the caller's window is unread."""

    def __init__(
        self, link: MessageLink, request: Header, on_check: Callable[[bool], None]
    ) -> None:
        """on_check() is called each second, with true if nothing was read for too long."""
        self.frame_count = 0
        self._link, self._number = link, request["id"]
        self._window_bytes: int = request["window"]
        self._on_check = on_check
        self._unread_bytes = self._unread_checks = 0
        self._is_writing = False
        self._credit = Changing()
        self._timer = asyncio.get_running_loop().call_later(CHECK_S, self._check)

    async def write(self, part: Payload) -> None:
        fields: Header = {"json": part.is_json, "description": part.description}
        if part.is_large:
            fields["size"] = len(part.view)
        self._is_writing = True
        await self._send(fields, part.view[:SMALL_MAX_BYTES])
        for start in range(SMALL_MAX_BYTES, len(part.view), PIECE_MAX_BYTES):
            await self._send({}, part.view[start:start + PIECE_MAX_BYTES])
        self._is_writing = False

    async def _send(self, fields: Header, data: memoryview) -> None:
        await self._credit.until(lambda: self._unread_bytes < self._window_bytes)
        header = {"type": "part", "id": self._number, "seq": self.frame_count, **fields}
        frame = encode_frame(header, data)
        await self._link.send_part(frame)
        self.frame_count += 1
        self._unread_bytes += len(frame) + FRAME_COST_BYTES

    def add_credit(self, size: int) -> None:
        if size and self._unread_bytes:
            self._unread_bytes, self._unread_checks = max(0, self._unread_bytes - size), 0
            self._credit.changed()

    def _check(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(CHECK_S, self._check)
        is_unread = self._unread_bytes or self._is_writing
        self._unread_checks = self._unread_checks + 1 if is_unread else 0
        self._on_check(self._unread_checks > UNREAD_MAX_CHECKS)

    def close(self) -> None:
        self._timer.cancel()
