# SPDX-License-Identifier: Apache-2.0
"""How a node chooses the address that it advertises, and the manual's example configurations."""

import os
import re

import pytest
import manual
from harness import BUILD, NODE, aurora, ended, environment, run, secret_file, wait_until
from own_network import any_address, own_network  # noqa: F401

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

needs_network = pytest.mark.usefixtures("own_network")


def add_interface(name, address):
    run("ip", "link", "add", name, "type", "veth", "peer", "name", f"{name}-far")
    run("ip", "address", "add", address, "dev", name, *["nodad"] * (":" in address))
    for end in (name, f"{name}-far"):
        run("ip", "link", "set", end, "up")
    wait_until(lambda: "state UP" in run("ip", "link", "show", name), 5, f"{name} is up")


def advertised(*options, prefix=()):
    """Returns the addresses that `--check` prints, and its warnings."""
    done = ended(*prefix, NODE, "--check", "--access", "open", *options, env=environment())
    assert done.returncode == 0, done.stderr
    (line,) = re.findall(r"^  advertised +([^(\n]+)", done.stdout, re.MULTILINE)
    return line.strip(), done.stderr


@needs_network
def test_a_node_with_one_address_advertises_it(cluster):
    add_interface("eth0", "192.0.2.1/24")
    node = cluster.add("node", ["--bind", "0.0.0.0:4747"])
    (member,), _ = wait_until(lambda: node.get("/v1/members").json()["members"], 5, "it is listed")
    assert member["gossip_all"] == ["192.0.2.1:4747"] and not node.said("config.warning")
    assert advertised("--bind", "::") == ("192.0.2.1:4747", "")


@needs_network
def test_routes_decide_between_several_addresses():
    assert "no network address" in advertised("--bind", "0.0.0.0")[1]
    add_interface("eth0", "192.0.2.1/24")
    add_interface("eth1", "198.51.100.1/24")
    assert "several addresses and no default route" in advertised("--bind", "0.0.0.0")[1]
    for own in ("192.0.2.1", "198.51.100.1"):
        assert advertised("--bind", "0.0.0.0", "--seed", own + "0") == (f"{own}:4747", "")
    for own in ("192.0.2.1", "198.51.100.1"):
        run("ip", "route", "replace", "default", "via", own + "1")
        assert advertised("--bind", "0.0.0.0:5") == (f"{own}:5", "")
    add_interface("eth2", "2001:db8::1/64")
    assert advertised("--bind", "::") == ("[2001:db8::1]:4747, 198.51.100.1:4747", "")


@needs_network
def test_advertise_takes_an_interface_or_a_host_name(tmp_path):
    add_interface("eth0", "192.0.2.1/24")
    hosts = tmp_path / "hosts"
    hosts.write_text("198.51.100.7 public.test\n127.0.1.1 debian.test\n2001:db8::7 six.test\n")
    prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
    anywhere = ["--access", "open", "--bind", "0.0.0.0", "--advertise"]
    assert advertised(*anywhere, "eth0")[0] == "192.0.2.1:4747"
    assert advertised(*anywhere, "public.test:9", prefix=prefix)[0] == "198.51.100.7:9"
    assert "192.0.2.1:7 (UDP" in run(NODE, "--check", "--access", "open", "--bind", "eth0:7")
    for name, cause in (("eht0", "not a network interface"), ("debian.test", "only a loopback"),
                        ("eth0-far", "no IP address"), ("six.test", "same family")):
        error = run(*prefix, NODE, *anywhere, name, status=1)
        assert f'--advertise: "{name}"' in error and cause in error


def test_the_documented_commands_print_what_the_page_shows():
    block = manual.example("check-configuration")
    examples = re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", block, re.MULTILINE)
    assert len(examples) == 2
    for command, output in examples:
        done = ended("sh", "-c", command, env=environment(PATH=f"{BUILD}:{os.environ['PATH']}"))
        assert done.stdout + done.stderr == output


@pytest.mark.usefixtures("any_address")
def test_the_documented_file_is_valid(tmp_path):
    text = manual.example("configuration-file")
    (tmp_path / "node.conf").write_text(text)
    key = secret_file(tmp_path / "keys", aurora("key", "new"))
    variables = {"AURORA_CONFIG": str(tmp_path / "node.conf"), "AURORA_KEY_FILE": key}
    summary = run(NODE, "--check", "--data", tmp_path, env=environment(**variables))
    assert "Node eu-1" in summary and "10.0.0.3, port 4747" in summary and "is valid" in summary


def test_a_key_file_is_created_privately_and_never_replaced(tmp_path):
    path = tmp_path / "keys" / "cluster.key"
    assert "cannot create" in aurora("key", "new", "--file", path, status=3)
    path.parent.mkdir()
    assert aurora("key", "new", "--file", path) == ""
    key = path.read_text()
    aurora("key", "new", "--file", path)
    assert path.read_text() == key and path.stat().st_mode & 0o777 == 0o600
    assert list(path.parent.iterdir()) == [path]
    assert "1 key" in run(NODE, "--check", "--key-file", path)
