# SPDX-License-Identifier: Apache-2.0
"""A site and workers for the Python client's pools, in simulated time and without WebRTC."""

import asyncio
import collections
import json
import random
import urllib.parse

from aurora_p2p import AuroraLinkError, AuroraRefused, AuroraUnavailable, Pool, Transfer
from aurora_p2p.channel.durations import Durations
from aurora_p2p.channel.load import TOO_OLD, Load
from aurora_p2p.pool.dispatcher import Dispatcher
from aurora_p2p.pool.members import Members

ONE_WAY_S = 0.01
CONNECT_S = 0.3
NODE_WAIT_S = 5.0  # how long a node holds a message for a peer without a connection
UPLOAD_S = 2.0


def now():
    return asyncio.get_running_loop().time()


class MockWorker:
    """Runs one request at a time. `duration_s` passes before each of its `part_count` parts."""

    def __init__(self, site, duration_s=0.1, **fields):
        self.site, self.duration_s = site, duration_s
        self.record = {"peer_id": f"ed25519:{len(site.workers):064x}", "health": "healthy",
                       "archetypes": ["model"], **fields}  # fmt: skip
        self.id = self.record["peer_id"]
        self.started, self.cancelled, self.held = [], [], []
        self.part_count, self.failures, self.durations = 1, 0, Durations()
        self.error = self.refusal = None  # the code of each run, and that of each new request
        self.hides_refusal = self.is_old = self.is_dead = self.is_blocked = False
        self.has_site = self.acknowledges = True
        self.turn = asyncio.Lock()
        site.workers[self.id] = self

    async def awake(self):
        while self.is_dead or self.is_blocked:
            await asyncio.sleep(0.25)

    def kill(self):
        self.is_dead, self.has_site, self.acknowledges = True, False, False

    def hang_up(self):
        for channel in self.site.channels:
            if channel.worker is self:
                channel.close()
                channel.end()


class MockChannel:
    def __init__(self, worker, caller):
        self.worker, self.caller, self.is_open, self.close_reason = worker, caller, True, None
        self.chunk_count, self.steps = 0, set()

    def close(self):
        self.is_open = False

    def _fail_requests(self):
        for step in self.steps:
            step.cancel()

    end = _fail_requests

    def _transfer_error(self):
        return AuroraLinkError(f"{self.worker.id}: the channel is closed", "unavailable")

    async def step(self, work, timeout_s=None):
        """Awaits something that happens at the worker, unless the channel ends first."""
        task = asyncio.ensure_future(work)
        self.steps.add(task)
        try:
            await asyncio.sleep(0)
            if self.is_open:
                await asyncio.wait({task}, timeout=timeout_s)
            if not self.is_open:
                raise self._transfer_error()
            if not task.done():
                raise AuroraLinkError("no reply", "timeout")
            return task.result()
        finally:
            self.steps.discard(task)
            task.cancel()

    async def travel(self, seconds=None):
        await asyncio.sleep(seconds or ONE_WAY_S)
        await self.worker.awake()

    async def _ask_load(self):
        worker = self.worker
        if worker.is_old:
            raise AuroraLinkError(f"{worker.id}: {TOO_OLD}", "unsupported")
        self.chunk_count += worker.acknowledges
        await self.step(self.travel())
        load = Load(None if worker.hides_refusal else worker.refusal, 1, len(worker.held),
                    worker.held.count(self), len(worker.held),
                    worker.durations.answer(now(), worker.turn.locked()),
                    worker.failures)  # fmt: skip
        await self.step(asyncio.sleep(ONE_WAY_S))
        return load

    async def run(self, data, parts):
        worker = self.worker
        await self.travel()
        if not worker.refusal:
            worker.held.append(self)
            try:
                async with worker.turn:
                    await worker.awake()
                    if not worker.refusal:
                        return await self.handle(data, parts)
            finally:
                worker.held.remove(self)
        code = "no-handler" if worker.refusal == "no-handler" else "busy"
        parts.put_nowait(AuroraLinkError(f"{worker.id}: {worker.refusal}", code))

    async def handle(self, data, parts):
        worker = self.worker
        worker.started.append(data)
        worker.durations.note_start(started_at := now())
        worker.failures = worker.failures + 1 if worker.error else 0
        if worker.error:
            return parts.put_nowait(AuroraLinkError(f"{worker.id}: an error", worker.error))
        try:
            for _ in range(worker.part_count):
                await self.travel(worker.duration_s)
                parts.put_nowait(Transfer(data, None))
        except asyncio.CancelledError:
            worker.cancelled.append(data)
            raise
        worker.durations.note_success(now(), now() - started_at)
        parts.put_nowait(None)

    async def _parts(self, payload, timeout_s, *_):
        if payload.is_large:
            await self.step(self.travel(UPLOAD_S))
            payload.on_sent()
        parts = asyncio.Queue()
        running = asyncio.ensure_future(self.run(json.loads(bytes(payload.view)), parts))
        try:
            while part := await self.step(parts.get(), timeout_s):
                await asyncio.sleep(ONE_WAY_S)
                if isinstance(part, Exception):
                    raise part
                yield part
        finally:
            running.cancel()

    async def _request(self, *arguments):
        return [part async for part in self._parts(*arguments)][0]


class MockSite:
    """Like a server that ignores the filter on health, it lists every peer."""

    def __init__(self, *durations_s):
        self.workers, self.channels, self.error = {}, [], None
        self.call_counts = collections.Counter()
        self.listed = [MockWorker(self, duration_s) for duration_s in durations_s]

    def pool(self, **wanted):
        client = MockClient(self)
        members = Members(client, **(wanted or {"archetype": "model"}))
        return Pool(client, Dispatcher(client, members))

    def go_down(self):
        self.error = AuroraUnavailable("no node responds")

    def open_calls(self, pool):
        return [one for one in self.channels if one.is_open and one.caller is pool._site]

    async def reach(self, peer_id=None):
        await asyncio.sleep(2 * ONE_WAY_S)
        if self.error:
            raise self.error
        if peer_id and not self.workers[peer_id].has_site:
            await asyncio.sleep(NODE_WAIT_S)
            raise AuroraRefused("site", 503, "the peer is not connected")


class MockClient:
    def __init__(self, site):
        self.site = site

    def own_id(self):
        return "caller"

    def check(self):
        pass

    async def get(self, path, params):
        await self.site.reach()
        if path != "/discover":
            return dict(self.site.workers[urllib.parse.unquote(path.split("/")[-1])].record)
        records = [one.record for one in self.site.workers.values() if one.has_site]
        return {"peers": random.sample(records, min(len(records), int(dict(params)["sample"])))}

    async def connect(self, peer_id, timeout_s):
        self.site.call_counts[peer_id] += 1
        await self.site.reach(peer_id)
        worker = self.site.workers[peer_id]
        await asyncio.sleep(timeout_s if worker.is_blocked else CONNECT_S)
        if worker.is_blocked or worker.is_dead:
            raise AuroraLinkError(f"{peer_id}: no connection", "timeout")
        self.site.channels.append(MockChannel(worker, self))
        return self.site.channels[-1]

    async def probe(self, channel):
        await self.site.reach(channel.worker.id)

    def chunk_count(self, channel):
        return channel.chunk_count
