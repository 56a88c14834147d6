# SPDX-License-Identifier: Apache-2.0
"""The situations (see situations.py) whose contents release 1.9.0 was the first to save."""

from __future__ import annotations

import asyncio
import contextlib
import json
import re
from typing import List, Tuple

import websockets

import journals
import snapshot
from harness import Cluster, Node, aurora, wait_until
from mock_engine import Command, mock_engine
from situations import (TIMEOUT_S, Said, Situation, clock_library, listen_as_server, power_cut,
                        register_permanent)  # fmt: skip

CHECKPOINT, REPLACED_COPY = 2, 3  # special times in `orphans`
DAY_S = 86400
# How an ALIVE ends: nil for no maintenance, `stopped`, and then `ephemeral` if it is set.
ALIVE_ENDINGS = {"ephemeral": b"\xc0\x00\x01", "no-stop-time": b"\xc0\x01"}
PUBLIC_CONFIG = """\
access = all
visitor-limit = 2
ephemeral = on
"""
CATALOGUE_CONFIG = """\
consul-mode = strict
consul-verify-names = on
"""


def payloads(node: Node, name: str) -> List[bytes]:
    """Reads a journal as gossip/spec/formats.md describes it."""
    file, escapes = node.data / name, {b" ": b"\n", b"\t": b"\r", b"^": b"\x1e"}
    stored = re.findall(rb"\x1e\w{8} \w{16}\n(.+)\n", file.read_bytes() if file.exists() else b"")
    return [re.sub(rb"\r(.)", lambda found: escapes[found[1]], each) for each in stored]


def orphan_times(node: Node) -> List[int]:
    return [int.from_bytes(payload[:8], "big") for payload in payloads(node, "orphans")]


def config_options(cluster: Cluster, text: str) -> List[str]:
    (cluster.folder / "node.conf").write_text(text, encoding="utf-8")
    return ["--config", str(cluster.folder / "node.conf")]


def replaced_copy(cluster: Cluster) -> Tuple[Node, Said]:
    """Two held copies. One has since been registered again and deregistered."""
    said = {"held": "db-1", "replaced": "db-2"}
    power_cut(cluster, ["saved"], list(said.values()))
    node = cluster.nodes[0].start().wait_converged(TIMEOUT_S)
    journals.come_and_go(node, said["replaced"])
    wait_until(lambda: REPLACED_COPY in orphan_times(node), TIMEOUT_S, "the copy has ended")
    assert node.stop() == 0
    return node, said


def checked_orphan(cluster: Cluster) -> Tuple[Node, Said]:
    """An orphan with a deadline, whose check no node has taken over before all nodes stopped."""
    node, home = cluster.add("saved", ["--check-takeover", "off"]), cluster.add("home")
    cluster.wait_all_alive()
    with listen_as_server():
        peer_id = register_permanent(home)
        wait_until(lambda: node.peers(health="healthy"), TIMEOUT_S, "the copy has arrived")
        assert home.stop() == 0
    wait_until(lambda: max(orphan_times(node), default=0) > REPLACED_COPY, TIMEOUT_S, "an orphan")
    assert node.stop() == 0 and peer_id.encode() not in (node.data / "snapshot").read_bytes()
    return node, {"peer_id": peer_id}


def only_checkpoints(cluster: Cluster) -> Tuple[Node, Said]:
    """The home node of all peers has nothing in `orphans` but the time at which it stopped."""
    node, _ = cluster.add("saved"), cluster.add("other")
    cluster.wait_all_alive()
    node.register("own").raise_for_status()
    wait_until(lambda: orphan_times(node), TIMEOUT_S, "there is a checkpoint")
    assert node.stop() == 0 and set(orphan_times(node)) == {CHECKPOINT}
    return node, {"stopped_ms": int.from_bytes(payloads(node, "orphans")[-1][17:25], "big")}


def members_with_new_endings(node: Node) -> List[snapshot.Entry]:
    return [entry for entry in snapshot.read((node.data / "snapshot").read_bytes())
            for name, ending in ALIVE_ENDINGS.items()
            if name.encode() in entry.content and entry.content.endswith(ending)]  # fmt: skip


def new_members(cluster: Cluster) -> Tuple[Node, Said]:
    """An ephemeral member, and one that has restarted without a checkpoint."""
    restarted = cluster.add("no-stop-time")
    ephemeral = cluster.add("ephemeral", ["--ephemeral", "on"])
    cluster.wait_all_alive()
    assert restarted.stop() == 0
    node = cluster.add("saved", seeds=[restarted.start([ephemeral])])
    wait_until((node.data / "snapshot").exists, TIMEOUT_S, "there is a snapshot")
    wait_until(lambda: len(members_with_new_endings(node)) == 2, TIMEOUT_S, "both are saved")
    node.kill()
    return node, {"members": [restarted.gossip, ephemeral.gossip]}


