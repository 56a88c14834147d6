# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of known services: instances, rows, and nodes whose hour passes at once."""

import os
import pathlib
import pty
import subprocess
from typing import Any, Dict, List, Optional

from harness import AURORA, Cluster, Node, environment, run, wait_until

TIMEOUT_S = 45  # a node may notice a lost carrier only in its next round, after 30 s
ROOT = pathlib.Path(__file__).resolve().parents[3]


class Clock:
    """The wall clock of all nodes that are started with `prefix`."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.file = folder / "clock"
        self.file.touch()
        library = folder / "set_clock.so"
        run("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library,
            ROOT / "tests/releases/set_clock.c")
        sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        self.prefix = ["env", f"LD_PRELOAD={library}", f"ASAN_OPTIONS={sanitizer}",
                       f"CLOCK_AHEAD_FILE={self.file}"]

    def advance(self, seconds: int) -> None:
        os.truncate(self.file, self.file.stat().st_size + seconds)


def start_instance(node: Node, peer_id: str, *archetypes: str, port: int = 0, **more: Any) -> None:
    """Registers a checked peer, whose server is the node's own HTTP port by default."""
    port = port or int(node.http.rsplit(":", 1)[1])
    response = node.register(peer_id, archetypes, port, "127.0.0.1", ttl_seconds=86400,
                             **{"check": {"path": "/health"}, **more})
    assert response.ok, response.text


def stop_instance(node: Node, peer_id: str) -> None:
    assert node.session.delete(node.url(f"/v1/peers/{peer_id}"), timeout=5).ok


def rows(node: Node, query: str = "?known=true") -> Dict[str, Dict[str, Any]]:
    response = node.get(f"/v1/services{query}")
    response.raise_for_status()
    return {row["name"]: row for row in response.json()["services"]}


def expectations(node: Node) -> Dict[str, int]:
    return {name: row["expected"] for name, row in rows(node).items() if "expected" in row}


def wait_expected(cluster: Cluster, wanted: Dict[str, int],
                  nodes: Optional[List[Node]] = None) -> None:
    for node in nodes or cluster.running():
        wait_until(lambda: expectations(node) == wanted, TIMEOUT_S, f"{node.name} has {wanted}")


def carriers(node: Node) -> Dict[str, Dict[str, Any]]:
    peers = node.get("/v1/peers?archetype=aurora-order").json().get("peers", [])
    return {peer["metadata"]["service"]: peer for peer in peers if "service" in peer["metadata"]}


def at_terminal(node: Node, *words: str, status: int = 0) -> str:
    """Returns what a command prints at a terminal, with single spaces."""
    main, terminal = pty.openpty()
    with open(main, "rb", buffering=0) as screen:
        done = subprocess.run([AURORA, "--node", node.http, *words], stdout=terminal,
                              env=environment(), timeout=30)
        assert done.returncode == status
        os.write(terminal, b"END")
        text = b""
        while not text.endswith(b"END"):
            text += screen.read(4096)
        os.close(terminal)
    return "\n".join(" ".join(line.split()) for line in text[:-3].decode().splitlines())
