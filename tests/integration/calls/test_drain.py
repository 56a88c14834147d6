# SPDX-License-Identifier: Apache-2.0
"""Real workers of both clients drain, and end directly afterwards."""

import asyncio
import collections
import contextlib
import itertools
import math
import sys
import time
import types

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from releases import PREVIOUS, TODAY
from rtc_peers import Runtime, client_root
from test_python_request_peers import FLAGS
from aurora_p2p import AsyncAuroraP2PClient, AuroraLinkError

pytestmark = [pytest.mark.extended("needs root, aiortc and browsers"),
              pytest.mark.usefixtures("own_network")]  # fmt: skip

PYTHON_WORKER = """
import asyncio, os, signal, sys
from aurora_p2p import AsyncAuroraP2PClient, Identity

async def handle(request):
    await asyncio.sleep(0.02)
    return request.data

async def main():
    identity, stopping = Identity(bytes([int(sys.argv[2])]) * 32), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)
    async with AsyncAuroraP2PClient(sys.argv[1], port=0, archetypes=["echo"],
                                    identity=identity) as worker:
        worker.handle_requests(handle)
        await worker.start_heartbeat()
        await worker.set_health("healthy")
        print(worker.peer_id, flush=True)
        await stopping.wait()
        await worker.drain()
        if sys.argv[2] == "1":
            os._exit(0)

asyncio.run(main())
"""
PAGE_WORKER = """
const { DiscoveryClient } = await import('/clients/web/aurora.js');
const client = window.client = await DiscoveryClient.create(
  { endpoints: [%r], archetypes: ['echo'], identity: 'worker', address: 'browser' });
client.handleRequests(({ data }) => new Promise((resolve) => setTimeout(resolve, 20, data)));
client.startHeartbeat();
await client.registered;
await client.setHealth('healthy');
return client.peerId;
"""
PAGE_STOP = "await Promise.all([client.drain(), client.drain()]); await client.close();"
PAGE_MEMBER = """
const { DiscoveryClient } = await import('/clients/web/aurora.js');
window.client = await DiscoveryClient.create({ endpoints: [%r] });
const room = await client.joinRoom('room');
room.handleRequests(() => {});
window.channel = await new Promise((resolve) => room.on('join', (one) => resolve(one.channel)));
return 'joined';
"""
PAGE_REQUEST = "return channel.request(1).then(() => 'replied', (error) => error.code);"
OLD_CALLER = """
import asyncio, sys
from aurora_p2p import AsyncAuroraP2PClient

async def main():
    async with AsyncAuroraP2PClient(sys.argv[1], "caller", 0) as caller:
        await caller.start_heartbeat()
        channel = await caller.connect("worker")
        replies = await asyncio.gather(*map(channel.request, (1, 1_000_000)))
        print(*(len(reply.data) for reply in replies), flush=True)
        await asyncio.to_thread(sys.stdin.read)

asyncio.run(main())
"""


@contextlib.asynccontextmanager
async def program(text, library, *arguments):
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", text, *map(str, arguments), cwd=library / "clients/python",
        stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE,
    )
    try:
        yield process
    finally:
        if process.returncode is None:
            process.kill()
        await process.wait()


def test_three_workers_restart_in_turn_under_load(cluster, tmp_path):
    """Starting a worker six times can exceed a coroutine test's minute on a busy machine."""
    asyncio.run(asyncio.wait_for(restart_three_workers(cluster, tmp_path), 300))


async def restart_three_workers(cluster, tmp_path):
    """Worker 0 is a page, worker 1 exits without close(), and worker 2 closes its client."""
    url = cluster.add("n0", ["--cors-origin", "*"]).wait_converged(120).url("")
    counts, changed, processes, is_loading = collections.Counter(), asyncio.Event(), {}, True

    async def start_worker(number):
        if number == 0:
            return await asyncio.to_thread(page.evaluate, PAGE_WORKER % url)
        processes[number] = await stack.enter_async_context(
            program(PYTHON_WORKER, client_root(TODAY, tmp_path), url, number))
        return (await processes[number].stdout.readline()).decode().strip()

    async def stop_worker(number):
        if number == 0:
            await asyncio.to_thread(page.evaluate, PAGE_STOP)
        else:
            processes[number].terminate()
            assert await processes[number].wait() == 0

    async def send_requests():
        sizes = itertools.cycle((10, 10, 10, 40_000))
        while is_loading:
            data = bytes(next(sizes))
            reply = await pool.request(data)
            assert reply.data == data
            counts[reply.peer_id] += 1
            changed.set()

    async def until_it_works(peer_id):
        counts[peer_id] = 0
        while counts[peer_id] < 2:
            changed.clear()
            await changed.wait()
        print(f"{time.monotonic():.1f}: worker {ids.index(peer_id)} works")

    async def restart_all():
        nonlocal is_loading
        for peer_id in ids:
            await until_it_works(peer_id)
        for number, peer_id in enumerate(ids):
            await stop_worker(number)
            assert await start_worker(number) == peer_id
            await until_it_works(peer_id)
        is_loading = False

    async with contextlib.AsyncExitStack() as stack:
        page = Runtime("chromium", tmp_path / "page", flags=FLAGS["chromium"])
        stack.callback(page.close)
        ids = await asyncio.gather(*map(start_worker, range(3)))
        caller = await stack.enter_async_context(AsyncAuroraP2PClient(url, "caller", 0))
        await caller.start_heartbeat()
        pool = caller.pool("echo")
        await asyncio.gather(restart_all(), *(send_requests() for _ in range(9)))


