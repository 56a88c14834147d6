# SPDX-License-Identifier: Apache-2.0
"""Permission is decided on the record that a write changes. Each test tries every combination of
write, caller and record on peers in one state, and compares the results with a model of the rule in
docs/reference/access.md. test_forward.c covers a lookup without depending on timing."""

import asyncio
import collections
import fnmatch
import http.client
import itertools
import json

import pytest
import websockets

from harness import aurora, secret_file, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

# --- The table ---

PERMISSIONS = {
    "reader": ["read"],
    "web": ["register:web", "register:agent"],
    "anna": ["register:*/anna-*"],
    "any": ["register"],
    "admin": ["admin"],
}
LEASES = {"right": "the-owners-lease-token", "wrong": "another-lease-token", "none": None}
Caller = collections.namedtuple("Caller", "token lease")
CALLERS = [
    *(Caller("web", lease) for lease in LEASES),
    *(Caller(token, "right") for token in ("reader", "anna")),
    *(Caller(token, "none") for token in ("any", "admin")),
]

Record = collections.namedtuple("Record", "archetypes kind")
OPEN_WEB = Record(("web",), "open")
REGISTERED = [
    OPEN_WEB,
    Record(("web", "db"), "open"),
    Record(("turn",), "open"),
    Record(("web",), "protected"),
    Record(("db",), "protected"),
]
RECORDS = [*REGISTERED, Record(("web",), "static")]

OWNER_PORT, CALLER_PORT = 1, 2
NEW = {"peer_id": "{id}", "address": "192.0.2.1", "port": CALLER_PORT, "archetypes": ["web"]}
SET_STATUS = {"name": "set_status", "arguments": {"doing": "something"}}
MCP_CALL = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": SET_STATUS}
Write = collections.namedtuple("Write", "action method path body")
WRITES = [
    Write("register", "POST", "/register", NEW),
    Write("register", "POST", "/v1/peers", NEW),
    Write("register", "WebSocket", "/v1/connect", {"type": "register", **NEW}),
    Write("renew", "POST", "/heartbeat", {"peer_id": "{id}"}),
    Write("renew", "POST", "/v1/peers/{id}/heartbeat", {}),
    Write("remove", "DELETE", "/v1/peers/{id}", None),
    Write("report", "POST", "/v1/peers/{id}/health", {"health": "unhealthy"}),
    Write("report", "POST", "/v1/peers/{id}/health", {"maintenance": True}),
    # These two register an agent, or keep an existing peer listed.
    Write("use", "GET", "/v1/peers/{id}/messages", None),
    Write("use", "POST", "/mcp/{id}", MCP_CALL),
]
Case = collections.namedtuple("Case", "id write caller record")


def table(records, writes=WRITES):
    rows = itertools.product(writes, CALLERS, records)
    return [Case(f"peer-{number}", *row) for number, row in enumerate(rows)]


# --- The model ---


def covers(token, archetype, peer_id):
    for permission in PERMISSIONS[token]:
        name, _, patterns = permission.partition(":")
        archetypes, _, ids = patterns.partition("/")
        if name == "admin":
            return True
        if name == "register" and fnmatch.fnmatch(peer_id, ids or "*"):
            if archetypes == archetype or (archetypes in ("", "*") and archetype != "turn"):
                return True
    return False


def expected_status(case, record, is_hidden=False):
    """Returns the status of the write if it meets this record, which may be None."""
    action, path, (token, lease) = case.write.action, case.write.path, case.caller
    creates = {"register": ("web",), "use": ("agent",)}.get(action, ())
    if token == "reader" or not all(covers(token, one, case.id) for one in creates):
        return 403
    if record is None or (is_hidden and action == "report"):
        return 200 if creates else 404
    if not all(covers(token, one, case.id) for one in record.archetypes):
        return 403
    if record.kind == "static" and action in ("remove", "report"):
        return 409 if action == "remove" else 200 if token == "admin" else 403
    if path == "/heartbeat":  # needs no lease token, and does nothing to a static service
        return 404 if record.kind == "static" and is_hidden else 200
    # A hidden record's lease token does not reserve its ID.
    if record.kind == "open" or (is_hidden and (action == "register" or path == "/mcp/{id}")):
        return 200
    if token == "admin" and action in ("remove", "report"):
        return 200
    if lease == "none" or path == "/register":
        return 401
    return 200 if lease == "right" and record.kind == "protected" else 403


