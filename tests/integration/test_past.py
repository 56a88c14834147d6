# SPDX-License-Identifier: Apache-2.0
"""Tests what a node remembers of the past after a restart: GET /v1/events."""

from harness import wait_until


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
