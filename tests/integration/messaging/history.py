#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Sends messages through three nodes under faults, and checks the history.

    tests/integration/messaging/history.py --seed 7        # one seed
    tests/integration/messaging/history.py --seeds 20      # seeds 1 to 20, several at once

Nodes crash, restart, freeze, are cut off, and have full disks. Recipients move between nodes,
sleep, are killed, crash in a handler, cannot write their output, and abandon requests. Programs
use each form of the libraries, and exit, leave their loop or reject a message. Their handlers have
outages, and one message kills its consumer at every delivery. Senders repeat each
queued message with its idempotency key until a node has accepted it, and send direct messages once.

No queued message may be lost. No message may be reordered, unless it has failed, or handled twice
by our clients, and no status may be false or forgotten. The seed fixes the faults but not their
timing, so a rare finding may need several runs.
The logs of a failed seed are kept. Each seed runs in its own network, mount and PID namespaces,
which needs root or user namespaces, and nftables.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import math
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from harness import Cluster, run
from history_check import UNAVOIDABLE, History, check
from history_peers import ENDINGS, PEERS, RECIPIENTS, SENDERS, Recipient, Sender
from history_peers import abandon, call, rpc

FAULTS = ("kill", "restart", "freeze", "cut", "full", "full+kill")
# How long the faults of one round last. The longest lets the other nodes declare a node dead.
FAULT_S = (0.2, 0.2, 2, 2, 5, 9)
# A seed with fewer messages proves little. On an overloaded machine, it takes extra rounds.
MESSAGES_MIN = 150
EXTRA_ROUNDS = 3
POISON_STARTS_MAX = 20  # four suffice, unless nodes fail meanwhile
SETTLE_S = 90  # a node retries a message after a minute at most
# The PID namespace ends all programs of a seed with its first process.
UNSHARE = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]),
           "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]  # fmt: skip


