# SPDX-License-Identifier: Apache-2.0
"""Draws the charts at the top of docs/reference/performance.md, from the stored results."""

from __future__ import annotations

import re
from html import escape
from typing import Iterator, NamedTuple

from page_tables import Result, direction


class Panel(NamedTuple):
    """Shows the results of a table that match `pattern`, by "WHAT: RIVAL". If the pattern has a
    group, each result is a bar with that name. Otherwise, the bars are Aurora and its rivals."""

    title: str
    client: str
    table: str
    pattern: str


class Bar(NamedTuple):
    name: str
    figure: str
    is_ours: bool = True
    verdict: str = ""


class Table(NamedTuple):
    results: list[Result]
    higher: str


CONSUL = "consul-requests consul-detection"
ONE_CORE = "reads-whole writes"
CHARTS = {
    "performance-browsers.svg": [
        Panel("Time to connect a call (ms)", "Chromium, home NAT", "connect",
              r"^home NAT: call \(ms\)"),
        Panel("CPU per idle page (µs/s)", "Simulated pages", "public-cost",
              "^10,000 pages, one node: CPU per idle page"),
        Panel("Transfer of 100 MB (MB/s)", "Chromium, loopback", "transfers", "^throughput"),
    ],
    "performance-consul.svg": [
        Panel("Memory per node (MB)", "100 HTTP registrations", CONSUL, "^memory per node"),
        Panel("Lookups per second", "HTTP load generator", CONSUL, "^lookups per second"),
        Panel("Registration latency (ms)", "One HTTP client", CONSUL, "sequential registrations"),
        Panel("Wrong answers (s, 20 instances)", "DNS clients, with faults", "traffic",
              r"^wrong DNS answers \("),
        Panel("Failed writes and heartbeats", "HTTP clients, with faults", "faults", "^writes and"),
        Panel("Stale reads during a fault", "HTTP clients", "faults", "^stale reads during"),
    ],
    "performance-others.svg": [
        Panel("Lookups per second, one core", "Load generators", ONE_CORE,
              "^/discover.*: (?:nginx|etcd|Redis)"),
        Panel("Synced registrations per second", "Load generators", ONE_CORE,
              "^registrations.*: (?:etcd|Redis.*synced)"),
        Panel("Time to reach 30 nodes (ms)", "One Python client",
              "spreading-30 detection-killed cost", "reach all 30"),
    ],
}  # fmt: skip

PANELS_PER_ROW, PANEL_WIDTH, MARGIN = 3, 280, 14
HEAD_HEIGHT, BAR_PITCH, BAR_HEIGHT = 42, 19, 13
CHARACTER_WIDTH = 8  # a generous average, since the reader's browser chooses the font
# The chart has a background of its own, because a page's theme need not follow the system's.
STYLE = """<style>
.card { fill: #fff; stroke: #d0d7de } text { fill: #1f2328 } .note { fill: #59636e }
.ours { fill: #0969da } .rival { fill: #8c959f }
@media (prefers-color-scheme: dark) {
.card { fill: #161b22; stroke: #3d444d } text { fill: #e6edf3 } .note { fill: #a5aeb8 }
.ours { fill: #4493f8 } .rival { fill: #768390 } }
</style>"""


def size_of(figure: str) -> float:
    """A figure such as "420 of 15,315" counts as its share."""
    count, _, total = figure.replace(",", "").partition(" of ")
    return float(count) / (float(total or 1) or 1)


def bars_of(panel: Panel, table: Table) -> tuple[list[Bar], str]:
    """Returns the bars, and the direction that is better."""
    matches = [(one, found) for one in table.results
               if (found := re.search(panel.pattern, f"{one.what}: {one.rival}"))]  # fmt: skip
    if not matches:
        raise ValueError(f"no row of {panel.table} matches {panel.pattern}, for {panel.title!r}")
    first, found = matches[0]
    if found.groups():
        bars = [Bar(found[1], one.ours) for one, found in matches]
    else:
        bars = [Bar("Aurora", first.ours)]
        for one, _ in matches:
            name = re.sub(r"^an? | channel$| [\d.]+$|,.*", "", one.rival)
            bars.append(Bar(name, one.theirs, False, one.ratio if one.ratio[:1].isalpha() else ""))
    return bars, direction(first.what, table.higher)


def panel_lines(panel: Panel, bars: list[Bar], better: str) -> Iterator[str]:
    """All bars start at zero, on a linear scale that the longest one fills."""
    yield f'<text y="13" font-size="14" font-weight="bold">{escape(panel.title)}</text>'
    note = f"{panel.client}; {better} is better"
    yield f'<text y="30" font-size="12" class="note">{escape(note)}</text>'
    texts = [bar.figure + (f" ({bar.verdict})" if bar.verdict else "") for bar in bars]
    left = max(len(bar.name) for bar in bars) * CHARACTER_WIDTH + 6
    room = PANEL_WIDTH - 2 * MARGIN - left - max(map(len, texts)) * CHARACTER_WIDTH
    largest = max(size_of(bar.figure) for bar in bars) or 1
    for index, (bar, text) in enumerate(zip(bars, texts)):
        top, width = HEAD_HEIGHT + index * BAR_PITCH, room * size_of(bar.figure) / largest
        yield f'<text y="{top + 11}">{escape(bar.name)}</text>'
        yield (f'<rect x="{left}" y="{top}" width="{width:.2f}" height="{BAR_HEIGHT}" '
               f'class="{"ours" if bar.is_ours else "rival"}"/>')  # fmt: skip
        yield f'<text x="{left + width + 5:.0f}" y="{top + 11}">{text}</text>'


def chart_text(panels: list[Panel], tables: dict[str, Table]) -> str:
    """Leaves out the panels whose tables have not been measured."""
    shown = [(panel, *bars_of(panel, tables[panel.table]))
             for panel in panels if panel.table in tables]  # fmt: skip
    lines, top = [], MARGIN
    for start in range(0, len(shown), PANELS_PER_ROW):
        row = shown[start : start + PANELS_PER_ROW]
        for index, (panel, bars, better) in enumerate(row):
            lines += [f'<g transform="translate({MARGIN + index * PANEL_WIDTH} {top})">',
                      *panel_lines(panel, bars, better), "</g>"]  # fmt: skip
        top += HEAD_HEIGHT + max(len(bars) for _, bars, _ in row) * BAR_PITCH + MARGIN - 4
    width = PANELS_PER_ROW * PANEL_WIDTH + MARGIN
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {top}" width="{width}"',
        '     font-family="Helvetica, Arial, sans-serif" font-size="13">',
        "<!-- Drawn by tests/bench/figures, from docs/measured/performance.json. -->",
        STYLE,
        f'<rect x="0.5" y="0.5" width="{width - 1}" height="{top - 1}" rx="6" class="card"/>',
        *lines, "</svg>", ""])  # fmt: skip
