# SPDX-License-Identifier: Apache-2.0
"""Reads the problems of nodes from GET /v1/problems, each as "NAME STATUS"."""

from __future__ import annotations

from harness import Node, wait_until


def node_problems(node: Node) -> list[str]:
    problems = node.get("/v1/problems").json()["problems"]
    return sorted(f"{each['name']} {each['status']}" for each in problems if each["kind"] == "node")


def wait_problems(node: Node, *expected: str) -> None:
    wait_until(lambda: node_problems(node) == sorted(expected), 30, f"the problems are {expected}")
