# SPDX-License-Identifier: Apache-2.0
"""The files of the data directory follow the live data, and a failing disk is easy to notice."""

import json
import resource
import socket
import subprocess

from harness import AURORA, Cluster, Node, aurora, environment, wait_until

SMALL_PEERS, ROUNDS = 300, 500
LARGE = "x" * 8000


def size(node: Node, name: str) -> int:
    return int((node.data / name).stat().st_size)


def register(node: Node, peer_id: str, text: str = "") -> None:
    body = {"peer_id": peer_id, "address": "198.51.100.1", "port": 80, "metadata": {"text": text}}
    node.post("/register?wait=none", body).raise_for_status()


def test_updates_of_large_metadata_do_not_bloat_the_copies(cluster: Cluster) -> None:
    home, other = cluster.start(2)
    for number in range(SMALL_PEERS):
        register(home, f"small-{number}")
    for number in range(ROUNDS):
        register(home, "large", f"{number}{LARGE}")
    register(home, "last")
    wait_until(lambda: b"last" in (other.data / "orphans").read_bytes(), 30, "all are saved")
    wait_until(lambda: size(other, "orphans") < 500000, 30, "the file is compacted")
    home.kill()
    other.kill()
    other.options += ["--join-wait", "0.1"]
    other.start()
    wait_until(lambda: other.status()["peers"] == SMALL_PEERS + 2, 30, "all are restored")
    assert f"{ROUNDS - 1}x" in other.get("/v1/peers/large").text


def test_summary_of_the_status_names_a_failing_disk(cluster: Cluster) -> None:
    [node] = cluster.start(1)

    def summary() -> str:
        lines = aurora("--node", node.url(""), "status").splitlines()
        return next(str(line) for line in lines if line.startswith("summary"))

    assert "storage" not in summary()
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (0, 0))
    register(node, "p")
    wait_until(lambda: "storage is failing" in summary(), 30, "the summary shows it")
    assert json.loads(aurora("--node", node.url(""), "status", "--json"))["ready"]


def test_slow_response_is_not_blamed_on_an_unreachable_node() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(30)
        words = [AURORA, "--node", f"http://127.0.0.1:{server.getsockname()[1]}", "peers"]
        with subprocess.Popen(
            [*words, "--timeout", "1"], stderr=subprocess.PIPE, text=True, env=environment()
        ) as command, server.accept()[0] as connection:
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n{")
            _, errors = command.communicate(timeout=30)
    assert command.returncode == 2
    assert "--timeout" in errors and "cannot reach" not in errors
