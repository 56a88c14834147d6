# SPDX-License-Identifier: Apache-2.0
"""Sends every kind of value through each route of the Python client. A value must arrive as it was
at the call, or the call must raise."""

import array
import asyncio
import collections.abc
import contextlib
import dataclasses
import datetime
import decimal
import enum
import os
import random
import ssl
import types

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from test_python_room_messages import members
from test_python_rtc import until
from aurora_p2p import AsyncAuroraP2PClient, AuroraError, AuroraRefused
from aurora_p2p.base.encoding import copy_bytes

numpy = pytest.importorskip("numpy")
pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network")]

SEED = int(os.environ.get("SEED", "1"))


def cycle():
    items = []
    items.append({"items": items})
    return items


# Functions that create a value, each with what must arrive.
CARRIED = [
    *((lambda one=one: one, one) for one in (None, True, 0, -1.5, 2**53, "", 'a"1":\\\n\0é😀')),
    (lambda: (1, (2,)), [1, [2]]),
    (lambda: collections.namedtuple("Point", "x y")(1, 2), [1, 2]),
    (lambda: collections.Counter("aa"), {"a": 2}),
    (lambda: enum.IntEnum("Level", "LOW").LOW, 1),
    (lambda: {1: "a", "2": "b", None: "c"}, {"1": "a", "2": "b", "null": "c"}),
    (lambda: numpy.float32(0.5), 0.5),
    (lambda: numpy.int64(3), 3),
    (lambda: numpy.bool_(True), True),
    (lambda: [numpy.uint8([[1], [2]])], [[[1], [2]]]),
]  # fmt: skip
# Functions that create a value whose contents JSON loses.
LOST = [
    lambda: {1}, lambda: iter([1]), lambda: range(2), lambda: len, object, lambda: 1j,
    lambda: ValueError("a"), lambda: decimal.Decimal(1), lambda: datetime.date(2020, 1, 1),
    dataclasses.make_dataclass("Box", [("size", int, 1)]), lambda: {(1, 2): 3},
    lambda: float("nan"), lambda: numpy.float32("inf"), lambda: [numpy.float32([1, "nan"])],
    lambda: {1: "a", "1": "b"}, lambda: {"1.5": "a", 1.5: "b"}, lambda: {None: 1, "null": 2},
    lambda: {True: 1, "true": 2}, lambda: {False: 1, "false": 2},
    lambda: [b"a"], lambda: [bytearray(1)], lambda: [array.array("f", [1])],
    lambda: [(one for one in [1])],
]  # fmt: skip
UNLOCATED = [cycle, lambda: "\ud800"]  # their errors have no path
BUFFERS = [
    bytes, bytearray, lambda data: memoryview(bytearray(data)).toreadonly(),
    lambda data: memoryview(numpy.frombuffer(data, "uint8").repeat(2))[::2],
]  # fmt: skip


def overwrite(value, depth=0):
    """Changes everything that can change."""
    if isinstance(value, memoryview):
        overwrite(value.obj)
    elif isinstance(value, bytearray):
        value[:] = bytes(len(value))
    elif isinstance(value, numpy.ndarray):
        value.fill(0)
    elif isinstance(value, (list, dict)) and depth < 9:
        for one in value.values() if isinstance(value, dict) else value:
            overwrite(one, depth + 1)
        value.clear()


def overwritten(value, coroutine):
    """Changes the value before the coroutine has started."""
    overwrite(value)
    return coroutine


def bury(chance, depth, value, expected=None):
    """Puts a value at a random place. Returns the whole, what must arrive, and the path."""
    if depth == 0:
        return value, expected, ""
    inner, arrives, path = bury(chance, depth - 1, value, expected)
    create, sibling = chance.choice(CARRIED)
    if chance.random() < 0.5:
        return [create(), inner], [sibling, arrives], f"[1]{path}"
    return {"a": create(), "b": inner}, {"a": sibling, "b": arrives}, f"['b']{path}"


async def check_json(route):
    print(f"{route.__name__}: seed {SEED}")
    chance = random.Random(SEED)
    for depths in ([0], [1, 2, 3]):
        for create, arrives in CARRIED:
            value, expected, _ = bury(chance, chance.choice(depths), create(), arrives)
            assert await route(value) == expected
        for create in LOST + UNLOCATED:
            value, _, path = bury(chance, chance.choice(depths), create())
            if route.__name__ == "reply" and isinstance(value, collections.abc.Iterator):
                assert await route(value) == [1]  # which is a stream
                continue
            with pytest.raises(AuroraError, match="JSON") as caught:
                await route(value)
            assert create in UNLOCATED or path in str(caught.value)


async def check_buffers(route):
    print(f"{route.__name__}: seed {SEED}")
    for size in (0, 100, 170_000):
        for create in BUFFERS:
            data = random.Random(SEED).randbytes(size)
            assert await route(create(data)) == data


