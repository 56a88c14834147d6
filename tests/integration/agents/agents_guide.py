# SPDX-License-Identifier: Apache-2.0
"""Finds the commands of the pages on coding agents, so that tests can run them as printed."""

import manual

PAGES = {manual.page(name) for name in ("mcp-quick-start", "mcp-stdio", "mcp-conversations")}
BLOCKS = [one.text for page in PAGES for one in manual.parse(page)
          if one.language in ("sh", "json")]  # fmt: skip


def block(words):
    """Returns the only code block that contains the words."""
    (found,) = [block for block in BLOCKS if words in block]
    return found


def line(start, words=""):
    """Returns the only line of code that has this start and contains the words."""
    lines = "".join(BLOCKS).splitlines()
    (found,) = [line for line in lines if line.startswith(start) and words in line]
    return found
