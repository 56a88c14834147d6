# SPDX-License-Identifier: Apache-2.0
"""8 KiB of metadata passes through every route, and survives failures."""

import json
import re
import subprocess

import pytest
from aurora_p2p import AuroraP2PClient, Identity

from harness import BUILD, aurora, environment, run, secret_file, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

KEYS = {f"k{number:03}": f"v{number}" for number in range(500)}


def compact(value):
    return json.dumps(value, separators=(",", ":"))


LARGE = {**KEYS, "pad": "x" * (8192 - len(compact({**KEYS, "pad": ""})))}


def register(node, peer_id, metadata=LARGE, route="/register", **more):
    peer = {"peer_id": peer_id, "address": "127.0.0.1", "port": 1, "archetypes": ["web"], **more}
    body = compact({**peer, "metadata": metadata})
    return node.session.post(node.url(route), body, timeout=5)


def wait_listed(nodes, wanted):
    def listed(node):
        return {peer_id: peer["metadata"] for peer_id, peer in node.peers().items()}

    wait_until(lambda: all(listed(node) == wanted for node in nodes), 20, "the peers")


def test_every_route_writes_it(cluster):
    words = " ".join(f"meta.{key}={value}" for key, value in LARGE.items())
    home = cluster.add("home", ["--service", f"web 127.0.0.1:1 id=static check=none {words}"])
    other = cluster.add("other")
    cluster.wait_all_alive()
    assert register(home, "legacy", archetypes=[f"{n}" * 64 for n in range(4)]).ok
    assert register(home, "v1", route="/v1/peers").ok
    assert register(home, "moved", {}).ok and register(other, "moved").ok
    assert other.post("/v1/peers/legacy/health", {"maintenance": False, "weight": 2}).ok
    assert register(home, "long", {**LARGE, "pad": LARGE["pad"] + "x"}).status_code == 413
    options = ["--node", home.url(""), "--metadata", compact(LARGE)]
    aurora("register", "command", *options)
    command = [BUILD / "aurora", "run", "--id=run", "--port=1", *options, "--"]
    signed = AuroraP2PClient(
        home.url(""), identity=Identity(bytes(32)), metadata=LARGE, auto_register=False
    )
    with signed, subprocess.Popen([*command, "cat"], stdin=subprocess.PIPE, env=environment()):
        signed.start_heartbeat()
        names = ["static", "legacy", "v1", "moved", "command", "run", signed.peer_id]
        wait_listed([home, other], dict.fromkeys(names, LARGE))


def test_less_metadata_always_fits(node):
    node.wait_converged()
    for count in (4, 6, 9):
        archetypes = [f"{n}" * 64 for n in range(count)]
        fits = [
            register(node, "p", {"a": "x" * (size - 8)}, archetypes=archetypes).ok
            for size in (8192, 513, 512, 500, 100)
        ]
        assert fits == sorted(fits) and fits[-1]


def test_depth_error_states_the_limit(node):
    node.wait_converged()
    for levels in (256, 257, 2000):
        arrays = "[" * (levels - 1) + "]" * (levels - 1)
        body = '{"peer_id":"p","port":1,"metadata":{"a":%s}}' % arrays
        response = node.session.post(node.url("/register"), body, timeout=5)
        assert response.ok if levels == 256 else "256 levels" in response.json()["error"]


def test_every_route_reads_it(cluster):
    node = cluster.add("node", ["--dns", "127.0.0.1:0"])
    node.wait_converged()
    port = wait_until(lambda: re.search(r" dns=\S+:(\d+)", node.log()), 10, "its port")[0][1]
    dig = ["dig", "@127.0.0.1", "-p", port, "TXT"]
    for number in range(19):
        register(node, f"p{number}")
    with node.get("/v1/watch", stream=True) as watch:
        count = 0
        while count < 20:
            count += watch.raw._fp.readline().decode().count(compact(LARGE))
            if count == 19:
                register(node, "last")
    assert node.get("/v1/peers/last").json()["metadata"] == LARGE
    assert node.get("/v1/peers?meta.k499=v499").text.count(compact(LARGE)) == 20
    assert aurora("--node", node.url(""), "peers", "--json").count(LARGE["pad"]) == 20
    assert node.get("/v1/prometheus").text.count("__meta_aurora_metadata_") == 20 * len(LARGE)
    texts = run(*dig, "last.peer.aurora")
    assert dict(re.findall(r'"(k\d+)=(\w+)"', texts)) == KEYS and "partial answer" in texts
    assert re.search(r"flags:[^;]* tc|partial answer", run(*dig, "web.aurora"))

    register(node, "tls", {**KEYS, "scheme": "https", "about": "the end"}, archetypes=["tls"])
    assert "https://127.0.0.1:1" in node.get("/v1/traefik/tls").text
    call = {"name": "list_peers", "arguments": {}}
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}
    assert "the end" in node.post("/mcp/reader", request).text
    register(node, "wordy", {"keywords": " ".join(map(str, range(1000, 2500))) + " zqxjk"})
    assert "wordy" in node.post("/search", {"query": {"text": "zqxjk"}}).text


def test_it_survives_new_keys_crashes_and_adoption(cluster):
    old, new = aurora("key", "new"), aurora("key", "new")
    secret_file(cluster.folder / "keys", old)
    cluster.options = ["--key-file", str(cluster.folder / "keys")]
    home, other = cluster.start(2)
    wanted = {f"p{number}": LARGE if number % 2 else {} for number in range(40)}
    for peer_id, metadata in wanted.items():
        assert register(home, peer_id, metadata).ok
    home.wait_saved("p39")
    for keys in (f"{old}\n{new}", f"{new}\n{old}", new):
        before = {node: len(node.said("keys.read")) for node in (home, other)}
        secret_file(cluster.folder / "keys", keys)
        wait_until(lambda: all(len(n.said("keys.read")) > before[n] for n in before), 10, "keys")
    for node in (home, other):
        node.options += ["--bind", node.gossip]
        node.kill()
    home.start()
    other.start([home])
    late = cluster.add("late")
    wait_listed([home, other, late], wanted)
    home.kill()
    wait_until(lambda: late.heartbeat("p1").ok, 10, "a heartbeat")
    wait_until(lambda: other.get("/v1/peers/p1").json()["home"] == "late", 10, "the adoption")
    wait_listed([other, late], wanted)
