# SPDX-License-Identifier: Apache-2.0
"""Messages, groups and jobs: how the Python client and the web client talk to others. Each test
runs with both."""

from __future__ import annotations

import itertools
import json

import pytest

from drivers import SOON_S, Make, Nodes, Refusal, kept, new, record, wait_known
from harness import Cluster, wait_until

pytestmark = pytest.mark.extended("needs Node.js")

# --- Messages between peers ---


def test_messages_arrive_in_order_once(nodes: Nodes, make: Make) -> None:
    """Messages arrive once and in the order in which they were sent, also between different
    nodes."""
    one, two = kept(make, nodes[:1]), kept(make, nodes[1:2])
    two.listen("message")
    wait_known(nodes, one, two)
    sent = ["ü\0", {"deep": [1.5, None]}, "x" * 60000, None, *range(30)]
    for data in sent:
        one.send(two.peer_id, data)
    two.hears(*(("message", one.peer_id, data) for data in sent))


def test_a_message_may_follow_the_registration_at_once(nodes: Nodes, make: Make) -> None:
    """A peer can be reached from every node as soon as it is registered."""
    writer = kept(make, nodes[:1])
    for node in nodes * 3:
        reader = kept(make, [node])
        writer.send(reader.peer_id, "welcome")


def test_many_messages_at_once(nodes: Nodes, make: Make) -> None:
    """If a client sends more messages at once than a node accepts, the rest wait, and all
    arrive."""
    one, two = kept(make, nodes[:1]), kept(make, nodes[1:2])
    two.loop("messages")
    for number in [one.begin("call", "send", two.peer_id, n) for n in range(300)]:
        one.answer(number)
    wait_until(lambda: len(two.heard) >= 300, SOON_S, "all")
    assert sorted(two.heard) == [("messages", one.peer_id, n) for n in range(300)]
    two.close()
    wait_until(lambda: two.heard[300:] == [("end of loop",)], SOON_S, "close() ends the loop")


def test_once_and_off(nodes: Nodes, make: Make) -> None:
    """once() receives only the next event, and off() removes a listener."""
    one, two = kept(make, nodes[:1]), kept(make, nodes[:1])
    two.listen("message")
    two.listen_once("message")
    one.send(two.peer_id, 1)
    one.send(two.peer_id, 2)
    two.hears(*(("message", one.peer_id, n) for n in (1, 1, 2)))
    two.off("message")
    two.listen_once("message")
    one.send(two.peer_id, 3)
    two.hears(*(("message", one.peer_id, n) for n in (1, 1, 2, 3)))


def test_messages_that_cannot_be_delivered_say_why(nodes: Nodes, make: Make) -> None:
    """If a message cannot be delivered, the error says why: 404 for an unknown peer, 503 for a peer
    that is not connected."""
    client = kept(make, nodes[:1])
    with pytest.raises(Refusal) as unknown:
        client.send(new("nobody"), 1)
    assert unknown.value.status == 404
    deaf = new("deaf")
    nodes[0].register(deaf)
    with pytest.raises(Refusal) as away:
        client.send(deaf, 1)
    assert away.value.status == 503 and "not connected" in away.value.message
    with pytest.raises(Refusal) as long:
        client.send(deaf, "ü" * (1 << 20))
    assert long.value.code == "invalid"


def test_messages_find_a_peer_whose_node_has_died(cluster: Cluster, make: Make) -> None:
    """If a peer's node has died, messages reach it at its next node. A peer that has not moved is
    reported as away, not as unknown."""
    nodes = cluster.start(3)
    reader, writer = kept(make, nodes[:2]), kept(make, nodes[2:])
    reader.listen("message")
    nodes[0].register("left behind", ttl_seconds=60)
    wait_known(nodes, reader, writer)
    nodes[0].kill()
    wait_until(lambda: record(nodes[2], reader.peer_id)["home"] == "n1", SOON_S, "moved")
    writer.send(reader.peer_id, "still there?")
    reader.hears(("message", writer.peer_id, "still there?"))
    with pytest.raises(Refusal) as away:
        writer.send("left behind", 1)
    assert away.value.status in (503, 504)


# --- Groups of peers ---


def test_members_of_a_group_hear_one_another(nodes: Nodes, make: Make) -> None:
    """Members of a group receive what others publish, in order, also from other nodes. A message
    has the sender's id if the sender has a peer."""
    room, one, two, peer = new("room"), make(nodes[:1]), make(nodes[1:2]), kept(make, nodes[2:])
    assert one.publish(room, "nobody is here") == 0
    one.join(room)
    two.join(room)
    assert [one.publish(room, number) for number in range(30)] == [2] * 30
    two.hears(*((room, None, number) for number in range(30)))
    peer.publish(room, "ü")
    one.hears((room, peer.peer_id, "ü"))
    one.leave(room)
    assert peer.publish(room, "still there?") == 1


