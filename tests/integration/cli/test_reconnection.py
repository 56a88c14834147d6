# SPDX-License-Identifier: Apache-2.0
"""Long-running commands find their local node again after it has changed its port or TLS."""

import contextlib
import http.server
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
from typing import Iterator

import pytest

from certificates import Authority
from dialogue import Program
from harness import AURORA, Cluster, Node, aurora, environment, free_port, secret_file, wait_until
from mock_engine import Command, mock_engine
from own_network import own_network  # noqa: F401  (a fixture)
from running import Running
from test_local_node import NOBODY, PACKAGED

pytestmark = pytest.mark.extended("restarts a node several times")

TIMEOUT_S = 60
RUN = ["run", "--id=web", "--drain-delay=0s", "sleep", "600"]
SERVE = ["serve", "--id=worker", "--", "cat"]


def token_options(cluster: Cluster) -> list[str]:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    return ["--key-file", str(keys), "--access", "all"]


def tls_options(cluster: Cluster, name: str) -> list[str]:
    chain, key = Authority(cluster.folder / name).sign(name, "DNS:node.example.net")
    return ["--tls-cert", chain, "--tls-key", key]


def restart(node: Node, *options: str) -> None:
    node.stop()
    node.options = list(options)
    node.start()


def wait_text(lines: list[str], *words: str) -> None:
    wait_until(lambda: any(all(word in line for word in words) for line in list(lines)), TIMEOUT_S,
               f"a line with {words}")  # fmt: skip


@contextlib.contextmanager
def command(data: pathlib.Path, *words: str) -> Iterator[Running]:
    with Running([], "--data", str(data), *words) as running:
        try:
            yield running
        finally:
            print(*running.err, sep="\n")


@pytest.fixture
def ports() -> Iterator[list[int]]:
    """A node can listen on these two ports, but no outgoing connection can take them."""
    with socket.socket() as first, socket.socket() as second:
        for holder in first, second:
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind(("127.0.0.1", 0))
        yield [first.getsockname()[1], second.getsockname()[1]]


def test_commands_follow_changes_of_tls_certificate_and_port(
    cluster: Cluster, ports: list[int]
) -> None:
    tokens, tls = token_options(cluster), tls_options(cluster, "first")
    first, second = (["--http", f"127.0.0.1:{port}"] for port in ports)
    node = cluster.add("n0", tokens + first)
    changes = [first, first + tls, first + tls_options(cluster, "second"), second + tls, second, []]
    with (command(node.data, *RUN) as run, command(node.data, *SERVE) as serve,
          command(node.data, "watch") as watch, mock_engine() as engine,
          contextlib.closing(Command(node, engine))):  # fmt: skip
        for step, options in enumerate(changes):
            if step > 0:
                run.err.clear()
                serve.err.clear()
                restart(node, *tokens, *options)
            engine.run(f"box{step}", {"aurora.service": "box"})
            wait_text(run.err, "web is registered", node.url(""))
            wait_text(serve.err, "worker serves", node.url(""))
            wait_text(watch.out, f"n0-box{step}")


def test_run_deregisters_at_a_node_that_moves_during_the_stop(node: Node, cluster: Cluster) -> None:
    tls = tls_options(cluster, "first")
    with command(node.data, f"--timeout={TIMEOUT_S}", "run", "--ttl=1h", *RUN[1:]) as run:
        node.wait_saved("web", TIMEOUT_S)
        node.kill()
        wait_text(run.err, "closed the connection")
        run.process.terminate()
        wait_text(run.err, "cannot reach")
        restart(node, *tls)
        assert run.process.wait(TIMEOUT_S / 2) == -signal.SIGTERM
    assert '"web"' not in aurora("--data", node.data, "peers", "--json")


def test_named_node_is_not_replaced(node: Node) -> None:
    named, other = node.url(""), f"127.0.0.1:{free_port()}"
    with command(node.data, "--node", named, "watch") as watch:
        wait_text(watch.err, "watching")
        restart(node, "--http", other)
        watch.err.clear()
        wait_until(lambda: sum(f"cannot reach a node at {named}" in x for x in watch.err) > 1,
                   TIMEOUT_S, "two more attempts")  # fmt: skip


@pytest.mark.parametrize("words", [SERVE, ["watch"]], ids=["serve", "watch"])
def test_change_just_after_the_lookup_is_not_fatal(node: Node, words: list[str]) -> None:
    ports = node.data / "ports.json"
    real = ports.read_text()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            ports.write_text(real)
            self.send_error(400)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        ports.write_text(json.dumps({"http": f"127.0.0.1:{server.server_port}"}))
        threading.Thread(target=server.handle_request, daemon=True).start()
        with command(node.data, *words) as running:
            wait_text(running.err, "serves" if words is SERVE else "watching", node.url(""))


@pytest.mark.usefixtures("own_network")
def test_user_with_only_a_token_follows_the_service(cluster: Cluster) -> None:
    """This user can neither open the data directory nor use the group's socket."""
    options = [*token_options(cluster), "--data", "/var/lib/aurora"]
    default = ["--http", "127.0.0.1:4780"]
    mount = ["unshare", "--mount", "sh", "-c", PACKAGED, str(cluster.folder / "n0")]
    node = cluster.add("n0", options + default, prefix=mount)
    node.data.chmod(0o700)
    token = aurora("--data", node.data, "token", "new", "--can", "register").strip()
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        with Program(*mount, *NOBODY, shutil.copy(AURORA, folder), *RUN, stderr=subprocess.STDOUT,
                     env=environment(AURORA_API_KEY=token)) as run:  # fmt: skip
            wait_text(run.lines, "web is registered")
            for change in (default + tls_options(cluster, "first"), []):
                restart(node, *options, *change)
                wait_text(run.lines, "web is registered", node.url(""))
