# SPDX-License-Identifier: Apache-2.0
"""Where 1.6.0 changed a default, the way in the upgrade notes gives the result of 1.5.0."""

from __future__ import annotations

import json
import pathlib
import socket
import sys
from typing import Any

import pytest

from aurora_p2p import AuroraP2PClient
from harness import AURORA, NODE, Cluster, Node, aurora, ended, environment, free_port
from harness import secret_file, wait_until
from releases import RELEASES, unpack
from running import Running
from test_acknowledging import queue, states

pytestmark = pytest.mark.uses_addons

(RELEASE_1_5,) = [release for release in RELEASES if release.version == "1.5.0"]
# Accepts connections on the port in its argument, until its input ends.
SERVER = [sys.executable, "-c", "import socket, sys\n"
          "server = socket.create_server(('127.0.0.1', int(sys.argv[1]))); sys.stdin.read()"]


def listens(node: Node, peer_id: str, *words: str) -> None:
    """Starts `aurora listen`, and kills it once it has registered."""
    with Running([node], "listen", peer_id, *words) as listener:
        listener.wait_line(f"{peer_id} listens", of="err")


def test_listen_accepts_the_users_own_peer(node: Node) -> None:
    words = ["--node", node.http, "register", "bot", "--archetype", "bot", "--json"]
    token = json.loads(aurora(*words))["lease_token"]
    aurora("--node", node.http, "listen", "bot", status=3)
    aurora("--node", node.http, "listen", "bot", "--token=wrong", status=3)
    listens(node, "bot", "--archetype", "bot", f"--token={token}")
    for archetype in ("old", "new"):
        listens(node, "killed", "--archetype", archetype)
    with AuroraP2PClient(node.url(""), "python", archetypes=["bot"]):
        listens(node, "python", "--archetype", "bot")
    node.register("plain", ["pay"])
    listens(node, "plain", "--token=any")
    assert node.post("/v1/peers", {"peer_id": "other", "port": 1, "archetypes": ["pay"]}).ok
    aurora("--node", node.http, "listen", "other", "--archetype", "pay", status=3)


def test_maintenance_off_puts_a_restarted_service_back(cluster: Cluster,
                                                      tmp_path: pathlib.Path) -> None:  # fmt: skip
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys]).wait_converged()
    words = ["run", "--id", "web-1", "--archetype", "web", "--drain-delay", "0", "--", "cat"]
    with Running([node], *words) as service:
        wait_until(node.peers, 20, "it is registered")
        aurora("--data", node.data, "maintenance", "web-1", "on")
        service.stop()
    with Running([node], *words):
        wait_until(node.peers, 20, "it is back")
        assert not node.peers(serving="true")
        aurora("--data", node.data, "maintenance", "web-1", "off")
        assert node.peers(serving="true")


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


def test_close_removes_the_peer_of_a_replaced_client(node: Node) -> None:
    client = AuroraP2PClient(node.url(""), port=1)
    client.start_heartbeat()
    client.close()
    with AuroraP2PClient(node.url(""), port=2) as client:
        assert list(node.peers()) == [client.peer_id]


def test_local_check_fails_for_an_address_that_this_machine_lacks(tmp_path: pathlib.Path) -> None:
    (tmp_path / "new.conf").write_text("bind = 192.0.2.1:4747\n")
    assert [ended(NODE, "--config", tmp_path / "new.conf", option, env=environment()).returncode
            for option in ("--check", "--check=local")] == [0, 1]  # fmt: skip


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


def test_port_wait_0_lists_a_running_server_at_once(node: Node) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = str(server.getsockname()[1])
        words = ["run", "--port", port, "--check", "tcp", "--port-wait", "0"]
        with Running([node], *words, "--", "sh", "-c", "while read -r _; do :; done"):
            wait_until(node.peers, 8, "it is listed before the default of 10 s")


@pytest.mark.parametrize("options, status, is_down", [
    ([], 0, True), (["--success-status=0"], 0, False), (["--success-status=0"], 1, True),
])  # fmt: skip
def test_success_status_makes_an_exit_a_planned_stop(node: Node, options: list[str], status: int,
                                                     is_down: bool) -> None:  # fmt: skip
    port = str(free_port())
    server = [*SERVER[:-1], f"{SERVER[-1]}; sys.exit({status})", port]
    words = ["run", "--archetype", "web", "--port", port, "--check", "tcp", *options, "--", *server]
    with Running([node], *words) as service:
        wait_until(node.peers, 20, "it is listed")
        assert service.ends() == status
    assert not node.peers() and node.metric("aurora_service_down") == is_down


@pytest.mark.extended("needs the git history and Node.js")
@pytest.mark.release_check("starts 35 programs, one after the other")
def test_discard_failing_lets_old_libraries_skip_a_fatal_message(tmp_path: pathlib.Path) -> None:
    """Runs the test of 1.5.0 with its own libraries, which count the crashes themselves."""
    old, build = tmp_path / "old", tmp_path / "build"
    old.mkdir()
    build.mkdir()
    unpack(RELEASE_1_5, old)
    for name, target in (("aurora-node", NODE), ("aurora", AURORA), ("web", old / "clients/web")):
        (build / name).symlink_to(target)
    test = "test_message_that_keeps_ending_the_program_does_not_block_later_ones"
    done = ended(sys.executable, "-m", "pytest", "-xq",
                 f"tests/integration/messaging/test_acknowledging.py::{test}", cwd=old, timeout=600,
                 env=environment(AURORA_BUILD=str(build), AURORA_DISCARD_FAILING="on"))  # fmt: skip
    assert done.returncode == 0 and "7 passed" in done.stdout, done.stdout[-3000:]
