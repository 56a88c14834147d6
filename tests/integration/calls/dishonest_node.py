# SPDX-License-Identifier: Apache-2.0
"""A mock of a dishonest node: a proxy in front of the lab's node, with WebRTC peers of its own.

It records what clients send, and lets a test withhold, change and invent the messages that they
receive. It runs in the network namespace of the lab's node, and connects only to that node."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import re
import struct
import threading
from typing import Any, Callable, Coroutine, Iterator, TypeVar

import pytest
from aiortc import RTCConfiguration, RTCPeerConnection, RTCSessionDescription

from call_lab import NODE_ADDRESS, Lab
from harness import wait_until
from rtc_peers import TIMEOUT_S, Channel

T = TypeVar("T")
TEXT_FRAME = 0x81


@dataclasses.dataclass(frozen=True)
class Message:
    """`sender` and `recipient` are IDs of peers or members. A message to a room's group has no
    recipient until it is delivered."""

    sender: str
    recipient: str
    data: Any
    group: str = ""

    @property
    def rtc(self) -> dict[str, Any]:
        return self.data.get("rtc", {}) if isinstance(self.data, dict) else {}

    def with_rtc(self, **fields: Any) -> Message:
        """Returns a copy with other signalling fields. None removes a field."""
        rtc = {name: value for name, value in (self.rtc | fields).items() if value is not None}
        return dataclasses.replace(self, data={**self.data, "rtc": rtc})


def frame_of(first_byte: int, payload: bytes) -> bytes:
    size = len(payload)
    length = (bytes([size]) if size < 126 else struct.pack("!BH", 126, size) if size < 65536
              else struct.pack("!BQ", 127, size))  # fmt: skip
    return bytes([first_byte]) + length + payload


async def read_frame(reader: asyncio.StreamReader) -> tuple[bytes, bytes]:
    """Returns a WebSocket frame as it was sent, and its unmasked payload."""
    head = await reader.readexactly(2)
    length = await reader.readexactly({126: 2, 127: 8}.get(head[1] & 127, 0))
    mask = await reader.readexactly(4 if head[1] & 128 else 0)
    body = await reader.readexactly(int.from_bytes(length, "big") or head[1] & 127)
    payload = bytes(byte ^ mask[at % 4] for at, byte in enumerate(body)) if mask else body
    return head + length + mask + body, payload


class DishonestNode:
    def __init__(self, lab: Lab) -> None:
        self.upstream_port = int(lab.node.http.rpartition(":")[2])
        self.seen = bytearray()  # everything that clients have sent, without WebSocket's masks
        self.sent: list[Message] = []
        self.withholds: Callable[[Message], bool] = lambda _: False
        self.impostors: list[Impostor] = []
        self._clients: dict[str, asyncio.StreamWriter] = {}
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        with lab.server.entered():
            self._thread.start()
        self._server = self.run(asyncio.start_server(self._serve, NODE_ADDRESS, 0))
        self.url = f"http://{NODE_ADDRESS}:{self._server.sockets[0].getsockname()[1]}"

    def run(self, coroutine: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result(TIMEOUT_S)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        node_reader, node_writer = await asyncio.open_connection(NODE_ADDRESS, self.upstream_port)
        with contextlib.closing(writer), contextlib.closing(node_writer):
            with contextlib.suppress(OSError, EOFError):
                head = await reader.readuntil(b"\r\n\r\n")
                self.seen += head
                node_writer.write(head)
                if b"upgrade: websocket" in head.lower():
                    writer.write(await node_reader.readuntil(b"\r\n\r\n"))
                    halves = [self._from_client(reader, node_writer, writer),
                              self._to_client(node_reader, writer)]  # fmt: skip
                else:
                    halves = [self._copy(reader, node_writer, self.seen),
                              self._copy(node_reader, writer, bytearray())]  # fmt: skip
                await asyncio.gather(*halves)

    @staticmethod
    async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter,
                    record: bytearray) -> None:  # fmt: skip
        while data := await reader.read(65536):
            record += data
            writer.write(data)
        raise EOFError

    async def _from_client(self, reader: asyncio.StreamReader, node: asyncio.StreamWriter,
                           client: asyncio.StreamWriter) -> None:  # fmt: skip
        while True:
            frame, payload = await read_frame(reader)
            self.seen += payload
            request = json.loads(payload) if frame[0] == TEXT_FRAME else {}
            kind, group, data = request.get("type"), request.get("group", ""), request.get("data")
            member_id = "".join(group.split("-")[3:])
            if kind == "register" or (kind == "join" and member_id):
                self._clients[member_id or request["peer_id"]] = client
            elif kind == "send":
                self.sent.append(Message(self._id_of(client), request["to"], data))
            elif kind == "publish":
                self.sent.append(Message(self._id_of(client), member_id, data, group))
            node.write(frame)

    async def _to_client(self, node: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        while True:
            frame, payload = await read_frame(node)
            event = json.loads(payload) if frame[0] == TEXT_FRAME else {}
            if event.get("type") == "published":  # the inboxes of invented members seem to exist
                frame = frame_of(TEXT_FRAME, json.dumps(event | {"members": 1}).encode())
            if event.get("type") != "message" or not self.withholds(Message(
                event.get("from", ""), self._id_of(client), event["data"], event.get("group", "")
            )):
                client.write(frame)

    def _id_of(self, client: asyncio.StreamWriter) -> str:
        return next((name for name, writer in self._clients.items() if writer is client), "")

    def deliver(self, *messages: Message) -> None:
        for message in messages:
            origin = {"group": message.group} if message.group else {"from": message.sender}
            event = json.dumps({"type": "message", **origin, "data": message.data})
            self._loop.call_soon_threadsafe(self._clients[message.recipient].write,
                                            frame_of(TEXT_FRAME, event.encode()))  # fmt: skip

    @contextlib.contextmanager
    def withholding(self, condition: Callable[[Message], bool]) -> Iterator[None]:
        self.withholds = condition
        try:
            yield
        finally:
            self.withholds = lambda _: False

    def wait_for(self, condition: Callable[[Message], Any], what: str) -> Message:
        """Returns the first message of any client that meets the condition."""
        return wait_until(lambda: next(filter(condition, self.sent), None), TIMEOUT_S, what)[0]

    def close(self) -> None:
        async def stop() -> None:
            self._server.close()
            for impostor in self.impostors:
                await impostor.connection.close()
            tasks = asyncio.all_tasks() - {asyncio.current_task()}
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

        self.run(stop())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()


class Impostor:
    """The node's own end of a call. Like a real peer, it replies to "ping X" with "pong X"."""

    def __init__(self, node: DishonestNode) -> None:
        async def create() -> RTCPeerConnection:
            return RTCPeerConnection(RTCConfiguration(iceServers=[]))  # the default has a server

        self.node, self.connection = node, node.run(create())
        self.texts: list[str] = []
        self.connection.on("datachannel", self._listen)
        node.impostors.append(self)

    def _listen(self, channel: Any) -> None:
        def reply(text: str) -> None:
            self.texts.append(text)
            channel.send(text.replace("ping", "pong"))

        channel.on("message", reply)

    def _describe(self, create: Callable[[], Any]) -> dict[str, str]:
        async def describe() -> None:
            await self.connection.setLocalDescription(await create())

        self.node.run(describe())
        return dataclasses.asdict(self.connection.localDescription)

    def offer(self, label: str = "aurora") -> dict[str, str]:
        async def create() -> Any:
            self._listen(self.connection.createDataChannel(label))
            return await self.connection.createOffer()

        return self._describe(create)

    def accept(self, description: dict[str, str]) -> None:
        """Ignores the candidates. The other side's checks reveal its address."""
        sdp = re.sub(r"(?m)^a=(candidate:|end-of-candidates).*\n", "", description["sdp"])
        self.node.run(self.connection.setRemoteDescription(
            RTCSessionDescription(sdp, description["type"])))  # fmt: skip

    def answer(self, offer: dict[str, str]) -> dict[str, str]:
        self.accept(offer)
        return self._describe(self.connection.createAnswer)

    def is_other_end_of(self, channel: Channel) -> bool:
        count = len(self.texts)
        channel.ping()
        return len(self.texts) > count


@pytest.fixture(scope="module")
def shared_mock(shared_lab: Lab) -> Iterator[DishonestNode]:
    with contextlib.closing(DishonestNode(shared_lab)) as node:
        yield node


@pytest.fixture
def mock(shared_mock: DishonestNode, request: pytest.FixtureRequest) -> Iterator[DishonestNode]:
    shared_mock.seen.clear()
    shared_mock.sent.clear()
    yield shared_mock
    if getattr(request.node, "has_failed", False):
        print("--- sent to the node", *(f"{each}"[:500] for each in shared_mock.sent), sep="\n")
