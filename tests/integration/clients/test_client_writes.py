# SPDX-License-Identifier: Apache-2.0
"""The option `wait` of the Python client and the web client, and how they handle a node that cannot
know whether a peer exists. Each test runs with both."""

from __future__ import annotations

import pytest

from drivers import SOON_S, Make, Refusal, kept, new, record
from harness import Node, wait_until
from python_stage import CANNOT_KNOW, scripted_node

pytestmark = pytest.mark.extended("needs Node.js")


@pytest.mark.parametrize("protect", [False, True])
@pytest.mark.parametrize("over_websocket", [False, True])
def test_every_write_reports_its_confirmation(degraded: Node, make: Make, protect: bool,
                                              over_websocket: bool) -> None:
    for wait, unconfirmed in (("all", ["b,\u00e9"]), (2, ["b,\u00e9"]), (0, []), (None, [])):
        expected = {"confirmed": 1, "unconfirmed": unconfirmed}
        client = make([degraded], wait=wait, protect=protect, archetypes=["web"])
        assert client.confirmation() is None
        if over_websocket:
            client.start_heartbeat()
            client.wait_registered()
        for write in (client.register, lambda: client.set_health("unhealthy"),
                      client.set_maintenance, client.deregister):
            write()
            assert client.confirmation() == expected, wait
        assert record(degraded, client.peer_id) is None


def test_close_applies_wait(nodes: list[Node], make: Make) -> None:
    client = kept(make, nodes[:1], wait="all")
    client.close()
    confirmation = client.confirmation()
    assert confirmation["confirmed"] + len(confirmation["unconfirmed"]) == len(nodes)
    for node in nodes:
        assert node.name in confirmation["unconfirmed"] or record(node, client.peer_id) is None


@pytest.mark.parametrize("wait", ["some", "2", -1, 1.5, True, []])
def test_invalid_wait_is_rejected(nodes: list[Node], make: Make, wait: object) -> None:
    with pytest.raises(Refusal) as caught:
        make(nodes, wait=wait)
    assert (caught.value.code, caught.value.field) == ("invalid", "wait")


def test_heartbeat_that_gets_503_registers_again(server, make: Make) -> None:
    cut_off = scripted_node(lambda request: "heartbeat" in request and CANNOT_KNOW)
    client = make([server(cut_off).url, server(cut_off).url], protect=False)
    client.register()
    client.heartbeat()
    assert cut_off.requests == ["POST /register", *["POST /heartbeat"] * 2, "POST /register"]
    assert client.state() == "registered"


def test_automatic_heartbeats_restore_the_peer_after_503(server, make: Make) -> None:
    cut_off = scripted_node(lambda request: "heartbeat" in request and CANNOT_KNOW)
    kept(make, [server(cut_off).url], protect=False, heartbeat_interval=1)
    wait_until(lambda: "POST /register" in " ".join(cut_off.requests).partition("heartbeat")[2],
               SOON_S, "a registration follows the heartbeat")


def test_new_client_registers_although_heartbeats_get_503(server, make: Make) -> None:
    cut_off = scripted_node(lambda request: "heartbeat" in request and CANNOT_KNOW)
    kept(make, [server(cut_off).url], protect=False, archetypes=[])
    assert "POST /register" in cut_off.requests


def test_delete_that_gets_503_tries_the_next_node(nodes: list[Node], server, make: Make) -> None:
    peer_id = new("deleted")
    nodes[0].register(peer_id)
    cut_off = scripted_node(lambda request: CANNOT_KNOW)
    make([server(cut_off).url, nodes[0]], peer_id=peer_id, protect=False).deregister()
    assert cut_off.requests == [f"DELETE /v1/peers/{peer_id}"]
    assert record(nodes[0], peer_id) is None


def test_delete_that_gets_503_fails_and_can_be_repeated(server, make: Make) -> None:
    refusals = [CANNOT_KNOW]
    cut_off = scripted_node(lambda request: "DELETE" in request and refusals and refusals.pop())
    client = make([server(cut_off).url], peer_id="p", protect=False)
    client.register()
    with pytest.raises(Refusal) as caught:
        client.deregister()
    assert caught.value.status == 503 and client.state() == "ended"
    client.deregister()
    assert cut_off.requests.count("DELETE /v1/peers/p") == 2
    client.register()
    refusals.append(CANNOT_KNOW)
    client.close()
