# SPDX-License-Identifier: Apache-2.0
"""Reloads and stops the manual's web servers under requests, without a gap or a loss."""

from __future__ import annotations

import contextlib
import pathlib
import re
import shlex
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator

import pytest
import requests

import manual
from dialogue import Program
from harness import AURORA, Node, free_port, run, wait_until
from history_peers import peer_environment

pytestmark = pytest.mark.extended("needs Gunicorn, uvicorn and web frameworks")

Launch = Callable[[str], Program]
WAIT_S = 60


def launch_command(name: str, program: pathlib.Path | None = None) -> list[str]:
    """Returns the manual's command for a server. `program` is the server's path."""
    words = shlex.split(manual.example(f"launch-{name}").replace("\\\n", ""))
    assert words[:2] == ["aurora", "run"]
    at = words.index("--") + 1
    # Debian's python3-uvicorn has only the module.
    server = [sys.executable, "-m", "uvicorn"] if words[at] == "uvicorn" else [program or words[at]]
    return [str(word) for word in (AURORA, *words[1:at], *server, *words[at + 1:])]


@pytest.fixture
def launch(node: Node, tmp_path: pathlib.Path) -> Iterator[Launch]:
    """Starts a server on a free port of the loopback interface, and waits until it is healthy."""
    def start(name: str) -> Program:
        port = free_port()
        words = [re.sub(r"\b80\d\d$", str(port), word).replace("0.0.0.0", "127.0.0.1")
                 for word in launch_command(name)]  # fmt: skip
        words += ["--bind", "127.0.0.1"] if name == "plain" else []
        variables = peer_environment(AURORA_NODE=node.http, PYTHONDONTWRITEBYTECODE="1")
        program = stack.enter_context(Program(*words, cwd=tmp_path, env=variables))
        wait_until(lambda: port in [peer["port"] for peer in node.peers(health="healthy").values()],
                   WAIT_S, program.lines)  # fmt: skip
        return program

    for archetype in ("printer", "plotter"):
        assert node.register(f"{archetype}-1", [archetype]).ok
    with contextlib.ExitStack() as stack:
        yield start


@contextlib.contextmanager
def traffic(node: Node, service: str) -> Iterator[list[str]]:
    """Looks the service up and calls each instance, over and over. Yields the peer IDs in the
    responses. Fails if a list is empty or repeats a port, or if a request fails."""
    seen: list[str] = []
    done = threading.Event()

    def call() -> None:
        while not done.wait(0.01):
            ports = [one["port"] for one in node.peers(archetype=service, serving="true").values()]
            assert len(set(ports)) == len(ports) > 0
            for port in ports:
                (peer,) = requests.get(f"http://127.0.0.1:{port}/printers", timeout=WAIT_S).json()
                seen.append(peer["peer_id"])

    with ThreadPoolExecutor() as pool:
        calls = pool.submit(call)
        try:
            wait_until(lambda: "printer-1" in seen, WAIT_S, "the first response")
            yield seen
        finally:
            done.set()
            calls.result()


@pytest.mark.parametrize("name, file", [("django", "mysite/urls.py"), ("fastapi", "main.py")])
def test_new_code_and_stop_lose_nothing(node: Node, launch: Launch, tmp_path: pathlib.Path,
                                        name: str, file: str) -> None:  # fmt: skip
    if name == "django":
        run(sys.executable, "-m", "django", "startproject", "mysite", tmp_path)
    code = manual.example(f"framework-{name}")
    (tmp_path / file).write_text(code)
    first = launch(name)
    with traffic(node, name) as seen:
        (tmp_path / file).write_text(code.replace('"printer"', '"plotter"'))
        if name == "django":
            before = node.peers().keys()
            first.process.send_signal(signal.SIGHUP)
            wait_until(lambda: "plotter-1" in seen, WAIT_S, "Gunicorn has reloaded")
            assert node.peers().keys() == before
        launch(name)
        # Recent releases of uvicorn raise the signal again after a clean stop.
        assert first.ends(signal.SIGTERM) in (0, -signal.SIGTERM, 128 + signal.SIGTERM)
    assert seen[-1] == "plotter-1" and len(node.peers(archetype=name)) == 1
    assert not any(one.get("lost") for one in node.get("/v1/services").json()["services"])


def test_http_guide_begins_with_a_server_that_needs_no_library(
    node: Node, launch: Launch, tmp_path: pathlib.Path
) -> None:
    assert manual.parse(manual.page("http-register"))[0].name == "launch-plain"
    (tmp_path / "docs").mkdir()
    launch("plain")
    assert len(node.peers(archetype="files", serving="true")) == 1
