# SPDX-License-Identifier: Apache-2.0
"""Runs the examples of docs/HEALTH-CHECKS.md and the first one of docs/DNS.md as printed."""

import contextlib
import pathlib
import re
import sys

import pytest

import harness
from own_network import own_loopback
from test_health import Page

pytestmark = pytest.mark.extended("needs root")

ROOT = pathlib.Path(__file__).resolve().parents[3]
TEXT = "".join((ROOT / "docs" / name).read_text() for name in ("HEALTH-CHECKS.md", "DNS.md"))


def blocks(kind):
    return re.findall(rf"^```{kind}\n(.*?)^```$", TEXT, re.M | re.S)


def test_examples_print_what_the_pages_show(tmp_path):
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_loopback())
        except PermissionError as error:
            pytest.skip(f"no network namespaces here: {error}")
        stack.callback(Page(port=8080).close)
        node = harness.Node("n0", tmp_path, ["--http", "127.0.0.1:4780", "--dns", "127.0.0.1:4753"])
        stack.callback(node.start().kill)
        node.wait_converged()
        env = {"PATH": f"{harness.AURORA.parent}:/usr/bin:/bin", "HOME": str(tmp_path),
               "PYTHONPATH": str(ROOT / "clients" / "python")}  # fmt: skip
        steps = re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", "".join(blocks("console")), re.M)
        assert len(steps) == TEXT.count("\n$ ") > 0
        for command, output in steps:
            harness.wait_until(
                lambda: harness.ended("sh", "-c", command, env=env).stdout == output, 10, command
            )
        (script,) = blocks("python")
        assert f"# {harness.run(sys.executable, '-c', script, env=env)}" in script
        (tmp_path / "node.conf").write_text(*blocks("ini"))
        harness.run(harness.NODE, "--check", "--config", tmp_path / "node.conf", "--bind",
                    "127.0.0.1:0", "--http", "127.0.0.1:0")  # fmt: skip
