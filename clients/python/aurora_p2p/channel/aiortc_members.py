# SPDX-License-Identifier: Apache-2.0
"""Lists the private members of aiortc and aioice that the client uses, and checks that they exist.

Any release of those libraries may rename one. Code that uses a member first calls works(), and
otherwise leaves aiortc's own behaviour in place. Importing this module does not import aiortc.
"""

from __future__ import annotations

import operator
from typing import Any, NamedTuple

from ..base.errors import log


class Workaround(NamedTuple):
    loss: str  # the effect of doing without it
    members: tuple[str, ...]  # paths from the roots in check(); "a|b" is satisfied by either


ICE = "ice._connection"
SEND_QUEUES = ("_outbound_queue", "_sent_queue")

GATHERING = Workaround("a network interface without a route delays calls by 5 s", (
    ICE, f"{ICE}._protocols", f"{ICE}.get_component_candidates", f"{ICE}.stun_server",
    f"{ICE}.turn_server", "aioice.server_reflexive_candidate",
))
CHECKS = Workaround("a failed call may print tracebacks", (ICE, f"{ICE}._check_list"))
PATH = Workaround("successful calls are not reported", (ICE, f"{ICE}._nominated"))
CONSENT = Workaround("a transfer on a slow path may end its call", (
    ICE, f"{ICE}._protocols", "sctp._receive_chunk",
))
SHUTDOWN = Workaround("a peer that hangs up may look like a lost path", ("dtls._ssl|dtls.ssl",))
CHUNKS = Workaround("a peer's restart may go unnoticed for 30 s", ("sctp._receive_chunk",))
RESETS = Workaround("closing a channel may lose data or never finish", (
    "sctp._receive_chunk", "sctp._receive_reconfig_param", "sctp._send_reconfig_param",
    "sctp._reconfig_request", "sctp._reconfig_response_seq", "sctp._data_channels",
    "sctp._data_channel_queue", "sctp._last_received_tsn",
))
STREAM_IDS = Workaround("closing a channel may close the next one", ("sctp._data_channel_id",))
REASSEMBLY = Workaround("a peer's unfinished messages may take any amount of memory", (
    "sctp._receive_chunk", "sctp._inbound_streams", "sctp._last_received_tsn",
))
ACKNOWLEDGED = Workaround(
    "a large request may fail while replies fill a slow link", ("sctp._last_sacked_tsn",)
)
BACKLOG = Workaround(
    "close() may lose the last messages", tuple(f"sctp.{name}" for name in SEND_QUEUES)
)
STALLED = Workaround("a message may stall after a lost packet", (
    "sctp._get_inbound_stream", "sctp._inbound_streams",
))
WORKAROUNDS = (
    GATHERING, CHECKS, PATH, CONSENT, SHUTDOWN, CHUNKS, RESETS, STREAM_IDS, BACKLOG, REASSEMBLY,
    ACKNOWLEDGED, STALLED,
)

_missing: set[str] = set()


def works(workaround: Workaround) -> bool:
    return _missing.isdisjoint(workaround.members)


def check(connection: Any) -> None:
    """Looks for all members in a new connection. Warns once per process of those that it lacks."""
    import aioice.ice
    import aiortc

    dtls = connection.sctp.transport
    roots = {"sctp": connection.sctp, "dtls": dtls, "ice": dtls.transport, "aioice": aioice.ice}
    missing = {
        member for workaround in WORKAROUNDS for member in workaround.members
        if not any(_exists(roots, path) for path in member.split("|"))
    }
    if missing <= _missing:
        return
    _missing.update(missing)
    log.warning(
        "aiortc %s with aioice %s lacks private members that this client uses (%s). Calls still "
        "work, but %s. Upgrade aurora-p2p, or install an older aiortc and aioice.",
        aiortc.__version__, aioice.__version__, ", ".join(sorted(missing)),
        "; ".join(one.loss for one in WORKAROUNDS if not works(one)),
    )


def _exists(roots: dict[str, Any], path: str) -> bool:
    root, _, attributes = path.partition(".")
    try:
        operator.attrgetter(attributes)(roots[root])
    except AttributeError:
        return False
    return True
