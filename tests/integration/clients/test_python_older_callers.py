# SPDX-License-Identifier: Apache-2.0
"""What a caller of today or of the previous release sees if a Python callback raises."""

import asyncio

import pytest

from own_network import own_network  # noqa: F401 (a fixture)
from releases import PREVIOUS, TODAY
from rtc_peers import Runtime
from aurora_p2p import AsyncAuroraP2PClient

pytestmark = [pytest.mark.extended("needs a browser"), pytest.mark.usefixtures("own_network")]

FLAGS = {
    "python": [],
    "chromium": [
        "--allow-loopback-in-peer-connection", "--disable-features=WebRtcHideLocalIpsWithMdns"
    ],
}


async def serve(channel):
    async for message in channel:
        if message == "fail":
            raise ValueError("text of the exception")
        await channel.send(message.replace("ping", "pong"))


def call(runtime, url):
    caller = runtime.peer("caller", [url])
    last, further = caller.connect("worker"), caller.connect("worker")
    further.send("fail")
    further_reason = further.wait_closed()["close_reason"]
    last.ping()
    last.send("fail")
    return further_reason, last.wait_closed()["close_reason"]


@pytest.mark.parametrize("kind, release", [("python", PREVIOUS), ("chromium", PREVIOUS),
                                           ("chromium", TODAY)], ids=["python", "old", "today"])
async def test_other_channel_survives_and_the_last_one_gets_the_reason(
    cluster, tmp_path, kind, release
):
    url = cluster.start(1)[0].url("")
    runtime = Runtime(kind, tmp_path / kind, release, flags=FLAGS[kind])
    try:
        async with AsyncAuroraP2PClient(url, "worker", 0) as worker:
            worker.on("connection", serve)
            await worker.start_heartbeat()
            further_reason, reason = await asyncio.to_thread(call, runtime, url)
    finally:
        runtime.close()
    assert reason["code"] == "refused" and "text of the exception" not in reason["error"]
    assert further_reason["code"] == "refused"
