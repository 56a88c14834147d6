# SPDX-License-Identifier: Apache-2.0
"""Direct messages and waiting reads obey the same guards as other requests."""

import concurrent.futures

import pytest
import requests
import websockets

from harness import left_open, wait_until
from test_access import ask, id_of, shown, start, token_of  # noqa: F401  (start is a fixture)
from test_connect import Client
from test_delivery import MAILBOX, send

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


async def connect_with(node, token):
    left_open.append(await websockets.connect(f"ws://{node.http}/v1/connect?access_token={token}"))
    return Client(left_open[-1])


def start_with_mailbox(cluster, start):  # noqa: F811
    far, home = start("write", 2)
    cluster.wait_all_alive()
    admin = token_of(home, "admin")
    assert ask(home, "GET", MAILBOX + "?recent=true", admin) == 200
    wait_until(lambda: "kai" in far.peers(), 10, "kai is listed")
    return far, home, admin


async def test_direct_messages_count_towards_their_tokens_quota(cluster, start):  # noqa: F811
    far, home, admin = start_with_mailbox(cluster, start)
    greedy = await connect_with(far, token_of(home, "send", "register"))
    large = "x" * 1040000
    for number in range(21):
        await greedy.say("send", to="kai", data=large, **{"from": f"s{number}"})
        response = await greedy.hears("sent" if number < 20 else "error")
    assert response["status"] == 503
    assert send(home, large, **shown(admin)).status_code == 200


async def test_revocation_deletes_direct_messages(cluster, start):  # noqa: F811
    far, home, admin = start_with_mailbox(cluster, start)
    revoked = token_of(home, "send")
    for node, token, data in ((far, revoked, 1), (home, revoked, 2), (far, admin, 3)):
        sender = await connect_with(node, token)
        await sender.say("send", to="kai", data=data, **{"from": "anonymous"})
        await sender.hears("sent")

    def queued():
        page = home.get(MAILBOX + "?peek=true", **shown(admin)).json()
        return [one["data"] for one in page["messages"]]

    assert queued() == [1, 2, 3]
    assert ask(far, "DELETE", f"/v1/tokens/{id_of(revoked)}", admin) == 200
    wait_until(lambda: queued() == [3], 10, "the revoked token's messages are deleted")


@pytest.mark.parametrize("route", ["http", "mcp"])
@pytest.mark.parametrize(
    "owner", [{"archetypes": ["agent"]}, {"archetypes": ["db"], "protect": False}], ids=str
)
async def test_waiting_read_is_authorised_again(start, route, owner):  # noqa: F811
    (node,) = start("write")
    admin, early = token_of(node, "admin"), shown(token_of(node, "register:agent"))
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
            "params": {"name": "read_messages", "arguments": {"wait": True}}}  # fmt: skip
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        if route == "http":
            poll = pool.submit(requests.get, node.url(MAILBOX + "?wait=20"), timeout=60, **early)
        else:
            poll = pool.submit(requests.post, node.url("/mcp/kai"), json=call, timeout=60, **early)
        wait_until(lambda: "kai" in node.peers(), 10, "the read is waiting")
        kai = await connect_with(node, admin)
        await kai.say("register", peer_id="kai", port=0, confirms=True, **owner)
        await kai.hears("registered")
        assert send(node, "secret", **shown(admin)).ok
        response = poll.result()
    assert "secret" not in response.text
    assert response.status_code in (401, 403) or '"isError":true' in response.text
    assert (await kai.until("message"))["data"] == "secret"
