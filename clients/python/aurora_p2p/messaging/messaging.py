# SPDX-License-Identifier: Apache-2.0
"""Sends messages to other peers and to groups, and passes incoming ones to the program."""

from __future__ import annotations

import asyncio
import contextlib
import threading
import urllib.parse
from typing import Any, Callable, Iterator, Optional

from ..base.encoding import Snapshot
from ..base.errors import AuroraError, AuroraStopped, log
from ..base.handlers import GeneratorRefused, check_handler, complete
from ..base.loop import aside, blocking, is_task_cancelled, within
from ..base.weak import weakly
from ..registry import arguments
from ..registry.finding import Finder
from ..registry.registration import Registration
from ..transport.connection import Delivery
from ..transport.nodes import Message, Nodes
from ..transport.websocket import check_installed
from .backlog import data_of
from .events import Callback, Callbacks, Handling, Hearer, Mailbox
from .loops import MessageLoop, current_entry, finalize_loops, is_in_callback, new_claim, pair_of
from .message_queue import Claim, Entry, MessageQueue, Reader
from .receiving import ReceivedMessage
from .signatures import sign

OnMessage = Callable[[Optional[str], Any], Any]

# Must exceed 10 s: a node may wait 5 s for a disconnected receiver to reconnect, and another 5 s
# for an answer from the receiver's node.
SEND_TIMEOUT_S = 15.0
LATE_ACKNOWLEDGE_S = 2.0  # timeout for an acknowledgement after close()
# How long waiting messages are kept from a new callback, so that those added with it get them too.
BACKLOG_DELAY_S = 0.05


def _signal_of(data: Any) -> dict[str, Any] | None:
    """Returns the WebRTC signal in a message's data, or None if it is for the program."""
    signal = data.get("rtc") if isinstance(data, dict) else None
    return signal if isinstance(signal, dict) and "session" in signal else None


