# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of docs/GETTING-STARTED.md as printed, and compares their output."""

import re

import pytest

from own_network import in_own_network  # noqa: F401
from walkthrough import README, ROOT, shell, steps_of  # noqa: F401

GUIDE = (ROOT / "docs" / "GETTING-STARTED.md").read_text(encoding="utf-8")
# test_documented_examples.py runs the section that needs a browser.
STEPS = steps_of(GUIDE.partition("## Call a script from a web page")[0])


def test_guide_starts_and_stops_the_same_cluster_as_the_readme():
    shared = {step.commands for step in STEPS if step.heading.startswith(("Start", "Stop"))}
    assert shared and shared <= {step.commands for step in steps_of(README)}


@pytest.mark.extended("needs dig")
def test_guide_works_from_the_first_node_to_the_failover(shell):  # noqa: F811
    assert "Kill a node" in [step.heading for step in STEPS]
    shell.provide("dig")
    shell.follow(STEPS)
    shell.assert_all_stopped()


@pytest.mark.extended("needs dig")
def test_guide_continues_where_the_readme_links_to_it(shell):  # noqa: F811
    before, anchor, _ = re.split(r"GETTING-STARTED\.md#([\w-]+)", README)
    anchors = [step.heading.lower().replace(" ", "-") for step in STEPS]
    shell.provide("dig")
    shell.follow(steps_of(before)[1:] + STEPS[anchors.index(anchor) :])
    shell.assert_all_stopped()
