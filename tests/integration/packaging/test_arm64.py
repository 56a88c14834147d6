# SPDX-License-Identifier: Apache-2.0
"""The node of `make static-arm64`, under qemu-user, forms a cluster with this machine's node."""

from __future__ import annotations

import asyncio
import json
import shutil
from pathlib import Path

import pytest
import websockets

from harness import BUILD, Cluster, Node, run, wait_until

PROGRAMS = BUILD.with_name(f"{BUILD.name}-arm64") / "static"
EMULATOR = "qemu-aarch64-static"
TIMEOUT_S = 60

pytestmark = [
    pytest.mark.extended("needs `make static-arm64` and qemu"),
    pytest.mark.release_check("needs a build for another processor"),
    pytest.mark.skipif(not PROGRAMS.exists(), reason="made by `make static-arm64`"),
    pytest.mark.skipif(not shutil.which(EMULATOR), reason="needs Debian's qemu-user-static"),
]


def register(node: Node, peer_id: str) -> None:
    assert node.register(peer_id, metadata={"home": f"{node.name} é"}).status_code == 200


def wait_listed(node: Node, peer_id: str, home: Node) -> None:
    peer, _ = wait_until(lambda: node.peers().get(peer_id), TIMEOUT_S, f"{peer_id} is listed")
    assert (peer["port"], peer["metadata"]) == (9000, {"home": f"{home.name} é"})


async def signal(caller: Node, callee: Node, call: str) -> None:
    """Sends a PeerJS offer from a page at one node to a page at the other."""
    path = "/peerjs?key=peerjs&token=t&id="
    async with websockets.connect(f"ws://{caller.http}{path}from-{call}") as sender, \
            websockets.connect(f"ws://{callee.http}{path}to-{call}") as receiver:  # fmt: skip
        for page in (sender, receiver):
            assert json.loads(await page.recv()) == {"type": "OPEN"}
        offer = {"type": "OFFER", "dst": f"to-{call}", "payload": {"sdp": "v=0"}}
        await sender.send(json.dumps(offer))
        assert json.loads(await receiver.recv()) == {**offer, "src": f"from-{call}"}


def exchange(cluster: Cluster, step: str) -> None:
    """Passes a registration and an offer in each direction."""
    cluster.wait_all_alive(TIMEOUT_S)
    for here, there in (cluster.nodes, cluster.nodes[::-1]):
        register(here, f"{step}-{here.name}")
        wait_listed(there, f"{step}-{here.name}", here)
        asyncio.run(asyncio.wait_for(signal(here, there, f"{step}-{here.name}"), TIMEOUT_S))


def test_cluster_with_both_processors_survives_a_crash(cluster: Cluster, tmp_path: Path) -> None:
    run(EMULATOR, PROGRAMS / "aurora", "key", "new", "--file", tmp_path / "keys")
    cluster.options = ["--key-file", str(tmp_path / "keys")]
    native = cluster.add("x86")
    cluster.program = PROGRAMS / "aurora-node"
    arm = cluster.add("arm", prefix=[EMULATOR])
    exchange(cluster, "before")

    arm.wait_saved("before-arm", TIMEOUT_S)
    identity = arm.status()["id"]
    arm.kill()
    native.freeze()  # so that the peer can come only from the disk
    arm.start([native])
    wait_listed(arm, "before-arm", arm)
    assert arm.status()["id"] == identity
    native.thaw()
    exchange(cluster, "after")
    wait_listed(arm, "before-x86", native)
    cluster.wait_views_equal()
