# SPDX-License-Identifier: Apache-2.0
"""Decides which differences from released.json are permitted.

A name may disappear, or change its result, if a new upgrade step of CHANGES.md has it in backticks,
or if the release's manual does not have it in code or in a heading.
"""

from __future__ import annotations

import pathlib
import re
from typing import Callable, Iterable

import tables
from shape import Difference

# Keys that describe the name above them, by subject. All other keys are names themselves.
RESPONSE = "status|body|headers|kind|version|lines|routes|tools|arguments|required"
PROGRAM = r"exit status|prints|column \d+"
ASPECTS = {
    "answers": RESPONSE, "routes": RESPONSE, "aurora": PROGRAM, "aurora-node": PROGRAM,
    "aurora-sim": PROGRAM, "log": "level", "python": "bases|members|new|kind|needs",
    "aurora.js": "kind|members",
}  # fmt: skip
LISTS_OF_NAMES = ("members", "arguments", "tools")  # a name in these may look like an aspect
STATUSES = ("status", "exit status")
# The manual documents these without spelling out each name: routes, which it gives as patterns,
# the protocols and interfaces of others, and the syntax that a class supports.
IMPLIED = re.compile(r"""
    ^(answers|routes)\ >\ [^>]*(>\ (status|kind|headers\b.*))?$
  | ^routes\ >\ \w+\ /(mcp|to/surfer|\.well-known|v1/(agent|catalog|health|prometheus|traefik))
  | ^websockets\ >\ /(peerjs|tracker|y-webrtc)
  | ^python\ >\ aurora_p2p_client
  | >\ (__\w+__|constructor)$
""", re.X)
CODE = re.compile(r"^ *```.*?^ *```|`[^`]+`|^#[^\n]*", re.M | re.S)


def is_aspect(path: tuple[str, ...]) -> bool:
    if len(path) > 2 and path[-2] in LISTS_OF_NAMES and is_aspect(path[:-1]):
        return False
    return len(path) > 1 and bool(re.fullmatch(ASPECTS.get(path[0], "") + r"|\[\]|", path[-1]))


def names_of_request(request: str, routes: list[str]) -> set[str]:
    line = tables.REQUEST_LINE.findall(request)[0]
    paths = [route.partition(" ")[2] for route in routes
             if re.fullmatch(tables.pattern_of(route), line)]  # fmt: skip
    files = re.findall(r"/([\w-]+\.[\w.]+)$", line)
    others = re.findall(r"(?:[?&]|tools/call )([\w.]+)", request)
    return {line.partition(" ")[2], *paths, *files, *others}


def names_of(path: tuple[str, ...], routes: list[str]) -> set[str]:
    """Returns the names under which a manual or an upgrade step may mention a promise."""
    while is_aspect(path):
        path = path[:-1]
    subject, key = path[0], path[-1]
    if key.startswith("./"):  # an export of the npm package
        return {key[2:], f"aurora-p2p{key[1:]}"}
    if key.startswith((".", "[].")) and key != ".":  # a field, such as .peers[].port
        return {key.rpartition(".")[2].rstrip("[]")}
    if subject in ("answers", "routes") and tables.REQUEST_LINE.match(key):
        return names_of_request(key, routes)
    if subject == "metrics":
        values = re.findall(r'\b(?!le=)\w+="([^"]+)"', key)
        return set(values) or {re.sub(r"(_bucket)?\{.*", "", key)}
    if len(path) == 3 and path[1] in ("calls", "commands"):
        commands = [f"{subject} {word}" for word in key.split() if not word.startswith("-")]
        return {*commands[:1], *re.findall(r"--[\w-]+", key)}
    if subject == "watch":  # an event and its reason
        return {key.split()[-1]}
    return {re.split(r", |: | =$", key)[0].lstrip("*"), *re.findall(r"--[\w-]+", key)}


def names_in(steps: Iterable[str]) -> set[str]:
    """`aurora run --port 1` names the option and not the command, and `room.send()` the method."""
    names = set()
    for span in re.findall(r"`([^`]+)`", " ".join(steps)):
        names |= {span, *re.findall(r'(?<!\S)(?:--[\w-]+|/\S*)', span)}
        names |= {*re.findall(r'(?:[?&]|=")([\w.-]+)', span)}
        if plain := re.fullmatch(r"([\w.-]+)(\(.*\)|=.*)?", span):
            names |= {plain[1], plain[1].rpartition(".")[2]}
    return names


def code_of_manual(source: pathlib.Path) -> str:
    """In prose, a field such as `count` could not be told from the English word."""
    patterns = ("README.md", "clients/*/README.md", "docs/**/*.md", "ARCHITECTURE.md",
                "RECIPES.md", "THREAT-MODEL.md", "gossip/spec/*.md", "clients/PROTOCOL.md")
    pages = [page for pattern in patterns for page in source.glob(pattern)]
    parts = [part for page in pages for part in CODE.findall(page.read_text(encoding="utf-8"))]
    return "\n".join([*parts, (source / "docs/openapi.yaml").read_text(encoding="utf-8")])


def is_documented(name: str, code: str) -> bool:
    return re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", code) is not None


def follows_from(one: Difference, cause: Difference) -> bool:
    """Another status brings another body, a field takes its inner fields with it, and a metric its
    series."""
    *owner, key = cause.path
    if one == cause or list(one.path[: len(owner)]) != owner:
        return False
    if key in STATUSES and is_aspect(cause.path):
        return True
    inner = (f"{key}.", f"{key}[]") if key.startswith(".") else (f"{key}{{", f"{key}_bucket{{")
    return one.path[len(owner)].startswith(inner)


def violations(differences: list[Difference], routes: list[str], steps: list[str],
               manual: Callable[[], str]) -> list[str]:  # fmt: skip
    """Returns a line for each difference that is not permitted. `manual` returns the code in the
    release's manual. It needs the git history, so it is called only if the steps do not suffice."""
    lines, named = [], names_in(steps)
    for one in differences:
        names = names_of(one.path, routes)
        if names & named or any(follows_from(one, cause) for cause in differences):
            continue
        if IMPLIED.search(" > ".join(one.path)) or any(is_documented(name, manual())
                                                       for name in names):  # fmt: skip
            lines.append(f"{one}; no upgrade step names `{'` or `'.join(sorted(names))}`")
    return lines
