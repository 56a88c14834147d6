# SPDX-License-Identifier: Apache-2.0
"""Tests the Python client over GET /v1/connect: how it stays registered, watches peers and receives
messages."""

import asyncio
import contextlib
import json
import threading
import time

import pytest
import websockets
from websockets.utils import accept_key

from harness import wait_until
from python_stage import aside, clients_with, no_thread_is_left, says, takes
from aurora_p2p import (
    AsyncAuroraP2PClient,
    AuroraArgumentError,
    AuroraError,
    AuroraP2PClient,
    AuroraProtocolError,
    AuroraRefused,
    AuroraStopped,
    AuroraUnavailable,
)
from aurora_p2p.registry import life
from aurora_p2p.transport.connection import Connection
from aurora_p2p.transport.nodes import Nodes, NoWebSocket
from aurora_p2p.transport.websocket import FRAGMENT_BYTES, WebSocket

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


@pytest.fixture
def made():
    """Makes clients with registered peers."""
    with clients_with(port=0, address="127.0.0.1") as make:
        yield make


def connections(node):
    return node.metric("aurora_http_connects")


def is_kept(client):
    """Returns whether the client keeps its registration over a WebSocket."""
    return client._life.keeper.connection is not None


# --- Staying registered ---


def test_a_change_goes_over_the_connection(cluster, made):
    nodes = cluster.start(2)
    client = made(nodes, "p1")
    client.start_heartbeat()
    wait_until(lambda: is_kept(client), 5, "connected")
    client._nodes.failed(nodes[0].url(""))  # makes plain HTTP requests go to the other node
    answer = client.register(metadata={"n": 2})
    assert set(answer) == {"message", "peer_id", "ttl_expires"}
    record = nodes[0].get("/v1/peers/p1").json()
    assert record["metadata"] == {"n": 2} and record["home"] == "n0"


async def test_a_health_report_does_not_overtake_the_registration(node, monkeypatch):
    is_described, write = asyncio.Event(), life.write

    async def write_slowly(nodes, wait, method, path, *rest):
        if not is_described.is_set():
            loop.call_soon_threadsafe(is_described.set)
            while not state._registration.reports:
                await asyncio.sleep(0)
            paths.append("released")
        elif path.endswith("/health"):
            paths.append("health")
        return await write(nodes, wait, method, path, *rest)

    monkeypatch.setattr(life, "write", write_slowly)
    client = AsyncAuroraP2PClient(node.url(""), "worker", 0, auto_register=False)
    loop, state, paths = asyncio.get_running_loop(), client.sync._life, []
    try:
        registering = asyncio.ensure_future(client.register())
        await is_described.wait()
        await asyncio.gather(client.set_health("healthy"), registering)
        assert paths == ["released", "health"]
        assert node.get("/v1/peers/worker").json()["health"] == "healthy"
    finally:
        await client.close()


def test_what_others_registered_keeps_their_words(node, made):
    node.register("p1", metadata={"theirs": True})
    client = AuroraP2PClient(node.url(""), "p1", auto_register=False, heartbeat_interval=0.05)
    client.start_heartbeat()
    before = node.peers()["p1"]["last_seen"]
    wait_until(lambda: node.peers()["p1"]["last_seen"] > before, 5, "renewed")
    assert node.peers()["p1"]["metadata"] == {"theirs": True} and connections(node) == 0
    client.close()
    assert "p1" in node.peers(), "it is theirs to end"


def bearer(token):
    return {"headers": {"Authorization": f"Bearer {token}"}}


def test_nobody_can_guess_a_secret_by_what_nodes_show(node, made):
    """Nodes publish a fast hash of each lease token. If the token were the secret, or the same for
    all peers with that secret, others could guess it."""
    client = made([node], "p1", protect="hunter2")
    client.start_heartbeat()
    ended = node.session.delete(node.url("/v1/peers/p1"), **bearer("hunter2"))
    assert ended.status_code == 403, "the secret is not the token"
    token = client._registration.token
    other = made([node], "p2", protect="hunter2")
    assert len(token) == 32 and token != other._registration.token, "nor is it the same for all"


