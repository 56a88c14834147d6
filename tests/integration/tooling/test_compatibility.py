# SPDX-License-Identifier: Apache-2.0
"""tests/compatibility/run selects the tests of a release that have changed, and fails for every
difference that is neither permitted nor flaky."""

from __future__ import annotations

import argparse
import os
import pathlib
import re
import runpy
from typing import Any

import pytest

from releases import RELEASES, ROOT, Release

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
HANGING_TESTS = """
import pytest, threading

def test_hangs():
    threading.Event().wait()

@pytest.mark.timeout(0)
def test_next():
    pass
"""


@pytest.fixture(scope="module")
def runner() -> Any:
    """Returns the global variables of the script."""
    return runpy.run_path(str(ROOT / "tests/compatibility/run"))["main"].__globals__


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_only_a_lasting_difference_without_an_entry_fails(
    runner: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: pathlib.Path
) -> None:
    def prepare(_suite: object, _selection: object, tree: pathlib.Path) -> None:
        (tree / "tests").mkdir(parents=True)
        (tree / "tests/test_old.py").write_text(TESTS)

    monkeypatch.setitem(runner, "prepare", prepare)
    permitted = ["test_old.py::test_differs", "test_old.py::test_is_isolated",
                 "test_old.py::test_not_selected"]  # fmt: skip
    selection = runner["Selection"](["tests/test_old.py"])
    arguments = argparse.Namespace(options=[])
    outcomes = runner["run_suite"](runner["suites"]()[0], selection, permitted, tmp_path, arguments)
    runner["retry"](tmp_path, outcomes, {"test_old.py::test_differs_too"})
    assert "flaky" not in outcomes.values()
    runner["retry"](tmp_path, outcomes, {"test_old.py::test_flaky"})
    assert sorted(runner["summarize"]("old", outcomes, permitted)) == [
        "failed: old tests/test_old.py::test_differs_too",
        "flaky: old tests/test_old.py::test_flaky",
        "no longer differs: old test_old.py::test_is_isolated",
    ]
    assert runner["totals"](outcomes) == "1 passed, 1 failed, 1 flaky, 1 permitted, 0 skipped"


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_old_test_that_hangs_fails_without_ending_its_suite(
    runner: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: pathlib.Path
) -> None:
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree/test_old.py").write_text(HANGING_TESTS)
    monkeypatch.setitem(runner, "TEST_TIMEOUT_S", 0.5)
    monkeypatch.setitem(runner, "PYTEST_TIMEOUT_S", 60)
    outcomes = runner["pytest"](tmp_path, ["-n", "1", "test_old.py"])
    assert outcomes == {"test_old.py::test_hangs": "failed", "test_old.py::test_next": "passed"}


def test_correction_changes_only_its_own_assertion(runner: Any) -> None:
    differences = runner["differences"]
    heading = "tests-1 test_old.py::test_differs corrected: it was false"
    with pytest.raises(SystemExit, match="its correction"):
        differences.parse(heading, ["tests-1"], "1")
    [entry] = differences.parse(f"{heading}\n    - False\n    + True\n", ["tests-1"], "1")
    edited = differences.apply(entry, TESTS, must_match=True)
    assert edited == TESTS.replace("False", "True", 1)
    assert differences.apply(entry, edited, must_match=False) == edited
    with pytest.raises(SystemExit, match="exactly once"):
        differences.apply(entry, edited, must_match=True)


# --- Whole suites and repaired tests ---


@pytest.fixture
def select(runner: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: pathlib.Path) -> Any:
    """Returns a function that lists the selected tests of the last three releases, oldest first.
    Each release has another `test_timed`, and the working tree lacks `test_removed`."""

    def python_tests(release: Any) -> Any:
        text = f"def test_same(): pass\ndef test_timed(): wait('{release.version}')\n"
        if release != runner["TODAY"]:
            text += "def test_removed(): check()\n"
        return runner["changes"].Suite({"t/test_cli.py": text}).tests

    def names(entries: str = "", wants_all: bool = False, kind: str = "tests") -> list[str]:
        (tmp_path / "differences.txt").write_text(entries)
        suites = [runner["Suite"](kind, release) for release in RELEASES[-3:]]
        chosen = [runner["select"](one, runner["permitted_in"](one), wants_all) for one in suites]
        return [" ".join(sorted(test.rpartition("_")[2] for test in one.tests)) for one in chosen]

    monkeypatch.setitem(runner, "HERE", tmp_path)
    monkeypatch.setitem(runner, "python_tests", python_tests)
    monkeypatch.setitem(runner, "sources", lambda *_: {})
    monkeypatch.setitem(runner, "has_changed", lambda *_: True)
    return names


def repaired(name: str, release: Release = RELEASES[-1], kind: str = "tests") -> str:
    return f"{kind}-{release.version} test_cli.py::test_{name} repaired: it needed a fast machine"


def test_only_the_latest_releases_programs_run_whole_suites(select: Any) -> None:
    assert select() == select(wants_all=True) == ["timed", "timed", "removed timed"]
    assert select(wants_all=True, kind="nodes") == ["", "", "removed same timed"]


