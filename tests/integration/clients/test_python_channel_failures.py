# SPDX-License-Identifier: Apache-2.0
"""A Python program does not fail silently: callbacks that raise, messages that nobody reads, and a
token that cannot answer calls."""

import asyncio
import contextlib
import gc
import logging
import math

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from test_public_token_clients import site, token  # noqa: F401 (a fixture)
from test_python_rooms import NAME, assert_connected, clients, join
from test_python_rtc import assert_works, close_code, lose_first, offer, pair, tap  # noqa: F401
from test_python_rtc import until
from aurora_p2p import AsyncAuroraP2PClient, AuroraArgumentError, AuroraLinkError
from aurora_p2p.channel import channel as channel_module
from aurora_p2p.room import room_contacts

pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network")]

SECRET = "text of the exception"
LIMIT_BYTES = 20_000


@pytest.fixture(autouse=True)
def quick_checks(monkeypatch):
    monkeypatch.setattr(channel_module, "HANDOVER_S", 0.01)


@contextlib.asynccontextmanager
async def worker_and_caller(cluster, *callbacks, **options):
    url = cluster.start(1)[0].url("")
    async with AsyncAuroraP2PClient(url, "worker", 0, **options) as worker:
        worker.called = asyncio.Queue()
        for callback in callbacks or [worker.called.put_nowait]:
            worker.on("connection", callback)
        await worker.start_heartbeat()
        async with AsyncAuroraP2PClient(url, "caller", 0) as caller:
            yield worker, caller


def fail(_channel):
    raise ValueError(SECRET)


async def echo(channel):
    async for message in channel:
        await channel.send(message)


async def assert_echoes(channel):
    await channel.send("ping")
    assert await channel.receive() == "ping"


def warnings(caplog):
    return [one.getMessage() for one in caplog.records if one.levelno == logging.WARNING]


@pytest.fixture(name="judged")
def judged_channels(monkeypatch):
    """A queue of the channels on which the client has decided, after a callback's exception."""
    judged, decide = asyncio.Queue(), channel_module.Channel._close_if_unread

    def record(channel):
        decide(channel)
        judged.put_nowait(channel)

    monkeypatch.setattr(channel_module.Channel, "_close_if_unread", record)
    return judged


# --- Callbacks that raise ---


async def test_exception_closes_the_only_channel_with_a_reason_on_both_sides(cluster, caplog):
    async def serve(channel):
        await channel.receive_bytes()
        lose_first(channel, "DataChunk")
        await channel.send("last words")
        fail(channel)

    accepted = asyncio.Queue()
    async with worker_and_caller(cluster, accepted.put_nowait, serve) as (worker, caller):
        sent = tap(worker)
        channel = await caller.connect("worker")
        other = await accepted.get()
        await channel.send_bytes(b"request")
        with pytest.raises(AuroraLinkError) as failure:
            await channel.receive_bytes()
        assert await channel.receive() == "last words"
        assert failure.value.code == await close_code(channel) == "refused"
        assert await close_code(other) == "refused"
        assert "end" in sent[-1] and SECRET not in str(sent) and SECRET in caplog.text


async def test_connection_stays_until_a_slow_end_message_has_arrived(cluster, monkeypatch):
    monkeypatch.setattr("aurora_p2p.call.call.CLOSING_MAX_S", 600)
    async with worker_and_caller(cluster, fail) as (worker, caller):
        held, send = asyncio.Queue(), worker.send
        worker.send = lambda to, data: held.put(data) if "end" in data["rtc"] else send(to, data)
        channel = await caller.connect("worker")
        end = await held.get()
        await channel.send("an acknowledgement proves that the connection is still there")
        await channel.arrived()
        await send("caller", end)
        assert await close_code(channel) == "refused"


async def test_exception_spares_the_other_channels_of_the_call(cluster):
    async def serve(channel):
        await (echo if channel.label == "innocent" else fail)(channel)

    async with worker_and_caller(cluster, serve) as (_, caller):
        innocent = await caller.connect("worker", label="innocent")
        channel = await caller.connect("worker")
        assert await close_code(channel) == "refused" and SECRET not in str(channel.close_reason)
        await assert_echoes(innocent)
        innocent.close()
        assert await close_code(innocent) is None


async def test_stored_channel_that_nothing_reads_is_closed(cluster):
    stored = []

    async def read_and_fail(channel):
        stored.append(channel)
        fail(await channel.receive())

    async with worker_and_caller(cluster, read_and_fail) as (_, caller):
        channel = await caller.connect("worker")
        await channel.send("request")
        assert await close_code(channel) == stored[0].close_reason.code == "refused"


@pytest.mark.parametrize("reader", ["task", "callback", "raw"])
async def test_other_reader_keeps_the_channel(cluster, judged, reader):
    def hand_over(channel):
        if reader == "task":
            asyncio.ensure_future(echo(channel))
        elif reader == "raw":
            channel.raw.on("message", channel.raw.send)
        fail(channel)

    callbacks = [hand_over, echo] if reader == "callback" else [hand_over]
    async with worker_and_caller(cluster, *callbacks) as (_, caller):
        channel = await caller.connect("worker")
        assert (await judged.get()).is_open
        await assert_echoes(channel)


