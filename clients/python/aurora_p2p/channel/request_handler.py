# SPDX-License-Identifier: Apache-2.0
"""Runs the handler of a client or room for the requests of all its callers.

docs/reference/requests.md has the rules.
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import math
import time
from dataclasses import dataclass
from typing import Any, Awaitable, Callable

from ..base.errors import AuroraArgumentError, log
from ..base.loop import spawn
from .budget import size_limit
from .durations import Durations
from .frames import parse_content, parse_json
from .part_source import PartSource, encode_reply
from .part_writer import PartWriter
from .parts import JoinedParts, PartError, yield_to_loop
from .payload import Payload, encode_payload
from .request_queue import Caller, Incoming, RequestQueue
from .request_threads import Lease, Threads
from .transfer_messages import Transfer
from .transfer_receiver import MAX_BYTES, check_max_bytes

QUEUE = 64
FULL = "the handler's queue is full"
UNREAD = "the reply was not read for 30 s while other requests waited"
CANCELLED = "the handler was cancelled"
DRAINING = "the peer is draining"

FAILURES_KEPT_S = 15.0
# A slower coroutine may have blocked the event loop. The next one then waits for a share of its
# time, or a full queue would hold up all calls and cancellations.
SLOW_S, PAUSE_SHARE, PAUSE_MAX_S = 0.05, 0.02, 0.05


@dataclass(frozen=True)
class Request:
    """What the handler of handle_requests() gets. `data` is a JSON value, or bytes. `peer_id` and
    `is_verified` are those of the caller's channel."""

    data: Any
    description: Any
    peer_id: str
    is_verified: bool


@dataclass(frozen=True)
class _Failure:
    message: str


