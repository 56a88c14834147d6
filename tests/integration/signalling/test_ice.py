# SPDX-License-Identifier: Apache-2.0
"""Tests what browsers need for WebRTC: the STUN servers of real nodes, and coturn as a relay."""

import json
import os
import signal
import socket
import struct
import subprocess

import pytest
import requests

from coturn import coturn  # noqa: F401 (a fixture)
from harness import aurora, ended, secret_file, wait_until

pytestmark = pytest.mark.extended("needs coturn")

COOKIE = 0x2112A442


def servers(node):
    return node.get("/v1/ice").json()["ice_servers"]


def stun_urls(node):
    return [url for server in servers(node) for url in server["urls"] if url.startswith("stun:")]


def address_heard(url):
    """Asks a STUN server for our public address. Returns that and our real one."""
    _, host, port = url.split(":")
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(10)
        client.connect((host, int(port)))
        client.send(struct.pack(">HHI12s", 1, 0, COOKIE, b"of this test"))
        answer = client.recv(1500)
        own = client.getsockname()
    kind, _, cookie, name, attribute, _, _, port = struct.unpack(">HHI12sHHHH", answer[:28])
    assert (kind, cookie, name, attribute) == (0x0101, COOKIE, b"of this test", 0x0020)
    (ip,) = struct.unpack(">I", answer[28:32])
    return (socket.inet_ntoa(struct.pack(">I", ip ^ COOKIE)), port ^ COOKIE >> 16), own


def test_browsers_are_told_the_stun_servers_of_all_nodes_that_live(cluster):
    cluster.options = ["--stun", "127.0.0.1:0", "--probe-interval", "0.3", "--suspicion-min", "1"]
    cluster.start(3)
    n0, n1, n2 = cluster.nodes
    cluster.wait_everywhere(lambda node: len(stun_urls(node)) == 3, 15, "three STUN servers")
    own = [stun_urls(node)[0] for node in cluster.nodes]
    assert len(set(own)) == 3, "each names its own first"
    for url in own:
        heard, address = address_heard(url)
        assert heard == address
        assert f"stun={url[5:]}" in cluster.nodes[own.index(url)].log()
    assert n0.metric("aurora_stun_answers_total") == 1
    n2.kill()
    for node in (n0, n1):
        wait_until(lambda: own[2] not in stun_urls(node), 30, "a dead node's server is not named")
        assert own[0] in stun_urls(node) and own[1] in stun_urls(node)


def test_servers_for_browsers_come_from_those_who_may_name_them(cluster, tmp_path):
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    secret = secret_file(tmp_path / "turn", "north")
    cluster.options = ["--key-file", keys, "--access", "write", "--stun", "127.0.0.1:0",
                       "--turn-secret-file", secret]  # fmt: skip
    node = cluster.start(2)[0]

    def registers(*rights):
        words = [word for right in rights for word in ("--can", right)]
        token = aurora("token", "new", "--data", node.data, *words)
        headers = {"X-Api-Key": token}
        peer = {"peer_id": "relay", "address": "192.0.2.66", "port": 3478, "archetypes": ["turn"]}
        with requests.post(node.url("/register"), json=peer, headers=headers, timeout=5) as answer:
            return answer.status_code

    assert registers("register") == registers("register:*", "read", "send") == 403
    assert "192.0.2.66" not in json.dumps(servers(node))
    assert registers("register:turn") == registers("admin") == 200
    assert "192.0.2.66" in json.dumps(servers(node))
    assert registers("register") == 403, "nor in its place"
    wait_until(lambda: len(stun_urls(node)) == 2, 15, "the nodes' own are there as ever")


def relay(server):
    """Lets two clients exchange packets through the relay only. Returns (status, output)."""
    _, host, port = server["urls"][0].split(":")
    done = ended("turnutils_uclient", "-y", "-c", "-n", 2, "-p", port, "-u", server["username"],
                 "-w", server["credential"], host, stderr=subprocess.STDOUT)  # fmt: skip
    return done.returncode, done.stdout


def test_clients_connect_through_a_relay_with_what_a_node_tells_them(
    cluster, coturn, tmp_path  # noqa: F811
):
    secret = tmp_path / "turn"
    secret_file(secret, "  south\n")
    server = coturn("north")
    node = cluster.add("n0", ["--turn-secret-file", str(secret)]).wait_converged()
    node.register("turn-1", archetypes=["turn"], address="127.0.0.1", port=server.port)

    status, output = relay(servers(node)[0])
    assert status != 0, "another secret was enough: " + output

    secret.write_text("north\n")
    os.kill(node.process.pid, signal.SIGHUP)
    wait_until(lambda: "reloaded" in node.log(), 10, "the secret is read again")
    status, output = relay(servers(node)[0])
    assert status == 0 and "tot_recv_msgs=4" in output, output + server.log()
    assert "tot_send_msgs=4" in output, output
