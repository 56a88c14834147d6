# SPDX-License-Identifier: Apache-2.0
"""A peer keeps its check, its report, maintenance and `static` until a client changes them."""

import concurrent.futures
import shutil
import signal
import socket

import pytest

import harness
from aurora_p2p import AuroraP2PClient
from harness import wait_until
from lease_kinds import network  # noqa: F401  (fixture)

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


@pytest.fixture
def port():
    """A port that passes TCP checks."""
    with socket.create_server(("127.0.0.1", 0), backlog=500) as server:
        yield server.getsockname()[1]


def record(node, peer_id):
    return node.get(f"/v1/peers/{peer_id}").json()


def fields(node, peer_id, *names):
    found = record(node, peer_id)
    return {name: found.get(name) for name in names}


def wait_for(node, peer_id, **wanted):
    wait_until(lambda: fields(node, peer_id, *wanted) == wanted, 15, f"{peer_id} has {wanted}")


def report(node, peer_id, **body):
    response = node.post(f"/v1/peers/{peer_id}/health", body)
    assert response.status_code == 200, response.text
    return response


def restart(cluster, node, *seeds):
    node.start(seeds)
    cluster.wait_all_alive()


def call_tool(node, name, tool, **arguments):
    response = node.post(f"/mcp/{name}", {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
                                          "params": {"name": tool, "arguments": arguments}})
    assert response.status_code == 200, response.text
    return response.text


def send(node, recipient, data):
    return node.post(f"/v1/peers/{recipient}/messages?from=mia", data)


def read(node, peer_id, **query):
    response = node.get(f"/v1/peers/{peer_id}/messages", params=query)
    assert response.status_code == 200, response.text
    return [message["data"] for message in response.json()["messages"]]


# --- Adoption and restarts ---


def test_adoption_pauses_a_check_until_its_node_returns(cluster):
    home, other = cluster.start(2)
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        port = server.getsockname()[1]
        check = {"interval_seconds": 1}
        assert home.register("web", address="127.0.0.1", port=port, check=check).ok
        wait_for(other, "web", health="unhealthy")
        assert home.stop() == 0
        assert other.heartbeat("web").ok
        assert fields(other, "web", "home", "health", "check", "check_paused") == {
            "home": "n1", "health": "unhealthy", "check": f"tcp://127.0.0.1:{port}",
            "check_paused": True}  # fmt: skip
        server.listen()
        restart(cluster, home, other)
        wait_for(other, "web", home="n0", health="healthy", check_paused=None)


@pytest.mark.uses_addons
def test_only_a_heartbeat_shows_that_a_peer_with_a_paused_check_is_alive(cluster, port):
    home, other = cluster.start(2)
    for node, name, address in (home, "web", "192.0.2.1"), (other, "good", "192.0.2.2"):
        assert node.register(name, address=address, port=port, archetypes=["web"], check={}).ok
        wait_for(other, name, health="healthy")
    assert home.stop() == 0
    wait_for(other, "web", status="orphaned")
    assert read(other, "web") == []
    call_tool(other, "web", "set_status", doing="nothing")
    assert record(other, "web")["home"] == "n0"
    report(other, "web", health="healthy")
    wait_for(other, "web", home="n1", check_paused=True, status="orphaned")
    assert read(other, "web") == []
    assert "192.0.2.1" not in other.get("/v1/traefik/web").text
    assert other.heartbeat("web").ok
    wait_for(other, "web", check_paused=True, status="live")
    assert "192.0.2.1" in other.get("/v1/traefik/web").text


def test_heartbeat_does_not_take_a_static_service(cluster, port):
    home = cluster.add("home", ["--service", f"postgres 127.0.0.1:{port} id=db"])
    other = cluster.add("other")
    cluster.wait_all_alive()
    wait_for(other, "db", health="healthy")
    report(other, "db", maintenance=True)
    assert home.stop() == 0
    wait_for(other, "db", status="orphaned")
    assert other.heartbeat("db").json()["peer_id"] == "db"
    assert fields(other, "db", "home", "static") == {"home": "home", "static": True}
    restart(cluster, home, other)
    wait_for(other, "db", home="home", status="live", static=True, maintenance=True)