class RequestHandler:
    """The rule: only a running handler outlasts a cancellation."""

    def __init__(self) -> None:
        self.function: Callable[[Request], Any] | None = None
        self.queue = RequestQueue()
        self.is_draining = False
        self.is_unhealthy: Callable[[], bool] = lambda: False
        self.callers: dict[Caller, None] = {}  # that have sent a request, or asked for the load
        self._durations = Durations()
        self._last_ended_at = 0.0
        self._failure_count = 0
        self._concurrency = 0
        self._running_count = self._refused_count = 0
        self._tasks: set[asyncio.Task[None]] = set()
        self.threads = Threads()

    def replace(self, function: Any, concurrency: int, queue: int, max_bytes: float) -> None:
        """Raises AuroraArgumentError."""
        if not callable(function):
            raise AuroraArgumentError(f"handler: {function!r} is not callable")
        if self.is_draining:
            raise AuroraArgumentError("handler: cannot be set after drain(); use a new client")
        for name, value, least in (("concurrency", concurrency, 1), ("queue", queue, 0)):
            if type(value) is not int or value < least:
                raise AuroraArgumentError(
                    f"{name}: must be a whole number of at least {least}, not {value!r:.80}"
                )
        check_max_bytes(max_bytes)
        self.function, self._concurrency = function, concurrency
        self.queue.place_count, self.queue.max_bytes = concurrency + queue, max_bytes
        self.start_waiting()

    def admit(self, incoming: Incoming, is_large: bool) -> bool:
        """Lets a request wait, or replies with an error."""
        limit = size_limit(self.queue.max_bytes, incoming.header["json"])
        self.callers[incoming.caller] = None
        if self.function is None:
            incoming.send_error("no-handler", "the peer has no handler for requests")
        elif self.is_draining:
            incoming.send_error("busy", DRAINING)
        elif incoming.size > limit:
            limit = math.floor(limit)
            text = f"the request has {incoming.size} bytes, and the handler's limit is {limit}"
            incoming.send_error("too-large", text, limit=limit)
        elif (not is_large and self.queue.add_to_backlog(incoming)) or self._find_place(incoming):
            incoming.caller.unfinished[incoming.header["id"]] = incoming
            return True
        else:
            self._refused_count += 1
            incoming.send_error("busy", FULL)
        return False

    def load_for(self, caller: Caller) -> dict[str, Any]:
        """Returns the fields of a `load-reply` frame."""
        refusal, now = None, time.monotonic()
        if self.function is None:
            refusal = "no-handler"
        elif self.is_draining:
            refusal = "draining"
        elif self.is_unhealthy():
            refusal = "unhealthy"
        elif self.queue.displaced_by(Incoming(caller, {}, 0, False)) is None:
            refusal = "busy"
            self._refused_count += 1  # a pool then sends no request
        duration_s = self._durations.answer(now, self._running_count >= self._concurrency)
        return {
            "refusal": refusal, "concurrency": self._concurrency, "held": self.queue.held_count,
            "own": len(caller.held), "ahead": self.queue.count_ahead(caller),
            "duration": None if duration_s is None else duration_s * 1000,
            "failures": 0 if now - self._last_ended_at > FAILURES_KEPT_S else self._failure_count,
        }

    def _find_place(self, incoming: Incoming) -> bool:
        displaced = self.queue.displaced_by(incoming)
        if displaced is None:
            return False
        for one in displaced:
            self.evict(one, FULL)
        self.queue.hold(incoming)
        return True

    def enqueue(self, incoming: Incoming, data: bytes) -> None:
        incoming.data, incoming.task = data, None
        self.queue.add_complete(incoming)
        self.start_waiting()

    def evict(self, incoming: Incoming, message: str) -> None:
        """Takes the place of a request that has not started."""
        self.cancel(incoming)
        incoming.send_error("busy", message)

    def cancel(self, incoming: Incoming) -> None:
        if incoming.is_cancelled:
            return
        incoming.is_cancelled = True
        if incoming.task is not None:
            incoming.task.cancel()
        if not incoming.is_running:
            self._finish(incoming)

    def spare_current_task(self) -> None:
        """A handler that closes its own client must not be cancelled halfway through that."""
        for caller in self.queue.holders:
            for incoming in caller.held:
                if incoming.task is asyncio.current_task():
                    incoming.task = None

    def _finish(self, incoming: Incoming) -> None:
        self.queue.remove(incoming)
        if incoming.caller.unfinished.get(incoming.header["id"]) is incoming:
            del incoming.caller.unfinished[incoming.header["id"]]

    def start_waiting(self) -> None:
        while self._running_count < self._concurrency and (incoming := self.queue.take_next()):
            incoming.has_started = incoming.is_running = True
            self._durations.note_start(time.monotonic())
            self._running_count += 1
            spawn(self._run(incoming), self._tasks)

    async def _run(self, incoming: Incoming) -> None:
        started_at, is_coroutine = time.monotonic(), inspect.iscoroutinefunction(self.function)
        thread = Lease(self.threads)
        try:
            outcome = None if incoming.is_cancelled else await self._handle(incoming, thread)
        except Exception as error:  # such as the system's refusal to start a thread
            outcome = _failure(incoming, error)
        if not incoming.is_cancelled:
            self._note_run(started_at, isinstance(outcome, _Failure))
        thread.end()
        incoming.is_running, incoming.task, incoming.data = False, None, b""
        self.queue.remove(incoming)
        try:
            self._reply(incoming, outcome)
        except Exception as error:  # the handler must go on serving the other callers
            incoming.caller.link.budget.fail(error)
        if is_coroutine and (elapsed_s := time.monotonic() - started_at) > SLOW_S:
            await asyncio.sleep(min(elapsed_s * PAUSE_SHARE, PAUSE_MAX_S))
        self._running_count -= 1
        self.queue.end_turn(incoming.caller)
        self.start_waiting()

    def _note_run(self, started_at: float, has_failed: bool) -> None:
        self._last_ended_at = time.monotonic()
        self._failure_count = self._failure_count + 1 if has_failed else 0
        if not has_failed:
            self._durations.note_success(self._last_ended_at, self._last_ended_at - started_at)

    def _reply(self, incoming: Incoming, outcome: Payload | _Failure | None) -> None:
        if isinstance(outcome, _Failure) and not incoming.is_cancelled:
            incoming.send_error("failed", outcome.message)
        elif isinstance(outcome, Payload) and not incoming.is_cancelled:
            header = {"type": "reply", "id": incoming.header["id"]}
            incoming.task = incoming.caller.link.reply(header, outcome)
            if incoming.task is not None:
                ended = functools.partial(self._reply_ended, incoming, outcome)
                incoming.task.add_done_callback(ended)
                return
        elif incoming.writer is not None and not incoming.is_cancelled:
            header = {"type": "end", "id": incoming.header["id"]}
            incoming.caller.link.reply({**header, "seq": incoming.writer.frame_count})
        self._finish(incoming)

    def _reply_ended(self, incoming: Incoming, reply: Payload, sending: asyncio.Task[None]) -> None:
        if not sending.cancelled() and sending.exception():
            log.debug("a reply was not delivered: %s", sending.exception())
        reply.view.release()  # an exception's traceback would keep the memory
        self._finish(incoming)

    async def _handle(self, incoming: Incoming, thread: Lease) -> Payload | _Failure | None:
        """Returns None for a cancelled request, and once all parts of a stream are sent."""
        result = await self._call_function(incoming, thread)
        if not isinstance(result, PartSource):
            return result
        is_loop_ending = False
        try:
            if incoming.is_cancelled:
                return None
            incoming.task = asyncio.current_task()
            if "window" not in incoming.header:
                return await _join_parts(incoming, result, thread)
            await self._send_parts(incoming, result, thread)
            return None
        except PartError as error:
            return _Failure(str(error))
        except asyncio.CancelledError:
            is_loop_ending = not incoming.is_cancelled
            return _Failure(CANCELLED)
        finally:
            incoming.task = None  # a cancellation must not interrupt the generator's `finally`
            closing = result.close(thread)
            if not (is_loop_ending and asyncio.isfuture(closing)):  # a thread may block for ever
                await closing

    async def _send_parts(self, incoming: Incoming, source: PartSource, thread: Lease) -> None:
        refused_count = self._refused_count

        def check(is_unread: bool) -> None:
            nonlocal refused_count
            is_wanted = refused_count != self._refused_count or self.queue.has_waiting
            refused_count = self._refused_count
            if is_unread and is_wanted and not incoming.is_cancelled:
                self.cancel(incoming)
                incoming.send_error("timeout", UNREAD)

        writer = incoming.writer = PartWriter(incoming.caller.link, incoming.header, check)
        try:
            await _pump(incoming, source, thread, writer.write)
        finally:
            writer.close()

    async def _call_function(
        self, incoming: Incoming, thread: Lease
    ) -> Payload | PartSource | _Failure | None:
        data, incoming.data = incoming.data, b""
        try:
            value, description = parse_content(incoming.header, data)
        except ValueError as error:
            return _Failure(f"the request is not valid JSON: {error}")
        request = Request(value, description, incoming.caller.peer_id, incoming.is_verified)
        call = functools.partial(_call, self.function, request, incoming)
        is_async = inspect.iscoroutinefunction(self.function)
        is_async = is_async or inspect.isasyncgenfunction(self.function)
        result = call() if is_async else await thread.run(call)
        if isinstance(result, (Payload, PartSource, _Failure)):
            return result
        if incoming.is_cancelled:
            if inspect.iscoroutine(result):
                result.close()
            return None
        incoming.task = asyncio.current_task()
        try:
            while inspect.isawaitable(result):
                result = await result
        except asyncio.CancelledError:  # also if the handler has awaited a cancelled task
            return _Failure(CANCELLED)
        return encode_reply(result)


