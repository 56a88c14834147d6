# SPDX-License-Identifier: Apache-2.0
"""Reads differences.txt, and applies its edits to the tests of earlier releases (README.md)."""

from __future__ import annotations

import re
import sys
from typing import NamedTuple

ENTRY = re.compile(
    r"(\S+) (\S+::\S+) (reworded|corrected|raised|superseded|repaired): \S.*"
    r"((?:\n +- .+\n +\+ .+)*)"
)
EDIT = re.compile(r"\n +- (.+)\n +\+ (.+)")


class Difference(NamedTuple):
    suite: str
    test: str  # FILE::TEST
    reason: str
    edits: list[tuple[str, str]]  # old and new text

    @property
    def is_replaced(self) -> bool:
        return not self.edits and self.reason == "repaired"

    @property
    def may_fail(self) -> bool:
        return not self.edits and not self.is_replaced


def parse(text: str, suites: list[str], latest_version: str) -> list[Difference]:
    entries = []
    for entry in re.split(r"\n(?! )", text):
        if not entry or entry.startswith("#"):
            continue
        found = ENTRY.fullmatch(entry)
        if not found or found[1] not in suites:
            sys.exit(f"differences.txt: unknown suite or reason, or wrong format: {entry}")
        suite, test, reason, edits = found.groups()
        if reason == "superseded" and suite.endswith(latest_version):
            sys.exit(f"differences.txt: no release has superseded the latest one: {entry}")
        if reason in ("corrected", "raised") and not edits:
            sys.exit(f"differences.txt: add the false expectation and its correction: {entry}")
        # A later version of the test would not run with this release's clients or nodes.
        if reason == "repaired" and not edits and not suite.startswith("tests-"):
            sys.exit(f"differences.txt: add the flaky code and its repair: {entry}")
        entries.append(Difference(suite, test, reason, EDIT.findall(edits)))
    return entries


def apply(entry: Difference, source: str, must_match: bool) -> str:
    """Edits the function that the entry names, with its decorators, or the whole file for `*`."""
    name = entry.test.partition("::")[2]
    function = rf"^(@.*\n([ \])].*\n)*)*def {re.escape(name)}\((?s:.*?)(?=\n\n\n|\n\ndef test_|\Z)"
    found = re.search(r"(?s).*" if name == "*" else function, source, re.M)
    start, end = found.span() if found else (0, 0)
    code = source[start:end]
    for old, new in entry.edits:
        if code.count(old) == 1:
            code = code.replace(old, new)
        elif must_match:
            sys.exit(f"differences.txt: {entry.test} must contain this exactly once: {old}")
    return source[:start] + code + source[end:]
