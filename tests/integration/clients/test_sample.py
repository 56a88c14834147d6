# SPDX-License-Identifier: Apache-2.0
"""Both libraries return random samples, also with the original service, which ignores `sample`."""

from __future__ import annotations

from typing import Any

import pytest

from drivers import Client, Make, Refusal
from harness import Node, run
from history_peers import peer_environment
from python_stage import answers

pytestmark = pytest.mark.extended("needs Node.js")

IDS = [f"p{number}" for number in range(6)]


def check_samples(client: Client) -> None:
    """By chance, some peer comes first in none of the samples once in ten million runs."""
    samples = [[peer["peer_id"] for peer in client.discover("web", sample=3)] for _ in range(100)]
    assert {len(ids) for ids in samples} == {len(set(ids)) for ids in samples} == {3}
    assert {ids[0] for ids in samples} == set(IDS)
    assert sorted(peer["peer_id"] for peer in client.discover("web", sample=1000)) == IDS
    assert len(client.discover("web", sample=3, limit=2)) == 2


def test_sample_comes_from_the_node(node: Node, make: Make) -> None:
    for peer_id in IDS:
        node.register(peer_id, ["web"])
    node.register("other", ["db"])
    check_samples(make([node]))


def test_javascript_accepts_sample_as_a_second_argument(node: Node) -> None:
    for peer_id in IDS:
        node.register(peer_id, ["web"])
    script = """const { DiscoveryClient } = await import(process.env.MODULE);
const client = new DiscoveryClient(process.argv[1]);
console.log((await client.discover('web', { sample: 2 })).length);"""
    command = ["node", "--input-type=module", "-e", script, node.url("")]
    assert run(*command, env=peer_environment()).strip() == "2"


def test_own_peer_can_be_excluded_from_a_sample(node: Node, make: Make, kind: str) -> None:
    for peer_id in ("me", "you"):
        node.register(peer_id, ["web"])
    client = make([node], peer_id="me")
    exclude = {"exclude": "me"} if kind == "web" else {}  # the default in Python
    assert {client.discover("web", sample=1, **exclude)[0]["peer_id"] for _ in range(20)} == {"you"}


def test_whole_list_is_sampled_locally(node: Node, server: Any, make: Make) -> None:
    for peer_id in IDS:
        node.register(peer_id, ["web"])
    check_samples(make([server(answers(node.get("/discover").text)).url]))


@pytest.mark.parametrize("sample", [0, 1001, 1.5, "5", True])
def test_invalid_sample_is_refused_before_any_request(server: Any, make: Make, sample: Any) -> None:
    unused = server(answers("{}"))
    with pytest.raises(Refusal, match="sample: must be a whole number from 1 to 1000"):
        make([unused.url]).discover("web", sample=sample)
    assert unused.connections == 0
