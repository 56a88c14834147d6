# SPDX-License-Identifier: Apache-2.0
"""WebRTC data channels of the Python client, between two programs and with a page in Chromium."""

import asyncio
import contextlib
import os

import pytest

import pages
from harness import secret_file
from own_network import own_network  # noqa: F401 (a fixture)
from python_stage import no_thread_is_left, unused_port
from aurora_p2p import AsyncAuroraP2PClient, AuroraLinkError

pytest.importorskip("aiortc", reason="aiortc is not installed (.ci/packages test)")
call = pytest.importorskip("aurora_p2p.call")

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
    """Yields clients with these names, each at its own node, registered and ready for calls."""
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
    monkeypatch.setattr("aurora_p2p.call.STALLED_MAX_S", 0.2)
    async with peers(cluster.start(2), "one", "two") as (one, two):
        channel = await one.connect("two")
        answering = await two.called.get()
        release = pause(answering)
        await channel.send("never acknowledged")
        await one.close()
        assert channel.raw.readyState == "closed"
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
        session = one._calls._calls["two"].session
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


async def test_a_relay_that_is_gone_spoils_nothing(cluster, tmp_path, monkeypatch):
    cluster.options = ["--turn-secret-file", secret_file(tmp_path / "turn", "secret")]
    nodes = cluster.start(2)
    nodes[0].register("turn-1", archetypes=["turn"], address="127.0.0.1", port=unused_port())
    monkeypatch.setattr("aurora_p2p.call.GATHERING_MAX_S", 1)
    async with peers(nodes, "one", "two") as (one, two):
        while len(nodes[1].get("/v1/ice").json()["ice_servers"]) < 1:
            await asyncio.sleep(0.01)
        channel = await one.connect("two")
        await channel.send("hello")
        assert await (await two.called.get()).receive() == "hello"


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
