# SPDX-License-Identifier: Apache-2.0
"""Rules that every route must follow. The routes come from the node's own table, and each gets the
same probes, so a new route is tested without a line here. The tests observe only effects: what
peers receive, which responses stay open, and how much the node accepts."""

import asyncio
import contextlib
import json
import re

import pytest
import websockets

from harness import aurora, secret_file

pytestmark = pytest.mark.extended("has more cases than `make test` has time for", minutes=2)

UPGRADE = (
    "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
)
SHARE_BYTES = 33 << 20  # a client's half of the budget, and the request that crosses that line
PADDING_BYTES = 1_000_000
EXCESS = 3  # requests beyond the share, which must be refused


def rpc(method, **params):
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}


def bodies(to):
    """One body for each protocol that can wait, read a mailbox or reach a peer."""
    return [
        {"text": "hello"},
        rpc("tools/call", name="read_messages", arguments={"wait": True}),
        rpc("tools/call", name="ask", arguments={"to": to, "task": "hello"}),
        rpc("tools/call", name="send_message", arguments={"to": to, "text": "hello"}),
        rpc("SendMessage", message={"parts": [{"text": "hello"}]}),
    ]


class Stage:
    """A node that requires tokens. Its worker `bob` accepts jobs, but never answers."""

    def __init__(self, cluster):
        keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
        self.node = cluster.add("n0", ["--key-file", keys, "--access", "all"])
        self.node.session.headers["X-Api-Key"] = self.token("admin")
        self.node.wait_converged()
        self.stack = contextlib.AsyncExitStack()
        self.received = []

    def token(self, *rights):
        return aurora("token", "new", "--data", self.node.data, *(f"--can={one}" for one in rights))

    async def connect(self, token):
        url = f"ws://{self.node.http}/v1/connect?access_token={token}"
        return await self.stack.enter_async_context(websockets.connect(url, max_size=None))

    async def __aenter__(self):
        self.bob = await self.connect(self.token("register"))
        peer = {"peer_id": "bob", "port": 0, "archetypes": ["echo"], "metadata": {}}
        for message in ({"type": "register", **peer}, {"type": "work", "jobs": 1000}):
            await self.bob.send(json.dumps(message))
            await self.bob.recv()
        self.renewed = asyncio.Event()
        self.stack.callback(asyncio.create_task(self.collect()).cancel)
        return self

    async def __aexit__(self, *_):
        await self.stack.aclose()

    async def collect(self):
        async for text in self.bob:
            message = json.loads(text)
            if message["type"] == "renewed":
                self.renewed.set()
            elif message["type"] in ("job", "message"):
                self.received.append(message)

    async def settle(self):
        """Returns when the node has handled what it has received, and bob has the results."""
        for _ in range(5):
            self.renewed.clear()
            await self.bob.send('{"type":"heartbeat"}')
            await self.renewed.wait()

    def probes(self, name, *queries):
        """Yields requests for all routes, with `name` in place of each parameter of the path."""
        for route in self.node.get("/v1").json()["routes"]:
            method, path = route.split(" ", 1)
            path = re.sub("{.*?}", name, path.replace("{archetype}", "echo").replace("{path}", ""))
            for query in ("", "?wait=60", "?archetype=echo", *queries):
                if method != "POST":
                    yield method, path + query, "", None
                if method == "GET":
                    yield method, path + query, UPGRADE, None
                if method == "POST" or "{path}" in route:
                    yield from (("POST", path + query, "", body) for body in bodies("bob"))

    async def begin(self, token, probe):
        """Sends a request. Returns a task whose result is all bytes that the node sends."""
        method, target, headers, body = probe
        data = json.dumps(body).encode() if isinstance(body, dict) else body or b""
        head = f"{method} {target} HTTP/1.1\r\nHost: localhost\r\nX-Api-Key: {token}\r\n"
        head += (headers or "Connection: close\r\n") + f"Content-Length: {len(data)}\r\n"
        reader, writer = await asyncio.open_connection(*self.node.http.split(":"))
        self.stack.callback(writer.transport.abort)
        writer.write(f"{head}\r\n".encode() + data)
        with contextlib.suppress(ConnectionError):
            await writer.drain()

        async def response():
            text = b""
            with contextlib.suppress(ConnectionError):
                while part := await reader.read(65536):
                    text += part
                    is_switched = text.startswith(b"HTTP/1.1 101")
                    if headers and (b"\r\n\r\n" in text if not is_switched else part[0] == 0x88):
                        break  # the upgrade was refused, or the WebSocket has been closed
            writer.transport.abort()
            return text

        task = asyncio.create_task(response())
        self.stack.callback(task.cancel)
        return task

    async def run(self, token, probes):
        """Sends all probes. Returns each with its task, once the node has handled them."""
        begun = [(probe, await self.begin(token, probe)) for probe in probes]
        await self.settle()
        return begun


