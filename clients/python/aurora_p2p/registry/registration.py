# SPDX-License-Identifier: Apache-2.0
"""The description of a client's peer. life.py decides when and where it is registered."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import hashlib
import time
from typing import Any, Sequence

from ..base.encoding import json_bytes, json_text
from ..base.errors import AuroraArgumentError, log
from ..base.loop import aside
from . import arguments
from .confirmation import Wait
from .identity import Identity, check_peer, signed

DEFAULT_TTL_S = 300
# Stands for the address of a peer that accepts no connections, because the node would otherwise
# publish the one that the request comes from. RFC 2606 reserves `.invalid`.
NO_ADDRESS = "unreachable.invalid"
SMALL_METADATA_BYTES = 512  # more counts towards the cluster's limit for large metadata
SCRYPT = {"n": 2**14, "r": 8, "p": 1}  # makes each guess of the secret cost 16 MiB and about 50 ms


def token_from(secret: str, peer_id: str) -> str:
    """Derives the lease token from a secret chosen by a person.

    Nodes publish a fast hash of each token. If the secret itself were the token, a dictionary
    attack could find it.
    """
    if not hasattr(hashlib, "scrypt"):
        log.warning("protect: hashlib.scrypt is unavailable, so the secret is easier to guess")
        return secret
    salt = f"aurora-p2p lease token\0{peer_id}".encode("utf-8")
    return hashlib.scrypt(secret.encode("ascii"), salt=salt, dklen=16, **SCRYPT).hex()


@dataclasses.dataclass
class Registration:
    """The client's peer. Programs may change it at any time, by attributes of the client.

    Without `address`, a peer with a port or a check gets this machine's address on the route to
    the `hosts`. If `is_described` is False, the program has not described its peer: heartbeats then
    renew what others have registered under this id, unchanged. The lease is protected by `token`,
    or by a token derived from `secret`. Without either, anyone may renew, change and remove the
    peer.
    """

    peer_id: str
    port: int
    archetypes: list[str]
    metadata: dict[str, Any]
    ttl: int | None
    heartbeat_interval: float
    address: str | None
    hosts: Sequence[str | None]
    is_described: bool
    identity: Identity | None
    token: str | None = dataclasses.field(repr=False)
    secret: str | None = dataclasses.field(repr=False)
    check: dict[str, Any] | None = None
    weight: int | None = None
    is_permanent: bool = False
    has_default_port: bool = False  # the program has not passed `port`
    always_has_address: bool = False  # as with the original client
    random_id: str | None = None  # the ID that the client generated, which no other peer has
    wait: Wait = None  # the nodes that must confirm each write; None for the node's default
    # The program's last reports about the peer, which are repeated with every registration.
    reports: dict[str, dict[str, Any]] = dataclasses.field(default_factory=dict)
    written: set[str] = dataclasses.field(default_factory=set)  # an operator may have changed these

    _token_of: str | None = None  # the peer_id for which `token` was derived from `secret`
    _found_address: str | None = None
    _version: int = 0  # version of the last signed registration

    @property
    def every_s(self) -> float:
        """The interval between heartbeats, in seconds."""
        return min(self.heartbeat_interval, (self.ttl or DEFAULT_TTL_S) / 3)

    @property
    def local_ip(self) -> str:
        """The given address, or this machine's. While that is offline, its last address."""
        if self.address is not None:
            return self.address
        found = arguments.address_towards(self.hosts)
        if self._found_address is None or found != arguments.LOOPBACK:
            self._found_address = found
        return self._found_address

    async def found_address(self) -> str:
        """Returns the address to register, without blocking the event loop, since local_ip may have
        to resolve host names."""
        if self.address is not None:
            return self.address
        if self.port == 0 and self.check is None and not self.always_has_address:
            return NO_ADDRESS
        return await asyncio.wrap_future(aside(lambda: self.local_ip))

    async def lease_token(self, is_visitor: bool) -> str | None:
        """Returns the lease token, or None. The first call may take a while, because the key
        derivation is slow on purpose. A visitor, whose access token is public, always gets one:
        the node would otherwise tie the lease to its address, which may change or be shared."""
        if is_visitor and self.token is None and self.secret is None:
            fixed_id = None if self.peer_id == self.random_id else self.peer_id
            self.token = arguments.token_of(True, fixed_id, self.identity)
        if self.secret is not None and self._token_of != self.peer_id:
            peer_id = self.peer_id
            token = await asyncio.wrap_future(
                aside(functools.partial(token_from, self.secret, peer_id))
            )
            self.token, self._token_of = token, peer_id
        return self.token

    async def words(self, ttl_s: int | None = None, jobs: int = 0) -> dict[str, Any]:
        """Returns the registration for a node. Without a ttl, the node uses its default. `jobs` is
        added to the metadata, so that lists show a worker, unless the metadata has that key or no
        room. Raises AuroraArgumentError if nodes would refuse the registration."""
        marked = {**self.metadata, "jobs": jobs}
        own, total = (len(json_bytes("metadata", one)) for one in (self.metadata, marked))
        if jobs > 0 and "jobs" not in self.metadata and not own <= SMALL_METADATA_BYTES < total:
            with contextlib.suppress(AuroraArgumentError):
                return await self._words(ttl_s, marked)
        return await self._words(ttl_s, self.metadata)

    async def _words(self, ttl_s: int | None, metadata: dict[str, Any]) -> dict[str, Any]:
        words: dict[str, Any] = {
            "peer_id": self.peer_id,
            "address": await self.found_address(),
            "port": self.port,
            "archetypes": self.archetypes,
            "metadata": metadata,
        }
        if self.weight is not None:
            words["weight"] = self.weight
        ttl_s = self.ttl or ttl_s
        if self.identity is not None:
            # The peer signs its TTL, so use our own default instead of leaving that to the node.
            ttl_s = ttl_s or DEFAULT_TTL_S
        if ttl_s is not None:
            words["ttl_seconds"] = ttl_s
        # A node on this machine knows the cluster's network, and where the service listens.
        is_found = self.address is None and words["address"] != NO_ADDRESS
        fallback = {"address_is_fallback": True} if is_found else {}
        if self.identity is None:
            text = json_text("metadata", metadata)
            check_peer({"ttl_seconds": DEFAULT_TTL_S, **words, "metadata": text})
            return {**words, **fallback, **self._health_fields()}
        # Use the clock, because versions must keep increasing across restarts.
        self._version = max(self._version + 1, time.time_ns() // 1_000_000)
        return {**signed(self.identity, words, self._version), **fallback, **self._health_fields()}

    def reports_unhealthy(self) -> bool:
        """True if the program has reported the peer as unhealthy, or started maintenance."""
        is_unhealthy = self.reports.get("health", {}).get("health") == "unhealthy"
        return is_unhealthy or bool(self.reports.get("maintenance"))

    def _health_fields(self) -> dict[str, Any]:
        fields: dict[str, Any] = {} if self.check is None else {"check": self.check}
        if self.is_permanent:
            fields["permanent"] = True
        if report := {**self.reports.get("health", {}), **self.reports.get("maintenance", {})}:
            fields["health_report"] = report
            fields.update({f"{kind}_is_fallback": True for kind in self.written})
        return fields

    def is_outdated(self, known: Any) -> None:
        """Call this if the cluster knows a higher version than ours, because our clock was set back
        or another program with the same key has registered. Continues from that version."""
        if isinstance(known, int):
            self._version = max(self._version, known)
