# SPDX-License-Identifier: Apache-2.0
"""Real browsers show which pages can read a node, and open a WebSocket to it."""

from __future__ import annotations

import contextlib
import http.client
import http.server
import json
import pathlib
import subprocess
from typing import Any, Callable, Dict

import pytest

from harness import Cluster, Node, aurora, secret_file, wait_until
from model_server import Handler, running
from own_network import own_network  # noqa: F401  (a fixture)
from test_hostile_page import BROWSING_S, PAGE, REBOUND, browsing, chromium, firefox

pytestmark = pytest.mark.extended("needs a browser")

NODE_ADDRESS, OTHER_MACHINE, PORT = "10.0.0.1", "10.0.0.9", 8000
REFUSED = ["health", "library"]
ANSWERED = [*REFUSED, "read", "disguised", "cached", "websocket"]


def site_of(pages: Dict[str, str], reports: Dict[str, Any], behind: Node) -> type:
    """Serves the pages, and passes other requests to a node, as after DNS rebinding."""

    class Site(Handler):
        def do_GET(self) -> None:  # noqa: N802
            if self.path in pages:
                self.say(200, pages[self.path].encode(), "Content-Type: text/html")
                return
            lines = "".join(f"{name}: {value}\r\n" for name, value in self.headers.items())
            with behind.dial(60) as link:
                link.sendall(f"GET {self.path} HTTP/1.1\r\n{lines}\r\n".encode())
                response = http.client.HTTPResponse(link)
                response.begin()
                kept = [f"{name}: {response.headers[name]}" for name in
                        ("Content-Type", "Content-Encoding") if name in response.headers]
                self.say(response.status, response.read(), *kept)

        def do_POST(self) -> None:  # noqa: N802
            reports.update(json.loads(self.body()))
            self.say(204, b"")

    return Site


@pytest.mark.parametrize(
    "browser", [chromium, pytest.param(firefox, marks=pytest.mark.release_check("starts Firefox"))]
)
def test_only_pages_from_localhost_and_listed_origins_are_answered(
    own_network: None, cluster: Cluster, tmp_path: pathlib.Path, browser: Callable  # noqa: F811
) -> None:
    for address in (NODE_ADDRESS, OTHER_MACHINE):
        subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
    local, other, rebound = (f"http://{host}:{PORT}"
                             for host in ("localhost", OTHER_MACHINE, REBOUND))  # fmt: skip
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    options = {
        "default": [],
        "write": ["--http", f"{NODE_ADDRESS}:0", "--access", "write", "--key-file", keys],
        "listing": ["--cors-origin", other],
    }
    nodes = {name: cluster.add(name, words, seeds=[]) for name, words in options.items()}
    token = aurora("token", "new", "--data", nodes["write"].data, "--can", "register")
    nodes["write"].session.headers["X-Api-Key"] = token
    for node in nodes.values():
        node.wait_converged(60).register("db-1", ttl_seconds=3600).raise_for_status()

    def page(name: str, **plan: Any) -> str:
        urls = {key: node.url("") for key, node in nodes.items()}
        plan = {"name": name, "nodes": urls, "report": other, **plan}
        return PAGE.with_name("origins.html").read_text().replace("= PLAN", f"= {json.dumps(plan)}")

    file = tmp_path / "page.html"
    file.write_text(page("a local file", next=f"{local}/local"))
    pages = {
        "/local": page("localhost", next=f"{rebound}/rebound"),
        "/rebound": page("DNS rebinding", nodes={"write": rebound}, next=f"{other}/other"),
        "/other": page("another machine", frame="/frame"),
        "/frame": page("a sandboxed frame"),
    }
    reports: Dict[str, Any] = {}
    with contextlib.ExitStack() as stack:
        site = site_of(pages, reports, nodes["write"])
        stack.enter_context(running(http.server.ThreadingHTTPServer(("", PORT), site)))
        stack.enter_context(browsing(browser, file.as_uri(), tmp_path / "profile"))
        wait_until(lambda: len(reports) == 5, BROWSING_S, "all pages have reported")

    assert reports == {
        "a local file": {"default": REFUSED, "write": REFUSED, "listing": REFUSED},
        "localhost": {"default": ANSWERED, "write": ANSWERED, "listing": REFUSED},
        "DNS rebinding": {"write": REFUSED},
        "another machine": {"default": REFUSED, "write": REFUSED, "listing": ANSWERED},
        "a sandboxed frame": {"default": REFUSED, "write": REFUSED, "listing": REFUSED},
    }
    assert f"`http-url = {rebound}`" in nodes["write"].log()
