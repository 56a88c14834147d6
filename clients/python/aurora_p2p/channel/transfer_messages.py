# SPDX-License-Identifier: Apache-2.0
"""What the two ends of a transfer share: its messages, its progress and its queue.

clients/PROTOCOL.md describes the protocol.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import json
from typing import Any, AsyncIterator, Callable, NamedTuple, Optional

from ..base.errors import AuroraArgumentError, AuroraLinkError, log


class Transfer(NamedTuple):
    """The result of Channel.receive_bytes() and Channel.request(), and a request handler's reply
    with a description. In a transfer, `data` is bytes. In a reply, it may also be a JSON value."""

    data: Any
    description: Any


class Progress(NamedTuple):
    """How much of a transfer has been sent or received."""

    bytes: int
    total_bytes: int
    description: Any


OnProgress = Optional[Callable[[Progress], Any]]


def send_message(raw: Any, kind: str, number: int, **fields: Any) -> None:
    """Drops the message if the channel is closing, because that ends the transfer anyway."""
    if raw is not None and raw.readyState == "open":
        message = {"type": kind, "id": number, **fields}
        raw.send(json.dumps(message, ensure_ascii=False, separators=(",", ":")))


def close_when_flushed(raw: Any) -> None:
    """aiortc would reset the stream ahead of the messages in its send buffer, and so lose them."""
    if raw.transport.state != "connected":
        return  # aiortc is closing all channels, and fails if one of them disappears meanwhile
    if raw.bufferedAmount == 0:
        raw.close()
    else:
        raw.bufferedAmountLowThreshold = 0
        raw.on("bufferedamountlow", raw.close)


def check_on_progress(on_progress: Any) -> None:
    if inspect.iscoroutinefunction(on_progress):
        raise AuroraArgumentError("on_progress: must be a plain function, not a coroutine function")
    if on_progress is not None and not callable(on_progress):
        raise AuroraArgumentError(f"on_progress: {on_progress!r} is not callable")


def report_progress(on_progress: OnProgress, progress: Progress) -> None:
    try:
        if on_progress is not None:
            on_progress(progress)
    except Exception:
        log.exception("on_progress raised an exception")


def cancelled_error(peer_id: str) -> AuroraLinkError:
    return AuroraLinkError(f"{peer_id}: the peer has cancelled the transfer", "cancelled")


def too_large_error(peer_id: str, size: int, limit: int | None) -> AuroraLinkError:
    shown = "lower" if limit is None else limit
    text = f"the transfer has {size} bytes, and the receiver's limit is {shown}"
    return AuroraLinkError(f"{peer_id}: {text}", "too-large")


class Turns:
    """A first-come, first-served lock. Unlike asyncio's, it can release all waiting tasks at once,
    so that they fail without waiting for the one that holds it."""

    def __init__(self) -> None:
        self._waiting: list[asyncio.Event] = []

    @contextlib.asynccontextmanager
    async def take(self) -> AsyncIterator[None]:
        turn = asyncio.Event()
        self._waiting.append(turn)
        try:
            if self._waiting[0] is not turn:
                await turn.wait()
            yield
        finally:
            self._waiting.remove(turn)
            if self._waiting:
                self._waiting[0].set()

    def release_all(self) -> None:
        for turn in self._waiting:
            turn.set()
