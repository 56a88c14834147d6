# SPDX-License-Identifier: Apache-2.0
"""Checks that the imports between the folders of each client library point one way.

This is part of make tidy. Each library's README draws its layers. JavaScript's types in comments
may refer to any folder, because they load nothing.
"""

from __future__ import annotations

import ast
import posixpath
import re
from typing import Iterator, Mapping

WEB = "clients/web/"
ENTRIES = {"aurora.js", "aurora_room.js", "aurora_wasm_client.js", "ice.js"}
# The folders of src/ that each one may import. The files directly in src/ may import all of them.
MAY_IMPORT = {
    "pool": {"channel", "base"},
    "room": {"call", "channel", "base"},
    "call": {"channel", "base"},
    "channel": {"base"},
    "jobs": {"messaging", "registry", "transport", "base"},
    "messaging": {"registry", "transport", "base"},
    "registry": {"transport", "nodejs", "base"},
    "transport": {"base"},
    "nodejs": {"base"},
    "base": set(),
}
PYTHON = "clients/python/aurora_p2p/"
# The same for Python, where a call may also be a TCP connection to a registered peer.
PYTHON_MAY_IMPORT = {
    "pool": {"call", "channel", "messaging", "registry", "transport", "base"},
    "room": {"call", "channel", "messaging", "registry", "transport", "base"},
    "call": {"channel", "messaging", "registry", "transport", "base"},
    "channel": {"registry", "base"},
    "jobs": {"registry", "transport", "base"},
    "messaging": {"registry", "transport", "base"},
    "registry": {"transport", "base"},
    "transport": {"base"},
    "base": set(),
}
# A page that needs only a room must not load registration, jobs, mailboxes, watches or the code for
# Node.js. The pattern names what is allowed, so that a new module of those kinds cannot slip in.
ROOM_ENTRY = "bundles/aurora_room.js"
ROOM_MODULES = re.compile(r"""
    bundles/names\.js | src/join_room\.js | src/messaging/subscriptions\.js
  | src/(room|call|channel|transport|base)/(?!sse\.js|signatures\.js).*
""", re.X)
COMMENT_OR_STRING = re.compile(
    r"""/\*.*?\*/|//[^\n]*|("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')""", re.S)
IMPORT = re.compile(r"""\b(?:from|import)\s*\(?\s*['"`](\.[^'"`]+)['"`]""")


def imports_of(path: str, text: str) -> Iterator[tuple[int, str]]:
    """Yields the line and the target of each relative import."""
    code = COMMENT_OR_STRING.sub(lambda match: match[1] or "\n" * match[0].count("\n"), text)
    for match in IMPORT.finditer(code):
        yield (code.count("\n", 0, match.start()) + 1,
               posixpath.normpath(posixpath.join(posixpath.dirname(path), match[1])))


def folder_of(path: str) -> str | None:
    """Returns "" for a file directly in src/, and None for one outside it."""
    return posixpath.dirname(path[len("src/"):]) if path.startswith("src/") else None


def upward_import(path: str, line: int, target: str) -> str:
    return (f"{path}:{line}: imports {target}, which is not in a lower layer; "
            "pass in what it needs instead")


def check_layers(modules: Mapping[str, str]) -> Iterator[str]:
    for path, text in modules.items():
        folder = folder_of(path)
        if folder is None:
            if "/" not in path and path not in ENTRIES:
                yield f"{path}:1: is no entry point, so it belongs below src/"
        elif folder and folder not in MAY_IMPORT:
            yield f"{path}:1: add its folder to MAY_IMPORT in tests/client_layers.py"
        else:
            allowed = MAY_IMPORT[folder] if folder else set(MAY_IMPORT)
            for line, target in imports_of(path, text):
                if folder_of(target) not in {folder, *allowed}:
                    yield upward_import(path, line, target)


def check_room(modules: Mapping[str, str]) -> Iterator[str]:
    pending, seen = [ROOM_ENTRY], set()
    while pending:
        path = pending.pop()
        for line, target in imports_of(path, modules.get(path, "")):
            if not ROOM_MODULES.fullmatch(target):
                yield f"{path}:{line}: imports {target}, which {ROOM_ENTRY} must not load"
            elif target not in seen:
                seen.add(target)
                pending.append(target)


def python_imports_of(path: str, text: str) -> Iterator[tuple[int, list[str]]]:
    """Yields the line and the parts of each imported name, also in functions and for types."""
    package = ["aurora_p2p", *path.split("/")[:-1]]
    for node in ast.walk(ast.parse(text, path)):
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            start = []
            if isinstance(node, ast.ImportFrom):
                start = package[:len(package) + 1 - node.level] if node.level else []
                start += node.module.split(".") if node.module else []
            for alias in node.names:
                yield node.lineno, start + alias.name.split(".")


def check_python(modules: Mapping[str, str]) -> Iterator[str]:
    for path, text in modules.items():
        folder = posixpath.dirname(path)
        if folder in PYTHON_MAY_IMPORT:
            allowed = [[one] for one in (folder, *PYTHON_MAY_IMPORT[folder])]
            for line, name in python_imports_of(path, text):
                if name[0] == "aurora_p2p" and name[1:2] not in allowed:
                    yield upward_import(path, line, ".".join(name))
        elif folder:
            yield f"{path}:1: add its folder to PYTHON_MAY_IMPORT in tests/client_layers.py"


def check(texts: Mapping[str, str]) -> list[str]:
    """Takes the project's files by their paths, and returns a line for each finding."""

    def below(top: str, suffix: str) -> dict[str, str]:
        return {path[len(top):]: text for path, text in texts.items()
                if path.startswith(top) and path.endswith(suffix)}

    modules = below(WEB, ".js")
    missing = [] if ROOM_ENTRY in modules else [f"{ROOM_ENTRY}:1: is missing"]
    return [*(WEB + one for one in (*missing, *check_layers(modules), *check_room(modules))),
            *(PYTHON + one for one in check_python(below(PYTHON, ".py")))]
