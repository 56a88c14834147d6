# SPDX-License-Identifier: Apache-2.0
"""Follows the guide "Serving a language model from home" on a site of `aurora public`, with a mock
of the model's server. The streams imitate Ollama's middleware/openai.go and llama.cpp's
tools/server/."""

from __future__ import annotations

import contextlib
import http.server
import json
import queue
import signal
import socket
from pathlib import Path
from typing import Any, Iterator

import pytest

import model_server
from cpu_share import ONE_AT_A_TIME, larger_cpu_share
from dialogue import Program
from home_workers import Frame, Home, example, wait_listed
from public_lab import REQUIREMENTS, UP, public_lab
from rtc_peers import TIMEOUT_S, Runtime

pytestmark = [pytest.mark.extended("needs root, a browser and npm"), ONE_AT_A_TIME, *REQUIREMENTS]

MODEL, PORT = "llama3.2:3b", 11434  # the guide's; the port is in the home's own namespace
CLOSE_TIMEOUT_S = 45  # below the guide's REPLY_MS, which would close any connection
DONE = b"data: [DONE]\n\n"
SECRET = "/srv/private-models"  # stands for what a server's error may reveal


def event(**fields: Any) -> bytes:
    return f"data: {json.dumps(fields, ensure_ascii=False)}\n\n".encode()


def delta(**fields: Any) -> bytes:
    return event(choices=[{"index": 0, "delta": fields}])


class Reply:
    """The response to a chat request, which the test writes. `asked` is the request's body."""

    def __init__(self, connection: socket.socket, asked: Any) -> None:
        self.connection, self.asked = connection, asked
        connection.settimeout(CLOSE_TIMEOUT_S)

    def start(self, status: int = 200) -> Reply:
        self.connection.sendall(b"HTTP/1.1 %d X\r\nContent-Type: text/event-stream\r\n"
                                b"Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n" % status)
        return self

    def write(self, *chunks: bytes) -> None:
        self.connection.sendall(b"".join(b"%x\r\n%b\r\n" % (len(one), one) for one in chunks))

    def end(self, *chunks: bytes) -> None:
        self.write(*chunks, b"")

    def wait_closed(self) -> None:
        with contextlib.suppress(ConnectionResetError):
            assert self.connection.recv(1) == b""


class Handler(model_server.Handler):
    server: Server  # type: ignore[assignment]

    def do_GET(self) -> None:  # type: ignore[override]
        self.close_connection = True  # so that no connection outlives the server
        assert self.path == "/v1/models"
        self.say_json({"object": "list", "data": [{"id": one} for one in self.server.models]})

    def do_POST(self) -> None:  # type: ignore[override]
        assert self.path == "/v1/chat/completions"
        self.close_connection = True
        copy = self.server.cleanup.enter_context(self.connection.dup())
        self.server.replies.put(Reply(copy, json.loads(self.body())))


class Server(http.server.ThreadingHTTPServer):
    def __init__(self, cleanup: contextlib.ExitStack) -> None:
        super().__init__(("127.0.0.1", PORT), Handler)
        self.cleanup, self.models = cleanup, ["other:latest", MODEL]
        self.replies: queue.Queue[Reply] = queue.Queue()

    def shutdown_request(self, request: Any) -> None:
        request.close()  # a shutdown would also end the Reply's copy of the socket

    def next_reply(self) -> Reply:
        return self.replies.get(timeout=TIMEOUT_S)


@contextlib.contextmanager
def running_server(home: Home) -> Iterator[Server]:
    with contextlib.ExitStack() as cleanup:
        with home.device.entered():
            server = Server(cleanup)
        with model_server.running(server):
            yield server


class Chat(Frame):
    def __init__(self, browser: Runtime, name: str, text: str = "") -> None:
        super().__init__(browser, name, text or example("chat-page", "html"))

    def ask(self, question: str = "Hi") -> None:
        self.evaluate(f"""page.log.textContent = ''; page.question.value = {json.dumps(question)};
            page.send.click();""")

    def wait_shown(self, text: str) -> None:
        self.wait_for(f"page.log.textContent.endsWith({json.dumps(text)})")

    def reply(self) -> str:
        """Waits for the reply's end, and returns what the page shows below the question."""
        shown = str(self.wait_for("!page.send.disabled && page.log.textContent"))
        return shown.partition("\n")[2].strip()


