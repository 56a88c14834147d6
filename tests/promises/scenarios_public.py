# SPDX-License-Identifier: Apache-2.0
"""The scenarios of a public site, whose visitors share a public token."""

from __future__ import annotations

import asyncio

import bulk
from harness import Cluster
from recorder import TIMEOUT_S, Recorder
from scenarios_other import admin_of

LIST_MAX = 1000  # peers in a visitor's list or watch
CROWD = 251  # pages, from which a node reports their number


async def visitors(record: Recorder, cluster: Cluster) -> None:
    options = ["--access", "all", "--trust-proxy", "none", "--visitor-limit", "2"]
    node = await asyncio.to_thread(cluster.add, "n0", [*options, "--ephemeral", "on"])
    admin = await asyncio.to_thread(admin_of, node)
    node.session.headers.update(admin)
    node.wait_converged()
    wanted = {"can": ["public", "read", "register"], "name": "page"}
    made = await record.http(node, "POST /v1/tokens, public", json=wanted, headers=admin)
    token = made.json()["token"]
    page = {"X-Api-Key": token}
    await record.http(node, "GET /v1/members, ephemeral", headers=admin)
    await record.http(node, "GET /v1/members, as a visitor", headers=page)
    await record.http(node, "GET /v1, as a visitor", headers=page)
    visitor = await record.connect(node, f"/v1/connect?access_token={token}")
    await visitor.request("register", "registered, visitor", peer_id="first", port=0)
    for name in ("second", "third"):
        await record.http(node, f"POST /register, a visitor's {name} peer", headers=page,
                          json={"peer_id": name, "port": 0})  # fmt: skip
    node.session.delete(node.url("/v1/peers/first"), timeout=TIMEOUT_S).raise_for_status()
    await visitor.receive("error, visitor removed")

    def register_crowd(numbers: range) -> None:
        line = f"POST /register?access_token={admin['X-Api-Key']}"
        bulk.send_all(node, ((line, {"peer_id": f"p{n}", "port": 0, "archetypes": ["crowd"]})
                             for n in numbers))  # fmt: skip

    await asyncio.to_thread(register_crowd, range(LIST_MAX))
    await visitor.request("watch", "snapshot, visitor", query="archetype=crowd")
    title = "GET /v1/watch?archetype=crowd, too large for a visitor"
    with await record.http(node, title, headers=page, stream=True) as stream:
        await asyncio.to_thread(register_crowd, range(LIST_MAX, LIST_MAX + 1))
        text = await asyncio.to_thread(lambda: stream.text)
        record.add_lines(title, text.partition("event: dropped\n")[2].splitlines())
    await visitor.receive("error, watch too large")
    for path in ("/discover", "/v1/peers"):
        await record.http(node, f"GET {path}, too large for a visitor", headers=page)
        sample = await record.http(node, f"GET {path}?archetype=crowd&sample=3", headers=page)
        assert len(sample.json()["peers"]) == 3, sample.text


async def calls(record: Recorder, cluster: Cluster) -> None:
    """A visitor uses a room and reports its calls, and the operator reads their counts."""
    node = await asyncio.to_thread(cluster.add, "n0", ["--access", "all"])
    admin = await asyncio.to_thread(admin_of, node)
    node.session.headers.update(admin)
    node.wait_converged()
    wanted = {"can": ["public", "rooms"], "name": "page"}
    made = await record.http(node, "POST /v1/tokens, for rooms", json=wanted, headers=admin)
    visitor = await record.connect(node, f"/v1/connect?access_token={made.json()['token']}")
    await visitor.request("join", "joined, room", group="aurora-room-1")
    await visitor.send("call", outcome="direct", connect_ms=812)
    await visitor.send("call", outcome="relayed", connect_ms=2500)
    await visitor.send("call", outcome="failed", reason="no-path")
    await visitor.request("publish", "published, room", group="aurora-room-1", data=1, id="1")
    for path in ("/v1/status", "/v1/history"):
        await record.http(node, f"GET {path}, with calls", headers=admin)


async def crowd(record: Recorder, cluster: Cluster) -> None:
    options = ["--http-connections-per-address=2000", "--cors-origin=*"]
    node = await asyncio.to_thread(lambda: cluster.add("n0", options).wait_converged())
    for _ in range(CROWD):
        page = await record.connect(node, origin="https://example.net", compression=None)
    await page.request("register", "registered, crowd", peer_id="last", port=0)
    await page.request("heartbeat", "renewed, crowd")
    await page.request("keepalive", "alive, crowd")
    await page.request("join", "joined, crowd", group="room")
