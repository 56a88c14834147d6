#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Finds files that use a module (a subfolder) above or beside their own, and circular dependencies.

Usage: tests/modules.py BUILD [FOLDER...]     (part of make tidy; BUILD holds the objects)

tests/modules.txt lists the modules in order. Dependencies are read from the symbols of objects, and
from #include lines. Prints a line for each dependency that does not point down, and for each knot:
a group of files that all depend on each other, and so can only be understood together.
"""

import functools
import os
import re
import subprocess
import sys

TABLE = "tests/modules.txt"
KNOT_MAX = 4
# The area of the Makefile that each part of an add-on, addons/NAME/PART/, is compiled into.
PART_AREAS = {"scheduler": "jobs", "http": "http", "node": "node", "client": "tools",
              "proxy": "tools", "commands": "tools"}  # fmt: skip
PAGE = "ARCHITECTURE.md"
SHOWN = re.compile(r"^\| `((?:addons|gossip|node|sim|tools)/(?:\w+/)*)` \|", re.M)
# The page leaves out the modules whose rows would only restate their paths.
SELF_EXPLANATORY = re.compile(r"node/(adapters/\w+/)?|tools/(commands/)?|sim/(report|scenarios)/|"
                              r"addons/((mcp|messaging)/.*|jobs/(commands|node/addon)/)")
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.M)


def read_table() -> dict[str, list[str]]:
    """Returns the modules of each folder, from low to high. "a|b" stands for two at the same
    height."""
    modules: dict[str, list[str]] = {}
    with open(TABLE, encoding="utf-8") as file:
        for line in file:
            if line.strip() and not line.startswith("#"):
                folder, names = line.split(":")
                modules[folder] = names.split()
    return modules


def area_of(path: str) -> str:
    """Returns a file's top-level folder, or for an add-on's file, the area that its part is in."""
    folders = path.split("/")
    return PART_AREAS.get(folders[2], "addons") if folders[0] == "addons" else folders[0]


def sources_of(folder: str) -> list[str]:
    return sorted(os.path.join(top, name) for top, _, names in os.walk(folder) for name in names
                  if re.search(r"\.[ch]$", name))  # fmt: skip


def module_of(folder: str, path: str) -> str:
    parts = os.path.relpath(path, folder).split("/")
    return parts[0] if len(parts) > 1 else "."


@functools.lru_cache(None)
def listing(build: str) -> dict[str, list[list[str]]]:
    """Returns the output of `nm` for all objects, by path. One process for all is much faster."""
    objects = [os.path.join(top, name) for top, _, names in os.walk(build) for name in names
               if name.endswith(".o") and "/tests/" not in f"{top}/"]  # fmt: skip
    listed = subprocess.run(["nm", "-P", "-A", *objects], capture_output=True, text=True,
                            check=True).stdout  # fmt: skip
    found: dict[str, list[list[str]]] = {}
    for line in listed.splitlines():
        path, rest = line.split(": ", 1)
        found.setdefault(path, []).append(rest.split())
    return found


def symbols(build: str, path: str) -> tuple[set[str], set[str]]:
    """Returns the symbols that a source's object defines for others, and those that it needs."""
    defined, needed = set(), set()
    for name, kind, *_ in listing(build).get(f"{build}/{path[:-2]}.o", []):
        if kind == "U":
            needed.add(name)
        elif kind.isupper():
            defined.add(name)
    return defined, needed


def calls(build: str, sources: list[str]) -> list[tuple[str, str, str]]:
    """Returns (caller, callee, name) for each symbol that one object uses from another."""
    objects = {path: symbols(build, path) for path in sources if path.endswith(".c")}
    homes: dict[str, list[str]] = {}
    for path, (defined, _) in objects.items():
        for name in defined:
            homes.setdefault(name, []).append(path)
    # The node and the command are never linked together, and may define the same name.
    return [(path, home, name) for path, (_, needed) in objects.items()
            for name in sorted(needed) for home in homes.get(name, [])
            if {area_of(path), area_of(home)} != {"node", "tools"}]  # fmt: skip


def includes(sources: list[str]) -> list[tuple[str, str, str]]:
    found = []
    for path in sources:
        with open(path, encoding="utf-8") as file:
            found += [(path, target, "its header") for target in INCLUDE.findall(file.read())
                      if target in sources]  # fmt: skip
    return found


def knots(arrows: list[tuple[str, str, str]]) -> list[list[str]]:
    """Returns the groups of files that all reach each other by calls."""
    needs: dict[str, set[str]] = {}
    for user, used, _ in arrows:
        needs.setdefault(user, set()).add(used)
    reached: dict[str, set[str]] = {}
    for start in needs:
        seen, waiting = set(), [start]
        while waiting:
            fresh = needs.get(waiting.pop(), set()) - seen
            seen |= fresh
            waiting += fresh
        reached[start] = seen
    groups = {tuple(sorted(other for other in seen if start in reached.get(other, ())))
              for start, seen in reached.items()}  # fmt: skip
    return sorted(list(group) for group in groups if group)


def check_folder(build: str, folder: str, modules: list[str]) -> list[str]:
    sources = sources_of(folder)
    height = {module: at for at, beside in enumerate(modules) for module in beside.split("|")}
    level = {path: height.get(module_of(folder, path)) for path in sources}
    findings = [f"{path}:1: is in no module of {TABLE}" for path in sources if level[path] is None]
    up: dict[tuple[str, str], list[str]] = {}
    arrows = calls(build, sources)
    for knot in knots(arrows):
        if len(knot) > KNOT_MAX and "/" not in folder:
            findings.append(f"{knot[0]}:1: {len(knot)} files, more than {KNOT_MAX}, all need one "
                            f"another: {' '.join(knot)}")  # fmt: skip
    for user, used, name in arrows + includes(sources):
        below, above = level[user], level[used]
        if below is None or above is None:
            continue
        if below < above or (below == above
                             and module_of(folder, user) != module_of(folder, used)):
            up.setdefault((user, used), []).append(name)
    for (user, used), names in sorted(up.items()):
        findings.append(f"{user}:1: uses {used}, a module above or beside its own: "
                        f"{' '.join(names)}")  # fmt: skip
    return findings


def in_order(modules: dict[str, list[str]], folder: str) -> list[str]:
    """Returns the paths of a folder's modules, from low to high, with nested ones in place."""
    names = " ".join(modules.get(folder, ["."])).replace("|", " ").split()
    return [path for name in names
            for path in ([f"{folder}/"] if name == "." else in_order(modules, f"{folder}/{name}"))]


def check_page(modules: dict[str, list[str]]) -> list[str]:
    """Checks that ARCHITECTURE.md lists the same modules in the same order, apart
    from those that need no description."""
    with open(PAGE, encoding="utf-8") as file:
        shown = SHOWN.findall(file.read().partition("\n## Modules\n")[2])
    wanted = [path for folder in modules if "/" not in folder for path in in_order(modules, folder)
              if not SELF_EXPLANATORY.fullmatch(path)]  # fmt: skip
    return [] if shown == wanted else [f"{PAGE}:1: shows other modules than {TABLE}: it has "
                                       f"{' '.join(shown)}, not {' '.join(wanted)}"]  # fmt: skip


def check(build: str, folders: list[str]) -> list[str]:
    modules = read_table()
    findings = [finding for folder in folders or modules
                for finding in check_folder(build, folder, modules[folder])]  # fmt: skip
    return findings + check_page(modules)


def main() -> int:
    findings = check(sys.argv[1] if len(sys.argv) > 1 else "build", sys.argv[2:])
    for finding in findings:
        print(finding)
    print(f"modules: {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
