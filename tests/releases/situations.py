# SPDX-License-Identifier: Apache-2.0
"""Saves data directories in states that exclude each other, or that would slow down every test.

tests/releases/make stores each in VERSION/situations/NAME, for test_saved_situations.py. Each is
made in its own network namespace, because its addresses are saved with it.
"""

from __future__ import annotations

import asyncio
import contextlib
import gzip
import json
import pathlib
import secrets
import socket
import tempfile
import time
from typing import Any, Callable, Dict, List, Sequence, Tuple

import websockets

import machine
import snapshot
from certificates import Authority
from harness import DEFAULT_CLUSTER, Cluster, Node, aurora, run, secret_file, wait_until
from mock_engine import Command, mock_engine
from own_network import own_loopback

Said = Dict[str, Any]
Situation = Callable[[Cluster], Tuple[Node, Said]]

FILES = ("identity", "epoch", "snapshot", "deletions", "orphans", "departures", "services",
         "tokens", "revoked", "past")  # fmt: skip
COMPRESS_BYTES = 32768  # larger files are stored as NAME.gz
OPTIONS = ["--join-wait", "0.1", "--trust-proxy", "none"]
TIMEOUT_S = 30
OUTAGE_S = 3 * 86400
REASON = "new disk"
# Any node may take over the check of this address, so the peer's copies are valid at any age.
SERVER = ("192.0.2.10", 5432)
HOST, LOOPBACK_PORT = "192.0.2.1", 8080
LOSSES_MAX = 1000  # OUTAGES_MAX


def clock_library(folder: pathlib.Path) -> pathlib.Path:
    source = pathlib.Path(__file__).resolve().parent / "set_clock.c"
    run("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", folder / "set_clock.so", source)
    return folder / "set_clock.so"


def listen_as_server() -> socket.socket:
    """Call this only in a network namespace. With a route instead of an address, the nodes take
    SERVER for another machine."""
    run("ip", "route", "add", "local", SERVER[0], "dev", "lo")
    return socket.create_server(SERVER)


def register_permanent(node: Node, peer_id: str = "db-1") -> str:
    node.register(peer_id, ["db"], SERVER[1], SERVER[0], check={},
                  permanent=True).raise_for_status()  # fmt: skip
    wait_until(lambda: peer_id in node.peers(health="healthy"), TIMEOUT_S, "its check has passed")
    return peer_id


def deregistered(cluster: Cluster) -> Tuple[Node, Said]:
    """The deletion of a permanent peer, beside a backup of `snapshot` that still has the peer."""
    node = cluster.add("saved").wait_converged()
    with listen_as_server():
        peer_id = register_permanent(node)
        node.wait_saved(peer_id)
        backup = (node.data / "snapshot").read_bytes()
        node.session.delete(node.url(f"/v1/peers/{peer_id}"), timeout=5).raise_for_status()
    assert node.stop() == 0
    (node.data / "snapshot").write_bytes(backup)
    return node, {"peer_id": peer_id}


def power_cut(cluster: Cluster, names: List[str], peer_ids: Sequence[str] = ("db-1",)) -> str:
    """Kills a cluster three days ago. These nodes have copies of the peers. Returns the last."""
    past = ["env", f"LD_PRELOAD={clock_library(cluster.folder)}", f"CLOCK_BACK_S={OUTAGE_S}"]
    *others, home = [cluster.add(name, prefix=past) for name in (*names, "home")]
    cluster.wait_all_alive()
    with listen_as_server():
        for peer_id in peer_ids:
            register_permanent(home, peer_id)
        for file in (node.data / "orphans" for node in others):
            wait_until(lambda: file.exists() and peer_id.encode() in file.read_bytes(), TIMEOUT_S,
                       "the copy is saved")  # fmt: skip
        for node in cluster.nodes:
            node.kill()
            node.prefix = []
            node.options += ["--bind", node.gossip]
    return peer_id


def returned_alone(cluster: Cluster) -> Tuple[Node, Said]:
    """`orphans` has two runs. Only the earlier one has the peer, whose copy the node has held."""
    peer_id = power_cut(cluster, ["saved"])
    node = cluster.nodes[0].start().wait_converged(TIMEOUT_S)
    assert peer_id not in node.peers()
    assert node.stop() == 0
    return node, {"peer_id": peer_id}


