# SPDX-License-Identifier: Apache-2.0
"""Python's requests with the web client."""

import asyncio
import contextlib
import os

import pytest

from call_lab import FIREFOX_ADDRESSES
from harness import run
from own_network import own_network  # noqa: F401 (a fixture)
from rtc_peers import Runtime
from aurora_p2p import AsyncAuroraP2PClient, AuroraLinkError, Transfer

pytestmark = [pytest.mark.extended("needs root, aiortc and browsers"),
              pytest.mark.usefixtures("own_network")]  # fmt: skip

PAGE = """
const { DiscoveryClient } = await import('/clients/web/aurora.js');
const client = window.client = await DiscoveryClient.create(
  { endpoints: [%r], peerId: 'page', address: 'browser' });
const waiting = new AbortController();
client.handleRequests(async (request) => {
  if (request.data === 'fail') throw new Error('wrong shape');
  if (request.data === 'cancel yours') waiting.abort();
  if (request.data === 'wait') {
    const aborted = new Promise((resolve) => request.signal.addEventListener('abort', resolve));
    await channel.request('cancel yours');
    await aborted;
  }
  return request.reply(request.data, request.description);
});
await client.startHeartbeat();
const channel = await client.connect('worker');
const failure = (...given) => channel.request(...given).catch((error) => error);
const bytes = Uint8Array.from({ length: 3e6 }, (_, index) => index %% 251);
const small = await channel.request({ a: ['\u00e9'] }, { description: [1] });
const large = new Uint8Array((await channel.request(bytes)).data);
const failed = await failure('fail');
return [small.data, small.description,
        large.length === bytes.length && large.every((byte, index) => byte === bytes[index]),
        failed.code, failed.message.includes('wrong shape'),
        (await failure('wait', { signal: waiting.signal })).code,
        (await channel.request('after')).data];
"""
FLAGS = {"firefox": [], "chromium": ["--disable-features=WebRtcHideLocalIpsWithMdns",
                                     "--allow-loopback-in-peer-connection"]}  # fmt: skip
# Firefox makes no calls over loopback. This interface leads nowhere.
INTERFACE = """link add eth0 type veth peer name eth1
link set eth0 addrgenmode none
link set eth1 addrgenmode none
link set eth0 up
link set eth1 up
address add 203.0.113.1/24 dev eth0
route add default dev eth0
"""


@pytest.mark.parametrize("kind", FLAGS)
async def test_page_and_python_serve_each_other(cluster, tmp_path, kind):
    """Each handler takes one request at a time, so "after" proves that "wait" was cancelled."""
    if kind == "firefox":
        run("ip", "-batch", "-", input=INTERFACE)
    url = cluster.add("n0", ["--cors-origin", "*"]).wait_converged(120).url("")
    called = asyncio.Queue()

    async def handle(request):
        if request.data == "fail":
            raise ValueError("wrong shape")
        if request.data == "cancel yours":
            waiting.cancel()
        if request.data == "wait":
            await (await worker.connect("page")).request("cancel yours")
            await asyncio.Event().wait()
        return Transfer(request.data, request.description)

    runtime = Runtime(kind, tmp_path / kind, flags=FLAGS[kind], settings=FIREFOX_ADDRESSES)
    with contextlib.closing(runtime) as page:
        async with AsyncAuroraP2PClient(url, "worker", 0) as worker:
            worker.handle_requests(handle)
            worker.on("connection", called.put_nowait)
            await worker.start_heartbeat()
            assert await asyncio.to_thread(page.evaluate, PAGE % url) == [
                {"a": ["\u00e9"]}, [1], True, "failed", True, "aborted", "after"]  # fmt: skip
            channel = await called.get()
            for data in ({"a": ["\u00e9"]}, os.urandom(3_000_000)):
                assert await channel.request(data, description=[1]) == (data, [1])
            with pytest.raises(AuroraLinkError, match="wrong shape") as caught:
                await channel.request("fail")
            assert caught.value.code == "failed"
            waiting = asyncio.ensure_future(channel.request("wait"))
            await asyncio.wait({waiting})
            assert waiting.cancelled() and (await channel.request("after")).data == "after"
        assert not (await asyncio.to_thread(page.call, "take_report"))["uncaught"]
