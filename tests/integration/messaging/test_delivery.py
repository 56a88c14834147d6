# SPDX-License-Identifier: Apache-2.0
"""The delivery guarantee of queued messages (docs/reference/messages.md), at real nodes."""

import contextlib
import http.client
import json
import socket
import threading

import pytest
import requests

from harness import AURORA, aurora, ended, wait_until
from releases import PREVIOUS, TODAY, program
from test_access import ask, id_of, shown, start, token_of  # noqa: F401  (start is a fixture)
from test_connect import connect
from test_waiting_messages import state, was_here_and_left

pytestmark = pytest.mark.extended("builds the previous release")

MAILBOX = "/v1/peers/kai/messages"


def send(node, data, key=None, to="kai", sender="mia", **more):
    headers = {**more.pop("headers", {}), **({"Idempotency-Key": key} if key is not None else {})}
    path = f"/v1/peers/{to}/messages?from={sender}"
    return requests.post(node.url(path), json=data, headers=headers, timeout=20)


def send_all(node, numbers):
    """Returns the ids of the messages."""
    responses = [node.post(MAILBOX + "?from=mia", number) for number in numbers]
    assert all(response.status_code in (200, 202) for response in responses)
    return [response.json()["message"] for response in responses]


def fetch(node, **query):
    response = requests.get(node.url(MAILBOX), params=query, timeout=30)
    assert response.status_code == 200, response.text
    return response.json()


def data_of(node, **query):
    return [message["data"] for message in fetch(node, **query)["messages"]]


def open_mailbox(cluster, node):
    fetch(node, recent="true")  # returns at once, unlike a first read
    cluster.wait_everywhere(lambda one: "kai" in one.peers(), 10, "kai is listed")


def restart(cluster, node):
    node.start([other for other in cluster.running() if other is not node])
    wait_until(lambda: node.get("/ready").status_code == 200, 15, f"{node.name} is ready")


def wait_state(node, message, wanted):
    wait_until(lambda: state(node, message) == wanted, 15, f"the message is {wanted}")


# --- Reading ---


def test_peek_limit_acknowledge_and_recent(cluster):
    (node,) = cluster.start(1)
    open_mailbox(cluster, node)
    ids = send_all(node, range(3))
    page = fetch(node, peek="true", limit=2)
    assert [one["message"] for one in page["messages"]] == ids[:2] and page["more"] is True
    assert requests.head(node.url(MAILBOX), params={"had": ids[0]}, timeout=5).status_code == 200
    assert node.post(MAILBOX + "/ack", {"messages": [ids[1], "unknown"]}).status_code == 204
    assert [state(node, one) for one in ids] == ["delivered", "read", "delivered"]
    page = fetch(node)
    assert [one["data"] for one in page["messages"]] == [0, 2] and "more" not in page
    assert data_of(node, recent="true") == [1, 0, 2]
    assert data_of(node, recent="true", limit=1) == [2]
    assert [state(node, one) for one in ids] == ["read"] * 3


def test_malformed_requests_name_the_field(node):
    for query in ("peek=1", "limit=0", "limit=x", "recent=yes", "wait=61"):
        response = node.get(f"{MAILBOX}?{query}")
        assert response.status_code == 400
        assert response.json()["error"].startswith(query.split("=")[0] + ": ")
    for body in ({}, [], {"messages": "a"}, {"messages": [1]}, {"messages": ["a,b"]}):
        response = node.post(MAILBOX + "/ack", body)
        assert (response.status_code, response.json()["error"][:9]) == (400, "messages:")
    for key in ("", "k" * 129):
        response = send(node, 1, key)
        assert (response.status_code, response.json()["error"][:16]) == (400, "Idempotency-Key:")


def start_waiting(node, headers=""):
    """Returns a socket whose request is waiting for a message."""
    client = node.dial()
    client.sendall(f"GET {MAILBOX}?wait=50 HTTP/1.1\r\nHost: {node.http}\r\n{headers}\r\n".encode())
    wait_until(lambda: "kai" in node.peers(), 10, "the request has arrived")
    return client


