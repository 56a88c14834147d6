# SPDX-License-Identifier: Apache-2.0
"""Which members of a torrent receive the offers of a client that, like Trystero, sends one offer
at a time."""

from __future__ import annotations

import asyncio
import contextlib
import json
import time
from typing import Any, AsyncIterator

import pytest
import websockets

from harness import Cluster, Node

TORRENT = "t" * 20
NAMES = "abcde"
WITHIN_S = 10
REPEAT_S = 0.5  # how long a repeated offer keeps its recipient


class Torrent:
    """Clients with one-letter names, and the offers that they receive."""

    def __init__(self) -> None:
        self.sockets: dict[str, Any] = {}
        self.readers: list[asyncio.Task[None]] = []
        self.deliveries: asyncio.Queue[tuple[str, str]] = asyncio.Queue()
        self.counts: asyncio.Queue[int] = asyncio.Queue()

    async def read(self, name: str) -> None:
        async for text in self.sockets[name]:
            message = json.loads(text)
            if "offer" in message:
                self.deliveries.put_nowait((message["offer_id"], name))
            else:
                self.counts.put_nowait(message["incomplete"])

    async def join(self, name: str, node: Node) -> None:
        """Returns when every client's node has counted the new client."""
        self.sockets[name] = await websockets.connect(f"ws://{node.http}/tracker")
        self.readers.append(asyncio.create_task(self.read(name)))
        deadline = time.monotonic() + WITHIN_S
        for member in reversed(self.sockets):
            while await self.announce(member, []) != len(self.sockets):
                assert time.monotonic() < deadline, f"{member} does not count {name}"

    async def announce(self, name: str, offer_ids: list[str]) -> int:
        offers = [{"offer_id": one, "offer": {"type": "offer", "sdp": one}} for one in offer_ids]
        message = {"action": "announce", "info_hash": TORRENT, "peer_id": name * 20}
        await self.sockets[name].send(json.dumps({**message, "numwant": 3, "offers": offers}))
        return await asyncio.wait_for(self.counts.get(), WITHIN_S)

    async def offer(self, name: str, *offer_ids: str) -> list[str]:
        """Returns the names of the recipients."""
        await self.announce(name, list(offer_ids))
        received = [await asyncio.wait_for(self.deliveries.get(), WITHIN_S) for _ in offer_ids]
        assert sorted(offer_id for offer_id, _ in received) == sorted(offer_ids)
        return [recipient for _, recipient in received]


@contextlib.asynccontextmanager
async def torrent_at(nodes: list[Node]) -> AsyncIterator[Torrent]:
    torrent = Torrent()
    try:
        for index, name in enumerate(NAMES):
            await torrent.join(name, nodes[index % len(nodes)])
        yield torrent
    finally:
        await asyncio.gather(*(socket.close() for socket in torrent.sockets.values()))
        await asyncio.gather(*torrent.readers)


@pytest.mark.parametrize("node_count", [1, 3])
@pytest.mark.parametrize("offer_count", [1, 2])
async def test_four_offers_of_each_client_reach_all_four_others(
    cluster: Cluster, node_count: int, offer_count: int
) -> None:
    async with torrent_at(cluster.start(node_count)) as torrent:
        reached: dict[str, list[str]] = {name: [] for name in NAMES}
        for first in range(0, 4, offer_count):
            for name in NAMES:
                offer_ids = [f"{name}{first + index}" for index in range(offer_count)]
                reached[name] += await torrent.offer(name, *offer_ids)
        for name in NAMES:
            assert "".join(sorted(reached[name])) == NAMES.replace(name, ""), reached


@pytest.mark.parametrize("node_count", [1, 3])
async def test_repeated_offer_keeps_its_recipient_for_half_a_second(
    cluster: Cluster, node_count: int
) -> None:
    async with torrent_at(cluster.start(node_count)) as torrent:
        began = time.monotonic()
        first = await torrent.offer("a", "repeated")
        while await torrent.offer("a", "repeated") == first:
            assert time.monotonic() < began + WITHIN_S, "an ignored offer never moves on"
        assert time.monotonic() - began > 0.9 * REPEAT_S
