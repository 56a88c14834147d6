# SPDX-License-Identifier: Apache-2.0
"""How long the clients of nginx, HAProxy and Traefik see a failing instance, with Aurora and with
Consul (tests/integration/dns/traffic.py).

Both run at the same time, in separate network namespaces, with the same check interval and the
same load balancer settings. Aurora's checks use keep-open, which Consul does not offer. The faults
are spread evenly over the check interval, and the rows are their means. host_faults.py adds the
failures of nodes and hosts.
"""

import concurrent.futures
import contextlib
import itertools
import os
import statistics
import subprocess
import threading
import time

import conda
import consul
import host_faults
from harness import wait_until
from host_faults import DOCUMENTED, SCRIPT
from measure import Missing, progress
from own_network import own_loopback
from table import row
from traffic import ADDRESSES, DNS_PORTS, PORTS, TIMEOUT_S, Aurora, Traffic, programs

INTERVAL_S = 2
# When a fault follows the last check, as a share of the interval. Each pair has a mean of one half,
# so a slow machine can stop after any pair.
PHASES = [(0.3, 0.7), (0.1, 0.9), (0.4, 0.6), (0.2, 0.8), (0.25, 0.75), (0.15, 0.85)]
FAULTS_S = 40  # no further pair of one kind of fault begins after this time
FAULTS = {"an instance fails its check": False, "an instance is killed": True}
HOST_FAILURES = "a host dies: failed requests"


class Consul:
    """Three servers, each of which has one instance in its configuration, unless `interval_s`
    is None."""

    domain, service = "service.consul", "web@consulcatalog"
    provider = 'consulCatalog: {endpoint: {address: "127.0.0.1:8501"}, refreshInterval: 100ms}'

    def __init__(self, folder, stack, interval_s):
        self.folder, self.agents = folder, []
        program = conda.program("consul", consul.VERSION)
        for i, address in enumerate(ADDRESSES):
            check = {"http": f"http://{address}:8080/health", "interval": f"{interval_s}s"}
            service = {"name": "web", "address": address, "port": 8080, "check": check}
            agent = consul.Agent(program, folder, f"consul-{i}", len(ADDRESSES), None, {
                "ports": {"http": 8501 + i, "serf_lan": 8311 + i, "server": 8321 + i,
                          "dns": DNS_PORTS[i], "serf_wan": -1},
                "retry_join": [f"127.0.0.1:{8311 + other}" for other in range(3) if other != i],
                "performance": {"raft_multiplier": 1},  # as recommended for production
                "services": [service] if interval_s else [],
            })  # fmt: skip
            agent.http = f"127.0.0.1:{8501 + i}"
            stack.callback(agent.kill)
            self.agents.append(agent)
        self._wait_joined()

    def _wait_joined(self):
        for agent in self.agents:
            wait_until(lambda: agent.sees_all(len(ADDRESSES)), TIMEOUT_S, f"{agent.name} joins")

    def restart(self, index):
        agent = self.agents[index]
        agent.process.terminate()
        agent.process.wait()
        with open(agent.log_path, "ab") as log:
            agent.process = subprocess.Popen(
                agent.process.args, env={"HOME": str(self.folder), "CHECKPOINT_DISABLE": "1"},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            )  # fmt: skip
        self._wait_joined()


class Lockstep:
    """Keeps both measurements in the same round, so that they see the same load on the machine."""

    def __init__(self):
        self.barrier = threading.Barrier(2, action=self._note_time)
        self.now = 0.0

    def _note_time(self):
        self.now = time.monotonic()

    def meet(self):
        """Waits for the other measurement. Returns the same time to both."""
        self.barrier.wait()
        return self.now


def faults(traffic, lockstep, is_crash):
    """Returns the results of as many faults as there is time for."""
    began, rounds = lockstep.meet(), []
    for pair in PHASES:
        if lockstep.meet() - began > FAULTS_S:
            break
        for phase in pair:
            rounds.append(traffic.fault(len(rounds) % 3, is_crash, phase * INTERVAL_S))
    return rounds


def measure(folder, registry_type, lockstep):
    """Returns the figures by row and load balancer."""
    folder.mkdir()
    figures = {}
    with contextlib.ExitStack() as stack:
        stack.enter_context(own_loopback())
        traffic = Traffic(folder, stack, registry_type, INTERVAL_S)
        for what, is_crash in FAULTS.items():
            rounds = faults(traffic, lockstep, is_crash)
            means = {name: statistics.mean(one[name] for one in rounds) for name in PORTS}
            figures[f"{what}: time until the last error (s)"] = means
            progress(f"{registry_type.__name__}: {what}: {len(rounds)} rounds")
        restarts = traffic.restart_nodes()
    for i, what in enumerate(["failed requests", "longest time that an instance is unused (s)"]):
        figures[f"nodes restart in turn: {what}"] = {name: restarts[name][i] for name in PORTS}
    return figures


def measure_outages(folder, registry_type, lockstep):
    """Like measure. Each node and each host fails once, in a new cluster."""
    rounds = {}
    for is_host, index in itertools.product((False, True), range(len(host_faults.HOSTS))):
        result = host_faults.outage(folder / f"outage-{is_host}-{index}", registry_type, index,
                                    is_host, lockstep.meet)
        progress(f"{registry_type.__name__}: load average {os.getloadavg()[0]:.1f}")
        for name, figures in result.items():
            for what, figure in figures.items():
                rounds.setdefault(what, {}).setdefault(name, []).append(figure)
    return {what: {name: statistics.mean(figures) for name, figures in by_name.items()}
            for what, by_name in rounds.items()}


def side_by_side(function, folder, kinds):
    """Runs a measurement for both registries at once. Returns both results."""
    lockstep = Lockstep()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        runs = [pool.submit(function, folder / kind.__name__, kind, lockstep) for kind in kinds]
        concurrent.futures.wait(runs, return_when=concurrent.futures.FIRST_EXCEPTION)
        lockstep.barrier.abort()  # after a failure, the other side must not wait
    for error in (run.exception() for run in runs):
        if isinstance(error, PermissionError):
            raise Missing("network namespaces", command="run this as root")
        if error is not None and not isinstance(error, threading.BrokenBarrierError):
            raise error
    return [run.result() for run in runs]


def demand_of(what):
    return "value <= 0" if "failed requests" in what and what != HOST_FAILURES else "ratio <= 1"


def rows_of(ours, theirs):
    return [
        row(f"{name}, {what}", ours[what][name], theirs[what][name], consul.NAME, demand_of(what))
        for what in ours
        for name in PORTS
    ]


def outage_rows(folder):
    ours, theirs = side_by_side(measure_outages, folder, (host_faults.Aurora, host_faults.Consul))
    failed, what = ours[HOST_FAILURES], f"{SCRIPT}, {HOST_FAILURES}"
    return [*rows_of(ours, theirs),
            row(what, failed[SCRIPT], failed[DOCUMENTED], DOCUMENTED, "ratio <= 1"),
            row(what, failed[SCRIPT], failed["HAProxy"], "HAProxy, DNS every 0.1 s")]


def balancing(folder, _seconds):
    if programs() is None or conda.program("consul", consul.VERSION) is None:
        raise Missing("consul", command="install micromamba, which downloads it from conda-forge")
    return rows_of(*side_by_side(measure, folder, (Aurora, Consul))) + outage_rows(folder)
