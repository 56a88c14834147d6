# SPDX-License-Identifier: Apache-2.0
"""How Python's parts() and request() read a streamed reply, from a handler that is the test. The
frames follow clients/PROTOCOL.md."""

import asyncio
import json

import pytest

from mock_calls import MockCall, MockChannel, ignore_real_time, settle
from aurora_p2p import AuroraLinkError, Channel
from aurora_p2p.channel import part_reader, parts as part_rules
from aurora_p2p.channel.request_handler import RequestHandler


@pytest.fixture(autouse=True)
def no_real_time(monkeypatch):
    ignore_real_time(monkeypatch)


class Stream(MockCall):
    """A call whose `channel` belongs to the program."""

    def __init__(self):
        super().__init__(RequestHandler())
        self.requests.is_supported = True
        self.channel = Channel("worker", MockChannel("data"), lambda _: None)
        self.channel._requests, self._count = self.requests, 0

    def part(self, *values, **fields):
        for value in values:
            is_json = not isinstance(value, bytes)
            header = {"type": "part", "id": 1, "seq": self._count, "json": is_json, **fields}
            self.send(header, json.dumps(value).encode() if is_json else value)
            self._count += 1

    def finish(self, kind="end", **fields):
        self.send({"type": kind, "id": 1, "seq": self._count, **fields})

    def sent(self, kind):
        return [one for one in self.headers if one["type"] == kind]

    async def start(self, work):
        task = asyncio.ensure_future(work)
        await settle()
        return task

    async def read(self, **options):
        """Returns a task whose result is the data of each part, and then an error's code."""

        async def collect():
            got = []
            try:
                async for part in self.channel.parts(None, **options):
                    got.append(part.data)
            except AuroraLinkError as error:
                got.append(error.code)
            return got

        return await self.start(collect())


async def code_of(work):
    with pytest.raises(AuroraLinkError) as caught:
        await work
    return caught.value.code


async def test_frames_are_read_in_sequence_whatever_overtakes_them():
    stream = Stream()
    reading = await stream.read()
    stream.finish(seq=4)
    stream.part("last", seq=3)
    stream.part(b"cd", seq=2)
    stream.part("first", "duplicate", seq=0)
    await settle()
    assert stream.requests.sender.has_unfinished
    stream.part(b"ab", seq=1, size=4)
    assert await reading == ["first", b"abcd", "last"]
    assert [one["type"] for one in stream.headers] == ["request"]


async def test_plain_reply_is_one_part():
    stream = Stream()
    reading = await stream.read()
    stream.send({"type": "reply", "id": 1, "json": True}, b"[1,2]")
    assert await reading == [[1, 2]]


@pytest.mark.parametrize("cut, code, is_cancelled", [
    (lambda one: one.finish("error", code="failed"), "failed", False),
    (lambda one: one.finish("error", code="timeout"), "timeout", False),
    (lambda one: one.channel.raw.close(), "unavailable", True),
    (lambda one: (one.finish(seq=3), one.end()), "unavailable", False),
    (lambda one: (one.part(b"x", size=2), one.finish()), "failed", False),
    (lambda one: one.part(b"xx", size=1), "failed", True),
    (lambda one: one.part(b"{", json=True), "failed", True),
    (lambda one: one.part(b"", size=101), "too-large", True),
    (lambda one: one.send({"type": "reply", "id": 1}), "failed", True),
])  # fmt: skip
async def test_stream_that_is_cut_short_ends_with_an_error(cut, code, is_cancelled):
    stream = Stream()
    reading = await stream.read(max_bytes=100)
    stream.part(1, 2)
    cut(stream)
    assert await reading == [1, 2, code]
    assert bool(stream.sent("cancel")) == is_cancelled


async def test_complete_stream_stays_readable_after_its_call():
    stream = Stream()
    reading = await stream.read()
    stream.part(1, 2)
    stream.finish()
    stream.end()
    assert await reading == [1, 2]


