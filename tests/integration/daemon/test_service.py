# SPDX-License-Identifier: Apache-2.0
"""A node as a systemd service: its messages to the service manager, and its permissions.
packaging/test_systemd.py runs the units under a real systemd."""

from __future__ import annotations

import os
import pathlib
import re
import socket
import subprocess
import time
from typing import Any, Dict, Iterator, List, Tuple

import pytest

from harness import BUILD, NODE, free_port

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

DEBIAN = pathlib.Path(__file__).resolve().parents[3] / "debian"
NOBODY = 65534


class Manager:
    """Receives the sd_notify(3) messages of a service."""

    def __init__(self, path: pathlib.Path) -> None:
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(str(path))
        self.socket.settimeout(10)
        self.prefix = ["env", f"NOTIFY_SOCKET={path}"]

    def heard(self) -> Dict[str, str]:
        """Returns the next message."""
        said = self.socket.recv(4096).decode()
        return dict(line.split("=", 1) for line in said.splitlines())

    def wait_for(self, name: str) -> Dict[str, str]:
        """Returns the next message with this variable, and skips status messages."""
        while name not in (message := self.heard()):
            assert message.keys() <= {"STATUS", "EXTEND_TIMEOUT_USEC"}, message
        return message


@pytest.fixture
def manager(tmp_path: pathlib.Path) -> Iterator[Manager]:
    made = Manager(tmp_path / "notify")
    yield made
    made.socket.close()


def test_the_manager_is_told_once_the_node_listens_and_not_once_its_seeds_answer(
    cluster: Any, manager: Manager, nobody: str
) -> None:
    node = cluster.add("n0", ["--join-wait", "60"], [nobody], False, manager.prefix)
    assert "starting" in manager.wait_for("READY")["STATUS"]
    node.wait_ready()
    assert node.get("/health").ok and node.get("/ready").status_code == 503


def test_a_reload_and_the_end_are_told_too(cluster: Any, manager: Manager) -> None:
    config = cluster.folder / "node.conf"
    config.write_text("log-level = info\n")
    node = cluster.add("n0", ["--config", str(config)], prefix=manager.prefix)
    manager.wait_for("READY")
    before_us = time.clock_gettime_ns(time.CLOCK_MONOTONIC) // 1000
    aurora_reload(node)
    said = manager.wait_for("RELOADING")
    assert before_us <= int(said["MONOTONIC_USEC"]) <= time.monotonic_ns() // 1000
    assert "Ready: 1 node" in manager.wait_for("READY")["STATUS"]
    config.write_text("log-level = loud\n")
    aurora_reload(node)
    manager.wait_for("RELOADING")
    assert "log-level" in manager.wait_for("READY")["STATUS"]
    assert node.stop() == 0
    assert "Leaving" in manager.wait_for("STOPPING")["STATUS"]


def test_a_node_stops_when_its_notice_is_over(cluster: Any, manager: Manager) -> None:
    """systemd limits the time after STOPPING to TimeoutStopSec, and a notice to load balancers may
    be longer."""
    node = cluster.add("n0", prefix=manager.prefix)
    manager.wait_for("READY")
    draining = subprocess.Popen(
        [str(BUILD / "aurora"), "drain", "--data", str(node.data), "--notice", "2"]
    )
    while "load balancers" not in (said := manager.heard()).get("STATUS", ""):
        pass
    assert "STOPPING" not in said
    assert int(manager.wait_for("EXTEND_TIMEOUT_USEC")["EXTEND_TIMEOUT_USEC"]) >= 10_000_000
    assert node.get("/ready").status_code == 503, "the notice is not over"
    assert "redirecting 0 clients" in manager.wait_for("STOPPING")["STATUS"]
    assert draining.wait(20) == 0


def aurora_reload(node: Any) -> None:
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(str(node.data / "control.sock"))
        control.sendall(b'{"command":"reload"}\n')
        assert control.recv(4096)


def test_a_node_that_cannot_start_never_says_that_it_is_ready(
    cluster: Any, manager: Manager
) -> None:
    taken = cluster.add("n0").http
    node = cluster.add("n1", ["--http", taken], wait=False, prefix=manager.prefix)
    assert node.process.wait(10) == 1
    manager.socket.settimeout(0.1)
    assert f"--http {taken}" in manager.heard()["STATUS"]
    with pytest.raises(socket.timeout):
        manager.wait_for("READY")


# --- The systemd unit file ---


def lines_of(key: str) -> List[str]:
    """Returns all values of this key in the unit file."""
    path = DEBIAN / "aurora-node.aurora.service"
    text = path.read_text(encoding="utf-8").replace("\\\n", "")
    return re.findall(rf"^{key}=(.*)", text, re.M)


def test_the_unit_waits_for_the_node() -> None:
    assert lines_of("Type") == ["notify"]


# --- Ports below 1024 ---


def as_nobody(*rights: str) -> List[str]:
    """Runs a command without root rights, in a network namespace that protects low ports."""
    return ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", "setpriv",
            f"--reuid={NOBODY}", "--clear-groups", "--no-new-privs", *rights]  # fmt: skip


def outcome(*rights: str) -> Tuple[int, str]:
    """Starts a node at port 443 and stops it after 2 s. Returns its exit status and errors."""
    command = [*as_nobody(*rights), "timeout", "--preserve-status", "2", str(NODE),
               "--bind", "127.0.0.1:0", "--http", "127.0.0.1:443"]  # fmt: skip
    ended = subprocess.run(command, capture_output=True, text=True, timeout=20, check=False)
    return ended.returncode, ended.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give rights")
def test_port_443_needs_a_right_which_the_unit_gives() -> None:
    status, said = outcome()
    assert status == 1 and "CAP_NET_BIND_SERVICE" in said and "another node" not in said
    (given,) = lines_of("AmbientCapabilities")
    assert lines_of("CapabilityBoundingSet") == [given]
    right = given.lower().replace("cap_", "+")
    status, said = outcome(f"--inh-caps={right}", f"--ambient-caps={right}")
    assert status == 0 and "http=127.0.0.1:443" in said
    assert not lines_of("PrivateUsers"), "a right over its own user namespace is none here"


def test_an_address_of_another_machine_is_not_a_port_in_use() -> None:
    command = [str(NODE), "--bind", f"192.0.2.1:{free_port()}", "--http", "127.0.0.1:0",
               "--access", "open"]  # fmt: skip
    ended = subprocess.run(command, capture_output=True, text=True, timeout=10, check=False)
    assert ended.returncode == 1 and "does not have that address" in ended.stderr
