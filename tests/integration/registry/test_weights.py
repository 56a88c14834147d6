# SPDX-License-Identifier: Apache-2.0
"""A peer's weight reaches every node from every route, and survives adoption.
clients/test_clients.py tests the libraries' choose()."""

import re

import pytest
from aurora_p2p import AuroraP2PClient, Identity

from harness import BUILD, NODE, aurora, ended, run, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def record(node, peer_id):
    return node.get(f"/v1/peers/{peer_id}").json()


def test_every_route_sets_the_weight(cluster):
    first = cluster.add("first", ["--service", "web 192.0.2.7:80 id=static check=none weight=2"])
    second = cluster.add("second")
    cluster.wait_all_alive()
    first.register("plain")
    first.register("original", weight=3)
    first.post("/v1/peers", {"peer_id": "v1", "port": 1, "weight": 4})
    aurora("--node", first.url(""), "register", "command", "--weight", "1000")
    with AuroraP2PClient(first.url(""), "socket", auto_register=False, weight=5) as client:
        client.register()
        client.start_heartbeat()
        client.weight = 6
        client.register()
        wanted = {"plain": None, "static": 2, "original": 3, "v1": 4, "socket": 6, "command": 1000}

        def weights(path):
            peers = second.get(path).json()["peers"]
            return {peer["peer_id"]: peer.get("weight") for peer in peers}

        wait_until(lambda: weights("/v1/peers") == wanted, 10, "the weights")
        assert weights("/discover?with_health=true") == wanted
        assert weights("/discover") == dict.fromkeys(wanted)
    first.register("original")
    assert "weight" not in record(first, "original")


def test_invalid_weight_is_named(cluster):
    node = cluster.add("node")
    for weight in ("0", "1001", "x"):
        response = node.register("p", weight=weight)
        assert response.ok and response.headers["X-Aurora-Warning"].startswith("weight:")
        command = ended(BUILD / "aurora", "--node", node.url(""), "register", "p",
                        "--weight", weight)  # fmt: skip
        assert command.returncode == 1 and "--weight" in command.stderr
        service = ended(NODE, "--check", "--service", f"web {node.http} weight={weight}")
        assert service.returncode == 2 and "weight must" in service.stderr


def test_weight_survives_adoption(cluster):
    home, witness = cluster.start(2)
    identity = Identity(bytes(32))
    signed = AuroraP2PClient(home.url(""), identity=identity, address="192.0.2.7", weight=7)
    signed.stop()
    home.register("reported", weight=300, health_report={"health": "healthy"})
    wanted = {signed.peer_id: (7, "unknown"), "reported": (300, "healthy")}
    adopter = cluster.add("adopter")
    cluster.wait_all_alive()
    wait_until(lambda: len(adopter.peers()) == 2, 10, "the peers")
    cluster.wait_views_equal()
    home.stop()
    for peer_id, (weight, health) in wanted.items():
        wait_until(lambda: adopter.heartbeat(peer_id).ok, 10, "a heartbeat")
        wait_until(lambda: record(witness, peer_id).get("home") == "adopter", 10, "the adoption")
        found = record(witness, peer_id)
        assert (found["weight"], found["health"]) == (weight, health)


def test_srv_records_and_traefik_have_the_weight(cluster):
    node = cluster.add("node", ["--dns", "127.0.0.1:0"])
    node.wait_converged()
    port = wait_until(lambda: re.search(r" dns=\S+:(\d+)", node.log()), 10, "its port")[0][1]
    node.register("canary", ["web"], 1, "192.0.2.1")
    for weight, factor in ((1, 1), (19, 256), (1000, 65)):
        node.register("stable", ["web"], 2, "192.0.2.2", weight=weight)
        records = run("dig", "@127.0.0.1", "-p", port, "+short", "_web._tcp.aurora", "SRV")
        assert sorted(records.splitlines()) == [
            f"0 {factor} 1 canary.peer.aurora.",
            f"0 {weight * factor} 2 stable.peer.aurora.",
        ]
        service = node.get("/v1/traefik/web").json()["http"]["services"]["web"]
        assert service["loadBalancer"]["servers"] == [
            {"url": "http://192.0.2.1:1"},
            {"url": "http://192.0.2.2:2", "weight": weight},
        ]
