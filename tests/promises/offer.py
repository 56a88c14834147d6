# SPDX-License-Identifier: Apache-2.0
"""Collects everything that a build and its clients offer to users' programs, by subject."""

from __future__ import annotations

import concurrent.futures
import pathlib

import cluster
import exports
import logs
import programs
import scenarios
from shape import Offer


def take(source: pathlib.Path, folder: pathlib.Path) -> Offer:
    """Runs all collectors but exports.web, which needs Node.js. They start their nodes in `folder`,
    and stop them."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        parts = {
            "python": pool.submit(exports.python, source / "clients" / "python"),
            "aurora-sim": pool.submit(programs.simulator, folder),
            "aurora-node": pool.submit(programs.daemon),
            "log": pool.submit(logs.take, folder / "logs"),
            "nodes": pool.submit(cluster.take, folder / "nodes"),
            "scenarios": pool.submit(scenarios.take, folder / "scenarios"),
        }
        found: Offer = {name: part.result() for name, part in parts.items()}
    found.update(found.pop("nodes"))
    found.update(found.pop("scenarios"))
    return found
