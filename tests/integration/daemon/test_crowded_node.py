# SPDX-License-Identifier: Apache-2.0
"""A node with more than 250 pages tells them their number, has cheaper requests for them, and sends
them away gradually."""

import asyncio
import json
import time

import pytest
import websockets

from harness import wait_until
from visitor_site import Site

CROWD = 250
PACE_S = 0.002


@pytest.fixture
def node(cluster):
    options = ["--http-connections-per-address=2000", "--cors-origin=*"]
    return cluster.add("n0", options).wait_converged()


async def connect(node, origin="https://example.net"):
    return await websockets.connect(f"ws://{node.http}/v1/connect", origin=origin, compression=None)


async def request(connection, kind, **fields):
    await connection.send(json.dumps({"type": kind, **fields}))
    return json.loads(await connection.recv())


async def page_counts(connection, peer_id):
    """Returns `pages` of each response that a client can learn it from."""
    responses = [
        await request(connection, "heartbeat"),
        await request(connection, "join", group="room"),
        await request(connection, "register", peer_id=peer_id, port=0, archetypes=["browser"]),
        await request(connection, "heartbeat"),
        await request(connection, "keepalive"),
    ]
    types = [one["type"] for one in responses]
    assert types == ["error", "joined", "registered", "renewed", "alive"]
    return {one.get("pages") for one in responses}


async def test_only_the_pages_of_a_crowd_learn_its_size(node):
    pages = [await connect(node) for _ in range(CROWD)]
    program = await connect(node, origin=None)
    assert await page_counts(pages[0], "first") == {None}
    pages.append(await connect(node))
    assert await page_counts(pages[-1], "last") == {CROWD + 1}
    assert await page_counts(program, "program") == {None}
    brief = {"peer_id": "brief", "port": 0, "ttl_seconds": 10, "ends_with_connection": True}
    assert (await request(pages[1], "register", **brief))["type"] == "registered"
    renewal = json.loads(await pages[1].recv())
    assert (renewal["type"], renewal["pages"]) == ("renewed", CROWD + 1)
    await asyncio.gather(*(one.close() for one in [*pages, program]))


async def test_a_stopping_node_paces_its_pages_but_not_its_programs(node):
    program = await connect(node, origin=None)
    pages = [await connect(node) for _ in range(3 * CROWD)]

    async def closed_after(connection):
        await connection.wait_closed()
        assert connection.close_code == 1012
        return time.monotonic() - began

    began = time.monotonic()
    node.process.terminate()
    program_s, *pages_s = await asyncio.gather(*map(closed_after, [program, *pages]))
    assert max(pages_s) >= 0.95 * PACE_S * (len(pages) - CROWD)
    assert sum(page_s < program_s for page_s in pages_s) < len(pages) - 20
    assert node.process.wait(30) == 0


async def test_ice_has_the_fields_and_the_permission_of_the_route(cluster):
    async with Site(cluster, "--service", "stun 192.0.2.1:3478 check=none") as site:
        visitor = site.visitor("198.51.100.1")
        wait_until(lambda: "stun:" in visitor.request("GET", "/v1/ice").text, 30, "it is listed")
        expected = visitor.request("GET", "/v1/ice").json()
        response = await (await visitor.connect()).request("ice", id="7")
        assert response == {"type": "ice", "id": "7", **expected}

        silent = site.visitor("198.51.100.2", site.token("public", "register:browser/visitor-*"))
        assert silent.request("GET", "/v1/ice").status_code == 403
        assert await (await silent.connect()).status("ice") == 403
