# SPDX-License-Identifier: Apache-2.0
"""Follows the recipes for PeerJS, y-webrtc, Trystero and WebTorrent on a public site of one host,
between two browsers that have no direct path."""

from __future__ import annotations

import json
import re
import shlex
from typing import Any, Iterator

import pytest

import manual
import npm
from harness import wait_until
from network_lab import Site
from network_lab import sites  # noqa: F401 (fixture)
from recipe_lab import (ICE_RESPONSES, Page, browserified, bundled, default_token, node_stopped,
                        set_visitors_token)
from rtc_peers import TIMEOUT_S
from site_templates import TEMPLATES, replaced

pytestmark = pytest.mark.extended("needs root, a browser, HAProxy and coturn", minutes=1)

RELEASE_CHECK = pytest.mark.release_check("a further library or setting")
RECIPES = ["peerjs", "y-webrtc", *(pytest.param(name, marks=RELEASE_CHECK) for name in (
    "trystero-ws-relay", "trystero-torrent", "webtorrent"))]  # fmt: skip
NEEDS_ID = {"peerjs", "webtorrent"}  # the second page's URL has what the first one printed
SLEEP_MS = 13 * 3600 * 1000  # longer than TURN credentials last


@pytest.fixture
def site(sites: Any) -> Iterator[Site]:  # noqa: F811
    """A site that admits anonymous visitors."""
    shared = sites(1)
    set_visitors_token(shared, default_token(shared))
    yield shared
    for browser in shared.runtimes.values():
        browser.evaluate("""document.querySelectorAll('iframe').forEach((frame) => frame.remove());
            return null;""")


def wait_for_offers(seeder: Page) -> None:
    """WebTorrent drops both connections if the offers of two pages cross, and tries again only
    after two minutes. So the next page must start after the seeder has sent its offers."""
    wait_until(lambda: any('"offers"' in text for text in seeder.evaluate("seen.sent.splice(0)")),
               TIMEOUT_S, "the seeder's offers")  # fmt: skip


def wait_until_offers_are_sent(page: Page) -> None:
    """Trystero dates an offer once it has its candidates. One that is still gathering them with
    old credentials would thus look new after the next sleep. Each offer has one data channel."""
    def are_sent() -> bool:
        offer_count, sent = page.evaluate("[seen.channelCount, seen.sent]")
        return offer_count == len({offer["offer_id"] for text in sent
                                   for offer in json.loads(text).get("offers", ())})  # fmt: skip

    wait_until(are_sent, TIMEOUT_S, "the page has sent all its offers")


def meet(site: Site, recipe: str, script: str) -> tuple[Page, Page, str]:
    """Returns two pages that have exchanged data, and the first one's ID. That page can send no
    UDP, so it depends on its own credentials."""
    first = Page(site.runtime("chromium", "only port 443"), script)
    first_id = first.wait_printed("online as ") if recipe in NEEDS_ID else ""
    if recipe == "webtorrent":
        wait_for_offers(first)
    second = Page(site.runtime("chromium", "symmetric NAT"), script, first_id)
    second.wait_printed("hello from ")
    if recipe != "webtorrent":
        first.wait_printed("hello from ")
    return first, second, first_id


@pytest.mark.parametrize("recipe", RECIPES)
def test_a_new_page_reaches_one_that_outlived_sleep_and_a_restart(site: Site, recipe: str) -> None:
    script = bundled(manual.example(f"libraries-{recipe}"))
    first, second, first_id = meet(site, recipe, script)
    old_usernames = set(first.evaluate("seen.usernames"))
    assert old_usernames
    second.close()
    first.wait_renewed(SLEEP_MS)
    if recipe == "trystero-torrent":
        wait_until_offers_are_sent(first)
    first.wait_renewed(SLEEP_MS)  # makes Trystero discard an offer from before the first renewal
    if recipe == "webtorrent":  # shortens its random delay of up to five minutes
        first.evaluate("{ const { random } = Math; Math.random = () => random() / 100; } null")
    with node_stopped(site):
        pass
    if recipe == "peerjs":
        assert first.wait_printed("online as ", 2) == first_id
    if recipe == "webtorrent":
        wait_for_offers(first)

    third = Page(second.browser, script, first_id)
    third.wait_printed("hello from ")
    assert set(first.evaluate("seen.usernames")) - old_usernames
    third.close()
    first.close()


