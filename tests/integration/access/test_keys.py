# SPDX-License-Identifier: Apache-2.0
"""Nodes notice a changed key file by themselves, and a cluster can change its key while clients use
it."""

from __future__ import annotations

import os
import pathlib
import signal
from typing import Any, List

import pytest
import requests

from clients import Client, at_work
from harness import NODE, Cluster, Node, aurora, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for", minutes=2)

LOOKS_S = 10  # nodes check their key file five times in this period


def new_key() -> str:
    return aurora("key", "new")


def put(path: pathlib.Path, *keys: str) -> pathlib.Path:
    """Replaces the key file atomically, as deployment tools do."""
    new = path.with_suffix(".new")
    new.write_text("".join(f"{key}\n" for key in keys))
    new.chmod(0o600)
    new.rename(path)
    return path


def started(cluster: Cluster, *keys: str, count: int = 1) -> List[Node]:
    """Starts nodes with separate key files; key_file(node) is the path."""
    for number in range(count):
        name = f"n{number}"
        path = put(cluster.folder / f"{name}.keys", *keys)
        cluster.add(name, ["--key-file", str(path)])
    return cluster.nodes


def key_file(node: Node) -> pathlib.Path:
    return node.folder / f"{node.name}.keys"


def wait_said(node: Node, event: str, times: int = 1) -> str:
    wait_until(lambda: len(node.said(event)) >= times, LOOKS_S, f"{node.name} says {event}")
    return node.said(event)[-1]


def replace(path: pathlib.Path, text: str) -> None:
    put(path, *text.split())


def write_in_place(path: pathlib.Path, text: str) -> None:
    path.write_text(text)


def lead_a_link_there(path: pathlib.Path, text: str) -> None:
    """Replaces the file by a link, as Kubernetes does with secrets. The new file has the same time
    stamps."""
    folder = path.parent / "later"
    folder.mkdir()
    (folder / "keys").write_text(text)
    was = path.stat()
    os.utime(folder / "keys", ns=(was.st_atime_ns, was.st_mtime_ns))
    link = path.with_suffix(".link")
    link.symlink_to(folder / "keys")
    link.rename(path)


@pytest.mark.parametrize("change", [replace, write_in_place, lead_a_link_there])
def test_a_node_takes_a_changed_key_file_by_itself(cluster, change):
    old, new = new_key(), new_key()
    (node,) = started(cluster, old)
    change(key_file(node), f"{new}\n{old}\n")
    assert "keys=2" in wait_said(node, "keys.read")
    other = put(cluster.folder / "other.keys", new)
    joined = cluster.add("other", ["--key-file", str(other)])
    wait_until(lambda: joined.sees_alive([node.name]), 10, "who has the new key alone joins")


def test_a_broken_key_file_changes_nothing_and_is_told_of_with_its_line(cluster):
    old = new_key()
    first, second = started(cluster, old, count=2)
    key_file(first).write_text(f"{old}\n{old[:-1]}\n")
    line = wait_said(first, "keys.refused")
    assert f"{key_file(first)}:2: the line is not valid" in line and old[:-1] not in line
    key_file(first).unlink()
    assert "No such file" in wait_said(first, "keys.refused", 2)
    first.process.send_signal(signal.SIGHUP)
    wait_said(first, "reload.failed")
    second.register("p")
    wait_until(lambda: "p" in first.peers(), 5, "they still understand one another")
    put(key_file(first), old)
    wait_said(first, "keys.read")


def take_by_itself(node: Node, *keys: str) -> None:
    before = len(node.said("keys.read"))
    put(key_file(node), *keys)
    wait_said(node, "keys.read", before + 1)


def take_by_restart(node: Node, *keys: str) -> None:
    """Changes the node's keys and restarts it. This is needed under systemd, which reads a
    service's credentials only when it starts."""
    put(key_file(node), *keys)
    node.replace(NODE)
    node.wait_converged()


