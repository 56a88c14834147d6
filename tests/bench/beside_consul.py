# SPDX-License-Identifier: Apache-2.0
"""Compares three nodes with three Consul servers: registering, looking up, watching, memory and
failure detection.

Both clusters run at the same time, share all cores with the client, and are measured in turns.
Where Consul offers a choice, it gets the one that favours it: requests go to its leader, lookups
may use the agent's cache, and concurrent registrations go straight to its catalog.
"""

import concurrent.futures
import contextlib
import itertools
import json
import os
import socket
import time

import requests

from consul import NAME, consul_cluster
from harness import wait_until
from loads import CONNECTIONS, SEQUENCE, ask_each
from measure import column, in_turns, median, memory_bytes
from nodes import LASTING, cluster_in
from table import row

NODES = 3
INSTANCES = 100
WATCHED = 10  # registrations in each round of the watch measurement
DEATHS = 3
SECONDS = 1
TIMEOUT_S = 60
PAUSE_S = 0.05  # lets a blocking query reach its server before the change that it waits for
ALL_CORES = f"0-{os.cpu_count() - 1}"
METADATA = {"note": "x" * 89}
# Serf's statuses "left" and "failed". Autopilot turns a failed server into one that has left.
CONSUL_GONE = (3, 4)


class Connection:
    """A minimal HTTP client. `requests` takes longer than a node, and would hide its speed."""

    def __init__(self, address):
        self.address = address
        self.socket = socket.create_connection(address.rsplit(":", 1), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def send(self, method, path, body=None):
        text = "" if body is None else json.dumps(body)
        head = f"{method} {path} HTTP/1.1\r\nHost: {self.address}\r\nContent-Length: {len(text)}"
        self.socket.sendall(f"{head}\r\nContent-Type: application/json\r\n\r\n{text}".encode())

    def read_until(self, is_complete):
        received = b""
        while not is_complete(received):
            chunk = self.socket.recv(65536)
            if not chunk:
                raise RuntimeError(f"the server has closed the connection: {received[:300]}")
            received += chunk
        return received

    def request_ms(self, *request):
        """Sends a request that must succeed. Returns the time until its response is complete."""

        def is_complete(received):
            head, end, body = received.partition(b"\r\n\r\n")
            return end and len(body) >= int(head.split(b"Content-Length: ")[1].split()[0])

        began = time.perf_counter()
        self.send(*request)
        response = self.read_until(is_complete)
        took_ms = 1000 * (time.perf_counter() - began)
        if not response.startswith(b"HTTP/1.1 20"):
            raise RuntimeError(f"{request}: {response[:300]}")
        return took_ms

    def close(self):
        self.socket.close()


class Aurora:
    """The requests for each measurement. Consul has the same methods."""

    def __init__(self, nodes):
        self.servers = nodes

    @staticmethod
    def registration(instance, service, port=9000):
        body = {"peer_id": instance, "address": "10.1.2.3", "port": port, "metadata": METADATA}
        return "POST", "/register", {**body, "archetypes": [service]}

    concurrent_registration = registration

    @staticmethod
    def deregistration(instance):
        return "DELETE", f"/v1/peers/{instance}"

    @staticmethod
    def lookup(service):
        return f"/discover?archetype={service}"

    def wait_for(self, service, instance):
        """Watches the service at another node. Returns the time at which the instance appears."""
        with contextlib.closing(Connection(self.servers[1].http)) as watcher:
            watcher.send("GET", f"/v1/watch?archetype={service}")
            watcher.read_until(lambda received: instance.encode() in received)
            return time.perf_counter()

    @staticmethod
    def has_failed(observer, victim):
        return observer.members()[victim.name] == "dead"


class Consul:
    def __init__(self, agents):
        self.servers = agents

    @staticmethod
    def registration(instance, service, port=9000):
        body = {"ID": instance, "Name": service, "Address": "10.1.2.3", "Port": port}
        return "PUT", "/v1/agent/service/register", {**body, "Meta": METADATA}

    @staticmethod
    def concurrent_registration(instance, service):
        entry = {"ID": instance, "Service": service, "Port": 9000, "Meta": METADATA}
        body = {"Node": "external", "Address": "10.1.2.3", "Service": entry}
        return "PUT", "/v1/catalog/register", body

    @staticmethod
    def deregistration(instance):
        return "PUT", f"/v1/agent/service/deregister/{instance}"

    @staticmethod
    def lookup(service):
        return f"/v1/catalog/service/{service}?cached"

    def wait_for(self, service, instance):
        path, index = f"/v1/catalog/service/{service}", 0
        with contextlib.closing(Connection(self.servers[1].http)) as watcher:
            while True:
                watcher.send("GET", f"{path}?index={index}")
                response = watcher.read_until(lambda received: received.endswith(b"]"))
                if instance.encode() in response:
                    return time.perf_counter()
                index = int(response.split(b"X-Consul-Index: ")[1].split()[0])

    @staticmethod
    def has_failed(observer, victim):
        members = {one["Name"]: one["Status"] for one in observer.get("/v1/agent/members")}
        return members[victim.name] in CONSUL_GONE


@contextlib.contextmanager
def both(folder):
    """Yields (Aurora, Consul). Consul starts first, because it creates the network namespace."""
    with consul_cluster(folder, NODES) as agents, cluster_in(folder, LASTING) as cluster:
        yield Aurora(cluster.start(NODES)), Consul(agents)


def turns(systems, measure):
    return in_turns({at: lambda one=one: measure(one) for at, one in enumerate(systems)})


def compared(what, seen, key, demand):
    return row(what, column(seen, 0, key), column(seen, 1, key), NAME, demand)


def back_to_back(system):
    """One client registers, updates and deregisters instances, each request after the response to
    the one before. Returns the median times."""
    names = [f"loop-{number}" for number in range(INSTANCES)]
    kinds = {
        "register": [system.registration(name, "loop") for name in names],
        "update": [system.registration(name, "loop", 9001) for name in names],
        "deregister": [system.deregistration(name) for name in names],
    }
    with contextlib.closing(Connection(system.servers[0].http)) as client:
        return {kind: median([client.request_ms(*one) for one in kinds[kind]]) for kind in kinds}


serials = itertools.count()


def watched(system):
    """Returns the median time from a registration until a watcher at another server has it."""
    delays = []
    with contextlib.closing(Connection(system.servers[0].http)) as client:
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for _ in range(WATCHED):
                name = f"watched-{next(serials):06}"
                appeared = pool.submit(system.wait_for, "watched", name)
                time.sleep(PAUSE_S)
                began = time.perf_counter()
                client.request_ms(*system.registration(name, "watched"))
                delays.append(1000 * (appeared.result() - began))
                client.request_ms(*system.deregistration(name))
    return {"ms": median(delays)}


def under_load(system, seconds, method, path, body=None):
    request = requests.Request(method, f"http://{system.servers[0].http}{path}", json=body)
    return ask_each([request], seconds, cores=ALL_CORES, same_length=False)


def memory_mb(system):
    return median([memory_bytes(server.process.pid) for server in system.servers]) / 1e6


def requests_rows(folder, seconds):
    seconds = seconds or SECONDS
    with both(folder) as systems:
        for system in systems:
            with contextlib.closing(Connection(system.servers[0].http)) as client:
                for number in range(INSTANCES):
                    client.request_ms(*system.registration(f"web-{number}", "web"))
        what = f"memory per node with {INSTANCES} instances (PSS, MB)"
        yield row(what, *map(memory_mb, systems), NAME, "ratio <= 1")
        seen = turns(systems, lambda one: under_load(one, seconds, "GET", one.lookup("web")))
        yield compared(f"lookups per second, {INSTANCES} instances", seen, "rps", "ratio >= 1")
    with both(folder) as systems:  # Consul's agent gets slower with each instance that it has
        seen = turns(systems, back_to_back)
        for kind, what in (
            ("register", "registrations"),
            ("update", "updates"),
            ("deregister", "deregistrations"),
        ):
            title = f"latency of sequential {what}, one client (ms)"
            yield compared(title, seen, kind, "ratio <= 0.5")
        what = "time for a registration to reach a watcher on another node (ms)"
        yield compared(what, turns(systems, watched), "ms", "ratio <= 1")

        def registering(one):
            name = f"load-{next(serials)}-{SEQUENCE}"
            return under_load(one, seconds, *one.concurrent_registration(name, "load"))

        what = f"registrations per second from {CONNECTIONS} clients"
        yield compared(what, turns(systems, registering), "rps", "ratio >= 2.5")


def detection_s(system):
    """Kills a server that is not the leader. Returns the time until both others report it."""
    *others, victim = system.servers
    victim.kill()
    began = time.monotonic()
    for one in others:
        wait_until(lambda: system.has_failed(one, victim) or time.sleep(0.02), TIMEOUT_S,
                   f"{type(system).__name__} reports that {victim.name} is gone")
    return time.monotonic() - began


def detection_rows(folder, _seconds):
    rounds = []
    for _ in range(DEATHS):
        with both(folder) as systems:
            rounds.append([detection_s(system) for system in systems])
    what = "time for the other two nodes to detect a killed node (s)"
    yield row(what, *map(list, zip(*rounds)), NAME, "ratio <= 1")
