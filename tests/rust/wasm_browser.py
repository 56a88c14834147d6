# SPDX-License-Identifier: Apache-2.0
"""Tests the WebAssembly build in Chromium. The page and the node have different origins.

It needs the module that tests/rust/wasm builds, so its name keeps it out of `tests/run
tests/rust`. `make test-wasm` and `.ci/run rust` run it."""

from __future__ import annotations

import contextlib
import json
import pathlib
import queue
import shutil
import socket
import sys
import time
import urllib.parse
from typing import Any, Iterator

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration/support"))

import bulk  # noqa: E402
import pages  # noqa: E402
from harness import BUILD, Cluster, Node, aurora, secret_file, wait_until  # noqa: E402
from python_stage import Server, answer, answers, read_request, silent  # noqa: E402

CORS = "Access-Control-Allow-Origin: *\r\n"
TOKEN = "a-token-that-must-stay-secret"
# Each request to the test reports the last result, and its response is the next expression.
PAGE = """<!doctype html><script type="module">
import init, * as wasm from './aurora_wasm_client.js';
Object.assign(globalThis, wasm);
const settle = (promise) => promise.then((ok) => ({ ok }), (error) =>
  typeof error === 'string' ? { error } : { unexpected: String(error) });
let result = await settle(init().then(() => 'ready'));
for (;;) {
  const response = await fetch(`CONTROL/?${encodeURIComponent(JSON.stringify(result))}`);
  result = await settle(response.text().then(eval));
}
</script>"""


class Page:
    def __init__(self) -> None:
        self.expressions: queue.Queue[str] = queue.Queue()
        self.results: queue.Queue[dict[str, Any]] = queue.Queue()

    def respond(self, connection: socket.socket, _: Server) -> None:
        query = read_request(connection).split()[1].partition("?")[2]
        self.results.put(json.loads(urllib.parse.unquote(query)))
        connection.sendall(answer(self.expressions.get(), head=f"{CORS}Connection: close\r\n"))

    def evaluate(self, expression: str) -> dict[str, Any]:
        self.expressions.put(expression)
        return self.results.get(timeout=60)

    def ok(self, expression: str) -> Any:
        result = self.evaluate(expression)
        assert "ok" in result, result
        return result["ok"]

    def error(self, expression: str) -> str:
        """Returns the string that the expression throws, which must have no URL or token."""
        result = self.evaluate(expression)
        assert "error" in result, result
        assert not any(one in result["error"] for one in ("127.0.0.1", "://", TOKEN)), result
        return result["error"]


def call(name: str, *arguments: Any) -> str:
    return f"discovery_{name}(...{json.dumps(arguments)})"


def all_calls(url: str) -> list[str]:
    return [call("register", url, "visitor-1", ["browser"], "browser", 0),
            call("heartbeat", url, "visitor-1"), call("find_peers", url, "visitor-1", []),
            call("health", url)]


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    folder, made = tmp_path_factory.mktemp("page"), Page()
    site = shutil.copytree(BUILD / "rust-wasm/original", folder / "site")
    with Server(made.respond) as control, pages.served(site) as url:
        (site / "index.html").write_text(PAGE.replace("CONTROL", control.url))
        with pages.shown(url, folder):
            assert made.results.get(timeout=120) == {"ok": "ready"}
            yield made
        made.expressions.put("")  # ends the thread that waits for the next one


@pytest.fixture
def cluster(tmp_path: pathlib.Path) -> Iterator[Cluster]:
    with contextlib.closing(Cluster(tmp_path)) as made:
        yield made


@pytest.fixture
def node(cluster: Cluster) -> Node:
    """A node that requires a token. The test's own requests have one."""
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    made = cluster.add("n0", ["--access", "all", "--key-file", keys])
    made.session.headers["X-Api-Key"] = token(made, "admin")
    return made


def token(node: Node, *permissions: str) -> str:
    return aurora("token", "new", "--data", node.data, *(f"--can={one}" for one in permissions))


@pytest.fixture
def url(node: Node) -> str:
    public = token(node, "public", "read", "register:browser/visitor-*")
    return node.url(f"/dev/access_token={public}")


