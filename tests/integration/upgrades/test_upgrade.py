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
from harness import BUILD, NODE, Cluster, Node, TimedOut, aurora, ended, secret_file, wait_until
from releases import RELEASES, TODAY, Release, program, rolling_steps
from test_asking import ask, serving
from test_connect import connect

pytestmark = pytest.mark.extended("builds older releases", minutes=5)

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


@pytest.mark.parametrize("old", RELEASES, ids=lambda release: release.version)
def test_nodes_are_replaced_one_by_one_and_nothing_is_lost(
    cluster: Cluster, tmp_path: pathlib.Path, old: Release
) -> None:
    """Upgrades all nodes. For the previous release, also rolls back and upgrades one again."""
    key = secret_file(tmp_path / "key", "5e" * 32 + "\n")
    cluster.options += ["--key-file", key, "--log-format", "json"]
    cluster.program = program(old)
    nodes = cluster.start(3)
    clients = [Client(f"client-{number}", nodes) for number in range(3)]
    with at_work(clients):
        pass
    all_is_right(cluster, clients, f"{old.version} everywhere")
    steps = [(node, release) for release in rolling_steps(old) for node in nodes]
    if old == RELEASES[-1]:
        steps.append((nodes[0], TODAY))
    for node, release in steps:
        with at_work(clients):
            node.replace(program(release))
        all_is_right(cluster, clients, f"after {node.name} became {release.version}")
    for client in clients:
        assert len(client.there()) < len(client.peers), "some have ended"
        assert all(client.renew(peer) for peer in client.there()), "each lease is known, and token"


@pytest.mark.release_check("builds an intermediate release")
def test_older_nodes_believe_why_a_killed_one_is_accused(cluster: Cluster) -> None:
    """Newer nodes add to an accusation that the victim's host refuses packets. 1.1.0 ignores that,
    and takes longer to declare the death."""
    cluster.program = program(RELEASES[1])
    cluster.start(2)
    cluster.program = NODE
    for number in range(3):
        victim = cluster.add(f"new{number}")
    cluster.wait_all_alive()
    victim.kill()
    for node in cluster.running():
        wait_until(lambda node=node: node.members()[victim.name] == "dead", 15, "dead there, too")
        assert not REFUSALS.findall(node.get("/metrics").text)


@pytest.mark.release_check("builds an intermediate release")
def test_a_full_disk_is_told_to_all_and_older_nodes_skip_that(cluster: Cluster) -> None:
    """A directory blocks the file that the node wants to write, which has the effect of a full
    disk."""
    for release in (*RELEASES[1:3], TODAY):
        cluster.program = program(release)
        cluster.add(f"at-{release.version}")
    full = cluster.add("full").wait_converged()
    full.stop()
    in_the_way = full.data / "snapshot.tmp"
    in_the_way.mkdir()
    full.start(seeds=cluster.nodes[:1])
    *older, today = cluster.nodes[:3]

    def storage() -> List[str]:
        members = today.get("/v1/members").json()["members"]
        return [member["name"] for member in members if member["storage"] == "failing"]

    wait_until(lambda: storage() == ["full"], 15, "another node says that its disk is full")
    in_the_way.rmdir()
    wait_until(lambda: storage() == [], 15, "and that there is room again")
    for node in older:
        assert full.register(f"by-{node.name}").status_code == 200
        wait_until(lambda node=node: f"by-{node.name}" in node.peers(), NEWS_MAX_S, "its peers")
        assert set(node.members().values()) == {"alive"}
        assert not REFUSALS.findall(node.get("/metrics").text)


@pytest.mark.parametrize("old", RELEASES[2:], ids=lambda release: release.version)
async def test_peers_at_nodes_of_the_last_release_get_large_messages_and_jobs(
    cluster: Cluster, old: Release
) -> None:
    """Tests both directions: nodes of an older release and of today are senders and receivers."""
    nodes = cluster.start(2)
    nodes[1].replace(program(old))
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


@pytest.mark.release_check("builds an intermediate release")
def test_status_names_an_older_member_until_it_has_left_or_is_forgotten(cluster: Cluster) -> None:
    cluster.options += ["--probe-interval", "0.2", "--suspicion-min", "0.5"]
    new, old = cluster.start(2)
    assert new.status()["outdated"] is None
    old.replace(program(RELEASES[5]))
    wait_until(lambda: new.status()["outdated"], 10, "the older member suspends the guarantees")
    assert new.status()["outdated"]["name"] == old.name
    for words in (["status"], ["members"], ["members", "--all"]):
        done = ended(BUILD / "aurora", *words, "--node", new.url(""))
        assert new.status()["outdated"]["text"] in done.stdout + done.stderr
    old.stop()
    wait_until(lambda: new.metric("aurora_guarantees_suspended") == 0, 10, "it has left")

    old.start([new])
    cluster.wait_all_alive()
    old.kill()
    wait_until(lambda: "aurora forget" in new.status()["outdated"]["text"], 15, "it is dead")
    assert new.metric("aurora_guarantees_suspended") == 1
    aurora("forget", new.status()["outdated"]["text"].split()[-1], "--data", new.data)
    wait_until(lambda: new.status()["outdated"] is None, 10, "it is forgotten")