def check_streams(chat: Chat, server: Server) -> None:
    chat.ask("Why?")  # as llama.cpp responds, with a character that is split between two packets
    reply = server.next_reply().start()
    first = {"role": "user", "content": "Why?"}
    assert reply.asked == {"model": MODEL, "messages": [first], "stream": True}
    assert not chat.evaluate("return page.waiting.hidden")
    head, tail = delta(content=" blü").split(b"\xbc")
    reply.write(delta(role="assistant", content=None), b":\n\n", delta(reasoning_content="Hm"),
                delta(content="<b>It's"), head)  # fmt: skip
    chat.wait_shown("\n<b>It's")
    assert chat.evaluate("return page.waiting.hidden")
    reply.end(b"\xbc" + tail, delta(), event(choices=[], usage={}), DONE)
    assert chat.reply() == "<b>It's blü"

    chat.ask("And?")  # as Ollama responds
    reply = server.next_reply().start()
    assert reply.asked["messages"] == [first, {"role": "assistant", "content": "<b>It's blü"},
                                       {"role": "user", "content": "And?"}]  # fmt: skip
    reply.end(*(delta(role="assistant", content=text) for text in ("Yes", "\n", "no", "")), DONE)
    assert chat.reply() == "Yes\nno"


def check_stop(chat: Chat, server: Server) -> None:
    """Nothing further arrives from the server, as while it loads the model or reads the prompt."""
    for text in (None, "", "One"):
        chat.ask()
        reply = server.next_reply()
        if text is not None:
            reply.start().write(delta(content=text))
            chat.wait_shown(text)
        chat.evaluate("page.cancel.click()")
        reply.wait_closed()
        assert chat.reply() == (text or "")
        assert chat.evaluate("return page.waiting.hidden")


def check_failures(chat: Chat, server: Server, worker: Program) -> None:
    # In mid-stream, llama.cpp sends an error. Ollama sends an empty delta, and omits [DONE].
    for last, shown in ((event(error={"message": SECRET}), "the model has failed"),
                        (delta(role="assistant", content=""), "before the end")):  # fmt: skip
        chat.ask()
        server.next_reply().start().end(delta(content="One"), last)
        text = chat.reply()
        assert text.startswith("One[") and shown in text and SECRET not in text
    worker.says(SECRET)
    chat.ask()
    server.next_reply().start(500).end(json.dumps({"error": {"message": SECRET}}).encode())
    text = chat.reply()
    assert "returned 500" in text and SECRET not in text
    worker.says(SECRET)


def check_visitor_chooses_only_text(browser: Runtime, server: Server) -> None:
    text = example("chat-page", "html").replace("[...messages, asked]", "JSON.parse(asked.content)")
    chat, message = Chat(browser, "edited", text), {"role": "user", "content": "Hi"}
    image = {"type": "image_url", "image_url": {"url": f"http://127.0.0.1:{PORT}/image"}}
    for data in ({"model": "other:latest", "messages": [message]},
                 [{**message, "content": [image]}], [{**message, "role": "system"}],
                 [{**message, "content": "x" * 32_000}]):  # fmt: skip
        chat.ask(json.dumps(data))
        assert chat.reply().startswith("[") and server.replies.empty()
    chat.ask(json.dumps([{**message, "images": ["AAAA"], "model": "other:latest"}]))
    reply = server.next_reply()
    assert reply.asked == {"model": MODEL, "messages": [message], "stream": True}
    chat.evaluate("page.frameElement.remove()")  # as when its tab is closed
    reply.wait_closed()


def check_sigterm( chat: Chat, server: Server, worker: Program) -> None:
    chat.ask()
    reply = server.next_reply().start()
    worker.process.send_signal(signal.SIGTERM)
    worker.says("^draining$")
    reply.end(delta(content="Bye"), DONE)
    assert chat.reply() == "Bye"
    assert worker.process.wait(TIMEOUT_S) == 0


def check_duration_limit(home: Home, browser: Runtime, server: Server) -> None:
    code = home.folder / "chat.mjs"
    code.write_text(code.read_text().replace("REPLY_MS = 60_000", "REPLY_MS = 500"))
    with home.running(example("chat-worker", "sh")) as worker:
        worker.says("^healthy$")
        chat = Chat(browser, "limited")
        chat.ask()
        assert "too long" in chat.reply()
        while not server.replies.empty():  # a busy machine may not even have sent the request
            server.next_reply().wait_closed()


def test_page_shows_and_stops_the_models_tokens(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host = lab.installed_host()
        host.public(UP)
        token = host.sh(example("chat-token", "sh")).strip()
        home = Home(lab, "home", token, {"chat.mjs": example("chat-worker", "js")})
        browser = lab.browser("browser", "home NAT")
        with larger_cpu_share(browser.process.pid), \
                home.running(example("chat-worker", "sh")) as worker:  # fmt: skip
            with running_server(home) as server:
                worker.says("^healthy$")
                chat = Chat(browser, "chat")
                check_streams(chat, server)
                check_stop(chat, server)
                check_failures(chat, server, worker)
                check_visitor_chooses_only_text(browser, server)
            wait_listed(lab, "chat", "unhealthy")
            with running_server(home) as server:
                wait_listed(lab, "chat", "healthy")
                server.models.remove(MODEL)
                wait_listed(lab, "chat", "unhealthy")
                server.models.append(MODEL)
                wait_listed(lab, "chat", "healthy")
                check_sigterm( chat, server, worker)
                check_duration_limit(home, browser, server)
