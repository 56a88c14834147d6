# SPDX-License-Identifier: Apache-2.0
"""Asks nodes that may lack peers about a name that they do not know, in every possible way.

The tables are written by hand from docs/reference/consistency.md. A new route, WebSocket request or
command fails the test until it has a row, so that somebody decides what it may deny. The states
that need long timers are in tests/node/registry/api/test_completeness.c."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import functools
import json
import pathlib
import re
import socket
import struct
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Set

import pytest
import requests
import websockets

from harness import AURORA, Cluster, Node, ended, environment, free_port, run, wait_until
from own_network import own_network  # noqa: F401  (a fixture)

ROOT = pathlib.Path(__file__).resolve().parents[3]
QUICK = ["--join-wait", "200ms", "--dns", "127.0.0.1:0"]
NOERROR, SERVFAIL, NXDOMAIN = 0, 2, 3
TYPE_A, TYPE_AAAA = 1, 28


def names(text: str) -> Set[str]:
    return {name.strip() for name in text.split(",")}


# These return 404 for an unknown name only if the node may deny it, and otherwise 503.
LOOKUPS = names("""GET /v1/peers/{id}, GET /v1/peers/{id}/card, GET /v1/services/{name},
    GET /v1/members/{name}/report, GET /v1/why/{peer or node}, POST /v1/ask,
    POST /v1/peers/{id}/ask, GET /to/{id}/{path}, GET /at/{archetype}/{path},
    POST /v1/peers/{id}/messages""")
# These return what the node has, and X-Aurora-Converged.
LISTS = names("""GET /discover, GET /v1/peers, GET /v1/archetypes, GET /v1/services,
    GET /v1/members, GET /.well-known/ard.json, GET /.well-known/ai-catalog.json,
    POST /search""")
# The client drops whatever these lack.
REPLACEMENTS = names("GET /v1/prometheus, GET /v1/traefik, GET /v1/traefik/{archetypes}")
CONSUL_LISTS = names("""GET /v1/catalog/services, GET /v1/catalog/service/{name},
    GET /v1/catalog/nodes, GET /v1/catalog/node/{name}, GET /v1/health/service/{name},
    GET /v1/health/checks/{name}, GET /v1/health/state/{state}, GET /v1/health/node/{name}""")
# These return 404 for an unknown peer, so that it registers again, unless the node is isolated.
PEER_WRITES = names("""POST /heartbeat, POST /v1/peers/{id}/heartbeat, DELETE /v1/peers/{id},
    POST /v1/peers/{id}/health""")
# These have the same status in every state.
OTHER_WRITES = {"POST /register": 200, "POST /v1/peers": 200, "POST /v1/groups/{name}": 200,
                "PUT /v1/services/{name}": 200, "DELETE /v1/services/{name}": 404}  # fmt: skip
CHECKED_SEPARATELY = names("""GET /v1/watch, GET /v1/connect, POST /mcp, POST /mcp/{name},
    GET /v1/status, GET /metrics, GET /v1/problems, GET /v1/peers/{id}/messages,
    DELETE /v1/members/{name}""")
# These are about the node itself, what it stores, or its own connections.
NO_DENIALS = names("""GET /health, GET /ready, GET /v1/keys, GET /v1/history, GET /v1/events,
    GET /v1/usage, GET /v1/jobs, GET /v1/ice, POST /v1/accept, GET /install, GET /install/programs,
    GET /v1/tokens, POST /v1/tokens, DELETE /v1/tokens/{id},
    POST /v1/losses, DELETE /v1/losses/{archetype}, GET /v1/messages/{id},
    DELETE /v1/messages/{id}, DELETE /v1/peers/{id}/messages,
    POST /v1/peers/{id}/messages/ack, POST /v1/peers/{id}/messages/reject, GET /peerjs,
    GET /peerjs/id, GET /peerjs/peers, GET /y-webrtc, GET /tracker, GET /trystero,
    GET /v1/catalog/datacenters, GET /v1/status/leader, GET /v1/status/peers, GET /v1/agent/self,
    GET /v1/groups/{name}""")

SOCKET_LOOKUPS = {"send": {"to": "ghost", "from": "anonymous", "data": 1},
                  "ask": {"query": "archetype=ghost", "data": 1}}  # fmt: skip
OTHER_SOCKET_TYPES = names("""watch, register, heartbeat, goodbye, unwatch, call, keepalive, ice,
    continue, cancel, work, result, moving, join, leave, publish, confirm, reject""")

TOOL_LOOKUPS = {"list_peers": {}, "ask": {"to": "ghost", "task": "hello"},
                "send_message": {"to": "ghost", "text": "hello"}}  # fmt: skip

COMMAND_LOOKUPS = {"why": ["ghost"], "services": ["ghost"], "ask": ["ghost", "hello"],
                   "send": ["ghost", "hello"]}  # fmt: skip
OTHER_COMMANDS = names("""peers, watch, run, containers, register, heartbeat, deregister, health,
    maintenance, weight, status, problems, members, invite, accept, forget, key, token, join,
    public, drain, leave, reset, uninstall, read, listen, publish, serve, mcp, backup, restore""")


class Expected(NamedTuple):
    is_complete: bool = False
    lookup: int = 503
    peer_write: int = 404
    list_with_peer: int = 503
    has_stale_lists: bool = False


COMPLETE = Expected(True, 404, 404, 200, True)


def request(node: Node, route: str, name: str = "ghost", query: str = "") -> requests.Response:
    method, path = route.split(" ", 1)
    peer = {"address": "192.0.2.1", "port": 1, "archetypes": ["written"]}
    bodies: Dict[str, object] = {
        "/register": {**peer, "peer_id": "written-1"},
        "/v1/peers": {**peer, "peer_id": "written-2"},
        "/heartbeat": {"peer_id": name},
        "/v1/peers/{id}/health": {"health": "healthy"},
        "/v1/services/{name}": {"expected": 1},
        "/search": {"query": {"text": name}},
    }
    target = re.sub("{.*?}", name, path.replace("{state}", "any"))
    query = "archetype=ghost" if path == "/v1/ask" else query
    body = bodies.get(path, {}) if method in ("POST", "PUT") else None
    return requests.request(method, f"{node.url(target)}?{query}", json=body, timeout=30)


def dns_code(node: Node, name: str, kind: int = TYPE_A) -> int:
    port = re.findall(r" dns=\S+:(\d+)", node.log())[-1]
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.settimeout(30)
        question = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, kind, 1)
        udp.sendto(question, ("127.0.0.1", int(port)))
        return udp.recv(4096)[3] & 15


def socket_response(node: Node, message: Dict[str, object]) -> Any:
    async def exchange() -> Any:
        async with websockets.connect(f"ws://{node.http}/v1/connect") as link:
            await link.send(json.dumps({**message, "id": "1"}))
            async for text in link:
                if json.loads(text)["type"] in ("error", "snapshot"):
                    return json.loads(text)

    return asyncio.run(asyncio.wait_for(exchange(), 30))


def tool_text(node: Node, tool: str, **arguments: str) -> str:
    params = {"name": tool, "arguments": arguments}
    body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    return str(node.post("/mcp/mia", body).json()["result"]["content"][0]["text"])


def check_lookups(node: Node, expected: Expected, cause: Optional[str]) -> None:
    for route in LOOKUPS:
        response = request(node, route)
        assert response.status_code == expected.lookup, (route, response.text)
        assert expected.lookup == 404 or cause in response.json()["error"], route
    for kind, fields in SOCKET_LOOKUPS.items():
        assert socket_response(node, {"type": kind, **fields})["status"] == expected.lookup, kind
    for command, words in COMMAND_LOOKUPS.items():
        done = ended(AURORA, command, *words, "--node", node.http, env=environment())
        assert done.returncode == (4 if expected.lookup == 404 else 5), (command, done.stderr)
    for tool, arguments in TOOL_LOOKUPS.items():
        text = tool_text(node, tool, **arguments)
        assert (str(cause) in text) == (expected.lookup == 503), text
    for name in ("ghost.aurora", "ghost.peer.aurora", "ghost.node.aurora"):
        assert dns_code(node, name) == (NXDOMAIN if expected.is_complete else SERVFAIL), name


def check_lists(node: Node, expected: Expected) -> None:
    for route in LISTS:
        response = request(node, route)
        assert response.status_code == 200, (route, response.text)
        assert response.headers["X-Aurora-Converged"] == json.dumps(expected.is_complete), route
    for route in REPLACEMENTS:
        for _ in range(3):  # the third response may come from the cache
            assert request(node, route, query="allow_isolated=true").status_code == 200, route
            assert request(node, route).status_code == (200 if expected.is_complete else 503), route
    snapshot = socket_response(node, {"type": "watch", "query": "serving=true"})
    assert snapshot.get("data", snapshot)["complete"] == expected.is_complete
    with contextlib.closing(node.get("/v1/watch", stream=True)) as stream:
        page = next(line for line in stream.iter_lines(1) if line.startswith(b"data: "))
        assert json.loads(page[6:])["complete"] == expected.is_complete
    assert node.metric("aurora_converged") == expected.is_complete


def check_writes(node: Node, expected: Expected) -> None:
    for route in PEER_WRITES:
        assert request(node, route).status_code == expected.peer_write, route
    for number, (route, status) in enumerate(OTHER_WRITES.items()):
        assert request(node, route, f"name-{number}").status_code == status, route
    assert node.get("/v1/peers/written-1").status_code == 200
    assert dns_code(node, "written.aurora") == NOERROR
    assert dns_code(node, "written.aurora", TYPE_AAAA) == NOERROR
    for route in REPLACEMENTS:
        assert request(node, route, "written").status_code == expected.list_with_peer, route


def check_mailbox(node: Node, expected: Expected) -> None:
    for query in ("wait=0", "recent=true"):
        response = request(node, "GET /v1/peers/{id}/messages", "reader", query)
        assert response.headers["X-Aurora-Converged"] == json.dumps(expected.is_complete), query
    done = ended(AURORA, "read", "reader", "--recent", "--node", node.http, env=environment())
    assert (done.returncode, "may be incomplete" in done.stderr) == (0, not expected.is_complete)


def check_stale_lists(node: Node, expected: Expected) -> None:
    """Prometheus sends `stale` to Consul by default, and drops whatever the response lacks."""
    for route in ("GET /v1/health/service/{name}", "GET /v1/catalog/node/{name}"):
        response = request(node, route, query="stale&index=1&wait=10ms")
        assert response.status_code == (200 if expected.has_stale_lists else 503), route
    response = request(node, "GET /v1/health/service/{name}", "written", "stale&index=1&wait=10ms")
    assert response.status_code == (200 if expected.has_stale_lists else expected.list_with_peer)


def check(node: Node, expected: Expected) -> None:
    status = node.status()
    assert status["converged"] == status["complete"] == expected.is_complete
    assert (status["incomplete_because"] is None) == expected.is_complete
    with concurrent.futures.ThreadPoolExecutor(len(CONSUL_LISTS)) as pool:  # the node holds these
        held = pool.map(functools.partial(request, node, query="index=1&wait=10ms"), CONSUL_LISTS)
        assert {each.status_code for each in held} == {200 if expected.is_complete else 503}
    check_lookups(node, expected, status["incomplete_because"])
    check_lists(node, expected)
    check_writes(node, expected)
    check_stale_lists(node, expected)
    check_mailbox(node, expected)


def wait_for(node: Node, condition: Callable[[Any], object], what: str) -> Node:
    wait_until(lambda: condition(node.status()), 30, f"{node.name} {what}")
    return node


def start_lone(cluster: Cluster, seeds: List[str], *options: str) -> Node:
    node = cluster.add(f"n{len(cluster.nodes)}", [*QUICK, *options], seeds=seeds)
    return wait_for(node, lambda status: status["ready"], "is ready")


def test_tables_cover_every_route_socket_request_and_command(node: Node) -> None:
    routes = LOOKUPS | LISTS | REPLACEMENTS | CONSUL_LISTS | PEER_WRITES | set(OTHER_WRITES)
    assert set(node.get("/v1").json()["routes"]) == routes | CHECKED_SEPARATELY | NO_DENIALS
    sources = [path.read_text() for top in ("node", "addons") for path in (ROOT / top).rglob("*.c")]
    tables = re.findall(r"struct connect_type types\[\] = {(.*?)};", "".join(sources), re.S)
    types = set(re.findall(r'{"(\w+)"', "".join(tables)))
    assert types == set(SOCKET_LOOKUPS) | OTHER_SOCKET_TYPES
    commands = re.findall(r"(?m)^#+ aurora (\w+)$", (ROOT / "docs/reference/cli.md").read_text())
    assert set(COMMAND_LOOKUPS) <= set(commands) <= set(COMMAND_LOOKUPS) | OTHER_COMMANDS


def test_first_node_denies_unknown_names(cluster: Cluster) -> None:
    check(start_lone(cluster, []), COMPLETE)


@pytest.mark.parametrize(
    "bind, seeds",
    [("127.0.0.1", ["localhost"]), ("127.0.0.2", [socket.gethostname()]),
     ("0.0.0.0", ["127.0.0.1", "127.0.0.2", "127.0.0.3", "localhost"])],
    ids=["localhost", "host name", "several"],
)  # fmt: skip
def test_node_whose_seeds_are_itself_denies_unknown_names(
    own_network: None, cluster: Cluster, bind: str, seeds: List[str]  # noqa: F811
) -> None:
    port = free_port()
    node = start_lone(cluster, [f"{seed}:{port}" for seed in seeds], "--bind", f"{bind}:{port}")
    wait_for(node, lambda status: status["converged"], "has converged")
    assert (dns_code(node, "ghost.aurora"), node.get("/v1/traefik").status_code) == (NXDOMAIN, 200)


@pytest.mark.parametrize("seed", ["127.0.0.2:4747", "seed.invalid:4747"])
def test_node_that_never_reached_its_seeds_denies_nothing(
    own_network: None, cluster: Cluster, seed: str  # noqa: F811
) -> None:
    check(start_lone(cluster, [seed]), Expected(list_with_peer=200))


@pytest.mark.parametrize("has_key", [False, True])
def test_node_that_never_reached_its_seeds_denies_no_member(
    own_network: None, cluster: Cluster, tmp_path: pathlib.Path, has_key: bool  # noqa: F811
) -> None:
    key = str(tmp_path / "cluster-key")
    run(AURORA, "key", "new", "--file", key)
    node = start_lone(cluster, ["127.0.0.2:4747"], *(["--key-file", key] if has_key else []))
    done = ended(AURORA, "forget", "ghost", "--data", str(node.data), env=environment())
    assert (done.returncode, "has not reached any of its seeds" in done.stderr) == (5, True)


def test_starting_node_denies_nothing(own_network: None, cluster: Cluster) -> None:  # noqa: F811
    node = cluster.add("n0", ["--join-wait", "60s", "--dns", "127.0.0.1:0"], ["127.0.0.2:4747"])
    for route in LOOKUPS | REPLACEMENTS:
        assert request(node, route, query="allow_isolated=true").status_code in (400, 503), route
        assert request(node, route).status_code == 503, route
    for route in LISTS:
        response = request(node, route)
        assert response.status_code == 503 or response.headers["X-Aurora-Converged"] == "false"
    assert dns_code(node, "ghost.aurora") == SERVFAIL


def test_restarted_node_that_reaches_no_member_shrinks_no_list(cluster: Cluster) -> None:
    cluster.options += QUICK
    first, second = cluster.start(2)
    second.freeze()
    first.stop(30)
    check(wait_for(first.start(), lambda status: status["ready"], "is ready"), Expected())


def test_restarted_node_does_not_wait_for_a_stopped_member_without_listed_peers(
    cluster: Cluster,
) -> None:
    cluster.options += QUICK
    first, second = cluster.start(2)
    assert second.register("moved").ok
    second.stop(30)
    wait_until(lambda: first.heartbeat("moved").ok, 30, "the peer is adopted")
    first.stop(30)
    wait_for(first.start([second.gossip]), lambda status: status["ready"], "is ready")
    assert "198.51.100.7" in first.get("/v1/traefik").text
    assert first.get("/v1/peers/ghost").status_code == 503


@pytest.mark.parametrize("grace, status", [("10m", 503), ("1s", 404)])
def test_isolated_node_denies_a_peer_when_a_heartbeat_does(
    cluster: Cluster, grace: str, status: int
) -> None:
    cluster.options += [*QUICK, "--orphan-grace", grace]
    node, *others = cluster.start(3)
    for other in others:
        other.freeze()
    wait_for(node, lambda status: status["cut_off"], "is isolated")
    wait_until(lambda: node.get("/v1/peers/ghost").status_code == status, 30, "the grace period")
    check(node, Expected(lookup=status, peer_write=status, has_stale_lists=True))


def test_node_of_two_without_a_network_is_isolated(
    own_network: None, cluster: Cluster  # noqa: F811
) -> None:
    run("ip", "address", "add", "10.0.0.2/32", "dev", "lo")
    cluster.add("other", QUICK)
    node = cluster.add("offline", [*QUICK, "--bind", "10.0.0.2:0"])
    cluster.wait_all_alive()
    run("ip", "address", "delete", "10.0.0.2/32", "dev", "lo")
    wait_for(node, lambda status: status["cut_off"], "is isolated")
    check(node, Expected(peer_write=503, has_stale_lists=True))
    run("ip", "address", "add", "10.0.0.2/32", "dev", "lo")
    wait_for(node, lambda status: status["converged"], "has converged")


@pytest.mark.parametrize("change", ["gets a key", "loses its key", "gets another key"])
def test_restarted_node_whose_members_use_another_key_denies_nothing_until_it_forgets_them(
    cluster: Cluster, tmp_path: pathlib.Path, change: str
) -> None:
    old, new = (["--key-file", str(tmp_path / name)] for name in ("old-key", "new-key"))
    for options in (old, new):
        run(AURORA, "key", "new", "--file", options[1])
    cluster.options += [*QUICK, "--rejoin-interval", "1s", *([] if change == "gets a key" else old)]
    node, other = cluster.start(2)
    node.options = [*QUICK, *([] if change == "loses its key" else new)]
    node.replace(node.program)
    wait_until(lambda: node.get("/ready").json().get("reason") == "unheard", 30, "it is unready")
    check_lookups(node, Expected(), node.status()["incomplete_because"])
    check_lists(node, Expected())
    assert other.get("/ready").ok, "the node that has kept running stays in service"
    run(AURORA, "forget", other.name, "--data", str(node.data), env=environment())
    wait_for(node, lambda status: status["ready"] and status["converged"], "is meant to be alone")
    assert dns_code(node, "ghost.aurora") == NXDOMAIN
