# SPDX-License-Identifier: Apache-2.0
"""Starts, queries, stops and disturbs real aurora-node processes on loopback.

Ports are never fixed: each node binds port 0 and writes the chosen ones to DATA/ports.json. Tests
do not sleep, but wait for a condition, with a time limit.

Each cluster has its own name. A node that a test starts without this module needs `--cluster` with
that name to join it.
"""

import contextlib
import errno
import fcntl
import hashlib
import json
import os
import pathlib
import re
import secrets
import signal
import socket
import subprocess
import time

import requests

import crashes
import user_settings

# Here, and not in conftest.py, so that it also covers the scripts that start nodes.
user_settings.remove()

BUILD = pathlib.Path(os.environ.get("AURORA_BUILD", "build")).resolve()
NODE = pathlib.Path(os.environ.get("AURORA_TEST_NODE", BUILD / "aurora-node")).resolve()
AURORA = BUILD / "aurora"
START_TIMEOUT_S = 15
# A node's cluster without --cluster. Saved data and mock members are signed for this name.
DEFAULT_CLUSTER = "aurora"
LOOPBACK = r"(127\..*|\[?::1]?|localhost|lo)?:?\d*"  # a value of --bind or --http
# Below the ports that Linux assigns to connections and for port 0, and below Kubernetes' NodePorts.
FREE_PORTS = range(21000, 30000)
RESERVATIONS_MAX = 64  # per process; each needs a file descriptor
port_reservations = []

# Connections (from the `websockets` package) that each test aborts at its end, because closing them
# properly may take 10 s.
left_open = []


class TimedOut(AssertionError):
    """A condition did not become true in time."""


def wait_until(condition, timeout_s, what):
    """Polls until condition() is truthy. Returns (its value, seconds that it took)."""
    started = time.monotonic()
    last_error = None
    while True:
        try:
            value = condition()
            if value:
                return value, time.monotonic() - started
        except requests.RequestException as error:
            last_error = error
        if time.monotonic() - started > timeout_s:
            raise TimedOut(f"not within {timeout_s} s: {what}; last error: {last_error}")
        # Polling takes CPU time from other tests, so poll less often the longer it takes.
        time.sleep(min(0.15, 0.005 + (time.monotonic() - started) / 10))


def free_port():
    """Returns a port that is free for UDP and TCP, for programs that cannot bind port 0. Such a
    program can take seconds to start, so an abstract socket reserves the port among test processes.
    """
    while True:
        port = secrets.choice(FREE_PORTS)  # tests seed `random`
        reservation = socket.socket(socket.AF_UNIX)
        with socket.socket(type=socket.SOCK_DGRAM) as udp, socket.socket() as tcp:
            try:
                reservation.bind(f"\0aurora-test-port-{port}")
                udp.bind(("127.0.0.1", port))
                tcp.bind(("127.0.0.1", port))
            except OSError as error:
                reservation.close()
                if error.errno != errno.EADDRINUSE:
                    raise
                continue
        port_reservations.append(reservation)
        if len(port_reservations) > RESERVATIONS_MAX:
            port_reservations.pop(0).close()
        return port


def ended(*words, **options):
    """Runs a program that may fail. Returns its `returncode`, `stdout` and `stderr`."""
    usual = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True, "timeout": 60}
    return subprocess.run(list(map(str, words)), check=False, **{**usual, **options})


def run(*words, status=0, **options):
    """Runs a program that must exit with `status`. Returns its output, or if `status` is not 0, its
    errors."""
    done = ended(*words, **{"timeout": 900, **options})
    assert done.returncode == status, f"{words}\n{done.stdout[-9000:]}{done.stderr[-9000:]}"
    return done.stdout if status == 0 else done.stderr


@contextlib.contextmanager
def alone_in(folder):
    """Makes the folder, and waits until no other test process works in it. For what several tests
    need, but only the first should build or install."""
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def environment(**variables):
    """Returns these variables and the inherited ones, without those that configure Aurora."""
    others = {name: text for name, text in os.environ.items() if "AURORA" not in name}
    return {**others, **variables}


def aurora(*words, status=0, **variables):
    """Runs the command line. It finds its node only by its arguments or these variables."""
    return run(AURORA, *words, status=status, env=environment(**variables)).strip()


def own_user_name():
    """Returns a node's name for the user who runs the tests. Nodes read only /etc/passwd, and have
    no name for `nobody`, who stands for all users outside a container."""
    uid = os.geteuid()
    rows = [line.split(b":") for line in pathlib.Path("/etc/passwd").read_bytes().splitlines()]
    names = [os.fsdecode(row[0][:32]) for row in rows if row[2:3] == [b"%d" % uid]]
    return "" if uid == 65534 else next(iter(names), f"user {uid}")


def secret_file(path, text):
    """Writes a file that only its owner can read, since nodes refuse others. Returns its path."""
    path.write_text(text)
    path.chmod(0o600)
    return str(path)