async def _pump(
    incoming: Incoming, source: PartSource, thread: Lease,
    write: Callable[[Payload], Awaitable[None]],
) -> None:
    """Tests `is_cancelled`, because a generator may swallow the cancellation of its task."""
    while not incoming.is_cancelled:
        started_at = time.monotonic()
        part = await source.next(thread)
        if part is None or incoming.is_cancelled:
            return
        await write(part)
        await yield_to_loop(started_at)


async def _join_parts(incoming: Incoming, source: PartSource, thread: Lease) -> Payload:
    """A caller without a window cannot receive parts."""
    joined = JoinedParts(MAX_BYTES)

    async def add(part: Payload) -> None:
        data = bytes(part.view)
        value = parse_json(data) if part.is_json else data
        joined.add(Transfer(value, part.description), len(data))

    await _pump(incoming, source, thread, add)
    return encode_payload(*joined.reply())


def _call(function: Any, request: Request, incoming: Incoming) -> Any:
    """Returns a Payload, a PartSource, a _Failure or an awaitable."""
    try:
        result = function(request)
        return result if inspect.isawaitable(result) else encode_reply(result)
    except BaseException as error:  # in a thread, even SystemExit would reach nobody
        return _failure(incoming, error)


def _failure(incoming: Incoming, error: BaseException) -> _Failure:
    log.error("%s: the request's handler has failed", incoming.caller.peer_id, exc_info=error)
    try:
        return _Failure(str(error) or type(error).__name__)
    except Exception:  # a faulty __str__() must not cost the handler its place
        return _Failure(type(error).__name__)
