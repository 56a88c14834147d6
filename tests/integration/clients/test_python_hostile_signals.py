# SPDX-License-Identifier: Apache-2.0
"""Malformed and excessive signalling harms only its own call, and aiortc sees none of it.

AURORA_SIGNALS_SEED selects other inputs for the fuzzers.
"""

import asyncio
import contextlib
import copy
import logging
import os
import random

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from test_python_rtc import calls, offer, until
from test_python_verified_calls import LARGE, SMALL, peer
from aurora_p2p import AuroraLinkError
from aurora_p2p.call import candidates, descriptions
from aurora_p2p.messaging import signatures

aiortc_sdp = pytest.importorskip("aiortc.sdp")

pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network")]

SEED = int(os.environ.get("AURORA_SIGNALS_SEED", "1"))
CANDIDATE = "candidate:1 1 udp 2130706431 127.0.0.3 9 typ host"
ODD_WORDS = ["", "0", "-1", "65536", "9" * 5000, "x" * 20_000, "\0", "\ud800", "\u0663", "\u2028",
             "\rm=video 9 RTP/AVP 0", "\nm=", ":", "BUNDLE", "a.local", "::1", "::1%x"]  # fmt: skip


def nested(depth):
    value = []
    for _ in range(depth):
        value = [value]
    return value


ODD_VALUES = [None, True, 0, -1, 2, 1.5, float("nan"), 10**400, [], {}, [[]], [None] * 20_000,
              nested(3000), {"toString": 0, "valueOf": 0}, "offer", "answer", *ODD_WORDS]


def sdp_with_media(count):
    """The data section comes last, and shares the transport of the first video, as in browsers."""
    head, _, data = offer("")["rtc"]["description"]["sdp"].partition("m=")
    transport = data[data.index("a=ice-ufrag"):].replace("a=sctp-port:5000\r\n", "")
    mids = [f"v{index}" for index in range(count)]
    videos = "".join(
        f"m=video 9 UDP/TLS/RTP/SAVPF 97 96\r\na=mid:{mid}\r\na=sendrecv\r\na=rtcp-mux\r\n"
        f"a=rtpmap:97 rtx/90000\r\na=rtpmap:96 VP8/90000\r\n{transport}a={CANDIDATE}\r\n"
        for mid in mids
    )
    return f"{head}a=group:BUNDLE {' '.join([*mids, '0'])}\r\n{videos}m={data}"


def described(sdp, number=1, session="s"):
    return {"session": session, "description": {"type": "offer", "sdp": sdp}, "round": number,
            "relays": "none", "features": ["messages", "requests"]}  # fmt: skip


def mutate_text(rng, text):
    lines = text.split("\r\n")
    for _ in range(rng.randint(1, 3)):
        at = rng.randrange(len(lines))
        words = lines[at].replace(":", ": ", 1).split(" ")
        words[rng.randrange(len(words))] = rng.choice(ODD_WORDS)
        changed = " ".join(words).replace(": ", ":", 1)
        lines[at:at + 1] = rng.choice(
            [[changed], [changed], [""], [lines[at]] * rng.choice([2, 1100]), [rng.choice(lines)]]
        )
    return "\r\n".join(lines)


def mutate(rng, signal):
    signal = copy.deepcopy(signal)
    owner = rng.choice([signal, *(one for one in signal.values() if isinstance(one, dict))])
    texts = [name for name in ("sdp", "candidate") if isinstance(owner.get(name), str)]
    if texts and rng.random() < 0.6:
        owner[texts[0]] = mutate_text(rng, owner[texts[0]])
    else:
        owner[rng.choice([*owner, *owner, "signature", "deflated"])] = rng.choice(ODD_VALUES)
    return signal


def descriptor_count():
    return len(os.listdir("/proc/self/fd"))


@contextlib.asynccontextmanager
async def worker_of(node):
    """Its replies to strangers are lost, unless the test changes that."""
    async with peer(node, LARGE) as worker:
        worker.handle_requests(lambda request: request.data)
        worker.change = lambda _: None
        yield worker


async def deliver(worker, signal, sender="stranger"):
    """Returns when the worker has handled the signal."""
    worker._calls.receive(sender, signal)
    for call in worker._calls._with_peer(sender):
        while not call.is_ended and not (call.is_answered and call._backlog.empty()):
            await asyncio.sleep(0.001)


