# SPDX-License-Identifier: Apache-2.0
"""On a node's host, commands need no address, token or certificate authority: they find all that in
its data directory."""

from __future__ import annotations

import os
import pathlib
import shutil
import subprocess
from typing import Any, List, Tuple

import pytest

import certificates
import harness
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

# Mounts a folder as the data directory of the Debian packages, visible to this command only.
PACKAGED = """mount -t tmpfs none /var/lib && mkdir /var/lib/aurora &&
mount --bind "$0" /var/lib/aurora && exec "$@\""""
MOUNTS = ["unshare", "--map-root-user", "--mount"]
# Runs a command without a network, so that it cannot reach a node at the default address.
ALONE = ["unshare", "--net"]
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]


@pytest.fixture(params=["http", "https"])
def node(request: Any, cluster: Any) -> Any:
    """A node that requires a token for all requests. This machine does not trust its certificate,
    and cannot resolve its host name."""
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    options = ["--key-file", keys, "--access", "all"]
    if request.param == "https":
        authority = certificates.Authority(cluster.folder / "authority")
        chain, key = authority.sign("node1", "DNS:node1.example.net")
        port = harness.free_port()
        options += ["--tls-cert", chain, "--tls-key", key, "--http", f"127.0.0.1:{port}"]
        options += ["--http-url", f"https://node1.example.net:{port}"]
    return cluster.add("n0", options)


def run(words: List[str], **variables: str) -> Tuple[int, str]:
    environment = harness.environment(**variables)
    done = harness.ended(*words, env=environment, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


COMMANDS = [
    "register p1 --port 1",
    "peers",
    "members",
    "status",
    "why p1",
    "deregister p1",
    "token new --can read",
]


@pytest.mark.parametrize("how", ["--data", "AURORA_DATA", "packaged"])
def test_an_administrator_types_the_command_and_nothing_else(
    node: Any, how: str, tmp_path: Any
) -> None:
    # Use a copy: a program in the build directory would connect to the nodes of `make run`.
    before = [shutil.copy(harness.AURORA, tmp_path)]
    variables = {}
    if how == "--data":
        before += ["--data", str(node.data)]
    elif how == "AURORA_DATA":
        variables = {"AURORA_DATA": str(node.data)}
    else:
        before = [*MOUNTS, "sh", "-c", PACKAGED, str(node.data), *before]
        if run([*MOUNTS, "true"])[0] != 0:
            pytest.skip("no mount namespaces here")
    harness.wait_until(lambda: run([*before, "peers"], **variables)[0] == 0, 10, "it is ready")
    for command in COMMANDS:
        assert run([*before, *command.split()], **variables)[0] == 0, command
    assert run([*before, "forget", "nobody"], **variables)[0] == 4
    assert run([*before, "leave"], **variables)[0] == 0
    assert node.process.wait(10) == 0


def test_peers_of_the_command_line_need_no_token_either(node: Any) -> None:
    data = ["--data", str(node.data)]
    listener, watcher = Running([], *data, "listen", "bob"), Running([], *data, "watch")
    listener.wait_line("bob listens", of="err")
    watcher.wait_line("bob")
    assert "bob received" in harness.aurora(*data, "send", "bob", "hello")
    listener.wait_line("hello")
    assert listener.stop() == 0 and watcher.stop() == 0


def test_jobs_need_no_token_either(cluster: Any) -> None:
    """With --access write, connecting needs no token, but sending a job does. So `aurora ask` must
    use the token from the data directory, although it could connect without one."""
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys, "--access", "write"])
    data = ["--data", str(node.data)]
    worker = Running([], *data, "serve", "--archetype", "shout", "--", "tr", "a-z", "A-Z")
    assert harness.aurora(*data, "ask", "shout", "--wait", "hello") == "HELLO"
    assert worker.stop() == 0


def test_who_may_not_read_the_directory_is_told_what_to_do(node: Any, tmp_path: Any) -> None:
    if os.geteuid() != 0:
        pytest.skip("only root can be somebody else")
    # Copy the program to /tmp, because other users cannot run it in the build directory.
    program = pathlib.Path("/tmp") / f"aurora-{os.getpid()}"
    shutil.copy(harness.AURORA, program)
    node.data.chmod(0o700)
    try:
        for command in ("members", "token new --can read", "join 192.0.2.1"):
            words = [*ALONE, *NOBODY, str(program), "--data", str(node.data), *command.split()]
            status, said = run(words)
            assert status == 2 and "sudo" in said, said
    finally:
        program.unlink()


def test_another_certificate_is_not_trusted(cluster: Any) -> None:
    """A program that takes the port of a dead node must not get the token."""
    authority = certificates.Authority(cluster.folder / "authority")
    chain, key = authority.sign("one")
    node = cluster.add("n0", ["--tls-cert", chain, "--tls-key", key])
    ports = node.data / "ports.json"
    ports.write_text(ports.read_text().replace(chain, authority.sign("other")[0]))
    said = harness.aurora("--data", str(node.data), "members", status=2)
    assert "certificate" in said and "NAME" not in said


@pytest.mark.parametrize("fault", ["another key", "empty", "missing"])
def test_an_unusable_certificate_file_does_not_lock_out_the_administrator(
    cluster: Any, fault: str
) -> None:
    authority = certificates.Authority(cluster.folder / "authority")
    chain, key = authority.sign("one")
    node = cluster.add("n0", ["--tls-cert", chain, "--tls-key", key])
    os.remove(chain)
    if fault != "missing":
        shutil.copy(os.devnull if fault == "empty" else authority.sign("other")[0], chain)
    assert "alive" in harness.aurora("--data", str(node.data), "members")
