# SPDX-License-Identifier: Apache-2.0
"""Validates the program's arguments before anything is sent. Errors name the argument."""

from __future__ import annotations

import contextlib
import hashlib
import hmac
import ipaddress
import json
import os
import secrets
import socket
import uuid
from typing import Any, Mapping, Sequence, Union

from ..base.encoding import json_text
from ..base.errors import AuroraArgumentError, AuroraError, log
from ..base.version import __version__
from .identity import Identity, config_folder, default_path, seed_in

Texts = Union[str, Sequence[str], None]
IdentityLike = Union[None, str, "os.PathLike[str]", Identity]

LOOPBACK = "127.0.0.1"
# File with the user's secret, shared with the JavaScript client (nodejs/key_files.js).
SECRET_FILE = "lease.key"
TOKEN_MAX = 128
HEALTH_STATES = ("healthy", "unhealthy", "unknown")
CHECK_FIELDS = ("path", "port", "interval_seconds", "timeout_seconds", "keep_open", "https",
                "verify", "host", "failure_threshold", "success_threshold")
REASON_MAX_BYTES = 100
DEFAULT_PORT = 9000  # of a peer with an address or a check, and of the original client's peers
# An address reserved for documentation. We look up the route to it, to find the local address that
# the machine uses for the internet, but never send anything there.
SOMEWHERE = "192.0.2.1"


def seconds(name: str, value: Any) -> float:
    if isinstance(value, bool) or not isinstance(value, (int, float)) or not 0 < value < 1e9:
        raise AuroraArgumentError(f"{name}: must be a positive number of seconds, not {value!r}")
    checked: float = value  # newer versions of mypy keep the type Any after isinstance
    return checked


def count(name: str, value: Any, most: int) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or not 1 <= value <= most:
        raise AuroraArgumentError(f"{name}: must be a whole number from 1 to {most}, not {value!r}")
    return int(value)


def key_of(value: Any) -> str:
    """Returns a message's idempotency key, by default a random one."""
    if value is None:
        return uuid.uuid4().hex
    if not isinstance(value, str) or not 1 <= len(value.encode(errors="replace")) <= 128:
        raise AuroraArgumentError(f"key: must be a string of 1 to 128 bytes, not {value!r}")
    return value


def api_key_of(value: str | None) -> str | None:
    """Returns the access token, by default from AURORA_API_KEY. Strips whitespace, which is easily
    copied with a token."""
    text = os.environ.get("AURORA_API_KEY") if value is None else value
    if text is None or (isinstance(text, str) and not text.strip()):
        return None
    if not isinstance(text, str) or not text.strip().isascii() or not text.strip().isprintable():
        raise AuroraArgumentError("api_key: must be an access token from `aurora token new`")
    return text.strip()


def archetypes_of(value: Sequence[str] | None) -> list[str]:
    listed = list(value or [])
    if isinstance(value, str) or not all(isinstance(one, str) for one in listed):
        raise AuroraArgumentError(f"archetypes: must be a list of strings, not {value!r}")
    return listed


def metadata_of(value: Mapping[str, Any] | None) -> dict[str, Any]:
    if value is None:
        return {"version": __version__, "client": "aurora-p2p-python"}
    if not isinstance(value, Mapping):
        raise AuroraArgumentError(f"metadata: must be a dictionary, not {value!r:.80}")
    return dict(json.loads(json_text("metadata", dict(value))))  # a deep copy


def check_of(value: Mapping[str, Any] | None) -> dict[str, Any] | None:
    """Refuses unknown fields, which a node may ignore. The node validates the values."""
    if value is None:
        return None
    if not isinstance(value, Mapping):
        raise AuroraArgumentError(
            f'check: must be a dictionary, such as {{"path": "/health"}}, not {value!r:.80}'
        )
    for name in value:
        if name not in CHECK_FIELDS:
            raise AuroraArgumentError(
                f"check.{name}: unknown field; expected one of {', '.join(CHECK_FIELDS)}"
            )
    return dict(value)


def report_of(name: str, value: Any, reason: str | None) -> dict[str, Any]:
    """Returns a health report with one field, and the reason if there is one."""
    if reason is None:
        return {name: value}
    if (not isinstance(reason, str) or not reason.isprintable()
            or len(reason.encode()) > REASON_MAX_BYTES):
        raise AuroraArgumentError(
            f"reason: must be one line of at most {REASON_MAX_BYTES} bytes, not {reason!r:.80}"
        )
    return {name: value, "reason": reason}


