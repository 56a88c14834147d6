# SPDX-License-Identifier: Apache-2.0
"""The libraries' examples of services stay registered and have a check, and other clients warn when
their lease runs out."""

from __future__ import annotations

import contextlib
import os
import pathlib
import re
import shutil
import signal
import sys
import time
from typing import Any

import pytest

import manual
from dialogue import Program
from harness import BUILD, Cluster, aurora, free_port, run, secret_file, wait_until
from history_peers import peer_environment
from own_network import own_network  # noqa: F401 (a fixture)
from releases import ROOT
from test_server_recipes import launch_command
from test_service_addresses import HERE, lan  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs Node.js and web frameworks")

KEPT_TTL_S = 15
UNKEPT = [
    [sys.executable, "-c", """import json, sys, aurora_p2p
check = json.loads(sys.argv[2])
def client(name):
    return aurora_p2p.AuroraP2PClient(sys.argv[1], f"{name}-py-{check}", 1, check=check)
once, kept, closed = client("once"), client("kept"), client("closed")
kept.start_heartbeat(); closed.close(); print("ready", flush=True); sys.stdin.read()"""],
    ["node", "--input-type=module", "-e", """const m = await import(process.env.MODULE);
const [endpoints, check] = [process.argv[1], JSON.parse(process.argv[2])];
const [once, kept, closed] = ['once', 'kept', 'closed'].map((name) => new m.DiscoveryClient(
  { endpoints, peerId: `${name}-js-${check}`, port: 1, check, ttlSeconds: 10 }));
for (const client of [once, kept, closed]) await client.register();
await kept.startHeartbeat(); await closed.close(); console.log('ready');
process.stdin.resume();"""],
]  # fmt: skip


def readme(client: str) -> str:
    return str((ROOT / "clients" / client / "README.md").read_text(encoding="utf-8"))


def test_examples_with_a_port_have_a_check_and_heartbeats() -> None:
    guides = [manual.page(f"{language}-register") + manual.page("javascript-jobs")
              for language in ("python", "javascript")]  # fmt: skip
    for page in (*guides, readme("python"), readme("web")):
        texts = [block.text for block in manual.parse(page)]
        services = [text for text in texts if re.search(r"(?<!serve\({ )port(=|: )[1-9]", text)]
        assert services and "AURORA_NODE" in page
        for text in services:
            assert re.search("check[=:]", text) and re.search(r"start_?[hH]eartbeat\(", text), text


@pytest.mark.release_check("waits for a lease to expire")
def test_client_warns_once_when_its_lease_runs_out(cluster: Cluster) -> None:
    node = cluster.add("n0", ["--ttl", "10"]).wait_converged()
    with contextlib.ExitStack() as stack:
        programs = [
            stack.enter_context(Program(*words, node.url(""), check, env=peer_environment()))
            for words in UNKEPT for check in ("null", "{}")
        ]  # fmt: skip
        for program in programs:
            program.says("ready")
        for program in programs:
            program.says("once.*lease has run out")
        for program in programs:
            assert len([line for line in program.lines if "run out" in line]) == 1, program.lines


def start_services(stack: contextlib.ExitStack, folder: pathlib.Path, **variables: str) -> None:
    def start(*words: object, cwd: pathlib.Path = folder) -> None:
        program = stack.enter_context(Program(*map(str, words), cwd=cwd, start_new_session=True,
                                              env=peer_environment(**variables)))  # fmt: skip
        stack.callback(os.killpg, program.process.pid, signal.SIGKILL)

    (folder / "main.py").write_text(manual.example("framework-fastapi"))
    start(*launch_command("fastapi"))
    run(sys.executable, "-m", "django", "startproject", "mysite", cwd=folder)
    (folder / "mysite/mysite/urls.py").write_text(manual.example("framework-django"))
    start(*launch_command("django"), "-k", "gevent", cwd=folder / "mysite")
    (folder / "tasks.py").write_text(manual.example("framework-celery"))
    start(sys.executable, "-m", "celery", "-A", "tasks", "-b", "memory://", "worker", "-c", "1")
    start(sys.executable, ROOT / "clients/python/examples/server.py")
    shutil.copytree(BUILD / "web", folder / "node_modules" / "aurora-p2p")
    (service,) = [block.text for block in manual.parse(readme("web")) if block.language == "js"]
    start("node", "--input-type=module", "-e", service)


@pytest.mark.release_check("waits for longer than a lease")
@pytest.mark.parametrize("has_url", [False, True])
def test_services_stay_registered(own_network: None, cluster: Cluster,  # noqa: F811
                                  tmp_path: pathlib.Path, has_url: bool) -> None:  # fmt: skip
    address = f"127.0.0.1:{free_port() if has_url else 4780}"
    node = cluster.add("n0", ["--ttl", "10", "--http", address]).wait_converged()
    with contextlib.ExitStack() as stack:
        start_services(stack, tmp_path, **({"AURORA_NODE": address} if has_url else {}))
        wait_until(lambda: len(node.peers()) == 5, 60, "all are registered")
        first, ends = node.peers().keys(), time.monotonic() + KEPT_TTL_S + 2
        wait_until(lambda: node.peers().keys() != first or time.monotonic() > ends, 30, "a lease")
        peers = {peer["archetypes"][0]: peer for peer in node.get("/v1/peers").json()["peers"]}
        assert node.peers().keys() == first
        assert [name for name, peer in peers.items() if "check" not in peer] == ["celery"]
        assert peers["fastapi"]["health"] == peers["answers"]["health"] == "healthy"


@pytest.mark.release_check("waits for a node to be declared dead")
def test_readme_service_gets_traffic_while_its_node_is_down(
    lan: Any, tmp_path: pathlib.Path  # noqa: F811
) -> None:
    cluster, add_other = lan
    cluster.options += ["--key-file", secret_file(tmp_path / "keys", aurora("key", "new"))]
    home = cluster.add("home", ["--bind", f"{HERE}:0", "--http", "127.0.0.1:4780"])
    other, _ = add_other(), cluster.add("third", ["--bind", f"{HERE}:0", "--check-takeover", "off"])
    cluster.wait_all_alive()
    start = manual.parse(readme("python"))[0].text.partition("    client.wait_for")[0]
    program = start + """    import http.server as h
    h.ThreadingHTTPServer(("", 8080), h.SimpleHTTPRequestHandler).serve_forever()"""
    (tmp_path / "health").touch()
    other.register("rival", ["web"])
    with Program(sys.executable, "-c", program, cwd=tmp_path, env=peer_environment()):
        wait_until(lambda: len(other.peers(serving="true")) == 2, 20, "it gets traffic")
        home.kill()
        wait_until(lambda: other.members()[home.name] == "dead", 30, "its node is dead")
        wait_until(lambda: len(other.peers(serving="true")) == 2, 10, "it still gets traffic")
