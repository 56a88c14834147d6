# SPDX-License-Identifier: Apache-2.0
"""Runs the recipes of the guide to other libraries in the browsers of a public site's visitors."""

from __future__ import annotations

import contextlib
import itertools
import json
import re
from pathlib import Path
from typing import Any, Iterator

import npm
from harness import TimedOut, run, wait_until
from network_lab import Site, stop
from rtc_peers import TIMEOUT_S, Runtime
from site_templates import TEMPLATES

SOURCES = Path(__file__).resolve().parent / "recipes"
BUNDLERS = SOURCES.with_name("recipe_builds")
NUMBERS = itertools.count()
ICE_RESPONSES = """performance.getEntriesByType('resource')
    .filter((entry) => entry.name.endsWith('/v1/ice') && entry.responseStatus === 200).length"""


def with_packages() -> Path:
    """Returns a copy of recipes/, in which scripts find Aurora's package and the libraries."""
    folder: Path = npm.installed(SOURCES)
    (folder / "node_modules").mkdir(exist_ok=True)
    with contextlib.suppress(FileExistsError):
        (folder / "node_modules/aurora-p2p").symlink_to("../../../web")
    return folder


def bundled(script: str, aliases: dict[str, str] | None = None) -> str:
    aliases = {"@trystero-p2p/ws-relay": "./ws_relay.js", **(aliases or {})}
    return str(run("node", "bundle.mjs", json.dumps(aliases), input=script, cwd=with_packages()))


def browserified(script: str) -> str:
    program = npm.installed(BUNDLERS) / "node_modules/browserify/bin/cmd.js"
    return str(run("node", program, "-", input=script, cwd=with_packages()))


def default_token(site: Site) -> str:
    """Returns a token with the permissions that `aurora public` gives a new site's visitors."""
    (names,) = re.findall(r"(?m)^can='([^']*)'", (TEMPLATES / "settings.bash").read_text())
    options = [f"--can={name}" for name in ("public", *names.split())]
    return site.servers[0].aurora("token", "new", *options)


def set_visitors_token(site: Site, token: str) -> None:
    """Sets the token that HAProxy adds to requests. With --require-token, that is "none"."""
    for server in site.servers:
        (server.folder / "edge.map").write_text(f"token {token}\n")
        stop(server.haproxy)
        server.start_haproxy()


@contextlib.contextmanager
def node_stopped(site: Site) -> Iterator[None]:
    (server,) = site.servers
    assert server.node.stop(TIMEOUT_S) == 0
    try:
        yield
    finally:
        with server.entered():
            server.node.start(wait=False)
        site.wait_healthy()


class Page:
    """A frame that runs a bundled script. recipes/observer.js records what it does."""

    def __init__(self, browser: Runtime, script: str, fragment: str = "",
                 script_type: str = "module") -> None:  # fmt: skip
        self.browser, self.name = browser, f"page{next(NUMBERS)}"
        observer = (SOURCES / "observer.js").read_text()
        browser.server.pages[f"/{self.name}"] = (
            f'<!doctype html><meta charset="utf-8"><script>{{{observer}}}</script>'
            f'<script type="{script_type}">{script}</script>')  # fmt: skip
        browser.evaluate(f"""const frame = document.createElement('iframe');
            Object.assign(frame, {{ id: '{self.name}', src: '/{self.name}#{fragment}' }});
            await new Promise((resolve) => {{
              frame.onload = resolve;
              document.documentElement.append(frame);
            }});""")

    def evaluate(self, expression: str) -> Any:
        frame = f"document.getElementById('{self.name}')"
        return self.browser.evaluate(
            f"return {frame}.contentWindow.eval({json.dumps(expression)}) ?? null;")

    def printed(self, prefix: str) -> list[str]:
        """Returns the rest of each line that the page has printed with this prefix."""
        return [line.removeprefix(prefix) for line in self.evaluate("seen.lines")
                if line.startswith(prefix)]  # fmt: skip

    def wait_printed(self, prefix: str, count: int = 1) -> str:
        try:
            wait_until(lambda: len(self.printed(prefix)) >= count, TIMEOUT_S, prefix)
        except TimedOut:
            print(self.name, self.evaluate("""[seen.lines, seen.errors, seen.connections.map(
                (each) => `${each.signalingState} ${each.connectionState}`)]"""))
            raise
        return self.printed(prefix)[-1]

    def wait_renewed(self, skipped_ms: int) -> None:
        """Moves the page's clock, and waits for a response from /v1/ice."""
        count = self.evaluate(ICE_RESPONSES)
        self.evaluate(f"seen.skip({skipped_ms})")
        wait_until(lambda: self.evaluate(ICE_RESPONSES) > count, TIMEOUT_S, "a renewal")

    def close(self) -> None:
        """Fails if the page had an uncaught error."""
        errors = self.evaluate("seen.errors")
        self.browser.evaluate(f"document.getElementById('{self.name}').remove(); return null;")
        assert not errors, errors
