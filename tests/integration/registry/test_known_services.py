# SPDX-License-Identifier: Apache-2.0
"""A service stays known until it is retired: with real nodes, and at the command line."""

import json
import pathlib
import subprocess
from typing import Any

import pytest
import requests

import releases
from harness import AURORA, Cluster, Node, aurora, environment, free_port, secret_file, wait_until
from known import (TIMEOUT_S, Clock, at_terminal, carriers, expectations, rows, start_instance,
                   stop_instance, wait_expected)


def command(node: Node, *words: str, status: int = 0) -> str:
    return str(aurora("--node", node.http, "--data", node.data, *words, status=status))


def expect(node: Node, name: str, count: Any, **options: Any) -> requests.Response:
    return node.session.put(node.url(f"/v1/services/{name}"), json={"expected": count}, timeout=5,
                            **options)


def test_service_that_never_came_back_is_missing(cluster: Cluster, tmp_path: pathlib.Path) -> None:
    clock = Clock(tmp_path)
    first, second = (cluster.add(name, prefix=clock.prefix) for name in "ab")
    cluster.wait_all_alive()
    start_instance(first, "billing-1", "billing", "tag")
    start_instance(first, "job-1", "job")
    assert first.register("plain-1", ["plain"], ttl_seconds=86400).ok
    wait_expected(cluster, {"billing": 0, "job": 0})
    stop_instance(first, "job-1")
    wait_until(lambda: rows(second)["job"]["status"] == "absent", TIMEOUT_S, "the job has ended")
    clock.advance(3600)
    wait_expected(cluster, {"billing": 1})
    stop_instance(first, "billing-1")
    wait_until(lambda: rows(second)["billing"]["missing"] == 1, TIMEOUT_S, "billing is missing")
    assert rows(second)["billing"]["status"] == "absent"
    assert second.status()["services_missing"] == 1
    assert [line for line in second.get("/metrics").text.splitlines() if "billing" in line] == [
        'aurora_service_missing_peers{archetype="billing"} 1']
    assert "billing absent 0 of 1 " in at_terminal(second, "services")
    assert "1 missing" in command(second, "why", "billing", status=4)
    assert json.loads(command(second, "why", "--service", "billing", "--json"))["missing"] == 1
    listed = command(second, "services", "--all").splitlines()[1].split()
    assert listed[:2] + listed[-2:] == ["billing", "absent", "1", "1"]
    command(second, "services", "--retire", "billing")
    wait_expected(cluster, {})
    assert "service=billing" in second.said("service.retired")[0]
    start_instance(first, "billing-2", "billing")
    wait_expected(cluster, {"billing": 0})


def test_traefik_keeps_a_service_whose_last_instance_has_stopped(cluster: Cluster) -> None:
    """Traefik would drop the service's routers, and give their requests to other routers."""
    node, = cluster.start(1)
    start_instance(node, "api-1", "api")
    wait_expected(cluster, {"api": 0})
    stop_instance(node, "api-1")
    assert node.get("/v1/traefik").json() == {
        "http": {"services": {"api": {"loadBalancer": {"servers": []}}}}}


def test_existing_programs_get_no_new_rows(node: Node) -> None:
    paths = ["/v1/services", "/v1/archetypes", "/v1/traefik?known=false", "/v1/prometheus",
             "/v1/peers", "/discover"]

    def outputs() -> Any:
        bodies = [node.get(path).json() for path in paths]
        lists = [{**body, "timestamp": 0} if isinstance(body, dict) else body for body in bodies]
        return (lists, node.status()["peers"], node.metric("aurora_peers"),
                command(node, "services"), command(node, "services", "--json"))

    before = outputs()
    command(node, "services", "--expect", "web=3", "--expect", "a=b c=0")
    assert set(carriers(node)) == {"web", "a=b c"}
    assert outputs() == before
    assert len(json.loads(command(node, "services", "--json", "--all"))["services"]) == 2


@pytest.mark.parametrize("options", [[], ["--json"]])
def test_why_finds_no_peer_with_a_services_name(node: Node, options: list[str]) -> None:
    def why() -> tuple[int, str]:
        done = subprocess.run([AURORA, "--node", node.http, "why", "web", *options], text=True,
                              capture_output=True, env=environment(), timeout=TIMEOUT_S)
        return done.returncode, done.stdout

    before = why()
    start_instance(node, "web-1", "web")
    assert why() == before and before[0] == 4


def test_why_describes_a_service_on_request(node: Node) -> None:
    command(node, "why", "--service", "web", status=4)
    start_instance(node, "web-1", "web")
    assert "web-1" in at_terminal(node, "why", "web", status=4)
    start_instance(node, "web", "other")
    assert "web-1" in command(node, "why", "--service", "web")
    assert "web-1" in at_terminal(node, "why", "web")
    assert "web-1" not in command(node, "why", "web")


