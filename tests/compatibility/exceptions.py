# SPDX-License-Identifier: Apache-2.0
"""Reads exceptions.txt, and applies its edits to the previous release's files (README.md)."""

from __future__ import annotations

import pathlib
import re
import sys
from typing import NamedTuple

ENTRY = re.compile(r"(\w+)((?: \S+\.py::\S+)+)\n +step: (.+)((?:\n +in \S+(?:\n +- .+\n +\+.*)+)*)")
FILE = re.compile(r"\n +in (\S+)((?:\n +- .+\n +\+.*)+)")
EDIT = re.compile(r"\n +- (.+)\n +\+ ?(.*)")
QUOTE_MIN_WORDS = 4  # fewer would match a step by chance


class Edit(NamedTuple):
    path: str
    old: str
    new: str


class Entry(NamedTuple):
    place: str  # the file and line, for errors
    suite: str
    tests: list[str]  # each is FILE::TEST, or FILE::TEST[PARAMETERS]
    edits: list[Edit]


def parse(text: str, steps: list[str]) -> list[Entry]:
    entries = []
    for block in re.finditer(r"^(?!#| *$).+(?:\n +\S.*)*", text, re.M):
        line = text.count("\n", 0, block.start()) + 1
        place, found = f"exceptions.txt:{line}", ENTRY.fullmatch(block[0])
        if not found:
            sys.exit(f"{place}: this entry does not have the format at the top of the file")
        suite, tests, quote, files = found.groups()
        words = quote.split()
        if len(words) < QUOTE_MIN_WORDS:
            sys.exit(f"{place}: quote at least {QUOTE_MIN_WORDS} words of the upgrade step")
        if not any(" ".join(words) in step for step in steps):
            sys.exit(f"{place}: no new upgrade step in CHANGES.md contains '{quote}'")
        edits = [Edit(path, *pair) for path, pairs in FILE.findall(files)
                 for pair in EDIT.findall(pairs)]  # fmt: skip
        entries.append(Entry(place, suite, tests.split(), edits))
    return entries


def apply(edits: list[Edit], tree: pathlib.Path, place: str) -> None:
    for path, old, new in edits:
        file = tree / path
        if not file.resolve().is_relative_to(tree.resolve()) or not file.is_file():
            sys.exit(f"{place}: the previous release has no file {path}")
        text = file.read_text(encoding="utf-8")
        if old not in text:
            sys.exit(f"{place}: {path} of the previous release does not contain '{old}'")
        file.write_text(text.replace(old, new), encoding="utf-8")
