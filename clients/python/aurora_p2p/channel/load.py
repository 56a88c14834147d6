# SPDX-License-Identifier: Apache-2.0
"""How the two sides of one call learn whether the other one takes further requests.

clients/PROTOCOL.md, "Load and draining", describes the frames.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Any, Callable

from .frames import NUMBER_MAX, Header
from .request_handler import RequestHandler
from .request_queue import Caller

FEATURE = "load"
DRAIN_ID = NUMBER_MAX  # the number of a `drain` frame, which no request reaches
TOO_OLD = "its library is too old; a worker of a pool needs Aurora 2.0.0 or later"


@dataclass(frozen=True)
class Load:
    refusal: str | None  # why the handler takes no new request of this call
    concurrency: int
    held: int  # the requests of all callers that run, wait or upload
    own: int  # those of this call
    ahead: int  # those that would start before a new one of this call
    duration_s: float | None  # of a usual request, or None if that is unknown
    failures: int  # how many of the latest runs have failed in a row


class CallLoad:
    def __init__(
        self, caller: Caller, handler: RequestHandler, has_own_requests: Callable[[], bool]
    ) -> None:
        self.is_supported = False  # by the other peer's client
        self.is_peer_draining = False  # it may close at any time, so no request may be sent
        self._caller, self._handler, self._has_own_requests = caller, handler, has_own_requests
        self._questions: dict[int, tuple[Any, asyncio.Future[Load | None]]] = {}
        self._last_number = 0

    async def ask(self, channel: Any) -> Load:
        """Has no timeout. Raises AuroraLinkError if the channel closes."""
        number = self._last_number = self._last_number + 1
        answer: asyncio.Future[Load | None] = asyncio.get_running_loop().create_future()
        self._questions[number] = (channel, answer)
        try:
            self._caller.link.send({"type": "load", "id": number})
            load = await answer
        finally:
            del self._questions[number]
        if load is None:
            raise channel._transfer_error()
        return load

    def receive(self, header: Header) -> bool:
        """Returns True if the frame needs no further handling."""
        kind, number, caller = header["type"], header["id"], self._caller
        if kind == "request" and number == DRAIN_ID:
            self.is_peer_draining = True
            code = "busy" if self._has_own_requests() else "no-handler"
            caller.link.reply({"type": "error", "id": number, "code": code})
        elif kind == "error" and number == DRAIN_ID:
            if caller.confirmation == "asked":
                caller.confirmation = "none" if header["code"] == "busy" else "confirmed"
        elif kind == "load":
            self._handler.callers[caller] = None
            load = self._handler.load_for(caller)
            caller.link.reply_once({"type": "load-reply", "id": number, **load})
        elif kind == "load-reply":
            for asked, (_, answer) in self._questions.items():
                if asked <= number and not answer.done():
                    answer.set_result(Load(**header["load"]))
        else:
            return False
        return True

    def fail(self, channel: Any = None) -> None:
        """Fails the questions of a closed channel, or those of all channels."""
        for asked_on, answer in self._questions.values():
            if channel in (None, asked_on) and not answer.done():
                answer.set_result(None)