def test_four_functions_have_the_original_results(page: Page, node: Node, url: str) -> None:
    node.register("worker-1", ["worker"], metadata={"zone": ["é", 1]}).raise_for_status()
    node.register("db-1", ["db"]).raise_for_status()
    own = [url, "visitor-1", ["browser"]]
    assert page.ok(call("health", url)) is True
    assert page.ok(call("register", *own, "browser", 9000)) == '{"status":"registered"}'
    record = node.get("/v1/peers/visitor-1").json()
    assert [record[name] for name in ("address", "port", "archetypes", "ttl_seconds")] == [
        "browser", 9000, ["browser"], 300]
    for no_filter in [], [None], [""]:
        peers = page.ok(call("find_peers", *own, *no_filter))
        assert [peer["peer_id"] for peer in peers] == ["db-1", "worker-1"]
    (peer,) = page.ok(call("find_peers", *own, "worker"))
    assert peer == {**node.peers()["worker-1"], "health": "unknown", "last_seen": peer["last_seen"]}

    def remaining_s() -> int:
        return node.get("/v1/peers/visitor-1").json()["expires_in"]

    wait_until(lambda: remaining_s() < 298, 10, "the lease ages")
    sent = time.monotonic()
    assert page.ok(call("heartbeat", url, "visitor-1")) == '{"status":"ok"}'
    assert remaining_s() + time.monotonic() - sent >= 299


@pytest.mark.parametrize("is_visitor", [True, False])
def test_only_a_visitor_is_protected_and_registers_again(
        page: Page, node: Node, url: str, is_visitor: bool) -> None:
    url = url if is_visitor else node.url(f"/dev/access_token={token(node, 'register')}")
    page.ok(call("register", url, "visitor-1", ["browser"], "browser", 0))
    neighbour = {"X-Api-Key": url.partition("=")[2]}
    peer = node.url("/v1/peers/visitor-1")
    assert node.session.delete(peer, headers=neighbour).status_code == (401 if is_visitor else 200)
    node.session.delete(peer)
    assert ("ok" in page.evaluate(call("heartbeat", url, "visitor-1"))) == is_visitor


def test_truncated_list_is_read_in_pages(page: Page, node: Node, url: str) -> None:
    line = f"POST /register?wait=none&access_token={node.session.headers['X-Api-Key']}"
    bulk.send_all(node, ((line, {"peer_id": f"p{number}", "port": 0}) for number in range(1001)))
    wait_until(lambda: len(node.peers()) == 1001, 10, "all peers are listed")
    assert page.ok(call("find_peers", url, "me", []) + ".then((peers) => peers.length)") == 1001


def test_port_may_be_text_or_missing(page: Page, node: Node, url: str) -> None:
    for given, port in (["65535"], 65535), ([""], 0), ([" 80 "], 80), ([], 0):
        page.ok(call("register", url, "visitor-1", ["browser"], "browser", *given))
        assert node.peers()["visitor-1"]["port"] == port


def test_invalid_argument_is_named(page: Page, node: Node, url: str) -> None:
    valid = {"endpoint": url, "peer_id": "visitor-1", "archetypes": ["browser"],
             "address": "browser", "port": 0}
    invalid: dict[str, list[Any]] = {
        "endpoint": [None, "no url"], "peer_id": [None], "archetypes": ["browser", [1], None],
        "address": [7], "port": [70000, -1, 1.5, "http", {}]}
    for name, values in invalid.items():
        for value in values:
            assert f"{name}:" in page.error(call("register", *{**valid, name: value}.values()))
    assert "archetype_filter:" in page.error(call("find_peers", url, "me", [], 7))
    assert not node.peers()


def test_refusal_has_the_message_of_the_node(page: Page, node: Node, url: str) -> None:
    assert page.error(call("heartbeat", url, "visitor-1")).startswith("unknown peer")
    error = page.error(call("register", url, "worker-1", ["worker"], "browser", 0))
    assert error.startswith("access token") and "403" in error
    for endpoint in node.url(""), node.url(f"/access_token={TOKEN}"):
        error = page.error(call("find_peers", endpoint, "me", []))
        assert error.startswith("access token") and "401" in error


def test_unreachable_node_and_other_servers_are_errors(page: Page, node: Node) -> None:
    node.kill()
    with Server(answers("{}")) as without_cors, Server(answers("<html>", head=CORS)) as other:
        for endpoint in node.url(f"/access_token={TOKEN}"), without_cors.url:
            for expression in all_calls(endpoint):
                assert "Failed to fetch" in page.error(expression)
        assert "JSON" in page.error(call("health", other.url))


def test_request_times_out_after_ten_seconds(page: Page) -> None:
    def stall_in_body(connection: socket.socket, server: Server) -> None:
        read_request(connection)
        connection.sendall(answer("{}", head=CORS)[:-1])
        server.closing.wait()

    with Server(silent) as mute, Server(stall_in_body) as stalling:
        calls = ",".join([*all_calls(mute.url), call("health", stalling.url)])
        started = time.monotonic()
        errors = page.ok(f"Promise.all([{calls}].map((call) => call.catch((error) => error)))")
        assert 10 <= time.monotonic() - started < 30
    assert ["timed out" in error for error in errors] == [True] * 5, errors