def test_a_page_that_starts_while_the_node_is_down_gets_its_relays(site: Site) -> None:
    script = bundled(manual.example("libraries-peerjs"))
    with node_stopped(site):
        first = Page(site.runtime("chromium", "only port 443"), script)
        first.wait_printed("aurora: got no TURN servers")
        first.wait_printed("network")
    first_id = first.wait_printed("online as ")
    wait_until(lambda: first.evaluate(ICE_RESPONSES), TIMEOUT_S, "the page tries again")
    second = Page(site.runtime("chromium", "symmetric NAT"), script, first_id)
    second.wait_printed("hello from ")
    second.close()
    first.close()


def test_a_plain_script_reaches_a_page_that_browserify_has_built(site: Site) -> None:
    script = replaced(r"(?m)^import .*", "", manual.example("libraries-peerjs"))
    script = replaced(r"(?<=main\(\) \{)", manual.example("libraries-without-modules"), script)
    built = browserified(f"const {{ Peer }} = require('peerjs');{script}")
    library = (npm.PACKAGES / "peerjs/dist/peerjs.min.js").read_text()
    first = Page(site.runtime("chromium", "only port 443"), built, script_type="text/javascript")
    second = Page(site.runtime("chromium", "symmetric NAT"), f"{library}</script><script>{script}",
                  first.wait_printed("online as "), script_type="text/javascript")  # fmt: skip
    for page in (first, second):
        page.wait_printed("hello from ")
    second.close()
    first.close()


@pytest.mark.parametrize("recipe", RECIPES)
def test_a_site_that_requires_a_token(site: Site, recipe: str) -> None:
    """Also imports ice.js from the site."""
    set_visitors_token(site, "none")
    token = site.servers[0].aurora(*shlex.split(manual.example("libraries-token"))[2:])
    rows = re.findall(r"(?m)^\| .* \| `(.*TOKEN.*?)`", manual.page("libraries-token"))
    call, key, query = (row.replace("TOKEN", token) for row in rows)
    script = replaced(r"loadIceConfig\(.*\)", call, manual.example(f"libraries-{recipe}"))
    script = replaced("import { loadIceConfig }.*", manual.example("libraries-import"), script)
    if recipe == "peerjs":
        script = replaced("secure: true", f"secure: true, {key}", script)
    else:
        script = replaced("wss://[^']*", rf"\g<0>{query}", script)
    first, second, _ = meet(site, recipe, bundled(script))
    first.close()
    second.close()


@RELEASE_CHECK
@pytest.mark.parametrize("version, package", [("0.25", "trystero-torrent-0.25"),
                                              ("0.26", "@trystero-p2p/torrent")])  # fmt: skip
def test_idle_trystero_pages_stay_within_the_quotas(site: Site, version: str, package: str) -> None:
    """Measures one page, and compares it with the reference's table."""
    (row,) = re.findall(rf"(?m)^\| {version} \| (\d+) \| (\d+) \| (\d+) \|$",
                        (manual.DOCS / "reference/relays.md").read_text())  # fmt: skip
    connection_count, documented_count, page_count = map(int, row)
    (server,) = site.servers
    script = bundled(manual.example("libraries-trystero-torrent"),
                     {"@trystero-p2p/torrent": package})  # fmt: skip
    browser = site.runtime(f"chromium {version}", "dual stack")
    before = site.allocations()
    page = Page(browser, script)
    gathered = "seen.connections.filter((each) => each.iceGatheringState === 'complete').length"
    wait_until(lambda: page.evaluate(gathered) >= connection_count, TIMEOUT_S, "the page is idle")
    allocation_count = len(site.allocations() - before)
    sockets = site.devices[browser].run("ss", "-Htn", "state", "established", "dport = 443")
    https_count = len(sockets.splitlines())
    print(f"{package}: {page.evaluate('seen.connections.length')} RTCPeerConnections, "
          f"{allocation_count} allocations, {https_count} connections to port 443")  # fmt: skip
    page.close()

    (quota,) = re.findall(r"user-quota=(\d+)", (TEMPLATES / "turnserver.conf").read_text())
    (https_max,) = re.findall(r"sc0_conn_cur gt (\d+)", server.files.haproxy.read_text())
    assert allocation_count == documented_count
    assert page_count * allocation_count <= int(quota)
    assert page_count * https_count <= int(https_max)
