# SPDX-License-Identifier: Apache-2.0
"""Other users of the machine: they cannot pose as a stopped node, or read secrets in `ps`."""

import contextlib
import http.server
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile

import pytest

from harness import AURORA, NODE, Node, aurora, environment, free_port, run, secret_file, wait_until
from model_server import Handler, running
from own_network import own_network  # noqa: F401  (a fixture)
from running import Running

pytestmark = pytest.mark.extended("needs root")

NOBODY = 65534
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")


@pytest.fixture
def guarded(cluster):
    """A node that requires tokens, and returns to the same port after a restart."""
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    address = f"127.0.0.1:{free_port()}"
    return cluster.add("n0", ["--key-file", keys, "--access", "all", "--http", address])


@contextlib.contextmanager
def impostor(address, user=None, host="127.0.0.1"):
    """Listens at the address as this user. On exit, asserts that nobody has sent it anything."""
    own = os.geteuid()
    os.seteuid(own if user is None else user)
    try:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        server = socket.create_server((host, int(address.rpartition(":")[2])), family=family)
    finally:
        os.seteuid(own)
    with server:
        yield
        server.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            while True:
                with server.accept()[0] as connection:
                    received = connection.recv(4096)
                    assert received == b"", received


def wait_retries(worker, words):
    """Waits until the worker has failed to connect twice more."""
    before = len(worker.err)
    wait_until(lambda: sum(words in line for line in worker.err[before:]) >= 2, 15, words)


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_serve_sends_nothing_to_a_process_that_took_its_nodes_port(guarded, end):
    with Running([], "--data", str(guarded.data), "serve", "--id", "kai", "--", "cat") as worker:
        worker.wait_line("kai serves", of="err")
        worker.process.send_signal(signal.SIGSTOP)  # no retry before the port is taken
        getattr(guarded, end)()
        with impostor(guarded.http):
            worker.process.send_signal(signal.SIGCONT)
            wait_retries(worker, "is not running")
        guarded.start()
        wait_until(lambda: sum("kai serves" in line for line in worker.err) == 2, 15, "it is back")
        assert aurora("--data", guarded.data, "ask", "--to", "kai", "hello") == "hello"


def test_single_commands_do_not_trust_the_files_of_a_crashed_node(guarded):
    guarded.kill()
    with impostor(guarded.http):
        for words in (["peers"], ["watch"], ["send", "kai", "hi"], ["read", "kai"]):
            error = aurora("--data", guarded.data, *words, status=2, AURORA_API_KEY="secret")
            assert "is not running" in error, words


@needs_root
@pytest.mark.parametrize("host", ["127.0.0.1", "::1"])
def test_a_worker_that_knows_only_the_url_refuses_another_users_process(
    own_network, guarded, host  # noqa: F811
):
    token = aurora("token", "new", "--data", guarded.data, "--can", "register")
    words = ["--node", guarded.http.replace("127.0.0.1", "localhost"), "--api-key", token]
    with Running([], *words, "serve", "--id", "kai", "--", "cat") as worker:
        worker.wait_line("kai serves", of="err")
        guarded.kill()
        with impostor(guarded.http, NOBODY, host):
            wait_retries(worker, "cannot reach a node")


@pytest.fixture
def public_folder():
    """A folder with the command line in it. Other users cannot enter those of pytest."""
    with tempfile.TemporaryDirectory() as name:
        os.chmod(name, 0o755)
        shutil.copy(AURORA, name)
        yield pathlib.Path(name)


@needs_root
def test_another_user_gets_no_token_from_the_data_directory(cluster, public_folder):
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = Node("n0", public_folder, ["--key-file", keys, "--access", "all"])
    cluster.nodes.append(node.start())
    node.data.chmod(0o755)  # even if the directory itself is readable
    words = [public_folder / "aurora", "--data", node.data, "token", "new", "--can", "read"]
    assert "try sudo" in run(*words, status=2, user=NOBODY, env=environment())
    node.stop()