def test_why_names_the_machines_only_at_a_terminal(cluster: Cluster, capfd: Any) -> None:
    home, other = cluster.start(2)
    start_instance(home, "web-1", "web")
    start_instance(home, "web-2", "web")
    command(home, "services", "--expect", "web=1")
    wait_until(lambda: "web up 2 of 2 " in at_terminal(other, "services"), TIMEOUT_S, "both run")
    stop_instance(home, "web-2")
    wait_until(lambda: "web-2" not in other.peers(), TIMEOUT_S, "one has stopped")
    shown = at_terminal(other, "why", "web", status=4)
    assert shown.startswith("service web") and "--clear" not in shown
    assert "web-1 n0 " in shown and "web-2 n0 " in shown
    assert "no information" not in capfd.readouterr().err
    at_terminal(other, "why", "nobody", status=4)
    assert "no information" in capfd.readouterr().err

    failed = {"peer_id": "web-3", "port": 81, "archetypes": ["web"], "exit": "crashed"}
    assert home.post("/v1/losses", failed).ok
    wait_until(lambda: rows(other)["web"]["lost"] == 1, TIMEOUT_S, "the release has failed")
    assert "web degraded 1 of 2 " in at_terminal(other, "services")
    shown = at_terminal(other, "why", "--service", "web")
    assert "web-3 n0 " in shown and shown.count("crashed") == 1 and "--clear web" in shown
    for options in [], ["--json"]:
        piped = command(other, "why", "--service", "web", *options)
        assert "crashed" in piped and not any(word in piped for word in ("n0", "web-2", "--clear"))


def test_why_counts_the_crashes_of_an_instance_that_has_restarted(node: Node) -> None:
    run = ["run", "--id", "web-1", "--archetype", "web"]
    crash = 'for i in $(seq 500); do "$0" --data "$1" peers | grep -q web-1 && break; done; exit 3'
    for _ in range(2):
        command(node, *run, "--", "sh", "-c", crash, str(AURORA), str(node.data), status=3)
    assert node.register("web-1", ["web"]).ok
    assert " 2 times " in at_terminal(node, "why", "--service", "web")
    assert node.get("/v1/problems").json()["problems"][0]["failures"] == 2


def test_retiring_a_service_that_never_started_suggests_clearing(node: Node) -> None:
    assert "--clear" not in command(node, "services", "--retire", "db", status=4)
    failed = {"peer_id": "db-1", "port": 80, "archetypes": ["db"], "exit": "crashed"}
    assert node.post("/v1/losses", failed).ok
    assert "--clear" in command(node, "services", "--retire", "db", status=4)


def test_failing_and_maintained_peers_are_no_instances(node: Node) -> None:
    start_instance(node, "web-1", "web")
    start_instance(node, "web-2", "web")
    start_instance(node, "db-1", "db", port=free_port())
    command(node, "services", "--expect", "web=3")
    command(node, "maintenance", "web-2", "on", "--reason", "new disk")
    wait_until(lambda: rows(node)["db"]["status"] == "down", TIMEOUT_S, "the check fails")
    assert list(rows(node)) == ["db", "web"] and rows(node)["web"]["missing"] == 2
    assert "new disk" in command(node, "why", "--service", "web")
    assert len(command(node, "services", "web").splitlines()) == 2
    failure = rows(node)["db"]["failure"]
    assert f"{failure['since']} db-1 0 {failure['cause']}" in at_terminal(node, "services")
    assert "db-1" not in command(node, "services")
    assert "409" in command(node, "services", "--retire", "web", status=3)


def test_retiring_ends_the_outage_too(node: Node) -> None:
    assert expect(node, "db", 1).ok
    failed = {"peer_id": "db-1", "port": 80, "archetypes": ["db"], "exit": "exited with status 1"}
    assert node.post("/v1/losses", failed).ok
    assert "exited with status 1" in command(node, "why", "--service", "db")
    command(node, "services", "--retire", "db")
    assert rows(node) == {}


def test_invalid_requests_are_refused(node: Node) -> None:
    for count in (-1, 1.5, None, "many", 1000001):
        assert expect(node, "web", count).json()["error"].startswith("expected:")
    for name in ("x" * 65, "a%0Ab", "%20web", "aurora-order", "%ff"):
        assert expect(node, name, 1).json()["error"].startswith("path:")
    assert expect(node, "web", 1, headers={"Origin": "https://example.com"}).status_code == 403
    assert node.session.delete(node.url("/v1/services/web")).status_code == 404
    for path, status in (("/web", 404), ("?known=maybe", 400), ("?archetype=web", 400)):
        assert node.get(f"/v1/services{path}").status_code == status
    for pair in ("web", "=1", "web=", "web=-1"):
        assert "NAME=COUNT" in command(node, "services", "--expect", pair, status=1)
    assert rows(node) == {}