def test_secret_is_not_sent_after_a_refusal(node, made):
    peer = {"peer_id": "p1", "address": "127.0.0.1", "port": 1}
    assert node.post("/v1/peers", peer, **bearer("open-sesame")).ok
    with pytest.raises(AuroraRefused) as refused:
        made([node], "p1", protect="open-sesame")
    assert refused.value.status == 403


# --- Watching peers ---


def test_a_watch_shares_the_connection_and_goes_on_at_the_next_node(cluster, made):
    nodes = cluster.start(2)
    client = made(nodes, "p1")
    client.start_heartbeat()
    watch = client.watch("a")
    other = client.watch("b")
    assert connections(nodes[0]) == 1
    assert nodes[0].metric("aurora_http_watchers") == 2, "the other one has a stream"
    nodes[1].register("p2", ["a"])
    nodes[1].register("p3", ["b"])
    assert [next(watch).kind, next(watch).peer_id] == ["synced", "p2"]
    assert [next(other).kind, next(other).peer_id] == ["synced", "p3"]
    nodes[0].kill()
    nodes[1].register("p4", ["a"])
    events = [next(watch) for _ in range(2)]
    assert sorted((event.kind, event.peer_id) for event in events) == [("synced", ""), ("up", "p4")]
    assert watch.url == nodes[1].url("") and connections(nodes[1]) == 1
    watch.close()
    third = client.watch("b")
    assert next(third).peer_id == "p3" and connections(nodes[1]) == 1
    with pytest.raises(AuroraRefused) as refused:
        client.watch(metadata={f"k{i}": "v" for i in range(9)})
    assert refused.value.status == 400
    client.stop()
    assert list(third) == []


def test_a_watch_that_is_not_read_costs_no_messages(cluster, made, monkeypatch):
    monkeypatch.setattr("aurora_p2p.transport.connection.EVENTS_MAX", 5)
    node = cluster.add("n0")
    client = made([node], "p1")
    client.start_heartbeat()
    watch = client.watch("a")
    heard = []
    client.on("message", lambda *message: heard.append(message))
    for number in range(20):
        node.register(f"many-{number}", ["a"])
    made([node], "p2").send("p1", "still here?")
    wait_until(lambda: heard == [("p2", "still here?")], 5, "heard")
    told = [next(watch) for _ in range(21)]
    assert [event.peer_id for event in told] == ["", *(f"many-{n}" for n in range(20))]
    assert watch.resumes > 0, "not all of it waited here"


# --- Messages between peers ---


def test_who_listens_before_it_is_registered_hears_afterwards(node, made, caplog):
    client, heard = made([node], "p1", auto_register=False), []
    client.on("message", lambda *message: heard.append(message))
    no_thread_is_left()
    client.register()
    made([node], "p2").send("p1", "hello")
    wait_until(lambda: heard == [("p2", "hello")], 5, "heard")
    assert not caplog.records


def test_errors_of_send_say_why(node, made):
    client = made([node], "p1")
    with pytest.raises(AuroraArgumentError, match="JSON"):
        client.send("p1", {1, 2})
    unknown = made([node], "p2", auto_register=False)
    with pytest.raises(AuroraError, match=r"register\(\) first"):
        unknown.send("p1", 1)
    node.kill()
    with takes(0, 3), pytest.raises(AuroraUnavailable, match="not connected|was lost"):
        client.send("p1", 1, timeout=0.5)


def test_a_receipt_that_is_waited_for_ends_with_stop(node, made):
    away = made([node], "away")
    away.start_heartbeat()
    wait_until(lambda: is_kept(away), 5, "connected")
    away.stop()
    client = made([node], "p1")
    sending = aside(client.send, "away", 1)
    wait_until(lambda: is_kept(client), 5, "connected")
    with takes(0, 2):
        client.stop()
        assert type(sending.exception(5)) is AuroraStopped