async def test_timeout_ends_a_silent_stream():
    stream = Stream()
    assert await (await stream.read(timeout=0.001)) == ["timeout"] and stream.sent("cancel")


# --- Credit ---


async def test_credit_returns_only_for_what_the_program_has_read():
    stream = Stream()
    async with stream.channel.parts(None) as parts:
        first = await stream.start(parts.__anext__())
        stream.part(*[bytes(32_000)] * 100)
        await first
        await settle()
        assert stream.sent("more") == []
        for _ in range(7):
            await parts.__anext__()
        (more,) = stream.sent("more")
        assert 8 * 33_024 < more["bytes"] < 8 * 33_124


async def test_slow_reader_returns_a_little_credit(monkeypatch):
    monkeypatch.setattr(part_reader, "CREDIT_DELAY_S", 0.001)
    stream = Stream()
    reading = await stream.read()
    stream.part(1)
    for _ in range(10_000):
        if not stream.sent("more"):
            await asyncio.sleep(0.001)
    stream.finish()
    assert await reading == [1] and len(stream.sent("more")) == 1


async def test_handler_that_ignores_its_credit_cannot_fill_the_memory():
    stream = Stream()
    reading = await stream.read()
    stream.part(*[b""] * 5000)
    assert stream.sent("cancel")
    *got, code = await reading
    assert code == "failed" and stream.headers[0]["window"] / 1100 < len(got) < 4200


# --- Cancellation ---


async def test_break_cancels_even_if_the_iterator_is_kept():
    stream = Stream()
    parts = stream.channel.parts(None)
    asyncio.get_running_loop().call_soon(stream.part, 1, 2)
    async for _ in parts:
        break
    await settle()
    assert stream.sent("cancel")
    assert await code_of(parts.__anext__()) == "cancelled"


@pytest.mark.parametrize("is_between_parts", [False, True])
async def test_cancelled_task_cancels_even_if_the_iterator_is_kept(is_between_parts):
    async def read():
        await parts.__anext__()
        await asyncio.Event().wait()

    stream = Stream()
    parts = stream.channel.parts(None)
    reading = await stream.start(read())
    if is_between_parts:
        stream.part(1)
        await settle()
    reading.cancel()
    await settle()
    assert reading.cancelled() and stream.sent("cancel")
    assert await code_of(parts.__anext__()) == "cancelled"


async def test_each_part_may_be_read_by_a_task_of_its_own():
    stream = Stream()
    async with stream.channel.parts(None) as parts:
        for value in (1, 2):
            reading = await stream.start(parts.__anext__())
            stream.part(value)
            assert (await reading).data == value
    assert stream.sent("cancel")


async def test_another_task_can_close_the_iterator_during_a_read():
    stream = Stream()
    parts = stream.channel.parts(None)
    reading = await stream.start(parts.__anext__())
    await parts.aclose()
    assert stream.sent("cancel") and await code_of(reading) == "cancelled"


# --- Joining ---


@pytest.mark.parametrize("parts, joined", [
    (["a", "b"], "ab"), ([b"a", b"b"], b"ab"), (["a", b"b", 1], ["a", b"b", 1]), ([1], [1]),
    ([], None),
])  # fmt: skip
async def test_request_joins_the_parts(parts, joined):
    stream = Stream()
    request = await stream.start(stream.channel.request(None))
    for index, part in enumerate(parts):
        stream.part(part, description=index)
    stream.finish()
    assert await request == (joined, 0 if parts else None)


@pytest.mark.parametrize("part, count", [(b"12345", 2), ("12345", 2), (1234, 2), (b"", 5)])
async def test_joined_parts_are_limited(part, count, monkeypatch):
    monkeypatch.setattr(part_rules, "JOINED_MAX_PARTS", 5)
    stream = Stream()
    request = await stream.start(stream.channel.request(None, max_bytes=10))
    stream.part(*[part] * count)
    await settle()
    assert not request.done()
    stream.part(part)
    assert await code_of(request) == "too-large" and stream.sent("cancel")
