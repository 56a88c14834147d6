# SPDX-License-Identifier: Apache-2.0
"""Fills the files that a data directory has since 1.3.0, and records what the node reports of them.

tests/releases/make stores the result in said.json, as `journals`.
"""

from __future__ import annotations

import asyncio
import json
import socket
import urllib.parse
from typing import Any, Dict, List, Tuple

import websockets

from harness import Node, aurora, wait_until

FILES = ("messages", "past", "departures", "ended", "tokens", "revoked")
FILES_SINCE_1_4 = ("command-tokens",)
FILES_SINCE_1_5 = ("deletions", "orphans")
FILES_SINCE_1_6 = ("maintenance", "machine-id")
FILES_SINCE_1_7 = ("services",)  # and `running`, which a clean stop removes
TOKEN_LIFETIME_S = 400 * 86400
JSON = "application/json"

# A line of this body is a valid record of the `messages` file of 1.3.0. It must stay part of the
# body, and never become a message of its own.
RECORD_INSIDE = (
    '[\n{"message":"forged","from":"boss","to":"kai","written":4102444800000,"origin":1,'
    '"state":"waiting","data":"do it"}\n]'
)
# Messages that stay queued: recipient, sender, Content-Type, body. 1.3.0 writes the line breaks of
# a JSON body into its file unescaped.
QUEUED = [
    ("kai", "mia", "text/plain", "The build is broken"),
    ("kai", "mia", JSON, '{"compact":[1,2.50,null]}'),
    ("kai", "mia", JSON, '{"final":"line feed"}\n'),
    ("kai", "mia", JSON,
     '{\n  "pretty": {\n    "printed": [\n      1,\n\n      2\n    ]\n  }\n}\n'),
    ("kai", "mia", JSON, '\r\n{\r\n\t"windows": "\\"}\\n"\r\n}\r\n'),
    ("kai", "eve", JSON, RECORD_INSIDE),
    ("kai", "mia", "text/plain", "two\nlines of text\n"),
    ("Büro/Zoë", "プリンター/3", JSON, '{\n"Größe": "A3"\n}'),
    ("Büro/Zoë", "mia", JSON, json.dumps({"large": list(range(600))}, indent=1)),
    ("kai", "mia", "text/plain", "the last one"),
]
# Messages that `lee` has read when the node stops.
READ = [("lee", "mia", "text/plain", "read before"), ("lee", "mia", JSON, '{\n"read": true\n}')]


def peer_path(peer_id: str) -> str:
    return "/v1/peers/" + urllib.parse.quote(peer_id, safe="")


def come_and_go(node: Node, peer_id: str) -> None:
    node.register(peer_id, ["agent"]).raise_for_status()
    node.session.delete(node.url(peer_path(peer_id)), timeout=5).raise_for_status()


def send(node: Node, message: Tuple[str, str, str, str]) -> Dict[str, Any]:
    to, sender, kind, body = message
    response = node.post(peer_path(to) + "/messages", None, params={"from": sender},
                         data=body.encode(), headers={"Content-Type": kind})  # fmt: skip
    assert response.status_code == 202, response.text
    data = json.loads(body) if kind == JSON else body
    return {"message": response.json()["message"], "to": to, "from": sender, "data": data}


def messages(node: Node) -> Dict[str, Any]:
    for peer_id in ("kai", "Büro/Zoë", "lee", "no messages"):
        come_and_go(node, peer_id)
    read = [send(node, each)["message"] for each in READ]
    queued = [send(node, each) for each in QUEUED]

    def are_read() -> bool:
        node.get("/v1/peers/lee/messages").raise_for_status()
        return all(node.get(f"/v1/messages/{each}").json()["state"] == "read" for each in read)

    wait_until(are_read, 10, "lee has read its messages")
    node.session.delete(node.url("/v1/peers/lee"), timeout=5).raise_for_status()
    return {"queued": queued, "read": read}


async def work(node: Node) -> str:
    """Lets the peer `veteran` complete three jobs and deregister. Returns its lease token."""
    async with websockets.connect(f"ws://{node.http}/v1/connect") as connection:

        async def request(expected: str, **message: Any) -> Any:
            await connection.send(json.dumps(message))
            while (received := json.loads(await connection.recv()))["type"] != expected:
                assert received["type"] != "error", received
            return received

        registered = await request("registered", type="register", peer_id="veteran", port=0)
        await request("working", type="work", jobs=1)
        for _ in range(3):
            job = await request("job", type="ask", id="1", to="veteran", data=1)
            await request("answer", type="result", job=job["job"], data=2)
        await asyncio.to_thread(wait_until, lambda: jobs_of_veteran(node), 60, "a reputation")
        await request("ended", type="goodbye")
        return str(registered["lease_token"])


def jobs_of_veteran(node: Node) -> int:
    return int(node.get("/v1/peers/veteran").json().get("reputation_hint", {}).get("jobs", 0))


