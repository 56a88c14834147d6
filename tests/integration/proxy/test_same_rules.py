# SPDX-License-Identifier: Apache-2.0
"""A request reaches its server over a lent connection, through the worker, or as a WebSocket
handshake. Every path must treat it, and its response, in the same way.

AURORA_SEED repeats a run, and AURORA_ROUNDS makes the tests of bodies longer."""

import concurrent.futures
import contextlib
import gzip
import os
import pathlib
import random
import signal
import socket
import struct
import threading
import time

import pytest

from certificates import Authority
from harness import Cluster, secret_file, wait_until
from model_server import serving
from raw_server import OK, SWITCH, UPGRADE, RawServer, exchange, open_websocket, send
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

ROUNDS = 120
BODY_ROUNDS = int(os.environ.get("AURORA_ROUNDS", 60))
METHODS = ["GET"] * 6 + ["HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "QUERY", "COPY"]
SEGMENTS = [b"a", b"..", b"%2e%2e", b"%00", b"..;", b"", b"%FF", b"\xc3\xbc", b"\xff", b"a?b=\xfe"]
REQUEST_HEADERS = [
    b"Accept: */*", b"Accept-Encoding: gzip", b"X-A: 1", b"x-a: 2", b"X-Empty:", b"X.Dot: 1",
    b"X-Text: Gr\xc3\xbc\xc3\x9fe", b"X-Latin: Gr\xfc\xdfe", b"X-Tab: a,\tb", b"X-Fold: a\r\n b",
    b"Connection: X-Hop\r\nX-Hop: 1", b"TE: trailers", b"Keep-Alive: 5", b"Cookie: private",
    b"Authorization: Basic private", b"Proxy-Authorization: private", b"Via: 1.1 outer",
    b"Content-Type: text/plain; name=\xfc", b"Destination: http://localhost/to/PEER/b",
]  # fmt: skip
RESPONSE_HEADERS = [
    b"ETag: \"a\"", b"Link: </a>", b"link: </b>", b"X-Empty:", b"X.Dot: 1", b"X-Tab: a,\tb",
    b"X-Fold: a\r\n b", b"Content-Disposition: inline; filename=\"\xc3\xbc\"", b"X-Latin: \xfc",
    b"Content-Type: text/event-stream", b"Content-Type: text/plain; name=\xfc", b"X-Space : 1",
    b"Connection: X-Hop\r\nX-Hop: 1", b"Keep-Alive: timeout=5", b"Set-Cookie: private",
    b"Location: ORIGIN/next?a", b"Location: /\xc3\xbc", b"Content-Location: /here",
    b"Refresh: 1; url=ORIGIN/later", b"Upgrade: h2c",
]  # fmt: skip
BROKEN_HEADERS = [
    b"X-Long: " + b"a" * 20000, b"No colon", b"Content-Length: 1\r\nContent-Length: 2",
    b"Content-Length: 1\r\nTransfer-Encoding: chunked", b"Transfer-Encoding: gzip",
]  # fmt: skip
BODIES = [
    b"", b"text", b'{"a": 1.10}', b'{"loss": NaN}', b"[1,]", b'{"a":1}\n{"a":2}', b"{/* */}",
    b' {"a":1}\r\n', b'"a"', b' "\\u00fc"\n', b'"a', b"1e999", b'{"a":1,"a":2}', b'["\\ud800"]',
    b'{"\\u0000":"\x00"}', b'\xef\xbb\xbf{"a":1}', b'{"\xff":1}', b"[" * 3000 + b"]" * 3000,
    b"[" + b"NaN," * 9000 + b"]", b"[" + b"1," * 40000 + b"1]\n", gzip.compress(b"{}"), b"null",
]  # fmt: skip
TYPES = [
    None, b"application/json", b"application/json; charset=utf-16", b"application/ld+json",
    b"application/x-ndjson", b"application/x-www-form-urlencoded", b"application/octet-stream",
    b"text/plain", b"text/event-stream", b"multipart/form-data; boundary=a",
]  # fmt: skip


class Stage:
    """Two nodes, and a worker for each path. The workers' ids have the same length."""

    def __init__(self, stack, folder):
        self.near, self.far = stack.enter_context(contextlib.closing(Cluster(folder))).start(2)
        self.folder = folder
        authority = Authority(folder / "authority")
        self.plain = stack.enter_context(RawServer())
        self.secure = stack.enter_context(RawServer(authority.sign("server")))
        # An added header keeps a worker from lending its connections.
        marked = "--server-header-file", secret_file(folder / "headers", "X-Mark: 1\n")
        self.lender = stack.enter_context(serving(self.near, "lends", self.plain.url))
        stack.enter_context(serving(self.near, "keeps", self.plain.url, *marked))
        stack.enter_context(serving(self.near, "crypt", self.secure.url,
                                    "--server-ca-file", str(authority.file)))  # fmt: skip
        wait_until(lambda: len(self.far.peers()) == 3, 5, "the workers are known")

    @contextlib.contextmanager
    def lent_only(self):
        """Gives the node a connection, and stops the worker, so that it cannot take part."""
        for _ in range(2):
            assert exchange(self.near, "GET", b"/to/lends/")[0] == 200
        self.lender.process.send_signal(signal.SIGSTOP)
        try:
            state = pathlib.Path(f"/proc/{self.lender.process.pid}/status")
            wait_until(lambda: "State:\tT" in state.read_text(), 5, "the worker has stopped")
            yield
        finally:
            self.lender.process.send_signal(signal.SIGCONT)

    def ask(self, node, peer, request, respond, upgrade=b""):
        """Returns what the server and the client have received, without what names the path."""
        server = self.secure if peer == "crypt" else self.plain
        server.received, server.respond = [], respond
        method, path, headers, body = request
        status, fields, content = exchange(
            node, method, b"/to/%b/case%b" % (peer.encode(), path),
            headers.replace(b"PEER", peer.encode()) + upgrade, body)  # fmt: skip

        def neutral(text):
            for own in (server.url, server.host, peer):
                text = text.replace(own.encode(), b"*")
            return text

        own = [b"x-mark: 1", *UPGRADE.lower().split(b"\r\n")[:-1]]
        received = [[line for line in neutral(one).split(b"\r\n") if line.lower() not in own]
                    for one in server.received]  # fmt: skip
        # Whether a body has a length depends on whether it has arrived in one piece.
        # The length of an error depends on the server's URL.
        has_length = method == "HEAD" and status != 502
        framing = ["date", "transfer-encoding"] + ["content-length"] * (not has_length)
        fields = [(n, neutral(v.encode("latin-1"))) for n, v in fields if n not in framing]
        return received, status, fields, content and neutral(content)

    def ask_everywhere(self, dice, request, respond):
        def node():
            return dice.choice([self.near, self.far])

        with self.lent_only():
            results = {"lent": self.ask(node(), "lends", request, respond)}
        for peer in ("keeps", "crypt"):
            exchange(self.near, "GET", b"/to/%b/" % peer.encode())  # leaves an idle connection
            results[peer] = self.ask(node(), peer, request, respond)
        if request[0] == "GET" and not request[3]:
            results["handshake"] = self.ask(node(), "lends", request, respond, UPGRADE)
        return results


@pytest.fixture(scope="module")
def stage(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Stage(stack, tmp_path_factory.mktemp("rules"))


def some_lines(dice, lines):
    return b"".join(line + b"\r\n" for line in dice.sample(lines, dice.randrange(7)))


def some_request(dice):
    method = dice.choice(METHODS)
    path = b"".join(b"/" + dice.choice(SEGMENTS) for _ in range(dice.randrange(4)))
    bodies = [b"", b'{"a": 1.10}', b' "a"\n', dice.randbytes(99), dice.randbytes(70000)]
    body = dice.choice(bodies) if method != "GET" or dice.random() < 0.2 else b""
    return method, path, some_lines(dice, REQUEST_HEADERS), body


def some_response(dice, method):
    """Returns the bytes, whether the connection stays open, and the expected status and body."""
    status = dice.choice([200, 200, 200, 201, 204, 302, 304, 404, 429])
    body = dice.randbytes(dice.choice([0, 1, 500, 300000]))
    interim = dice.choice([b"", b"", b"HTTP/1.1 103 Early Hints\r\nLink: </early>\r\n\r\n"])
    head = interim + b"HTTP/1.1 %d X\r\n%b" % (status, some_lines(dice, RESPONSE_HEADERS))
    if dice.random() < 0.1:
        return head + dice.choice(BROKEN_HEADERS) + b"\r\n\r\n", True, 502, None
    chunk = b"%x;a=b\r\n%b\r\n" % (len(body), body) if body else b""
    framing, sent = dice.choice([
        (b"Content-Length: %d\r\n" % len(body), body),
        (b"Transfer-Encoding: chunked\r\n", chunk + b"0\r\nX-Trailer: private\r\n\r\n"),
        (b"Connection: close\r\n", body),
    ])  # fmt: skip
    if method == "HEAD" or status in (204, 304):
        sent = body = b""
    return head + framing + b"\r\n" + sent, b"close" not in framing, status, body


def replay(response, keeps):
    def respond(connection):
        connection.wfile.write(response.replace(b"ORIGIN", connection.server.url.encode()))
        return keeps and b"Connection: close" not in connection.head

    return respond


def test_every_path_gives_the_same_result(stage):
    seed = int(os.environ.get("AURORA_SEED", random.randrange(1 << 32)))
    print(f"seed {seed}")
    dice = random.Random(seed)
    for number in range(ROUNDS):
        request = some_request(dice)
        response, keeps, status, body = some_response(dice, request[0])
        results = stage.ask_everywhere(dice, request, replay(response, keeps))
        where = f"seed {seed}, round {number}"
        for path, result in results.items():
            assert result == results["lent"], f"{where}: {path}"
        (received,), got_status, fields, got_body = results["lent"]
        assert got_status == status and body in (None, got_body), where
        assert received[0] == b"%b /case%b HTTP/1.1" % (request[0].encode(), request[1]), where
        assert b"\r\n".join(received).endswith(b"\r\n\r\n" + request[3]), where
        for text in (repr(received[: received.index(b"")]).lower(), repr(fields)):
            assert "private" not in text and "x-hop" not in text, where
        for value in (b"Gr\xc3\xbc\xc3\x9fe", b"Gr\xfc\xdfe", b"a,\tb"):
            assert (value in request[2]) == (value in b"".join(received)), where
        if status != 502 and b"\r\nX-Latin: \xfc\r\n" in response:
            assert ("x-latin", b"\xfc") in fields, where


def reset(connection):
    connection.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    os.close(connection.request.detach())


def seeded_dice():
    seed = int(os.environ.get("AURORA_SEED", random.randrange(1 << 32)))
    print(f"seed {seed}")
    return random.Random(seed)


def some_content(dice, encodings=(None, None, b"identity", b"gzip", b"zstd", b"br")):
    """Returns header lines and a body, which need not fit them."""
    labels = {b"Content-Type": dice.choice(TYPES), b"Content-Encoding": dice.choice(encodings)}
    size = dice.choice([99] * 9 + [70000] * 3 + [1200000])
    body = dice.choice(BODIES) if dice.random() < 0.8 else dice.randbytes(size)
    return b"".join(b"%b: %b\r\n" % label for label in labels.items() if label[1]), body


def some_ending(dice):
    """Returns a function that responds, and ends the response well or badly."""
    labels, body = some_content(dice)
    framing, sent = dice.choice([
        (b"Content-Length: %d\r\n" % len(body), body),
        (b"Transfer-Encoding: chunked\r\n",
         b"%x\r\n%b\r\n" % (len(body), body) * bool(body) + b"0\r\n\r\n"),
        (b"Connection: close\r\n", body),
    ])  # fmt: skip
    ending = dice.choice(["whole", "whole", "closed", "reset"]) if sent else "whole"
    if ending != "whole":
        sent = sent[: dice.randrange(min(len(sent), len(body) + 1, 20000))]

    def respond(connection):
        connection.wfile.write(b"HTTP/1.1 200 OK\r\n%b%b\r\n%b" % (labels, framing, sent))
        if ending == "reset":
            reset(connection)
        return ending == "whole" and b"close" not in framing + connection.head

    return respond


def outcome(server, node, prefix, request, respond):
    """Returns the content that the server and the client have received."""
    server.received, server.respond = [], respond
    method, labels, body = request
    status, fields, content = exchange(node, method, prefix + b"/case", labels, body)
    names = ("content-type", "content-encoding")
    ((head, _, received),) = [one.partition(b"\r\n\r\n") for one in server.received]
    lines = head.lower().decode().split("\r\n")
    sent = lines[0], sorted(line for line in lines if line.startswith(names)), received
    if status == 502 or content is None:
        return sent, "incomplete"
    return sent, status, sorted(field for field in fields if field[0] in names), content


def test_bodies_are_the_same_as_without_the_proxy(stage):
    dice = seeded_dice()
    for number in range(BODY_ROUNDS):
        labels, body = some_content(dice)
        cut = dice.randrange(len(body) + 1)
        method = dice.choice(["POST", "POST", "PUT", "PATCH", "DELETE", "GET", "LIST", "BAN"])
        request = method, labels, dice.choice([body, [body[:cut], body[cut:]]])
        respond, node = some_ending(dice), dice.choice([stage.near, stage.far])
        direct = outcome(stage.plain, stage.plain, b"", request, respond)
        with stage.lent_only() if len(body) < 1 << 20 else contextlib.nullcontext():
            assert outcome(stage.plain, node, b"/to/lends", request, respond) == direct, number
        assert outcome(stage.plain, node, b"/to/keeps", request, respond) == direct, number
        assert outcome(stage.secure, node, b"/to/crypt", request, respond) == direct, number


def test_a_command_gets_and_returns_the_exact_body(stage):
    dice = seeded_dice()
    with Running([stage.near], "serve", "--id", "cat", "--", "cat"):
        wait_until(lambda: stage.far.post("/to/cat/", {}).ok, 5, "it works")
        cases = [(b"Content-Type: application/json\r\n", body) for body in BODIES]
        cases += [(b"", body) for body in BODIES]
        for labels, body in cases + [some_content(dice, [None]) for _ in range(BODY_ROUNDS // 4)]:
            for target in (b"/to/cat/", b"/v1/peers/cat/ask"):
                status, _, content = exchange(stage.far, "POST", target, labels, body[:900000])
                assert (status, content) == (200, body[:900000]), (target, labels, body[:40])


def test_an_absolute_url_keeps_its_headers(stage):
    stage.plain.received, stage.plain.respond = [], replay(OK, True)
    url = b"http://localhost/to/keeps/case"
    assert exchange(stage.far, "PUT", url, b"If-Match: a\r\n")[0] == 200
    assert b"\r\nif-match: a\r\n" in stage.plain.received[0]


def test_only_the_proxy_accepts_unknown_methods(stage):
    assert exchange(stage.far, "VERSION-CONTROL", b"/to/keeps/")[0] == 200
    assert exchange(stage.far, "VERSION-CONTROL", b"/health")[0] == 501
    headers = {"Origin": "http://localhost:3000", "Access-Control-Request-Method": "PUT"}
    for path, is_allowed in (("/to/keeps/", True), ("/v1/peers", False)):
        response = stage.far.session.options(stage.far.url(path), headers=headers, timeout=5)
        methods = response.headers["Access-Control-Allow-Methods"].split(",")
        assert ({"PUT", "PATCH"} <= set(methods)) == is_allowed


def test_urls_built_from_the_forwarded_host_lead_to_the_server(stage):
    for status, origin in ((302, b"http://localhost"), (201, b"https://localhost:443")):
        moved = b"HTTP/1.1 %d X\r\nLocation: %b/a?b\r\nContent-Length: 0\r\n\r\n" % (status, origin)
        request = "POST", b"", b"", b""
        results = stage.ask_everywhere(random.Random(0), request, replay(moved, True))
        for path, (_, got, fields, _) in results.items():
            assert (got, dict(fields)["location"]) == (status, b"/to/*/a?b"), path


def test_many_small_uploads_can_arrive_together(stage):
    stage.plain.respond = replay(OK, True)
    for framing, rest in ((b"Transfer-Encoding: chunked", b"1\r\na\r\n0\r\n\r\n"),
                          (b"Content-Length: 70000", b"a" * 70000)):  # fmt: skip
        with contextlib.ExitStack() as stack:
            headers = framing + b"\r\nExpect: 100-continue\r\n"
            clients = [stack.enter_context(send(stage.far, "POST", b"/to/keeps/case", headers))
                       for _ in range(40)]  # fmt: skip
            assert {client.recv(99)[:12] for client in clients} == {b"HTTP/1.1 100"}
            for client in clients:
                client.sendall(rest)
            assert {client.recv(12) for client in clients} == {b"HTTP/1.1 200"}


def test_a_connection_is_not_reused_after_the_announced_timeout(stage):
    """Node.js closes such a connection unread, if it was busy when the timer expired."""

    def respond(connection):
        if time.monotonic() - getattr(connection, "idle_since", time.monotonic()) > 1:
            return reset(connection)
        connection.idle_since = time.monotonic()
        return connection.wfile.write(OK.replace(b"\r\n", b"\r\nKeep-Alive: timeout=1\r\n", 1))

    def statuses(peer, words, count):
        with RawServer() as server, serving(stage.near, peer, server.url, *words):
            server.respond = respond
            got = [exchange(stage.near, "POST", b"/to/%b/case" % peer.encode())[0]
                   for _ in range(count)]  # fmt: skip
            expires = time.monotonic() + 1.1
            wait_until(lambda: time.monotonic() > expires, 5, "the timeout has passed")
            return got + [exchange(stage.near, "POST", b"/to/%b/case" % peer.encode())[0]]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        key = "--server-key-file", secret_file(stage.folder / "key", "a")  # prevents lending
        runs = [pool.submit(statuses, "idle1", (), 3), pool.submit(statuses, "idle2", key, 1)]
        assert [set(run.result()) for run in runs] == [{200}, {200}]


@pytest.mark.parametrize("respond", [lambda _: False, reset], ids=["closes", "resets"])
@pytest.mark.parametrize("method", ["POST", "PATCH"])
def test_a_request_with_side_effects_is_never_sent_twice(stage, method, respond):
    results = stage.ask_everywhere(random.Random(0), (method, b"", b"", b"order"), respond)
    for path, (received, status, _, _) in results.items():
        assert (len(received), status) == (1, 502), path


def test_a_get_is_repeated_if_an_idle_connection_fails(stage):
    def respond(connection):
        return len(connection.server.received) > 1 and connection.wfile.write(OK)

    for peer in ("lends", "keeps", "crypt"):
        assert stage.far.get(f"/to/{peer}/").status_code == 200
        received, status, _, _ = stage.ask(stage.far, peer, ("GET", b"", b"", b""), respond)
        assert (len(received), status) == (2, 200), peer


def test_a_connection_is_ready_for_the_request_after_an_event_stream(stage):
    """llama.cpp closes the connection after a stream. Opening the next one must not delay the next
    request's first token."""
    events = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nContent-Length: 1\r\n\r\na"
    with RawServer() as server, serving(stage.near, "model", server.url):
        server.respond = replay(events, False)
        for _ in range(3):
            before = server.accepted
            assert exchange(stage.near, "POST", b"/to/model/case", body=b"{}")[2] == b"a"
            wait_until(lambda n=before: server.accepted > n, 5, "a new connection is open")


@pytest.mark.parametrize("peer", ["keeps", "crypt"])
def test_a_websocket_delivers_the_last_bytes_of_a_client_that_leaves(stage, peer):
    server = stage.secure if peer == "crypt" else stage.plain
    arrived = []

    def respond(connection):
        assert peer != "crypt" or connection.request.selected_alpn_protocol() == "http/1.1"
        connection.wfile.write(SWITCH)
        arrived.append(len(connection.rfile.read(size + 5)))

    server.respond = respond
    for size in (10, 10, 10, 1000000, 1000000):
        arrived.clear()
        with open_websocket(stage.far, b"/to/%b/case" % peer.encode()) as client:
            for piece in (b"x" * size, b"ab", b"cde"):
                client.sendall(piece)
        assert wait_until(lambda: arrived, 5, "the server has read all")[0] == [size + 5]


def test_open_websockets_leave_room_for_requests_and_delay_only_the_exit(stage):
    may_close = threading.Event()
    with RawServer() as server, serving(stage.near, "live", server.url) as worker:
        server.respond = lambda one: one.wfile.write(SWITCH) and not may_close.wait(30)
        with contextlib.ExitStack() as stack:
            for _ in range(20):
                stack.enter_context(open_websocket(stage.near, b"/to/live/case"))
            assert stage.near.get("/to/live/").text == "ok"
            worker.process.terminate()
            wait_until(lambda: stage.near.get("/to/live/").status_code != 200, 5, "it is leaving")
            assert worker.process.poll() is None
            may_close.set()
            assert worker.process.wait(5) == 0


def test_the_server_learns_who_the_client_is_and_where_it_is_mounted(stage):
    def sent(headers):
        request = "GET", b"?access_token=for-the-app", headers, b""
        return stage.ask(stage.far, "keeps", request, replay(moved, True))

    moved = b"HTTP/1.1 301 X\r\nLocation: /dir/\r\nContent-Length: 0\r\n\r\n"
    (lines,), _, _, _ = sent(b"")
    assert lines[0] == b"GET /case?access_token=for-the-app HTTP/1.1"
    assert {b"via: 1.1 aurora", b"x-forwarded-for: 127.0.0.1"} <= set(lines)
    for outer in (b"/outer", b"/outer/", b"/outer/to/PEER"):
        (lines,), _, fields, _ = sent(b"Via: 1.1 a\r\nX-Forwarded-Prefix: %b\r\n" % outer)
        assert {b"via: 1.1 a, 1.1 aurora", b"x-forwarded-prefix: /outer/to/*"} <= set(lines)
        assert ("location", b"/outer/to/*/dir/") in fields
