# SPDX-License-Identifier: Apache-2.0
"""What `aurora` does at a node whose release is too old for it."""

import pytest

from harness import AURORA, Cluster, Node, aurora, ended, environment
from releases import TOO_OLD, program
from running import Running

pytestmark = pytest.mark.extended("builds an old release")

REFUSED = 3


@pytest.fixture(name="old")
def old_node(cluster: Cluster) -> Node:
    cluster.program = program(TOO_OLD)
    node: Node = cluster.add("old").wait_converged()
    node.register("p", archetypes=["web"]).raise_for_status()
    return node


def too_old(node: Node) -> str:
    return (f"the node at {node.url('')} is too old for this client; "
            "upgrade it to Aurora 1.11.0 or later")  # fmt: skip


def test_command_fails_and_names_the_node(old: Node) -> None:
    for words in ("send p hello", "listen q", "ask web hello", "serve -- cat", "services",
                  "services --all", "peers --serving", "watch --serving",
                  "watch --serving --exec cat", "weight p 5"):  # fmt: skip
        done = ended(AURORA, "--node", old.http, *words.split(), env=environment(), input="")
        assert (done.returncode, done.stdout) == (REFUSED, ""), words
        assert too_old(old) in done.stderr, words
    assert too_old(old) in aurora("--node", old.http, "problems", status=4)
    assert list(old.peers()) == ["p"]


@pytest.mark.parametrize("words", ["run --id=q sleep 600", "watch --exec cat"])
def test_command_that_never_gives_up_names_the_node(old: Node, words: str) -> None:
    with Running([old], *words.split()) as running:
        running.wait_line(too_old(old), of="err")
        assert not running.out and list(old.peers()) == ["p"]


def test_old_node_can_still_be_inspected(old: Node) -> None:
    for words in ("status", "members", "members --all"):
        assert TOO_OLD.version in aurora("--node", old.http, *words.split())