async def test_caller_of_the_previous_release_gets_its_replies(cluster, tmp_path):
    node = cluster.start(1)[0]
    started, released = asyncio.Queue(), asyncio.Event()

    async def handle(request):
        started.put_nowait(request)
        await released.wait()
        return bytes(request.data)

    async with AsyncAuroraP2PClient(node.url(""), "worker", 0) as worker:
        worker.handle_requests(handle, concurrency=2)
        await worker.start_heartbeat()
        async with program(OLD_CALLER, client_root(PREVIOUS, tmp_path), node.url("")) as caller:
            for _ in range(2):
                await started.get()
            asyncio.get_running_loop().call_soon(released.set)
            await worker.drain(timeout=600)
            await worker.close()
            assert await caller.stdout.readline() == b"1 1000000\n"


@contextlib.asynccontextmanager
async def streaming_worker(cluster, tmp_path, kind):
    """A healthy worker of either client, whose handler streams, and a channel to it."""
    node = cluster.add("n0", ["--cors-origin", "*"]).wait_converged(120)
    url = node.url("")

    async def run(script, work):
        await (work(worker) if kind == "python"
               else asyncio.to_thread(page.evaluate, f"await client.{script};"))

    async with contextlib.AsyncExitStack() as stack:
        caller = await stack.enter_async_context(AsyncAuroraP2PClient(url, "caller", 0))
        await caller.start_heartbeat()
        if kind == "page":
            page = Runtime("chromium", tmp_path / "page", flags=FLAGS["chromium"])
            stack.callback(page.close)
            peer_id = await asyncio.to_thread(page.evaluate, PAGE_WORKER % url)
            await run("handleRequests(function* () { yield* [1, 2, 3].map(() => "
                      "new Uint8Array(300000)); })", None)  # fmt: skip
        else:
            worker = await stack.enter_async_context(AsyncAuroraP2PClient(url, "worker", 0))
            worker.handle_requests(lambda _: (bytes(300_000) for _ in range(3)))
            await worker.start_heartbeat()
            await worker.set_health("healthy")
            peer_id = worker.peer_id
        yield types.SimpleNamespace(node=node, caller=caller, run=run,
                                    channel=await caller.connect(peer_id))  # fmt: skip


@pytest.mark.parametrize("kind", ["python", "page"])
async def test_load_follows_the_workers_reports(cluster, tmp_path, kind):
    async with streaming_worker(cluster, tmp_path, kind) as scene:
        for script, work, refusal in [
            ("setHealth('unhealthy')", lambda worker: worker.set_health("unhealthy"), "unhealthy"),
            ("setHealth('healthy')", lambda worker: worker.set_health("healthy"), None),
            ("setMaintenance(true)", lambda worker: worker.set_maintenance(True), "unhealthy"),
            ("setMaintenance(false)", lambda worker: worker.set_maintenance(False), None),
            ("drain()", lambda worker: worker.drain(), "draining"),
        ]:
            await scene.run(script, work)
            assert (await scene.channel._ask_load()).refusal == refusal
        await scene.run("close()", lambda worker: worker.close())
        with pytest.raises(AuroraLinkError, match="draining") as caught:
            await scene.channel.request(1)
        assert caught.value.code == "busy"


@pytest.mark.parametrize("kind", ["python", "page"])
async def test_unread_parts_outlast_the_worker_while_the_site_is_down(cluster, tmp_path, kind):
    async with streaming_worker(cluster, tmp_path, kind) as scene:
        parts = scene.channel.parts(None)
        await parts.__anext__()
        scene.node.kill()
        await scene.run("drain({ timeout: Infinity })", lambda worker: worker.drain(math.inf))
        await scene.run("close().catch(() => {})", lambda worker: worker.close())
        assert [message async for message in scene.channel] == []
        assert [len(part.data) async for part in parts] == [300_000] * 2


async def test_drain_includes_the_handlers_of_rooms(cluster, tmp_path):
    url = cluster.add("n0", ["--cors-origin", "*"]).wait_converged(120).url("")
    joined = asyncio.Queue()
    with contextlib.closing(Runtime("chromium", tmp_path, flags=FLAGS["chromium"])) as page:
        async with AsyncAuroraP2PClient(url, "member", 0) as client:
            room = await client.join_room("room")
            room.handle_requests(lambda _: None)
            room.on("join", lambda *_: joined.put_nowait(None))
            assert await asyncio.to_thread(page.evaluate, PAGE_MEMBER % url) == "joined"
            await joined.get()
            (channel,) = room.members.values()
            await channel.request(1)
            assert await asyncio.to_thread(page.evaluate, PAGE_REQUEST) == "replied"
            await client.drain()
            assert await asyncio.to_thread(page.evaluate, PAGE_REQUEST) == "busy"
            await asyncio.to_thread(page.evaluate, "await client.drain();")
            with pytest.raises(AuroraLinkError, match="draining"):
                await channel.request(1)
