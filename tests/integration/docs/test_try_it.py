# SPDX-License-Identifier: Apache-2.0
"""Runs the guide "Try it" as printed on the README's cluster, and compares the output."""

import pytest

import manual
from own_network import in_own_network  # noqa: F401
from walkthrough import README, shell, steps_of  # noqa: F401

pytestmark = pytest.mark.extended("needs dig")

GUIDE = steps_of(manual.page("try-it"))
START = [step for step in steps_of(README) if step.heading == "Start a cluster with a seed list"]
STOP = [step for step in steps_of(README) if step.heading == "Stop the cluster"]
UP_TO_THE_LINK = steps_of(README[: README.index("[Try it]")])[1:]


@pytest.mark.parametrize("before", [START, UP_TO_THE_LINK], ids=["new nodes", "whole README"])
def test_guide_continues_on_the_readmes_cluster(shell, before):  # noqa: F811
    assert "Kill a node" in [step.heading for step in GUIDE]
    shell.provide("dig")
    shell.follow(before + GUIDE + STOP)
    shell.assert_all_stopped()
