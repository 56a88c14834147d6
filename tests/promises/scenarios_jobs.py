# SPDX-License-Identifier: Apache-2.0
"""Scenarios for jobs: over /v1/connect, /v1/ask, /at and /to, A2A and MCP."""

from __future__ import annotations

import array
import asyncio
import json
import socket
from typing import Any

from harness import Cluster, Node
from recorder import TIMEOUT_S, Message, Recorder, Socket

META = "io.modelcontextprotocol/"


async def working(record: Recorder, node: Node, peer_id: str, **metadata: Any) -> Socket:
    worker = await record.peer(node, peer_id, archetypes=[f"{peer_id}s"],
                               metadata=metadata or {"k": "v"})  # fmt: skip
    await worker.request("work", "working", jobs=1)
    return worker


async def complete(worker: Socket, title: str, **result: Any) -> None:
    job = await worker.receive(title)
    await worker.send("result", job=job["job"], **result)


async def over_websockets(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    worker, client = await working(record, node, "solver"), await record.peer(node, "client")
    await client.send("ask", id="1", query="archetype=solvers", data={"a": 1}, timeout_ms=20000,
                      wait=True, repeat=True, progress=True)  # fmt: skip
    job = (await worker.receive("job"))["job"]
    await worker.send("result", job=job, more=True, progress="half")
    await client.receive("part, progress")
    await worker.send("result", job=job, more=True, data="x" * 200000)
    await client.receive("part")
    await worker.receive("read")
    await worker.send("result", job=job, data="end")
    await client.receive("answer")

    await client.send("ask", id="2", to="solver", data="/w==", encoding="base64",
                      content_type="image/png")  # fmt: skip
    job = (await worker.receive("job, bytes"))["job"]
    await worker.socket.send(json.dumps({"type": "result", "job": job}).encode() + b"\0\xff")
    await client.receive("answer, bytes")

    await client.send("ask", id="3", to="all", query="archetype=solvers", data=1)
    await complete(worker, "job, to all", data=2)
    await client.receive("part, to all")
    await client.receive("answer, to all")

    for title, more in (("error, job failed", {}), ("error, job was wrong", {"fault": "job"})):
        await client.send("ask", id="4", to="solver", data=1)
        await complete(worker, "job, to one", error="no", **more)
        await client.receive(title)
    await client.request("ask", "error, no worker", id="5", query="archetype=nobody", data=1)
    await client.request("moving", "error, not asked to move")

    await client.send("ask", id="6", to="solver", data=1)
    job = (await worker.receive("job, to one"))["job"]
    await client.request("ask", "error, worker busy", id="7", to="solver", data=1, timeout_ms=50)
    await client.send("cancel", id="6")
    await worker.receive("stop")
    await worker.send("result", job=job, data=None)

    await client.send("ask", id="8", to="solver", data=1)
    await worker.receive("job, to one")
    await worker.socket.close()
    await client.receive("error, worker lost", id="8")


async def sent_ahead(record: Recorder, cluster: Cluster) -> None:
    """Jobs are sent ahead only to a worker that has been quick, so the scenario repeats until the
    node has seen enough quick jobs."""
    node = cluster.nodes[0]
    worker, client = await record.peer(node, "quick"), await record.connect(node)
    await worker.request("work", "working, ahead", jobs=1, busy=0, ahead=4)
    for _ in range(50):
        for _ in range(30):
            await client.send("ask", id="1", to="quick", data=1)
            await complete(worker, "job, anonymous", data=1)
            await client.receive("answer, quick")
        for number in "23":
            await client.send("ask", id=number, to="quick", data=1)
        first = await worker.receive("job, anonymous")
        await client.request("unwatch", "unwatched")  # the node has read both jobs by now
        await worker.request("unwatch", "unwatched")
        is_ahead = any(message["type"] == "job" for message in worker.unread)
        if is_ahead:
            await worker.receive("job, anonymous")
            returned = await worker.receive("return")
            await worker.send("result", job=returned["job"], returned=True)
        await worker.send("result", job=first["job"], data=1)
        await complete(worker, "job, anonymous", data=1)
        for number in "23":
            await client.receive("answer, quick", id=number)
        if is_ahead:
            return


async def over_http(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    worker = await working(record, node, "translator")
    chosen = "archetype=translators&meta.k=v&exclude=b&min_reputation=0"
    for title, options, job, result in [
        (f"POST /v1/ask?{chosen}&wait=true&key=k&timeout=20&repeat=true&from=ann",
         {"data": "Guten Tag"}, "text", {"data": "Good day"}),
        ("POST /v1/peers/translator/ask", {"json": {"a": 1}, "headers": {"Mcp-Name": "x"}},
         "JSON", {"data": {"b": 2}}),
        ("POST /v1/peers/translator/ask, own status", {}, "empty",
         {"data": "<p>", "status": 201, "content_type": "text/html",
          "headers": {"Mcp-Session-Id": "1"}}),
        ("POST /v1/peers/translator/ask, failed", {}, "empty", {"error": "no"}),
        ("POST /v1/ask?archetype=translators&to=all", {}, "empty", {"data": 1}),
    ]:  # fmt: skip
        response = record.begin(node, title, **options)
        await complete(worker, f"job, {job} over HTTP", **result)
        text = (await response).text
    record.add_lines(title, text.splitlines())
    await record.http(node, "POST /v1/ask?archetype=nobody", data="x")
    await record.http(node, "POST /v1/peers/nobody/ask", data="x")


async def urls(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    server = await record.peer(node, "server", archetypes=["gpu"], metadata={"http": True})
    await server.request("work", "working, pieces", jobs=1, pieces=True)
    for title in ("GET /at/gpu/a/b?c=d", "GET /at/nobody,gpu/", "GET /to/server/a/b?c=d",
                  "PUT /to/server/a", "DELETE /at/gpu/a"):  # fmt: skip
        response = record.begin(node, title)
        await complete(server, "job, for a URL", data={"ok": True}, status=200)
        await response
    response = record.begin(node, "POST /at/gpu/upload", data=b"\xff" * (3 << 19))
    job = (await server.receive("job, first piece"))["job"]
    await server.send("result", job=job, more=True, wants=524288)
    await server.receive("read, next piece")
    await server.send("result", job=job, data="enough", status=200, content_type="text/plain")
    await response
    await record.http(node, "GET /at/nobody/a")
    await record.http(node, "GET /to/nobody/a")


def lend(offer: Message, server: socket.socket) -> socket.socket:
    """Passes a new connection to `server` to the node, as `aurora serve --http` does. Returns the
    server's end of it."""
    host, port = server.getsockname()
    with socket.create_connection((host, port)) as connection:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as channel:
            rights = (socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [connection.fileno()]))
            text = f"{offer['lend_key']} {host}:{port}".encode()
            channel.sendmsg([text], [rights], 0, "\0" + offer["lend_to"])
    accepted, _ = server.accept()
    accepted.settimeout(TIMEOUT_S)
    return accepted


async def lent_connections(record: Recorder, cluster: Cluster) -> None:
    """The node does not reuse a connection after an event stream, so it requests another one."""
    node = cluster.nodes[0]
    worker = await record.peer(node, "lender", metadata={"http": True})
    offer = await worker.request("work", "working, lends", jobs=1, lends=True)
    with socket.create_server(("127.0.0.1", 0)) as server:
        response = record.begin(node, "GET /to/lender/first")
        job = await worker.receive("job, wants a connection")
        with lend(offer, server) as connection:
            await worker.send("result", job=job["job"], data={"ok": True}, status=200)
            await response
            response = record.begin(node, "GET /to/lender/second")
            await asyncio.to_thread(connection.recv, 4096)
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"
                               b"Keep-Alive: timeout=5\r\nContent-Length: 9\r\n\r\n"
                               b"data: 1\n\n")  # fmt: skip
            await worker.receive("lend")
        await response


async def catalogue(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    surfer = await working(record, node, "surfer", name="Surf report", about="Waves and wind",
                           examples=["Is there a swell?"])  # fmt: skip
    query = {"text": "waves", "filter": {"tags": ["surfers"]}}
    await record.http(node, "POST /search", json={"query": query, "pageSize": 5})
    await record.http(node, "POST /search, no query", json={})
    for path in ("/.well-known/ard.json", "/.well-known/ai-catalog.json", "/v1/peers/surfer/card",
                 "/v1/peers/nobody/card", "/to/surfer/.well-known/agent-card.json"):  # fmt: skip
        await record.http(node, f"GET {path}")
    message = {"messageId": "1", "role": "ROLE_USER", "parts": [{"text": "Waves?"}]}
    call = {"jsonrpc": "2.0", "id": 1, "method": "SendMessage", "params": {"message": message}}
    response = record.begin(node, "POST /to/surfer/, A2A SendMessage", json=call)
    await complete(surfer, "job, from A2A", data="High")
    await response
    await record.http(node, "POST /to/surfer/, A2A unknown method", json={**call, "method": "Frob"})


async def mcp(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]

    def call(path: str, method: str, note: str = "", headers: Any = None, **params: Any) -> Any:
        title = f"POST {path}, " + " ".join(filter(None, [method, params.get("name"), note]))
        body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        accept = {"Accept": "application/json"}
        return record.begin(node, title, json=body, headers={**accept, **(headers or {})})

    def tool(name: str, note: str = "", path: str = "/mcp/ada", **arguments: Any) -> Any:
        return call(path, "tools/call", note, name=name, arguments=arguments)

    reviewer = await working(record, node, "reviewer")
    for path in ("/mcp", "/mcp/ada"):
        for version in ("2024-11-05", "2025-03-26", "2025-06-18", "2025-11-25"):
            client = {"name": "test", "version": "1"}
            response = await call(path, "initialize", version, protocolVersion=version,
                                  capabilities={}, clientInfo=client)  # fmt: skip
            agreed = response.json()["result"]["protocolVersion"]
            record.routes[f"POST {path}, initialize {version}"]["version"] = agreed
        tools = (await call(path, "tools/list")).json()["result"]["tools"]
        record.routes[f"POST {path}, tools/list"] = {"status": "200", "tools": {
            each["name"]: {
                # Alternatives may disappear but not be added, which is the rule for these, too.
                "required": "|".join(sorted(each["inputSchema"].get("required", []))),
                "arguments": {name: schema["type"] for name, schema
                              in each["inputSchema"].get("properties", {}).items()},
            } for each in tools
        }}  # fmt: skip
        await tool("list_peers", path=path, can="reviewers")
        response = tool("ask", path=path, to="reviewers", task="Review this")
        await complete(reviewer, f"job, from {path}", data="Fine")
        await response
    await record.http(node, "POST /mcp/ada, notifications/initialized",
                      json={"jsonrpc": "2.0", "method": "notifications/initialized"})  # fmt: skip
    await call("/mcp/ada", "ping")
    await call("/mcp/ada", "frob")
    modern = {"MCP-Protocol-Version": "2026-07-28", "Mcp-Method": "server/discover"}
    meta = {f"{META}protocolVersion": "2026-07-28", f"{META}clientCapabilities": {}}
    await call("/mcp/ada", "server/discover", headers=modern, _meta=meta)
    await call("/mcp/ada", "server/discover", "without headers", _meta=meta)
    await tool("set_status", doing="reading")
    await tool("set_status", path="/mcp/bob", doing="writing")
    await tool("send_message", to="bob", text="Hello")
    await tool("send_message", "to nobody", to="nobody", text="Hello")
    await tool("read_messages", path="/mcp/bob", wait=True)
    await tool("read_messages")
    await tool("frob")
    streaming = call("/mcp/ada", "tools/call", "streamed", {"Accept": "text/event-stream"},
                     name="ask", arguments={"to": "reviewer", "task": "Again"})  # fmt: skip
    await complete(reviewer, "job, from /mcp/ada", data="Fine")
    lines = (await streaming).text.splitlines()
    record.add_lines("POST /mcp/ada, tools/call ask streamed", lines)
