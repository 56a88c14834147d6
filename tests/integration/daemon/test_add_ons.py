# SPDX-License-Identifier: Apache-2.0
"""Operators can turn add-ons off, and service discovery works without any of them."""

import os
import pathlib
import shlex

import pytest
import requests

from harness import (AURORA, NODE, Cluster, aurora, ended, environment, free_port, secret_file,
                     wait_until)  # fmt: skip
from lease_kinds import network  # noqa: F401  (fixture)
from running import Running
from test_asking import serving
from test_connect import connect
from test_signalling import Guest
from test_takeover import keyed, register, serve, wait_for  # noqa: F401  (fixtures)

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

ROUTES = {
    "jobs": ["POST /v1/ask", "POST /v1/peers/x/ask", "GET /v1/jobs", "PUT /at/x/y", "GET /to/x/y"],
    "messages": ["POST /v1/peers/x/messages", "GET /v1/peers/x/messages", "GET /v1/messages/x",
                 "POST /v1/peers/x/messages/ack", "POST /v1/peers/x/messages/reject",
                 "DELETE /v1/messages/x", "DELETE /v1/peers/x/messages", "GET /v1/groups/x",
                 "POST /v1/groups/x"],
    "mcp": ["POST /mcp", "POST /mcp/x"],
    "search": ["POST /search", "GET /.well-known/ard.json", "GET /.well-known/ai-catalog.json",
               "GET /v1/peers/x/card"],
    "signalling": ["GET /peerjs", "GET /peerjs/id", "GET /peerjs/peers", "GET /y-webrtc",
                   "GET /tracker", "GET /trystero"],
}  # fmt: skip
TYPES = {
    "jobs": ["ask", "continue", "cancel", "work", "result", "moving"],
    "messages": ["send", "join", "leave", "publish", "confirm", "reject"],
}
ALL = list(ROUTES)
OFF = ["--add-ons", "off"]


def refused_as(node, route):
    """Returns the add-ons that the route's error names as disabled."""
    method, path = route.split()
    with requests.request(method, node.url(path), timeout=10, stream=True) as response:
        error = response.json()["error"] if response.status_code == 404 else ""
    return [name for name in ALL if error.endswith(f" disabled on this node (--{name} off)")]


def tcp_listeners(node):
    process = pathlib.Path(f"/proc/{node.process.pid}")
    files = {os.path.realpath(path).rpartition("/")[2] for path in process.glob("fd/*")}
    rows = [line.split() for line in (process / "net/tcp").read_text().splitlines()[1:]]
    return {f"127.0.0.1:{int(row[1][-4:], 16)}" for row in rows
            if row[3] == "0A" and f"socket:[{row[9]}]" in files}  # fmt: skip


def wait_known(node, peer_id, home):
    wait_until(lambda: node.get(f"/v1/peers/{peer_id}").json().get("home") == home.name, 15,
               f"{node.name} knows {peer_id}")  # fmt: skip


def received(node, peer_id):
    messages = node.get(f"/v1/peers/{peer_id}/messages?wait=3").json()["messages"]
    return [message["data"] for message in messages]


def restart(node, *options):
    node.options = [*options, "--bind", node.gossip, "--http", node.http]
    return node.replace(NODE).wait_converged()


def tool(node, name, **arguments):
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
            "params": {"name": name, "arguments": arguments}}  # fmt: skip
    result = node.post("/mcp/ada", call).json()["result"]
    return result.get("isError", False), result["content"][0]["text"]


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """A node with all add-ons, and one with none."""
    cluster = Cluster(tmp_path_factory.mktemp("pair"))
    try:
        cluster.add("full", ["--bind", f"127.0.0.1:{free_port()}"])  # its TCP port is free, too
        cluster.add("bare", [*OFF, "--http-threads", "2"])
        cluster.wait_all_alive()
        yield cluster.nodes
    finally:
        cluster.close()