def status_fits(case, status, expected):
    if case.write.body is MCP_CALL:  # it responds before it registers, so only its effect counts
        return True
    if case.write.action == "use" and status == 401:  # a read that has waited cannot tell why
        return bool(expected & {401, 403})
    return status in expected


def expected_peer(case, record, is_hidden=False):
    """Returns the summary of the peer after the write."""
    action = case.write.action
    if expected_status(case, record, is_hidden) != 200:
        return None if record is None or is_hidden else (OWNER_PORT, False)
    if action == "remove":
        return None
    if action == "register":
        return CALLER_PORT, False
    sets_status = case.write.body is MCP_CALL
    if record is None or (is_hidden and sets_status):
        return 0, sets_status
    return OWNER_PORT, action == "report" or sets_status


def summary(peer):
    """Returns the peer's port, and whether it has a report, maintenance or a status."""
    is_marked = peer.get("health") == "unhealthy" or peer.get("maintenance")
    return peer["port"], bool(is_marked or "doing" in peer["metadata"])


# --- Real nodes ---

BATCH = 20  # requests that are sent together, because each round trip is slow on a busy machine


def batches(cases):
    return [cases[at : at + BATCH] for at in range(0, len(cases), BATCH)]


class Client:
    """One connection. Sending and receiving are separate steps, so that requests can overlap."""

    def __init__(self, node):
        self.connection = http.client.HTTPConnection(node.http, timeout=30)

    def send(self, method, path, body, token, lease=None):
        headers = {"X-Api-Key": token, **({"Authorization": f"Bearer {lease}"} if lease else {})}
        self.connection.request(method, path, body and json.dumps(body).encode(), headers)
        return self

    def status(self):
        response = self.connection.getresponse()
        self.body = response.read()
        return response.status