@pytest.mark.parametrize("has_copy", [True, False])
def test_maintenance_survives_when_the_standby_node_starts_first(cluster, port, has_copy):
    options = ["--service", f"postgres 127.0.0.1:{port} id=db", "--join-wait", "0.1"]
    holder = cluster.add("holder", options)
    wait_for(holder, "db", health="healthy")
    standby = cluster.add("standby", options)
    cluster.wait_all_alive()
    report(holder, "db", maintenance=True)
    assert standby.stop() == 0 and holder.stop() == 0
    if not has_copy:
        (standby.data / "orphans").unlink()
    standby.start()
    health = "unhealthy" if has_copy else "healthy"
    wait_for(standby, "db", home="standby", health=health, check_paused=None)
    restart(cluster, holder, standby)
    for node in cluster.nodes:
        wait_for(node, "db", static=True, maintenance=True, check_paused=None)


def test_maintenance_survives_when_the_holder_stops_declaring_the_service(cluster, port):
    line, file = f"postgres 127.0.0.1:{port} id=db", cluster.folder / "holder.conf"
    file.write_text(f"service = {line}\n")
    holder = cluster.add("holder", ["--config", str(file)])
    wait_for(holder, "db", health="healthy")
    standby = cluster.add("standby", ["--service", line])
    cluster.wait_all_alive()
    wait_for(standby, "db", home="holder")
    report(standby, "db", maintenance=True, health="unhealthy")
    file.write_text("")
    holder.process.send_signal(signal.SIGHUP)
    wait_for(standby, "db", home="standby", maintenance=True)
    assert report(standby, "db", maintenance=False).json()["health"] == "unhealthy"


def test_saved_orphan_keeps_its_maintenance_and_its_paused_check(network, port):  # noqa: F811
    home, other = network.start(2)
    assert home.register("web", address="127.0.0.1", port=port, check={}).ok
    report(home, "web", maintenance=True, reason="new disk")
    wait_for(other, "web", maintenance=True)
    home.kill()
    shutil.rmtree(home.data)
    network.launch(home)
    file = other.data / "orphans"
    wait_until(lambda: file.exists() and b"new disk" in file.read_bytes(), 15, "it is saved")
    network.kill(home, other)
    network.launch(home, other)
    for node in network.nodes:
        wait_for(node, "web", maintenance=True, check=f"tcp://127.0.0.1:{port}", check_paused=True)


# --- Reading ---


@pytest.mark.uses_addons
def test_reading_messages_changes_nothing(cluster, port):
    home, other = cluster.start(2)
    assert home.register("web", address="127.0.0.1", port=port, check={}).ok
    wait_for(home, "web", health="healthy")
    report(home, "web", maintenance=True)
    names = "home", "archetypes", "port", "check", "check_paused", "maintenance", "registered_at"
    before = fields(home, "web", *names)
    for number, node in enumerate((home, other)):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(harness.aurora, "--node", node.url(""), "read", "web",
                                  "--wait", "10s")  # fmt: skip
            assert send(home, "web", f"text {number}").ok
            assert waiting.result().endswith(f"text {number}")
        assert send(other, "web", "for the agent").status_code == 200
        assert "for the agent" in call_tool(node, "web", "read_messages")
        assert fields(node, "web", *names) == before


@pytest.mark.uses_addons
def test_set_status_changes_only_the_status_of_a_registered_peer(cluster, port):
    home, other = cluster.start(2)
    assert home.register("web", address="127.0.0.1", port=port, check={}, ttl_seconds=40,
                         metadata={"v": 1}).ok  # fmt: skip
    wait_for(other, "web", health="healthy")
    before = fields(other, "web", "home", "archetypes", "address", "port", "ttl_seconds", "check",
                    "check_paused", "health")  # fmt: skip
    for node in home, other:
        call_tool(node, "web", "set_status", doing=node.name)
        wait_for(other, "web", **before, metadata={"v": 1, "doing": node.name})


