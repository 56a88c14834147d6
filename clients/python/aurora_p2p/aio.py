# SPDX-License-Identifier: Apache-2.0
"""AsyncAuroraP2PClient: the client for asyncio, whose methods are coroutines.

It wraps a synchronous client, which runs in its own event loop.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import math
import socket
import weakref
from dataclasses import dataclass
from typing import Any, AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Hashable
from typing import Mapping, MutableMapping, TYPE_CHECKING, TypeVar, cast

from .base.at_call import copies
from .base.encoding import Snapshot
from .base.errors import AuroraArgumentError, AuroraError, AuroraRefused, AuroraStopped, log
from .base.handlers import GeneratorRefused, check_handler, complete_async
from .base.loop import aside, awaited, closed_on_error, is_task_cancelled, like, part_of
from .base.loop_watch import LoopWatch
from .base.weak import weakly
from .call.admission import Admission, Admit
from .call.call_reports import send_report
from .call.requirements import check_requirements
from .call.transport import Transport
from .channel.channel import Channel, channel_options
from .channel.drain import TIMEOUT_S as DRAIN_TIMEOUT_S, drain_handler
from .channel.request_handler import QUEUE, Request, RequestHandler
from .channel.transfer_receiver import MAX_BYTES
from .channel.unread import UnreadLimit
from .client import AuroraP2PClient
from .jobs.working import copy_data
from .messaging.events import Guard, Handling, Hearer, Told
from .messaging.loops import AsyncMessageLoop, new_claim
from .messaging.message_queue import Reader
from .messaging.receiving import AsyncReceivedMessage
from .pool.dispatcher import Dispatcher
from .pool.members import Members
from .pool.pool import Pool
from .pool.site import Site
from .registry.arguments import IdentityLike, Texts, metadata_of, seconds
from .registry.confirmation import Confirmation
from .registry.life import State
from .registry.peer import PeerInfo
from .registry.watch import Event, Watch
from .room.room import Room
from .room.room_options import copy_metadata, room_options
from .room.rooms import Rooms
from .transport.nodes import Params

if TYPE_CHECKING:
    from .call.calls import Calls

T = TypeVar("T")

CONNECT_TIMEOUT_S = 30.0
# How long a callback can delay the next one about the same subject, which it may be waiting for.
BUSY_S = 10.0
CONSTRUCTOR = inspect.signature(AuroraP2PClient)
Link = tuple[asyncio.StreamReader, asyncio.StreamWriter]
AsyncHandler = Callable[
    [asyncio.StreamReader, asyncio.StreamWriter, dict[str, Any]], Awaitable[Any]
]


def _soon(loop: asyncio.AbstractEventLoop, callback: Callable[..., Any], *arguments: Any) -> None:
    """Calls a function in the loop, from another thread. Does nothing if the loop is closed."""
    with contextlib.suppress(RuntimeError):
        loop.call_soon_threadsafe(callback, *arguments)


class AsyncAuroraP2PClient(Hearer):
    """AuroraP2PClient for asyncio: same arguments, same methods, same errors.

    With `auto_register`, the peer is registered by `async with`, since the constructor cannot wait.
    Use the client in a single event loop, in which it also runs the callbacks: functions or
    coroutine functions. Messages from a peer and events about it arrive in order.
    """

    @like(AuroraP2PClient.__init__)
    def __init__(self, *arguments: Any, **more: Any) -> None:
        given = CONSTRUCTOR.bind(*arguments, **more).arguments
        self._auto_register = given.pop("auto_register", True)
        self.sync = AuroraP2PClient(**given, auto_register=False)
        self._callbacks = self.sync._callbacks
        self._callbacks.listed["on_connection"] = []
        self._callbacks.call = weakly(self._relay)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._busy: MutableMapping[Hashable, asyncio.Event] = weakref.WeakValueDictionary()
        self._calls: Calls | None = None
        self._rooms: Rooms | None = None
        self._pools: weakref.WeakSet[Dispatcher] = weakref.WeakSet()
        self._unread_limit = UnreadLimit(self.sync._max_unread_bytes)
        self._loop_watch = LoopWatch()
        self._handler = RequestHandler()
        self._handler.is_unhealthy = self.sync._registration.reports_unhealthy
        self._has_warned_of_token = False
        self._is_ending = False

    peer_id: str = part_of("sync", "peer_id", "This peer's ID.")
    port: int = part_of("sync", "port", "The port that this peer advertises.")
    state: State = part_of("sync", "state", "See AuroraP2PClient.state.")
    confirmation: Confirmation | None = part_of(
        "sync", "confirmation", "See AuroraP2PClient.confirmation."
    )

    @property
    def message_id(self) -> str | None:
        """See AuroraP2PClient.message_id."""
        return self.sync.message_id

    def acknowledge(self) -> None:
        """See AuroraP2PClient.acknowledge()."""
        self.sync.acknowledge()

    async def _run(self, work: Callable[[], Awaitable[T]]) -> T:
        self._loop = asyncio.get_running_loop()
        if self._is_ending:
            await asyncio.sleep(0)  # yield, so that a caller's retry loop cannot block other tasks
            raise AuroraStopped("stopped")
        return await asyncio.wrap_future(self.sync._loop.submit(work))

    register = copies("metadata", metadata_of)(awaited(AuroraP2PClient.register))
    deregister = awaited(AuroraP2PClient.deregister)
    set_health = awaited(AuroraP2PClient.set_health)
    set_maintenance = awaited(AuroraP2PClient.set_maintenance)
    discover = awaited(AuroraP2PClient.discover)
    wait_for = awaited(AuroraP2PClient.wait_for)
    wait_registered = awaited(AuroraP2PClient.wait_registered)
    wait_ended = awaited(AuroraP2PClient.wait_ended)
    heartbeat = awaited(AuroraP2PClient.heartbeat)
    health_check = awaited(AuroraP2PClient.health_check)
    start_heartbeat = awaited(AuroraP2PClient.start_heartbeat)
    stop_heartbeat = awaited(AuroraP2PClient.stop_heartbeat)
    start_watch = awaited(AuroraP2PClient.start_watch)
    send = copies("data", Snapshot)(awaited(AuroraP2PClient.send))
    join = awaited(AuroraP2PClient.join)
    leave = awaited(AuroraP2PClient.leave)
    publish = copies("data", Snapshot)(awaited(AuroraP2PClient.publish))
    ask = copies("data", copy_data)(awaited(AuroraP2PClient.ask))

    @like(AuroraP2PClient.choose)
    async def choose(self, *given: Any, **more: Any) -> PeerInfo | None:
        found = self.sync._choose(*given, **more)
        return await self._run(found) if callable(found) else found

    @copies("data", copy_data)
    @like(AuroraP2PClient.parts)
    async def parts(self, *given: Any, **more: Any) -> AsyncGenerator[Any, None]:
        parts = self.sync._parts(*given, **more)
        with contextlib.suppress(StopAsyncIteration):
            while True:
                yield await self._run(parts.__anext__)

    async def receive(self, timeout: float | None = None) -> AsyncReceivedMessage | None:
        """Like AuroraP2PClient.receive(). Cancelling the wait loses no message."""
        return await self._receive(*self.sync._start_receiving(timeout))

    async def _receive(
        self, reader: Reader, timeout_s: float | None = None
    ) -> AsyncReceivedMessage | None:
        queue = self.sync._queue
        entry = await queue.get_async(new_claim(queue, reader), timeout_s)
        return None if entry is None else AsyncReceivedMessage(entry, queue, self.sync._post)

    async def consume(self, handler: Callable[[AsyncReceivedMessage], Any]) -> None:
        """Like AuroraP2PClient.consume(), with a function or a coroutine function."""
        check_handler("handler", handler)
        with self.sync._consuming() as reader:
            while (message := await self._receive(reader)) is not None:
                try:
                    async with message:
                        await complete_async(handler(message))
                except GeneratorRefused:
                    raise
                except Exception:
                    log.exception("could not handle %r", message)

    def interactions(self) -> list[dict[str, Any]]:
        """Like AuroraP2PClient.interactions()."""
        return self.sync.interactions()

    def answer(self, function: Any = None, jobs: int = 1) -> Any:
        """Like AuroraP2PClient.answer(). Coroutine functions and async generators run in the
        current event loop, and are cancelled if the caller cancels the job."""
        if function is None:
            return functools.partial(self.answer, jobs=jobs)
        self._loop = asyncio.get_running_loop()
        return self.sync._answer(function, jobs, self._loop)

    async def connect(
        self, peer_id: str, timeout: float = CONNECT_TIMEOUT_S, label: str = "aurora", *,
        ordered: bool = True, max_retransmits: int | None = None,
        max_packet_life_time: int | None = None, verify: bool | None = None,
    ) -> Channel:
        """Opens a WebRTC data channel to another peer, such as a page in a browser. The connection
        is direct and encrypted, and works through most NATs. The other peer receives the channel
        with `on("connection", ...)`.

        ordered: if false, messages may arrive out of order.
        max_retransmits, max_packet_life_time: how often, or for how many milliseconds, a lost
            message is sent again. Set at most one of them. Default: no limit.
        verify: whether to fail with the code "unverified" unless the other end proves that it holds
            the private key of `peer_id`. Default: true if `peer_id` is an identity's key.

        Cancel the task to cancel the attempt. Needs aiortc (python3-aiortc on Debian). Raises
        AuroraLinkError with the reason, and its `code`.
        """
        options = channel_options(label, ordered, max_retransmits, max_packet_life_time)
        if verify is not None and not isinstance(verify, bool):
            raise AuroraArgumentError(f"verify: must be True or False, not {verify!r}")
        if not self.sync._life.is_made:
            raise AuroraError("connect: call register() first; the other peer needs your ID")
        channel = await self._calling().connect(peer_id, timeout, options, verify)
        _listen_for_requests(channel)
        return channel

    def pool(
        self, archetype: Texts = None, *, metadata: Mapping[str, Any] | None = None,
        exclude: Texts = None, ids: Texts = None,
    ) -> Pool:
        """Returns a pool, whose request() and parts() go to any of its workers. It makes no call
        before the first request, and needs aiortc.

        archetype, metadata, exclude: a filter, as in choose(). A worker must also have an identity,
            and be reported healthy, which needs a private token.
        ids: instead of a filter, the workers' IDs, which must be keys of identities.
        """
        site = Site(self)
        dispatcher = Dispatcher(site, Members(site, archetype, metadata, exclude, ids))
        self._pools.add(dispatcher)
        return Pool(site, dispatcher)

    def _calls_for_pool(self) -> Calls:
        if not self.sync._life.is_made:
            raise AuroraError("pool: call register() first; the workers need your ID")
        return self._calling()

    async def _get(self, path: str, params: Params) -> dict[str, Any]:
        return await self._run(functools.partial(self.sync._nodes.ask, "GET", path, params=params))

    def handle_requests(
        self, handler: Callable[[Request], Any], *, concurrency: int = 1, queue: int = QUEUE,
        max_bytes: float = MAX_BYTES,
    ) -> None:
        """Accepts calls, and replies to each channel.request() of the other side with what
        `handler` returns. Starts heartbeats. A further call replaces the handler and its limits.

        handler: gets a Request, and returns a JSON value, a buffer, or Transfer(data, description).
            A plain function runs in a thread, and a coroutine function in the event loop. If it
            raises an exception, the caller gets the message, and the traceback is logged here.
            To stream the reply, use a generator, or return an iterator or an async iterable.
        concurrency: how many requests of all callers are handled at once.
        queue: how many further requests may wait. Callers take turns. If the queue is full, the
            caller that holds most of it gets the code "busy".
        max_bytes: the largest request to accept. The default allows 8 MiB of JSON.

        Without a callback for "connection", ordinary messages on incoming channels are dropped.
        Needs aiortc.
        """
        self.sync._life.missing_port.dismiss()  # first, because importing aiortc can be slow
        self._calling()  # without aiortc, this fails before anything has changed
        self._handler.replace(handler, concurrency, queue, max_bytes)
        self._hears("on_connection")

    @copies("metadata", copy_metadata)
    async def join_room(
        self, name: str, *, metadata: dict[str, Any] | None = None, max_bytes: float = MAX_BYTES,
        password: str | None = None, admit: Admit | None = None, identity: IdentityLike = None,
    ) -> Room:
        """Joins a room, and keeps one WebRTC channel to each other member. Anyone who knows the
        name can join, so use a random one. A member needs no registered peer:

            async with AsyncAuroraP2PClient(url, auto_register=False) as client:
                room = await client.join_room(name)
                room.on("join", greet)

        metadata: a dict of up to 1 KiB of JSON for the other members, such as a nickname.
        max_bytes: the largest message that this member accepts. The default allows 8 MiB of JSON.
        password: a secret that all members need, and that no node sees. Use a random one.
        admit: a function or coroutine function that gets an AdmissionRequest, once for each other
            member, and returns true if that member may connect to this one.
        identity: like the client's option. The other members get its ID, which unlike the member's
            ID is the same at each join. The client's own identity is not used by default.

        Lasts until room.leave(), stop() or close(). Needs aiortc. Raises AuroraError.
        """
        options = room_options(name, metadata, max_bytes, password, admit, identity)
        servers = self._calling().servers
        if self._rooms is None:
            from .call.calls import Calls  # _calling() has checked that aiortc is installed

            self._rooms = Rooms(
                self, lambda owner: Calls(owner, servers, self._unread_limit, self._loop_watch)
            )
        return await self._rooms.join(options)

    async def _subscribe(self, group: str, relay: Callable[[dict[str, Any]], Any]) -> None:
        await self._run(functools.partial(self.sync._subscribe, group, relay))

    async def _unsubscribe(self, groups: list[str]) -> None:
        await self._run(functools.partial(self.sync._unsubscribe, groups))

    def _calling(self) -> Calls:
        if self._calls is None:
            check_requirements()
            from .call.calls import Calls, ice_servers

            fetch = functools.partial(self.sync._nodes.ask, "GET", "/v1/ice")
            servers = ice_servers(lambda: self._run(fetch))
            self._calls = Calls(self._transport(), servers, self._unread_limit, self._loop_watch)
        loop = asyncio.get_running_loop()
        self.sync._signalled = functools.partial(_soon, loop, self._calls.receive)
        return self._calls

    def _transport(self) -> Transport:
        """The event `on_connection` reports channels that other peers have opened. Without a
        callback for it or a handler for requests, the client refuses them."""
        listeners = self._callbacks.listed["on_connection"]

        def announce(channel: Channel) -> None:
            if not listeners and self._handler.function is None:
                channel.close()
            elif not listeners:
                channel._unread.close()  # the program will never see this channel
            self._callbacks.fire("on_connection", channel)
            _listen_for_requests(channel)

        return Transport(
            own_id=lambda: self.peer_id,
            send=self._send_signal,
            accepts=lambda _, is_awaited: (
                is_awaited or bool(listeners) or self._handler.function is not None
            ),
            announce=announce,
            report=self._report_call,
            identity=self.sync._registration.identity,
            admission=None if self.sync._admit is None else Admission(self.sync._admit),
            handler=self._handler,
        )

    async def _send_signal(self, peer_id: str, signal: Mapping[str, Any]) -> None:
        """A refused answer needs a warning, because no call of the program raises the error."""
        try:
            await self.send(peer_id, {"rtc": signal})
        except AuroraRefused as error:
            is_answer = signal.get("description", {}).get("type") == "answer"
            if is_answer and error.status in (401, 403) and not self._has_warned_of_token:
                self._has_warned_of_token = True
                log.warning("cannot answer the call from %s: %s; the access token needs the "
                            "permission `send` for its callers", peer_id, error)
            raise

    def _report_call(self, report: dict[str, Any]) -> None:
        if self.sync._reports_calls:
            self.sync._loop.soon(functools.partial(send_report, self.sync._life.keeper, report))

    async def connect_to_peer(self, peer: PeerInfo, timeout: float = 10) -> Link:
        """Connects to a peer by TCP, and returns asyncio's reader and writer. Raises
        AuroraLinkError."""
        return await _streams(await awaited(AuroraP2PClient.connect_to_peer)(self, peer, timeout))

    async def start_listener(self, handler: AsyncHandler | None = None) -> None:
        """Like AuroraP2PClient.start_listener(), but with a coroutine function: handler(reader,
        writer, info). The connection is closed when it returns."""
        loop = asyncio.get_running_loop()

        async def serve(sock: socket.socket, info: dict[str, Any]) -> None:
            assert handler is not None
            reader, writer = await _streams(sock.dup())
            try:
                await handler(reader, writer, info)
            finally:
                writer.close()

        # Runs in the connection's own thread, and blocks it while the event loop serves the socket.
        def wait(sock: socket.socket, info: dict[str, Any]) -> None:
            asyncio.run_coroutine_threadsafe(serve(sock, info), loop).result()

        await awaited(AuroraP2PClient.start_listener)(self, wait if handler else None)

    # --- Events: callbacks and iterators ---

    def _hears(self, event: str) -> None:
        self._loop = asyncio.get_running_loop()
        if event == "on_connection":
            self.sync._life.missing_port.dismiss()
            self._calling()
        self.sync._hears(event)

    def _relay(
        self, event: str, callback: Callable[..., Any], arguments: tuple[Any, ...],
        guard: Guard | None = None,
    ) -> None:
        assert self._loop is not None
        subject = _subject_of(event, arguments)
        _soon(self._loop, self._call, subject, callback, arguments, guard or Handling())

    def _call(
        self, subject: Hashable, callback: Callable[..., Any], arguments: Any, guard: Guard
    ) -> None:
        before, released = self._busy.get(subject), asyncio.Event()
        self._busy[subject] = released
        task = asyncio.ensure_future(_called(before, released, callback, arguments, guard))
        task.add_done_callback(functools.partial(_release, released))

    def messages(self) -> AsyncMessageLoop:
        """`async for sender, data in client.messages()`: see AuroraP2PClient.messages()."""
        return AsyncMessageLoop(self.sync._queue, self.sync._new_reader())

    def states(self) -> AsyncEvents[tuple[State, str]]:
        """`async for state, reason in client.states()`."""
        return AsyncEvents(self, "on_state")

    @like(AuroraP2PClient.watch)
    def watch(self, *arguments: Any, **more: Any) -> AsyncWatch:
        """Returns an iterator for `async for event in client.watch(...)`: see
        AuroraP2PClient.watch(). Its errors are raised by the first iteration."""
        return AsyncWatch(self.sync._new_watch(*arguments, **more), self._run)

    # --- Closing the client ---

    async def drain(self, timeout: float = DRAIN_TIMEOUT_S) -> None:
        """Refuses new and waiting requests with the code "busy", and returns once the replies to
        the running ones have arrived. After `timeout` seconds, those fail with "drain-timeout".
        Call close() afterwards."""
        if timeout != math.inf:
            seconds("timeout", timeout)
        handlers = [self._handler, *(self._rooms.request_handlers if self._rooms else ())]
        self.sync._life.is_drained = True
        await asyncio.gather(*(drain_handler(one, timeout) for one in handlers))

    async def stop(self) -> None:
        """See AuroraP2PClient.stop()."""
        await self._end(self.sync._deregister_on_stop)

    async def close(self) -> None:
        """See AuroraP2PClient.close()."""
        await self._end(leaves=True)

    async def _end(self, leaves: bool) -> None:
        fault: BaseException | None = None
        self._handler.spare_current_task()
        try:
            # Wait for running jobs, since they may still use this client.
            with contextlib.suppress(AuroraStopped):
                finish = self.sync._life.worker.finish
                await asyncio.wrap_future(self.sync._loop.submit(finish, is_new=False))
        except asyncio.CancelledError as error:
            fault = error  # re-raise it only after the client has shut down cleanly
        for pool in list(self._pools):
            pool.close()
        if self._calls is not None:
            calls = self._calls
            await asyncio.gather(*(one.close() for one in (calls, self._rooms) if one is not None))
            calls.servers.close()
            self._calls = self._rooms = None
        self._is_ending = True
        end = functools.partial(self.sync._end, leaves)
        ended = asyncio.wrap_future(aside(end, "aurora-end"))
        while not ended.done():
            try:
                await asyncio.wait({ended})
            except asyncio.CancelledError as error:
                fault = error
        self._is_ending = False
        if fault is not None:
            raise fault

    async def __aenter__(self) -> AsyncAuroraP2PClient:
        if self._auto_register:
            try:
                await self._run(self.sync._auto_register)
            except BaseException:
                await self.stop()
                raise
        self.sync._loop.submit(self.sync._life.renew_in_block)
        return self

    async def __aexit__(self, *_exception: object) -> None:
        """Calls close()."""
        await self.close()


def _listen_for_requests(channel: Channel) -> None:
    assert channel._requests is not None
    channel._requests.listen()


def _subject_of(event: str, arguments: tuple[Any, ...]) -> Hashable:
    """Returns the subject of an event: a peer's id, or the state. Events with the same subject are
    delivered in order."""
    if event == "on_state":
        return event
    first = arguments[1]["peer_id"] if event == "on_data_received" else arguments[0]
    return first.peer_id if isinstance(first, PeerInfo) else cast(Hashable, first)


def _release(released: asyncio.Event, task: asyncio.Task[None]) -> None:
    """Lets the subject's next callback run. A task that is cancelled, as at an exit, leaves its
    message in the mailbox, so the next one waits as it would for a running callback."""
    if task.cancelled() and is_task_cancelled(task):
        task.get_loop().call_later(BUSY_S, released.set)
    else:
        released.set()


async def _called(
    before: asyncio.Event | None, released: asyncio.Event, callback: Callable[..., Any],
    arguments: tuple[Any, ...], guard: Guard,
) -> None:
    channel = arguments[0] if arguments and isinstance(arguments[0], Channel) else None
    if channel is not None:
        channel._add_reader()
    if before is not None:
        await before.wait()
    timer = asyncio.get_running_loop().call_later(BUSY_S, released.set)
    try:
        with guard as is_due:
            if is_due:
                await complete_async(callback(*arguments))
    except Exception:
        log.exception("a callback raised an exception")
        if channel is not None:
            channel._callback_failed()
    finally:
        timer.cancel()


class AsyncEvents(Told[T], AsyncIterator[T]):
    """An iterator for `async for`, in the event loop in which it was created."""

    def __init__(self, client: Hearer, event: str) -> None:
        super().__init__(client, event, asyncio.Queue())

    async def __anext__(self) -> T:
        told: T | None = await self._arrived.get()
        if told is None:
            self._end()  # wake any other tasks that iterate over the events
            raise StopAsyncIteration
        return told


@dataclass(eq=False, repr=False)
class AsyncWatch:
    """An asynchronous iterator over PeerEvent that ends with close(). Cancelling a wait loses no
    event."""

    _watch: Watch
    _run: Callable[..., Coroutine[Any, Any, Any]]

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> Event:
        while not self._watch.is_over:
            event = self._watch.take()
            if event is not None:
                return event
            with contextlib.suppress(AuroraStopped):
                is_new = self._watch.connects == 0
                await self._run(self._watch.open if is_new else self._watch.fill)
        raise StopAsyncIteration

    async def close(self) -> None:
        """Ends the watch. Tasks that iterate over it stop."""
        self._watch.close()

    async def __aenter__(self) -> AsyncWatch:
        return self

    async def __aexit__(self, *_exception: object) -> None:
        await self.close()


async def _streams(sock: socket.socket) -> Link:
    with closed_on_error(sock):
        sock.setblocking(False)
        return await asyncio.open_connection(sock=sock)
