# SPDX-License-Identifier: Apache-2.0
"""Runs the client's network activity in an event loop with its own thread.

So the client still answers its node, and keeps its peer registered, while the program or the
program's event loop is busy.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import operator
import os
import selectors
import sys
import threading
import time
import weakref
from concurrent.futures import Future, InvalidStateError
from typing import Any, Awaitable, Callable, Coroutine, Iterator, TYPE_CHECKING, TypeVar

from . import greenlets
from .errors import AuroraError, AuroraStopped, AuroraTimeout, log

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")

T = TypeVar("T")

ENDING_S = 5.0  # how long to wait for running callbacks when closing
AGAIN_S = 1.0
# Longest wait for network events. The loop's clock advances by at most this much at a time, so that
# timers do not expire while the thread is blocked: see _SteadyLoop.
LOOK_S = 0.5

# Event loops inherited through fork(). They are never freed, since closing them would affect the
# parent process.
_of_parents: list[Any] = []


def aside(work: Callable[[], T], name: str = "aurora-aside") -> Future[T]:
    """Runs a blocking function in a daemon thread, which does not keep the program from exiting.
    Needed for address lookups, which cannot be interrupted."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()  # prevents cancellation, which a thread does not support

    def within() -> None:
        try:
            greenlets.isolate()
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=within, daemon=True, name=name).start()
    return future


def join(*threads: threading.Thread | None, timeout: float = ENDING_S) -> int:
    """Waits for threads to end, except the current one. Returns how many are still running."""
    ends = time.monotonic() + timeout
    others = [one for one in threads if one and one is not threading.current_thread()]
    for thread in others:
        thread.join(max(0, ends - time.monotonic()))
    return sum(thread.is_alive() for thread in others)


@contextlib.contextmanager
def closed_on_error(what: Any) -> Iterator[None]:
    """Closes a socket or similar object if the block raises."""
    try:
        yield
    except BaseException:
        what.close()
        raise


def is_task_cancelled(task: asyncio.Task[Any] | None = None) -> bool:
    """True if the task, by default the running one, was itself cancelled, and not only something
    that it awaited. Before Python 3.11, that cannot be told."""
    try:
        task = task or asyncio.current_task()
    except RuntimeError:  # this thread has no running event loop
        return False
    return sys.version_info >= (3, 11) and task is not None and task.cancelling() > 0


async def wait_for(work: Awaitable[T], seconds: float | None) -> T:
    """Like asyncio.wait_for(), but can always be cancelled. Before Python 3.12, asyncio's ignores a
    cancellation that arrives together with the result."""
    task = asyncio.ensure_future(work)
    try:
        # A pause of the program costs up to LOOK_S, which must not use up a short timeout.
        parts = 2 if seconds and seconds < 2 * LOOK_S else 1
        for _ in range(parts):
            await asyncio.wait({task}, timeout=seconds and seconds / parts)
            if task.done():
                return task.result()
    finally:
        if not task.done():
            task.cancel()
            await asyncio.wait({task})
        if not task.cancelled():
            task.exception()  # retrieve the exception, or asyncio logs a warning
    raise asyncio.TimeoutError


async def within(seconds: float | None, work: Awaitable[T], fault: Callable[[], str]) -> T:
    """Returns the result, or raises AuroraTimeout with the message from fault()."""
    try:
        return await wait_for(work, seconds)
    except asyncio.TimeoutError:
        raise AuroraTimeout(fault()) from None


def spawn(work: Awaitable[T], tasks: set[asyncio.Task[Any]]) -> asyncio.Task[T]:
    """Starts a task, and keeps it in `tasks` until it is done."""
    task = asyncio.ensure_future(work)
    tasks.add(task)
    task.add_done_callback(tasks.discard)
    return task


class Changing:
    """A condition variable for tasks of one event loop."""

    def __init__(self) -> None:
        self._waiting: dict[asyncio.Future[None], None] = {}  # a dict, since sets have no order

    async def until(self, holds: Callable[[], T]) -> T:
        """Waits until holds() returns something true, and returns that. Calls it again after each
        change."""
        while True:
            found = holds()
            if found:
                return found
            await self.next_change()

    async def next_change(self) -> None:
        change = asyncio.get_running_loop().create_future()
        self._waiting[change] = None
        try:
            await change
        finally:
            del self._waiting[change]

    def changed(self) -> None:
        """Wakes all tasks that are waiting for a change."""
        for change in list(self._waiting):
            if not change.done():
                change.set_result(None)


