# SPDX-License-Identifier: Apache-2.0
"""Checks the web client's TypeScript types: those that it declares, and those in its sources."""

import json
import os
import pathlib
import re
import shutil

import pytest

from harness import BUILD, Node, run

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


@pytest.mark.skipif(shutil.which("npm") is None, reason="needs npm")
@pytest.mark.parametrize("source", [PACKAGE, ROOT], ids=["package", "repository"])
def test_the_original_functions_have_types(source: pathlib.Path, tmp_path: pathlib.Path) -> None:
    environment = {**os.environ, "HOME": str(tmp_path), "npm_config_update_notifier": "false"}
    npm = ["npm", "--offline", "--no-audit", "--no-fund"]
    (tmp_path / "package.json").write_text('{"private": true}')
    run(*npm, "pack", source, cwd=tmp_path, env=environment)
    run(*npm, "install", *tmp_path.glob("*.tgz"), cwd=tmp_path, env=environment)
    shutil.copy(ROOT / "tests/web/original.mts", tmp_path)
    run("tsc", "--strict", "--noEmit", "--target", "es2022", "--lib", "es2022", "--module",
        "node16", "original.mts", cwd=tmp_path)


def test_nodes_serve_a_declaration_of_each_original_function(node: Node) -> None:
    def functions(extension: str) -> list[str]:
        text = node.get(f"/clients/web/aurora_wasm_client.{extension}").text
        return sorted(re.findall(r"^export (?:async )?function (\w+)", text, re.M))

    assert functions("d.ts") == functions("js") != []


def test_the_relays_for_other_libraries_have_types(tmp_path: pathlib.Path) -> None:
    check_types(tmp_path, "ice.mts", ["dom"])
