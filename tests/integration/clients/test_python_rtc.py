# SPDX-License-Identifier: Apache-2.0
"""WebRTC data channels of the Python client, between two programs and with a page in Chromium."""

import asyncio
import base64
import contextlib
import hmac
import os
import ssl
import subprocess
import time
import types

import pytest

import pages
from coturn import coturn  # noqa: F401 (a fixture)
from harness import secret_file
from own_network import own_network  # noqa: F401 (a fixture)
from python_stage import no_thread_is_left, unused_port
from aurora_p2p import AsyncAuroraP2PClient, AuroraArgumentError, AuroraLinkError
from aurora_p2p import AuroraRefused, AuroraUnavailable

pytest.importorskip("aiortc", reason="aiortc is not installed (.ci/packages test)")
call = pytest.importorskip("aurora_p2p.call.call")
calls = pytest.importorskip("aurora_p2p.call.calls")

pytestmark = [
    pytest.mark.extended("needs a browser"),
    pytest.mark.usefixtures("own_network"),
]


@pytest.fixture(autouse=True)
def ends():
    """Checks that the test has left no thread."""
    yield
    no_thread_is_left()


@contextlib.asynccontextmanager
async def peers(nodes, *names):
    """Yields clients with these names, each at its own node, registered and ready for calls. Checks
    that they leave no task behind."""
    before = asyncio.all_tasks()
    async with contextlib.AsyncExitStack() as stack:
        made = []
        for node, name in zip(nodes, names):
            peer = AsyncAuroraP2PClient(node.url(""), name, 0)
            made.append(await stack.enter_async_context(peer))
            peer.called = asyncio.Queue()
            peer.on("connection", peer.called.put_nowait)
        for node in nodes:
            while set(names) - set(node.peers()) or node.metric("aurora_http_connects") < 1:
                await asyncio.sleep(0.01)
        yield made
    if left := asyncio.all_tasks() - before:
        assert not (await asyncio.wait(left, timeout=20))[1]


async def test_one_call_opens_a_channel_to_a_peer_at_another_node(cluster):
    nodes = cluster.start(2)

    async def send_all(channel, messages):
        for message in messages:
            await channel.send(message)

    async with peers(nodes, "one", "two") as (one, two):
        channel = await one.connect("two", label="chat")
        answering = await two.called.get()
        assert (channel.peer_id, answering.peer_id, answering.label) == ("two", "one", "chat")
        block = os.urandom(65536)
        sending = asyncio.ensure_future(send_all(channel, [block] * 64 + ["done"]))
        got = [await answering.receive() for _ in range(65)]
        await sending
        assert got == [block] * 64 + ["done"]
        await answering.send("thanks")
        assert await channel.receive() == "thanks"
        again = await two.connect("one")
        assert (await one.called.get()).label == "aurora"
        again.close()
        channel.close()
        assert [message async for message in answering] == []
        with pytest.raises(AuroraLinkError, match="closed"):
            await answering.send("too late")


async def test_what_was_sent_arrives_though_the_channel_and_the_client_are_closed(cluster):
    nodes = cluster.start(2)
    async with peers(nodes, "one", "two") as (one, two):
        for close in ("the channel", "the client"):
            channel = await one.connect("two")
            answering = await two.called.get()
            for _ in range(40):
                await channel.send(b"x" * 65536)
            if close == "the channel":
                channel.close()
                with pytest.raises(AuroraLinkError, match="closed"):
                    await channel.send("too late")
            else:
                await one.close()
            assert len([message async for message in answering]) == 40, close


def pause(channel):
    """Holds back the channel's incoming packets until release() is called. Returns release()."""
    transport = channel.raw.transport
    handle, released = transport._handle_data, asyncio.Event()

    async def handle_later(data):
        await released.wait()
        await handle(data)

    transport._handle_data = handle_later
    return released.set


async def test_close_waits_for_a_slow_recipient(cluster):
    """A busy machine has the same effect as this pause, which is longer than the time that close()
    allows for signalling."""
    async with peers(cluster.start(2), "one", "two") as (one, two):
        channel = await one.connect("two")
        answering = await two.called.get()
        asyncio.get_running_loop().call_later(call.CLOSING_MAX_S + 0.5, pause(answering))
        for _ in range(4):
            await channel.send(b"x" * 65536)
        await one.close()
        assert channel.raw.readyState == "closed"
        assert len([message async for message in answering]) == 4


