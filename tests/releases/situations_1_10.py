# SPDX-License-Identifier: Apache-2.0
"""The situations (see situations.py) whose contents release 1.10.0 was the first to save."""

from __future__ import annotations

import asyncio
import contextlib
import json
from typing import List, Tuple

import websockets

from harness import Cluster, Node, aurora, wait_until
from mock_engine import Command, mock_engine
from situations import TIMEOUT_S, Said, Situation, clock_library
from situations_1_9 import CATALOGUE_CONFIG, config_options

DAY_S = 86400
CALLS = [{"outcome": "direct", "connect_ms": 812}, {"outcome": "relayed", "connect_ms": 2500},
         {"outcome": "failed", "reason": "no-path"}]  # fmt: skip


def warnings(node: Node, status: str) -> List[Said]:
    problems = node.get("/v1/problems").json()["problems"]
    return [each for each in problems if each["status"] == status]


def wait_warnings(node: Node, status: str) -> List[Said]:
    wait_until(lambda: warnings(node, status), TIMEOUT_S, f"{node.name} reports {status}")
    return warnings(node, status)


def add_catalogue_reader(cluster: Cluster, node: Node, config: str) -> Node:
    """A node lists only other hosts' refused routes, and only while its catalogue is being read."""
    reader = cluster.add("proxy", config_options(cluster, config), [node], prefix=node.prefix)
    reader.wait_converged(TIMEOUT_S).get("/v1/catalog/services").raise_for_status()
    return reader


def container_reports(cluster: Cluster) -> Tuple[Node, Said]:
    """The reports of a container that keeps restarting, and of one with a misspelt label."""
    node = cluster.add("saved").wait_converged()
    reader = add_catalogue_reader(cluster, node, CATALOGUE_CONFIG)
    misspelt = {"aurora.service": "shop", "traefik.enable": "true",
                "traefik.http.routers.shop.entrypoint": "web"}  # fmt: skip
    with mock_engine() as engine:
        engine.run("shop", misspelt)
        looping = engine.run("looping", {"aurora.service": "web"}, health="starting")
        with contextlib.closing(Command(node, engine, program=cluster.program.with_name("aurora"))):
            wait_until(lambda: engine.streams and node.peers(), TIMEOUT_S, "it follows the events")
            for _ in range(2):
                engine.exit_and_restart(looping, 1)
            (restarting,) = wait_warnings(node, "container-restarting")
            (refused,) = wait_warnings(reader, "routes-refused")
            peers = sorted(node.peers())
        assert node.stop() == 0
    assert (node.data / "snapshot").read_bytes().count(b"container-report-") >= 2
    return node, {"config": CATALOGUE_CONFIG, "peers": peers, "restarting": restarting,
                  "refused": refused}  # fmt: skip


def crash(node: Node) -> None:
    """Kills the node and starts it again. Only a node with a saved lease marks its directory."""
    node.wait_converged().register("own").raise_for_status()
    node.wait_saved("own")
    wait_until((node.data / "running").exists, TIMEOUT_S, "the directory is marked")
    node.kill()
    node.start().wait_converged()


def own_crashes(cluster: Cluster) -> Tuple[Node, Said]:
    """`past` has a series of two crashes, after which the node has stopped cleanly."""
    node = cluster.add("saved")
    for _ in range(2):
        crash(node)
    (problem,) = wait_warnings(node, "crashing")
    assert node.stop() == 0 and b'{"count":2,"first_ms":' in (node.data / "past").read_bytes()
    return node, {"problem": problem}


def use_token(node: Node, token: str) -> int:
    peer = {"peer_id": "probe", "port": 0}
    return node.post("/register", peer, headers={"X-Api-Key": token}).status_code


def saved_uses(node: Node) -> List[str]:
    file = node.data / "tokens"
    lines = file.read_text(encoding="utf-8").splitlines() if file.exists() else []
    return sorted(line for line in lines if line.startswith("used "))


def used_tokens(cluster: Cluster) -> Tuple[Node, Said]:
    """`tokens` has one token that expires in two days, and one that expired two days ago. Their
    last uses were at another node, so the lines `used` have arrived in note 235."""
    cluster.options += ["--access", "write"]
    past = ["env", f"LD_PRELOAD={clock_library(cluster.folder)}", f"CLOCK_BACK_S={88 * DAY_S}"]
    node = cluster.add("saved", prefix=past)
    wanted = {"admin": ("admin", "400d"), "expiring": ("register", "90d"),
              "expired": ("register", "86d")}  # fmt: skip
    tokens = {name: aurora("token", "new", "--data", node.data, "--name", name, "--can", permission,
                           "--for", lifetime)
              for name, (permission, lifetime) in wanted.items()}  # fmt: skip
    assert node.stop() == 0
    node.prefix = []
    other = cluster.add("other", seeds=[node.start()]).wait_converged()
    cluster.wait_all_alive()
    assert [use_token(other, tokens[name]) for name in ("expiring", "expired")] == [200, 401]
    wait_until(lambda: len(saved_uses(node)) == 2, TIMEOUT_S, "both uses are saved")
    listed = node.get("/v1/tokens", headers={"X-Api-Key": tokens["admin"]}).json()["tokens"]
    assert node.stop() == 0
    return node, {"tokens": tokens, "listed": listed}


async def publishing_statuses(node: Node, token: str) -> List[int]:
    """Returns the status of a message to a room, and of one to another group."""
    statuses, room = [], "aurora-room-1"
    async with websockets.connect(f"ws://{node.http}/v1/connect?access_token={token}") as socket:
        for kind, group in ("join", room), ("publish", room), ("publish", "news"):
            data = {"data": 1} if kind == "publish" else {}
            await socket.send(json.dumps({"type": kind, "id": "1", "group": group, **data}))
            response = json.loads(await asyncio.wait_for(socket.recv(), TIMEOUT_S))
            statuses.append(response.get("status", 200))
    return statuses[1:]


def rooms_token(cluster: Cluster) -> Tuple[Node, Said]:
    """A public token whose only permission is `rooms`."""
    cluster.options += ["--access", "all"]
    node = cluster.add("saved")
    tokens = {name: aurora("token", "new", "--data", node.data, "--name", name, *permissions)
              for name, permissions in (("admin", ["--can=admin"]),
                                        ("page", ["--can=public", "--can=rooms"]))}  # fmt: skip
    node.session.headers["X-Api-Key"] = tokens["admin"]
    assert asyncio.run(publishing_statuses(node.wait_converged(), tokens["page"])) == [200, 403]
    listed = node.get("/v1/tokens").json()["tokens"]
    assert node.stop() == 0
    return node, {"tokens": tokens, "listed": listed}


async def report_calls(node: Node) -> None:
    async with websockets.connect(f"ws://{node.http}/v1/connect") as socket:
        for call in CALLS:
            await socket.send(json.dumps({"type": "call", **call}))
        await socket.send('{"type":"keepalive"}')  # reports get no response
        await asyncio.wait_for(socket.recv(), TIMEOUT_S)


def counted_calls(cluster: Cluster) -> Tuple[Node, Said]:
    """The samples in `past` count a direct, a relayed and a failed call."""
    node = cluster.add("saved").wait_converged()
    asyncio.run(report_calls(node))
    calls = node.get("/v1/status").json()["calls_last_day"]
    assert node.stop() == 0 and calls["direct"] == calls["relayed"] == calls["failed"] == 1
    return node, {"calls": calls}


ALL: List[Situation] = [container_reports, own_crashes, used_tokens, rooms_token, counted_calls]
