# SPDX-License-Identifier: Apache-2.0
"""A long-lived token is a warning for a day after its last use, before and after its expiry."""

import os

import pytest

from harness import aurora, secret_file, wait_until
from test_saved_data import set_clock  # noqa: F401 (a fixture)

TIMEOUT_S = 30
HOUR_S, DAY_S = 3600, 86400


class Site:
    """Nodes that share a clock, and a token that expires after 90 days."""

    def __init__(self, cluster, library):
        self.cluster, self.clock = cluster, cluster.folder / "clock"
        keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
        cluster.options += ["--key-file", keys, "--access", "write"]
        sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        self.prefix = ["env", f"LD_PRELOAD={library}", f"ASAN_OPTIONS={sanitizer}",
                       "CLOCK_BACK_S=0", f"CLOCK_AHEAD_FILE={self.clock}"]  # fmt: skip
        self.node = self.add("n0")
        self.admin = {"X-Api-Key": self.grant("admin", "400d")}
        self.page = self.grant("register", "90d")

    def add(self, name):
        return self.cluster.add(name, prefix=self.prefix)

    def grant(self, permission, lifetime):
        return aurora("token", "new", "--data", self.node.data, "--can", permission,
                      "--for", lifetime, "--name", f"for {lifetime}")  # fmt: skip

    def set_time(self, seconds):
        with open(self.clock, "ab") as file:
            file.truncate(seconds)

    def listed(self, node):
        tokens = node.get("/v1/tokens", headers=self.admin).json()["tokens"]
        return {token["name"]: token for token in tokens}

    def revoke(self, node, token_id):
        url = node.url(f"/v1/tokens/{token_id}")
        return node.session.delete(url, headers=self.admin, timeout=TIMEOUT_S).status_code


@pytest.fixture
def site(cluster, set_clock):  # noqa: F811
    return Site(cluster, set_clock)


def use(node, token):
    peer = {"peer_id": "probe", "port": 1, "archetypes": ["probe"]}
    return node.post("/register", peer, headers={"X-Api-Key": token}).status_code


def wait_warning(node, expected):
    def summaries():
        problems = node.get("/v1/problems").json()["problems"]
        own = [problem for problem in problems if problem["name"] == node.name]
        return [problem["summary"] for problem in own if problem["status"] == "token-ends"]

    wanted = [f"access token {expected}"] if expected else []
    wait_until(lambda: summaries() == wanted, TIMEOUT_S, f"{node.name} reports {wanted}")
    assert node.metric("aurora_token_warning") == len(wanted)


@pytest.mark.extended("restarts a node, and waits for the list of problems")
def test_warning_lasts_a_day_across_a_restart_and_the_expiry_but_the_metric_does_not(site):
    node = site.node
    site.set_time(88 * DAY_S)
    assert use(node, site.page) == 200
    wait_warning(node, "expires soon")
    assert node.metric("aurora_token_end_seconds") > 0
    wait_until(lambda: "\nused " in (node.data / "tokens").read_text(), TIMEOUT_S, "it is saved")
    node.kill()
    site.set_time(88 * DAY_S + 23 * HOUR_S)
    node.start()
    wait_warning(node, "expires soon")
    assert node.metric("aurora_token_end_seconds") == 0
    site.set_time(89 * DAY_S + HOUR_S)
    wait_warning(node, None)

    site.set_time(96 * DAY_S + 12 * HOUR_S)
    assert use(node, site.page) == 401
    wait_warning(node, "has expired")
    assert node.metric("aurora_token_end_seconds") == 0
    assert node.status()["token_expires_at"] is None
    assert len(node.said("token.expired")) == 1
    assert "for 90d" not in node.get("/v1/status").text
    token_id = site.listed(node)["for 90d"]["id"]

    site.set_time(97 * DAY_S + HOUR_S)
    assert use(node, site.page) == 401
    wait_warning(node, None)
    assert "for 90d" not in site.listed(node) and site.revoke(node, token_id) == 409


@pytest.mark.extended("restarts nodes, and waits for the list of problems")
def test_any_node_reports_lists_and_revokes_an_expired_token(site):
    site.grant("read", "1d")
    site.node.stop()
    site.set_time(91 * DAY_S)
    site.node.start()
    first, second = site.node, site.add("n1")
    site.cluster.wait_all_alive()
    assert use(first, site.page) == 401
    wait_warning(second, "has expired")

    wait_until(lambda: "for 90d" in site.listed(second), TIMEOUT_S, "the new node lists it")
    tokens = site.listed(second)
    assert tokens["for 90d"]["expired"] and not tokens["for 400d"]["expired"]
    assert "for 1d" not in tokens
    table = aurora("--node", second.http, "--data", second.data, "token", "list")
    assert [" expired " in line for line in table.splitlines() if "for 90d" in line] == [True]
    assert site.revoke(second, tokens["for 90d"]["id"]) == 200
    for node in (first, second):
        wait_warning(node, None)
