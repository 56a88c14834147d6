# SPDX-License-Identifier: Apache-2.0
"""Jobs go on while their workers' nodes are restarted, and end when their requesters leave."""

import concurrent.futures
import contextlib
import os
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
import requests

from drivers import Make, kept, wait_known
from harness import Cluster, Node, wait_until
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for", minutes=2)


@contextlib.contextmanager
def serving(nodes: list[Node], *command: str) -> Iterator[Running]:
    server = Running(nodes, "serve", "--archetype", "review", "--id", "bob", "--", *command)
    try:
        server.wait_line(" serves at ", of="err")
        yield server
    finally:
        server.process.kill()
        server.process.wait()


@pytest.fixture
def pipe(tmp_path: Path) -> Path:
    """A FIFO from which the worker reads its answer, so a job lasts until the test writes to it."""
    os.mkfifo(tmp_path / "pipe")
    return tmp_path / "pipe"


def ask(node: Node) -> requests.Response:
    return requests.post(node.url("/v1/ask?archetype=review&wait=true"), data="x", timeout=60)


def test_a_job_goes_on_while_one_node_after_the_other_is_restarted(cluster, pipe: Path) -> None:
    asked, first, second = cluster.start(3)
    with serving([first, second], "cat", str(pipe)) as server:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            answer = pool.submit(ask, asked)
            with pipe.open("w", encoding="utf-8") as out:  # blocks until the command opens the pipe
                first.replace(first.program)
                server.wait_line(" serves at ", second.http, of="err")
                cluster.wait_all_alive()
                second.replace(second.program)
                out.write("fine")
            assert answer.result().text == "fine"
            assert answer.result().headers["Aurora-Peer"] == "bob"


def test_a_requester_gets_its_answer_though_its_node_is_restarted(cluster, pipe: Path) -> None:
    first, second, at = cluster.start(3)
    with serving([at], "sh", "-c", f"echo begins >&2; cat {pipe}"):
        wait_until(lambda: "bob" in first.peers(), 10, "the requester's node knows bob")
        requester = Running([first, second], "ask", "review", "x")
        with pipe.open("w", encoding="utf-8") as out:
            requester.wait_line("begins", of="err")
            first.replace(first.program)
            cluster.wait_all_alive()
            second.replace(second.program)
            out.write("fine\n")
        requester.wait_line("fine")
        assert requester.process.wait(10) == 0


@pytest.mark.parametrize("to_all", [False, True])
def test_clients_take_their_jobs_along(
    cluster: Cluster, make: Make, pipe: Path, to_all: bool
) -> None:
    """A running job survives while all nodes restart in turn: its worker and its requester take it
    along to the next node. The answer is long enough to arrive in parts."""
    nodes = cluster.start(3)
    worker, requester = kept(make, nodes, archetypes=["review"]), make(nodes)
    worker.work()
    wait_known(nodes, worker)
    options = {"timeout": 60, **({"to": "all"} if to_all else {"wait": True})}
    answer = requester.begin("call", "ask", "review", {"read": str(pipe)}, options=options)
    with pipe.open("w", encoding="utf-8") as out:  # blocks until the worker opens the pipe
        for node in nodes:
            node.replace(node.program)
            cluster.wait_all_alive()
        out.write("ü" * 500_000)
    parts = requester.answer(answer)
    if to_all:
        assert {part["from"] for part in parts} == {worker.peer_id}
        parts = "".join(part.get("data") or "" for part in parts)
    assert parts == "ü" * 500_000


def test_a_command_ends_when_its_requester_closes_the_connection(node: Node, pipe: Path) -> None:
    def has_ended() -> bool:
        try:
            os.close(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK))
        except OSError:  # nobody reads from the pipe
            return True
        return False

    with (
        serving([node], "cat", str(pipe)),
        socket.create_connection(node.http.split(":")) as requester,
    ):
        requester.sendall(b"POST /v1/ask?archetype=review HTTP/1.1\r\nHost: n\r\n\r\n")
        with pipe.open("w", encoding="utf-8"):
            requester.close()
            wait_until(has_ended, 10, "the command has ended")