@pytest.mark.parametrize("headers", ["", "Connection: close\r\n"])
def test_abandoned_request_consumes_nothing(node, headers):
    start_waiting(node, headers).close()
    (message,) = send_all(node, [7])
    assert data_of(node, peek="true", wait=10) == [7]
    assert state(node, message) == "delivered"


def test_response_that_the_client_does_not_receive_consumes_nothing(node):
    """The response is larger than the receive buffer of the client, which never reads."""
    with start_waiting(node):
        (message,) = send_all(node, ["x" * 1000000])
        assert data_of(node, peek="true", wait=10) == ["x" * 1000000]
    assert state(node, message) == "delivered"


def test_client_that_closes_only_its_sending_side_is_served(node):
    with start_waiting(node) as client:
        client.shutdown(socket.SHUT_WR)
        (message,) = send_all(node, [7])
        assert b'"data":7' in client.makefile("rb").read()
    wait_state(node, message, "read")


def test_protected_mailbox_needs_the_lease_token_for_every_request(node):
    token = node.post("/v1/peers", {"peer_id": "kai", "port": 0}).json()["lease_token"]
    own = {"headers": {"Authorization": f"Bearer {token}"}}
    assert node.get(MAILBOX + "?recent=true", **own).status_code == 200
    (message,) = send_all(node, [7])
    for query in ("", "?peek=true", "?recent=true", f"?had={message}"):
        assert node.get(MAILBOX + query).status_code == 401
    assert node.post(MAILBOX + "/ack", {"messages": [message]}).status_code in (401, 403)
    assert node.get(MAILBOX, **own).json()["messages"][0]["data"] == 7
    assert requests.delete(node.url("/v1/peers/kai"), timeout=5, **own).status_code == 200
    assert data_of(node, recent="true") == [], "the next owner of the name sees no old messages"


# --- Sending ---


async def test_idempotency_key_queues_one_message_at_any_node(cluster):
    one, other = cluster.start(2)
    was_here_and_left(cluster, one, "kai")
    first = send(one, 1, "k").json()
    assert send(one, 2, "k").json() == send(other, 1, "k").json() == first
    client = await connect(other)
    await client.say("send", to="kai", data=1, wait=True, key="k", **{"from": "mia"})
    assert (await client.until("sent"))["message"] == first["message"]
    assert send(one, 3, "k", sender="ada").json()["message"] != first["message"]
    assert data_of(other) == [1, 3]
    wait_state(one, first["message"], "read")
    one.stop()
    restart(cluster, one)
    assert send(one, 1, "k").json() == {**first, "state": "read"}


def test_unknown_names_are_refused_however_busy_the_node_is(node):
    wait_until(lambda: node.get("/ready").status_code == 200, 10, "the node is ready")
    clients = [node.dial(20) for _ in range(300)]  # more than the core takes from one sender
    for number, client in enumerate(clients):
        head = f"POST /v1/peers/nobody-{number}/messages HTTP/1.1\r\nHost: {node.http}\r\n"
        client.sendall(f"{head}Content-Length: 1\r\n\r\n7".encode())
    statuses = set()
    for client in clients:
        with client:
            statuses.add(int(client.recv(4096)[9:12]))
    assert 404 in statuses and statuses <= {404, 503}


def test_name_survives_a_crash_and_is_learned_from_other_nodes(cluster):
    always_on, laptop = cluster.start(2)
    laptop.stop()
    always_on.register("kai")
    assert requests.delete(always_on.url("/v1/peers/kai"), timeout=5).status_code == 200
    saved = always_on.data / "messages"
    wait_until(lambda: saved.exists() and b'"kai"' in saved.read_bytes(), 5, "the name is saved")
    always_on.kill()
    restart(cluster, always_on)
    restart(cluster, laptop)
    cluster.wait_all_alive()
    assert [send(node, 1).status_code for node in (laptop, always_on)] == [202, 202]


# --- Moves and failures ---


