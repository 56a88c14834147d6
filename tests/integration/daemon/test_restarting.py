# SPDX-License-Identifier: Apache-2.0
"""While a node restarts, every heartbeat that reaches it gets a proper answer."""

from __future__ import annotations

import threading
from typing import Any, Dict, List

import pytest
import requests

import harness

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

CLIENTS = 4
RESTARTS = 4
ANSWERS_AFTER = 50  # minimum number of answers that each client gets after each restart


class Client:
    """Sends heartbeats without a pause, and collects the answers."""

    def __init__(self, node: Any, path: str, peer_id: str, headers: Dict[str, str]) -> None:
        self.node = node
        self.path = path.format(peer_id)
        self.body = {"peer_id": peer_id}
        self.headers = headers
        self.must_stop = threading.Event()
        self.answers: List[str] = []
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        session = requests.Session()
        while not self.must_stop.is_set():
            try:
                answer = session.post(
                    self.node.url(self.path), json=self.body, headers=self.headers, timeout=10
                )
                self.answers.append(f"{answer.status_code}: {answer.text}")
            except requests.ConnectionError:
                pass  # the node is down, as intended

    def has_gone_on(self, since: int) -> bool:
        return len(self.answers) >= since + ANSWERS_AFTER

    def stop(self) -> None:
        self.must_stop.set()
        self.thread.join(15)


@pytest.mark.parametrize("path", ["/heartbeat", "/v1/peers/{}/heartbeat"])
@pytest.mark.parametrize("access", ["open", "write"])
def test_a_restarted_node_answers_every_heartbeat(cluster: Any, access: str, path: str) -> None:
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    cluster.options = ["--key-file", keys, "--access", access]
    node = cluster.start(3)[2]
    token = harness.aurora("token", "new", "--can", "register", "--data", str(node.data))
    headers = {"X-Api-Key": token}
    node.options += ["--bind", node.gossip, "--http", node.http]
    ids = [f"p{i}" for i in range(CLIENTS)]
    for peer_id in ids:
        made = node.post("/register", {"peer_id": peer_id, "port": 1}, headers=headers)
        assert made.status_code == 200, made.text
        node.wait_saved(peer_id)
    clients = [Client(node, path, peer_id, headers) for peer_id in ids]
    try:
        for _ in range(RESTARTS):
            node.kill()
            before = [len(client.answers) for client in clients]
            node.start(node.seeds)
            for client, since in zip(clients, before):
                harness.wait_until(
                    lambda c=client, s=since: c.has_gone_on(s), 20, "the clients go on"
                )
    finally:
        for client in clients:
            client.stop()
    refused = {text for client in clients for text in client.answers if text[:3] != "200"}
    assert refused == set()
