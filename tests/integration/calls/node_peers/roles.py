# SPDX-License-Identifier: Apache-2.0
"""Plays one of the roles of roles.mjs with the Python client.

Usage: roles.py ROLE SITE NAME
"""

from __future__ import annotations

import asyncio
import json
import sys
from typing import Any

import aiortc  # noqa: F401 (a later import would block the event loop during the first call)

from aurora_p2p import AsyncAuroraP2PClient

TIMEOUT_S = 100
PASSWORD = "caf\u00e9"


def pattern(size: int) -> bytes:
    return (bytes(range(251)) * (size // 251 + 1))[:size]


def intact_size(data: bytes) -> int:
    return data == pattern(len(data)) and len(data)


async def callee(site: str, name: str) -> Any:
    async with AsyncAuroraP2PClient([site], name, 0) as client:
        channels: asyncio.Queue[Any] = asyncio.Queue()
        client.on("connection", channels.put_nowait)
        client.handle_requests(lambda request: request.data)
        await client.send(name, "ready")  # waits until its WebSocket is open
        print("ready", flush=True)
        channel = await channels.get()
        for text in ("one", "two", "three"):
            await channel.send(text)
        await channel.send_bytes((await channel.receive_bytes()).data)
        async for data in channel:
            await channel.send(data)
        reason = channel.close_reason
        return {"close_reason": reason and str(reason), "further_channels": []}


async def caller(site: str, name: str) -> Any:
    async with AsyncAuroraP2PClient([site], f"{name}-caller", 0) as client:
        channel = await client.connect(name, TIMEOUT_S)
        await channel.send_bytes(pattern(6_000_000))
        transfer = intact_size((await channel.receive_bytes()).data)
        replies = await asyncio.gather(*(channel.request(number) for number in range(12)))
        large_reply = intact_size((await channel.request(pattern(100_000))).data)
        await channel.send(pattern(400))
        await channel.send("last")
        messages: list[Any] = []
        while "last" not in messages:
            data = await channel.receive()
            messages.append(data if isinstance(data, str) else intact_size(data))
        return {"transfer": transfer, "replies": [reply.data for reply in replies],
                "large_reply": large_reply, "messages": messages}  # fmt: skip


async def echo(site: str, name: str) -> Any:
    client = AsyncAuroraP2PClient([site], auto_register=False)
    room = await client.join_room(name, password=PASSWORD)
    received, left = [], asyncio.Event()

    async def send_back(message: Any) -> None:
        received.append(message.data)
        await room.send(message.data)

    room.handle_requests(lambda _: len(received))
    room.on("message", send_back)
    room.on("leave", lambda _: left.set())
    print("ready", flush=True)
    await left.wait()
    await client.close()
    return len(received)


print(json.dumps(asyncio.run(globals()[sys.argv[1]](*sys.argv[2:]))))
