# SPDX-License-Identifier: Apache-2.0
"""What `aurora ask` and `aurora send` send: their arguments, their standard input, or both."""

import os
import subprocess

import pytest

from harness import AURORA, run
from running import Running


LONG = 5000 * "x"


@pytest.fixture
def copy(node, monkeypatch):
    """A peer that answers with the job. Scripts ask it with `$ask TEXT`."""
    monkeypatch.setenv("AURORA_NODE", node.http)
    monkeypatch.setenv("ask", f"{AURORA} ask copy")
    server = Running([node], "serve", "--archetype", "copy", "--jobs", "4", "--", "cat")
    server.wait_line(" serves at ", of="err")
    yield
    server.stop()


def shell(script, **more):
    return run("bash", "-c", script, **{"stdin": subprocess.DEVNULL, **more})


@pytest.mark.parametrize(
    ("script", "job"),
    [
        ("printf 'a\\nb\\n' | $ask Review this:", "Review this:\n\na\nb\n"),
        ("printf 'a' | timeout 60 $ask 'Review this:'", "Review this:\n\na"),
        (f"echo a | nice timeout 60 $ask {LONG}", f"{LONG}\n\na\n"),
        ("$ask Look: <<< here", "Look:\n\nhere\n"),
        ("$ask Look: --file <(echo here)", "Look:\n\nhere\n"),
        ("true | $ask Nothing", "Nothing"),
        ("printf 'a\\nb\\n' | while read x; do $ask $x; done", "ab"),
        ("while read x; do $ask $x; done <<< $'a\nb'", "ab"),
        ("echo a | { $ask 'No, thanks'; }; true", "No, thanks"),
        ("echo a | { $ask 'All:' --file -; true; }", "All:\n\na\n"),
        ("$ask -- --all -x", "--all -x"),
    ],
)
def test_text_and_input_are_sent_if_both_are_for_this_command(copy, script, job):
    assert shell(script) == job


def test_a_pipe_to_which_nobody_writes_holds_nothing_up(copy):
    idle, open_end = os.pipe()
    assert shell("exec $ask hello", stdin=idle) == "hello"
    os.close(idle)
    os.close(open_end)


def test_a_slow_program_of_the_same_pipeline_is_waited_for(copy, tmp_path):
    gate = tmp_path / "gate"
    os.mkfifo(gate)
    slow = subprocess.Popen(["bash", "-c", f"cat {gate} | $ask Slowly:; true"], text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)  # fmt: skip
    # `slow` still waits for its input. Meanwhile, a command whose pipe stays silent must not hang.
    test_a_pipe_to_which_nobody_writes_holds_nothing_up(copy)
    gate.write_text("it comes", "utf-8")
    assert slow.communicate(timeout=30)[0] == "Slowly:\n\nit comes"


def test_a_message_can_be_a_whole_file_or_a_text_with_quotes(node, monkeypatch):
    monkeypatch.setenv("AURORA_NODE", node.http)
    monkeypatch.setenv("send", f"{AURORA} send alice")
    alice = Running([node], "--json", "listen", "alice")
    alice.wait_line("alice listens", of="err")
    shell("printf 'a\\nb' | $send --file -; printf 'a\\nb' | $send Two:; $send --text '\"x\"'")
    alice.wait_line('"data":"a\\nb"')
    alice.wait_line('"data":"Two:\\n\\na\\nb"')
    alice.wait_line('"data":"\\"x\\""')
    assert alice.stop() == 0