class Trial:
    """One seed. It must run in its own namespaces."""

    def __init__(self, seed, folder):
        self.seed, self.folder = seed, folder
        self.history, self.began = History(), time.monotonic()
        self.is_calm, self.is_over = threading.Event(), threading.Event()
        self.errors = open(folder / "events.log", "a", buffering=1, encoding="utf-8")
        self.pool = concurrent.futures.ThreadPoolExecutor(32)
        self.recipients = {
            kind: Recipient(kind, folder, self.dice("own", kind), self.errors, self.is_over)
            for kind in (*RECIPIENTS, "plain")
        }
        self.nodes = self.start_nodes()

    def dice(self, *purpose):
        return random.Random(f"{self.seed} {purpose}")

    def note(self, *words):
        print(time.strftime("%T", time.gmtime()), f"{time.monotonic() - self.began:.2f}", *words,
              file=self.errors)  # fmt: skip

    # --- Nodes and their faults ---

    def start_nodes(self):
        run("ip", "link", "set", "lo", "up")
        run("nft", "add table inet lab; "
                   "add chain inet lab in { type filter hook input priority 0; }")  # fmt: skip
        for i in range(3):
            (self.folder / f"n{i}").mkdir()
            run("mount", "-t", "tmpfs", "-o", "size=16m,mode=700", "none", self.folder / f"n{i}")
        nodes = Cluster(self.folder).start(3)
        for node in nodes:
            node.options += ["--bind", node.gossip, "--http", node.http]
            node.seeds = [other for other in nodes if other is not node]
        # No client may get the port of a node that is down.
        ports = [address.split(":")[1] for node in nodes for address in (node.gossip, node.http)]
        pathlib.Path("/proc/sys/net/ipv4/ip_local_reserved_ports").write_text(",".join(ports))
        return nodes

    def disturb(self, node, fault, seconds):
        self.note("fault", fault, node.name, seconds)
        ballast, port = node.data / "ballast", node.gossip.split(":")[1]
        if fault == "kill":
            node.kill()
        elif fault == "restart":
            node.stop(40)
        elif fault == "freeze":
            node.freeze()
        elif fault == "cut":
            run("nft", f"add rule inet lab in udp sport {port} drop; "
                       f"add rule inet lab in udp dport {port} drop")  # fmt: skip
        else:
            with contextlib.suppress(OSError), open(ballast, "wb", buffering=0) as file:
                for _ in range(17):
                    file.write(bytes(1 << 20))
        time.sleep(seconds)
        if fault == "freeze":
            node.thaw()
        elif fault == "cut":
            run("nft", "flush chain inet lab in")
        elif fault == "full+kill":
            node.kill()
        ballast.unlink(missing_ok=True)
        if fault in ("kill", "restart", "full+kill"):
            node.start(node.seeds)
        self.note("healed", node.name)

    def cause_faults(self, faults, rounds):
        dice = self.dice("faults")
        for done in range(rounds + EXTRA_ROUNDS):
            if done >= rounds and len(self.history.accepted) >= MESSAGES_MIN:
                return
            for fault, seconds in zip(dice.sample(faults, len(faults)), dice.sample(FAULT_S, 6)):
                time.sleep(dice.uniform(0.5, 2))
                self.disturb(dice.choice(self.nodes), fault, seconds)

    # --- Senders, recipients, and the status of messages ---

    def send(self, sender, kind, number):
        text = f"m_{sender.kind}_{kind}_{number}_"
        self.history.sent.add(text)
        while not self.is_over.is_set():
            message = sender.send(f"r{kind}", text)
            if message is not None:
                self.history.accepted[text] = sender.node, message
                self.note("accepted", text, sender.node.name, message)
                break
            self.is_over.wait(0.3)
        return text

    def keep_sending(self, kind, node):
        dice, sender = self.dice("sender", kind), Sender(kind, node, self.errors)
        for number in itertools.count(1):
            if self.is_calm.wait(dice.uniform(0.05, 0.3)):
                return
            self.send(sender, dice.choice(RECIPIENTS), number)

    def keep_sending_directly(self, node):
        dice, sender = self.dice("sender", "direct"), Sender("direct", node, self.errors)
        kind = "python"  # stays for a few messages, because a failure can take 5 seconds
        for number in itertools.count(1):
            if self.is_calm.wait(dice.uniform(0.05, 0.3)):
                return
            text = f"m_direct_{kind}_{number}_"
            self.history.direct[text] = sender.tell(f"r{kind}", text)
            self.note("direct", text, self.history.direct[text])
            if self.history.direct[text] != 200 or number % 5 == 0:
                kind = dice.choice(RECIPIENTS)

    def outlast_poison(self, kind, dice):
        """Restarts a consumer that dies at one message, until it has handled the next one."""
        sender = Sender("poison", dice.choice(self.nodes), self.errors)
        fatal, later = self.send(sender, kind, 1), self.send(sender, kind, 2)
        for _ in range(POISON_STARTS_MAX):
            self.recipients[kind].visit(self.nodes, f"poison:{fatal}", 5)
            if self.recipients[kind].has_handled(later):
                return
        raise AssertionError(f"{fatal} blocks {later}")

    def keep_reading(self, kind):
        dice, endings = self.dice("recipient", kind), ["close"]
        if kind == list(PEERS)[self.seed % 2]:
            self.outlast_poison(kind, dice)
            endings = ["outage"]
        while not self.is_over.is_set():
            endings = endings or dice.sample(ENDINGS[kind], len(ENDINGS[kind]))
            nodes, seconds = dice.sample(self.nodes, 3), dice.uniform(2, 5)
            is_last = self.is_calm.is_set()
            ending = "close" if is_last else endings.pop()
            self.note("visit", kind, len(self.recipients[kind].logs), nodes[0].name, ending)
            self.recipients[kind].visit(nodes, ending, math.inf if is_last else seconds)
            self.is_over.wait(dice.uniform(0.1, 1.5))

    def keep_abandoning(self):
        """Abandons requests that would consume a message, and only then sends one. With other
        senders, a node might rightly respond just before the connection closes."""
        dice, recipient = self.dice("plain"), self.recipients["plain"]
        wait = json.dumps(rpc("read_messages", wait=True))
        ways = [("GET", "/v1/peers/rplain/messages?wait=30"), ("POST", "/mcp/rplain", wait)]
        sender = Sender("plain", dice.choice(self.nodes), self.errors)
        for number in itertools.count(1):
            if self.is_calm.wait(0.5):
                return
            node = dice.choice(self.nodes)
            abandon(node, *dice.choice(ways))
            call(node, "GET", "/v1/peers/rplain/messages?peek=true")  # follows the abandoned one
            text = self.send(sender, "plain", number)
            self.is_over.wait(0.3)
            while self.state(text) != "read" and not self.is_over.wait(0.2):
                with recipient.new_log() as log:
                    recipient.peek_and_acknowledge(node, log)

    def state(self, text):
        """Returns the message's status at the node that accepted it, or None if that is down."""
        if text not in self.history.accepted:
            return None
        node, message = self.history.accepted[text]
        status, answer = call(node, "GET", f"/v1/messages/{message}", timeout=2)
        return answer.get("state", "unknown") if status in (200, 404) else None

    def keep_watching(self):
        dice = self.dice("watcher")
        while not self.is_calm.wait(0.05):
            for text in dice.sample(list(self.history.accepted)[-40:] or [""], 1):
                if (state := self.state(text)) is not None:
                    kind = text.split("_")[2]
                    # MCP has no acknowledgement: a message is read once its response is sent.
                    is_handled = kind == "mcp" or self.recipients[kind].has_handled(text)
                    self.history.states.append((text, state, is_handled))

    # --- The whole run ---

    def settle(self, senders):
        """Waits until every message is read or forgotten, or nothing has changed for too long."""
        final, ends = self.history.final_states, time.monotonic() + SETTLE_S
        while time.monotonic() < ends:
            are_done, before = all(sender.done() for sender in senders), dict(final)
            for text in list(self.history.accepted):
                if final.get(text) not in ("read", "unknown"):
                    final[text] = self.state(text) or final.get(text)
            if are_done and set(final.values()) <= {"read", "unknown"}:
                return
            if final != before:
                ends = time.monotonic() + SETTLE_S
            time.sleep(0.5)

    def run(self, faults, rounds):
        for kind in self.recipients:  # a node refuses messages to names that it has never seen
            self.nodes[0].register(f"r{kind}")
            call(self.nodes[0], "DELETE", f"/v1/peers/r{kind}")
        readers = [self.pool.submit(self.keep_reading, kind) for kind in RECIPIENTS]
        senders = [self.pool.submit(self.keep_sending, kind, self.nodes[i % 3])
                   for i, kind in enumerate(SENDERS)]  # fmt: skip
        senders += [self.pool.submit(self.keep_abandoning), self.pool.submit(self.keep_watching)]
        senders.append(self.pool.submit(self.keep_sending_directly, self.nodes[2]))
        try:
            self.cause_faults(faults, rounds)
            self.is_calm.set()
            self.note("calm")
            self.settle(senders)
        finally:
            self.is_calm.set()
            self.is_over.set()
        for thread in senders + readers:
            thread.result()
        assert all(node.is_running() for node in self.nodes), "a node has crashed"
        self.history.visits = [one for to in self.recipients.values() for one in to.visits()]
        logged = str([node.said("message.interrupted") for node in self.nodes])
        self.history.interrupted = {text for text, (_, message) in self.history.accepted.items()
                                    if message in logged}  # fmt: skip
        return self.history