def test_one_read_returns_the_backlog_of_all_nodes(cluster):
    one, other, home = cluster.start(3)
    was_here_and_left(cluster, one, "kai")
    send_all(one, range(50))
    send_all(other, range(50, 100))
    assert sorted(data_of(home)) == list(range(100))
    counted = "aurora_letters_delivered_total"
    wait_until(lambda: one.metric(counted) >= 50, 5, "the metric counts messages, not batches")


def test_order_holds_when_the_recipient_moves(cluster):
    origin, first, second = cluster.start(3)
    open_mailbox(cluster, first)
    send_all(origin, range(50))
    sending = threading.Thread(target=send_all, args=(origin, range(50, 100)))
    sending.start()
    received = []
    while len(received) < 100:
        page = data_of(second, wait=15)
        assert page, "a message is missing"
        received += page
    sending.join()
    assert received == list(range(100))


def test_delivered_message_survives_the_loss_of_the_recipients_disk(cluster):
    origin, home = cluster.start(2)
    open_mailbox(cluster, home)
    assert send(origin, 7).json()["state"] == "delivered"
    home.kill()
    (home.data / "messages").unlink()
    restart(cluster, home)
    assert data_of(home, wait=15) == [7]


async def test_message_is_not_delivered_while_the_recipients_disk_fails(cluster):
    origin, home = cluster.start(2)
    (home.data / "messages").mkdir()  # has the effect of a full disk
    kai = await connect(home)
    await kai.say("register", peer_id="kai", port=0, confirms=True)
    wait_until(lambda: "kai" in origin.peers(), 10, "kai is listed")
    sent = send(origin, 7).json()
    assert sent["state"] == "waiting"
    await kai.say("confirm", message=(await kai.until("message"))["message"])
    wait_state(origin, sent["message"], "read")


def test_node_with_a_failing_disk_refuses_a_message_and_does_not_deliver_it(cluster):
    origin, home = cluster.start(2)
    in_the_way = origin.data / "messages"
    in_the_way.mkdir()
    open_mailbox(cluster, home)
    assert send(origin, 1, "k").status_code == 503
    in_the_way.rmdir()
    wait_until(lambda: send(origin, 2, "k").status_code == 200, 15, "the disk works again")
    assert data_of(home) == [2]


def test_delivered_message_is_read_once_while_its_origin_is_off(cluster):
    origin, first, second = cluster.start(3)
    open_mailbox(cluster, first)
    ids = send_all(origin, range(3))
    origin.kill()
    assert data_of(second, wait=15) == [0, 1, 2]
    restart(cluster, origin)
    for message in ids:
        wait_state(origin, message, "read")
    send_all(origin, [3])
    assert data_of(second, wait=15) == [3]


async def test_state_of_a_message_that_was_delivered_at_once_survives_a_crash(cluster):
    origin, home = cluster.start(2)
    kai = await connect(home)
    await kai.say("register", peer_id="kai", port=0)
    wait_until(lambda: "kai" in origin.peers(), 10, "kai is listed")
    (message,) = send_all(origin, [1])
    assert (await kai.until("message"))["data"] == 1
    origin.kill()
    restart(cluster, origin)
    wait_state(origin, message, "delivered")
    send_all(origin, [2])
    assert (await kai.until("message"))["data"] == 2


def test_leave_says_how_many_messages_are_stranded(cluster):
    origin, home = cluster.start(2)
    was_here_and_left(cluster, origin, "ada")
    open_mailbox(cluster, home)
    states = [send(origin, 1, to=name).json()["state"] for name in ("kai", "ada", "ada")]
    assert states == ["delivered", "waiting", "waiting"]
    assert "2 queued messages are stranded" in ended(AURORA, "leave", "--data", origin.data).stderr
    printed = ended(AURORA, "leave", "--data", home.data, "--json").stdout
    assert json.loads(printed)["stranded_messages"] == 1


# --- Administration ---


