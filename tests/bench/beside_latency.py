# SPDX-License-Identifier: Apache-2.0
"""Compares the response times of clients that send requests back to back with the last release.

A timer on a request's path shows as a result of several milliseconds. Both releases run at the same
time and take turns every few requests: a request that takes 0.2 ms depends more on the core that
the kernel chooses for each thread than on the release, and that choice lasts for a while."""

import concurrent.futures
import contextlib
import itertools
import json
import socket
import struct
import time
from functools import partial

from beside_consul import Aurora, Connection, under_load
from beside_releases import compared, programs
from harness import free_port, wait_until
from loads import CONNECTIONS, SEQUENCE
from measure import in_turns, median
from nodes import LASTING, cluster_in

REQUESTS = 10  # per client and turn
TURNS = 15
CLIENTS_MAX = 3
LOAD_SECONDS = 1
TIMEOUT_S = 30
serials = itertools.count()


class WebSocket(Connection):
    """A minimal client of /v1/connect."""

    def __init__(self, address):
        super().__init__(address)
        self.socket.sendall(
            f"GET /v1/connect HTTP/1.1\r\nHost: {address}\r\nUpgrade: websocket\r\n"
            "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
            "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n".encode()
        )
        self.read_until(lambda received: received.endswith(b"\r\n\r\n"))
        self.input = self.socket.makefile("rb")

    def send_frame(self, opcode, data):
        """A mask of zeros leaves the data unchanged."""
        size = len(data)
        length = bytes([0x80 | size]) if size < 126 else struct.pack(">BH", 0xFE, size)
        self.socket.sendall(bytes([0x80 | opcode]) + length + bytes(4) + data)

    def submit(self, kind, **fields):
        self.send_frame(1, json.dumps({"type": kind, **fields}).encode())

    def receive(self, kind):
        """Returns the next message of this type."""
        while True:
            first, size = self.input.read(2)
            if size == 126:
                size = int.from_bytes(self.input.read(2), "big")
            data = self.input.read(size)
            if first == 0x89:
                self.send_frame(10, data)
                continue
            message = json.loads(data)
            if message["type"] == "error":
                raise RuntimeError(message)
            if message["type"] == kind:
                return message

    def request(self, kind, response, **fields):
        self.submit(kind, **fields)
        return self.receive(response)

    def close(self):
        self.input.close()
        super().close()


class Client:
    """One client. It sends its requests to `node`, and the peer that they concern has its home at
    `home`. Each public method prepares one kind of request, and returns a function that sends
    it."""

    def __init__(self, stack, node, home):
        self.stack, self.node, self.home = stack, node, home
        self.name = f"client-{next(serials)}"
        self.http = self._open(Connection, node)

    def _open(self, kind, node):
        return self.stack.enter_context(contextlib.closing(kind(node.http)))

    def _wait_for(self, name):
        wait_until(lambda: self.node.get(f"/v1/peers/{name}").ok, TIMEOUT_S, name)

    def _peers(self, count):
        names = [f"{self.name}-{number}" for number in range(count)]
        home = self._open(Connection, self.home)
        for name in names:
            home.request_ms(*Aurora.registration(name, "a"))
        self._wait_for(names[-1])
        return names

    def _connected_peer(self):
        peer = self._open(WebSocket, self.home)
        peer.request("register", "registered", peer_id=self.name, port=0, archetypes=[self.name])
        self._wait_for(self.name)
        return peer

    def _each(self, requests):
        return lambda: self.http.request_ms(*next(requests))

    def registration(self):
        return self._each(Aurora.registration(f"{self.name}-{n}", "a") for n in itertools.count())

    def update(self):
        names = self._peers(TURNS * REQUESTS)
        return self._each(Aurora.registration(name, "a", 1) for name in names)

    def deregistration(self):
        return self._each(map(Aurora.deregistration, self._peers(TURNS * REQUESTS)))

    def heartbeat(self):
        return partial(self.http.request_ms, "POST", "/heartbeat", {"peer_id": self._peers(1)[0]})

    def websocket_registration(self):
        peer = self._open(WebSocket, self.node)

        def send():
            peer.request("register", "registered", peer_id=self.name, port=0, archetypes=["a"])
            peer.request("goodbye", "ended")

        return send

    def queued_message(self):
        """The recipient is offline."""
        [name] = self._peers(1)
        self.http.request_ms(*Aurora.deregistration(name))
        return partial(self.http.request_ms, "POST", f"/v1/peers/{name}/messages", 1)

    def mailbox_message(self):
        """The recipient reads each message over HTTP, which also acknowledges it."""
        path, reader = f"/v1/peers/{self.name}/messages", self._open(Connection, self.home)
        reader.request_ms("GET", path)
        self._wait_for(self.name)

        def send():
            self.http.request_ms("POST", path, 1)
            reader.request_ms("GET", f"{path}?wait=10")

        return send

    def direct_message(self):
        recipient, sender = self._connected_peer(), self._open(WebSocket, self.node)

        def send():
            sender.request("send", "sent", to=self.name, data=1, **{"from": "anonymous"})
            recipient.receive("message")

        return send

    def group_message(self):
        member, sender = self._open(WebSocket, self.home), self._open(WebSocket, self.node)
        member.request("join", "joined", group=self.name)

        def send():
            sender.request("publish", "published", group=self.name, data=1)
            member.receive("message")

        return send

    def group_membership(self):
        member = self._open(WebSocket, self.node)

        def send():
            member.request("join", "joined", group=self.name)
            member.request("leave", "left", group=self.name)

        return send

    def job(self):
        worker, caller = self._connected_peer(), self._open(WebSocket, self.node)
        worker.request("work", "working", jobs=1)

        def send():
            caller.submit("ask", id="1", query=f"archetype={self.name}", wait=True, data=1)
            worker.submit("result", job=worker.receive("job")["job"], data=2)
            caller.receive("answer")

        return send


