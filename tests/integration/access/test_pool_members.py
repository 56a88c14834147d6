# SPDX-License-Identifier: Apache-2.0
"""A visitor cannot get a peer into the list from which a pool takes its workers."""

from __future__ import annotations

import itertools
import os
import re
import time
from pathlib import Path
from typing import Any

import pytest
from aurora_p2p.registry.identity import Identity, signed

from harness import Cluster, Node, wait_until
from visitor_site import Site, Visitor

OWNER, VISITOR = "198.51.100.1", "203.0.113.66"
TIMEOUT_S = 30
SETTINGS = Path(__file__).parents[3] / "packaging/public/settings.bash"
PUBLIC = ("public", *re.findall(r"(?m)^can='([^']*)'", SETTINGS.read_text())[0].split())
HEALTHY = {"health_report": {"health": "healthy"}}
PATHS = ("/v1/peers", "/register", "/dev/register")
# Real fields, and the names under which a list shows health, the visitor's mark and a check.
CLAIMS: list[dict[str, Any]] = [
    {},
    HEALTHY,
    {**HEALTHY, "health_is_fallback": True},
    {"health_report": {"maintenance": False}},
    {"health_is_fallback": True, "maintenance_is_fallback": True},
    {"check": {"tcp": True}},
    {"check": {"http": "/health"}, "permanent": True},
    {"health": "healthy", "visitor": False, "seen": "healthy", "static": True},
]
VERSIONS = itertools.count(int(time.time() * 1000))


def new_key() -> Identity:
    return Identity(os.urandom(32))


def record_of(identity: Identity) -> dict[str, Any]:
    fields = {"address": "127.0.0.1", "port": 9, "archetypes": ["inference"], "metadata": {},
              "ttl_seconds": 10}  # fmt: skip
    return signed(identity, fields, next(VERSIONS))


class PoolSite:
    """Two nodes with the permissions of `aurora public`, and a visitor at the second one."""

    def __init__(self, cluster: Cluster) -> None:
        self.site = Site(cluster, "--visitor-limit", "1000", count=2)
        self.nodes: list[Node] = cluster.nodes
        self.owner = self.site.visitor(OWNER, self.site.token("read", "register:inference"))
        self.public = self.site.token(*PUBLIC)
        self.visitors = [self.site.visitor(VISITOR, self.public, node) for node in self.nodes]

    def add_worker(self, identity: Identity, path: str = "/v1/peers") -> tuple[dict[str, Any], str]:
        """Returns the signed record, which every visitor can read, and the lease token."""
        record = record_of(identity)
        response = self.owner.request("POST", path, {**record, **HEALTHY})
        assert response.ok, response.text
        wait_until(lambda: identity.peer_id in self.members(), TIMEOUT_S, "it is a member")
        return record, response.json().get("lease_token", "")

    def listed(self, query: str) -> list[dict[str, Any]]:
        path = f"/discover?archetype=inference&with_health=true&{query}"
        return [peer for one in self.visitors for peer in one.request("GET", path).json()["peers"]]

    def members(self) -> set[str]:
        """Omits the pool's `serving=true`, so that only the health report keeps a peer out."""
        return {peer["peer_id"] for peer in self.listed("health=healthy")}

    def wait_unlisted(self) -> None:
        wait_until(lambda: not self.listed("health=any"), TIMEOUT_S, "no node lists a worker")

    def check_no_member(self) -> None:
        self.nodes[0].wait_converged()
        assert self.members() == set()


async def try_every_route(pool: PoolSite, visitor: Visitor, record: Any, token: str = "") -> int:
    """Registers record() with each claim, and renews it. Returns the successful registrations."""
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    peer_id, count = record()["peer_id"], 0

    def renew_and_check() -> None:
        for path in ("/heartbeat", "/dev/heartbeat", f"/v1/peers/{peer_id}/heartbeat"):
            visitor.request("POST", path, {"peer_id": peer_id, **HEALTHY}, headers)
        report = visitor.request("POST", f"/v1/peers/{peer_id}/health", HEALTHY["health_report"],
                                 headers)  # fmt: skip
        assert report.status_code == 403
        assert peer_id not in pool.members()

    renew_and_check()
    for claim in CLAIMS:
        for path in PATHS:
            response = visitor.request("POST", path, {**record(), **claim}, headers)
            count += response.ok
            if response.ok and "lease_token" in response.json():
                token = response.json()["lease_token"]
                headers = {"Authorization": f"Bearer {token}"}
            assert peer_id not in pool.members(), (path, claim)
        page, lease = await visitor.connect(), {"lease_token": token} if token else {}
        count += await page.status("register", **record(), **claim, **lease) == 200
        await page.status("heartbeat", **HEALTHY)
        renew_and_check()
    return count


async def test_a_visitors_own_key_never_becomes_healthy(cluster: Cluster) -> None:
    pool = PoolSite(cluster)
    async with pool.site:
        for visitor in pool.visitors:
            key = new_key()
            assert await try_every_route(pool, visitor, lambda key=key: record_of(key)) > 0
        pool.check_no_member()
        pool.add_worker(new_key())


@pytest.mark.parametrize("ending", [
    "stopped", pytest.param("expired", marks=pytest.mark.extended("waits for a lease to expire")),
])  # fmt: skip
async def test_a_replayed_record_does_not_bring_its_health_back(
    cluster: Cluster, ending: str
) -> None:
    pool = PoolSite(cluster)
    async with pool.site:
        workers = [pool.add_worker(new_key(), path) for path in PATHS[:2] * 2]
        for record, token in workers if ending == "stopped" else []:
            headers = {"Authorization": f"Bearer {token}"} if token else {}
            path = f"/v1/peers/{record['peer_id']}"
            assert pool.owner.request("DELETE", path, {"exit": "stopped"}, headers).ok
        pool.wait_unlisted()
        for number, (record, _) in enumerate(workers):
            await try_every_route(pool, pool.visitors[number // 2], lambda record=record: record)
        pool.check_no_member()


async def test_a_worker_that_registers_as_a_visitor_leaves_the_pool(cluster: Cluster) -> None:
    """Even its key and its lease token do not replace the private access token."""
    pool = PoolSite(cluster)
    async with pool.site:
        for visitor in pool.visitors:
            key = new_key()
            _, token = pool.add_worker(key)
            headers = {"Authorization": f"Bearer {token}"}
            assert visitor.request("POST", "/v1/peers", record_of(key), headers).ok
            wait_until(lambda: not pool.members(), TIMEOUT_S, "it is no member")
            await try_every_route(pool, visitor, lambda key=key: record_of(key), token)
        pool.check_no_member()