def test_administrator_deletes_messages_and_their_copies(cluster, start):  # noqa: F811
    origin, home = start("open", 2)
    cluster.wait_all_alive()
    admin = token_of(origin, "admin")
    open_mailbox(cluster, home)
    ids = send_all(origin, range(3))
    for path in (MAILBOX, f"/v1/messages/{ids[0]}"):
        assert ask(origin, "DELETE", path) == 401
        assert ask(origin, "DELETE", path, token_of(origin, "send", "register")) == 403
    assert ask(origin, "DELETE", f"/v1/messages/{ids[0]}", admin) == 200
    wait_until(lambda: data_of(home, peek="true") == [1, 2], 10, "the copy is deleted")
    assert requests.delete(home.url(MAILBOX), timeout=5, **shown(admin)).json() == {"deleted": 2}
    for message in ids:
        wait_state(origin, message, "deleted")
    assert ask(origin, "DELETE", "/v1/messages/unknown", admin) == 404


def test_send_needs_no_name_whatever_the_token_may_register(start):  # noqa: F811
    (node,) = start("all", 1)
    admin = token_of(node, "admin")
    assert ask(node, "GET", MAILBOX + "?recent=true", admin) == 200
    for right in ("register:agent/mia", "register:agent", "register:*/mia", "register:*/cli-*"):
        token = token_of(node, right, "send:*/kai")
        aurora("--node", node.http, "send", "kai", "hi", AURORA_API_KEY=token)
    got = requests.get(node.url(MAILBOX), timeout=20, **shown(admin)).json()["messages"]
    assert [one["from"][:4] for one in got] == ["anon", "anon", "anon", "cli-"]


def test_revocation_deletes_queued_messages_after_a_restart(
    cluster, start  # noqa: F811
):
    origin, home = start("write", 2)
    cluster.wait_all_alive()
    revoked, kept, admin = (token_of(home, right) for right in ("send", "send", "admin"))
    assert ask(home, "GET", MAILBOX + "?recent=true", admin) == 200
    wait_until(lambda: "kai" in origin.peers(), 10, "kai is listed")
    sent = [send(origin, 1, sender="anonymous", **shown(one)).json() for one in (revoked, kept)]
    assert [one["state"] for one in sent] == ["delivered", "delivered"]
    origin.kill()
    home.stop()
    restart(cluster, home)
    assert ask(home, "DELETE", f"/v1/tokens/{id_of(revoked)}", admin) == 200
    path = f"/v1/messages/{sent[0]['message']}"
    wait_until(lambda: home.get(path, **shown(admin)).json()["state"] == "deleted", 10, "deleted")
    left = home.get(MAILBOX, **shown(admin)).json()["messages"]
    assert [one["message"] for one in left] == [sent[1]["message"]]


@pytest.mark.parametrize("order", [1, -1], ids=["far node first", "home first"])
def test_one_token_cannot_fill_a_mailbox_through_two_nodes(cluster, start, order):  # noqa: F811
    far, home = start("write", 2)
    cluster.wait_all_alive()
    greedy, honest = (token_of(home, "send", "register") for _ in range(2))
    assert ask(home, "GET", MAILBOX + "?recent=true", honest) == 200
    wait_until(lambda: "kai" in far.peers(), 10, "kai is listed")
    large = "x" * 1040000
    first, second = (far, home)[::order]
    for number in range(20):
        assert send(first, large, sender=f"s{number}", **shown(greedy)).status_code in (200, 202)
    if second is home:
        assert send(home, large, sender="more", **shown(greedy)).status_code == 429
    else:
        assert send(far, large, sender="more", **shown(greedy)).json()["state"] == "waiting"
    assert send(home, large, sender="honest", **shown(honest)).status_code == 200


def send_from(node, address, data, sender, token):
    """Sends from another loopback address. Returns the status and the body of the response."""
    host, _, port = node.http.rpartition(":")
    client = http.client.HTTPConnection(host, int(port), 30, (address, 0))
    with contextlib.closing(client):
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        client.request("POST", MAILBOX + (sender and f"?from={sender}"), json.dumps(data), headers)
        response = client.getresponse()
        return response.status, json.load(response)


