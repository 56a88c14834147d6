# SPDX-License-Identifier: Apache-2.0
"""Nodes with a public token, and visitors who reach them through a trusted proxy."""

import contextlib
import json

import requests
import websockets

from harness import aurora, secret_file

PAGE = ("public", "read", "register:browser/visitor-*", "send:browser")
# The most that a public token can be given.
WIDEST = ("public", "read", "register", "send")
WEBSOCKETS_MAJOR = int(websockets.__version__.split(".")[0])
HEADERS_OPTION = "additional_headers" if WEBSOCKETS_MAJOR >= 14 else "extra_headers"


def description(name, **more):
    return {"peer_id": name, "address": "browser", "port": 0, "archetypes": ["browser"], **more}


class Site:
    def __init__(self, cluster, *options, count=1):
        self.cluster = cluster
        self.keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
        self.options = ["--key-file", self.keys, "--trust-proxy", "127.0.0.1", *options]
        self.node = cluster.add("n0", [*self.options, "--access", "all"])
        self.admin = self.token("admin")
        self.node.session.headers["X-Api-Key"] = self.admin
        for number in range(1, count):
            self.add(f"n{number}")
        cluster.wait_all_alive()
        self.page = self.token(*PAGE)
        self.stack = contextlib.AsyncExitStack()

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        await self.stack.aclose()

    def add(self, name, access="all"):
        node = self.cluster.add(name, [*self.options, "--access", access])
        node.session.headers["X-Api-Key"] = self.admin
        return node

    def token(self, *permissions):
        words = (f"--can={permission}" for permission in permissions)
        return aurora("token", "new", "--data", self.node.data, *words)

    def visitor(self, address, token=None, node=None):
        return Visitor(self, address, token or self.page, node or self.node)


class Visitor:
    def __init__(self, site, address, token, node):
        self.site, self.node = site, node
        self.headers = {"X-Api-Key": token, "X-Forwarded-For": address}
        self.session = requests.Session()
        self.session.trust_env = False

    def request(self, method, path, body=None, headers=None, **more):
        headers = {**self.headers, **(headers or {})}
        url = self.node.url(path)
        return self.session.request(method, url, json=body, headers=headers, timeout=10, **more)

    def register(self, name, path="/dev/register", **more):
        return self.request("POST", path, description(name, **more))

    def heartbeat(self, name):
        return self.request("POST", "/dev/heartbeat", {"peer_id": name})

    def remove(self, name):
        return self.request("DELETE", f"/v1/peers/{name}")

    async def connect(self, path="/v1/connect", **more):
        url = f"ws://{self.node.http}{path}"
        options = {HEADERS_OPTION: self.headers, "max_size": None, "close_timeout": 0, **more}
        socket = await websockets.connect(url, **options)
        self.site.stack.callback(socket.transport.abort)
        return Connection(socket)

    async def page(self, name, **more):
        """Opens a WebSocket, and registers a peer over it."""
        connection = await self.connect()
        response = await connection.request("register", **description(name, **more))
        assert response["type"] == "registered", response
        return connection


class Connection:
    def __init__(self, socket):
        self.socket = socket
        self.messages = []  # those from other peers

    async def receive(self):
        """Returns the next response or event."""
        while (message := json.loads(await self.socket.recv()))["type"] == "message":
            self.messages.append(message)
        return message

    async def request(self, kind, **members):
        await self.socket.send(json.dumps({"type": kind, **members}))
        return await self.receive()

    async def status(self, kind, **members):
        response = await self.request(kind, **members)
        return response["status"] if response["type"] == "error" else 200
