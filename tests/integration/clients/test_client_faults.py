# SPDX-License-Identifier: Apache-2.0
"""How the Python client and the web client cope with nodes that fail, and with servers that are no
nodes. Each test runs with both."""

from __future__ import annotations

import time
from socket import MSG_PEEK, socket
from typing import Callable

import pytest

from drivers import SOON_S, Make, Refusal
from harness import Node, wait_until
from python_stage import (
    Server,
    answers,
    event,
    floods,
    read_request,
    record,
    relay_to,
    says,
    scripted_stream,
    silent,
    snapshot,
    trickles,
)

pytestmark = pytest.mark.extended("needs Node.js")

Behaviour = Callable[[socket, Server], None]
Serve = Callable[[Behaviour], Server]

BUSY = answers('{"error":"not synced yet"}', "503 Service Unavailable")


def test_a_silent_node_costs_one_timeout(node: Node, server: Serve, make: Make) -> None:
    """A node that does not answer costs one timeout, and is then tried last. If a node is not
    ready, the client tries the next one."""
    asked = []

    def hears(sock: socket, server: Server) -> None:
        asked.append(read_request(sock))
        silent(sock, server)

    client = make([server(hears).url, server(BUSY).url, node], timeout=3)
    for _ in range(5):
        client.discover()
    wait_until(lambda: asked, SOON_S, "it is asked")
    assert len(asked) == 1


OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"
# Clients report invalid HTTP with either of these two error codes.
NO_HTTP = "nonsense or unreachable"

MISBEHAVIOUR = {
    "silent": (silent, "timeout"),
    "trickling head": (trickles(OK + b"X-A: "), "timeout"),
    "trickling body": (trickles(OK + b"Content-Length: 9999\r\n\r\n"), "timeout"),
    "trickling chunks": (trickles(CHUNKED + b"ffff\r\n"), "timeout"),
    "endless body": (floods(OK + b"Content-Length: 99999999999\r\n\r\n"), "nonsense"),
    "endless head line": (floods(OK + b"X: "), NO_HTTP),
    "short body": (says(OK + b'Content-Length: 99\r\n\r\n{"peers":[]}'), NO_HTTP),
    "short chunk": (says(CHUNKED + b'63\r\n{"peers":[]}'), NO_HTTP),
    "no HTTP": (says(b"220 mail.example.org ESMTP\r\n"), NO_HTTP),
    "binary": (says(bytes(range(256)) * 9), NO_HTTP),
    "compressed": (answers("{}", head="Content-Encoding: gzip\r\n"), NO_HTTP),
    "redirect": (answers("", "302 Found", "Location: http://127.0.0.1:1/\r\n"), NO_HTTP),
    "hangs up": (lambda sock, _: None, "unreachable"),
    "empty": (answers(""), "nonsense"),
    "no JSON": (answers("<html>hello</html>"), "nonsense"),
    "no UTF-8": (answers(b'{"a":"\xff"}'), "nonsense"),
    "half a character": (answers(b'{"peers":[]}\xe2\x82'), "nonsense"),
    "no object": (answers("[1]"), "nonsense"),
    "no peers": (answers("{}"), "nonsense"),
    "deep": (answers("[" * 100_000), "nonsense"),
    "long number": (answers('{"a":' + "9" * 100_000 + "}"), "nonsense"),
    "busy": (BUSY, "refused"),
}


@pytest.mark.parametrize("name", MISBEHAVIOUR)
def test_each_call_has_a_deadline(server: Serve, make: Make, name: str) -> None:
    """Whatever a server does, a call ends in time, with an error that says what was wrong."""
    behave, codes = MISBEHAVIOUR[name]
    timeout = 1 if codes == "timeout" else SOON_S
    client, began = make([server(behave).url], timeout=timeout), time.monotonic()
    with pytest.raises(Refusal) as failed:
        client.discover()
    assert failed.value.code in codes and time.monotonic() - began < 2 * SOON_S


def test_what_one_node_refuses_no_other_is_asked(node: Node, server: Serve, make: Make) -> None:
    """If a node refuses a request as invalid, the client does not try other nodes."""
    refuses = server(answers('{"error":"port: too small"}', "400 Bad Request"))
    spare = server(answers("{}"))
    with pytest.raises(Refusal, match="port: too small") as refused:
        make([refuses.url, spare.url]).register()
    assert refused.value.status == 400 and spare.connections == 0


