# SPDX-License-Identifier: Apache-2.0
"""send_bytes() and receive_bytes() of the Python client, between two programs on a real node."""

import array
import asyncio
import contextlib
import json
import math
import os
import random

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from test_python_rtc import call, close_code, lose_first, pause, peers, until
from aurora_p2p import AuroraArgumentError, AuroraLinkError

pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network")]

MIB = 1 << 20
start = asyncio.ensure_future


@contextlib.asynccontextmanager
async def channels(cluster, **options):
    """Yields both ends of a channel. Each has its `client`."""
    async with peers(cluster.start(1) * 2, "one", "two") as (one, two):
        near = await one.connect("two", **options)
        far = await two.called.get()
        near.client, far.client = one, two
        yield near, far


async def code_of(work):
    with pytest.raises(AuroraLinkError) as failure:
        await work
    return failure.value.code


async def assert_transfers(sender, receiver):
    data = random.randbytes(100_000)
    _, got = await asyncio.gather(sender.send_bytes(data, "next"), receiver.receive_bytes())
    assert got == (data, "next")


@pytest.mark.timeout(900)
def test_large_transfer_arrives_intact_with_progress(cluster):
    """Set AURORA_TEST_TRANSFER_BYTES=100000000 for a run that takes minutes."""
    size = int(os.environ.get("AURORA_TEST_TRANSFER_BYTES", 4_000_000))
    asyncio.run(check_large_transfer(cluster, random.randbytes(size)))


async def check_large_transfer(cluster, data):
    sent, received, buffered = [], [], []
    async with channels(cluster) as (near, far):

        def on_sent(progress):
            sent.append(progress)
            buffered.append(near._sender._raw.bufferedAmount)

        _, got = await asyncio.gather(
            near.send_bytes(data, {"shape": [4]}, on_sent),
            far.receive_bytes(on_progress=received.append),
        )
    assert got.data == data and got.description == {"shape": [4]}
    assert max(buffered) <= MIB + 65536
    for reports in (sent, received):
        counts = [report.bytes for report in reports]
        assert len(counts) > 10 and counts == sorted(set(counts))
        assert reports[-1] == (len(data), len(data), {"shape": [4]})


async def test_transfers_keep_their_order_in_both_directions_beside_messages(cluster):
    blocks = [random.randbytes(size) for size in (200_000, 0, 1, 65536, 65537)]
    async with channels(cluster, ordered=False, max_retransmits=0) as (near, far):
        sending = [start(end.send_bytes(block, index))
                   for end in (near, far) for index, block in enumerate(blocks)]
        await near.send("an ordinary message")
        assert await far.receive() == "an ordinary message"
        assert not any(task.done() for task in sending)
        lose_first(near, "DataChunk")
        got = await asyncio.gather(*(end.receive_bytes() for end in (near, far) for _ in blocks))
        await asyncio.gather(*sending)
        assert got == [(block, index) for index, block in enumerate(blocks)] * 2
        assert near.client.called.empty() and far.client.called.empty()
        assert len(near.raw.transport._data_channels) == 3


async def test_any_buffer_is_sent_and_bad_arguments_are_named(cluster):
    numpy = pytest.importorskip("numpy")
    matrix = numpy.arange(12, dtype=">f4").reshape(3, 4)
    async with channels(cluster) as (near, far):
        for data in (matrix, matrix.T, matrix[:0], array.array("d", [1]), memoryview(b"abc")[::2]):
            _, got = await asyncio.gather(near.send_bytes(data), far.receive_bytes(math.inf))
            assert got == (data.tobytes(), None)
        for bad in ({"data": "text"}, {"data": numpy.array([{}])}, {"description": {1}},
                    {"description": "\u00e4" * 8192}, {"description": math.nan},
                    {"on_progress": 1}, {"on_progress": asyncio.sleep}):
            with pytest.raises(AuroraArgumentError, match=f"^{next(iter(bad))}: "):
                await near.send_bytes(**{"data": b"", **bad})
        for limit in (-1, None, "1", math.nan):
            with pytest.raises(AuroraArgumentError, match="^max_bytes: "):
                await far.receive_bytes(limit)


async def test_too_large_fails_both_sides(cluster):
    async with channels(cluster) as (near, far):
        sending = start(near.send_bytes(b"1234"))
        assert [await code_of(far.receive_bytes(3)), await code_of(sending)] == ["too-large"] * 2
        await asyncio.gather(near.send_bytes(b"1234"), far.receive_bytes(4, lambda _: 1 / 0))


@pytest.mark.parametrize("who", [0, 1], ids=["sender", "receiver"])
async def test_cancelling_fails_the_other_side_and_spares_later_transfers(cluster, who):
    async with channels(cluster) as (near, far):
        tasks = [
            start(near.send_bytes(bytes(8 * MIB))),
            start(far.receive_bytes(on_progress=lambda now: now.bytes and tasks[who].cancel())),
        ]
        assert await code_of(tasks[1 - who]) == "cancelled"
        await assert_transfers(near, far)


async def test_cancelled_waiting_calls_take_nothing(cluster):
    async with channels(cluster) as (near, far):
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(far.receive_bytes(), 0.01)
        offered, queued = start(near.send_bytes(b"a")), start(near.send_bytes(b"b"))
        await until(lambda: far._receiver._offer)
        queued.cancel()
        offered.cancel()
        await until(lambda: not far._receiver._offer)
        await assert_transfers(near, far)


