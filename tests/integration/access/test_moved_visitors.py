# SPDX-License-Identifier: Apache-2.0
"""A visitor changes its address. tests/scenario/test_handover.c has the exact times."""

from __future__ import annotations

from harness import Cluster, wait_until
from visitor_site import Site

OLD, NEW, THIRD, EVE = "198.51.100.1", "198.51.100.2", "198.51.100.3", "203.0.113.66"


def test_client_without_a_token_moves_after_a_ttl(cluster: Cluster) -> None:
    site = Site(cluster, count=2)
    old, new = site.visitor(OLD), site.visitor(NEW, node=cluster.nodes[1])
    assert old.register("visitor-a", ttl_seconds=10).ok
    assert old.register("visitor-b", ttl_seconds=300).ok
    wait_until(lambda: "visitor-b" in cluster.nodes[1].peers(), 30, "the peer has arrived")
    refusal = new.register("visitor-b", port=7)
    assert refusal.status_code == 401
    assert "silent for its TTL of 300 seconds, or choose another peer_id" in refusal.text

    def has_moved() -> bool:
        new.heartbeat("visitor-a")
        return bool(new.register("visitor-a", port=7).ok)

    wait_until(has_moved, 60, "the new address is registered")


async def test_only_the_own_token_moves_a_peer_at_once(cluster: Cluster) -> None:
    async with Site(cluster, count=2) as site:
        assert site.visitor(OLD).register("visitor-a", lease_token="secret").ok
        cluster.nodes[0].wait_converged()
        eve = site.visitor(EVE, node=cluster.nodes[1])
        for token in "guess", "", None, 7, "x" * 500:
            body = {"peer_id": "visitor-a", "lease_token": token}
            assert eve.request("POST", "/heartbeat", body).ok
            assert eve.register("visitor-a", lease_token=token).status_code == 401
        new = site.visitor(NEW, node=cluster.nodes[1])
        assert new.request("POST", "/heartbeat", {**body, "lease_token": "secret"}).ok
        wait_until(lambda: new.register("visitor-a", lease_token="other").ok, 30, "it has moved")
        cluster.nodes[0].wait_converged()
        assert site.visitor(OLD).register("visitor-a").status_code == 401
        page = await site.visitor(THIRD).page("visitor-a", protect=False, lease_token="other")
        assert await page.status("heartbeat") == 200
        assert await page.status("goodbye") == 200
        assert not site.node.peers()
