# SPDX-License-Identifier: Apache-2.0
"""Visitors use PeerJS, y-webrtc, Trystero and trackers with the permission `signalling`, within the
limits of their address."""

import asyncio
import json
import time

import pytest

from harness import wait_until
from signalling_site import ANN, BOB, PATHS, TIMEOUT_S, SignallingSite
from signalling_site import announce, handshake_status, peerjs, receive, send, trystero, yjs
from visitor_site import WIDEST

JWT = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm5hIn0.c2lnbmF0dXJl"

# --- The permission ---


async def test_only_the_permission_opens_the_routes_to_visitors(cluster):
    async with SignallingSite(cluster) as site:
        ann = site.visitor(ANN)
        other = site.visitor(BOB, site.token(*WIDEST, "rooms", "register:peerjs"))
        for path in PATHS:
            assert await handshake_status(other, path) == 403
            assert await handshake_status(ann, path) == 101
        assert other.request("GET", "/peerjs/id").status_code == 403
        for path, status in {"/peerjs/id": 200, "/v1/ice": 200, "/discover": 403}.items():
            assert ann.request("GET", path).status_code == status
        assert ann.request("GET", "/peerjs/peers").status_code == 403
        assert ann.register("visitor-a").status_code == 403


async def test_private_token_needs_either_permission(cluster):
    async with SignallingSite(cluster) as site:
        for permission, statuses in {
            "signalling": [101, 101, 101, 101],
            "register:trystero": [403, 403, 101, 403],
            "rooms": [403, 403, 403, 403],
        }.items():
            client = site.visitor(ANN, site.token(permission))
            assert [await handshake_status(client, path) for path in PATHS] == statuses


async def test_peerjs_accepts_any_path_key_and_token(cluster):
    async with SignallingSite(cluster) as site:
        ann, anonymous = site.visitor(ANN), site.visitor(BOB)
        del anonymous.headers["X-Api-Key"]
        callee = await peerjs(ann, "callee")
        for visitor, path, key, token in [
            (ann, "/myapp/", "peerjs", "t"),
            (ann, "/peerjs/", "secret", JWT),
            (ann, "/a/b/c/", "100%", "50%"),
            (ann, "/", "demo", "%00"),
            (anonymous, "/", f"peerjs&access_token={site.page}", JWT + "x" * 1000),
        ]:
            response = visitor.request("GET", f"{path}{key}/id?ts=1.5&version=1.5.5")
            assert response.status_code == 200
            name = response.text
            page = await visitor.connect(f"{path}peerjs?key={key}&id={name}&token={token}&v=1")
            assert await receive(page) == {"type": "OPEN"}
            await send(page, type="OFFER", dst="callee", payload={})
            assert (await receive(callee))["src"] == name
            if token == "%00":
                await peerjs(ann, name, "%00other", "ID-TAKEN")
        for path in ("/myapp/id", "/myapp/peerjs", "/myapp/xid?ts=1", "/myapp/id?key=1"):
            assert ann.request("GET", path).status_code == 404
        assert await handshake_status(anonymous, f"/peerjs?key=k&id=a&token={site.page}") == 401


# --- Trystero ---


async def test_trystero_relays_payloads_between_nodes(cluster):
    async with SignallingSite(cluster, count=2) as site:
        one = await trystero(site.visitor(ANN), "room")
        await send(one, type="subscribe", topic="inbox")
        other_protocol = await yjs(site.visitor(ANN), "room")
        two = await trystero(site.visitor(BOB, site.token("signalling"), cluster.nodes[1]), "room")
        for invalid in ({"topic": "room"}, {"topic": ["room"], "payload": 1}, {"payload": 1}):
            await send(two, type="publish", **invalid)
        for payload in ("text", {"a": [1]}, None, False):
            await send(two, type="publish", topic="room", payload=payload, ignored=1)
            for client in (one, two):
                assert await receive(client) == {"topic": "room", "payload": payload}
        await send(one, type="unsubscribe", topic="room")
        await send(one, type="publish", topic="room", payload="left")
        assert (await receive(two))["payload"] == "left"
        await send(two, type="publish", topic="inbox", payload="last")
        assert (await receive(one))["payload"] == "last"
        assert await other_protocol.request("ping") == {"type": "pong"}


# --- Limits ---


async def test_topics_torrents_and_groups_share_the_limit_of_an_address(cluster):
    async with SignallingSite(cluster, "--visitor-limit", "6") as site:
        ann = site.visitor(ANN, site.token("public", "signalling", "read"))
        native, tracker = await ann.connect(), await ann.connect("/tracker")
        relay = await ann.connect("/trystero")
        rooms = await yjs(ann, "a", "b", "c", "a")
        assert await native.status("join", group="g") == 200
        for torrent in "xyx":
            assert "interval" in await announce(tracker, torrent)

        assert "failure reason" in await announce(tracker, "z")
        assert "interval" in await announce(tracker, "x")
        assert await native.status("join", group="h") == 429
        assert await handshake_status(ann, "/y-webrtc") == 429
        await peerjs(ann, "needs-no-subscription")
        await yjs(site.visitor(BOB), *"abcdef")
        await yjs(site.visitor(ANN, site.token("signalling")), *"abcdefgh")
        await send(relay, type="subscribe", topic="t")
        await asyncio.wait_for(relay.socket.wait_closed(), TIMEOUT_S)
        assert relay.socket.close_code == 1008

        await announce(tracker, "x", event="stopped")
        assert "interval" in await announce(tracker, "z")
        await send(rooms, type="subscribe", topics=["d"])
        await asyncio.wait_for(rooms.socket.wait_closed(), TIMEOUT_S)
        await yjs(ann, "d", "e", "f")


