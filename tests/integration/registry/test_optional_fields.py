# SPDX-License-Identifier: Apache-2.0
"""Optional fields of peers reach every node, from each client. See "Add a field to a peer" in
CONTRIBUTING.md. If there are none, pytest skips this test."""

import json

import pytest

import harness
from aurora_p2p import AuroraP2PClient, Identity
from aurora_p2p.identity import OPTIONAL


@pytest.mark.parametrize("name, limit", OPTIONAL.items())
def test_field_is_told_by_all_nodes(cluster, name, limit):
    value = limit[-1] if isinstance(limit, range) else "x" * limit
    nodes = cluster.start(2)
    words = ["--node", nodes[0].url(""), "--json", "register", "by-command", f"--{name}={value}"]
    assert json.loads(harness.aurora(*words))[name] == value
    vouched = AuroraP2PClient(nodes[0].url(""), "vouched", **{name: value})
    signed = AuroraP2PClient(nodes[0].url(""), identity=Identity(bytes(32)), **{name: value})
    for peer_id in ("by-command", vouched.peer_id, signed.peer_id):
        cluster.wait_everywhere(
            lambda node: node.get(f"/v1/peers/{peer_id}").json().get(name) == value, 5, peer_id
        )