@needs_root
def test_a_user_who_may_not_open_the_directory_trusts_only_its_owner(
    own_network, public_folder  # noqa: F811
):
    """This is how an ordinary user reaches the node of the packages, at the default port."""
    data, node_user, other_user = public_folder / "data", 65001, 65002
    data.mkdir(0o700)
    os.chown(data, node_user, -1)
    words = [public_folder / "aurora", "--data", data, "--timeout", "1", "peers"]
    options = {"status": 2, "user": NOBODY, "env": environment(AURORA_API_KEY="secret")}
    with impostor("127.0.0.1:4780", other_user):
        assert f"the port belongs to user {other_user}" in run(*words, **options)
    with pytest.raises(AssertionError, match="GET /v1/peers"), impostor(":4780", node_user):
        run(*words, **options)


@contextlib.contextmanager
def silent_server():
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(15)
        yield server, f"127.0.0.1:{server.getsockname()[1]}"


SECRET = "Zk1vPqTq2bYc0H5x3nR7Ag"


@pytest.mark.parametrize(
    "command",
    [
        "accept {address}/{secret} --data {folder}",
        "--node {address} token revoke {secret}",
        "--node {address} --api-key {secret} --token={secret} peers",
        "--node http://me:{secret}@{address} peers",
        "--node {address} serve --http http://me:{secret}@{address}",
    ],
)
def test_secrets_are_hidden_from_the_process_list(command, tmp_path):
    with silent_server() as (server, address):
        words = command.format(address=address, secret=SECRET, folder=tmp_path / "new").split()
        with subprocess.Popen([AURORA, *words], env=environment()) as process:
            try:
                with server.accept()[0]:
                    shown = pathlib.Path(f"/proc/{process.pid}/cmdline").read_text()
            finally:
                process.kill()
    assert "***" in shown and SECRET not in shown


def test_an_invitation_can_be_given_on_standard_input(tmp_path, cluster):
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    inviting = cluster.add("inviting", ["--key-file", keys], [])
    invitation = aurora("invite", "--data", inviting.data).split()[-1]
    run(AURORA, "accept", "-", "--data", tmp_path / "new", input=invitation + "\n")
    assert (tmp_path / "new" / "node.conf").exists()


def test_a_password_in_a_url_appears_in_no_log_or_response(node):
    assert SECRET not in aurora("--node", f"me:{SECRET}@127.0.0.1:{free_port()}", "peers", status=2)

    class Dropping(Handler):
        def do_GET(self):  # noqa: N802
            if self.path == "/dropped":
                self.close_connection = True
            else:
                self.say(404, b"")

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Dropping)
    address = f"127.0.0.1:{server.server_port}"
    words = ["serve", "--id", "wiki", "--http", f"http://me:{SECRET}@{address}"]
    with running(server), Running([node], *words) as worker:
        worker.wait_line("wiki serves", address, of="err")
        with node.dial() as client:
            client.sendall(b"GET /to/wiki/dropped HTTP/1.0\r\n\r\n")
            response = client.makefile().read()
        worker.stop()
    assert " 502 " in response and address in response
    assert SECRET not in response + "".join(worker.err) + node.log()


@needs_root
@pytest.mark.parametrize("name", ["identity", "lock", "snapshot"])
def test_error_about_a_symbolic_link_names_its_rule_and_remedy(node, name):
    node.stop()
    target = node.folder / "elsewhere"
    (node.data / name).rename(target)
    (node.data / name).symlink_to(target)
    os.chown(node.data, NOBODY, NOBODY)
    error = run(NODE, "--data", node.data, "--bind=127.0.0.1:0", "--http=127.0.0.1:0", status=1)
    assert "root follows a link only" in error and "give its target to that user" in error
    os.chown(target, NOBODY, NOBODY)
    node.start()