class _SteadyLoop(asyncio.SelectorEventLoop):
    """An event loop whose clock pauses while its thread is blocked.

    Another thread may hold Python's global lock for many seconds, for example in sum() or re. With
    a normal clock, all timers would then expire at the same time, and the client would give up on
    its node before reading what the node has sent.
    """

    def __init__(self) -> None:
        # Do not use epoll: after a fork, parent and child would share one epoll instance.
        selector: Any = getattr(selectors, "PollSelector", selectors.SelectSelector)()
        wait, self.pid = selector.select, os.getpid()

        def select(seconds: float | None = None) -> Any:
            events = wait(seconds and min(seconds, LOOK_S))
            if os.getpid() != self.pid:  # a greenlet survives a fork, but the sockets are not ours
                threading.Event().wait()
            return events

        selector.select = select
        self._passed = 0.0
        self._seen = time.monotonic()
        super().__init__(selector)

    def time(self) -> float:
        """Returns the time in seconds. It advances by at most LOOK_S between two calls."""
        now = time.monotonic()
        self._passed += min(now - self._seen, LOOK_S)
        self._seen = now
        return self._passed


def now_s() -> float:
    """Returns the time of the running loop, for deadlines: see _SteadyLoop."""
    return asyncio.get_running_loop().time()


class Loop:
    """An event loop with its own thread, which runs from the first call until end(). If the
    thread dies, all calls fail from then on, and on_death() must wake whatever else is waiting."""

    def __init__(self, on_death: Callable[[], Any] = lambda: None) -> None:
        self._on_death = on_death
        self._death: str | None = None
        self._futures: weakref.WeakSet[Future[Any]] = weakref.WeakSet()
        # Must be reentrant, because the garbage collector may call end() at any time.
        self._lock = threading.RLock()
        self._loop: _SteadyLoop | None = None
        self._thread: threading.Thread | None = None
        self._calls: set[Any] = set()
        self._is_ending = self._has_finished = False
        self.is_closed = False  # if True, calls fail instead of starting the loop

    def _started(self) -> asyncio.AbstractEventLoop:
        if self._loop is None:
            self._loop = _SteadyLoop()
            self._thread = threading.Thread(target=self._run, daemon=True, name="aurora-client")
            try:
                self._thread.start()
            except RuntimeError as error:
                self._loop.close()
                self._loop = self._thread = None
                raise AuroraError(f"cannot start the client's thread: {error}") from error
        return self._loop

    def _is_dead(self) -> bool:
        if self._loop is not None and self._loop.pid != os.getpid():
            self._death = "the process has forked without running Python's fork hooks"
        return self._death is not None

    def _run(self) -> None:
        assert self._loop is not None
        death = "its event loop was stopped"
        try:
            greenlets.isolate()
            self._loop.run_forever()
        except BaseException as error:
            death = repr(error)
        with self._lock:
            self._loop.close()
            self._death = None if self._has_finished else death
            self._loop, self._is_ending, self._has_finished = None, False, False
            futures = list(self._futures) if self._death else None
        if futures is not None:
            log.error("the client's thread has died, so the client stops: %s", death)
            for future in futures:
                with contextlib.suppress(InvalidStateError):
                    future.set_exception(AuroraStopped(f"the client's thread is gone: {death}"))
            self._on_death()

    def submit(self, work: Callable[[], Awaitable[T]], is_new: bool = True) -> Future[T]:
        """Runs a coroutine in the loop. The future gets its result, or AuroraStopped if end() comes
        first. With `is_new` False, it does not start a loop that has ended."""
        with self._lock:
            if self._is_dead():
                raise AuroraStopped(f"the client's thread is gone: {self._death}")
            if self.is_closed or self._is_ending or not (is_new or self._loop):
                raise AuroraStopped("stopped")
            loop = self._started()
            future = asyncio.run_coroutine_threadsafe(self._call(work), loop)
            self._futures.add(future)
            return future

    async def _call(self, work: Callable[[], Awaitable[T]]) -> T:
        task: Any = asyncio.current_task()
        self._calls.add(task)
        # Retrieve the exception. Otherwise asyncio logs a warning if the caller has given up.
        task.add_done_callback(lambda task: task.cancelled() or task.exception())
        try:
            return await work()
        except asyncio.CancelledError:
            if self._is_ending:
                raise AuroraStopped("stopped") from None
            raise
        finally:
            self._calls.discard(task)

    def run(self, work: Callable[[], Awaitable[T]], is_new: bool = True) -> T:
        future = self.submit(work, is_new)
        try:
            return future.result()
        finally:
            future.cancel()  # in case Ctrl-C has interrupted the wait

    def soon(self, callback: Callable[[], Any]) -> None:
        """Calls a function in the loop, if it is running."""
        with self._lock:
            if self._loop is not None:
                self._loop.call_soon_threadsafe(callback)

    def end(self, last: Callable[[], Awaitable[None]], is_needed: bool) -> threading.Thread | None:
        """Cancels all calls, runs `last`, and ends the thread. If the loop is not running, it is
        started for `last` only if `is_needed`."""
        with self._lock:
            if self._is_dead():
                return None
            if not self._is_ending and (is_needed or self._loop is not None):
                loop, self._is_ending = self._started(), True
                asyncio.run_coroutine_threadsafe(self._finish(last), loop)
            return self._thread

    async def _finish(self, last: Callable[[], Awaitable[None]]) -> None:
        try:
            await _broken_off(lambda: self._calls)
            await last()
        except Exception:
            log.exception("error during shutdown")
        await _broken_off(lambda: asyncio.all_tasks() - {asyncio.current_task()})
        self._has_finished = True
        asyncio.get_running_loop().call_later(0, asyncio.get_running_loop().stop)

    def forget(self, work: Any) -> None:
        """Resets this object in a forked child, which does not have the thread. Unfinished calls
        belong to the parent."""
        _of_parents.append((self._loop, work))
        self.__init__(self._on_death)  # type: ignore[misc]


