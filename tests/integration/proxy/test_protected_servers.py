# SPDX-License-Identifier: Apache-2.0
"""`aurora serve --http` with a server that needs credentials or has a private certificate."""

import base64
import functools
import http.server
import pathlib
import re
import shlex

import pytest

import manual
from certificates import Authority
from harness import aurora, run, secret_file
from model_server import model_server, running, serving
from raw_server import SWITCH, RawServer, exchange, open_websocket
from running import Running


@pytest.mark.parametrize("option, content, header", [
    ("--server-key-file", "\ufeffsesame\r\n", b"authorization: Bearer sesame"),
    ("--server-header-file", "# the key\n\nX-Key:  sesame \r\nX-B: 1", b"x-key: sesame"),
    (None, "", b"authorization: Basic " + base64.b64encode(b"me:ses@me")),
])  # fmt: skip
def test_credentials_reach_only_the_server(node, tmp_path, option, content, header):
    words = [option, secret_file(tmp_path / "secret", content)] if option else []
    with RawServer() as server:
        url = server.url if option else server.url.replace("//", "//me:ses%40me@")
        with serving(node, "app", url, *words) as worker:
            for _ in range(3):
                assert exchange(node, "GET", b"/to/app/case")[0] == 200
            server.respond = lambda connection: not connection.wfile.write(SWITCH)
            open_websocket(node, b"/to/app/case").close()
            server.respond = lambda _: False
            status, _, error = exchange(node, "POST", b"/to/app/case")
            assert exchange(node, "TRACE", b"/to/app/case")[0] == 403
        assert [header in one.split(b"\r\n") for one in server.received] == [True] * 5
    assert status == 502 and not re.search("ses(a|@|%40)me", error.decode() + str(worker.err))


@pytest.mark.parametrize("option, content, error", [
    ("--server-key-file", "", "one key"),
    ("--server-key-file", "sesame\nsesame\n", "one key"),
    ("--server-key-file", "s\0e\0", "not UTF-8"),
    ("--server-key-file", "sesame" * 2000, "larger than 8 KiB"),
    ("--server-key-file", None, "No such file"),
    ("--server-header-file", "X-A: 1\nsesame\n", "line 2: expected a header"),
    ("--server-header-file", "Content-Length: 1\n", "line 1: the proxy sets this header"),
    ("--server-header-file", "# nothing\n", "no header"),
    ("--server-ca-file", "sesame", "no certificate"),
], ids=lambda value: str(value)[:20].replace("\0", ""))  # fmt: skip
def test_an_invalid_file_is_reported_without_quoting_it(tmp_path, option, content, error):
    path = tmp_path / "file"
    if content is not None:
        secret_file(path, content)
    printed = aurora("serve", "--http", "https://127.0.0.1:1", option, str(path), status=1)
    assert option in printed and error in printed and "sesame" not in printed
    assert "requires --http" in aurora("serve", option, str(path), "cat", status=1)


def test_a_url_may_end_in_v1(node):
    with model_server("llama") as server:
        with serving(node, "pc", server.url + "/v1/", "--archetype", "gpu"):
            assert "pc" in node.peers(archetype="llama")
            chat = {"model": "llama", "messages": [{"content": "Hi"}]}
            for base in ("/at/gpu/v1", "/at/gpu"):
                assert "choices" in node.post(f"{base}/chat/completions", chat).json()
                assert node.get(f"{base}/models").json()["data"][0]["id"] == "llama"


def test_the_examples_of_the_guide(node, tmp_path, monkeypatch):
    """Runs them as printed, except for the ports."""
    share, protect = manual.example("proxy-share"), manual.example("proxy-credentials")
    fetch, output = manual.example("proxy-fetch", "sh"), manual.example("proxy-fetch", "text")
    monkeypatch.chdir(tmp_path)
    pathlib.Path("hello.txt").write_text("Hello from the file server\n")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path)
    wiki = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
    words = shlex.split(share.replace("8080", str(wiki.server_port)))
    with running(wiki), Running([node], *words[1:]) as worker:
        worker.wait_line("files serves", of="err")
        assert run(*shlex.split(fetch.replace("127.0.0.1:4780", node.http)), "-s") == output

    authority = Authority(tmp_path / "authority")
    pathlib.Path("ca.pem").write_bytes(authority.file.read_bytes())
    secret_file(tmp_path / "key.txt", "sesame\n")
    with RawServer(authority.sign("vault")) as vault:
        words = shlex.split(protect.replace("127.0.0.1:8443", vault.host))
        with Running([node], *words[1:]) as one:
            one.wait_line("vault serves", of="err")
            assert node.get("/to/vault/case").text == "ok"
        assert b"Bearer sesame" in vault.received[0]
        with Running([node], "serve", "--id", "wary", "--http", vault.url) as wary:
            wary.wait_line("wary serves", of="err")
            assert node.get("/to/wary/case").status_code in (502, 503)
            wary.wait_line("--server-ca-file", of="err")
        assert len(vault.received) == 1
