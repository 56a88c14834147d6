# SPDX-License-Identifier: Apache-2.0
"""Opens the page of the public site's guide in Chromium, behind a site's HAProxy."""

from __future__ import annotations

import contextlib
import re
from pathlib import Path

import pytest

import harness
import manual
import npm
import pages
from dialogue import Program
from own_network import own_network  # noqa: F401 (a fixture)
from site_templates import node_settings, plain_haproxy
from test_documented_examples import BROWSER, add_a_card
from test_web_bundle import TIMEOUT_S, start_haproxy

pytestmark = pytest.mark.extended("needs root, HAProxy and a browser")

# Modules run in order, so the page has chosen its link by then.
REPORT_LINK = '<script type="module">console.log(`link ${location.href}`)</script>'


@pytest.fixture(scope="module")
def modules() -> Path:
    """May download packages, so it has to run before the test leaves the machine's network."""
    return Path(npm.installed(BROWSER))


def start_site(stack: contextlib.ExitStack, cluster: harness.Cluster, folder: Path) -> str:
    """Returns the URL of a site whose visitors may only use rooms."""
    keys = harness.secret_file(folder / "keys", harness.aurora("key", "new"))
    settings = [f"--{name}={value}" for name, value in node_settings().items()]
    node = cluster.add("site", [*settings, "--key-file", keys])
    token = harness.aurora("token", "new", "--data", node.data, "--can=public", "--can=rooms")
    config = plain_haproxy(folder, "127.0.0.1:80", node.http, token)
    start_haproxy(stack, folder / "haproxy.cfg", config, 80)
    return "http://127.0.0.1"


def test_only_visitors_with_the_same_link_greet_each_other(
    modules: Path, own_network: None, cluster: harness.Cluster, tmp_path: Path  # noqa: F811
) -> None:
    with contextlib.ExitStack() as stack:
        add_a_card()
        site = start_site(stack, cluster, tmp_path)
        page = manual.example("public-site-room").replace("https://discovery.example.net", site)
        (tmp_path / "index.html").write_text(page + REPORT_LINK)

        def visit(url: str, windows: int) -> Program:
            command = BROWSER / "windows.mjs", modules, pages.headless_chromium(), url, windows
            program: Program = stack.enter_context(Program("node", *map(str, command)))
            return program

        strangers = visit(stack.enter_context(pages.served(tmp_path)), 2)
        links = dict(strangers.says(r"^(window \d: link \S+)", TIMEOUT_S).split(": link ")
                     for _ in range(2))  # fmt: skip
        assert len(set(links.values())) == 2
        assert re.search("#[0-9a-f-]{36}$", links["window 0"])

        friend = visit(links["window 0"], 1)
        friend.says("^window 0: hello from ", TIMEOUT_S)
        strangers.says("^window 0: hello from ", TIMEOUT_S)
        assert not [line for line in strangers.lines if line.startswith("window 1: hello")]
        assert not [line for line in strangers.lines + friend.lines if "Error" in line]
        assert friend.ends() == strangers.ends() == 0
