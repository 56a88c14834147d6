# SPDX-License-Identifier: Apache-2.0
"""What a site's operator can count: open pages, calls, and refused credentials."""

import asyncio
import json

import pytest
import websockets

from harness import wait_until
from releases import PREVIOUS, TODAY, program
from visitor_site import HEADERS_OPTION, Site

NO_PATH = json.dumps({"type": "call", "outcome": "failed", "reason": "no-path"})


def latest_sample(node):
    return node.get("/v1/history").json()["samples"][-1]


async def test_pages_are_counted_up_to_the_limit_that_refuses_them(cluster):
    async with Site(cluster, "--http-connections", "16") as site:
        node, admin = site.node, {HEADERS_OPTION: {"X-Api-Key": site.admin}}
        url, origin = f"ws://{node.http}/v1/connect", f"http://{node.http}"
        other = await site.stack.enter_async_context(websockets.connect(url, **admin))
        page = await site.stack.enter_async_context(websockets.connect(url, origin=origin, **admin))
        limit = node.get("/v1/status").json()["limits"]["streams"]
        for number in range(limit - 2):
            await site.visitor(f"198.51.100.{number + 1}").connect()
        with pytest.raises(websockets.InvalidHandshake, match="503"):
            await site.visitor("203.0.113.1").connect()

        def shows(pages, streams):
            load, lines = node.get("/v1/status").json()["load"], node.get("/metrics").text
            series = {"pages": pages, "streams": streams, "streams_limit": limit}
            return (load["pages"], load["streams"]) == (pages, streams) and all(
                f"\naurora_http_{name} {value}\n" in lines for name, value in series.items()
            )

        await asyncio.to_thread(wait_until, lambda: shows(limit - 1, limit), 10, "all are counted")
        assert latest_sample(node)["pages"] == limit - 1
        await other.close()
        await page.close()
        await asyncio.to_thread(wait_until, lambda: shows(limit - 2, limit - 2), 10, "two left")


async def test_failed_calls_of_a_visitor_without_a_peer_cause_no_problem(cluster):
    async with Site(cluster, count=2) as site:
        other = cluster.nodes[1]
        member = await site.visitor("198.51.100.1", node=other).connect()
        assert (await member.request("join", group="room"))["call_reports"] is True
        for _ in range(100):
            await member.socket.send(NO_PATH)
        assert await member.status("unwatch") == 200
        report = site.node.get("/v1/members/n1/report").json()["responses"]["status"]
        assert report["calls_last_hour"]["reasons"]["no-path"] == 100
        assert other.get("/v1/problems?warnings=true&for=0").json()["problems"] == []


async def test_too_many_reports_are_refused_but_leave_the_rate_of_requests_alone(cluster):
    async with Site(cluster) as site:
        visitor = site.visitor("198.51.100.1")
        member, neighbour = await visitor.connect(), await visitor.connect()
        # A padded message counts as many, so that a few use up an allowance.
        padded = json.dumps({**json.loads(NO_PATH), "padding": "x" * 60000})
        for _ in range(40):
            await member.socket.send(padded)
        refusal = await asyncio.wait_for(member.receive(), 10)
        assert (refusal["status"], refusal["of"]) == (429, "call")
        for _ in range(2):
            assert await neighbour.status("unwatch", padding="x" * 60000) == 200


async def test_history_counts_refused_credentials_across_a_restart(cluster):
    async with Site(cluster) as site:
        node, before = site.node, latest_sample(site.node)["unauthorized"]
        assert site.visitor("198.51.100.1", "wrong").request("GET", "/v1/peers").status_code == 401
        assert site.visitor("198.51.100.1").request("GET", "/v1/usage").status_code == 403
        assert node.get("/v1/peers/nobody").status_code == 404
        assert latest_sample(node)["unauthorized"] == before + 2
        node.stop()
        node.start()
        node.session.headers["X-Api-Key"] = site.admin
        assert latest_sample(node)["unauthorized"] == before + 2


@pytest.mark.extended("builds the previous release")
async def test_history_with_calls_survives_a_rollback(cluster):
    (node,) = cluster.start(1)
    async with websockets.connect(f"ws://{node.http}/v1/connect") as socket:
        await socket.send(NO_PATH)
        await socket.send('{"type":"register","peer_id":"p","port":0}')
        await socket.recv()
    wait_until(lambda: latest_sample(node)["came"] == 1, 10, "the peer is counted")
    assert latest_sample(node)["calls"]["failed"] == 1
    for release in (PREVIOUS, TODAY):
        node.stop()
        node.program = program(release)
        node.start()
        assert latest_sample(node)["came"] >= 1, release