def signal_twice(process):
    """Delivers SIGTERM and SIGINT together. A node might have left its cluster and exited before a
    second signal that follows later."""
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED)
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGCONT):
        process.send_signal(number)


def cluster_name_of(folder):
    """Nodes keep contacting the address of a dead seed. If a node of another test gets that port,
    only different names keep the two clusters from merging."""
    return "test-" + hashlib.sha256(os.fsencode(os.path.abspath(folder))).hexdigest()[:12]


def names_cluster(options):
    """Returns true if these options of a node, or their configuration file, name its cluster."""
    files = [pathlib.Path(path) for name, path in zip(options, options[1:]) if name == "--config"]
    return "--cluster" in options or any(
        re.search(rb"(?m)^\s*cluster\s*=", file.read_bytes()) for file in files if file.is_file()
    )


def is_exposed(options):
    """Returns true if a node with these options starts only with --access. A configuration file
    must decide that itself."""
    options = [part for word in options for part in str(word).split("=", 1)]

    def leaves_loopback(option):
        values = [value for name, value in zip(options, options[1:]) if name == option]
        hosts = [host.strip() for value in values for host in value.split(",")]
        return not all(re.fullmatch(LOOPBACK, host) for host in hosts)

    return not {"--access", "--config"} & set(options) and (
        leaves_loopback("--http") or (leaves_loopback("--bind") and "--key-file" not in options)
    )


class Node:
    """One aurora-node: its process, folder and addresses."""

    def __init__(self, name, folder, options=(), prefix=()):
        self.name = name
        self.folder = pathlib.Path(folder)
        self.data = self.folder / name
        self.cluster_name = cluster_name_of(folder)
        self.options = list(options)
        self.prefix = list(prefix)
        self.program = NODE
        self.process = None
        self.session = requests.Session()
        self.session.trust_env = False  # searching for proxy settings is slower than a request

    def start(self, seeds=(), wait=True):
        self.seeds = list(seeds)
        self.data.mkdir(parents=True, exist_ok=True)
        ports = self.data / "ports.json"
        if ports.exists():
            ports.unlink()
        command = [
            *self.prefix,
            str(self.program),
            "--name",
            self.name,
            "--data",
            str(self.data),
            *self.options,
        ]
        if not names_cluster(self.options):
            command += ["--cluster", self.cluster_name]
        if "--bind" not in self.options:
            command += ["--bind", "127.0.0.1:0"]
        if "--http" not in self.options:
            command += ["--http", "127.0.0.1:0"]
        if is_exposed(self.options):
            command += ["--access", "open"]
        for seed in seeds:
            command += ["--seed", seed if isinstance(seed, str) else seed.gossip]
        with open(self.folder / f"{self.name}.log", "ab") as log:
            offset = os.fstat(log.fileno()).st_size
            self.process = subprocess.Popen(
                command, stdout=log, stderr=log, stdin=subprocess.DEVNULL
            )
        crashes.watch(self.process, pathlib.Path(log.name), offset)
        self.spawned = time.monotonic()
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self):
        def ready():
            if self.process.poll() is not None:
                raise AssertionError(
                    f"{self.name} ended with {self.process.returncode}:\n{self.log()}"
                )
            path = self.data / "ports.json"
            return path.exists() and json.loads(path.read_text() or "null")

        found, _ = wait_until(ready, START_TIMEOUT_S, f"{self.name} is ready")
        self.gossip = found["gossip"]
        self.http = found["http"]

    def wait_converged(self, timeout_s=10):
        """Waits until the node has converged, or has all that it can get while a seed or a saved
        member is missing. Returns the node, so that calls can be chained."""

        def has_converged():
            status = self.status()
            if status["converged"] or "incomplete_because" not in status:
                return status["converged"]
            return status["ready"] and not (status["cut_off"] or status["catching_up_since"])

        wait_until(has_converged, timeout_s, f"{self.name} is converged")
        return self

    def _is_log_written(self):
        """A thread of its own writes the log, and sleeps only when it has no lines left."""
        for path in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/stat"):
            if re.search(r"\(aurora-log\) [RD] ", path.read_text()):
                return False
        return True

    def log(self):
        """Returns the log, including the lines about everything that the node has already done."""
        if self.is_running():
            # The process may end meanwhile, or never stop logging.
            with contextlib.suppress(OSError, TimedOut):
                wait_until(self._is_log_written, 2, "the log is written")
        return (self.folder / f"{self.name}.log").read_text(errors="replace")

    def said(self, event):
        """Returns the lines of the node's log about this event."""
        return [line for line in self.log().splitlines() if f" {event}: " in line]

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        """Kills the process, so that it cannot say goodbye to other nodes."""
        self.process.kill()
        self.process.wait()

    def stop(self, timeout_s=5):
        """Sends SIGTERM, so the node leaves the cluster first. Returns the exit status."""
        if self.is_running():
            self.process.send_signal(signal.SIGTERM)
        return self.process.wait(timeout_s)

    def freeze(self):
        """Stops all threads, and waits until they have stopped: on a busy machine that takes a
        while."""
        self.process.send_signal(signal.SIGSTOP)
        threads = pathlib.Path(f"/proc/{self.process.pid}/task")

        def stopped():
            said = [path.read_text() for path in threads.glob("*/stat")]
            return all(text.rpartition(")")[2].split()[0] == "T" for text in said)

        wait_until(stopped, 10, f"{self.name} stands still")

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def replace(self, program):
        """Restarts the node as another version, with the same folder and addresses, like an
        upgrade."""
        assert self.stop() == 0, f"{self.name} does not stop:\n{self.log()}"
        if "--bind" not in self.options:
            self.options += ["--bind", self.gossip, "--http", self.http]
        self.program = program
        return self.start(self.seeds)

    # --- HTTP requests to the node ---

    def dial(self, timeout_s=5):
        """Opens a TCP connection to the HTTP port."""
        return socket.create_connection(self.http.rsplit(":", 1), timeout_s)

    def url(self, path):
        scheme = "https" if "--tls-cert" in self.options else "http"
        return f"{scheme}://{self.http}{path}"

    def get(self, path, **arguments):
        return self.session.get(self.url(path), timeout=5, **arguments)

    def post(self, path, body, **arguments):
        return self.session.post(self.url(path), json=body, timeout=5, **arguments)

    def register(self, peer_id, archetypes=("pepino",), port=9000, address="198.51.100.7", **more):
        return self.post(
            "/register",
            {
                "peer_id": peer_id,
                "address": address,
                "port": port,
                "archetypes": list(archetypes),
                "metadata": {},
                **more,
            },
        )

    def heartbeat(self, peer_id):
        return self.post("/heartbeat", {"peer_id": peer_id})

    def peers(self, **query):
        """Returns the matching peers by ID, including those that should get no traffic."""
        added = {} if {"health", "with_health", "serving"} & set(query) else {"health": "any"}
        peers = self.get("/discover", params={**query, **added}).json().get("peers", [])
        return {peer["peer_id"]: {key: peer[key] for key in peer if key not in added}
                for peer in peers}

    def wait_saved(self, peer_id, timeout_s=5):
        """Waits until the snapshot contains the peer's lease. Returns the seconds."""
        snapshot = self.data / "snapshot"

        def saved():
            return snapshot.exists() and peer_id.encode() in snapshot.read_bytes()

        return wait_until(saved, timeout_s, f"{peer_id} is on {self.name}'s disk")[1]

    def members(self):
        return {
            member["name"]: member["state"] for member in self.get("/v1/members").json()["members"]
        }

    def status(self):
        return self.get("/v1/status").json()

    def sees_alive(self, names):
        members = self.members()
        return all(members.get(name) == "alive" for name in names)

    def metric(self, name):
        """Returns the sum of a metric over its labels."""
        total = 0.0
        for line in self.get("/metrics").text.splitlines():
            if line.split("{")[0].split(" ")[0] == name:
                total += float(line.rsplit(" ", 1)[1])
        return total


