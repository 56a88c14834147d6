# SPDX-License-Identifier: Apache-2.0
"""What the Python client does without the package `websockets`, and what it keeps from that
package's log."""

from __future__ import annotations

import logging
import subprocess
import sys
from typing import Any

import pytest

from harness import Node
from python_stage import CLIENT
from aurora_p2p import AuroraP2PClient

START = """
import asyncio, sys
sys.modules["websockets"] = None  # makes its import fail
import aurora_p2p, aurora_p2p_client
url = sys.argv[1]
"""
ORIGINAL_CALLS = """
client = aurora_p2p_client.AuroraP2PClient(url, "one", 9001, ["web"], heartbeat_interval=0.05)
with aurora_p2p.AuroraP2PClient(url, "two") as other, other.watch("web") as watch:
    assert client.heartbeat() and client.health_check()["status"] == "healthy"
    assert next(watch).peer_id == other.choose("web", cached=True).peer_id == "one"
    client.start_heartbeat()
    seen = set()
    for _ in range(100_000):
        seen.add(other.discover("web")[0].last_seen)
        if len(seen) == 3:
            break
    else:
        sys.exit("no heartbeats")
client.stop()
"""
OTHER_CALLS = """
def report(call):
    try:
        call()
    except aurora_p2p.AuroraUnavailable as error:
        print(error)

async def main():
    async with aurora_p2p.AsyncAuroraP2PClient(url) as client:
        await client.join_room("room")

with aurora_p2p.AuroraP2PClient([url, url + "/dev"]) as client:
    for call in (lambda: client.send("one", 1, 600), lambda: client.join("group", print, 600),
                 lambda: client.publish("group", 1, 600), lambda: client.ask("web", timeout=600),
                 lambda: next(client.parts("web", timeout=600)), lambda: client.answer(print),
                 lambda: client.on("message", print), client.messages, client.receive,
                 client.receive, lambda: asyncio.run(main())):
        report(call)
"""
ADVICE = "apt-get install python3-websockets, or pip install websockets"


def run_without(node: Node, program: str) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([sys.executable, "-c", START + program, node.url("")], cwd=CLIENT,
                          capture_output=True, text=True, timeout=60, check=False)  # fmt: skip
    assert done.returncode == 0, done.stderr
    return done


def test_calls_over_http_work_without_the_package(node: Node) -> None:
    (warning,) = run_without(node, ORIGINAL_CALLS).stderr.splitlines()
    assert "heartbeats over HTTP" in warning and ADVICE in warning
    assert set(node.peers()) == {"one"}


def test_other_calls_fail_at_once_and_name_the_package(node: Node) -> None:
    done = run_without(node, OTHER_CALLS)
    assert [ADVICE in line for line in done.stdout.splitlines()] == [True] * 11
    assert not done.stderr and not node.peers()


def test_frames_are_not_logged(node: Node, caplog: pytest.LogCaptureFixture) -> None:
    def hear(*_: Any) -> None:
        pass

    with caplog.at_level(logging.DEBUG), AuroraP2PClient(node.url("")) as client:
        client.join("a-secret", hear)
    assert caplog.records and not [one for one in caplog.records if "websocket" in one.name]
