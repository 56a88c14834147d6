# SPDX-License-Identifier: Apache-2.0
"""`aurora ask` prints a worker's JSON as the worker wrote it."""

import json

from harness import Cluster, aurora
from running import Running


def test_json_string_that_contains_json_stays_quoted(cluster: Cluster) -> None:
    nodes = cluster.start(2)
    with Running(nodes[:1], "serve", "--archetype", "echo", "--", "cat") as worker:
        worker.wait_line("serves", of="err")
        for node in nodes:
            for text in ('{"a": 1}\n', json.dumps('{"a": 1}')):
                printed = aurora("--node", node.http, "ask", "--wait", "echo", text)
                assert printed.strip() == text.strip()
