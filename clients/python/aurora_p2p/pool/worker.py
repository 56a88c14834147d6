# SPDX-License-Identifier: Apache-2.0
"""A pool's view of one worker: its call, its load, its health, and whether it is alive."""

from __future__ import annotations

import asyncio
import contextlib
import math
import random
from typing import Any, Callable

from ..base.errors import AuroraError, AuroraLinkError, AuroraRefused
from ..base.loop import now_s, spawn
from ..channel.channel import Channel
from ..channel.load import Load
from .members import Members
from .selection import Candidate
from .site import Site

CONNECT_TIMEOUT_S = 15.0
CONNECT_USUAL_S = 3.0  # after this, the pool no longer counts on the call
IDLE_S = 60.0
REST_REFUSED_S, REST_FAILED_S, REST_TOO_OLD_S = 0.5, 2.0, 60.0
LOAD_VALID_S = 1.0
LOOKUP_VALID_S, LOOKUP_WAIT_S = 1.0, 0.5
SITE_DOWN_S = 5.0  # for this long after a failed lookup, requests wait for no other
CHECK_S = 1.0
# Checks are counted instead of reading the clock, because a blocked event loop receives nothing.
SILENT_MAX_CHECKS = 3
FAILURES_MAX = 2
BIAS_MAX = 0.2
DEAD = "the worker is silent, and the site cannot reach it"
REFUSALS = {
    "busy": ("busy", "the worker's queue is full"),
    "draining": ("busy", "the worker is draining"),
    "unhealthy": ("nobody", "the worker is unhealthy or in maintenance"),
    "no-handler": ("no-handler", "the worker has no handler for requests"),
}


