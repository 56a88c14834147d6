# SPDX-License-Identifier: Apache-2.0
"""Runs the Python client's examples against two nodes, one of which is killed half-way."""

import os
import signal
import socket
import sys

import pytest

from dialogue import LINE_TIMEOUT_S, Program
from harness import wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from python_stage import CLIENT

pytestmark = pytest.mark.extended("needs aiortc")

class Example(Program):
    def __init__(self, name, *arguments):
        path = str(CLIENT / "examples" / name)
        environment = {**os.environ, "PYTHONPATH": str(CLIENT)}
        super().__init__(sys.executable, "-B", path, *arguments, env=environment)

    def ends_with(self, status, number=None):
        assert self.ends(number) == status, self.lines
        assert not [line for line in self.lines if "Traceback" in line]

    def interrupt(self):
        """Presses Ctrl-C. The example must report that it has stopped, and succeed."""
        self.ends_with(0, signal.SIGINT)
        assert "stopped" in self.lines


@pytest.fixture
def nodes(cluster):
    """Starts two nodes, so that an example can fail over when a test kills the first."""
    cluster.options += ["--orphan-grace", "30"]
    return cluster.start(2)


@pytest.fixture
def example(nodes):
    """Yields a function that starts an example program with the URLs of both nodes."""
    started = []

    def start(program, *arguments, name=None):
        urls = ",".join(node.url("") for node in nodes)
        started.append(Example(program, *([name] if name else []), urls, *arguments))
        return started[-1]

    yield start
    for one in started:
        one.close()


def kill_the_first(nodes, *peer_ids):
    """Kills the first node, and waits until the second is the home of these peers."""
    wait_until(lambda: set(peer_ids) <= set(nodes[1].peers()), 5, "both nodes know them")
    nodes[0].kill()
    for peer_id in peer_ids:
        wait_until(
            lambda: nodes[1].get(f"/v1/peers/{peer_id}").json().get("home") == "n1",
            LINE_TIMEOUT_S,
            f"{peer_id} has moved",
        )


def test_simple(nodes, example):
    run = example("simple.py")
    mine = run.says("^registered (.+)")
    run.says("^peers: none")
    nodes[1].register("early")
    run.says("^peers: early")
    kill_the_first(nodes, mine)
    nodes[1].register("late")
    run.says("^peers: early late")
    run.interrupt()


def test_server_and_client(nodes, example):
    server = example("server.py", "0")
    mine = server.says("^listening as (.+) on port")
    assert example("client.py").says("replied (.+)") == "heard: hello"
    server.says(" disconnected$")
    kill_the_first(nodes, mine)
    client = example("client.py")
    assert client.says("^(.+) replied heard") == mine
    client.says("^1 replies$")
    client.ends_with(0)
    server.says("^received hello")
    server.interrupt()


def test_client_without_a_server_says_so(nodes, example):
    nodes[0].kill()
    client = example("client.py")
    client.says("^0 replies$")
    client.ends_with(1)


def test_callbacks(nodes, example):
    run = example("callbacks.py")
    mine = run.says("^registered (.+)")
    with socket.create_server(("127.0.0.1", 0)) as listening:
        port = listening.getsockname()[1]
        nodes[1].register("early", ["greeter"], port, "127.0.0.1")
        run.says("^up early greeter")
        run.says("^connected early")
        calling, _ = listening.accept()
        with calling, calling.makefile("rb") as lines:
            assert mine.encode() in lines.readline() and lines.read() == b"hello"
    kill_the_first(nodes, mine)
    with socket.create_connection(("127.0.0.1", nodes[1].peers()[mine]["port"])) as call:
        call.sendall(b'{"peer_id":"by hand","archetypes":[]}\nhello')
        run.says("^received hello from by hand")
    nodes[1].register("late", archetypes=["other"])
    run.says("^up late other")
    nodes[1].session.delete(nodes[1].url("/v1/peers/late"))
    run.says("^down late")
    run.interrupt()
    assert sum(line.startswith("up early") for line in run.lines) == 1


def test_chat(nodes, example):
    ada = example("chat.py", name="Ada")
    ada.says("^online: nobody else")
    bob = example("chat.py", name="Bob")
    bob.says("^online: Ada")
    ada.tell("hello")
    bob.says("^Ada: hello$")
    kill_the_first(nodes, *nodes[0].peers())
    bob.tell("still there?")
    ada.says(r"^Bob: still there\?$")
    ada.ends_with(0)
    wait_until(lambda: len(nodes[1].peers()) == 1, 5, "Ada has left")


def test_shout(nodes, example):
    working = example("shout.py")
    working.says("^ready$")
    asking = example("shout.py", "hello")
    asking.says("^HELLO$")
    asking.ends_with(0)
    working.says("^job: hello$")
    working.interrupt()


def test_calls(own_network, nodes, example):  # noqa: F811
    pytest.importorskip("aiortc", reason="aiortc is not installed (.ci/packages test)")
    called = example("call.py")
    mine = called.says("^waiting for connections as (.+)")
    calling = example("call.py", mine)
    called.says(" is connected$")
    calling.tell("hello")
    calling.says("^answer: 'hello'$")
    calling.ends_with(0)
    called.says(" disconnected$")
    called.interrupt()
