# SPDX-License-Identifier: Apache-2.0
"""The API, `aurora services` and the metrics count a service's peers as the list of peers does."""

import collections
import json
import re

import pytest

from harness import aurora, ended

pytestmark = pytest.mark.extended("needs Prometheus")

CLASSES = ["healthy", "unknown", "failing", "maintenance"]
ODD_NAME = 'a"b\\é'


def class_of(peer):
    if peer.get("maintenance"):
        return "maintenance"
    return {"unhealthy": "failing"}.get(peer["health"], peer["health"])


def test_every_interface_agrees_with_the_list_of_peers(cluster):
    home, other = cluster.start(2)
    healthy, unhealthy = {"health": "healthy"}, {"health": "unhealthy"}
    for number, (archetypes, report) in enumerate([
        (["web", "prod"], healthy), (["web", "prod"], None), (["web"], {"maintenance": True}),
        (["db", "prod", ODD_NAME], unhealthy), (["db"], unhealthy), ([], unhealthy),
        (["cache"], {"maintenance": True}),
    ]):  # fmt: skip
        assert home.register(f"p{number}", archetypes).ok
        assert report is None or home.post(f"/v1/peers/p{number}/health", report).ok
    cluster.wait_views_equal()
    expected = collections.Counter((name, class_of(peer))
                                   for peer in other.get("/v1/peers").json()["peers"]
                                   for name in peer["archetypes"])  # fmt: skip

    command = ["--node", other.url(""), "services"]
    listed = json.loads(aurora(*command, "--json"))
    assert listed == home.get("/v1/services").json()
    assert [(one["name"], one["status"]) for one in listed["services"]] == [
        (ODD_NAME, "down"), ("db", "down"), ("prod", "degraded"), ("cache", "maintenance"),
        ("web", "up")]  # fmt: skip
    assert expected == {(one["name"], kind): one[kind]
                        for one in listed["services"] for kind in CLASSES if one[kind]}  # fmt: skip

    rows = [line.split() for line in aurora(*command).splitlines()[1:]]
    assert expected == {(row[0], kind): int(cell) for row in rows
                        for kind, cell in zip(CLASSES, row[2:]) if cell != "0"}  # fmt: skip

    metrics = other.get("/metrics").text
    assert ended("promtool", "check", "metrics", input=metrics).returncode == 0
    series = re.findall(r'aurora_service_peers{archetype=(".*"),health="(\w+)"} (\d+)', metrics)
    assert expected == {(json.loads(name), kind): int(value)
                        for name, kind, value in series if value != "0"}  # fmt: skip
    assert other.metric("aurora_service_down") == other.status()["services_down"] == 2
