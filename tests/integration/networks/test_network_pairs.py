# SPDX-License-Identifier: Apache-2.0
"""Calls between every pair of networks, from pages that may use a camera. Their candidates contain
private addresses, which the relay refuses."""

from __future__ import annotations

import itertools
import re
from typing import Any, Iterator

import pytest

import manual
from harness import wait_until
from internet import NETWORKS
from network_lab import Site
from network_lab import sites  # noqa: F401 (fixture)
from recipe_lab import Page, bundled, default_token, set_visitors_token
from releases import ROOT
from rtc_peers import TIMEOUT_S, Runtime
from site_templates import replaced

pytestmark = [pytest.mark.extended("needs root, browsers, HAProxy and coturn", minutes=1),
              pytest.mark.release_check("starts a full Chromium in each network")]  # fmt: skip

BROWSER = "chromium camera"
ATTEMPTS = {True: 5, False: 20}  # until a call connects, or fails, as expected
# The lab's networks, by their names in the manual.
NAMES = {"Home NAT": "home NAT", "Symmetric NAT": "symmetric NAT", "No UDP": "no UDP",
         "Only TLS on port 443": "only port 443", "Dual stack": "dual stack",
         "IPv6 with NAT64": "NAT64"}  # fmt: skip
# Makes a page signal its relay candidates a second late, as if its relay were far away.
SLOW_RELAY = """
    const { addEventListener } = RTCPeerConnection.prototype;
    RTCPeerConnection.prototype.addEventListener = function (type, listener, ...rest) {
      const late = (event) => event.candidate?.type === 'relay'
        ? setTimeout(listener, 1000, event) : listener(event);
      addEventListener.call(this, type, type === 'icecandidate' ? late : listener, ...rest);
    };
    return null;"""


@pytest.fixture(scope="module")
def site(sites: Any) -> Site:  # noqa: F811
    shared: Site = sites(1)
    set_visitors_token(shared, default_token(shared))
    return shared


@pytest.fixture(autouse=True)
def closed_peers(site: Site) -> Iterator[None]:
    yield
    site.close_peers()


@pytest.fixture(scope="module")
def y_webrtc() -> str:
    return bundled(manual.example("libraries-y-webrtc"))


def manual_section() -> str:
    page = (ROOT / "docs/reference/relays.md").read_text()
    return page.split("\n## Pairs of networks\n")[1].split("\n## ")[0]


def pairs_that_fail() -> list[set[str]]:
    """Returns the pairs in the manual's table."""
    
    rows = re.findall(r"(?m)^\| (.+) \| (.+) \|$", manual_section())[1:]
    return [{NAMES[one], NAMES[other]} for one, other in rows]


@pytest.mark.parametrize("program", [BROWSER, "firefox camera", "python"])
def test_a_private_candidate_does_not_end_a_call(site: Site, program: str) -> None:
    """The phone can pair the office's private address only with its relay, which refuses it."""
    site.runtime("chromium slow camera", "only port 443").evaluate(
        f"if (window.isSlow) return null; window.isSlow = true; {SLOW_RELAY}")  # fmt: skip
    for order in (1, -1):
        phone = site.peer(program, "NAT64")
        office = site.peer("chromium slow camera", "only port 443")
        caller, callee = (phone, office)[::order]
        caller.connect(callee.id).ping()


@pytest.mark.parametrize("network", [name for name, kind in NETWORKS.items() if kind.has_ipv4])
def test_the_browsers_reveal_their_private_addresses(site: Site, network: str) -> None:
    assert " 192.168." in site.runtime(BROWSER, network).evaluate("""
        const rtc = new RTCPeerConnection();
        rtc.createDataChannel('');
        await rtc.setLocalDescription();
        await new Promise((done) => { rtc.onicecandidate = (e) => e.candidate || done(); });
        const { sdp } = rtc.localDescription;
        rtc.close();
        return sdp;""")


@pytest.mark.parametrize("first, second", itertools.product(NETWORKS, repeat=2))
def test_a_room_connects(site: Site, first: str, second: str) -> None:
    """Two members in the same network share its browser, and so a LAN."""
    room, endpoints = f"room-{next(site.peer_numbers)}", [f"https://{site.servers[0].name}"]
    members = [site.runtime(BROWSER, network).member(f"{room}-{index}", endpoints, room)
               for index, network in enumerate((first, second))]  # fmt: skip
    site.peers += members
    for member in members:
        channels, _ = wait_until(member.open_channels, TIMEOUT_S, "the other member joins")
        channels[0][1].ping()


def y_webrtc_connects(script: str, browsers: list[Runtime]) -> bool:
    """Waits for the greetings of two new pages, or for a closed connection."""
    pages = [Page(browser, script) for browser in browsers]

    def outcome() -> str | None:
        if all(page.printed("hello from ") for page in pages):
            return "connected"
        is_closed = "seen.connections.some((each) => each.signalingState === 'closed')"
        return "failed" if any(page.evaluate(is_closed) for page in pages) else None

    try:
        return bool(wait_until(outcome, TIMEOUT_S, "the call's outcome")[0] == "connected")
    finally:
        for page in pages:
            page.close()


@pytest.mark.parametrize("first, second", itertools.permutations(NETWORKS, 2))
def test_y_webrtc_connects_unless_the_manual_names_the_pair(
    site: Site, y_webrtc: str, first: str, second: str
) -> None:
    """The relay's refusal races with the next candidate, and a busy machine can reverse the usual
    result. So each pair has several attempts."""
    browsers = [site.runtime(BROWSER, network) for network in (first, second)]
    expected = {first, second} not in pairs_that_fail()
    assert expected in (y_webrtc_connects(y_webrtc, browsers) for _ in range(ATTEMPTS[expected]))


def test_y_webrtc_connects_those_pairs_without_trickle(site: Site) -> None:
    (option,) = re.findall(r"`(peerOpts: .*?)`", manual_section())
    script = bundled(replaced("peerOpts: { config }", option, manual.example("libraries-y-webrtc")))
    for pair in pairs_that_fail():
        for order in itertools.permutations(sorted(pair)):
            assert y_webrtc_connects(script, [site.runtime(BROWSER, one) for one in order])
