# SPDX-License-Identifier: Apache-2.0
"""Addresses that arrive after the start are served, and a run as root leaves usable files."""

from __future__ import annotations

import os

import pytest

from harness import NODE, Cluster, aurora, ended, run, secret_file, wait_until
from own_network import own_network  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("needs root")

NOBODY = 65534


def key_options(cluster: Cluster) -> list[str]:
    return ["--key-file", secret_file(cluster.folder / "keys", aurora("key", "new"))]


def add_address(address: str) -> None:
    ended("ip", "link", "add", "lan", "up", "type", "bridge")
    run("ip", "address", "add", f"{address}/24", "dev", "lan")


@pytest.mark.usefixtures("own_network")
def test_floating_http_address_is_served_beside_the_followed_one(cluster: Cluster) -> None:
    add_address("10.0.0.2")
    options = ["--http", "127.0.0.1:4780,10.0.0.100:4780", "--access", "write"]
    options += ["--http-threads", "2"]
    node = cluster.add("standby", [*key_options(cluster), *options])
    add_address("10.0.0.100")
    wait_until(lambda: node.session.get("http://10.0.0.100:4780/health", timeout=5).ok, 10, "open")
    for address in ("10.0.0.100", "10.0.0.2"):
        status = node.session.get(f"http://{address}:4780/v1/status", timeout=5).json()
        assert status["http"] == "http://10.0.0.2:4780"
    assert node.stop() == 0 and not node.said("interface.changed")


@pytest.mark.usefixtures("own_network")
@pytest.mark.parametrize("is_member", [False, True])
def test_dns_address_is_served_once_it_arrives(cluster: Cluster, is_member: bool) -> None:
    options = ["--dns", "127.0.0.1:53,172.17.0.1:53"]
    if is_member:
        options = [*key_options(cluster), "--dns", "172.17.0.1:53"]
    checked = ended(NODE, "--check", "--data", cluster.folder / "n0", *options)
    assert checked.returncode == 0 and checked.stderr.count("172.17.0.1:53") == 1
    node = cluster.add("n0", options).wait_converged()
    assert node.register("web-1", ["web"], address="198.51.100.7").ok
    wait_until(lambda: node.said("dns.absent"), 5, "it warns")
    add_address("172.17.0.1")
    for transport in ("+notcp", "+tcp"):
        assert run("dig", "@172.17.0.1", transport, "+short", "web.aurora") == "198.51.100.7\n"


def test_run_as_root_leaves_files_to_the_directorys_owner(cluster: Cluster) -> None:
    data = cluster.folder / "n0"
    data.mkdir(mode=0o700)
    os.chown(data, NOBODY, NOBODY)
    node = cluster.add("n0", key_options(cluster)).wait_converged()
    assert node.register("kept").ok and node.register("gone").ok
    aurora("--data", data, "deregister", "gone")
    node.wait_saved("kept")
    assert node.stop() == 0
    owners = {path.name: (path.stat().st_uid, path.stat().st_gid) for path in data.iterdir()}
    assert {"identity", "lock", "snapshot", "deletions"} <= set(owners)
    assert set(owners.values()) == {(NOBODY, NOBODY)}, owners


@pytest.mark.parametrize("owner", [0, NOBODY])
def test_run_as_root_follows_a_linked_identity(cluster: Cluster, owner: int) -> None:
    node = cluster.add("n0")
    node_id = node.status()["id"]
    assert node.stop() == 0
    link, target = cluster.folder / "n0/identity", cluster.folder / "identity"
    link.rename(target)
    link.symlink_to(target)
    os.chown(link.parent, NOBODY, NOBODY)
    for path in link, target:
        os.chown(path, owner, owner, follow_symlinks=False)
    node.start()
    assert node.status()["id"] == node_id
