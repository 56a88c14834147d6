# SPDX-License-Identifier: Apache-2.0
"""Finds the JavaScript tests of a release that no later suite contains unchanged (README.md).

Neither Python nor Node.js offers a parser for JavaScript, so this compares tokens. It relies on the
project's layout, in which only the first line of a top-level statement starts in the first column.
"""

from __future__ import annotations

import re
from typing import Iterable, Mapping, NamedTuple

TOKEN = re.compile(
    r"""(?P<comment> //[^\n]* | /\*.*?\*/ )
      | '(?:\\.|[^'\\\n])*' | "(?:\\.|[^"\\\n])*" | `(?:\\.|[^`\\])*`
      | (?:(?<=[(\[])|(?<=[,=:]\ )|(?<=\ \ )) /(?![/*\ ]) (?:\\.|\[[^\]\n]*\]|[^/\\\n])+ /
      | [\w$]+ | \S""",
    re.S | re.X,
)
DECLARATION = re.compile(
    r"(?:export )?(?:(?:const|let|var) (.*?) [=;]|(?:async )?(?:function(?: \*)?|class) (\S+))"
)
# A call of test() or of a wrapper such as testOf(), with a title.
TEST = re.compile(r"(?:^|^for .* )test\w* \( ['\"`]", re.S)
NAME = re.compile(r"[\w$]+")


class Statement(NamedTuple):
    start: int
    end: int
    code: str  # its tokens, separated by spaces


def split(text: str) -> list[Statement]:
    groups: list[list[re.Match[str]]] = []
    for token in TOKEN.finditer(text):
        if token["comment"]:
            continue
        starts_line = text[token.start() - 1 : token.start()] == "\n"
        if not groups or starts_line and token[0] not in ")]}":
            groups.append([])
        groups[-1].append(token)
    return [Statement(group[0].start(), group[-1].end(), " ".join(token[0] for token in group))
            for group in groups]  # fmt: skip


def tests_of(text: str) -> dict[Statement, frozenset[str]]:
    """Returns each test with its code, and that of the declarations that it uses. Other statements,
    such as hooks, count for all tests of the file. Imports do not count."""
    tests, common = [], set()
    declarations: dict[str, str] = {}
    for statement in split(text):
        if found := DECLARATION.match(statement.code):
            declarations |= dict.fromkeys(NAME.findall(found[1] or found[2]), statement.code)
        elif TEST.match(statement.code):
            tests.append(statement)
        elif not statement.code.startswith("import "):
            common.add(statement.code)

    def with_declarations(new: set[str]) -> frozenset[str]:
        used: set[str] = set()
        while new:
            used |= new
            names = NAME.findall(" ".join(new))
            new = {declarations[name] for name in names if name in declarations} - used
        return frozenset(used)

    return {test: with_declarations({test.code, *common}) for test in tests}


def changed(sources: Mapping[str, str], later: Iterable[Mapping[str, str]]) -> dict[str, str]:
    """Returns the test files that have changed tests, with the unchanged tests blanked out."""
    known = {code for suite in later for path, text in suite.items() if path.endswith(".test.mjs")
             for code in tests_of(text).values()}  # fmt: skip
    files = {}
    for path, text in sources.items():
        if not path.endswith(".test.mjs"):
            continue
        tests = tests_of(text)
        unchanged = [test for test, code in tests.items() if code in known]
        if len(unchanged) < len(tests):
            for start, end, _ in reversed(unchanged):  # line numbers stay the same
                text = text[:start] + "\n" * text.count("\n", start, end) + text[end:]
            files[path] = text
    return files