def identity_of(given: IdentityLike) -> Identity | None:
    if given is None or isinstance(given, Identity):
        return given
    if not isinstance(given, (str, os.PathLike)):
        raise AuroraArgumentError(
            f"identity: must be an Identity or the path of a key file, not {type(given).__name__}"
        )
    return Identity.from_file(default_path() if given == "file" else given)


def peer_id_of(given: str | None, identity: Identity | None) -> str:
    if identity is None:
        return given or str(uuid.uuid4())
    if given is not None and given != identity.peer_id:
        raise AuroraArgumentError(f"peer_id: must match the identity: {identity.peer_id}")
    return identity.peer_id


def secret_of(protect: bool | str) -> str | None:
    """Returns the secret given by the program, or None. Raises AuroraArgumentError."""
    if isinstance(protect, bool):
        return None
    if isinstance(protect, str) and 1 <= len(protect) <= TOKEN_MAX and " " not in protect:
        if protect.isascii() and protect.isprintable():
            return protect
    raise AuroraArgumentError(
        f"protect: must be True, False, or 1 to {TOKEN_MAX} ASCII characters without spaces"
    )


def token_of(protect: bool | str, peer_id: str | None, identity: Identity | None) -> str | None:
    """Returns the lease token for protect=True, otherwise None. Derives it from the peer's key or
    the user's secret, so that a restarted program can take over its old lease.

    `peer_id` is None for a peer with a random id."""
    if protect is not True:
        return None
    if identity is not None:
        return hashlib.sha256(identity.sign(b"lease")).hexdigest()[:32]
    if peer_id is not None:
        try:
            secret = seed_in(config_folder() / SECRET_FILE)
            return hmac.new(secret, peer_id.encode("utf-8"), "sha256").hexdigest()[:32]
        except AuroraError as error:
            log.warning("%s: cannot store the lease secret, so a restart after a crash must wait "
                        "for the lease to expire; pass a string as `protect`: %s", peer_id, error)
    return secrets.token_hex(16)


def can_store_secret() -> bool:
    """Returns True if token_of() gives a fixed ID the same token after a restart."""
    try:
        return bool(seed_in(config_folder() / SECRET_FILE))
    except (AuroraError, RuntimeError):  # the latter for a user without a home directory
        return False


def as_list(texts: Texts) -> list[str]:
    return [texts] if isinstance(texts, str) else list(texts or [])


def filters(
    archetype: Texts, metadata: Mapping[str, Any] | None, exclude: str | None,
    min_reputation: float | None = None, health: Texts = None,
) -> list[tuple[str, str]]:
    """Converts a filter to query parameters: strings unchanged, and other values as JSON, as nodes
    compare them."""
    params = [("archetype", one) for one in as_list(archetype) if one]
    for key, value in (metadata or {}).items():
        text = value if isinstance(value, str) else json_text("metadata", value)
        params.append((f"meta.{key}", text))
    if min_reputation is not None:
        if not isinstance(min_reputation, (int, float)) or not 0 <= min_reputation <= 1:
            raise AuroraArgumentError(
                f"min_reputation: must be a number from 0 to 1, not {min_reputation!r}"
            )
        params.append(("min_reputation", f"{min_reputation:.2f}"))
    for state in as_list(health):
        if state not in (*HEALTH_STATES, "any"):
            raise AuroraArgumentError(
                f"health: must be healthy, unhealthy, unknown or any, not {state!r}"
            )
        params += [("health", one) for one in (HEALTH_STATES if state == "any" else [state])]
    if exclude is not None:
        params.append(("exclude", exclude))
    return params


def address_towards(hosts: Sequence[str | None]) -> str:
    """Returns the local address that this machine uses to reach these hosts, or, if all of them are
    local, to reach the internet. Sends nothing: connecting a UDP socket only looks up the route."""
    for host in [*hosts, SOMEWHERE]:
        with contextlib.suppress(OSError, ValueError):
            way = socket.getaddrinfo(host or "", 9, type=socket.SOCK_DGRAM)[0]
            with socket.socket(way[0], way[1], way[2]) as sock:
                sock.connect(way[4])
                found = str(sock.getsockname()[0]).split("%")[0]
            if not ipaddress.ip_address(found).is_loopback:
                return found
    return LOOPBACK
