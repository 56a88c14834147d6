# SPDX-License-Identifier: Apache-2.0
"""What the two ends of a streamed reply share: the cost of a frame, and the joining of parts.

clients/PROTOCOL.md describes the protocol.
"""

from __future__ import annotations

import asyncio
import math
import time
from typing import Any

from ..base.joining import join_parts
from .budget import size_limit
from .transfer_messages import Transfer

WINDOW_BYTES = 4 * 1024 * 1024  # of credit; more than a fast link has in flight
FRAME_COST_BYTES = 1024  # besides a frame's length; about the memory that an unread one takes
JOINED_MAX_PARTS = 1024 * 1024  # because empty parts take memory too
SLOW_STEP_S, SLOW_STEP_PAUSE_S = 0.05, 0.001


class PartError(Exception):
    """Ends a request. The message is for its caller."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


async def yield_to_loop(step_started_at: float) -> None:
    """A generator or a reader that never waits would keep the event loop from sending parts and
    from receiving a cancellation. The latter takes several turns, which a slow step must not
    separate."""
    is_slow = time.monotonic() - step_started_at > SLOW_STEP_S
    await asyncio.sleep(SLOW_STEP_PAUSE_S if is_slow else 0)


class JoinedParts:
    """Collects the parts of a reply, within the limits of a plain one."""

    def __init__(self, max_bytes: float) -> None:
        self._max_bytes = max_bytes
        self._parts: list[Any] = []
        self._description: Any = None
        self._total_bytes = self._json_bytes = 0

    def add(self, part: Transfer, size: int) -> None:
        """`size` is that of the encoded data. Raises PartError."""
        if not isinstance(part.data, bytes):
            size += -len('""') if isinstance(part.data, str) else len(",")
            self._json_bytes += size
        self._total_bytes += size
        for total, is_json in ((self._total_bytes, False), (self._json_bytes, True)):
            if total > (limit := size_limit(self._max_bytes, is_json)):
                raise PartError("too-large", f"the reply's parts exceed {math.floor(limit)} bytes; "
                                "read them with parts(), or raise max_bytes")
        if len(self._parts) == JOINED_MAX_PARTS:
            text = f"the reply has more than {JOINED_MAX_PARTS} parts; read them with parts()"
            raise PartError("too-large", text)
        self._parts.append(part.data)
        if self._description is None:
            self._description = part.description

    def reply(self) -> Transfer:
        return Transfer(join_parts(self._parts) if self._parts else None, self._description)
