# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of rtc_peers.py with the Python client. rtc_driver.mjs has the same ones.

Usage: rtc_driver.py URL
"""

from __future__ import annotations

import asyncio
import hashlib
import json
import os
import sys
import traceback
import urllib.request
from typing import Any

import aiortc  # noqa: F401 (a later import would block the event loop during the first call)

from aurora_p2p import AsyncAuroraP2PClient, AuroraLinkError, Identity

peers: dict[str, Peer] = {}
tasks: set[asyncio.Task[None]] = set()  # the event loop keeps only weak references


def spawn(coroutine: Any) -> None:
    task = asyncio.create_task(coroutine)
    tasks.add(task)
    task.add_done_callback(tasks.discard)


def describe(error: BaseException) -> dict[str, Any]:
    text = "".join(traceback.format_exception(error))
    return {"error": text, "code": getattr(error, "code", None)}


class Admission:
    """The option `admit`, which waits for the command `decide`."""

    def __init__(self, is_used: bool = False) -> None:
        self.option: dict[str, Any] = {"admit": self._admit} if is_used else {}
        self.applicants: list[dict[str, Any]] = []
        self.decisions: list[asyncio.Future[bool]] = []

    async def _admit(self, applicant: Any) -> bool:
        self.applicants.append({"peer_id": applicant.peer_id, "is_verified": applicant.is_verified,
                                "metadata": dict(applicant.metadata)})  # fmt: skip
        self.decisions.append(asyncio.get_running_loop().create_future())
        return await self.decisions[-1]


class Peer:
    """The public methods are the commands."""

    def __init__(self, client: AsyncAuroraP2PClient, admission: Admission | None = None) -> None:
        self._client = client
        self._admission = admission or Admission()
        self._unreachable: list[tuple[str, str]] = []
        self._channels: list[Any] = []
        self._seen: list[dict[str, Any]] = []
        self._received_bytes = 0
        self._incoming: asyncio.Queue[int] = asyncio.Queue()
        client.on("connection", lambda channel: self._incoming.put_nowait(self._observe(channel)))

    def _observe(self, channel: Any) -> int:
        seen = {"peer_id": channel.peer_id, "label": channel.label, "texts": [], "bytes": 0,
                "is_closed": False, "close_reason": None}  # fmt: skip

        async def read() -> None:
            async for data in channel:
                if isinstance(data, bytes):
                    seen["bytes"] += len(data)
                elif data.startswith("ping "):
                    await channel.send(data.replace("ping", "pong", 1))
                else:
                    seen["texts"].append(data)
            reason = getattr(channel, "close_reason", None)  # 1.9.0 has none
            seen.update(is_closed=True, close_reason=reason and describe(reason))

        spawn(read())
        self._channels.append(channel)
        self._seen.append(seen)
        return len(self._seen) - 1

    async def connect(self, other_id: str, timeout_s: float, options: dict[str, Any]) -> int:
        return self._observe(await self._client.connect(other_id, timeout_s, **options))

    async def accept(self) -> int:
        return await self._incoming.get()

    async def send_message(self, other_id: str, data: Any) -> None:
        await self._client.send(other_id, data)

    async def channels(self) -> list[dict[str, Any]]:
        return self._seen

    async def send(self, index: int, text: str) -> None:
        await self._channels[index].send(text)

    async def close_channel(self, index: int) -> None:
        self._channels[index].close()

    async def close(self) -> None:
        await self._client.close()

    async def send_bytes(self, index: int, size: int, cancels: bool) -> None:
        data = os.urandom(size)
        sending: asyncio.Task[None] = asyncio.create_task(self._channels[index].send_bytes(
            data, description=hashlib.sha256(data).hexdigest(),
            on_progress=lambda _: cancels and sending.cancel()))  # fmt: skip
        try:
            await sending
        except asyncio.CancelledError:
            raise AuroraLinkError("cancelled", "aborted") from None

    async def receive_bytes(self, index: int, max_bytes: int, closes: bool) -> dict[str, Any]:
        def record(progress: Any) -> None:
            self._received_bytes = progress.bytes

        channel = self._channels[index]
        data, description = await channel.receive_bytes(max_bytes=max_bytes, on_progress=record)
        if closes:
            await self.close()
        return {"size": len(data), "is_intact": description == hashlib.sha256(data).hexdigest()}

    async def received_bytes(self) -> int:
        return self._received_bytes

    async def join_room(self, name: str, options: dict[str, Any] | None = None) -> str:
        room = await self._client.join_room(name, **(options or {}), **self._admission.option)
        room.on("join", self._observe)
        room.on("unreachable", lambda id, error: self._unreachable.append((id, error.code)))
        return room.member_id

    async def unreachable(self) -> list[tuple[str, str]]:
        return self._unreachable

    async def applicants(self) -> list[dict[str, Any]]:
        return self._admission.applicants

    async def decide(self, index: int, admits: bool) -> None:
        self._admission.decisions[index].set_result(admits)

    async def is_verified(self, index: int) -> bool:
        return self._channels[index].is_verified

    async def send_and_close(self, index: int, count: int, size: int) -> None:
        for _ in range(count):
            await self._channels[index].send(bytes(size))
        self._channels[index].close()
        await self.close()

    async def request_on_new_channels(
        self, other_id: str, timeout_s: float, texts: list[str]
    ) -> list[str | bytes]:
        replies = []
        for text in texts:
            channel = await self._client.connect(other_id, timeout_s)
            await channel.send(text)
            replies.append(await channel.receive())
            channel.close()
        return replies


async def create(
    peer_id: str | None, endpoints: list[str], api_key: str | None, has_admit: bool = False
) -> str:
    """A peer without an ID gets a new identity."""
    admission, identity = Admission(has_admit), None if peer_id else Identity(os.urandom(32))
    client = AsyncAuroraP2PClient(endpoints, peer_id, 0, api_key=api_key, identity=identity,
                                  **admission.option)  # fmt: skip
    peers[client.peer_id] = Peer(client, admission)
    await client.__aenter__()
    return client.peer_id


async def create_member(key: str, endpoints: list[str], api_key: str | None, name: str) -> str:
    peers[key] = Peer(AsyncAuroraP2PClient(endpoints, api_key=api_key, auto_register=False))
    return await peers[key].join_room(name)


async def create_member_with(
    key: str, endpoints: list[str], name: str, options: dict[str, Any], has_admit: bool
) -> str:
    peers[key] = Peer(AsyncAuroraP2PClient(endpoints, auto_register=False), Admission(has_admit))
    return await peers[key].join_room(name, options)


async def dispatch(name: str, args: list[Any]) -> Any:
    if name == "create":
        return await create(*args)
    if name == "create_member":
        return await create_member(*args)
    if name == "create_member_with":
        return await create_member_with(*args)
    return await getattr(peers[args[0]], name)(*args[1:])


def request(path: str, body: bytes | None = None) -> Any:
    with urllib.request.urlopen(sys.argv[1] + path, body) as response:
        return json.load(response)


async def execute(number: int, command: dict[str, Any]) -> None:
    try:
        result = {"value": await dispatch(**command)}
    except Exception as error:
        result = describe(error)
    await asyncio.to_thread(request, f"results/{number}", json.dumps(result).encode())


async def main() -> None:
    number = 0
    while True:
        if command := await asyncio.to_thread(request, f"commands/{number}"):
            spawn(execute(number, command))
            number += 1


asyncio.run(main())
