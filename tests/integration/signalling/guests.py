# SPDX-License-Identifier: Apache-2.0
"""Runs the npm clients of PeerJS, y-webrtc and WebTorrent trackers in a network namespace of their
own.

tests/integration/signalling/guests has the Node.js programs.
"""

import contextlib
import pathlib
import secrets
import time

import npm
import own_network

SOURCES = pathlib.Path(__file__).resolve().parent / "guests"
START_TIMEOUT_S = 60
TIMEOUT_S = 15
KINDS = ("peerjs", "y-webrtc", "tracker")


@contextlib.contextmanager
def own_loopback():
    """Isolates the clients, and the nodes that they use, from the machine's network."""
    npm.installed(SOURCES)  # first, because the isolated network cannot reach npm's registry
    with own_network.own_loopback():
        yield


class Client(npm.Program):
    """A program that runs one client at a time."""

    def __init__(self):
        super().__init__("node", "node.mjs", cwd=npm.folder_of(SOURCES))
        self.room = None
        self.hears("here", START_TIMEOUT_S)

    def start(self, kind, servers, room, name, **more):
        """Replaces the running client. `servers` are nodes or {kind: URL}. `more` are further
        fields of the plan that clients.mjs reads."""
        self.room = room
        places = [url_of(kind, server) for server in servers]
        self.say(start=kind, plan={"servers": places, "room": room, "name": name, **more})

    def hears(self, event, timeout_s=TIMEOUT_S):
        """Returns the next event of this name, and skips others before it."""
        until = time.monotonic() + timeout_s
        seen = []
        while (heard := self.hear(max(0, until - time.monotonic()))) is not None:
            if heard["event"] == event and heard.get("room") == self.room:
                return heard
            seen.append(heard)
        raise AssertionError(f"no {event} within {timeout_s} s, but {seen}")

    def stop(self):
        self.say()


@contextlib.contextmanager
def own_servers():
    """Starts the servers that the clients' own projects provide. Yields {kind: URL}."""
    with npm.Program("node", "servers.mjs", cwd=npm.folder_of(SOURCES)) as servers:
        yield servers.hear(START_TIMEOUT_S)


def url_of(kind, server):
    """Returns the URL that a user of this client would write. `server` is a node or {kind: URL}."""
    if isinstance(server, dict):
        return server[kind]
    return {
        "peerjs": f"http://{server.http}/",
        "y-webrtc": f"ws://{server.http}/y-webrtc",
        "tracker": f"ws://{server.http}/tracker",
        "connect": f"ws://{server.http}/v1/connect",  # simple-peer has no server of its own
    }[kind]


def meet(kind, clients, servers, at_once=False):
    """Lets two clients connect, each through its own server. Returns the milliseconds from the
    second one's start until it hears the first. If both start at once, until both have heard."""
    room = secrets.token_hex(20)
    first, second = clients
    first.start(kind, servers[:1], room, "first")
    if not at_once:
        first.hears("ready")
    second.start(kind, servers[1:], room, "second", calls=True)
    heard = second.hears("heard"), first.hears("heard")
    assert [one["text"] for one in heard] == ["first", "second"], heard
    for client in clients:
        client.stop()
    return max(one["ms"] for one in heard) if at_once else heard[0]["ms"]
