# SPDX-License-Identifier: Apache-2.0
"""The Python client on a host with a network interface that gets no reply from STUN."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import gc
import os
import socket
import struct
from pathlib import Path
from typing import Any, AsyncIterator, Callable

import pytest

from coturn import coturn  # noqa: F401 (a fixture)
from harness import run
from own_network import own_network  # noqa: F401 (a fixture)
from test_python_rtc import assert_works, calls, drop, list_servers, peers
from test_python_rtc import tap, tls_proxy, turn, until

from aurora_p2p.call import ice_servers, peer_connection

pytestmark = [pytest.mark.extended("needs aiortc"), pytest.mark.usefixtures("own_network", "vpn")]

LAN, VPN = "127.0.0.2", "100.101.102.103"
FULL_WAIT_REQUESTS = 4  # aioice sends a request after 0, 0.5, 1.5 and 3.5 s of its 5 s


@pytest.fixture
def vpn(own_network: None) -> None:  # noqa: F811
    run("ip", "address", "add", f"{VPN}/32", "dev", "lo")


class Stun(asyncio.DatagramProtocol):
    """A STUN server that replies to some addresses, each after its delay."""

    def __init__(self, delays_s: dict[str, float]) -> None:
        self.delays_s = {"127.0.0.1": 0, **delays_s}  # the client's probe comes from there
        self.ignored: collections.Counter[Any] = collections.Counter()

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        self.entry = {"urls": [f"stun:127.0.0.1:{transport.get_extra_info('sockname')[1]}"]}

    def datagram_received(self, data: bytes, addr: Any) -> None:
        if addr[0] not in self.delays_s:
            self.ignored[addr] += 1
            return
        mapped = struct.pack("!H", addr[1]) + socket.inet_aton(addr[0])
        masked = bytes(a ^ b for a, b in zip(mapped, data[4:6] + data[4:8]))
        reply = b"\x01\x01\x00\x0c" + data[4:20] + b"\x00\x20\x00\x08\x00\x01" + masked
        loop = asyncio.get_running_loop()
        loop.call_later(self.delays_s[addr[0]], self.send, reply, addr)

    def send(self, reply: bytes, addr: Any) -> None:
        if not self.transport.is_closing():  # a repeated request's reply can be due after the test
            self.transport.sendto(reply, addr)

    def assert_no_full_wait(self) -> None:
        assert 0 < max(self.ignored.values(), default=0) < FULL_WAIT_REQUESTS


def open_sockets() -> set[str]:
    """Returns this process's sockets in the test's namespace."""
    tables = "".join(Path(f"/proc/thread-self/net/{kind}").read_text() for kind in ("tcp", "udp"))
    found = set()
    for name in os.listdir("/proc/self/fd"):
        with contextlib.suppress(FileNotFoundError):
            found.add(os.readlink(f"/proc/self/fd/{name}").removeprefix("socket:[").rstrip("]"))
    return found & set(tables.split())


@contextlib.asynccontextmanager
async def stun_server(delays_s: dict[str, float]) -> AsyncIterator[Stun]:
    """Also checks that the block leaves no task, socket or traceback."""
    loop, errors = asyncio.get_running_loop(), []
    loop.set_exception_handler(lambda _, context: errors.append(context))
    tasks, sockets = asyncio.all_tasks(), open_sockets()
    transport, server = await loop.create_datagram_endpoint(
        lambda: Stun(delays_s), local_addr=("127.0.0.1", 0)
    )
    with contextlib.closing(transport):
        yield server
    ending = until(lambda: len(asyncio.all_tasks() - tasks) <= 1 and open_sockets() <= sockets)
    await asyncio.wait_for(asyncio.ensure_future(ending), 20)
    gc.collect()  # reports exceptions that were never retrieved
    assert not errors


@contextlib.asynccontextmanager
async def slow_relay(
    port: int, wait: Callable[[], Any], folder: Path, monkeypatch: Any
) -> AsyncIterator[dict[str, Any]]:
    """Yields a relay over TLS that answers a probe at once, and grants an allocation after wait().
    Its field `methods` lists the types of the requests, which it forwards to coturn at `port`."""
    methods: list[int] = []

    async def copy(reader: Any, writer: Any, is_upstream: bool) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(65536):
                if is_upstream:
                    methods.append(int.from_bytes(data[:2], "big"))
                elif data[:2] == b"\x01\x03":  # a successful Allocate
                    await wait()
                writer.write(data)

    async def forward(reader: Any, writer: Any) -> None:
        from_relay, to_relay = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(copy(reader, to_relay, True), copy(from_relay, writer, False))

    with contextlib.closing(await asyncio.start_server(forward, "127.0.0.1", 0)) as server:
        async with tls_proxy(folder, server.sockets[0].getsockname()[1], monkeypatch) as tls_port:
            yield {**turn(f"turns:localhost:{tls_port}?transport=tcp"), "methods": methods}


def create(stun: Stun, *relays: dict[str, Any]) -> Any:
    first, *others = ice_servers._parse([stun.entry, *relays])
    return peer_connection.create(first, others)


async def gathered(stun: Stun, *relays: dict[str, Any]) -> set[str]:
    """Returns the types of a new connection's candidates, with the addresses of direct ones."""
    connection, _ = await create(stun, *relays)
    candidates = connection.sctp.transport.transport.iceGatherer.getLocalCandidates()
    await peer_connection.close(connection)
    return {one.type if one.type == "relay" else f"{one.type} {one.ip}" for one in candidates}


