# SPDX-License-Identifier: Apache-2.0
"""Decides which requests of a handler's callers get a place, and which one runs next.

docs/reference/requests.md has the rules. A caller is one call.
"""

from __future__ import annotations

import asyncio
import collections
from dataclasses import dataclass, field
from typing import Any, Callable

from .frames import MESSAGE_MAX, Header, printable
from .message_link import MessageLink
from .part_writer import PartWriter

HELD_MAX_BYTES = 1024 * 1024 * 1024  # otherwise, a full queue of large requests could take 16 GiB
BACKLOG_MAX_BYTES = 32 * 1024 * 1024  # of a paused caller's small requests, which need no place
BACKLOG_ENTRY_BYTES = 1024  # about the memory that an empty request takes


@dataclass(eq=False)
class Caller:
    link: MessageLink
    peer_id: str
    unfinished: dict[int, Incoming] = field(default_factory=dict)  # by number
    held: dict[Incoming, None] = field(default_factory=dict)  # requests with a place, oldest first
    # The complete requests that have not started. A deque would be slow to cancel one.
    waiting: collections.OrderedDict[Incoming, None] = field(
        default_factory=collections.OrderedDict
    )
    backlog_bytes: int = 0
    confirmation: str = "none"  # of our `drain` frame: "none", "asked" or "confirmed"

    @property
    def is_paused(self) -> bool:
        return self.link.unsent.is_paused


@dataclass(eq=False)
class Incoming:
    """An unfinished request of another peer."""

    caller: Caller
    header: Header
    size: int
    is_verified: bool
    data: bytes = b""
    backlog_bytes: int = 0
    has_started: bool = False
    is_running: bool = False
    is_cancelled: bool = False
    task: asyncio.Task[Any] | None = None  # its transfer or coroutine, which can be cancelled
    writer: PartWriter | None = None  # of a streamed reply

    def send_error(self, code: str, message: str, **more: Any) -> None:
        if self.writer is not None:
            more["seq"] = self.writer.frame_count
        self.caller.link.reply({
            "type": "error", "id": self.header["id"], "code": code,
            "message": printable(message, MESSAGE_MAX), **more,
        })


class RequestQueue:
    """The rule: callers take turns, and a full queue refuses the caller that holds most of it. A
    request holds a place from its first frame until its handler has returned."""

    def __init__(self) -> None:
        self.place_count = 0
        self.max_bytes = 0.0  # of one request
        self.held_count = self._held_bytes = 0
        self.holders: dict[Caller, None] = {}
        self._turns: collections.OrderedDict[Caller, None] = collections.OrderedDict()

    # --- Places ---

    def add_to_backlog(self, incoming: Incoming) -> bool:
        """Lets a small request wait without a place, if its caller is paused or has a backlog. A
        slow link then delays a burst of requests, instead of making them fail."""
        caller = incoming.caller
        if not (caller.backlog_bytes or caller.is_paused):
            return False
        size = incoming.size + len(incoming.header["description"] or "") + BACKLOG_ENTRY_BYTES
        if caller.backlog_bytes + size > BACKLOG_MAX_BYTES:
            return False
        incoming.backlog_bytes = size
        caller.backlog_bytes += size
        return True

    def displaced_by(self, incoming: Incoming) -> list[Incoming] | None:
        """Returns the requests that must leave to make room, or None if this one is refused."""
        count, size = self.held_count + 1, self._held_bytes + incoming.size
        displaced: dict[Incoming, None] = {}
        while count > self.place_count or size > max(HELD_MAX_BYTES, self.max_bytes):
            is_by_count = count > self.place_count
            victim = self._victim(incoming, displaced, lambda one: 1 if is_by_count else one.size)
            if victim is None:
                return None
            displaced[victim] = None
            count, size = count - 1, size - victim.size
        return list(displaced)

    def _victim(
        self, incoming: Incoming, displaced: dict[Incoming, None], weight: Callable[[Incoming], int]
    ) -> Incoming | None:
        shares: dict[Incoming, int] = {}  # by each other caller's newest request that can leave
        for caller in self.holders:
            if caller is not incoming.caller:
                held = [one for one in caller.held if one not in displaced]
                if newest := next((one for one in reversed(held) if not one.is_running), None):
                    shares[newest] = sum(map(weight, held))
        if not shares:
            return None
        largest = max(shares, key=shares.__getitem__)
        if shares[largest] > sum(map(weight, incoming.caller.held)) + weight(incoming):
            return largest
        return next((one for one in shares if one.caller.is_paused), None)

    def hold(self, incoming: Incoming) -> None:
        incoming.caller.held[incoming] = self.holders[incoming.caller] = None
        self.held_count += 1
        self._held_bytes += incoming.size

    def remove(self, incoming: Incoming) -> None:
        """Frees whatever the request has in the queue."""
        caller = incoming.caller
        caller.backlog_bytes -= incoming.backlog_bytes
        incoming.backlog_bytes = 0
        if incoming in caller.held:
            del caller.held[incoming]
            self.held_count -= 1
            self._held_bytes -= incoming.size
        caller.waiting.pop(incoming, None)
        if not caller.held:
            self.holders.pop(caller, None)
        if not caller.waiting:
            self._turns.pop(caller, None)

    # --- Turns ---

    def count_ahead(self, caller: Caller) -> int:
        """Returns how many requests with a place would start before a new one of this caller."""
        def waiting_of(one: Caller) -> int:
            return sum(not incoming.is_running for incoming in one.held)

        turns = waiting_of(caller) + 1
        return self.held_count - sum(max(0, waiting_of(one) - turns) for one in self.holders)

    @property
    def has_waiting(self) -> bool:
        """True if a request would start, were the handler free."""
        return any(not caller.is_paused for caller in self._turns)

    def add_complete(self, incoming: Incoming) -> None:
        incoming.caller.waiting[incoming] = None
        self._turns.setdefault(incoming.caller)

    def take_next(self) -> Incoming | None:
        """Returns the request that should start now. It then has a place."""
        caller = next((one for one in self._turns if not one.is_paused), None)
        if caller is None:
            return None
        incoming = next(iter(caller.waiting))
        self.remove(incoming)
        self.hold(incoming)
        self.end_turn(caller)
        return incoming

    def end_turn(self, caller: Caller) -> None:
        if caller in self._turns:
            self._turns.move_to_end(caller)
