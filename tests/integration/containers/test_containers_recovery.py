# SPDX-License-Identifier: Apache-2.0
"""Containers keep their traffic when the host's address comes late, and through live-restore."""

import contextlib
import socket
from typing import Iterator

import pytest

from harness import Cluster, Node, run, wait_until
from mock_engine import TIMEOUT_S, Command, MockEngine, mock_engine
from own_network import any_address, own_network  # noqa: F401 (fixtures)

WEB = {"aurora.service": "web"}


@pytest.fixture(name="engine")
def own_engine() -> Iterator[MockEngine]:
    with mock_engine() as engine:
        yield engine


@contextlib.contextmanager
def running(node: Node, engine: MockEngine) -> Iterator[Command]:
    engine.end_streams()
    with contextlib.closing(Command(node, engine)) as command:
        try:
            wait_until(lambda: engine.streams, TIMEOUT_S, "it follows the events")
            yield command
        finally:
            print(*command.lines(), sep="\n")


def wait_health(node: Node, **wanted: str) -> None:
    def found() -> dict[str, str]:
        return {peer["metadata"]["container"]: peer["health"]
                for peer in node.peers(with_health="true").values()}  # fmt: skip

    wait_until(lambda: found() == wanted, TIMEOUT_S, f"the peers are {wanted}")


@pytest.mark.parametrize("command_restarts", [False, True])
def test_restored_containers_keep_their_health_until_the_next_probe(
    node: Node, engine: MockEngine, command_restarts: bool
) -> None:
    listed = {"well": "healthy", "sick": "unhealthy", "restarted": "healthy"}
    made = {name: engine.run(name, WEB, health=health)
            for name, health in {"unready": "starting", **listed}.items()}  # fmt: skip
    with contextlib.ExitStack() as stack:
        command = stack.enter_context(running(node, engine))
        wait_health(node, **listed)
        if command_restarts:
            stack.close()
        with engine.lock:
            engine.end_streams()
            for one in made.values():
                one.health = "starting"
            made["restarted"].started = "2020-01-01T00:00:00Z"  # another run, at the same port
            engine.run("marker", WEB)
        if command_restarts:
            command = stack.enter_context(running(node, engine))
        wait_health(node, well="healthy", sick="unhealthy", marker="healthy")
        engine.change(made["well"], "health_status: unhealthy", health="unhealthy")
        engine.change(made["sick"], "health_status: healthy", health="healthy")
        wait_health(node, well="unhealthy", sick="healthy", marker="healthy")
        assert len(command.lines("is deregistered")) == 1


@pytest.mark.extended("needs root")
@pytest.mark.usefixtures("any_address")
@pytest.mark.parametrize("address, command_restarts", [("10.0.1.1", False), ("fd00::1", True)])
def test_a_container_passes_once_its_address_has_come_up(
    cluster: Cluster, engine: MockEngine, address: str, command_restarts: bool
) -> None:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    run("ip", "route", "add", "fd00::/64", "dev", "lo")  # a route must not count as the address
    node = cluster.add("n0").wait_converged()
    one = engine.run("one", WEB, ports=(), addresses=(address,))
    one.listeners[80] = socket.create_server((address, 0), family=family)
    with contextlib.ExitStack() as stack:
        command = stack.enter_context(running(node, engine))
        wait_health(node, one="unhealthy")
        assert "static service" not in command.wait_line("warning: container one:", address)
        if command_restarts:
            stack.close()
        run("ip", "address", "add", address, "dev", "lo")
        if command_restarts:
            command = stack.enter_context(running(node, engine))
        wait_health(node, one="healthy")

        # The check is now right, and a registration without the address would spoil it.
        run("ip", "address", "del", address, "dev", "lo")
        engine.emit(one, "health_status: healthy")
        engine.run("marker", WEB)
        command.wait_line("n0-marker is registered")
        assert len(command.lines("n0-one is registered")) == (1 if command_restarts else 2)
