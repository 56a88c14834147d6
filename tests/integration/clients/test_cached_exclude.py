# SPDX-License-Identifier: Apache-2.0
"""A cached choose() applies `exclude` as a node does, and also without a node."""

from __future__ import annotations

import asyncio
import itertools
import threading
import time
from typing import Any

import pytest

from drivers import Make
from harness import Node, wait_until
from python_stage import CLIENT  # noqa: F401 (puts the library on the path)

import aurora_p2p

pytestmark = pytest.mark.extended("needs Node.js")

GOOD = ["a", "A", "a,b é+%41&"]


def choices(client: Any, exclude: Any, count: int = 50) -> list[str | None]:
    peers = [client.choose("db", exclude=exclude, cached=True) for _ in range(count)]
    return [peer and peer["peer_id"] for peer in peers]


@pytest.fixture
def graded(node: Node) -> Node:
    for peer_id in [*GOOD, "sick"]:
        assert node.register(peer_id, ["db"], metadata={"zone": peer_id}).ok
    assert node.post("/v1/peers/sick/health", {"health": "unhealthy"}).ok
    return node


def test_choices_equal_the_list_of_the_node(graded: Node, make: Make) -> None:
    client = make([graded])
    subsets = [list(ids) for size in range(5)
               for ids in itertools.combinations([*GOOD, "sick"], size)]  # fmt: skip
    for exclude in [*subsets, *GOOD, None, "", ["", "a", "a"], " a", "a,A", "unknown"]:
        listed = set(graded.peers(archetype="db", serving="true", exclude=exclude))
        assert set(choices(client, exclude, 50 if len(listed) > 1 else 10)) == (listed or {None})
    assert choices(client, [*reversed(GOOD), "a"], 1) == ["sick"]
    wait_until(lambda: graded.metric("aurora_http_watchers") == 3, 5,
               "only the two sets that cover the list have their own watches")  # fmt: skip


def test_exclusions_work_without_the_node(graded: Node, make: Make) -> None:
    client = make([graded])
    assert choices(client, GOOD, 1) == ["sick"]
    graded.kill()
    assert set(choices(client, "a")) == set(GOOD[1:])
    assert choices(client, GOOD, 1) == ["sick"]
    assert choices(client, [*GOOD, "sick"], 1) == [None]


@pytest.mark.parametrize("change", ["spare deleted", "list updated"])
def test_spare_is_current_when_the_node_fails(graded: Node, make: Make, change: str) -> None:
    client = make([graded])
    assert choices(client, GOOD, 3) == ["sick"] * 3
    assert client.choose("marker", cached=True) is None
    if change == "spare deleted":
        assert graded.session.delete(graded.url("/v1/peers/sick"), timeout=5).ok
    else:
        assert graded.register("a", ["db"], metadata={"version": 2}).ok
    assert graded.register("marker", ["marker"]).ok
    wait_until(lambda: client.choose("marker", cached=True), 5, "the changes have been sent")
    graded.kill()
    spare = None if change == "spare deleted" else "sick"
    wait_until(lambda: set(choices(client, GOOD, 10)) == {spare}, 2, "the choice is current")


def test_spare_is_cached_before_a_call_needs_it(node: Node, make: Make) -> None:
    for peer_id in ("me", "other"):
        assert node.register(peer_id, ["db"]).ok
    client = make([node])
    assert choices(client, "me", 1) == ["other"]
    assert choices(client, "other", 1) == ["me"]
    assert node.post("/v1/peers/other/health", {"health": "unhealthy"}).ok
    wait_until(lambda: node.metric("aurora_http_watchers") == 2, 5, "the spare is watched")
    assert client.choose("marker", cached=True) is None  # its list arrives after the spare's
    assert node.metric("aurora_http_watchers") == 3
    node.kill()
    assert choices(client, "me", 1) == ["other"]


@pytest.mark.parametrize("before", ["me", None])
def test_frozen_node_delays_at_most_one_call(node: Node, make: Make, before: str | None) -> None:
    assert node.register("me", ["db"]).ok
    client = make([node], timeout=2)
    choices(client, before, 1)
    node.freeze()
    began = time.monotonic()
    try:
        for _ in range(10):
            assert choices(client, "me", 1) == [None]
            assert time.monotonic() - began < 4
    finally:
        node.thaw()
    assert node.register("sick", ["db"]).ok
    assert node.post("/v1/peers/sick/health", {"health": "unhealthy"}).ok
    wait_until(lambda: choices(client, "me", 1) == ["sick"], 10, "the watch has recovered")


def test_slow_node_still_supplies_the_spare(graded: Node, make: Make) -> None:
    client = make([graded], timeout=20)
    choices(client, None, 1)
    graded.freeze()
    threading.Timer(2, graded.thaw).start()
    assert choices(client, GOOD, 1) == ["sick"]


def test_refusal_of_the_node_is_reported(graded: Node, make: Make) -> None:
    with pytest.raises(Exception, match="exclude"):
        choices(make([graded]), [*GOOD, *map(str, range(64))], 1)


def test_remaining_peers_keep_their_weights(node: Node, make: Make) -> None:
    for peer_id, weight in {"excluded": 100, "light": 1, "heavy": 4}.items():
        assert node.register(peer_id, ["db"], weight=weight).ok
    assert 45 < choices(make([node]), "excluded", 500).count("light") < 155  # 6 standard deviations


def test_python_takes_any_iterable_of_ids(node: Node) -> None:
    async def check() -> None:
        client = aurora_p2p.AsyncAuroraP2PClient(node.http, auto_register=False)
        for cached in (False, True):
            for exclude in (("7",), {"7"}, {"7": 1}, iter(["7"]), [7], [b"7"]):
                assert (await client.choose("db", exclude=exclude, cached=cached)).peer_id == "8"
        await client.close()

    assert node.register("7", ["db"], weight=100).ok and node.register("8", ["db"]).ok
    asyncio.run(check())