@pytest.mark.parametrize("place", ["connection", "join"])
async def test_callback_that_is_busy_keeps_the_channel(cluster, judged, place):
    loaded = asyncio.Event()

    async def load_model(_channel):
        await loaded.wait()

    if place == "connection":
        async with worker_and_caller(cluster, fail, load_model) as (_, caller):
            await caller.connect("worker")
            assert (await judged.get()).is_open
            loaded.set()
    else:
        async with clients(*[cluster.start(1)] * 2) as (a, b):
            room = await a.join_room(NAME)
            room.on("join", fail)
            room.on("join", load_model)
            await b.join_room(NAME)
            assert (await judged.get()).is_open
            loaded.set()


async def test_busy_task_that_read_with_a_timeout_keeps_the_channel_until_it_ends(cluster, judged):
    has_read, may_end, tasks = asyncio.Event(), asyncio.Event(), []

    async def work(channel):
        await asyncio.wait_for(channel.receive(), 60)
        has_read.set()
        await may_end.wait()

    async def hand_over(channel):
        tasks.append(asyncio.ensure_future(work(channel)))
        await has_read.wait()
        fail(channel)

    async with worker_and_caller(cluster, hand_over) as (_, caller):
        channel = await caller.connect("worker")
        await channel.send("request")
        assert (await judged.get()).is_open
        may_end.set()
        assert await close_code(channel) == "refused"


async def test_pending_transfer_keeps_the_channel(cluster, judged):
    tasks = []

    def hand_over(channel):
        tasks.append(asyncio.ensure_future(channel.receive_bytes()))
        fail(channel)

    async with worker_and_caller(cluster, hand_over) as (_, caller):
        channel = await caller.connect("worker")
        assert (await judged.get()).is_open
        await channel.send_bytes(b"tensor")
        assert (await tasks[0]).data == b"tensor"


async def test_room_reconnects_with_growing_delays_after_an_exception(cluster, monkeypatch):
    counts, reasons, unreachable = [], [], []
    monkeypatch.setattr(room_contacts, "retry_s", lambda count: counts.append(count) or 0.05)
    monkeypatch.setattr(room_contacts, "STABLE_S", 600)
    async with clients(*[cluster.start(1)] * 2) as (a, b):
        one, two = await a.join_room(NAME), await b.join_room(NAME)
        for room in (one, two):
            room.on("leave", lambda channel: reasons.append(channel.close_reason))
            room.on("unreachable", lambda *event: unreachable.append(event))
        one.on("join", fail)
        await until(lambda: len(reasons) >= 6)
        assert {reason.code for reason in reasons} == {"refused"} and max(counts) >= 2
        assert not unreachable


# --- Unread messages ---


@pytest.mark.parametrize("value", [0, -1, True, None, "64", math.nan])
def test_invalid_limit_is_rejected(value):
    with pytest.raises(AuroraArgumentError, match="^max_unread_bytes: "):
        AsyncAuroraP2PClient("127.0.0.1:1", max_unread_bytes=value)


async def test_channel_with_the_most_unread_bytes_closes(cluster, caplog):
    async with worker_and_caller(cluster, max_unread_bytes=LIMIT_BYTES) as (worker, caller):
        large, small = await caller.connect("worker"), await caller.connect("worker")
        large_end, small_end = await worker.called.get(), await worker.called.get()
        for _ in range(5):  # messages that were read do not count
            await small.send(bytes(9_000))
            await small_end.receive()
        await large.send(bytes(15_000))
        await large.arrived()
        await small.send(bytes(6_000))
        assert [await close_code(large), await close_code(large_end)] == ["refused"] * 2
        assert await small_end.receive() == bytes(6_000) and small.is_open
        assert ["max_unread_bytes" in text for text in warnings(caplog)] == [True]


async def test_empty_messages_count_and_rooms_share_the_limit(cluster):
    async with worker_and_caller(cluster, max_unread_bytes=LIMIT_BYTES) as (worker, caller):
        one, two = await join(worker), await join(caller)
        await assert_connected(one, two)
        member, channel = two.members[one.member_id], await caller.connect("worker")
        for _ in range(200):
            await member.send(b"")
        await member.arrived()
        await channel.send(bytes(9_000))
        assert await close_code(member) == "refused" and channel.is_open


async def test_closed_channel_counts_only_while_the_program_has_it(cluster):
    async def leave_unread(size):
        channel = await caller.connect("worker")
        await channel.send(bytes(size))
        channel.close()
        other = await worker.called.get()
        await until(lambda: other.raw.readyState == "closed")
        return other

    async with worker_and_caller(cluster, max_unread_bytes=LIMIT_BYTES) as (worker, caller):
        channel, other = await caller.connect("worker"), await worker.called.get()
        kept = await leave_unread(15_000)
        gc.disable()
        try:
            await leave_unread(9_000)
            assert await close_code(kept) == "refused"
            await channel.send(bytes(15_000))
            assert await other.receive() == bytes(15_000)
        finally:
            gc.enable()


