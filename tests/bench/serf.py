# SPDX-License-Identifier: Apache-2.0
"""A cluster of Serf agents with the profile for local networks, controlled through their RPC.

Answers are not decoded, only searched for the expected text. Agents delay their event streams for a
second to combine events, so their member lists are polled instead.
"""

import calendar
import re
import shutil
import signal
import socket
import subprocess
import time

from harness import free_port, wait_until
from measure import Missing

START_TIMEOUT_S = 120
SILENCE_S = 1
ANSWER_TIMEOUT_S = 10
ALIVE, FAILED = b"\xa6Status\xa5alive", b"\xa6Status\xa6failed"
NOBODY = b"\xa7Members\x90"
INTERVAL_S = 10  # how often Serf's agents report their counters
SENT = re.compile(
    r"^\[(\S+ \S+) \+0000 UTC\]\[C\] '[^']*memberlist\.udp\.sent': .*? Sum: ([0-9.]+)",
    re.M,
)


def pack(value):
    """Encodes a value as MessagePack, as far as requests need it."""
    if isinstance(value, dict):
        items = b"".join(pack(key) + pack(item) for key, item in value.items())
        return bytes([0x80 | len(value)]) + items
    if isinstance(value, list):
        return bytes([0x90 | len(value)]) + b"".join(map(pack, value))
    if isinstance(value, int):
        return bytes([value])
    text = value.encode()
    return bytes([0xA0 | len(text)]) + text


class Agent:
    def __init__(self, name, folder):
        self.name = name
        self.folder = folder
        self.gossip = None
        self.process = None
        self.seed = None
        self.asking = None

    def start(self, seed=None):
        """Starts the agent on free ports, since other programs may have taken its previous ones."""
        self.seed = seed
        self.gossip, rpc = (f"127.0.0.1:{free_port()}" for _ in range(2))
        command = ["serf", "agent", "-node", self.name, "-bind", self.gossip, "-rpc-addr", rpc]
        command += ["-profile", "lan", "-log-level", "err"]
        command += ["-retry-join", seed.gossip, "-retry-interval", "1s"] if seed else []
        host, port = rpc.split(":")
        self.rpc = (host, int(port))
        with open(self.folder / f"{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)

    def is_up(self):
        """Returns whether the agent answers. If it has ended because a port was taken, it is
        started again."""
        if self.process.poll() is not None:
            self.start(self.seed)
        return self.sees_alive(1)

    def log(self):
        return (self.folder / f"{self.name}.log").read_text(errors="replace")

    def connect(self):
        connection = socket.create_connection(self.rpc, 5)
        connection.sendall(pack({"Command": "handshake", "Seq": 0}) + pack({"Version": 1}))
        return connection

    def tell(self, command, body=None):
        """Sends a command without waiting for the answer. Returns the connection, which the caller
        closes."""
        connection = self.connect()
        connection.sendall(pack({"Command": command, "Seq": 1}) + (pack(body) if body else b""))
        return connection

    def sees_alive(self, count):
        """Returns whether the agent sees this many members alive."""
        try:
            with self.tell("members") as connection:
                return has_all(connection, ALIVE, count)
        except OSError:
            return False

    def says(self, member, wanted, unwanted):
        """Asks the agent for the members that match the filter `member`. Reads until the answer
        contains the bytes `wanted` or `unwanted`, and returns whether it was `wanted`."""
        if self.asking is None:
            self.asking = self.connect()
            self.asking.settimeout(ANSWER_TIMEOUT_S)
        self.asking.sendall(pack({"Command": "members-filtered", "Seq": 2}) + pack(member))
        answer = b""
        while True:
            chunk = self.asking.recv(1 << 16)
            if not chunk:
                raise RuntimeError(f"{self.name} has closed its connection")
            answer += chunk
            if wanted in answer or unwanted in answer:
                return wanted in answer

    def kill(self):
        if self.asking:
            self.asking.close()
            self.asking = None
        self.process.kill()
        self.process.wait()


def pause():
    time.sleep(0.01)


def has_all(connection, text, count):
    """Returns whether `text` arrives this many times before a pause."""
    connection.settimeout(SILENCE_S)
    answer = b""
    while answer.count(text) < count:
        chunk = connection.recv(1 << 20)
        if not chunk:
            return False
        answer += chunk
    return True


class SerfCluster:
    """Agents that all see each other, used as `with SerfCluster(folder, 30) as cluster`."""

    def __init__(self, folder, count):
        if shutil.which("serf") is None:
            raise Missing("serf", "serf")
        self.agents = [Agent(f"serf-{i:03d}", folder) for i in range(count)]

    def __enter__(self):
        try:
            self.start(self.agents[:1], None)
            self.start(self.agents[1:], self.agents[0])
            self.wait_all_alive()
        except BaseException:
            self.__exit__()
            raise
        return self

    @staticmethod
    def start(agents, seed):
        for agent in agents:
            agent.start(seed)
        for agent in agents:
            wait_until(agent.is_up, START_TIMEOUT_S, f"{agent.name} answers")

    def __exit__(self, *_):
        for agent in self.agents:
            if agent.process:
                agent.kill()

    def wait_all_alive(self):
        count = len(self.agents)
        for agent in self.agents:
            wait_until(lambda: agent.sees_alive(count), START_TIMEOUT_S, "all agents alive")

    @staticmethod
    def wait_said(among, member, wanted, unwanted):
        """Waits until says() is true for all these agents. Polling them one after the other costs
        little, and still ends when the slowest one agrees."""
        for agent in among:
            wait_until(
                lambda: agent.says(member, wanted, unwanted) or pause(), START_TIMEOUT_S, wanted
            )

    def wait_tag(self, value):
        tagged = {"Tags": {"v": value}, "Status": "", "Name": ""}
        self.wait_said(self.agents, tagged, value.encode(), NOBODY)

    def wait_failed(self, victim):
        others = [agent for agent in self.agents if agent is not victim]
        named = {"Tags": {}, "Status": "", "Name": victim.name}
        self.wait_said(others, named, FAILED, ALIVE)

    def sent_per_second(self, since_s, until_s):
        """Returns the UDP payload per second that each agent sent, for the complete intervals
        between these wall-clock times."""
        for agent in self.agents:
            agent.process.send_signal(signal.SIGUSR1)  # makes the agent print its counters
        found, _ = wait_until(lambda: self.sums(since_s, until_s), 10, "the agents' counters")
        return found

    def sums(self, since_s, until_s):
        means = []
        for agent in self.agents:
            sums = parse_sent(agent.log(), since_s, until_s)
            if not sums:
                return None
            means.append(sum(sums) / len(sums) / INTERVAL_S)
        return means


def parse_sent(log, since_s, until_s):
    """Returns the bytes sent in each complete interval, from the counters in an agent's log."""
    sums = {}
    for text, total in SENT.findall(log):
        begin_s = calendar.timegm(time.strptime(text, "%Y-%m-%d %H:%M:%S"))
        if begin_s >= since_s and begin_s + INTERVAL_S <= until_s:
            sums[begin_s] = float(total)
    return list(sums.values())
