# SPDX-License-Identifier: Apache-2.0
"""A small HTTP server that imitates some paths of a model server, and has one that echoes each
request."""

from __future__ import annotations

import contextlib
import hashlib
import http.server
import json
import sys
import threading
from typing import Any, Dict, Iterator, List, Union

from harness import Node, wait_until
from running import Running

WORDS = ["The", "quick", "brown", "fox"]


class Models(http.server.ThreadingHTTPServer):
    """A fake model server. Its streamed answers send one word each time the test sets `go_on`."""

    daemon_threads = True

    def __init__(self, *models: str, port: int = 0) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.models = models
        self.go_on = threading.Semaphore(0)
        self.card = b""
        self.is_loading = False  # if true, answers like llama.cpp while it loads its model
        self.refused = 0  # number of requests refused while is_loading was true
        self.waiting = 0  # number of requests for /slow that are waiting
        self.left: List[str] = []  # paths of requests whose clients have disconnected

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignores errors of clients that disconnect, which tests do on purpose."""
        if not isinstance(sys.exc_info()[1], OSError):
            super().handle_error(request, client_address)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_port}"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1  # send headers and body in one packet, or TCP delays the body by 40 ms
    server: Models

    def log_message(self, format: str, *args: Any) -> None:
        pass

    def body(self) -> bytes:
        return self.rfile.read(int(self.headers.get("Content-Length", 0)))

    def say(self, status: int, body: bytes, *headers: str) -> None:
        self.send_response(status)
        for line in (f"Content-Length: {len(body)}", *headers):
            self.send_header(*line.split(": ", 1))
        self.end_headers()
        if self.command != "HEAD" and status not in (204, 304):
            self.wfile.write(body)

    def say_json(self, said: Dict[str, Any]) -> None:
        self.say(200, json.dumps(said).encode(), "Content-Type: application/json")

    def show(self) -> None:
        """Answers with the request itself."""
        headers = [[name.lower(), value] for name, value in self.headers.items()]
        said = {"method": self.command, "path": self.path, "headers": headers}
        self.say_json({**said, "body": self.body().hex()})

    def stream(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        try:
            for word in WORDS:
                self.wfile.flush()
                while not self.server.go_on.acquire(timeout=0.05):
                    self.wfile.write(b"2\r\n:\n\r\n")
                    self.wfile.flush()  # fails once the client has disconnected
                part = f"data: {word}\n\n".encode()
                self.wfile.write(b"%x\r\n%b\r\n" % (len(part), part))
            self.wfile.write(b"0\r\n\r\n")
        except OSError:
            self.server.left.append(self.path)
            self.close_connection = True

    def chat(self) -> None:
        """Answers as a model, in the way of OpenAI or Ollama."""
        length = int(self.headers["Content-Length"])
        asked = json.loads(self.body())
        if asked["model"] == "busy":
            self.say(429, b"{}", "Content-Type: application/json", "Retry-After: 7")
        elif asked["model"] == "slow":
            assert self.rfile.read(1) == b""  # blocks until the client disconnects
            self.server.left.append(self.path)
            self.close_connection = True
        elif asked.get("stream"):
            self.chat_in_parts(self.path == "/api/chat")
        else:
            is_text = isinstance(asked["messages"][0]["content"], str)
            message = {"role": "assistant", "content": " ".join(WORDS) if is_text else str(length)}
            self.say_json({"choices": [{"index": 0, "message": message}]})

    def chat_in_parts(self, is_ollama: bool) -> None:
        parts: List[str] = []
        for word in WORDS:
            message = {"role": "assistant", "content": word}
            if is_ollama:
                parts.append(json.dumps({"message": message, "done": word == WORDS[-1]}) + "\n")
            else:
                said = {"choices": [{"index": 0, "delta": message}]}
                parts.append(f"data: {json.dumps(said)}\n\n")
        end = "" if is_ollama else "data: [DONE]\n\n"
        kind = "application/x-ndjson" if is_ollama else "text/event-stream"
        self.say(200, "".join([*parts, end]).encode(), f"Content-Type: {kind}")

    def answer(self) -> None:
        if self.server.is_loading:
            self.server.refused += 1
            self.body()
            self.say(503, b'{"error":{"code":503}}', "Content-Type: application/json")
        elif self.path == "/v1/models":
            self.say_json({"object": "list", "data": [{"id": one} for one in self.server.models]})
        elif self.path == "/api/tags":
            self.say_json({"models": [{"name": one} for one in self.server.models]})
        elif self.path == "/stream":
            self.body()
            self.stream()
        elif self.path in ("/v1/chat/completions", "/api/chat"):
            self.chat()
        elif self.path.startswith("/.well-known/agent"):
            self.say(200, self.server.card, "Content-Type: application/json")
        elif self.path == "/slow":
            self.server.waiting += 1
            self.server.go_on.acquire()
            self.show()
        elif self.path == "/digest":
            self.say(200, hashlib.sha256(self.body()).hexdigest().encode())
        elif self.path.startswith("/size/"):
            self.say(200, b"x" * int(self.path[6:]), "Content-Type: text/plain")
        elif self.path == "/headers":
            self.say(int(self.headers["X-Status"]), self.body(), *self.headers["X-Say"].split("|"))
        else:
            self.show()

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = answer  # noqa: N815


@contextlib.contextmanager
def running(server: http.server.HTTPServer) -> Iterator[None]:
    with server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield
        finally:
            server.shutdown()
            thread.join()


@contextlib.contextmanager
def model_server(*models: str, port: int = 0) -> Iterator[Models]:
    server = Models(*models, port=port)
    with running(server):
        yield server


@contextlib.contextmanager
def page_server(page: str) -> Iterator[str]:
    """Serves one page at every path. Yields the server's URL."""

    class Page(Handler):
        def do_GET(self) -> None:
            self.say(200, page.encode(), "Content-Type: text/html")

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page)
    with running(server):
        yield f"http://127.0.0.1:{server.server_port}"


@contextlib.contextmanager
def serving(node: Node, peer_id: str, url: str, *words: str) -> Iterator[Running]:
    """Runs `aurora serve --http` until it takes requests."""
    with Running([node], "serve", "--id", peer_id, "--http", url, *words) as worker:
        worker.wait_line(f"{peer_id} serves", of="err")
        wait_until(lambda: "Aurora-Peer" in node.get(f"/to/{peer_id}/").headers, 5, "it works")
        yield worker


def shown(answer: Any) -> Dict[str, Union[str, bytes, Dict[str, str]]]:
    """Decodes an answer in which the server has echoed the request (see Handler.show)."""
    said = answer.json()
    return {**said, "headers": dict(said["headers"]), "body": bytes.fromhex(said["body"])}
