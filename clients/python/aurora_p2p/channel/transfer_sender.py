# SPDX-License-Identifier: Apache-2.0
"""Sends the transfers of one channel."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import Any, Callable

from ..base.encoding import json_text
from ..base.errors import AuroraArgumentError, AuroraLinkError
from ..base.loop import Changing
from .frames import parse_control
from .transfer_messages import (
    OnProgress, Progress, Turns, cancelled_error, close_when_flushed, report_progress, send_message,
    too_large_error,
)

PART_BYTES = 64 * 1024  # the largest message that all browsers accept
BUFFER_MAX_BYTES = 1024 * 1024
STEP_BYTES = 256 * 1024  # sending resumes, and progress is reported, when this much has left
DESCRIPTION_MAX_BYTES = 16 * 1024  # an offer must fit in one message


def copy_description(description: Any) -> Any:
    """Returns a copy, since the program may change its object while the transfer is queued."""
    text = json_text("description", description)
    if (size := len(text.encode())) > DESCRIPTION_MAX_BYTES:
        raise AuroraArgumentError(
            f"description: must be at most {DESCRIPTION_MAX_BYTES} bytes of JSON, not {size}"
        )
    return json.loads(text)


@dataclass(eq=False)
class _Outgoing:
    size: int
    on_sent: Callable[[], None]
    id: int | None = None  # None until it is offered
    sent_bytes: int = 0
    is_accepted: bool = False
    is_done: bool = False
    error: AuroraLinkError | None = None

    @property
    def is_sent(self) -> bool:
        return self.is_accepted and self.sent_bytes == self.size

    @property
    def is_over(self) -> bool:
        return self.is_done or self.error is not None


class Sender(Changing):
    """The rule: transfers run one at a time, and one succeeds only with the receiver's `done`. The
    receiver may close the parent channel right after that message, and the close may overtake it.
    So a transfer that has sent everything outlives the parent, until the transfer channel closes.
    """

    def __init__(
        self, peer_id: str, open_channel: Callable[[], Any],
        closed_error: Callable[[], AuroraLinkError],
    ) -> None:
        super().__init__()
        self._peer_id, self._open_channel, self._closed_error = peer_id, open_channel, closed_error
        self._raw: Any = None
        self._turns = Turns()
        self._current: _Outgoing | None = None
        self._last_id = 0
        self._is_closed = False
        self.reason_channel: Any = None  # the transfer channel, once send_reason() has used it

    async def send(
        self, view: memoryview, description: Any, on_progress: OnProgress,
        on_sent: Callable[[], None] = lambda: None, **more: Any,
    ) -> None:
        """`more` has further fields for the offer."""
        async with self._turns.take():
            if self._is_closed or self.reason_channel is not None:
                raise self._closed_error()
            transfer = self._current = _Outgoing(len(view), on_sent)
            try:
                await self._offer(transfer, {"description": description, **more})
                await self._send_parts(transfer, view, lambda count: report_progress(
                    on_progress, Progress(count, transfer.size, description)
                ))
            finally:
                if transfer.id is not None and not transfer.is_over:
                    send_message(self._raw, "cancel", transfer.id)
                self._current = None
                self._close_if_finished()

    async def send_reason(self, reason: str) -> None:
        """Reports why the parent channel is about to close, which SCTP cannot express. Stops the
        transfers, since the parent waits until this channel has sent everything."""
        self._open()
        raw = self.reason_channel = self._raw
        if self._current is not None and not self._current.is_sent:
            self._fail()
        await self.until(lambda: bool(raw.readyState != "connecting"))
        send_message(raw, "close", 0, reason=reason)

    def _open(self) -> None:
        if self._raw is None:
            self._raw = self._open_channel()
            self._raw.on("open", self._opened)
            self._raw.on("message", self._receive)
            self._raw.on("bufferedamountlow", self.changed)
            self._raw.on("close", self._lost)

    async def _offer(self, transfer: _Outgoing, fields: dict[str, Any]) -> None:
        self._open()
        await self.until(lambda: transfer.is_over or self._raw.readyState == "open")
        if not transfer.is_over:
            transfer.id = self._last_id = self._last_id + 1
            send_message(self._raw, "offer", transfer.id, size=transfer.size, **fields)
            await self.until(lambda: transfer.is_over or transfer.is_accepted)

    async def _send_parts(
        self, transfer: _Outgoing, view: memoryview, report: Callable[[int], None]
    ) -> None:
        """Reports the full size only after `done`."""
        raw, reported = self._raw, -1
        while not transfer.is_over:
            while (not transfer.is_sent and raw.readyState == "open"
                   and raw.bufferedAmount < BUFFER_MAX_BYTES):
                part = bytes(view[transfer.sent_bytes:transfer.sent_bytes + PART_BYTES])
                transfer.sent_bytes += len(part)
                if transfer.is_sent:
                    transfer.on_sent()
                raw.send(part)
            raw.bufferedAmountLowThreshold = max(0, raw.bufferedAmount - STEP_BYTES)
            count = max(0, transfer.sent_bytes - raw.bufferedAmount)
            if reported < count < transfer.size:
                report(reported := count)
            await self.next_change()
        if transfer.error is not None:
            raise transfer.error
        report(transfer.size)

    def _receive(self, data: str | bytes) -> None:
        reply, transfer = parse_control(data), self._current
        if reply is None or transfer is None or reply["id"] != transfer.id or transfer.is_over:
            return
        kind = reply["type"]
        if kind == "accept":
            transfer.is_accepted = True
        elif kind == "cancel":
            transfer.error = cancelled_error(self._peer_id)
        elif kind == "too-large":
            transfer.error = too_large_error(self._peer_id, transfer.size, reply["limit"])
        elif kind == "done" and transfer.is_sent:
            transfer.is_done = True
        elif kind == "done":
            send_message(self._raw, "cancel", reply["id"])
            text = f"{self._peer_id}: the peer has confirmed bytes that were not sent"
            transfer.error = AuroraLinkError(text, "nonsense")
        self.changed()

    def _opened(self) -> None:
        self._close_if_finished()
        self.changed()

    def _lost(self) -> None:
        self._raw = None
        self._fail()

    def _fail(self) -> None:
        if self._current is not None and not self._current.is_over:
            self._current.error = self._closed_error()
            self.changed()

    def _close_if_finished(self) -> None:
        """The receiver closes the transfer channel too, but not one that arrives after the parent
        has closed. aiortc cannot close a channel that is still opening."""
        if self._is_closed and self._current is None and self._raw is not None:
            if self._raw.readyState == "open":
                close_when_flushed(self._raw)

    def close(self) -> None:
        """Call this when the parent channel has closed."""
        self._is_closed = True
        self._turns.release_all()
        if self._current is not None and not self._current.is_sent:
            self._fail()
        self._close_if_finished()
