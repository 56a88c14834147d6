# SPDX-License-Identifier: Apache-2.0
"""A rejected message is delivered again after a delay, however often it has failed."""

import signal
import time

import pytest

from harness import wait_until
from test_connect import connect
from test_reading_elsewhere import read, register, send

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def peek(node, wait=3):
    messages = node.get(f"/v1/peers/web/messages?peek=true&wait={wait}").json()
    return [(one["message"], one.get("attempts")) for one in messages["messages"]]


def reject(node, message, to="web", **fields):
    return node.post(f"/v1/peers/{to}/messages/reject", {"messages": [message], **fields})


def wait_state(node, message, state):
    wait_until(lambda: node.get(f"/v1/messages/{message}").json()["state"] == state, 15, state)


async def test_connection_gets_a_rejected_message_again_after_later_ones(node):
    web = await connect(node)
    await web.say("reject", message="x", id="0")
    assert (await web.hears("error"))["status"] == 409
    await web.say("register", peer_id="web", port=0, confirms=True)
    await web.hears("registered")
    first = send(node, 1)
    assert "attempts" not in await web.hears("message")
    begun = time.monotonic()
    await web.say("reject", message=first, id="1")
    assert (await web.hears("rejected"))["id"] == "1"
    again = await web.hears("message")
    assert (again["message"], again["attempts"]) == (first, 1) and time.monotonic() - begun > 0.9
    await web.say("reject", message=first, delay=3600)
    await web.hears("rejected")
    second = send(node, 2)
    assert (await web.hears("message"))["message"] == second
    await web.say("confirm", message=first)
    await web.say("confirm", message=second, id="2")
    assert (await web.hears("confirmed"))["id"] == "2"
    wait_state(node, first, "read")


@pytest.mark.parametrize("is_registered", [True, False])
def test_attempts_are_counted_across_nodes_without_a_limit(cluster, is_registered):
    nodes = cluster.start(3)
    if is_registered:
        register(nodes[0], nodes)
    assert read(nodes[0]) == []
    message = send(nodes[1], 1)
    for attempts in range(11):
        node = nodes[attempts % 3]
        wait_until(lambda: peek(node) == [(message, attempts or None)], 20, f"attempt {attempts}")
        assert reject(node, message, delay=0).status_code == 204
    wait_until(lambda: cluster.metric("aurora_message_retries_total") == 11, 10, "all are counted")
    assert any(node.said("message.failing") for node in nodes)


def test_rejection_through_a_node_without_a_copy_delays_the_message_once(cluster):
    home, other = cluster.start(2)
    register(home, [other])
    assert read(home) == []
    message = send(home, 1)
    assert reject(home, message, to="someone-else").status_code == 204
    assert peek(home) == [(message, None)]
    for delay in (-1, 3601, 0.5, "1"):
        assert reject(home, message, delay=delay).status_code == 400
    assert reject(other, message, delay=3600).status_code == 204
    wait_until(lambda: peek(home, 0) == [], 10, "the message is delayed")
    assert reject(home, message).status_code == 204
    other.stop()
    home.replace(home.program).wait_converged()
    wait_until(lambda: peek(home) == [(message, 1)], 20, "the count survives a restart")


@pytest.mark.parametrize("reads_elsewhere", [False, True])
def test_rejection_takes_effect_although_the_home_node_has_just_crashed(cluster, reads_elsewhere):
    origin, home, other = cluster.start(3)
    assert read(home) == []
    wait_until(lambda: "web" in origin.peers() and "web" in other.peers(), 10, "web is listed")
    delayed, counted = send(origin, 1), send(origin, 2)
    wait_until(lambda: len(peek(home)) == 2, 10, "both have arrived")
    home.process.kill()
    home.process.wait()
    assert reject(other, delayed, delay=3600).status_code == 204
    assert reject(other, counted, delay=0).status_code == 204
    reader = origin if reads_elsewhere else other
    wait_until(lambda: peek(reader), 30, "the mailbox has moved")
    assert peek(reader) == [(counted, 1)]


@pytest.mark.parametrize("delay", [0, 3600])
async def test_rejection_follows_a_recipient_that_leaves_a_frozen_node(cluster, delay):
    home, other = cluster.start(2)
    register(home, [other])
    assert read(home) == []
    rejected = send(home, 1)
    assert reject(home, rejected, delay=delay).status_code == 204
    register(home, [other], port=2)  # closes the mailbox, so the node probes for a connection
    home.process.send_signal(signal.SIGSTOP)
    try:
        web = await connect(other)
        await web.say("register", peer_id="web", port=0, confirms=True)
        await web.hears("registered")
        first = send(other, 2)
        assert (await web.hears("message"))["message"] == first  # no longer waits for `home`
    finally:
        home.process.send_signal(signal.SIGCONT)
    later = send(home, 3)
    for expected in [(rejected, 1)] * (delay == 0) + [(later, None)]:
        message = await web.hears("message")
        assert (message["message"], message.get("attempts")) == expected


def test_rejection_that_the_home_node_has_counted_is_not_counted_again(cluster):
    home, other = cluster.start(2)
    register(home, [other])
    assert read(home) == []
    message = send(home, 1)
    assert reject(other, message, delay=0).status_code == 204
    wait_until(lambda: peek(home) == [(message, 1)], 10, "it is counted")
    assert peek(other) == peek(home) == [(message, 1)]


async def test_message_that_keeps_killing_its_consumer_is_delivered_last(node):
    register(node, [node])
    assert read(node) == []
    fatal, later = send(node, 1), send(node, 2)
    for start, expected in enumerate([fatal, fatal, fatal, later]):
        if start == 3:  # a supervisor may wait for longer than the delay
            wait_until(lambda: (fatal, 1) in peek(node), 10, "the delay has ended")
        web = await connect(node)
        await web.say("register", peer_id="web", port=0, confirms=True, protect=False)
        await web.hears("registered")
        assert (await web.hears("message"))["message"] == expected
        await web.socket.close()
    assert len(node.said("message.interrupted")) == 1
