# SPDX-License-Identifier: Apache-2.0
"""Nodes whose visitors have the permission `signalling`, and simulated clients of its protocols."""

import asyncio
import json

import websockets

from visitor_site import Site

ANN, BOB = "198.51.100.1", "198.51.100.2"
PATHS = ["/peerjs?key=peerjs&id=a&token=t", "/y-webrtc", "/trystero", "/tracker"]
TIMEOUT_S = 30


class SignallingSite(Site):
    def __init__(self, *arguments, **more):
        super().__init__(*arguments, **more)
        self.page = self.token("public", "signalling")


async def send(connection, **message):
    await connection.socket.send(json.dumps(message))


async def receive(connection):
    return json.loads(await asyncio.wait_for(connection.socket.recv(), TIMEOUT_S))


async def handshake_status(visitor, path):
    try:
        await visitor.connect(path)
    except websockets.InvalidHandshake as error:
        return getattr(error, "response", error).status_code
    return 101


async def peerjs(visitor, name, token="t", reply="OPEN"):
    connection = await visitor.connect(f"/peerjs?key=peerjs&id={name}&token={token}")
    assert (await receive(connection))["type"] == reply
    return connection


async def yjs(visitor, *topics):
    connection = await visitor.connect("/y-webrtc", ping_interval=None)
    await send(connection, type="subscribe", topics=topics)
    await send(connection, type="ping")
    assert await receive(connection) == {"type": "pong"}
    return connection


async def trystero(visitor, topic):
    """Subscribes, and waits until that has taken effect."""
    connection = await visitor.connect("/trystero")
    for name in (topic, "own"):
        await send(connection, type="subscribe", topic=name)
    await send(connection, type="publish", topic="own", payload=0)
    assert await receive(connection) == {"topic": "own", "payload": 0}
    await send(connection, type="unsubscribe", topic="own")
    return connection


async def announce(connection, torrent, **more):
    about = {"action": "announce", "info_hash": torrent * 20, "peer_id": "p" * 20}
    await send(connection, **about, **more)
    return await receive(connection)
