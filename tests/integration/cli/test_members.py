# SPDX-License-Identifier: Apache-2.0
"""`aurora members` distinguishes nodes with the same name. With --all, it shows where nodes
disagree."""

from __future__ import annotations

import json
import shutil
from typing import Any, Dict, List, Tuple

import harness


def members(node: Any, *words: str) -> Tuple[int, str]:
    done = harness.ended(harness.AURORA, "--data", node.data, "members", *words)
    return done.returncode, done.stdout


def differences(node: Any, *words: str) -> Dict[str, str]:
    """Returns the differences that `aurora members --all` reports, by node."""
    status, said = members(node, "--all", "--json", *words)
    told = json.loads(said)
    assert told["agree"] is (status == 0) and status in (0, 7), said
    return {row["node"]: f"{row['what']}: {row['here']}" for row in told["differences"]}


def with_keys(cluster: Any, files: List[str]) -> None:
    """Starts a node for each key file. All nodes want a token for every request."""
    for number, text in enumerate(files):
        keys = harness.secret_file(cluster.folder / f"keys{number}", text)
        cluster.add(f"n{number}", ["--key-file", keys, "--access", "all"])


def test_a_replaced_node_is_forgotten_by_its_id(cluster: Any) -> None:
    with_keys(cluster, [harness.aurora("key", "new")] * 3)
    first, last = cluster.nodes[0], cluster.nodes[2]

    def ids(state: str) -> List[str]:
        rows = [line.split() for line in members(first)[1].splitlines()]
        return [row[-1] for row in rows if row[:2] == [last.name, state]]

    harness.wait_until(lambda: ids("alive"), 10, "it has joined")
    last.kill()
    harness.wait_until(lambda: ids("dead"), 20, "it is found dead")
    shutil.rmtree(last.data)
    last.start(last.seeds)
    harness.wait_until(lambda: ids("dead") and ids("alive"), 20, "another one has its name")
    harness.aurora("--data", str(first.data), "forget", ids("dead")[0])
    harness.wait_until(lambda: not ids("dead"), 10, "the old one is forgotten")
    assert ids("alive")


def test_nodes_that_agree_take_one_line(cluster: Any) -> None:
    nodes = cluster.start(3)
    harness.wait_until(lambda: members(nodes[1], "--all")[0] == 0, 10, "all agree")
    said = members(nodes[2], "--all")[1]
    assert said.startswith("All 3 nodes agree: members 3 alive") and said.count("\n") == 1


def test_a_token_of_one_node_asks_all_and_another_key_is_found(cluster: Any) -> None:
    first, second = (harness.aurora("key", "new") for _ in range(2))
    with_keys(cluster, [first, first, f"{first}\n{second}"])
    told, _ = harness.wait_until(
        lambda: (found := differences(cluster.nodes[0])) and set(found) == {"n2"} and found,
        20,
        "only the keys differ",
    )
    assert told["n2"].startswith("keys: ") and len(told["n2"].split()) == 3


def test_a_node_that_alone_wants_a_token_gets_one(cluster: Any) -> None:
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    for name, access in (("n0", "open"), ("n1", "all")):
        cluster.add(name, ["--key-file", keys, "--access", access])
    first = cluster.nodes[0]
    harness.wait_until(lambda: members(first, "--all")[0] == 0, 10, "all agree")
    assert "Every node has the same key" in harness.aurora("key", "status", "--data", first.data)


def test_who_does_not_answer_is_listed_with_the_reason(cluster: Any) -> None:
    nodes = cluster.start(3)
    nodes[1].kill()
    nodes[2].freeze()
    told = differences(nodes[0], "--timeout", "1")
    assert "refused" in told["n1"] and "timed out" in told["n2"].lower(), told


def test_an_address_that_leads_to_another_node_is_told(cluster: Any) -> None:
    """`aurora members --all` reports a node whose HTTP URL leads to a different node. This happens
    if every node's --http address is on loopback."""
    first = cluster.add("n0").wait_converged()
    cluster.add("n1", ["--http-url", f"http://{first.http}"])
    cluster.wait_all_alive()
    assert "leads to n0 from here" in differences(first)["n1"]