def test_stop_amid_messages_leaves_no_thread(node, made):
    client, other = made([node], "p1"), made([node], "p2")
    heard = threading.Event()
    client.on("message", lambda *_: heard.set())
    wait_until(lambda: is_kept(client), 5, "connected")
    for _ in range(250):
        aside(other.send, "p1", "x" * 10000)
    assert heard.wait(5)
    client.stop()
    no_thread_is_left("aurora-callbacks")


def test_what_is_still_sent_does_not_bring_a_closed_client_back(node, made):
    for _ in range(10):
        client = made([node], "p1")
        senders = [threading.Thread(target=send_until_refused, args=(client,)) for _ in range(3)]
        for sender in senders:
            sender.start()
        wait_until(lambda: is_kept(client), 5, "connected")  # noqa: B023
        client.close()
        for sender in senders:
            sender.join(10)
        assert client.state == "ended" and "p1" not in node.peers()


def send_until_refused(client):
    while client.is_registered:
        with contextlib.suppress(AuroraError):
            client.send("p1", "and another one")


async def test_nor_does_it_with_asyncio(node):
    async def talk(client, is_stopped):
        while not is_stopped.is_set():
            with contextlib.suppress(AuroraStopped):
                await client.send("p1", "and another one")

    client = AsyncAuroraP2PClient(node.url(""), "p1", 0)
    for _ in range(10):
        await client.register()
        is_stopped = asyncio.Event()
        tasks = [asyncio.ensure_future(talk(client, is_stopped)) for _ in range(20)]
        await client.send("p1", "it is connected")
        await client.stop()
        no_thread_is_left()
        is_stopped.set()
        await asyncio.gather(*tasks)
    await client.close()


async def test_a_stop_that_was_cancelled_leaves_the_client_usable(node):
    async with AsyncAuroraP2PClient(node.url(""), "p1", 0) as client:
        watch = client.watch()
        await watch.__anext__()
        stopping = asyncio.ensure_future(client.stop())
        await asyncio.sleep(0)  # lets stop() begin, so that it can be cancelled
        stopping.cancel()
        with pytest.raises(asyncio.CancelledError):
            await stopping
        await client.register()


# --- RFC 6455, tested with a server of the package `websockets` ---


def serve(play):
    """Runs a WebSocket server in a thread. Returns (its URL, a function that ends it)."""
    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(
        _served(play)
    )
    thread = threading.Thread(target=loop.run_forever)
    thread.start()

    def end():
        async def close():
            server.close()
            await server.wait_closed()

        asyncio.run_coroutine_threadsafe(close(), loop).result(10)
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()

    return f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}", end


async def _served(play):
    return await websockets.serve(play, "127.0.0.1", 0, max_size=None)


@contextlib.contextmanager
def node_that(does):
    """Yields the URL of a fake node that accepts any peer. When the peer offers to work, the node
    awaits does(socket)."""

    async def play(socket):
        answers = {"register": "registered", "heartbeat": "renewed", "goodbye": "ended"}
        async for text in socket:
            kind = json.loads(text)["type"]
            if kind in answers:
                await socket.send(json.dumps({"type": answers[kind], "call_reports": True}))
            elif kind == "work":
                await socket.send('{"type":"working"}')
                asyncio.ensure_future(does(socket))
            elif kind == "result":
                refusal = {"type": "error", "status": 503, "error": "no room for it"}
                await socket.send(json.dumps({**refusal, "of": "result"}))

    url, end = serve(play)
    yield url
    end()


