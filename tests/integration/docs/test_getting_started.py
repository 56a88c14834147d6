# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of docs/GETTING-STARTED.md as printed, and compares their output."""

import pytest

from own_network import in_own_network  # noqa: F401
from test_documented_examples import examples
from test_readme import ROOT, checkout, follow  # noqa: F401

pytestmark = pytest.mark.extended("needs dig")


def test_guide_works_from_the_first_node_to_the_failover(in_own_network, checkout):  # noqa: F811
    sections = examples(ROOT / "docs" / "GETTING-STARTED.md")
    del sections["Call a script from a web page"]  # test_documented_examples.py runs it
    assert "Kill a node" in sections
    follow(checkout, *sections, sections=sections, prefix=in_own_network)
