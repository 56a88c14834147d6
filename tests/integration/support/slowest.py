# SPDX-License-Identifier: Apache-2.0
"""Adds up the durations of tests by file, for the summary of .ci/run."""

from __future__ import annotations

import collections

VARIABLE = "AURORA_TEST_SLOWEST"  # if it is set, the test runners print lines()
FILES_MAX = 10

_durations: list[tuple[str, float]] = []  # a list, because several threads add to it


def add(test: str, seconds: float) -> None:
    """Takes FILE::TEST. For a C test, its program and suite stand for the file."""
    _durations.append((test.partition("::")[0], seconds))


def lines() -> list[str]:
    totals: dict[str, float] = collections.defaultdict(float)
    for file, seconds in _durations:
        totals[file] += seconds
    files = sorted(totals, key=lambda file: -totals[file])[:FILES_MAX]
    return [f"slow: {totals[file]:6.1f} s {file}" for file in files]
