# SPDX-License-Identifier: Apache-2.0
"""The firewall test of /demo names exactly the ports that a provider's firewall has closed."""

from __future__ import annotations

import json

import pytest

from call_lab import in_release_check
from harness import wait_until
from network_lab import TURN_PORT, Site, site_fixture, sites  # noqa: F401 (fixtures)
from rtc_peers import TIMEOUT_S

pytestmark = pytest.mark.extended("needs root, browsers, HAProxy and coturn")
one_host = pytest.mark.parametrize("site", [1], indirect=True)
browsers = pytest.mark.parametrize("browser", ["chromium", in_release_check("firefox")])
slow = pytest.mark.release_check("waits for timeouts")


def expect_failures(site: Site, browser: str, expected: list[str], **overrides: str) -> None:
    """A busy machine can make a probe time out, so this tries again."""
    servers = [one | overrides for one in site.get("/v1/ice", site.servers[0])["ice_servers"]]

    def is_as_expected() -> bool:
        results = site.runtime(browser, "home NAT").evaluate(f"""
            const {{ probeServers }} = await import('/clients/web/pages/ice_probe.js');
            return Promise.all(probeServers({json.dumps(servers)}).map((one) => one.result));""")
        print(results)
        assert len(results) == 5
        texts = [result["text"] for result in results if result["state"] != "ok"]
        return len(texts) == len(expected) and all(map(str.__contains__, texts, expected))

    wait_until(is_as_expected, TIMEOUT_S, f"the failures are {expected}")


@one_host
@browsers
def test_open_ports_pass(site: Site, browser: str) -> None:
    expect_failures(site, browser, [])


@one_host
def test_wrong_secret_is_not_taken_for_a_closed_port(site: Site) -> None:
    expect_failures(site, "chromium", [*["secret"] * 3, "working relay"], credential="wrong")


@one_host
@browsers
@pytest.mark.parametrize("ports, expected", [
    ("udp dport 49152-65535", ["Open UDP ports 49152–65535 on host1.example.net"]),
    pytest.param("udp dport 3478", ["Open UDP port 3478", "needs STUN"], marks=slow),
    pytest.param(f"th dport {TURN_PORT}",
                 [f"Open {kind} port {TURN_PORT}" for kind in ("UDP", "TCP")], marks=slow),
])  # fmt: skip
def test_closed_port_is_named(site: Site, browser: str, ports: str, expected: list[str]) -> None:
    """Like most providers' firewalls, this one admits replies to the host's own packets."""
    server = site.servers[0]
    server.nft(f"""table ip closed {{ chain input {{ type filter hook input priority 0
        ip saddr 198.51.100.0/24 {ports} ct state new drop; }}; }}""")
    try:
        expect_failures(site, browser, expected)
    finally:
        server.nft("delete table ip closed")
