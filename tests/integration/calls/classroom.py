#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures many pages at one address, on three nodes with the limits of a public site.

direct, relayed  60 pages arrive within five seconds, and call five others each.
room-home, room-symmetric, room-no-udp
                 30 members behind that kind of NAT join a room at once, and reach each other
                 directly. `withRelay` counts the connections that hold a relay.
room-cameras     The same at home, where each page has two interfaces, as with a camera.
room-password    The same at home, with a password.
dead-proxy       200 pages lose their HAProxy's host. Their node stays, and keeps the dead sockets.
dead-node        200 pages lose the host of both their HAProxy and their node.

All pages use one HAProxy and one node, which is the worst case. `seconds` counts from the first
arrival to the last call, or from the host's death until all pages are registered over new
WebSockets. `sockets` counts those at their node at that time, including dead ones.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))

import site_templates  # noqa: E402
from harness import Cluster, Node, aurora, secret_file, wait_until  # noqa: E402

PAGE_COUNTS = {"direct": 60, "relayed": 60, "dead-proxy": 200, "dead-node": 200}
ROOMS = ("room-home", "room-symmetric", "room-no-udp", "room-cameras", "room-password")
PAGE_COUNTS.update(dict.fromkeys(ROOMS, 30))
PROXY_LIMITS = "global\n    nbthread 1\n    maxconn 1000\n"


def site_limits() -> dict[str, str]:
    limits = {name: value for name, value in site_templates.node_settings().items()
              if name.startswith(("client-", "visitor-"))}  # fmt: skip
    assert "client-registrations" in limits
    return limits


def start_nodes(cluster: Cluster, limits: dict[str, str]) -> str:
    """Returns the page's token. The relays are only listed, and never contacted."""
    options = [f"--{name}={value}" for name, value in limits.items()]
    options += ["--key-file", secret_file(cluster.folder / "keys", aurora("key", "new"))]
    options += ["--turn-secret-file", secret_file(cluster.folder / "turn", "north")]
    options += ["--access=all", "--trust-proxy=127.0.0.1"]
    for number in (1, 2, 3):
        relay = f"--service=turn 127.0.0.{number}"
        relays = [f"{relay}:3479 check=none", f"{relay}:443 archetype=turn-tls check=none"]
        node = cluster.add(f"host{number}", options + relays)
        new_token = ("token", "new", "--data", node.data)
        node.session.headers["X-Api-Key"] = aurora(*new_token, "--can=admin")
    cluster.wait_all_alive()
    for node in cluster.nodes:
        wait_until(lambda: len(node.get("/v1/ice").json().get("ice_servers", [])) == 6, 30, "TURN")
    return aurora(*new_token, *site_templates.narrow_permissions())


@contextlib.contextmanager
def proxy_for(node: Node, folder: Path) -> Iterator[tuple[str, int]]:
    """Yields the URL and the process ID of an HAProxy."""
    with socket.create_server(("127.0.0.1", 0), backlog=1000) as listener:
        port, descriptor = listener.getsockname()[1], listener.fileno()
        config = folder / f"haproxy-{port}.cfg"
        text = site_templates.plain_haproxy(folder, f"fd@{descriptor}", node.http)
        config.write_text(PROXY_LIMITS + site_templates.replaced(r"%\[src]", "198.51.100.1", text))
        with subprocess.Popen(["haproxy", "-db", "-f", config], pass_fds=[descriptor]) as process:
            try:
                yield f"http://127.0.0.1:{port}", process.pid
            finally:
                process.kill()


def measure(cluster: Cluster, scenario: str, limits: Sequence[str] = ()) -> dict:
    token = start_nodes(cluster, site_limits() | dict(limit.split("=") for limit in limits))
    first, second, _ = cluster.nodes
    targets = [first if scenario == "dead-node" else second, second, second]
    with contextlib.ExitStack() as stack:
        stack.callback(first.kill)
        urls, pids = zip(*(stack.enter_context(proxy_for(n, cluster.folder)) for n in targets))
        settings = {"scenario": scenario, "endpoints": urls, "apiKey": token}
        settings |= {"pageCount": PAGE_COUNTS[scenario], "hostPids": [pids[0], first.process.pid]}
        admin = second.session.headers["X-Api-Key"]
        settings["metrics"] = {"url": second.url("/metrics"), "apiKey": admin}
        command = ["node", HERE / "classroom.mjs", json.dumps(settings)]
        return json.loads(subprocess.check_output(command, timeout=180))


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--only", action="append", choices=PAGE_COUNTS)
    parser.add_argument("--limit", action="append", default=[], metavar="OPTION=N")
    arguments = parser.parse_args()
    for scenario in arguments.only or PAGE_COUNTS:
        with tempfile.TemporaryDirectory() as folder:
            cluster = Cluster(Path(folder))
            try:
                print(scenario, measure(cluster, scenario, arguments.limit), flush=True)
            finally:
                for node in cluster.nodes:
                    node.kill()


if __name__ == "__main__":
    main()
