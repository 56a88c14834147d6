# SPDX-License-Identifier: Apache-2.0
"""Messages that are stored in a mailbox stay in order if the recipient's node fails."""

import pytest

from harness import wait_until
from test_connect import connect
from test_delivery import data_of, fetch, open_mailbox, restart

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

NO_COPY = pytest.mark.xfail(
    strict=True, raises=AssertionError,
    reason="known bug: the sender's node keeps no copy of a direct message that was stored",
)  # fmt: skip


@pytest.mark.parametrize(
    "is_queued", [True, pytest.param(False, marks=NO_COPY)], ids=["queued", "direct"]
)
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
