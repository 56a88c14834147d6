# SPDX-License-Identifier: Apache-2.0
"""The rooms of one client, and their subscriptions to groups."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from typing import Any, Callable, Protocol, TYPE_CHECKING

from ..base.errors import AuroraError, AuroraStopped
from ..call.transport import Transport
from ..channel.request_handler import RequestHandler
from ..transport.nodes import Message
from .room import Room
from .room_options import RoomOptions

if TYPE_CHECKING:
    from ..call.calls import Calls

WAITING_MAX = 1024  # messages that wait for the program's loop; a node could send any number


class Client(Protocol):
    """What rooms need from the asyncio client, or from join_room()'s stand-in for one."""

    async def publish(self, group: str, data: Any, /) -> int: ...
    async def _subscribe(self, group: str, relay: Callable[[Message], Any], /) -> None: ...
    async def _unsubscribe(self, groups: list[str], /) -> None: ...
    def _report_call(self, report: dict[str, Any]) -> None: ...


class Rooms:
    """Runs in the program's event loop."""

    def __init__(self, client: Client, create_calls: Callable[[Transport], Calls]) -> None:
        self.create_calls, self.report = create_calls, client._report_call
        self._client = client
        self._loop = asyncio.get_running_loop()
        self._rooms: set[Room] = set()
        # A client has one subscription to a group, but may join a room again before it has left.
        self._subscribers: dict[str, set[Room]] = {}
        self._is_closed = False
        self._waiting, self._has_dropped = threading.Semaphore(WAITING_MAX), False
        self._receipt: asyncio.Future[None] = self._loop.create_future()

    @property
    def request_handlers(self) -> list[RequestHandler]:
        return [room._calls.transport.handler for room in self._rooms]

    async def join(self, options: RoomOptions) -> Room:
        if self._is_closed:
            raise AuroraStopped("stopped")
        room = Room(self, options)
        self._rooms.add(room)
        try:
            await room._join()
        except BaseException:
            await room.leave()
            raise
        return room

    async def publish(self, group: str, message: Message) -> int:
        """Nodes do not return a message to its connection, so this delivers it to our own
        members."""
        count = await self._client.publish(group, message)
        self._deliver({"group": group, "data": message})
        own_count = len(self._subscribers.get(group, ()))
        # The node counts our connection once, however many of our members it serves.
        return max(count - 1, 0) + own_count if own_count else count

    def note_receipt(self) -> None:
        """Reports that one site has taken a message, although publish() may wait for others."""
        if not self._receipt.done():
            self._receipt.set_result(None)

    async def wait_until_taken(self, greeting: asyncio.Future[None]) -> None:
        """Waits for the first hello, but not for a slow site. Raises the hello's error."""
        greeting.add_done_callback(lambda _: greeting.cancelled() or greeting.exception())
        await asyncio.wait({greeting, self._receipt}, return_when=asyncio.FIRST_COMPLETED)
        if greeting.done() and not greeting.cancelled():
            greeting.result()

    async def subscribe(self, group: str, room: Room) -> None:
        self._subscribers.setdefault(group, set()).add(room)
        await self._client._subscribe(group, self._relay)

    async def unsubscribe(self, room: Room) -> None:
        unused = [group for group, rooms in self._subscribers.items() if rooms == {room}]
        for rooms in self._subscribers.values():
            rooms.discard(room)
        for group in unused:
            del self._subscribers[group]
        # This fails only with the connection, and the subscriptions then end anyway.
        with contextlib.suppress(AuroraError):
            await self._client._unsubscribe(unused)

    def forget(self, room: Room) -> None:
        self._rooms.discard(room)

    def _relay(self, message: Message) -> None:
        """Runs in the thread of the client's connection."""
        if not self._waiting.acquire(blocking=False):
            self._has_dropped = True
            return
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._deliver_relayed, message)

    def _deliver_relayed(self, message: Message) -> None:
        self._waiting.release()
        if self._has_dropped:
            self._has_dropped = False
            for room in self._rooms:
                room._note_missed()
        self._deliver(message)

    def _deliver(self, message: Message) -> None:
        for room in self._subscribers.get(message["group"], ()):
            if message.get("type") == "missed":
                room._note_missed()
            else:
                room._unseal(message["group"], message.get("data"))

    async def close(self) -> None:
        self._is_closed = True
        await asyncio.gather(*(room.leave() for room in self._rooms))
