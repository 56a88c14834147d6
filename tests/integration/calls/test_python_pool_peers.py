# SPDX-License-Identifier: Apache-2.0
"""A Python pool with real workers and a real node. test_python_pool.py has the rules and times."""

import asyncio
import contextlib
import itertools
import os
import sys
import time

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from releases import PREVIOUS, TODAY
from rtc_peers import Runtime, client_root
from test_python_request_peers import FLAGS
from aurora_p2p import AsyncAuroraP2PClient, AuroraLinkError, Identity
from aurora_p2p.pool import worker as pool_worker

pytestmark = [pytest.mark.extended("needs root, aiortc and a browser"),
              pytest.mark.usefixtures("own_network")]  # fmt: skip

WORKER = """
import asyncio, sys
from aurora_p2p import AsyncAuroraP2PClient, Identity, Transfer

async def handle(request):
    if request.data == "block":  # the event loop, until the test writes a line
        print("blocked", flush=True)
        sys.stdin.readline()
    return Transfer(request.data, request.description)

async def main():
    identity = Identity(bytes([int(sys.argv[2])]) * 32)
    async with AsyncAuroraP2PClient(sys.argv[1], identity=identity, archetypes=["model"]) as worker:
        worker.handle_requests(handle)
        await worker.start_heartbeat()
        await worker.set_health("healthy")
        print(worker.peer_id, flush=True)
        await asyncio.Event().wait()

asyncio.run(main())
"""
PAGE = """
const { DiscoveryClient, Identity } = await import('/clients/web/aurora.js');
const client = window.client = await DiscoveryClient.create({
  endpoints: [%r], identity: await Identity.create(), archetypes: ['model'], address: 'browser',
});
client.handleRequests(async function* count({ data }) {
  for (let number = 0; number < data; number++) yield number;
});
await client.startHeartbeat();
await client.setHealth('healthy');
return client.peerId;
"""


class Stage(contextlib.AsyncExitStack):
    def __init__(self, cluster, folder):
        super().__init__()
        self.node = cluster.add("n0", ["--cors-origin", "*"]).wait_converged(120)
        self.url, self.folder = self.node.url(""), folder

    async def client(self, **options):
        client = await self.enter_async_context(AsyncAuroraP2PClient(self.url, **options))
        await client.start_heartbeat()
        return client

    async def worker(self, handler=lambda request: request.data, seed=None):
        worker = await self.client(identity=Identity(seed or os.urandom(32)), archetypes=["model"])
        worker.handle_requests(handler)
        await worker.set_health("healthy")
        return worker

    async def process(self, seed=0, release=TODAY):
        process = await asyncio.create_subprocess_exec(
            sys.executable, "-B", "-c", WORKER, self.url, str(seed),
            cwd=client_root(release, self.folder) / "clients/python",
            stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE,
        )
        self.push_async_callback(kill, process)
        process.peer_id = (await process.stdout.readline()).decode().strip()
        return process


async def kill(process):
    with contextlib.suppress(ProcessLookupError):
        process.kill()
    await process.wait()


async def failure(request):
    with pytest.raises(AuroraLinkError) as caught:
        await request
    return caught.value


async def error_with(text, pool):
    """Repeats a request with a short `wait`, until the pool has found what the test expects."""
    for _ in range(200):
        if text in str(error := await failure(pool.request(0, wait=0.3))):
            return error
    raise error


async def blocked_request(pool, process, **options):
    request = asyncio.ensure_future(pool.request("block", **options))
    assert await process.stdout.readline() == b"blocked\n"
    return request


async def test_python_and_javascript_workers_serve_one_pool(cluster, tmp_path):
    def count(request):
        yield from range(request.data)

    async with Stage(cluster, tmp_path) as stage:
        page = Runtime("chromium", tmp_path / "page", flags=FLAGS["chromium"])
        stage.callback(page.close)
        page_id = await asyncio.to_thread(page.evaluate, PAGE % stage.url)
        worker, pool = await stage.worker(count), (await stage.client()).pool("model")
        unseen = {page_id, worker.peer_id}
        for _ in range(500):
            for reply in await asyncio.gather(*(pool.request(2) for _ in range(8))):
                assert reply.data == [0, 1]
                unseen.discard(reply.peer_id)
            if not unseen:
                break
        assert not unseen
        await worker.drain()
        parts = [part async for part in pool.parts(3)]
        assert parts == [(number, None, page_id) for number in range(3)]


async def test_impostors_get_no_request_and_the_error_names_them(cluster, tmp_path):
    async with Stage(cluster, tmp_path) as stage:
        for identity in (None, Identity(os.urandom(32))):
            impostor = await stage.client(identity=identity, archetypes=["model"])
            impostor.handle_requests(lambda _: "forged")
        error = await error_with("found 1", (await stage.client()).pool("model"))
        assert error.code == "nobody"
        assert "1 without a health report, 1 without an identity" in str(error)


