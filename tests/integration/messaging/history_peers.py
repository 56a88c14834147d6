# SPDX-License-Identifier: Apache-2.0
"""The senders and recipients of history.py: one for each way to send or read a message."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import requests

from harness import AURORA, BUILD, ended, environment, wait_until
from history_check import TEXT, Visit

HERE = pathlib.Path(__file__).resolve().parent
PEERS = {
    "python": [sys.executable, "-B", HERE / "message_peer.py"],
    "web": ["node", "--no-warnings", HERE / "message_peer.mjs"],
}
STYLES = {
    "python": ("callback", "loop", "async-callback", "async-loop"),
    "web": ("callback", "loop"),
}
EXPLICIT_STYLES = {
    "python": ("receive", "consume", "async-consume"),
    "web": ("receive", "consume"),
}
SENDERS = ("http", "mcp", "cli", "python", "web")
RECIPIENTS = ("http", "mcp", "read", "listen", "serve", "python", "web")
# How a visit ends. `crash` is in a handler, `kill` at any moment; `full` is an output that cannot
# be written, and `abandon` a request whose response nobody reads. A handler calls exit(0) for
# `exit`, leaves its loop for `break`, fails once for `reject`, and keeps failing for `outage`.
ENDINGS = {
    "http": ("close", "abandon"),
    "mcp": ("close",),
    "read": ("close", "abandon", "full"),
    "listen": ("close", "kill", "sleep", "full"),
    "serve": ("close", "kill", "sleep", "crash"),
    **dict.fromkeys(PEERS, ("close", "kill", "sleep", "crash", "exit", "break", "reject",
                            "outage")),
}
# The command of `aurora serve`. $1 is the visit's log, and $1.trap makes it crash.
SERVE = 'if [ -e "$1.trap" ]; then sleep 0.3; kill -9 $PPID; else echo "$(cat)" >> "$1"; fi'


def peer_environment(**more):
    return environment(PYTHONPATH=str(HERE.parents[2] / "clients" / "python"),
                       MODULE=(BUILD / "web" / "aurora.js").as_uri(), **more)  # fmt: skip


def call(node, method, path, timeout=20, **more):
    """Returns the status and JSON of the response, or (None, {}) if there is none."""
    try:
        with requests.Session() as session:
            session.trust_env = False
            response = session.request(method, node.url(path), timeout=timeout, **more)
            return response.status_code, response.json()
    except (requests.RequestException, ValueError):
        return None, {}


def rpc(tool, **arguments):
    params = {"name": tool, "arguments": arguments}
    return {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}


def call_tool(node, name, request, key=None):
    """Returns the text of an MCP tool's result, or "" if it failed."""
    headers = {"Accept": "application/json", "Idempotency-Key": key}
    result = call(node, "POST", f"/mcp/{name}", json=request, headers=headers)[1].get("result")
    if not result or result.get("isError"):
        return ""
    return "\n".join(part["text"] for part in result["content"])


def abandon(node, method, path, body=""):
    """Sends a request, and closes the connection a moment later without reading."""
    with contextlib.suppress(OSError), node.dial() as connection:
        connection.sendall(
            f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: application/json\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
        )
        time.sleep(0.3)


def has_socket(program):
    with contextlib.suppress(OSError):
        files = pathlib.Path(f"/proc/{program.pid}/fd").iterdir()
        return any(os.readlink(file).startswith("socket:") for file in files)
    return False


class Sender:
    """Stays at one node. A message's text is also its idempotency key."""

    def __init__(self, kind, node, errors):
        self.kind, self.node, self.name = kind, node, f"s{kind}"
        words = [*PEERS[kind], "send"] if kind in PEERS else [*PEERS["python"], "direct"]
        self.program = kind in (*PEERS, "direct") and subprocess.Popen(
            [*words, "none", self.name, node.url("")], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=errors, text=True, env=peer_environment(),
        )  # fmt: skip

    def tell(self, to, text):
        """Has the program send a message. Returns its receipt or status, or None."""
        print(to, text, file=self.program.stdin, flush=True)
        return json.loads(self.program.stdout.readline())

    def send(self, to, text):
        """Returns the message's id, or None if it is unknown whether the node has accepted it."""
        if self.program:
            return (self.tell(to, text) or {}).get("message")
        if self.kind == "cli":
            done = ended(AURORA, "--node", self.node.http, "send", to, text, "--from", self.name,
                         "--key", text, "--json", stdin=subprocess.DEVNULL, env=environment())
            return json.loads(done.stdout)["message"] if done.returncode == 0 else None
        if self.kind == "mcp":
            said = call_tool(self.node, self.name, rpc("send_message", to=to, text=text), text)
            return re.search(r'"([\w-]{22})"', said)[1] if said else None
        path = f"/v1/peers/{to}/messages?from={self.name}"
        headers = {"Idempotency-Key": text}
        status, receipt = call(self.node, "POST", path, json=text, headers=headers)
        return receipt["message"] if status in (200, 202) else None


