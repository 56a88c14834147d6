# SPDX-License-Identifier: Apache-2.0
"""The Python worker of requests_bench.py: requests_worker.py NODE_URL coroutine|function

It does the same as serve() in requests_peer.mjs. The kind of handler is also its peer ID.
"""

from __future__ import annotations

import asyncio
import sys
from typing import Any

from aurora_p2p import AsyncAuroraP2PClient, Channel

SMALL_BYTES = 64


def function(request: Any) -> Any:
    return len(request.data) if len(request.data) > SMALL_BYTES else request.data


async def coroutine(request: Any) -> Any:
    return function(request)


async def echo(channel: Channel) -> None:
    async for message in channel:
        await channel.send(message)


async def receive_transfers(channel: Channel) -> None:
    while True:
        await channel.receive_bytes()


async def serve(channel: Channel) -> None:
    await asyncio.gather(echo(channel), receive_transfers(channel))


async def main(node_url: str, kind: str) -> None:
    async with AsyncAuroraP2PClient(node_url, kind, port=0) as client:
        client.handle_requests(coroutine if kind == "coroutine" else function)
        client.on("connection", serve)
        print("ready", flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
