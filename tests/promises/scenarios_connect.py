# SPDX-License-Identifier: Apache-2.0
"""Scenarios for peers, watches, messages and groups, over /v1/connect and plain HTTP."""

from __future__ import annotations

import asyncio
import json
import signal
from socket import SO_RCVBUF, SOL_SOCKET

from harness import Cluster, wait_until
from recorder import TIMEOUT_S, Recorder

ADDRESS = {"address": "192.0.2.1", "port": 1}
# More than the node's send queue and the kernel's buffers hold together.
FLOOD_MIB = 28


async def leases(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    first, second, third = [await record.connect(node) for _ in range(3)]
    peer = {"peer_id": "lease", **ADDRESS, "archetypes": ["x"], "metadata": {"k": "v"}}
    terms = {"ends_with_connection": True, "ends_with_page": True, "confirms": True,
             "listens": False, "agent": True}  # fmt: skip
    lease = await first.request("register", "registered, in full", **peer, ttl_seconds=60, **terms)
    await first.request("heartbeat", "renewed")
    await second.request("register", "error, no lease token", **peer)
    await second.request("register", "registered, again", **peer, lease_token=lease["lease_token"])
    await first.request("goodbye", "ended, others keep it", others_keep=True)
    await second.request("goodbye", "ended")
    await second.request("heartbeat", "error, no peer")
    await second.request("register", "error, no port", peer_id="lease")
    await second.request("frob", "error, unknown type")
    await third.request("register", "registered, open", peer_id="open", port=0, protect=False)
    node.session.delete(node.url("/v1/peers/open"), timeout=TIMEOUT_S)
    await third.receive("error, lease ended")
    await third.socket.send("x" * (2 << 20))
    await third.closed("too large")


async def supervision(record: Recorder, cluster: Cluster) -> None:
    """A supervisor gets the result of its peer's check, which here requests the node itself."""
    node = cluster.nodes[0]
    peer = {"address": "127.0.0.1", "port": int(node.http.rpartition(":")[2]),
            "ends_with_connection": True, "ends_at_once": True, "no_loopback": True}  # fmt: skip
    for health, path in (("healthy", "/health"), ("unhealthy", "/nowhere")):
        supervisor = await record.connect(node)
        # The response is not recorded, because it may or may not have the first result yet.
        await supervisor.send("register", peer_id=health, **peer, check={"path": path})
        await asyncio.to_thread(wait_until, lambda: health in node.peers(health=health), TIMEOUT_S,
                                "the check has a result")  # fmt: skip
        renewed = await supervisor.request("heartbeat", f"renewed, supervised and {health}")
        assert renewed["check_passed"] == (health == "healthy"), renewed


async def watches(record: Recorder, cluster: Cluster) -> None:
    node, other = cluster.nodes
    watcher = await record.connect(node)
    await watcher.request("watch", "error, wrong query", query="frob=1")
    node.register("w0", ["watched"])
    await watcher.request("watch", "snapshot", query="archetype=watched")
    node.register("w1", ["watched"])
    await watcher.receive("up")
    node.register("w1", ["watched", "more"])
    await watcher.receive("update")
    node.session.delete(node.url("/v1/peers/w1"), timeout=TIMEOUT_S)
    last = await watcher.receive("down")
    await watcher.request("unwatch", "unwatched")
    await watcher.request("watch", "resumed", query=f"archetype=watched&last_event_id={last['id']}")
    other.register("w2", ["watched"])
    await watcher.receive("up")
    other.kill()
    await watcher.receive("home")
    (await record.http(node, "GET /v1/watch?archetype=watched", stream=True)).close()


async def silence(record: Recorder, cluster: Cluster) -> None:
    watcher = await record.connect(cluster.nodes[0])
    await watcher.request("watch", "keep-alive", query="archetype=nobody")


async def messages(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    mia, kai = await record.peer(node, "mia"), await record.peer(node, "kai", confirms=True)
    await mia.request("send", "sent", to="kai", data={"any": ["JSON"]}, id="1")
    await kai.receive("message")
    await mia.request("send", "error, unknown peer", to="nobody", data=1, id="2")
    await mia.request("send", "error, no data", to="kai", id="3")
    stranger = await record.connect(node)
    await stranger.request("send", "sent, unregistered", to="mia", data=1, id="4", **{"from": "x"})
    await mia.receive("message, from an unregistered sender")
    await kai.request("goodbye", "ended")
    sent = await mia.request("send", "sent, queued", to="kai", data="hello", id="5", wait=True)
    await record.http(node, "GET /v1/messages/{id}, waiting", id=sent["message"])
    await kai.request("register", "registered", peer_id="kai", port=0, confirms=True)
    await kai.receive("message, queued", message=sent["message"])
    await kai.request("reject", "rejected", message=sent["message"], delay=0)
    await kai.receive("message, rejected", message=sent["message"])
    await kai.send("confirm", message=sent["message"])
    await kai.request("confirm", "confirmed", message=sent["message"], id="6")
    await asyncio.to_thread(
        wait_until, lambda: node.get(f"/v1/messages/{sent['message']}").json()["state"] == "read",
        TIMEOUT_S, "the message is read")  # fmt: skip
    await record.http(node, "GET /v1/messages/{id}, read", id=sent["message"])


async def mailboxes(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    node.register("lee")
    node.session.delete(node.url("/v1/peers/lee"), timeout=TIMEOUT_S)
    await record.http(node, "POST /v1/peers/lee/messages?from=ann, offline", data="hello")
    read = await record.http(node, "GET /v1/peers/lee/messages?wait=20")
    await record.http(node, "POST /v1/peers/lee/messages?from=ann, online", json={"re": "x"})
    had = read.json()["messages"][0]["message"]
    await record.http(node, "GET /v1/peers/lee/messages?had={id}", id=had)
    await record.http(node, "POST /v1/peers/lee/messages?from=ann, online", json={"re": "y"})
    peeked = await record.http(node, "GET /v1/peers/lee/messages?peek=true&limit=1&wait=20")
    handled = {"messages": [peeked.json()["messages"][0]["message"]]}
    await record.http(node, "POST /v1/peers/lee/messages/reject", json=handled | {"delay": 0})
    await record.http(node, "GET /v1/peers/lee/messages?peek=true&limit=1, rejected")
    await record.http(node, "POST /v1/peers/lee/messages/ack", json=handled)
    await record.http(node, "POST /v1/peers/lee/messages/ack, no list", json={})
    await record.http(node, "GET /v1/peers/lee/messages?wait=x")
    await record.http(node, "POST /v1/peers/nobody/messages?from=ann", data="hello")
    await record.http(node, "POST /v1/peers/lee/messages, anonymous", data="hello")
    await record.http(node, "GET /v1/messages/unknown")


async def groups(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    writer, member = await record.peer(node, "writer"), await record.connect(node)
    await member.request("join", "joined", group="room", id="1")
    await member.send("call", outcome="direct", connect_ms=812)
    await member.send("call", outcome="failed", reason="no-path")
    await member.request("call", "error, no outcome")
    await member.request("keepalive", "alive")
    await member.request("ice", "ice")
    await member.request("join", "error, no group", id="2")
    title = "GET /v1/groups/room"
    with await record.http(node, title, stream=True) as stream:
        lines = (line.decode() for line in stream.iter_lines(chunk_size=1) if b"data: " in line)
        joined = await asyncio.to_thread(next, lines)
        await writer.request("publish", "published", group="room", data=1, id="3")
        record.add_lines(title, [joined, await asyncio.to_thread(next, lines)])
    await member.receive("message, to a group")
    await record.http(node, "POST /v1/groups/room", data="hello")
    await member.receive("message, to a group over HTTP")
    await member.request("leave", "left", group="room", id="4")

    slow = await record.connect(node, max_queue=1)
    # Linux would otherwise grow this buffer until it holds the whole flood.
    slow.socket.transport.get_extra_info("socket").setsockopt(SOL_SOCKET, SO_RCVBUF, 1 << 18)
    await slow.request("join", "joined", group="flood", id="1")
    for count in range(FLOOD_MIB):
        await writer.request("publish", "published", group="flood", data="x" * (1 << 20), id="5")
        if count % 6 == 5:  # the node closes a connection that reads nothing for 20 seconds
            slow.unread.append(json.loads(await asyncio.wait_for(slow.socket.recv(), 120)))
    missed = asyncio.ensure_future(asyncio.wait_for(slow.receive("missed"), 120))
    while not missed.done():  # the node reports the gap before the next message that fits
        await writer.request("publish", "published", group="flood", data=1, id="6")
        await asyncio.wait({missed}, timeout=0.05)
    missed.result()


async def moving(record: Recorder, cluster: Cluster) -> None:
    """A worker and a requester take their jobs from a stopping node to another one."""
    staying, stopping = cluster.nodes
    worker = await record.connect(stopping)
    lease = await worker.request("register", "registered", peer_id="mover", port=0)
    await worker.request("work", "working, can move", jobs=1, tickets=[])
    waiting = await record.connect(staying)
    stayer = await record.peer(staying, "stayer")
    await stayer.request("work", "working", jobs=1)
    requester = await record.connect(stopping)
    await waiting.send("ask", id="1", to="mover", data=1, wait=True)
    await requester.send("ask", id="2", to="stayer", data=1, wait=True, moves=True)
    await worker.receive("job, anonymous")
    job = await stayer.receive("job, anonymous")
    await requester.request("unwatch", "unwatched")

    stopping.process.send_signal(signal.SIGTERM)
    await worker.receive("move")
    moved = await worker.request("moving", "moved, worker")
    await worker.closed("node stops")
    worker = await record.connect(staying)
    await worker.request("register", "registered", peer_id="mover", port=0,
                         lease_token=lease["lease_token"])  # fmt: skip
    working = await worker.request("work", "working, continues", jobs=1, tickets=[moved["ticket"]])
    await worker.send("result", job=working["continues"][0], data="done")
    await waiting.receive("answer, worker has moved")

    moved = await requester.receive("moved, requester")
    requester = await record.connect(staying)
    await requester.send("continue", id="2", to="stayer", data=1, ticket=moved["ticket"])
    await stayer.send("result", job=job["job"], data="done")
    await requester.receive("answer, continued")
