# SPDX-License-Identifier: Apache-2.0
"""The manual's examples on networking work as printed."""

import re

import pytest

import harness
import manual
from own_network import any_address, own_network  # noqa: F401 (fixtures)

pytestmark = pytest.mark.extended("needs root")


def test_configurations_are_valid(any_address, tmp_path):  # noqa: F811
    keys = harness.secret_file(tmp_path / "keys", harness.aurora("key", "new"))
    for block in manual.blocks("network-options"):
        (tmp_path / "node.conf").write_text(block.text)
        harness.run(harness.NODE, "--check", "--config", tmp_path / "node.conf", "--key-file", keys)


def test_checking_all_nodes_prints_what_is_shown(cluster):
    command, shown = manual.example("all-nodes-agree").splitlines()
    words = [*command.split()[2:], "--node", cluster.start(3)[0].url("")]

    def without_figures(text):
        return re.sub(r"within \d+ ms|release [\d.]+|peers \d+", "", text.strip())

    harness.wait_until(
        lambda: without_figures(harness.ended(harness.AURORA, *words).stdout)
        == without_figures(shown),
        10,
        shown,
    )
