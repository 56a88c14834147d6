# SPDX-License-Identifier: Apache-2.0
"""Tests what a node remembers of the past after a restart."""

from datetime import datetime

import pytest

from harness import aurora, secret_file, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def test_the_past_survives_a_restart(cluster):
    node = cluster.add("n0").wait_converged()
    assert node.register("lamp").status_code == 200
    assert node.stop() == 0
    node.start().wait_converged()
    events = node.get("/v1/events").json()
    assert [event["event"] for event in events["nodes"]].count("member.alive") == 2
    assert {"event": "peer.up", "count": 1, "peer_id": "lamp"}.items() <= events["peers"][0].items()


def test_a_truncated_line_is_skipped(cluster):
    node = cluster.add("n0").wait_converged()
    past = node.data / "past"
    wait_until(past.exists, 5, "the start is saved")
    node.kill()
    with open(past, "a") as file:
        file.write('9 0 {"of":"a later release"}\n2 0 {"event":"mem')
    node.start().wait_converged()
    assert len(node.get("/v1/events").json()["nodes"]) == 2


def dead_since(node, name):
    def since():
        members = node.get("/v1/members").json()["members"]
        return [one["since"] for one in members if (one["name"], one["state"]) == (name, "dead")]

    return wait_until(since, 60, f"{name} is dead at {node.name}")[0][0]


def events_about(node, name):
    events = node.get("/v1/events").json()["nodes"]
    return [(one["event"], one["time"]) for one in events if one["node"] == name]


def test_a_restart_neither_repeats_nor_moves_a_death(cluster):
    first, second, last = cluster.start(3)
    last.kill()
    dead_since(first, "n2")
    died = dead_since(second, "n2")
    before = events_about(second, "n2")
    assert ("member.dead", died) in before
    assert second.stop(30) == 0
    second.start([first])
    assert dead_since(second, "n2") == died
    assert events_about(second, "n2") == before


def test_a_new_node_learns_when_an_earlier_death_was(cluster):
    first, second, last = cluster.start(3)
    last.kill()
    died = datetime.fromisoformat(max(dead_since(node, "n2") for node in (first, second)))
    # A new node's time of the death is late by however long the news took to reach it. So wait
    # until the death is clearly earlier than the new node's start.
    wait_until(lambda: (datetime.utcnow() - died).total_seconds() > 3, 30, "the death is not new")
    new = cluster.add("n3")
    assert dead_since(new, "n2") < new.status()["started_at"]


def test_samples_and_departures_survive_a_restart(cluster):
    node = cluster.add("n0", ["--http-threads", "2"]).wait_converged(60)
    assert node.register("lamp", metadata={"room": "B2"}).status_code == 200
    assert node.session.delete(node.url("/v1/peers/lamp"), timeout=30).ok
    before = node.get("/v1/why/lamp").json()
    assert node.stop(30) == 0
    node.start().wait_converged(60)
    after = node.get("/v1/why/lamp").json()
    assert (after["last"], after["events"][0]) == (before["last"], before["events"][-1])
    (hour,) = node.get("/v1/history?seconds=3600").json()["samples"]
    assert (hour["came"], hour["went"]) == (1, 1)


def test_access_tokens_are_not_counted_as_peers(cluster, tmp_path):
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys]).wait_converged(60)
    aurora("token", "new", "--data", node.data, "--can", "read")
    internal = "/v1/peers?archetype=aurora-order"
    wait_until(lambda: node.get(internal).json()["peers"], 30, "the token is being distributed")
    assert node.register("lamp").status_code == 200
    assert [sample["came"] for sample in node.get("/v1/history").json()["samples"]] == [1]
