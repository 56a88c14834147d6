# SPDX-License-Identifier: Apache-2.0
"""Measures jobs for 30 workers, some of which are slow or fail, compared with the last release.
Also measures the traffic that spreads a worker's reputation."""

import json

from asking import MODULE, SOURCES
from beside_releases import NO_HIGHER, RIVAL
from measure import column, in_turns, run_text
from nodes import cluster_in
from releases import PREVIOUS, TODAY, program
from table import row

SECONDS = 30


def load(folder, release, seconds):
    with cluster_in(folder) as cluster:
        cluster.program = program(release, is_optimised=True)
        (node,) = cluster.start(1)
        words = [SOURCES / "load.mjs", "aurora", "bad", seconds, MODULE.as_uri(), node.url("")]
        return json.loads(run_text(["node", *map(str, words)]))


def records_percent(folder):
    """Returns the traffic between nodes for reputation updates, in % of their traffic for jobs."""
    with cluster_in(folder) as cluster:
        servers = [node.url("") for node in cluster.start(2)]
        words = ["node", str(SOURCES / "reputation.mjs"), MODULE.as_uri(), *servers]
        return json.loads(run_text(words))["percent"]


def reputation(folder, seconds):
    """Measures how long answers take, how many jobs fail, and the traffic for reputation."""
    seen = in_turns({one: lambda one=one: load(folder, one, int(seconds or SECONDS))
                     for one in (PREVIOUS, TODAY)})  # fmt: skip
    return [
        row(f"30 workers, 3 slow and 2 unreliable: {what}",
            column(seen, TODAY, key), column(seen, PREVIOUS, key), RIVAL, NO_HIGHER)
        for what, key in (("p99 response time (ms)", "p99_ms"),
                          ("failed jobs (%)", "failed_percent"))
    ] + [
        row("shortest jobs between two nodes: records written for reputation, in % of their bytes",
            records_percent(folder), demand="value <= 1"),
    ]  # fmt: skip
