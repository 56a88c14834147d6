# SPDX-License-Identifier: Apache-2.0
"""Decides whether a program still needs a channel whose callback has raised an exception.

The rule: the channel closes once the program has no reference to it, unless the program has read
or sent on it since the exception. A timer alone would close a channel that waits in a queue for a
busy task, or one on which the program only sends from time to time.

To observe the program's references, callbacks get a *handle*: a second object with the same
attributes as the channel. The library itself uses the original.
"""

from __future__ import annotations

import asyncio
import gc
import logging
import sys
import weakref
from typing import TYPE_CHECKING

from .errors import log

if TYPE_CHECKING:
    from .channel import Channel

REASON = "the channel's callback raised an exception"  # the other peer gets this text


class Usage:
    def __init__(self, channel: Channel) -> None:
        self.is_used = False  # since the latest exception
        self.watching: asyncio.Future[None] | None = None
        self._channel = channel
        self._handle: Channel | None = None
        self._released: weakref.ref[Channel] | None = None  # replaces `_handle` after an exception

    def handle(self) -> Channel:
        """Returns the program's object for the channel. It is replaced only if the program has no
        reference with which to compare it."""
        if self._released is not None:
            self._handle, self._released = self._released(), None
        if self._handle is None:
            self._handle = object.__new__(type(self._channel))
            self._handle.__dict__ = self._channel.__dict__
        return self._handle

    def report_exception(self, unused_s: float) -> None:
        """Logs a callback's current exception, and checks the rule every `unused_s`."""
        _log_exception()
        self.stop_watching()
        self.is_used = False
        if self._channel.is_open:
            self.watching = asyncio.ensure_future(self._watch(unused_s))

    def stop_watching(self) -> None:
        if self.watching is not None:
            self.watching.cancel()

    async def _watch(self, unused_s: float) -> None:
        channel, has_warned = self._channel, False
        while True:
            await asyncio.sleep(unused_s)
            if self.is_used or channel._is_being_read or not channel.is_open:
                return
            if not has_warned and self._is_referenced():
                gc.collect()  # an exception's frames are often part of a reference cycle
            if not self._is_referenced():
                channel._abort(REASON)
                return
            if not has_warned:
                has_warned = True
                log.warning("%s: %s, and nothing reads the channel; it stays open because the "
                            "program still refers to it", channel.peer_id, REASON)

    def _is_referenced(self) -> bool:
        """A weak reference counts, because the program may keep its recipients in a WeakSet."""
        if self._handle is not None:
            if weakref.getweakrefcount(self._handle) > 0:
                return True
            self._released, self._handle = weakref.ref(self._handle), None
        return self._released is not None and self._released() is not None


def _log_exception() -> None:
    """Like log.exception(), but leaves only text in the record. A handler that keeps records, such
    as pytest's, would otherwise refer to the channel through the traceback."""
    if log.isEnabledFor(logging.ERROR):
        path, line, function, _ = log.findCaller()
        record = log.makeRecord(log.name, logging.ERROR, path, line,
                                "a callback raised an exception", (), sys.exc_info(), function)
        log.handle(record)
        record.exc_text = record.exc_text or logging.Formatter().formatException(sys.exc_info())
        record.exc_info = None
