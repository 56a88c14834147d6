# SPDX-License-Identifier: Apache-2.0
"""The test vectors match the output of make.py, and still contain the bytes of every release."""

import pathlib
import subprocess
import sys

import pytest

VECTORS = pathlib.Path(__file__).resolve().parents[2] / "vectors"
sys.path.append(str(VECTORS))

import released  # noqa: E402  (needs the path above)

WHAT_TO_DO = """
Nodes of that release stand beside those of this version, and their disks are read by it. Restore
the bytes, and give a new form a vector of its own. If nodes write that one from now on and still
read the old one, say `read` for `written` in the old one's line of tests/vectors/released.txt."""


def test_the_bytes_of_each_release_stay() -> None:
    lines = released.broken()
    if lines:
        pytest.fail("\n".join([*lines, WHAT_TO_DO]), pytrace=False)


def test_the_files_are_what_the_second_implementation_makes() -> None:
    done = subprocess.run(
        [sys.executable, "-B", str(VECTORS / "make.py"), "--check"], capture_output=True, text=True
    )
    if done.returncode != 0:
        text = f"{done.stdout}{done.stderr}\nRun tests/vectors/make.py, and look at what changes."
        pytest.fail(text, pytrace=False)
