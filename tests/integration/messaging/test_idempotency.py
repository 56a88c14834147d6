# SPDX-License-Identifier: Apache-2.0
"""An idempotency key belongs to one client in one cluster, and holds on every node."""

import shutil
from pathlib import Path

import pytest

from harness import DEFAULT_CLUSTER, aurora, wait_until
from releases import PREVIOUS, TODAY, program
from test_access import ask, shown, start, token_of  # noqa: F401  (start is a fixture)
from test_delivery import MAILBOX, data_of, open_mailbox, send, wait_state
from test_saved_data import set_clock, with_clock_at  # noqa: F401  (set_clock is a fixture)

pytestmark = pytest.mark.extended("builds the previous release")

# Two files of a lone node of release 1.4.0, which derived IDs from keys differently. It ran without
# options, accepted `send(node, sender, "before", sender=sender)` for each of these senders,
# returned these IDs, and was stopped at this time.
SAMPLE = Path(__file__).with_name("keys_of_1_4_0")
SAMPLE_IDS = {"mia": "BwxinMC5mm8imhGMnkB1uw", "anonymous": "-1juGMOD6Em3KTJqlP4Heg"}
SAMPLE_STOPPED_S = 1799138024


def test_retry_on_a_node_that_never_saw_the_message_is_not_delivered(cluster):
    origin, first_home, second_home = cluster.start(3)
    open_mailbox(cluster, first_home)
    message = send(origin, 1, "order").json()["message"]
    assert data_of(first_home, wait=10) == [1]
    wait_state(origin, message, "read")
    assert data_of(second_home) == []
    retry = send(second_home, 1, "order").json()
    assert (retry["message"], retry["state"]) == (message, "read")
    assert send(second_home, 2).ok and data_of(second_home, wait=10) == [2]


def test_id_stays_the_same_when_the_nodes_that_know_it_are_down(cluster):
    origin, other = cluster.start(2)
    for node in (other, origin):
        open_mailbox(cluster, node)
    message = send(origin, 1, "order").json()["message"]
    other.stop()
    origin.kill()
    other.start().wait_converged()
    assert send(other, 1, "order").json()["message"] == message


def test_clusters_give_the_same_key_different_ids(cluster):
    for name in ("staging", "production"):
        node = cluster.add(name, seeds=[])
        open_mailbox(cluster, node)
        aurora("--node", node.http, "send", "kai", name, "--from", "shop", "--key", "order")
        assert name in aurora("--node", node.http, "read", "kai")
        node.stop()


def test_anonymous_clients_do_not_share_keys(cluster, start):  # noqa: F811
    nodes = start("write", 2)
    cluster.wait_all_alive()
    admin, *tokens = (token_of(nodes[0], right) for right in ("admin", "send", "send"))
    assert ask(nodes[0], "GET", MAILBOX + "?recent=true", admin) == 200
    wait_until(lambda: "kai" in nodes[1].peers(), 10, "kai is listed")
    for node in nodes:
        for number, token in enumerate(tokens):
            assert send(node, number, "build", sender="anonymous", **shown(token)).ok
    page = nodes[0].get(MAILBOX, **shown(admin)).json()
    assert [one["data"] for one in page["messages"]] == [0, 1]


def test_retry_of_a_deleted_message_is_an_error(cluster, start):  # noqa: F811
    (node,) = start("open")
    open_mailbox(cluster, node)
    message = send(node, 1, "order").json()["message"]
    assert ask(node, "DELETE", f"/v1/messages/{message}", token_of(node, "admin")) == 200
    retry = send(node, 1, "order")
    assert retry.status_code == 410
    assert (retry.json()["message"], retry.json()["state"]) == (message, "deleted")
    aurora("--node", node.http, "send", "kai", "1", "--from", "mia", "--key", "order", status=3)


@pytest.mark.parametrize("sender", ["mia", "anonymous"])
def test_retry_spans_an_upgrade(cluster, sender):
    cluster.program = program(PREVIOUS)
    home, *others = nodes = cluster.start(3)
    open_mailbox(cluster, home)

    def upgrade(node):
        node.replace(program(TODAY)).wait_converged()
        cluster.wait_all_alive()

    before = send(home, 1, "before", sender=sender).json()["message"]
    upgrade(others[0])
    during = {send(node, 2, "during", sender=sender).json()["message"] for node in others}
    assert len(during) == 1
    upgrade(others[1])
    upgrade(home)
    for node in reversed(nodes):
        assert send(node, 1, "before", sender=sender).json()["message"] == before
        assert {send(node, 2, "during", sender=sender).json()["message"]} == during
    assert data_of(home, wait=10) == [1, 2]


def test_retry_finds_a_message_that_release_1_4_has_queued(cluster, set_clock):  # noqa: F811
    cluster.name = DEFAULT_CLUSTER
    shutil.copytree(SAMPLE, cluster.folder / "saved")
    prefix = with_clock_at(SAMPLE_STOPPED_S + 2, set_clock)
    saved, other = (cluster.add(name, prefix=prefix) for name in ("saved", "other"))
    cluster.wait_all_alive()
    open_mailbox(cluster, saved)
    for node in (other, saved):
        for sender, message in SAMPLE_IDS.items():
            assert send(node, sender, "before", sender=sender).json()["message"] == message
    assert data_of(saved, wait=10) == list(SAMPLE_IDS)
