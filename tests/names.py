#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Finds static functions with the same name in several files of a program. In a back trace, such a
name does not show which one it is.

Usage: tests/names.py [FOLDER...]     (part of make tidy; without a folder, checks all)

So static functions are named after their subject, too: `lease_end`, not `end`. Prints a line for
each name and file.
"""

import collections
import re
import subprocess
import sys

from modules import area_of

PROGRAMS = (("base", "http", "crypto", "gossip", "node"), ("base", "crypto", "gossip", "sim"),
            ("base", "http", "crypto", "tools"))
FUNCTION = re.compile(r"^static [\w \*]*?(\w+)\((?=[^;{]*\)\n\{)", re.M)


def functions(path: str) -> list[tuple[str, int]]:
    """Returns (name, line) of each static function in a source file."""
    with open(path, encoding="utf-8") as file:
        text = file.read()
    return [(match[1], text.count("\n", 0, match.start()) + 1) for match in FUNCTION.finditer(text)]


def check(folders: list[str]) -> list[str]:
    areas = sorted({area for program in PROGRAMS for area in program})
    listed = subprocess.run(["find", *areas, "addons", "-name", "*.c"], capture_output=True,
                            text=True, check=True).stdout  # fmt: skip
    places: dict[str, list[tuple[str, int]]] = collections.defaultdict(list)
    for path in sorted(listed.split()):
        for name, line in functions(path):
            places[name].append((path, line))
    findings = []
    for name, found in sorted(places.items()):
        for path, line in found:
            others = [other for other, _ in found if other != path
                      and any({area_of(path), area_of(other)} <= set(program)
                              for program in PROGRAMS)]  # fmt: skip
            if others and (not folders or path.startswith(tuple(folders))):
                findings.append(f"{path}:{line}: {name} is also in {others[0]}")
    return findings


def main() -> int:
    findings = check(sys.argv[1:])
    for finding in findings:
        print(finding)
    print(f"names: {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
