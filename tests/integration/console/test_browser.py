# SPDX-License-Identifier: Apache-2.0
"""Tests the web pages of real nodes in Debian's Chromium, driven by playwright-core.

The scenarios are in tests/integration/console/browser/. This file starts and kills the nodes.
"""

import contextlib
import pathlib
import socket
import threading
import time

import pytest
import requests

import harness
import later_member
import npm
import pages
from coturn import coturn  # noqa: F401 (a fixture)
from running import Running

pytestmark = pytest.mark.extended("needs a browser", minutes=3)

SOURCES = pathlib.Path(__file__).resolve().parent / "browser"
START_TIMEOUT_S = 60
SCENARIO_TIMEOUT_S = 300
# Node options that detect dead nodes quickly, but tolerate a slow machine.
QUICK = ["--probe-interval", "0.3", "--suspicion-min", "1"]


def test_what_needs_no_browser():
    harness.run("node", "--test", *sorted(SOURCES.glob("*.test.mjs")))


class Browser(npm.Program):
    """The process of driver.mjs, which runs one Chromium for all scenarios."""

    def __init__(self):
        chromium = pages.headless_chromium()
        packages = npm.installed(SOURCES)
        super().__init__("node", str(SOURCES / "driver.mjs"), str(packages), chromium)
        assert self.hear(START_TIMEOUT_S), "the browser does not start"

    def run(self, scenario, cluster, **actions):
        """Runs a scenario in the browser. `actions` are functions that the scenario can ask for by
        name, besides kill, freeze and thaw."""
        nodes = {node.name: node.url("") for node in cluster.running()}
        until = time.monotonic() + SCENARIO_TIMEOUT_S
        self.say(scenario=scenario, nodes=nodes)
        while True:
            heard = self.hear(max(0, until - time.monotonic()))
            assert heard, "the browser is silent"
            if "ask" not in heard:
                break
            result = None
            if heard["ask"] in actions:
                result = actions[heard["ask"]]()
            else:
                node = next(node for node in cluster.nodes if node.name == heard["node"])
                {"kill": node.kill, "freeze": node.freeze, "thaw": node.thaw}[heard["ask"]]()
            self.say(done=True, result=result if isinstance(result, dict) else None)
        assert heard.get("passed"), heard.get("failed")


@pytest.fixture(scope="module")
def browser():
    made = Browser()
    yield made
    made.close()


@pytest.fixture(scope="module")
def calm(tmp_path_factory):
    """A cluster for the scenarios in which no node dies."""
    made = harness.Cluster(tmp_path_factory.mktemp("calm"), QUICK)
    made.start(3)
    yield made
    made.close()


@pytest.mark.release_check("keeps a browser busy for minutes")
@pytest.mark.xdist_group("browser-calm")  # runs beside the file's other tests
@pytest.mark.parametrize(
    "scenario",
    [
        "pages_on_two_nodes_see_each_other_come_and_go",
        "a_peer_that_stops_its_heartbeats_says_so",
        "a_browser_may_sign_for_itself",
        "filters_show_some_and_leave_out_the_others",
        "a_wrong_endpoint_is_named_and_can_be_corrected",
        "a_wrong_field_is_named_and_nothing_is_sent",
        "what_peers_say_is_text_and_nothing_else",
        "everything_can_be_done_from_the_keyboard",
        "trying_fits_a_phone",
        "a_peer_can_be_looked_up_there_or_gone",
        "the_work_view_names_who_waits_for_whom",
        "odd_fragments_show_a_page",
        "each_view_fits_a_phone_and_everybody",
        "a_printed_view_has_all_of_its_text",
        "forced_colours_show_the_focus_and_the_current_view",
        "who_wants_no_movement_gets_none",
        "a_page_lets_people_talk_and_send_a_tensor",
        "who_cannot_be_talked_to_is_told_why",
        "eight_tabs_of_one_browser_stay_registered",
        "tabs_with_one_identity_are_one_peer",
        "a_page_that_is_online_again_is_registered_at_once",
        "behind_a_proxy_without_websockets_a_page_stays_registered",
        "a_run_can_be_sent_to_others_and_needs_no_node",
        "the_live_page_fits_a_phone_and_needs_no_mouse",
    ],
)
def test_calm(browser, calm, scenario):
    browser.run(scenario, calm)


@pytest.mark.parametrize(
    "scenario",
    [
        "pages_that_call_each_other_at_once_get_one_connection",
        "pages_that_change_their_network_find_another_way",
        "the_caller_and_the_called_page_can_add_video",
    ],
)
def test_calls(browser, calm, scenario):
    browser.run(scenario, calm)


@pytest.mark.parametrize(
    "scenario",
    [
        "a_page_survives_the_death_of_its_node",
        "connected_pages_go_on_when_their_node_dies",
        "of_very_many_peers_the_first_are_shown",
        "when_all_nodes_are_gone_the_page_says_so",
    ],
)
def test_with_deaths(browser, cluster, scenario):
    cluster.options = QUICK
    cluster.start(3)
    browser.run(scenario, cluster)


def test_without_add_ons(browser, cluster):
    cluster.options = ["--add-ons", "off"]
    cluster.start(1)
    browser.run("disabled_add_ons_are_hidden", cluster)
    cluster.add("n1", ["--jobs", "on"])
    browser.run("work_shows_only_nodes_with_the_add_on", cluster)


def test_with_a_dead_node(browser, cluster):
    """Gives n2 no grace period for the peers of a dead node, and n1 a long one. So after n0 dies,
    the two list different peers, which the console must report."""
    cluster.options = QUICK
    for name, grace_s in (("n0", "600"), ("n1", "600"), ("n2", "0")):
        cluster.add(name, ["--orphan-grace", grace_s])
    cluster.wait_all_alive()
    browser.run("the_console_names_a_dead_node_and_what_follows", cluster)


