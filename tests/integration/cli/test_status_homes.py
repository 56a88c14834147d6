# SPDX-License-Identifier: Apache-2.0
"""The table of home nodes in `aurora status`."""

from harness import wait_until
from test_cli import shown


def test_old_epoch_is_not_shown_as_behind(cluster):
    first, second = cluster.start(2)
    first.register("p")

    def logs(node):
        return [(log["standing"], log["state"], log["count"]) for log in node.status()["homes"]]

    wait_until(lambda: ("vouches", "proved", 1) in logs(second), 20, "the record")
    first.stop()
    first.start()
    wait_until(lambda: ("gone", "proved", 0) in logs(second), 20, "the new epoch")
    third = cluster.add("third")
    wait_until(lambda: any(log["state"] == "behind" and log["standing"] == "gone"
                           and log["version"] > 0 and log["behind_by"] == 0
                           for log in third.status()["homes"]), 20, "the old epoch's log")
    assert "gone" in shown("--node", third.url(""), "status", until=b"gone")
