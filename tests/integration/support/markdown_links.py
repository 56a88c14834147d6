# SPDX-License-Identifier: Apache-2.0
"""Follows the relative links of Markdown pages as GitHub does."""

import collections
import functools
import re
import urllib.parse

import manual

FENCED = re.compile(r"^ *```.*?^ *```$", re.M | re.S)
LINK = re.compile(r"\]\(([^)\s]+)\)|^\[[^]\n]+\]: (\S+)$", re.M)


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


def assert_has_whole_manual(folder):
    """Asserts that an installed folder has every page unchanged, and all that they link to."""
    for path, text in manual.pages().items():
        assert (folder / path.relative_to(manual.DOCS.parent)).read_text(encoding="utf-8") == text
    assert list(folder.glob("docs/images/*.png"))
    broken = [f"{page.relative_to(folder)}: {link}" for page in folder.rglob("*.md")
              for link in links(page) if not exists(link, page)]  # fmt: skip
    assert not broken, "\n".join(broken)
