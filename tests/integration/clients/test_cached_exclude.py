# SPDX-License-Identifier: Apache-2.0
"""A cached choose() applies `exclude` as a node does, and also without a node."""

from __future__ import annotations

import asyncio
import itertools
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
    wait_until(lambda: graded.metric("aurora_http_watchers") == 1, 5, "all calls share one watch")


def test_exclusions_work_without_the_node(graded: Node, make: Make) -> None:
    client = make([graded])
    assert choices(client, GOOD, 1) == ["sick"]
    graded.kill()
    assert set(choices(client, "a")) == set(GOOD[1:])
    assert choices(client, GOOD, 1) == ["sick"]
    assert choices(client, [*GOOD, "sick"], 1) == [None]


def test_frozen_node_does_not_hold_up_every_call(graded: Node, make: Make) -> None:
    def is_quick() -> bool:
        began = time.monotonic()
        assert choices(client, GOOD, 1) == ["sick"]
        return time.monotonic() - began < 2.5

    client = make([graded], timeout=3)
    assert choices(client, GOOD, 1) == ["sick"]
    graded.freeze()
    wait_until(is_quick, 30, "the watch has noticed")
    graded.thaw()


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
