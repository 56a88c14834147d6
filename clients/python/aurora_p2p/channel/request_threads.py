# SPDX-License-Identifier: Apache-2.0
"""The threads in which plain functions handle requests.

The standard executors would keep the program from exiting until a running function has returned.
A new thread for each request would lose what numerical libraries cache for each thread.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import queue
from typing import Any, Callable, TypeVar

from ..base.loop import aside

T = TypeVar("T")


class Threads:
    """Has as many daemon threads as requests have needed at once."""

    def __init__(self) -> None:
        self._idle: list[queue.SimpleQueue[Any]] = []  # each thread has a queue of work
        self._kept: set[queue.SimpleQueue[Any]] = set()

    def take(self) -> queue.SimpleQueue[Any]:
        if self._idle:
            return self._idle.pop()
        work: queue.SimpleQueue[Any] = queue.SimpleQueue()
        aside(functools.partial(_serve, work), "aurora-request")
        self._kept.add(work)
        return work

    def put_back(self, work: queue.SimpleQueue[Any]) -> None:
        if work in self._kept:
            self._idle.append(work)
        else:
            work.put(None)

    def release(self) -> None:
        """Lets each thread exit once its request has ended."""
        self._kept.clear()
        while self._idle:
            self.put_back(self._idle.pop())


class Lease:
    """One request's thread, which it gets at first need and keeps until end()."""

    def __init__(self, threads: Threads) -> None:
        self._threads = threads
        self._work: queue.SimpleQueue[Any] | None = None

    def run(self, work: Callable[[], T]) -> asyncio.Future[T]:
        """`work` must not raise an exception. It runs even if the future is cancelled."""
        if self._work is None:
            self._work = self._threads.take()
        future: asyncio.Future[T] = asyncio.get_running_loop().create_future()
        self._work.put((work, future))
        return future

    def end(self) -> None:
        if self._work is not None:
            self._threads.put_back(self._work)


def _settle(future: asyncio.Future[T], result: T) -> None:
    if not future.cancelled():
        future.set_result(result)


def _serve(waiting: queue.SimpleQueue[Any]) -> None:
    """A concurrent future would add two locks and a further turn of the loop to each request."""
    while item := waiting.get():
        with contextlib.suppress(RuntimeError):  # the loop has closed meanwhile
            item[1].get_loop().call_soon_threadsafe(_settle, item[1], item[0]())
        del item  # an idle thread must not keep the data