@pytest.mark.uses_addons
def test_large_mailbox_is_read_once_and_in_order_on_another_node(cluster):
    home, reader, sender = cluster.start(3)
    assert home.register("web").ok and read(home, "web") == []
    texts = [letter * 600_000 for letter in "abc"]
    for text in texts:
        assert send(sender, "web", text).status_code == 200
    received = []
    while len(received) < len(texts):
        page = read(reader, "web")
        assert page, "the next page is there at once"
        received += page
    assert received == texts
    wait_until(lambda: read(home, "web", peek="true") == [], 5, "the home node's copies are gone")
    assert record(reader, "web")["home"] == "n0"


@pytest.mark.uses_addons
def test_peek_on_another_node_leaves_a_worker_in_service(cluster):
    home, other = cluster.start(2)
    with AuroraP2PClient(home.http, "kai", 0, ["echo"]) as worker:
        worker.answer(lambda job: "done")
        wait_until(lambda: other.post("/v1/ask?archetype=echo", 1).ok, 10, "the worker serves")
        assert read(other, "kai", peek="true") == []
        assert record(other, "kai")["home"] == "n0"
        assert other.post("/v1/ask?archetype=echo", 1).status_code == 200


# --- Reports while the home node is unreachable ---


@pytest.mark.parametrize("fault", ["killed", "frozen", "isolated"])
def test_report_succeeds_without_the_home_node_and_wins_later(network, port, fault):  # noqa: F811
    home, other, third = network.plan(3)
    home.options += ["--service", f"postgres 127.0.0.1:{port} id=db"]
    network.launch(home, other, third)
    network.wait_all_alive()
    assert home.register("web", address="127.0.0.1", port=port, check={}).ok
    assert home.register("plain").ok
    for peer_id in "web", "db":
        wait_for(other, peer_id, health="healthy")
    network.wait_in_sync()

    {"killed": home.kill, "frozen": home.freeze, "isolated": lambda: network.isolate(home)}[fault]()
    # A frozen node gets the first request late, and must not let it undo the second.
    responses = [report(other, "web", maintenance=True), report(other, "web", maintenance=False),
                 report(other, "db", maintenance=True), report(third, "plain", health="unhealthy")]
    print("seconds:", [response.elapsed.total_seconds() for response in responses])
    assert fields(third, "db", "static", "maintenance") == {"static": True, "maintenance": True}
    {"killed": lambda: network.launch(home), "frozen": home.thaw, "isolated": network.heal}[fault]()

    network.wait_in_sync()
    check = {"home": "n0", "check": f"tcp://127.0.0.1:{port}", "check_paused": None}
    for node in network.nodes:
        wait_for(node, "web", **check, health="healthy", maintenance=None)
        wait_for(node, "db", **check, static=True, maintenance=True)
        wait_for(node, "plain", port=9000, health="unhealthy")


# --- Reading at a node that does not list the peer ---


@pytest.mark.uses_addons
def test_reading_at_an_isolated_node_does_not_replace_a_registration(network):  # noqa: F811
    home, isolated, _ = network.start(3)
    network.isolate(isolated)
    assert home.register("web").ok
    assert read(isolated, "web") == []
    wait_for(isolated, "web", port=0)
    network.heal()
    network.wait_in_sync()
    for node in network.nodes:
        wait_for(node, "web", port=9000, archetypes=["pepino"])


@pytest.mark.uses_addons
def test_reading_does_not_replace_a_hidden_orphan(cluster):
    cluster.options += ["--orphan-grace", "1"]
    home, other = cluster.start(2)
    assert home.register("web").ok
    assert home.post("/v1/peers", {"peer_id": "protected", "port": 80}).ok
    cluster.wait_views_equal()
    assert home.stop() == 0
    wait_until(lambda: not other.peers(), 15, "the orphans are hidden")
    assert send(other, "protected", "secret").ok
    assert "secret" not in other.get("/v1/peers/protected/messages?wait=1").text
    assert read(other, "web") == []
    wait_for(other, "web", port=9000, archetypes=["pepino"])
    assert list(other.peers()) == ["web"]
