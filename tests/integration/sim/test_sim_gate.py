# SPDX-License-Identifier: Apache-2.0
"""Tests how tests/sim/run chooses seeds and judges results, with a stand-in for aurora-sim."""

import pathlib
import shutil

import pytest

from harness import ended

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "sim"


class Script:
    """A copy of the script and its open seeds. `calls` has the simulations of the last run."""

    def __init__(self, folder):
        self.folder, self.open_seeds, self.calls = folder, folder / "open-seeds.txt", []
        for name in "run", "open-seeds.txt":
            shutil.copy(SOURCE / name, folder)

    def run(self, arguments, cases="", status=0):
        """`cases` are branches of a shell `case` on the stand-in's arguments."""
        program, calls = self.folder / "stand-in", self.folder / "calls"
        program.write_text(f'#!/bin/sh\necho "$*" >>calls\ncase "$*" in {cases} esac\n'
                           "echo misrouted_s 1; echo missing_s 1\n")  # fmt: skip
        program.chmod(0o755)
        calls.write_text("")
        done = ended("./run", *arguments.split(), cwd=self.folder)
        assert done.returncode == status, done.stdout + done.stderr
        self.calls = calls.read_text().splitlines()
        return done.stdout

    def seeds(self):
        swarms = [call.split() for call in self.calls if call.startswith("swarm")]
        return [int(first) + i for _, _, first, _, count, *_ in swarms for i in range(int(count))]


@pytest.fixture(name="script")
def copied_script(tmp_path):
    return Script(tmp_path)


@pytest.mark.parametrize("option, count", [("--quick", 23), ("", 73)])
def test_gate_keeps_its_seeds_when_the_code_changes(script, option, count):
    script.run(f"{option} ./stand-in")
    before = script.calls
    (script.folder / "gossip").mkdir()
    (script.folder / "gossip/new.c").write_text("int changed;\n")
    script.run(f"{option} ./stand-in")
    assert script.calls == before
    assert len(set(script.seeds())) >= count


def test_gate_replaces_open_seeds(script):
    script.open_seeds.write_text("# None are open.\n")
    script.run("./stand-in")
    before = set(script.seeds())
    script.open_seeds.write_text("".join(f"I6  | replay  {arguments}\t| Nodes differ.\r\n\r\n"
                                         for arguments in (1, 12, 13, "5 --nodes 3")))  # fmt: skip
    script.run("./stand-in")
    assert before - set(script.seeds()) == {1, 12, 13}
    assert len(set(script.seeds())) == len(before)


def test_open_seed_belongs_to_one_schedule(script):
    script.open_seeds.write_text("I6 | replay 1001 | A.\nI6 | replay 1002 --schedule single | B.\n")
    script.run("--quick ./stand-in")
    assert "swarm --first 1001 --seeds 1 --schedule single" in script.calls
    assert 1002 not in script.seeds()


@pytest.mark.parametrize("option", ["", "--quick", "--explore"])
def test_most_severe_failure_is_the_status(script, option):
    output = script.run(f"{option} ./stand-in", "swarm*) exit 128;; *writes*) exit 129;;", 129)
    assert "open-seeds.txt" in output


def test_exploration_draws_new_seeds_and_prints_how_to_repeat_them(script):
    arguments = script.run("--explore ./stand-in").splitlines()[0].partition("./run ")[2]
    calls, seeds = script.calls, script.seeds()
    script.run("--explore ./stand-in")
    assert script.seeds() != seeds
    script.run(arguments)
    assert script.calls == calls


def test_exploration_reports_open_seeds_without_failing(script):
    script.open_seeds.write_text("".join(f"I4 | replay {seed} | Text.\n" for seed in (7, 8, 9)))
    cases = ("'replay 8') echo 'seed 8: I4:1'; exit 129;;"
             "'replay 9') echo 'checks:  I4 0/5'; echo 'seed 9: I48:1'; exit 129;;")  # fmt: skip
    passing, same, other = script.run("--explore ./stand-in", cases).splitlines()[-3:]
    assert "NOW PASSES" in passing and passing.endswith("replay 7")
    assert "still fails" in same
    assert "DIFFERENTLY" in other


def test_invalid_input_runs_nothing(script):
    for arguments in "", "--fast", "./stand-in 5", "--explore ./stand-in 0", "--explore x 1 y":
        script.run(arguments, status=2)
        assert not script.calls
    script.open_seeds.write_text("I6 | replay 7 |\n")
    script.run("./stand-in", status=2)
    assert not script.calls
