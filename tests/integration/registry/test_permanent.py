# SPDX-License-Identifier: Apache-2.0
"""`"permanent":true` in the API, in the libraries and across a rollback. The simulator's suite
`permanent` tests the rules."""

import socket

import pytest
from aurora_p2p import AuroraP2PClient

from harness import NODE, run, wait_until
from releases import PREVIOUS, program

CLOSED = {"address": "127.0.0.1", "port": 9, "check": {}}


def record(node, peer_id):
    return node.get(f"/v1/peers/{peer_id}").json()


def test_flag_is_shown_until_a_registration_lacks_it(node):
    for permanent in True, False, True, None:
        response = node.register("p", permanent=permanent, **CLOSED)
        assert "permanent" not in response.headers.get("X-Aurora-Warning", "")
        assert record(node, "p").get("permanent") == (permanent or None)


@pytest.mark.parametrize("fields", [{"permanent": True}, {"permanent": "yes", **CLOSED}],
                         ids=["no check", "no boolean"])  # fmt: skip
def test_flag_that_cannot_apply_gets_a_warning(node, fields):
    response = node.register("p", **fields)
    assert response.ok and "permanent:" in response.headers["X-Aurora-Warning"]
    assert "permanent" not in record(node, "p")


def test_python_client_is_permanent_until_it_has_a_websocket(node):
    with AuroraP2PClient(node.url(""), "p", permanent=True, **CLOSED) as client:
        assert record(node, "p")["permanent"]
        client.start_heartbeat()
        wait_until(lambda: "permanent" not in record(node, "p"), 10, "an ordinary peer")


@pytest.mark.extended("needs Node.js")
def test_javascript_client_registers_a_permanent_peer(node):
    script = f"""import {{ DiscoveryClient }} from './clients/web/aurora.js';
        await new DiscoveryClient({{ endpoints: ['{node.url("")}'], peerId: 'p', port: 9,
                                    check: {{}}, permanent: true }}).register();"""
    run("node", "--input-type=module", "-e", script)
    assert record(node, "p")["permanent"]


@pytest.mark.extended("builds the previous release")
def test_flag_survives_a_rollback_in_which_the_record_changes(cluster):
    previous = program(PREVIOUS)
    home, older = cluster.start(2)
    older.replace(previous)
    cluster.wait_all_alive()
    with socket.create_server(("127.0.0.1", 0)) as server:
        home.register("p", address="127.0.0.1", port=server.getsockname()[1], check={},
                      permanent=True)  # fmt: skip
        assert home.post("/v1/peers/p/health", {"weight": 5}).ok
        wait_until(lambda: record(older, "p").get("health") == "healthy", 10, "the check")
        home.replace(previous)
        wait_until(lambda: home.post("/v1/peers/p/health", {"maintenance": True}).ok, 15, "a write")
        home.replace(NODE)
        wait_until(lambda: record(home, "p").get("permanent"), 15, "the peer is permanent")
        assert (record(home, "p")["weight"], record(home, "p")["maintenance"]) == (5, True)


@pytest.mark.extended("waits for a TTL")
@pytest.mark.release_check("waits for a TTL")
def test_failing_peer_outlasts_an_ordinary_one_and_a_restart(node):
    node.register("p", permanent=True, ttl_seconds=10, **CLOSED)
    node.register("ordinary", ttl_seconds=15, **{**CLOSED, "port": 7})
    wait_until(lambda: "error" in record(node, "ordinary"), 40, "the ordinary peer expires")
    node.kill()
    node.start()
    wait_until(lambda: record(node, "p").get("health") == "unhealthy", 15, "the peer is listed")
