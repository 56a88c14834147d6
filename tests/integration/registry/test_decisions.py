# SPDX-License-Identifier: Apache-2.0
"""An operator's decisions last, and unplanned losses are outages. The simulator's scenario
`operators` tests the rules; these tests cover the commands, routes and files."""

import json
import os
import signal

import pytest

from harness import BUILD, aurora, ended, secret_file, wait_until
from running import Running


def record(node, peer_id="web-1"):
    return node.get(f"/v1/peers/{peer_id}").json()


def wait_record(node, peer_id="web-1", **fields):
    def matches():
        found = record(node, peer_id)
        return "health" in found and all(found.get(key) == fields[key] for key in fields)

    wait_until(matches, 15, f"{peer_id} has {fields}")


def delete(node, **body):
    return node.session.delete(node.url("/v1/peers/web-1"), json=body or None, timeout=5)


def services(node):
    response = node.get("/v1/services")
    response.raise_for_status()  # wait_until tries again while the node is starting
    return {one["name"]: one for one in response.json()["services"]}


def test_decisions_outlast_an_exit_but_not_a_deregistration(cluster):
    home, other = cluster.start(2)
    command = ["--node", other.http]
    home.register("web-1", weight=2)
    aurora(*command, "weight", "web-1", "5", "--reason", "canary")
    assert "canary" in aurora(*command, "peers")
    aurora(*command, "maintenance", "web-1", "on", "--reason", "new disk")
    assert delete(other, exit="x" * 101).status_code == 400
    assert delete(other, exit="stopped").ok
    other.register("web-1", weight=3)
    wait_record(home, weight=5, health_reason="in maintenance: new disk")
    assert "canary" in record(home)["weight_reason"]
    aurora(*command, "weight", "web-1", "default")
    wait_record(home, weight=3, weight_reason=None, maintenance=True)
    aurora(*command, "weight", "web-1", "7")
    assert delete(other).ok
    home.register("web-1")
    wait_record(other, weight=None, maintenance=None)
    history = aurora(*command, "why", "web-1")
    assert "canary" in history and "new disk" in history
    for weight in 0, 1001, 1.5, "5":
        assert home.post("/v1/peers/web-1/health", {"weight": weight}).status_code == 400


def test_machine_stays_in_maintenance_across_a_restart(cluster):
    home, other = cluster.start(2)
    command = ["--data", home.data, "maintenance"]
    for node, peer_id in (home, "web-1"), (home, "own"), (other, "neighbour"):
        node.register(peer_id, address="127.0.0.1")
    home.register("remote")
    aurora(*command, "--machine", "on", "--reason", "kernel", "--wait", "--drain-delay=0")
    aurora(*command, "own", "on")
    aurora(*command, "web-1", "off")
    home.kill()
    home.start()
    cluster.wait_all_alive()
    home.register("later", address="127.0.0.1")
    other.register("named", address=f"{home.name}.example")
    for peer_id in "web-1", "later", "named":
        wait_record(other, peer_id, health_reason=f"in maintenance: machine {home.name}: kernel")
    for peer_id in "remote", "neighbour":
        wait_record(other, peer_id, maintenance=None)
    assert "kernel" in other.get("/v1/members").text
    aurora(*command, "--machine", "off")
    for peer_id in "web-1", "later", "named":
        wait_record(other, peer_id, maintenance=None)
    assert record(other, "own")["maintenance"]
    aurora(*command, "--machine", "web-1", "on", status=1)
    aurora(*command, "on", status=1)
    aurora("--node", other.http, *command, "--machine", "on", status=1)


@pytest.mark.parametrize("content", [b"", b"\xff\x01", b"x" * 500, b"reason\nlater field"], ids=len)
def test_damaged_file_keeps_the_machine_in_maintenance(cluster, content):
    node = cluster.add("n0")
    node.kill()
    (node.data / "maintenance").write_bytes(content)
    node.start()
    wait_until(lambda: node.get("/v1/members").json()["members"][0]["maintenance"], 5, "it is on")


def test_edited_file_keeps_its_reason(node):
    node.kill()
    (node.data / "maintenance").write_text("\r\nnew disk \r\n", encoding="utf-8-sig")
    node.start()
    wait_until(lambda: 'reason="new disk"' in node.log(), 5, "the reason")