@pytest.mark.parametrize("take", [take_by_itself, take_by_restart])
def test_a_running_cluster_gets_another_key_and_loses_nothing(cluster, take):
    old, new = new_key(), new_key()
    nodes = started(cluster, old, count=3)
    cluster.wait_all_alive()
    clients = [Client(f"client-{number}", nodes) for number in range(2)]
    with at_work(clients):
        for keys in ((old, new), (new, old), (new,)):
            for node in nodes:
                take(node, *keys)
    cluster.wait_all_alive()
    cluster.wait_everywhere(lambda node: not any(client.differences(node) for client in clients),
                            10, "each shows what the clients were promised")  # fmt: skip
    for node in nodes:
        assert not node.said("member.dead") and not node.said("packet.unknown_key")
    stranger = put(cluster.folder / "stranger.keys", old)
    cluster.add("stranger", ["--key-file", str(stranger), "--join-wait", "0.1"])
    wait_until(lambda: any(node.said("packet.unknown_key") for node in nodes), 10,
               "who has the old key alone is kept out")  # fmt: skip


def good_at(node: Node, token: str) -> bool:
    return requests.get(node.url("/v1/peers"), headers={"X-Api-Key": token}, timeout=5).ok


def new_token(node: Node, name: str, **by: str) -> str:
    """Creates a token through the node's data folder, or with the administrator's token in `by`."""
    place = ["--node", node.url("")] if by else ["--data", str(node.data)]
    return aurora("token", "new", "--can", "admin", "--name", name, *place, **by)


def test_listed_tokens_outlive_the_key_and_its_thief_does_not(cluster):
    """A thief who stole the old cluster key runs a node with it. The other nodes accept that node
    only until the old key is removed from their key files."""
    old, new = new_key(), new_key()
    cluster.options += ["--access", "all"]
    nodes = list(started(cluster, old, count=2))
    honest = [new_token(nodes[0], "before")]
    for node in nodes:
        take_by_itself(node, old, new)
    loot = put(cluster.folder / "loot.keys", old)
    thief = cluster.add("thief", ["--key-file", str(loot)])
    forged = [new_token(thief, "forged")]
    wait_until(lambda: good_at(nodes[0], forged[0]), 5, "nobody can tell it from others yet")
    take_by_itself(nodes[0], new, old)
    forged.append(new_token(nodes[0], "by a forged one", AURORA_API_KEY=forged[0]))
    honest.append(new_token(nodes[1], "at a node that is late"))
    honest.append(new_token(nodes[0], "by a good one", AURORA_API_KEY=honest[0]))
    take_by_itself(nodes[1], new, old)
    wait_until(lambda: all(good_at(node, token) for node in nodes for token in honest + forged),
               5, "all of them are good, as long as both keys are there")  # fmt: skip
    for node in nodes:
        take_by_itself(node, new)
    for node in nodes:
        assert all(good_at(node, token) for token in honest)
        assert not any(good_at(node, token) for token in forged)
        table = aurora("token", "list", "--data", node.data)
        assert "before" in table and "good one" in table and "forged" not in table


def test_tokens_outlive_a_key_that_nodes_take_by_restarting(cluster):
    old, new = new_key(), new_key()
    cluster.options += ["--access", "all"]
    (node,) = started(cluster, old)
    token = new_token(node, "ci")
    for keys in ((old, new), (new, old), (new,)):
        put(key_file(node), *keys)
        assert node.stop() == 0
        node.start()
        wait_until(lambda: good_at(node, token), 5, "it is good")


def status(node: Node, *words: str, **how: Any) -> str:
    """Returns the output of `aurora key status`."""
    return str(aurora("key", "status", "--node", node.url(""), *words, **how))


def fingerprint(node: Node, line: int) -> str:
    answer = requests.get(node.url("/v1/keys"), timeout=5).json()
    return str(answer["keys"][line]["fingerprint"])


