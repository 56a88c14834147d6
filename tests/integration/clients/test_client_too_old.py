# SPDX-License-Identifier: Apache-2.0
"""Both libraries report a node that is too old, and use a newer one if they know one."""

from __future__ import annotations

from typing import Any, Callable

import pytest

from aurora_p2p import AuroraError, AuroraP2PClient
from drivers import SOON_S, Client, Make, Refusal, kept
from harness import Cluster, Node, wait_until
from python_stage import answer, answers, record, scripted_node, scripted_stream, snapshot
from releases import TODAY, TOO_OLD, program

pytestmark = pytest.mark.extended("needs Node.js, and builds an old release")


@pytest.fixture
def old(cluster: Cluster) -> Node:
    node = cluster.add("old").wait_converged()
    node.replace(program(TOO_OLD)).wait_converged()
    node.register("db-1", ["db"])
    return node


def assert_too_old(url: str, call: Callable[[], Any]) -> None:
    with pytest.raises(Refusal) as caught:
        call()
    assert caught.value.code == "unsupported", caught.value
    sentence = f"the node at {url} is too old for this client; upgrade it to Aurora 1.11.0 or later"
    assert sentence in caught.value.message


def send(client: Client) -> None:
    client.register()
    client.send(client.peer_id, "hello")


CALLS: dict[str, Callable[[Client], Any]] = {
    "choose": lambda client: client.choose("db"),
    "cached": lambda client: client.choose("db", cached=True),
    "send": send,
    "join": lambda client: client.ask("join", "group"),
}


@pytest.mark.parametrize("name", CALLS)
def test_call_fails_at_an_old_node(old: Node, make: Make, name: str) -> None:
    client = make([old])
    assert_too_old(old.url(""), lambda: CALLS[name](client))


def test_heartbeats_report_an_old_node_and_resume_after_its_upgrade(old: Node, make: Make) -> None:
    client = make([old], archetypes=["web"], heartbeat_interval=1)
    client.register()
    client.listen("state")
    client.start_heartbeat()
    wait_until(lambda: "too old" in str(client.heard), SOON_S, "the state has the reason")
    old.replace(program(TODAY)).wait_converged()
    wait_until(lambda: client.state() == "registered", 40, "it is registered again")
    client.send(client.peer_id, "hello")


def test_receive_in_python_reports_an_old_node_until_its_upgrade(old: Node) -> None:
    with AuroraP2PClient(old.url(""), "reader", heartbeat_interval=1) as client:
        client.register()
        with pytest.raises(AuroraError, match="too old for this client") as caught:
            client.receive(SOON_S)
        assert caught.value.code == "unsupported"
        old.replace(program(TODAY)).wait_converged()
        wait_until(lambda: client.state == "registered", 40, "it is registered again")
        client.send("reader", "hello")
        assert client.receive(SOON_S).data == "hello"


def test_newer_node_is_used_instead(old: Node, nodes: list[Node], make: Make) -> None:
    new = nodes[0]
    new.register("db-2", ["db"])
    for cached in (False, True):
        assert make([old, new]).choose("db", cached=cached)["peer_id"] == "db-2"
    assert kept(make, [old, new]).peer_id in new.peers()
    make([old, new]).ask("join", "group")


def test_write_with_wait_is_not_repeated_without_it(server: Any, make: Make) -> None:
    refusal = answer('{"error":"wait: unknown query parameter"}', "400 Bad Request")
    behave = scripted_node(lambda request: "?" in request and refusal)
    urls = [server(behave).url for _ in range(2)]
    assert_too_old(urls[-1], make(urls, peer_id="p", protect="secret", wait="all").register)
    assert behave.requests == ["POST /v1/peers?wait=all"] * 2


def test_cached_choice_needs_to_know_of_a_cold_start(server: Any, make: Make) -> None:
    url = server(scripted_stream(snapshot([record("db-1")]))).url
    assert_too_old(url, lambda: make([url]).choose("db", cached=True))


def test_original_service_is_no_old_node(server: Any, make: Make) -> None:
    url = server(answers('{"count":1,"peers":[{"peer_id":"db-1","address":"192.0.2.1","port":1,'
                         '"archetypes":["db"],"last_seen":"2026-11-22T12:00:00"}]}')).url
    assert make([url]).choose("db")["peer_id"] == "db-1"