@pytest.mark.parametrize("who", [0, 1], ids=["sender", "receiver"])
async def test_closing_fails_all_transfers_and_leaves_nothing(cluster, who):
    async with channels(cluster) as ends:
        near, far = ends
        await near.client.connect("two")  # keeps the call
        tasks = [start(near.send_bytes(bytes(8 * MIB))) for _ in range(2)] + [
            start(far.receive_bytes(on_progress=lambda now: now.bytes and ends[who].close())),
            start(far.receive_bytes()), start(near.receive_bytes()),
        ]
        for work in (*tasks, near.send_bytes(b""), far.receive_bytes()):
            assert await code_of(work) == "unavailable"
        await until(lambda: all(len(end.raw.transport._data_channels) == 1 for end in ends))
        # The next channels get the same streams, as they do after 128 others.
        near.raw.transport._data_channel_id = near.raw.id
        await far.client.called.get()
        again = await near.client.connect("two")
        near.raw.transport._data_channel_id = near.raw.id
        await assert_transfers(again, await far.client.called.get())


async def test_transfer_channel_does_not_keep_the_call(cluster, monkeypatch):
    monkeypatch.setattr(call, "IDLE_S", 0.05)
    async with channels(cluster) as (near, far):
        near._transfers._create_channel("999", protocol="aurora-transfer")
        await until(lambda: len(far.raw.transport._data_channels) == 2)
        near.close()
        await until(lambda: near.raw.transport.state == far.raw.transport.state == "closed")


async def test_transfer_fails_with_the_close_reason(cluster):
    async with channels(cluster) as (near, far):
        tasks = [start(near.send_bytes(b"x")), start(near.receive_bytes())]
        await until(lambda: far._receiver._offer)
        near.client._calls._calls["two"][0].fail("no-path", "no network path to the peer")
        assert [await code_of(task) for task in tasks] == ["no-path"] * 2


@pytest.mark.parametrize("closed", ["channel", "client"])
@pytest.mark.parametrize("fault", ["none", "loss", "busy"])
async def test_sender_succeeds_if_the_receiver_closes_at_once(cluster, monkeypatch, closed, fault):
    """Neither the call's end nor close() may come before the lost confirmation is repeated."""
    monkeypatch.setattr(call, "IDLE_S", 0.05)
    monkeypatch.setattr(call, "CLOSING_MAX_S", 0.5)
    async with channels(cluster) as (near, far):
        other = await far.client.connect("one") if fault == "busy" else None

        def disturb(progress):
            if progress.bytes == progress.total_bytes and fault == "loss":
                lose_first(far, "DataChunk")
            elif progress.bytes == progress.total_bytes and other:
                for _ in range(8):
                    other.raw.send(bytes(65536))  # keeps the confirmation in the send buffer

        sending = start(near.send_bytes(bytes(200_000)))
        await far.receive_bytes(on_progress=disturb)
        if closed == "client":
            await far.client.close()
        else:
            far.close()
        await sending
        assert await close_code(near) is None


async def test_confirmation_survives_a_close_that_overtakes_it(cluster):
    """A browser closes the parent channel without waiting for the transfer channel."""
    async with channels(cluster) as (near, far):
        other = await far.client.connect("one")
        sending = start(near.send_bytes(b"x"))
        await far.receive_bytes(on_progress=lambda now: now.bytes and [
            other.raw.send(bytes(65536)) for _ in range(16)
        ])
        far.raw.close()
        await sending


async def test_sender_waits_for_the_last_byte_to_arrive(cluster):
    async with channels(cluster) as (near, far):
        releases = []
        sending = start(near.send_bytes(b"x"))
        receiving = start(far.receive_bytes(on_progress=lambda _: releases.append(pause(far))))
        await until(lambda: near._sender._current and near._sender._current.is_sent)
        assert not (await asyncio.wait({sending}, timeout=0.1))[0]
        releases[0]()
        await until(lambda: len(releases) == 2)
        releases[1]()
        await asyncio.gather(sending, receiving)


async def test_busy_path_survives_late_responses_to_consent_checks(cluster, monkeypatch):
    """A transfer fills the queues on its path, which delays these responses."""
    monkeypatch.setattr("aioice.ice.CONSENT_INTERVAL", 0.05)
    monkeypatch.setattr("aioice.ice.CONSENT_FAILURES", 3)
    async with channels(cluster) as (near, far):
        late = []
        monkeypatch.setattr("aioice.stun.Transaction.response_received", lambda *_: late.append(1))
        while len(late) < 10:
            await assert_transfers(near, far)
        assert await close_code(near) == "no-path"  # without data, only the checks count


async def test_wire_format_with_a_transfer_channel_that_precedes_its_parent(cluster):
    async with channels(cluster) as (near, far):
        connection, replies = near.client._calls._calls["two"][0]._connection, asyncio.Queue()
        raw = connection.createDataChannel("41", protocol="aurora-transfer")
        raw.on("message", replies.put_nowait)
        await until(lambda: raw.readyState == "open")
        raw.send('{"type":"offer","id":1,"size":3,"description":["a"]}')
        connection.createDataChannel("parent", id=41)
        receiving = start((await far.client.called.get()).receive_bytes())
        assert json.loads(await replies.get()) == {"type": "accept", "id": 1}
        raw.send(b"abc")
        assert json.loads(await replies.get()) == {"type": "done", "id": 1}
        assert await receiving == (b"abc", ["a"])
