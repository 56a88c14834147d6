# SPDX-License-Identifier: Apache-2.0
"""What the simulator cannot show of competing writes: real sockets, and upgrades."""

import json
import socket
import subprocess

import pytest

import releases
from harness import BUILD, secret_file, wait_until


def send_and_hang_up(node, method, path, body):
    """Closes only the sending side, so that the test can tell when the node has responded."""
    text = json.dumps(body)
    connection = node.dial(15)
    connection.sendall(f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n"
                       f"Content-Length: {len(text)}\r\n\r\n{text}".encode())  # fmt: skip
    connection.shutdown(socket.SHUT_WR)
    return connection


def state_of(node):
    peer = node.get("/v1/peers/web").json()
    return peer.get("port"), peer.get("maintenance", False)


@pytest.mark.extended("waits for the failure detector")
def test_thawed_node_refuses_only_abandoned_writes(cluster):
    frozen, other = cluster.add("a"), cluster.add("b")
    cluster.wait_all_alive(30)
    assert frozen.register("web", port=1).ok
    frozen.freeze()
    abandoned = [
        send_and_hang_up(frozen, "POST", "/register", {"peer_id": "web", "address": "a",
                                                       "port": 2}),
        send_and_hang_up(frozen, "POST", "/v1/peers/web/health", {"maintenance": True}),
        send_and_hang_up(frozen, "DELETE", "/v1/peers/web", {}),
    ]
    wait_until(lambda: other.get("/v1/peers/web").json().get("status") == "orphaned", 60,
               "the freeze is noticed")  # fmt: skip
    frozen.thaw()
    assert frozen.register("patient").ok
    for connection in abandoned:
        with connection:
            assert connection.recv(12, socket.MSG_WAITALL) == b"HTTP/1.1 503"
    assert state_of(frozen) == (1, False)


@pytest.mark.extended("builds the previous release")
def test_maintenance_survives_an_upgrade_and_a_rollback(cluster):
    nodes = [cluster.add(name) for name in "ab"]
    current = nodes[0].program
    older = releases.program(releases.PREVIOUS)
    port, is_on = 1, False

    def expect_state():
        wait_until(lambda: all(state_of(node) == (port, is_on) for node in nodes), 20, port)

    cluster.wait_all_alive(30)
    assert nodes[0].register("web", port=port).ok
    for index, program in ((0, older), (1, older), (0, current), (1, current), (1, older)):
        for home, reporter in ((0, 1), (1, 0), (1, 1)):
            port += 1
            assert nodes[home].register("web", port=port).ok
            expect_state()
            is_on = not is_on
            assert nodes[reporter].post("/v1/peers/web/health", {"maintenance": is_on}).ok
            expect_state()
        nodes[index].replace(program)
        cluster.wait_all_alive(30)
        expect_state()


def test_watch_gets_no_event_if_a_repetition_is_written(cluster):
    node, frozen = cluster.add("a"), cluster.add("b")
    cluster.wait_all_alive(30)
    assert node.register("web", port=1).ok
    version = node.get("/v1/peers/web").json()["version"]
    frozen.freeze()
    with node.get("/v1/watch", stream=True) as watch:
        events = (json.loads(line[5:]) for line in watch.iter_lines(1) if line.startswith(b"data:"))
        assert next(events)["peers"]
        assert node.register("web", port=1).ok
        assert node.get("/v1/peers/web").json()["version"] > version
        assert node.register("web", port=2).ok
        assert next(event["peer"] for event in events if "peer" in event)["port"] == 2
    frozen.thaw()


@pytest.mark.extended("waits for the key file to be read again")
def test_node_with_another_clusters_key_joins_it_only_after_a_restart(cluster, tmp_path):
    def keys(name, digit):
        return ["--key-file", secret_file(tmp_path / name, digit * 64 + "\n")]

    production = cluster.add("production", options=keys("production.key", "1"))
    assert production.register("web").ok
    staging = cluster.add("staging", seeds=[], options=keys("staging.key", "2"))
    moved = cluster.add("moved", seeds=[staging.gossip], options=keys("moved.key", "2"))
    assert moved.register("web").ok and staging.register("db").ok
    assert moved.session.delete(moved.url("/v1/peers/web")).ok
    keys("moved.key", "1")
    wait_until(lambda: moved.said("keys.replaced"), 20, "the key is read")
    subprocess.run([BUILD / "aurora", "--data", moved.data, "join", production.gossip],
                   check=False, timeout=60)  # fmt: skip
    wait_until(lambda: production.said("member.alive"), 20, "the node has tried to join")
    assert moved.stop() == 0
    moved.start([production.gossip]).wait_converged()
    assert list(moved.peers()) == list(production.peers()) == ["web"]


@pytest.mark.extended("waits for a member that is down")
def test_deregistration_survives_new_keys_for_the_whole_cluster(cluster, tmp_path):
    cluster.options += ["--key-file", secret_file(tmp_path / "keys", "1" * 64 + "\n")]
    node, home = cluster.start(2)
    assert home.register("gone").ok and home.register("stays").ok
    home.kill()
    assert node.session.delete(node.url("/v1/peers/gone")).ok
    assert node.stop() == 0
    secret_file(tmp_path / "keys", "2" * 64 + "\n")
    home.start([node.start()])
    wait_until(lambda: list(node.peers()) == list(home.peers()) == ["stays"], 30, "it stays gone")


def test_quick_changes_of_maintenance_all_apply(node):
    assert node.register("web").ok
    for turn in range(20):
        is_on = turn % 2 == 0
        response = node.post("/v1/peers/web/health", {"maintenance": is_on})
        assert response.json().get("maintenance", False) == is_on, turn