async def test_close_gives_up_on_a_recipient_that_receives_nothing(cluster, monkeypatch):
    monkeypatch.setattr("aurora_p2p.call.call.STALLED_MAX_S", 0.2)
    async with peers(cluster.start(2), "one", "two") as (one, two):
        channel = await one.connect("two")
        answering = await two.called.get()
        release = pause(answering)
        await channel.send("never acknowledged")
        await one.close()
        assert channel.raw.readyState == "closed" and channel.close_reason.code == "timeout"
        release()
        assert [message async for message in answering] in ([], ["never acknowledged"])


async def test_two_who_call_at_once_share_one_connection(cluster):
    nodes = cluster.start(2)
    async with peers(nodes, "one", "two") as (one, two):
        channels = await asyncio.gather(one.connect("two"), two.connect("one"))
        others = [await two.called.get(), await one.called.get()]
        for channel, other in zip(channels, others):
            await channel.send("hello")
            assert await other.receive() == "hello"
        assert channels[0].raw.transport is others[1].raw.transport
        assert channels[1].raw.transport is others[0].raw.transport


async def test_whatever_others_say_to_connect_harms_nobody(cluster):
    nodes = cluster.start(2)
    nonsense = [
        {}, {"session": 1}, {"session": "s", "description": 7}, {"session": "s", "candidate": {}},
        {"session": "s", "description": {"type": "offer", "sdp": "v=0"}},
        {"session": "s", "description": {"type": "answer"}}, {"session": "s", "end": None},
    ]
    async with peers(nodes, "one", "two") as (one, two):
        for signal in nonsense:
            await one.send("two", {"rtc": signal})
        channel = await one.connect("two")
        session = one._calls._calls["two"][0].session
        for signal in nonsense[3:6]:
            await one.send("two", {"rtc": {**signal, "session": session}})
        await channel.send("hello")
        assert await (await two.called.get()).receive() == "hello"


async def test_a_connection_that_cannot_be_says_why(cluster):
    nodes = cluster.start(2)
    async with peers(nodes, "one", "two") as (one, two):
        with pytest.raises(AuroraLinkError, match="404"):
            await one.connect("nobody")
        async with AsyncAuroraP2PClient(nodes[0].url(""), "deaf", 0) as deaf:
            await deaf.send("one", "I am here")
            with pytest.raises(AuroraLinkError, match="not accepting connections"):
                await one.connect("deaf")
        channel = await one.connect("two")
        await two.stop()
        assert [message async for message in channel] == []


async def test_a_relay_that_is_gone_spoils_nothing(cluster, tmp_path):
    cluster.options = ["--turn-secret-file", secret_file(tmp_path / "turn", "secret")]
    nodes = cluster.start(2)
    nodes[0].register("turn-1", archetypes=["turn"], address="127.0.0.1", port=unused_port())
    async with peers(nodes, "one", "two") as (one, two):
        while len(nodes[1].get("/v1/ice").json()["ice_servers"]) < 1:
            await asyncio.sleep(0.01)
        channel = await one.connect("two", timeout=9.9)  # short enough to try relays at once
        await channel.send("hello")
        assert await (await two.called.get()).receive() == "hello"


# --- Signalling faults, seen from the wire ---


async def until(holds):
    while not holds():
        await asyncio.sleep(0.01)


async def assert_works(channel, callee):
    """Returns the callee's end of the channel."""
    other = await callee.called.get()
    await channel.send("ping")
    await other.send(await other.receive())
    assert await channel.receive() == "ping"
    return other


async def close_code(channel):
    assert [message async for message in channel] == []
    return channel.close_reason and channel.close_reason.code


def tap(peer, *faults):
    """Returns the signals that the peer sends. The first ones are "lost", or get a status."""
    sent, faults, send = [], list(faults), peer.send

    async def faulty_send(to, data):
        sent.append(data["rtc"])
        if not faults:
            await send(to, data)
        elif (fault := faults.pop(0)) != "lost":
            raise AuroraRefused("http://node", fault, "injected")

    peer.send = faulty_send
    return sent


