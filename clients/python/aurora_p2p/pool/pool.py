# SPDX-License-Identifier: Apache-2.0
"""Pool: sends each request to one of several workers, and moves it if that is safe."""

from __future__ import annotations

import contextlib
import math
from typing import Any, AsyncGenerator, Callable, Coroutine, NamedTuple

from ..base.errors import AuroraArgumentError, AuroraLinkError
from ..base.loop import now_s
from ..channel.channel import REQUEST_TIMEOUT_S, Channel, _check_request_options
from ..channel.payload import Payload, encode_payload
from ..channel.reply_parts import ReplyParts
from ..channel.transfer_messages import OnProgress, Transfer
from ..channel.transfer_receiver import MAX_BYTES
from ..registry.arguments import seconds
from .dispatcher import Dispatcher, Ticket, closed_error
from .site import Site
from .worker import REST_REFUSED_S, Worker

WAIT_S = 30.0
RUNS_MAX = 3  # with `repeat`, so that a request that crashes its worker cannot crash all of them
CUTS_MAX = 10  # an upload that ends each worker which receives it must not go on for ever
NOT_STARTED = ("busy", "no-handler", "unsupported")
FINAL = ("failed", "too-large", "timeout")


class PoolReply(NamedTuple):
    """A reply from a pool, or one part of it, with the verified ID of its worker."""

    data: Any
    description: Any
    peer_id: str


class _Request(NamedTuple):
    payload: Payload
    ticket: Ticket
    repeat: bool
    max_bytes: float
    on_progress: OnProgress


Send = Callable[[Channel, Payload, float, float, OnProgress], AsyncGenerator[Transfer, None]]


async def _send_for_reply(channel: Channel, *arguments: Any) -> AsyncGenerator[Transfer, None]:
    yield await channel._request(*arguments)


class Pool:
    """The workers of client.pool(). Each request goes to the one that should finish it first.
    Calls are verified, kept for reuse, and closed when idle."""

    def __init__(self, site: Site, dispatcher: Dispatcher) -> None:
        self._site, self._dispatcher = site, dispatcher

    def request(
        self, data: Any, *, description: Any = None, timeout: float = REQUEST_TIMEOUT_S,
        max_bytes: float = MAX_BYTES, on_progress: OnProgress = None, repeat: bool = False,
        wait: float | None = None,
    ) -> Coroutine[Any, Any, PoolReply]:
        """Like Channel.request(), but the reply also has its worker's `peer_id`. A request that
        was refused, or never sent, moves to another worker. Cancel the task to cancel the request.

        repeat: whether a request may run again, up to three times in all, if its worker is lost.
        wait: how many seconds to wait for a worker that takes the request. Default: 30, or
            `timeout` if that is less.

        Raises AuroraLinkError, whose `code` is "nobody" or "busy" if no worker has run the request,
        "lost" or "drain-timeout" if one may have, or "failed", "too-large", "timeout" or "aborted".
        """
        request = self._prepare(data, description, timeout, max_bytes, on_progress, repeat, wait)
        return self._request(request)

    async def _request(self, request: _Request) -> PoolReply:
        return [reply async for reply in self._run(request, _send_for_reply)][0]

    def parts(
        self, data: Any, *, description: Any = None, timeout: float = REQUEST_TIMEOUT_S,
        max_bytes: float = MAX_BYTES, on_progress: OnProgress = None, repeat: bool = False,
        wait: float | None = None,
    ) -> ReplyParts[PoolReply]:
        """Like Channel.parts(), with the options and errors of request(). Once a part has been
        delivered, the request is never repeated."""
        request = self._prepare(data, description, timeout, max_bytes, on_progress, repeat, wait)
        return ReplyParts(self._run(request, lambda channel, *more: channel._parts(*more)))

    def close(self) -> None:
        """Closes the pool's calls. Unfinished and later requests fail with the code "aborted".
        Closing the client also closes its pools."""
        self._dispatcher.close()

    def _prepare(
        self, data: Any, description: Any, timeout: float, max_bytes: float,
        on_progress: OnProgress, repeat: bool, wait: float | None,
    ) -> _Request:
        _check_request_options(timeout, max_bytes, on_progress)
        if wait is None:
            wait = min(WAIT_S, timeout)
        elif wait != math.inf:
            seconds("wait", wait)
        if not isinstance(repeat, bool):
            raise AuroraArgumentError(f"repeat: must be True or False, not {repeat!r}")
        payload = encode_payload(data, description)
        ticket = self._dispatcher.ticket(wait, timeout)
        return _Request(payload, ticket, repeat, max_bytes, on_progress)

    async def _run(self, request: _Request, send: Send) -> AsyncGenerator[PoolReply, None]:
        """The rule: a request goes to a further worker only if the last one cannot have started
        it, or with `repeat`, and never after a part was delivered."""
        dispatcher = self._dispatcher
        if not dispatcher.is_closed:
            self._site.check()
        attempts = _Attempts(request)
        while True:
            worker = await dispatcher.acquire(request.ticket)
            try:
                if worker.channel is None or not worker.is_open:
                    continue
                parts = send(worker.channel, attempts.start(), request.ticket.timeout_s,
                             request.max_bytes, request.on_progress)
                async with contextlib.AsyncExitStack() as stack:
                    stack.push_async_callback(parts.aclose)
                    async for part in parts:
                        attempts.has_part, dispatcher.progressed_at = True, now_s()
                        yield PoolReply(part.data, part.description, worker.peer_id)
                        if dispatcher.is_closed:
                            raise closed_error()
                worker.reply_count += 1
                worker.error, dispatcher.progressed_at = None, now_s()
                return
            except AuroraLinkError as cause:
                if dispatcher.is_closed:
                    raise closed_error() from None
                if cause.code in NOT_STARTED and not attempts.has_part:
                    worker.rest(cause, REST_REFUSED_S)
                    continue
                worker.reply_count = 0
                if cause.code != "timeout":
                    dispatcher.progressed_at = now_s()
                if not attempts.may_follow(cause):
                    raise _error_of_run(worker, cause)
            finally:
                dispatcher.release(worker)


class _Attempts:
    """Counts how often a request may have run."""

    def __init__(self, request: _Request) -> None:
        self.has_part = False
        self._request = request
        self._is_sent = False
        self._run_count = self._cut_count = 0

    def start(self) -> Payload:
        payload = self._request.payload
        self._is_sent = not payload.is_large
        return payload._replace(on_sent=self._note_sent)

    def _note_sent(self) -> None:
        self._is_sent = True

    def may_follow(self, error: AuroraLinkError) -> bool:
        """Counts an attempt that was not refused. Returns True if another one may follow."""
        if self.has_part or error.code in FINAL:
            return False
        if not self._is_sent:
            self._cut_count += 1
            return self._cut_count < CUTS_MAX
        self._run_count += 1
        return self._request.repeat and self._run_count < RUNS_MAX


def _error_of_run(worker: Worker, cause: AuroraLinkError) -> AuroraLinkError:
    error = cause
    if cause.code not in (*FINAL, "drain-timeout"):
        text = f"{worker.peer_id}: the worker was lost, and may have run the request"
        error = AuroraLinkError(text, "lost")
        error.__cause__ = cause
    error.peer_id = worker.peer_id
    return error
