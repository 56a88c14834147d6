# SPDX-License-Identifier: Apache-2.0
"""A WebRTC data channel to another peer, as an asynchronous iterator over its messages."""

from __future__ import annotations

import asyncio
import contextlib
import math
import sys
import weakref
from typing import Any, AsyncGenerator, Callable, Coroutine, TypeVar, cast

from ..base.at_call import copies
from ..base.encoding import copy_bytes
from ..base.errors import PEER_TOO_OLD, AuroraArgumentError, AuroraLinkError, log
from ..registry.arguments import seconds
from .aiortc_members import SEND_QUEUES
from .load import TOO_OLD, Load
from .message_link import MessageLink
from .payload import encode_payload
from .request_handler import DRAINING
from .reply_parts import ReplyParts
from .request_link import RequestLink
from .request_sender import RequestSender
from .transfer_messages import OnProgress, Transfer, check_on_progress
from .transfer_receiver import MAX_BYTES, check_max_bytes
from .transfer_sender import copy_description
from .transfers import Transfers
from .unread import MessageQueue, UnreadLimit

Method = TypeVar("Method", bound=Callable[..., Any])

MESSAGE_MAX_BYTES = 64 * 1024  # the largest message that all browsers accept
AHEAD_MAX_BYTES = 1024 * 1024  # send() blocks while the send buffer holds more than this
REQUEST_TIMEOUT_S = 120.0
LOOK_S = 0.01  # how often to check the send buffer
LIMIT_MAX = 65535  # of retransmissions and of a message's lifetime, as in browsers
# The other peer gets these texts.
OVERFLOW_REASON = "the channel had too many unread messages"
EXCEPTION_REASON = "the channel's callback raised an exception"
HANDOVER_S = 1.0  # how long a task may take to read a channel that it got from a failed callback


def channel_options(
    label: str, ordered: bool, max_retransmits: int | None, max_packet_life_time: int | None
) -> dict[str, Any]:
    """Checks the options of connect(), and returns them with aiortc's names."""
    if not isinstance(label, str):
        raise AuroraArgumentError(f"label: must be a string, not {label!r}")
    if not isinstance(ordered, bool):
        raise AuroraArgumentError(f"ordered: must be True or False, not {ordered!r}")
    limits = {"max_retransmits": max_retransmits, "max_packet_life_time": max_packet_life_time}
    for name, value in limits.items():
        if value is not None and (type(value) is not int or not 0 <= value <= LIMIT_MAX):
            raise AuroraArgumentError(
                f"{name}: must be a whole number from 0 to {LIMIT_MAX}, not {value!r}"
            )
    if None not in limits.values():
        raise AuroraArgumentError("max_retransmits: cannot be combined with max_packet_life_time")
    if max_packet_life_time == 0:  # aiortc would take this for no limit
        max_retransmits, max_packet_life_time = 0, None
    return {
        "label": label, "ordered": ordered, "maxRetransmits": max_retransmits,
        "maxPacketLifeTime": max_packet_life_time,
    }


def _check_request_options(timeout: float, max_bytes: float, on_progress: OnProgress) -> None:
    if timeout != math.inf:
        seconds("timeout", timeout)
    check_max_bytes(max_bytes)
    check_on_progress(on_progress)


def _backlog_bytes(raw: Any) -> int:
    return int(raw.bufferedAmount) + sum(
        len(chunk.user_data)
        for queue in SEND_QUEUES
        for chunk in getattr(raw.transport, queue, ())
        if chunk.stream_id == raw.id
    )


class _ReadingMethod:
    """Before Python 3.12, asyncio.wait_for() runs a coroutine in a short-lived task of its own. So
    this notes the task that looks the method up. A wrapper would not be a coroutine function."""

    def __init__(self, function: Any) -> None:
        self.__func__ = function

    def __get__(self, channel: Channel | None, owner: type | None = None) -> Any:
        if channel is not None:
            with contextlib.suppress(RuntimeError):  # another thread has no task
                channel._add_reader()
        return self.__func__.__get__(channel, owner)