class Messenger(Hearer, Finder):
    """The part of a client that sends and receives messages."""

    _callbacks: Callbacks
    _registration: Registration
    _mailbox: Mailbox
    _queue: MessageQueue
    _receiver: Reader | None  # exists once the program has called receive()
    _delivering: threading.RLock  # held while the mailbox's thread runs callbacks for a message
    _signalled: Callable[[str, dict[str, Any]], Any] | None
    _room_groups: dict[str, Callable[[Message], Any]]  # their messages bypass the callbacks

    # --- Messages to individual peers ---

    @blocking
    async def send(
        self, peer_id: str, data: Any, timeout: float = SEND_TIMEOUT_S, *, wait: bool = False,
        key: str | None = None,
    ) -> dict[str, Any] | None:
        """Sends any JSON value of up to 1 MiB to another peer, at any node. Returns None when the
        message has been written to that peer's connection. Starts the heartbeats if necessary.

        wait: the node keeps the message until the recipient has acknowledged it, for up to 7 days,
            so the recipient may be offline. Returns {"message": its id, "state": ...}.
        key: an idempotency key of 1 to 128 bytes, which implies `wait`. If you send the same peer
            this key again, it gets only the first message. Default: random.

        Raises AuroraRefused with the node's reason and `status`: 404 if the peer does not exist;
        503 if it has not received the message, so that it is safe to send it again; 504 if the
        outcome is unknown. Raises AuroraUnavailable if there is no connection or no receipt within
        `timeout` seconds. Without a receipt, the message may still have arrived, so repeat it only
        with the same `key`.
        """
        if not self._life.is_made:
            raise AuroraError("send: call register() first; the recipient needs your ID")
        data = Snapshot(data)
        if not wait and key is None:
            await self._ask(timeout, "send", {"to": peer_id, "data": data})
            return None
        queued = {"to": peer_id, "wait": True, "key": arguments.key_of(key), "data": data}
        receipt = await self._ask(timeout, "send", queued)
        return {"message": receipt.get("message"), "state": receipt.get("state")}

    def receive(self, timeout: float | None = None) -> ReceivedMessage | None:
        """Returns the next message, or None after `timeout` seconds. A queued message stays in the
        mailbox until you acknowledge it:

            message = client.receive(30)
            if message is not None:
                with message:  # acknowledges it, or rejects it after an exception
                    print(message.sender, message.data)

        Starts the heartbeats. Each message goes to one caller or loop, after any callbacks of
        on("message"). Raises AuroraStopped once the client is closed.
        """
        return self._receive(*self._start_receiving(timeout))

    def _receive(self, reader: Reader, timeout_s: float | None = None) -> ReceivedMessage | None:
        entry = self._queue.get(new_claim(self._queue, reader), timeout_s)
        return None if entry is None else ReceivedMessage(entry, self._queue, self._post)

    def consume(self, handler: Callable[[ReceivedMessage], Any]) -> None:
        """Calls handler(message) for one message after another, until the client is closed.
        Acknowledges the message if the handler returns. If it raises, logs the exception and
        rejects the message. Raises AuroraArgumentError if the handler is or returns a generator."""
        check_handler("handler", handler)
        with self._consuming() as reader:
            while (message := self._receive(reader)) is not None:
                try:
                    with message:
                        complete(handler(message))
                except GeneratorRefused:
                    raise
                except Exception:
                    log.exception("could not handle %r", message)

    def _start_receiving(self, timeout: float | None) -> tuple[Reader, float | None]:
        """Returns the reader that all calls of receive() share, and the validated timeout."""
        seconds = timeout if timeout in (None, 0) else arguments.seconds("timeout", timeout)
        if self._queue.is_closed:
            raise AuroraStopped("receive: the client is closed")
        if is_in_callback(self._queue):
            raise AuroraError(
                "receive: cannot be called in a message callback, for which it would wait; use "
                "receive() for both messages"
            )
        if self._receiver is None or self._receiver.is_closed:
            self._receiver = self._new_reader()
        return self._receiver, seconds

    @contextlib.contextmanager
    def _consuming(self) -> Iterator[Reader]:
        reader = self._new_reader()
        try:
            with contextlib.suppress(AuroraStopped):
                yield reader
        finally:
            self._queue.end_reader(reader)

    def _new_reader(self) -> Reader:
        check_installed()
        finalize_loops(self._queue)
        reader = Reader()
        self._queue.readers.add(reader)
        self._queue.has_reader = True
        if self._queue.is_closed:
            self._life.listens = True  # for a loop that will run after the next register()
        else:
            self._hears("on_message")
        return reader

    def _post(self, action: str, body: Message, delivery: Delivery | None = None) -> None:
        """Sends a request about the mailbox, and waits for the response, even after close()."""
        path = f"/v1/peers/{urllib.parse.quote(self.peer_id, safe='')}/messages/{action}"

        async def post(nodes: Nodes) -> None:
            if delivery and nodes is self._nodes and await self._reject_here(delivery, body):
                return
            await self._life.with_token(lambda token: nodes.ask("POST", path, body, token=token))

        async def post_alone() -> None:
            with contextlib.closing(self._nodes.fresh()) as nodes:
                await post(nodes)

        try:
            self._loop.run(lambda: post(self._nodes), is_new=False)
        except AuroraStopped:
            aside(lambda: asyncio.run(post_alone())).result()

    async def _reject_here(self, delivery: Delivery, body: Message) -> bool:
        """Rejects a message at the node that must deliver it again. Behind a load balancer, HTTP
        may reach another one. Returns False if the message's connection has ended."""
        try:
            members = {"message": delivery.id, "delay": body.get("delay")}
            await delivery.connection.ask("reject", members)
        except AuroraError:
            return False
        return True

    def messages(self) -> MessageLoop:
        """Iterates over messages as they arrive: `for sender, data in client.messages()`. The loop
        ends when the iterator or the client is closed. Simultaneous loops share the messages.

        A queued message is acknowledged when its loop asks for the next one. If you leave the loop
        in any way, the message is delivered again, unless you have called acknowledge()."""
        return MessageLoop(self._queue, self._new_reader())

    @property
    def message_id(self) -> str | None:
        """The id of the queued message that this callback or loop is handling, which is the same
        if it is delivered again. None for a message that was sent without `wait`."""
        entry = current_entry(self._queue)
        return None if entry is None else entry.id

    def acknowledge(self) -> None:
        """Acknowledges the queued message that this callback or loop is handling, so that it is not
        delivered again, whatever happens next. Does nothing if there is none."""
        entry = current_entry(self._queue)
        if entry is not None:
            self._queue.acknowledge(entry)

    def _acknowledge_late(self, message_id: str) -> None:
        """Acknowledges a message whose handler has outlasted close(). If that fails, the next start
        acknowledges it as a duplicate."""
        nodes, token = self._nodes.fresh(), self._registration.token
        path = f"/v1/peers/{urllib.parse.quote(self.peer_id, safe='')}/messages/ack"

        async def post() -> None:
            with contextlib.closing(nodes):
                asking = nodes.ask("POST", path, {"messages": [message_id]}, token=token)
                await within(LATE_ACKNOWLEDGE_S, asking, lambda: "no response")

        # RuntimeError: no thread can start while the interpreter exits.
        with contextlib.suppress(AuroraError, RuntimeError):
            aside(lambda: asyncio.run(post())).result()

    async def _flush(self) -> None:
        """Waits until the node has read the acknowledgements that were sent so far."""
        connection = self._life.keeper.connection
        if connection is not None:
            await within(LATE_ACKNOWLEDGE_S, connection.ask("heartbeat", {}), self._life.why_not)

    async def _ask(
        self, timeout: float, kind: str, members: Message, is_safe: bool = False
    ) -> Message:
        seconds = arguments.seconds("timeout", timeout)
        return await within(seconds, self._life.ask(kind, members, is_safe), self._life.why_not)

    def _route(self, message: Message) -> None:
        """Takes a message from the connection. Runs in the client's event loop, and never waits."""
        group, signal = message.get("group"), _signal_of(message.get("data"))
        if group is not None:
            self._room_groups.get(group, self._mailbox.add_for_group)(message)
        elif signal is not None:
            if "confirm" in message:
                message["confirm"]()
            (self._signalled or self._decline)(str(message.get("from")), signal)
        elif not self._loop.is_closed:
            self._queue.add(message)
            self._drain_soon()

    def _message_callbacks(self) -> list[Callback]:
        return [callback for callback, _ in self._callbacks.listed["on_message"][:]]

    def _drain_soon(self) -> None:
        """Call this in the client's event loop."""
        if self._callbacks.listed["on_message"] and not self._loop.is_closed:
            self._mailbox.drain_soon()

    def _drain_later(self) -> None:
        """Has the callbacks get the messages that have waited for them."""
        drain = weakly(self._drain_soon)
        if self._callbacks.listed["on_message"]:
            self._loop.soon(lambda: asyncio.get_running_loop().call_later(BACKLOG_DELAY_S, drain))

    def _drain(self) -> None:
        """Passes the waiting messages to the callbacks, but no later ones, which would starve the
        groups. Runs in the mailbox's thread."""
        for _ in range(self._queue.count_uncalled()):
            begun = self._queue.begin_callbacks(lambda: self._callbacks.take("on_message"))
            if begun is None:
                return
            entry, callbacks = begun
            with self._delivering:
                for callback in callbacks:
                    guard = self._guard(entry, callback)
                    try:
                        self._callbacks.call("on_message", callback, pair_of(entry), guard)
                    except SystemExit:  # would end only this thread
                        log.exception("a callback raised an exception")

    @contextlib.contextmanager
    def _guard(self, entry: Entry, callback: Callback) -> Iterator[bool]:
        """Surrounds the call of a callback for a message."""
        is_due, has_returned, is_abandoned = self._queue.is_due(entry), False, False
        try:
            with Handling((self._queue, Claim(entry=entry))):
                yield is_due
            has_returned = is_due
        except asyncio.CancelledError:
            # As when the program exits. The message has not failed, so it must keep its place.
            is_abandoned = is_task_cancelled()
            raise
        finally:
            if not is_abandoned and self._queue.end_callback(entry, callback, has_returned):
                self._loop.soon(lambda: self._reject_soon(entry))

    def _reject_soon(self, entry: Entry) -> None:
        """Leaves the request to the mailbox's thread, because it would block an event loop."""
        message = ReceivedMessage(entry, self._queue, self._post)
        if not self._loop.is_closed:
            self._mailbox.put(message._leave_block, Exception)

    def _await_callbacks(self, timeout_s: float) -> None:
        """Lets a running callback return, so that its message is acknowledged."""
        if self._delivering.acquire(timeout=timeout_s):
            self._delivering.release()

    def _decline(self, sender: str, signal: dict[str, Any]) -> None:
        """Refuses a WebRTC connection, since only AsyncAuroraP2PClient can accept them."""
        if "description" in signal:
            end = {"session": signal.get("session"), "end": "not accepting connections"}
            reply = {"to": sender, "data": {"rtc": sign(self._registration.identity, sender, end)}}
            with contextlib.suppress(AuroraStopped):
                self._loop.submit(lambda: self._ask(self._nodes.timeout, "send", reply))

    def _deliver_to_group(self, message: Message) -> None:
        """Runs in the mailbox's thread."""
        group = message["group"]
        callback = self._callbacks.of_groups.get(group)
        if callback is None:
            return  # the program has just left the group
        if message.get("type") == "missed":
            self._callbacks.fire("on_missed", group, message.get("count"))
        else:
            self._callbacks.call(group, callback, (message.get("from"), data_of(message)))

    # --- Messages to groups ---

    @blocking
    async def join(
        self, group: str, on_message: OnMessage, timeout: float = SEND_TIMEOUT_S
    ) -> None:
        """Joins a group. Once this returns, on_message(sender, data) is called for everything that
        others publish to the group, at any node. `sender` is a peer's ID, or None for a client
        without a peer. Registration is not required. A group name is 1 to 128 bytes long. If you
        join a group again, the new callback replaces the old one.

        If the connection breaks, the client rejoins through the next node. `on_missed(group,
        count)` reports lost messages. Like send(), this starts heartbeats for a registered peer.
        Lasts until leave(), stop() or close(). Raises AuroraError.
        """
        check_handler("on_message", on_message)
        await self._ask(timeout, "join", {"group": group}, is_safe=True)
        self._life.groups.add(group)
        self._callbacks.of_groups[group] = on_message

    @blocking
    async def leave(self, group: str) -> None:
        """Leaves a group. Removes the callback even if this raises AuroraError."""
        callback = self._callbacks.of_groups.pop(group, None)
        self._life.groups.discard(group)
        connection = self._life.keeper.connection
        if callback is not None and connection is not None:
            leaving = connection.ask("leave", {"group": group})
            await within(self._nodes.timeout, leaving, self._life.why_not)

    @blocking
    async def publish(self, group: str, data: Any, timeout: float = SEND_TIMEOUT_S) -> int:
        """Sends any JSON value of up to 1 MiB to all other members of a group, and returns their
        number. Raises AuroraError: AuroraUnavailable if it is unknown whether the message was
        delivered."""
        answer = await self._ask(timeout, "publish", {"group": group, "data": Snapshot(data)})
        return int(answer.get("members") or 0)

    async def _subscribe(self, group: str, relay: Callable[[Message], Any]) -> None:
        """Joins a group of a room. Call _unsubscribe() even if this fails."""
        self._room_groups[group] = relay
        await self._ask(SEND_TIMEOUT_S, "join", {"group": group}, is_safe=True)
        if group in self._room_groups:
            self._life.groups.add(group)

    async def _unsubscribe(self, groups: list[str]) -> None:
        for group in groups:
            self._room_groups.pop(group, None)
            self._life.groups.discard(group)
        connection = self._life.keeper.connection
        if connection is not None:
            for leaving in [connection.ask("leave", {"group": group}) for group in groups]:
                await within(self._nodes.timeout, leaving, self._life.why_not)
