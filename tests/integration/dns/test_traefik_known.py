# SPDX-License-Identifier: Apache-2.0
"""The real Traefik 2 and 3, with hand-written routers and the URLs of the manual."""

import http.server
import json
import pathlib
import re
import subprocess
import threading
from typing import Iterator, Tuple

import pytest

import conda
import manual
from harness import Node, free_port, wait_until
from known import start_instance, stop_instance

pytestmark = [pytest.mark.extended("needs programs from conda-forge"),
              pytest.mark.release_check("needs programs from conda-forge")]

MANUAL = manual.page("traefik-http")
URLS = {"3.7.1": re.findall(r"endpoint: http://[\d.:]+(/v1/traefik\S*)", MANUAL)[0],
        "2.11.2": re.findall(r"For Traefik 2, use `(.*?)`", MANUAL)[0]}
ROUTERS = {"http": {
    "routers": {
        "shop": {"rule": "PathPrefix(`/`)", "service": "shop@http"},
        "api": {"rule": "PathPrefix(`/api`)", "service": "api@http"},
        "pair": {"rule": "PathPrefix(`/pair`)", "service": "pair"},
    },
    "services": {"pair": {"weighted": {"services": [{"name": "blue@http", "weight": 0},
                                                    {"name": "green@http", "weight": 1}]}}},
}}


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(getattr(self.server, "service").encode())

    def log_message(self, *_: object) -> None:
        pass


class Site:
    def __init__(self, node: Node) -> None:
        self.node, self.port = node, free_port()
        self.servers: list[http.server.HTTPServer] = []

    def start(self, name: str, **more: object) -> None:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page)
        setattr(server, "service", name)
        self.servers.append(server)
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        start_instance(self.node, f"{name}-1", name, port=server.server_port, **more)

    def fetch(self, path: str, host: str = "example.com") -> Tuple[int, str]:
        response = self.node.session.get(f"http://127.0.0.1:{self.port}{path}", timeout=5,
                                         headers={"Host": host})
        return response.status_code, response.text

    def wait_served(self, path: str, name: str, host: str = "example.com") -> None:
        wait_until(lambda: self.fetch(path, host) == (200, name), 60, f"{name} serves {path}")


@pytest.fixture(name="site", params=URLS)
def fixture_site(request: pytest.FixtureRequest, node: Node,
                 tmp_path: pathlib.Path) -> Iterator[Site]:
    traefik = conda.program("traefik", request.param)
    if traefik is None:
        pytest.skip("Traefik is in conda-forge, and there is no micromamba here")
    site = Site(node)
    (tmp_path / "routers.yml").write_text(json.dumps(ROUTERS))
    endpoint = node.url(URLS[request.param])
    endpoint += ("&" if "?" in endpoint else "?") + "domain=a-long-name.test"
    with subprocess.Popen([
        traefik, f"--entryPoints.web.address=127.0.0.1:{site.port}",
        f"--providers.file.filename={tmp_path}/routers.yml", "--global.checkNewVersion=false",
        f"--providers.http.endpoint={endpoint}", "--providers.http.pollInterval=100ms",
        "--providers.providersThrottleDuration=10ms",
    ]) as process:
        try:
            yield site
        finally:
            process.kill()
            for server in site.servers:
                server.shutdown()
                server.server_close()


def test_services_without_instances_keep_their_routers(site: Site) -> None:
    for name in ("shop", "api", "blue", "green"):
        site.start(name)
    for path, name in (("/", "shop"), ("/api", "api"), ("/pair", "green")):
        site.wait_served(path, name)
    stop_instance(site.node, "blue-1")
    stop_instance(site.node, "api-1")

    def has_noticed() -> bool:
        assert site.fetch("/pair") == (200, "green")
        status, text = site.fetch("/api")
        assert text != "shop"
        return status == 503

    wait_until(has_noticed, 30, "the API gets 503")
    assert all(has_noticed() for _ in range(50))
    stop_instance(site.node, "shop-1")
    stop_instance(site.node, "green-1")  # leaves services, but no generated router
    wait_until(lambda: site.fetch("/pair")[0] == 503, 30, "Traefik accepts the list")


def test_a_weight_does_not_freeze_the_routing(site: Site) -> None:
    site.start("shop", weight=5)
    site.start("new")
    site.wait_served("/", "shop")
    site.wait_served("/", "new", "new.a-long-name.test")
