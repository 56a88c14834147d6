# SPDX-License-Identifier: Apache-2.0
"""Which web pages a node answers. test_every_route.py tries the defaults on all routes."""

from __future__ import annotations

import asyncio
import contextlib
import pathlib
from typing import Any, Dict, List, Optional

import pytest
import requests
import websockets

import npm
import pages
from dialogue import Program
from harness import Cluster, Node, aurora, secret_file, wait_until
from model_server import page_server, serving
from running import Running
from test_connect import connect as connect_client

pytestmark = pytest.mark.extended("needs a browser")

EVIL = "https://evil.example"
BROWSER = pathlib.Path(__file__).resolve().parents[1] / "console" / "browser"
# With this type, fetch() sends the request immediately, without a CORS preflight.
SIMPLE = {"Content-Type": "text/plain"}
SOCKETS = [
    "/v1/connect",
    "/peerjs?key=peerjs&id=a&token=t",
    "/y-webrtc",
    "/tracker",
    "/trystero",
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
        except websockets.InvalidHandshake as refusal:
            return getattr(refusal, "response", refusal).status_code  # moved in websockets 14

    return asyncio.run(shake_hands())


def test_pages_from_localhost_are_answered(cluster: Cluster) -> None:
    node = cluster.add("n0")
    assert register(node, "p", {"Origin": "http://localhost:5173"}) == 200
    for path in SOCKETS:
        assert connect(node, path, "http://127.0.0.1:5173") == 101, path


def test_the_log_names_the_line_that_admits_a_refused_websocket(cluster: Cluster) -> None:
    node = cluster.add("n0")
    for path in SOCKETS:
        assert connect(node, path, EVIL) == 403, path
    (line,) = node.said("http.page_refused")
    assert f"`cors-origin = {EVIL}`" in line


def test_pages_from_files_may_be_let_in(cluster: Cluster) -> None:
    node = cluster.add("n0", ["--cors-origin", "null"])
    for origin, status in (("null", 200), ("http://localhost:5173", 200), (EVIL, 403)):
        assert register(node, "p", {"Origin": origin}) == status, origin
    assert connect(node, "/v1/connect", "null") == 101
    assert node.get("/discover").headers["Access-Control-Allow-Origin"] == "*"


@pytest.mark.parametrize("how", ["--cors-origin *", "--http 0.0.0.0:0 --access open"])
def test_an_operator_who_opens_the_node_says_so(cluster: Cluster, how: str) -> None:
    node = cluster.add("n0", how.split())
    assert register(node, "p", {"Origin": EVIL, "Host": "any.example"}) == 200


def test_a_token_admits_a_page_of_any_site(cluster: Cluster) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--access", "write", "--key-file", keys])
    token = aurora("token", "new", "--data", node.data, "--can", "register")
    assert register(node, "p", {"Origin": EVIL}) == 401
    assert register(node, "p", {"Origin": EVIL, "X-Api-Key": token}) == 200
    for shown, status in (("", 403), (token, 200), (token[:-4], 401)):
        headers = {"Origin": EVIL, "X-Api-Key": shown}
        assert node.get("/discover", headers=headers).status_code == status
    assert connect(node, f"/v1/connect?access_token={token}", EVIL) == 101


def test_a_public_site_answers_every_origin_where_no_token_is_needed(cluster: Cluster) -> None:
    """With `aurora public up --require-token`, the proxy adds no token."""
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    options = ["--access", "all", "--key-file", keys, "--http-url", "https://p2p.example.net"]
    site = ["--service", "site 127.0.0.1:443 check=none id=site-p2p.example.net"]
    for name, more, status in (("site", site, 200), ("private", [], 401)):
        node = cluster.add(name, options + more, seeds=[])
        assert node.get("/v1", headers={"Origin": EVIL}).status_code == status


def test_the_console_of_one_node_may_ask_the_others(cluster: Cluster) -> None:
    first = cluster.add("n0")
    cluster.add("n1", ["--http-url", "https://n1.example.net/aurora"])
    page = {"Origin": "https://n1.example.net"}
    wait_until(lambda: first.get("/v1/status", headers=page).ok, 10, "n1's page is answered")
    assert first.get("/v1/status", headers={"Origin": "https://n2.example.net"}).status_code == 403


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


async def sent_by_page(node: Node, origin: str, to: str, **members: Any) -> Any:
    """Sends a message over a page's WebSocket. Returns the node's answer."""
    page = await connect_client(node, origin=origin)
    await page.say("send", to=to, data=f"from {origin}", **{"from": "page"}, **members)
    return await page.hears("sent", "error")


@pytest.mark.parametrize(
    "options, origin", [(["--http", "0.0.0.0:0"], EVIL), (["--cors-origin", "null"], "null")]
)
async def test_no_page_of_another_site_makes_an_agent_act(
    cluster: Cluster, tmp_path: pathlib.Path, options: List[str], origin: str
) -> None:
    """Even nodes that let such pages do everything else keep them from agents at any node."""
    far = cluster.add("far", options)
    home = cluster.add("home", options, [far])
    acts = tmp_path / "acts"
    page = {"Origin": origin}
    link = {"Sec-Fetch-Site": "none", "Sec-Fetch-Dest": "document", "Accept": "text/html"}

    def ask(node: Node, path: str, headers: Dict[str, str]) -> requests.Response:
        return requests.post(node.url(path), "a job", headers={**SIMPLE, **headers}, timeout=20)

    with contextlib.ExitStack() as stack:
        for words in (
            ["--id", "kai", "--", "tee", "-a", str(acts)],
            ["--id", "lu", "--archetype", "review", "--about", "Reviews", "--", "tee", str(acts)],
            ["--id", "plain", "--archetype", "shout", "--", "tr", "a-z", "A-Z"],
        ):
            stack.enter_context(Running([home], "serve", *words))
        stack.enter_context(serving(home, "gpu", stack.enter_context(page_server("a page"))))
        assert home.get("/v1/peers/mia/messages").status_code == 200
        everybody = {"kai", "lu", "plain", "gpu", "mia"}
        wait_until(lambda: set(far.peers()) == everybody, 10, "all are known")

        for node in (far, home):
            for path in (
                "/v1/peers/kai/ask?wait",
                "/v1/ask?archetype=review&wait",
                "/v1/peers/gpu/ask",
                "/to/gpu/",
                "/v1/peers/kai/messages",
                "/mcp/mia",
            ):
                refusal = ask(node, path, page)
                assert refusal.status_code == 403 and "--cors-origin" in refusal.text, path
            assert node.get("/v1/peers/mia/messages", headers=page).status_code == 403
            assert node.get("/to/kai/", headers=link).status_code == 405
            assert node.get("/to/gpu/", headers=link).text == "a page"
            assert ask(node, "/v1/ask?archetype=shout&wait", page).text == "A JOB"
        answers = await asyncio.gather(
            sent_by_page(far, origin, "kai", wait=True),
            sent_by_page(far, origin, "kai"),
            sent_by_page(home, origin, "mia"),
            sent_by_page(far, origin, "plain"),
        )
        assert [answer.get("status") for answer in answers] == [403, 503, 503, None]
        assert ask(far, "/v1/peers/kai/ask", {}).text == "a job"
        assert acts.read_text() == "a job"
        unread = home.get("/v1/peers/mia/messages").json()["messages"]
        assert unread == []


def test_pages_of_a_site_that_is_named_or_have_a_token_may_ask_agents(cluster: Cluster) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--http", "0.0.0.0:0", "--key-file", keys])
    named = cluster.add("n1", ["--cors-origin", EVIL, "--key-file", keys], [node])
    token = aurora("token", "new", "--data", node.data, "--can", "send")
    with Running([node], "serve", "--id", "kai", "--", "cat"):
        wait_until(lambda: "kai" in named.peers(), 10, "kai is known")
        for at, headers in ((named, {}), (node, {"X-Api-Key": token})):
            url = at.url("/v1/peers/kai/ask?wait")
            answer = requests.post(url, "Hi", headers={"Origin": EVIL, **headers}, timeout=20)
            assert answer.text == "Hi"
        elsewhere = {"Origin": "https://elsewhere.example", "X-Api-Key": token}
        for path in ("/to/kai/", "/v1/peers/mia/messages"):
            assert named.get(path, headers=elsewhere).status_code == 403, path


def test_a_browser_says_which_option_a_page_needs(cluster: Cluster, tmp_path: Any) -> None:
    """Pages from files are refused: their origin, "null", is one that any site can use."""
    node = cluster.add("n0")
    page = tmp_path / "page.html"
    page.write_text(
        f"""<!doctype html><script type="module">
        const register = (type) => fetch('{node.url("/register")}', {{
          method: 'POST', headers: {{ 'Content-Type': type }}, body: '{{"peer_id":"p","port":1}}',
        }});
        for (const type of ['text/plain', 'application/json'])
          console.log(type, (await (await register(type)).json()).error);
        </script>"""
    )
    show = [BROWSER / "windows.mjs", npm.installed(BROWSER), pages.headless_chromium()]
    with Program("node", *map(str, show), page.as_uri(), "1") as window:
        for kind in ("text/plain", "application/json"):
            window.says(f"{kind} .*does not answer local files.*cors-origin = null")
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
