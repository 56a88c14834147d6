# SPDX-License-Identifier: Apache-2.0
"""Scenarios for the routes of operators, and for the clients of other systems."""

from __future__ import annotations

import asyncio
import contextlib
import json
import shlex
from typing import Dict

from harness import Cluster, Node, aurora, wait_until
from mock_engine import Command, mock_engine
from recorder import TIMEOUT_S, Recorder
from scenarios_jobs import complete, working

TORRENT = "h" * 20


def admin_of(node: Node) -> Dict[str, str]:
    made = aurora("--json", "--data", node.data, "token", "new", "--can", "admin", "--name", "root")
    return {"X-Api-Key": json.loads(made)["token"]}


def usage_has_both_kinds(node: Node, admin: Dict[str, str]) -> bool:
    """Sends requests with and without a token, and returns whether /v1/usage lists both clients.
    The node counts only one request in 16."""
    for headers in [{}] * 16 + [admin] * 16:
        node.get("/v1/archetypes", headers=headers)
    clients = node.get("/v1/usage", headers=admin).json()["clients"]
    return {client["token"] is None for client in clients} == {True, False}


async def discovery(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    for name in ("stun", "turn", "web"):
        node.register(name, [name], metadata={"k": "v"})
    for target in ("/ready?once", "/v1/ice", "/v1/archetypes", "/v1/keys", "/v1/traefik/web",
                   "/v1/prometheus?archetype=web", "/discover?archetype=web&health=unknown",
                   "/v1/peers?contains=web&home=n0&status=live&min_reputation=0",
                   "/v1/services", "/v1/traefik", "/metrics", "/sim"):  # fmt: skip
        await record.http(node, f"GET {target}")
    checked = {"peer_id": "checked", "port": int(node.http.rpartition(":")[2]),
               "check": {"path": "/health"}}  # fmt: skip
    await record.http(node, "POST /register, with a check", json=checked)
    listed = (await record.http(node, "GET /v1")).json()["routes"]
    record.routes["GET /v1"]["routes"] = dict.fromkeys(listed, "listed")


async def consul_catalogue(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    node.register("web", ["web", "v2"], metadata={"k": "v"})
    for path in ("catalog/services", "catalog/service/web", "catalog/datacenters", "agent/self",
                 "catalog/nodes", f"catalog/node/{node.name}", f"health/node/{node.name}",
                 "status/leader", "status/peers",
                 "health/service/web", "health/checks/web", "health/state/any"):  # fmt: skip
        await record.http(node, f"GET /v1/{path}")


async def strict_catalogue(record: Recorder, cluster: Cluster) -> None:
    node = await asyncio.to_thread(cluster.add, "n0", ["--consul-mode", "strict"])
    node.wait_converged().register("web", ["web", "v2"]).raise_for_status()
    found = await record.http(node, "GET /v1/health/service/WEB?near=_agent, strict")
    [instance] = found.json()
    assert "serfHealth" in [check["CheckID"] for check in instance["Checks"]], instance
    services = await record.http(node, "GET /v1/catalog/services, strict")
    assert services.json() == {"web": ["v2"]}, services.text


async def base_urls(record: Recorder, cluster: Cluster) -> None:
    """Clients of the original service have a token in their URL, and run on several sites."""
    sites = ["https://a.example", "https://b.example"]
    options = ["--access", "all", "--cors-origin", ",".join(sites)]
    node = await asyncio.to_thread(cluster.add, "n0", options)
    token = (await asyncio.to_thread(admin_of, node))["X-Api-Key"]
    node.session.headers["X-Api-Key"] = token
    node.wait_converged()
    peer = {"peer_id": "p", "port": 1}
    for base in ("/access_token={id}", "/prod/access_token={id}"):
        await record.http(node, f"POST {base}/register", id=token, json=peer)
        await record.http(node, f"POST {base}/heartbeat", id=token, json={"peer_id": "p"})
        await record.http(node, f"GET {base}/discover", id=token)
        await record.http(node, f"GET {base}/health", id=token)
        await record.http(node, f"GET {base}/discover, wrong token", id="wrong")
    for site in (*sites, "https://unlisted.example"):
        headers = {"Origin": site, "Access-Control-Request-Method": "POST"}
        response = await record.http(node, f"OPTIONS /register, from {site}", headers=headers)
        assert (response.headers["Access-Control-Allow-Origin"] == site) == (site in sites), site


async def revival(record: Recorder, cluster: Cluster) -> None:
    refusing = await asyncio.to_thread(cluster.add, "n1", ["--revive-expired", "off"], [])
    nodes = {"by default": cluster.nodes[0], "with --revive-expired off": refusing}
    for node in nodes.values():
        node.wait_converged().register("asleep", ttl_seconds=10).raise_for_status()
    for situation, node in nodes.items():
        await asyncio.to_thread(wait_until, lambda: not node.peers(), TIMEOUT_S, "it has expired")
        await record.http(node, f"POST /prod/heartbeat, expired, {situation}",
                          json={"peer_id": "asleep"})  # fmt: skip


async def containers(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    chosen = {"PortBindings": {"80/tcp": [{"HostIp": "", "HostPort": ""}]}}
    with mock_engine() as engine:
        engine.run("web", {"aurora.service": "web"}, HostConfig=chosen)
        with contextlib.closing(Command(node, engine)):
            await asyncio.to_thread(wait_until, lambda: node.peers(health="healthy"), TIMEOUT_S,
                                    "the container is listed")  # fmt: skip
            await record.http(node, "GET /v1/peers/n0-web, a container with a dynamic port")


async def health(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    node.register("web")
    for situation, report in (("unhealthy", {"health": "unhealthy", "reason": "disk full"}),
                              ("healthy", {"health": "healthy"}),
                              ("maintenance", {"maintenance": True}),
                              ("weight", {"weight": 5}), ("reset", {"reset_weight": True}),
                              ("empty report", {})):  # fmt: skip
        await record.http(node, f"POST /v1/peers/web/health, {situation}", json=report)
    await record.http(node, "POST /v1/peers/nobody/health", json={"maintenance": True})
    failed = {"peer_id": "db-1", "port": 80, "archetypes": ["db"], "exit": "exited with status 1"}
    await record.http(node, "POST /v1/losses", json=failed)
    await record.http(node, "GET /v1/services, with a loss")
    await record.http(node, "GET /v1/problems")
    await record.http(node, "GET /v1/problems?for=0")
    await record.http(node, "GET /v1/problems?for=0&warnings=true")
    await record.http(node, "GET /v1/services/db")
    node.register("db-2", ["db"])
    await record.http(node, "GET /v1/services/db?details=true")
    node.session.delete(node.url("/v1/peers/db-2"), timeout=TIMEOUT_S)
    await record.http(node, "DELETE /v1/losses/db")
    admin = await asyncio.to_thread(admin_of, node)
    await record.http(node, "PUT /v1/services/db", json={"expected": 2}, headers=admin)
    await record.http(node, "GET /v1/services?known=true")
    await record.http(node, "DELETE /v1/services/db", headers=admin)


async def history(record: Recorder, cluster: Cluster) -> None:
    """Gives each list of the console's routes an element."""
    node = cluster.nodes[0]
    admin = await asyncio.to_thread(admin_of, node)
    worker, client = await working(record, node, "veteran"), await record.peer(node, "customer")
    await client.send("ask", id="1", to="veteran", data=1)
    await complete(worker, "job, to one", data=2)
    await client.receive("answer, for the history")
    node.register("gone")
    node.session.delete(node.url("/v1/peers/gone"), timeout=TIMEOUT_S)
    await client.request("send", "sent, queued", to="gone", data=1, id="2", wait=True)
    await client.send("ask", id="3", query="archetype=absent", data=1, wait=True)
    await client.send("ask", id="4", to="gone", data=1, wait=True)
    await client.request("heartbeat", "renewed")
    await asyncio.to_thread(
        wait_until, lambda: "reputation_hint" in node.get("/v1/peers/veteran").json(), TIMEOUT_S,
        "the worker has a reputation")  # fmt: skip
    await asyncio.to_thread(
        wait_until, lambda: usage_has_both_kinds(node, admin), TIMEOUT_S,
        "clients with and without a token are counted")  # fmt: skip
    for target in ("/v1/events", "/v1/history", "/v1/history?seconds=3600", "/v1/usage", "/v1/jobs",
                   "/v1/why/gone", "/v1/peers/veteran",
                   "/discover?archetype=veterans&reputation=true"):  # fmt: skip
        await record.http(node, f"GET {target}", headers=admin)


async def administration(record: Recorder, cluster: Cluster) -> None:
    node, other = cluster.nodes
    admin = await asyncio.to_thread(admin_of, node)
    wanted = {"can": ["read", "register:x", "send"], "for_seconds": 60, "name": "ci"}
    made = (await record.http(node, "POST /v1/tokens", json=wanted, headers=admin)).json()
    await record.http(node, "POST /v1/tokens, no rights", json={}, headers=admin)
    await record.http(node, "GET /v1/tokens", headers=admin)
    await record.http(node, "GET /v1/tokens, no token")
    bearer = {"Authorization": f"Bearer {made['token']}"}
    await record.http(node, "GET /v1/tokens, not an administrator", headers=bearer)
    await record.http(node, "GET /v1/tokens?access_token={id}", id=admin["X-Api-Key"])
    await record.http(node, "DELETE /v1/tokens/{id}", id=made["id"], headers=admin)
    title = "GET /v1/members/n1/report"
    await record.http(node, title)
    # The responses inside a report are promised with their own routes.
    body = record.routes[title]["body"]
    record.routes[title]["body"] = {path: body[path] for path in body if path.count(".") <= 2}
    await record.http(node, "GET /v1/members/nobody/report")
    await record.http(node, "DELETE /v1/members/n1, alive", headers=admin)
    await asyncio.to_thread(other.stop)
    await asyncio.to_thread(wait_until, lambda: node.members()["n1"] != "alive", TIMEOUT_S, "gone")
    await record.http(node, "DELETE /v1/members/n1", headers=admin)
    await record.http(node, "DELETE /v1/members/nobody", headers=admin)


async def deleted_messages(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    admin = await asyncio.to_thread(admin_of, node)
    kai = await record.peer(node, "kai", confirms=True)
    first, second = [node.post("/v1/peers/kai/messages?from=mia", number).json()["message"]
                     for number in range(2)]  # fmt: skip
    await kai.receive("message, queued", message=second)
    await record.http(node, "DELETE /v1/messages/{id}, no token", id=first)
    await record.http(node, "DELETE /v1/messages/{id}", id=first, headers=admin)
    await kai.receive("withdrawn", message=first)
    await record.http(node, "DELETE /v1/peers/kai/messages", headers=admin)


async def invitations(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    await record.http(node, "GET /install, no invitation")
    await record.http(node, "GET /install/programs, no invitation")
    await record.http(node, "POST /v1/accept, malformed", json={"question": "x"})
    await record.http(node, "POST /v1/accept, unknown invitation", json={"question": "A" * 188})
    invitation = shlex.split(await asyncio.to_thread(aurora, "invite", "--data", node.data))[-1]
    await asyncio.to_thread(aurora, "accept", invitation, "--data", cluster.folder / "invited")


async def peerjs(record: Recorder, cluster: Cluster) -> None:
    node = cluster.nodes[0]
    await record.http(node, "GET /peerjs/id")
    await record.http(node, "GET /peerjs/peers")
    one, two = [await record.connect(node, f"/peerjs?key=peerjs&id={name}&token=t")
                for name in ("one", "two")]  # fmt: skip
    for client in (one, two):
        await client.receive("OPEN")
    await (await record.connect(node, "/peerjs?key=peerjs&id=one&token=other")).receive("ID-TAKEN")
    await (await record.connect(node, "/peerjs?key=peerjs")).receive("ERROR")
    await one.send("HEARTBEAT")
    for kind in ("OFFER", "ANSWER", "CANDIDATE", "LEAVE"):
        await one.send(kind, dst="two", payload={"sdp": "x"})
        await two.receive(kind)
    await one.request("OFFER", "EXPIRE", dst="nobody", payload={"sdp": "x"})


async def y_webrtc(record: Recorder, cluster: Cluster) -> None:
    one, two = [await record.connect(cluster.nodes[0], "/y-webrtc") for _ in range(2)]
    for client in (one, two):
        await client.send("subscribe", topics=["room"])
        await client.request("ping", "pong")
    await one.send("publish", topic="room", data={"from": "one"})
    await two.receive("publish")
    await two.send("unsubscribe", topics=["room"])
    await two.request("ping", "pong")


async def trystero(record: Recorder, cluster: Cluster) -> None:
    client = await record.connect(cluster.nodes[0], "/trystero")
    await client.send("subscribe", topic="room")
    await client.send("publish", topic="room", payload="hello")
    await client.receive("message", topic="room")
    await client.send("unsubscribe", topic="room")


async def tracker(record: Recorder, cluster: Cluster) -> None:
    one, two = [await record.connect(cluster.nodes[0], "/tracker") for _ in range(2)]
    about = {"action": "announce", "info_hash": TORRENT}
    await one.send(None, **about, peer_id="a" * 20, left=0, event="started", offers=[])
    await one.receive("announce")
    offers = [{"offer_id": "o", "offer": {"sdp": "x"}}]
    await two.send(None, **about, peer_id="b" * 20, left=1, numwant=1, offers=offers)
    await one.receive("announce, offer", offer_id="o")
    await one.send(None, **about, peer_id="a" * 20, to_peer_id="b" * 20, offer_id="o",
                   answer={"sdp": "y"})  # fmt: skip
    await two.receive("announce, answer", offer_id="o")
    await one.send(None, action="scrape", info_hash=TORRENT)
    await one.receive("scrape")
    await one.send(None, action="scrape")
    await one.receive("scrape, failure")