def by_hand(peer):
    """Returns a queue that gets the peer's incoming signals, in place of its client."""
    queue, loop = asyncio.Queue(), asyncio.get_running_loop()
    peer.sync._signalled = lambda _, signal: loop.call_soon_threadsafe(queue.put_nowait, signal)
    return queue


def offer(session, ufrag="abcd", fingerprint="AA", **more):
    """An offer without candidates, whose call never finds a path."""
    sdp = "\r\n".join([
        "v=0", "o=- 1 1 IN IP4 0.0.0.0", "s=-", "t=0 0",
        "m=application 9 UDP/DTLS/SCTP webrtc-datachannel", "c=IN IP4 0.0.0.0", "a=mid:0",
        f"a=ice-ufrag:{ufrag}", f"a=ice-pwd:{'p' * 22}", "a=setup:actpass", "a=sctp-port:5000",
        f"a=fingerprint:sha-256 {':'.join([fingerprint] * 32)}", "",
    ])
    return {"rtc": {"session": session, "description": {"type": "offer", "sdp": sdp}, **more}}


def drop(match):
    """Drops packets in the test's own network namespace."""
    rules = f"table ip t {{ chain input {{ type filter hook input priority 0; {match} drop; }}; }}"
    subprocess.run(["nft", "-f", "-"], input=rules + "\n", text=True, check=True)


HOST_CANDIDATES = "meta l4proto udp ip daddr 127.0.0.2"


@pytest.fixture
def pair(cluster):
    return peers(cluster.start(1) * 2, "one", "two")


@pytest.fixture
def quick_repeats(monkeypatch):
    monkeypatch.setattr(call, "REPEAT_S", 0.05)
    monkeypatch.setattr(calls, "RATE_LIMITED_S", 0.01)


async def test_lost_offers_and_answers_are_repeated(pair, quick_repeats):
    async with pair as (one, two):
        offers = tap(one, 504, 504, 503, "lost", 503, 503)
        answers = tap(two, "lost")
        await assert_works(await one.connect("two"), two)
        for sent in (offers, answers):
            assert sent[0]["round"] == 1 and sent == [sent[0]] * len(sent)


async def test_rate_limit_delays_an_answer(pair, quick_repeats):
    async with pair as (one, two):
        received = by_hand(one)
        tap(two, 429, 429, 429)
        await one.send("two", offer("s", round=1))
        assert (await received.get())["description"]["type"] == "answer"


async def test_refused_first_offer_fails_connect(pair):
    async with pair as (one, two):
        tap(one, 404, 403, 503, 503)
        for code in ("unknown-peer", "refused", "unavailable"):
            with pytest.raises(AuroraLinkError) as failure:
                await one.connect("two")
            assert failure.value.code == code


async def test_rounds_and_sessions(pair):
    """An ignored offer is followed by one with a different reply, which has to arrive next."""
    async with pair as (one, two):
        received = by_hand(one)

        async def reply(*messages):
            for message in messages:
                await one.send("two", message)
            return await received.get()

        assert (await reply(offer("s", round=2)))["end"] == "unknown session"
        first = await reply(offer("s", round=1))
        assert await reply(offer("s", round=1)) == first
        assert (await reply(offer("s", round=2)))["round"] == 2
        ignored = [offer("s", round=1), offer("s", ufrag="restart", round=3)]
        assert (await reply(*ignored, offer("s", round=2)))["round"] == 2
        assert "end" in await reply(offer("s", fingerprint="BB", round=3))
        assert (await reply(offer("s", round=1)))["end"] == "unknown session"
        failed = await reply(offer("t", ufrag="", round=1))
        assert failed["end"].startswith("negotiation failed: ")


TOO_OLD = "one runs a library that is too old; it needs Aurora 1.11.0 or later"


def send_without(peer, field):
    send = peer.send
    peer.send = lambda to, data: send(to, {"rtc": {**data["rtc"], field: None}})


async def test_peer_without_rounds_is_too_old(pair, caplog):
    async with pair as (one, two):
        send_without(one, "round")
        for caller, callee, code in ((one, "two", "refused"), (two, "one", "unsupported")):
            with pytest.raises(AuroraLinkError, match=TOO_OLD) as failure:
                await caller.connect(callee)
            assert failure.value.code == code
        assert f"refused a call: {TOO_OLD}" in caplog.text
        assert one.called.empty() and two.called.empty()


