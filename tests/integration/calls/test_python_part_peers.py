# SPDX-License-Identifier: Apache-2.0
"""Streamed replies over real calls: between Python and Chromium, in a Python room, and with the
previous release's libraries."""

import asyncio
import contextlib
import hashlib
import json
import os
import sys
import threading

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from releases import PREVIOUS, TODAY
from rtc_peers import Runtime, client_root
from test_python_request_peers import FLAGS, OLD_WORKER
from aurora_p2p import AsyncAuroraP2PClient, AuroraLinkError, Transfer

pytestmark = [pytest.mark.extended("needs root, aiortc and Chromium"),
              pytest.mark.usefixtures("own_network")]  # fmt: skip

FILE = os.urandom(5_000_000)  # more than the caller's window
CONNECT = """
const { DiscoveryClient } = await import('/clients/web/aurora.js');
const client = window.client = await DiscoveryClient.create(
  { endpoints: [%r], peerId: 'page', address: 'browser' });
await client.startHeartbeat();
window.channel = await client.connect('worker');
"""
READ = """
const collect = async (data) => {
  const got = [];
  try {
    for await (const part of channel.parts(data)) got.push([part.data, part.description]);
  } catch (error) {
    got.push(error.code);
  }
  return got;
};
const file = (await channel.request('file')).data;
const hash = [...new Uint8Array(await crypto.subtle.digest('SHA-256', file))];
for await (const part of channel.parts('endless')) break;
return [await collect('tokens'), await collect('fail'), hash];
"""
SERVE = """
client.handleRequests(async function* (request) {
  if (request.data === 'endless') for (;;) yield 1;
  yield request.reply('\u00e9', [1]);
  if (request.data === 'fail') throw new Error('no memory');
  yield { b: 2 };
  for (let count = 0; count < request.data; count++) yield new Uint8Array(1e6).fill(count);
});
"""
OLD_CALLER = """
import asyncio, json, sys
from aurora_p2p import AsyncAuroraP2PClient

async def main():
    async with AsyncAuroraP2PClient(sys.argv[1], "old", 0) as caller:
        await caller.start_heartbeat()
        channel = await caller.connect("worker")
        print(json.dumps([sys.modules["aurora_p2p"].__version__, await channel.request("tokens")]))

asyncio.run(main())
"""


class Worker:
    """Handles one request at a time, so each reply proves that the previous generator has ended."""

    def __init__(self):
        self.closed = threading.Semaphore(0)

    def handle(self, request):
        if request.data == "file":
            yield from (FILE[start:start + 700_000] for start in range(0, len(FILE), 700_000))
            return
        try:
            while request.data == "endless":
                yield bytes(100_000)
        except GeneratorExit:
            self.closed.release()
            raise
        yield Transfer("\u00e9", [1])
        if request.data == "fail":
            raise ValueError("no memory")
        yield "b"

    async def wait_closed(self):
        assert await asyncio.to_thread(self.closed.acquire, timeout=60)


@contextlib.asynccontextmanager
async def serving(cluster):
    url = cluster.add("n0", ["--cors-origin", "*"]).wait_converged(120).url("")
    async with AsyncAuroraP2PClient(url, "worker", 0) as client:
        worker = Worker()
        worker.url, worker.client = url, client
        client.handle_requests(worker.handle)
        await client.start_heartbeat()
        yield worker


@contextlib.asynccontextmanager
async def calling_page(worker, folder, release=TODAY):
    """Yields a function that runs code in a page, which has a `channel` to the worker."""
    with contextlib.closing(Runtime("chromium", folder, release, flags=FLAGS["chromium"])) as page:
        await asyncio.to_thread(page.evaluate, CONNECT % worker.url)
        yield lambda code: asyncio.to_thread(page.evaluate, code)


async def collect(parts):
    got = []
    try:
        async for part in parts:
            got.append(part)
    except AuroraLinkError as error:
        got.append(error.code)
    return got


async def test_page_and_python_stream_to_each_other(cluster, tmp_path):
    async with serving(cluster) as worker, calling_page(worker, tmp_path / "page") as evaluate:
        first, digest = ["\u00e9", [1]], list(hashlib.sha256(FILE).digest())
        assert await evaluate(READ) == [[first, ["b", None]], [first, "failed"], digest]
        await worker.wait_closed()

        await evaluate(SERVE)
        channel = await worker.client.connect("page")
        async for _ in channel.parts("endless"):
            break
        assert await collect(channel.parts("fail")) == [tuple(first), "failed"]
        blocks = [bytes([count]) * 1_000_000 for count in range(5)]
        assert await channel.request(5) == (["\u00e9", {"b": 2}, *blocks], [1])


async def test_closed_page_ends_the_streams_in_both_directions(cluster, tmp_path):
    """A frame that is removed unloads as a tab does, and leaves a page to take commands."""
    script = f"(async () => {{ {CONNECT} %s await channel.parts('endless').next(); }})()"
    async with serving(cluster) as worker:
        called = asyncio.Queue()
        worker.client.on("connection", called.put_nowait)
        runtime = Runtime("chromium", tmp_path / "page", flags=FLAGS["chromium"])
        with contextlib.closing(runtime) as page:
            await asyncio.to_thread(page.evaluate, """
                window.frame = document.body.appendChild(document.createElement('iframe'));
                await frame.contentWindow.eval(%s);""" % json.dumps(script % (worker.url, SERVE)))
            parts = (await called.get()).parts("endless")
            assert (await parts.__anext__()).data == 1
            await asyncio.to_thread(page.evaluate, "frame.remove();")
            assert (await collect(parts))[-1] == "unavailable"
            await worker.wait_closed()


async def test_handler_of_a_room_streams(cluster):
    url = cluster.start(1)[0].url("")
    async with AsyncAuroraP2PClient(url, "a", 0) as a, AsyncAuroraP2PClient(url, "b", 0) as b:
        worker, joined = Worker(), asyncio.Queue()
        (await a.join_room("streams")).handle_requests(worker.handle)
        (await b.join_room("streams")).on("join", joined.put_nowait)
        channel = await joined.get()
        assert await collect(channel.parts("tokens")) == [("\u00e9", [1]), ("b", None)]
        parts = channel.parts("endless")
        await parts.__anext__()
        await b.close()
        await worker.wait_closed()
        assert (await collect(parts))[-1] == "unavailable"


async def test_previous_release_gets_joined_parts_and_sends_one_part(cluster, tmp_path):
    library = client_root(PREVIOUS, tmp_path) / "clients/python"

    def start(code, url):
        pipes = {"stdin": asyncio.subprocess.PIPE, "stdout": asyncio.subprocess.PIPE}
        return asyncio.create_subprocess_exec(sys.executable, "-c", code, url, cwd=library, **pipes)

    async with serving(cluster) as worker:
        output, _ = await (await start(OLD_CALLER, worker.url)).communicate()
        assert json.loads(output) == [PREVIOUS.version, ["\u00e9b", [1]]]
        async with calling_page(worker, tmp_path / "page", PREVIOUS) as evaluate:
            assert await evaluate("return (await channel.request('tokens')).data;") == "\u00e9b"
        old = await start(OLD_WORKER, worker.url)
        try:
            channel = await worker.client.connect((await old.stdout.readline()).decode().split()[1])
            for data in (["small"], FILE[:200_000]):
                assert await collect(channel.parts(data, description=1)) == [(data, 1)]
        finally:
            old.stdin.close()
            await old.wait()