def run_inside(options):
    """Runs one seed, and prints its findings. Returns the exit status."""
    folder = pathlib.Path(options.inside)
    os.environ.update(HOME=str(folder), XDG_CONFIG_HOME=str(folder), XDG_STATE_HOME=str(folder))
    trial = Trial(options.seed, folder)
    history = trial.run(options.faults.split(","), options.rounds)
    found = check(history)
    direct_count = list(history.direct.values()).count(200)
    print(f"seed {options.seed}: {len(history.accepted)} messages, {direct_count} direct ones, "
          f"{len(history.states)} status checks, {len(history.interrupted)} interrupted, "
          f"{time.monotonic() - trial.began:.0f} s")
    for kind, texts in sorted(found.items()):
        print(f"  {kind}: {len(set(texts))}, such as {' '.join(texts[:4])}")
    if len(history.accepted) < MESSAGES_MIN:
        print(f"  too few messages: {MESSAGES_MIN} are needed")
        return 1
    return 1 if set(found) - {UNAVOIDABLE} else 0


def why_not():
    """Returns why this machine cannot run a seed, or None if it can."""
    if shutil.which("nft") is None:
        return "nft is missing: install nftables"
    done = subprocess.run([*UNSHARE, "nft", "list", "ruleset"], capture_output=True, text=True,
                          check=False)  # fmt: skip
    return None if done.returncode == 0 else f"no namespaces here: {done.stderr.strip()}"


def run_seed(seed, *options):
    """Runs one seed in new namespaces. Returns whether it passed, and its report."""
    folder = tempfile.mkdtemp(prefix=f"aurora-history-{seed}-")
    words = [*UNSHARE, sys.executable, "-B", __file__, "--seed", str(seed), "--inside", folder]
    done = subprocess.run([*words, *options], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)  # fmt: skip
    if done.returncode != 0:
        return False, f"{done.stdout}  seed {seed} FAILED; its logs are in {folder}\n"
    shutil.rmtree(folder)
    return True, done.stdout


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds to run")
    parser.add_argument("--jobs", type=int, default=2 * os.cpu_count() + 1, help="seeds at once")
    parser.add_argument("--rounds", type=int, default=1, help="how often each fault occurs")
    parser.add_argument("--faults", default=",".join(FAULTS), help="default: %(default)s")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not set(options.faults.split(",")) <= set(FAULTS):
        parser.error(f"--faults: expected some of {','.join(FAULTS)}")
    if options.inside:
        return run_inside(options)
    if reason := why_not():
        parser.error(reason)
    more, passed = ["--faults", options.faults, "--rounds", str(options.rounds)], 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        seeds = range(options.seed, options.seed + options.seeds)
        for is_right, report in pool.map(lambda seed: run_seed(seed, *more), seeds):
            print(report, end="", flush=True)
            passed += is_right
    print(f"{passed} of {options.seeds} seeds passed")
    return 0 if passed == options.seeds else 1


if __name__ == "__main__":
    sys.exit(main())
