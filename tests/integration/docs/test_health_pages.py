# SPDX-License-Identifier: Apache-2.0
"""Runs the examples of the health rules, and the first DNS lookup, as printed."""

import contextlib
import pathlib
import re
import sys

import pytest

import harness
import manual
from own_network import own_loopback
from test_health import Page

pytestmark = pytest.mark.extended("needs root")

ROOT = pathlib.Path(__file__).resolve().parents[3]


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
        text = "".join(block.text for block in manual.blocks("health-api"))
        assert f"\n{text}".count("\n$ ") == manual.page("health-api").count("\n$ ")
        text += manual.example("dns-lookup")
        # The test already runs as root.
        steps = re.findall(r"^\$ (?:sudo )?(.*)\n((?:[^$].*\n)*)", text, re.M)
        assert len(steps) == f"\n{text}".count("\n$ ") > 0
        for command, output in steps:
            harness.wait_until(
                lambda: harness.ended("sh", "-c", command, env=env).stdout == output, 10, command
            )
        script = manual.example("health-library")
        assert f"# {harness.run(sys.executable, '-c', script, env=env)}" in script
        (tmp_path / "node.conf").write_text(manual.example("static-services"))
        harness.run(harness.NODE, "--check", "--config", tmp_path / "node.conf", "--bind",
                    "127.0.0.1:0", "--http", "127.0.0.1:0")  # fmt: skip
