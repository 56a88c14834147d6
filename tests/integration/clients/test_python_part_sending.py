# SPDX-License-Identifier: Apache-2.0
"""How a Python handler streams a reply, to a caller that is the test. The frames follow
clients/PROTOCOL.md."""

import asyncio
import contextlib
import http.client
import io
import json
import mmap
import os
import sqlite3
import tempfile
import threading
import types

import pytest

from mock_calls import MockCall, ignore_real_time, settle
from aurora_p2p import Transfer
from aurora_p2p.channel import part_source, request_handler

WINDOW = 4 << 20


async def until(condition):
    async def poll():
        while not condition():
            await asyncio.sleep(0.001)

    await asyncio.wait_for(poll(), 60)


@pytest.fixture
def serve(monkeypatch):
    """Returns a function that makes a handler, and a call to it with one request."""
    ignore_real_time(monkeypatch)
    handler = request_handler.RequestHandler()

    def start(function, concurrency=1, queue=64, window=WINDOW):
        handler.replace(function, concurrency, queue, 1 << 20)
        call = MockCall(handler)
        call.handler = handler
        call.request(b"", **({"window": window} if window else {}))
        return call

    yield start
    handler.threads.release()


def frames(call, number=1):
    """Returns the header, data and cost of each `part` frame, in order."""
    found = []
    for frame in call.small.sent + call.parts.sent:
        line, _, data = frame.partition(b"\n")
        if (header := json.loads(line))["type"] == "part" and header["id"] == number:
            assert len(frame) <= 65536
            found.append((header, data, len(frame) + 1024))
    found.sort(key=lambda one: one[0]["seq"])
    assert [one[0]["seq"] for one in found] == list(range(len(found)))
    return found


async def last_frame(call, number=1):
    def find():
        return [one for one in call.headers if one["type"] != "part" and one["id"] == number]

    await until(find)
    (header,) = find()
    assert header.get("seq", 0) == len(frames(call, number))
    return header


class Endless:
    """Generators that record what happens to them."""

    def __init__(self, part=1):
        self.part, self.count, self.is_closed = part, 0, False

    def plain(self, _):
        try:
            while True:
                self.count += 1
                yield self.part
        finally:
            self.is_closed = True

    async def asynchronous(self, _):
        try:
            while True:
                self.count += 1
                yield self.part
        finally:
            await asyncio.sleep(0)
            self.is_closed = True


def generator(_):
    yield from "ab"


async def async_generator(_):
    for letter in "ab":
        yield letter


async def returns_generator(request):
    return generator(request)


class Iterable:
    def __aiter__(self):
        return async_generator(None)


KINDS = pytest.mark.parametrize("kind", ["plain", "asynchronous"])


@pytest.mark.parametrize("function", [
    generator, async_generator, returns_generator, lambda _: map(str.lower, "AB"),
    lambda request: async_generator(request), lambda _: Iterable(),
])  # fmt: skip
async def test_every_kind_of_iterator_is_streamed(serve, function):
    call = serve(function)
    assert await last_frame(call) == {"type": "end", "id": 1, "seq": 2}
    assert [data for _, data, _ in frames(call)] == [b'"a"', b'"b"']
    assert call.handler.queue.held_count == 0 and not call.requests._caller.unfinished


async def test_description_of_a_stream_goes_to_its_first_part(serve):
    call = serve(lambda _: Transfer(iter([1, 2, Transfer(3, "own")]), "first"))
    await last_frame(call)
    assert [one[0]["description"] for one in frames(call)] == ["first", None, "own"]


async def test_reused_buffer_is_sent_as_it_was_at_its_yield(serve):
    def fill(_):
        buffer = bytearray(100_000)
        for value in (b"a", b"b"):
            buffer[:] = value * len(buffer)
            yield buffer

    call = serve(fill)
    await last_frame(call)
    assert b"".join(data for _, data, _ in frames(call)) == b"a" * 100_000 + b"b" * 100_000
    assert [one[0].get("size") for one in frames(call)] == [100_000, None, None] * 2


@pytest.mark.parametrize("create", [
    io.BytesIO, tempfile.TemporaryFile, tempfile.NamedTemporaryFile, tempfile.SpooledTemporaryFile,
])  # fmt: skip
async def test_binary_file_is_read_in_blocks_and_closed(serve, create):
    file = create()
    file.write(b"a\n" * 150_000)
    file.seek(0)
    call = serve(lambda _: file)
    await last_frame(call)
    sizes = [header["size"] for header, _, _ in frames(call) if "size" in header]
    assert file.closed and sizes == [262_144, 37_856]


