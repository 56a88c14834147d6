# SPDX-License-Identifier: Apache-2.0
"""Tests tests/run and tests/repeat on small test suites with known outcomes."""

from __future__ import annotations

import pathlib
import re
import shlex
import shutil
import sys
from typing import List, Tuple

import pytest

from harness import ended, environment, run

pytestmark = pytest.mark.extended("tests our own tools, and not the programs")

HERE = pathlib.Path(__file__).resolve().parent

PRELUDE = """
import os, pathlib, pytest

def is_first_run(name):
    mark = pathlib.Path(f"ran-{name}")
    is_first = not mark.exists()
    mark.touch()
    return is_first

def test_passes():
    pass
"""
FLAKY = """
@pytest.mark.parametrize("name", %r)
def test_flaky(name):
    assert not is_first_run(name)
"""
CRITERION = """
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
Test(suite_extended, passes) { if (getenv("HANG") != NULL) pause(); }
Test(suite, skips) { cr_skip_test("no huge pages"); }
Test(suite, disabled, .disabled = true) { cr_assert(0); }
Test(suite, fails) { cr_assert(getenv("FAIL") == NULL); }
Test(suite, crashes) { if (getenv("FAIL") != NULL) abort(); }
Test(suite, leaks) { if (getenv("LEAK") != NULL) fputs("LeakSanitizer: leaks\\n", stderr); }
"""


def runner(
    folder: pathlib.Path, *words: object, script: str = "run", **variables: str
) -> Tuple[int, List[str]]:
    """Returns the exit status of a script in tests/ and the lines that it has printed."""
    inherited = {name: text for name, text in environment().items() if "PYTEST" not in name}
    inherited["PYTEST_ADDOPTS"] = "--maxprocesses=1"  # each worker costs half a second of CPU
    done = ended(HERE.parents[1] / script, *words, cwd=folder, timeout=300,
                 env={**inherited, **variables})  # fmt: skip
    print(done.stdout, done.stderr)
    return done.returncode, done.stdout.splitlines()


def write_suite(folder: pathlib.Path, source: str, **more_files: str) -> None:
    (folder / "tests").mkdir()
    (folder / "tests/retried.txt").write_text("".join(
        f"test_a.py::test_{name}: a reason\n" for name in ("flaky", "fails", "skips_later")))
    (folder / "suite").mkdir()
    for name, text in {"test_a": PRELUDE + source, **more_files}.items():
        (folder / "suite" / f"{name}.py").write_text(text)


def run_suite(folder: pathlib.Path, source: str, **more_files: str) -> Tuple[int, List[str]]:
    write_suite(folder, source, **more_files)
    return runner(folder, "--retry", "suite")


def test_nothing_is_retried_by_default(tmp_path: pathlib.Path) -> None:
    write_suite(tmp_path, FLAKY % ["a"])
    status, lines = runner(tmp_path, "suite")
    assert (status, lines[-1]) == (1, "1 passed, 1 failed, 0 skipped")
    assert lines[-2] == "failed: suite/test_a.py::test_flaky[a]"


def test_three_retries_and_all_skips_are_named(tmp_path: pathlib.Path) -> None:
    source = FLAKY % ["a", "b@c", "d.e"] + """
def test_skips():
    pytest.skip("needs root")

@pytest.mark.xfail(reason="known bug")
def test_known():
    assert False
"""
    absent = 'import pytest\npytest.importorskip("absent", reason="absent is not installed")\n'
    status, lines = run_suite(tmp_path, source, test_b=absent)
    assert status == 0 and not commands_in(lines)
    assert sorted(lines[-7:-1]) == [
        "flaky: suite/test_a.py::test_flaky[a]",
        "flaky: suite/test_a.py::test_flaky[b@c]",
        "flaky: suite/test_a.py::test_flaky[d.e]",
        "skipped 1: expected to fail: known bug (suite/test_a.py::test_known)",
        "skipped 1: needs root (suite/test_a.py::test_skips)",
        "skipped 1: whole file: absent is not installed (suite/test_b.py)",
    ]
    assert lines[-1] == "4 passed, 0 failed, 3 skipped"