def members_with_stop_time(node: Node) -> List[snapshot.Entry]:
    """Returns the saved ALIVEs that end with a nil or the reason, and then a 64-bit number."""
    endings = (b"\xc0\xcf", REASON.encode() + b"\xcf")
    return [entry for entry in snapshot.read((node.data / "snapshot").read_bytes())
            if entry.kind == snapshot.MEMBER and entry.content[:-8].endswith(endings)]  # fmt: skip


def returned_together(cluster: Cluster) -> Tuple[Node, Said]:
    """`snapshot` has two members that announce `stopped`, with and without maintenance."""
    power_cut(cluster, ["saved", "plain", "in-maintenance"])
    node, *others = cluster.nodes[:3]
    others[1].start()
    aurora("--data", others[1].data, "maintenance", "--machine", "on", "--reason", REASON)
    for each in (others[0], node):  # `node` saves only the first ALIVE of each epoch
        each.start(others[1:])
    wait_until(lambda: len(members_with_stop_time(node)) == 2, TIMEOUT_S, "both members are saved")
    node.kill()
    return node, {"members": [each.gossip for each in others]}


def many_losses(cluster: Cluster) -> Tuple[Node, Said]:
    """A full list of losses, and beyond it the first losses of three known services. Failed starts
    have no signatures, so the file compresses well. Each service counts only one of them."""
    node = cluster.add("saved").wait_converged()
    said = {"unknown": LOSSES_MAX, "known": ["web", "db", "queue"]}
    for name in said["known"]:
        aurora("--data", node.data, "services", "--expect", f"{name}=1")
    for name in lossy_services(said):
        loss = {"peer_id": name, "port": 1, "archetypes": [name], "exit": "status 3"}
        node.post("/v1/losses", loss).raise_for_status()
    assert without_loss(node, said) == []
    assert node.stop() == 0
    return node, said


def lossy_services(said: Said) -> List[str]:
    return [*(f"s{number}" for number in range(said["unknown"])), *said["known"]]


def without_loss(node: Node, said: Said) -> List[str]:
    """/v1/services has room for only 1,000 services, so this requests the others one by one."""
    rows = {row["name"]: row for row in node.get("/v1/services").json()["services"]}
    return [name for name in lossy_services(said)
            if (rows.get(name) or node.get(f"/v1/services/{name}").json()).get("lost") != 1]


def containers(cluster: Cluster) -> Tuple[Node, Said]:
    """Two containers, of which one has a port that the engine chose."""
    node = cluster.add("saved").wait_converged()
    chosen = {"PortBindings": {"80/tcp": [{"HostIp": "", "HostPort": ""}]}}
    with mock_engine() as engine:
        engine.run("fixed", {"aurora.service": "web"})
        engine.run("dynamic", {"aurora.service": "web"}, HostConfig=chosen)
        program = cluster.program.with_name("aurora")
        with contextlib.closing(Command(node, engine, program=program)):
            wait_until(lambda: len(node.peers(health="healthy")) == 2, TIMEOUT_S, "both are up")
        assert node.stop() == 0
    return node, {"fixed": "saved-fixed", "dynamic": "saved-dynamic"}


def strict_loopback(cluster: Cluster) -> Tuple[Node, Said]:
    """Two loopback peers without a check. Only the one from strict mode has a placement."""
    node = cluster.add("saved")
    for peer_id in ("unplaced", "placed"):
        node.wait_converged().register(peer_id, ["web"], LOOPBACK_PORT, "127.0.0.1",
                                       ttl_seconds=86400).raise_for_status()  # fmt: skip
        assert node.stop() == 0
        if peer_id == "unplaced":
            node.options += ["--consul-mode", "strict"]
            node.start()
    return node, {"placed": "placed", "unplaced": "unplaced", "port": LOOPBACK_PORT}


