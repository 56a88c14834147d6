# SPDX-License-Identifier: Apache-2.0
"""Clients of PeerJS, y-webrtc and WebTorrent trackers talk to each other through different
nodes."""

from __future__ import annotations

import asyncio
import json
import time
from typing import Any, Dict, List
from unittest.mock import ANY

import pytest
import websockets

from harness import Cluster, Node
from releases import PREVIOUS, TODAY, program

Message = Dict[str, Any]
HEARD_WITHIN_S = 10  # long enough for a busy machine


class Guest:
    """A WebSocket client of a signalling protocol: PeerJS, y-webrtc or WebTorrent."""

    def __init__(self, socket: Any) -> None:
        self.socket = socket

    @classmethod
    async def at(cls, node: Node, path: str) -> Guest:
        url = f"ws://{node.http}{path}"
        return cls(await websockets.connect(url, close_timeout=0.1, max_size=None))

    async def say(self, **message: Any) -> None:
        await self.socket.send(json.dumps(message))

    async def hear(self, **members: Any) -> Message:
        """Returns the next message that contains these fields, and skips others."""

        async def search() -> Message:
            while True:
                message = json.loads(await self.socket.recv())
                if members.items() <= message.items():
                    return message

        return await asyncio.wait_for(search(), HEARD_WITHIN_S)


# --- WebTorrent clients ---

TORRENT = "h" * 20


class Torrenter(Guest):
    """A WebTorrent client. Its peer_id repeats one letter 20 times."""

    async def announce(self, letter: str, offers: List[str], **more: Any) -> Message:
        self.peer_id = letter * 20
        made = [{"offer_id": name, "offer": {"sdp": name}} for name in offers]
        about = {"action": "announce", "info_hash": TORRENT, "peer_id": self.peer_id}
        await self.say(**about, **{"left": 1, "offers": made, **more})
        return await self.hear(complete=ANY)

    async def answer(self) -> Message:
        """Answers the next offer. Returns the offer."""
        offer = await self.hear(offer=ANY)
        await self.say(action="announce", info_hash=TORRENT, peer_id=self.peer_id,
                       to_peer_id=offer["peer_id"], offer_id=offer["offer_id"], answer={"sdp": 1})
        return offer

    async def hear_answer(self) -> str:
        return str((await self.hear(answer=ANY))["offer_id"])


@pytest.mark.extended("builds the previous release")
async def test_torrents_are_shared_with_clients_at_older_nodes(cluster: Cluster) -> None:
    cluster.program = program(PREVIOUS)
    old = cluster.add("old")
    cluster.program = program(TODAY)
    new = cluster.add("new")
    cluster.wait_all_alive()
    one = await Torrenter.at(old, "/tracker")
    two = await Torrenter.at(new, "/tracker")
    await one.announce("a", [])
    await two.announce("b", ["from the new node"])
    await one.answer()
    assert await two.hear_answer() == "from the new node"
    told = await one.announce("a", ["from the old node"], left=0)
    assert told["complete"] + told["incomplete"] == 2
    await two.answer()
    assert await one.hear_answer() == "from the old node"


async def test_a_short_offer_does_not_overtake_a_large_one(cluster: Cluster) -> None:
    [node, other] = cluster.start(2)
    one, two = await Torrenter.at(node, "/tracker"), await Torrenter.at(other, "/tracker")
    await two.announce("b", [])
    cluster.wait_everywhere(lambda node: len(node.peers()) == 1, 5, "two")
    await one.announce("a", [])
    names = ["1" * 400_000, "2", "3" * 100_000, "4"]
    for name in names:
        await one.announce("a", [name])
    assert [(await two.hear(offer=ANY))["offer_id"] for _ in names] == names


# --- y-webrtc clients ---


async def test_a_short_message_to_a_room_does_not_overtake_a_large_one(cluster: Cluster) -> None:
    [node, other] = cluster.start(2)
    one, two = await Guest.at(node, "/y-webrtc"), await Guest.at(other, "/y-webrtc")
    for client in one, two:
        await client.say(type="subscribe", topics=["room"])
        await client.say(type="publish", topic="room", data="here")
        await client.hear(type="publish", data="here")
    texts = ["1" * 1_000_000, "2", "3" * 100_000, "4"]
    for text in texts:
        await one.say(type="publish", topic="room", text=text)
    assert [(await two.hear(text=ANY))["text"] for _ in texts] == texts


# --- PeerJS clients ---


async def test_of_two_tabs_that_take_one_id_at_two_nodes_one_is_told(cluster: Cluster) -> None:
    nodes = cluster.start(2)

    async def is_told(node: Node, name: str) -> bool:
        tab = await Guest.at(node, f"/peerjs?key=peerjs&id={name}&token={node.name}")
        try:
            await asyncio.wait_for(tab.hear(type="ID-TAKEN"), 3)
        except asyncio.TimeoutError:
            return False
        return True

    async def told(name: str) -> int:
        return sum(await asyncio.gather(*(is_told(node, name) for node in nodes)))

    all_told = await asyncio.gather(*(told(f"alice{number}") for number in range(10)))
    assert all_told == [1] * 10


# --- Clients whose node has died ---


async def test_who_comes_back_from_a_dead_node_is_in_its_room_and_torrent_again(
    cluster: Cluster
) -> None:
    nodes = cluster.start(3)
    there = await Guest.at(nodes[1], "/y-webrtc")
    torrenter = await Torrenter.at(nodes[1], "/tracker")
    await there.say(type="subscribe", topics=["room"])
    await there.say(type="publish", topic="room", data="first")
    await there.hear(data="first")
    await torrenter.announce("a", [])
    nodes[2].kill()
    began = time.monotonic()
    back = await Guest.at(nodes[0], "/y-webrtc")
    again = await Torrenter.at(nodes[0], "/tracker")
    await back.say(type="subscribe", topics=["room"])
    await again.announce("b", ["offer"])
    await back.say(type="publish", topic="room", data="back")
    await there.hear(data="back")
    await there.say(type="publish", topic="room", data="welcome")
    await back.hear(data="welcome")
    await torrenter.answer()
    assert await again.hear_answer() == "offer"
    assert time.monotonic() - began < 5