@pytest.mark.parametrize(
    ("options", "disabled"),
    [
        ([], []),
        (["--jobs", "off"], ["jobs"]),
        (["--messages", "off"], ["messages", "mcp"]),
        (["--mcp", "off"], ["mcp"]),
        (["--search", "off"], ["search"]),
        (["--signalling", "off"], ["signalling"]),
        (OFF, ALL),
        (["--jobs", "on", *OFF], ALL[1:]),
    ],
)
def test_options_turn_off_exactly_their_routes(cluster, options, disabled):
    node = cluster.add("n0", options).wait_converged()
    assert node.status()["disabled"] == disabled
    for name, routes in ROUTES.items():
        for route in routes:
            assert refused_as(node, route) == [name] * (name in disabled), route
    for path in "/v1/usage", "/v1/history", "/v1/events", "/metrics", "/ready":
        assert node.get(path).ok, path
    assert node.stop() == 0


def test_mcp_cannot_be_turned_on_without_messages():
    done = ended(NODE, "--check", *OFF, "--mcp", "on", env=environment())
    assert done.returncode == 2 and "--messages" in done.stderr


def test_mcp_without_jobs_lacks_only_ask(cluster):
    node = cluster.add("n0", ["--jobs", "off", "--search", "off"]).wait_converged()
    node.get("/v1/peers/kai/messages")
    is_error, text = tool(node, "ask", to="kai", task="hi")
    assert is_error and "--jobs off" in text
    assert not tool(node, "send_message", to="kai", text="hi")[0]
    assert received(node, "kai") == ["hi"]
    assert "kai" in tool(node, "list_peers")[1]


def test_port_is_not_opened_and_other_nodes_know(pair):
    full, bare = pair
    assert tcp_listeners(full) == {full.http, full.gossip}
    assert tcp_listeners(bare) == {bare.http}
    members = full.get("/v1/members").json()["members"]
    assert {one["name"]: one["disabled"] for one in members} == {"full": [], "bare": ALL}


async def test_websocket_refuses_only_the_add_ons(pair):
    client = await connect(pair[1])
    await client.say("register", peer_id="connected", port=0, listens=False, wait="all")
    registered = await client.hears("registered")
    assert registered["confirmed"] >= 1 and "warning" not in registered
    for name, kinds in TYPES.items():
        for kind in kinds:
            await client.say(kind, id="7")
            error = await client.hears("error")
            assert (error["status"], error["of"], error["id"]) == (404, kind, "7")
            assert f"(--{name} off)" in error["error"]
    await client.say("register", peer_id="connected", port=0, listens=True)
    assert "(--messages off)" in (await client.hears("registered"))["warning"]
    await client.say("goodbye")
    await client.hears("ended")


@pytest.mark.parametrize(
    ("words", "name"),
    [
        ("ask shout hi", "jobs"),
        ("serve --archetype shout -- cat", "jobs"),
        ("send kai hi", "messages"),
        ("read kai", "messages"),
        ("listen kai", "messages"),
        ("publish news hi", "messages"),
    ],
)
def test_commands_print_the_error_and_exit(pair, words, name):
    done = ended(AURORA, "--node", pair[1].http, *words.split(), env=environment(), timeout=20)
    assert done.returncode == 4 and f"(--{name} off)" in done.stderr, done.stderr


def test_libraries_raise_the_error(pair, made):
    client = made(pair[1].url(""))
    with pytest.raises(Exception, match=r"\(--jobs off\)"):
        client.ask("shout", "hi")
    with pytest.raises(Exception, match=r"\(--messages off\)"):
        client.publish("news", "hi")


async def test_other_nodes_send_no_work(pair):
    full, bare = pair
    bare.register("idle", ["shout"])
    wait_known(full, "idle", bare)
    for response, name in [
        (full.post("/v1/peers/idle/ask", "hi"), "jobs"),
        (full.post("/to/idle/", "hi"), "jobs"),
        (full.post("/v1/peers/idle/messages", "hi"), "messages"),
        (full.get("/v1/peers/idle/messages"), "messages"),
    ]:
        assert response.status_code == 404 and f"(--{name} off)" in response.json()["error"]
    is_error, text = tool(full, "send_message", to="idle", text="hi")
    assert is_error and "(--messages off)" in text
    client = await connect(full)
    await client.say("send", to="idle", data=1, **{"from": "mia"})
    assert "(--messages off)" in (await client.hears("error"))["error"]
    assert full.metric("aurora_letters_sent_total") == 0
    with serving(full, "--archetype", "shout", "--", "tr", "a-z", "A-Z"):
        for key in range(8):  # some keys rank the idle peer first
            assert aurora("--node", full.http, "ask", "shout", "--key", key, "hi") == "HI"


