# SPDX-License-Identifier: Apache-2.0
"""The configuration in docs/OPERATIONS.md is valid, and TROUBLESHOOTING.md names real events."""

import pathlib
import re

import pytest

import harness
from own_network import any_address, own_network  # noqa: F401 (fixtures)

pytestmark = pytest.mark.extended("needs root")

DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs"


def test_cluster_configuration_is_valid(any_address, tmp_path):  # noqa: F811
    (text,) = re.findall(r"```ini\n(.*?)```", (DOCS / "OPERATIONS.md").read_text("utf-8"), re.S)
    config = tmp_path / "node.conf"
    config.write_text(text)
    keys = harness.secret_file(tmp_path / "keys", harness.aurora("key", "new"))
    summary = harness.run(harness.NODE, "--check", "--config", config, "--key-file", keys)
    assert "10.0.0.3, port 4747" in summary and "need a token for changes" in summary


def test_troubleshooting_names_only_documented_log_events():
    events = re.findall(r"`([a-z]+\.[a-z_]+)`", (DOCS / "TROUBLESHOOTING.md").read_text("utf-8"))
    reference = (DOCS / "METRICS.md").read_text("utf-8")
    assert "join.failed" in events
    assert [event for event in events if f"`{event}`" not in reference] == []
