# SPDX-License-Identifier: Apache-2.0
"""Short runs of registry_history.py, which compares the registry with what clients were told."""

import pathlib
import sys

import pytest

from harness import ended
from releases import RELEASES, program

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


@pytest.mark.parametrize(
    "old",
    [*(pytest.param(old, marks=pytest.mark.release_check("takes minutes"))
       for old in RELEASES[4:-1]), RELEASES[-1]],
    ids=lambda release: release.version,
)
def test_nodes_agree_and_lose_nothing_during_a_rolling_upgrade_and_rollback(old):
    """1.4.0 is the last release that does not confirm writes. Later ones get stricter checks.
    Only the previous release is also rolled back to."""
    program(old)  # builds it, or skips the test
    run_history("--upgrade-from", old.version)
