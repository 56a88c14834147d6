# SPDX-License-Identifier: Apache-2.0
"""Containers keep their traffic when the host's address comes late, when their node has lost a
peer, and through live-restore."""

import contextlib
import shutil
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


@pytest.fixture(name="isolated")
def isolated_node(request: pytest.FixtureRequest, cluster: Cluster) -> Node:
    """Has no route to the other member. Its data is also in the folder `saved`."""
    request.getfixturevalue("own_network")
    node = cluster.add("n0")
    other = cluster.add("n1", ["--bind", "127.0.0.3:0"])
    cluster.wait_all_alive()
    other.kill()
    run("ip", "route", "add", "throw", "127.0.0.3", "table", "local")
    node.stop()
    shutil.copytree(node.data, node.folder / "saved")
    return node.start()


@contextlib.contextmanager
def power_cut(node: Node, command: Command) -> Iterator[None]:
    """The node loses all registrations since its start, and cannot tell whether a peer exists."""
    node.kill()
    shutil.rmtree(node.data)
    shutil.copytree(node.folder / "saved", node.data)
    yield
    command.wait_line("cannot use the node", "is not running")
    node.start()
    wait_until(lambda: node.get("/discover").ok, TIMEOUT_S, "it has started")
    assert node.session.delete(node.url("/v1/peers/unknown"), timeout=20).status_code == 503


@pytest.mark.extended("needs root")
def test_a_peer_that_an_isolated_node_has_lost_does_not_block_others(
    isolated: Node, engine: MockEngine
) -> None:
    lost = engine.run("lost", WEB)
    with running(isolated, engine) as command:
        command.wait_line("n0-lost is registered")
        with power_cut(isolated, command):
            engine.stop(lost)
            engine.run("later", WEB)
        wait_health(isolated, later="healthy")


@pytest.mark.extended("needs root")
def test_a_report_that_an_isolated_node_has_lost_does_not_block_others(
    isolated: Node, engine: MockEngine
) -> None:
    looping = engine.run("looping", WEB)
    with running(isolated, engine) as command:
        for runs in range(1, 4):
            wait_until(lambda: len(command.lines("n0-looping is registered")) == runs, TIMEOUT_S,
                       "its run is registered")  # fmt: skip
            if runs < 3:
                engine.exit_and_restart(looping, 0)
        wait_until(lambda: isolated.metric("aurora_containers_restarting"), TIMEOUT_S, "a report")
        with power_cut(isolated, command):
            engine.stop(looping)
            engine.remove(looping)
            engine.run("later", WEB)
        wait_health(isolated, later="healthy")