async def test_client_that_closes_at_once_still_sends_the_reason(cluster):
    async with worker_and_caller(cluster, max_unread_bytes=1) as (worker, caller):
        channel, other = await caller.connect("worker"), await worker.called.get()
        lose_first(other, "DataChunk")
        await other.send("delays the closing")
        await channel.send("too much")
        await until(lambda: other.close_reason)
        await worker.close()
        assert await channel.receive() and await close_code(channel) == "refused"


async def test_listener_on_raw_gets_early_messages_and_is_a_reader(cluster, caplog):
    async with worker_and_caller(cluster, max_unread_bytes=LIMIT_BYTES) as (worker, caller):
        channel, other, got = await caller.connect("worker"), await worker.called.get(), []
        messages = ["first", "second", *(bytes([number]) * 9_000 for number in range(5))]
        for message in messages:
            if message == messages[2]:
                await channel.arrived()
                other.raw.on("message", got.append)
                await until(lambda: got)
            await channel.send(message)
        await until(lambda: len(got) >= len(messages))
        assert got == messages and other.is_open and not warnings(caplog)
        await channel.send("for receive()")
        await other.receive()
        assert len(warnings(caplog)) == 1


async def test_messages_and_transfers_wait_for_their_first_reader(pair):  # noqa: F811
    async with pair as (one, two):
        channel, other = await one.connect("two"), await two.called.get()
        for sender, recipient in ((channel, other), (other, channel)):
            sending = asyncio.ensure_future(sender.send_bytes(b"tensor"))
            for text in "abc":
                await sender.send(text)
            await sender.arrived()
            await until(lambda: recipient._receiver._offer)
            assert await recipient.receive() == "a"
            assert (await recipient.receive_bytes()).data == b"tensor"
            await sending
        channel.close()
        await until(lambda: other.raw.readyState == "closed")
        for recipient in (channel, other):
            assert [message async for message in recipient] == ["b", "c"]


async def test_message_that_overtakes_the_opening_is_kept(pair):  # noqa: F811
    async with pair as (one, two):
        lose_first(await assert_works(await one.connect("two"), two), "DataChunk")
        opening = asyncio.ensure_future(one.connect("two", ordered=False))
        other = await two.called.get()
        await other.send("first")
        channel = await opening
        other.close()
        assert [message async for message in channel] == ["first"]


# --- Tokens and nodes ---


async def test_token_without_send_causes_one_warning(site, caplog):  # noqa: F811
    caplog.set_level(logging.INFO, "aurora.p2p")
    url, key = site.url(""), token(site, "read", "register")
    async with AsyncAuroraP2PClient(url, "worker", 0, api_key=key) as worker:
        worker.on("connection", echo)
        await worker.start_heartbeat()
        async with AsyncAuroraP2PClient(url, "caller", 0, api_key=token(site, "admin")) as caller:
            for session in "st":
                await caller.send("worker", offer(session, round=1))
            await until(lambda: sum("403" in text for text in caplog.messages) >= 3)
    assert ["`send`" in text for text in warnings(caplog)] == [True]


async def test_call_to_a_peer_without_a_connection_blames_no_mailbox(site):  # noqa: F811
    url, key = site.url(""), token(site, "public", "read", "register", "send")
    worker = {"peer_id": "worker", "address": "192.0.2.1", "port": 0}
    assert site.post("/register", worker, headers={"X-Api-Key": key}).ok
    async with AsyncAuroraP2PClient(url, "caller", 0, api_key=key) as caller:
        with pytest.raises(AuroraLinkError, match="it may have stopped") as raised:
            await caller.connect("worker")
    assert raised.value.code == "unavailable" and "message" not in str(raised.value)


@pytest.mark.parametrize("has_servers", [False, True])
async def test_timeout_of_connect_includes_waiting_for_a_node(cluster, has_servers):
    (node,) = cluster.start(1)
    async with AsyncAuroraP2PClient(node.url(""), "one", 0) as one:
        if has_servers:
            await one._calling().servers.refresh()
        node.kill()
        with pytest.raises(AuroraLinkError) as failure:
            await asyncio.wait_for(one.connect("two", timeout=0.5), 10)  # send() would wait 15 s
        assert failure.value.code == "timeout" and "online" not in str(failure.value)


@pytest.mark.parametrize("offline", ["caller", "worker"])
async def test_error_says_which_machine_has_no_network(cluster, monkeypatch, offline):
    """aioice ignores 127.0.0.1, so a machine with only loopback has no address for it."""
    addresses = iter([] if side == offline else ["127.0.0.2"] for side in ("caller", "worker") * 9)
    monkeypatch.setattr("aioice.ice.get_host_addresses", lambda **_: next(addresses))
    async with worker_and_caller(cluster) as (_, caller):
        with pytest.raises(AuroraLinkError) as raised:
            await caller.connect("worker")
    assert raised.value.code == "no-path"
    assert ("this machine has no network" in str(raised.value)) == (offline == "caller")