def test_only_listed_tests_are_retried(tmp_path: pathlib.Path) -> None:
    source = FLAKY % ["a"] + FLAKY.replace("test_flaky", "test_flaky_too") % ["b"]
    status, lines = run_suite(tmp_path, source, test_b=PRELUDE + FLAKY % ["c"])
    assert (status, lines[-1]) == (1, "3 passed, 2 failed, 0 skipped")
    assert [line for line in lines if "retrying" in line] == [
        "retrying suite/test_a.py::test_flaky[a]"]


def test_slowest_files_are_listed(tmp_path: pathlib.Path, program: pathlib.Path) -> None:
    durations = """
def pytest_runtest_logreport(report):
    report.duration = (report.when == "call") * (300 if "test_a.py" in report.nodeid else 500)
"""
    write_suite(tmp_path, "def test_second(): pass", test_b=PRELUDE,
                conftest=f"import pytest\n@pytest.hookimpl(tryfirst=True){durations}")
    _, lines = runner(tmp_path, "suite", f"{program}::suite/*", AURORA_TEST_SLOWEST="1")
    *files, suite = [line for line in lines if line.startswith("slow:")]
    assert files == ["slow:  600.0 s suite/test_a.py", "slow:  500.0 s suite/test_b.py"]
    assert suite.endswith(" s test_x suite")


def test_a_retry_that_fails_or_skips_counts_as_one_failure(tmp_path: pathlib.Path) -> None:
    status, lines = run_suite(tmp_path, """
@pytest.fixture
def broken_teardown():
    yield
    assert False

def test_fails(broken_teardown):
    assert False

def test_skips_later():
    assert not is_first_run("later")
    pytest.skip("gone")
""")
    assert status == 1
    assert "retrying suite/test_a.py::test_skips_later" in lines
    assert lines[-1] == "1 passed, 2 failed, 0 skipped"


def test_a_file_that_cannot_be_imported_fails_without_a_retry(tmp_path: pathlib.Path) -> None:
    status, lines = run_suite(tmp_path, "", test_b="import absent\n")
    assert status == 1
    assert "failed: suite/test_b.py" in lines
    assert not any(line.startswith("retrying") for line in lines)


def test_an_interrupted_run_fails_although_its_failed_test_is_flaky(tmp_path: pathlib.Path) -> None:
    interrupts = """
def pytest_sessionfinish(session):
    if session.exitstatus == 1:
        session.exitstatus = 2
"""
    status, lines = run_suite(tmp_path, FLAKY % ["a"], conftest=interrupts)
    assert status == 1
    assert "failed: pytest: exit code 2" in lines


