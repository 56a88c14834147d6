# SPDX-License-Identifier: Apache-2.0
"""`make site` renders the whole manual, with working links, and loads nothing from elsewhere."""

import functools
import html
import json
import os
import re
import urllib.parse

import pytest

import manual
from harness import run
from markdown_links import anchors

pytestmark = pytest.mark.extended("needs mkdocs-material")

ROOT = manual.DOCS.parent


@functools.lru_cache(maxsize=None)
def ids(path):
    return set(re.findall(r' id="([^"]+)"', path.read_text(encoding="utf-8")))


@functools.lru_cache(maxsize=None)
def works(folder, link):
    path, _, anchor = urllib.parse.unquote(link).partition("#")
    target = (folder / path).resolve()
    target = target / "index.html" if target.is_dir() else target
    return target.is_file() and (not anchor or anchor in ids(target))


def link_faults(page):
    text = page.read_text(encoding="utf-8")
    for tag, link in re.findall(r'<(\w+)\b[^<>]* (?:href|src)="([^"]+)"', text):
        if re.match(r"[a-z]+:|//", link):
            if tag != "a":
                yield f"loads {link}"
        elif not works(page.parent, page.name + link if link.startswith("#") else link):
            yield f"broken link to {link}"


def rendering_faults(source, page):
    text = page.read_text(encoding="utf-8")
    yield from (f"no anchor {name}" for name in anchors(source) - ids(page))
    shown = [html.unescape(re.sub(r"<[^>]*>", "", block)).split()
             for block in re.findall(r"<pre\b.*?</pre>", text, re.S)]  # fmt: skip
    for block in manual.parse(source.read_text(encoding="utf-8")):
        if block.text.split() not in shown:
            yield f"not shown as code: {block.name or block.text[:60]!r}"
    for paragraph in re.findall(r"<p>(.*?)</p>", text, re.S):
        if re.search(r"^ *(?:- |1\. |\|:?--)", paragraph, re.M):
            yield f"a list or table is shown as prose: {paragraph[:60]!r}"


def test_site_has_the_whole_manual(tmp_path):
    """This is one test, so that parallel workers do not each build the site."""
    run("make", "-C", ROOT, f"BUILD={tmp_path}", "site",
        env={"PATH": os.environ["PATH"], "INSTALL_PACKAGES": "no"})  # fmt: skip
    site = tmp_path / "site"
    names = {ROOT / path: path.replace("README.md", "index.md")[:-3] + ".html"
             for path in run(ROOT / "packaging/documents", cwd=ROOT).split()
             if path.endswith(".md")}  # fmt: skip
    faults = [f"{name}: {fault}" for source, name in names.items()
              for fault in (*link_faults(site / name), *rendering_faults(source, site / name))]
    assert not faults, "\n".join(faults)

    pages = {names[source] for source in manual.pages()}
    search = json.loads((site / "search/search_index.json").read_text(encoding="utf-8"))
    assert pages <= {entry["location"] for entry in search["docs"]}
    home = (site / "index.html").read_text(encoding="utf-8")
    menu = re.findall(r'<a href="([^"#]+)" class="md-nav__link', home)
    assert sorted(name for name in menu if name in pages or "docs/" in name) == sorted(pages)
    in_docs = [name for name in menu if name.startswith("docs/")]
    folders = list(dict.fromkeys(name.split("/")[1] for name in in_docs[1:]))
    assert folders == "start services operate develop addons reference internals".split()