def _counts_caller_as_reader(method: Method) -> Method:
    return method if sys.version_info >= (3, 12) else cast(Method, _ReadingMethod(method))


class Channel:
    """A data channel. It stays open until either side closes it, or the connection breaks.

    `async for message in channel` iterates over messages until the channel is closed. Messages are
    str or bytes, as they were sent, and by default all arrive, in order. `raw` is aiortc's
    RTCDataChannel. For data of any size, use send_bytes() and receive_bytes(). `is_verified` is
    true if the other end holds the private key of `peer_id`.

    In a room, `metadata` is the other member's, and `identity` is the ID of its identity, or None.
    `missed` is true if that member has dropped messages for us since its previous channel.

    Once the channel has closed, `close_reason` is None if either program has closed the channel or
    its client. Otherwise, it is an AuroraLinkError whose `code` names the cause. The code is
    "refused" on both sides if a client has closed the channel because of too many unread messages,
    or because its callback raised an exception and nothing else was reading it, or if
    the call has exceeded its budget.
    """

    def __init__(
        self, peer_id: str, raw: Any, closed: Callable[[Channel], None],
        transfers: Transfers | None = None, unread: MessageQueue | None = None,
        send_reason: Callable[[Channel, str], asyncio.Future[None]] | None = None,
    ) -> None:
        self.peer_id = peer_id
        self.label: str = raw.label
        self.raw = raw
        self.metadata: dict[str, Any] = {}
        self.identity: str | None = None
        self.missed = False
        self.is_verified = False
        self.close_reason: AuroraLinkError | None = None
        self._link: MessageLink | None = None  # set by the call
        self._requests: RequestLink | None = None  # likewise
        self._session = ""  # likewise
        self._told_closed = closed
        self._unread = unread or MessageQueue(raw, UnreadLimit(math.inf))
        self._send_reason = send_reason
        self._readers: weakref.WeakSet[asyncio.Task[Any]] = weakref.WeakSet()
        self._aborting: asyncio.Future[None] | None = None
        self._closing: asyncio.Future[None] | None = None
        self._transfers = transfers or Transfers(peer_id, lambda *_: None)
        self._sender, self._receiver = self._transfers.add_parent(raw, self._transfer_error)
        self._receiver.on_reason = self._set_reason
        self._unread.on_overflow = self._overflowed
        raw.on("close", self.end)

    @property
    def is_open(self) -> bool:
        """True while messages can be sent."""
        return bool(self.raw.readyState == "open") and not (self._closing or self._aborting)

    async def send(self, data: str | bytes) -> None:
        """Sends a message. Waits while the send buffer is full. Raises AuroraLinkError when the
        channel is closed."""
        size = len(data.encode("utf-8") if isinstance(data, str) else data)
        if size > MESSAGE_MAX_BYTES:
            raise AuroraArgumentError(
                f"data: the message has {size} bytes; the limit is {MESSAGE_MAX_BYTES}"
            )
        while self.is_open and self.raw.bufferedAmount > AHEAD_MAX_BYTES:
            await asyncio.sleep(LOOK_S)
        if not self.is_open:
            raise self._closed_error() from self.close_reason
        self.raw.send(data)

    @_counts_caller_as_reader
    async def receive(self) -> str | bytes:
        """Returns the next message. Raises AuroraLinkError when the channel is closed and all
        messages have been read."""
        self._add_reader()
        message = await self._unread.get()
        if message is None:
            raise self._closed_error() from self.close_reason
        return message

    def _closed_error(self) -> AuroraLinkError:
        code = self.close_reason.code if self.close_reason else None
        return AuroraLinkError(f"{self.peer_id}: the channel is closed", code)

    @copies("data", copy_bytes)
    @copies("description", copy_description)
    async def send_bytes(
        self, data: Any, description: Any = None, on_progress: OnProgress = None
    ) -> None:
        """Sends data of any size, and returns once the other side's receive_bytes() has all of it.
        Transfers run one at a time, and are reliable even if the channel is not.

        data: any buffer, such as bytes or a numpy array.
        description: any JSON value of up to 16 KiB, such as a file's name or a tensor's shape.
        on_progress: a function that is called with a Progress from time to time.

        Cancel the task to cancel the transfer on both sides. Raises AuroraLinkError, whose `code`
        is "too-large", "cancelled", "nonsense", or that of `close_reason` or else "unavailable" if
        the channel closes.
        """
        check_on_progress(on_progress)
        with copy_bytes(data) as view:
            if not self.is_open:
                raise self._transfer_error()
            await self._sender.send(view, description, on_progress)

    @_counts_caller_as_reader
    async def receive_bytes(
        self, max_bytes: float = MAX_BYTES, on_progress: OnProgress = None
    ) -> Transfer:
        """Returns the `data` and `description` of the other side's next send_bytes(). A transfer
        of more than `max_bytes` fails on both sides with the code "too-large". Progress,
        cancellation and errors are as for send_bytes()."""
        check_max_bytes(max_bytes)
        check_on_progress(on_progress)
        if not self.is_open:
            raise self._transfer_error()
        self._add_reader()
        return await self._receiver.receive(max_bytes, on_progress)

    def request(
        self, data: Any, *, description: Any = None, timeout: float = REQUEST_TIMEOUT_S,
        max_bytes: float = MAX_BYTES, on_progress: OnProgress = None,
    ) -> Coroutine[Any, Any, Transfer]:
        """Sends a request to the other side's handle_requests(), and returns the reply's `data` and
        `description`. Await the result, or run it as a task; cancel that to cancel the request.
        The parts of a streamed reply are joined: strings or bytes into one, and others in a list.

        data: any JSON value, or any buffer, such as bytes or a numpy array.
        description: any JSON value of up to 16 KiB, such as a tensor's shape.
        timeout: how many seconds to wait without progress of the request's or the reply's data.
        max_bytes: the largest reply to accept. The default allows 8 MiB of JSON.
        on_progress: a function that is called with the Progress of a request of over 32 KiB.

        Raises AuroraLinkError, whose `code` is "failed", "no-handler", "busy", "too-large",
        "unsupported", "timeout", or that of `close_reason` or else "unavailable" if the channel
        closes.
        """
        # A coroutine function would copy the data only when its task starts.
        _check_request_options(timeout, max_bytes, on_progress)
        return self._request(encode_payload(data, description), timeout, max_bytes, on_progress)

    async def _request(self, *request: Any) -> Transfer:
        return await self._request_sender().send(self, *request)

    def parts(
        self, data: Any, *, description: Any = None, timeout: float = REQUEST_TIMEOUT_S,
        max_bytes: float = MAX_BYTES, on_progress: OnProgress = None,
    ) -> ReplyParts[Transfer]:
        """Like request(), but `async for` gets each part of the reply as soon as it arrives. A
        plain reply is one part. `timeout` and `max_bytes` apply to each part.

        The handler waits for a slow reader. Leaving the loop, or cancelling its task, cancels the
        request. A reply that is cut short raises AuroraLinkError after the parts that have arrived.
        """
        _check_request_options(timeout, max_bytes, on_progress)
        payload = encode_payload(data, description)
        return ReplyParts(self._parts(payload, timeout, max_bytes, on_progress))

    async def _parts(self, *request: Any) -> AsyncGenerator[Transfer, None]:
        parts = self._request_sender().parts(self, *request)
        try:
            async for part in parts:
                yield part
        finally:
            await parts.aclose()

    def _request_sender(self) -> RequestSender:
        if self._requests is not None and self._requests.load.is_peer_draining:
            raise AuroraLinkError(f"{self.peer_id}: {DRAINING}", "busy")
        if not self.is_open or self._requests is None or self._requests.is_closed:
            raise self._transfer_error()
        if not self._requests.is_supported:
            raise AuroraLinkError(f"{self.peer_id} {PEER_TOO_OLD}", "unsupported")
        return self._requests.sender

    async def _ask_load(self) -> Load:
        """Has no timeout, and raises "unsupported" at once if the other library is too old."""
        if not self.is_open or self._requests is None or self._requests.is_closed:
            raise self._transfer_error()
        if not self._requests.load.is_supported:
            raise AuroraLinkError(f"{self.peer_id}: {TOO_OLD}", "unsupported")
        return await self._requests.load.ask(self)

    def _transfer_error(self) -> AuroraLinkError:
        error = self._closed_error()
        error.code, error.__cause__ = error.code or "unavailable", self.close_reason
        return error

    def __aiter__(self) -> Channel:
        return self

    async def __anext__(self) -> str | bytes:
        try:
            return await self.receive()
        except AuroraLinkError:
            raise StopAsyncIteration from None

    def close(self) -> None:
        """Closes the channel once everything sent has arrived."""
        if self.is_open:
            self._closing = asyncio.ensure_future(self._close())

    async def _close(self) -> None:
        await self.arrived()
        self.raw.close()

    def _add_reader(self) -> None:
        """Notes that the current task reads the channel, or may do so because it is a callback."""
        if task := asyncio.current_task():
            self._readers.add(task)

    def _callback_failed(self) -> None:
        asyncio.get_running_loop().call_later(HANDOVER_S, self._close_if_unread)

    def _close_if_unread(self) -> None:
        """A reader counts until its task ends, because it may be busy with the last message."""
        if not self.is_open:
            return
        if self._unread.has_listener or not all(task.done() for task in self._readers):
            self._callback_failed()
        else:
            self._abort(EXCEPTION_REASON)

    def _set_reason(self, reason: str) -> None:
        error = AuroraLinkError(f"{self.peer_id}: {reason}", "refused")
        self.close_reason = self.close_reason or error

    def _abort(self, reason: str) -> None:
        """Closes the channel with an error on both sides."""
        self._set_reason(reason)
        if self.is_open and self._send_reason is not None:
            self._aborting = self._send_reason(self, reason)

    def _overflowed(self) -> None:
        log.warning("%s: closing the channel and dropping its unread messages, because the client "
                    "holds more than max_unread_bytes; read them, or raise the limit", self.peer_id)
        self._abort(OVERFLOW_REASON)

    async def arrived(self, stalled_max_s: float = math.inf) -> None:
        """Waits until the other peer has received everything that was sent, or the channel is
        closed, or the backlog has not shrunk for `stalled_max_s` seconds.

        This is needed because aiortc's close() drops what is still in its queues."""
        least, stalled_s = math.inf, 0.0
        while self.raw.readyState == "open" and stalled_s < stalled_max_s:
            backlog = self._unacknowledged_bytes()
            if backlog == 0:
                return
            # Counts checks instead of reading the clock: while the event loop is blocked, it cannot
            # receive acknowledgements, and that is not the other peer's fault.
            least, stalled_s = (backlog, 0.0) if backlog < least else (least, stalled_s + LOOK_S)
            await asyncio.sleep(LOOK_S)

    def _unacknowledged_bytes(self) -> int:
        """Includes the replies to transfers, since their sender fails without the last one, and
        the reason for closing."""
        further = (self._receiver.raw, self._sender.reason_channel)
        return _backlog_bytes(self.raw) + sum(
            _backlog_bytes(raw) for raw in further if raw is not None and raw.readyState == "open"
        )

    def end(self) -> None:
        """Called by aiortc when the channel is closed."""
        self._unread.close()
        self._fail_requests()
        self._told_closed(self)

    def _fail_requests(self) -> None:
        if self._requests is not None:
            self._requests.sender.fail(self)
            self._requests.load.fail(self)
