# SPDX-License-Identifier: Apache-2.0
"""Reads tests/retried.txt, which lists the only tests that a runner may retry."""

from __future__ import annotations

import pathlib
import re
import sys

PATH = "tests/retried.txt"
ENTRY = re.compile(r"(test_\w+\.py::test_\w+): \S.*")


def read(root: pathlib.Path) -> set[str]:
    """Returns the listed tests of the source tree `root`, each as FILE::TEST."""
    file, tests = root / PATH, set()
    for line in file.read_text(encoding="utf-8").splitlines() if file.exists() else []:
        if entry := ENTRY.fullmatch(line):
            tests.add(entry[1])
        elif line and not line.startswith("#"):
            sys.exit(f"{PATH}: expected 'FILE::TEST: REASON', but found: {line}")
    return tests


def name_of(pytest_id: str) -> str:
    """An entry covers all parameters of a test, in any folder."""
    return pytest_id.partition("[")[0].rpartition("/")[2]