async def test_peer_without_features_gets_a_channel_but_no_request(pair):
    async with pair as (one, two):
        send_without(one, "features")
        await assert_works(channel := await two.connect("one"), one)
        with pytest.raises(AuroraLinkError, match=TOO_OLD) as failure:
            await channel.request(1)
        assert failure.value.code == "unsupported" and not channel._link.has_frames


async def test_unknown_session_makes_connect_dial_again(pair):
    async with pair as (one, two):
        sent = tap(one, "lost")
        connecting = asyncio.ensure_future(one.connect("two"))
        await until(lambda: sent)
        one._calls.receive("two", {"session": sent[0]["session"], "end": "unknown session"})
        await assert_works(await connecting, two)
        assert sent[-1]["session"] != sent[0]["session"]


async def test_only_the_last_connect_to_give_up_ends_the_call(pair):
    async with pair as (one, two):
        received = by_hand(two)
        first, second = (asyncio.ensure_future(one.connect("two")) for _ in range(2))
        signal = await received.get()
        first.cancel()
        with pytest.raises(AuroraLinkError) as failure:
            await one.connect("two", timeout=0.05)
        assert failure.value.code == "timeout"
        assert await received.get() == signal
        second.cancel()
        while (last := await received.get()) == signal:
            pass
        assert last == {"session": signal["session"], "end": "closed"}


@pytest.mark.parametrize("limit", ["INCOMING_STALL_S", "INCOMING_DEADLINE_S"])
async def test_connect_dials_when_an_incoming_call_stalls_or_expires(
    pair, monkeypatch, quick_repeats, limit
):
    monkeypatch.setattr(calls, "INCOMING_STALL_S", 600)
    async with pair as (one, two):
        sent = tap(two, "lost")
        deliver = one.sync._signalled
        by_hand(one)  # the short limit must not apply to the new call
        with monkeypatch.context() as patch:
            patch.setattr(calls, limit, 0.3)
            two._calls.receive("one", offer("left", round=1)["rtc"])
            connecting = asyncio.ensure_future(two.connect("one", timeout=25))
            await until(lambda: any(signal["session"] != "left" for signal in sent))
        one.sync._signalled = deliver
        await assert_works(await connecting, one)


async def test_incoming_calls_are_bounded(pair, monkeypatch):
    monkeypatch.setattr(calls, "INCOMING_STARTED_MAX", 2)
    monkeypatch.setattr(calls, "INCOMING_WAITING_MAX", 1)
    monkeypatch.setattr(calls, "INCOMING_STALL_S", 0.1)
    async with pair as (one, two):
        sent = tap(two)
        for session in ("a1", "a2", "a3", "a4", "b1", "c1"):
            two._calls.receive(session[0], offer(session, round=1)["rtc"])
        await until(lambda: len(sent) == 5)
        assert {s["session"] for s in sent if "description" in s} == {"a3", "a4", "b1"}
        refused, replaced = (signal for signal in sent if "end" in signal)
        assert refused == {"session": "c1", "end": "too many incoming calls"}
        assert replaced["session"] in ("a3", "a4")
        await assert_works(await one.connect("two"), two)


# --- Channels, and why they close ---


async def test_channel_options_reach_the_other_side(pair):
    async with pair as (one, two):
        await one.connect("two", ordered=False, max_retransmits=0)
        await one.connect("two", max_packet_life_time=500)
        for expected in [(False, 0, None), (True, None, 500)]:
            raw = (await two.called.get()).raw
            assert (raw.ordered, raw.maxRetransmits, raw.maxPacketLifeTime) == expected
        for bad in ({"ordered": "no"}, {"max_retransmits": -1}, {"max_packet_life_time": 65536},
                    {"max_retransmits": 1, "max_packet_life_time": 1}, {"label": 1}):
            with pytest.raises(AuroraArgumentError, match=f"^{next(iter(bad))}: "):
                await one.connect("two", **bad)


