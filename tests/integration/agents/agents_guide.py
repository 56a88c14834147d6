# SPDX-License-Identifier: Apache-2.0
"""Finds the commands of docs/AGENTS.md, so that tests can run them as printed."""

import pathlib
import re

TEXT = (pathlib.Path(__file__).resolve().parents[3] / "docs" / "AGENTS.md").read_text("utf-8")
BLOCKS = re.findall(r"^```(?:sh|json)\n(.*?)^```$", TEXT, re.M | re.S)


def block(words):
    """Returns the only code block that contains the words."""
    (found,) = [block for block in BLOCKS if words in block]
    return found


def line(start, words=""):
    """Returns the only line of code that has this start and contains the words."""
    lines = "".join(BLOCKS).splitlines()
    (found,) = [line for line in lines if line.startswith(start) and words in line]
    return found
