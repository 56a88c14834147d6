# SPDX-License-Identifier: Apache-2.0
"""A queued message stays queued if something kills the command that `aurora serve` runs for it."""

import os
import pathlib
import signal
from typing import Any, List

import pytest

from harness import Node, wait_until
from running import Running

SERVE = ["serve", "--id", "kai", "--", "sh", "-c"]


def queue(node: Node, text: str) -> str:
    assert node.get("/v1/peers/mia/messages?recent=true").ok  # creates the mailbox for replies
    assert node.register("kai").ok
    assert node.session.delete(node.url("/v1/peers/kai"), timeout=5).ok
    return str(node.post("/v1/peers/kai/messages?from=mia", text).json()["message"])


def replies_after(node: Node, message: str) -> List[Any]:
    wait_until(lambda: node.get(f"/v1/messages/{message}").json()["state"] == "read", 30,
               "the message is acknowledged")
    return [one["data"] for one in node.get("/v1/peers/mia/messages").json()["messages"]]


@pytest.mark.parametrize("trap", ["", "trap 'exit 143' TERM;"])
def test_message_survives_a_stop_of_the_whole_unit(node: Node, tmp_path: pathlib.Path,
                                                   trap: str) -> None:
    """By default, systemd sends SIGTERM to a unit's main process, and then to all its others."""
    message, gate = queue(node, "invoice"), tmp_path / "gate"
    os.mkfifo(gate)
    script = f'{trap} sh -c "echo $$ >{gate}; exec tail -f /dev/null"; exit'
    with Running([node], *SERVE, script) as kai:
        group = int(gate.read_text())
        kai.process.terminate()
        os.killpg(group, signal.SIGTERM)
        assert kai.process.wait(15) == 0, kai.err
    with Running([node], *SERVE, "cat"):
        assert replies_after(node, message) == [{"re": message, "text": "invoice"}]


def test_killed_command_runs_again(node: Node, tmp_path: pathlib.Path) -> None:
    message = queue(node, "invoice")
    with Running([node], *SERVE, f"mkdir {tmp_path}/ran 2>/dev/null && kill -KILL $$; cat"):
        assert replies_after(node, message) == [{"re": message, "text": "invoice"}]


@pytest.mark.parametrize("ending, runs", [("kill -KILL $$", 3), ("kill -SEGV $$", 1), ("false", 1)])
def test_command_that_always_fails_ends_with_an_error_reply(node: Node, tmp_path: pathlib.Path,
                                                            ending: str, runs: int) -> None:
    message = queue(node, "invoice")
    with Running([node], *SERVE, f"ulimit -c 0; echo >>{tmp_path}/runs; {ending}"):
        assert ["error" in reply for reply in replies_after(node, message)] == [True]
    assert len((tmp_path / "runs").read_text()) == runs
