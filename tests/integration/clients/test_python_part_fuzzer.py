# SPDX-License-Identifier: Apache-2.0
"""Streams random parts between two Python calls, whose frames are delayed, reordered between the
channels and cut off at random. Compares what is read with what was yielded."""

import asyncio
import json
import random

import pytest

from mock_calls import MockCall, MockChannel, ignore_real_time, settle
from aurora_p2p import AuroraLinkError, Channel, Transfer
from aurora_p2p.channel import part_reader, request_handler, request_sender

ROUNDS, STREAMS, STEPS_MAX = 25, 4, 200_000
WINDOW = 100_000
SIZES = [0, 1, 4000, 32_767, 32_768, 32_769, 32_768 + 64_512, 200_000]


class Stream:
    """One request: what its generator yields, and how its reader behaves."""

    def __init__(self, rng, number):
        self.rng, self.number, self.got, self.ending = rng, number, [], None
        self.parts = [
            Transfer(rng.choice([rng.randbytes(size), "x" * size, [index]]), rng.choice([None, 1]))
            for index, size in enumerate(rng.choices(SIZES, k=rng.randrange(12)))
        ]
        self.fails, self.leaves_after = rng.random() < 0.3, rng.choice([None, None, None, 2])
        self.is_generating = False

    async def generate(self):
        self.is_generating = True
        try:
            for part in self.parts:
                await settle(self.rng.randrange(3))
                yield part
            if self.fails:
                raise ValueError
        finally:
            self.is_generating = False

    async def read(self, channel):
        self.ending = "end"
        try:
            async for part in channel.parts(self.number):
                self.got.append(part)
                if len(self.got) == self.leaves_after:
                    self.ending = "left"
                    break
                await settle(self.rng.choice([0, 0, 50]))
        except AuroraLinkError as error:
            self.ending = error.code


class Network:
    """Each channel keeps its order. Checks each frame against the credit that has arrived."""

    def __init__(self, handler):
        self.worker, self.caller = MockCall(handler), MockCall(request_handler.RequestHandler())
        self.caller.requests.is_supported = True
        self.channel = Channel("worker", MockChannel("data"), lambda _: None)
        self.channel._requests = self.caller.requests
        self.caller.link.accept(self.caller.parts)
        self.worker.parts.is_read = False
        self._unread = dict.fromkeys(range(1, STREAMS + 1), 0)
        for raw in (self.worker.small, self.worker.parts):
            raw.send = lambda frame, send=raw.send: (self._check(frame), send(frame))

    def _check(self, frame):
        header = json.loads(frame.partition(b"\n")[0])
        if header["type"] == "part":
            assert self._unread[header["id"]] < WINDOW
            self._unread[header["id"]] += len(frame) + 1024

    def deliver_one(self, rng):
        source, target = rng.choice([
            (self.worker.small, self.caller.small), (self.worker.parts, self.caller.parts),
            (self.caller.small, self.worker.small),
        ])  # fmt: skip
        if source.sent:
            frame = source.sent.pop(0)
            if (header := json.loads(frame.partition(b"\n")[0]))["type"] == "more":
                self._unread[header["id"]] -= header["bytes"]
                assert self._unread[header["id"]] >= 0
            target.emit("message", frame)
            source.bufferedAmount = sum(map(len, source.sent))
            source.emit("bufferedamountlow")

    def cut(self):
        self.worker.end()
        self.caller.end()


@pytest.mark.parametrize("seed", [1, 2, 3])
async def test_reader_gets_all_parts_in_order_or_an_error(seed, monkeypatch, caplog):
    print("seed", seed)
    ignore_real_time(monkeypatch)
    monkeypatch.setattr(request_sender, "WINDOW_BYTES", WINDOW)
    monkeypatch.setattr(part_reader, "CREDIT_STEP_BYTES", WINDOW // 4)
    rng, handler, endings = random.Random(seed), request_handler.RequestHandler(), set()

    async def handle(request):
        return streams[request.data].generate()

    for _ in range(ROUNDS):
        handler.replace(handle, rng.randint(1, STREAMS), STREAMS, 100)
        streams, network = [Stream(rng, number) for number in range(STREAMS)], Network(handler)
        reading = asyncio.gather(*(stream.read(network.channel) for stream in streams))
        cut_at = rng.choice([None, None, rng.randrange(1, 300)])
        for step in range(STEPS_MAX):
            await settle(1)
            network.deliver_one(rng)
            if step == cut_at:
                network.cut()
            if reading.done() and not handler.queue.held_count:
                break
        assert reading.done() and not handler.queue.held_count
        await reading
        for stream in streams:
            assert stream.got == stream.parts[: len(stream.got)] and not stream.is_generating
            if stream.ending in ("end", "failed"):
                assert (stream.got, stream.fails) == (stream.parts, stream.ending == "failed")
            assert stream.ending != "unavailable" or cut_at is not None
            endings.add(stream.ending)
        network.cut()
    assert endings == {"end", "failed", "left", "unavailable"}
    assert not [one for one in caplog.records if one.name == "asyncio"]
