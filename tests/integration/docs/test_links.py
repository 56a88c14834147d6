# SPDX-License-Identifier: Apache-2.0
"""Every relative link in a Markdown file, and every page that other files name, exists."""

import collections
import functools
import os
import pathlib
import re
import urllib.parse

import pytest

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

ROOT = pathlib.Path(__file__).resolve().parents[3]
FENCED = re.compile(r"^ *```.*?^ *```$", re.M | re.S)
LINK = re.compile(r"\]\(([^)\s]+)\)|^\[[^]\n]+\]: (\S+)$", re.M)
PAGE = re.compile(r"(?<![\w-])docs/[A-Z][A-Z-]*\.md(?:#[\w-]+)?")


def files():
    """Yields the source tree's files. It does not use git, which a source archive lacks."""
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [
            name
            for name in folders
            if not re.fullmatch(r"build(-.*)?|node_modules|__pycache__|corpus|\.(?!ci$).*", name)
        ]
        yield from (pathlib.Path(folder, name) for name in names)


def prose(page):
    return FENCED.sub("", page.read_text(encoding="utf-8"))


@functools.lru_cache(maxsize=None)
def anchors(page):
    """Returns the anchors that GitHub gives to the page's headings."""
    seen = collections.Counter()
    found = set()
    for heading in re.findall(r"^#+ (.+)$", prose(page), re.M):
        text = re.sub(r"\]\([^)]*\)", "", heading.strip().lower())
        name = re.sub(r"[^\w -]", "", text).replace(" ", "-")
        found.add(f"{name}-{seen[name]}" if seen[name] else name)
        seen[name] += 1
    return found


def exists(link, page):
    path, _, anchor = urllib.parse.unquote(link).partition("#")
    target = (page.parent / path).resolve() if path else page
    return target.exists() and (not anchor or target.suffix != ".md" or anchor in anchors(target))


def links(page):
    found = [inline or named for inline, named in LINK.findall(re.sub(r"`[^`]*`", "", prose(page)))]
    return [link for link in found if not re.match(r"[a-z]+:", link)]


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
    broken = [f"{path}: {link}" for path, link in found if not exists(link, ROOT / "README.md")]
    assert not broken, "\n".join(broken)


def test_index_lists_every_page():
    listed = set(links(ROOT / "docs" / "README.md")) | {"README.md"}
    assert {page.name for page in (ROOT / "docs").glob("*.md")} - listed == set()


def test_only_the_operations_page_names_older_releases():
    """The protocol's specification and the benchmarks have to name them too."""
    release = re.compile(r"(?:[Rr]eleases?|older than| version|runs|before) [01]\.[1-5](?:\.0)?\b")
    for page in [ROOT / "README.md", *ROOT.glob("docs/*.*")]:
        if not page.name.startswith(("OPERATIONS", "PROTOCOL", "PERFORMANCE")):
            assert not release.findall(page.read_text(encoding="utf-8")), page.name
