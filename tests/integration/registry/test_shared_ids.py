# SPDX-License-Identifier: Apache-2.0
"""State does not cross between services that use the same ID, and changes name their author."""

import logging

import pytest
from aurora_p2p import AuroraP2PClient

from harness import aurora, ended, secret_file, wait_until



def start(node, service, **fields):
    node.register("p", [service], address="127.0.0.1", **fields).raise_for_status()
    return node.get("/v1/peers/p").json()


def stop(node, cause="stopped"):
    assert node.session.delete(node.url("/v1/peers/p"), json={"exit": cause}, timeout=5).ok


def decide(node, **change):
    assert node.post("/v1/peers/p/health", change).ok


def fail_start(node, service, peer_id="p"):
    body = {"peer_id": peer_id, "port": 9, "archetypes": [service], "exit": "failed"}
    assert node.post("/v1/losses", body).ok


def down(node):
    response = node.get("/v1/services")
    response.raise_for_status()  # wait_until tries again while the node is starting
    return {one["name"] for one in response.json()["services"] if one["status"] == "down"}


def test_outage_outlasts_other_services_with_its_id(node):
    start(node, "db", check={})
    stop(node, "crashed")
    fail_start(node, "web")
    assert down(node) == {"db", "web"}
    start(node, "api")
    stop(node)
    node.stop()
    node.start()
    wait_until(lambda: down(node) == {"db", "web"}, 10, "both outages")
    assert node.session.delete(node.url("/v1/losses/web"), timeout=5).json()["cleared"] == 1
    assert down(node) == {"db"}
    wait_until(lambda: "by=127.0.0.1" in "".join(node.said("service.cleared")), 5, "the log")
    start(node, "db")
    stop(node)
    assert not down(node)


@pytest.mark.extended("sends a thousand requests")
def test_invented_failed_starts_push_out_no_outage(node):
    fail_start(node, "db")
    for i in range(1000):
        fail_start(node, f"invented-{i}", f"p{i}")
    wait_until(lambda: node.said("service.too_many_losses"), 5, "the warning")
    assert node.session.delete(node.url("/v1/losses/db"), timeout=5).json()["cleared"] == 1


def test_decisions_wait_for_their_own_service(cluster):
    node, witness = cluster.start(2)
    start(node, "db")
    decide(node, maintenance=True, weight=7)
    stop(node)
    assert not {"maintenance", "weight"} & set(start(node, "web"))
    decide(node, weight=1000)
    stop(node)
    start(node, "db")
    wanted = {"archetypes": ["db"], "maintenance": True, "weight": 7}.items()
    wait_until(lambda: wanted <= witness.get("/v1/peers/p").json().items(), 10, "db's decisions")
    cluster.wait_views_equal()


def test_inherited_maintenance_gets_a_warning(node, caplog):
    asked = node.register("p", ["db"], health_report={"maintenance": True, "reason": "new disk"})
    assert "X-Aurora-Warning" not in asked.headers
    stop(node)
    assert "new disk" in node.register("p", ["db"]).headers["X-Aurora-Warning"]
    stop(node)
    with caplog.at_level(logging.WARNING), AuroraP2PClient(node.url(""), "p", 9, ["db"]):
        assert "`aurora maintenance p off`" in caplog.text


@pytest.mark.extended("needs Node.js")
def test_javascript_client_prints_the_warning(node):
    node.register("p", health_report={"maintenance": True})
    script = f"""import {{ DiscoveryClient }} from './clients/web/aurora.js';
        await new DiscoveryClient({{ endpoints: ['{node.url("")}'], peerId: 'p' }}).register();"""
    assert "maintenance p off" in ended("node", "--input-type=module", "-e", script).stderr


def test_log_names_the_token_that_made_a_change(cluster, tmp_path):
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("node", ["--key-file", keys, "--access=write"])
    node.wait_converged()

    def post(service, path, **body):
        token = aurora("--data", node.data, "token", "new", f"--can=register:{service}",
                       f"--name={service}-deploy").strip()  # fmt: skip
        return node.post(path, body, headers={"X-Api-Key": token}).status_code

    assert post("db", "/register", peer_id="p", port=9, archetypes=["db"],
                health_report={"maintenance": True}) == 200  # fmt: skip
    assert post("web", "/v1/peers/p/health", maintenance=False) == 403
    assert post("db", "/v1/peers/p/health", maintenance=False, weight=5) == 200
    wait_until(lambda: node.said("peer.weight"), 5, "the log")
    lines = node.said("peer.weight") + node.said("peer.maintenance")
    assert len(lines) == 3 and all("db-deploy" in line for line in lines)


def test_full_list_admits_the_first_loss_of_a_known_service(node):
    def lose(peer_id, name):
        body = {"peer_id": peer_id, "archetypes": [name], "port": 0, "exit": "crashed"}
        assert node.post("/v1/losses", body).ok

    def lost(name):
        return node.get(f"/v1/services/{name}").json().get("lost", 0)

    assert node.session.put(node.url("/v1/services/pay"), json={"expected": 1}).ok
    for i in range(1001):
        lose(f"job-{i}", f"job-{i}")
    for peer_id in "pay-1", "pay-2":
        lose(peer_id, "pay")
    wait_until(lambda: lost("pay"), 15, "the loss")
    assert [lost(name) for name in ("pay", "job-0", "job-1000")] == [1, 1, 0]
    assert 'aurora_service_down{archetype="pay"} 1' in node.get("/metrics").text
