# SPDX-License-Identifier: Apache-2.0
"""The iterator that parts() returns, which cancels its request when the program stops reading."""

from __future__ import annotations

import asyncio
import contextlib
import weakref
from typing import Any, AsyncGenerator, AsyncIterator, Callable, Generic, TypeVar

from ..base.errors import AuroraLinkError
from ..base.loop import Changing, spawn

T = TypeVar("T")

_closing_tasks: set[asyncio.Task[Any]] = set()


class ReplyParts(Generic[T]):
    """An asynchronous iterator over the parts of a reply. The first read sends the request.

    Leaving its `async for` or `async with`, cancelling the task that reads it, and aclose() each
    cancel the request. Further reads then raise AuroraLinkError with the code "cancelled", so that
    an incomplete reply never looks complete."""

    def __init__(self, parts: AsyncGenerator[T, None]) -> None:
        self._parts = parts
        self._reader: asyncio.Task[Any] | None = None  # the task that has read last
        self._is_reading = self._is_over = self._is_complete = False
        self._reading = Changing()
        self._on_reader_done = _abandon_if_cancelled(weakref.ref(self))

    def __aiter__(self) -> AsyncIterator[T]:
        return _Loop(self)

    async def __anext__(self) -> T:
        if self._is_complete:
            raise StopAsyncIteration
        if self._is_over:
            raise _cancelled_error()
        if self._is_reading:
            raise RuntimeError("parts: another task is already waiting for the next part")
        task = asyncio.current_task()
        self._watch(task)
        self._is_reading = True
        try:
            return await self._parts.__anext__()
        except BaseException as error:
            # Like asyncio.timeout(), this turns its own cancellation of the task into an error.
            is_interrupted = self._is_over and isinstance(error, asyncio.CancelledError)
            self._is_over, self._is_complete = True, isinstance(error, StopAsyncIteration)
            self._watch(None)
            if is_interrupted and not getattr(task, "uncancel", lambda: 0)():
                raise _cancelled_error() from None
            raise
        finally:
            self._is_reading = False
            self._reading.changed()

    async def __aenter__(self) -> ReplyParts[T]:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Cancels the request, unless it has ended. Another task may be waiting for a part."""
        if self._is_over:
            return
        self._is_over = True
        if self._is_reading and self._reader is not None:
            self._reader.cancel()
            await self._reading.until(lambda: not self._is_reading)
        self._watch(None)
        await self._parts.aclose()

    def _watch(self, reader: asyncio.Task[Any] | None) -> None:
        if reader is not self._reader:
            if self._reader is not None:
                self._reader.remove_done_callback(self._on_reader_done)
            if reader is not None:
                reader.add_done_callback(self._on_reader_done)
            self._reader = reader

    def _abandon(self) -> None:
        """Like aclose(), for the garbage collector, which may run in any thread."""
        if self._reader is not None and not (self._is_over or self._is_reading):
            self._is_over, loop = True, self._reader.get_loop()
            self._watch(None)
            with contextlib.suppress(RuntimeError):  # the event loop has closed
                loop.call_soon_threadsafe(lambda: spawn(self._parts.aclose(), _closing_tasks))

    def __del__(self) -> None:
        self._watch(None)  # asyncio closes the generator


class _Loop(Generic[T]):
    """`break` calls no method of an iterator, and only drops it. So each `async for` gets an object
    of its own, which is dropped even if the program keeps the ReplyParts in a variable."""

    def __init__(self, parts: ReplyParts[T]) -> None:
        self._parts = parts

    def __aiter__(self) -> _Loop[T]:
        return self

    async def __anext__(self) -> T:
        return await self._parts.__anext__()

    async def aclose(self) -> None:
        await self._parts.aclose()

    def __del__(self) -> None:
        self._parts._abandon()


def _abandon_if_cancelled(
    reference: weakref.ref[ReplyParts[T]],
) -> Callable[[asyncio.Task[Any]], None]:
    """A task that ends normally may have read for another one, as in asyncio.wait_for()."""

    def on_done(reader: asyncio.Task[Any]) -> None:
        if reader.cancelled() and (parts := reference()) is not None:
            parts._abandon()

    return on_done


def _cancelled_error() -> AuroraLinkError:
    return AuroraLinkError("the request has ended before its reply was complete", "cancelled")
