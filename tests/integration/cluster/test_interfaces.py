# SPDX-License-Identifier: Apache-2.0
"""Interfaces and addresses that appear late or change, and --check on another machine."""

import contextlib
import signal
import socket

import pytest

from dialogue import Program
from harness import NODE, aurora, ended, run, secret_file, wait_until
from own_network import own_network  # noqa: F401

pytestmark = [pytest.mark.extended("needs root"), pytest.mark.usefixtures("own_network")]


def ip(*commands):
    run("ip", "-batch", "-", input="\n".join(commands))


def plug_in(address):
    ip("link add wg0 type veth peer name far", "link set far up", "link set wg0 up",
       f"address add {address} dev wg0")  # fmt: skip


def wait_listens(host, port):
    def listens():
        with socket.socket() as client:
            return client.connect_ex((host, port)) == 0

    wait_until(listens, 20, f"the node listens on {host}:{port}")


@pytest.fixture(name="start")
def node_starter(tmp_path):
    with contextlib.ExitStack() as stack:

        def start(*options):
            node = stack.enter_context(Program(NODE, "--data", tmp_path, *options))
            node.says(" ready: ")
            return node

        yield start


def test_listeners_follow_an_interface_that_appears_late_and_changes(start):
    node = start("--http", "127.0.0.1,wg0", "--dns", "wg0", "--access", "open")
    aurora("--node", "127.0.0.1:4780", "register", "web-1")
    plug_in("10.9.0.1/24")
    wait_listens("10.9.0.1", 4753)
    ip("link delete wg0")
    plug_in("10.8.0.1/24")
    wait_listens("10.8.0.1", 4780)
    aurora("--node", "10.8.0.1:4780", "status", "--wait")
    assert "web-1" in aurora("--node", "10.8.0.1:4780", "peers")
    assert node.ends(signal.SIGTERM) == 0
    assert sum("interface.changed" in line for line in node.lines) == 2


def test_literal_http_address_follows_dhcp_unless_it_is_open_or_floating(start, tmp_path):
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))

    def serve(host, port, access):
        return start("--data", tmp_path / str(port), "--key-file", keys, "--bind", "127.0.0.1:0",
                     "--http", f"127.0.0.1:{port},{host}:{port}", "--access", access)  # fmt: skip

    plug_in("10.9.0.1/24")
    ip("address add 10.8.0.1/24 dev wg0", "address add 10.8.0.100/24 dev wg0")
    restarts = {
        serve("10.9.0.1", 4780, "write"): 2,
        serve("10.9.0.1", 4781, "open"): 0,
        serve("10.8.0.100", 4782, "write"): 0,
    }
    ip("address delete 10.8.0.100/24 dev wg0")
    for old, new in ("10.9.0.1", "10.9.0.77"), ("10.9.0.77", "10.9.0.1"):
        ip(f"address delete {old}/24 dev wg0", f"address add {new}/24 dev wg0")
        wait_listens(new, 4780)
        aurora("--node", f"{new}:4780", "status", "--wait")
    for node, count in restarts.items():
        assert node.ends(signal.SIGTERM) == 0
        assert sum("interface.changed" in line for line in node.lines) == count


@pytest.mark.parametrize("bind", ["wg0", "[::]"])
def test_gossip_uses_an_ipv4_address_that_arrives_after_the_ipv6_one(start, bind):
    plug_in("fd00::1/64 nodad")
    wait_until(lambda: "state UP" in run("ip", "link", "show", "wg0"), 10, "the link is up")
    start("--bind", bind, "--access", "open")
    ip("address add 10.9.0.1/24 dev wg0")
    wait_listens("10.9.0.1", 4747)


@pytest.mark.parametrize("option", ["--bind", "--http"])
def test_missing_required_interface_lets_the_service_manager_retry(option):
    run(NODE, option, "wg0", "--access", "open", status=1)


@pytest.mark.parametrize(
    "text, status",
    [("bind = 192.0.2.1", 0), ("bind = wg0", 0), ("dns = eth0.100:53", 0),
     ("key-file = /nonexistent/keys", 0), ("bind = 10.0.0.256", 2), ("bind = wg0:x", 2),
     ("key-file = /nonexistent/keys\naccess = all\ndns = wg0", 2), ('seed = "a", "b"', 2),
     ("name = ${HOSTNAME}", 0), ('service = web 127.0.0.1:80 id="w1"', 0)],
)  # fmt: skip
def test_check_fails_only_for_mistakes_in_the_file(tmp_path, text, status):
    (tmp_path / "node.conf").write_text(f"access = open\n{text}" if "bind" in text else text)
    done = ended(NODE, "--check", "--config", tmp_path / "node.conf")
    assert done.returncode == status and (status != 0 or "warning" in done.stderr)
