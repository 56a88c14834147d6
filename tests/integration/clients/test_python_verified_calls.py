# SPDX-License-Identifier: Apache-2.0
"""Signed signals, connect() with `verify`, and a client's `admit`, between Python peers."""

import asyncio
import contextlib
import functools
import json
import pathlib

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from test_python_rtc import by_hand, calls, offer, until
from aurora_p2p import AdmissionRequest, AsyncAuroraP2PClient, AuroraArgumentError, AuroraLinkError
from aurora_p2p import Identity
from aurora_p2p.messaging import signatures

pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network")]

VECTORS = json.loads((pathlib.Path(__file__).parents[2] / "vectors/peer-security.json").read_text())
SMALL, LARGE = sorted((Identity(bytes([n]) * 32) for n in (1, 2)), key=lambda key: key.peer_id)


@contextlib.asynccontextmanager
async def peer(node, who, **options):
    """Yields a client with a queue of the channels that it was `called` on, and the signals that it
    has `sent`. They pass through its function `change`, which may return None to lose them."""
    named = {"identity": who} if isinstance(who, Identity) else {"peer_id": who}
    async with AsyncAuroraP2PClient(node.url(""), port=0, **named, **options) as client:
        client.called, client.sent, client.change = asyncio.Queue(), [], lambda signal: signal
        client.on("connection", client.called.put_nowait)
        await client.start_heartbeat()
        send = client.send

        async def tapped(to, data):
            client.sent.append(data["rtc"])
            if (signal := client.change(data["rtc"])) is not None:
                await send(to, {"rtc": signal})

        client.send = tapped
        yield client


def unsigned(signal):
    return {name: value for name, value in signal.items() if name != "signature"}


async def code_of(connecting):
    with pytest.raises(AuroraLinkError) as caught:
        await connecting
    return caught.value.code


async def assert_works(near, far):
    await near.send("ping")
    assert await far.receive() == "ping"


@pytest.mark.parametrize("signal", VECTORS["calls"]["signals"])
def test_vectors(signal):
    sender, recipient, sdp = map(VECTORS["calls"].get, ("sender", "recipient", "offer"))
    identity = Identity(bytes.fromhex(VECTORS["calls"]["seed"]))
    assert signatures.sign(identity, recipient, unsigned(signal), sdp) == signal

    def is_signed(signal, to=recipient, offer_sdp=sdp):
        return signatures.is_signed(sender, to, signatures.normalize(signal), offer_sdp)

    assert is_signed(signal) and not is_signed(signal, "another")
    is_bound = signal.get("round") == 1 and signal["description"]["type"] == "answer"
    assert is_signed(signal, offer_sdp="another") != is_bound
    for name in ("session", "signature", "end"):
        for value in (None, 1, [], {}, "x", "\ud800", "0" * 128):
            assert not is_signed({**signal, name: value})
    padded = {"candidate": {"candidate": "injected"}, **signal}
    assert signatures.normalize(padded) == signatures.normalize(signal)


async def test_each_side_knows_whether_the_other_is_verified(node):
    async with peer(node, SMALL) as one, peer(node, LARGE) as two, peer(node, "plain") as plain:
        channel = await one.connect(two.peer_id, verify=True)
        assert channel.is_verified and (await two.called.get()).is_verified
        assert (await one.connect(two.peer_id, verify=True)).raw.transport is channel.raw.transport
        assert (await plain.connect(one.peer_id, verify=True)).is_verified
        assert (await one.called.get()).is_verified is False
        assert not any("signature" in signal for signal in plain.sent)
        assert await code_of(one.connect("plain", verify=True)) == "unverified"
        with pytest.raises(AuroraArgumentError, match="^verify: "):
            await one.connect(two.peer_id, verify="yes")
        assert await code_of(one.connect("nobody", verify=True)) == "unverified"


async def test_call_to_a_key_is_verified_by_default(node):
    async with peer(node, "caller") as one, peer(node, LARGE) as two:
        two.change = unsigned
        with pytest.raises(AuroraLinkError, match="verify=False") as caught:
            await one.connect(two.peer_id)
        assert caught.value.code == "unverified" and two.called.empty()
        assert await code_of(one.connect(two.peer_id.replace(":", ":0"))) == "unverified"
        two.change = lambda signal: signal
        assert (await one.connect(two.peer_id, verify=False)).is_verified


async def test_runtime_without_ed25519_gives_that_reason(node, monkeypatch):
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

    def refuse(_data):
        raise UnsupportedAlgorithm("not in this OpenSSL")

    monkeypatch.setattr(Ed25519PublicKey, "from_public_bytes", refuse)
    async with peer(node, "caller") as one, peer(node, LARGE) as two:
        with pytest.raises(AuroraLinkError, match="no Ed25519.*verify=False") as caught:
            await one.connect(two.peer_id)
        assert caught.value.code == "unverified"
        assert not (await one.connect(two.peer_id, verify=False)).is_verified


