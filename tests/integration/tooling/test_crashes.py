# SPDX-License-Identifier: Apache-2.0
"""Runs small suites with our conftest.py: a crash or a sanitizer's report must fail its test."""

import pathlib
import re
import sys

import pytest

from harness import BUILD, ended, environment, run

INTEGRATION = pathlib.Path(__file__).resolve().parents[1]
PRELUDE = """
import os, resource, signal, subprocess, pytest, harness
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

def crash(node):
    node.process.send_signal(signal.SIGABRT)
    node.process.wait()
"""
FAULTY = """
#include <stdlib.h>
int main(int count, char **words) {
    volatile char *bytes = malloc(1);
    return count == 1 ? bytes[count] : 0x7fffffff + count;
}
"""


def failures_of(folder, source):
    (folder / "test_suite.py").write_text(PRELUDE + source)
    variables = {name: text for name, text in environment().items() if "PYTEST" not in name}
    done = ended(sys.executable, "-m", "pytest", "-p", "conftest", f"--basetemp={folder}/tmp",
                 cwd=folder, timeout=300,
                 env={**variables, "PYTHONPATH": INTEGRATION, "AURORA_BUILD": BUILD})
    print(done.stdout, done.stderr)
    return re.findall(r"^(?:ERROR|FAILED) test_suite.py::test_(\w+)", done.stdout, re.M)


def test_crash_or_logged_report_fails_only_its_own_test(tmp_path):
    assert failures_of(tmp_path, """
def test_crash_and_restart(node):
    crash(node)
    node.start()

def test_kill_and_stop(node):
    node.kill()
    node.start().stop()

def test_crash_of_a_shared_node(nodes):
    crash(nodes[0])

def test_after_that_crash(nodes):
    pass

def test_logged_report(node):
    with open(node.folder / "n0.log", "a") as log:
        log.write("node/main.c:1:2: runtime error: signed integer overflow")

def test_closing_a_cluster_raises(cluster):
    crash(cluster.add("n0"))
    with pytest.raises(AssertionError, match="n0 crashed with SIGABRT"):
        cluster.close()
""") == ["crash_and_restart", "crash_of_a_shared_node", "logged_report"]


def test_release_check_marker_is_rejected_on_a_quick_test(tmp_path):
    assert failures_of(tmp_path, """
@pytest.mark.release_check("slow")
def test_quick():
    pass
""") == ["quick"]


@pytest.mark.extended("needs clang")
def test_report_of_a_program_whose_output_is_discarded_fails_the_test(tmp_path):
    run("clang-22", "-fsanitize=address,undefined", "-xc", "-", "-o", tmp_path / "faulty",
        input=FAULTY)
    assert failures_of(tmp_path, """
def test_address():
    subprocess.run(["./faulty"], capture_output=True)

def test_clean():
    pass

def test_undefined():
    subprocess.run("ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 ./faulty 2 2>&-", shell=True)
""") == ["address", "undefined"]
