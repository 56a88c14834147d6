# SPDX-License-Identifier: Apache-2.0
"""Sends jobs to other peers, and accepts jobs from them."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import functools
import urllib.parse
from concurrent.futures import Future
from typing import Any, AsyncGenerator, Awaitable, Callable, Iterator, Mapping, TypeVar, overload

from ..base.at_call import copies
from ..base.errors import AuroraArgumentError, AuroraError, AuroraRefused, AuroraUnavailable, log
from ..base.joining import join_parts
from ..base.loop import Changing, blocking, like, now_s, wait_for, within
from ..registry import arguments
from ..registry.arguments import Texts
from ..registry.finding import Finder
from ..registry.identity import check
from ..transport.connection import Connection, Unheard, always
from ..transport.nodes import Message
from ..transport.websocket import check_installed
from .working import JOBS, Job, begun, copy_data, is_of_loop, packed, unpacked, wants_job

Function = TypeVar("Function", bound=Callable[..., Any])

ANSWER_TIMEOUT_S = 30.0
MOMENT_S = 0.001
LATE_S = 1.0  # extra time after the deadline for the node to report the job's outcome
AHEAD_MAX_BYTES = 256 * 1024  # throttle reading while this much of an answer is unread
PACE_S = 2.0  # seconds between throttled reads; the node disconnects after 20 s without a read


def _left_s(ends: float) -> float:
    """Returns the time left until a call's deadline, but at least MOMENT_S."""
    return max(ends - now_s(), MOMENT_S)


def _lost(error: AuroraError) -> AuroraRefused:
    reason = f"no answer was received; the job may have run: {error}"
    return AuroraRefused("ask", 504, reason, "lost")


def question_of(
    archetype: Texts, metadata: Mapping[str, Any] | None, to: str | None, key: str | None,
    exclude: str | None, data: Any, min_reputation: float | None = None,
) -> Message:
    filters = arguments.filters(archetype, metadata, None, min_reputation)
    if to is not None and not (to == "all" and filters):
        if archetype or metadata or key is not None:
            raise AuroraArgumentError("to: a peer ID cannot be combined with a filter")
        return {"to": to, **packed(data)}
    if not filters:
        raise AuroraArgumentError("archetype: specify an archetype, a filter or a peer ID")
    filters += [("exclude", exclude)] if exclude is not None else []
    filters += [("key", key)] if key is not None else []
    everybody = {} if to is None else {"to": to}
    return {"query": urllib.parse.urlencode(filters), **everybody, **packed(data)}


def _take_ticket(question: Message, moved: Message) -> None:
    """Stores the ticket from a stopping node's `moved` message in the request. With a ticket, the
    next node continues the job. Without one, no peer has begun the job, so it is sent again."""
    question.pop("ticket", None)
    if moved.get("ticket"):
        question["ticket"] = moved["ticket"]


def _begin(
    connection: Connection, question: Message, ends: float, put: Callable[[Message], Any]
) -> asyncio.Future[Message]:
    """Sends a job, or continues one that has a ticket. Calls put() with the parts of its answer."""

    async def hear(part: Message) -> None:
        if part["type"] == "moved":
            _take_ticket(question, part)
        else:
            _warn(part)
            put(part)

    limit = {"timeout_ms": int(_left_s(ends) * 1000)}
    kind = "continue" if "ticket" in question else "ask"
    return connection.ask(kind, {**question, **limit}, hear)


def _is_lost(question: Message, error: AuroraRefused) -> bool:
    """Returns True if a job with a ticket cannot go on at this node."""
    return "ticket" in question and error.outcome is None


def _warn(part: Message) -> None:
    """Logs a worker's warning, which says, for example, that its answer may be incomplete."""
    if warning := part.get("headers", {}).get("X-Worker-Warning"):
        log.warning("the answer of %r has a warning: %r", part.get("from"), warning)


def _read(question: Message, part: Message) -> list[Any]:
    """Returns the decoded data of a part, if it has any. If the job went to all peers, adds the
    peer's id, and returns errors as data."""
    if not ("query" in question and "to" in question):
        return [unpacked(part)] if "data" in part else []
    if "from" not in part:
        return []
    said = {"error": part["error"]} if "error" in part else {"data": unpacked(part)}
    return [{"from": part["from"], **said}]


async def _whole(
    connection: Connection, question: Message, told: list[Message], ends: float,
    ended: Callable[[asyncio.Future[Message]], None],
) -> Any:
    """Returns the complete answer. If it arrives in parts, collects them in `told`, after any from
    an earlier node. Joins strings and bytes, and returns other data as a list."""
    answer = _begin(connection, question, ends, told.append)
    answer.add_done_callback(ended)
    last = await within(_left_s(ends) + LATE_S, answer, lambda: f"{connection.url}: timed out")
    if not told:
        return unpacked(last)
    return join_parts([said for part in [*told, last] for said in _read(question, part)])