def test_key_status_leads_through_the_change(cluster):
    old, new = new_key(), new_key()
    nodes = started(cluster, old, count=3)
    cluster.wait_all_alive()
    first = fingerprint(nodes[0], 0)
    assert "Every node has the same key" in status(nodes[0])
    take_by_itself(nodes[0], old, new)
    second = fingerprint(nodes[0], 1)
    output = status(nodes[2])
    assert f"add the new key, {second}, as the second line of the key file on n1, n2." in output
    for node in nodes[1:]:
        take_by_itself(node, old, new)
    assert "first line everywhere, now that every node has both keys" in status(nodes[1])
    take_by_itself(nodes[1], new, old)
    said_now = status(nodes[0])
    assert f"move the new key, {second}, to the first line on n0, n2." in said_now
    assert f"{second} (new), {first}" in said_now and f"{first}, {second} (new)" in said_now
    for node in (nodes[0], nodes[2]):
        take_by_itself(node, new, old)
    nodes[0].replace(NODE)
    assert "remove the old key on n0, n1, n2, now" in status(nodes[0]), "also after a restart"
    for node in nodes:
        take_by_itself(node, new)
    assert "Every node has the same key" in status(nodes[0])
    assert not any(key in status(nodes[0], "--json") for key in (old, new))


def test_key_status_names_nodes_that_are_cut_off_gone_or_stopped(cluster):
    old, new = new_key(), new_key()
    cluster.options += ["--probe-interval", "0.2", "--suspicion-min", "0.5"]
    for name in ("late", "gone", "stopped", "n4", "n5"):
        path = put(cluster.folder / f"{name}.keys", old)
        cluster.add(name, ["--key-file", str(path)])
    cluster.wait_all_alive()
    late, gone, stopped, *others = cluster.nodes
    gone.kill()
    assert stopped.stop() == 0
    for node in others:
        take_by_itself(node, old, new)
    for node in others:
        take_by_itself(node, new, old)
    wait_until(lambda: others[0].members()["late"] == "dead", 20, "the late one is cut off")
    lines = {line.split()[0]: line for line in status(others[0]).splitlines() if line}
    assert "does not respond" in lines["gone"] and "it was stopped" in lines["stopped"]
    assert lines["late"].endswith(f" {fingerprint(late, 0)}")
    assert "lack it: late." in lines["Next:"] and "key file from n4 to them." in lines["Next:"]


def test_key_status_where_tokens_are_needed(cluster):
    cluster.options += ["--access", "all"]
    node, _ = started(cluster, new_key(), count=2)
    strange = put(cluster.folder / "strange.keys", new_key())
    other = cluster.add("strange", ["--key-file", str(strange)], seeds=[])
    assert "access token" in status(node, status=3)
    assert "Every node has the same key" in status(node, "--data", str(node.data))
    both = ["--node", other.url(""), "--node", node.url(""), "--data", str(node.data)]
    said_now = aurora("key", "status", *both)
    assert "it rejects the access token" in said_now and "check strange" in said_now


def test_streams_end_with_the_key_of_their_token(cluster):
    """Removing a key ends the streams opened with its tokens. The test's token lasts only a minute,
    because longer-lived ones are put on the token list and would outlive the key."""
    path = put(cluster.folder / "keys", new_key())
    node = cluster.add("n0", ["--key-file", str(path), "--access", "all"])
    token = aurora("token", "new", "--data", str(node.data), "--can", "read", "--for", "1m")
    shown = {"X-Api-Key": token}
    stream = requests.get(node.url("/v1/watch"), headers=shown, stream=True, timeout=15)
    assert stream.status_code == 200
    put(path, new_key())
    # The stream ends because its token has become invalid.
    assert b"snapshot" in b"".join(stream.iter_content(None))
    refusal = requests.get(node.url("/discover"), headers=shown, timeout=5)
    assert refusal.status_code == 401
    assert "not signed" in refusal.text, "the stream must not have lasted until the token expired"
