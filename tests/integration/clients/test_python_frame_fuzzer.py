# SPDX-License-Identifier: Apache-2.0
"""Sends the Python client random frames of the message, request and transfer protocols, with wrong
types, odd objects, deep nesting and extreme sizes. An honest second caller must still be served."""

import asyncio
import collections
import random
import types

import pytest

from mock_calls import MockCall, MockChannel, ignore_real_time, settle
from aurora_p2p import AuroraLinkError
from aurora_p2p.channel import request_handler
from aurora_p2p.channel.payload import encode_payload
from aurora_p2p.channel.transfers import Transfers
from aurora_p2p.room.room_messages import RoomMessages

CALLS, STEPS = 80, 90
# As JSON text, since Python cannot represent or encode some of these.
ODD = [
    "null", "true", "false", "0", "-1", "1.5", "1e999", "-1e999", "NaN", str(2**53), "9" * 400,
    "9" * 5000, '""', '"1"', '"\\ud800"', '"\\u0000"', f'"{"x" * 30_000}"', f'"{"x" * 70_000}"',
    "[]", "[1]", '["request"]', "{}", '{"toString":0,"valueOf":0}', '{"__proto__":{"id":1}}',
    *("[" * depth + "]" * depth for depth in (*range(900, 1000, 9), 20_000)),
]  # fmt: skip
FRAMES = ["request", "reply", "error", "cancel", "message", "done", "too-large", "goodbye",
          "piece", "discard", "progress", "dropped", "load", "load-reply",
          "part", "part", "end", "more"]  # fmt: skip
CONTROLS = ["offer", "offer", "accept", "accept", "done", "cancel", "too-large", "close"]
DATA = [b"", b"1", b"{", b"\xff", b"NaN", b'"\\ud800"', b"[" * 30_000, bytes(10), bytes(70_000)]


def fields(rng, kinds, **more):
    valid = {
        "type": f'"{rng.choice(kinds)}"', "id": rng.randint(1, 4), "description": "[1]",
        "json": rng.choice(["true", "false"]), "limit": 5, "message": '"text"', "reason": '"text"',
        "code": rng.choice(['"failed"', '"busy"', '"too-large"']),
        "size": rng.choice([0, 1, 10, 256 << 20, 2**53 - 1]), "seq": rng.randrange(3),
        "window": rng.choice([1, 2000, 2**53 - 1]), "bytes": rng.choice([0, 2000]), **more,
    }  # fmt: skip
    if "load-reply" in valid["type"]:
        valid = {"type": valid["type"], "id": valid["id"], "refusal": "null", "duration": 1.5,
                 "concurrency": 1, "held": 0}  # fmt: skip
    elif rng.random() < 0.05:
        valid["id"] = 2**53 - 1  # that of `drain`
    for name in rng.sample(sorted(valid), rng.choice([0, 1, 1, 2])):
        if rng.random() < 0.2:
            del valid[name]
        else:
            valid[name] = rng.choice(ODD)
    text = "{" + ",".join(f'"{name}":{value}' for name, value in valid.items()) + "}"
    return rng.choice([text] * 20 + [rng.choice(ODD), text[: rng.randrange(len(text))]])


def hostile_message(rng, is_frame):
    if is_frame:
        return fields(rng, FRAMES).encode() + b"\n" + rng.choice(DATA)
    if rng.random() < 0.3:
        return rng.choice(DATA)
    return fields(rng, CONTROLS, header=fields(rng, FRAMES))


async def echo(request):
    return repeat(request.data) if request.description and request.data else request.data


async def repeat(data):
    for _ in range(3):
        yield data


async def read_all(parts):
    return [part async for part in parts]


async def run_hostile_call(rng, handler):
    """Returns the call, and the tasks of the program's own operations on it."""
    room, call = RoomMessages(1000, lambda _: [], lambda _: None), MockCall(handler)
    room.start_delivery()
    call.join(room)
    files = MockChannel("files")
    call.link.accept(files)
    call.link.accept(call.parts)
    closed = AuroraLinkError("closed", "unavailable")
    parent, incoming, outgoing = MockChannel("parent"), MockChannel("1"), MockChannel("1")
    transfers = Transfers("peer", lambda *_, **__: outgoing)
    sender, receiver = transfers.add_parent(parent, lambda: closed)
    receiver.on_reason = str.encode
    transfers.accept(incoming)
    channel = types.SimpleNamespace(_transfer_error=lambda: closed)
    operations = [
        lambda data: call.requests.sender.send(channel, encode_payload(data), 600, 100, None),
        lambda data: read_all(
            call.requests.sender.parts(channel, encode_payload(data), 600, 100, None)),
        lambda data: room.send(data, "member", True, None, None),
        lambda _: receiver.receive(100, None),
        lambda _: call.requests.load.ask(channel),
        lambda data: sender.send(memoryview(data), None, None),
    ]  # fmt: skip
    tasks = [asyncio.ensure_future(rng.choice(operations)(bytes(rng.choice([1, 40_000]))))
             for _ in range(12)]  # fmt: skip
    for _ in range(STEPS):
        await settle(rng.randrange(4))
        lanes = [call.small, call.small, call.small, files, call.parts]
        raw = rng.choice([*lanes, call.large, call.replies, incoming, outgoing])
        raw.emit("message", hostile_message(rng, (raw in lanes) != (rng.random() < 0.05)))
    await settle()
    room.remove_recipient("member")
    parent.close()
    outgoing.close()
    call.requests.sender.fail()
    call.requests.load.fail()
    return call, tasks


@pytest.mark.parametrize("seed", [1, 2, 3])
async def test_honest_caller_is_served_whatever_another_one_sends(seed, monkeypatch, caplog):
    print("seed", seed)
    ignore_real_time(monkeypatch)
    rng, handler, seen = random.Random(seed), request_handler.RequestHandler(), set()
    handler.replace(echo, 1, 4, 256 << 20)
    honest, recent = MockCall(handler), collections.deque()
    for number in range(1, CALLS + 1):
        call, tasks = await run_hostile_call(rng, handler)
        for result in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(result, BaseException):
                assert isinstance(result, AuroraLinkError), repr(result)
                seen.add(result.code)
                assert len(str(result).encode()) < 5000
        honest.request(b"%d" % number)
        for _ in range(3):  # a stream without credit keeps its place for 30 s
            await settle(30)
            for one in (*recent, call):
                one.pass_seconds(31)
        await settle(30)
        assert honest.small.sent[-1].endswith(b"\n%d" % number)
        assert call.reason is None  # the parsers have let nothing through that raises
        seen.update(call.outcomes.values())
        recent.append(call)
        if len(recent) > 3:
            recent.popleft().end()
    for call in recent:
        call.end()
    await settle()
    assert handler.queue.held_count == 0
    assert seen >= {"reply", "end", "timeout", "failed", "too-large", "done", "cancelled", "busy"}
    assert not [one for one in caplog.records if one.name == "asyncio"]


@pytest.mark.parametrize("is_large", [False, True])
async def test_exception_while_handling_a_frame_ends_only_that_call(is_large):
    def fail(*_):
        raise ZeroDivisionError

    handler = request_handler.RequestHandler()
    handler.replace(echo, 1, 0, 100)
    faulty, honest = MockCall(handler), MockCall(handler)
    faulty.link.on_room_frame = faulty.link._on_offer = fail
    if is_large:
        await faulty.offer(1, type="message")
    else:
        faulty.request(b"", type="message")
    honest.request(b"")
    await settle()
    assert (faulty.reason, honest.outcomes) == ("a frame could not be handled", {1: "reply"})