def test_client_cannot_forge_or_block_an_entry(cluster: Cluster) -> None:
    other = cluster.add("other", seeds=[]).wait_converged()
    assert expect(other, "web", 9).ok
    carrier = carriers(other)["web"]
    node = cluster.add("n0", seeds=[]).wait_converged()
    copy = {key: carrier[key] for key in ("peer_id", "archetypes", "metadata", "address", "port")}
    assert node.post("/v1/peers", copy).ok
    assert expectations(node) == {}
    assert expect(node, "web", 2).ok
    assert not node.post("/v1/peers", copy).ok
    assert not node.session.delete(node.url(f"/v1/peers/{copy['peer_id']}")).ok
    assert carriers(node)["web"]["metadata"]["expected"] == 2


def test_entries_survive_restarts_and_replaced_nodes(cluster: Cluster) -> None:
    first, second = cluster.start(2)
    command(first, "services", "--expect", "web=3", "--expect", "old=1", "--retire", "old")
    wait_until(lambda: "old" in carriers(second), TIMEOUT_S, "the carriers have arrived")
    assert first.stop() == 0 and second.stop() == 0
    saved = (second.data / "services").read_text(encoding="utf-8")
    assert [json.loads(line)["until"] > 0 for line in saved.splitlines()] == [False, True]
    heir = Node("heir", cluster.folder)  # has nothing but the file
    heir.data.mkdir()
    (heir.data / "services").write_text("damaged\n" + saved, encoding="utf-8")
    cluster.nodes.append(heir.start())
    cluster.add("new", seeds=[heir])
    wait_expected(cluster, {"web": 3})
    assert "line=1" in heir.said("services.damaged")[0]


@pytest.mark.extended("waits for nodes to read their key files")
def test_only_administrators_write_and_keys_rotate(cluster: Cluster,
                                                   tmp_path: pathlib.Path) -> None:
    old, new = aurora("key", "new"), aurora("key", "new")
    cluster.options += ["--key-file", secret_file(tmp_path / "keys", old)]
    node = cluster.add("n0").wait_converged()
    client, admin = ({"X-Api-Key": command(node, "token", "new", "--can", can, "--name", can)}
                     for can in ("register", "admin"))
    assert expect(node, "web", 3).status_code == 401
    assert expect(node, "web", 3, headers=client).status_code == 403
    assert expect(node, "web", 3, headers=admin).ok
    assert node.session.delete(node.url("/v1/services/web"), headers=client).status_code == 403
    assert 'by="admin (' in node.said("service.expected")[0]
    before = carriers(node)["web"]["metadata"]["signature"]
    secret_file(tmp_path / "keys", new)
    wait_until(lambda: carriers(node)["web"]["metadata"]["signature"] != before, TIMEOUT_S,
               "the carrier is signed with the new key")
    cluster.add("n1")
    wait_expected(cluster, {"web": 3})
    command(node, "services", "--retire", "web")
    wait_expected(cluster, {})


@pytest.mark.extended("builds the previous release")
def test_entries_survive_a_rollback(cluster: Cluster) -> None:
    today, previous = cluster.program, releases.program(releases.PREVIOUS)
    first, second = cluster.start(2)
    command(first, "services", "--expect", "web=3", "--expect", "old=1")
    wait_expected(cluster, {"web": 3, "old": 1})
    second.replace(previous).wait_converged()
    command(first, "services", "--retire", "old", "--expect", "db=2")
    wait_expected(cluster, {"web": 3, "db": 2})
    for program in (previous, today):
        for node in (first, second):
            node.replace(program).wait_converged(TIMEOUT_S)
    wait_expected(cluster, {"web": 3, "db": 2})


@pytest.mark.extended("registers a thousand services")
@pytest.mark.release_check("the unit tests cover the limits")
def test_learning_stops_at_the_limit(node: Node) -> None:
    for i in range(1005):
        start_instance(node, f"job-{i}", f"job-{i}", check={"interval_seconds": 120})
    assert expect(node, "web", 1).ok
    assert len(expectations(node)) == 1001
    assert node.get("/metrics").text.count("aurora_service_missing_peers{") == 1001
    wait_until(lambda: node.said("services.full"), TIMEOUT_S, "the node logs the limit")


def test_watch_is_silent_about_a_node_that_has_only_carriers(cluster: Cluster) -> None:
    first, second = cluster.start(2)
    with first.get("/v1/watch", stream=True) as watch:
        assert expect(second, "web", 1).ok
        wait_until(lambda: carriers(first), TIMEOUT_S, "the carrier has arrived")
        second.stop()
        wait_until(lambda: first.members()["n1"] == "left", TIMEOUT_S, "its node has left")
        first.register("marker")
        for line in watch.iter_lines(chunk_size=1):
            if b"marker" in line:
                break
            assert b"known-service" not in line and b"orphaned" not in line
