# SPDX-License-Identifier: Apache-2.0
"""Keeps a connection to any node open as long as the client needs one.

When a connection breaks, the client opens another one, and re-registers the peer over it before the
old lease expires.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
import time
from typing import Awaitable, Callable, Protocol

from ..base.errors import (
    AuroraError,
    AuroraRefused,
    AuroraStopped,
    AuroraUnavailable,
    NodeTooOld,
    log,
)
from ..base.loop import Changing, closed_on_error, wait_for, within
from .connection import Connection, Unheard
from .nodes import Message, Nodes, NoWebSocket, explained

RETRY_BASE_S = 0.5
RETRY_CAP_S = 30.0
# After losing a connection, retry at short intervals for this long, to reconnect before the peer's
# lease expires.
URGENT_S = 20.0
URGENT_CAP_S = 1.0
WITHOUT_S = 300.0  # how long to use plain HTTP before trying WebSockets again
# The same after a first refusal, which may have come from the proxy of a node that is restarting.
UNPROVEN_S = 5.0
# Back off before reconnecting if a connection broke after less than this.
BRIEF_S = 5.0


class Backoff:
    """Exponential backoff with random delays, in seconds, so that thousands of clients do not
    reconnect at the same moment after a node has died."""

    def __init__(self, base: float, cap: float) -> None:
        self.base = base
        self.cap = cap
        self._failures = 0

    def worked(self) -> None:
        """Resets the backoff after a success."""
        self._failures = 0

    def next_delay(self) -> float:
        """Returns a random delay from 0 to min(cap, base * 2^failures)."""
        longest = min(self.cap, self.base * 2.0 ** min(self._failures, 60))
        self._failures += 1
        return random.uniform(0.0, longest)


class Lifecycle(Protocol):
    """What a keeper needs from the peer's Life, which documents these members."""

    def needs_connection(self) -> bool: ...
    async def begin(self, connection: Connection) -> None: ...
    async def beat(self) -> None: ...
    async def hear(self, message: Message) -> None: ...
    def failed(self, error: AuroraError) -> None: ...