def paths_open(begun):
    return {probe[1].partition("?")[0] for probe, task in begun if not task.done()}


async def test_no_route_acts_as_a_protected_peer_without_its_lease_token(cluster):
    async with Stage(cluster) as stage:
        node, other = stage.node, stage.token("read", "send", "register")
        peer = {"peer_id": "kai", "port": 0, "archetypes": ["agent"]}
        lease = {"Authorization": "Bearer " + node.post("/v1/peers", peer).json()["lease_token"]}
        assert node.get("/v1/peers/kai/messages", headers=lease).status_code == 200
        node.post("/v1/peers/kai/messages", "for kai alone")
        claims = ["?from=kai", "?from=kai&archetype=echo"]
        begun = await stage.run(other, [*stage.probes("kai"), *stage.probes("bob", *claims)])
        client = await stage.connect(other)
        for kind in ("send", "ask"):
            await client.send(json.dumps({"type": kind, "to": "bob", "from": "kai", "data": 1}))
            assert json.loads(await client.recv())["status"] == 403

        assert stage.received and not [one for one in stage.received if one.get("from") == "kai"]
        assert not [one for one, task in begun if task.done() and b"kai alone" in task.result()]
        assert "for kai alone" in node.get("/v1/peers/kai/messages", headers=lease).text
        # The same probes do reach bob in the name of a peer that is not protected.
        await stage.run(other, stage.probes("bob", "?from=mia"))
        assert {one["type"] for one in stage.received if one.get("from") == "mia"} == {
            "job",
            "message",
        }


async def test_only_a_token_for_exactly_this_peer_speaks_without_its_lease_token(cluster):
    async with Stage(cluster) as stage:
        stage.node.post("/v1/peers", {"peer_id": "kai", "port": 0, "archetypes": ["agent"]})
        for right, status in (("register:agent/kai", 200), ("register:agent/k*", 403)):
            own = {"headers": {"X-Api-Key": stage.token("send", right)}}
            sent = stage.node.post("/v1/peers/bob/messages?from=kai", 1, **own)
            assert sent.status_code == status
            assert stage.node.get("/v1/peers/kai/messages", **own).status_code == 401


async def test_nothing_that_a_route_keeps_outlives_a_revoked_token(cluster):
    async with Stage(cluster) as stage:
        node, token = stage.node, stage.token("read", "send", "register")
        node.post("/register", {"peer_id": "away", "port": 0})
        assert node.session.delete(node.url("/v1/peers/away")).ok
        queued = [probe for probe in stage.probes("away") if probe[1].endswith("/messages")]
        await stage.run(token, [probe for probe in queued if probe[0] == "POST"])
        assert node.post("/v1/peers/away/messages", "of another token").status_code == 202
        begun = await stage.run(token, [*stage.probes("bob"), *stage.probes("mia")])
        expected = {"/v1/peers/mia/messages", "/mcp/mia", "/v1/ask", "/to/bob/", "/v1/watch"}
        assert paths_open(begun) >= expected | {"/v1/connect", "/v1/groups/mia", "/tracker"}

        aurora("token", "revoke", token, "--data", node.data)
        await asyncio.wait([task for _, task in begun], timeout=10)
        assert paths_open(begun) == set()
        messages = node.get("/v1/peers/away/messages").json()["messages"]
        assert [message["data"] for message in messages] == ["of another token"]