def test_a_program_that_does_not_keep_up_answers_pings(made, monkeypatch):
    """The client must answer pings even while its event queue is full, or the node would consider
    the program dead."""
    monkeypatch.setattr("aurora_p2p.messaging.message_queue.WAITING_MAX_BYTES", 10_000)
    goes_on, is_answered = threading.Event(), threading.Event()

    async def write(socket):
        for _ in range(20):
            await socket.send(json.dumps({"type": "message", "from": "p2", "data": "x" * 1000}))
            await (await socket.ping())
        is_answered.set()

    with node_that(write) as url:
        client = made([url], archetypes=["slow"], auto_register=False)
        client.on("message", lambda *_: goes_on.wait(20))
        client.answer(print)
        client.start_heartbeat()
        assert is_answered.wait(20)
        goes_on.set()
        client.close()


def test_a_refused_answer_is_logged(made, caplog):
    async def give_job(socket):
        await socket.send('{"type":"job","job":1,"data":null}')

    with node_that(give_job) as url:
        client = made([url], archetypes=["worker"], auto_register=False)
        client.answer(lambda _: "done")
        client.start_heartbeat()
        wait_until(lambda: "no room for it" in caplog.text, 10, "logged")
        client.close()


def test_a_program_that_kept_python_busy_does_not_blame_its_node(node, made, monkeypatch):
    """A long call of C code, such as sum() or re, blocks all other threads. The client must not
    take that time for a silent node."""
    client = made([node], "p1")
    client.start_heartbeat()
    connection, now = client._life.keeper.connection, time.monotonic
    monkeypatch.setattr(time, "monotonic", lambda: now() + 10)
    made([node], "p2").send("p1", "still here?")
    client.publish("room", 1)
    assert client._life.keeper.connection is connection


def test_frames_are_those_of_the_standard():
    heard, said = [], []
    texts = ["", "\u00e4" * 62, "x" * 126, "y" * 65536, "z" * 3_000_000]

    async def play(socket):
        for text in texts:
            said.append(json.loads(await socket.recv())["text"])
            await socket.send(json.dumps({"type": "whole", "text": text}))
            parts = json.dumps({"type": "parts", "text": text})
            await socket.send([parts[:1], parts[1:9], "", parts[9:]])
            await (await socket.ping(b"are you there?"))
        await socket.close(4000, "that was all")

    async def talk(url):
        async def hear(message):
            heard.append(message)

        connection = Connection(*await Nodes([url], True, 5, None).upgrade(url), url, hear)
        with pytest.raises(AuroraArgumentError):
            connection.ask("say", {"text": "x" * 2**21})
        receipts = [connection.ask("say", {"text": text[:60000]}) for text in texts]
        with pytest.raises(AuroraUnavailable, match="that was all"):
            await asyncio.wait_for(receipts[0], 20)
        assert connection.fault is not None

    url, end = serve(play)
    asyncio.run(talk(url))
    end()
    assert said == [text[:60000] for text in texts]
    assert [(m["type"], m["text"]) for m in heard] == [
        (kind, text) for text in texts for kind in ("whole", "parts")
    ]


def test_the_events_of_two_watches_are_not_mixed_up():
    may_answer = threading.Event()

    async def play(socket):
        async for text in socket:
            if json.loads(text)["type"] == "unwatch":
                await asyncio.get_running_loop().run_in_executor(None, may_answer.wait)
                await socket.send('{"type":"up","peer":"of the first"}')
                await socket.send('{"type":"unwatched"}')
            else:
                await socket.send('{"type":"resumed"}')

    async def watch_twice(url):
        connection = Connection(*await Nodes([url], True, 5, None).upgrade(url), url, print)
        watch = connection.watch([])
        assert (await watch.read(5))[0]["type"] == "resumed"
        watch.close()
        assert connection.watch([]) is None
        may_answer.set()
        second = None
        while second is None:
            await asyncio.sleep(0.001)
            second = connection.watch([])
        assert (await second.read(5))[0]["type"] == "resumed"
        connection.close()

    url, end = serve(play)
    asyncio.run(asyncio.wait_for(watch_twice(url), 20))
    end()


