# SPDX-License-Identifier: Apache-2.0
"""A node that other machines can reach is open only with `access = open`."""

from __future__ import annotations

import re
import shlex
import signal
from pathlib import Path

import pytest

from harness import NODE, Cluster, aurora, ended, environment, run, secret_file, wait_until
from own_network import own_network  # noqa: F401

pytestmark = pytest.mark.usefixtures("own_network")
KEY, ACCESS = "without a cluster key", "without `access`"


@pytest.fixture(name="keys")
def key_file(tmp_path: Path) -> str:
    return secret_file(tmp_path / "keys", aurora("key", "new"))


@pytest.mark.parametrize("line, lacks", [
    ("--bind 0.0.0.0", [KEY]), ("--bind [::]", [KEY]), ("--bind 127.0.0.1,[fd00::1]", [KEY]),
    ("--bind wg0", [KEY]), ("--bind 0.0.0.0 --advertise 127.0.0.1", [KEY]),
    ("--bind 0.0.0.0 --key-file KEYS --key-file none", [KEY]),
    ("--http 0.0.0.0 --key-file KEYS", [ACCESS]), ("--http [::]", [ACCESS]),
    ("--http 127.0.0.1,10.9.9.9", [ACCESS]), ("--http 127.0.0.1,wg0", [ACCESS]),
    ("--http 0.0.0.0 --access open --access auto", [ACCESS]),
    ("--bind 0.0.0.0 --http 0.0.0.0", [KEY, ACCESS]),
])  # fmt: skip
def test_a_node_beyond_loopback_does_not_start_unprotected(
    line: str, lacks: list[str], keys: str
) -> None:
    for mode in ([], ["--check"]):
        error = run(NODE, *mode, *line.replace("KEYS", keys).split(), status=2, timeout=10)
        assert [reason for reason in (KEY, ACCESS) if reason in error] == lacks


@pytest.mark.parametrize("line", [
    "", "--bind [::1] --http localhost,127.0.0.2,[::1]", "--bind lo --http lo",
    "--advertise cluster-network --http-url https://example.net", "--bind 0.0.0.0 --key-file KEYS",
    "--bind 0.0.0.0 --http 0.0.0.0 --access open", "--http 0.0.0.0 --access all --key-file KEYS",
])  # fmt: skip
def test_a_protected_or_deliberately_open_node_can_start(line: str, keys: str) -> None:
    run(NODE, "--check", *line.replace("KEYS", keys).split())


def test_a_network_address_on_the_loopback_interface_counts() -> None:
    run("ip", "address", "flush", "dev", "lo")
    run("ip", "address", "add", "10.9.0.1/32", "dev", "lo")
    assert ACCESS in run(NODE, "--http", "lo", status=2, timeout=10)


@pytest.mark.parametrize("choice", ["protected", "open"])
@pytest.mark.parametrize("form", ["file", "variables", "options", "image"])
def test_the_printed_lines_make_the_node_start(tmp_path: Path, form: str, choice: str) -> None:
    config = tmp_path / "node.conf"
    config.write_text("bind = 0.0.0.0\nhttp = 0.0.0.0\n")
    words = [NODE, "--check", "--data", tmp_path] + {
        "file": ["--config", config],
        "options": ["--bind", "0.0.0.0", "--http", "0.0.0.0"],
    }.get(form, [])
    variables = {
        "variables": {"AURORA_BIND": "0.0.0.0", "AURORA_HTTP": "0.0.0.0"},
        "image": {"AURORA_DEFAULT_HTTP": "0.0.0.0"},
    }.get(form, {})
    error = run(*words, env=environment(**variables), status=2)
    assert list(tmp_path.iterdir()) == [config], "it has created no key"
    advice = error.split("add instead")[choice == "open"]
    lines = re.findall(r"^    (.*)", advice, re.M)
    if form == "file":
        config.write_text(config.read_text() + "\n".join(lines))
    elif form == "options":
        words += " ".join(lines).split()
    else:
        variables.update(line.split("=") for line in lines)
    for command in re.findall(r"`aurora (key .*)`", advice):
        aurora(*shlex.split(command))
    done = ended(*words, env=environment(**variables))
    assert done.returncode == 0, done.stderr
    assert ("need a token" in done.stdout) == (choice == "protected")


@pytest.mark.parametrize("text", [
    "bind = 0.0.0.0", "bind = 127.0.0.1", "bind = 0.0.0.0\naccess = open", "key-file = EMPTY",
    "bind = 0.0.0.0\nkey-file = KEYS\nhttp = 0.0.0.0",
])  # fmt: skip
def test_a_reload_does_not_remove_the_protection(
    cluster: Cluster, tmp_path: Path, keys: str, text: str
) -> None:
    """The file replaces the addresses only at a restart, which the node may do by itself."""
    config = tmp_path / "node.conf"
    config.write_text(f"bind = 0.0.0.0\nkey-file = {keys}\n")
    without_addresses = ["sh", "-c", 'exec "$0" --data "$4" --config "$6"']
    node = cluster.add("n0", ["--config", config], prefix=without_addresses)
    empty = secret_file(tmp_path / "empty", "")
    config.write_text(text.replace("KEYS", keys).replace("EMPTY", empty))
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: node.said("reload.failed") or node.said("reloaded"), 5, "it has reacted")
    assert not node.said("reloaded")
    aurora("token", "new", "--can", "read", "--data", node.data)
