# SPDX-License-Identifier: Apache-2.0
"""Nodes of 1.10.0 ignore the permission `signalling`, and keep the rest of its token."""

import pytest

from harness import aurora, wait_until
from releases import RELEASES, program
from signalling_site import ANN, SignallingSite, handshake_status, peerjs

pytestmark = pytest.mark.extended("builds older releases")


@pytest.fixture
def old_program():
    """A fixture, so that the build does not count towards the test's time limit."""
    return program(next(release for release in RELEASES if release.version == "1.10.0"))


async def check_old_node(site, node, token):
    visitor = site.visitor(ANN, token, node)
    assert visitor.request("GET", "/discover").status_code == 200
    assert await handshake_status(visitor, "/y-webrtc") == 403
    alone = site.visitor(ANN, node=node)
    assert alone.request("GET", "/discover").status_code == 403
    assert alone.request("GET", "/v1/ice").status_code == 403
    wait_until(lambda: "signalling" in node.get("/v1/tokens").text, 10, "the token is listed")


async def test_token_survives_a_mixed_cluster_and_a_rollback(cluster, old_program):
    async with SignallingSite(cluster) as site:
        token = site.token("public", "read", "signalling")
        today, cluster.program = cluster.program, old_program
        old = site.add("old")
        cluster.wait_all_alive()
        await check_old_node(site, old, token)

        site.node.replace(old_program)
        cluster.wait_all_alive()
        await check_old_node(site, site.node, token)

        site.node.replace(today)
        cluster.wait_all_alive()
        await peerjs(site.visitor(ANN, token), "a")
        tokens = old.get("/v1/tokens").json()["tokens"]
        (entry,) = [one for one in tokens if "public read signalling" in str(one)]
        aurora("token", "revoke", entry["id"], "--data", old.data)
        visitor = site.visitor(ANN, token)
        wait_until(lambda: visitor.request("GET", "/v1/ice").status_code == 401, 10, "revoked")
