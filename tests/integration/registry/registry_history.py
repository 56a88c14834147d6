#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Runs clients against real nodes under faults, and compares the registry with what they were told.

    registry_history.py --passes 5               # all faults; about 4 minutes per pass
    registry_history.py --upgrade-from 1.11.0    # a rolling upgrade to this build, and a rollback
    registry_history.py --system consul          # the same clients and faults against Consul
    registry_history.py --check history.jsonl    # checks the history of an earlier run again

Clients behind nginx register, update, renew, read and deregister peers, and each node has a
watcher. While a client writes, an operator changes the same peer's maintenance or health. After
each fault, clients only send heartbeats. Once all nodes have converged, their lists are sampled
twice. registry_check.py defines the anomalies. A lasting one fails the run, and so does a stale
read or a false 404 without a fault, unless it is printed with a known limit in brackets. Transient
anomalies during a fault are only counted.

With --upgrade-from and --faults, the faults also occur between the steps of the upgrade.

The seed fixes the faults and the clients' choices, but not their timing. The logs and the history
of a failed run are kept. It runs in its own network namespace, and needs root, nftables and nginx.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from harness import NODE, TimedOut, aurora, wait_until
from partitions import Unavailable, private_network
from registry_check import INCONSISTENCIES, LASTING, Checker
from registry_clients import Client, Operator, Recording, Watcher, discover, reports_at, request
from registry_consul import Consul
from releases import PREVIOUS, program

# A number is a duration in seconds, or for `loss`, a percentage of packets.
FAULTS = ("none", "kill", "kill-wipe", "term", "kill-all", "pause-3", "pause-15", "isolate-4",
          "isolate-15", "one-way", "bridge", "loss-30", "isolate-kill", "replace")  # fmt: skip
CALM_S = 4  # before each fault
SETTLE_S = 4  # from convergence to the first sample
RECOVERY_MAX_S = 60
AUDIT_INTERVAL_S = 0.5
NGINX = """
daemon off; master_process off; pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi; scgi_temp_path scgi;
    upstream nodes {{ {servers} keepalive 64; }}
    server {{
        listen {address};
        location / {{
            proxy_pass http://nodes;
            proxy_http_version 1.1;
            proxy_set_header Connection "";
            proxy_set_header Host $http_host;
            proxy_next_upstream error;
            proxy_read_timeout 2s;
            add_header X-Upstream $upstream_addr always;
        }}
    }}
}}
"""


@contextlib.contextmanager
def load_balancer(network, health_path):
    """Runs nginx with round robin in front of the nodes, and yields its address."""
    nginx = shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")
    if nginx is None:
        raise Unavailable("nginx is missing: install nginx")
    address, config = f"127.0.0.1:{network.reserve_port()}", network.folder / "nginx.conf"
    servers = " ".join(f"server {node.http} fail_timeout=2s;" for node in network.nodes)
    config.write_text(NGINX.format(servers=servers, address=address))
    words = [nginx, "-p", network.folder, "-e", "nginx.log", "-c", config]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL) as process:
        try:
            wait_until(lambda: request(address, "GET", health_path)[0] == 200, 10, "nginx is up")
            yield address
        finally:
            process.kill()


def eventually(condition, timeout_s):
    with contextlib.suppress(TimedOut):
        return bool(wait_until(condition, timeout_s, "")[0])
    return False


class Aurora:
    """Everything that differs between the systems under test."""

    client, watcher, discover = Client, Watcher, staticmethod(discover)
    health_path = "/health"

    def start(self, network, count):
        return network.start(count)

    def reports(self, node):
        return reports_at(node.http)

    def member_count(self, node):
        return sum(each["state"] == "alive" for each in node.get("/v1/members").json()["members"])

    def digest(self, node):
        return node.status()["view"]


