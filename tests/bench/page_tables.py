# SPDX-License-Identifier: Apache-2.0
"""Lays out the tables of tests/bench/README.md, without constant or empty columns."""

from __future__ import annotations

import re
from typing import NamedTuple, Sequence


class Result(NamedTuple):
    """A figure as the page shows it, such as "53,139" or "420 of 15,315". Without a rival, the last
    three fields are empty. `ratio` can also be "tie" or "too noisy"."""

    what: str
    ours: str
    rival: str
    theirs: str
    ratio: str


def direction(what: str, higher: str) -> str:
    """`higher` is a pattern for the rows in which a higher figure is better."""
    return "higher" if higher and re.search(higher, what) else "lower"


def capitalized(heading: str) -> str:
    is_program = re.match("bittorrent-tracker|etcd|nats-server|nginx", heading)
    return heading if is_program else heading[:1].upper() + heading[1:]


def markdown(headings: Sequence[str], rows: Sequence[Sequence[str]], is_figure: list[bool]) -> str:
    def line(cells: Sequence[str]) -> str:
        return re.sub(" +", " ", f"| {' | '.join(cells)} |")

    rule = "".join("|--:" if one else "|---" for one in is_figure) + "|"
    return "\n".join([line([*map(capitalized, headings)]), rule, *map(line, rows)])


def first_heading(results: list[Result], higher: str) -> tuple[str, bool]:
    """Returns the heading, and whether the rows differ in their direction."""
    first, *others = {direction(one.what, higher) for one in results}
    return "Measurement" if others else f"Measurement ({first} is better)", bool(others)


def plain_table(results: list[Result], higher: str) -> str:
    """Has a row for each result. A figure with several rivals is shown only beside the first."""
    heading, is_mixed = first_heading(results, higher)
    rivals = {one.rival for one in results} - {""}
    only_rival = min(rivals) if len(rivals) == 1 else ""
    rows = []
    for one, before in zip(results, [None, *results]):
        ours = [one.what, direction(one.what, higher), one.ours]
        rows.append([*([""] * 3 if before and before[:2] == one[:2] else ours), *one[2:]])
    headings = [heading, "Better", "Aurora", "Compared with", only_rival or "Its result", "Ratio"]
    is_shown = [True, is_mixed, True, len(rivals) > 1, bool(rivals), any(row[5] for row in rows)]
    kept = [index for index in range(len(headings)) if is_shown[index]]
    return markdown([headings[index] for index in kept],
                    [[row[index] for index in kept] for row in rows],
                    [index in (2, 4, 5) for index in kept])  # fmt: skip


def column_table(results: list[Result], higher: str, pattern: str) -> str:
    """Has a column for each text that the pattern's group matches, and removes the match from the
    row's name. A rival has a row of its own, with the ratios in brackets."""
    heading, is_mixed = first_heading(results, higher)
    columns: dict[str, None] = {}
    cells: dict[str, dict[str, dict[str, str]]] = {}  # by row, system and column
    for one in results:
        (column,) = re.findall(pattern, one.what)
        columns[column] = None
        name = re.sub(pattern, "", one.what)
        name += f" ({direction(one.what, higher)} is better)" if is_mixed else ""
        systems = cells.setdefault(name, {})
        systems.setdefault("Aurora", {})[column] = one.ours
        if one.rival:
            ratio = f" ({one.ratio})" if one.ratio else ""
            systems.setdefault(one.rival, {})[column] = one.theirs + ratio
    labels = 2 if any(one.rival for one in results) else 1
    rows = [[name if system == "Aurora" else "", system][:labels]
            + [figures.get(column, "") for column in columns]
            for name, systems in cells.items() for system, figures in systems.items()]  # fmt: skip
    return markdown([heading, "System (ratio)"][:labels] + list(columns), rows,
                    [False] * labels + [True] * len(columns))  # fmt: skip


def tables_text(results: list[Result], higher: str, columns: str) -> str:
    """Returns up to three tables: the results that match `columns`, those with a rival, and those
    without. A single result without a rival does not get a table of its own."""
    in_columns = [one for one in results if columns and re.search(columns, one.what)]
    rest = [one for one in results if one not in in_columns]
    alone = [one for one in rest if not one.rival]
    groups = [[one for one in rest if one.rival], alone] if len(alone) > 1 else [rest]
    tables = [column_table(in_columns, higher, columns)] if in_columns else []
    return "\n\n".join(tables + [plain_table(group, higher) for group in groups if group])
