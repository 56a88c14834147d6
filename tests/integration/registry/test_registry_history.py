# SPDX-License-Identifier: Apache-2.0
"""Short runs of registry_history.py, which compares the registry with what clients were told."""

import pathlib
import sys

import pytest

from harness import ended
from releases import PREVIOUS, program

pytestmark = pytest.mark.extended("needs root", minutes=4)

SCRIPT = pathlib.Path(__file__).with_name("registry_history.py")
UNAVAILABLE = 2


def run_history(*options):
    # The time limit is that of `timeout`, whose SIGTERM lets the script stop its nodes.
    done = ended("timeout", 600, sys.executable, "-B", SCRIPT, *options, timeout=None)
    print(done.stdout, done.stderr)
    if done.returncode == UNAVAILABLE and "usage:" not in done.stderr:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0


def test_acknowledged_writes_and_live_leases_survive_partitions_and_crashes():
    run_history("--faults", "replace,isolate-15,one-way,kill,kill-all")


def test_nodes_agree_and_lose_nothing_during_a_rolling_upgrade_and_rollback():
    program(PREVIOUS)  # builds it, or skips the test
    run_history("--upgrade-from", PREVIOUS.version)
