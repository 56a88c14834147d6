# SPDX-License-Identifier: Apache-2.0
"""Decides how many of the waiting requests each worker gets. Has no I/O and no clock."""

from __future__ import annotations

import math
from typing import NamedTuple, Sequence


class Candidate(NamedTuple):
    concurrency: int
    queued: int  # requests that start before our next one
    duration_s: float | None  # of a usual request, if the worker has finished one
    bias: float  # keeps callers from all choosing the same one of equal workers
    round_trip_s: float
    unfinished: int  # our requests at the worker
    limit: int  # of `unfinished`


def expected_finish_s(duration_s: float, queued: int, concurrency: int) -> float:
    return duration_s * (1 + max(0, queued + 1 - concurrency) / concurrency)


def plan(candidates: Sequence[Candidate], waiting_count: int) -> list[int]:
    """Returns the index of the candidate for each request to send now, from the oldest on.

    The rule: each waiting request is planned for the worker that would finish it first. A worker
    is sent only enough of them to stay busy for two round trips. The others stay in the pool,
    where a better worker can still get them, and a lost one cannot take them along.
    """
    least_s = min((one.duration_s for one in candidates if one.duration_s), default=1.0)
    durations_s = [one.duration_s or least_s for one in candidates]
    rooms = [
        min(one.limit, one.concurrency * (2 + math.floor(2 * one.round_trip_s / duration_s)))
        - one.unfinished for one, duration_s in zip(candidates, durations_s)
    ]
    planned = [0] * len(candidates)

    def finish_s(index: int) -> float:
        one = candidates[index]
        queued = one.queued + planned[index]
        return one.bias * expected_finish_s(durations_s[index], queued, one.concurrency)

    chosen = []
    for _ in range(waiting_count):
        if all(count >= room for count, room in zip(planned, rooms)):
            break
        best = min(range(len(candidates)), key=finish_s)
        planned[best] += 1
        if planned[best] <= rooms[best]:
            chosen.append(best)
    return chosen
