# SPDX-License-Identifier: Apache-2.0
"""Takes the parts of a reply from whatever a handler has returned, and closes that afterwards."""

from __future__ import annotations

import asyncio
import collections
import functools
import inspect
import time
from collections.abc import AsyncIterable, Iterator
from typing import Any, Awaitable

from ..base.errors import log
from ..base.loop import Changing
from .file_parts import file_parts, is_file, refusal
from .payload import Payload, encode_payload
from .request_threads import Lease
from .transfer_messages import Transfer

# Waking a thread costs as much as sending a token, so an iterator makes a batch of parts once that
# many in a row were fast. A slow one must not continue yet: it may hold Python's global lock, and
# so delay the part that it has just yielded.
BATCH_PARTS, BATCH_MAX_BYTES, FAST_STEP_S = 32, 32 * 1024, 0.001
CLOSING_FAILED = "closing the iterator of a reply has failed"


def encode_reply(result: Any) -> Payload | PartSource:
    """Takes what a handler has returned. Raises AuroraArgumentError."""
    data, description = result if isinstance(result, Transfer) else (result, None)
    if isinstance(data, AsyncIterable):
        return _AsyncSource(data, description)
    if is_file(data):
        if inspect.iscoroutinefunction(data.read):
            return _AsyncSource(data, description)
        return _ThreadSource(data, file_parts(data), description)
    if isinstance(data, Iterator):
        return _ThreadSource(data, data, description)
    return encode_payload(data, description)


class PartSource:
    """The rule: a part is copied before the program's iterator continues."""

    def __init__(self, stream: Any, description: Any) -> None:
        self._stream, self._first_description = stream, description

    def _encode(self, part: Any) -> Payload:
        data, description = part if isinstance(part, Transfer) else (part, None)
        default, self._first_description = self._first_description, None
        return encode_payload(data, default if description is None else description)

    async def next(self, thread: Lease) -> Payload | None:
        """Returns None at the end. Raises whatever the iterator raises."""
        raise NotImplementedError

    def close(self, thread: Lease) -> Awaitable[None]:
        """Returns an awaitable, which logs the iterator's exceptions instead of raising them."""
        raise NotImplementedError


class _AsyncSource(PartSource):
    _iterator: Any = None

    async def next(self, thread: Lease) -> Payload | None:
        if self._iterator is None:
            if is_file(self._stream):
                raise refusal(self._stream)
            self._iterator = self._stream.__aiter__()
        try:
            return self._encode(await self._iterator.__anext__())
        except StopAsyncIteration:
            return None

    async def close(self, thread: Lease) -> None:
        """An iterable may own a connection, which its iterator does not close."""
        for one in (self._iterator, self._stream if self._stream is not self._iterator else None):
            try:
                close = getattr(one, "aclose", None) or getattr(one, "close", None)
                if close is not None and inspect.isawaitable(closing := close()):
                    await closing
            except asyncio.CancelledError:
                pass  # its `finally` has awaited a task that it had cancelled
            except Exception:
                log.exception(CLOSING_FAILED)


class _ThreadSource(PartSource):
    """Stays on the handler's thread, as an SQLite cursor or `with torch.no_grad()` requires."""

    def __init__(self, stream: Any, iterator: Iterator[Any], description: Any) -> None:
        super().__init__(stream, description)
        self._iterator: Any = iterator
        self._ready: collections.deque[Payload | Exception | None] = collections.deque()
        self._batch: asyncio.Future[None] | None = None
        self._changing, self._is_closed, self._fast_count = Changing(), False, 0

    async def next(self, thread: Lease) -> Payload | None:
        while not self._ready:
            if self._batch is None or self._batch.done():
                loop = asyncio.get_running_loop()
                self._batch = thread.run(functools.partial(self._make_batch, loop))
                self._batch.add_done_callback(lambda _: self._changing.changed())
            await self._changing.next_change()
        result = self._ready.popleft()
        if isinstance(result, Exception):
            raise result
        return result

    def _make_batch(self, loop: asyncio.AbstractEventLoop) -> None:
        size = 0
        for _ in range(BATCH_PARTS):
            if self._is_closed:
                return
            started_at = time.monotonic()
            self._ready.append(part := self._step())
            is_fast = time.monotonic() - started_at < FAST_STEP_S
            self._fast_count = self._fast_count + 1 if is_fast else 0
            if not isinstance(part, Payload) or self._fast_count < BATCH_PARTS:
                return
            if (size := size + len(part.view)) >= BATCH_MAX_BYTES:
                return
            if len(self._ready) == 1:  # the loop may be waiting, and the next step may be slow
                loop.call_soon_threadsafe(self._changing.changed)

    def _step(self) -> Payload | Exception | None:
        try:
            return self._encode(next(self._iterator))
        except StopIteration:
            return None
        except Exception as error:
            return error
        except BaseException as error:  # SystemExit would stop the event loop
            failure = RuntimeError(str(error) or type(error).__name__)
            failure.__cause__ = error
            return failure

    def close(self, thread: Lease) -> asyncio.Future[None]:
        self._is_closed = True
        return thread.run(self._close)

    def _close(self) -> None:
        stream, self._stream, self._iterator = self._stream, None, None
        try:
            if hasattr(stream, "close"):
                stream.close()
        except BaseException:
            log.exception(CLOSING_FAILED)
