# SPDX-License-Identifier: Apache-2.0
"""Gives a test more of a saturated machine, if its programs have deadlines that it cannot extend.

Linux divides the CPU between sessions ("autogroup" in sched(7)), and each worker of pytest-xdist
and each browser has one. The other tests lose what this one gains, so it should need little CPU.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import Iterator

import pytest

# A test gets nine ordinary shares: in one session, or three each in its own and two browsers'.
NICENESS_OF_ONE, NICENESS_OF_SEVERAL = -10, -5
# A marker for the tests that would otherwise take the larger share from each other.
ONE_AT_A_TIME = pytest.mark.xdist_group("larger-cpu-share")


def set_niceness(pid: int, niceness: int) -> None:
    """Has no effect without root, or if the kernel has no autogroups."""
    with contextlib.suppress(OSError):
        Path(f"/proc/{pid}/autogroup").write_text(str(niceness), encoding="ascii")


@contextlib.contextmanager
def larger_cpu_share(*leaders: int) -> Iterator[None]:
    """Applies to the sessions that these processes lead, and to this process's if it leads one."""
    pids = [pid for pid in (os.getpid(), *leaders) if os.getsid(pid) == pid]
    for pid in pids:
        set_niceness(pid, NICENESS_OF_SEVERAL if leaders else NICENESS_OF_ONE)
    try:
        yield
    finally:
        for pid in pids:
            set_niceness(pid, 0)
