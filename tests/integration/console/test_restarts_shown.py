# SPDX-License-Identifier: Apache-2.0
"""The console's charts, events and warnings after restarts. See browser/restarts.mjs."""

import pytest

import harness
from test_browser import QUICK, browser  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs a browser")


def test_the_console_shows_what_happened(browser, cluster):  # noqa: F811
    cluster.options = QUICK
    first, *others = cluster.start(3)
    harness.wait_until((first.data / "past").exists, 30, "the start is saved")
    browser.run(
        "the_console_shows_what_happened_in_restarts",
        cluster,
        restart=lambda: {"url": first.start(others).wait_converged(60).url("")},
    )
    browser.run("a_failing_peer_without_an_archetype_needs_action", cluster)


def test_the_activity_card_stays_and_agrees_with_the_headline(browser, cluster):  # noqa: F811
    cluster.start(1)
    browser.run("the_activity_card_stays_and_agrees_with_the_headline", cluster)


def test_restored_peers_are_not_registrations(cluster):
    """n1 returns after n0 has stopped waiting for it."""
    cluster.options = ["--join-wait", "1"]
    first, second = cluster.start(2)
    assert second.register("lamp", ttl_seconds=600).ok
    second.wait_saved("lamp", 30)
    cluster.wait_views_equal()
    second.kill()
    assert first.stop(30) == 0
    first.start().wait_converged(60)
    second.start([first]).wait_converged(60)
    harness.wait_until(lambda: "lamp" in first.peers(), 30, "the peer is restored")
    events = first.get("/v1/events").json()
    assert sum(one["count"] for one in events["peers"] if one["event"] == "peer.up") == 1
    assert sum(one["came"] for one in first.get("/v1/history").json()["samples"]) == 1
    assert [one["node"] for one in events["nodes"] if one["event"] == "node.stopped"] == ["n0"]
