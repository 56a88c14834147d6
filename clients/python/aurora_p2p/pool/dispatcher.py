# SPDX-License-Identifier: Apache-2.0
"""Holds a pool's waiting requests in order, keeps enough calls, and assigns workers."""

from __future__ import annotations

import asyncio
import bisect
import itertools
import math
import random
from dataclasses import dataclass, field
from typing import Any, Callable

from ..base.errors import AuroraLinkError, AuroraRefused
from ..base.loop import Changing, now_s, spawn
from .members import Members
from .selection import Candidate, expected_finish_s, plan
from .site import Site
from .worker import REST_FAILED_S, Worker

CALLS_USEFUL, CALLS_MAX = 3, 6
EXPLORE_S = 30.0  # a pool in use tries a further worker this often, which may be new or faster
LIST_VALID_S, LIST_RETRY_S = 5.0, 1.0
TICK_S = 0.5
PROMPT_REFUSAL_S = 1.0  # a longer time at a worker does not count as waiting for one
# How long the other workers may take once the first has reported its load.
GRACE_MIN_S, GRACE_DEFAULT_S, GRACE_MAX_S = 0.01, 0.05, 0.5
FINDINGS_MAX = 3  # workers that an error describes


@dataclass(order=True)
class Ticket:
    """A request's place in the pool's order, which it keeps when it moves."""

    number: int
    wait_s: float = field(compare=False)
    timeout_s: float = field(compare=False)
    since: float = field(default=0.0, compare=False)  # the start of its wait
    assigned_at: float | None = field(default=None, compare=False)
    assigned: asyncio.Future[Worker] = field(init=False, compare=False)


def closed_error() -> AuroraLinkError:
    return AuroraLinkError("the pool is closed", "aborted")


