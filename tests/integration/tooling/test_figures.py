# SPDX-License-Identifier: Apache-2.0
"""tests/bench/figures writes the published tables from results."""

from __future__ import annotations

import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

import harness

pytestmark = pytest.mark.extended("tests our own tools, and not the programs")

ROOT = pathlib.Path(__file__).resolve().parents[3]
BENCH = ROOT / "tests" / "bench"
PAGE = """before
<!-- bench some-part: requests/s: (?!slow); higher: requests -->
| old |
<!-- end -->
between
<!-- bench some-part never-measured: . -->
| kept |
<!-- end -->
<!-- bench no-rival: . -->
| kept |
<!-- end -->
<!-- bench shares: . -->
<!-- end -->
<!-- bench sizes: .; higher: capacity; columns: ^(\\d+):  -->
<!-- end -->
<!-- bench balancers: .; columns: ^(\\w+),  -->
<!-- end -->
<!-- bench transfers: throughput; higher: . -->
<!-- end -->
after
"""
SUMMARY = "<!-- bench shares: . -->\n<!-- end -->\n"
SHARES = "| failed | 1 of 1,000 | 4 of 2,000 | 0.5 |"
STORED = {names: {"source": "earlier", "results": [[what, "1", "", "", ""]]} for names, what in
          {"some-part": "old", "some-part never-measured": "kept", "no-rival": "kept"}.items()}
# Replaces tests/bench/run, and fails for one part.
QUOTED = ("A <!-- figure some-part: p99 -->{}<!-- end -->, "
          "b <!-- figure shares: size -->{}<!-- end -->.")  # fmt: skip
RUN = """#!/bin/sh
test "$1" != some-part && cp "$BUILD/next-$1.json" "$BUILD/bench-$1.json"
"""


def row(what: str, **more: object) -> dict[str, object]:
    return {"what": what, "value": 82800.4, "rival": None, "ratio": None, "of": "", **more}


def written(tmp_path: pathlib.Path, *words: str, status: int = 0) -> str:
    """Runs the program in a copy of its files. Returns the page that it has changed."""
    summary, bench = tmp_path / "docs/reference/performance.md", tmp_path / "tests" / "bench"
    summary.parent.mkdir(parents=True)
    summary.write_text(SUMMARY)
    summary.with_name("node.md").write_text(QUOTED.format(1, 2))
    for folder in ("measured", "images"):
        (tmp_path / "docs" / folder).mkdir()
    (tmp_path / "docs/measured/performance.json").write_text(json.dumps(STORED))
    shutil.copytree(BENCH, bench)
    page = bench / "README.md"
    page.write_text(PAGE)
    (bench / "run").write_text(RUN)
    machine = {"cpu": "A CPU", "cores": 2, "date": "2026-12-21T12:00:00+00:00"}
    rivals = [("nginx", 40000, 2.07), ("slow", 1, 82800), ("Redis", 0, None), ("h2o", 7e4, 1)]
    rivals += [("release 1.6.0", 1e4, 8.3), ("Caddy", 5e4, 1)]
    size = row("size", rival=3, ratio=2, of="release 1.6.0")
    rows = [row("requests/s", rival=rival, ratio=ratio, of=of) for of, rival, ratio in rivals]
    for part, measured in {
        "some-part": [*rows, row("p99, ms")],
        "no-rival": [rows[0], row("requests/s", of="etcd")],
        "shares": [row("failed", value=1, rival=4, ratio=0.5, of="Consul", totals=[1000, 2000]),
                   size],
        "sizes": [row("10: CPU", value=1), row("10: MB", value=2), row("30: CPU", value=3),
                  row("30: MB", value=4), row("capacity", value=5)],
        "balancers": [row("nginx, errors", value=1, rival=4, ratio=0.25, of="Consul"),
                      row("HAProxy, errors", value=2, rival=2, ratio=1, of="Consul")],
        "transfers": [
            row("throughput", value=20, rival=20.5, ratio=0.98, of="a hand-paced channel"),
            row("throughput", value=20, rival=5, ratio=4, of="PeerJS 1.5.5")],
    }.items():
        for name in (f"bench-{part}.json", f"next-{part}.json"):
            (tmp_path / name).write_text(json.dumps({"machine": machine, "rows": measured}))
    done = subprocess.run([bench / "figures", *words], env={**os.environ, "BUILD": str(tmp_path)})
    assert done.returncode == status
    return page.read_text()


