# SPDX-License-Identifier: Apache-2.0
"""AuroraError, and its subclasses for errors that programs may want to handle differently.

AuroraError is a `requests.RequestException`, so programs that catch that still work.
"""

from __future__ import annotations

import logging
import re
from typing import Any, Sequence

import requests

log = logging.getLogger("aurora.p2p")  # shared by all modules

ROOM_PREFIX = "aurora-room-"  # of the groups whose names are the secrets of rooms
OLDEST_RELEASE = "1.11.0"  # of the nodes and peers that this client supports
PEER_TOO_OLD = f"runs a library that is too old; it needs Aurora {OLDEST_RELEASE} or later"


def redacted(url: str) -> str:
    """Hides access tokens by their form, because a mistyped URL can have one anywhere."""
    return re.sub(r"eyJ[\w-]{8,256}\.[\w.-]+", "...", url)


class AuroraError(requests.RequestException):
    """The base class of all errors that this package raises, including those for invalid
    arguments."""

    may_succeed_elsewhere = False  # True if another node may accept the same request

    def __init__(self, message: str) -> None:
        # An error about a node begins with its URL. The rest may be a worker's own text.
        if isinstance(message, str):
            message = re.sub(r"(?i)^https?://\S+: ", lambda url: redacted(url[0]), message)
        super().__init__(message)
        self.message = message

    def __str__(self) -> str:
        return self.message

    def __reduce__(self) -> Any:
        """Makes the error picklable, for use across processes, whatever arguments its class
        takes."""
        return type(self).__new__, (type(self),), {**self.__dict__, "args": self.args}


class AuroraArgumentError(AuroraError, ValueError):
    """An argument is invalid; the message begins with its name. Nothing was sent."""


class AuroraStopped(AuroraError):
    """The call was interrupted by stop() or close(), or its task was cancelled."""


class AuroraIdentityError(AuroraError):
    """The key file cannot be used, or PyNaCl is missing."""


class AuroraLinkError(AuroraError):
    """A direct connection to a peer, or the port for such connections, could not be opened.

    For WebRTC, `code` names the cause, such as "no-path"; see docs/reference/webrtc.md. If a room's
    send() fails, `member_ids` names the recipients that have not confirmed the message. In a room's
    event "unreachable", `metadata` and `identity` are the member's, if it has introduced itself.
    If a pool's request fails at a worker, `peer_id` names that worker.
    """

    def __init__(
        self, message: str, code: str | None = None, member_ids: Sequence[str] = ()
    ) -> None:
        super().__init__(message)
        self.code = code
        self.member_ids = list(member_ids)
        self.metadata: dict[str, Any] = {}
        self.identity: str | None = None
        self.peer_id: str | None = None


class AuroraRefused(AuroraError):
    """A node rejected the request.

    `status` is the HTTP status, `reason` the node's message, `url` the endpoint. `outcome` says
    how a job ended: "nobody", "busy", "lost" or "failed"; for "failed", `reason` has the
    worker's message. `peer_id` is the peer that failed, if known.
    """

    # HTTP statuses that concern only this node, for example because it is overloaded or shutting
    # down. Another node may accept the request.
    ELSEWHERE = frozenset({408, 429, 500, 502, 503, 504})

    def __init__(
        self, url: str, status: int, reason: str, outcome: str | None = None,
        peer_id: str | None = None,
    ) -> None:
        super().__init__(f"{url}: {status}: {reason}")
        self.url = redacted(url) if isinstance(url, str) else url
        self.status = status
        self.reason = reason
        self.outcome = outcome
        self.peer_id = peer_id
        self.may_succeed_elsewhere = status in self.ELSEWHERE


class AuroraUnavailable(AuroraError):
    """No node returned a usable response.

    `attempts` lists the endpoints that were tried, in order, with their errors.
    """

    may_succeed_elsewhere = True

    def __init__(self, message: str, attempts: Sequence[tuple[str, AuroraError]] | None = None):
        super().__init__(message)
        self.attempts = list(attempts or [])


class AuroraTimeout(AuroraUnavailable):
    """The complete response did not arrive in time."""


class AuroraTLSError(AuroraUnavailable):
    """TLS failed: the certificate is not trusted, or the server does not support TLS."""


class AuroraProtocolError(AuroraUnavailable):
    """The response did not come from an Aurora node: it is not JSON, has the wrong structure, or is
    too large."""


class NodeTooOld(AuroraProtocolError):
    """The node lacks something that all supported releases have."""

    code = "unsupported"


def too_old(url: str) -> NodeTooOld:
    return NodeTooOld(f"the node at {redacted(url)} is too old for this client; "
                      f"upgrade it to Aurora {OLDEST_RELEASE} or later")
