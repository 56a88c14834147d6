# SPDX-License-Identifier: Apache-2.0
"""Runs the README's commands as printed, and compares their output with the README's."""

import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

import harness
from dialogue import LINE_TIMEOUT_S, Program
from own_network import in_own_network  # noqa: F401
from test_documented_examples import examples

ROOT = pathlib.Path(__file__).resolve().parents[3]
SECTIONS = examples(ROOT / "README.md")
END = "exit status of the block: "
# Values that differ between runs: timestamps, node ids, and epochs with round-trip times.
VARYING = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+|\b[0-9a-f]{16}\b|\b\d{10} +[\d.]+")


def matches(printed, output):
    """Compares without white space and varying values. In `printed`, a line `...` is any text."""

    def normalised(text):
        return re.sub(r"\s+", "", VARYING.sub("*", text))

    parts = re.split(r"^\.\.\.$", printed, flags=re.M)
    pattern = ".*".join(re.escape(normalised(part)) for part in parts)
    return re.fullmatch(pattern, normalised(output)) is not None


@pytest.fixture
def checkout(tmp_path):
    """A directory with only the built programs, so that the commands leave nothing behind."""
    (tmp_path / "build").mkdir()
    for name in ("aurora", "aurora-node", "aurora-sim"):
        shutil.copy(harness.BUILD / name, tmp_path / "build")
    return tmp_path


def run_block(shell, commands):
    """Types the commands into the shell. Returns their output, or None if they failed."""
    start = len(shell.lines)
    shell.tell(f'{commands}printf "\\n{END}%s\\n" $?')
    status = shell.says(f"^{END}(\\d+)$")
    return "\n".join(shell.lines[start:-1]) if status == "0" else None


def follow(checkout, *headings, sections=SECTIONS, prefix=()):
    """Runs the sections' commands in one shell that prints to a terminal, as a reader would."""
    blocks = [block for heading in headings for block in sections[heading]] + [("sh", "")]
    environment = {"PATH": os.environ["PATH"], "HOME": str(checkout)}
    # With standard error redirected, the shell prints no prompts.
    on_terminal = "stty -onlcr; exec bash 2>/dev/null"
    command = [*prefix, "script", "--quiet", "--echo=never", "--command", on_terminal, "/dev/null"]
    with Program(*command, cwd=checkout, env=environment, stderr=subprocess.DEVNULL) as shell:
        try:
            assert run_block(shell, "test -t 1\n") is not None
            for (language, commands), (following, printed) in zip(blocks, blocks[1:]):
                if language == "sh" and following == "sh":
                    assert run_block(shell, commands) is not None, commands
                elif language == "sh":
                    # A reader is slower than the nodes; this test is not, so it repeats a command.
                    harness.wait_until(
                        lambda c=commands, p=printed: matches(p, run_block(shell, c) or ""),
                        LINE_TIMEOUT_S,
                        (commands, printed, shell.lines),
                    )
        except BaseException:
            run_block(shell, "kill $(jobs -p)\n")
            raise
        assert run_block(shell, "wait\n") is not None, "the nodes have stopped"


def test_comparison_ignores_only_varying_values():
    assert matches("...\na  2026-12-26T07:38:49.7\n", "title\na 2027-01-01T00:00:00.1")
    assert not matches('{"count":1}', '{"count":0}')
    assert not matches("a alive\nb alive\n", "a alive")


def test_every_section_with_commands_is_tested():
    assert list(SECTIONS) == [
        "Quick start",
        "Start a cluster with a seed list",
        "Register a service and discover it",
        "Run the simulator",
    ]


def test_quick_start_runs_the_demo(in_own_network, checkout):  # noqa: F811
    ((_, block),) = SECTIONS["Quick start"]
    _, run, test = [line.split("#")[0].split() for line in block.splitlines()]
    assert " ".join(test) in (ROOT / ".ci" / "run").read_text(encoding="utf-8")
    # `-o all` keeps make from rebuilding the programs while other tests use them.
    command = [*in_own_network, *run, "-o", "all", "-o", "packages", f"BUILD={checkout / 'build'}"]
    environment = {"PATH": os.environ["PATH"], "TMPDIR": str(checkout)}
    with Program(*command, cwd=ROOT, env=environment, start_new_session=True) as make:
        make.says("http://127.0.0.1:4780/")
        make.says("^Ctrl-C stops")
        os.killpg(make.process.pid, signal.SIGINT)
        make.says("^Stopping the three nodes")


def test_cluster_with_a_seed_list_discovers_a_service(in_own_network, checkout):  # noqa: F811
    follow(checkout, "Start a cluster with a seed list", "Register a service and discover it",
           prefix=in_own_network)  # fmt: skip


def test_readme_repeats_the_figures_of_the_performance_page():
    _, _, section = (ROOT / "README.md").read_text(encoding="utf-8").partition("## Performance")
    rows = re.findall(r"^\|.*\| (\d.*) \| (\d.*) \|$", section.replace("**", ""), re.M)
    page = (ROOT / "docs" / "PERFORMANCE.md").read_text(encoding="utf-8")
    assert rows
    for ours, theirs in rows:
        assert f"| {ours} | Consul 1.7.3 | {theirs} |" in page


# Takes a command and a pattern, and repeats the command until its output matches.
UNTIL = 'until_seen() { for _ in $(seq 600); do eval "$1" | grep -q "$2" && return; done; false; }'
SERVER = """#!/bin/sh
touch health
exec python3 -m http.server --bind 127.0.0.1 8080
"""
LOOKUP = """import dns.message, dns.query
print(dns.query.udp(dns.message.make_query("_web._tcp.aurora", "SRV"), "127.0.0.1", 5, 4753))
"""


def test_cluster_supports_run_dns_weights_maintenance_and_takeover(
    in_own_network, checkout  # noqa: F811
):
    (checkout / "server").write_text(SERVER)
    (checkout / "server").chmod(0o755)
    (checkout / "lookup.py").write_text(LOOKUP)
    run = re.search(r"build/aurora run .*", (ROOT / "README.md").read_text(encoding="utf-8"))[0]
    peer = "sleep 0.05; curl -s 127.0.0.1:4781/v1/peers/$id"
    steps = [
        UNTIL,
        f"{run} </dev/null >/dev/null & runner=$!",
        "until_seen '/usr/bin/python3 lookup.py' ' 8080 '",
        "id=$(build/aurora peers | awk '/ 8080 / { print $1 }')",
        f"""build/aurora weight $id 5 && until_seen '{peer}' '"weight":5'""",
        f"""build/aurora maintenance $id on && until_seen '{peer}' '"maintenance":true'""",
        "build/aurora maintenance $id off",
        f"""kill -9 %1; until_seen '{peer}' '"home":"[bc]"'""",
        """until_seen "sleep 0.05; curl -s '127.0.0.1:4782/discover?serving=true'" $id""",
        "kill $runner; wait $runner; kill $(jobs -pr)",
    ]
    start = "Start a cluster with a seed list"
    sections = {start: SECTIONS[start], "Use": [("sh", f"{step}\n") for step in steps]}
    follow(checkout, start, "Use", sections=sections, prefix=in_own_network)


def test_simulator_prints_the_documented_table(checkout):
    follow(checkout, "Run the simulator")