def test_with_troubles_that_pass(browser, cluster):
    """n2 cannot finish its first sync while its seed n0 is frozen. The long --suspicion-min keeps
    frozen nodes from being declared dead."""
    cluster.options = ["--probe-interval", "0.3", "--suspicion-min", "600"]
    cluster.start(2)
    cluster.nodes[0].freeze()
    cluster.nodes[1].freeze()
    last = cluster.add("n2", ["--join-wait", "600", "--client-registrations", "1"])
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        browser.run(
            "the_console_names_each_trouble_at_its_next_poll",
            cluster,
            add_later_release=lambda: later_member.join(last, udp),
        )


def test_with_one_name(browser, cluster, tmp_path):
    first = cluster.add("same")
    cluster.folder = tmp_path / "other"
    cluster.folder.mkdir()
    cluster.add("same", seeds=[first])
    harness.wait_until(lambda: len(first.get("/v1/members").json()["members"]) == 2, 10, "joined")
    browser.run("the_console_names_two_nodes_with_one_name", cluster)


def test_with_a_full_disk(browser, cluster):
    """A directory blocks the file that the node wants to write, which has the effect of a full
    disk."""
    first = cluster.add("n0").wait_converged()
    cluster.add("n1")
    first.stop()
    in_the_way = first.data / "snapshot.tmp"
    in_the_way.mkdir()
    first.start(seeds=cluster.nodes[1:])
    browser.run("the_console_names_a_full_disk_until_there_is_room", cluster, mend=in_the_way.rmdir)


def test_failing_services_are_in_the_headline(browser, cluster):
    node = cluster.add("n0").wait_converged()
    with contextlib.ExitStack() as stack:
        closed = stack.enter_context(socket.socket())
        closed.bind(("127.0.0.1", 0))

        def fail():
            port = closed.getsockname()[1]
            node.register("payments-1", archetypes=["payments"], address="127.0.0.1", port=port,
                          check={"path": "/health"})  # fmt: skip
            words = ["serve", "--archetype", "flaky", "--id", "flaky-1", "--", "false"]
            stack.enter_context(Running([node], *words))

            def both_fail():
                requests.post(node.url("/v1/ask?archetype=flaky"), data="job", timeout=30)
                return node.get("/v1/status").json()["peers_unhealthy"] == 2

            harness.wait_until(both_fail, 30, "the worker has failed enough jobs")

        browser.run("failing_services_are_in_the_headline", cluster, mend=fail)
    harness.wait_until(lambda: len(node.peers()) == 1, 10, "the worker has left")
    assert node.get("/v1/status").json()["peers_unhealthy"] == 1


def test_a_service_that_lost_all_peers_stays_an_outage(browser, cluster):
    """The console and the command use n1, which is not the node that runs the checks."""
    home, other = cluster.start(2)
    home.register("web-1", ["web", "prod"])
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        home.register("payments-1", ["payments", "prod", "go", "eu", "v2"], closed.getsockname()[1],
                      "127.0.0.1", ttl_seconds=10, check={"path": "/"})  # fmt: skip

        def expire():
            harness.wait_until(lambda: list(other.peers()) == ["web-1"], 30, "it has expired")
            table = harness.aurora("--node", other.url(""), "services").splitlines()
            assert ["payments", "down", "0", "0", "0", "0"] in [row.split()[:6] for row in table]
            assert other.metric("aurora_service_down") == 4

        browser.run("a_service_that_lost_all_peers_stays_an_outage", cluster, mend=expire)


def test_only_administrators_learn_the_paths_of_a_node(cluster):
    node = cluster.add("n0")
    status = node.get("/v1/status")
    assert status.json()["supervisor"] == "manual"
    assert str(node.data) not in status.text
    assert node.get("/v1/usage").json()["launch"]["data"] == str(node.data)


def test_with_a_relay(browser, cluster, coturn, tmp_path):  # noqa: F811
    relay = coturn("north")
    cluster.options = ["--turn-secret-file", harness.secret_file(tmp_path / "turn", "north")]
    cluster.start(2)
    cluster.nodes[0].register("t", archetypes=["turn"], address="127.0.0.1", port=relay.port)
    cluster.wait_views_equal()
    browser.run("pages_that_may_only_use_a_relay_reach_each_other", cluster)


TWO_THAT_ARE_ONE = """<!doctype html><title>the same peer twice</title><script type="module">
import { DiscoveryClient } from '%(node)s/clients/web/aurora.js';
const client = await DiscoveryClient.create({ endpoints: '%(node)s', identity: true });
await client.startHeartbeat();
if (self === top) document.body.append(Object.assign(document.createElement('iframe'),
                                                     { src: location }));
</script>"""


def test_a_peer_ends_with_its_browser(cluster, tmp_path):
    node = cluster.add("n0")
    (tmp_path / "page.html").write_text(TWO_THAT_ARE_ONE % {"node": node.url("")})
    requested = threading.Event()
    server = pages.served(tmp_path, on_request=requested.set)
    with server as url, pages.shown(f"{url}/page.html", tmp_path):
        # Chromium's own start takes most of the time on a busy machine, and is not under test.
        assert requested.wait(START_TIMEOUT_S), "Chromium has started"
        harness.wait_until(lambda: node.metric("aurora_http_connects") == 2, 20, "both are there")
        harness.wait_until(lambda: len(node.peers()) == 1, 5, "they are one peer")
    harness.wait_until(lambda: not node.peers(), 5, "the browser was ended")
