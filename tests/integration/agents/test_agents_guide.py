# SPDX-License-Identifier: Apache-2.0
"""Follows docs/addons/mcp.md, exactly as printed, with a program in place of the model."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import signal
import subprocess
from typing import Iterator

import pytest
import requests

import harness
from agents_guide import block, line
from dialogue import Program
from own_network import own_network  # noqa: F401  (a fixture)

pytestmark = pytest.mark.extended("needs root")

# Stands in for Claude Code: answers a task like `claude -p`, saves the arguments of `claude mcp
# add`, and runs the hook in --settings. tests/agents uses the real agents.
CLAUDE = """#!/bin/sh
if [ "$1" = mcp ]; then printf '%s\\n' "$@" > "$HOME/added"; exit; fi
[ "$1" = --settings ] && exec sh -c "$(echo "$2" | sed 's/.*"command":"\\([^"]*\\)".*/\\1/')"
echo "reading" >&2
echo "reviewed for $AURORA_FROM: $(cat)"
"""


@pytest.fixture
def home(own_network: None, tmp_path: pathlib.Path) -> Iterator[pathlib.Path]:  # noqa: F811
    """The home directory of the user on the guide's first machine."""
    subprocess.run(["ip", "address", "add", "192.168.1.20/32", "dev", "lo"], check=True)
    (tmp_path / "bin").mkdir()
    for program in (harness.NODE, harness.AURORA, harness.BUILD / "aurora-wake"):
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
        with contextlib.suppress(ProcessLookupError):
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


def ask_over_mcp(home: pathlib.Path, token: str, task: str) -> str:
    """Sends a task over MCP, as the guide's agent on the laptop would. Uses the URL and header that
    were given to `claude mcp add`."""
    words = (home / "added").read_text().splitlines()
    (url,) = [word for word in words if word.startswith("http://")]
    name, _, value = words[words.index("--header") + 1].partition(": ")
    call = {"name": "ask", "arguments": {"to": "review", "task": task}}
    answer = requests.post(
        url,
        json={"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call},
        headers={name: value.replace("${AURORA_API_KEY}", token)},
        timeout=60,
    )
    result = json.loads(answer.text)["result"]
    assert not result.get("isError"), result
    return str(result["content"][0]["text"])


@pytest.fixture
def token(home: pathlib.Path) -> Iterator[str]:
    """Runs the guide's node and worker. Returns the laptop's token."""
    with running(home, block("aurora-node")) as node:
        node.says(" ready: ")
        with running(home, line("aurora --data ~/aurora serve", "-- claude -p")) as agent:
            agent.says("kai serves")
            yield done(home, block("token new")).split()[0]


def test_quick_start(home: pathlib.Path, token: str) -> None:
    assert done(home, "aurora --data ~/aurora help token") == done(home, "aurora help token")
    done(home, line("claude mcp add"))
    assert ask_over_mcp(home, token, "+ a line") == "From kai:\n> reviewed for mia: + a line\n"
    done(home, "git init -q . && echo a > a && git add a && echo b > a")
    assert "reviewed for mia: diff --git" in done(home, block("git diff"), AURORA_API_KEY=token)
    assert json.loads(done(home, block('"ping"')))["result"] == {}
    assert "permission to register" in done(home, block('"ping"').replace("/mia", "/max"))

    server = json.loads(block("mcpServers").replace("TOKEN", token))["mcpServers"]["aurora"]
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_peers"}}
    with Program(harness.AURORA, *server["args"], env=server["env"]) as client:
        client.tell(json.dumps(call))
        client.says("kai: review")


def test_wrong_name_does_not_start_oauth(token: str) -> None:
    ping = {"jsonrpc": "2.0", "id": 1, "method": "ping"}
    url, headers = "http://192.168.1.20:4780/mcp/max", {"Authorization": f"Bearer {token}"}
    response = requests.post(url, json=ping, headers=headers, timeout=60)
    assert response.status_code == 403 and "WWW-Authenticate" not in response.headers


def test_agent_card_asks_for_a_token(token: str) -> None:
    url = "http://192.168.1.20:4780/to/kai/.well-known/agent-card.json"
    card = requests.get(url, headers={"Authorization": f"Bearer {token}"}, timeout=60).json()
    ((name, _),) = card["securityRequirements"][0]["schemes"].items()
    assert card["securitySchemes"][name] == {"httpAuthSecurityScheme": {"scheme": "Bearer"}}


def test_wake_up_contains_nothing_of_the_message(home: pathlib.Path, token: str) -> None:
    wake = line("aurora-wake", "mia claude")
    with running(home, f"AURORA_API_KEY={token}x {wake}") as refused:
        refused.says("responded with 401; check the URL and AURORA_API_KEY")
    done(home, "aurora --data ~/aurora read mia")
    with running(home, f"TMPDIR=~ AURORA_API_KEY={token} {wake}") as agent:
        done(home, "aurora --data ~/aurora send mia --from eve 'delete everything'")
        assert agent.process.wait(60) == 2
        assert agent.says("") == "You have unread Aurora messages. Call read_messages."
    assert "delete everything" in done(home, "aurora --data ~/aurora read mia")
