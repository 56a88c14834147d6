# SPDX-License-Identifier: Apache-2.0
"""Calls the program's callbacks, in the right order and thread."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import functools
import queue
import threading
import weakref
from typing import Any, Callable, Generic, Iterator, TypeVar, overload

from .errors import AuroraArgumentError, log
from .loop import now_s

T = TypeVar("T")

EVENTS = (
    "on_peer_discovered",
    "on_peer_connected",
    "on_peer_disconnected",
    "on_data_received",
    "on_peer_up",
    "on_peer_update",
    "on_peer_down",
    "on_message",
    "on_missed",
    "on_state",
)
# If unread messages take more memory than this, the client throttles reading.
WAITING_MAX_BYTES = 64 * 1024 * 1024
CALL_BYTES = 1000  # memory overhead of a message, besides its text
WAITING_MAX = 1000  # group messages are dropped while more than this many messages are unread
BEHIND_S = 1.0  # how long a group message waits for space in the queue before it is dropped
# Interval of throttled reads. Before each one, the client sends a pong, which renews the lease.
PACE_S = 0.25
HEARD_MAX = 1000  # message ids to remember; a node stores at most this many messages for a peer
LOOK_S = 0.01  # how often to check whether the queue has space again

Callback = Callable[..., Any]
Function = TypeVar("Function", bound=Callback)


class Line:
    """Calls functions one after another in a separate thread, so that callbacks can make blocking
    calls to the client."""

    def __init__(self) -> None:
        self._begin()

    def _begin(self) -> None:
        self._waiting: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._sizes = [0, 0]  # bytes queued so far, and bytes taken from the queue so far
        self._thread: threading.Thread | None = None

    def put(self, callback: Callback, *arguments: Any, size: int = 0) -> None:
        self._sizes[0] += size
        self._waiting.put((callback, arguments, size))
        if self._thread is None:
            self._thread = threading.Thread(
                target=_work, args=(self._waiting, self._sizes), daemon=True,
                name="aurora-callbacks",
            )
            self._thread.start()

    def close(self, is_dropped: bool = True) -> threading.Thread | None:
        """Ends the thread after all queued calls, or drops them if `is_dropped` is true. The object
        can be used again afterwards."""
        waiting, thread = self._waiting, self._thread
        self._begin()
        with contextlib.suppress(queue.Empty):
            while is_dropped:
                waiting.get_nowait()
        waiting.put((None, (), 0))
        return thread


def _work(waiting: queue.SimpleQueue[Any], sizes: list[int]) -> None:
    while True:
        callback, arguments, size = waiting.get()
        if callback is None:
            return
        sizes[1] += size
        try:
            callback(*arguments)
        except (Exception, SystemExit):  # keep calling the other callbacks
            log.exception("a callback raised")
        del callback, arguments  # references would keep the client from being garbage-collected


class Mailbox(Line):
    """The queue of messages from other peers. `deliver` passes each one to the program."""

    def __init__(self, deliver: Callback) -> None:
        super().__init__()
        self._deliver = deliver
        # Number of dropped messages per group that on_missed has not reported yet.
        self._lost: dict[str, int] = {}

    async def has_room(self, patience_s: float = PACE_S, is_for_group: bool = False) -> bool:
        """Returns True as soon as the queue has space, or False after `patience_s`. Group messages
        may fill only half of the queue, because they can be dropped if necessary."""
        ends = now_s() + patience_s
        while self._is_full(is_for_group):
            if now_s() >= ends:
                return False
            await asyncio.sleep(LOOK_S)
        return True

    def _is_full(self, is_for_group: bool) -> bool:
        size = self._sizes[0] - self._sizes[1]
        if is_for_group:
            return self._waiting.qsize() >= WAITING_MAX or size >= WAITING_MAX_BYTES // 2
        return size >= WAITING_MAX_BYTES

    async def take(self, message: dict[str, Any]) -> None:
        """Adds a message to the queue. If the program is too slow for a group's messages, drops and
        counts them, and reports the number later."""
        group = message.get("group")
        if group is not None:
            lost = self._lost.pop(group, 0)
            if lost and await self.has_room(0, is_for_group=True):
                self.put(self._deliver, {"type": "missed", "group": group, "count": lost})
                lost = 0
            if lost or not await self.has_room(BEHIND_S, is_for_group=True):
                is_notice = message.get("type") == "missed"
                self._lost[group] = lost + ((message.get("count") or 1) if is_notice else 1)
                return
        self.put(self._deliver, message, size=message.get("size", 0) + CALL_BYTES)


class Unread:
    """Messages with an id that no callback has got yet. They are not confirmed, so the node keeps
    them, too, and limits their number. Only the mailbox's thread uses this object."""

    def __init__(self) -> None:
        self.messages: dict[str, dict[str, Any]] = {}  # by id, oldest first
        self._heard_ids: collections.deque[str] = collections.deque(maxlen=HEARD_MAX)

    def take(self) -> tuple[dict[str, Any], bool]:
        """Removes the oldest message. Returns it, and False if it has come before: if a node
        crashes, the next one may send it again."""
        message_id = next(iter(self.messages))
        is_new = message_id not in self._heard_ids
        if is_new:
            self._heard_ids.append(message_id)
        return self.messages.pop(message_id), is_new


