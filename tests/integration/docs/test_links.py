# SPDX-License-Identifier: Apache-2.0
"""Links and the pages that other files name exist, and the manual keeps its structure."""

import os
import pathlib
import re

import pytest

import manual
from markdown_links import exists, links, prose
from releases import PREVIOUS, RELEASES

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

ROOT = pathlib.Path(__file__).resolve().parents[3]
# A path in docs/, with or without that folder, a path beside the code, or a name in upper case.
FOLDERS = "|".join(sorted({str(page.parent.relative_to(ROOT)).removeprefix("docs/")
                           for page in manual.pages() if page.parent != ROOT}))  # fmt: skip
PAGE = re.compile(rf"(?:(?<![\w-])(?:{FOLDERS})/[\w/-]+|(?<![\w/-])[A-Z][A-Z-]+)\.md\b(?:#[\w-]+)?")
GUIDE_MAX_WORDS = 1100


def files():
    """Yields the source tree's files. It does not use git, which a source archive lacks."""
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [
            name
            for name in folders
            if not re.fullmatch(r"build(-.*)?|node_modules|__pycache__|corpus|\.(?!ci$).*", name)
            and folder != str(ROOT / "debian")  # `make deb` copies the manual there while it runs
        ]
        yield from (pathlib.Path(folder, name) for name in names)


def is_page(name):
    return any(exists(name, folder / "README.md") for folder in (ROOT, manual.DOCS))


def test_stale_names_of_pages_are_detected():
    stale = ["docs/GONE.md", "GONE.md", "docs/start/gone.md", "start/gone.md", "README.md#gone",
             "gossip/spec/gone.md"]  # fmt: skip
    text = " ".join(["docs/README.md", "CHANGES.md", "tests/README.md", "notes.md", *stale])
    assert [name for name in PAGE.findall(text) if not is_page(name)] == stale


def test_missing_pages_and_anchors_are_detected(tmp_path):
    page = tmp_path / "A.md"
    page.write_text(
        "# `GET /a`, b\n## Same\n## Same\n```sh\n# comment\nf[0](x)\n```\n"
        "[a](#get-a-b) [b](A.md#same-1) [c](https://example.net/) `f[0](y)`\n"
        "[d](#comment) [e\nf](B.md) [`g`](A.md#same-2)\n"
    )
    broken = [link for link in links(page) if not exists(link, page)]
    assert broken == ["#comment", "B.md", "A.md#same-2"]


def test_links_in_markdown_files_work():
    found = [(page, link) for page in files() if page.suffix == ".md" for link in links(page)]
    assert len(found) > 100
    broken = [f"{page.relative_to(ROOT)}: {to}" for page, to in found if not exists(to, page)]
    assert not broken, "\n".join(broken)


def test_pages_named_by_programs_and_alerts_exist():
    found = [
        (path.relative_to(ROOT), link)
        for path in files()
        if path.is_file() and path.suffix != ".md" and ROOT / "tests" not in path.parents
        for link in PAGE.findall(path.read_text(encoding="utf-8", errors="replace"))
    ]
    assert len(found) > 10
    broken = [f"{path}: {link}" for path, link in found if not is_page(link)]
    assert not broken, "\n".join(broken)


def test_index_lists_every_page():
    index = manual.DOCS / "README.md"
    listed = {(manual.DOCS / link).resolve() for link in links(index)}
    assert set(manual.pages()) - {index, *listed} == set()


def test_only_the_compatibility_page_names_releases_before_the_previous_one():
    """The protocol's specification has to name them too, for the formats that they stored."""
    older = "|".join(re.escape(each.version) for each in RELEASES[: RELEASES.index(PREVIOUS)])
    release = re.compile(rf"(?<![\w.])(?:{older})(?!\.?\d)")
    allowed = {manual.DOCS / "reference/compatibility.md"}
    allowed.update(ROOT.glob("gossip/spec/*.md"))
    for page in {ROOT / "README.md", manual.DOCS / "openapi.yaml", *manual.pages()} - allowed:
        assert not release.findall(page.read_text(encoding="utf-8")), page


def test_guides_are_short():
    """Troubleshooting is for look-up, like the reference."""
    words = {str(page.relative_to(manual.DOCS)): len(text.split())
             for page, text in manual.pages().items() if manual.DOCS in page.parents}  # fmt: skip
    others = ("README.md", "reference/", "internals/", "operate/troubleshooting.md")
    guides = [name for name in words if not name.startswith(others)]
    assert len(guides) > 20
    too_long = {name: words[name] for name in guides if words[name] > GUIDE_MAX_WORDS}
    assert not too_long, f"move a topic to the reference: {too_long}"


def test_each_example_marker_precedes_a_block():
    for page, text in manual.pages().items():
        markers = re.findall(r"(?<!`)<!--\s*example\b:?\s*(.*?)\s*-->", prose(page))
        assert markers == [block.name for block in manual.parse(text) if block.name], page


def test_each_example_stands_on_one_page():
    names = {block.name for text in manual.pages().values() for block in manual.parse(text)} - {""}
    assert len(names) > 20
    for name in names:
        assert manual.page(name)
