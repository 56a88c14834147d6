# SPDX-License-Identifier: Apache-2.0
"""A cluster is upgraded node by node, and downgraded again, while clients use it. Nothing is
lost."""

from __future__ import annotations

import contextlib
import json
import pathlib
import re
from typing import List, Sequence

import pytest

from clients import NEWS_MAX_S, Client, at_work
from harness import Cluster, Node, TimedOut, secret_file, wait_until
from releases import PREVIOUS, TODAY, program
from test_asking import ask, serving
from test_connect import connect

pytestmark = pytest.mark.extended("builds the previous release", minutes=1)

# Dropped packets of these kinds show that the versions do not understand each other.
REFUSALS = re.compile(r'(?:malformed|bad_signature|forged|version|conflict)"\} [^0].*')
# Events that may happen on a busy machine, when a probe fails. All other warnings are faults.
HARMLESS = {"member.suspect", "cut_off"}
MESSAGE_MAX = 1 << 20


def is_complaint(line: str) -> bool:
    try:
        event = json.loads(line)
    except ValueError:
        return True  # not JSON, so it could be the output of a crash
    return event["level"] in ("warning", "error") and event["event"] not in HARMLESS


def what_is_wrong(node: Node, clients: Sequence[Client]) -> List[str]:
    """Returns all faults that the node's log, metrics and peers show. All clients must be
    paused."""
    wrong = [line for line in node.log().splitlines() if is_complaint(line)]
    wrong += [f"drops: {line}" for line in REFUSALS.findall(node.get("/metrics").text)]
    wrong += [f"{name} is {state}" for name, state in node.members().items() if state != "alive"]
    if not node.status()["converged"]:
        wrong.append("it is not converged")
    for client in clients:
        peers = client.differences(node)
        wrong += [f"{peer} {what}; one of {len(peers)}" for peer, what in list(peers.items())[:1]]
    return [f"{node.name}: {text}" for text in wrong]


def view(node: Node) -> str:
    return node.get("/discover").headers["X-Aurora-View"]


def all_is_right(cluster: Cluster, clients: Sequence[Client], where: str) -> None:
    """Waits until there is no fault. Fails the test if some remain."""

    def wrong() -> List[str]:
        found = [text for node in cluster.nodes for text in what_is_wrong(node, clients)]
        return found or ["the views differ"] * (len(set(map(view, cluster.nodes))) - 1)

    with contextlib.suppress(TimedOut):
        wait_until(lambda: not wrong(), NEWS_MAX_S, "all is right")
    lines = wrong()
    if lines:
        pytest.fail("\n".join([f"{where}:", *lines]), pytrace=False)


def test_nodes_are_replaced_one_by_one_and_nothing_is_lost(
    cluster: Cluster, tmp_path: pathlib.Path
) -> None:
    """Upgrades all nodes, rolls them back, and upgrades one again."""
    key = secret_file(tmp_path / "key", "5e" * 32 + "\n")
    cluster.options += ["--key-file", key, "--log-format", "json"]
    cluster.program = program(PREVIOUS)
    nodes = cluster.start(3)
    clients = [Client(f"client-{number}", nodes) for number in range(3)]
    with at_work(clients):
        pass
    all_is_right(cluster, clients, f"{PREVIOUS.version} everywhere")
    steps = [(node, release) for release in (TODAY, PREVIOUS) for node in nodes]
    for node, release in [*steps, (nodes[0], TODAY)]:
        with at_work(clients):
            node.replace(program(release))
        all_is_right(cluster, clients, f"after {node.name} became {release.version}")
    for client in clients:
        assert len(client.there()) < len(client.peers), "some have ended"
        assert all(client.renew(peer) for peer in client.there()), "each lease is known, and token"


def test_nodes_of_both_releases_report_a_full_disk(cluster: Cluster) -> None:
    """A directory blocks the file that the node wants to write, which has the effect of a full
    disk."""
    *others, full = cluster.start(3)
    others[0].replace(program(PREVIOUS))
    full.stop()
    in_the_way = full.data / "snapshot.tmp"
    in_the_way.mkdir()
    full.start(seeds=others)

    def failing(node: Node) -> List[str]:
        members = node.get("/v1/members").json()["members"]
        return [member["name"] for member in members if member["storage"] == "failing"]

    wait_until(lambda: all(failing(node) == [full.name] for node in others), 15, "it is reported")
    in_the_way.rmdir()
    wait_until(lambda: not any(map(failing, others)), 15, "there is room again")
    assert full.register("late").status_code == 200
    for node in others:
        wait_until(lambda node=node: "late" in node.peers(), NEWS_MAX_S, "its peer is listed")
        assert not REFUSALS.findall(node.get("/metrics").text)


async def test_large_messages_and_jobs_reach_the_previous_release(cluster: Cluster) -> None:
    """Tests both directions: nodes of that release and of today are senders and receivers."""
    nodes = cluster.start(2)
    nodes[1].replace(program(PREVIOUS))
    cluster.wait_all_alive()
    clients = [await connect(node, max_size=None) for node in nodes]
    for client in clients:
        await client.say("join", group="all")
        await client.hears("joined")
    for (sender, receiver), letter in zip((clients, clients[::-1]), "ab"):
        await sender.say("publish", group="all", data=letter * MESSAGE_MAX)
        assert (await receiver.until("message"))["data"] == letter * MESSAGE_MAX
    for here, there in (nodes, nodes[::-1]):
        with serving(there, "--archetype", there.name, "--id", there.name, "--", "cat"):
            wait_until(lambda: there.name in here.peers(), 10, "the other node knows the peer")
            given = b"c" * MESSAGE_MAX
            assert ask(here, there.name, given=given)[0] == given
