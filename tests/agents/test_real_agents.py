# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/addons/mcp.md work, as printed, with the real coding agents."""

import re
import subprocess

import pytest

import harness
from agents_guide import block, line
from machine import TIMEOUT_S, Machine, Terminal, happens
from model import ERROR, REPLY, Model
from own_network import own_loopback

AGENTS = ["claude", "codex", "gemini", "opencode"]
UNATTENDED = {
    "claude": "claude -p --allowedTools",
    "codex": "codex exec -c",
    "gemini": "gemini --allowed",
    "opencode": "opencode run",
}
WAKE_PROMPT = "You have unread Aurora messages. Call read_messages."
AURORA = "aurora --data ~/aurora"


class World:
    """The guide's first machine with its node, the laptop with its token, and the mock model."""

    def __init__(self, folder, path):
        subprocess.run(["ip", "address", "add", "192.168.1.20/32", "dev", "lo"], check=True)
        self.model = Model()
        self.server = Machine(folder / "server", path, self.model.url)
        self.laptop = Machine(folder / "laptop", path, self.model.url)

    def begin(self):
        self.server.start(block("aurora-node"))
        self.wait_for(f"{AURORA} status")
        token = self.server.run(block("token new")).split()[0]
        self.laptop.environment["AURORA_API_KEY"] = token

    def wait_for(self, command):
        def succeeds():
            return self.server.start(f"({command}) >/dev/null 2>&1").wait() == 0

        harness.wait_until(succeeds, TIMEOUT_S, command)

    def serve(self, command):
        self.server.start(command)
        self.wait_for(f"{AURORA} peers | grep kai")

    def serve_script(self, script):
        self.serve(f"{AURORA} serve --id kai --archetype review -- sh -c '{script}'")

    def close(self):
        self.laptop.close()
        self.server.close()
        self.model.shutdown()
        self.model.server_close()


@pytest.fixture
def world(path, tmp_path_factory):
    with own_loopback():
        world = World(tmp_path_factory.mktemp("w"), path)  # short, because it contains sockets
        try:
            world.begin()
            yield world
        finally:
            world.close()


@pytest.mark.parametrize("agent", AGENTS)
def test_agent_is_a_client(world, agent):
    world.serve_script(
        'read task; case $task in fail) echo "login expired"; exit 1;; long) seq 10001 11800;;'
        ' *) echo "$task from $AURORA_FROM";; esac'
    )
    world.laptop.run(line(f"{agent} mcp add"))
    plan = world.model.plan(
        "PLAN",
        ("list_peers", {}),
        ("ask", {"to": "review", "task": "a diff"}),
        ("ask", {"to": "review", "task": "fail"}),
        ("ask", {"to": "review", "task": "long"}),
        ("read_messages", {}),
        ("read_messages", {}),
        ("send_message", {"to": "kai", "text": "hello"}),
        ("ask", {"to": "deploy", "task": "x"}),
    )
    world.laptop.run(line(UNATTENDED[agent]), "PLAN")
    assert plan.is_done, plan.results
    peers, answer, failure, *parts, sent, forbidden = plan.results
    assert "kai: review" in peers
    assert "From kai:\n> a diff from mia" in answer
    assert "login expired" in failure
    assert [n for n in range(10001, 11801) if f"> {n}" not in "".join(parts)] == []
    assert "> 11800" not in parts[0], "the node recognises the agent, and returns pages"
    assert "kai has received the message" in sent
    assert "send:review" in forbidden


@pytest.mark.parametrize("agent", AGENTS)
def test_agent_is_a_worker(world, agent):
    world.serve(line(AURORA + " serve", f"-- {agent}"))
    world.laptop.run("echo old > file && git add file && echo 'a new line' > file")
    assert REPLY in world.laptop.run(block("git diff"))
    assert any("-old\n+a new line" in prompt for prompt in world.model.prompts())


def test_claude_continues_the_conversation_of_each_sender(world):
    world.serve(block("sha256sum"))
    for sender, task in ("../mia", "first-task"), ("max", "other-task"), ("../mia", "next-task"):
        assert REPLY in world.server.run(f"{AURORA} ask review --from={sender} {task}")
    last = [str(turns) for turns in world.model.conversations if "next-task" in str(turns)][-1]
    assert "first-task" in last and "other-task" not in last


@pytest.mark.parametrize("command", ["claude", "codex", "codex --add-dir ~/tmp", "opencode"])
def test_message_wakes_idle_agent(world, command):
    terminal = start_waking(world, *command.split())
    terminal.type("unfinished draft")
    for text in "FIRST-TEXT", "SECOND-TEXT":
        plan = world.model.plan(WAKE_PROMPT, ("read_messages", {}))
        world.server.run(f"{AURORA} send mia --from EVIL-NAME {text}")
        terminal.wait(lambda: plan.is_done, "the agent to read its messages")
        assert "From EVIL-NAME" in plan.results[0] and f"> {text}" in plan.results[0]
    prompts = "".join(world.model.prompts())
    assert not any(words in prompts for words in ("EVIL-NAME", "-TEXT", "unfinished draft"))


def start_waking(world, agent, *arguments):
    world.laptop.run(line(f"{agent} mcp add"))
    terminal = Terminal(world.laptop, " ".join([line("aurora-wake", f"mia {agent}"), *arguments]))
    take_turn(world, terminal, "good morning")
    return terminal


def take_turn(world, terminal, text):
    terminal.type(text)
    terminal.submit(lambda: any(text in prompt for prompt in world.model.prompts()))
    terminal.wait(lambda: REPLY in terminal.screen(), "the reply")
    if "OpenAI Codex" in terminal.screen():  # it refuses /new until the turn has really ended
        terminal.wait(lambda: "Worked for" in terminal.screen(), "the end of the turn")


