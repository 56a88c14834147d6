# SPDX-License-Identifier: Apache-2.0
"""`aurora run --notify` does not start a release that other machines cannot reach."""

import contextlib
import os
import select
import socket

import pytest

from harness import aurora, wait_until
from own_network import own_network  # noqa: F401  (fixture)
from running import LINE_TIMEOUT_S, Running
from test_service_addresses import HERE, THERE, lan, nodes, service  # noqa: F401  (fixtures)

pytestmark = pytest.mark.extended("needs root")


@pytest.fixture(name="alone")
def single_node(lan):  # noqa: F811
    return lan[0].add("here")


@pytest.fixture(name="is_ready")
def service_manager(lan, monkeypatch):  # noqa: F811
    """Request this after the nodes, which would notify the socket too."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("")
        monkeypatch.setenv("NOTIFY_SOCKET", os.fsdecode(manager.getsockname()).replace("\0", "@"))
        yield lambda wait_s=LINE_TIMEOUT_S: (select.select([manager], [], [], wait_s)[0]
                                             and manager.recv(99) == b"READY=1")  # fmt: skip


def release(node, port, *options):
    return Running([node], "run", "--notify", "--id=web", "--lease-token=" + "t" * 32,
                   f"--port={port}", "--drain-delay=0", *options)  # fmt: skip


def test_only_the_nodes_check_decides(nodes, is_ready):  # noqa: F811
    here, _ = nodes
    with service("127.0.0.1") as port, \
            release(here, port, "--check=tcp", f"--address={HERE}") as running:  # fmt: skip
        running.wait_line("is not ready", HERE, of="err")
        for words in (("maintenance", "web", "on"), ("health", "web", "unhealthy")):
            aurora("--node", here.http, "--lease-token", "t" * 32, *words)
        assert not is_ready(0)
        with service(HERE, port=port):
            assert is_ready()


def test_first_pass_counts_before_the_threshold_and_the_renewal(alone, is_ready):
    with service("127.0.0.1") as port, release(alone, port, "--check=tcp", "--check-successes=2",
                                               "--check-interval=120", "--ttl=600"):  # fmt: skip
        assert is_ready()
        assert alone.get("/v1/peers/web").json()["check_pending"]


def predecessor(node, port, peer_id="old", archetype="web", address=HERE, health="healthy"):
    body = {"peer_id": peer_id, "archetypes": [archetype], "port": port, "address": address,
            "health_report": {"health": health}}  # fmt: skip
    assert node.post("/v1/peers", body, headers={"Authorization": "Bearer " + "t" * 32}).ok


@pytest.mark.parametrize("host, check, old_id", [("127.0.0.1", "--check=tcp", "old"),
                                                 ("::1", "--check=tcp", "web"),
                                                 ("127.0.0.1", "--check-command=true", "old")])
def test_loopback_does_not_replace_a_reachable_instance(
    nodes, is_ready, host, check, old_id  # noqa: F811
):
    here, _ = nodes
    predecessor(here, 80, old_id)
    with service(host) as port, release(here, port, check, "--archetype=web") as running:
        running.wait_line("did not register", "loopback", f"stop {old_id} first", of="err")
        wait_until(lambda: here.said("service.start_refused"), 10, "the warning")
        assert not is_ready(0) and list(here.peers()) == [old_id]
        running.stop()
    assert here.get(f"/v1/peers/{old_id}").json()["address"] == HERE


def test_loopback_is_refused_until_the_server_is_reachable(nodes, is_ready):  # noqa: F811
    here, _ = nodes
    with service(HERE) as old_port, service("127.0.0.1") as port:
        predecessor(here, old_port, health="unhealthy")
        with release(here, port, "--check=tcp", "--archetype=web") as running:
            running.wait_line("did not register", "loopback", of="err")
            with service(HERE, port=port):
                assert is_ready()


def test_no_loopback_refuses_a_first_start(nodes, is_ready):  # noqa: F811
    here, _ = nodes
    with service("127.0.0.1") as port, \
            release(here, port, "--check=tcp", "--no-loopback") as running:  # fmt: skip
        running.wait_line("did not register", "loopback", of="err")
        assert not is_ready(0) and not here.peers()
        with service(HERE, port=port):
            assert is_ready()


def test_local_service_starts_and_stays(nodes, is_ready):  # noqa: F811
    here, _ = nodes
    predecessor(here, 80, "local", address="127.0.0.1")
    predecessor(here, 81, "remote", address=THERE)
    predecessor(here, 82, "other", "db")
    predecessor(here, 83, "closed", health="unhealthy")
    with contextlib.ExitStack() as server:
        port = server.enter_context(service("127.0.0.1"))
        with release(here, port, f"--check-command=ss -Hltn sport {port} | grep -q .",
                     "--check-interval=1", "--archetype=web", "--archetype=db"):  # fmt: skip
            assert is_ready()
            predecessor(here, 84)
            server.close()
            wait_until(lambda: here.get("/v1/peers/web").json()["health"] == "unhealthy", 10,
                       "the failure")  # fmt: skip
            with service("127.0.0.1", port=port):
                wait_until(lambda: here.get("/v1/peers/web").json()["health"] == "healthy", 10,
                           "the recovery")  # fmt: skip


@pytest.mark.parametrize("option", ["--archetype=web", "--no-loopback"])
def test_loopback_is_allowed_on_a_single_machine(alone, is_ready, option):
    predecessor(alone, 80)
    with service("127.0.0.1") as port, release(alone, port, "--check=tcp", option):
        assert is_ready()
