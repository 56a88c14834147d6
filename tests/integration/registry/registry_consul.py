# SPDX-License-Identifier: Apache-2.0
"""Runs the clients and faults of registry_history.py against Consul servers, for comparison.

A peer is a key that a session with a TTL holds. That is Consul's only lease that any server can
renew: a service's TTL check can be renewed only at the agent that has registered it.
"""

import base64
import json
import subprocess
import uuid

import conda
from harness import Node, wait_until
from partitions import Unavailable, host_of
from registry_clients import NO_RESPONSE, NOT_SENT, Client, Watcher, request

VERSION = "1.7.3"  # as in tests/bench/consul.py
START_TIMEOUT_S = 60
# By default, a session belongs to the agent that has created it, and Consul destroys the session if
# that agent fails or leaves the catalogue. The clients do not run on the servers, so their sessions
# belong to an external node without health checks.
CLIENT_NODE = "clients"


def versions_of(status, body):
    """Returns each peer's version from the response to a recursive read, or None if that failed."""
    if status not in (200, 404):
        return None
    return {entry["Key"].rpartition("/")[2]: int(base64.b64decode(entry["Value"]))
            for entry in json.loads(body or b"[]")}  # fmt: skip


def discover(address, archetype="all"):
    """Reads in Consul's default consistency mode, in which the leader responds."""
    prefix = "peers/" if archetype == "all" else f"peers/{archetype}/"
    status, _, body = request(address, "GET", f"/v1/kv/{prefix}?recurse")
    return versions_of(status, body)


class ConsulWatcher(Watcher):
    """Keeps a copy of one server's list with blocking queries."""

    index = 0

    def follow(self, connection):
        while not self.recording.is_over.is_set():
            connection.request("GET", f"/v1/kv/peers/?recurse&wait=2s&index={self.index}")
            response = connection.getresponse()
            peers = versions_of(response.status, response.read())
            # A restarted leader may respond before it has replayed its log. The peers that it lacks
            # then must not count as expired.
            if peers is None or int(response.headers["X-Consul-Index"]) < self.index:
                return
            self.index = int(response.headers["X-Consul-Index"])
            for peer in self.peers.keys() | peers.keys():
                # Consul gives no reason. The checker ignores removals that the client requested.
                self.change(peer, peers.get(peer), None if peer in peers else "expired")


class ConsulClient(Client):
    """A registration needs two HTTP requests, which are recorded as one."""

    discover = staticmethod(discover)
    session = None

    def use_peer(self):
        self.session = None
        return super().use_peer()

    def renew(self, address):
        return request(address, "PUT", f"/v1/session/renew/{self.session}")

    def open_session(self, address):
        """Renews the session, as an update does in Aurora, or creates one if there is none."""
        if self.session is not None and (response := self.renew(address))[0] != 404:
            return response
        settings = {"Node": CLIENT_NODE, "Checks": [], "NodeChecks": [], "TTL": f"{self.ttl_s}s",
                    "Behavior": "delete", "LockDelay": "0s"}  # fmt: skip
        status, headers, body = request(address, "PUT", "/v1/session/create", settings)
        if status == 200:
            self.session = json.loads(body)["ID"]
        return status, headers, body

    def attempt(self, kind, address):
        if kind == "heartbeat":
            return self.renew(address)
        if kind == "delete":
            return request(address, "PUT", f"/v1/session/destroy/{self.session}")
        if (response := self.open_session(address))[0] != 200:
            return response
        path = f"/v1/kv/peers/{self.name}/{self.peer}?acquire={self.session}"
        status, headers, body = request(address, "PUT", path, self.version)
        # The body is `false` if another session holds the key. The first request has had an effect.
        is_incomplete = status == NOT_SENT or body.strip() == b"false"
        return NO_RESPONSE if is_incomplete else status, headers, body


class Server(Node):
    """One Consul server, which keeps its ID and addresses, and contacts only its cluster."""

    def __init__(self, network, number, count, program):
        super().__init__(f"n{number}", network.folder)
        ports = {name: network.reserve_port() for name in ("http", "serf_lan", "server")}
        self.program, self.seeds = program, []
        self.gossip = f"127.0.0.{11 + number}:{ports['serf_lan']}"
        self.http = f"127.0.0.1:{ports['http']}"
        self.config = {
            "node_name": self.name,
            "node_id": str(uuid.UUID(int=number + 1)),
            "server": True,
            "bootstrap_expect": count,
            "data_dir": str(self.data),
            "bind_addr": host_of(self),
            "client_addr": "127.0.0.1",
            "ports": {**ports, "dns": -1, "serf_wan": -1},
            "retry_interval": "1s",
            "disable_update_check": True,
            "limits": {"http_max_conns_per_client": 0},  # all clients have the same address
            "performance": {"raft_multiplier": 1},  # the default elects a leader 5 times slower
        }

    def start(self, seeds=(), wait=True):
        path = self.folder / f"{self.name}.json"
        path.write_text(json.dumps({**self.config, "retry_join": [seed.gossip for seed in seeds]}))
        with open(self.folder / f"{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(
                [self.program, "agent", "-config-file", path],
                env={"HOME": str(self.folder), "CHECKPOINT_DISABLE": "1"},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)  # fmt: skip
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self):
        wait_until(lambda: request(self.http, "GET", "/")[0] != NOT_SENT, START_TIMEOUT_S,
                   f"{self.name} listens")  # fmt: skip


class Consul:
    """The counterpart of the class Aurora in registry_history.py."""

    client, watcher, discover = ConsulClient, ConsulWatcher, staticmethod(discover)
    health_path = "/v1/status/leader"

    def __init__(self):
        self.program = conda.program("consul", VERSION)
        if self.program is None:
            raise Unavailable("Consul is missing: install micromamba, which downloads it")

    def start(self, network, count):
        nodes = network.nodes
        nodes += [Server(network, number, count, self.program) for number in range(count)]
        for node in nodes:
            node.seeds = [other for other in nodes if other is not node]
        network.launch(*nodes)
        wait_until(lambda: all(self.member_count(node) == count for node in nodes),
                   START_TIMEOUT_S, "all servers are voters")  # fmt: skip
        body = {"Node": CLIENT_NODE, "Address": "192.0.2.7"}
        wait_until(lambda: request(nodes[0].http, "PUT", "/v1/catalog/register", body)[0] == 200,
                   START_TIMEOUT_S, "the clients' node is registered")  # fmt: skip
        return nodes

    def reports(self, node):
        return {}

    def member_count(self, node):
        status, _, body = request(node.http, "GET", "/v1/operator/raft/configuration")
        return sum(each["Voter"] for each in json.loads(body)["Servers"]) if status == 200 else 0

    def digest(self, node):
        """Consul has no digest of its state."""
        return None
