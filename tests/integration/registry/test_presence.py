# SPDX-License-Identifier: Apache-2.0
"""A peer that ends with its connection, tested on real nodes with a plain WebSocket client."""

import signal
import sys

import pytest
import websockets

from dialogue import Program
from harness import wait_until

# Registers a peer over /v1/connect, and prints each message from the node.
KEEPER = """
import asyncio, json, sys, websockets

async def main(node, *lines):
    async with websockets.connect(f"ws://{node}/v1/connect", open_timeout=30) as socket:
        async def hear():
            async for message in socket:
                print(message, flush=True)
        hearing = asyncio.ensure_future(hear())
        while line := await asyncio.get_running_loop().run_in_executor(None, sys.stdin.readline):
            await socket.send(line)
        hearing.cancel()

asyncio.run(main(*sys.argv[1:]))
"""
REGISTER = (
    '{"type":"register","peer_id":"%s","port":0,"protect":false,"ttl_seconds":15,'
    '"ends_with_connection":true}'
)
GOODBYE = '{"type":"goodbye","others_keep":true}'


def keeper(node, peer_id="p"):
    program = Program(sys.executable, "-c", KEEPER, node.http)
    program.tell(REGISTER % peer_id)
    program.says('"registered"')
    return program


def test_a_peer_stays_while_another_node_has_a_connection(cluster):
    [node, other] = cluster.start(2)
    with keeper(node) as first, keeper(other) as second, keeper(other) as third:
        # Wait until the peer has moved to the other node, which then knows about this connection.
        first.says('"renewed"')
        second.tell(GOODBYE)
        second.says("Another connection keeps")
        third.ends(signal.SIGKILL)
        keeper(other, "q").ends(signal.SIGKILL)
        wait_until(lambda: "q" not in node.peers(), 10, "what came later has ended")
        assert "p" in node.peers()
        first.tell(GOODBYE)
        first.says("deregistered")
        assert "p" not in node.peers()


@pytest.mark.extended("waits for a removal")
async def test_a_close_frame_counts_even_if_the_node_cannot_respond_any_more(node):
    """Clients leave a slow node like this. Its responses then hit a closed socket."""
    url, sockets = f"ws://{node.http}/v1/connect", {}
    for peer_id in ("closed", "cut"):
        sockets[peer_id] = await websockets.connect(url, close_timeout=0.1)
        await sockets[peer_id].send(REGISTER % peer_id)
        assert '"registered"' in await sockets[peer_id].recv()
    node.freeze()
    for _ in range(5):
        await sockets["closed"].send('{"type":"heartbeat"}')
    await sockets["closed"].close()
    node.thaw()
    wait_until(lambda: node.metric("aurora_http_connects") == 1, 10, "the node has noticed")
    sockets["cut"].transport.abort()
    await sockets["cut"].wait_closed()
    wait_until(lambda: "cut" not in node.peers(), 10, "the later connection's peer is removed")
    assert "closed" in node.peers()
