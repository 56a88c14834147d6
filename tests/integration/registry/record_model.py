# SPDX-License-Identifier: Apache-2.0
"""A reference model of peers' records, written from docs/reference/health.md and messages.md.

It knows nothing about nodes, leases or replication: a record is what clients have last asked for.
Each operation returns the HTTP status that it expects."""

import dataclasses
from typing import Optional

AGENT = ["agent"]
# The fields of /v1/peers/{id} that the model predicts.
FIELDS = ("archetypes", "port", "metadata", "check", "static", "maintenance", "health")


@dataclasses.dataclass(frozen=True)
class Description:
    archetypes: list
    port: int
    metadata: dict


@dataclasses.dataclass(frozen=True)
class Check:
    port: int
    passes: bool


@dataclasses.dataclass
class Peer:
    description: Description
    check: Optional[Check] = None
    token: Optional[str] = None
    is_static: bool = False
    reported: Optional[str] = None  # "healthy" or "unhealthy"
    is_kept: bool = False
    in_maintenance: bool = False
    reason: str = ""

    def is_listing(self):
        """Returns True if the peer exists only because someone reads its messages."""
        return self.description.archetypes == AGENT and self.check is None

    def health(self):
        if self.in_maintenance or self.reported == "unhealthy":
            return "unhealthy"
        if self.check is not None:
            return "healthy" if self.check.passes else "unhealthy"
        return self.reported or "unknown"

    def record(self):
        return {
            **dataclasses.asdict(self.description),
            "check": self.check and f"tcp://127.0.0.1:{self.check.port}",
            "static": self.is_static or None,
            "maintenance": self.in_maintenance or None,
            "health": self.health(),
            "reason": self.reason,
        }


class Model:
    def __init__(self):
        self.peers = {}

    def records(self):
        return {name: peer.record() for name, peer in self.peers.items()}

    def token(self, name):
        return self.peers[name].token if name in self.peers else None

    def is_static(self, name):
        return name in self.peers and self.peers[name].is_static

    def is_locked(self, name, token):
        """Returns True if a client with this lease token may not change the peer."""
        return self.is_static(name) or self.token(name) not in (None, token)

    # --- Clients ---

    def register(self, name, description, check, token):
        """Replaces the description and the check. Maintenance and a kept report stay."""
        if self.is_locked(name, token):
            return 401
        before = self.peers.get(name, Peer(description))
        self.peers[name] = Peer(
            description,
            check,
            token=before.token,
            reported="unhealthy" if before.is_kept else None,
            is_kept=before.is_kept,
            in_maintenance=before.in_maintenance,
            reason=before.reason if before.in_maintenance or before.is_kept else "",
        )
        return 200

    def protect(self, name, token):
        self.peers[name].token = token

    def heartbeat(self, name):
        return 200 if name in self.peers else 404

    def deregister(self, name):
        if self.is_static(name):
            return 409
        return 200 if self.peers.pop(name, None) else 404

    def report(self, name, health, keep, reason):
        peer = self.peers.get(name)
        if peer is None:
            return 404
        peer.reported = health
        peer.is_kept = health == "unhealthy" and (keep or peer.is_kept)
        if not peer.in_maintenance:  # whose reason takes precedence
            peer.reason = reason if health == "unhealthy" else ""
        return 200

    def maintain(self, name, is_on, reason):
        peer = self.peers.get(name)
        if peer is None:
            return 404
        peer.in_maintenance = is_on
        peer.reason = reason if is_on or peer.reported == "unhealthy" else ""
        return 200

    # --- Mailboxes and agents ---

    def read(self, name):
        """Lists an unknown reader, and changes nothing else."""
        if self.is_static(name):
            return 401
        self.peers.setdefault(name, Peer(Description(AGENT, 0, {})))
        return 200

    def call_as_agent(self, name, metadata):
        """Like a read, except that a listing shows the agent's status."""
        status = self.read(name)
        if status == 200 and self.peers[name].is_listing():
            self.peers[name].description = Description(AGENT, 0, metadata)
        return status

    def set_status(self, name, metadata):
        """Changes only the status in the metadata."""
        status = self.read(name)
        if status == 200:
            old = self.peers[name].description
            self.peers[name].description = dataclasses.replace(
                old, metadata={**old.metadata, **metadata})  # fmt: skip
        return status

    # --- The configuration ---

    def declare(self, name, description, check):
        """Changes a static service, or replaces a client's peer without keeping anything of it."""
        if not self.is_static(name):
            self.peers[name] = Peer(description, is_static=True)
        self.peers[name].description = description
        self.peers[name].check = check

    def undeclare(self, name):
        if self.is_static(name):
            del self.peers[name]