def test_only_unplanned_ends_of_run_are_outages(cluster):
    home, other = cluster.start(2)
    for name in "stopped", "crashed", "killed":
        with Running([home], "run", "--archetype", name, "--id", name, "--drain-delay=0",
                     "sh", "-c", "echo pid $$; exec sleep 600") as running:  # fmt: skip
            wait_record(other, name)
            pid = int(running.wait_line("pid").split()[-1])
            os.kill(pid if name == "crashed" else running.process.pid,
                    signal.SIGTERM if name == "stopped" else signal.SIGKILL)  # fmt: skip
            wait_until(lambda: not other.peers(), 15, "the peer is gone")
    other.stop()
    other.start()
    for node in home, other:
        wait_until(lambda one=node: set(services(one)) == {"crashed", "killed"}, 15, "outages")
        assert "KILL" in services(node)["crashed"]["outage"]["cause"]
        assert node.metric("aurora_service_down") == 2
        events = json.loads(aurora("--node", node.http, "why", "crashed", "--json"))["events"]
        assert [event["reason"] for event in events if event.get("failed")] == ["left"]


def test_crashes_stay_counted_after_the_restart(cluster):
    nodes = home, other = cluster.start(2)
    for ending in signal.SIGKILL, signal.SIGTERM, signal.SIGKILL:
        with Running([home], "run", "--archetype=web", "--id=web-1", "--drain-delay=0",
                     "sleep", "600") as running:  # fmt: skip
            wait_record(other, "web-1")
            os.kill(running.process.pid, ending)
            wait_until(lambda: not other.peers(), 15, "the peer is gone")
    home.register("web-1", ["web"])
    for node in nodes:
        wait_record(node, "web-1")
        assert node.metric("aurora_service_lost_peers") == 0
        assert node.metric("aurora_service_losses_total") == 2


def test_failed_start_is_a_loss_at_every_node_until_it_is_cleared(cluster, tmp_path):
    cluster.options += ["--key-file", secret_file(tmp_path / "keys", aurora("key", "new")),
                        "--access=write", "--http-threads=2"]  # fmt: skip
    nodes = home, other = cluster.start(2)
    web, db = (aurora("--data", home.data, "token", "new", f"--can=register:{name}").strip()
               for name in ("web", "db"))  # fmt: skip

    def send(token, method="POST", path="", **changes):
        body = {"peer_id": "web-1", "archetypes": ["web"], "port": 80, "exit": "crashed", **changes}
        return home.session.request(method, home.url(f"/v1/losses{path}"), json=body, timeout=5,
                                    headers={"X-Api-Key": token}).status_code  # fmt: skip

    assert [send(None), send(db), send(web, exit="stopped"), send(web)] == [401, 403, 400, 200]
    assert [send(token, "DELETE", "/web") for token in (None, db)] == [401, 403]
    for node in nodes:
        wait_until(lambda one=node: one.status()["services_down"] == 1, 15, "the outage")
        assert node.metric("aurora_service_lost_peers") == 1 and not node.peers()
        for words in ["services"], ["why", "web-1"]:
            assert "crashed" in aurora("--node", node.http, *words)
    aurora("--data", other.data, "services", "--clear", "web")
    wait_until(lambda: not any(map(services, nodes)), 15, "it is cleared")


def test_maintenance_of_a_generated_id_warns_and_is_explained_once(cluster):
    (node,) = cluster.start(1)
    for peer_id, warns in ("web-1", False), ("web-3f9c1a7be204", True):
        node.register(peer_id)
        done = ended(BUILD / "aurora", "--node", node.http, "maintenance", peer_id, "on")
        assert done.returncode == 0 and ("--id" in done.stderr) == warns
    assert aurora("--node", node.http, "why", "web-1").count("in maintenance") == 1


@pytest.mark.extended("waits for real timers")
def test_dead_node_fails_its_checked_services_but_not_maintenance(cluster):
    home, other, _ = cluster.start(3)
    home.register("db", ["db"], int(home.http.rpartition(":")[2]), "127.0.0.1", check={})
    other.register("web-1")
    wait_record(other, "db", health="healthy")
    home.kill()
    wait_until(lambda: services(other)["db"]["status"] == "down", 30, "the service is down")
    aurora("--node", other.http, "maintenance", "web-1", "on", "--wait", "--drain-delay=0")


@pytest.mark.extended("waits for real timers")
def test_node_that_was_down_learns_which_outages_began_and_ended(cluster):
    cluster.options = ["--http-threads", "2"]
    home, other = cluster.start(2)

    def end(name, how):
        home.register(name, [name], int(home.http.rpartition(":")[2]), "127.0.0.1", check={})
        assert home.session.delete(home.url(f"/v1/peers/{name}"), json={"exit": how}).ok

    def lists(node, name):
        # Each new connection may reach another thread.
        return all(aurora("--node", node.http, "services").split()[12::10] == [name]
                   for _ in range(4))  # fmt: skip

    end("repaired", "crashed")
    wait_until(lambda: lists(other, "repaired"), 15, "the first outage")
    other.stop()
    end("repaired", "stopped")
    end("lost", "crashed")
    other.start()
    for node in other, cluster.add("new"):
        wait_until(lambda one=node: lists(one, "lost"), 15, "only the second outage")