class Trial:
    def __init__(self, system, network, options):
        self.system, self.network, self.options = system, network, options
        self.random, self.recording = random.Random(options.seed), Recording()
        self.nodes = system.start(network, options.nodes)
        self.first_program = network.program
        self.watchers = [system.watcher(self.recording, number, node.http)
                         for number, node in enumerate(self.nodes)]  # fmt: skip

    # --- Faults ---

    def crash(self, node):
        self.recording.add("crash")
        node.kill()

    def restart(self, fault, node):
        if fault == "term":
            node.stop(30)
        elif fault == "kill":
            self.crash(node)
        else:
            node.kill()
        if fault == "kill-wipe":
            shutil.rmtree(node.data)
        time.sleep(self.random.choice([0.2, 2, 6]))
        self.network.launch(node)

    def replace(self, nodes):
        """The second node deregisters orphans of the first, and then both are forgotten."""
        ids = [node.status()["id"] for node in nodes]
        for node in nodes:
            time.sleep(2)
            node.stop(30)
            shutil.rmtree(node.data)
        for survivor, member in itertools.product(self.network.running(), ids):
            aurora("forget", member, "--data", survivor.data)
        self.network.launch(*nodes)

    def disturb(self, fault, node):
        network, others = self.network, [other for other in self.nodes if other is not node]
        name, _, number = fault.rpartition("-")
        if fault == "none":
            time.sleep(12)
        elif fault in ("upgrade", "rollback"):
            node.stop(30)
            node.program = NODE if fault == "upgrade" else self.first_program
            network.launch(node)
        elif fault in ("kill", "kill-wipe", "term"):
            self.restart(fault, node)
        elif fault == "replace":
            self.replace([node, *others[1:2]])
        elif fault == "kill-all":
            network.kill(*self.nodes)
            network.launch(*self.nodes)
        elif fault == "isolate-kill":  # the isolated node misses the last changes of a dead one
            network.isolate(node)
            time.sleep(2)
            self.crash(others[0])
            network.heal()
            time.sleep(6)
            network.launch(others[0])
        elif name == "pause":
            node.freeze()
            time.sleep(int(number))
            node.thaw()
        elif name == "isolate":
            network.isolate(node)
            time.sleep(int(number))
        elif fault == "one-way":  # the node can send, but receives nothing
            for other in others:
                network.drop(other, node)
            time.sleep(8)
        elif fault == "bridge":  # two nodes reach each other only through the rest
            network.drop(node, others[0])
            network.drop(others[0], node)
            time.sleep(8)
        elif name == "loss":
            for sender, recipient in itertools.permutations(self.nodes, 2):
                network.drop(sender, recipient, int(number))
            time.sleep(10)
        network.heal()

    def schedule(self):
        """Yields each fault of one pass, with its node."""
        steps = [None]
        if self.options.upgrade_from:
            steps = itertools.product(("upgrade", "rollback"), self.nodes)
        for step in steps:
            if step is not None:
                yield step
            for fault in self.options.faults:
                yield fault, self.random.choice(self.nodes)

    # --- Observing the nodes ---

    def lists(self):
        return [self.system.discover(node.http) for node in self.nodes]

    def audit(self):
        while not self.recording.is_over.wait(AUDIT_INTERVAL_S):
            self.recording.add("audit", lists=self.lists())

    def is_whole(self):
        """Counts members, since a node that has lost its disk leaves a dead one of its name."""
        if any(self.system.member_count(node) != len(self.nodes) for node in self.nodes):
            return False
        return None not in self.lists()

    def digests_match(self):
        """The digest also covers what the lists do not show, such as each peer's home node."""
        return len({self.system.digest(node) for node in self.nodes}) == 1

    def sample(self):
        return {"began": self.recording.now(), "lists": self.lists(),
                "reports": [self.system.reports(node) for node in self.nodes],
                "watched": [dict(watcher.peers) for watcher in self.watchers]}  # fmt: skip

    def run_round(self, fault, node):
        time.sleep(CALM_S)
        self.recording.add("fault", name=fault, node=self.nodes.index(node), clock=time.time())
        self.disturb(fault, node)
        self.recording.may_write.clear()
        ended = self.recording.now()
        is_whole = eventually(self.is_whole, RECOVERY_MAX_S)
        self.recording.add("healed", ended=ended, is_whole=is_whole)
        time.sleep(SETTLE_S)
        digests_match = eventually(self.digests_match, 3)
        first = self.sample()
        time.sleep(1)
        exited = [each.name for each in self.nodes if not each.is_running()]
        self.recording.add("checkpoint", samples=[first, self.sample()], exited=exited,
                           digests_match=digests_match)  # fmt: skip
        self.recording.may_write.set()

    def run(self, addresses):
        """Returns the history."""
        options, recording = self.options, self.recording
        recording.add("setup", nodes=len(self.nodes), http=[node.http for node in self.nodes],
                      system=options.system)  # fmt: skip
        is_sticky = options.via == "sticky"
        clients = [self.system.client(recording, options.seed, number, addresses, is_sticky)
                   for number in range(options.clients)]  # fmt: skip
        if options.system == "aurora":
            for number, client in enumerate(clients):
                client.operator = Operator(recording, options.seed, number, addresses)
        tasks = [self.audit, *(each.run for each in self.watchers + clients)]
        with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
            threads = [pool.submit(task) for task in tasks]
            try:
                for _ in range(options.passes):
                    for fault, node in self.schedule():
                        self.run_round(fault, node)
                history = sorted(recording.events, key=lambda event: event["time"])
            finally:
                recording.is_over.set()
                recording.may_write.set()
                self.network.close()  # ends the watchers' requests
        for thread in threads:
            thread.result()
        return history