@pytest.mark.parametrize("kind", ["clients", "nodes"])
def test_whole_suite_runs_although_no_client_has_changed(select, runner, monkeypatch, kind) -> None:
    monkeypatch.setitem(runner, "has_changed", lambda *_: False)
    assert select(kind=kind) == ["", "", ""]
    assert select(wants_all=True, kind=kind) == ["", "", "removed same timed"]


def test_exempt_test_runs_only_in_the_release_check(select: Any) -> None:
    entry = f"tests-{RELEASES[-1].version} test_cli.py::test_timed reworded: another message"
    assert select(entry) == ["", "", "removed"]
    assert select(entry, wants_all=True) == ["", "", "removed timed"]


def test_clients_of_the_last_two_releases_run_by_default(select: Any) -> None:
    assert select(kind="clients") == ["", "removed same timed", "removed same timed"]


def test_repaired_test_replaces_its_earlier_versions(select: Any) -> None:
    assert select(repaired("timed", RELEASES[-2])) == ["", "", "removed timed"]
    assert select(repaired("timed"), wants_all=True) == ["", "", "removed"]


@pytest.mark.parametrize("name", ["removed", "misspelt"])
def test_repaired_entry_needs_a_replacement(select: Any, name: str) -> None:
    with pytest.raises(SystemExit, match="no replacement"):
        select(repaired(name))


def test_repaired_test_of_old_clients_is_edited_and_still_runs(select: Any) -> None:
    entry = repaired("timed", kind="clients")
    with pytest.raises(SystemExit, match="its repair"):
        select(entry, kind="clients")
    assert "timed" in select(f"{entry}\n    - wait\n    + poll", kind="clients")[-1]


# --- Selecting Python tests ---

SUITE = {
    "t/conftest.py": """
@pytest.fixture
def node():
    return harness.Node()
import harness
""",
    "t/support/harness.py": """
class Node:
    def get(self): return "GET"
    def stop(self): return "TERM"
""",
    "t/a/helpers.py": "def expected(): return 200",
    "t/a/peer.mjs": "exit(0)",
    "t/a/test_a.py": """
import pytest
from aurora_p2p import Client
from helpers import expected

ROOT = HERE.parents[2]
LIMIT = 5
CASES = [1, 2]
CASES.append(3)

def is_small(value):
    return value < LIMIT

@pytest.fixture
def peer():
    return start(ROOT, "a/peer.mjs")

def test_plain(node):
    assert node.get() == "plain"

def test_helper(node):
    assert is_small(node.get())

@pytest.mark.parametrize("case", CASES)
def test_table(case):
    assert Client(case)

@pytest.mark.usefixtures("peer")
def test_fixture(node):
    assert node.stop() == expected()
""",
}
EXTENDED = 'pytest.mark.extended("slow")'
PLAIN = 'def test_plain(node):\n    assert node.get() == "plain"\n'
ALL = "fixture helper plain table"


def edited(suite: dict[str, str], old: str, new: str) -> dict[str, str]:
    assert sum(text.count(old) for text in suite.values()) == 1
    return {path: text.replace(old, new) for path, text in suite.items()}


def selected(runner: Any, *later: dict[str, str]) -> str:
    changes = runner["changes"]
    later_tests = [test for suite in later for test in changes.Suite(suite).tests]
    tests = changes.changed(changes.Suite(SUITE).tests, later_tests)
    return " ".join(sorted(test.name.removeprefix("test_") for test in tests))


@pytest.mark.parametrize("old, new", [
    ("def test_plain(node):", 'def test_plain(node):\n    """Text."""  # more\n'),
    ("def test_plain(node):", "def test_renamed(\n    node: Node\n) -> None:"),
    ('== "plain"', "== 'plain', 'a message'"),
    ("def test_plain", f"@{EXTENDED}\ndef test_plain"),
    ("LIMIT = 5", f"LIMIT = 5\npytestmark = {EXTENDED}"),
    ("LIMIT = 5", f"LIMIT = 5\npytestmark = [{EXTENDED}, pytest.mark.uses_addons]"),
    ("[1, 2]", f"[1, pytest.param(2, marks={EXTENDED})]"),
    ("LIMIT = 5", "LIMIT = 5\nUNUSED = 1\ndef test_new(): pass"),
    ("parents[2]", "parents[3]"),
    ("class Node:", "class Node:\n    def new(self): pass"),
])  # fmt: skip
def test_edit_that_cannot_change_a_result_selects_nothing(runner: Any, old: str, new: str) -> None:
    assert selected(runner, edited(SUITE, old, new)) == ""


