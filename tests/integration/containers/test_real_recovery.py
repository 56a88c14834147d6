# SPDX-License-Identifier: Apache-2.0
"""The guide's service behind Traefik, when its host's address comes late or its engine restarts."""

from typing import Iterator

import pytest

from guide_site import GuideSite, expect, guide_service, guide_site, up
from manual import example

pytestmark = [
    pytest.mark.extended("needs root, Docker Engine, Compose and Traefik", minutes=2),
    pytest.mark.release_check("starts container engines"),
]


@pytest.fixture(name="site")
def started_site() -> Iterator[GuideSite]:
    with guide_site() as site:
        for host in site.hosts:
            site.start_aurora(host)
        up(site.h1, "edge", {"traefik": site.traefik()})
        yield site


def test_a_service_returns_after_a_boot_with_a_late_address(site: GuideSite) -> None:
    host = site.h2
    host.do(example("late-address").replace("sudo ", ""))
    up(host, "shop", {"web": guide_service(host, "shop")})
    expect(lambda: site.request("shop"), "shop@h2:80")

    host.cut_power()
    # As with a VPN, the host has another address and a default route from the start.
    host.do(f"ip address del {host.address}/24 dev eth0\n"
            "ip link add wan type veth peer name modem; ip link set modem up; ip link set wan up\n"
            "ip address add 192.0.2.2/24 dev wan; ip route replace default via 192.0.2.1")
    site.spawn(host, "node")
    # The node remembers h1 and cannot send to it. It is not ready, but must still accept writes.
    expect(lambda: '"cut-off"' in host.get("http://127.0.0.1:4780/ready")[1], True)
    site.spawn(host, "containers")
    host.start_engine()
    expect(lambda: "warning: container shop-web-1" in host.log("containers"), True)
    expect(lambda: site.request("shop"), "404")
    host.do(f"ip address add {host.address}/24 dev eth0")
    site.wait_ready(host)
    expect(lambda: host.log("containers").count("is registered"), 3)
    expect(lambda: site.request("shop"), "shop@h2:80")


def test_a_service_stays_listed_through_live_restore(site: GuideSite) -> None:
    """Engines before version 25 do not reset the health, so only later ones can fail this."""
    host = site.h2
    host.write("/etc/docker/daemon.json", '{"live-restore": true}')
    host.stop_engine()
    host.start_engine()
    # Only the first probe passes, so a restored container's health remains "starting".
    check = {"test": "mkdir /probed", "interval": "1s", "retries": 9999}
    up(host, "shop", {"web": {**guide_service(host, "shop"), "healthcheck": check}})
    expect(lambda: site.request("shop"), "shop@h2:80")

    host.stop_engine()
    host.start_engine()
    print(host.do("docker version -f '{{.Server.Version}}'; docker ps"))
    for index, marker in enumerate(["first", "second"], 1):
        up(host, marker, {"web": guide_service(host, marker, index)})
        expect(lambda: site.request(marker), f"{marker}@h2:80")
        assert site.request("shop") == "shop@h2:80"
        site.restart(host, "containers")
    assert "is deregistered" not in host.log("containers")