class Recipient:
    """Visits one node after another. Each visit writes what it has handled to a log of its own."""

    def __init__(self, kind, folder, dice, errors, is_over):
        self.kind, self.name = kind, f"r{kind}"
        self.folder, self.dice, self.errors, self.is_over = folder, dice, errors, is_over
        self.logs, self.killed = [], set()

    def visits(self):
        return [Visit(self.kind, TEXT.findall(log.read_text()), log in self.killed,
                      re.findall(r"rejected (\w+)", log.read_text().lower()))
                for log in list(self.logs)]  # fmt: skip

    def has_handled(self, text):
        return any(text in log.read_text() for log in list(self.logs))

    def new_log(self):
        log = self.folder / f"{self.name}-{len(self.logs)}.log"
        log.touch()
        self.logs.append(log)
        return open(log, "a", buffering=1, encoding="utf-8")

    def timer(self, seconds):
        """Returns a function that is true for so long, or until the test is over."""
        ends = time.monotonic() + seconds
        return lambda: not self.is_over.is_set() and time.monotonic() < ends

    def visit(self, nodes, ending, seconds):
        """Reads at the first of the nodes."""
        if self.kind not in ("http", "mcp", "read"):
            self.run_program(nodes, ending, seconds)
            return
        stays = self.timer(seconds)
        while stays():
            with self.new_log() as log:
                if self.kind == "http":
                    self.peek_and_acknowledge(nodes[0], log, ending)
                elif self.kind == "mcp":
                    print(call_tool(nodes[0], self.name, rpc("read_messages")), file=log)
                else:
                    self.run_read(nodes[0], log, ending)
            time.sleep(0.4)

    def peek_and_acknowledge(self, node, log, ending="close"):
        path = f"/v1/peers/{self.name}/messages"
        if ending == "abandon":
            abandon(node, *self.dice.choice([("HEAD", path), ("GET", f"{path}?peek=true&wait=30")]))
        messages = call(node, "GET", f"{path}?peek=true&wait=1")[1].get("messages")
        if messages:
            print(*(one["data"] for one in messages), file=log)
            call(node, "POST", f"{path}/ack", json={"messages": [m["message"] for m in messages]})

    def start(self, words, log, ending):
        with open("/dev/full", "wb") as full:
            return subprocess.Popen(words, stdin=subprocess.PIPE, stderr=self.errors,
                                    stdout=full if ending == "full" else log,
                                    env=peer_environment())  # fmt: skip

    def run_read(self, node, log, ending):
        wait = "50" if ending == "abandon" else "2"
        with self.start([AURORA, "--node", node.http, "read", self.name, "--wait", wait], log,
                        ending) as program:  # fmt: skip
            try:
                program.wait(self.dice.uniform(0, 0.5) if ending == "abandon" else 30)
            except subprocess.TimeoutExpired:
                self.killed.add(self.logs[-1])
                program.terminate()

    def command(self, nodes, ending):
        urls = [node.url("") for node in nodes]
        if self.kind in PEERS:
            has_trap = ending in ("crash", "exit", "break", "reject")
            trap = f"{ending}:{self.dice.randint(1, 3)}" if has_trap else "none"
            older, explicit = STYLES[self.kind], EXPLICIT_STYLES[self.kind]
            styles = {"exit": older, "break": ("loop", "receive"), "reject": explicit}
            style = self.dice.choice(styles.get(ending, older + explicit))
            if ending.startswith(("outage", "poison")):
                style, trap = "consume", ending
            print("style", self.kind, style, trap, file=self.errors)
            return [*PEERS[self.kind], style, trap, self.name, *urls]
        words = [AURORA, *(word for url in urls for word in ("--node", url))]
        if self.kind == "listen":
            return [*words, "listen", self.name, "--address", "127.0.0.1"]
        if ending == "crash":
            pathlib.Path(f"{self.logs[-1]}.trap").touch()
        return [*words, "serve", "--id", self.name, "--address", "127.0.0.1", "--",
                "sh", "-c", SERVE, "sh", self.logs[-1]]  # fmt: skip

    def run_program(self, nodes, ending, seconds):
        with self.new_log() as log, self.start(self.command(nodes, ending), log, ending) as program:
            # On a busy machine, starting can take longer than the whole visit.
            wait_until(lambda: program.poll() is not None or has_socket(program), 120, "it starts")
            stays = self.timer(seconds)
            while stays() and program.poll() is None:
                time.sleep(0.1)
            if ending == "sleep":  # as on a laptop whose lid is closed
                program.send_signal(signal.SIGSTOP)
                time.sleep(3)
                program.send_signal(signal.SIGCONT)
            if ending == "kill":
                self.killed.add(self.logs[-1])
                program.kill()
            elif self.kind in PEERS:
                program.stdin.close()
            else:
                program.terminate()
            try:
                program.wait(15)
            except subprocess.TimeoutExpired:
                self.killed.add(self.logs[-1])
                program.kill()