class Dispatcher(Changing):
    def __init__(self, site: Site, members: Members) -> None:
        super().__init__()
        self.is_closed = False
        self.progressed_at = -math.inf  # when a worker last replied, or a run ended otherwise
        self._site, self._members = site, members
        self._workers: dict[str, Worker] = {}
        self._tickets: list[Ticket] = []
        self._numbers = itertools.count()
        self._tasks: set[asyncio.Task[Any]] = set()
        self._running: asyncio.Task[None] | None = None
        self._listing: asyncio.Task[None] | None = None
        self._is_due = False  # another round should start
        self._expired_at = self._called_at = -math.inf

    def ticket(self, wait_s: float, timeout_s: float) -> Ticket:
        return Ticket(next(self._numbers), wait_s, timeout_s)

    async def acquire(self, ticket: Ticket) -> Worker:
        """Waits for a worker, which must be passed to release(). Raises AuroraError."""
        if self.is_closed:
            raise closed_error()
        if ticket.assigned_at is None:
            ticket.since = now_s()
        elif (away_s := now_s() - ticket.assigned_at) > PROMPT_REFUSAL_S:
            ticket.since += away_s
        if self._is_overdue(ticket, is_served := self._is_served):  # it has only been refused
            raise self._unavailable_error(is_served)
        assigned: asyncio.Future[Worker] = asyncio.get_running_loop().create_future()
        ticket.assigned = assigned
        bisect.insort(self._tickets, ticket)
        self._wake()
        if self._running is None or self._running.done():
            self._running = spawn(self._run(), self._tasks)
        try:
            return await assigned
        except asyncio.CancelledError:
            if not assigned.cancelled() and assigned.exception() is None:
                self.release(assigned.result())
            raise

    def release(self, worker: Worker) -> None:
        worker.unfinished -= 1
        worker.used_at = now_s()
        self._wake()

    def _wake(self) -> None:
        self._is_due = True
        self.changed()

    async def _wait(self, holds: Callable[[], Any], seconds: float) -> None:
        def time_out() -> None:
            timer.cancel()
            self.changed()

        timer = asyncio.get_running_loop().call_later(seconds, time_out)
        try:
            await self.until(lambda: timer.cancelled() or holds())
        finally:
            timer.cancel()

    async def _run(self) -> None:
        for worker in self._workers.values():
            worker.loaded_at = -math.inf  # it may have gone since the last request
        try:
            while self._tickets:
                self._add_calls()
                await self._collect_loads()
                self._is_due = False
                self._add_calls()
                is_served = self._is_served
                self._assign()
                self._expire(is_served)
                await self._wait(lambda: self._is_due or not self._tickets, TICK_S)
        except Exception as error:  # or the requests would wait for ever
            self._fail_all(error)

    # --- Calls ---

    def _add_calls(self) -> None:
        """Keeps CALLS_USEFUL calls, and adds one at a time while all their workers are full."""
        called = [one for one in self._workers.values() if one.has_call]
        useful = [one for one in called if one.is_useful]
        wants_more = now_s() - self._called_at >= EXPLORE_S or all(one.is_full for one in useful)
        count = max(CALLS_USEFUL - len(useful), int(wants_more))
        if not count:
            return
        age_s = now_s() - self._members.listed_at
        if age_s >= (LIST_VALID_S if useful else LIST_RETRY_S) and self._listing is None:
            self._listing = spawn(self._list(), self._tasks)
        # A failing worker stays as the last resort, and a slow call gets its full time to open.
        spare = [one for one in called
                 if one.is_open and not (one.is_useful or one.is_failing or one.unfinished)]
        call_count = len(called)
        for worker in self._uncalled()[:count]:
            if call_count < CALLS_MAX:
                call_count += 1
            elif spare:
                replaced = spare.pop()
                replaced.rest(replaced.finding, REST_FAILED_S)
                replaced.hang_up()
            else:
                break
            worker.call()
            self._called_at = now_s()

    def _uncalled(self) -> list[Worker]:
        """Returns the members to call, in random order, but those with an error last."""
        ids = [one for one in self._members.ids if one != self._site.own_id()]
        for peer_id in ids:
            if peer_id not in self._workers:
                self._workers[peer_id] = Worker(
                    peer_id, self._site, self._members, self._wake, lambda: bool(self._tickets)
                )
        workers = [one for one in map(self._workers.__getitem__, ids)
                   if not (one.has_call or one.is_resting)]
        return sorted(workers, key=lambda one: (one.error is not None, random.random()))

    async def _list(self) -> None:
        try:
            await self._members.refresh()
        finally:
            self._listing = None
        for peer_id, one in list(self._workers.items()):
            is_in_use = one.has_call or one.unfinished or one.is_resting
            if not is_in_use and peer_id not in self._members.ids:
                del self._workers[peer_id]
                self._members.forget(peer_id)
        error = self._members.error
        if isinstance(error, AuroraRefused) and not (error.may_succeed_elsewhere or self._workers):
            self._fail_all(error)  # such as a token without the permission `read`
        self._wake()

    # --- Assigning workers ---

    def _candidates(self) -> list[tuple[Worker, Candidate]]:
        """A worker that fails at once is always idle, and would attract every request. So it is
        the last resort, and one whose queue is full the second last."""
        workers = [one for one in self._workers.values() if one.has_call]
        if any(one.is_willing and not one.is_failing for one in workers):
            workers = [one for one in workers if not one.is_failing]
        found = [(one, candidate) for one in workers if (candidate := one.candidate())]
        return [pair for pair in found if not pair[1].is_refusing] or found

    async def _collect_loads(self) -> None:
        """Waits for all open calls, but only briefly once a worker could take a request."""
        started_at, workers = now_s(), [one for one in self._workers.values() if one.has_call]
        for worker in workers:
            worker.ask()

        def is_complete() -> bool:
            return not any(one.is_answering for one in workers)

        def answers() -> list[Candidate]:
            return [candidate for one, candidate in self._candidates()
                    if one.loaded_at >= started_at]

        await self._wait(lambda: is_complete() or answers(), TICK_S)
        if not is_complete() and (found := answers()):
            await self._wait(is_complete, min(map(_grace_s, found)))

    def _assign(self) -> None:
        self._tickets = [one for one in self._tickets if not one.assigned.done()]
        candidates = self._candidates()
        chosen = plan([candidate for _, candidate in candidates], len(self._tickets))
        for ticket, index in zip(self._tickets, chosen):
            worker = candidates[index][0]
            worker.unfinished += 1
            ticket.since, ticket.assigned_at = max(ticket.since, self.progressed_at), now_s()
            ticket.assigned.set_result(worker)
        del self._tickets[:len(chosen)]

    # --- Giving up ---

    @property
    def _is_served(self) -> bool:
        return any(one.unfinished for one in self._workers.values())

    def _is_overdue(self, ticket: Ticket, is_served: bool) -> bool:
        """Behind the pool's own requests, a request may wait as long as in a worker's queue."""
        waited_s = now_s() - max(ticket.since, self.progressed_at)
        return waited_s >= (ticket.timeout_s if is_served else ticket.wait_s)

    def _expire(self, is_served: bool) -> None:
        if now_s() - self._expired_at < TICK_S / 2:
            return
        self._expired_at = now_s()
        for ticket in self._tickets:
            if self._is_overdue(ticket, is_served):
                ticket.assigned.set_exception(self._unavailable_error(is_served))
        self._tickets = [one for one in self._tickets if not one.assigned.done()]

    def _unavailable_error(self, is_served: bool) -> AuroraLinkError:
        errors = [error for one in self._workers.values() if (error := one.finding)]
        is_busy = is_served or any(getattr(error, "code", None) == "busy" for error in errors)
        errors.sort(key=lambda error: getattr(error, "code", None) != "unsupported")
        more = f"and {len(errors) - FINDINGS_MAX} more" if len(errors) > FINDINGS_MAX else ""
        findings = ["the workers are busy with earlier requests" if is_served else "",
                    self._members.findings, self._members.error, *errors[:FINDINGS_MAX], more]
        text = "; ".join(str(one) for one in findings if one) or "none was found in time"
        error = AuroraLinkError(f"no worker is available: {text}", "busy" if is_busy else "nobody")
        error.__cause__ = self._members.error
        return error

    def _fail_all(self, error: Exception) -> None:
        waiting, self._tickets = self._tickets, []
        for ticket in waiting:
            if not ticket.assigned.done():
                ticket.assigned.set_exception(error)

    def close(self) -> None:
        self.is_closed = True
        self._fail_all(closed_error())
        for task in self._tasks:
            task.cancel()
        for worker in self._workers.values():
            worker.hang_up()


def _grace_s(candidate: Candidate) -> float:
    if candidate.duration_s is None:
        return GRACE_DEFAULT_S
    finish_s = expected_finish_s(candidate.duration_s, candidate.queued, candidate.concurrency)
    return min(max(finish_s / 4, GRACE_MIN_S), GRACE_MAX_S)
