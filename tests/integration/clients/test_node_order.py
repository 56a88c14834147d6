# SPDX-License-Identifier: Apache-2.0
"""The Python client, the JavaScript client and the commands fail over in the same order."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import select
import signal
import socket
import time
from typing import Callable, Iterator

import pytest

from certificates import Authority
from drivers import SOON_S, Driver
from harness import Node, wait_until
from python_stage import Server
from running import Running

pytestmark = pytest.mark.extended("needs Node.js")

SETTLED_S = 3.5  # long enough for earlier failures to be forgotten
BRIEF_S = 0.5
COMMANDS = {
    "run": ["run", "--id=web", "--drain-delay=0s", "sleep", "600"],
    "watch": ["watch"],
    "watch-exec": ["watch", "--exec", "cat"],
    "mcp": ["mcp"],
}
POLLING = ["python-http", "web-http", "mcp"]


class Relays:
    """Four addresses of one node, a to d, which can fail separately."""

    def __init__(self, node: Node, server: Callable[..., Server]) -> None:
        self.node = node
        self.down = self.frozen = ""
        self.visits: list[tuple[str, float]] = []  # each relay that the client moved to, and when
        self.poll: Callable[[], object] = lambda: None
        self.on_probe: Callable[[], None] = lambda: None
        self.client_pid: int | None = None
        self.servers = {name: server(lambda sock, _, name=name: self.relay(name, sock))
                        for name in "abcd"}  # fmt: skip

    def relay(self, name: str, client: socket.socket) -> None:
        is_probe = False
        with self.node.dial() as node:
            while True:
                source = select.select([client, node], [], [])[0][0]
                data = source.recv(65536)
                if not data or name in self.down:
                    return
                if name in self.frozen:
                    continue
                if source is client:
                    is_probe = data.startswith(b"GET /health")
                    if is_probe:
                        self.on_probe()
                elif not is_probe and not self.path().endswith(name):
                    self.visits.append((name, time.monotonic()))
                (node if source is client else client).sendall(data)

    def path(self) -> str:
        return "".join(name for name, _ in self.visits)

    def fail_only(self, names: str) -> None:
        self.down = names
        for name in names:
            self.servers[name].cut()

    def expect(self, path: str, stay_s: float) -> None:
        """Waits until the client has used these relays, and has stayed at the last for `stay_s`."""

        def has_stayed() -> bool:
            self.poll()
            assert path.startswith(self.path())
            return self.path() == path and time.monotonic() >= self.visits[-1][1] + stay_s

        wait_until(has_stayed, SOON_S, f"the path {path}")


def list_tools(mcp: Running) -> None:
    count = len(mcp.out)
    mcp.tell(json.dumps({"jsonrpc": "2.0", "id": count, "method": "tools/list"}))
    wait_until(lambda: len(mcp.out) > count, SOON_S, "a response")


@pytest.fixture
def relays(
    program: str, node: Node, server: Callable[..., Server], authority: Authority,
    tmp_path: pathlib.Path,
) -> Iterator[Relays]:  # fmt: skip
    made = Relays(node, server)
    urls = [relay.url for relay in made.servers.values()]
    with contextlib.ExitStack() as stack:
        if program in COMMANDS:
            command = stack.enter_context(Running([], "--node", ",".join(urls), *COMMANDS[program]))
            if program in POLLING:
                made.poll = lambda: list_tools(command)
        else:
            driver = stack.enter_context(Driver(program.split("-")[0], tmp_path, authority.file))
            made.client_pid = driver.process.pid
            client = driver.create(urls)
            stack.callback(client.close)
            if program in POLLING:
                made.poll = client.discover
            else:
                client.start_heartbeat()
        yield made


@pytest.mark.parametrize("program", ["python", "web", "run", "watch", "watch-exec", *POLLING])
def test_failover_follows_the_configured_order(relays: Relays) -> None:
    relays.expect("a", BRIEF_S)
    relays.fail_only("a")
    relays.expect("ab", 0)
    relays.fail_only("")
    relays.expect("ab", SETTLED_S)  # a is back, but b works
    relays.fail_only("b")
    relays.expect("aba", BRIEF_S)  # the failure of a is forgotten
    relays.fail_only("a")
    relays.expect("abac", BRIEF_S)  # that of b is not
    relays.fail_only("cd")
    relays.expect("abacb", 0)  # b failed before a did


@pytest.mark.parametrize("program", ["python", "web", "run"])
def test_nodes_that_are_still_silent_cost_no_timeout(relays: Relays, program: str) -> None:
    relays.expect("a", BRIEF_S)
    relays.fail_only("ab")
    relays.expect("ac", SETTLED_S)
    failed_at = time.monotonic()
    relays.frozen = "abc"
    relays.fail_only("c" if program == "run" else "")  # only the libraries detect a freeze in 5 s
    relays.expect("acd", 0)
    assert relays.visits[-1][1] - failed_at < 5
    relays.frozen = ""


@pytest.mark.parametrize("program", ["python", "web"])
def test_a_stalled_client_does_not_skip_a_healthy_node(relays: Relays) -> None:
    def stall() -> None:
        until = time.monotonic() + 1  # twice the probe's timeout
        os.kill(relays.client_pid, signal.SIGSTOP)
        wait_until(lambda: time.monotonic() >= until, SOON_S, "the end of the stall")
        os.kill(relays.client_pid, signal.SIGCONT)
        wait_until(lambda: time.monotonic() >= until + 0.1, SOON_S, "the node's round trip")

    relays.expect("a", BRIEF_S)
    relays.fail_only("a")
    relays.expect("ab", SETTLED_S)
    relays.on_probe = stall
    relays.fail_only("b")
    relays.expect("aba", 0)