def tokens(node: Node) -> Dict[str, Any]:
    made = {}
    for name, right in (("admin", "admin"), ("Büro", "read"), ("revoked", "read")):
        words = ["token", "new", "--can", right, "--name", name, "--for", f"{TOKEN_LIFETIME_S}s"]
        made[name] = json.loads(aurora("--json", "--data", node.data, *words))
    admin = {"X-Api-Key": made["admin"]["token"]}
    url = node.url(f"/v1/tokens/{made['revoked']['id']}")
    node.session.delete(url, headers=admin, timeout=5).raise_for_status()
    listed: List[Any] = node.get("/v1/tokens", headers=admin).json()["tokens"]
    return {"secrets": {name: each["token"] for name, each in made.items()}, "listed": listed}


def command_token(node: Node) -> str:
    """Requests the token that a local user's `aurora` commands share, as those commands do."""
    grant = {"can": ["read", "register", "send"], "for_seconds": 172800}
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(str(node.data / "control.sock"))
        request = {"command": "token", "grant": grant, "reuse": True}
        control.sendall(json.dumps(request).encode() + b"\n")
        return str(json.loads(control.makefile().readline())["token"])


def orphans(node: Node, home: Node) -> Dict[str, Any]:
    """Kills `home`, and deregisters one of its peers after `node` has saved them. The record of
    that peer stays in `orphans`, so only `deletions` keeps it from returning."""
    kept, deleted = ["orphan", "Waise/Zoë"], "deleted orphan"
    for peer_id in (*kept, deleted):
        response = home.register(peer_id, ["orphaned"], ttl_seconds=86400, metadata={"k": "ü"})
        response.raise_for_status()
    home.kill()
    file = node.data / "orphans"

    def are_saved() -> bool:
        return file.exists() and all(one.encode() in file.read_bytes() for one in (*kept, deleted))

    wait_until(are_saved, 60, "the orphans are saved")
    node.session.delete(node.url(peer_path(deleted)), timeout=5).raise_for_status()
    return {"kept": kept, "deleted": deleted}


def operations(node: Node, neighbour: Node) -> Dict[str, Any]:
    """Adds what 1.6.0 was the first to save: large records, copies of the records of a node that is
    still running, an operator's decisions, and a lost peer."""
    large = {"pad": "x" * 8000, "k": "ü"}
    copies = {"copy": {"k": "v"}, "large copy": large}
    node.register("large", ["large"], ttl_seconds=86400, metadata=large).raise_for_status()
    for peer_id, metadata in copies.items():
        neighbour.register(peer_id, ["copied"], ttl_seconds=86400, metadata=metadata,
                           address="192.0.2.8").raise_for_status()  # fmt: skip
    wait_until(lambda: copies.keys() <= node.peers().keys(), 10, "the copies have arrived")
    aurora("--data", node.data, "weight", "a day", "5", "--reason", "canary")
    aurora("--data", node.data, "maintenance", "metadata", "on", "--reason", "new disk")
    aurora("--data", node.data, "maintenance", "--machine", "on", "--reason", "kernel update")
    loss = {"peer_id": "crashed", "port": 1, "archetypes": ["lossy"], "exit": "status 3"}
    node.post("/v1/losses", loss).raise_for_status()
    return {"copies": sorted(copies), "weighted": "a day", "in_maintenance": "metadata"}


def services(node: Node) -> Dict[str, Any]:
    """Adds known services, a retired one, and a permanent peer whose check fails."""
    expected = {"web": 3, "Büro Drucker": 0, "database": 1}
    for name, count in {**expected, "retired": 2}.items():
        aurora("--data", node.data, "services", "--expect", f"{name}={count}")
    aurora("--data", node.data, "services", "--retire", "retired")
    node.register("permanent", ["database"], 9, "127.0.0.1", check={},
                  permanent=True).raise_for_status()  # fmt: skip
    return {"expected": expected, "permanent": "permanent"}


def stop(node: Node, peer_id: str) -> None:
    """A deregistration without `exit` would discard the peer's maintenance and weight."""
    url = node.url(peer_path(peer_id))
    node.session.delete(url, json={"exit": "stopped"}, timeout=5).raise_for_status()


def inheritance(node: Node) -> Dict[str, Any]:
    """Ends two peers in maintenance, so that their deletions have an `owner`. Another service then
    takes the second ID, which moves its decisions to a deletion under an `ed25519:` ID."""
    ids = {"with_owner": "ended in maintenance", "set_aside": "taken by another service"}
    owner, decisions = "queue", {"maintenance": True, "weight": 7}
    for peer_id in ids.values():
        node.register(peer_id, [owner], ttl_seconds=86400).raise_for_status()
        node.post(peer_path(peer_id) + "/health", decisions).raise_for_status()
        stop(node, peer_id)
    come_and_go(node, ids["set_aside"])
    return {**ids, "owner": owner, "decisions": decisions}


def running(node: Node) -> bytes:
    """Returns the file `running` after its next update, so that its time differs from the times at
    which the peers were registered."""
    file = node.data / "running"
    before = file.read_bytes()
    wait_until(lambda: file.read_bytes() != before, 120, "the node updates `running`")
    return file.read_bytes()


def fill(node: Node) -> Dict[str, Any]:
    return {
        "command_token": command_token(node),
        "messages": messages(node),
        "veteran": asyncio.run(work(node)),
        "access": tokens(node),
        "departed": {name: node.get(f"/v1/why/{name}").json() for name in ("deregistered", "kai")},
        "events": node.get("/v1/events").json(),
        "history": node.get("/v1/history").json(),
    }
