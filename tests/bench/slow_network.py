# SPDX-License-Identifier: Apache-2.0
"""A slow network: a proxy that delays what passes it, like a long line with little bandwidth.

It delays bytes, not packets, so it leaves out TCP's slow start, which may add another 0.1 s.
"""

import asyncio
import contextlib
import time

CHUNK_BYTES = 1460


class Direction:
    """One direction of the line, which all connections share."""

    def __init__(self, latency_s, bytes_per_s):
        self._latency_s = latency_s
        self._bytes_per_s = bytes_per_s
        self._free_at = 0.0

    async def carry(self, reader, writer, connect_s=0.0):
        """Passes on all bytes, and then the end of the connection. `connect_s` is how long the
        connection itself takes, before the first byte can leave."""
        on_its_way = asyncio.Queue()
        arriving = asyncio.create_task(arrive(on_its_way, writer))
        leaves_at = time.monotonic() + connect_s
        chunk = b"-"
        while chunk:
            with contextlib.suppress(ConnectionError):
                chunk = await reader.read(CHUNK_BYTES)
            self._free_at = max(self._free_at, leaves_at, time.monotonic())
            self._free_at += len(chunk) / self._bytes_per_s
            on_its_way.put_nowait((self._free_at + self._latency_s, chunk))
        await arriving


async def arrive(on_its_way, writer):
    chunk = b"-"
    while chunk:
        arrives_at, chunk = await on_its_way.get()
        await asyncio.sleep(arrives_at - time.monotonic())
        writer.write(chunk)
    writer.close()


@contextlib.asynccontextmanager
async def slow_network(address, round_trip_s, bytes_per_s):
    """Yields the URL at which the server at `address`, HOST:PORT, answers over a slow network."""
    up, down = (Direction(round_trip_s / 2, bytes_per_s) for _ in range(2))

    async def connected(reader, writer):
        far_reader, far_writer = await asyncio.open_connection(*address.rsplit(":", 1))
        await asyncio.gather(up.carry(reader, far_writer, round_trip_s),
                             down.carry(far_reader, writer))  # fmt: skip

    async with await asyncio.start_server(connected, "127.0.0.1", 0) as server:
        host, port = server.sockets[0].getsockname()
        yield f"http://{host}:{port}"
