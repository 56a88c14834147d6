# SPDX-License-Identifier: Apache-2.0
"""Messages wait for peers that are away, at real nodes."""

import asyncio
import json
import threading

import pytest
import requests
import websockets

from harness import wait_until
from running import Running
from test_connect import connect

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def write(node, to, text, sender="pi", **query):
    return requests.post(
        node.url(f"/v1/peers/{to}/messages"),
        params={"from": sender, **query},
        data=text.encode(),
        timeout=20,
    )


def read(node, peer_id, wait=0):
    """Returns sender and text of each message that the peer has not read yet."""
    answer = requests.get(
        node.url(f"/v1/peers/{peer_id}/messages"), params={"wait": wait}, timeout=wait + 20
    )
    assert answer.status_code == 200, answer.text
    return [(one["from"], one["data"]) for one in answer.json()["messages"]]


def state(node, message):
    answer = node.get(f"/v1/messages/{message}")
    return answer.json().get("state", answer.status_code)


def was_here_and_left(cluster, node, peer_id):
    node.register(peer_id)
    cluster.wait_everywhere(lambda one: peer_id in one.peers(), 5, f"{peer_id} is listed")
    assert node.session.delete(node.url(f"/v1/peers/{peer_id}"), timeout=5).status_code == 200
    cluster.wait_everywhere(lambda one: peer_id not in one.peers(), 5, f"{peer_id} has left")


async def test_a_message_waits_through_a_crash_and_arrives_once(cluster):
    always_on, laptop = cluster.start(2)
    was_here_and_left(cluster, laptop, "kai")
    first = write(always_on, "kai", "The build is broken")
    assert (first.status_code, first.json()["state"]) == (202, "waiting")
    assert write(always_on, "kai", "Now it works").status_code == 202
    always_on.kill()
    always_on.start([laptop])
    assert state(always_on, first.json()["message"]) == "waiting"
    always_on.wait_converged()
    kai = await connect(laptop)
    await kai.say("register", peer_id="kai", port=0)
    heard = [await kai.until("message") for _ in range(2)]
    assert [one["data"] for one in heard] == ["The build is broken", "Now it works"]
    assert heard[0]["from"] == "pi" and heard[0]["message"] == first.json()["message"]
    wait_until(
        lambda: state(always_on, first.json()["message"]) == "delivered", 5, "the sender hears it"
    )


def test_a_name_that_nobody_had_is_refused(node):
    answer = write(node, "kia", "x")
    assert (answer.status_code, answer.json()["error"]) == (404, "unknown peer")


def test_a_peer_reads_its_messages_by_requests_wherever_it_asks(cluster):
    nodes = cluster.start(3)
    assert read(nodes[0], "kai") == []
    cluster.wait_everywhere(lambda one: "kai" in one.peers(), 5, "who reads is listed")
    sent = write(nodes[1], "kai", "Hello").json()
    assert sent["state"] == "delivered"
    assert write(nodes[0], "kai", '{"a":1}', "mia").json()["state"] == "delivered"
    nodes[0].kill()
    nodes[0].start([nodes[1]])
    nodes[0].wait_converged()
    heard = read(nodes[2], "kai", wait=20)
    while len(heard) < 2:
        heard += read(nodes[2], "kai", wait=20)
    assert heard == [("pi", "Hello"), ("mia", {"a": 1})]
    assert read(nodes[2], "kai") == []
    wait_until(lambda: state(nodes[1], sent["message"]) == "read", 5, "the sender hears it")


async def test_a_client_sends_and_hears_that_the_message_waits(cluster):
    one, other = cluster.start(2)
    was_here_and_left(cluster, other, "kai")
    mia = await connect(one)
    await mia.say("register", peer_id="mia", port=0)
    await mia.until("registered")
    await mia.say("send", to="kai", data={"x": 1.10}, id="5", wait=True)
    sent = await mia.until("sent")
    assert (sent["id"], sent["to"], sent["state"]) == ("5", "kai", "waiting")
    assert read(other, "kai", wait=20) == [("mia", {"x": 1.10})]


def test_pages_of_other_sites_cannot_read_messages_away(node):
    read(node, "kai")
    write(node, "kai", "Hello")
    for foreign in ({"Sec-Fetch-Site": "cross-site"}, {"Origin": "https://example.com"}):
        answer = node.get("/v1/peers/kai/messages", headers=foreign)
        assert answer.status_code == 403, answer.text
    assert read(node, "kai") == [("pi", "Hello")]


