# SPDX-License-Identifier: Apache-2.0
"""Tests the console's pages about services, warnings and tokens, in Chromium against real nodes.

The scenarios are in browser/services.mjs. They run the commands that the pages show in a shell.
"""

import os
import socket

import pytest
import requests

import harness
from running import Running
from test_browser import QUICK, Browser

pytestmark = pytest.mark.extended("needs a browser")


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", str(harness.AURORA.parent), prepend=os.pathsep)
        for kind in "CONFIG", "DATA", "STATE":
            patch.setenv(f"XDG_{kind}_HOME", str(tmp_path_factory.mktemp(kind)))
        made = Browser()
    yield made
    made.close()


def test_a_crash_is_never_a_deregistration(browser, cluster, tmp_path):
    """The console uses n1, so the cause must travel through the cluster."""
    home, other = cluster.start(2)
    fuse = tmp_path / "fuse"
    os.mkfifo(fuse)
    words = ["run", "--id", "ledger-1", "--archetype", "ledger", "--port", "8080", "--"]
    with Running([home], *words, "sh", "-c", 'read _ <"$0"; kill -KILL $$', str(fuse)):
        harness.wait_until(lambda: "ledger-1" in other.peers(), 15, "it has registered")
        browser.run("a_crash_is_never_a_deregistration", cluster, mend=lambda: fuse.write_text(""))


@pytest.mark.parametrize(
    "scenario",
    [
        "a_service_page_shows_what_is_missing_and_its_commands_work",
        "services_are_filtered_and_peers_found_by_address",
    ],
)
def test_services(browser, cluster, scenario):
    cluster.start(1)
    browser.run(scenario, cluster)


def test_a_permanent_peer_with_a_failing_check(browser, cluster):
    node = cluster.add("n0").wait_converged()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        node.register("db-1", ["db"], closed.getsockname()[1], "127.0.0.1", permanent=True,
                      check={"path": "/"}).raise_for_status()  # fmt: skip
        browser.run("a_failing_permanent_peer_is_shown_as_such", cluster)


def test_warnings_of_a_node_that_the_browser_cannot_reach(browser, cluster, tmp_path):
    """n2 has another key, and its packets go to n1."""
    cluster.options = [*QUICK, "--key-file", key_file(tmp_path / "key")]
    cluster.start(2)
    cluster.nodes[1].register("lamp").raise_for_status()
    cluster.options = ["--key-file", key_file(tmp_path / "other")]
    cluster.add("n2", seeds=[cluster.nodes[1]])
    browser.run("each_nodes_warnings_are_shown", cluster)


def test_a_stopped_node_is_a_problem_until_it_is_forgotten(browser, cluster):
    first, _, last = cluster.start(3)
    last.stop()
    browser.run("a_stopped_node_is_a_problem_until_it_is_forgotten", cluster,
                forget=lambda: harness.aurora("forget", "n2", "--data", first.data))  # fmt: skip


def key_file(path):
    return harness.secret_file(path, harness.aurora("key", "new"))


def test_a_token_can_be_entered(browser, cluster, tmp_path):
    cluster.options = ["--key-file", key_file(tmp_path / "key"), "--access", "all"]
    node = cluster.add("n0")
    assert requests.get(node.url("/v1/status"), timeout=5).status_code == 401
    tokens = {
        can: harness.aurora("token", "new", "--data", node.data, "--can", can).strip()
        for can in ("read", "register")
    }
    browser.run("a_token_can_be_entered", cluster, tokens=lambda: tokens)
