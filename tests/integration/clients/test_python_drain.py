# SPDX-License-Identifier: Apache-2.0
"""What a Python handler says about its load, and how it drains, on mock channels."""

import asyncio
import json
import types

import pytest

from mock_calls import MockCall, settle
from test_python_request_queue import MIB, Worker, no_real_pauses  # noqa: F401 (a fixture)
from aurora_p2p import AuroraArgumentError, AuroraLinkError
from aurora_p2p.channel import drain, request_handler
from aurora_p2p.channel.payload import encode_payload

DRAIN_ID = 2**53 - 1
start = asyncio.ensure_future


@pytest.fixture(autouse=True)
def no_real_checks(monkeypatch):
    monkeypatch.setattr(drain, "CHECK_S", 0)


def load_of(call):
    call.send({"type": "load", "id": 1})
    return call.headers[-1]


def answer_drain(call, code="no-handler"):
    assert call.headers[-1] == {"type": "request", "id": DRAIN_ID, "json": True}
    call.send({"type": "error", "id": DRAIN_ID, "code": code})


async def test_load_counts_what_starts_first_under_fair_turns():
    assert load_of(MockCall(request_handler.RequestHandler()))["refusal"] == "no-handler"
    worker = Worker(concurrency=2, queue=9)
    greedy, modest = worker.calls(2)
    greedy.request(*[b""] * 10)
    modest.request(b"")
    assert load_of(modest) == {
        "type": "load-reply", "id": 1, "refusal": None, "concurrency": 2, "held": 11, "own": 1,
        "ahead": 5, "duration": None, "failures": 0}  # fmt: skip
    assert (load_of(greedy)["ahead"], load_of(greedy)["refusal"]) == (11, "busy")
    await worker.release()


async def test_only_successes_count_as_durations_and_failures_expire(monkeypatch):
    clock = types.SimpleNamespace(now=100.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(request_handler, "time", clock)

    async def handle(request):
        if request.data == b"fail":
            raise ValueError("broken")
        clock.now += 2
        if request.data == b"stall":
            await asyncio.Event().wait()

    handler = request_handler.RequestHandler()
    handler.replace(handle, 1, 64, MIB)
    call = MockCall(handler)
    call.request(b"", b"", b"fail", b"fail")
    await settle(30)
    assert (load_of(call)["duration"], load_of(call)["failures"]) == (2000, 2)
    call.request(b"stall")
    await settle()
    clock.now += 18
    assert (load_of(call)["duration"], load_of(call)["failures"]) == (20000, 0)
    call.send({"type": "cancel", "id": 5})
    await settle()
    assert (load_of(call)["duration"], load_of(call)["failures"]) == (2000, 0)


async def test_flood_of_questions_leaves_one_answer_waiting():
    (call,) = Worker().calls(1)
    call.small.is_read, call.small.bufferedAmount = False, 2 * MIB
    for number in range(1, 1001):
        call.send({"type": "load", "id": number})
    call.small.resume_reading()
    assert [one["id"] for one in call.headers] == [1000]


async def test_answer_ends_the_earlier_questions_and_closing_the_rest():
    (call,) = Worker().calls(1)
    channel = types.SimpleNamespace(_transfer_error=lambda: AuroraLinkError("", "unavailable"))
    first, second, third = (start(call.requests.load.ask(channel)) for _ in range(3))
    await settle()
    call.send({"type": "load-reply", "id": 2, "held": 3, "duration": 1500, "refusal": "new"})
    call.end()
    load = await first
    assert (load.held, load.duration_s, load.refusal, await second) == (3, 1.5, "busy", load)
    with pytest.raises(AuroraLinkError):
        await third


async def test_drain_refuses_what_has_not_started_and_waits_for_the_callers():
    worker = Worker()
    call, uploading, asked, unused = worker.calls(4)
    call.request(b"runs", b"waits")
    await uploading.offer(MIB)
    load_of(asked)
    draining = start(drain.drain_handler(worker.handler, 600))
    await settle()
    call.request(b"new")
    assert (call.outcomes, uploading.outcomes[1]) == ({2: "busy", 3: "busy"}, "busy")
    assert load_of(call)["refusal"] == "draining"
    answer_drain(uploading)
    await worker.release()
    assert [one["type"] for one in call.headers[-2:]] == ["reply", "request"]
    answer_drain(call, "busy")  # it still has an unfinished request
    await settle()
    assert [one["id"] for one in call.headers[-2:]] == [DRAIN_ID, DRAIN_ID]
    answer_drain(call)
    await settle()
    assert not draining.done()
    asked.end()
    await draining
    assert (worker.started, unused.headers) == ([b"runs"], [])
    with pytest.raises(AuroraArgumentError, match="after drain"):
        worker.handler.replace(print, 1, 1, MIB)


async def test_drain_waits_for_a_large_reply():
    worker = Worker(reply=bytes(40_000))
    (call,) = worker.calls(1)
    call.request(b"")
    await worker.release()
    draining = start(drain.drain_handler(worker.handler, 600))
    await settle(20)
    assert not call.headers
    for kind in ("accept", "done"):
        call.replies.emit("message", json.dumps({"type": kind, "id": call.replies.sent[0]["id"]}))
        await settle(20)
    answer_drain(call)
    await draining


async def test_timeout_of_a_second_drain_fails_the_rest_and_ends_both(monkeypatch):
    monkeypatch.setattr(drain, "ERRORS_S", 600)
    worker = Worker()
    (call,) = worker.calls(1)
    call.request(b"")
    await settle()
    both = asyncio.gather(*(drain.drain_handler(worker.handler, one) for one in (600, 0)))
    await settle(20)
    assert call.outcomes[1] == "drain-timeout" and not both.done()
    answer_drain(call)
    await both


async def test_caller_confirms_only_once_its_requests_have_ended():
    worker = Worker()
    (call,) = worker.calls(1)
    sending = start(call.requests.sender.send(None, encode_payload(1), 600, MIB, None))
    await settle()
    call.send({"type": "request", "id": DRAIN_ID, "json": True})
    assert call.outcomes[DRAIN_ID] == "busy"
    call.send({"type": "error", "id": 1, "code": "drain-timeout"})
    call.send({"type": "request", "id": DRAIN_ID, "json": True})
    assert (call.outcomes[DRAIN_ID], worker.started) == ("no-handler", [])
    with pytest.raises(AuroraLinkError) as caught:
        await sending
    assert caught.value.code == "drain-timeout"
