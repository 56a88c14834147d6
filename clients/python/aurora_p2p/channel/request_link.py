# SPDX-License-Identifier: Apache-2.0
"""Routes the frames of one call: replies to the sender, and requests to the shared handler.

clients/PROTOCOL.md describes the protocol.
"""

from __future__ import annotations

import asyncio
from typing import Callable

from .frames import Header
from .load import CallLoad
from .message_link import MessageLink
from .request_handler import RequestHandler
from .request_queue import Caller, Incoming
from .request_sender import RequestSender

FEATURE = "requests"
# A large request loses its place unless this much arrives within STALLED_MAX_CHECKS. Checks are
# counted instead of reading the clock, because a blocked event loop cannot receive anything.
PROGRESS_MIN_BYTES = 16 * 1024
CHECK_S, STALLED_MAX_CHECKS = 5.0, 6
STALLED = "the request's data made no progress for 30 s"


class RequestLink:
    def __init__(
        self, peer_id: str, link: MessageLink, handler: RequestHandler,
        is_verified: Callable[[], bool],
    ) -> None:
        self.is_supported = False  # by the other peer's client
        self.is_closed = False
        self.sender = RequestSender(peer_id, link)
        self._link, self._handler, self._is_verified = link, handler, is_verified
        self._caller = Caller(link, peer_id)
        self.load = CallLoad(self._caller, handler, lambda: self.sender.has_unfinished)
        link.unsent.on_resume = handler.start_waiting
        link.unsent.place_count = lambda: handler.queue.place_count
        self._arriving: Incoming | None = None  # the large request whose data we are reading
        self._arrived_bytes = 0
        self._accept_progress: int | None = None
        self._progress_check: asyncio.TimerHandle | None = None
        self._is_handling = True

    def listen(self) -> None:
        """Call this when the program has the call's first channel."""
        self._link.listen(self._receive, self._accepts_offer, self._note_progress)

    def _receive(self, header: Header, data: bytes, is_large: bool) -> None:
        kind = header["type"]
        if not is_large and self._is_handling and self.load.receive(header):
            return
        if kind == "request":
            incoming = self._take_arriving() if is_large else self._admit(header, len(data), False)
            if incoming is not None:
                self._handler.enqueue(incoming, data)
        elif kind == "more":
            if (incoming := self._caller.unfinished.get(header["id"])) and incoming.writer:
                incoming.writer.add_credit(header["bytes"])
        elif kind in ("reply", "error", "part", "end"):
            self.sender.receive(header, data)
        elif kind == "cancel":
            if incoming := self._caller.unfinished.get(header["id"]):
                self._handler.cancel(incoming)

    async def _accepts_offer(self, header: Header, size: int) -> bool:
        self._drop_arriving(self._arriving)  # a new offer replaces an unfinished transfer
        kind = header["type"]
        if kind == "reply":
            return self.sender.accepts_reply(header, size)
        if kind != "request":
            return False
        incoming = self._arriving = self._admit(header, size, True)
        if incoming is not None:
            incoming.task = self._link.reading
            assert incoming.task is not None
            incoming.task.add_done_callback(lambda _: self._drop_arriving(incoming))
            self._arrived_bytes = 0
            self._check_progress(incoming, 0, 0)
        return incoming is not None

    def _check_progress(self, incoming: Incoming, earlier_bytes: int, check_count: int) -> None:
        earlier, self._accept_progress = self._accept_progress, self._link.queued_accept_progress
        is_accept_advancing = earlier != self._accept_progress and earlier is not None
        arrived_bytes = self._arrived_bytes + self._link.unfinished_part_bytes
        if is_accept_advancing or arrived_bytes >= earlier_bytes + PROGRESS_MIN_BYTES:
            earlier_bytes, check_count = arrived_bytes, 0
        if check_count == STALLED_MAX_CHECKS:
            self._handler.evict(incoming, STALLED)
        else:
            self._progress_check = asyncio.get_running_loop().call_later(
                CHECK_S, self._check_progress, incoming, earlier_bytes, check_count + 1
            )

    def _take_arriving(self) -> Incoming | None:
        if self._progress_check is not None:
            self._progress_check.cancel()
        incoming, self._arriving = self._arriving, None
        return incoming

    def _drop_arriving(self, incoming: Incoming | None) -> None:
        if incoming is not None and incoming is self._arriving:
            self._take_arriving()
            self._handler.cancel(incoming)

    def _note_progress(self, header: Header, size: int) -> None:
        if header["type"] == "reply":
            self.sender.note_progress(header["id"])
        else:
            self._arrived_bytes = size

    def _admit(self, header: Header, size: int, is_large: bool) -> Incoming | None:
        if header["id"] in self._caller.unfinished or not self._is_handling:
            return None
        incoming = Incoming(self._caller, header, size, self._is_verified())
        return incoming if self._handler.admit(incoming, is_large) else None

    def stop_handling(self) -> None:
        """Cancels the other peer's requests, and ignores further ones."""
        self._is_handling = False
        self._handler.callers.pop(self._caller, None)
        for incoming in list(self._caller.unfinished.values()):
            self._handler.cancel(incoming)

    def close(self) -> None:
        """Call this when the call ends, once its channels have their `close_reason`."""
        self.is_closed = True
        self.stop_handling()
        self.sender.fail()
        self.load.fail()
