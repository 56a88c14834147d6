# SPDX-License-Identifier: Apache-2.0
"""The real Traefik routes to 40 services with the one URL from the manual. It runs in its own
network namespace, so it can use the printed port. One Caddy plays all peers."""

from __future__ import annotations

import pathlib
from typing import Any, Iterator, Set, Tuple

import pytest

import conda
from certificates import Authority
from harness import wait_until
from manual import example
from own_network import own_loopback
from test_dns import Town
from test_upstreams import VERSIONS

pytestmark = pytest.mark.extended("needs programs from conda-forge")

NAMES = [f"billing-service-{i}" for i in range(37)] + ["api.v2", "ORDERS", "under_score"]
CADDY = """{{
    admin off
    auto_https off
    servers {{
        protocols h1 h2 h2c
    }}
}}
http://:8080 {{
    respond "{{http.request.local.host}} {{scheme}} {{http.request.proto}}"
}}
https://:8443 {{
    tls {chain} {key}
    respond "{{http.request.local.host}} {{scheme}} {{http.request.proto}}"
}}
"""
TRAEFIK = """  providersThrottleDuration: 10ms
entryPoints: {{all: {{address: "127.0.0.1:8003"}}}}
global: {{checkNewVersion: false}}
serversTransport: {{rootCAs: [{authority}]}}
"""


class Fleet(Town):
    def run(self, caddy: pathlib.Path, traefik: pathlib.Path) -> None:
        authority = Authority(self.folder / "authority")
        chain, key = authority.sign("peers", "IP:127.0.0.1")
        self.start("env", f"HOME={self.folder}", caddy, "run", "--adapter", "caddyfile",
                   "--config", self.write(CADDY.format(chain=chain, key=key)))  # fmt: skip
        static = f"checked 127.0.0.1:8443 check=https ca={authority.file} interval=1"
        self.node = self.start_node("n0", ["--http", "127.0.0.1:4780", "--service", static])
        printed = example("traefik-http").replace("/v1/traefik", "/v1/traefik?domain=example.com")
        file = self.write(printed + TRAEFIK.format(authority=authority.file))
        self.start(traefik, f"--configFile={file.rename(self.folder / 'traefik.yml')}")

    def add(self, peer: str, name: str, address: str, port: int = 8080, **metadata: Any) -> None:
        assert self.node.register(peer, [name], port, address, metadata=metadata).status_code == 200

    def fetch(self, name: str) -> Tuple[int, str]:
        host = {"Host": f"{name.lower()}.example.com"}
        response = self.node.session.get("http://127.0.0.1:8003/", headers=host, timeout=5)
        return response.status_code, response.text

    def wait_served(self, name: str, wanted: Set[str]) -> None:
        wait_until(lambda: wanted <= {self.fetch(name)[1] for _ in range(6)}, 30, f"{name} is up")


@pytest.fixture(scope="module", name="fleet")
def fixture_fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    caddy, traefik = (conda.program(name, VERSIONS[name]) for name in ("caddy", "traefik"))
    if caddy is None or traefik is None:
        pytest.skip("the proxies are in conda-forge, and there is no micromamba here")
    try:
        with own_loopback():
            fleet = Fleet(tmp_path_factory.mktemp("traefik"))
            with fleet.stack:
                fleet.run(caddy, traefik)
                yield fleet
    except PermissionError as error:
        pytest.skip(f"no network namespaces here: {error}")


def test_forty_new_services_are_routed_by_name(fleet: Fleet) -> None:
    fleet.wait_served("checked", {"127.0.0.1 https HTTP/2.0"})
    for i, name in enumerate(NAMES):
        for j in (1, 2):
            fleet.add(f"{name}-{j}", name, f"127.0.{j}.{i + 1}")
    for i, name in enumerate(NAMES):
        fleet.wait_served(name, {f"127.0.{j}.{i + 1} http HTTP/1.1" for j in (1, 2)})


def test_peers_declare_their_scheme(fleet: Fleet) -> None:
    fleet.add("secure-1", "secure", "127.0.0.1", 8443, scheme="https")
    fleet.add("grpc-1", "grpc", "127.0.0.1", scheme="h2c")
    fleet.add("other-1", "other", "127.0.0.1", scheme="gopher")
    fleet.wait_served("secure", {"127.0.0.1 https HTTP/2.0"})
    fleet.wait_served("grpc", {"127.0.0.1 http HTTP/2.0"})
    fleet.wait_served("other", {"127.0.0.1 http HTTP/1.1"})


def test_traffic_follows_the_weights(fleet: Fleet) -> None:
    fleet.add("canary", "weighted", "127.0.0.3")
    assert fleet.node.register("stable", ["weighted"], 8080, "127.0.0.4", weight=4).ok
    fleet.wait_served("weighted", {f"127.0.0.{i} http HTTP/1.1" for i in (3, 4)})
    served = [fleet.fetch("weighted")[1] for _ in range(50)]
    assert 8 <= served.count("127.0.0.3 http HTTP/1.1") <= 12


def test_odd_peers_do_not_disable_the_others(fleet: Fleet) -> None:
    for i, address in enumerate(["::1%lo", "::1%a b", "127.0.0.9%@x/y?", "::ffff:127.0.0.9"]):
        fleet.add(f"odd-{i}", "odd", address)
    for i, name in enumerate(["a@b", "a`b", "a b", "é", ".", "a..b", "Odd-", "odd-", "0", "tls"]):
        fleet.add(f"named-{i}", name, "127.0.0.9")
    fleet.add("odd-good", "odd", "127.0.0.7")
    fleet.wait_served("odd", {"127.0.0.7 http HTTP/1.1"})


def test_last_service_disappears_with_its_last_peer(fleet: Fleet) -> None:
    fleet.add("last-1", "last", "127.0.0.8")
    fleet.wait_served("last", {"127.0.0.8 http HTTP/1.1"})
    fleet.node.kill()
    fleet.start_node("empty", ["--http", "127.0.0.1:4780"])
    wait_until(lambda: fleet.fetch("last")[0] == 404, 30, "Traefik accepts the empty list")
