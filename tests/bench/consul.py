# SPDX-License-Identifier: Apache-2.0
"""Runs a cluster of Consul servers from conda-forge on the loopback interface.

    with consul_cluster(folder, 3) as agents:
        agents[0].register("web-1", "web")

The block runs in a network namespace of its own where that is permitted, so start everything that
talks to the servers inside the block.
"""

import contextlib
import json
import subprocess
import tempfile

import requests

import conda
from harness import free_port, wait_until
from measure import Missing
from own_network import own_loopback

VERSION = "1.7.3"
NAME = f"Consul {VERSION}"
START_TIMEOUT_S = 60


class Agent:
    """One Consul server. It has Consul's default timings, and contacts nothing but its cluster."""

    def __init__(self, program, folder, name, count, seed, settings, prefix=()):
        self.name = name
        ports = {port: free_port() for port in ("http", "serf_lan", "server")}
        self.http = f"127.0.0.1:{ports['http']}"
        self.gossip = f"127.0.0.1:{ports['serf_lan']}"
        self.session = requests.Session()
        self.session.trust_env = False
        home = tempfile.mkdtemp(prefix=f"{name}.", dir=folder)
        config = {
            "node_name": name,
            "server": True,
            "bootstrap_expect": count,
            "data_dir": f"{home}/data",
            "bind_addr": "127.0.0.1",
            "client_addr": "127.0.0.1",
            "ports": {**ports, "dns": -1, "serf_wan": -1},
            "retry_join": [seed.gossip] if seed else [],
            "retry_interval": "200ms",
            "disable_update_check": True,
            "disable_anonymous_signature": True,
            "disable_host_node_id": True,
            "limits": {"http_max_conns_per_client": 0},  # all clients have the same address
            "log_level": "err",
            **settings,
        }
        with open(f"{home}/consul.json", "w", encoding="utf-8") as file:
            json.dump(config, file)
        self.log_path = f"{home}/log"
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*prefix, program, "agent", "-config-file", f"{home}/consul.json"],
                env={"HOME": home, "CHECKPOINT_DISABLE": "1"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def request(self, method, path, body=None, timeout=10, **query):
        """Sends a request that must succeed. Returns the response."""
        response = self.session.request(
            method, f"http://{self.http}{path}", json=body, params=query, timeout=timeout
        )
        response.raise_for_status()
        return response

    def get(self, path, **query):
        return self.request("GET", path, **query).json()

    def register(self, instance, service, **more):
        """Registers an instance with this agent. `more` has further fields, such as `Check`."""
        body = {"ID": instance, "Name": service, "Address": "10.1.2.3", "Port": 9000, **more}
        self.request("PUT", "/v1/agent/service/register", body)

    def passing(self, service):
        """Returns the ids of the service's healthy instances."""
        found = self.get(f"/v1/health/service/{service}", passing="1")
        return {one["Service"]["ID"] for one in found}

    def is_leader(self):
        return self.get("/v1/agent/self")["Stats"]["consul"]["leader"] == "true"

    def sees_all(self, count):
        if self.process.poll() is not None:
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                raise RuntimeError(f"{self.name} has exited: {log.read()}")
        try:
            return len(self.get("/v1/catalog/nodes")) == len(self.get("/v1/status/peers")) == count
        except requests.RequestException:
            return False

    def kill(self):
        self.session.close()
        self.process.kill()
        self.process.wait()


@contextlib.contextmanager
def consul_cluster(folder, count=3, **settings):
    """Yields the servers, the leader first, once all of them have joined. `settings` are added to
    each server's configuration. Raises Missing if Consul cannot be installed."""
    program = conda.program("consul", VERSION)
    if program is None:
        raise Missing("consul", command="install micromamba, which downloads it from conda-forge")
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(PermissionError):
            stack.enter_context(own_loopback())
        agents = []
        for i in range(count):
            seed = agents[0] if agents else None
            agents.append(Agent(program, folder, f"consul-{i}", count, seed, settings))
            stack.callback(agents[-1].kill)
        for agent in agents:
            wait_until(lambda: agent.sees_all(count), START_TIMEOUT_S, f"{agent.name} has joined")
        yield sorted(agents, key=lambda agent: not agent.is_leader())
