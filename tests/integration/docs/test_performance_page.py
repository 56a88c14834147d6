# SPDX-License-Identifier: Apache-2.0
"""The published tables and charts show the stored measurements, and nothing else."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import pytest

import manual

ROOT = manual.DOCS.parent
PAGE = manual.DOCS / "reference/performance.md"
TEXT = PAGE.read_text(encoding="utf-8")
BENCHMARKS = ROOT / "tests/bench/README.md"
BENCHMARKS_TEXT = BENCHMARKS.read_text(encoding="utf-8")
TABLE = re.compile(r"<!-- bench .*?<!-- end -->", re.S)
CHARTS = [(PAGE.parent / link).resolve() for link in re.findall(r"\]\((\S+\.svg)\)", TEXT)]


def test_page_and_charts_are_what_make_figures_writes(tmp_path: Path) -> None:
    shutil.copytree(ROOT / "tests/bench", tmp_path / "tests/bench")
    shutil.copytree(ROOT / "docs/measured", tmp_path / "docs/measured")
    for folder in ("images", "reference"):
        (tmp_path / "docs" / folder).mkdir()
    shutil.copy(PAGE, tmp_path / "docs/reference")
    subprocess.run([tmp_path / "tests/bench/figures"], env={"BUILD": str(tmp_path)}, check=True)
    assert {path.name for path in CHARTS} == {path.name for path in tmp_path.glob("docs/images/*")}
    for path in (PAGE, BENCHMARKS, *CHARTS):
        written = (tmp_path / path.relative_to(ROOT)).read_text(encoding="utf-8")
        assert path.read_text(encoding="utf-8") == written, f"{path.name}: run make figures"


@pytest.mark.parametrize("chart", CHARTS, ids=lambda path: path.name)
def test_bars_are_proportional_to_figures_of_one_table(chart: Path) -> None:
    tables = TABLE.findall(BENCHMARKS_TEXT)
    panels = ElementTree.parse(chart).findall("{*}g")
    assert panels
    for panel in panels:
        widths = [float(bar.attrib["width"]) for bar in panel.findall("{*}rect")]
        figures = [str(text.text).split(" (")[0] for text in panel.findall("{*}text[@x]")]
        cells = [rf"\| {re.escape(figure)} [|(]" for figure in figures]  # a ratio may follow
        assert any(all(re.search(cell, table) for cell in cells) for table in tables), figures
        numbers = [[*map(float, figure.replace(",", "").split(" of ")), 1] for figure in figures]
        sizes = [count / total for count, total, *_ in numbers]
        assert max(widths) > 30, "the labels leave no room for the bars"
        assert widths == pytest.approx([max(widths) * one / max(sizes) for one in sizes], abs=0.02)


def test_manual_only_repeats_tables_of_the_benchmarks() -> None:
    """`make bench-page` would not measure a table that only the manual has."""
    repeated = set(TABLE.findall(TEXT))
    assert repeated and repeated <= set(TABLE.findall(BENCHMARKS_TEXT))


@pytest.mark.parametrize("page", [TEXT, BENCHMARKS_TEXT], ids=["manual", "benchmarks"])
def test_every_table_names_its_clients(page: str) -> None:
    introductions = re.findall(r"((?:.+\n)+)\n<!-- bench ", page)
    assert len(introductions) == page.count("<!-- bench ") > 0
    assert [text for text in introductions if not text.startswith("Clients: ")] == []
