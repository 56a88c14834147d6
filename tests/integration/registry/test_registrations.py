# SPDX-License-Identifier: Apache-2.0
"""Simultaneous registrations share a signature, and anybody can verify each of them."""

import base64
import hashlib
import http.client
import json

from nacl.signing import VerifyKey

from harness import wait_until

COUNT = 24


def hash_of(domain, data):
    return hashlib.blake2b(b"aurora-v1:" + domain + b"\0" + data, digest_size=32).digest()


def verify(statement, key, cluster):
    """Verifies a signed record as section 3 of protocol.md describes. Returns whether it
    shares its signature with another record."""
    signature, rest = statement[:64], statement[64:]
    scope = hash_of(b"sign-scope", cluster.encode())[:16]
    if rest[0] != 0xC4:
        key.verify(b"aurora-v1:record\0" + scope + rest, signature)
        return False
    assert rest[1] == 33
    position, other, leaf = rest[2], rest[3:35], hash_of(b"merkle-leaf", rest[35:])
    root = hash_of(b"merkle-node", leaf + other if position == 0 else other + leaf)
    key.verify(b"aurora-v1:records\0" + scope + root, signature)
    return True


def register_at_once(node, count):
    """Freezes the node while it sends all registrations, so that the node receives them
    together."""
    connections = [http.client.HTTPConnection(node.http, timeout=10) for _ in range(count)]
    for connection in connections:
        connection.connect()
        connection.request("GET", "/health")
        connection.getresponse().read()
    node.freeze()
    for i, connection in enumerate(connections):
        body = {"peer_id": f"p{i}", "address": "192.0.2.1", "port": 80, "archetypes": ["a"]}
        connection.request("POST", "/register", json.dumps(body))
    node.thaw()
    for connection in connections:
        answer = connection.getresponse()
        assert answer.status == 200, answer.read()
        connection.close()


def statements(node, count):
    answers = [node.get(f"/v1/peers/p{i}").json() for i in range(count)]
    return [base64.b64decode(answer["statement"]) for answer in answers]


def test_registrations_at_once_share_signatures(cluster):
    home, other = cluster.start(2)
    register_at_once(home, COUNT)
    wait_until(lambda: len(other.peers(archetype="a")) == COUNT, 10, "all are seen elsewhere")
    taken = statements(other, COUNT)
    assert taken == statements(home, COUNT)
    key = VerifyKey(bytes.fromhex(home.status()["id"]))
    shared = sum(verify(statement, key, cluster.name) for statement in taken)
    signatures = {statement[:64] for statement in taken}
    assert shared > 0
    assert len(signatures) == COUNT - shared / 2


def test_they_survive_a_crash_of_their_home(cluster):
    home, other = cluster.start(2)
    register_at_once(home, COUNT)
    for i in range(COUNT):
        home.wait_saved(f"p{i}")
    home.kill()
    home.start(seeds=[other])
    wait_until(lambda: len(home.peers(archetype="a")) == COUNT, 10, "they are there again")
    home.wait_converged()
    for i in range(COUNT):
        assert home.heartbeat(f"p{i}").status_code == 200