async def test_client_without_calls_signs_its_refusal(node):
    async with peer(node, "caller") as one:
        signals = by_hand(one)
        async with AsyncAuroraP2PClient(node.url(""), port=0, identity=LARGE) as two:
            await two.start_heartbeat()
            await one.send(two.peer_id, offer("s", round=1))
            refusal = signatures.normalize(await signals.get())
            assert refusal["end"] and signatures.is_signed(two.peer_id, "caller", refusal)


async def test_verify_neither_reuses_nor_harms_an_unverified_call(node):
    async with peer(node, "caller") as one, peer(node, LARGE) as two:
        two.change = unsigned
        near, code = await asyncio.gather(
            one.connect(two.peer_id, verify=False), code_of(one.connect(two.peer_id))
        )
        far = await two.called.get()
        assert not near.is_verified and code == "unverified"
        assert await code_of(one.connect(two.peer_id, verify=True)) == "unverified"
        await assert_works(near, far)
        assert two.called.empty()
        two.change = lambda signal: signal
        assert (await one.connect(two.peer_id, verify=True)).is_verified


async def test_answer_of_a_later_round_proves_nothing(node):
    async with peer(node, "caller") as one, peer(node, LARGE) as two:
        two.change = lambda signal: signatures.sign(LARGE, "caller", {**signal, "round": 2})
        assert await code_of(one.connect(two.peer_id, verify=True)) == "unverified"


async def test_connected_call_ends_only_by_a_signed_end_with_its_fingerprint(node):
    async with peer(node, SMALL) as one, peer(node, LARGE) as two:
        near, far = await one.connect(two.peer_id), await two.called.get()
        (call,), answer = one._calls._with_peer(two.peer_id), two.sent[0]
        sdp = answer["description"]["sdp"]
        fingerprint = sdp.split("a=fingerprint:")[1].splitlines()[0].lower()
        end = {"session": call.session, "end": "busy"}
        foreign = {"type": "answer", "sdp": sdp.replace("a=fingerprint:", "a=fingerprint:x")}
        for signal in (
            {**end, "fingerprint": fingerprint}, {**answer, "end": "busy"},
            signatures.sign(LARGE, one.peer_id, end),
            signatures.sign(LARGE, one.peer_id, {**end, "fingerprint": "sha-256 00"}),
            signatures.sign(LARGE, one.peer_id, {**answer, "description": foreign},
                            one.sent[0]["description"]["sdp"]),
        ):  # fmt: skip
            one._calls.receive(two.peer_id, signal)
        await assert_works(far, near)
        assert not call.is_ended
        two._calls._with_peer(one.peer_id)[0].fail("refused", "busy")
        await until(lambda: call.is_ended)
        assert near.close_reason.code == "refused" and two.sent[-1]["fingerprint"] == fingerprint


async def test_restarted_peer_can_end_its_silent_call(node):
    async with peer(node, SMALL) as one, peer(node, LARGE) as two:
        await one.connect(two.peer_id)
        (forgotten,) = two._calls._with_peer(one.peer_id)

        async def lose(_data):
            pass

        forgotten._connection.sctp.transport._send_data = lose
        forgotten.session = "forgotten"
        assert (await one.connect(two.peer_id, 15, verify=True)).is_verified


async def test_unverified_sessions_leave_verified_ones_alone(node):
    async with peer(node, SMALL) as one, peer(node, LARGE) as two:
        near, far = await one.connect(two.peer_id), await two.called.get()
        # A second set of calls has the same ID, but its signatures are lost.
        other = calls.Calls(one._transport(), one._calls.servers, one._unread_limit)
        one.change = unsigned
        one.sync._signalled = lambda *got: one._loop.call_soon_threadsafe(other.receive, *got)
        await other.connect(two.peer_id, 30, {"label": "other"})
        assert not (await two.called.get()).is_verified
        await assert_works(near, far)
        assert (await two.connect(one.peer_id)).is_verified
        await other.close()

        for session, key in (("a", SMALL), ("b", None), ("c", None), ("d", SMALL), ("e", None)):
            signal = signatures.sign(key, two.peer_id, offer(session, round=1)["rtc"])
            two._calls.receive(one.peer_id, signal)
        assert [call.session for call in two._calls._incoming] == ["a", "d"]


