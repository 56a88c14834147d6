# SPDX-License-Identifier: Apache-2.0
"""Sends the requests of one call, and matches the replies with them."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import math
import time
from dataclasses import dataclass, field
from typing import Any, AsyncGenerator, Callable, Iterator

from ..base.errors import AuroraLinkError
from ..base.loop import Changing
from .budget import JSON_HINT, size_limit
from .frames import Header, parse_content
from .message_link import MessageLink
from .part_reader import PartReader
from .parts import WINDOW_BYTES, JoinedParts, PartError, yield_to_loop
from .payload import Payload
from .transfer_messages import OnProgress, Progress, Transfer, report_progress

ERROR_TEXTS = {
    "failed": "the request has failed",
    "no-handler": "the peer has no handler for requests",
    "busy": "the handler's queue is full",
    "drain-timeout": "the peer has stopped before the request finished",
    "too-large": "the request exceeds the handler's limit",
    "timeout": "the handler has ended the request",
}


@dataclass(eq=False)
class _Pending:
    number: int
    channel: Any
    max_bytes: float
    is_json: bool  # the request
    parts: PartReader
    changing: Changing = field(default_factory=Changing)
    progressed_at: float = field(default_factory=time.monotonic)
    reply: Transfer | None = None  # a plain one
    error: AuroraLinkError | None = None  # raised after the parts that precede it
    sending: asyncio.Task[None] | None = None  # a large request
    sent: Callable[[], None] = lambda: None  # reports its full size
    reading: asyncio.Task[None] | None = None  # of a large reply


class RequestSender:
    """The rule: whatever ends a request, other than the other side's last frame, sends `cancel`."""

    def __init__(self, peer_id: str, link: MessageLink) -> None:
        self._peer_id, self._link = peer_id, link
        self._pending: dict[int, _Pending] = {}
        self._last_number = 0

    @property
    def has_unfinished(self) -> bool:
        return bool(self._pending)

    def _error(self, code: str, text: str) -> AuroraLinkError:
        return AuroraLinkError(f"{self._peer_id}: {text}", code)

    async def send(
        self, channel: Any, payload: Payload, timeout: float, max_bytes: float,
        on_progress: OnProgress,
    ) -> Transfer:
        """Returns a plain reply, or the joined parts of a streamed one."""
        with self._request(channel, payload, max_bytes, on_progress) as pending:
            joined = JoinedParts(max_bytes)
            while part := await self._next_part(pending, timeout):
                joined.add(*part)
            return pending.reply or joined.reply()

    async def parts(
        self, channel: Any, payload: Payload, timeout: float, max_bytes: float,
        on_progress: OnProgress,
    ) -> AsyncGenerator[Transfer, None]:
        with self._request(channel, payload, max_bytes, on_progress) as pending:
            while part := await self._next_part(pending, timeout):
                started_at = time.monotonic()
                yield part[0]
                await yield_to_loop(started_at)
        if pending.reply is not None:
            yield pending.reply

    @contextlib.contextmanager
    def _request(
        self, channel: Any, payload: Payload, max_bytes: float, on_progress: OnProgress
    ) -> Iterator[_Pending]:
        number = self._last_number = self._last_number + 1
        parts = PartReader(
            functools.partial(self._send_credit, number), functools.partial(_check_size, max_bytes)
        )
        pending = _Pending(number, channel, max_bytes, payload.is_json, parts)
        self._pending[number] = pending

        def report(progress: Progress) -> None:
            pending.progressed_at = time.monotonic()
            report_progress(on_progress, progress)

        header = {"type": "request", "id": number, "window": WINDOW_BYTES}
        pending.sending = self._link.send(header, payload, report)
        if pending.sending is not None:
            pending.sending.add_done_callback(lambda task: self._transfer_ended(pending, task))
            size = len(payload.view)
            pending.sent = functools.partial(report, Progress(size, size, payload.description))
        try:
            yield pending
        except PartError as error:
            raise self._error(error.code, str(error)) from None
        finally:
            self._end(pending)
            parts.close()

    def _send_credit(self, number: int, size: int) -> None:
        if number in self._pending:
            self._link.send({"type": "more", "id": number, "bytes": size})

    async def _next_part(self, pending: _Pending, timeout: float) -> tuple[Transfer, int] | None:
        """Returns a part and its size, or None at the end of the reply."""
        pending.progressed_at = time.monotonic()
        while (part := pending.parts.take()) is None:
            if pending.number in self._pending and not pending.parts.is_all_read:
                await self._wait(pending, timeout)
            elif pending.error is not None:
                raise pending.error
            elif pending.parts.is_inside_part or not pending.parts.is_all_read:
                raise PartError("failed", "the reply has ended before all its data had arrived")
            else:
                return None
        return _parse(*part), len(part[1])

    async def _wait(self, pending: _Pending, timeout: float) -> None:
        left_s = pending.progressed_at + timeout - time.monotonic()
        if left_s <= 0:
            what = "further part of the reply" if pending.parts.arrived_count else ""
            raise PartError("timeout", f"no {what or 'reply to the request'} within {timeout:g} s")
        timer = asyncio.get_running_loop().call_later(left_s, pending.changing.changed)
        try:
            await pending.changing.next_change()
        finally:
            timer.cancel()

    def _end(self, pending: _Pending, error: AuroraLinkError | None = None) -> None:
        """Stops receiving for a request. What has arrived stays readable."""
        if self._pending.pop(pending.number, None) is None:
            return
        pending.error = pending.error or error
        if pending.parts.end_count is None:
            self._link.send({"type": "cancel", "id": pending.number})
        for task in (pending.sending, pending.reading):
            if task is not None:
                task.cancel()
        pending.changing.changed()

    def _transfer_ended(self, pending: _Pending, sending: asyncio.Task[None]) -> None:
        """A transfer also fails when the other side ends the call, whose reason arrives later."""
        error = None if sending.cancelled() else sending.exception()
        if isinstance(error, AuroraLinkError) and error.code == "too-large":
            self._end(pending, error)

    def accepts_reply(self, header: Header, size: int) -> bool:
        pending = self._pending.get(header["id"])
        if pending is None:
            self._link.reply({"type": "cancel", "id": header["id"]})
            return False
        try:
            _check_size(pending.max_bytes, header, size)
        except PartError as error:
            self._end(pending, self._error(error.code, str(error)))
            return False
        pending.reading = self._link.reading
        return True

    def note_progress(self, number: int) -> None:
        if number in self._pending:
            self._pending[number].progressed_at = time.monotonic()

    def receive(self, header: Header, data: bytes) -> None:
        """Takes a reply, a part, an end or an error."""
        pending = self._pending.get(header["id"])
        if pending is None:
            return
        if header["type"] != "error" and pending.sending and not pending.sending.done():
            pending.sending.cancel()  # the reply has overtaken the transfer's `done`
            pending.sending = None
            pending.sent()
        try:
            self._take_frame(pending, header, data)
        except PartError as error:
            self._end(pending, self._error(error.code, str(error)))
        if pending.parts.has_all_arrived:
            self._end(pending)
        pending.changing.changed()

    def _take_frame(self, pending: _Pending, header: Header, data: bytes) -> None:
        if header["type"] == "part":
            if pending.parts.add(header, data):
                pending.progressed_at = time.monotonic()
        elif pending.parts.end_count is not None:
            return
        elif header["type"] != "reply":
            pending.parts.end_count = header["seq"]
            if header["type"] == "error":
                pending.error = self._error_of(pending, header)
        elif pending.parts.arrived_count:
            raise PartError("failed", "the peer has sent both parts and a whole reply")
        else:
            pending.parts.end_count = 0
            _check_size(pending.max_bytes, header, len(data))
            pending.reply = _parse(header, data)

    def _error_of(self, pending: _Pending, header: Header) -> AuroraLinkError:
        code, message = header["code"], header["message"]
        text = ERROR_TEXTS[code]
        if code == "failed" and message:
            text += f": {message}"
        elif code in ("busy", "timeout"):
            text = message or text
        elif code == "too-large":
            text += "" if header["limit"] is None else f" of {header['limit']} bytes"
            text += f" for JSON; {JSON_HINT}" if pending.is_json else ""
        return self._error(code, text)

    def fail(self, channel: Any = None) -> None:
        """Fails the requests of a closed channel, or those of all channels."""
        for pending in list(self._pending.values()):
            if channel in (None, pending.channel):
                self._end(pending, pending.channel._transfer_error())


def _check_size(max_bytes: float, header: Header, size: int) -> None:
    limit = size_limit(max_bytes, header["json"])
    if size > limit:
        what = "a part of the reply" if header["type"] == "part" else "the reply"
        text = f"{what} has {size} bytes, and max_bytes is {math.floor(limit)}"
        if limit < max_bytes:
            text = (f"{what} has {size} bytes of JSON, and the limit for JSON is "
                    f"{math.floor(limit)}; {JSON_HINT}")
        raise PartError("too-large", text)


def _parse(header: Header, data: bytes) -> Transfer:
    try:
        return Transfer(*parse_content(header, data))
    except ValueError as error:
        raise PartError("failed", f"the reply is not valid JSON: {error}") from None