def test_one_refused_websocket_is_no_block(node: Node, server: Serve, make: Make) -> None:
    """A proxy responds for a node that is restarting, and the node is back for the next request."""
    relay, refused = relay_to(node.http), []

    def proxy(sock: socket, server: Server) -> None:
        if refused or b"/v1/connect" not in sock.recv(4096, MSG_PEEK):
            relay(sock, server)
            return
        refused.append(sock.recv(4096))
        sock.sendall(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n")

    client = make([server(proxy).url], peer_id="p1")
    client.start_heartbeat()
    client.wait_registered()
    client.send("p1", 1)
    assert refused


@pytest.mark.parametrize("answer", ["404 Not Found", "502 Bad Gateway", "200 OK",
                                    "101 Switching Protocols"])  # fmt: skip
def test_where_websockets_are_blocked(node: Node, server: Serve, make: Make, answer: str) -> None:
    """If a proxy or the server offers no WebSocket, heartbeats are plain requests, and
    anything that needs a WebSocket raises an error."""
    relay, asked = relay_to(node.http), []

    def proxy(sock: socket, server: Server) -> None:
        head = sock.recv(4096, MSG_PEEK)  # only peek, because relay() must read it, too
        if b"/v1/connect" not in head:
            relay(sock, server)
            return
        asked.append(head)
        sock.sendall(f"HTTP/1.1 {answer}\r\nContent-Length: 2\r\n\r\n{{}}".encode())

    client = make([server(proxy).url], peer_id="p1", heartbeat_interval=0.5)
    client.start_heartbeat()
    client.wait_registered()
    before = node.peers()["p1"]["last_seen"]
    wait_until(lambda: node.peers()["p1"]["last_seen"] > before, SOON_S, "renewed")
    assert len(asked) == 1 and node.metric("aurora_http_connects") == 0
    for call in (lambda: client.send("p2", 1), lambda: client.join("room"),
                 lambda: client.publish("room", 1)):  # fmt: skip
        with pytest.raises(Refusal, match="WebSocket") as failed:
            call()
        assert failed.value.code == "unreachable"


# --- Watching peers over event streams ---

SYNCED = ("synced", "")


def test_a_broken_stream_goes_on_after_its_last_event(server: Serve, make: Make) -> None:
    """After a lost connection, a watch resumes from the last event id, even one that came with a
    keep-alive comment. An incomplete snapshot is ignored. If a second snapshot arrives, the watch
    reports only how it differs from the peers already known."""
    stream = scripted_stream(
        ("retry: 10\n\n" + snapshot([record("lost")], more=True), True),
        (snapshot([record("a")], more=True) + snapshot([record("b"), record("c")], False, "s-1")
         + ": keep-alive\nid: s-2\n\n", True),
        (event("resumed", {"node": "n", "missed": 1}) + event("up", {"peer": record("d")}, "s-3")
         + event("of a later version", {"x": 1}) + "unknown: field\n\n"
         + event("down", {"peer_id": "nobody", "reason": "left"})
         + event("dropped", {"reason": "too-slow"}), True),
        snapshot([record("b", port=2, version=2), record("c", last_seen="now", expires_in=9),
                  record("e")], False, "t-1"),
    )  # fmt: skip
    client = make([server(stream).url], timeout=1)
    client.watch()
    wait_until(lambda: client.heard.count(SYNCED) == 2, SOON_S, "the second snapshot")
    assert client.heard[:5] == [("up", "a"), ("up", "b"), ("up", "c"), SYNCED, ("up", "d")]
    assert sorted(client.heard[5:-1]) == [
        ("down", "a", "gone-meanwhile"), ("down", "d", "gone-meanwhile"), ("up", "e"),
        ("update", "b")]  # fmt: skip
    assert stream.last_ids == [None, None, "s-2", "s-3"]


def test_a_homes_status_is_that_of_its_records(server: Serve, make: Make) -> None:
    """When the status of a home node changes, the watch reports each peer that was registered there
    in that epoch as updated, once."""
    peers = [record("a"), record("b", epoch=2), record("c", home="i")]
    orphaned = event("home", {"home": "h", "epoch": 1, "status": "orphaned"})
    stream = scripted_stream(snapshot(peers) + 2 * orphaned + event("up", {"peer": record("d")}))
    client = make([server(stream).url])
    client.watch()
    client.hears(("up", "a"), ("up", "b"), ("up", "c"), SYNCED, ("update", "a"), ("up", "d"))


@pytest.mark.parametrize("text", [
    "data: x\n\n", "data: [1]\n\n", 'event: up\ndata: {"peer":\n\n', b"data: \xff\n\n",
    event("snapshot", {}), event("snapshot", {"peers": 1}), event("up", {}),
    snapshot([{}]), snapshot([{"peer_id": 1}]), event("down", {"peer_id": None}), ("", True),
])  # fmt: skip
def test_a_stream_of_nonsense_is_left(server: Serve, make: Make, text: str) -> None:
    """A watch leaves a stream that breaks the rules, reports nothing of it, and tries again."""
    client = make([server(scripted_stream(text, snapshot([record("a")]))).url])
    client.watch()
    client.hears(("up", "a"), SYNCED)


@pytest.mark.parametrize("behave", [silent, answers('{"peers":[]}'), BUSY],
                         ids=["silent", "no stream", "busy"])  # fmt: skip
def test_a_node_without_a_stream_is_left(server: Serve, make: Make, behave: Behaviour) -> None:
    """If a node offers no event stream, the watch moves on to the next node."""
    good = server(scripted_stream(snapshot([record("a")])))
    client = make([server(behave).url, good.url], timeout=1)
    client.watch()
    client.hears(("up", "a"), SYNCED)
