# SPDX-License-Identifier: Apache-2.0
"""Adapts MkDocs to pages that are written for GitHub. MkDocs calls the functions named on_*."""

from __future__ import annotations

import collections
import html
import posixpath
import re
import subprocess
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
SECTIONS = {"start": "Getting started", "services": "Services", "operate": "Operations",
            "develop": "Development", "addons": "Add-ons", "reference": "Reference"}  # fmt: skip


def documents() -> list[str]:
    return subprocess.check_output([ROOT / "packaging/documents"], cwd=ROOT, text=True).split()


def pages_in(folder: str) -> list[str]:
    """Returns a folder's pages in the order of the index. Other parts of the index may link to
    some of them too, so the part that links to most of them decides."""
    parts = (ROOT / "docs/README.md").read_text(encoding="utf-8").split("\n## ")
    linked = [dict.fromkeys(re.findall(rf"\]\(({folder}/[\w-]+\.md)", part)) for part in parts]
    return [f"docs/{page}" for page in max(reversed(linked), key=len)]


def internals() -> list[str]:
    """Returns the pages of the index's last part, most of which are outside docs/."""
    part = (ROOT / "docs/README.md").read_text(encoding="utf-8").partition("\n## Internals")[2]
    return [posixpath.normpath(f"docs/{page}") for page in re.findall(r"\]\((\S+?\.md)\)", part)]


def on_config(config: MkDocsConfig) -> None:
    sections = [{title: pages_in(folder)} for folder, title in SECTIONS.items()]
    sections.append({"Internals": [page for page in internals() if page != "CHANGES.md"]})
    config["nav"] = [{"Home": "README.md"}, {"Contents": "docs/README.md"}, *sections, "CHANGES.md"]


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Gives the site the layout of the source tree, because links lead out of docs/."""
    theme = [file for file in files if not Path(config["docs_dir"], file.src_path).exists()]
    return Files(theme + [File(path, str(ROOT), config["site_dir"], False) for path in documents()])


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, **_: object) -> str:
    page.title = page.title.replace("`", "")  # the navigation does not render Markdown
    seen: collections.Counter[str] = collections.Counter()

    def github_anchor(heading: str, separator: str) -> str:
        name = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)
        seen[name] += 1
        return name if seen[name] == 1 else f"{name}-{seen[name] - 1}"

    config["mdx_configs"]["toc"]["slugify"] = github_anchor
    # Examples' names are for the tests. In a list item, they would be taken for a paragraph.
    return re.sub(r"^ *<!-- example: [\w-]+ -->$", "", markdown, flags=re.M)


def on_page_content(content: str, **_: object) -> str:
    """GitHub needs a backslash before a bar in a table's cell. MkDocs would show it in code."""
    return re.sub(r"<td\b.*?</td>", lambda cell: cell[0].replace("\\|", "|"), content)


def on_post_build(config: MkDocsConfig) -> None:
    """Lists the files of each folder, because pages link to folders, which few servers list."""
    for folder in {Path(path).parent for path in documents()}:
        index = Path(config["site_dir"], folder, "index.html")
        if not index.exists():
            names = sorted(html.escape(path.name) for path in index.parent.iterdir()
                           if path.is_file())  # fmt: skip
            items = "".join(f'<li><a href="{name}">{name}</a>\n' for name in names)
            index.write_text(f"<!doctype html>\n<title>{folder}</title>\n<ul>\n{items}</ul>\n")
