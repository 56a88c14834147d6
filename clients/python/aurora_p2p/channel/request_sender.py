# SPDX-License-Identifier: Apache-2.0
"""Sends the requests of one call, and matches the replies with them."""

from __future__ import annotations

import asyncio
import math
import time
from dataclasses import dataclass, field
from typing import Any

from ..base.errors import AuroraLinkError
from ..base.loop import Changing
from .budget import JSON_HINT, size_limit
from .frames import Header, parse_content
from .message_link import MessageLink
from .payload import Payload
from .transfer_messages import OnProgress, Progress, Transfer, report_progress

ERROR_TEXTS = {
    "failed": "the request has failed",
    "no-handler": "the peer has no handler for requests",
    "busy": "the handler's queue is full",
    "drain-timeout": "the peer has stopped before the request finished",
    "too-large": "the request exceeds the handler's limit",
}


@dataclass(eq=False)
class _Pending:
    channel: Any
    max_bytes: float
    is_json: bool  # the request
    changing: Changing = field(default_factory=Changing)
    progressed_at: float = field(default_factory=time.monotonic)
    outcome: Transfer | AuroraLinkError | None = None
    is_answered: bool = False  # the other side has finished, and needs no `cancel`
    reading: asyncio.Task[None] | None = None  # of a large reply

    def settle(self, outcome: Transfer | AuroraLinkError) -> None:
        if self.outcome is None:
            self.outcome = outcome
            self.changing.changed()


class RequestSender:
    """The rule: whatever ends a request, other than the other side's last frame, sends `cancel`."""

    def __init__(self, peer_id: str, link: MessageLink) -> None:
        self._peer_id, self._link = peer_id, link
        self._pending: dict[int, _Pending] = {}
        self._last_number = 0

    @property
    def has_unfinished(self) -> bool:
        return any(one.outcome is None for one in self._pending.values())

    def _error(self, code: str, text: str) -> AuroraLinkError:
        return AuroraLinkError(f"{self._peer_id}: {text}", code)

    async def send(
        self, channel: Any, payload: Payload, timeout: float, max_bytes: float,
        on_progress: OnProgress,
    ) -> Transfer:
        number = self._last_number = self._last_number + 1
        pending = self._pending[number] = _Pending(channel, max_bytes, payload.is_json)

        def report(progress: Progress) -> None:
            pending.progressed_at = time.monotonic()
            report_progress(on_progress, progress)

        sending = self._link.send({"type": "request", "id": number}, payload, report)
        if sending is not None:
            sending.add_done_callback(lambda task: self._transfer_ended(pending, task))
        try:
            reply = await self._wait(pending, timeout)
            if sending is not None and not sending.done():  # the reply has overtaken `done`
                report(Progress(len(payload.view), len(payload.view), payload.description))
            return reply
        finally:
            del self._pending[number]
            if not pending.is_answered:
                self._link.send({"type": "cancel", "id": number})
            for task in (sending, pending.reading):
                if task is not None:
                    task.cancel()

    async def _wait(self, pending: _Pending, timeout: float) -> Transfer:
        loop = asyncio.get_running_loop()
        while pending.outcome is None:
            left_s = pending.progressed_at + timeout - time.monotonic()
            if left_s <= 0:
                raise self._error("timeout", f"no reply to the request within {timeout:g} s")
            timer = loop.call_later(left_s, pending.changing.changed)
            try:
                await pending.changing.next_change()
            finally:
                timer.cancel()
        if isinstance(pending.outcome, AuroraLinkError):
            raise pending.outcome
        return pending.outcome

    def _transfer_ended(self, pending: _Pending, sending: asyncio.Task[None]) -> None:
        """A transfer also fails when the other side ends the call, whose reason arrives later."""
        error = None if sending.cancelled() else sending.exception()
        if isinstance(error, AuroraLinkError) and error.code == "too-large":
            pending.settle(error)

    def _fits(self, pending: _Pending, header: Header, size: int) -> bool:
        limit = size_limit(pending.max_bytes, header["json"])
        if size > limit:
            text = f"the reply has {size} bytes, and max_bytes is {math.floor(limit)}"
            if limit < pending.max_bytes:
                text = (f"the reply has {size} bytes of JSON, and the limit for JSON is "
                        f"{math.floor(limit)}; {JSON_HINT}")
            pending.settle(self._error("too-large", text))
        return size <= limit

    def accepts_reply(self, header: Header, size: int) -> bool:
        pending = self._pending.get(header["id"])
        if pending is None:
            self._link.reply({"type": "cancel", "id": header["id"]})
        elif self._fits(pending, header, size):
            pending.reading = self._link.reading
            return True
        return False

    def note_progress(self, number: int) -> None:
        if number in self._pending:
            self._pending[number].progressed_at = time.monotonic()

    def receive(self, header: Header, data: bytes) -> None:
        """Takes a reply or an error."""
        pending = self._pending.get(header["id"])
        if pending is None:
            return
        pending.is_answered = True
        if header["type"] == "error":
            pending.settle(self._error_of(pending, header))
        elif pending.outcome is None and self._fits(pending, header, len(data)):
            try:
                pending.settle(Transfer(*parse_content(header, data)))
            except ValueError as error:
                pending.settle(self._error("failed", f"the reply is not valid JSON: {error}"))

    def _error_of(self, pending: _Pending, header: Header) -> AuroraLinkError:
        code, message = header["code"], header["message"]
        text = ERROR_TEXTS[code]
        if code == "failed" and message:
            text += f": {message}"
        elif code == "busy":
            text = message or text
        elif code == "too-large":
            text += "" if header["limit"] is None else f" of {header['limit']} bytes"
            text += f" for JSON; {JSON_HINT}" if pending.is_json else ""
        return self._error(code, text)

    def fail(self, channel: Any = None) -> None:
        """Fails the requests of a closed channel, or those of all channels."""
        for pending in self._pending.values():
            if channel in (None, pending.channel):
                pending.settle(pending.channel._transfer_error())
