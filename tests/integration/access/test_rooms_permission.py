# SPDX-License-Identifier: Apache-2.0
"""The permission `rooms`: publishing to the groups aurora-room-*, and to no others."""

import asyncio
import json
import time

import pytest

from visitor_site import PAGE, WIDEST, Site

ANN, BOB, EVE = "198.51.100.1", "198.51.100.2", "203.0.113.66"
SECRET = "5ec2e7" * 10 + "abcd"
ROOM = f"aurora-room-{SECRET}"
ROOMS = ("public", "rooms")


async def member(site, address, token, *groups, node=None):
    connection = await site.visitor(address, token, node).connect()
    for group in groups:
        assert await connection.status("join", group=group) == 200
    return connection


async def test_rooms_alone_is_enough_for_a_room_and_for_nothing_else(cluster):
    async with Site(cluster, count=2) as site:
        for token in (site.token(*ROOMS), site.token("rooms")):
            ann = await member(site, ANN, token, ROOM)
            bob = await member(site, BOB, token, ROOM, node=cluster.nodes[1])
            response = await ann.request("publish", id="1", group=ROOM, data={"hello": 1})
            assert response == {"type": "published", "id": "1", "group": ROOM, "members": 2}
            message = json.loads(await bob.socket.recv())
            assert message == {"type": "message", "group": ROOM, "data": {"hello": 1}}
            assert await ann.status("publish", group=ROOM, data="x" * 65_000) == 200
            assert await ann.status("publish", group=ROOM, data="x" * 65_536) in (403, 413)
            for group in ("news", "aurora-room", "Aurora-room-1", f"x{ROOM}"):
                assert await ann.status("publish", group=group, data=1) == 403
                assert await ann.status("join", group=group) == 403
            for connection in (ann, bob):
                assert await connection.status("leave", group=ROOM) == 200

            visitor = site.visitor(ANN, token)
            assert visitor.request("GET", "/v1/ice").status_code == 200
            assert visitor.request("POST", f"/v1/groups/{ROOM}", 1).status_code == 403
            assert visitor.request("GET", "/discover").status_code == 403
            assert visitor.register("visitor-a").status_code == 403


async def test_other_tokens_gain_nothing_and_the_refusal_names_the_permission(cluster):
    async with Site(cluster) as site:
        for permissions in (WIDEST, PAGE, PAGE[1:]):
            connection = await member(site, EVE, site.token(*permissions), ROOM)
            response = await connection.request("publish", group=ROOM, data=1)
            assert response["status"] == 403 and "`rooms`" in response["error"]
        connection = await member(site, EVE, site.token("public", "send"))
        assert "`rooms`" in (await connection.request("join", group=ROOM))["error"]
        connection = await member(site, EVE, site.token(*WIDEST, "rooms"))
        assert await connection.status("publish", group="news", data=1) == 403
        connection = await member(site, EVE, site.token("send"))
        assert await connection.status("publish", group=ROOM, data="x" * 100_000) == 200


def test_a_visitor_who_may_send_gets_ice_servers(cluster):
    site = Site(cluster)
    expected = {"public send:browser": 200, "public send": 200, "public register": 403, "send": 403}
    for permissions, status in expected.items():
        visitor = site.visitor(ANN, site.token(*permissions.split()))
        assert visitor.request("GET", "/v1/ice").status_code == status, permissions


@pytest.mark.parametrize("permissions", [ROOMS, ("rooms",)])
async def test_every_recipient_counts_and_a_large_room_leaves_a_debt(cluster, permissions):
    """100 copies of 60 KB are 6 MB: 11 s of the allowance, of which a client may save up 5 s."""
    async with Site(cluster, count=2) as site:
        token = site.token(*permissions)
        for _ in range(100):
            await member(site, BOB, token, ROOM, node=cluster.nodes[1])
        eves = [await member(site, EVE, token) for _ in range(4)]
        for _ in range(3):
            assert await eves[0].status("publish", group=f"{ROOM}-0", data="x" * 60_000) == 200
        sends = [eve.status("publish", group=ROOM, data="x" * 60_000) for eve in eves]
        assert sorted(await asyncio.gather(*sends)) == [200, 429, 429, 429]
        again = await member(site, EVE, token)
        assert await again.status("publish", group=ROOM, data=1) == 429
        other = await member(site, ANN, site.token(*permissions))
        assert await other.status("publish", group=ROOM, data=1) == 200


async def test_the_signalling_of_24_pages_at_one_address_is_never_refused(cluster):
    """276 pairs send three messages of 1.5 KB. As direct messages, 320 would use up the burst."""
    async with Site(cluster) as site:
        token = site.token(*ROOMS)
        inbox = await member(site, ANN, token, f"{ROOM}-0")
        page = await member(site, ANN, token)
        for number in range(3 * 276):
            assert await page.status("publish", group=f"{ROOM}-0", data=[number, "x" * 1500]) == 200
            assert json.loads(await inbox.socket.recv())["data"][0] == number


@pytest.mark.extended("waits for the rate limits of a public site")
async def test_a_class_of_30_at_one_address_joins_a_room_within_seconds(cluster):
    async def publish(page, group, data):
        while (status := await page.status("publish", group=group, data=data)) == 429:
            pass  # the node pauses the connection after a refusal
        assert status == 200

    async def join(number, page):
        await publish(page, ROOM, "hello")
        for other in 3 * list(range(number)):
            await publish(page, f"{ROOM}-{other:016x}", "x" * 1500)

    async with Site(cluster, "--client-requests", "200", "--client-messages", "200") as site:
        token = site.token(*ROOMS)
        pages = [await member(site, ANN, token, f"{ROOM}-{n:016x}", ROOM) for n in range(30)]
        start = time.monotonic()
        await asyncio.gather(*(join(number, page) for number, page in enumerate(pages)))
        print(f"joined after {time.monotonic() - start:.1f} s")
        assert time.monotonic() - start < 12  # direct messages would take more than 15 s


async def test_no_route_log_or_file_reveals_a_rooms_name(cluster):
    async with Site(cluster, "--log-level", "debug", count=2) as site:
        token = site.token(*ROOMS)
        await member(site, BOB, token, ROOM, node=cluster.nodes[1])
        ann = await member(site, ANN, token, ROOM)
        assert await ann.status("publish", group=ROOM, data=1) == 200
        assert await ann.status("publish", group=ROOM) == 400
        assert await ann.status("publish", group=ROOM, data="x" * 70_000) == 403
        for node in cluster.nodes:
            routes = node.get("/v1").json()["routes"]
            paths = [route[4:] for route in routes if route.startswith("GET ") and "{" not in route]
            assert {"/metrics", "/v1/peers"} <= set(paths)
            for path in {*paths, "/v1/groups", "/v1/groups/"} - {"/v1/watch"}:
                assert SECRET not in node.get(path).text, path
        for path in cluster.folder.rglob("*"):
            assert not path.is_file() or SECRET.encode() not in path.read_bytes(), path