async def test_one_id_keeps_at_most_one_verified_call_and_one_unverified_call(node):
    async with peer(node, SMALL) as one, peer(node, LARGE) as two:
        callers, counts = [], []
        for signs in (False, False, True, True, False, False, True):
            # Each set of calls has the same ID, and none of them hangs up.
            callers.append(calls.Calls(one._transport(), one._calls.servers, one._unread_limit))
            one.change = (lambda signal: signal) if signs else unsigned
            one.sync._signalled = functools.partial(
                one._loop.call_soon_threadsafe, callers[-1].receive
            )
            await callers[-1].connect(two.peer_id, 30, {"label": "again"})
            assert (await two.called.get()).is_verified == signs
            counts.append(len(two._calls.sessions_with(one.peer_id)))
        await asyncio.gather(*(caller.close() for caller in callers))
        assert counts == [1, 1, 1, 1, 2, 2, 1]


async def test_unverified_offer_does_not_end_a_call_that_needs_verification(node):
    async with peer(node, SMALL) as one, peer(node, LARGE) as two:
        one.change = lambda _: None
        connecting = asyncio.ensure_future(one.connect(two.peer_id, verify=True))
        await until(lambda: one.sent)
        (call,) = one._calls._with_peer(two.peer_id)
        one._calls.receive(two.peer_id, offer("s", round=1)["rtc"])
        assert not call.is_ended
        one.change = lambda signal: signal
        call.repeat()
        assert (await connecting).is_verified


async def test_admit_decides_on_each_call_before_any_description(node, caplog):
    requests, verdicts = [], iter([0, ValueError("broken"), "yes"])

    def admit(request):
        requests.append(request)
        if isinstance(verdict := next(verdicts), Exception):
            raise verdict
        return verdict

    with pytest.raises(AuroraArgumentError, match="^admit: "):
        AsyncAuroraP2PClient(node.url(""), admit=True)
    async with peer(node, "host", admit=admit) as host, peer(node, SMALL) as one:
        for _ in range(2):
            assert await code_of(one.connect("host")) == "refused"
        assert [signal.get("end") for signal in host.sent] == ["not admitted"] * 2
        assert "broken" in caplog.text
        for _ in range(2):
            await one.connect("host")
        async with peer(node, "callee"):
            await host.connect("callee")
        assert requests == [AdmissionRequest(one.peer_id, True, {})] * 3


async def test_admit_decides_on_a_call_that_crosses_our_own(node):
    async with peer(node, "a", admit=lambda _: False) as one, peer(node, "b") as two:
        one.change = lambda signal: signal if "end" in signal else None
        connecting = asyncio.ensure_future(one.connect("b"))
        await until(lambda: one.sent)
        assert await code_of(two.connect("a")) == "refused"
        one.change = lambda signal: signal
        await assert_works(await connecting, await two.called.get())


async def test_waiting_decisions_are_shared_bounded_and_cancelled(node, monkeypatch):
    monkeypatch.setattr(calls, "INCOMING_STARTED_MAX", 1)
    monkeypatch.setattr(calls, "INCOMING_WAITING_MAX", 3)
    waiting = []

    async def admit(request):
        if request.peer_id != "friend":
            waiting.append((request.is_verified, asyncio.get_running_loop().create_future()))
            await waiting[-1][1]
        return True

    async with peer(node, "host", admit=admit) as host, peer(node, "friend") as friend:
        for session, key, relays in (("a", SMALL, "none"), ("b", SMALL, "one"), ("c", None, None)):
            signal = signatures.sign(key, "host", offer(session, round=1, relays=relays)["rtc"])
            host._calls.receive(SMALL.peer_id, signal)
            if session == "b":
                end = signatures.sign(SMALL, "host", {"session": "a", "end": "closed"})
                host._calls.receive(SMALL.peer_id, end)
        await friend.connect("host")
        assert [is_verified for is_verified, _ in waiting] == [True, False]
        assert not any(call._connection for call in host._calls._with_peer(SMALL.peer_id))
        for session in "xy":  # the second has no more relays, so it needs its own decision
            host._calls.receive("other", offer(session, round=1)["rtc"])
        for session in "xy":
            host._calls.receive("other", {"session": session, "end": "closed"})
        host._calls.receive("other", offer("z", round=1)["rtc"])
        await until(lambda: {"session": "z", "end": "too many incoming calls"} in host.sent)
        assert len(waiting) == 4
    assert all(future.cancelled() for _, future in waiting)


async def test_a_caller_that_keeps_trying_has_two_decisions(node):
    waiting = []

    def admit(_):
        waiting.append(asyncio.get_running_loop().create_future())
        return waiting[-1]

    async with peer(node, "host", admit=admit) as host, peer(node, "guest") as guest:
        for session in "vwxyz":
            host._calls.receive("guest", offer(session, round=1)["rtc"])
            host._calls.receive("guest", {"session": session, "end": "closed"})
        connecting = asyncio.ensure_future(guest.connect("host"))
        await until(lambda: host._calls._with_peer("guest"))
        assert len(waiting) == 2
        waiting[1].set_result(True)
        await assert_works(await connecting, await host.called.get())
