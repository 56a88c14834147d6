# SPDX-License-Identifier: Apache-2.0
"""Follows docs/AGENTS.md step by step, exactly as printed, with a program in place of the model."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
from typing import Iterator, List

import pytest
import requests

import harness
from dialogue import Program
from own_network import own_network  # noqa: F401  (a fixture)

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "AGENTS.md"
STEPS: List[str] = re.findall(r"^```sh\n(.*?)^```$", GUIDE.read_text(encoding="utf-8"), re.M | re.S)

# Stands in for Claude Code: answers a task like `claude -p`, and saves the arguments of `claude mcp
# add`.
CLAUDE = """#!/bin/sh
if [ "$1" = mcp ]; then printf '%s\\n' "$@" > "$HOME/added"; exit; fi
echo "reading" >&2
echo "reviewed for $AURORA_FROM: $(cat)"
"""


@pytest.fixture
def home(own_network: None, tmp_path: pathlib.Path) -> Iterator[pathlib.Path]:  # noqa: F811
    """The home directory of the user on the guide's first machine."""
    subprocess.run(["ip", "address", "add", "192.168.1.20/32", "dev", "lo"], check=True)
    (tmp_path / "bin").mkdir()
    for program in (harness.NODE, harness.AURORA):
        (tmp_path / "bin" / program.name).symlink_to(program)
    claude = tmp_path / "bin" / "claude"
    claude.write_text(CLAUDE)
    claude.chmod(0o755)
    yield tmp_path


def environment(home: pathlib.Path, **variables: str) -> dict[str, str]:
    path = f"{home / 'bin'}{os.pathsep}{os.environ['PATH']}"
    return {**os.environ, "HOME": str(home), "PATH": path, **variables}


@contextlib.contextmanager
def running(home: pathlib.Path, step: str) -> Iterator[Program]:
    """Runs a long-running step of the guide during the block, then kills it and its children."""
    program = Program(
        "sh", "-ec", step, env=environment(home), cwd=home, start_new_session=True
    )
    try:
        yield program
    finally:
        os.killpg(program.process.pid, signal.SIGKILL)
        program.close()


def done(home: pathlib.Path, step: str, **variables: str) -> str:
    """Runs a step that ends by itself. Returns what it prints."""
    ended = subprocess.run(
        ["sh", "-ec", step],
        env=environment(home, **variables),
        cwd=home,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert ended.returncode == 0, (step, ended.stdout, ended.stderr)
    return ended.stdout


def ask_over_mcp(home: pathlib.Path, task: str) -> str:
    """Sends a task over MCP, as the guide's agent on the laptop would. Uses the URL and header that
    were given to `claude mcp add`."""
    words = (home / "added").read_text().splitlines()
    (url,) = [word for word in words if word.startswith("http://")]
    name, _, value = words[words.index("--header") + 1].partition(": ")
    call = {"name": "ask", "arguments": {"to": "review", "task": task}}
    answer = requests.post(
        url,
        json={"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call},
        headers={name: value},
        timeout=60,
    )
    result = json.loads(answer.text)["result"]
    assert not result.get("isError"), result
    return str(result["content"][0]["text"])


def test_two_agents_in_five_minutes(home: pathlib.Path) -> None:
    start, serve, make_token, add, from_a_script = STEPS
    with running(home, start) as node:
        node.says(" ready: ")
        with running(home, serve) as agent:
            agent.says("kai")
            token = done(home, make_token).split()[0]
            done(home, add, token=token)
            assert ask_over_mcp(home, "+ a line") == "From kai:\n> reviewed for mia: + a line\n"
            done(home, "git init -q . && echo a > a && git add a && echo b > a")
            assert "reviewed for mia: diff --git" in done(home, from_a_script, token=token)
