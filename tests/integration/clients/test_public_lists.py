# SPDX-License-Identifier: Apache-2.0
"""Both libraries report the limits of a public token's lists, and do not retry in vain."""

from __future__ import annotations

import json
import sys
from typing import Any

import pytest

from bulk import send_all
from dialogue import Program
from drivers import Make
from harness import Cluster, aurora
from history_peers import peer_environment
from python_stage import answers, event, record, scripted_stream, snapshot
from test_base_url import secured

pytestmark = pytest.mark.extended("needs Node.js")

# These watch twice, and print each snapshot and error.
WATCHERS = {
    "python": [sys.executable, "-uc", """import sys, aurora_p2p
client = aurora_p2p.AuroraP2PClient(sys.argv[1], auto_register=False)
for _ in range(2):
    try:
        for event in client.watch("web"):
            if event.kind == "synced": print("= synced")
    except aurora_p2p.AuroraRefused as error:
        print("=", error.status, error)
"""],
    "web": ["node", "--input-type=module", "-e", """
const { DiscoveryClient } = await import(process.env.MODULE);
const client = new DiscoveryClient({ endpoints: process.argv[1] });
for (const _ of [1, 2])
  try {
    for await (const { type } of client.watch('web'))
      if (type === 'snapshot') console.log('= synced');
  } catch (error) {
    console.log('=', error.status, error.message);
  }"""],
}  # fmt: skip


def test_watch_fails_once_more_than_1000_peers_match(cluster: Cluster, kind: str) -> None:
    node, token = secured(cluster)
    public = aurora("token", "new", "--data", node.data, "--can", "public", "--can", "read")
    peers = [(f"POST /register?access_token={token}",
              {"peer_id": f"p{number}", "port": 1, "archetypes": ["web"]})
             for number in range(1001)]  # fmt: skip
    send_all(node, peers[:1000])
    url = node.url(f"/access_token={public}")
    with Program(*WATCHERS[kind], url, env=peer_environment()) as program:
        assert program.says("^= (.*)") == "synced"
        send_all(node, peers[1000:])
        for _ in ("the open watch", "a new one"):
            assert "sample=N" in program.says("^= 403 (.*)")


def test_event_stream_that_is_too_large_is_not_retried(server: Any, kind: str) -> None:
    script = snapshot([]) + event("dropped", {"reason": "too-large", "error": "too many"})
    url = server(scripted_stream(script)).url
    with Program(*WATCHERS[kind], url, env=peer_environment()) as program:
        assert "too many" in program.says("^= 403 (.*)")


def test_choose_accepts_a_truncated_list(server: Any, make: Make) -> None:
    body = json.dumps({"peers": [record("p")], "serving": True, "complete": False})
    first, other = server(answers(body, head="X-Aurora-Truncated: true\r\n")), server(answers(body))
    assert make([first.url, other.url]).choose("web")["peer_id"] == "p"
    assert other.connections == 0