class Stage:
    """Nodes that require tokens. `home` holds the peers, and `other` forwards to it."""

    def __init__(self, cluster, cases=(), nodes=2):
        keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
        cluster.options += ["--key-file", keys, "--access", "write", "--write-wait", "none"]
        cluster.options += ["--orphan-grace", "0.1"]
        services = [f"web 192.0.2.1:{OWNER_PORT} check=none id={case.id}"
                    for case in cases if case.record.kind == "static"]  # fmt: skip
        self.home = cluster.add("home", ["--service", ",".join(services)] if services else [])
        self.other = cluster.add("other") if nodes > 1 else self.home
        cluster.wait_all_alive()
        self.tokens = {
            name: aurora("token", "new", "--data", self.home.data, *(f"--can={p}" for p in can))
            for name, can in PERMISSIONS.items()
        }
        self.owner = Client(self.home)
        self.clients = {node: [Client(node) for _ in range(BATCH)] for node in cluster.nodes}
        for batch in batches([case for case in cases if case.record.kind != "static"]):
            sent = [self.register(case.id, case.record, client)
                    for case, client in zip(batch, self.clients[self.home])]  # fmt: skip
            assert {client.status() for client in sent} == {200}
        cluster.wait_everywhere(lambda node: len(self.peers(node)) == len(cases), 30, "all listed")

    def register(self, peer_id, record, client=None, **more):
        """Sends the owner's registration, without waiting for the response."""
        peer = {**NEW, "peer_id": peer_id, "port": OWNER_PORT, "archetypes": record.archetypes}
        path, lease = ("/register", None) if record.kind == "open" else ("/v1/peers", "right")
        client = client or self.owner
        return client.send("POST", path, peer | more, self.tokens["admin"], LEASES.get(lease))

    def connect(self, node, token):
        return websockets.connect(f"ws://{node.http}/v1/connect?access_token={self.tokens[token]}")

    def write(self, node, case, slot=0):
        """Begins a write. Returns a coroutine for its status."""
        _, method, path, body = case.write
        body = json.loads(json.dumps(body).replace("{id}", case.id))
        token, lease = self.tokens[case.caller.token], LEASES[case.caller.lease]
        client = self.clients[node][slot]
        if method != "WebSocket":
            client.send(method, path.replace("{id}", case.id), body, token, lease)

        async def status():
            if method != "WebSocket":
                return client.status()
            async with self.connect(node, case.caller.token) as socket:
                return await exchange(socket, body | ({"lease_token": lease} if lease else {}))

        return status()

    def peers(self, node):
        """Lists all peers, after the core has executed the commands that were sent before."""
        client, admin = self.clients[node][0], self.tokens["admin"]
        client.send("POST", "/heartbeat", {"peer_id": "nobody"}, admin).status()
        assert client.send("GET", "/v1/peers?health=any&limit=1000", None, admin).status() == 200
        return {peer["peer_id"]: summary(peer) for peer in json.loads(client.body)["peers"]}

    async def check(self, node, cases, is_hidden=False):
        statuses = []
        for batch in batches(cases):
            writes = [self.write(node, case, slot) for slot, case in enumerate(batch)]
            statuses += await asyncio.gather(*writes)
        assert_none(
            (case, status)
            for case, status in zip(cases, statuses)
            if not status_fits(case, status, {expected_status(case, case.record, is_hidden)})
        )

        expected = {case.id: expected_peer(case, case.record, is_hidden) for case in cases}

        def wrong():
            peers = self.peers(node)
            return [(case, peers.get(case.id)) for case in cases
                    if peers.get(case.id) != expected[case.id]]  # fmt: skip

        try:
            wait_until(lambda: not wrong(), 10, "the permitted writes have taken effect")
        finally:
            assert_none(wrong())

    async def check_overlapping(self, node, cases, before):
        """Sends each write just after its owner's registration. Either may be executed first, but
        a write that the new record forbids must leave that record as it is."""
        faults, owned = [], []
        for case in cases:
            self.register(case.id, case.record)
            status = await self.write(node, case)
            allowed = {expected_status(case, record) for record in (before, case.record)}
            if not status_fits(case, status, allowed):
                faults.append((case, status))
            if self.owner.status() == 200 and expected_status(case, case.record) != 200:
                owned.append(case)
        peers = self.peers(self.home)
        for case in owned:
            # Maintenance that began before the registration rightly outlasts it.
            may_be_marked = before is not None and "maintenance" in (case.write.body or ())
            if peers.get(case.id) not in ((OWNER_PORT, False), (OWNER_PORT, may_be_marked)):
                faults.append((case, peers.get(case.id)))
        assert_none(faults)


async def exchange(socket, message):
    await socket.send(json.dumps(message))
    response = json.loads(await socket.recv())
    return response["status"] if response["type"] == "error" else 200


def assert_none(faults):
    lines = [f"{found} for {case.id}: {case.write[1:3]}, {case.caller}, {case.record}"
             for case, found in faults]  # fmt: skip
    assert not lines, f"{len(lines)} cases differ from the model:\n" + "\n".join(lines[:20])


@pytest.mark.parametrize("entry", ["home", "other"])
async def test_listed_peers(cluster, entry):
    cases = table(RECORDS)
    stage = Stage(cluster, cases)
    await stage.check(getattr(stage, entry), cases)


async def test_hidden_peers(cluster):
    cases = table(RECORDS)
    stage = Stage(cluster, cases)
    stage.home.stop(30)
    wait_until(lambda: not stage.peers(stage.other), 30, "the peers are hidden")
    await stage.check(stage.other, cases, is_hidden=True)
    # A hidden peer looks like a removed one, until a heartbeat brings it back.
    for case in cases:
        if case.write.action == "remove" and case.record.kind != "static":
            renewal = Case(case.id, WRITES[3], Caller("admin", "none"), case.record)
            is_removed = expected_status(case, case.record, is_hidden=True) == 200
            assert await stage.write(stage.other, renewal) == (404 if is_removed else 200), case


