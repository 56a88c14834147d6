# SPDX-License-Identifier: Apache-2.0
"""The examples in docs/NETWORKING.md work as printed."""

import pathlib
import re

import pytest

import harness
from own_network import any_address, own_network  # noqa: F401 (fixtures)

pytestmark = pytest.mark.extended("needs root")

PAGE = (pathlib.Path(__file__).resolve().parents[3] / "docs" / "NETWORKING.md").read_text("utf-8")


def blocks(language):
    found = re.findall(rf"^```{language}\n(.*?)^```$", PAGE, re.M | re.S)
    assert found
    return found


def test_configurations_are_valid(any_address, tmp_path):  # noqa: F811
    keys = harness.secret_file(tmp_path / "keys", harness.aurora("key", "new"))
    for text in blocks("ini"):
        (tmp_path / "node.conf").write_text(text)
        harness.run(harness.NODE, "--check", "--config", tmp_path / "node.conf", "--key-file", keys)


def test_checking_all_nodes_prints_what_is_shown(cluster):
    command, shown = blocks("console")[0].splitlines()
    words = [*command.split()[2:], "--node", cluster.start(3)[0].url("")]

    def without_figures(text):
        return re.sub(r"within \d+ ms|release [\d.]+|peers \d+", "", text.strip())

    harness.wait_until(
        lambda: without_figures(harness.ended(harness.AURORA, *words).stdout)
        == without_figures(shown),
        10,
        shown,
    )