def record(options, folder):
    with contextlib.ExitStack() as stack:
        first_program = program(PREVIOUS) if options.upgrade_from else NODE
        system = Consul() if options.system == "consul" else Aurora()  # may need the real network
        network = stack.enter_context(private_network(folder))
        network.program = first_program
        trial = Trial(system, network, options)
        addresses = [node.http for node in network.nodes]
        if options.via == "nginx":
            addresses = [stack.enter_context(load_balancer(network, system.health_path))]
        history = trial.run(addresses)
    (folder / "history.jsonl").write_text("".join(json.dumps(event) + "\n" for event in history))
    return history


def judge(history, options):
    """Prints the anomalies, and returns those that fail the run."""
    checker = Checker(history).run()
    violations = checker.violations()
    if options.strict:
        violations = [each for each in checker.anomalies
                      if each.kind in (*LASTING, *INCONSISTENCIES)]  # fmt: skip
    print(checker.summary())
    for each in violations:
        print(f"FAILED at {each.time} s ({each.fault}): {each.kind}: {each.peer or 'all peers'}")
    return violations


def parse(words):
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--system", choices=("aurora", "consul"), default="aurora")
    add("--seed", type=int, default=1)
    add("--passes", type=int, default=1, help="how often each fault occurs")
    add("--faults", type=lambda text: text.split(","), help=f"default: {','.join(FAULTS)}")
    add("--via", choices=("nginx", "random", "sticky"), default="nginx",
        help="without nginx, clients use a random node for each request, or stay with one")
    add("--nodes", type=int, default=3)
    add("--clients", type=int, default=40)
    add("--upgrade-from", choices=[PREVIOUS.version])
    add("--strict", action="store_true", help="also fail on known limits")
    add("--keep", action="store_true", help="keep the logs and the history of a run that passes")
    add("--check", type=pathlib.Path, metavar="FILE", help="only check this history")
    options = parser.parse_args(words)
    faults = [each for each in FAULTS if each != "replace" or options.system == "aurora"]
    if options.faults is None:
        options.faults = [] if options.upgrade_from else faults
    if not set(options.faults) <= set(faults):
        parser.error(f"--faults: expected some of {','.join(faults)}")
    if options.upgrade_from and options.system != "aurora":
        parser.error("--upgrade-from works only with --system aurora")
    if options.nodes < 2 or options.passes < 1 or options.clients < 1:
        parser.error("a run needs at least two nodes, one pass and one client")
    return options


def main():
    options = parse(sys.argv[1:])
    if options.check:
        history = [json.loads(line) for line in options.check.read_text().splitlines()]
        return 1 if judge(history, options) else 0
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the nodes are stopped
    folder = pathlib.Path(tempfile.mkdtemp(prefix=f"aurora-registry-history-{options.seed}-"))
    print(f"seed {options.seed}; the logs are in {folder}", flush=True)
    try:
        violations = judge(record(options, folder), options)
    except Unavailable as error:
        print(error, file=sys.stderr)
        return 2
    if not violations and not options.keep:
        shutil.rmtree(folder)
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
