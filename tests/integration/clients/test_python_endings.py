# SPDX-License-Identifier: Apache-2.0
"""How the Python client's peers and undecided messages end."""

from __future__ import annotations

from typing import Any

import pytest

from aurora_p2p import AuroraP2PClient
from harness import Cluster, Node, free_port, wait_until
from test_acknowledging import queue, states

pytestmark = pytest.mark.uses_addons


@pytest.mark.extended("waits for a lease to expire")
@pytest.mark.release_check("waits for a lease to expire")
def test_stop_heartbeat_lets_a_peer_expire_inside_with(node: Node) -> None:
    options: dict[str, Any] = {"ttl": 10, "port": free_port(), "address": "127.0.0.1"}
    with AuroraP2PClient(node.url(""), "default", **options), \
         AuroraP2PClient(node.url(""), "hangs", **options) as hangs, \
         AuroraP2PClient(node.url(""), "fails", check={}, **options) as fails:  # fmt: skip
        hangs.stop_heartbeat()
        fails.stop_heartbeat()
        hangs.register()
        wait_until(lambda: set(node.peers()) == {"default"}, 30, "the other two have expired")


def test_close_removes_the_peer_of_a_replaced_client(node: Node) -> None:
    client = AuroraP2PClient(node.url(""), port=1)
    client.start_heartbeat()
    client.close()
    with AuroraP2PClient(node.url(""), port=2) as client:
        assert list(node.peers()) == [client.peer_id]


def test_undecided_message_returns_only_at_the_next_start(node: Node) -> None:
    queue(node, 1, 2)
    with AuroraP2PClient(node.url(""), "kai", port=0) as client:
        assert client.receive(20).data == 1
        with client.receive(20) as message:
            assert message.data == 2
        assert client.receive(0) is None
    with AuroraP2PClient(node.url(""), "kai", port=0) as client:
        message = client.receive(20)
        assert (message.data, message.attempts) == (1, 0)


def test_discard_failing_gives_up_at_the_tenth_rejection(cluster: Cluster) -> None:
    cluster.options = ["--discard-failing", "on"]
    origin, home = cluster.start(2)
    with AuroraP2PClient(home.url(""), "kai", port=0) as client:
        assert client.receive(0) is None
        wait_until(origin.peers, 10, "the sender's node knows the peer")
        message = origin.post("/v1/peers/kai/messages?from=mia", 1).json()["message"]
        for attempts in range(10):
            received = client.receive(20)
            assert received.attempts == attempts and states(origin, [message]) != ["failed"]
            received.reject(delay=0)
        wait_until(lambda: states(origin, [message]) == ["failed"], 10, "the sender sees it")