async def _broken_off(tasks: Callable[[], set[Any]]) -> None:
    """Cancels tasks until all have ended. This may take several attempts, because a task can miss a
    cancellation that arrives together with its result."""
    while tasks():
        for task in tasks():
            task.cancel()
        await asyncio.wait(tasks(), timeout=AGAIN_S)


def part_of(part: str, name: str, doc: str) -> Any:
    """Makes a property of the client that reads and sets `name` in its attribute `part`."""

    def put(self: Any, value: Any) -> None:
        setattr(getattr(self, part), name, value)

    return property(operator.attrgetter(f"{part}.{name}"), put, doc=doc)


# --- Blocking and async variants of methods ---
#
# Each method is written once, as a coroutine that runs in the client's event loop. These decorators
# turn it into a blocking method of AuroraP2PClient and a coroutine of AsyncAuroraP2PClient.


def blocking(
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]
) -> Callable[Concatenate[Any, P], T]:
    """Turns a coroutine method into a blocking one, which runs it in the client's `_loop`."""

    @functools.wraps(method)
    def call(self: Any, /, *given: P.args, **more: P.kwargs) -> T:
        result: T = self._loop.run(functools.partial(method, self, *given, **more))
        return result

    return call


def awaited(
    method: Callable[Concatenate[Any, P], T]
) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Turns a method made by blocking() back into a coroutine method, for AsyncAuroraP2PClient,
    whose `sync` is the blocking client."""
    work: Callable[..., Awaitable[T]] = inspect.unwrap(method)

    @functools.wraps(work)
    async def call(self: Any, /, *given: P.args, **more: P.kwargs) -> T:
        result: T = await self._run(functools.partial(work, self.sync, *given, **more))
        return result

    return call


def like(
    method: Callable[Concatenate[Any, P], Any]
) -> Callable[[Callable[..., T]], Callable[Concatenate[Any, P], T]]:
    """Gives a function the signature and documentation of `method`, for type checkers and
    help()."""

    def same(function: Callable[..., T]) -> Callable[..., T]:
        function.__doc__ = function.__doc__ or method.__doc__
        setattr(function, "__signature__", inspect.signature(method))
        return function

    return same
