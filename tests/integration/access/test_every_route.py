# SPDX-License-Identifier: Apache-2.0
"""Tries every route that a node lists, as every kind of caller.

The table is written by hand from docs/reference/access.md and routes.md. A new route fails the test
until it has a row, so that somebody decides who may use it."""

from __future__ import annotations

import contextlib
import http.client
import itertools
import json
import re
import subprocess
from typing import Dict, NamedTuple, Optional, Tuple

from harness import Cluster, Node, aurora, secret_file
from own_network import own_network  # noqa: F401  (a fixture)

NODE_ADDRESS, OTHER_MACHINE = "10.0.0.1", "10.0.0.9"
LOCAL = "a local user"
REMOTE = "another machine"
PAGE = "a foreign page"
REMOTE_AT_OPEN = "another machine, with access = open"
PAGE_AT_OPEN = "a foreign page, with access = open"
REMOTE_AT_WRITE = "another machine, with access = write"
PAGE_AT_WRITE = "a foreign page, with access = write"
REBOUND_AT_WRITE = "a page whose DNS name leads to the node, with access = write"
REMOTE_AT_ALL = "another machine, with access = all"
VISITOR = "a visitor"
NARROW = "a token with register:web, for a peer of db"

WITHOUT_ACCESS = {LOCAL, REMOTE_AT_OPEN, PAGE_AT_OPEN}
READERS = WITHOUT_ACCESS | {REMOTE_AT_WRITE}
PROGRAMS = {LOCAL, REMOTE_AT_OPEN, REMOTE_AT_WRITE, REMOTE_AT_ALL, NARROW}
FOREIGN_PAGES = {PAGE, PAGE_AT_WRITE, REBOUND_AT_WRITE}

# The callers that are served, and their routes. Everybody else is refused.
TABLE = [
    (PROGRAMS | FOREIGN_PAGES | {PAGE_AT_OPEN, VISITOR},
     "GET /health, GET /, GET /demo, GET /sim, GET /clients/web/aurora.js"),
    (PROGRAMS | {PAGE_AT_OPEN, VISITOR}, "GET /ready, GET /v1, GET /peerjs/id"),
    # These check an invitation instead of a token.
    (PROGRAMS | {PAGE_AT_OPEN}, "POST /v1/accept, GET /install, GET /install/programs"),
    (READERS | {VISITOR, NARROW}, "GET /v1/connect"),
    (READERS | {VISITOR},
     "GET /discover, GET /v1/peers, GET /v1/peers/{id}, GET /v1/watch, GET /v1/ice"),
    (READERS,
     """GET /metrics, GET /v1/archetypes, GET /v1/services, GET /v1/services/{name},
     GET /v1/prometheus, GET /v1/traefik, GET /v1/traefik/{archetypes}, GET /v1/members,
     GET /v1/members/{name}/report, GET /v1/keys, GET /v1/status, GET /v1/problems,
     GET /v1/history, GET /v1/events, GET /v1/why/{peer or node}, GET /v1/groups/{name},
     GET /v1/peers/{id}/card, GET /.well-known/ard.json, GET /.well-known/ai-catalog.json,
     POST /search, GET /v1/catalog/services, GET /v1/catalog/service/{name},
     GET /v1/catalog/nodes, GET /v1/catalog/node/{name}, GET /v1/catalog/datacenters,
     GET /v1/health/service/{name}, GET /v1/health/checks/{name}, GET /v1/health/state/{state},
     GET /v1/health/node/{name}, GET /v1/status/leader, GET /v1/status/peers,
     GET /v1/agent/self"""),
    (WITHOUT_ACCESS | {VISITOR},
     """POST /register, POST /heartbeat, POST /v1/peers, DELETE /v1/peers/{id},
     POST /v1/peers/{id}/heartbeat, GET /peerjs, GET /y-webrtc, GET /tracker, GET /trystero"""),
    (WITHOUT_ACCESS,
     """POST /v1/peers/{id}/health, POST /v1/losses, DELETE /v1/losses/{archetype}, POST /v1/ask,
     POST /v1/peers/{id}/ask, GET /v1/messages/{id}, POST /v1/groups/{name}"""),
    # These lead to agents, mailboxes and proxied servers.
    (READERS - {PAGE_AT_OPEN}, "POST /mcp"),
    (WITHOUT_ACCESS - {PAGE_AT_OPEN},
     """POST /mcp/{name}, GET /to/{id}/{path}, GET /at/{archetype}/{path},
     GET /v1/peers/{id}/messages, POST /v1/peers/{id}/messages,
     POST /v1/peers/{id}/messages/ack, POST /v1/peers/{id}/messages/reject"""),
    # Administration needs a token, except for these on the machine of a node without a key.
    ({LOCAL}, "GET /v1/usage, GET /v1/jobs, PUT /v1/services/{name}, DELETE /v1/services/{name}"),
    (set(),
     """GET /v1/tokens, POST /v1/tokens, DELETE /v1/tokens/{id}, DELETE /v1/members/{name},
     DELETE /v1/messages/{id}, DELETE /v1/peers/{id}/messages, GET /peerjs/peers"""),
]  # fmt: skip
SERVED = {route.strip(): callers for callers, routes in TABLE for route in routes.split(",")}
UNLISTED = {"GET /", "GET /v1", "GET /demo", "GET /sim", "GET /clients/web/aurora.js"}

WEBSOCKETS = {"/v1/connect", "/peerjs", "/y-webrtc", "/tracker", "/trystero"}
UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
           "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}  # fmt: skip