# The title of each row, its kind of request, the route (a key of `routes`), and the number of
# clients.
CASES = [
    ("registration", Client.registration, "local", 1),
    ("registration, single node", Client.registration, "single", 1),
    ("registration, 3 clients", Client.registration, "local", 3),
    ("update", Client.update, "local", 1),
    ("deregistration", Client.deregistration, "local", 1),
    ("forwarded update", Client.update, "remote", 1),
    ("forwarded heartbeat", Client.heartbeat, "remote", 1),
    ("forwarded deregistration", Client.deregistration, "remote", 1),
    ("forwarded deregistration, 3 clients", Client.deregistration, "remote", 3),
    ("WebSocket registration and goodbye", Client.websocket_registration, "local", 1),
    ("queued message", Client.queued_message, "remote", 1),
    ("message to another node, sent and read", Client.mailbox_message, "remote", 1),
    ("direct message to another node", Client.direct_message, "remote", 1),
    ("group message to another node", Client.group_message, "remote", 1),
    ("joining and leaving a group", Client.group_membership, "local", 1),
    ("job on the same node", Client.job, "local", 1),
    ("job on another node, TCP", Client.job, "remote", 1),
    ("job on another node, UDP", Client.job, "udp", 1),
    ("job on another node, 3 clients", Client.job, "remote", 3),
]


@contextlib.contextmanager
def routes(folder, path):
    """Starts the nodes. Yields pairs of a client's node and a peer's home node."""
    with cluster_in(folder, LASTING) as cluster, cluster_in(folder, LASTING) as single:
        cluster.program = single.program = path
        first, second = cluster.start(2)
        # Nodes send jobs over UDP if the TCP port of the other node is not available.
        address = ("127.0.0.1", free_port())
        with socket.create_server(address):
            without_tcp = cluster.add("udp", ["--bind", "%s:%d" % address])
        cluster.wait_all_alive()
        [alone] = single.start(1)
        yield {
            "single": (alone, alone),
            "local": (first, first),
            "remote": (second, first),
            "udp": (second, without_tcp),
        }


def durations_ms(send):
    def timed():
        began = time.perf_counter()
        send()
        return 1000 * (time.perf_counter() - began)

    return [timed() for _ in range(REQUESTS)]


def turn(pool, senders):
    return {"ms": median(itertools.chain(*pool.map(durations_ms, senders)))}


def sequential(folder, _seconds):
    with contextlib.ExitStack() as stack:
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(CLIENTS_MAX))
        systems = {
            name: stack.enter_context(routes(folder, path))
            for name, path in programs().items()
        }
        for title, prepare, route, count in CASES:
            with contextlib.ExitStack() as connections:
                turns = {}
                for name, pairs in systems.items():
                    senders = [prepare(Client(connections, *pairs[route])) for _ in range(count)]
                    turns[name] = partial(turn, pool, senders)
                seen = in_turns(turns, TURNS)
            yield compared(f"sequential requests: {title} (ms)", seen, "ms")


def registration_rate(folder, path, seconds):
    with cluster_in(folder, LASTING) as cluster:
        cluster.program = path
        request = Aurora.registration(f"load-{SEQUENCE}", "load")
        return under_load(Aurora(cluster.start(3)), seconds, *request)


def concurrent_rows(folder, seconds):
    """Each round has new nodes, so that no release pays for the peers of an earlier round."""
    paths = programs()
    rate = partial(registration_rate, folder, seconds=seconds or LOAD_SECONDS)
    seen = in_turns({name: partial(rate, path) for name, path in paths.items()})
    what = f"registrations per second from {CONNECTIONS} clients"
    yield compared(what, seen, "rps", "ratio >= 1")
