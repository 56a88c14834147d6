# SPDX-License-Identifier: Apache-2.0
"""Proxies use peers as servers with the configuration from the manual, also while the node
restarts. Debian 12 has no Traefik, and its nginx cannot read SRV records."""

from __future__ import annotations

import concurrent.futures
import contextlib
import pathlib
import re
import time
import urllib.request
from typing import Dict, Iterator, Set

import pytest

import bulk
import conda
import harness
from harness import wait_until
from manual import example
from own_network import own_loopback
from test_dns import HAPROXY, NGINX, PEERS, Town, through, wait_left

pytestmark = pytest.mark.extended("needs programs from conda-forge")

VERSIONS = {"nginx": "1.31.1", "caddy": "2.11.2", "traefik": "3.7.1"}
PORTS = {"old nginx": 8000, "haproxy": 8001, "caddy": 8002, "traefik": 8003, "nginx": 8004}
# These load balancers look up the peers for each new connection, so requests must wait while the
# node restarts.
WAITING = ["old nginx", "caddy"]

TRAEFIK = """  file: {{filename: {rules}}}
entryPoints: {{all: {{address: "127.0.0.1:8003"}}}}
global: {{checkNewVersion: false}}
"""
RULES = "http: {routers: {all: {rule: PathPrefix(`/`), service: web@http}}}"


class Proxies(Town):
    """Runs a node, two peers, and each reverse proxy under test."""

    def __init__(self, folder: pathlib.Path, programs: Dict[str, pathlib.Path]) -> None:
        super().__init__(folder)
        self.programs = programs

    def begin(self) -> None:
        self.node = self.start_node("n0", ["--http", "127.0.0.1:4780", "--dns", "127.0.0.1:4753"])
        for peer, address in PEERS.items():
            self.serve(peer, address)
        for program, block in [("nginx", "nginx-variable"),
                               (self.programs["nginx"], "nginx-upstream")]:
            text = NGINX.format(folder=self.folder, printed=example(block))
            self.start(program, "-e", "stderr", "-c", self.write(f"user root; {text}"))
        haproxy = HAPROXY.format(folder=self.folder, printed=example("haproxy-backend"), many="")
        self.start("haproxy", "-db", "-f", self.write(haproxy))
        self.start("env", f"HOME={self.folder}", self.programs["caddy"], "run", "--adapter",
                   "caddyfile", "--config", self.write(example("caddy-proxy")))  # fmt: skip
        # Traefik recognises the file's format by its extension.
        rules = self.write(RULES).rename(self.folder / "rules.yml")
        traefik = self.write(example("traefik-http") + TRAEFIK.format(rules=rules))
        self.start(self.programs["traefik"],
                   f"--configFile={traefik.rename(self.folder / 'traefik.yml')}")  # fmt: skip

    def said(self, words: str) -> bool:
        """Returns true if one of the programs has written this."""
        return any(words in path.read_text() for path in self.folder.glob("file-*"))


@contextlib.contextmanager
def running_proxies(folder: pathlib.Path) -> Iterator[Proxies]:
    programs = {name: conda.program(name, version) for name, version in VERSIONS.items()}
    found = {name: path for name, path in programs.items() if path is not None}
    if len(found) < len(programs):
        pytest.skip("the proxies are in conda-forge, and there is no micromamba here")
    try:
        with own_loopback():
            town = Proxies(folder, found)
            with town.stack:
                town.begin()
                yield town
    except PermissionError as error:
        pytest.skip(f"no network namespaces here: {error}")


@pytest.fixture(scope="module", name="town")
def fixture_town(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Proxies]:
    with running_proxies(tmp_path_factory.mktemp("upstreams")) as town:
        yield town


@pytest.fixture(name="own_town")
def fixture_own_town(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Proxies]:
    """Proxies that have seen no other test's changes. Traefik applies a list up to two seconds
    after it has fetched it, so the shared one may still switch to an earlier test's weights."""
    with running_proxies(tmp_path_factory.mktemp("upstreams")) as town:
        yield town


def wait_both(name: str) -> None:
    wait_until(lambda: through(PORTS[name]) == set(PEERS), 20, f"{name} finds both peers")


@pytest.mark.parametrize("name", PORTS)
def test_a_proxy_notices_who_leaves_and_who_comes(town: Proxies, name: str) -> None:
    wait_both(name)
    harness.aurora("deregister", "web-b", AURORA_NODE="http://127.0.0.1:4780")
    try:
        wait_left(lambda: through(PORTS[name]), time.monotonic())
    finally:  # the other tests share this node
        assert town.node.register("web-b", ["web"], 8080, PEERS["web-b"]).status_code == 200
    wait_both(name)


def answer_of(name: str) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{PORTS[name]}/", timeout=20) as answer:
        return str(answer.read().decode())