QUERIES = {"/peerjs": "?key=peerjs&id=a&token=t", "/v1/ask": "?archetype=db"}
NUMBERS = itertools.count()
SITE_PERMISSIONS = ("public", "read", "register", "send", "rooms", "signalling")


class Caller(NamedTuple):
    node: Node
    headers: Dict[str, str]
    source: str = "127.0.0.1"
    peer_id: str = "db-1"
    owner: Optional[Dict[str, str]] = None  # the headers with which that peer is registered

    def send(self, method: str, target: str, body: object, headers: Dict[str, str]) -> Tuple:
        """Returns the status, the headers and any error. The status is 0 if nothing listens."""
        address = self.source if self.source == "127.0.0.1" else NODE_ADDRESS
        port = int(self.node.http.rpartition(":")[2])
        link = http.client.HTTPConnection(address, port, 30, (self.source, 0))
        with contextlib.closing(link):
            try:
                link.request(method, target, body and json.dumps(body), {**self.headers, **headers})
            except ConnectionRefusedError:
                return 0, {}, ""
            response = link.getresponse()
            return response.status, response.headers, response.status >= 400 and response.read()

    def tries(self, route: str) -> Tuple:
        method, path = route.split(" ", 1)
        peer = {"peer_id": self.peer_id, "address": "192.0.2.1", "port": 1, "archetypes": ["db"]}
        if "{id}" in path or path == "/heartbeat":
            self.node.post("/register", peer, headers=self.owner).raise_for_status()
        lost = {**peer, "peer_id": "db-2", "exit": "exit 1"}
        if path == "/v1/losses/{archetype}":
            self.node.post("/v1/losses", lost).raise_for_status()
        bodies = {
            "/register": peer,
            "/v1/peers": {**peer, "peer_id": f"{self.peer_id}-{next(NUMBERS)}"},
            "/heartbeat": {"peer_id": self.peer_id},
            "/v1/peers/{id}/health": {"health": "healthy"},
            "/v1/peers/{id}/messages/ack": {"ids": []},
            "/v1/peers/{id}/messages/reject": {"ids": []},
            "/v1/losses": lost,
            "/mcp": {"jsonrpc": "2.0", "id": 1, "method": "ping"},
        }
        body = None if method in ("GET", "DELETE") else bodies.get(path.removesuffix("/{name}"))
        target = re.sub("{.*?}", "db", path.replace("{id}", self.peer_id).replace("{state}", "any"))
        upgrade = UPGRADE if path in WEBSOCKETS else {}
        return self.send(method, target + QUERIES.get(path, ""), body, upgrade)


def callers_of(cluster: Cluster) -> Dict[str, Caller]:
    """Each node has only the options without which it could not have such a caller."""
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))

    def node_with(access: str, *options: str) -> Node:
        return cluster.add(access, ["--http", "0.0.0.0:0", "--access", access, *options], seeds=[])

    def token(node: Node, *permissions: str) -> Dict[str, str]:
        words = (f"--can={permission}" for permission in permissions)
        return {"X-Api-Key": aurora("token", "new", "--data", node.data, *words)}

    default, opened = cluster.add("default"), node_with("open")
    write = node_with("write", "--key-file", keys)
    closed = node_with("all", "--key-file", keys, "--trust-proxy", "127.0.0.1")
    for node in (write, closed):
        node.session.headers.update(token(node, "admin"))
    browser = {"User-Agent": "Mozilla/5.0"}
    page = {**browser, "Origin": f"http://{OTHER_MACHINE}:8000"}
    visitor = {**page, **token(closed, *SITE_PERMISSIONS), "X-Forwarded-For": "203.0.113.5"}
    return {
        LOCAL: Caller(default, {}),
        REMOTE: Caller(default, {}, OTHER_MACHINE),
        PAGE: Caller(default, {**page, "Sec-Fetch-Site": "cross-site"}),
        REMOTE_AT_OPEN: Caller(opened, {}, OTHER_MACHINE),
        PAGE_AT_OPEN: Caller(opened, page, OTHER_MACHINE),
        REMOTE_AT_WRITE: Caller(write, {"Host": "any.example"}, OTHER_MACHINE),
        PAGE_AT_WRITE: Caller(write, page, OTHER_MACHINE),
        REBOUND_AT_WRITE: Caller(write, {**browser, "Host": "evil.example"}, OTHER_MACHINE),
        REMOTE_AT_ALL: Caller(closed, {}, OTHER_MACHINE),
        VISITOR: Caller(closed, visitor, peer_id="visitor-1", owner=visitor),
        NARROW: Caller(closed, token(closed, "register:web"), OTHER_MACHINE),
    }


def test_each_route_serves_only_the_callers_in_the_manual(
    own_network: None, cluster: Cluster  # noqa: F811
) -> None:
    for address in (NODE_ADDRESS, OTHER_MACHINE):
        subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
    callers = callers_of(cluster)
    for node in cluster.nodes:
        node.wait_converged(60)
        assert set(node.get("/v1").json()["routes"]) | UNLISTED == set(SERVED), "update TABLE"

    wrong = []
    for route, served in SERVED.items():
        for name, caller in callers.items():
            status, _, error = caller.tries(route)
            assert b"no such path" not in (error or b""), route
            if (status not in (0, 401, 403)) != (name in served):
                wrong.append(f"{route} from {name}: {status} {error or ''}")
        method, path = route.split(" ", 1)
        asked = {"Access-Control-Request-Method": method}
        status, headers, _ = callers[PAGE].send("OPTIONS", re.sub("{.*?}", "x", path), None, asked)
        assert (status, headers["Access-Control-Allow-Origin"]) == (200, "*"), route
    assert not wrong, "\n".join(wrong)