def decisions(cluster: Cluster) -> Tuple[Node, Said]:
    """Deregistrations with reports. One is set aside, with the stamp of the deregistration."""
    node = cluster.add("saved").wait_converged()
    said = journals.inheritance(node)
    assert node.stop() == 0
    return node, said


async def crash_in_maintenance(node: Node, peer_id: str) -> None:
    async with websockets.connect(f"ws://{node.http}/v1/connect") as connection:
        await connection.send(json.dumps({
            "type": "register", "peer_id": peer_id, "port": 1, "archetypes": ["web"],
            "protect": False, "ttl_seconds": DAY_S, "ends_with_connection": True,
            "ends_at_once": True}))  # fmt: skip
        assert json.loads(await connection.recv())["type"] == "registered"
        node.post(f"/v1/peers/{peer_id}/health", {"maintenance": True}).raise_for_status()
        connection.transport.abort()
        await connection.wait_closed()


def reissued_end(cluster: Cluster) -> Tuple[Node, Said]:
    """A lease of one day ended a minute ago, and its end was signed again after a restart."""
    past = ["env", f"LD_PRELOAD={clock_library(cluster.folder)}", "CLOCK_BACK_S=60"]
    node, other = [cluster.add(name, prefix=past) for name in ("saved", "other")]
    cluster.wait_all_alive()
    asyncio.run(crash_in_maintenance(node, "web-1"))
    wait_until(lambda: not node.peers(), TIMEOUT_S, "the lease has ended")
    for each in (node, other):
        assert each.stop() == 0
        each.prefix = []
    node.start([other.start()])

    def is_shortened() -> bool:
        saved = b"".join(payloads(node, "deletions"))
        ttls = re.findall(rb"web-1\xcf.{8}\xce(.{4})", saved, re.S)  # after the ID and `seq`
        return any(int.from_bytes(ttl, "big") < DAY_S for ttl in ttls)

    wait_until(is_shortened, TIMEOUT_S, "the end is reissued")
    assert node.stop() == 0
    return node, {"peer_id": "web-1"}


def public_options(cluster: Cluster, config: str) -> List[str]:
    """Replaces the cluster's --trust-proxy, so that a header gives a visitor's address."""
    trusting = ["127.0.0.1" if word == "none" else word for word in cluster.options]
    return [*trusting, *config_options(cluster, config)]


def visitors(cluster: Cluster) -> Tuple[Node, Said]:
    """A valid and a revoked public token, and a lease that belongs to a visitor's address."""
    cluster.options = public_options(cluster, PUBLIC_CONFIG)
    node = cluster.add("saved")
    public = ["--can=public", "--can=read", "--can=register"]
    made = {name: json.loads(aurora("--json", "--data", node.data, "token", "new", "--name", name,
                                    *(["--can=admin"] if name == "admin" else public)))
            for name in ("admin", "page", "revoked")}  # fmt: skip
    tokens = {name: each["token"] for name, each in made.items()}
    node.session.headers["X-Api-Key"] = tokens["admin"]
    node.wait_converged()
    url = node.url(f"/v1/tokens/{made['revoked']['id']}")
    node.session.delete(url, timeout=TIMEOUT_S).raise_for_status()
    said = {"peer_id": "visitor-1", "address": "198.51.100.7", "config": PUBLIC_CONFIG}
    headers = {"X-Api-Key": tokens["page"], "X-Forwarded-For": said["address"]}
    node.post("/register", {"peer_id": "visitor-1", "port": 0}, headers=headers).raise_for_status()
    listed = node.get("/v1/tokens").json()["tokens"]
    assert node.stop() == 0 and b"\x10addr" in (node.data / "snapshot").read_bytes()
    return node, {**said, "tokens": tokens, "listed": listed}


def compose_container(cluster: Cluster) -> Tuple[Node, Said]:
    """A routed container with its Compose names, and the tags that the catalogue gave it."""
    node = cluster.add("saved", config_options(cluster, CATALOGUE_CONFIG)).wait_converged()
    labels = {"aurora.service": "web", "com.docker.compose.project": "shop",
              "com.docker.compose.service": "front", "traefik.enable": "true",
              "traefik.http.routers.shop.rule": "Host(`shop.example`)"}  # fmt: skip
    with mock_engine() as engine:
        engine.run("shop-front-1", labels)
        with contextlib.closing(Command(node, engine, program=cluster.program.with_name("aurora"))):
            wait_until(lambda: node.peers(health="healthy"), TIMEOUT_S, "it is up")
        (peer,) = node.peers().values()
        (instance,) = node.get("/v1/catalog/service/web").json()
        assert node.stop() == 0
    tags = [tag for tag in instance["ServiceTags"] if tag.startswith("traefik.aurora.")]
    assert len(tags) == 2, instance
    return node, {"config": CATALOGUE_CONFIG, "port": peer["port"], "metadata": peer["metadata"],
                  "tags": tags}  # fmt: skip


ALL: List[Situation] = [replaced_copy, checked_orphan, only_checkpoints, new_members, decisions,
                        reissued_end, visitors, compose_container]  # fmt: skip
