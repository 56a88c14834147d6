# SPDX-License-Identifier: Apache-2.0
"""`aurora status` and `aurora members --all` name misconfigurations through recent warnings."""

from __future__ import annotations

import secrets
import shlex
from typing import Any

import pytest

from harness import AURORA, Cluster, Node, aurora, ended, run, secret_file, wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from running import Running
from test_network import ip, network  # noqa: F401 (a fixture)


def on_terminal(node: Node, *words: str) -> str:
    line = shlex.join([str(AURORA), "--node", node.url(""), *words])
    return str(run("script", "--quiet", "--command", line, "/dev/null", input=""))


def wait_warning(node: Node, event: str, timeout_s: float = 15) -> dict[str, Any]:
    def found() -> list[dict[str, Any]]:
        return [each for each in node.status()["warnings"] if each["event"] == event]

    (warning,), _ = wait_until(found, timeout_s, f"{node.name} reports {event}")
    return dict(warning)


def new_keys(cluster: Cluster, name: str = "keys") -> list[str]:
    return ["--key-file", secret_file(cluster.folder / name, aurora("key", "new"))]


def add_on_host(cluster: Cluster, hosts: Any, *options: str) -> Node:
    i = len(cluster.nodes)
    words = ["--bind", "0.0.0.0:4747", "--http", f"10.213.77.{i + 1}:4780", *options]
    prefix = ["ip", "netns", "exec", hosts.hosts[i]]
    return cluster.add(f"n{i}", words, ["10.213.77.1"] * (i > 0), prefix=prefix)


def test_wrong_key_and_cluster_are_named_only_on_a_terminal(cluster: Cluster) -> None:
    keys = new_keys(cluster)
    first = cluster.add("first", keys)
    seed = cluster.add("seed", [*keys, "--log-level", "error"])
    cluster.wait_all_alive()
    wrong_key = cluster.add("wrong-key", new_keys(cluster, "other"), [seed])
    wrong_name = cluster.add("wrong-name", [*keys, "--cluster", "other"], [seed])
    assert wait_warning(seed, "packet.unknown_key")["fields"]["from"] == wrong_key.gossip
    assert wait_warning(seed, "packet.forged")["fields"]["from"] == wrong_name.gossip
    for node, words in ((seed, ["status"]), (first, ["members", "--all"])):
        shown = on_terminal(node, *words)
        assert "on seed" in shown and "--key-file" in shown and "same --cluster" in shown
        assert wrong_key.gossip in shown and wrong_name.gossip in shown
        piped = ended(AURORA, "--node", node.url(""), *words)
        assert piped.returncode == 0 and "packet." not in piped.stdout + piped.stderr


def test_duplicate_name_is_named(cluster: Cluster) -> None:
    first = cluster.add("n0")
    cluster.add("twin", ["--name", "n0"])
    wait_warning(first, "conflict.name")
    assert "unique --name" in on_terminal(first, "members", "--all")


@pytest.mark.extended("waits until a token is about to expire")
@pytest.mark.release_check("waits until a token is about to expire")
def test_warnings_need_read_and_name_no_token(cluster: Cluster) -> None:
    node = cluster.add("n0", [*new_keys(cluster), "--access", "all"])
    new_token = ("token", "new", "--data", node.data, "--can")
    assert node.get("/v1/status").status_code == node.get("/v1/why/n0").status_code == 401
    node.session.headers["X-Api-Key"] = aurora(*new_token, "read")
    token = aurora(*new_token, "register", "--for", "16s", "--name", "payroll")
    with Running([node], "run", "--archetype=web", "--access-token", token, "--", "sleep", "60"):
        assert list(wait_warning(node, "token.expiring", 20)["fields"]) == ["expires"]
    wait_until(lambda: "payroll" in "".join(node.said("token.expiring")), 5, "the log names it")


@pytest.mark.extended("needs root")
@pytest.mark.parametrize("address", ["172.17.0.1", "10.213.77.99"])
def test_wrong_advertise_is_named(
    network: Any, cluster: Cluster, address: str  # noqa: F811
) -> None:
    ip("-n", network.hosts[1], "link", "add", "docker0", "up", "type", "bridge")
    ip("-n", network.hosts[1], "link", "add", "container", "master", "docker0", "type", "veth")
    ip("-n", network.hosts[1], "addr", "add", "172.17.0.1/16", "dev", "docker0")
    first = add_on_host(cluster, network, "--advertise", "10.213.77.1")
    second = add_on_host(cluster, network, "--advertise", address)
    fields = wait_warning(second, "advertise.doubtful")["fields"]
    assert fields == {"advertised": address, "reached_at": "10.213.77.2"}
    assert f"advertised={address}" in on_terminal(first, "members", "--all")
    assert not first.said("advertise.doubtful")


@pytest.mark.extended("needs root")
@pytest.mark.release_check("waits for the detection of lost packets")
def test_small_mtu_is_named(network: Any, cluster: Cluster) -> None:  # noqa: F811
    rules = "table ip t { chain c { type filter hook input priority 0; ip length > 576 drop; }; }"
    run("ip", "netns", "exec", network.hosts[1], "nft", rules)
    # Otherwise several datagrams cross the virtual link as one packet, and are dropped together.
    ip("-n", network.hosts[0], "link", "set", "eth0", "gso_max_segs", "1")
    first = add_on_host(cluster, network)
    add_on_host(cluster, network)
    cluster.wait_all_alive(30)

    def is_noticed() -> bool:
        first.register("large", metadata={"text": secrets.token_hex(240)})
        return bool(first.said("packet.large_lost"))

    wait_until(is_noticed, 20, "enough large packets are lost")
    assert wait_warning(first, "packet.large_lost")["fields"]["member"] == "n1"
    assert "MTU" in on_terminal(first, "status")


@pytest.mark.extended("needs root")
def test_loopback_url_of_a_lost_member_is_no_lead(
    network: Any, cluster: Cluster  # noqa: F811
) -> None:
    local = cluster.add("local", ["--bind", "10.213.77.254:0"])
    options = ["--bind", "10.213.77.1:4747", "--http", local.http]
    prefix = ["ip", "netns", "exec", network.hosts[0]]
    remote = cluster.add("remote", options, prefix=prefix)
    wait_until(lambda: local.sees_alive(["remote"]), 10, "it has joined")
    remote.kill()
    wait_until(lambda: not local.sees_alive(["remote"]), 10, "it is missed")
    done = ended(AURORA, "--node", local.url(""), "--timeout", "1", "members", "--all")
    assert done.returncode == 7 and "only on its own machine" in done.stdout


def test_piped_status_keeps_its_released_columns(cluster: Cluster) -> None:
    node = cluster.add("n0")
    lines = aurora("--node", node.url(""), "status").splitlines()
    assert "name        n0" in lines and "compatible  yes" in lines
    assert lines[lines.index("") - 1].startswith("slow_disk")
