# SPDX-License-Identifier: Apache-2.0
"""Ends a handler's work without losing a request.

docs/reference/requests.md, "Stopping a handler", has the rules.
"""

from __future__ import annotations

import asyncio

from ..base.errors import log
from .load import DRAIN_ID
from .request_handler import DRAINING, RequestHandler
from .request_queue import Caller, Incoming
from .request_sender import ERROR_TEXTS

TIMEOUT_S = 30.0
ERRORS_S = 1.0  # how long the errors at the timeout may take to arrive
CHECK_S = 0.01


async def drain_handler(handler: RequestHandler, timeout: float) -> None:
    handler.is_draining = True
    for incoming in _unfinished(handler):
        if not incoming.has_started:
            handler.evict(incoming, DRAINING)
    if await _confirm_all(handler, timeout) or not (rest := _unfinished(handler)):
        return
    log.warning("drain() has timed out, and fails %d unfinished request(s)", len(rest))
    for incoming in rest:
        handler.cancel(incoming)
        incoming.send_error("drain-timeout", ERROR_TEXTS["drain-timeout"])
    await _confirm_all(handler, ERRORS_S)


def _unfinished_of(caller: Caller) -> list[Incoming]:
    """Leaves out a cancelled request whose thread still runs, since nobody waits for it."""
    return [one for one in caller.unfinished.values() if not one.is_cancelled]


def _unfinished(handler: RequestHandler) -> list[Incoming]:
    return [one for caller in handler.callers for one in _unfinished_of(caller)]


async def _confirm_all(handler: RequestHandler, timeout: float) -> bool:
    """Returns True once all callers have confirmed or gone, or False after the timeout."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + timeout
    while waited_for := [one for one in handler.callers if one.confirmation != "confirmed"]:
        if loop.time() >= deadline:
            return False
        for caller in waited_for:
            _advance(caller)
        await asyncio.sleep(CHECK_S)
    return True


def _advance(caller: Caller) -> None:
    """Sends `drain` once a call's requests have ended. It follows the replies on an ordered
    channel, so its answer proves that they have arrived. Its JSON is malformed, so a client that
    does not know `drain` answers without running a handler."""
    if caller.confirmation == "none" and not _unfinished_of(caller):
        caller.confirmation = "asked"
        caller.link.reply({"type": "request", "id": DRAIN_ID, "json": True})