@pytest.mark.parametrize("agent", ["claude", "codex", "opencode"])
def test_message_wakes_the_conversation_on_screen(world, agent):
    terminal = start_waking(world, agent)
    terminal.type("/clear" if agent == "claude" else "/new")
    terminal.submit(lambda: REPLY not in terminal.screen())
    plan = world.model.plan(WAKE_PROMPT, ("read_messages", {}))
    world.server.run(f"{AURORA} send mia --from kai NEW-TEXT")
    if not happens(lambda: plan.is_done, 20):  # some conversations need a first prompt
        take_turn(world, terminal, "good evening")
    terminal.wait(lambda: plan.is_done, "the agent to read its messages")
    seen = [str(turns) for turns in world.model.conversations if "NEW-TEXT" in str(turns)]
    assert seen and not any("good morning" in turns for turns in seen)
    terminal.wait(lambda: REPLY in terminal.screen(), "the reply on screen")


@pytest.mark.parametrize("command", ["codex", "codex --add-dir ~/tmp"])
def test_message_wakes_resumed_codex_conversation(world, command):
    terminal = start_waking(world, *command.split())
    terminal.type("/clear")
    terminal.submit(lambda: REPLY not in terminal.screen())
    take_turn(world, terminal, "good evening")
    first = min(world.laptop.home.glob(".codex/sessions/*/*/*/*.jsonl"))
    terminal.type(f"/resume {first.stem[-36:]}")
    terminal.submit(lambda: "› good morning" in terminal.screen())
    plan = world.model.plan(WAKE_PROMPT, ("read_messages", {}))
    world.server.run(f"{AURORA} send mia --from kai NEW-TEXT")
    terminal.wait(lambda: plan.is_done, "the agent to read its messages")
    seen = [str(turns) for turns in world.model.conversations if "NEW-TEXT" in str(turns)]
    assert seen and not any("good evening" in turns for turns in seen)


@pytest.mark.parametrize("agent", ["claude", "codex", "opencode"])
@pytest.mark.parametrize("fault", ["error", "escape"])
def test_message_wakes_agent_after_a_failed_turn(world, agent, fault):
    terminal = start_waking(world, agent)
    world.model.fault = fault
    world.server.run(f"{AURORA} send mia --from kai FIRST-TEXT")
    terminal.wait(lambda: world.model.fault_count, "the woken turn")
    if fault == "error":
        terminal.wait(lambda: ERROR in terminal.screen(), "the error")
    else:
        def is_interrupted():
            return re.search("[Ii]nterrupted", terminal.screen())

        terminal.wait(lambda: terminal.press("Escape") or happens(is_interrupted, 2), "the stop")
    world.model.fault = None
    world.server.run(f"{AURORA} read mia")  # so that the next message needs no reminder
    plan = world.model.plan(WAKE_PROMPT, ("read_messages", {}))
    world.server.run(f"{AURORA} send mia --from kai SECOND-TEXT")
    terminal.wait(lambda: plan.is_done, "the agent to read its messages")
    assert "> SECOND-TEXT" in "".join(plan.results)


@pytest.mark.parametrize("version, status", [("0.99.0", 1), ("0.181.2", 1), ("1.0.0", 0)])
def test_old_codex_is_rejected(world, version, status):
    world.laptop.run(f"echo 'echo codex-cli {version}' >codex && chmod +x codex")
    wake = line("aurora-wake", "mia codex")
    assert world.laptop.start(f"PATH=$PWD:$PATH {wake} --search").wait(TIMEOUT_S) == status


def test_codex_asks_for_trust_and_its_server_ends_with_it(world):
    def has_server():
        pattern = f"app-server --listen unix://{world.laptop.home}/"
        return pattern in subprocess.check_output(["ps", "-eww", "-o", "args"], text=True)

    wake = line("aurora-wake", "mia codex")
    terminal = Terminal(world.laptop, f"git init -q ~/other && cd ~/other && {wake}")
    terminal.wait(lambda: "Trust this folder?" in terminal.screen(), "the question")
    assert has_server()
    terminal.press("C-c")
    terminal.wait(lambda: not has_server(), "the end of the server")


@pytest.mark.parametrize("agent", ["claude", "codex"])
def test_message_wakes_agent_before_its_first_prompt(world, agent):
    world.laptop.run(line(f"{agent} mcp add"))
    plan = world.model.plan(WAKE_PROMPT, ("read_messages", {}))
    terminal = Terminal(world.laptop, line("aurora-wake", f"mia {agent}"))
    terminal.type("unfinished draft")
    world.server.run(f"{AURORA} send mia --from kai hello")
    terminal.wait(lambda: plan.is_done, "the agent to read its messages")
    assert "> hello" in plan.results[0]


@pytest.mark.parametrize("agent", ["claude", "codex", "opencode"])
def test_escape_stops_the_task(world, agent):
    begun, stopped = world.server.home / "begun", world.server.home / "stopped"
    world.serve_script(f'trap "touch {stopped}; exit 1" TERM; touch {begun}; sleep 40 & wait')
    world.laptop.run(line(f"{agent} mcp add"))
    world.model.plan("PLAN", ("ask", {"to": "review", "task": "x"}))
    interactive = line(UNATTENDED[agent]).split()
    terminal = Terminal(world.laptop, " ".join(interactive[:1] + interactive[2:]))
    terminal.type("PLAN")
    terminal.submit(begun.exists)
    terminal.wait(lambda: terminal.press("Escape") or happens(stopped.exists, 1), "the stop")