def test_fuzzed_descriptions_are_refused_or_reduced_to_one_valid_section():
    print("seed", SEED)
    rng, accepted = random.Random(SEED), 0
    for _ in range(1500):
        try:
            remote = descriptions.RemoteDescription(mutate_text(rng, sdp_with_media(2)))
            sdp = remote.for_aiortc(remote.candidates(), True)
            answer = remote.complete_answer(sdp)
        except ValueError as error:
            assert type(error) is descriptions.TooManySections or "the description" in str(error)
            continue
        accepted += 1
        (media,) = aiortc_sdp.SessionDescription.parse(sdp).media
        assert media.kind == "application" and media.dtls.fingerprints and media.ice.password
        assert 0 < (media.sctp_port or int(media.fmt[0])) < 65536
        assert all(0 < one.port < 65536 and one.priority < 2**32 for one in media.ice_candidates)
        assert answer.isascii() and "a=sendrecv" not in answer
    assert 300 < accepted < 1400


async def test_honest_callers_are_served_after_fuzzed_signals(node, caplog):
    print("seed", SEED)
    rng, errors = random.Random(SEED), []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context))
    async with worker_of(node) as worker, peer(node, SMALL) as first, peer(node, "b") as second:
        worker.change = lambda signal: None if signal["session"].startswith("s") else signal
        channel = await first.connect(worker.peer_id)
        for number in range(120):
            session, sdp = f"s{number}", sdp_with_media(rng.randrange(3))
            candidate = {"candidate": CANDIDATE, "sdpMid": "0", "sdpMLineIndex": 0}
            for signal in (
                described(sdp, 1, session), {"session": session, "candidate": candidate},
                described(sdp, 2, session), {"session": session, "failed": 2},
                {"session": session, "end": "closed", "fingerprint": "x"},
            ):  # fmt: skip
                await deliver(worker, mutate(rng, signal))
                if rng.random() < 0.5:
                    await deliver(worker, signal)
                # A node sends the same in the name of the verified caller.
                stolen = {**signal, "session": first.sent[0]["session"]}
                await deliver(worker, mutate(rng, stolen), first.peer_id)
        assert (await channel.request(1)).data == 1
        assert (await (await second.connect(worker.peer_id)).request(2)).data == 2
    assert not errors
    assert not [one for one in caplog.records if one.levelno >= logging.ERROR]


async def test_exception_ends_only_its_call(node, monkeypatch):
    async with worker_of(node) as worker, peer(node, "honest") as honest:
        await deliver(worker, described(sdp_with_media(0)))
        with monkeypatch.context() as patch:
            patch.setattr(calls, "normalize", lambda _: 1 / 0)
            await deliver(worker, {"session": "s"})
        await until(lambda: worker.sent and "end" in worker.sent[-1])
        assert worker.sent[-1]["end"].startswith("negotiation failed: ZeroDivisionError")
        worker.change = lambda signal: signal
        assert (await (await honest.connect(worker.peer_id)).request(1)).data == 1


async def test_media_sections_cost_no_descriptor_and_have_a_limit(node):
    async with worker_of(node) as worker:
        await deliver(worker, described(sdp_with_media(0)), "plain")
        before = descriptor_count()
        await deliver(worker, described(sdp_with_media(300)))
        await deliver(worker, described(sdp_with_media(1023), 2))
        await until(lambda: worker.sent and worker.sent[-1]["round"] == 2)
        assert descriptor_count() < before + 10
        answer = aiortc_sdp.SessionDescription.parse(worker.sent[-1]["description"]["sdp"])
        assert {(one.direction, *one.fmt) for one in answer.media[:-1]} == {("inactive", 96)}
        assert len(answer.media) == 1024 and answer.media[0].ice_candidates
        await deliver(worker, described(sdp_with_media(1024), 3))
        await until(lambda: "end" in worker.sent[-1])
        assert worker.sent[-1]["end"].endswith("more than 1024 media sections")


async def test_sections_outside_the_bundle_are_rejected(node):
    async with worker_of(node) as worker:
        await deliver(worker, described(sdp_with_media(2).replace("BUNDLE v0", "BUNDLE")))
        await until(lambda: worker.sent)
        sdp = worker.sent[0]["description"]["sdp"]
        assert "a=group:BUNDLE v1 0\r\n" in sdp
        ports = [one.port for one in aiortc_sdp.SessionDescription.parse(sdp).media]
        assert list(map(bool, ports)) == [False, True, True]


async def test_compressed_description_is_ignored(node):
    async with worker_of(node) as worker:
        await deliver(worker, described(sdp_with_media(0)))
        await until(lambda: worker.sent)
        compressed = {"type": "offer", "deflated": "eJw="}
        await deliver(worker, {"session": "s", "description": compressed, "round": 3})
        await deliver(worker, described(sdp_with_media(1), 2))
        await until(lambda: len(worker.sent) == 2)
        assert [one.get("round") for one in worker.sent] == [1, 2]
        assert "compression" not in worker.sent[0]


