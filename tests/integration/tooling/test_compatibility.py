# SPDX-License-Identifier: Apache-2.0
"""tests/compatibility/run fails for every difference that is neither permitted nor flaky."""

from __future__ import annotations

import os
import pathlib
import runpy

import pytest

from releases import ROOT

pytestmark = pytest.mark.extended("needs root")

TESTS = """
import os, pathlib, socket

def test_is_isolated():
    assert not any(os.access(path, os.W_OK) for path in ("/etc", "/usr/local/bin", "/var/lib"))
    assert [name for _, name in socket.if_nameindex()] == ["lo"]

def test_flaky():
    had_run = pathlib.Path("has-run").exists()
    pathlib.Path("has-run").touch()
    assert had_run

def test_differs():
    assert False

def test_differs_too():
    assert False
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_only_a_lasting_difference_without_an_entry_fails() -> None:
    def prepare(_suite: object, tree: pathlib.Path) -> list[str]:
        (tree / "tests").mkdir(parents=True)
        (tree / "tests/test_old.py").write_text(TESTS)
        return ["tests/test_old.py"]

    runner = runpy.run_path(str(ROOT / "tests/compatibility/run"))
    runner["run_suite"].__globals__["prepare"] = prepare
    suite = runner["suites"]()[0]._replace(name="old")
    permitted = ["test_old.py::test_differs", "test_old.py::test_is_isolated"]
    *lines, totals = runner["run_suite"](suite, permitted, [])
    assert sorted(lines) == [
        "failed: old tests/test_old.py::test_differs_too",
        "flaky: old tests/test_old.py::test_flaky",
        "no longer differs: old test_old.py::test_is_isolated",
    ]
    assert totals.startswith("old: 2 passed, 1 failed, 1 permitted")