@pytest.mark.parametrize("size", [FRAGMENT_BYTES, FRAGMENT_BYTES + 1, 2 * FRAGMENT_BYTES])
def test_long_message_arrives_whole(size):
    text, said = "x" * (size % 3) + "\u20ac" * (size // 3), []

    async def play(socket):
        said.append(await socket.recv())

    async def talk(url):
        connection = Connection(*await Nodes([url], True, 5, None).upgrade(url), url, print)
        connection.say(text.encode())
        await connection.task

    url, end = serve(play)
    asyncio.run(talk(url))
    end()
    assert said == [text]


CONTINUATION, TEXT, BINARY, CLOSE, PING, PONG = 0, 1, 2, 8, 9, 10
UPGRADED = ("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            "Sec-WebSocket-Accept: {}\r\n\r\n")  # fmt: skip


def opened(**options):
    socket = WebSocket(**options)
    digest = accept_key(socket.request_headers()["Sec-WebSocket-Key"])
    assert socket.accept(UPGRADED.format(digest).encode())
    return socket


def frame_of_server(kind, payload, is_last=True):
    size = len(payload)
    length = bytes([size]) if size < 126 else b"\x7e" + size.to_bytes(2, "big")
    return bytes([kind | 0x80 * is_last]) + length + payload


def test_frames_may_come_in_any_pieces():
    data = (
        frame_of_server(TEXT, "\u00fc".encode()[:1], False) + frame_of_server(PING, b"p")
        + frame_of_server(CONTINUATION, "\u00fc".encode()[1:]) + frame_of_server(PONG, b"")
        + frame_of_server(TEXT, b"x" * 300) + frame_of_server(CLOSE, b"\x03\xe9going")
        + frame_of_server(TEXT, b"too late")
    )
    for cut in range(len(data)):
        frames = opened()
        assert frames.feed(data[:cut]) + frames.feed(data[cut:]) == ["\u00fc", "x" * 300]
        assert frames.ended == "going"
        replies = frames.output()
        pong, close = replies[:7], replies[7:]
        assert pong[:2] == b"\x8a\x81" and close[0] == 0x88
        assert frames.text(b"late") == frames.pong() == frames.close() == b""
        assert pong[6] ^ pong[2] == ord("p"), "masked"


@pytest.mark.parametrize("data, code", [
    (frame_of_server(3, b""), 1002),
    (frame_of_server(TEXT | 0x40, b""), 1002),
    (b"\x81\x80\0\0\0\0", 1002),
    (frame_of_server(PING, b"x" * 126), 1002),
    (frame_of_server(PING, b"", False), 1002),
    (frame_of_server(CONTINUATION, b""), 1002),
    (frame_of_server(TEXT, b"", False) * 2, 1002),
    (frame_of_server(BINARY, b""), 1003),
    (frame_of_server(TEXT, b"\xff"), 1007),
    (frame_of_server(TEXT, b"x" * 1001), 1009),
    (frame_of_server(TEXT, b"x" * 501, False) + frame_of_server(CONTINUATION, b"x" * 500), 1009),
    (b"\x81\x7f\xff\xff\xff\xff\xff\xff\xff\xff", 1009),
])
def test_what_breaks_the_rules_has_its_close(data, code):
    frames = opened(max_bytes=1000)
    with pytest.raises(AuroraProtocolError):
        frames.feed(data)
    reply = frames.output()
    assert reply[0] == 0x80 | CLOSE
    assert int.from_bytes(reply[6:8], "big") ^ int.from_bytes(reply[2:4], "big") == code
    assert frames.feed(frame_of_server(TEXT, b"more")) == []


@pytest.mark.parametrize("head", [UPGRADED.format(accept_key("another key")),
                                  "HTTP/1.1 101 Switching Protocols\r\nno colon\r\n\r\n"])
def test_an_answer_counts_only_with_the_digest_of_the_question(server, head):
    url = server(says(head.encode())).url
    with pytest.raises(NoWebSocket):
        asyncio.run(Nodes([url], True, 5, None).upgrade(url))
