# SPDX-License-Identifier: Apache-2.0
"""Installs the coding agents, and makes the helpers of tests/integration importable."""

import os
import pathlib
import shutil
import subprocess
import sys

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "integration" / name) for name in ("support", "agents")]


@pytest.fixture(scope="session")
def path():
    """The PATH of the agents' machines."""
    import harness

    programs = os.environ.get("AURORA_AGENTS")
    if programs is None:
        folder = harness.BUILD / "agents"
        folder.mkdir(exist_ok=True)
        shutil.copy(HERE / "package.json", folder)
        subprocess.run("npm install --no-audit --no-fund".split(), cwd=folder, check=True)
        programs = folder / "node_modules" / ".bin"
    node = pathlib.Path(shutil.which("node")).parent
    return f"{programs}:{harness.BUILD}:{node}:/usr/bin:/bin:/usr/sbin"