def test_nobody_speaks_or_reads_for_a_peer_that_another_has_protected(node):
    token = node.post("/v1/peers", {"peer_id": "kai", "port": 0}).json()["lease_token"]
    ping = {"jsonrpc": "2.0", "id": 1, "method": "ping"}
    assert write(node, "mia", "x", sender="kai").status_code == 403
    assert node.post("/mcp/kai", ping).status_code == 403
    assert node.get("/v1/peers/kai/messages").status_code in (401, 403)
    own = {"Authorization": f"Bearer {token}"}
    assert node.get("/v1/peers/kai/messages", headers=own).status_code == 200


def test_clients_confirm_their_messages(nodes, make):
    kai = make(nodes[:1])
    kai.listen("message")
    kai.start_heartbeat()
    wait_until(lambda: kai.peer_id in nodes[1].peers(), 10, "the peer is known")
    message = write(nodes[1], kai.peer_id, "Hello").json()["message"]
    kai.hears(("message", "pi", "Hello"))
    wait_until(lambda: state(nodes[1], message) == "read", 10, "the sender hears it")


# --- Receivers that do not listen ---


def test_a_message_waits_until_a_client_has_a_handler(nodes, make):
    kai = make(nodes[:1], archetypes=["agent"])
    kai.work()
    kai.start_heartbeat()
    kai.wait_registered()
    wait_until(lambda: kai.peer_id in nodes[1].peers(), 10, "the peer is known")
    sent = write(nodes[1], kai.peer_id, "Hello").json()
    assert sent["state"] == "waiting"
    kai.listen("message")
    kai.hears(("message", "pi", "Hello"))
    wait_until(lambda: state(nodes[1], sent["message"]) == "read", 10, "the sender hears it")


def test_a_message_between_two_handlers_is_kept(nodes, make):
    kai = make(nodes[:1], archetypes=["agent"])
    kai.listen_once("message")
    kai.start_heartbeat()
    kai.wait_registered()
    write(nodes[0], kai.peer_id, "one")
    second = write(nodes[0], kai.peer_id, "two").json()["message"]
    kai.hears(("message", "pi", "one"))
    kai.heartbeat()  # its answer comes behind the second message
    assert state(nodes[0], second) == "delivered"
    kai.listen("message")
    kai.hears(("message", "pi", "one"), ("message", "pi", "two"))
    wait_until(lambda: state(nodes[0], second) == "read", 10, "the sender hears it")


async def test_messages_pass_a_later_connection_that_does_not_listen(node):
    listener, deaf = await connect(node), await connect(node)
    for client, listens in ((listener, True), (deaf, False)):
        await client.say("register", peer_id="kai", port=0, protect=False, listens=listens)
        await client.until("registered")
    assert write(node, "kai", "Hello").json()["state"] == "delivered"
    assert (await listener.until("message"))["data"] == "Hello"


# --- Receivers that get a message twice ---


class Repeating:
    """A fake node that acts as the successor of a crashed one: it sends messages again that the
    crashed node had already delivered."""

    def __init__(self):
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        serving = asyncio.run_coroutine_threadsafe(self.start(), self.loop)
        self.http = f"127.0.0.1:{serving.result(10).sockets[0].getsockname()[1]}"

    async def start(self):
        return await websockets.serve(self.serve, "127.0.0.1", 0)

    async def serve(self, connection):
        answers = {"register": "registered", "heartbeat": "renewed", "goodbye": "ended"}
        async for text in connection:
            said = json.loads(text)["type"]
            if said in answers:
                response = {"type": answers[said], "ttl_expires": "", "call_reports": True}
                await connection.send(json.dumps(response))
            if said == "register":
                for number in (1, 2, 1, 2, 3):
                    message = {"message": f"m{number}", "from": "mia", "data": number}
                    await connection.send(json.dumps({"type": "message", **message}))


@pytest.fixture
def repeating():
    server = Repeating()
    yield server
    server.loop.call_soon_threadsafe(server.loop.stop)


def test_clients_hear_a_repeated_message_once(repeating, make):
    kai = make([f"http://{repeating.http}"], archetypes=["agent"])
    kai.listen("message")
    kai.start_heartbeat()
    kai.hears(*(("message", "mia", number) for number in (1, 2, 3)))


def test_the_command_line_hears_a_repeated_message_once(repeating):
    kai = Running([repeating], "listen", "kai")
    kai.wait_line("mia: 3")
    assert [line[-6:] for line in kai.out] == ["mia: 1", "mia: 2", "mia: 3"]
    assert kai.stop() == 0
