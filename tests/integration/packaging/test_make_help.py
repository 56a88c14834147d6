# SPDX-License-Identifier: Apache-2.0
"""Tests `make help` against make's own list of targets."""

from __future__ import annotations

import os
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[3]
GROUP_MAX = 12
# Steps of other targets, and targets that another one's line mentions.
UNLISTED = {"FORCE", "help", "packages", "releases", "man", "uninstall", "asan", "ubsan",
            "bench-packages", "bench-programs", "build-sanitized",
            "build-tests", "fuzz-build", "build-extended", "sanitized-programs"}


def make(*words: str) -> str:
    return subprocess.run(["make", *words], cwd=ROOT, env={"PATH": os.environ["PATH"]},
                          capture_output=True, text=True, check=True).stdout


def groups() -> dict[str, list[str]]:
    """Returns the targets under each heading."""
    found = {}
    for paragraph in make("help").split("\n\n"):
        heading, _, lines = paragraph.partition(":\n")
        entries = re.findall(r"^  ([a-z][\w-]*(?:, [\w-]+)*) ", lines, re.MULTILINE)
        found[heading] = [name for entry in entries for name in entry.split(", ")]
    del found["Variables"]
    return found


def test_targets_are_in_short_groups_and_building_comes_first() -> None:
    found = groups()
    assert all(2 <= len(names) <= GROUP_MAX for names in found.values()), found
    assert next(iter(found.values()))[:2] == ["all", "run"]


def test_every_target_is_listed_once() -> None:
    (phony,) = re.findall(r"^\.PHONY: (.*)", make("-pn", "help"), re.MULTILINE)
    targets = set(phony.split()) - UNLISTED
    # One pattern rule runs most benchmarks.
    listed = [name for names in groups().values() for name in names
              if name in targets or not name.startswith("bench-")]
    assert sorted(listed) == sorted(targets)
