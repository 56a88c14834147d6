# SPDX-License-Identifier: Apache-2.0
"""The changelog names every command and option that must be removed before a rollback."""

import re

import pytest

from harness import run
from releases import PREVIOUS, ROOT, TODAY, Release, program

pytestmark = pytest.mark.extended("builds the previous release")


def options(release: Release) -> dict[str, set[str]]:
    """Returns the options that the help of each program and command defines."""
    cli = program(release, name="aurora")
    texts = {"aurora": run(cli, "--help"), "aurora-node": run(program(release), "--help")}
    for command in re.findall(r"^  ([a-z]+) +[A-Z]", texts["aurora"], re.M):
        texts[f"aurora {command}"] = run(cli, "help", command)
    texts["aurora run"] += texts["aurora register"]  # it accepts those too
    return {name: set(re.findall(r"^  (--[a-z-]+)", text, re.M)) for name, text in texts.items()}


def test_changelog_names_what_the_previous_release_lacks() -> None:
    changes = (ROOT / "CHANGES.md").read_text(encoding="utf-8").split(f"## {PREVIOUS.version} ")[0]
    code = " | ".join(re.findall(r"`([^`]+)`", changes))
    before = options(PREVIOUS)
    added = {new for name, defined in options(TODAY).items()
             for new in (defined - before[name] if name in before else [name])}  # fmt: skip
    assert not {name for name in added if not re.search(rf"{name}(?![\w-])", code)}
