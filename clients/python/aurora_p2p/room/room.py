# SPDX-License-Identifier: Apache-2.0
"""One member of a room: its events, and joining and leaving.

clients/PROTOCOL.md describes the protocol.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import Any, Callable, Coroutine, Iterable, TYPE_CHECKING, TypeVar, overload

from ..base.errors import AuroraArgumentError, AuroraError, AuroraStopped, log
from ..base.handlers import check_handler, complete_async
from ..base.loop import Changing, spawn, wait_for
from ..channel.channel import Channel
from ..channel.request_handler import QUEUE, Request
from ..channel.transfer_messages import OnProgress
from ..channel.transfer_receiver import MAX_BYTES
from .room_contacts import HELLO_S, Contacts, pause, retry_s
from .room_messages import EVERYBODY, RoomMessages
from .room_options import RoomOptions
from .room_outbox import SendError
from .room_unreachable import jittered

if TYPE_CHECKING:
    from .rooms import Rooms

Callback = TypeVar("Callback", bound=Callable[..., Any])

EVENTS = ("join", "leave", "unreachable", "message")
GOODBYE_MAX_S = 2.0  # how long leave() waits for a node to take the goodbyes


class Room:
    """The result of join_room(). `member_id` is this member's ID, which comes from a key that is
    new for each join. `identity` is the ID of its identity, or None. Leaving an `async with` block
    calls leave()."""

    def __init__(self, rooms: Rooms, options: RoomOptions) -> None:
        self._rooms = rooms
        self._messages = RoomMessages(
            options.max_bytes, functools.partial(self._emit, "message"),
            lambda member_id: self._contacts.disconnect(member_id),
        )
        self._contacts: Contacts = Contacts(rooms, options, self._messages, self._emit)
        self._signalling, self._calls = self._contacts.signalling, self._contacts.calls
        self.member_id: str = self._signalling.own.member_id
        self.identity: str | None = options.identity.peer_id if options.identity else None
        self._callbacks: dict[str, list[Callable[..., Any]]] = {event: [] for event in EVENTS}
        self._tasks: set[asyncio.Task[None]] = set()  # tasks that leave() cancels
        self._running_callbacks: set[asyncio.Task[None]] = set()
        self._has_missed = False
        self._missed = Changing()
        self._leaving: asyncio.Future[None] | None = None

    @property
    def members(self) -> dict[str, Channel]:
        """The channels to the other members, by member ID. This is a copy, so a loop over it may
        await."""
        return self._contacts.channels()

    # --- Events ---

    @overload
    def on(self, event: str) -> Callable[[Callback], Callback]: ...

    @overload
    def on(self, event: str, callback: Callback) -> Callback: ...

    def on(self, event: str, callback: Any = None) -> Any:
        """Adds a function or coroutine function for the event "join" or "leave". It gets the
        member's Channel, with `peer_id`, `metadata` and `identity`. Its `missed` is true if the
        member has dropped messages for us since it last joined. A callback for "join" is also
        called for the current members. Each call has its own task, so it may last as long as the
        channel. Without a callback, this is a decorator.

        A callback for "unreachable" gets a member's ID and an AuroraLinkError, which has the
        member's `metadata` and `identity`, once until that member has joined or gone. It is also
        called for the members that are unreachable now. The room keeps trying, unless the code is
        "wrong-password" or "unsupported", or the member's `admit` has refused.

        A callback for "message" gets a RoomMessage. The calls start in the order of the messages.
        The first callback also gets those that have arrived before it was added."""
        callbacks = self._callbacks_of(event)
        if callback is None:
            return functools.partial(self.on, event)
        check_handler("callback", callback)
        callbacks.append(callback)
        if event == "join":
            for channel in self.members.values():
                self._start(event, callback, channel)
        elif event == "unreachable":
            for member_id, error in self._contacts.unreachable().items():
                self._start(event, callback, member_id, error)
        elif event == "message":
            self._messages.start_delivery()
        return callback

    def off(self, event: str, callback: Callable[..., Any] | None = None) -> None:
        """Removes a callback, or all callbacks of the event if none is given."""
        callbacks = self._callbacks_of(event)
        callbacks[:] = [one for one in callbacks if callback is not None and one != callback]

    def _callbacks_of(self, event: str) -> list[Callable[..., Any]]:
        if event not in EVENTS:
            known = ", ".join(EVENTS)
            raise AuroraArgumentError(f"event: {event!r} is unknown; expected one of {known}")
        return self._callbacks[event]

    def _emit(self, event: str, *arguments: Any) -> list[asyncio.Task[None]]:
        return [self._start(event, callback, *arguments) for callback in self._callbacks[event]]

    def _start(
        self, event: str, callback: Callable[..., Any], *arguments: Any
    ) -> asyncio.Task[None]:
        return spawn(_call(event, callback, arguments), self._running_callbacks)

    # --- The program's messages ---

    def send(
        self, data: Any, *, to: str | Iterable[str] = EVERYBODY, ordered: bool = True,
        description: Any = None, on_progress: OnProgress = None,
    ) -> Coroutine[Any, Any, list[str]]:
        """Sends a message to all other members, and returns the IDs of those that have confirmed
        it. Such a broadcast never fails because of a member, and does not wait for one that is
        absent or stalled; delivery to those continues. Await the result, or run it as a task;
        cancel that task to cancel the message. Messages arrive once, in the order of the calls.

        data: any JSON value, including a str, or any buffer, such as bytes or a numpy array.
        to: the ID of the only recipient, or several IDs. None is an error.
        ordered: False for a file, which later messages may overtake, so that it delays none.
        description: any JSON value of up to 16 KiB, such as a file's name.
        on_progress: a function that is called with a Progress, the mean of all recipients.

        With `to`, or for a file, this waits for every recipient, and raises AuroraLinkError if some
        do not confirm the message. `member_ids` names those, and `code` is that of the first one:
        "lost", "too-large" or "aborted". After leave(), every call fails with "aborted".
        """
        return self._messages.send(data, to, ordered, description, on_progress)

    def handle_requests(
        self, handler: Callable[[Request], Any], *, concurrency: int = 1, queue: int = QUEUE,
        max_bytes: float = MAX_BYTES,
    ) -> None:
        """Like AsyncAuroraP2PClient.handle_requests(), for the requests of this room's members."""
        self._calls.transport.handler.replace(handler, concurrency, queue, max_bytes)

    # --- Joining ---

    async def _join(self) -> None:
        deriving = spawn(self._signalling.derive_key(), self._tasks)
        # The inbox comes first, because the replies to a hello go there.
        for group in (self._signalling.inbox_of(self.member_id), self._signalling.group):
            await self._rooms.subscribe(group, self)
            self._check_not_left()
        await asyncio.wait({deriving})
        self._check_not_left()
        deriving.result()
        await self._rooms.wait_until_taken(spawn(self._greet_first(), self._tasks))
        self._check_not_left()
        spawn(self._keep_greeting(), self._tasks)

    def _check_not_left(self) -> None:
        if self._leaving is not None:
            raise AuroraStopped("stopped")

    async def _greet_first(self) -> None:
        self._messages.expect(await self._greet() - 1)

    async def _greet(self) -> int:
        self._has_missed = False
        return await self._signalling.greet_group()

    async def _keep_greeting(self) -> None:
        failure_count = 0
        while True:
            delay_s = retry_s(failure_count - 1) if failure_count else jittered(HELLO_S)
            await pause(self._missed, lambda: self._has_missed, delay_s)
            try:
                await self._greet()
                failure_count = 0
            except AuroraError as error:
                log.info("cannot send a hello to a room: %s; retrying", error)
                failure_count += 1

    def _note_missed(self) -> None:
        self._has_missed = True
        self._missed.changed()

    def _unseal(self, group: str, message: Any) -> None:
        self._contacts.receive(group, message)

    # --- Leaving ---

    async def leave(self) -> None:
        """Leaves the room. Returns when sent data has arrived, and all channels have closed.
        Messages are still delivered to each member that has a channel, until it has made no
        progress for 10 s. A broadcast from just after joining first waits up to 5 s for the members
        that were present. Files are cancelled."""
        if self._leaving is None:
            self._messages.stop()
            self._leaving = asyncio.ensure_future(self._leave())
        await asyncio.shield(self._leaving)

    async def _leave(self) -> None:
        await self._messages.finish_opening()
        for task in self._tasks:
            task.cancel()
        await self._contacts.stop()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await asyncio.gather(self._send_goodbyes(), self._messages.leave())
        await asyncio.gather(self._rooms.unsubscribe(self), self._contacts.close())
        self._rooms.forget(self)

    async def _send_goodbyes(self) -> None:
        """If they are lost, the others only keep their messages for longer."""
        with contextlib.suppress(asyncio.TimeoutError):
            await wait_for(self._contacts.send_goodbyes(), GOODBYE_MAX_S)

    async def __aenter__(self) -> Room:
        return self

    async def __aexit__(self, *_exception: object) -> None:
        await self.leave()


async def _call(event: str, callback: Callable[..., Any], arguments: tuple[Any, ...]) -> None:
    if event == "join":
        arguments[0]._add_reader()
    try:
        await complete_async(callback(*arguments))
    except SendError as error:
        log.info("a callback has ended, because its send() failed: %s", error)
    except Exception:
        log.exception("a callback raised an exception")
        if event == "join":
            arguments[0]._callback_failed()
