# SPDX-License-Identifier: Apache-2.0
"""The protocol's pages, and the comments that cite them, lead to each other.

test_links.py checks that the targets of the links exist.
"""

from __future__ import annotations

import re

import pytest

import manual
from markdown_links import prose
from test_links import files

pytestmark = pytest.mark.extended("reads the whole source tree")

OVERVIEW = manual.DOCS / "internals/protocol.md"
PAGES = sorted(manual.ROOT.glob("gossip/spec/*.md"))
NUMBER = r"\d+(?:\.\d+)?"


def headings() -> list[tuple[str, str, str]]:
    """Returns each section's page, number (which may be empty) and title."""
    heading = re.compile(rf"^###? (?:({NUMBER})\.? )?(.+)", re.M)
    return [(page.name, number, title)
            for page in PAGES for number, title in heading.findall(prose(page))]  # fmt: skip


def citations(source: str) -> list[str]:
    """Returns the section numbers and titles that a file cites, even across a comment's lines."""
    text = re.sub(r"\s*\n\s*(?:\*|#|//)?\s*", " ", source)
    after = re.findall(rf'protocol\.md(?:,? (?:section )?({NUMBER}))?(?:, "([^"]+)")?', text)
    before = re.findall(rf"[Ss]ection ({NUMBER}) of \S*protocol\.md", text)
    return [name for pair in after for name in pair if name] + before


def test_each_form_of_citation_is_recognized() -> None:
    source = ('protocol.md,\n * section 9.6). protocol.md 7.3; section 8 of docs/protocol.md;\n'
              '# protocol.md, section 3, "A packet"; RFC 9110, section 7.8')  # fmt: skip
    assert citations(source) == ["9.6", "7.3", "3", "A packet", "8"]


def test_sections_cited_in_the_sources_exist() -> None:
    known = {name for _, number, title in headings() for name in (number, title)}
    cited = [(str(path), name) for path in files()
             if path.is_file() and b"protocol.md" in path.read_bytes()
             for name in citations(path.read_text(encoding="utf-8", errors="replace"))]  # fmt: skip
    assert len(cited) > 10
    assert [(path, name) for path, name in cited if name not in known] == []


def test_overview_maps_each_section_number_to_its_page() -> None:
    rows = re.findall(r"^\| ([\d, ]+) \| \[.*?\]\(.*?/spec/(.*?)\)", prose(OVERVIEW), re.M)
    listed = {(page, number) for numbers, page in rows for number in numbers.split(", ")}
    assert listed
    assert listed == {(page, number.split(".")[0]) for page, number, _ in headings() if number}


def test_each_section_starts_with_its_source_files() -> None:
    """A heading that only groups other sections needs none."""
    start = r"### |Source: \[[^]]+\]\((?:\.\./)+[\w/]+\.[ch]\)"
    for page in PAGES:
        assert re.findall(rf"^###? (.+)\n(?!\n(?:{start}))", prose(page), re.M) == [], page


def test_each_section_reference_links_to_that_section() -> None:
    reference = re.compile(rf"(RFC\s\d+,\s)?\b[Ss]ections?\s+({NUMBER})(?:\]\([\w./-]*#(\d+)-)?")
    for page in (OVERVIEW, *PAGES):
        wrong = [number for rfc, number, anchor in reference.findall(prose(page))
                 if not rfc and anchor != number.replace(".", "")]  # fmt: skip
        assert wrong == [], page


def test_readme_of_the_core_starts_with_ten_files_to_read() -> None:
    first_section = prose(manual.ROOT / "gossip/README.md").split("\n## ")[1]
    listed = re.findall(r"^\d+\. \[(\S+\.[ch])\]\(\1\) [^.]+\.$", first_section, re.M)
    assert len(set(listed)) == 10
