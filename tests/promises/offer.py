# SPDX-License-Identifier: Apache-2.0
"""Collects everything that a build and its clients offer to users' programs, by subject."""

from __future__ import annotations

import concurrent.futures
import pathlib
import re

import cluster
import exports
import logs
import programs
import scenarios
from shape import Offer


def problem_statuses(source: pathlib.Path) -> Offer:
    """Most faults of nodes take minutes to arise, so this reads the manual's table, which
    test_node_problems.py compares with the code."""
    page = (source / "docs/reference/monitoring.md").read_text(encoding="utf-8")
    table = page.split("### Problems of nodes")[1].split("\n#")[0]
    return dict.fromkeys(re.findall(r"^\| `([a-z-]+)` \|", table, re.M), "listed")


def take(source: pathlib.Path, folder: pathlib.Path) -> Offer:
    """Runs all collectors but exports.web, which needs Node.js. They start their nodes in `folder`,
    and stop them."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        parts = {
            "python": pool.submit(exports.python, source / "clients" / "python"),
            "aurora-sim": pool.submit(programs.simulator, folder),
            "aurora-node": pool.submit(programs.daemon),
            "problem statuses": pool.submit(problem_statuses, source),
            "log": pool.submit(logs.take, folder / "logs"),
            "nodes": pool.submit(cluster.take, folder / "nodes"),
            "scenarios": pool.submit(scenarios.take, folder / "scenarios"),
        }
        found: Offer = {name: part.result() for name, part in parts.items()}
    found.update(found.pop("nodes"))
    found.update(found.pop("scenarios"))
    return found