async def test_signalling_works_without_messages(cluster):
    nodes = [cluster.add(name, [*OFF, "--signalling", "on"]) for name in "ab"]
    cluster.wait_all_alive()
    guests = []
    for node in nodes:
        guests.append(await Guest.at(node, f"/peerjs?key=peerjs&id={node.name}&token=t"))
        await guests[-1].hear(type="OPEN")
    await guests[0].say(type="OFFER", dst="b", payload={"sdp": "x"})
    assert (await guests[1].hear(type="OFFER"))["src"] == "a"


def test_stored_messages_survive_while_messages_are_off(cluster):
    node = cluster.add("n0").wait_converged()
    node.get("/v1/peers/kai/messages")
    assert node.post("/v1/peers/kai/messages", "kept").ok
    restart(node, "--messages", "off")
    stored = (node.data / "messages").read_bytes()
    assert node.register("mia").ok  # an open store would save the name, on its journal's thread
    assert refused_as(node, "GET /v1/peers/kai/messages") == ["messages"]
    assert node.stop() == 0 and (node.data / "messages").read_bytes() == stored
    assert received(restart(node), "kai") == ["kept"]


def test_accepted_message_follows_a_peer_whose_home_turns_messages_off(cluster):
    origin, home = cluster.start(2)
    home.get("/v1/peers/kai/messages")
    wait_known(origin, "kai", home)
    assert origin.post("/v1/peers/kai/messages", "kept").json()["state"] == "delivered"
    restart(home, "--messages", "off")
    cluster.wait_all_alive()
    wait_until(lambda: received(origin, "kai") == ["kept"], 15, "the message is read")


def test_discovery_needs_no_add_on(cluster):
    keys = secret_file(cluster.folder / "keys", aurora("key", "new") + "\n")
    cluster.options = OFF
    home = cluster.add("home", ["--key-file", keys]).wait_converged()
    invitation = shlex.split(aurora("invite", "--data", home.data))[-1]
    aurora("accept", invitation, "--data", cluster.folder / "new")
    other = cluster.add("other", ["--config", str(cluster.folder / "new/node.conf")], seeds=[])
    cluster.wait_all_alive()

    token = aurora("token", "new", "--can", "admin", "--data", home.data)
    admin = {"headers": {"Authorization": f"Bearer {token}"}}
    wait_until(lambda: other.get("/v1/tokens", **admin).ok, 15, "the token works everywhere")
    assert other.get("/v1/members/home/report").ok

    assert home.post("/v1/peers?wait=all", {"peer_id": "db", "port": 1}).json()["confirmed"] >= 1
    assert other.post("/v1/peers/db/health", {"health": "unhealthy"}, **admin).ok
    assert home.get("/v1/peers/db").json()["health"] == "unhealthy"

    running = Running([home], "run", "--id", "task", "--drain-delay", "0", "--", "sleep", "600")
    try:
        wait_known(other, "task", home)
    finally:
        running.stop()
    wait_until(lambda: "task" not in other.peers(), 15, "aurora run has deregistered")
    assert not [line for line in running.err if "disabled" in line]


def test_checks_are_taken_over_without_add_ons(keyed, serve):  # noqa: F811
    server = serve()
    keyed.options += OFF
    home, other = keyed.plan(2)
    keyed.launch(home, other)
    keyed.wait_all_alive()
    register(home, server, "web")
    wait_for(other, ["web"], health="healthy")
    home.stop()
    wait_for(other, ["web"], home=other.name, health="healthy")
    server.status = 503
    wait_for(other, ["web"], health="unhealthy")
