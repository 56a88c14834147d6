# SPDX-License-Identifier: Apache-2.0
"""One node of Aurora or Serf on a host of a WideNetwork, behind the interface that regions.py
measures. Both encrypt their gossip. All requests come from the node's own host."""

from __future__ import annotations

import contextlib
import http.client
import json
import subprocess
from pathlib import Path
from typing import Any

import harness
import serf
from wide_network import Host

TIMEOUT_S = 30
TTL_S = 300  # as in the simulator's plans


class AuroraMember:
    def __init__(self, name: str, host: Host, seed: Host, folder: Path, key: str) -> None:
        self.name, self.host = name, host
        options = ["--bind", host.address, "--zone", host.region]
        options += ["--key-file", harness.secret_file(folder / f"{name}.key", key)]
        with host.entered():
            self.node = harness.Node(name, folder, options).start([seed.address])

    def kill(self) -> None:
        self.node.kill()

    def request(self, method: str, path: str, body: Any = None) -> tuple[int, bytes]:
        connection = http.client.HTTPConnection(self.node.http, timeout=TIMEOUT_S)
        with self.host.entered(), contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body))
            response = connection.getresponse()
            return response.status, response.read()

    def write(self, method: str, path: str, body: Any = None) -> None:
        status, text = self.request(method, path, body)
        if status not in (200, 204):
            raise RuntimeError(f"{self.name}: {method} {path}: {status} {text!r}")

    def add(self, value: str) -> None:
        peer = {"peer_id": value, "address": self.host.address, "port": 80, "ttl_seconds": TTL_S}
        self.write("POST", "/register", {**peer, "archetypes": ["web"]})

    def remove(self, value: str) -> None:
        self.write("DELETE", f"/v1/peers/{value}")

    def shows(self, value: str) -> bool:
        return self.request("GET", f"/v1/peers/{value}")[0] == 200

    def names_in(self, state: str) -> set[str]:
        members = json.loads(self.request("GET", "/v1/members")[1])["members"]
        return {member["name"] for member in members if member["state"] == state}

    def sees_alive(self, names: list[str]) -> bool:
        return self.names_in("alive") == set(names)

    def sees_dead(self, name: str) -> bool:
        return name in self.names_in("dead")


class SerfMember:
    """Serf has no registry, so a change sets or deletes one tag of the agent."""

    def __init__(self, profile: str, name: str, host: Host, seed: Host, folder: Path, key: str):
        self.name, self.host = name, host
        self.agent = serf.Agent(name, folder)
        self.agent.rpc = ("127.0.0.1", 7373)  # Serf's default; the host has no other programs
        command = ["serf", "agent", "-node", name, "-bind", host.address, "-profile", profile]
        command += ["-encrypt", key, "-log-level", "err"]
        command += ["-retry-join", seed.address, "-retry-interval", "1s"]
        with host.entered(), open(folder / f"{name}.log", "ab") as log:
            self.agent.process = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self) -> None:
        self.agent.kill()

    def write(self, tags: dict[str, str], deleted: list[str]) -> None:
        """Waits for the responses to the handshake and to the command. Serf responds once it has
        sent its broadcast, or with an error if that takes too long; the tag changes either way."""
        body = {"Tags": tags, "DeleteTags": deleted}
        with self.host.entered(), self.agent.tell("tags", body) as connection:
            connection.settimeout(TIMEOUT_S)
            received = b""
            while received.count(b"\xa5Error") < 2:
                chunk = connection.recv(4096)
                if not chunk:
                    raise RuntimeError(f"{self.name} has closed its connection")
                received += chunk

    def add(self, value: str) -> None:
        self.write({"v": value}, [])

    def remove(self, value: str) -> None:
        self.write({}, ["v"])

    def lists(self, **wanted: Any) -> bool:
        with self.host.entered():
            query = {"Tags": {}, "Status": "", "Name": "", **wanted}
            return bool(self.agent.says(query, b"\xa6Status", serf.NOBODY))

    def shows(self, value: str) -> bool:
        return self.lists(Tags={"v": value})

    def sees_alive(self, names: list[str]) -> bool:
        try:
            return all(self.lists(Name=name, Status="alive") for name in names)
        except ConnectionRefusedError:  # the agent is still starting
            return False

    def sees_dead(self, name: str) -> bool:
        return self.lists(Name=name, Status="failed")