async def test_idle_call_is_reused_and_then_ends(pair, monkeypatch):
    monkeypatch.setattr(call, "IDLE_S", 600)
    monkeypatch.setattr(call, "REUSE_S", 600)
    async with pair as (one, two):

        async def request():
            channel = await one.connect("two")
            other = await assert_works(channel, two)
            channel.close()
            assert [await close_code(channel), await close_code(other)] == [None, None]
            return channel.raw

        first, second = await request(), await request()
        assert first.transport is second.transport and first.id != second.id
        monkeypatch.setattr(call, "REUSE_S", 0)
        monkeypatch.setattr(call, "IDLE_S", 0.1)
        third = await request()
        assert third.transport is not first.transport
        await until(lambda: first.transport.state == third.transport.state == "closed")


async def test_peer_that_hangs_up_is_no_error(pair):
    async with pair as (one, two):
        sent = tap(one)
        other = await assert_works(await one.connect("two"), two)
        await one.send("two", {"rtc": {"session": sent[0]["session"], "end": "closed"}})
        assert await close_code(other) is None


async def test_close_reason_names_the_cause(pair):
    async with pair as (one, two):
        send = two.send
        two.send = lambda to, data: asyncio.sleep(0) if "end" in data["rtc"] else send(to, data)
        for transport_of in (lambda raw: raw.transport, lambda raw: raw.transport.transport):
            channel = await one.connect("two")
            other = await assert_works(channel, two)
            await transport_of(other.raw).stop()  # SCTP's abort, or only DTLS's shutdown
            assert await close_code(channel) == "unavailable"
        channel = await one.connect("two")
        other = await assert_works(channel, two)
        await two.close()
        assert [await close_code(channel), await close_code(other)] == [None, None]


async def test_dead_path_ends_both_sides(pair, monkeypatch):
    monkeypatch.setattr("aioice.ice.CONSENT_INTERVAL", 0.05)
    async with pair as (one, two):
        channel = await one.connect("two")
        other = await assert_works(channel, two)
        monkeypatch.setattr("aioice.ice.CONSENT_FAILURES", 1)
        drop(HOST_CANDIDATES)
        assert [await close_code(channel), await close_code(other)] == ["no-path", "no-path"]


def lose_first(channel, kind):
    """Loses the first SCTP chunk of this class that the channel's connection sends."""
    transport = channel.raw.transport
    send = transport._send_chunk

    async def lossy_send(chunk):
        if type(chunk).__name__ == kind:
            transport._send_chunk = send
        else:
            await send(chunk)

    transport._send_chunk = lossy_send


@pytest.mark.parametrize("lost", ["DataChunk", "ReconfigChunk"])
async def test_closing_a_channel_survives_a_lost_packet(pair, lost):
    async with pair as (one, two):
        channel = await one.connect("two")
        other = await assert_works(channel, two)
        lose_first(channel, lost)
        await channel.send("the end")
        channel.raw.close()  # like Firefox, without waiting for the acknowledgement
        assert [message async for message in other] == ["the end"]
        assert [await close_code(channel), await close_code(other)] == [None, None]


async def test_connect_notices_that_the_peer_has_lost_the_call(pair, quick_repeats):
    async with pair as (one, two):
        channel = await one.connect("two")
        other = await assert_works(channel, two)
        other.raw.transport.transport.transport._send = lambda data: asyncio.sleep(0)
        (call,) = two._calls._calls["one"]
        close, may_close = call._connection.close, asyncio.Event()

        async def close_late():  # so that the next channel still reaches the ended call
            await may_close.wait()
            await close()

        call._connection.close = close_late
        call.end()
        try:
            await assert_works(await one.connect("two", timeout=20), two)
        finally:
            may_close.set()
        assert await close_code(channel) == "unavailable"


# --- Relays ---


def turn(url, secret="secret"):
    username = f"{int(time.time()) + 3600}:test"
    credential = base64.b64encode(hmac.digest(secret.encode(), username.encode(), "sha1")).decode()
    return {"urls": [url], "username": username, "credential": credential}


def list_servers(clients, *servers):
    async def fetch():
        return {"ice_servers": servers}

    for client in clients:
        client._calls.servers._fetch = fetch


def uses_relay(signal):
    return " typ relay" in signal["description"]["sdp"]