@pytest.mark.parametrize(
    "mode, names, share",
    [("write", "s{}", 20), ("open", "s{}", 20), ("open", "mia", 16), ("open", "", 16)],
    ids=["token", "address", "sender", "anonymous"],
)
def test_a_full_share_delays_no_other_sender(cluster, start, mode, names, share):  # noqa: F811
    far, home = start(mode, 2)
    cluster.wait_all_alive()
    tokens = [token_of(home, "send", "register") if mode == "write" else None for _ in range(2)]
    greedy, honest = tokens
    reader = shown(honest) if honest else {}
    assert home.get(MAILBOX + "?recent=true", **reader).status_code == 200
    wait_until(lambda: "kai" in far.peers(), 10, "kai is listed")
    large = "x" * 1040000
    for number in range(share):
        assert send_from(home, "127.0.0.2", large, names.format(number), greedy)[0] == 200
    assert send_from(home, "127.0.0.2", large, names.format("x"), greedy)[0] == 429
    for data in (large, "small, but later"):
        assert send_from(far, "127.0.0.2", data, names.format("x"), greedy)[1]["state"] == "waiting"
    # Another name at the same address is enough, unless the client's own share is full.
    address = "127.0.0.2" if names == "mia" or honest else "127.0.0.3"
    message = send_from(far, address, "honest", names and "ada", honest)[1]["message"]
    wait_until(lambda: home.get(f"/v1/messages/{message}", **reader).ok, 15, "it has overtaken")

    received = []

    def has_read_all():
        received.extend(one["data"] for one in home.get(MAILBOX, **reader).json()["messages"])
        return len(received) == share + 3

    wait_until(has_read_all, 30, "the messages that were held back have arrived")
    assert [one for one in received if one != "honest"][-2:] == [large, "small, but later"]


async def test_connection_is_told_about_deleted_messages(cluster, start):  # noqa: F811
    origin, home = start("open", 2)
    cluster.wait_all_alive()
    kai = await connect(home)
    await kai.say("register", peer_id="kai", port=0, confirms=True)
    wait_until(lambda: "kai" in origin.peers(), 10, "kai is listed")
    ids = send_all(origin, range(2))
    assert [(await kai.until("message"))["message"] for _ in ids] == ids
    for node, message in zip((origin, home), ids):
        assert ask(node, "DELETE", f"/v1/messages/{message}", token_of(node, "admin")) == 200
        assert await kai.until("withdrawn") == {"type": "withdrawn", "message": message}


# --- The previous release ---


def test_rolling_upgrade_and_rollback_lose_no_message(cluster):
    """In each step, every node sends messages, some stay unread, and the recipient moves."""
    cluster.program = program(PREVIOUS)
    nodes = cluster.start(3)
    steps = [(node, release) for release in (TODAY, PREVIOUS) for node in nodes]
    sent, received = {}, set()
    for step, (node, release) in enumerate(steps):
        home = nodes[2 * step % 3]
        received |= {one["message"] for one in fetch(home)["messages"]}
        cluster.wait_everywhere(lambda one: "kai" in one.peers(), 10, "kai is listed")
        for origin in nodes:
            sent.update(dict.fromkeys(send_all(origin, range(3)), origin))
        node.replace(program(release))
        cluster.wait_all_alive()
        node.wait_converged()
    while missing := sent.keys() - received:
        page = fetch(nodes[0], wait=20)["messages"]
        assert page, f"lost: {missing}"
        received |= {one["message"] for one in page}


async def test_peers_at_older_nodes_send_and_receive_each_message_once(cluster):
    new, older = cluster.start(2)
    older.replace(program(PREVIOUS))
    cluster.wait_all_alive()
    ada = await connect(older)
    await ada.say("register", peer_id="ada", port=0)
    open_mailbox(cluster, new)
    wait_until(lambda: "ada" in new.peers(), 10, "ada is listed")
    for number in range(5):
        assert send(new, number, to="ada").json()["state"] == "delivered"
        assert (await ada.until("message"))["data"] == number
        await ada.say("send", to="kai", data=number)
        await ada.until("sent")
    assert data_of(new) == list(range(5))
    only_here = "aurora_messages_only_here"
    wait_until(lambda: new.metric(only_here) == 0, 10, "no message is left")