@pytest.mark.parametrize("old, new, expected", [
    ('== "plain"', '== "other"', "plain"),
    (PLAIN, "", "plain"),
    ("def test_plain", "@pytest.mark.skip\ndef test_plain", "plain"),
    ("value < LIMIT", "value <= LIMIT", "helper"),
    ("LIMIT = 5", "LIMIT = 6", "helper"),
    ("[1, 2]", "[1]", "table"),
    ("[1, 2]", "[1, pytest.param(2, marks=pytest.mark.xfail)]", "table"),
    ("CASES.append(3)", "", "table"),
    ("import Client", "import NewClient as Client", "table"),
    ("start(ROOT", "spawn(ROOT", "fixture"),
    ("return 200", "return 503", "fixture"),
    ("exit(0)", "exit(1)", "fixture"),
    ("LIMIT = 5", f"LIMIT = 5\npytestmark = [{EXTENDED}, pytest.mark.skip]", ALL),
    ("LIMIT = 5", "LIMIT = 5\n@pytest.fixture(autouse=True)\ndef patch(): pass", ALL),
    ("LIMIT = 5", "LIMIT = 5\n@pytest.fixture\ndef node(): pass", "fixture helper plain"),
])  # fmt: skip
def test_edit_selects_the_tests_that_depend_on_it(
    runner: Any, old: str, new: str, expected: str
) -> None:
    assert selected(runner, edited(SUITE, old, new)) == expected


def test_moved_tests_and_helpers_are_unchanged(runner: Any) -> None:
    assert selected(runner, {**edited(SUITE, PLAIN, ""), "t/b/test_b.py": PLAIN}) == ""
    moved = edited(SUITE, "from helpers", "from shared")
    moved["t/support/shared.py"] = moved.pop("t/a/helpers.py")
    assert selected(runner, moved) == ""


def test_changed_support_code_selects_one_test_that_uses_it(runner: Any) -> None:
    assert selected(runner, edited(SUITE, '"TERM"', '"KILL"')) == "fixture"
    assert selected(runner, edited(SUITE, '"GET"', '"HEAD"')) == "plain"
    assert selected(runner, edited(SUITE, "harness.Node()", "harness.Node(1)")) == "plain"


def test_any_later_suite_can_cover_a_test(runner: Any) -> None:
    assert selected(runner, edited(SUITE, "= 5", "= 6"), edited(SUITE, PLAIN, "")) == ""


# --- Selecting JavaScript tests ---

WEB_SUITE = {"a.test.mjs": """import { test } from 'node:test';
const LIMIT = 5;
function isSmall(value) {
  return value < LIMIT;
}
after(() => close());

test('plain', () => {
  assert.match(get('http://host'), /it's/); // a comment
});
testOf('helper', () => isSmall(1));
for (const each of [
  1, 2,
])
  test(`table ${each}`, () => {});
"""}  # fmt: skip


@pytest.mark.parametrize("old, new, expected", [
    ("// a comment", "/* it's\nanother one */", ""),
    ("isSmall(1)", "isSmall(\n  1\n)", ""),
    ("{ test }", "{ after, test }", ""),
    ("//host", "//other", "plain"),
    ("/it's/", "/it is/", "plain"),
    ("LIMIT = 5", "LIMIT = 6", "helper"),
    ("testOf('helper', () => isSmall(1));", "", "helper"),
    ("1, 2,", "1,", "table"),
    ("close()", "reset()", "plain helper table"),
])  # fmt: skip
def test_javascript_file_keeps_only_its_changed_tests(
    runner: Any, old: str, new: str, expected: str
) -> None:
    later = {"moved.test.mjs": edited(WEB_SUITE, old, new)["a.test.mjs"]}
    text = runner["web_changes"].changed(WEB_SUITE, [later]).get("a.test.mjs", "")
    assert " ".join(name for name in ("plain", "helper", "table") if name in text) == expected
    assert not text or text.count("\n") == WEB_SUITE["a.test.mjs"].count("\n")


def test_every_current_javascript_test_is_recognized(runner: Any) -> None:
    """The selection has no real parser, so a new way of writing tests could escape it."""
    web_changes = runner["web_changes"]
    for path in (ROOT / "tests/web").glob("*.test.mjs"):
        text = path.read_text(encoding="utf-8")
        # A wrapper that passes on its `title` is not a test itself.
        titles = list(re.finditer(r"^ *test\w*\(\s*['\"`](?!\$\{title\})", text, re.M))
        tests = web_changes.tests_of(text)  # a loop counts as one test, whatever it contains
        missed = [text.count("\n", 0, title.start()) + 1 for title in titles
                  if not any(test.start <= title.start() < test.end for test in tests)]
        assert titles and not missed, f"{path.name}, lines {missed}"


# --- Selecting clients ---


@pytest.mark.parametrize("path, has_changed", [
    ("clients/web/peer.js", True), ("clients/python/aurora_p2p/client.py", True),
    ("clients/python/aurora_p2p/version.py", False), ("clients/web/console/page.js", False),
])  # fmt: skip
def test_only_code_of_a_client_makes_it_differ(
    runner: Any, monkeypatch: pytest.MonkeyPatch, path: str, has_changed: bool
) -> None:
    monkeypatch.setitem(runner, "sources", lambda release, *_: {path: release.version})
    assert runner["has_changed"](runner["LIBRARIES"], runner["RELEASES"][-1]) == has_changed