def test_a_peer_and_its_groups_share_one_connection(cluster: Cluster, make: Make) -> None:
    """A client's groups and its peer share one WebSocket. stop_heartbeat() closes that socket, so
    the client joins its groups again on a new one."""
    node = cluster.add("n0")
    client, other = make([node]), make([node])
    client.listen("missed")
    client.join("room")
    other.join("room")
    client.publish("room", 1)
    client.start_heartbeat()
    client.wait_registered()
    client.publish("room", 2)
    other.hears(("room", None, 1), ("room", client.peer_id, 2))
    assert node.metric("aurora_http_connects") == 2 and client.heard == []
    client.stop_heartbeat()
    client.hears(("missed", "room", None))
    other.publish("room", 3)
    client.hears(("missed", "room", None), ("room", None, 3))


def test_a_gap_in_a_group_is_told(cluster: Cluster, make: Make) -> None:
    """When its node dies, a client joins its groups again at the next one, and the event `missed`
    reports the gap."""
    nodes = cluster.start(3)
    client, other = make(nodes[:2]), make(nodes[2:])
    client.listen("missed")
    client.join("room")
    nodes[0].kill()
    client.hears(("missed", "room", None))
    other.publish("room", "again")
    client.hears(("missed", "room", None), ("room", None, "again"))


# --- Jobs for other peers ---


def test_a_job_gets_an_answer_from_a_peer_of_its_kind(nodes: Nodes, make: Make) -> None:
    """ask() gives a job to a peer of the wanted archetype at any node. The worker's function sees
    who asks. For plain HTTP requests it also sees the headers, and can set the answer's status and
    headers."""
    kind = new("kind")
    worker, requester = kept(make, nodes[:1], archetypes=[kind]), kept(make, nodes[1:2])
    worker.work()
    answer = requester.begin("call", "ask", kind, {"ü": 1}, options={"wait": True})
    assert requester.answer(answer) == [requester.peer_id, {"ü": 1}]
    said = {"Mcp-Session-Id": "s0"}
    answered = nodes[2].post(f"/v1/ask?archetype={kind}&wait=true", [2], headers=said)
    assert (answered.status_code, answered.headers["Mcp-Session-Id"]) == (201, "s1")
    headers, data = answered.json()
    assert (headers["mcp-session-id"], headers["content-type"]) == ("s0", "application/json")
    assert data == [2]


def test_lists_say_who_takes_jobs(nodes: Nodes, make: Make) -> None:
    """A worker has `jobs` in its listed metadata, at every node, for as long as it works."""
    worker = kept(make, nodes[:1], metadata={"a": 1})

    def is_listed_with(metadata: object) -> bool:
        return all((record(one, worker.peer_id) or {}).get("metadata") == metadata for one in nodes)

    worker.work()
    wait_until(lambda: is_listed_with({"a": 1, "jobs": 1}), SOON_S, "it takes jobs")
    assert worker.metadata() == {"a": 1}
    for own in ({"jobs": "mine"}, {"full": "x" * 500}):
        worker.register(metadata=own)
        wait_until(lambda: is_listed_with(own), SOON_S, "its metadata is unchanged")  # noqa: B023
    worker.register(metadata={"a": 2})
    wait_until(lambda: is_listed_with({"a": 2, "jobs": 1}), SOON_S, "it still takes jobs")
    worker.stop()
    wait_until(lambda: is_listed_with({"a": 2}), SOON_S, "it takes no more jobs")


def test_a_worker_whose_record_is_full_works(nodes: Nodes, make: Make) -> None:
    """If the metadata has room for `jobs`, but the whole record has not, `jobs` is left out."""
    worker = kept(make, nodes[:1], archetypes=[f"{n}" * 64 for n in range(7)])
    with pytest.raises(Refusal) as full:
        for size in range(100, 480, 5):
            worker.register(metadata={"a": "x" * size})
    assert full.value.status == 413
    worker.stop_heartbeat()
    worker.work()
    worker.start_heartbeat()
    assert make(nodes[:1]).ask("call", "ask", "0" * 64, 1, options={"wait": True}) == [None, 1]