@contextlib.asynccontextmanager
async def peers(cluster):
    """Yields a client, and a worker whose function is `handle`."""
    url = cluster.start(1)[0].url("")
    async with AsyncAuroraP2PClient(url, "anna", 0) as anna:
        async with AsyncAuroraP2PClient(url, "ben", 0) as ben:
            scene = types.SimpleNamespace(anna=anna, ben=ben)
            ben.answer(lambda data: scene.handle(data))
            await ben.receive(0)
            await ben.start_heartbeat()
            scene.handle = lambda _: None
            await anna.ask(to="ben", wait=True)
            yield scene


async def test_messages_and_metadata(cluster):
    async def send(value, wait=False):
        await overwritten(value, anna.send("ben", value, wait=wait))
        async with await ben.receive(60) as message:
            return message.data

    async def enqueue(value):
        return await send(value, wait=True)

    async def publish(value):
        await overwritten(value, anna.publish("group", data=value))
        return await published.get()

    async def register(value):
        await overwritten(value, anna.register(["a"], {"value": value}))
        return (await ben.discover("a"))[0].metadata["value"]

    async with peers(cluster) as scene:
        anna, ben, published = scene.anna, scene.ben, asyncio.Queue()
        await ben.join("group", lambda _, data: published.put_nowait(data))
        for route in (send, enqueue, publish, register):
            await check_json(route)


async def test_jobs(cluster):
    async def ask(value):
        scene.handle = got.append
        await overwritten(value, scene.anna.ask(None, value, to="ben"))
        return got.pop()

    async def parts(value):
        scene.handle = got.append
        assert [one async for one in overwritten(value, scene.anna.parts(None, value, to="ben"))]
        return got.pop()

    async def blocking_parts(value):
        scene.handle = got.append
        iterator = overwritten(value, scene.anna.sync.parts(data=value, to="ben"))
        await asyncio.to_thread(list, iterator)
        return got.pop()

    async def answer(value):
        scene.handle = lambda _: value
        return await scene.anna.ask(to="ben")

    async def part(value):
        def generate(_):
            yield 0  # keeps ask() from joining strings
            yield value
            overwrite(value)

        scene.handle = generate
        return (await scene.anna.ask(to="ben"))[1]

    got = []
    async with peers(cluster) as scene:
        for route in (ask, parts, blocking_parts, answer, part):
            await check_json(route)
            await check_buffers(route)


async def test_rooms_requests_and_transfers(cluster):
    async def send(value):
        await overwritten(value, anna.send(value))
        await until(lambda: ben.got)
        return ben.got.pop()

    async def request(value):
        ben.handle_requests(lambda request: ben.got.append(request.data))
        await overwritten(value, to_ben.request(value))
        return ben.got.pop()

    async def reply(value):
        ben.handle_requests(lambda _: value)
        return (await to_ben.request(None)).data

    async def transfer(value):
        sending = overwritten(value, to_ben.send_bytes(value))
        return (await asyncio.gather(to_anna.receive_bytes(), sending))[0].data

    async def describe(value):
        sending = overwritten(value, to_ben.send_bytes(b"", value))
        return (await asyncio.gather(to_anna.receive_bytes(), sending))[0].description

    async with members(cluster, {}, {}) as (anna, ben):
        to_ben, to_anna = anna.members[ben.member_id], ben.members[anna.member_id]
        for route in (send, request, reply, describe):
            await check_json(route)
        for route in (send, request, reply, transfer):
            await check_buffers(route)


async def test_metadata_of_a_member_is_that_of_the_call(cluster):
    async with peers(cluster) as scene:
        with pytest.raises(AuroraError, match="collide"):
            await scene.anna.join_room("room", metadata={1: "a", "1": "b"})
        metadata = {"scores": [numpy.int8(1)]}
        anna = await overwritten(metadata, scene.anna.join_room("room", metadata=metadata))
        ben = await scene.ben.join_room("room")
        await until(lambda: ben.members)
        assert ben.members[anna.member_id].metadata == {"scores": [1]}


def test_bytes_are_not_copied_and_pointers_are_not_sent():
    data = bytes(100)
    assert copy_bytes(data).obj is data and copy_bytes(memoryview(data)[1:]).obj is data
    assert len(copy_bytes(numpy.zeros(1, [("O", "uint8")]))) == 1
    for dtype in (object, [("name", object)]):
        with pytest.raises(AuroraError, match="Python objects"):
            copy_bytes(numpy.zeros(1, dtype))


async def test_every_exception_of_a_job_is_logged(cluster, caplog):
    def fail(_):
        raise error

    async with peers(cluster) as scene:
        scene.handle = fail
        for error, status in [(ValueError("a"), 400), (TypeError("b"), 400), (OSError("c"), 500),
                              (ssl.SSLCertVerificationError("d"), 500),
                              (type("NotJson", (OSError, ValueError), {})("e"), 500)]:  # fmt: skip
            with pytest.raises(AuroraRefused) as caught:
                await scene.anna.ask(to="ben")
            assert caught.value.status == status
            assert [one.exc_info[1] for one in caplog.records if one.exc_info].count(error) == 1