class Cluster:
    """Nodes that all join through the first one."""

    def __init__(self, folder, options=()):
        self.folder = folder
        self.name = cluster_name_of(folder)
        self.options = list(options)
        self.program = NODE
        self.nodes = []

    def add(self, name, options=(), seeds=None, wait=True, prefix=()):
        node = Node(name, self.folder, [*self.options, *options], prefix)
        node.program, node.cluster_name = self.program, self.name
        chosen = seeds if seeds is not None else self.nodes[:1]
        self.nodes.append(node)
        return node.start(chosen, wait)

    def start(self, count, wait=True):
        """Starts nodes n0, n1, ... and waits until each sees all others. Returns them."""
        for i in range(count):
            self.add(f"n{i}", wait=i == 0)
        for node in self.nodes:
            node.wait_ready()
        if wait:
            self.wait_all_alive()
        return self.nodes

    def running(self):
        return [node for node in self.nodes if node.is_running()]

    def wait_all_alive(self, timeout_s=15):
        nodes = self.running()
        names = [node.name for node in nodes]
        _, took = wait_until(
            lambda: all(node.sees_alive(names) for node in nodes),
            timeout_s,
            "every node sees every other alive",
        )
        for node in nodes:
            node.wait_converged(timeout_s)
        return took

    def metric(self, name):
        """Returns the metric's sum over all nodes."""
        return sum(node.metric(name) for node in self.nodes)

    def wait_everywhere(self, condition, timeout_s, what):
        """Waits until condition(node) holds at every running node."""
        return wait_until(lambda: all(condition(node) for node in self.running()), timeout_s, what)[
            1
        ]

    def wait_views_equal(self):
        def equal():
            views = {node.get("/discover").headers["X-Aurora-View"] for node in self.running()}
            return len(views) == 1

        return wait_until(equal, 15, "all views are equal")[1]

    def close(self):
        for node in self.nodes:
            if node.is_running():
                node.process.send_signal(signal.SIGCONT)
                node.process.kill()
                node.process.wait()
        crashes.assert_none()
