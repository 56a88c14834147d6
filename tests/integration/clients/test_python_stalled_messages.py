# SPDX-License-Identifier: Apache-2.0
"""A call delivers all messages that have waited for a lost packet."""

import asyncio

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from test_python_requests import calling, echo

pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network")]


async def test_last_message_arrives_although_another_channel_has_sent_in_between(cluster):
    async with calling(cluster, echo) as (worker, channel):
        accepted = asyncio.Queue()
        worker.on("connection", accepted.put_nowait)
        first, second = [await channel.client.connect("worker", label=name) for name in "ab"]
        while (receiver := await accepted.get()).label != "a":
            pass
        sctp, held = receiver.raw.transport, []
        receive_chunk = sctp._receive_chunk

        async def reorder(chunk):
            data = getattr(chunk, "user_data", None)
            if data == b"overtaken" and not held:
                held.append(chunk)
                return
            await receive_chunk(chunk)
            if data == b"last" and held:
                await receive_chunk(held[0])

        sctp._receive_chunk = reorder
        for sender, text in ((first, "overtaken"), (second, "between"), (first, "last")):
            await sender.send(text)
        assert [await receiver.receive() for _ in range(2)] == ["overtaken", "last"]
