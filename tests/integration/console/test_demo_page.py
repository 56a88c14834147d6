# SPDX-License-Identifier: Apache-2.0
"""The state, chat and errors of /demo, on one node without a relay. See browser/demo.mjs."""

import pytest

import harness
import releases
from test_browser import browser  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs a browser")


@pytest.fixture(scope="module")
def single(tmp_path_factory):
    made = harness.Cluster(tmp_path_factory.mktemp("demo"))
    made.start(1)
    yield made
    made.close()


@pytest.mark.parametrize(
    "scenario",
    [
        "each_conversation_belongs_to_one_peer",
        "the_demo_shows_an_expired_lease",
        "update_changes_the_registration",
        "errors_appear_where_the_user_acted_on_a_phone",
        "updates_of_the_demo_keep_focus_scroll_and_text",
        "leaving_finishes_when_the_node_is_back",
    ],
)
def test_demo(browser, single, scenario):  # noqa: F811
    node = single.nodes[0]
    address = node.url("").removeprefix("http://")

    def restart():
        node.options = [*node.options, "--http", address]
        node.start()

    browser.run(scenario, single, save=lambda: node.wait_saved("leaver", 30), restart=restart)


def test_the_previous_releases_page_works_with_todays_module(browser, cluster):  # noqa: F811
    cluster.add("today")
    cluster.program = releases.program(releases.PREVIOUS)
    cluster.add("released")
    cluster.wait_all_alive()
    browser.run("the_previous_releases_page_works_with_todays_module", cluster)