async def test_candidates_are_bounded_for_each_type(node):
    def text(port, kind="host"):
        return f"candidate:1 1 udp 1 127.0.0.3 {port} typ {kind}"

    async with worker_of(node) as worker:
        sdp = sdp_with_media(0) + "".join(f"a={text(port)}\r\n" for port in range(1, 200))
        await deliver(worker, described(sdp))
        (call,) = worker._calls._with_peer("stranger")
        for one, mid in ((text(200), "0"), (text(1, "srflx"), "other"), (text(65536, "srflx"), "0"),
                         (text(1, "relay"), "0")):  # fmt: skip
            await deliver(worker, {"session": "s", "candidate": {"candidate": one, "sdpMid": mid}})
        remote = call._connection.sctp.transport.transport.getRemoteCandidates
        await until(lambda: remote() and remote()[-1].type == "relay")
        assert [one.type for one in remote()] == ["host"] * candidates.PER_TYPE_MAX + ["relay"]


async def test_one_caller_cannot_queue_many_or_long_refusals(node):
    async with worker_of(node) as worker:
        for sender in ["s" * 1025] + ["flood"] * 500 + ["other"]:
            worker._calls.receive(sender, described("", 2, sender))
        await until(lambda: worker.sent and worker.sent[-1]["session"] == "other")
        assert len(worker.sent) == calls.REFUSALS_PER_CALLER_MAX + 1


async def test_hints_count_only_in_the_first_description(node):
    async with peer(node, SMALL) as one, peer(node, LARGE) as two:
        for client in (one, two):
            client.handle_requests(lambda request: request.data)
        near, far = await one.connect(two.peer_id), await two.called.get()
        for client, other in ((one, two), (two, one)):
            await deliver(client, {**other.sent[0], "features": []}, other.peer_id)
        assert [(await end.request(1)).data for end in (near, far)] == [1, 1]


async def test_answer_that_verifies_the_call_is_the_one_that_is_applied(node):
    """A node fills the backlog, so that the genuine answer is lost, and then sends a signed answer
    that is not bound to our offer."""
    async with peer(node, "caller") as one, peer(node, LARGE) as two:
        two.change = lambda _: None
        connecting = asyncio.ensure_future(one.connect(two.peer_id))
        await until(lambda: two.sent)
        answer = two.sent[0]
        for signal in [described("", 1, answer["session"])] * 300 + [answer]:
            one._calls.receive(two.peer_id, signal)
        unbound = signatures.sign(LARGE, "caller", {**answer, "round": 2})
        (call,) = one._calls._with_peer(two.peer_id)
        await until(call._backlog.empty)
        one._calls.receive(two.peer_id, unbound)
        with pytest.raises(AuroraLinkError) as caught:
            await connecting
        assert caught.value.code == "unverified"


@pytest.mark.parametrize("reason", ["closed", "unknown session"])
async def test_end_of_a_closing_page_cancels_its_request(node, reason, monkeypatch):
    """A closing page sends only this message, and its connection then falls silent."""
    monkeypatch.setattr("aurora_p2p.call.call.LAST_DATA_S", 0)
    events = asyncio.Queue()

    async def handle(_request):
        try:
            events.put_nowait("started")
            await asyncio.Event().wait()
        finally:
            events.put_nowait("cancelled")

    async with peer(node, "page") as page, peer(node, LARGE) as worker:
        worker.handle_requests(handle)
        request = asyncio.ensure_future((await page.connect(worker.peer_id)).request(1))
        assert await events.get() == "started"
        worker._calls.receive("page", {"session": page.sent[0]["session"], "end": reason})
        for _ in range(10):  # iterations of the loop, so that no timer and no packet is needed
            await asyncio.sleep(0)
        assert events.get_nowait() == "cancelled"
        await asyncio.gather(request, return_exceptions=True)


async def test_end_of_a_closing_page_does_not_overtake_its_last_message(node, monkeypatch):
    monkeypatch.setattr("aurora_p2p.call.call.LAST_DATA_S", 600)
    async with peer(node, "page") as page, peer(node, LARGE) as worker:
        near, far = await page.connect(worker.peer_id), await worker.called.get()
        (call,) = worker._calls._with_peer("page")
        worker._calls.receive("page", {"session": call.session, "end": "unknown session"})
        await near.send("the last one")
        assert await far.receive() == "the last one" and not call.is_ended