HOSTS = {f"host {LAN}", f"host {VPN}"}


@pytest.mark.parametrize("path", ["srflx", "relay"])
async def test_call_does_not_wait_for_a_silent_interface(
    cluster: Any, coturn: Any, monkeypatch: Any, path: str  # noqa: F811
) -> None:
    nodes, relays = cluster.start(1), []
    if path == "relay":
        relays = [turn(f"turn:127.0.0.1:{coturn('secret').port}")]
        monkeypatch.setitem(calls.PATH_WAIT_S, "none", 0.1)
    async with stun_server({LAN: 0}) as stun, peers(nodes * 2, "one", "two") as (one, two):
        list_servers((one, two), stun.entry, *relays)
        if relays:
            stun_port = stun.transport.get_extra_info("sockname")[1]
            drop(f"ip daddr {{ {LAN}, {VPN} }} udp sport != {stun_port}")
        sent = tap(one), tap(two)
        await assert_works(await one.connect("two"), two)
        stun.assert_no_full_wait()
        for signals in sent:
            assert f" typ {path}" in str(signals)


async def test_slower_interface_keeps_its_candidate(monkeypatch: Any) -> None:
    monkeypatch.setattr("aurora_p2p.call.ice_gathering.OTHER_REPLIES_MAX_S", 600)
    async with stun_server({LAN: 0, VPN: 0.1}) as stun:
        assert await gathered(stun) == HOSTS | {f"srflx {LAN}", f"srflx {VPN}"}


async def test_first_reply_may_take_longer_than_half_a_second() -> None:
    async with stun_server({LAN: 0.8}) as stun:
        assert await gathered(stun) == HOSTS | {f"srflx {LAN}"}


async def test_gathering_ends_without_any_reply(monkeypatch: Any) -> None:
    monkeypatch.setattr("aurora_p2p.call.ice_gathering.FIRST_REPLY_MAX_S", 0.1)
    async with stun_server({}) as stun:
        assert await gathered(stun) == HOSTS


@pytest.mark.parametrize("secrets", [["secret"], ["wrong", "secret"]], ids=" ".join)
async def test_reply_from_turn_ends_the_wait_for_stun(
    coturn: Any, secrets: list[str]  # noqa: F811
) -> None:
    url = f"turn:127.0.0.1:{coturn('secret').port}"
    async with stun_server({}) as stun:
        assert await gathered(stun, *(turn(url, one) for one in secrets)) == HOSTS | {"relay"}
        stun.assert_no_full_wait()


async def test_slow_relay_keeps_its_candidate(
    coturn: Any, tmp_path: Path, monkeypatch: Any  # noqa: F811
) -> None:
    port = coturn("secret").port
    async with stun_server({LAN: 0}) as stun:
        async with slow_relay(port, lambda: asyncio.sleep(1), tmp_path, monkeypatch) as relay:
            assert await gathered(stun, relay) == HOSTS | {f"srflx {LAN}", "relay"}


async def test_cancelled_call_releases_a_late_allocation(
    coturn: Any, tmp_path: Path, monkeypatch: Any  # noqa: F811
) -> None:
    monkeypatch.setattr(peer_connection, "RELEASE_MAX_S", 0.05)
    port, is_allocated, may_reply = coturn("secret").port, asyncio.Event(), asyncio.Event()

    async def wait() -> None:
        is_allocated.set()
        await may_reply.wait()

    async with stun_server({LAN: 0}) as stun:
        async with slow_relay(port, wait, tmp_path, monkeypatch) as relay:
            creating = asyncio.ensure_future(create(stun, relay))
            await is_allocated.wait()
            creating.cancel()
            await asyncio.wait({creating})
            may_reply.set()
            await asyncio.wait_for(until(lambda: relay["methods"][-1] == 0x0004), 20)  # Refresh


async def test_host_that_grants_no_allocation_is_tried_again_last(monkeypatch: Any) -> None:
    tried = []

    async def responds(_: Any) -> bool:
        return True

    async def gather(_: Any, relay: Any) -> None:
        if relay is not None:
            tried.append(relay.url)
            raise asyncio.TimeoutError

    monkeypatch.setattr(ice_servers, "_responds", responds)
    monkeypatch.setattr(peer_connection, "_gather", gather)
    urls = [f"{scheme}:127.0.1.{number}" for number in (1, 2, 3) for scheme in ("turn", "turns")]
    await peer_connection.create(None, list(ice_servers._parse([{"urls": urls}])))
    assert tried == urls[::2] + urls[1::2]
