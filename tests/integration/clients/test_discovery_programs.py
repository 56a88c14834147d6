# SPDX-License-Identifier: Apache-2.0
"""Programs that use the libraries for service discovery stay registered, and can always choose."""

import gc
import re
import socket
import sys
import time
import weakref

import pytest

from aurora_p2p import AsyncAuroraP2PClient, AuroraP2PClient
from dialogue import Program
from drivers import kept
from harness import free_port, wait_until
from history_peers import peer_environment
from own_network import own_network  # noqa: F401 (a fixture)
from releases import ROOT
from test_documented_examples import RUN, programs  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs Node.js")

# For each line of input, these print the state and the peers that 200 cached choices have returned.
CHOOSERS = [
    [sys.executable, "-uc", """import sys, aurora_p2p
c = aurora_p2p.AuroraP2PClient(sys.argv[1], port=0, ttl=10)
for _ in sys.stdin:
    ids = sorted({c.choose("db", cached=True).peer_id for _ in range(200)})
    print("=", c.state, int(c.is_registered), *ids)
"""],
    ["node", "--input-type=module", "-e", """import { createInterface } from 'node:readline';
const { DiscoveryClient } = await import(process.env.MODULE);
const c = new DiscoveryClient({ endpoints: process.argv[1], ttlSeconds: 10 });
await c.register();
for await (const _ of createInterface({ input: process.stdin })) {
  const ids = new Set();
  for (let i = 0; i < 200; i++) ids.add((await c.choose('db', { cached: true })).peer_id);
  console.log('=', c.state, Number(c.isRegistered), ...[...ids].sort());
}"""],
]  # fmt: skip


def shows(one, ending):
    one.tell("")
    return one.says("^=").endswith(ending)


def test_cached_choice_follows_health_and_outlasts_the_node_and_the_lease(node):
    for name in "abc":
        node.register(name, ["db"], port=ord(name))
    node.post("/v1/peers/c/health", {"maintenance": True})
    python, web = (Program(*words, node.url(""), env=peer_environment()) for words in CHOOSERS)
    with python, web:
        assert shows(python, "registered 1 a b") and shows(web, "registered 1 a b")
        node.post("/v1/peers/b/health", {"health": "unhealthy"})
        wait_until(lambda: shows(python, " a") and shows(web, " a"), 10, "b is avoided")
        node.kill()
        for one in (python, web):
            wait_until(lambda: shows(one, "lost 0 a"), 20, "the lease has expired")


def test_cached_choice_outlasts_a_node_that_returns_empty(cluster, node):
    node.register("a", ["db"])
    python, web = (Program(*words, node.url(""), env=peer_environment()) for words in CHOOSERS)
    with python, web:
        assert shows(python, " a") and shows(web, " a")
        node.kill()
        empty = cluster.add("empty", ["--http", node.http], seeds=[]).wait_converged()
        wait_until(lambda: empty.metric("aurora_http_watchers") == 2, 20, "both have reconnected")
        assert shows(python, " a") and shows(web, " a")
        empty.register("b", ["db"])
        wait_until(lambda: shows(python, " b") and shows(web, " b"), 10, "the new list is used")


def test_readme_programs_wait_for_the_local_node(own_network, cluster, programs):  # noqa: F811
    for name in ("python", "web"):
        page = (ROOT / "clients" / name / "README.md").read_text()
        language, text = re.search(r"```(python|js)\n(.*?)```", page, re.S).groups()
        assert text.count("\n") < 10
        RUN[language](programs, text)
        programs.all[-1].says("retrying")
    node = cluster.add("n0", ["--http", "127.0.0.1:4780"]).wait_converged()
    wait_until(lambda: len(node.peers(archetype="web")) == 2, 40, "both are registered")
    node.register("db-0", ["db"], port=1, health_report={"maintenance": True})
    node.register("db-1", ["db"], port=5432)
    for one in programs.all:
        one.says("198.51.100.7 5432")
        assert one.process.wait(30) == 0


async def test_python_keeps_a_peer_inside_with_and_after_a_factory(node):
    def create_app():
        client = AuroraP2PClient(node.url(""), "factory", port=0)
        client.start_heartbeat()
        return weakref.ref(client)

    reference = create_app()
    gc.collect()
    options = {"port": 0, "heartbeat_interval": 0.1}
    with reference(), AuroraP2PClient(node.url(""), "sync", **options) as one:
        async with AsyncAuroraP2PClient(node.url(""), "async", **options) as other:
            for name in ("sync", "async"):
                assert node.session.delete(node.url(f"/v1/peers/{name}"), timeout=5).ok
            wait_until(lambda: one.state == other.state == "lost", 10, "heartbeats notice it")
            assert set(node.peers()) == {"factory"}
            assert node.metric("aurora_http_connects") == 1, "`with` attracts no direct messages"
    gc.collect()
    assert reference() is None and not node.peers()


def test_python_discover_returns_maintenance_and_weight(node, made):
    node.register("db-1", ["db"], weight=9, health_report={"maintenance": True})
    [peer] = made([node]).discover("db")
    assert (peer.maintenance, peer.weight) == (True, 9)


def test_state_shows_that_a_checked_peer_has_expired(node, make):
    with socket.create_server(("127.0.0.1", 0)) as server:
        alive, dead = (make([node], address="127.0.0.1", port=port, ttl=10, check={})
                       for port in (server.getsockname()[1], free_port()))  # fmt: skip
        alive.register()
        dead.register()
        wait_until(lambda: len(node.peers()) == 1, 30, "one has expired")
        wait_until(lambda: dead.state() == "lost", 10, "its client notices")
        assert alive.state() == "registered"
        dead.register()
        assert dead.state() == "registered"


def test_own_report_is_restated_only_for_a_lost_peer(node, make):
    client = make([node], peer_id="p", protect=False)
    client.register()
    client.set_health("unhealthy")
    node.post("/v1/peers/p/health", {"health": "healthy"})
    for expected in ("healthy", "unhealthy"):
        client.register()
        assert node.get("/v1/peers/p").json()["health"] == expected
        node.session.delete(node.url("/v1/peers/p"), timeout=5)


def test_client_returns_within_its_lease_after_an_outage_of_all_nodes(node, make):
    node.replace(node.program).wait_converged()  # fixes its ports
    kept(make, [node.url(""), *(f"http://127.0.0.1:{free_port()}" for _ in range(4))])
    node.kill()
    ends = time.monotonic() + 6
    wait_until(lambda: time.monotonic() > ends, 10, "the outage is over")
    node.start().wait_converged()
    wait_until(lambda: node.metric("aurora_http_connects") == 1, 8, "it has reconnected")