def unstarted(cluster: Cluster) -> Node:
    node = Node("saved", cluster.folder, cluster.options)
    node.program, node.cluster_name = cluster.program, cluster.name
    cluster.nodes.append(node)
    return node


def refusal_of(node: Node) -> Said:
    """Starts the node as a service with HTTPS, and returns its response to a user who is not in
    the service's group."""
    for option, path in zip(("--tls-cert", "--tls-key"), Authority(node.data).sign("node")):
        node.options += [option, f"{machine.SERVICE_DATA}/{pathlib.Path(path).name}"]
    node.prefix += ["sh", "-ec", 'mount --bind /dev/null /etc/group; exec "$@"', "sh"]
    machine.install(node)
    node.start()
    about = node.data.stat()
    with socket.socket(socket.AF_UNIX) as link:
        link.settimeout(TIMEOUT_S)
        name = f"\0aurora/{about.st_dev:x}/{about.st_ino:x}".ljust(108, "\0")
        wait_until(lambda: link.connect_ex(name) == 0, TIMEOUT_S, "the group's socket is open")
        return dict(json.loads(link.makefile().readline()))


def refused_user(cluster: Cluster) -> Tuple[Node, Said]:
    """The control socket's refusal, in which commands find the node's HTTP address."""
    node = unstarted(cluster)
    refusal = refusal_of(node)
    assert node.stop() == 0
    return node, {"refusal": refusal}


async def response_to(node: Node, message: Said) -> Said:
    """Call this only in a network namespace, where nothing reaches the seed. A seed on another
    machine makes the node's loopback addresses count as unreachable."""
    run("ip", "address", "add", HOST, "dev", "lo")
    node.options += ["--bind", f"{HOST}:0"]
    node.start([f"{SERVER[0]}:4747"]).wait_converged(TIMEOUT_S)
    async with websockets.connect(f"ws://{node.http}/v1/connect") as connection:
        await connection.send(json.dumps(message))
        return dict(json.loads(await asyncio.wait_for(connection.recv(), TIMEOUT_S)))


def refused_loopback(cluster: Cluster) -> Tuple[Node, Said]:
    """The refusal of a registration with `no_loopback`, which no node on loopback alone gives."""
    node = unstarted(cluster)
    request = {"type": "register", "peer_id": "local", "address": "127.0.0.1",
               "port": LOOPBACK_PORT, "no_loopback": True}  # fmt: skip
    refusal = asyncio.run(response_to(node, request))
    assert refusal.get("status") == 400 and node.stop() == 0, refusal
    return node, {"request": request, "refusal": refusal}


ALL: List[Situation] = [deregistered, returned_alone, returned_together, many_losses, containers,
                        strict_loopback, refused_user, refused_loopback]  # fmt: skip


def save(situation: Situation, program: pathlib.Path, out: pathlib.Path) -> None:
    out.mkdir(parents=True)
    key = secrets.token_hex(32)
    with tempfile.TemporaryDirectory() as name, own_loopback():
        folder = pathlib.Path(name)
        cluster = Cluster(folder, [*OPTIONS, "--key-file", secret_file(folder / "key", key + "\n")])
        cluster.program, cluster.name = program, DEFAULT_CLUSTER
        with contextlib.closing(cluster):
            node, said = situation(cluster)
        for file in (node.data / each for each in FILES if (node.data / each).exists()):
            content = file.read_bytes()
            if len(content) > COMPRESS_BYTES:
                (out / f"{file.name}.gz").write_bytes(gzip.compress(content, mtime=0))
            else:
                (out / file.name).write_bytes(content)
    text = json.dumps({**said, "key": key, "stopped_s": int(time.time())}, indent=1, sort_keys=True)
    (out / "said.json").write_text(text + "\n", encoding="utf-8")


def unpack(sample: pathlib.Path, data: pathlib.Path) -> Said:
    """Makes a data directory from a saved situation. Returns what was recorded with it."""
    data.mkdir()
    for file in sample.iterdir():
        if file.stem in FILES:
            content = file.read_bytes()
            (data / file.stem).write_bytes(gzip.decompress(content) if file.suffix else content)
    return dict(json.loads((sample / "said.json").read_text(encoding="utf-8")))