async def test_only_a_call_that_needs_a_relay_gets_one(
    cluster, tmp_path, coturn, monkeypatch  # noqa: F811
):
    cluster.options = ["--turn-secret-file", secret_file(tmp_path / "turn", "secret")]
    nodes = cluster.start(1)
    nodes[0].register("turn", archetypes=["turn"], address="127.0.0.1", port=coturn("secret").port)
    async with peers(nodes * 4, "one", "direct", "hurried", "far") as (one, direct, hurried, far):
        offers, answers = tap(one), tap(direct)
        monkeypatch.setitem(calls.PATH_WAIT_S, "none", 600)
        await assert_works(await one.connect("direct"), direct)
        assert offers[0]["relays"] == "none" and not any(map(uses_relay, offers + answers))
        drop(HOST_CANDIDATES)
        monkeypatch.setattr(calls, "SHORT_TIMEOUT_S", 29)
        await assert_works(await one.connect("hurried", timeout=28), hurried)
        monkeypatch.setitem(calls.PATH_WAIT_S, "none", 0.1)
        await assert_works(await one.connect("far"), far)
        assert not any("end" in signal for signal in offers)


@contextlib.asynccontextmanager
async def tls_proxy(folder, port, monkeypatch):
    """Yields a port that forwards to `port`, with a trusted certificate for localhost."""
    subprocess.run(
        "openssl req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=localhost "
        "-addext subjectAltName=DNS:localhost".split(), cwd=folder, check=True, capture_output=True,
    )
    monkeypatch.setenv("SSL_CERT_FILE", str(folder / "cert"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "cert", folder / "key")

    async def copy(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)

    async def forward(reader, writer):
        from_relay, to_relay = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(copy(reader, to_relay), copy(from_relay, writer))

    server = await asyncio.start_server(forward, "127.0.0.1", 0, ssl=context)
    with contextlib.closing(server):
        yield server.sockets[0].getsockname()[1]


@pytest.mark.parametrize("scheme", ["turn", "turns"])
async def test_both_sides_find_a_relay_without_udp(
    pair, coturn, tmp_path, monkeypatch, scheme  # noqa: F811
):
    monkeypatch.setitem(calls.PATH_WAIT_S, "none", 0.1)
    monkeypatch.setattr("aurora_p2p.call.ice_servers.STUN_PROBE_S", 0.1)
    port = coturn("secret").port
    drop(HOST_CANDIDATES)
    drop(f"udp dport {port}")
    async with tls_proxy(tmp_path, port, monkeypatch) as tls_port, pair as (one, two):
        list_servers(
            (one, two), {"urls": [f"stun:127.0.0.1:{port}"]}, turn(f"turn:[::1]:{port}"),
            turn(f"turn:localhost:{port}"), turn(f"turn:localhost:{port}?transport=tcp", "wrong"),
            turn(f"{scheme}:localhost:{port if scheme == 'turn' else tls_port}?transport=tcp"),
        )
        await assert_works(await one.connect("two"), two)


async def test_both_sides_try_every_relay_host(pair, monkeypatch):
    """Every relay responds, and none forwards anything."""
    monkeypatch.setattr(calls, "PATH_WAIT_S", {"none": 0.01, "one": 0.01})
    hosts, chosen = [f"127.0.1.{n}" for n in range(1, 9)], []
    create = call.peer_connection.create

    async def create_without_relay(stun, relays):
        chosen.extend(relay.host for relay in relays[:1])
        return (await create(stun, []))[0], next(iter(relays), None)

    monkeypatch.setattr(call.peer_connection, "create", create_without_relay)
    drop(HOST_CANDIDATES)
    async with pair as (one, two):
        list_servers((one, two), *(turn(f"turn:{host}") for host in hosts))
        connecting = asyncio.ensure_future(one.connect("two"))
        await until(lambda: len(chosen) == 2 * len(hosts))
        assert sorted(chosen[::2]) == sorted(chosen[1::2]) == hosts
        assert chosen[::2] != hosts or chosen[1::2] != hosts
        await one.close()
        with pytest.raises(AuroraLinkError) as failure:
            await connecting
        assert failure.value.code == "aborted"


async def test_server_list_is_cached_and_outlives_the_nodes():
    requests = []

    async def fetch():
        requests.append("GET")
        if len(requests) > 1:
            raise AuroraUnavailable("no node responds")
        return {"ice_servers": [turn("turn:127.0.0.1")]}

    servers = calls.IceServers(fetch)
    await asyncio.gather(servers.refresh(), servers.refresh())
    await servers.refresh()
    assert len(requests) == 1
    servers._expires_at = 0
    await servers.refresh()
    assert len(requests) == 2 and len(servers.relays()) == 1


# --- Connections to a browser ---

PAGE = """<!doctype html><title>a page</title><script type="module">
import { DiscoveryClient } from '%(node)s/clients/web/aurora.js';
const client = await DiscoveryClient.create({ endpoints: ['%(node)s'], peerId: 'page' });
client.on('connection', ({ channel, connection }) => {
  channel.onmessage = ({ data }) => {
    if (data === 'look for another way') connection.restartIce();
    channel.send(data);
  };
});
client.on('message', async ({ from, data }) => {
  const channel = await client.connect(from, { label: data });
  channel.onmessage = () => channel.close();
  channel.send('it is me');
});
await client.startHeartbeat();
</script>"""


# If both sides call at the same time, the one with the smaller id gives way. So test a name that
# sorts before "page" and one that sorts after it.
@pytest.mark.parametrize("name", ["a program", "program"])
async def test_a_page_in_a_browser_and_a_program_call_one_another(cluster, tmp_path, name):
    nodes = cluster.start(2)
    (tmp_path / "page.html").write_text(PAGE % {"node": nodes[1].url("")})
    with pages.served(tmp_path) as url, pages.shown(f"{url}/page.html", tmp_path):
        async with peers(nodes, name) as (program,):
            while "page" not in nodes[0].peers():
                await asyncio.sleep(0.01)
            calling = asyncio.ensure_future(program.connect("page"))
            await program.send("page", "both at once")
            channel, called = await calling, await program.called.get()
            assert (called.peer_id, called.label) == ("page", "both at once")
            assert await called.receive() == "it is me"
            for data in ("\u00fc", os.urandom(65536)):
                await channel.send(data)
                assert await channel.receive() == data
            await called.send("then close")
            assert [message async for message in called] == []
            # The page tries to restart ICE, which aiortc cannot do. The connection must survive
            # that.
            offered, deliver = [], program.sync._signalled

            def record(sender, signal):
                deliver(sender, signal)
                offered.append(signal.get("description", {}).get("type") == "offer")

            program.sync._signalled = record
            await channel.send("look for another way")
            assert await channel.receive() == "look for another way"
            while not any(offered):
                await asyncio.sleep(0.01)
            await channel.send("still here")
            assert await channel.receive() == "still here"


async def test_a_stalled_loop_prints_no_error_of_a_consent_check():
    """After a stall, the response and the end of its timeout are due in the same iteration."""
    stun = pytest.importorskip("aioice.stun")
    loop, errors, transactions = asyncio.get_running_loop(), [], asyncio.Queue()
    loop.set_exception_handler(lambda _, context: errors.append(context))

    async def request(retransmissions):
        message = stun.Message(stun.Method.BINDING, stun.Class.REQUEST)
        transaction = stun.Transaction(message, None, protocol, retransmissions)
        transactions.put_nowait(transaction)
        return await transaction.run()

    protocol = types.SimpleNamespace(request=request, send_stun=lambda *_: None)
    connection = types.SimpleNamespace(_protocols=[protocol])
    for name in ("_connection", "transport", "transport", "sctp"):
        connection = types.SimpleNamespace(**{name: connection})
    call.peer_connection.tolerate_late_consent(connection, time.monotonic_ns)
    check = asyncio.ensure_future(protocol.request(retransmissions=0))
    response = stun.Message(stun.Method.BINDING, stun.Class.RESPONSE)
    loop.call_soon((await transactions.get()).response_received, response, None)
    time.sleep(stun.RETRY_RTO)  # the stall
    await check
    assert not errors


async def test_connect_names_a_newer_program_with_the_same_id(cluster):
    [node] = cluster.start(1)
    async with peers([node, node], "callee", "shared") as (callee, older):
        await older.send("callee", "opens the WebSocket")
        async with AsyncAuroraP2PClient(node.url(""), "shared", 0) as newer:
            await newer.send("callee", "opens the WebSocket")
            with pytest.raises(AuroraLinkError, match="shared") as caught:
                await older.connect("callee")
            assert caught.value.code == "conflict"
        assert (await older.connect("callee")).is_open