@pytest.mark.parametrize("create, content, parts", [
    (io.BytesIO, b"", [b""]), (io.StringIO, "", [b'""']),
    (io.StringIO, "a\nb", [b'"a\\n"', b'"b"']),
])  # fmt: skip
async def test_empty_file_is_one_part_and_text_is_sent_in_lines(serve, create, content, parts):
    call = serve(lambda _: create(content))
    assert (await last_frame(call))["type"] == "end"
    assert [data for _, data, _ in frames(call)] == parts


async def test_mapped_file_is_a_plain_reply(serve):
    with mmap.mmap(-1, 3) as mapped:
        assert (await last_frame(serve(lambda _: mapped)))["type"] == "reply"


async def assert_refused(call):
    header = await last_frame(call)
    assert header.get("code") == "failed" and "in a generator" in header["message"]
    assert frames(call) == []


async def test_http_response_is_refused_because_its_reads_hide_a_truncation(serve):
    received = io.BufferedReader(io.BytesIO(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc"))
    response = http.client.HTTPResponse(types.SimpleNamespace(makefile=lambda _: received))
    response.begin()
    await assert_refused(serve(lambda _: response))
    assert received.closed


@pytest.mark.parametrize("mode", ["rb", "r"])
async def test_silent_pipe_is_refused_and_closed(serve, mode):
    reading, writing = os.pipe()
    with open(reading, mode) as pipe, open(writing, "wb"):
        await assert_refused(serve(lambda _: pipe))
        assert pipe.closed


async def test_asynchronous_reader_is_refused(serve):
    reader = asyncio.StreamReader()
    reader.feed_eof()
    await assert_refused(serve(lambda _: reader))


async def test_iterator_stays_on_the_thread_of_its_handler(serve):
    """SQLite refuses a cursor in another thread."""
    both = threading.Barrier(2, timeout=60)

    def query(_):
        both.wait()
        with contextlib.closing(sqlite3.connect(":memory:")) as database:
            yield from database.execute("select * from json_each(?)", [str(list(range(50)))])

    call = serve(query, concurrency=2)
    call.request(b"", window=WINDOW)
    for number in (1, 2):
        assert await last_frame(call, number) == {"type": "end", "id": number, "seq": 50}


@pytest.mark.parametrize("error", [ValueError("no memory"), SystemExit("no memory")])
async def test_exception_follows_the_parts_before_it(serve, error):
    def fail(_):
        yield 1
        raise error

    header = await last_frame(serve(fail))
    assert (header["code"], header["message"], header["seq"]) == ("failed", "no memory", 1)


@pytest.mark.parametrize("part", [iter([1]), {"rows": iter([1])}])
async def test_iterator_inside_a_part_fails_and_closes_the_generator(serve, part):
    endless = Endless(part)
    assert (await last_frame(serve(endless.plain)))["code"] == "failed"
    assert endless.is_closed


# --- Credit ---


@KINDS
async def test_generator_waits_for_credit(serve, kind):
    endless = Endless()
    call = serve(getattr(endless, kind), window=10_000)
    await until(lambda: endless.count == 11)
    await settle(50)
    assert (len(frames(call)), endless.count) == (10, 11)
    call.send({"type": "more", "id": 1, "bytes": 2**53 - 1})  # which cannot be saved up
    await until(lambda: endless.count == 21)
    await settle(50)
    assert len(frames(call)) == 20
    call.end()
    await until(lambda: endless.is_closed)


async def test_streams_take_turns_on_a_slow_link_whatever_their_credit(serve):
    endless = Endless(bytes(1 << 20))
    call = serve(endless.asynchronous, concurrency=2, window=2**53 - 1)
    call.parts.is_read = False
    call.request(b"", window=2**53 - 1)
    for _ in range(8):
        await settle(20)
        assert 0 < call.parts.bufferedAmount <= 128 * 1024
        call.parts.bufferedAmount = 0
        call.parts.emit("bufferedamountlow")
    assert min(len(frames(call, number)) for number in (1, 2)) >= 6
    call.end()
    await until(lambda: call.handler.queue.held_count == 0)


@pytest.mark.parametrize("rival", ["waiting", "refused", "pool"])
async def test_paused_reader_keeps_its_place_only_while_nobody_waits(serve, rival):
    endless = Endless()
    call = serve(endless.asynchronous, queue=int(rival == "waiting"), window=2000)
    other = MockCall(call.handler)
    await settle(20)
    call.pass_seconds(100)
    call.send({"type": "more", "id": 1, "bytes": 1})
    for _ in range(31):
        assert set(call.outcomes.values()) == {"part"}
        if rival == "pool":
            other.send({"type": "load", "id": 1})
        else:
            other.request(b"", window=1)
        call.pass_seconds(1)
    assert (await last_frame(call))["code"] == "timeout"
    await until(lambda: endless.is_closed)
    other.end()
    await until(lambda: call.handler.queue.held_count == 0)


async def test_slow_generator_is_not_taken_for_a_paused_reader(serve):
    async def think(_):
        yield 1
        await asyncio.Event().wait()

    call = serve(think)
    await settle(20)
    call.send({"type": "more", "id": 1, "bytes": frames(call)[0][2]})
    call.request(b"")
    call.pass_seconds(100)
    assert call.outcomes == {1: "part"}
    call.end()
    await settle()


# --- Cancellation ---


async def test_cancelled_generator_keeps_its_place_until_it_has_closed_on_its_thread(serve):
    steps, threads = [], set()
    may_yield, may_end = threading.Event(), threading.Event()

    def slow(request):
        steps.append("start")
        threads.add(threading.get_ident())
        try:
            may_yield.wait(60)
            yield 1
            steps.append("resumed")
        finally:
            steps.append("finally")
            threads.add(threading.get_ident())
            may_end.wait(60)

    call = serve(slow)
    await until(lambda: steps)
    call.send({"type": "cancel", "id": 1})
    call.request(b"", window=WINDOW)
    may_yield.set()
    await until(lambda: "finally" in steps)
    await settle(50)
    assert steps == ["start", "finally"] and call.handler.queue.held_count == 2
    assert len(threads) == 1 and threading.get_ident() not in threads
    may_end.set()
    assert (await last_frame(call, 2))["type"] == "end" and 1 not in call.outcomes


async def test_fast_generator_that_stalls_delays_no_part_and_no_cancellation(serve, monkeypatch):
    """Its thread is then in the middle of a batch."""
    monkeypatch.setattr(part_source, "FAST_STEP_S", float("inf"))
    may_continue, resumed = threading.Event(), []

    def stall(_):
        yield from range(40)
        may_continue.wait(120)
        yield 40
        resumed.append(True)

    call = serve(stall)
    await until(lambda: len(frames(call)) == 40)
    call.send({"type": "cancel", "id": 1})
    await settle()
    may_continue.set()
    await until(lambda: call.handler.queue.held_count == 0)
    assert not resumed and [int(data) for _, data, _ in frames(call)] == list(range(40))


async def test_generator_that_swallows_its_cancellation_is_closed_at_its_next_yield(serve):
    async def stubborn(_):
        while True:
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            yield 1

    call = serve(stubborn)
    await settle()
    call.send({"type": "cancel", "id": 1})
    await until(lambda: call.handler.queue.held_count == 0)
    assert call.headers == []


async def test_stream_that_is_returned_after_the_cancellation_is_closed(serve):
    file, started, may_return = io.BytesIO(b"x"), threading.Event(), threading.Event()
    call = serve(lambda _: (started.set(), may_return.wait(60), file)[-1])
    await until(started.is_set)
    call.send({"type": "cancel", "id": 1})
    may_return.set()
    await until(lambda: file.closed)
    assert call.headers == []


# --- A caller without a window ---


@pytest.mark.parametrize("parts, data", [
    (["a", "b"], b'"ab"'), ([b"a", b"b"], b"ab"), (["a", 1], b'["a",1]'), ([], b"null"),
])  # fmt: skip
async def test_caller_without_a_window_gets_one_reply(serve, parts, data):
    call = serve(lambda _: iter(parts), window=None)
    assert (await last_frame(call))["type"] == "reply"
    assert call.small.sent[0].partition(b"\n")[2] == data


@KINDS
async def test_joining_for_a_caller_without_a_window_is_limited(serve, kind):
    endless = Endless("x" * (1 << 20))
    header = await last_frame(serve(getattr(endless, kind), window=None))
    assert (header["code"], endless.count, endless.is_closed) == ("failed", 9, True)


# --- Cleaning up ---


@pytest.mark.parametrize("error", [asyncio.CancelledError, ValueError])
async def test_exception_in_finally_does_not_cost_the_handler_its_place(serve, error):
    async def untidy(_):
        try:
            while True:
                yield 1
        finally:
            raise error

    call = serve(untidy, window=1)
    await settle(20)
    call.send({"type": "cancel", "id": 1})
    await settle(20)
    assert call.handler.queue.held_count == 0