class Worker:
    """Calls on_change() whenever something has happened that could let a request start."""

    def __init__(
        self, peer_id: str, site: Site, members: Members, on_change: Callable[[], None],
        is_needed: Callable[[], bool],
    ) -> None:
        self.peer_id = peer_id
        self.channel: Channel | None = None
        self.error: AuroraError | None = None  # why it could not take the last request
        self.load: Load | None = None
        self.loaded_at = -math.inf
        self.unfinished = 0  # our requests
        self.reply_count = 0  # since its last failure
        self.used_at = -math.inf
        self._site, self._members = site, members
        self._on_change, self._is_needed = on_change, is_needed
        self._bias = 1 + BIAS_MAX * random.random()
        self._tasks: set[asyncio.Task[Any]] = set()  # those of the current call
        self._called_at: float | None = None
        self._rests_until = -math.inf
        self._round_trip_s = math.inf
        self._questions: dict[asyncio.Task[None], float] = {}  # unanswered, with their times
        self._veto: str | None = None
        self._lookup: asyncio.Task[None] | None = None
        self._looked_up_at = -math.inf
        self._awaits_lookup = False

    # --- State ---

    @property
    def has_call(self) -> bool:
        return self._called_at is not None

    @property
    def is_open(self) -> bool:
        return self.channel is not None and self.channel.is_open

    @property
    def is_resting(self) -> bool:
        return now_s() < self._rests_until

    @property
    def is_silent(self) -> bool:
        return any(now_s() - asked_at >= CHECK_S for asked_at in self._questions.values())

    @property
    def is_answering(self) -> bool:
        """True if its load or its health should arrive in a moment."""
        return self._awaits_lookup or bool(self._questions and not self.is_silent)

    @property
    def is_failing(self) -> bool:
        """Other callers' bad requests do not count against a worker that serves this pool."""
        failures = 0 if self.load is None or self.reply_count else self.load.failures
        return failures >= FAILURES_MAX

    @property
    def is_willing(self) -> bool:
        """True if it takes requests as far as we know, or its call should open in a moment."""
        if self.channel is None:
            return self._called_at is not None and now_s() - self._called_at < CONNECT_USUAL_S
        refuses = self.load is not None and self.load.refusal not in (None, "busy")
        return self.is_open and not (self._veto or refuses)

    @property
    def is_useful(self) -> bool:
        return self.is_willing and not (self.is_resting or self.is_failing or self.is_silent)

    @property
    def is_full(self) -> bool:
        load = self.load
        return load is not None and load.held + self._uncounted(load) >= load.concurrency

    def _uncounted(self, load: Load) -> int:
        return max(0, self.unfinished - load.own)

    def candidate(self) -> Candidate | None:
        """The rule: a request goes only to a worker that has just reported its load."""
        load = self.load
        if (load is None or now_s() - self.loaded_at > LOAD_VALID_S or self._awaits_lookup
                or self.is_resting or not self.is_willing):
            return None
        bias = 1 if load.duration_s is None else self._bias  # so that a new worker gets a history
        return Candidate(
            load.concurrency, load.ahead + self._uncounted(load), load.duration_s, bias,
            self._round_trip_s, self.unfinished, self.reply_count, load.refusal is not None,
        )

    @property
    def finding(self) -> AuroraError | None:
        """Why it takes no request."""
        if self._veto:
            return self._error("nobody", f"the worker is {self._veto}")
        if self.load is not None and self.load.refusal is not None:
            return self._error(*REFUSALS.get(self.load.refusal, REFUSALS["busy"]))
        if self.is_silent:
            return self._error("nobody", "the worker does not respond")
        if self.has_call and self.channel is None and self.error is None:
            return self._error("nobody", "the call has not connected yet")
        return self.error

    def _error(self, code: str, text: str) -> AuroraLinkError:
        return AuroraLinkError(f"{self.peer_id}: {text}", code)

    def rest(self, error: AuroraError | None, seconds: float) -> None:
        self.error, self._rests_until = error, now_s() + seconds

    # --- The call ---

    def call(self) -> None:
        self._called_at = now_s()
        spawn(self._run_call(), self._tasks)

    async def _run_call(self) -> None:
        try:
            channel = self.channel = await self._site.connect(self.peer_id, CONNECT_TIMEOUT_S)
        except AuroraError as error:
            self._fail(error)
            return
        self.error, self.used_at = None, now_s()
        self._on_change()
        checking: asyncio.Task[None] | None = None
        while channel.is_open:
            await asyncio.sleep(CHECK_S)
            if self.unfinished or (self._questions and self._is_needed()):
                if self.is_silent and (checking is None or checking.done()):
                    checking = spawn(self._check_silence(channel), self._tasks)
                self._ask_load(channel)
            elif now_s() - self.used_at >= IDLE_S:
                self.used_at = now_s()
                spawn(self._close_if_idle(), self._tasks)
        self._fail(channel._transfer_error())

    async def _close_if_idle(self) -> None:
        """Keeps the call while the site is down, because no new one could be made."""
        used_at = self.used_at
        with contextlib.suppress(AuroraError):
            await self._members.look_up(self.peer_id)
            if self.used_at == used_at and not self.unfinished:
                self.hang_up()

    def _fail(self, error: AuroraError) -> None:
        is_old = isinstance(error, AuroraLinkError) and error.code == "unsupported"
        self.rest(error, REST_TOO_OLD_S if is_old else REST_FAILED_S)
        self.hang_up()

    def hang_up(self) -> None:
        """Closes the channel, and fails its requests."""
        for task in self._tasks:
            task.cancel()
        if self.channel is not None:
            self.channel.close()
            self.channel._fail_requests()
        self.channel = self.load = self._called_at = self._lookup = None
        self._questions.clear()
        self.reply_count, self._round_trip_s = 0, math.inf
        self._awaits_lookup, self._looked_up_at = False, -math.inf
        self._on_change()

    # --- Load and health ---

    def ask(self) -> None:
        """Requests the load from the worker, and the health from the site."""
        if self.channel is None:
            return
        if not self._questions:
            self._ask_load(self.channel)
        is_looking_up = self._lookup is not None and not self._lookup.done()
        if not is_looking_up and now_s() - self._looked_up_at >= LOOKUP_VALID_S:
            self._looked_up_at = now_s()
            self._lookup = spawn(self._look_up(), self._tasks)
            if now_s() - self._members.lookup_failed_at >= SITE_DOWN_S:
                self._awaits_lookup = True
                spawn(self._await_lookup(self._lookup), self._tasks)

    def _ask_load(self, channel: Channel) -> None:
        """An answer also answers the earlier questions, so we await only the first and the last."""
        for question in list(self._questions)[1:]:
            question.cancel()
            del self._questions[question]
        self._questions[spawn(self._await_load(channel), self._tasks)] = now_s()

    async def _await_load(self, channel: Channel) -> None:
        try:
            self.load = await channel._ask_load()
        except AuroraError as error:
            self._fail(error)
            return
        question = asyncio.current_task()
        assert question is not None
        self.loaded_at = now_s()
        self._round_trip_s = min(self._round_trip_s, now_s() - self._questions.pop(question))
        self._on_change()

    async def _look_up(self) -> None:
        with contextlib.suppress(AuroraError):
            if (record := await self._members.look_up(self.peer_id)) is not None:
                self._veto = self._members.veto(self.peer_id, record)

    async def _await_lookup(self, lookup: asyncio.Task[None]) -> None:
        await asyncio.wait({lookup}, timeout=LOOKUP_WAIT_S)
        self._awaits_lookup = False
        self._on_change()

    # --- Liveness ---

    async def _check_silence(self, channel: Channel) -> None:
        """The rule: a worker is dead if its call receives nothing, and the site cannot reach it
        either. One that computes is still reachable, and one without the site still answers."""
        count = self._site.chunk_count(channel)
        probe = spawn(self._is_unreachable(channel), self._tasks)
        for _ in range(SILENT_MAX_CHECKS):
            await asyncio.sleep(CHECK_S)
        if await probe and self.is_silent and self._site.chunk_count(channel) == count:
            channel.close_reason = self._error("unavailable", DEAD)
            self._fail(channel.close_reason)
            channel.end()  # closing would wait for a confirmation

    async def _is_unreachable(self, channel: Channel) -> bool:
        try:
            await self._site.probe(channel)
        except AuroraError as error:
            return isinstance(error, AuroraRefused) and error.status in (404, 503)
        return False