async def test_unknown_peers(cluster):
    stage = Stage(cluster, nodes=1)
    await stage.check(stage.home, table([None]))


async def test_peers_that_have_just_been_protected_or_changed(cluster):
    cases = table(REGISTERED[1:])
    stage = Stage(cluster, [case._replace(record=OPEN_WEB) for case in cases], nodes=1)
    await stage.check_overlapping(stage.home, cases, before=OPEN_WEB)


async def test_peers_that_are_found_by_a_lookup(cluster):
    """Leaves out registrations: they need no lookup, so the clocks decide between two nodes."""
    writes = [write for write in WRITES if write.action not in ("register", "use")]
    stage = Stage(cluster)
    await stage.check_overlapping(stage.other, table(REGISTERED[1::3], writes), before=None)


@pytest.mark.parametrize("kind", ["heartbeat", "goodbye"])
async def test_connection_loses_a_peer_that_it_may_no_longer_change(cluster, kind):
    stage = Stage(cluster, nodes=1)
    for case in table(REGISTERED, [WRITES[4]]):
        if case.caller not in (Caller("web", "wrong"), Caller("any", "none")):
            continue
        async with stage.connect(stage.home, case.caller.token) as socket:
            peer = {**NEW, "type": "register", "peer_id": case.id, "protect": False}
            assert await exchange(socket, peer) == 200
            assert stage.register(case.id, case.record).status() == 200
            is_allowed = expected_status(case, case.record) == 200
            if is_allowed:
                assert await exchange(socket, {"type": kind}) == 200, case
            else:  # the node reports the loss by itself
                assert json.loads(await asyncio.wait_for(socket.recv(), 10))["status"] == 403, case
                assert await exchange(socket, {"type": kind}) == 404, case
        is_removed = is_allowed and kind == "goodbye"
        assert (case.id in stage.peers(stage.home)) != is_removed, case


def test_report_without_room_is_refused_at_once(cluster):
    """If it stayed open, it could change the record that replaces this one."""
    stage = Stage(cluster, nodes=1)
    assert any(
        stage.register("full", Record(("web", *(c * 64 for c in "abc")), "open"),
                       address="a" * 250, metadata={"d": "e" * size}).status() == 200
        for size in range(496, 0, -8)  # metadata over 512 bytes does not use up the room
    )  # fmt: skip
    token = aurora("token", "new", "--data", stage.home.data, "--can=register:web",
                   *(f"--can=register:{c}*" for c in "abc"))  # fmt: skip
    change = {"maintenance": True, "reason": "f" * 100}
    report = Client(stage.home).send("POST", "/v1/peers/full/health", change, token)
    assert report.status() == 503 and b"no room" in report.body
    assert stage.peers(stage.home) == {"full": (OWNER_PORT, False)}


def test_only_an_administrators_successful_removal_is_logged(cluster):
    cases = [Case(record.kind, None, None, record) for record in (OPEN_WEB, *RECORDS[-2:])]
    stage = Stage(cluster, cases, nodes=1)
    for peer_id, token, status in [("unknown", "admin", 404), ("static", "admin", 409),
                                   ("open", "any", 200), ("protected", "admin", 200)]:  # fmt: skip
        stage.owner.send("DELETE", f"/v1/peers/{peer_id}", None, stage.tokens[token])
        assert stage.owner.status() == status
        assert b"warning" not in stage.owner.body
    wait_until(lambda: any("peer=protected " in line for line in stage.home.said("peer.ended")),
               10, "the removal is logged")  # fmt: skip
    assert len(stage.home.said("peer.ended")) == 1


def test_refusal_names_the_archetype(cluster):
    case = Case("peer", None, None, Record(("web", "db"), "open"))
    stage = Stage(cluster, [case])
    for node, write in itertools.product((stage.home, stage.other), (WRITES[0], *WRITES[3:7])):
        stage.write(node, case._replace(write=write, caller=Caller("web", "none"))).close()
        client = stage.clients[node][0]
        assert client.status() == 403
        assert 'of archetype "db"' in json.loads(client.body)["error"], write
