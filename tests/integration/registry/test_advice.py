# SPDX-License-Identifier: Apache-2.0
"""Warnings and suggested commands are true, and safe to paste into a shell."""

from __future__ import annotations

import re

from harness import BUILD, Cluster, Node, aurora, ended, run

WARNING = "X-Aurora-Warning"


def pasted(text: str) -> list[list[str]]:
    """Returns the arguments that a shell passes to each suggested command."""
    return [run("sh", "-c", f"printf '%s\\n' {words}").splitlines()
            for words in re.findall(r"`aurora ([^`]*)`", text)]  # fmt: skip


def test_suggested_commands_keep_a_name_as_one_word(node: Node) -> None:
    command = ["--node", node.http]
    for name in "shop $(echo ran)", "o'neil", "#1", "'" * 64, "-x":
        aurora(*command, "services", f"--expect={name}=1")
        said = ended(BUILD / "aurora", *command, "why", "--service", "--", name).stdout
        assert [words[-1] for words in pasted(said)] == [f"{name}=COUNT", name]
        node.register(name, health_report={"maintenance": True})
        (words,) = pasted(node.register(name).headers[WARNING])
        aurora(*command, *words)
        assert WARNING not in node.register(name).headers


def test_maintenance_that_is_set_aside_gets_a_warning(node: Node) -> None:
    node.register("pg", ["primary"], health_report={"maintenance": True})
    assert node.session.delete(node.url("/v1/peers/pg"), json={"exit": "stopped"}).ok
    assert pasted(node.register("pg", ["copy"]).headers[WARNING]) == [["maintenance", "pg", "on"]]
    assert WARNING not in node.register("pg", ["copy"]).headers


def test_labels_as_a_list_get_a_warning(node: Node) -> None:
    assert "metadata.labels" in node.register("p", metadata={"labels": ["a=b"]}).headers[WARNING]
    assert WARNING not in node.register("p", metadata={"labels": {"a": "b"}}).headers


def test_end_of_maintenance_is_reported_only_once_it_is_true(cluster: Cluster) -> None:
    (node,) = cluster.start(1)
    command = ["--data", node.data, "maintenance"]
    node.register("p", address="127.0.0.1")
    aurora(*command, "--machine", "on")
    assert "still in maintenance" in aurora(*command, "p", "off")
    aurora(*command, "--machine", "off")
    assert "no longer in maintenance" in aurora(*command, "p", "off")
