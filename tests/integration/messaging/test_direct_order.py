# SPDX-License-Identifier: Apache-2.0
"""Messages that are stored in a mailbox stay in order if the recipient's node fails."""

import pytest

from harness import wait_until
from releases import PREVIOUS, TODAY, program
from test_connect import connect
from test_delivery import data_of, fetch, open_mailbox, restart

pytestmark = pytest.mark.extended("builds the previous release")


@pytest.mark.parametrize("is_queued", [True, False], ids=["queued", "direct"])
async def test_order_survives_a_crash_of_the_recipients_node(cluster, is_queued):
    entry, old_home, new_home = cluster.start(3)
    open_mailbox(cluster, old_home)
    sender = await connect(entry)

    async def tell(number):
        await sender.say("send", to="kai", data=number, wait=is_queued, **{"from": "anonymous"})
        await sender.hears("sent")

    await tell(1)
    old_home.kill()
    wait_until(lambda: not entry.sees_alive([one.name for one in cluster.nodes]), 30, "it is down")
    fetch(new_home, peek="true")
    await tell(2)
    received = data_of(new_home, wait=10)
    restart(cluster, old_home)
    while len(received) < 2 and (more := data_of(new_home, wait=20)):
        received += more
    assert received == [1, 2]


async def send_direct(sender, numbers):
    for number in numbers:
        await sender.say("send", to="kai", data=number, **{"from": "anonymous"})


async def expect_sent(sender, count):
    for _ in range(count):
        assert await sender.hears("sent") == {"type": "sent", "to": "kai"}


async def test_a_burst_waits_for_room_in_the_mailbox(cluster):
    """A sender's share is 1,000 messages."""
    entry, home = cluster.start(2)
    open_mailbox(cluster, home)
    sender = await connect(entry)
    for first in range(0, 990, 110):
        await send_direct(sender, range(first, first + 110))
        await expect_sent(sender, 110)
    await send_direct(sender, range(990, 1100))
    wait_until(lambda: home.get("/v1/usage").json()["messages"][0]["waiting"] == 1000, 20, "full")
    received = []
    while len(received) < 1100 and (more := data_of(home, wait=20)):
        received += more
    await expect_sent(sender, 110)
    assert received == list(range(1100))


@pytest.fixture(name="mixed", params=["old-entry", "old-home"])
def mixed_pair(cluster, request):
    for name in ("entry", "home"):
        cluster.program = program(PREVIOUS if request.param == f"old-{name}" else TODAY)
        cluster.add(name)
    cluster.wait_all_alive()
    return cluster.nodes


async def test_direct_messages_are_stored_if_one_node_is_older(cluster, mixed):
    entry, home = mixed
    open_mailbox(cluster, home)
    sender = await connect(entry)
    await send_direct(sender, range(3))
    await expect_sent(sender, 3)
    assert data_of(home, wait=10) == [0, 1, 2]
