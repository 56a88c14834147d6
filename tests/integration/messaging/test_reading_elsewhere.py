# SPDX-License-Identifier: Apache-2.0
"""A registered peer's mailbox behaves the same on every node as on its home node."""

import concurrent.futures
import re
import signal
import socket

import pytest
import requests

from aurora_p2p import AuroraP2PClient
from harness import wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def send(node, number, to="web"):
    response = node.post(f"/v1/peers/{to}/messages?from=mia", f"<{number}>")
    assert response.ok, response.text
    return response.json()["message"]


def numbers_in(response):
    assert response.status_code == 200, response.text
    return [int(one) for one in re.findall(r"<(\d+)>", response.text)]


def read(node, name="web", **query):
    return numbers_in(requests.get(node.url(f"/v1/peers/{name}/messages"), query, timeout=40))


def read_tool(node, name="web", wait=0):
    call = {"name": "read_messages", "arguments": {"wait": wait > 0}}
    body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}
    return numbers_in(requests.post(node.url(f"/mcp/{name}"), json=body, timeout=40))


def register(home, nodes, name="web", **fields):
    assert home.register(name, **fields).ok
    wait_until(lambda: all(one.get(f"/v1/peers/{name}").json().get("home") == home.name
                           for one in nodes), 10, "all nodes know the peer")  # fmt: skip


def start_waiting(pool, node):
    """Returns a poll once the node has it, which its acknowledgement of a message proves."""
    assert read(node) == []
    first = send(node, 0)
    assert read(node, peek="true", wait=10) == [0]
    waiting = pool.submit(read, node, wait=25, had=first)
    wait_until(lambda: node.get(f"/v1/messages/{first}").json()["state"] == "read", 10, "it waits")
    return waiting


@pytest.fixture
def pool():
    with concurrent.futures.ThreadPoolExecutor(8) as executor:
        yield executor


def test_readers_on_different_nodes_get_each_message_once(cluster, pool):
    nodes = cluster.start(3)
    register(nodes[0], nodes)
    assert read(nodes[0]) == []
    received = []

    def keep_reading(reader, node, **query):
        while len(set(received)) < 30:
            received.extend(reader(node, **query))

    readers = [pool.submit(keep_reading, read, node, wait=1, limit=2) for node in nodes]
    readers += [pool.submit(keep_reading, read_tool, node) for node in nodes[1:]]
    for number in range(30):
        send(nodes[number % 3], number)
    for reader in readers:
        reader.result(30)
    assert sorted(received) == list(range(30))


def test_message_survives_the_node_that_was_returning_it(cluster):
    home, other = cluster.start(2)
    register(home, [other])
    assert read(home) == []
    assert home.post("/v1/peers/web/messages", "<1>" + "x" * 900_000).ok
    host, port = other.http.rsplit(":", 1)
    with socket.socket() as stalled:
        stalled.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        stalled.settimeout(15)
        stalled.connect((host, int(port)))
        request = f"GET /v1/peers/web/messages?wait=10 HTTP/1.1\r\nHost: {other.http}\r\n\r\n"
        stalled.sendall(request.encode())
        assert stalled.recv(12) == b"HTTP/1.1 200"
        other.process.kill()
        assert read(home, wait=15) == [1]


def test_response_from_another_node_reports_more_messages(cluster):
    home, other = cluster.start(2)
    register(home, [other])
    assert read(home) == []
    for _ in range(2):
        assert home.post("/v1/peers/web/messages", "x" * 600_000).ok
    pages = [other.get("/v1/peers/web/messages?wait=10").json() for _ in range(2)]
    assert [(len(one["messages"]), one.get("more")) for one in pages] == [(1, True), (1, None)]


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL])
def test_waiting_poll_outlives_the_home_node(cluster, pool, how):
    home, reader, sender = cluster.start(3)
    register(home, [reader, sender])
    waiting = start_waiting(pool, reader)
    home.process.send_signal(how)
    home.process.wait(15)
    send(sender, 1)
    assert waiting.result() == [1]


def test_waiting_poll_follows_the_peer(cluster, pool):
    nodes = cluster.start(3)
    register(nodes[0], nodes)
    for home in nodes[1], nodes[2], nodes[0], nodes[0]:
        waiting = start_waiting(pool, nodes[0])
        register(home, nodes)
        send(home, 1)
        assert waiting.result() == [1]
        assert nodes[0].get("/v1/peers/web").json()["home"] == home.name


def test_reading_and_waiting_count_as_heartbeats(cluster, pool):
    home, other = nodes = cluster.start(2)
    waiters = {f"{reader.__name__}-{node.name}": (reader, node)
               for reader in (read, read_tool) for node in nodes}  # fmt: skip
    for name in *waiters, home.name, other.name:
        register(home, nodes, name, ttl_seconds=10, port=80)
    waits = [pool.submit(reader, node, name, wait=30) for name, (reader, node) in waiters.items()]
    for node in nodes:
        read(node, node.name)
    register(home, nodes, "idle", ttl_seconds=10)

    def has_idle_peer_expired():
        for node in nodes:
            read(node, node.name)
        return home.get("/v1/peers/idle").status_code == 404

    wait_until(has_idle_peer_expired, 20, "a peer that does not read expires")
    ports = [home.get(f"/v1/peers/{name}").json().get("port") for name in (*waiters, "n0", "n1")]
    for name in waiters:
        send(home, 1, name)
    assert ports == [80] * 6
    assert [one.result() for one in waits] == [[1]] * 4


def test_any_node_accepts_an_acknowledgement(cluster):
    home, other, sender = cluster.start(3)
    register(home, [other, sender])
    assert read(home) == []
    message = send(sender, 1)
    assert read(home, peek="true") == [1]
    assert other.post("/v1/peers/web/messages/ack", {"messages": [message]}).status_code == 204
    wait_until(lambda: sender.get(f"/v1/messages/{message}").json()["state"] == "read", 5, "read")
    assert read(home, peek="true") == []


def test_connected_peer_still_gets_messages_after_a_peek(cluster):
    home, other = cluster.start(2)
    received = []
    with AuroraP2PClient(home.http, "web", 0) as client:
        client.on("message", lambda _, data: received.append(data))
        client.send("web", "direct")
        wait_until(lambda: received and other.get("/v1/peers/web").ok, 10, "the peer listens")
        assert read(other, peek="true") == []
        send(home, 1)
        wait_until(lambda: received == ["direct", "<1>"], 5, "the connection gets the message")