def test_canary_gets_its_share(town: Proxies) -> None:
    def is_one_in_twenty() -> bool:
        return all(1 <= [answer_of(name) for _ in range(40)].count("web-b") <= 3
                   for name in ("haproxy", "nginx"))  # fmt: skip

    for each in PORTS:
        wait_both(each)
    try:
        assert town.node.register("web-a", ["web"], 8080, PEERS["web-a"], weight=19).ok
        wait_until(is_one_in_twenty, 20, "HAProxy and nginx follow the weights")
    finally:  # the other tests share this node
        assert town.node.register("web-a", ["web"], 8080, PEERS["web-a"]).ok
    for each in PORTS:
        wait_until(lambda: [answer_of(each) for _ in range(12)].count("web-b") >= 4, 20,
                   f"{each} has equal weights again")  # fmt: skip


def test_no_request_fails_while_the_node_restarts(own_town: Proxies) -> None:
    town = own_town
    for name in PORTS:
        wait_both(name)
    for peer in PEERS:
        town.node.wait_saved(peer)
    town.node.kill()
    for words in ["refused) while resolving", "cannot fetch configuration data"]:
        wait_until(lambda: town.said(words), 20, "nginx and Traefik miss the node")
    for name in PORTS.keys() - WAITING:
        assert {answer_of(name) for _ in range(12)} == set(PEERS)
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        waiting = [pool.submit(answer_of, name) for name in WAITING for _ in range(6)]
        town.node.start()
        assert {one.result() for one in waiting} <= set(PEERS)
    for name in PORTS:
        wait_both(name)


@contextlib.contextmanager
def node_down(town: Proxies) -> Iterator[None]:
    for peer in PEERS:
        town.node.wait_saved(peer)
    town.node.kill()
    try:
        yield
    finally:  # the other tests share this node
        town.node.start().wait_converged()


def test_haproxy_keeps_its_servers_during_a_long_outage(town: Proxies) -> None:
    """Shortens the default holds from 30 seconds. A second HAProxy, which lacks the manual's holds
    and has longer defaults than the first, shows when they have run out."""
    with_holds = example("haproxy-backend")
    without_holds = re.sub(r" *hold (timeout|other) .*\n", "", with_holds)
    for port, printed, hold in (8011, with_holds, "1s"), (8012, without_holds, "4s"):
        defaults = f"\n hold timeout {hold}\n hold other {hold}\n timeout retry 200ms\n"
        assert "resolvers aurora\n" in printed
        printed = printed.replace("resolvers aurora\n", f"resolvers aurora{defaults}")
        text = HAPROXY.format(folder=town.folder, printed=printed, many="")
        town.start("haproxy", "-db", "-f", town.write(text.replace(":8001", f":{port}")))
    wait_until(lambda: through(8011) == through(8012) == set(PEERS), 20, "both find the peers")
    with node_down(town):
        wait_until(lambda: not through(8012) & set(PEERS), 30, "the default holds have run out")
        assert through(8011) == set(PEERS)


def test_nginx_may_start_before_the_node(tmp_path: pathlib.Path, town: Proxies) -> None:
    printed = example("nginx-upstream").replace("8004", "8006")
    config = town.write(f"user root; {NGINX.format(folder=tmp_path, printed=printed)}")
    log = town.write("")
    with node_down(town):
        town.start(town.programs["nginx"], "-e", log, "-g", f"error_log {log};", "-c", config)
        wait_until(lambda: "could not be resolved" in log.read_text(), 15, "its query has failed")
    wait_until(lambda: through(8006) == set(PEERS), 8, "nginx has repeated the query")


def test_nginx_has_room_for_800_peers(tmp_path: pathlib.Path, town: Proxies) -> None:
    """Nothing listens at these peers, so nginx tries and logs each server that it knows."""
    ports = range(20000, 20800)
    peer = {"address": "127.0.0.4", "archetypes": ["many"]}
    bulk.register_all(town.node, ({**peer, "peer_id": f"{n:036}", "port": n} for n in ports))
    printed = example("nginx-upstream").replace("=web", "=many").replace("8004", "8005")
    config = town.write(f"user root; {NGINX.format(folder=tmp_path, printed=printed)}")
    log = tmp_path / "error.log"
    town.start(town.programs["nginx"], "-e", log, "-g", f"error_log {log};", "-c", config)

    def tried() -> Set[int]:
        with contextlib.suppress(OSError):
            urllib.request.urlopen("http://127.0.0.1:8005/", timeout=10).close()
        found = re.findall(r"//127.0.0.4:(\d+)", log.read_text()) if log.exists() else []
        return set(map(int, found))

    wait_until(lambda: tried() == set(ports), 30, "nginx tries every peer")
    assert "no memory" not in log.read_text()