async def test_peerjs_ids_count_as_peers_of_the_address(cluster):
    async with SignallingSite(cluster, "--visitor-limit", "3") as site:
        ann = site.visitor(ANN, site.token(*WIDEST, "signalling"))
        await peerjs(ann, "one")
        assert [ann.register(name).status_code for name in "abc"] == [200, 200, 429]
        await peerjs(ann, "two", reply="ERROR")
        await peerjs(site.visitor(BOB), "two")


async def test_visitors_message_has_at_most_64_kib(cluster):
    async with SignallingSite(cluster) as site:
        ann, large, fitting = site.visitor(ANN), "x" * 65536, "x" * 65000
        page, room = await peerjs(ann, "a"), await yjs(ann, "room")
        for data in (large, fitting):
            await send(page, type="OFFER", dst="a", payload=data)
            await send(room, type="publish", topic="room", data=data)
        assert [(await receive(page))["type"] for _ in range(2)] == ["EXPIRE", "OFFER"]
        assert (await receive(room))["data"] == fitting
        assert "failure reason" in await announce(await ann.connect("/tracker"), "x", more=large)
        private = await yjs(site.visitor(BOB, site.token("signalling")), "other")
        await send(private, type="publish", topic="other", data=large)
        assert (await receive(private))["data"] == large


def least_seconds(cost):
    """An address may spend 256 per second, after a burst of 5 seconds."""
    return cost / 256 - 5


@pytest.mark.parametrize("size, count", [(60_000, 14), (820_000, 1)], ids=["relayed", "refused"])
async def test_messages_are_charged_by_size(cluster, size, count):
    async with SignallingSite(cluster) as site:
        began = time.monotonic()
        room = await yjs(site.visitor(ANN))
        for _ in range(count):
            await send(room, type="publish", topic="room", data="x" * size)
        await send(room, type="ping")
        assert await receive(room) == {"type": "pong"}
        assert time.monotonic() - began > least_seconds(size // 512 * count) > 1


@pytest.mark.parametrize("path", ["/y-webrtc", "/trystero"])
async def test_messages_to_large_rooms_are_charged_by_recipients(cluster, path):
    async with SignallingSite(cluster) as site:
        for _ in range(96):
            member = await site.visitor(BOB).connect(path)
            await send(member, type="subscribe", topic="room", topics=["room"])
        await send(member, type="publish", topic="room", payload="")
        await receive(member)
        began = time.monotonic()
        sender = await site.visitor(ANN).connect(path)
        for payload in ["x" * 54_000] * 5 + ["last"]:
            await send(sender, type="publish", topic="room", payload=payload)
        while (await receive(member))["payload"] != "last":
            pass
        assert time.monotonic() - began > least_seconds(54_000 // 512 * 5 * 96 / 32) > 1


async def test_each_new_topic_is_charged(cluster):
    async with SignallingSite(cluster) as site:
        began = time.monotonic()
        room = await yjs(site.visitor(ANN))
        for kind in ["subscribe", "unsubscribe"] * 8:
            await send(room, type=kind, topics=[str(number) for number in range(200)])
        await send(room, type="ping")
        assert await receive(room) == {"type": "pong"}
        assert time.monotonic() - began > least_seconds(8 * 200) > 1


async def test_throttled_page_keeps_its_connection_and_id(cluster):
    """A rival makes the node ping the page, whose pong is stuck behind its messages for 5 s."""
    async with SignallingSite(cluster) as site:
        page = await peerjs(site.visitor(ANN), "a")
        await send(page, type="HEARTBEAT", padding="x" * 1_310_000)
        await send(page, type="OFFER", dst="a", payload=1)
        # An earlier pong would be read together with the offer.
        await asyncio.to_thread(wait_until, lambda: site.node.metric("aurora_http_paced_total"),
                                TIMEOUT_S, "the page is throttled")  # fmt: skip
        await peerjs(site.visitor(BOB), "a", "other", "ID-TAKEN")
        assert (await receive(page))["type"] == "OFFER"


async def test_class_of_30_in_one_room_loses_no_message(cluster):
    """Each of the 435 pairs exchanges 10 messages, with the rate limit of a public site."""
    async with SignallingSite(cluster, "--client-messages", "200") as site:
        pages = [await yjs(site.visitor(ANN), "class") for _ in range(30)]

        async def take_part(number, page):
            for index in range(145):
                await send(page, type="publish", topic="class", data=[number, index])
            # A timeout for each of the 130,500 messages would take most of the test's minute.
            received = [json.loads(await page.socket.recv())["data"] for _ in range(30 * 145)]
            assert sorted(received) == [[n, index] for n in range(30) for index in range(145)]

        await asyncio.gather(*(take_part(*pair) for pair in enumerate(pages)))