@pytest.fixture(scope="module")
def program(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    folder = tmp_path_factory.mktemp("criterion") / "area"
    folder.mkdir()
    (folder / "test_x.c").write_text(CRITERION)
    run("cc", "-o", folder / "test_x", folder / "test_x.c", "-lcriterion")
    return folder / "test_x"


def test_criterion_skips_are_counted(tmp_path: pathlib.Path, program: pathlib.Path) -> None:
    status, lines = runner(tmp_path, program)
    assert status == 0
    assert "skipped 1: no huge pages (test_x suite::skips)" in lines
    assert lines[-1] == "4 passed, 0 failed, 2 skipped"


def test_saved_skips_select_exactly_the_skipped_tests(tmp_path, program) -> None:
    write_suite(tmp_path, """
@pytest.mark.parametrize("name", ["a b", "::1"])
def test_skips(name):
    pytest.skip("needs root")
""")
    saved = tmp_path / "skipped"
    runner(tmp_path, "--only", "quick", "suite", program, AURORA_TEST_SKIPPED=str(saved))
    tests = saved.read_text().splitlines()
    status, lines = runner(tmp_path, *tests, AURORA_TEST_SKIPPED=str(saved))
    assert (status, lines[-1]) == (0, "0 passed, 0 failed, 3 skipped")
    assert sorted(saved.read_text().splitlines()) == sorted(tests)
    assert runner(tmp_path, *tests)[0] == 1  # nothing has run, and nothing will


def test_criterion_failures_and_crashes_are_named(
    tmp_path: pathlib.Path, program: pathlib.Path
) -> None:
    status, lines = runner(tmp_path, program, FAIL="1")
    assert status == 1
    assert lines[-3:] == ["failed: test_x suite::crashes", "failed: test_x suite::fails",
                          "2 passed, 2 failed, 2 skipped"]  # fmt: skip


def test_a_sanitizer_report_or_a_missing_summary_fails(
    tmp_path: pathlib.Path, program: pathlib.Path
) -> None:
    status, lines = runner(tmp_path, program, shutil.which("true"), LEAK="1")
    assert (status, lines[-1]) == (1, "4 passed, 2 failed, 2 skipped")


@pytest.mark.parametrize("only, summary", [("quick", "3 passed, 0 failed, 1 skipped"),
                                           ("extended", "1 passed, 0 failed, 0 skipped")])
def test_criterion_suites_are_selected_by_name(tmp_path, program, only, summary) -> None:
    status, lines = runner(tmp_path, "--only", only, program)
    assert (status, lines[-1]) == (0, summary)


def test_a_pattern_that_matches_no_test_fails(tmp_path, program) -> None:
    assert runner(tmp_path, f"{program}::suite/fails")[0] == 0
    status, lines = runner(tmp_path, f"{program}::typo/*", f"{program}::suite/fails")
    assert status == 1 and "typo/*: no test matches" in lines[-2]


def test_a_hanging_program_shows_progress_and_is_killed(tmp_path, program) -> None:
    status, lines = runner(tmp_path, f"{program}::*/passes", HANG="1", AURORA_TEST_TIMEOUT="5",
                           AURORA_TEST_PROGRESS="1")  # fmt: skip
    assert status == 1
    assert lines[0].startswith("...") and "test_x 0 done" in lines[0]
    assert "suite_extended::passes did not end" in lines


@pytest.mark.parametrize("value", ["5m", "0", "nan"])
def test_an_invalid_timeout_is_reported(tmp_path, value) -> None:
    done = ended(HERE.parents[1] / "run", tmp_path, env=environment(AURORA_TEST_TIMEOUT=value))
    assert done.returncode == 1 and done.stderr.startswith(f"AURORA_TEST_TIMEOUT: '{value}'")


# --- The output after a failure ---

NOISY_PYTEST = """
import warnings

def test_good():
    print("good output")
    warnings.warn("good warning")

@pytest.mark.parametrize("name", ["it's a b"])
def test_bad(name):
    print("bad output")
    assert os.environ.get("SEED") != "7"
"""
NOISY_CRITERION = """
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
static void crash(void) { fputs("fixture output\\n", stderr); abort(); }
Test(good, passes) { puts("good output"); fputs("good error\\n", stderr); }
Test(good, skips) { puts("good output"); cr_skip_test("not here"); }
Test(bad, fails) { fputs("bad output\\n", stderr); cr_assert(getenv("SEED") == NULL, "a seed"); }
Test(bad, crashes) { puts("seed 5"); abort(); }
Test(bad, leaks) { fputs("LeakSanitizer: leaks\\n", stderr); }
Test(bad, setup, .init = crash) {}
Test(bad, teardown, .fini = crash) {}
Test(slow_extended, hangs) { puts("waiting"); pause(); }
"""


@pytest.fixture(scope="module")
def noisy_program(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    folder = tmp_path_factory.mktemp("noisy program")
    (folder / "test_x.c").write_text(NOISY_CRITERION)
    run("cc", "-D_GNU_SOURCE", "-o", folder / "test_x", folder / "test_x.c",
        HERE.parents[1] / "support/own_output.c", "-lcriterion")  # fmt: skip
    return folder / "test_x"


def commands_in(lines: List[str]) -> List[str]:
    return [line.removeprefix("to repeat: ") for line in lines if line.startswith("to repeat: ")]


def test_only_the_output_of_failed_tests_is_printed(tmp_path, noisy_program) -> None:
    write_suite(tmp_path, NOISY_PYTEST)
    status, lines = runner(tmp_path, "--only", "quick", "suite", noisy_program, SEED="7")
    assert (status, lines[-1]) == (1, "3 passed, 6 failed, 1 skipped")
    assert not [line for line in lines if re.search("good (output|error|warning)", line)]
    assert "bad output" in lines and any("a seed" in line for line in lines)
    outputs = {"fails": "bad output", "crashes": "seed 5", "leaks": "LeakSanitizer: leaks",
               "setup": "fixture output", "teardown": "fixture output"}  # fmt: skip
    for name, text in outputs.items():
        assert lines[lines.index(f"output of bad::{name}:") + 1] == f"    {text}"


def test_each_printed_command_repeats_one_failure(tmp_path, noisy_program) -> None:
    write_suite(tmp_path, NOISY_PYTEST)
    _, lines = runner(tmp_path, "--only", "quick", "suite", noisy_program, SEED="7")
    variables = {name: text for name, text in environment().items()
                 if "PYTEST" not in name and name != "SEED"}  # fmt: skip
    repeated = []
    for command in commands_in(lines):
        *_, failure, summary = ended("sh", "-c", command, cwd=tmp_path,
                                     env=variables).stdout.splitlines()  # fmt: skip
        assert summary == "0 passed, 1 failed, 0 skipped"
        repeated.append(failure)
    assert repeated == [line for line in lines if line.startswith("failed: ")] != []


def test_hanging_test_gets_its_output_and_its_command(tmp_path, noisy_program) -> None:
    _, lines = runner(tmp_path, f"{noisy_program}::@(good|slow_extended)/*",
                      AURORA_TEST_TIMEOUT="5", AURORA_TEST_PROGRESS="1")  # fmt: skip
    assert lines[lines.index("output of slow_extended::hangs:") + 1] == "    waiting"
    (command,) = commands_in(lines)
    assert command.endswith("::slow_extended/hangs'")
    assert lines[-2:] == ["failed: test_x slow_extended::hangs", "1 passed, 1 failed, 1 skipped"]


def test_hanging_pytest_test_is_named_and_hides_no_failure(tmp_path) -> None:
    write_suite(tmp_path, """
def test_fails():
    assert False

@pytest.mark.xdist_group("group")
@pytest.mark.parametrize("name", ["a@b c"])
def test_hangs(name):
    import threading
    threading.Event().wait()
""")
    status, lines = runner(tmp_path, "suite", AURORA_TEST_TIMEOUT="15", AURORA_TEST_PROGRESS="1")
    assert (status, lines[-1]) == (1, "1 passed, 2 failed, 0 skipped")
    assert "cause: suite/test_a.py::test_hangs[a@b c]: did not end" in lines
    assert [shlex.split(command)[-1] for command in commands_in(lines)] == [
        "suite/test_a.py::test_fails", "suite/test_a.py::test_hangs[a@b c]"]  # fmt: skip


def test_cause_in_a_teardown_is_listed_and_libraries_are_not_printed(tmp_path) -> None:
    write_suite(tmp_path, """
import json

@pytest.fixture
def node():
    yield
    assert False, "n1 crashed"

def test_reads(node):
    json.loads("")
""")
    _, lines = runner(tmp_path, "suite")
    causes = [line for line in lines if line.startswith("cause: suite/test_a.py::test_reads: ")]
    assert len(causes) == 2 and "JSONDecodeError" in causes[0] and "n1 crashed" in causes[1]
    assert len(lines) < 50


def test_files_that_make_test_does_not_import_have_only_extended_tests() -> None:
    def collected(*options: str) -> List[str]:
        output = run(sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider",
                     "--collect-only", *options, HERE.parent)  # fmt: skip
        return [line for line in output.splitlines() if ".py::" in line]

    # conftest.py leaves files out only for the first spelling.
    assert collected("-m", "not extended") == collected("-m", "not (extended)") != []


def test_repeat_counts_the_failures_of_each_test(tmp_path: pathlib.Path) -> None:
    write_suite(tmp_path, FLAKY % ["a"])
    status, lines = runner(tmp_path, "--times", 2, "suite", script="repeat")
    assert status == 1
    assert lines[-2:] == ["failed 1 of 2 times: suite/test_a.py::test_flaky[a]",
                          "1 of 2 runs passed"]  # fmt: skip