def test_a_job_goes_to_whom_it_is_for(nodes: Nodes, make: Make) -> None:
    """A job can be addressed by metadata, by a `key` that always picks the same peer, to one peer,
    or to all peers."""
    kind = new("kind")
    worker = kept(make, nodes[:1], archetypes=[kind], metadata={"lang": "de"})
    worker.work()
    wait_known(nodes, worker)
    requester = make(nodes[1:2])
    for archetype, options in [(kind, {"metadata": {"lang": "de"}}), (kind, {"key": "customer 7"}),
                               (None, {"to": worker.peer_id})]:  # fmt: skip
        assert requester.ask("call", "ask", archetype, 7, options=options) == [None, 7]
    everyone = requester.ask("call", "ask", kind, 7, options={"to": "all"})
    assert everyone == [{"from": worker.peer_id, "data": [None, 7]}]
    with pytest.raises(Refusal) as nobody:
        requester.ask("call", "ask", kind, 7, options={"metadata": {"lang": "fr"}})
    assert nobody.value.status == 404


def test_a_worker_gets_jobs_again_after_its_only_node_has_restarted(
    cluster: Cluster, make: Make
) -> None:
    (node,) = cluster.start(1)
    kept(make, [node], archetypes=["echo"]).work()
    for _ in range(2):
        wait_until(lambda: node.post("/v1/ask?archetype=echo", "7"), 30, "the worker answers")
        node.replace(node.program)
    wait_until(lambda: node.post("/v1/ask?archetype=echo", "7"), 30, "the worker answers")


LONG = json.dumps([{"price": 1.0, "text": '"'}] * 10000)


def test_the_body_of_a_response_arrives_byte_for_byte(nodes: Nodes, make: Make) -> None:
    """Whatever its Content-Type, the body of a worker's Response stays as it is. Clients read it if
    it is JSON."""
    kind = new("kind")
    worker, requester = kept(make, nodes[:1], archetypes=[kind]), make(nodes[1:2])
    worker.work()
    bodies = ["1.10", "1e400", "-0", '"x"', "null", " [1 , 2]\n", "\ufeffä", LONG]
    types = ["application/json", "application/problem+json", "text/plain", "text/event-stream"]
    for body, said in [*itertools.product(bodies, types), (b"\0\xff", "image/png")]:
        job = {"body": body if isinstance(body, str) else [*body],
               "more": [202, {"Content-Type": said}]}  # fmt: skip
        heard = nodes[2].post(f"/v1/ask?archetype={kind}&wait=true", job)
        assert heard.content == (body.encode() if isinstance(body, str) else body)
        assert (heard.status_code, heard.headers["Content-Type"]) == (202, said)
    for said, data in (("application/json; charset=utf-8", json.loads(LONG)), ("text/plain", LONG)):
        job = {"body": LONG, "more": [200, {"Content-Type": said}]}
        assert requester.ask("call", "ask", kind, job, options={"wait": True}) == data
    empty = nodes[2].post(f"/v1/ask?archetype={kind}&wait=true", {"body": None, "more": [204, {}]})
    assert (empty.status_code, empty.content) == (204, b"")


def test_an_answer_has_any_length(nodes: Nodes, make: Make) -> None:
    """A worker may return text or bytes of any length."""
    kind = new("kind")
    worker, requester = kept(make, nodes[:1], archetypes=[kind]), make(nodes[1:2])
    worker.work()
    answer = requester.begin("call", "ask", kind, "long", options={"wait": True})
    assert requester.answer(answer) == "ü" * 2_000_000


def test_a_job_that_may_have_been_done_is_lost(cluster: Cluster, make: Make) -> None:
    """If the requester's node dies, its job is reported as lost, since it may have run. This
    holds even with `repeat`, if no other worker is free."""
    nodes = cluster.start(3)
    worker, requester = kept(make, nodes[2:], archetypes=["a"]), make(nodes[:2])
    worker.work()
    options = {"repeat": True, "wait": True, "timeout": 5}
    answer = requester.begin("call", "ask", "a", "wait", options=options)
    worker.hears(("job", "wait"))
    nodes[0].kill()
    with pytest.raises(Refusal, match="may have run"):
        requester.answer(answer)


def test_a_worker_works_on_at_the_next_node(cluster: Cluster, make: Make) -> None:
    """When its node dies, a worker gets jobs at the next one."""
    nodes = cluster.start(3)
    worker, requester = kept(make, nodes[:2], archetypes=["a"]), make(nodes[2:])
    worker.work()
    assert requester.ask("call", "ask", "a", 1, options={"wait": True})[1] == 1
    nodes[0].kill()
    assert requester.ask("call", "ask", "a", 2, options={"wait": True, "repeat": True})[1] == 2
