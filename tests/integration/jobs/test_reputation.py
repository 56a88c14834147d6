# SPDX-License-Identifier: Apache-2.0
"""Reputation: every node reports how a peer's latest jobs ended, as seen by the peer's home."""

from __future__ import annotations

from typing import Any, Iterator

import pytest

import harness
from aurora_p2p import AuroraError
from python_stage import clients_with
from releases import PREVIOUS, program

pytestmark = pytest.mark.extended("builds the previous release")

SOON_S = 15


@pytest.fixture
def made() -> Iterator[Any]:
    """Yields a function that creates a client and registers its peer."""
    with clients_with(port=0, address="127.0.0.1") as make:
        yield make


def hint(node: Any, peer_id: str = "bob") -> Any:
    return node.get(f"/v1/peers/{peer_id}").json().get("reputation_hint", {})


def done(jobs: int, answered: int) -> Any:
    return lambda node: (hint(node).get("jobs"), hint(node).get("answered")) == (jobs, answered)


def work(client: Any) -> None:
    @client.answer
    def echo(data: Any) -> Any:
        if data == "broken":
            raise RuntimeError("out of paper")
        return data


def ask(client: Any, jobs: int, data: Any = 1) -> None:
    for _ in range(jobs):
        try:
            client.ask("echo", data, wait=True)
        except AuroraError:
            assert data == "broken"


def test_every_node_tells_how_a_worker_did_its_jobs(cluster: Any, made: Any) -> None:
    home, other = cluster.start(2)
    worker = made([home], "bob", archetypes=["echo"], protect=True)
    work(worker)
    requester = made([other], auto_register=False)
    ask(requester, 8)
    ask(requester, 2, "broken")
    cluster.wait_everywhere(done(10, 8), SOON_S, "seen everywhere")
    sentence = "answered 8 of its last 10 jobs, usually in "
    assert hint(other)["note"].startswith(sentence)
    assert hint(other)["note"].endswith("; it failed the last one")
    assert sentence in harness.aurora("--node", other.url(""), "peers")
    assert sentence in harness.aurora("--node", other.url(""), "why", "bob")


def test_it_outlives_its_home(cluster: Any, made: Any) -> None:
    home, other = cluster.start(2)
    work(made([home, other], "bob", archetypes=["echo"], protect=True))
    requester = made([other], auto_register=False)
    ask(requester, 3)
    cluster.wait_everywhere(done(3, 3), SOON_S, "seen everywhere")
    home.kill()
    cluster.wait_everywhere(
        lambda node: node.get("/v1/peers/bob").json()["home"] == other.name, SOON_S, "moved"
    )
    cluster.wait_everywhere(done(3, 3), SOON_S, "brought along")
    ask(requester, 1)
    harness.wait_until(lambda: done(4, 4)(other), SOON_S, "continued")


@pytest.mark.parametrize("protect", (True, False))
def test_a_protected_id_keeps_it_and_an_open_one_starts_anew(
    cluster: Any, made: Any, protect: bool
) -> None:
    (home,) = cluster.start(1)
    worker = made([home], "bob", archetypes=["echo"], protect=protect)
    work(worker)
    ask(made([home], auto_register=False), 3)
    harness.wait_until(lambda: done(3, 3)(home), SOON_S, "seen")
    worker.stop()
    home.replace(home.program)
    harness.wait_until(lambda: done(3, 3)(home), SOON_S, "outlives a restart")
    made([home], "bob", archetypes=["echo"], protect=protect)
    assert hint(home).get("jobs") == (3 if protect else None)
    made([home], "bob", archetypes=["echo"], protect=protect).deregister()
    made([home], "bob", archetypes=["echo"], protect=protect)
    assert hint(home).get("jobs") == (3 if protect else None)
    made([home], "bob", archetypes=["echo"], protect=protect).deregister()
    home.replace(home.program)
    made([home], "bob", archetypes=["echo"], protect=protect)
    assert hint(home).get("jobs") == (3 if protect else None)


def test_connecting_again_does_not_make_a_requester_count_twice(cluster: Any, made: Any) -> None:
    (home,) = cluster.start(1)
    worker = made([home], "bob", archetypes=["echo"], protect=True)
    work(worker)
    requester = made([home], auto_register=False)
    ask(requester, 30)
    harness.wait_until(lambda: done(30, 30)(home), SOON_S, "seen")
    worker.stop()
    work(made([home], "bob", archetypes=["echo"], protect=True))
    ask(requester, 1, "broken")
    harness.wait_until(lambda: done(31, 30)(home), SOON_S, "continued")


def test_a_filter_leaves_out_who_fails_but_not_who_is_new(cluster: Any, made: Any) -> None:
    (home,) = cluster.start(1)
    work(made([home], "bob", archetypes=["echo"]))
    made([home], "new", archetypes=["echo"]).start_heartbeat()
    client = made([home], auto_register=False)
    ask(client, 4, "broken")
    ask(client, 1)
    harness.wait_until(lambda: done(5, 1)(home), SOON_S, "seen")
    assert [peer.peer_id for peer in client.discover("echo", min_reputation=0.7)] == ["new"]
    assert [peer.peer_id for peer in client.discover("echo")] == ["bob", "new"]
    assert client.ask("echo", 1, min_reputation=0.4) == 1
    with pytest.raises(AuroraError, match="no worker"):
        next(client.parts("echo", 1, min_reputation=0.9))
    with pytest.raises(AuroraError, match="^min_reputation: must be a number from 0 to 1"):
        client.watch("echo", min_reputation=80)
    assert home.get("/v1/watch?archetype=echo&min_reputation=2").status_code == 400
    seen = [(one["peer_id"], one["type"], one["success"]) for one in client.interactions()]
    assert seen == [("bob", "ask", False)] * 4 + [("bob", "ask", True)] * 2


def test_nodes_of_the_release_before_work_along(cluster: Any, made: Any) -> None:
    new = cluster.add("new")
    cluster.program = program(PREVIOUS)
    old = cluster.add("old")
    cluster.wait_all_alive()
    for home, name in ((new, "bob"), (old, "eve")):
        work(made([home], name, archetypes=["echo", name], protect=True))
    for node in (new, old):
        client = made([node], auto_register=False)
        assert [client.ask(name, 1, wait=True) for name in ("bob", "eve")] == [1, 1]
    harness.wait_until(lambda: hint(old).get("answered") and hint(new, "eve").get("answered"),
                       SOON_S, "each node has the other worker's reputation")  # fmt: skip
