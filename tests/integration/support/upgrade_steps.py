# SPDX-License-Identifier: Apache-2.0
"""Reads the upgrade steps that permit this build to differ from the previous release."""

from __future__ import annotations

import re

from releases import PREVIOUS, ROOT

SECTION = re.compile(r"^### Upgrade steps\n(.*?)(?=^#{1,3} |\Z)", re.M | re.S)
BULLET = re.compile(r"^- (.*(?:\n+ +.*)*)", re.M)


def parse(changelog: str) -> list[str]:
    """Returns each step on one line. Steps of the previous release and earlier ones do not count.
    The newest section does, also when it has just been given its date."""
    heading = re.search(rf"^## {re.escape(PREVIOUS.version)}\b", changelog, re.M)
    assert heading, f"CHANGES.md has no section for {PREVIOUS.version}"
    return [" ".join(bullet.split()) for section in SECTION.findall(changelog[: heading.start()])
            for bullet in BULLET.findall(section)]  # fmt: skip


def read() -> list[str]:
    return parse((ROOT / "CHANGES.md").read_text(encoding="utf-8"))
