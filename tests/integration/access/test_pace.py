# SPDX-License-Identifier: Apache-2.0
"""Rate limits per client, how nodes identify clients behind a proxy, and peer ids that are reserved
for nodes."""

import asyncio
import json
import socket
import time

import pytest
import requests
import websockets

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

PEER = {"peer_id": "p", "port": 1, "archetypes": ["agent"]}


def test_who_asks_too_often_waits_and_others_do_not(cluster):
    node = cluster.add("n0", ["--client-requests", "20", "--client-registrations", "2",
                              "--trust-proxy", "127.0.0.0/8"])

    def status(address, method="GET", path="/discover", body=None):
        return requests.request(method, node.url(path), json=body, timeout=5,
                                headers={"X-Forwarded-For": address})

    answers = [status("192.0.2.1") for _ in range(150)]
    while all(answer.ok for answer in answers) and len(answers) < 2000:  # on a slow machine
        answers.append(status("192.0.2.1"))
    assert [answer.status_code for answer in answers[:100]] == [200] * 100
    refused = [answer for answer in answers if answer.status_code == 429]
    assert int(refused[0].headers["Retry-After"]) == 1
    assert "--client-requests" in refused[0].json()["error"]
    assert status("192.0.2.2").ok
    # Two addresses of one household share a burst of 10, which refills by 2 each second.
    started, count = time.monotonic(), 0
    while count < 500 and (answer := status(f"2001:db8::{1 + count % 2}", "POST", "/register",
                                            {**PEER, "peer_id": f"p{count}"})).ok:  # fmt: skip
        count += 1
    assert answer.status_code == 429
    assert 10 <= count <= 10 + 2 * (time.monotonic() - started)
    assert status("2001:db8:0:1::1", "POST", "/register", PEER).ok
    assert node.metric("aurora_http_paced_total") > len(refused)


async def test_guests_that_say_too_much_are_heard_more_slowly(cluster):
    node = cluster.add("n0", ["--client-messages", "10"])
    topic, count = "room", 120
    said = [json.dumps({"type": "subscribe", "topics": [topic]})]
    said += [json.dumps({"type": "publish", "topic": topic, "n": n}) for n in range(count)]
    async with websockets.connect(f"ws://{node.http}/y-webrtc") as guest:
        for text in said:
            await guest.send(text)
        heard = [json.loads(await asyncio.wait_for(guest.recv(), 20))["n"] for _ in range(count)]
    assert heard == list(range(count)), "none is lost"
    assert node.metric("aurora_http_paced_total") > 0


@pytest.mark.parametrize("header", [
    b"PROXY TCP4 192.0.2.1 127.0.0.1 5000 80\r\n",
    b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c" + bytes([192, 0, 2, 1, 127, 0, 0, 1, 0, 1, 0, 80]),
])
@pytest.mark.parametrize("trusted", [True, False])
def test_the_proxy_protocol_is_heard_from_there_alone(cluster, header, trusted):
    node = cluster.add("n0", ["--trust-proxy", "127.0.0.1" if trusted else "192.0.2.1"])
    body = json.dumps(PEER).encode()
    with node.dial() as sock:
        sock.sendall(header + b"POST /register HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
                     b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        status = sock.recv(4096).split()[1]
    assert status == b"200" if trusted else status in (b"400", b"501")
    assert not trusted or node.peers()["p"]["address"] == "192.0.2.1"


def test_whom_the_proxy_protocol_names_stays_the_client(cluster):
    """The address from the PROXY header counts on all threads, and wins over other proxy
    headers."""
    node = cluster.add("n0", ["--trust-proxy", "127.0.0.1", "--http-threads", "3"])
    for number in range(3):
        peer = {**PEER, "type": "register", "peer_id": f"p{number}", "protect": False}
        with node.dial() as sock:
            sock.sendall(b"PROXY TCP4 192.0.2.1 127.0.0.1 5000 80\r\nGET /v1/connect HTTP/1.1\r\n"
                         b"Host: x\r\nVia: 1.1 cache\r\nX-Forwarded-For: 198.51.100.1\r\n"
                         b"Connection: keep-alive\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                         b"Sec-WebSocket-Version: 13\r\n"
                         b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
            text = json.dumps(peer).encode()
            assert sock.recv(4096).split()[1] == b"101"
            sock.sendall(bytes([0x81, 0x80 | len(text)]) + bytes(4) + text)
            assert b'"registered"' in sock.recv(4096)
            assert node.peers()[f"p{number}"]["address"] == "192.0.2.1"


def test_a_site_that_renames_itself_reaches_no_node_on_loopback(node):
    port = node.http.rpartition(":")[2]

    def status(host):
        return requests.get(node.url("/discover"), headers={"Host": host}, timeout=5).status_code

    names = ["localhost", "node.localhost", "127.0.0.1", "[::1]", socket.gethostname()]
    assert {status(f"{name}:{port}") for name in names} == {200}
    assert status("evil.example") == 200, "a proxy on this machine passes on its clients' names"
    assert status(f"evil.example:{port}") == 403
