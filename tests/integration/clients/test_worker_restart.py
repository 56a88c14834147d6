# SPDX-License-Identifier: Apache-2.0
"""What a worker's start and stop do to its record, with both clients."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
from pathlib import Path
from typing import Any, Iterator

import pytest

from harness import Node, aurora, wait_until
from python_stage import answers, relay_to

pytestmark = [pytest.mark.extended("needs Node.js"),
              pytest.mark.parametrize("kind", ["python", "web"])]  # fmt: skip

CLIENTS = Path(__file__).resolve().parents[3] / "clients"
TIMEOUT_S = 60
PYTHON = """import asyncio, sys
from aurora_p2p import AsyncAuroraP2PClient
async def main():
    async with AsyncAuroraP2PClient(sys.argv[1], identity=sys.argv[2], archetypes=["echo"], port=0,
                                    auto_register=False) as client:
        await client.start_heartbeat()
        await client.set_health("healthy")
        print(client.peer_id, flush=True)
        if await asyncio.to_thread(sys.stdin.readline) == "drain":
            await client.drain()
asyncio.run(main())"""
WEB = f"""import {{ DiscoveryClient }} from '{(CLIENTS / "web" / "aurora.js").as_uri()}';
import {{ text }} from 'node:stream/consumers';
const client = new DiscoveryClient({{ endpoints: process.argv[1], identity: 'worker',
  archetypes: ['echo'], protect: false }});
await client.startHeartbeat();
await client.setHealth('healthy');
console.log(client.peerId);
if (await text(process.stdin) === 'drain') await client.drain();
await client.close();"""


@contextlib.contextmanager
def worker(kind: str, url: str, home: Path) -> Iterator[Any]:
    """Runs a worker, whose `id` is empty if it has failed. All workers have the same key."""
    command = ([sys.executable, "-c", PYTHON, url, str(home / "worker.key")] if kind == "python"
               else ["node", "--input-type=module", "-e", WEB, url])  # fmt: skip
    env = {**os.environ, "PYTHONPATH": str(CLIENTS / "python"), "HOME": str(home),
           "XDG_CONFIG_HOME": str(home)}  # fmt: skip
    process: Any = subprocess.Popen(command, env=env, text=True, stdin=subprocess.PIPE,
                                    stdout=subprocess.PIPE, stderr=subprocess.PIPE)  # fmt: skip
    with process:
        try:
            process.id = process.stdout.readline().strip()
            yield process
        finally:
            process.kill()


def stop(process: Any, how: str = "drain") -> None:
    _, errors = process.communicate(how, TIMEOUT_S)
    assert process.returncode == 0, errors


def record(node: Node) -> dict[str, Any]:
    return next(iter(node.get("/v1/peers").json()["peers"]), {})


def wait_reported(node: Node) -> dict[str, Any]:
    wait_until(lambda: record(node).get("health"), TIMEOUT_S, "the worker has a health report")
    return record(node)


def test_stopping_worker_leaves_its_successor_alone(node: Node, tmp_path: Path, kind: str) -> None:
    with worker(kind, node.url(""), tmp_path) as old:
        version = wait_reported(node)["peer_version"]
        with worker(kind, node.url(""), tmp_path):
            wait_until(lambda: record(node)["peer_version"] > version, TIMEOUT_S, "it is replaced")
            stop(old)
            assert record(node).get("health") == "healthy"


@pytest.mark.parametrize("how", ["drain", "close"])
def test_maintenance_outlasts_only_a_drain(node: Node, tmp_path: Path, kind: str, how: str) -> None:
    with worker(kind, node.url(""), tmp_path) as old:
        wait_reported(node)
        aurora("--node", node.url(""), "maintenance", old.id, "on")
        assert record(node)["maintenance"]
        stop(old, how)
    wait_until(lambda: not record(node), TIMEOUT_S, "the worker is removed")
    with worker(kind, node.url(""), tmp_path):
        assert wait_reported(node).get("maintenance", False) == (how == "drain")


def test_worker_waits_for_the_site(node: Node, server: Any, tmp_path: Path, kind: str) -> None:
    proxy = [answers("<html>No server is available</html>", "503 Service Unavailable")]
    with worker(kind, server(lambda *given: proxy[0](*given)).url, tmp_path) as early:
        assert early.id, early.stderr.read()
        proxy[0] = relay_to(node.http)
        assert wait_reported(node)["health"] == "healthy"
        assert "not an Aurora node" not in early.communicate("drain", TIMEOUT_S)[1]


@pytest.mark.parametrize("body, status", [("<html>", "404 Not Found"),
                                          ('{"error":"bad token"}', "401 Unauthorized")])
def test_wrong_url_or_token_fails(
    server: Any, tmp_path: Path, kind: str, body: str, status: str
) -> None:
    with worker(kind, server(answers(body, status)).url, tmp_path) as wrong:
        assert not wrong.id
        assert status[:3] in wrong.communicate("", TIMEOUT_S)[1]
