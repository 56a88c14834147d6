# SPDX-License-Identifier: Apache-2.0
"""Measures the CPU time and memory of a site's servers, its HAProxy processes and the generator."""

from __future__ import annotations

import contextlib
import pathlib
import re
import time

from measure import cpu_seconds
from public_crowd import Crowd

SERVERS, PROXIES, GENERATOR = "servers", "HAProxy", "generator"
GROUPS = (SERVERS, PROXIES, GENERATOR)


def kilobytes_in(path: str, field: str) -> int:
    found = re.search(rf"{field}:\s+(\d+) kB", pathlib.Path(path).read_text())
    return int(found[1]) if found else 0


def running(crowd: Crowd, group: str) -> list[int]:
    hosts = crowd.site.living()
    processes = {
        SERVERS: [host.server for host in hosts],
        PROXIES: [process for host in hosts for process in host.proxies],
        GENERATOR: [each.process for each in crowd.generators],
    }
    return [one.pid for one in processes[group] if one and one.returncode is None]


def memory_bytes(crowd: Crowd, group: str) -> int:
    """Returns anonymous resident memory, which leaves out the kernel's socket buffers."""
    return 1024 * sum(kilobytes_in(f"/proc/{pid}/status", "RssAnon")
                      for pid in running(crowd, group))  # fmt: skip


class Usage:
    """Counts CPU time from now until the latest sample, including that of processes which start or
    end meanwhile. The crowd takes the samples while it waits."""

    def __init__(self, crowd: Crowd) -> None:
        self.crowd = crowd
        self.by_pid: dict[str, dict[int, float]] = {group: {} for group in GROUPS}
        self.began_s = self.sampled_s = time.monotonic()
        self.sample()
        self.before_s = {group: sum(each.values()) for group, each in self.by_pid.items()}
        crowd.on_tick = self.sample

    def sample(self) -> None:
        self.sampled_s = time.monotonic()
        for group, seen in self.by_pid.items():
            for pid in running(self.crowd, group):
                with contextlib.suppress(OSError):  # it has just exited
                    seen[pid] = max(seen.get(pid, 0), cpu_seconds(pid))

    def stop(self) -> None:
        self.sample()
        self.crowd.on_tick = lambda: None

    def seconds(self) -> float:
        return self.sampled_s - self.began_s

    def cpu_s(self, group: str) -> float:
        return sum(self.by_pid[group].values()) - self.before_s[group]

    def cores(self, group: str) -> float:
        return self.cpu_s(group) / self.seconds()
