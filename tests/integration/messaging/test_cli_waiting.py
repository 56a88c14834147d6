# SPDX-License-Identifier: Apache-2.0
"""`aurora send` and `aurora read`: messages for users who are away, and their answers."""

import re

import pytest

from harness import aurora
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def send(node, *words, **more):
    return aurora("--node", node.http, "send", *words, **more)


def read(node, *words, **more):
    """Returns the messages without their times."""
    return re.sub(r"(?m)^[0-9: .-]+ ", "", aurora("--node", node.http, "read", *words, **more))


def test_a_message_waits_and_its_answer_finds_the_sender(cluster):
    [node, other] = cluster.start(2)
    assert read(other, "kai") == ""
    cluster.wait_everywhere(lambda one: "kai" in one.peers(), 5, "kai is known")
    assert re.fullmatch(r"kai received message \S+", send(node, "kai", "Hi", "--from", "mia"))
    assert send(node, "kai", '{"price": 1.10}').startswith("kai received message ")
    assert read(other, "kai") == 'mia: Hi\nmia: {"price":1.10}'
    assert read(other, "kai") == ""
    # mia was never registered, but kai can still answer her message.
    said = send(other, "mia", "Yes", "--from", "kai")
    assert re.fullmatch(r"mia is offline: message \S+ is queued for up to 7 days", said)
    assert read(node, "mia", "--wait", "20") == "kai: Yes"
    assert "unknown peer" in send(node, "kia", "x", status=4)


def test_a_sender_takes_no_messages_of_its_own_name(cluster):
    [node] = cluster.start(1)
    mia, kai = (Running([node], "listen", name) for name in ("mia", "kai"))
    mia.wait_line("mia listens", of="err")
    kai.wait_line("kai listens", of="err")
    send(node, "kai", "from a shell", "--from", "mia")
    send(node, "mia", "still there?", "--from", "kai")
    assert kai.wait_line("mia: from a shell") and mia.wait_line("kai: still there?")
    assert mia.stop() == kai.stop() == 0


def test_an_agent_answers_whoever_is_away_by_then(cluster):
    nodes = cluster.start(2)
    agent = Running([nodes[0]], "serve", "--id", "agent", "--", "tr", "a-z", "A-Z")
    agent.wait_line("agent serves", of="err")
    cluster.wait_everywhere(lambda one: "agent" in one.peers(), 5, "the agent is known")
    for number, node in enumerate(2 * nodes):
        send(node, "agent", f"hello {number}", "--from", f"mia-{number}")
    for number, node in enumerate(2 * nodes):
        assert read(node, f"mia-{number}", "--wait", "20") == f"agent: HELLO {number}"
    assert agent.stop() == 0


def test_who_reads_needs_a_name(cluster):
    [node] = cluster.start(1)
    assert "specify the peer ID" in read(node, status=1)
    assert read(node, AURORA_ID="kai") == ""
    assert "--wait" in read(node, "kai", "--wait", "1", status=1)
