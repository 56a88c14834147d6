# SPDX-License-Identifier: Apache-2.0
"""Estimates how long a handler's run takes."""

from __future__ import annotations

RUNS_KEPT = 6
# An estimate expires after this many questions and this much time without a run. The count keeps a
# slow worker's share small under light traffic, and the time does so under heavy traffic.
STALE_QUESTIONS, STALE_S = 20, 10.0


class Durations:
    """The rule: no single run decides, and an estimate expires unless runs confirm it. Pools avoid
    a worker that looks slow, so it would otherwise never get the run that corrects its estimate."""

    def __init__(self) -> None:
        self._runs_s: list[float] = []  # of the latest successful runs
        self._question_count = 0
        self._started_at = self._active_at = 0.0
        self._has_expired = False

    @property
    def _usual_s(self) -> float:
        """The mean without the longest run."""
        kept = sorted(self._runs_s)[:-1] or self._runs_s
        return sum(kept) / len(kept)

    def note_start(self, now: float) -> None:
        self._started_at = self._active_at = now
        self._question_count = 0

    def note_success(self, now: float, duration_s: float) -> None:
        # An expired estimate counts as one run, so a faster run replaces it.
        earlier = [self._usual_s] if self._has_expired else self._runs_s
        self._runs_s = [*earlier, duration_s][-RUNS_KEPT:]
        self._has_expired, self._active_at, self._question_count = False, now, 0

    def answer(self, now: float, is_full: bool) -> float | None:
        """Counts a question, and returns the duration to report, or None to invite a run.
        `is_full` means that no further request can start."""
        if not self._runs_s:
            return None
        if is_full:
            return max(self._usual_s, now - self._started_at)
        self._question_count += 1
        is_stale = self._question_count > STALE_QUESTIONS and now - self._active_at >= STALE_S
        self._has_expired |= is_stale
        return None if is_stale or len(self._runs_s) == 1 else self._usual_s