async def waiting_probes(stage, token):
    """Returns one probe for each kind of request with a body that the node keeps open."""
    probes = [one for one in [*stage.probes("bob"), *stage.probes("mia")] if one[3] is not None]
    waiting = {
        (probe[1].partition("?")[0], str(probe[3].get("params"))): probe
        for probe, task in await stage.run(token, probes)
        if not task.done()
    }
    assert {path for path, _ in waiting} >= {"/mcp/mia", "/v1/ask", "/to/bob/"}
    return waiting.values()


async def exceed_share(stage, token, probe):
    count = SHARE_BYTES // PADDING_BYTES + EXCESS
    padded = *probe[:3], json.dumps({**probe[3], "padding": "x" * PADDING_BYTES}).encode()
    tasks = [await stage.begin(token, padded) for _ in range(count)]
    refused = asyncio.as_completed(tasks, timeout=15)
    with contextlib.suppress(asyncio.TimeoutError):
        for _ in range(EXCESS):
            await next(refused)
    assert sum(task.done() for task in tasks) >= EXCESS, probe
    stage.received.clear()


def test_no_route_keeps_more_than_its_clients_share(cluster):
    """Each probe has its own time limit. Together they send 700 MB, which takes a busy machine
    longer than the minute that an async test gets."""

    async def run():
        async with Stage(cluster) as stage:
            token = stage.token("read", "send", "register")
            for probe in await asyncio.wait_for(waiting_probes(stage, token), 60):
                aurora("token", "revoke", token, "--data", stage.node.data)  # frees the whole share
                token = stage.token("read", "send", "register")
                await asyncio.wait_for(exceed_share(stage, token, probe), 60)

    asyncio.run(run())


@pytest.mark.parametrize("right", ["send:other", "send:*/mia", "send:echo/mia"])
async def test_no_route_sends_beyond_the_patterns_of_its_token(cluster, right):
    async with Stage(cluster) as stage:
        listener = await stage.connect(stage.token("read"))
        await listener.send('{"type":"join","group":"bob"}')
        await listener.recv()
        token = stage.token("read", "register:agent/mia", right)
        queries = ["?archetype=echo&to=all", "?meta.x=1", "?exclude=x"]
        await stage.run(token, [*stage.probes("bob", *queries), *stage.probes("mia")])
        client = await stage.connect(token)
        for message in (
            {"type": "send", "to": "bob"},
            {"type": "send", "to": "bob", "wait": True},
            {"type": "ask", "to": "bob"},
            {"type": "ask", "query": "archetype=echo"},
            {"type": "publish", "group": "bob"},
        ):
            await client.send(json.dumps({**message, "from": "mia", "data": 1}))
            assert json.loads(await client.recv())["status"] == 403, message
        assert stage.received == []
        stage.node.post("/v1/groups/bob", "the first")
        assert json.loads(await listener.recv())["data"] == "the first"


@pytest.mark.parametrize("right", ["send:ec*", "send:*/bob", "send:echo/b*"])
async def test_a_pattern_allows_every_way_of_reaching_its_peers(cluster, right):
    async with Stage(cluster) as stage:
        token = stage.token("read", "register:agent/mia", right)
        plain, _, ask, send, a2a = bodies("bob")
        probes = [("/v1/peers/bob/messages", plain), ("/v1/peers/bob/ask", plain)]
        probes += [("/to/bob/", a2a), ("/mcp/mia", ask), ("/mcp/mia", send)]
        if "/" not in right:
            probes += [("/v1/ask?archetype=echo", plain), ("/at/echo/", plain)]
        await stage.run(token, [("POST", target, "", body) for target, body in probes])
        client = await stage.connect(token)
        for kind in ("send", "ask"):
            await client.send(json.dumps({"type": kind, "to": "bob", "from": "mia", "data": 1}))
        while len(stage.received) < len(probes) + 2:
            await stage.settle()
