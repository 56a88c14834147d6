# SPDX-License-Identifier: Apache-2.0
"""By default, a node that listens only on loopback lets pages of other sites read, not write."""

from __future__ import annotations

import asyncio
import pathlib
from typing import Any, Dict, Optional

import pytest
import requests
import websockets

import npm
import pages
from dialogue import Program
from harness import Cluster, Node, aurora, secret_file
from model_server import page_server, serving

EVIL = "https://evil.example"
BROWSER = pathlib.Path(__file__).resolve().parents[1] / "browser"
# With this type, fetch() sends the request immediately, without a CORS preflight.
SIMPLE = {"Content-Type": "text/plain"}
SOCKETS = [
    "/v1/connect",
    "/peerjs?key=peerjs&id=a&token=t",
    "/y-webrtc",
    "/tracker",
]


def register(node: Node, peer_id: str, headers: Dict[str, str]) -> int:
    """Registers a peer with a request that a page could send. Returns the HTTP status."""
    body = f'{{"peer_id":"{peer_id}","port":1}}'
    answer = requests.post(node.url("/register"), body, headers={**SIMPLE, **headers}, timeout=5)
    return answer.status_code


def connect(node: Node, path: str, origin: str) -> int:
    """Returns the HTTP status of a WebSocket handshake."""

    async def shake_hands() -> int:
        try:
            async with websockets.connect(f"ws://{node.http}{path}", origin=origin):  # type: ignore
                return 101
        except websockets.InvalidStatusCode as refusal:
            return refusal.status_code

    return asyncio.run(shake_hands())


def test_pages_of_other_sites_only_read(cluster: Cluster) -> None:
    node = cluster.add("n0")
    assert register(node, "by-a-program", {}) == 200
    assert register(node, "by-a-page-of-ours", {"Origin": "http://localhost:5173"}) == 200
    for headers in ({"Origin": EVIL}, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}):
        assert register(node, "by-another", headers) == 403, headers
        read = requests.get(node.url("/discover"), headers=headers, timeout=5)
        assert read.headers["Access-Control-Allow-Origin"] == "*"
        assert {peer["peer_id"] for peer in read.json()["peers"]} == {
            "by-a-program",
            "by-a-page-of-ours",
        }
    for path in SOCKETS:
        assert connect(node, path, EVIL) == 403, path
        assert connect(node, path, "http://127.0.0.1:5173") == 101, path


def test_pages_from_files_may_be_let_in(cluster: Cluster) -> None:
    """`make run` uses `--cors-origin null`, so that clients/examples/hello.html works as a file."""
    node = cluster.add("n0", ["--cors-origin", "null"])
    for origin, status in (("null", 200), ("http://localhost:5173", 200), (EVIL, 403)):
        assert register(node, "p", {"Origin": origin}) == status, origin
    assert connect(node, "/v1/connect", "null") == 101
    assert node.get("/discover").headers["Access-Control-Allow-Origin"] == "*"


@pytest.mark.parametrize("how", ["--cors-origin", "--http", "--access"])
def test_an_operator_who_opens_the_node_says_so(cluster: Cluster, how: str) -> None:
    """If the node is open to other machines, requires tokens, or allows all origins, other sites
    may also write."""
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    options = {
        "--cors-origin": ["--cors-origin", "*"],
        "--http": ["--http", "0.0.0.0:0"],
        "--access": ["--access", "write", "--key-file", keys],
    }
    node = cluster.add("n0", options[how])
    token: Dict[str, str] = {}
    if how == "--access":
        assert register(node, "p", {"Origin": EVIL}) == 401
        token["X-Api-Key"] = aurora("token", "new", "--data", node.data, "--can", "register")
    assert register(node, "p", {"Origin": EVIL, **token}) == 200


@pytest.mark.parametrize("url", [None, "http://node.example.net"])
def test_a_site_that_points_its_name_at_the_node_is_not_the_nodes_own(
    cluster: Cluster, url: Optional[str]
) -> None:
    options = ["--http", "0.0.0.0:0", "--cors-origin", "https://app.example.net"]
    node = cluster.add("n0", options + (["--http-url", url] if url else []))

    def may(name: str) -> bool:
        site = {"Host": name, "Origin": f"http://{name}"}
        return register(node, "p", site) == 200

    assert not may("evil.example")
    assert may(f"10.0.0.1:{node.http.rpartition(':')[2]}") and may("localhost")
    assert may("node.example.net") == (url is not None)


def test_a_browser_says_which_option_a_page_needs(cluster: Cluster, tmp_path: Any) -> None:
    """Pages from files are refused: their origin, "null", is one that any site can use."""
    node = cluster.add("n0")
    page = tmp_path / "page.html"
    page.write_text(
        f"""<!doctype html><script type="module">
        const register = (type) => fetch('{node.url("/register")}', {{
          method: 'POST', headers: {{ 'Content-Type': type }}, body: '{{"peer_id":"p","port":1}}',
        }});
        console.log((await (await register('text/plain')).json()).error);
        await register('application/json');
        </script>"""
    )
    show = [BROWSER / "windows.mjs", npm.installed(BROWSER), pages.headless_chromium()]
    with Program("node", *map(str, show), page.as_uri(), "1") as window:
        window.says("pages from files may only read here.*--cors-origin")
        window.says("blocked by CORS policy.*see--cors-origin")
    assert not node.peers()


def test_the_page_of_a_workers_server_runs_no_script_at_the_node(cluster: Cluster) -> None:
    node = cluster.add("n0")
    page = """<!doctype html><script>
        document.cookie = 'a=b';
        fetch('/register', { method: 'POST', body: '{"peer_id":"by-the-page","port":1}' });
        </script>"""
    show = [BROWSER / "windows.mjs", npm.installed(BROWSER), pages.headless_chromium()]
    with page_server(page) as url, serving(node, "guest", url):
        with Program("node", *map(str, show), node.url("/to/guest/"), "1") as window:
            window.says("Blocked script execution")
        assert set(node.peers()) == {"guest"}
