# SPDX-License-Identifier: Apache-2.0
"""A load balancer like those that operators run: it polls GET /ready at each node, and gives new
connections to the ready nodes in turn."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import threading
from typing import Dict, Iterator, List, Sequence, Tuple

ASK_S = 0.5
FALL = 2  # a node gets no new connections after this many failed health checks in a row
READ_BYTES = 65536

Place = Tuple[str, int]


class Balancer:
    """Balances between the nodes at `places`. It runs in its own thread until close()."""

    def __init__(self, places: Sequence[Place]) -> None:
        self.bad: Dict[Place, int] = {place: FALL for place in places}
        self.turns = itertools.count()
        self.is_over = False
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        self.server = asyncio.run_coroutine_threadsafe(self.start(), self.loop).result(10)
        self.url = "http://%s:%d" % self.server.sockets[0].getsockname()[:2]

    async def start(self) -> asyncio.Server:
        self.asking = [asyncio.ensure_future(self.ask(place)) for place in self.bad]
        return await asyncio.start_server(self.serve, "127.0.0.1", 0)

    def ready(self) -> List[Place]:
        return [place for place, bad in self.bad.items() if bad < FALL]

    async def ask(self, place: Place) -> None:
        while not self.is_over:
            self.bad[place] = 0 if await self.is_ready(place) else self.bad[place] + 1
            await asyncio.sleep(ASK_S)

    async def is_ready(self, place: Place) -> bool:
        with contextlib.suppress(OSError, asyncio.TimeoutError):
            reader, writer = await asyncio.wait_for(asyncio.open_connection(*place), 2)
            writer.write(b"GET /ready HTTP/1.0\r\n\r\n")
            status = await asyncio.wait_for(reader.readline(), 2)
            writer.close()
            return b" 200 " in status
        return False

    async def serve(self, client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        places = self.ready()
        if places:
            place = places[next(self.turns) % len(places)]
            with contextlib.suppress(OSError):
                node, to_node = await asyncio.open_connection(*place)
                await asyncio.gather(pass_on(client, to_node), pass_on(node, to_client))
        to_client.close()

    async def stop(self) -> None:
        self.is_over = True
        self.server.close()
        await asyncio.gather(*self.asking)

    def close(self) -> None:
        asyncio.run_coroutine_threadsafe(self.stop(), self.loop).result(10)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join(10)


async def pass_on(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Copies data until the reader's side ends."""
    with contextlib.suppress(OSError):
        while data := await reader.read(READ_BYTES):
            writer.write(data)
            await writer.drain()
    writer.close()


@contextlib.contextmanager
def balancer(places: Sequence[Place]) -> Iterator[Balancer]:
    made = Balancer(places)
    try:
        yield made
    finally:
        made.close()