async def test_killed_worker_is_noticed_through_the_site(cluster, tmp_path):
    """Without the site, the call would only end after half a minute, and for another reason."""
    async with Stage(cluster, tmp_path) as stage:
        process, pool = await stage.process(), (await stage.client()).pool("model")
        lost = await blocked_request(pool, process)
        await kill(process)
        killed_at, spare = time.monotonic(), await stage.worker()
        error = await failure(lost)
        print(f"noticed after {time.monotonic() - killed_at:.1f} s")
        assert (error.code, error.peer_id) == ("lost", process.peer_id)
        assert pool_worker.DEAD in str(error.__cause__.__cause__)
        assert await pool.request("next") == ("next", None, spare.peer_id)


async def test_request_is_repeated_at_a_worker_that_has_restarted(cluster, tmp_path):
    """The site can reach the new process, so only its reply can end the old call."""
    async with Stage(cluster, tmp_path) as stage:
        process, client = await stage.process(), await stage.client()
        request = await blocked_request(client.pool(ids=[process.peer_id]), process, repeat=True)
        [call] = client._calls._with_peer(process.peer_id)
        await kill(process)
        process = await stage.process()
        process.stdin.write(b"\n")
        assert (await request).peer_id == process.peer_id
        assert call.error is None or call.error.code != "no-path"


async def test_worker_whose_event_loop_is_blocked_is_not_taken_for_dead(
    cluster, tmp_path, monkeypatch
):
    monkeypatch.setattr(pool_worker, "CHECK_S", 0.1)
    async with Stage(cluster, tmp_path) as stage:
        process, pool = await stage.process(), (await stage.client()).pool("model")
        probe, probes = pool._site.probe, asyncio.Queue()
        pool._site.probe = lambda channel: probes.put_nowait(None) or probe(channel)
        request = await blocked_request(pool, process)
        for _ in range(3):  # each starts only after the verdict on the one before
            await asyncio.wait_for(probes.get(), 60)
        process.stdin.write(b"\n")
        assert (await request).data == "block"


async def test_maintenance_stops_requests_over_an_open_call(cluster, tmp_path, monkeypatch):
    """An operator sets it, so only the site knows of it."""
    monkeypatch.setattr(pool_worker, "LOOKUP_VALID_S", 0)
    monkeypatch.setattr(pool_worker, "LOOKUP_WAIT_S", 60)
    async with Stage(cluster, tmp_path) as stage:
        worker, pool = await stage.worker(), (await stage.client()).pool("model")
        path = f"/v1/peers/{worker.peer_id}/health"
        await pool.request(1)
        assert stage.node.post(path, {"maintenance": True}).ok
        assert (await error_with("in maintenance", pool)).code == "nobody"
        assert stage.node.post(path, {"maintenance": False}).ok
        assert (await pool.request(2)).data == 2


async def test_pool_works_while_the_site_is_down_and_ends_with_its_client(cluster, tmp_path):
    started, cancelled = asyncio.Queue(), asyncio.Queue()

    async def handle(request):
        if request.data == "wait":
            started.put_nowait(None)
            try:
                await asyncio.Event().wait()
            finally:
                cancelled.put_nowait(None)
        return request.data

    async with Stage(cluster, tmp_path) as stage:
        worker, client = await stage.worker(handle), await stage.client()
        pool, large = client.pool("model"), os.urandom(200_000)
        await pool.request(1)
        stage.node.kill()
        assert await pool.request(large) == (large, None, worker.peer_id)
        request = asyncio.ensure_future(pool.request("wait"))
        await started.get()
        request.cancel()
        await cancelled.get()
        request = asyncio.ensure_future(pool.request("wait"))
        await started.get()
        await client.close()
        assert (await failure(request)).code == (await failure(pool.request(1))).code == "aborted"


async def test_restarting_three_workers_in_turn_under_load_fails_no_request(cluster, tmp_path):
    runs, numbers, is_over = [], itertools.count(), False

    async def handle(request):
        runs.append(request.data)
        return request.data

    async def send():
        while not is_over:
            number = next(numbers)
            assert (await pool.request(number)).data == number

    async with Stage(cluster, tmp_path) as stage:
        seeds = [os.urandom(32) for _ in range(3)]
        workers = [await stage.worker(handle, seed) for seed in seeds]
        pool = (await stage.client()).pool("model")
        await pool.request(next(numbers))
        sending = asyncio.gather(*(send() for _ in range(8)))
        for worker, seed in zip(workers, seeds):
            await pool.request(next(numbers))
            await worker.drain()
            await worker.close()
            await stage.worker(handle, seed)
        is_over = True
        await sending
        assert sorted(runs) == list(range(next(numbers)))


async def test_large_request_that_has_arrived_does_not_move(cluster, tmp_path):
    runs = []

    async def hang_up(request):
        runs.append(len(request.data))
        for call in worker._calls._with_peer(request.peer_id):
            call.end()

    async with Stage(cluster, tmp_path) as stage:
        worker, pool = await stage.worker(hang_up), (await stage.client()).pool("model")
        assert (await failure(pool.request(bytes(200_000)))).code == "lost" and runs == [200_000]


async def test_worker_of_the_previous_release_is_skipped(cluster, tmp_path):
    async with Stage(cluster, tmp_path) as stage:
        old, pool = await stage.process(release=PREVIOUS), (await stage.client()).pool("model")
        error = await error_with("too old", pool)
        assert error.code == "nobody" and old.peer_id in str(error) and "2.0.0" in str(error)
        worker = await stage.worker()
        assert (await pool.request(1)).peer_id == worker.peer_id
