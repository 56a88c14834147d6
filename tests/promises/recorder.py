# SPDX-License-Identifier: Apache-2.0
"""Sends HTTP requests and WebSocket messages, and records the shape of everything exchanged."""

from __future__ import annotations

import asyncio
import json
from typing import Any, Dict, List, Optional

import requests
import websockets

from cluster import answer_of
from harness import Node
from shape import WORDS, Offer, either, fields

TIMEOUT_S = 30
# Fields whose values programs compare. In the routes that are recorded here, `message` is an id.
COMPARED = (WORDS - {"message"}) | {"action", "encoding", "of", "outcome", "state", "type"}

Message = Dict[str, Any]


def shape_of(value: Any) -> Dict[str, str]:
    """Returns the fields of a JSON value, with the values of status codes and error codes."""
    found = fields(value, words=COMPARED)
    if isinstance(value, dict) and isinstance(value.get("status"), int):
        found[".status"] = str(value["status"])
    if ".error.code" in found:
        found[".error.code"] = str(value["error"]["code"])
    return found


def merge(found: Dict[str, str], value: Any) -> None:
    for path, kind in shape_of(value).items():
        found[path] = either(found.get(path, ""), kind)


def type_of(message: Message) -> str:
    untyped = "message" if "topic" in message else None  # Trystero's messages have no type
    return str(message.get("type") or message.get("action") or untyped)


class Socket:
    """A WebSocket. `record` gets the fields of each type of message that is sent, and of each
    received message that the scenario waits for."""

    def __init__(self, socket: Any, record: Offer) -> None:
        self.socket, self.record = socket, record
        self.unread: List[Message] = []

    async def send(self, kind: Optional[str], **members: Any) -> None:
        message = {"type": kind, **members} if kind else members
        merge(self.record["sent"].setdefault(type_of(message), {}), message)
        await self.socket.send(json.dumps(message))

    async def receive(self, title: str, **members: Any) -> Message:
        """Returns the first message that has these members and the type that `title` begins with.
        The rest of the title, after a comma, names the situation."""
        kind = title.partition(",")[0]
        while True:
            for message in self.unread:
                if type_of(message) == kind and members.items() <= message.items():
                    self.unread.remove(message)
                    merge(self.record["received"].setdefault(title, {}), message)
                    return message
            try:
                text = await asyncio.wait_for(self.socket.recv(), TIMEOUT_S)
            except asyncio.TimeoutError:
                raise AssertionError(f"no `{title}`, only {str(self.unread)[:500]}") from None
            self.unread.append(json.loads(text))

    async def request(self, kind: str, response: str, **members: Any) -> Message:
        await self.send(kind, **members)
        return await self.receive(response)

    async def closed(self, title: str) -> None:
        await asyncio.wait_for(self.socket.wait_closed(), TIMEOUT_S)
        self.record.setdefault("close codes", {})[title] = str(self.socket.close_code)


class Recorder:
    """`routes` has the responses by request, and `sockets` the messages by the path of their
    WebSocket."""

    def __init__(self) -> None:
        self.routes: Offer = {}
        self.sockets: Offer = {}
        self.opened: List[Any] = []

    async def connect(self, node: Node, target: str = "/v1/connect", **options: Any) -> Socket:
        path = target.partition("?")[0]
        url = f"ws://{node.http}{target}"
        self.opened.append(
            await websockets.connect(url, open_timeout=TIMEOUT_S, max_size=None, **options)
        )
        self.routes[f"GET {path}"] = {"status": "101"}
        return Socket(self.opened[-1], self.sockets.setdefault(path, {"sent": {}, "received": {}}))

    async def peer(self, node: Node, peer_id: str, **more: Any) -> Socket:
        socket = await self.connect(node)
        await socket.request("register", "registered", peer_id=peer_id, port=0, **more)
        return socket

    async def http(self, node: Node, title: str, **options: Any) -> requests.Response:
        """Sends the request "METHOD TARGET, SITUATION". Takes the options of `requests`, and `id`,
        which replaces {id} in the target."""
        method, target = title.partition(", ")[0].split()
        url = node.url(target.replace("{id}", options.pop("id", "")))

        def send() -> requests.Response:
            with requests.Session() as session:
                session.trust_env = False
                response = session.request(method, url, timeout=TIMEOUT_S, **options)
                self.routes[title] = answer_of(response, shape_of)
                return response

        return await asyncio.to_thread(send)

    def begin(self, node: Node, title: str, **options: Any) -> asyncio.Task[requests.Response]:
        """Like http(), for a request that waits for something that the scenario does next."""
        return asyncio.ensure_future(self.http(node, title, **options))

    def add_lines(self, title: str, lines: List[str]) -> None:
        """Records the JSON values in a streamed response, without the `data: ` of events."""
        for line in lines:
            if line.startswith(("{", "data: ")):
                value = json.loads(line.removeprefix("data: "))
                merge(self.routes[title].setdefault("lines", {}), value)

    def close(self) -> None:
        for socket in self.opened:
            socket.transport.abort()