def test_a_table_has_what_was_measured_last(tmp_path: pathlib.Path) -> None:
    page = written(tmp_path)
    rows = "| requests/s | 82,800 | nginx | 40,000 | 2.1 |\n| | | Redis | 0 | |\n"
    assert rows in page and SHARES in page
    assert "| | | h2o | 70,000 | tie |" in page
    assert "`make bench-some-part`, A CPU, 2 cores, 2026-12-21" in page
    assert "old" not in page and "p99" not in page
    assert page.count("| kept |") == 2
    assert re.sub(r"-->.*?<!-- end", "--><!-- end", page, flags=re.S) == re.sub(
        r"-->.*?<!-- end", "--><!-- end", PAGE, flags=re.S
    )


def test_constant_and_empty_columns_are_left_out(tmp_path: pathlib.Path) -> None:
    page = written(tmp_path)
    assert "| Measurement (lower is better) | Aurora | Consul | Ratio |" in page
    assert "| Measurement (higher is better) | Aurora |\n|---|--:|\n| capacity | 5 |\n" in page


def test_sizes_and_balancers_become_columns(tmp_path: pathlib.Path) -> None:
    page = written(tmp_path)
    assert "| 10 | 30 |\n|---|--:|--:|\n| CPU | 1 | 3 |\n| MB | 2 | 4 |\n" in page
    assert "| errors | Aurora | 1 | 2 |\n| | Consul | 4 (0.25) | 2 (tie) |\n" in page


def test_a_measurement_reaches_both_table_and_chart(tmp_path: pathlib.Path) -> None:
    assert "| throughput | 20 | a hand-paced channel | 20.5 | tie |" in written(tmp_path)
    chart = (tmp_path / "docs/images/performance-browsers.svg").read_text()
    assert re.findall(">([^<>]+)</text>", chart)[1:] == [
        "Chromium, loopback; higher is better",
        "Aurora", "20", "hand-paced", "20.5 (tie)", "PeerJS", "5"]  # fmt: skip


def test_a_measurement_reaches_the_table_that_the_manual_repeats(tmp_path: pathlib.Path) -> None:
    written(tmp_path)
    assert SHARES in (tmp_path / "docs/reference/performance.md").read_text()


def test_an_unmeasured_table_has_no_figures(tmp_path: pathlib.Path) -> None:
    assert "Not measured yet. `make bench-page ONLY=transfers`" in written(tmp_path, "some-part")
    assert "<text" not in (tmp_path / "docs/images/performance-browsers.svg").read_text()


def test_a_tie_between_distant_results_is_too_noisy(tmp_path: pathlib.Path) -> None:
    assert "| | | Caddy | 50,000 | too noisy |" in written(tmp_path)


def test_our_own_releases_are_left_out(tmp_path: pathlib.Path) -> None:
    page = written(tmp_path)
    assert "| size | 82,800 | | |" in page
    assert "1.6.0" not in page and page.count("| requests/s |") == 1


def test_only_the_tables_that_are_named_are_written(tmp_path: pathlib.Path) -> None:
    page = written(tmp_path, "some-part")
    assert "| old |" not in page
    assert SHARES not in page


def test_quoted_figures_are_updated_with_their_table(tmp_path: pathlib.Path) -> None:
    written(tmp_path, "some-part")
    assert (tmp_path / "docs/reference/node.md").read_text() == QUOTED.format("82,800", 2)


def test_a_failed_measurement_keeps_its_table_and_stops_no_other(tmp_path: pathlib.Path) -> None:
    page = written(tmp_path, "--measure", status=1)
    assert "| old |" in page, "the results of an earlier run must not be used"
    assert SHARES in page


def test_the_page_names_parts_that_there_are() -> None:
    page = (BENCH / "README.md").read_text(encoding="utf-8")
    named = " ".join(re.findall(r"<!-- bench ([^:]+): ", page)).split()
    parts = harness.run(BENCH / "run", "--help", env={**os.environ, "COLUMNS": "9999"}).split()
    assert named and set(named) <= set(parts)


def test_no_support_module_hides_a_module_of_the_benchmarks():
    tests = pathlib.Path(__file__).resolve().parents[2]
    bench, support = ({path.name for path in (tests / folder).glob("*.py")}
                      for folder in ("bench", "integration/support"))  # fmt: skip
    assert bench and not bench & support
