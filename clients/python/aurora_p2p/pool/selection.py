# SPDX-License-Identifier: Apache-2.0
"""Decides how many of the waiting requests each worker gets. Has no I/O and no clock."""

from __future__ import annotations

import math
from typing import NamedTuple, Sequence

DURATION_MIN_S = 0.001
LOOKAHEAD = 1000  # waiting requests that a plan considers, which bounds its work
QUEUED_MAX = 32  # of our requests at one worker, whose queue by default has 64 places


class Candidate(NamedTuple):
    concurrency: int
    queued: int  # requests that start before our next one
    duration_s: float | None  # of a usual request, if the worker knows it
    bias: float  # keeps callers from all choosing the same one of equal workers
    round_trip_s: float
    unfinished: int  # our requests at the worker
    reply_count: int  # since its last failure
    is_refusing: bool  # its queue is full


def expected_finish_s(duration_s: float, queued: int, concurrency: int) -> float:
    return duration_s * (1 + max(0, queued + 1 - concurrency) / concurrency)


def _room(worker: Candidate, duration_s: float) -> int:
    """Returns how many requests the worker may get now: enough to last the two round trips from a
    reply to the next request, and at first little more than it runs at once."""
    needed = worker.concurrency * (1 + math.floor(2 * worker.round_trip_s / duration_s))
    queued = min(needed, 1 + worker.reply_count, max(QUEUED_MAX, worker.concurrency))
    if worker.duration_s is None:  # it may be slow
        queued = 1
    room = worker.concurrency + queued - worker.unfinished
    return min(room, 1) if worker.is_refusing else room


def plan(candidates: Sequence[Candidate], waiting_count: int) -> list[int]:
    """Returns the index of the candidate for each request to send now, from the oldest on.

    The rule: each waiting request is planned for the worker that would finish it first. Those
    beyond its room stay in the pool, where a better worker can still get them.
    """
    known_s = [one.duration_s for one in candidates if one.duration_s is not None]
    least_s = min(known_s, default=1.0)  # a worker without a history counts as the fastest
    durations_s = [max(DURATION_MIN_S, least_s if one.duration_s is None else one.duration_s)
                   for one in candidates]
    rooms = [_room(one, duration_s) for one, duration_s in zip(candidates, durations_s)]
    planned = [0] * len(candidates)

    def finish_s(index: int) -> float:
        one = candidates[index]
        queued = one.queued + planned[index]
        return one.bias * expected_finish_s(durations_s[index], queued, one.concurrency)

    chosen = []
    for _ in range(min(waiting_count, LOOKAHEAD)):
        if all(count >= room for count, room in zip(planned, rooms)):
            break
        best = min(range(len(candidates)), key=finish_s)
        planned[best] += 1
        if planned[best] <= rooms[best]:
            chosen.append(best)
    return chosen
