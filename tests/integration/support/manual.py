# SPDX-License-Identifier: Apache-2.0
"""Finds the manual's examples by name, so that a test does not depend on where they stand.

A comment on the line before a fenced code block names the block:

    <!-- example: haproxy-backend -->

An example can have several blocks, such as commands and their output. Each of them repeats the
name, and all stand on one page.
"""

from __future__ import annotations

import functools
import re
import textwrap
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
# The manual's pages for implementers.
BESIDE_THE_CODE = ("ARCHITECTURE.md", "RECIPES.md", "THREAT-MODEL.md", "gossip/**/*.md",
                   "clients/PROTOCOL.md", "tests/bench/README.md")  # fmt: skip
BLOCK = re.compile(r"(?:<!-- example: ([\w-]+) -->\n+)?^( *)```(.*)\n((?:.*\n)*?)\2```$", re.M)


class Block(NamedTuple):
    name: str  # empty if the block has none
    language: str
    text: str


def parse(markdown: str) -> list[Block]:
    """Returns all fenced blocks, in order."""
    return [Block(name, language, textwrap.dedent(text) if indent else text)
            for name, indent, language, text in BLOCK.findall(markdown)]  # fmt: skip


@functools.lru_cache(maxsize=None)
def pages() -> dict[Path, str]:
    paths = [path for pattern in ("docs/**/*.md", *BESIDE_THE_CODE) for path in ROOT.glob(pattern)]
    return {path: path.read_text(encoding="utf-8") for path in sorted(paths)}


def page(name: str) -> str:
    """Returns the whole page that has this example."""
    paths = [path for path, text in pages().items() if f"<!-- example: {name} -->" in text]
    assert len(paths) == 1, f"the example {name} must stand on one page, not on {paths}"
    return pages()[paths[0]]


def blocks(name: str, language: str | None = None) -> list[Block]:
    """Returns the example's blocks, or only those in one language."""
    found = [block for block in parse(page(name))
             if block.name == name and language in (None, block.language)]  # fmt: skip
    assert found, f"the example {name} has no {language or 'code'} block"
    return found


def example(name: str, language: str | None = None) -> str:
    """Returns the text of the example's only block, or of its only block in one language."""
    (block,) = blocks(name, language)
    return block.text
