# SPDX-License-Identifier: Apache-2.0
"""Visitors and services stay apart when the previous release has handled their records."""

from __future__ import annotations

import pytest

import known
from harness import NODE, Cluster, wait_until
from releases import PREVIOUS, program
from visitor_site import WIDEST, Site

pytestmark = pytest.mark.extended("builds the previous release")
EVE, TIMEOUT_S = "203.0.113.66", 15
AS_DB = {"archetypes": ["db"], "address": EVE, "port": 5432}


def test_upgrade_recognizes_visitors_and_services(cluster: Cluster) -> None:
    cluster.program = program(PREVIOUS)
    site = Site(cluster, "--service", "db 192.0.2.1:5432 check=none")
    eve = site.visitor(EVE, site.token(*WIDEST))
    known.start_instance(site.node, "container", "shop")
    assert eve.register("original", **AS_DB).ok
    token = eve.register("protected", "/v1/peers", **AS_DB).json()["lease_token"]
    assert eve.register("tokenless", "/v1/peers", **AS_DB).ok

    site.node.replace(NODE).wait_converged()
    listed = [peer["peer_id"] for peer in eve.request("GET", "/discover").json()["peers"]]
    assert listed == ["original", "protected", "tokenless"]
    assert eve.heartbeat("original").ok
    assert eve.request("POST", "/v1/peers/protected/heartbeat", None,
                       {"Authorization": f"Bearer {token}"}).ok  # fmt: skip
    assert eve.heartbeat("tokenless").status_code == 404, "it expires, or registers again"
    targets = site.node.get("/v1/prometheus").text
    assert '"original"' not in targets and '"protected"' not in targets


def test_previous_release_keeps_the_mark_and_the_published_names(cluster: Cluster) -> None:
    site = Site(cluster, "--service", "site 192.0.2.1:443 check=none meta.publish=shop")
    eve = site.visitor(EVE, site.token(*WIDEST))
    known.start_instance(site.node, "container", "shop")
    assert eve.register("db-2", "/v1/peers", **AS_DB).ok

    site.node.replace(program(PREVIOUS)).wait_converged()
    cluster.program = program(PREVIOUS)
    eve.node = site.add("old")
    cluster.wait_all_alive()
    wait_until(lambda: eve.node.get("/v1/peers/db-2").ok, TIMEOUT_S, "the peer is replicated")
    assert site.node.stop() == 0
    wait_until(lambda: eve.heartbeat("db-2").ok and
               eve.node.get("/v1/peers/db-2").json()["home"] == "old", TIMEOUT_S, "an adoption")

    site.node.replace(NODE).wait_converged()
    wait_until(lambda: site.node.get("/v1/peers/db-2").json().get("home") == "old", TIMEOUT_S,
               "the upgraded node has the adopted record")  # fmt: skip
    assert EVE not in site.node.get("/v1/prometheus").text
    eve.node = site.node
    assert eve.request("GET", "/v1/peers/container").ok