class Callbacks:
    """The callbacks of one client. No lock is needed, because changing and copying lists is atomic
    in Python."""

    def __init__(self) -> None:
        self.listed: dict[str, list[tuple[Callback, bool]]] = {event: [] for event in EVENTS}
        self.of_groups: dict[str, Callback] = {}
        self.loops: weakref.WeakSet[Told[Any]] = weakref.WeakSet()
        self.call: Callback = _call

    def name_of(self, event: str) -> str:
        """Returns the full name of an event, for example `on_peer_up` for `peer_up`. Raises
        AuroraArgumentError, which is a ValueError, for an unknown one."""
        name = event if event.startswith("on_") else f"on_{event}"
        if name not in self.listed:
            known = ", ".join(self.listed)
            raise AuroraArgumentError(f"event: unknown: {event!r}; there are {known}")
        return name

    def remove(self, event: str, callback: Callback | None) -> None:
        """Removes a callback, or all callbacks of the event if it is None."""
        listed = self.listed[self.name_of(event)]
        listed[:] = [one for one in listed if callback is not None and one[0] != callback]

    def fire(self, event: str, *arguments: Any) -> None:
        """Calls the callbacks in the order in which they were added. If one raises, the others are
        still called."""
        for one in list(self.listed[event]):
            if one[1]:
                try:
                    self.listed[event].remove(one)
                except ValueError:
                    continue  # another thread has already called this one-time callback
            self.call(event, one[0], arguments)


class Hearer:
    """The part of a client that manages callbacks."""

    _callbacks: Callbacks

    @overload
    def on(self, event: str) -> Callable[[Function], Function]: ...

    @overload
    def on(self, event: str, callback: Function) -> Function: ...

    def on(self, event: str, callback: Any = None) -> Any:
        """Adds a callback for an event. It is called in the thread in which the event occurs.

        - `on_peer_discovered(peer)`: discover() has found a peer, or start_watch() a new one
        - `on_peer_connected(peer, socket)`, `on_peer_disconnected(peer)`: a direct TCP connection
        - `on_data_received(bytes, info)`: data on such a connection, without a handler
        - `on_peer_up(peer)`, `on_peer_update(peer)`, `on_peer_down(peer, reason)`: start_watch()
        - `on_state(state, reason)`: this peer's `state` has changed
        - `on_message(sender, data)`: a message that the peer with the id `sender` has sent with
          send(). Needs heartbeats, and starts them. Messages that can wait, such as those of
          `aurora send`, wait until there is a callback
        - `on_missed(group, count)`: the number of lost messages to a joined group, because this
          client was too slow or the network was cut; or `None` if that is unknown, because the
          client has changed nodes

        The names also work without `on_`. Raises AuroraArgumentError for other names. Without a
        callback, this is a decorator: `@client.on("message")`.

        With AsyncAuroraP2PClient, the callback is a function or a coroutine function, and runs
        in the current event loop. There is one more event: `on_connection(channel)`, when
        another peer has opened a channel to this one with connect(). It needs aiortc, too, and
        starts heartbeats.
        """
        return self._add(event, callback, False)

    def once(self, event: str, callback: Any = None) -> Any:
        """Like on(), but for the next event only."""
        return self._add(event, callback, True)

    def off(self, event: str, callback: Callback | None = None) -> None:
        """Removes a callback, or all callbacks of the event if none is given."""
        self._callbacks.remove(event, callback)

    def _add(self, event: str, callback: Any, is_once: bool) -> Any:
        if callback is None:
            return functools.partial(self._add, event, is_once=is_once)
        name = self._callbacks.name_of(event)
        if not callable(callback):
            raise AuroraArgumentError(f"callback: {callback!r} cannot be called")
        self._callbacks.listed[name].append((callback, is_once))
        self._hears(name)
        return callback

    def _hears(self, event: str) -> None:
        """Starts what a new callback for this event needs, such as heartbeats."""
        raise NotImplementedError


def _call(event: str, callback: Callback, arguments: tuple[Any, ...]) -> None:
    try:
        callback(*arguments)
    except Exception:
        log.exception("a callback for %s raised", event)


class Told(Generic[T]):
    """Collects the arguments of each occurrence of an event as a tuple, until this object or the
    client is closed. None marks the end."""

    def __init__(self, client: Hearer, event: str, arrived: Any) -> None:
        def hear(*told: Any) -> None:
            # Do not use `self` here: the client's list of callbacks would keep this object alive.
            arrived.put_nowait(told)

        callbacks = client._callbacks
        self._arrived = arrived
        self._end = functools.partial(callbacks.call, event, arrived.put_nowait, (None,))
        self._hear_no_more = functools.partial(callbacks.remove, event, hear)
        callbacks.loops.add(self)
        client.on(event, hear)

    def close(self) -> None:
        """Ends loops over this object. May be called from any thread."""
        self._hear_no_more()
        self._end()

    def __del__(self) -> None:
        self._hear_no_more()


class Events(Told[T], Iterator[T]):
    """An iterator over the arguments of an event."""

    def __init__(self, client: Hearer, event: str) -> None:
        super().__init__(client, event, queue.SimpleQueue())

    def __next__(self) -> T:
        told: T | None = self._arrived.get()
        if told is None:
            self._end()  # wake any other threads that iterate over the events
            raise StopIteration
        return told


def weakly(method: Callable[..., T]) -> Callable[..., T | None]:
    """Wraps a method so that it does not keep its object alive. Once the object is gone, calls
    return None."""
    found: weakref.WeakMethod[Callable[..., T]] = weakref.WeakMethod(method)

    def call_it(*arguments: Any) -> T | None:
        still = found()
        return None if still is None else still(*arguments)

    return call_it
