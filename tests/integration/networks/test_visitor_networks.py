# SPDX-License-Identifier: Apache-2.0
"""Visitors on every ordinary network reach each other through a public site."""

from __future__ import annotations

import contextlib
import json
import re
from typing import Iterator

import pytest

import site_config
from call_lab import in_release_check
from harness import wait_until
from internet import NETWORKS
from network_lab import ALLOCATIONS_MAX, TURN_PORT, Site, site_fixture, sites  # noqa: F401
from rtc_peers import TIMEOUT_S, PeerError

pytestmark = pytest.mark.extended("needs root, browsers, HAProxy and coturn", minutes=1)

# One host is the harder case, because both sides of a call then use the same coturn.
one_host = pytest.mark.parametrize("site", [1], indirect=True)
further = pytest.mark.release_check("starts further browsers")
RELAYED = [network for network in NETWORKS if network != "home NAT"]


def assert_relayed_call(site: Site, caller: tuple[str, str], callee: tuple[str, str]) -> None:
    before = site.allocations()
    site.peer(*caller).connect(site.peer(*callee).id).ping()
    assert site.allocations() - before, "these networks should have no direct path"


@one_host
@pytest.mark.parametrize("browser", ["chromium", in_release_check("firefox")])
def test_direct_call_allocates_no_relay(site: Site, browser: str) -> None:
    site.direct_call(browser, "chromium neighbour")


@one_host
@pytest.mark.parametrize("network, other", zip(RELAYED, RELAYED[2:] + RELAYED[:2]))
@pytest.mark.parametrize("program", ["chromium", in_release_check("firefox"),
                                     in_release_check("python")])  # fmt: skip
def test_networks_connect(site: Site, program: str, network: str, other: str) -> None:
    assert_relayed_call(site, (program, network), ("chromium", other))


@one_host
@pytest.mark.parametrize("program", ["chromium", in_release_check("firefox"),
                                     in_release_check("python")])  # fmt: skip
def test_the_node_counts_each_outcome(site: Site, program: str) -> None:
    def count(outcome: str) -> int:
        status = json.loads(site.servers[0].aurora("status", "--json"))
        return int(status.get("calls_last_hour", {}).get(outcome, 0))

    def call_absent_peer() -> None:
        with pytest.raises(PeerError):
            site.peer(program, "home NAT").connect("absent")

    for outcome, call in {
        "relayed": lambda: assert_relayed_call(site, (program, "home NAT"), ("chromium", "no UDP")),
        "direct": lambda: site.direct_call(program, "chromium neighbour"),
        "failed": call_absent_peer,
    }.items():
        before = count(outcome)
        call()
        wait_until(lambda: count(outcome) > before, TIMEOUT_S, f"a {outcome} call is counted")


@further
@one_host
@pytest.mark.parametrize("browser", ["chromium", "firefox"])
@pytest.mark.parametrize("network", ["symmetric NAT", "dual stack"])
def test_quotas_allow_for_a_browsers_allocations(site: Site, browser: str, network: str) -> None:
    """These networks reach every URL, so they need the most."""
    peer = site.peer(browser, network)
    servers = site.get("/v1/ice", site.servers[0])["ice_servers"]
    before = site.allocations()
    peer.runtime.evaluate(f"""
        const rtc = window.rtc = new RTCPeerConnection({{ iceServers: {json.dumps(servers)} }});
        rtc.createDataChannel('');
        await rtc.setLocalDescription();
        await new Promise((done) => {{ rtc.onicecandidate = (e) => e.candidate || done(); }});""")
    count = len(site.allocations() - before)
    peer.runtime.evaluate("rtc.close()")
    print(f"{count} allocations")
    assert 0 < count <= ALLOCATIONS_MAX


@further
@one_host
def test_python_programs_behind_symmetric_nats(site: Site) -> None:
    assert_relayed_call(site, ("python", "symmetric NAT"), ("python other", "symmetric NAT"))


@further
@one_host
@pytest.mark.parametrize("browser", ["chromium", "firefox"])
@pytest.mark.parametrize("other", ["chromium", "firefox"])
def test_direct_call_gets_relays_after_a_move(site: Site, browser: str, other: str) -> None:
    channel = site.direct_call(f"{browser} calling {other}", other)
    site.move(channel, "only port 443")


@further
@one_host
def test_class_of_twelve_connects_through_relays(site: Site) -> None:
    others = [site.peer("chromium", "symmetric NAT") for _ in range(5)]
    channels = []
    for _ in range(12):
        pupil = site.peer("chromium", "no UDP")
        channels += [wait() for wait in [pupil.start_connect(other.id) for other in others]]
    for channel in channels:
        channel.ping()
    assert len(site.allocations()) >= len(channels)


@contextlib.contextmanager
def only_relay(site: Site, index: int) -> Iterator[None]:
    """The other coturns get no packet that is longer than a node's check, so they stay listed."""
    others = [server for server in site.servers if server is not site.servers[index]]
    with contextlib.ExitStack() as stack:
        for server in others:
            server.nft(f"""table ip silent {{ chain input {{ type filter hook input priority 0
                udp dport {TURN_PORT} ip length > 48 drop
                tcp dport {TURN_PORT} ip length > 72 drop; }}; }}""")
            stack.callback(server.nft, "delete table ip silent")
        yield


@further
@pytest.mark.parametrize("program", ["chromium", "firefox", "python"])
def test_any_one_of_three_relays_suffices(site: Site, program: str) -> None:
    for index, server in enumerate(site.servers):
        with only_relay(site, index):
            assert_relayed_call(site, (program, "only port 443"), (program, "no UDP"))
            assert len(site.relay_urls(server)) == 9
            site.close_peers()


@one_host
def test_guides_page_uses_the_hosts_in_every_order(site: Site) -> None:
    (endpoints,) = re.findall(r"(?s)endpoints: (.*?),\s+apiKey", site_config.page(""))
    orders = site.runtime("chromium", "home NAT").evaluate(
        f"return Array.from({{ length: 500 }}, () => String({endpoints}))")  # fmt: skip
    assert len(set(orders)) == 6


@further
def test_guides_page_connects_again_after_back(site: Site) -> None:
    """The pages are frames, which get the events of the back/forward cache from this test."""
    staying, leaving = (site.runtime("chromium", name) for name in ("no UDP", "only port 443"))

    def wait_for_greetings(count: int) -> None:
        script = "return frames[0].document.getElementById('log')?.textContent ?? ''"
        wait_until(lambda: leaving.evaluate(script).count("hello from") == count, TIMEOUT_S,
                   f"greeting {count} arrives")  # fmt: skip

    def wait_for_visitors(count: int) -> None:
        for server in site.servers:
            wait_until(lambda: len(site.get("/discover?archetype=browser", server)["peers"])
                       == count, TIMEOUT_S, f"{count} visitors are listed")  # fmt: skip

    def dispatch(event: str) -> None:
        leaving.evaluate(
            f"frames[0].dispatchEvent(new PageTransitionEvent('{event}', {{ persisted: true }}))")

    for count, browser in enumerate((staying, leaving), 1):
        browser.evaluate("document.body.appendChild(document.createElement('iframe')).srcdoc = "
                         + json.dumps(site_config.page(site.token)))  # fmt: skip
        wait_for_visitors(count)
    wait_for_greetings(1)
    dispatch("pagehide")
    leaving.evaluate("frames[0].document.dispatchEvent(new Event('freeze'))")
    wait_for_visitors(1)
    dispatch("pageshow")
    wait_for_greetings(2)
