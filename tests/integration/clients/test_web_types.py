# SPDX-License-Identifier: Apache-2.0
"""Checks the web client's TypeScript types: those that it declares, and those in its sources."""

import json
import pathlib
import shutil

import pytest

from harness import BUILD, run

ROOT = pathlib.Path(__file__).resolve().parents[3]
TESTS = ROOT / "tests" / "web"
PACKAGE = BUILD / "web"

pytestmark = [
    pytest.mark.extended("needs TypeScript"),
    pytest.mark.skipif(
        shutil.which("tsc") is None, reason="no TypeScript here (node-typescript)"
    ),
]


def check_types(folder, program, lib):
    """Checks the program's types as a strict TypeScript project would, including those of its
    packages."""
    library = folder / "node_modules" / "aurora-p2p"
    shutil.copytree(PACKAGE, library, dirs_exist_ok=True)
    shutil.copy(TESTS / program, folder)
    options = {"strict": True, "noEmit": True, "target": "es2022", "types": []}
    options |= {"lib": ["es2022", *lib], "module": "node16"}
    project = {"compilerOptions": options, "files": [program]}
    (folder / "tsconfig.json").write_text(json.dumps(project))
    run("tsc", "--project", folder)


def test_types_say_what_there_is(tmp_path):
    check_types(tmp_path, "types.mts", ["dom", "dom.iterable"])


def test_types_need_none_of_the_browsers(tmp_path):
    check_types(tmp_path, "service.mts", [])


def test_the_types_of_the_sources_hold():
    run("tsc", "--project", TESTS / "jsconfig.json")