class Asker(Finder):
    """The part of a client that sends jobs to other peers, and accepts jobs from them."""

    _function: Callable[..., Any] | None = None
    _wants_job = False
    _function_loop: asyncio.AbstractEventLoop | None = None
    _interactions: collections.deque[dict[str, Any]]

    def interactions(self) -> list[dict[str, Any]]:
        """Returns the outcomes of this client's jobs since the last call, for programs that compute
        their own reputation: {"peer_id": id, "type": "ask", "success": bool}, oldest first. Keeps
        the last 1,000. Omits invalid jobs, jobs sent with to="all", and jobs that reached no
        peer."""
        count = len(self._interactions)
        return [self._interactions.popleft() for _ in range(count)]

    def _ended(self, question: Message, answer: asyncio.Future[Message]) -> None:
        """Remembers how a job has ended."""
        error = None if answer.cancelled() else answer.exception()
        if not answer.cancelled() and error is None:
            _warn(answer.result())
        peer_id = question.get("to")
        if answer.cancelled() or peer_id == "all":
            return
        if error is None:
            peer_id = answer.result().get("from")
        elif isinstance(error, AuroraRefused) and error.outcome in ("failed", "lost"):
            peer_id = None if 400 <= error.status < 500 else error.peer_id or peer_id
        else:
            return
        if peer_id is not None:
            seen = {"peer_id": peer_id, "type": "ask", "success": error is None}
            self._interactions.append(seen)

    @blocking
    async def ask(
        self,
        archetype: Texts = None,
        data: Any = None,
        *,
        metadata: Mapping[str, Any] | None = None,
        to: str | None = None,
        key: str | None = None,
        wait: bool = False,
        repeat: bool = False,
        timeout: float = ANSWER_TIMEOUT_S,
        min_reputation: float | None = None,
    ) -> Any:
        """Submits a job to an idle matching worker, and returns its answer. The caller does not
        need to be registered.

        archetype, metadata: select the workers, as in discover(). Alternatively, `to` names one
            worker. With to="all", every matching worker runs the job. The answer is then a list,
            and each item of parts() is {"from": id, "data": data}, or has an "error" instead of
            data.
        key: jobs with the same key go to the same worker while it is available.
        data: any JSON, or bytes, of up to 1 MiB.
        wait: waits for a suitable peer if there is none.
        repeat: retries on another worker if the first one is lost, so the job may run twice.
        timeout: the time limit for the whole job, in seconds.
        min_reputation: as in discover().

        Raises AuroraRefused. Its `outcome` is "nobody" (no worker matches), "busy" (the job was not
        started), "lost" (it may have run) or "failed" (`reason` has the worker's message). Raises
        AuroraUnavailable if no node can be reached.
        """
        question = question_of(archetype, metadata, to, key, None, data, min_reputation)
        question.update(wait=bool(wait), repeat=bool(repeat), moves=self._nodes.knows_others)
        ends, was_lost = now_s() + arguments.seconds("timeout", timeout), False
        told: list[Message] = []
        while True:
            connection = None
            try:
                connecting = self._with_room()
                connection = await within(_left_s(ends), connecting, self._life.why_not)
                ended = functools.partial(self._ended, question)
                return await _whole(connection, question, told, ends, ended)
            except Unheard:
                # Try the next node. If a peer has already begun the job, `question` contains a
                # ticket to continue it there.
                pass
            except AuroraRefused as error:
                is_vain = was_lost and error.outcome in ("nobody", "busy")
                if is_vain or _is_lost(question, error):
                    raise _lost(error) from error
                raise
            except AuroraUnavailable as error:
                was_lost = was_lost or connection is not None
                told.clear()
                question.pop("ticket", None)
                if was_lost and (_left_s(ends) == MOMENT_S or not repeat):
                    raise _lost(error) from error
                if connection is None:
                    raise
            finally:
                if connection is not None:
                    self._give_back(connection)

    async def _with_room(self) -> Connection:
        """Returns a connection on which another request may be sent, and reserves a slot for it.
        The caller must pass it to _give_back(). A stopping node takes no more jobs, but its
        connection may stay open for a while, until other jobs are done. The job then gets a
        connection of its own to the next node."""
        connection = await self._life.connected()
        if connection.is_leaving:
            self._nodes.failed(connection.url)
            connection = await self._connect(always)
        await connection.room.acquire()
        return connection

    def _give_back(self, connection: Connection) -> None:
        connection.room.release()
        if connection is not self._life.keeper.connection:
            connection.close()

    async def _connect(self, has_room: Callable[[], Awaitable[bool]]) -> Connection:
        """Opens a connection that is only for a job."""

        async def hear(_: Message) -> None:
            """Ignores messages that do not belong to the answer."""

        return await self._nodes.first(
            lambda url: Connection.open(self._nodes, url, hear, has_room)
        )

    async def _parts(
        self,
        archetype: Texts = None,
        data: Any = None,
        *,
        metadata: Mapping[str, Any] | None = None,
        to: str | None = None,
        key: str | None = None,
        wait: bool = False,
        timeout: float = ANSWER_TIMEOUT_S,
        min_reputation: float | None = None,
    ) -> AsyncGenerator[Any, None]:
        own = self.peer_id if self._function is not None else None
        question = question_of(archetype, metadata, to, key, own, data, min_reputation)
        question.update(wait=bool(wait), moves=self._nodes.knows_others)
        ends = now_s() + arguments.seconds("timeout", timeout)
        arrived: list[Message] = []
        change = Changing()

        def put(part: Message) -> None:
            arrived.append(part)
            change.changed()

        async def has_room() -> bool:
            room = change.until(lambda: not sum(one["size"] for one in arrived) > AHEAD_MAX_BYTES)
            with contextlib.suppress(asyncio.TimeoutError):
                await wait_for(room, PACE_S)
                return True
            return False

        # Use a separate connection for this answer, so that slow reading throttles only this
        # worker, and closing the connection cancels only this job.
        async def connect() -> Connection:
            connecting = self._connect(has_room)
            return await within(_left_s(ends), connecting, lambda: "no node responded")

        def begin() -> asyncio.Future[Message]:
            answer = _begin(connection, question, ends, put)
            answer.add_done_callback(lambda _: change.changed())
            answer.add_done_callback(functools.partial(self._ended, question))
            return answer

        def silent() -> str:
            return f"{connection.url}: timed out"

        connection = await connect()
        try:
            answer, is_last = begin(), False
            while not is_last:
                if not (arrived or answer.done()):
                    more = change.until(lambda: arrived or answer.done())
                    await within(_left_s(ends) + LATE_S, more, silent)
                if not arrived and isinstance(answer.exception(), Unheard):
                    self._nodes.failed(connection.url)
                    connection = await connect()
                    answer = begin()
                    continue
                is_last = not arrived
                part = answer.result() if is_last else arrived.pop(0)
                change.changed()
                for said in _read(question, part):
                    yield said
        except AuroraRefused as error:
            raise (_lost(error) if _is_lost(question, error) else error) from error
        except AuroraUnavailable as error:
            raise _lost(error) from error
        finally:
            connection.close()

    @copies("data", copy_data)
    @like(_parts)
    def parts(self, *given: Any, **more: Any) -> Iterator[Any]:
        """Like ask(), but returns an iterator over the parts of the answer as they arrive. The
        worker stops if you leave the loop, and pauses while more than 256 KiB are unread."""
        parts = self._parts(*given, **more)
        with contextlib.suppress(StopAsyncIteration):
            while True:
                yield self._loop.run(parts.__anext__)

    # --- Answering jobs from other peers ---

    @overload
    def answer(self, function: Function, jobs: int = 1) -> Function: ...

    @overload
    def answer(self, function: None = None, jobs: int = 1) -> Callable[[Function], Function]: ...

    def answer(self, function: Any = None, jobs: int = 1) -> Any:
        """Makes this peer a worker that runs up to `jobs` jobs at once, each in a thread.
        function(data) returns the answer: a string or bytes of any length, or any JSON value of up
        to 1 MiB. It can also be used as a decorator: `@client.answer`.

        If the function takes a second parameter, `job.sender` is the caller's ID, or None for an
        anonymous caller. For HTTP callers, `job.headers` has the request headers with lowercase
        names, and the function can return a Response(data, status, headers).

        Exceptions are logged, and reported to the caller. Raise ValueError or TypeError if the
        input is invalid. Any other exception counts against the worker.

        A generator answers in parts of up to 256 KiB each, and pauses for a slow reader.
        If the caller cancels the job, a generator is closed, and other results are dropped.

        Starts heartbeats as soon as the peer is registered. The worker runs until stop(), close(),
        deregister() or stop_heartbeat(), each of which waits up to 30 s for running jobs. Its
        capacity is added to its metadata as `jobs`.

        A node drops a worker that stops responding. A single call that holds the GIL, such as sum()
        or a regular expression search, must therefore finish within 10 s, or 20 s with ttl=60.
        """
        if function is None:
            return functools.partial(self.answer, jobs=jobs)
        return self._answer(function, jobs, None)

    def _answer(
        self, function: Function, jobs: int, loop: asyncio.AbstractEventLoop | None
    ) -> Function:
        check("jobs", jobs, JOBS)
        if not callable(function):
            raise AuroraArgumentError(f"function: {function!r} is not callable")
        if loop is None and is_of_loop(function):
            raise AuroraArgumentError("function: a coroutine function needs AsyncAuroraP2PClient")
        check_installed()
        self._function, self._function_loop = function, loop
        self._wants_job = wants_job(function)
        self._life.worker.take(jobs)
        self._listen()
        return function

    def _listen(self) -> None:
        raise NotImplementedError

    def _work(self, job: Job, data: Any) -> Future[bytes]:
        assert self._function is not None
        given = (data, job) if self._wants_job else (data,)
        return begun(self._function, self._function_loop, job, *given)