class Keeper(Changing):
    """Opens connections, and lets Life register the peer over each new one before others may use
    it. Also triggers regular heartbeats, with or without a connection."""

    def __init__(self, nodes: Nodes, life: Lifecycle) -> None:
        super().__init__()
        self._nodes = nodes
        self._life = life
        self._newest: Connection | None = None
        self._task: asyncio.Task[None] | None = None
        self._is_due = self._is_connecting = False
        self._backoff = Backoff(RETRY_BASE_S, RETRY_CAP_S)
        self._without_until = self._opened_at = 0.0
        self._broke_at = -URGENT_S
        # Only a refusal that follows a working HTTP request proves that WebSockets are blocked.
        self._is_block_unproven = False
        self._fault: AuroraError | None = None
        self._token: str | None = None  # the access token of the last attempt to connect
        # Gets the error if all nodes are too old, and None after any other attempt to connect.
        self.on_too_old: Callable[[NodeTooOld | None], None] = lambda error: None

    @property
    def connection(self) -> Connection | None:
        newest = self._newest
        return newest if newest is not None and newest.fault is None else None

    def start(self, every_s: Callable[[], float]) -> None:
        """Starts the task that connects and sends heartbeats at this interval, until stop()."""
        if self._task is None:
            self._is_connecting = True
            self._task = asyncio.ensure_future(self._run(every_s))

    async def stop(self) -> None:
        """Stops the task, but leaves the connection open."""
        task, self._task = self._task, None
        if task is not None:
            task.cancel()
            await asyncio.wait({task})
        self._is_connecting = False
        self.changed()

    def close(self) -> None:
        """Closes the connection."""
        if self.connection is not None:
            self.connection.close()

    def look(self) -> None:
        """Triggers the next heartbeat immediately, because something has changed."""
        self._is_due = True
        self.changed()

    async def current(self) -> Connection | None:
        """Returns the open connection, or waits for one that is being opened. Returns None if there
        is neither."""
        await self.until(lambda: self.connection or not self._is_connecting)
        return self.connection

    async def connected(self) -> Connection:
        """Returns the open connection, or waits for the next one. Raises AuroraError if nodes offer
        no WebSocket, or are too old."""
        def is_hopeless() -> bool:
            return not (self._may_connect() or self._is_block_unproven) or self._are_too_old()

        while not (self.connection or is_hopeless()):
            if not self._may_connect():
                self._without_until = 0.0
                self.look()
            await self.next_change()
        if self.connection is None:
            raise (NodeTooOld if self._are_too_old() else AuroraUnavailable)(self.why_not())
        return self.connection

    def spare(self) -> tuple[Callable[[], Awaitable[Connection | None]], Callable[[], None]]:
        """Returns functions that replace and close a watch's own connection, which has no peer.
        Unlike an event stream, a WebSocket notices a frozen node within seconds."""
        opened: list[Connection] = []

        def release() -> None:
            while opened:
                opened.pop().close()

        async def reopen() -> Connection | None:
            release()
            with contextlib.suppress(AuroraError):
                opened.append(await self._nodes.first(lambda url: Connection.open(
                    self._nodes, url, self._life.hear)))
            return opened[0] if opened else None

        return reopen, release

    def why_not(self) -> str:
        """Returns the reason why a call got no answer."""
        if self.connection is not None:
            return "the request timed out"
        return f"not connected: {self._fault or 'no node responded in time'}"

    # --- Background task: connecting and heartbeats ---

    async def _run(self, every_s: Callable[[], float]) -> None:
        was_refused = False
        while self._task is asyncio.current_task():  # stop() clears self._task
            self._is_due = False
            try:
                if self.connection is not None or not await self._connect():
                    await self._life.beat()
                    self._backoff.worked()
                    if was_refused and self.connection is None:
                        # The nodes accept the peer now, so they may also do so over a WebSocket.
                        self._without_until, self._is_due = 0.0, True
                was_refused = False
                delay = min(every_s(), UNPROVEN_S) if self._is_block_unproven else every_s()
            except Exception as error:  # a malformed response can raise anything
                fault = explained(error, self._nodes.urls[0])
                self._life.failed(fault)
                was_refused = not fault.may_succeed_elsewhere
                if fault.may_succeed_elsewhere:
                    # The node is down, which may be why it offered no WebSocket. So allow the next
                    # attempt to open one, instead of staying with plain HTTP.
                    self._without_until = 0.0
                is_urgent = time.monotonic() < self._broke_at + URGENT_S
                self._backoff.cap = URGENT_CAP_S if is_urgent else min(RETRY_CAP_S, every_s())
                delay = self._backoff.next_delay()
            with contextlib.suppress(asyncio.TimeoutError):
                await wait_for(self.until(lambda: self._is_due), delay)

    def _may_connect(self) -> bool:
        """False for a while after nodes have offered no WebSocket, or refused the token."""
        return time.monotonic() >= self._without_until or self.has_new_token()

    def _are_too_old(self) -> bool:
        return isinstance(self._fault, NodeTooOld) and not self._is_connecting

    def replace_token(self, error: AuroraRefused) -> bool:
        """Reconnects with another access token, if there is one and the error calls for it."""
        has_other = self._nodes.token.replace(self._token, error)
        if has_other and self.connection is not None and self.has_new_token():
            self.connection.close(Unheard(error.message))
        return has_other

    def has_new_token(self) -> bool:
        return self._token != self._nodes.token.get()

    async def _connect(self) -> bool:
        try:
            if not self._may_connect() or not self._life.needs_connection():
                return False
            if self._is_block_unproven:
                with contextlib.suppress(AuroraRefused):  # a refusal is a response too
                    await self._nodes.ask("GET", "/health")
            connection = await self._nodes.first(self._open)
        except (AuroraRefused, AuroraUnavailable) as error:
            self._fault = error
            self.on_too_old(error if isinstance(error, NodeTooOld) else None)
            if not _is_lasting(error):
                raise
            log.info("sending heartbeats over plain HTTP: %s", error)
            self._is_block_unproven = not self._is_block_unproven and _lacks_websocket(error)
            pause_s = UNPROVEN_S if self._is_block_unproven else WITHOUT_S
            self._without_until = time.monotonic() + pause_s
            return False
        finally:
            self._is_connecting = False
            self.changed()
        self._newest, self._opened_at = connection, time.monotonic()
        self._is_block_unproven = False
        if self._are_too_old():
            self._fault = None
            self.on_too_old(None)
        connection.task.add_done_callback(lambda _: self._broke(connection))
        self.changed()
        return True

    async def _open(self, url: str) -> Connection:
        self._token = self._nodes.token.used
        connection = await Connection.open(self._nodes, url, self._life.hear)
        with closed_on_error(connection):
            beginning = self._life.begin(connection)
            await within(self._nodes.timeout, beginning, lambda: f"{url}: timed out")
        return connection

    def _broke(self, connection: Connection) -> None:
        if not isinstance(connection.fault, AuroraStopped):
            self._nodes.failed(connection.url, connection.fault)
        self._is_connecting = self._task is not None
        self._broke_at = time.monotonic()
        # A stopping node sends its clients to nodes that are ready, so reconnect immediately.
        is_sent_on = isinstance(connection.fault, Unheard)
        if is_sent_on or self._broke_at > self._opened_at + BRIEF_S:
            self._backoff.worked()
            self.look()
        else:
            asyncio.get_running_loop().call_later(self._backoff.next_delay(), self.look)


def _lacks_websocket(error: AuroraError) -> bool:
    attempts = error.attempts if isinstance(error, AuroraUnavailable) else []
    return isinstance(error, NoWebSocket) or any(_lacks_websocket(one) for _, one in attempts)


def _is_lasting(error: AuroraError) -> bool:
    """Returns True if retrying soon is pointless: the nodes answer, but offer no WebSocket or
    refuse the peer."""
    attempts = error.attempts if isinstance(error, AuroraUnavailable) else []
    return (
        not error.may_succeed_elsewhere
        or isinstance(error, NoWebSocket)
        or any(_is_lasting(one) for _, one in attempts)
    )
