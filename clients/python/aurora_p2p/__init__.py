# SPDX-License-Identifier: Apache-2.0
"""A client for Aurora, which lets browsers and programs find each other and connect.

    from aurora_p2p import AuroraP2PClient

    with AuroraP2PClient(archetypes=["printer"], port=9100, check={}) as client:
        client.start_heartbeat()
        for peer in client.discover("scanner"):
            print(peer.peer_id, peer.address, peer.port)
"""

from .admission import AdmissionRequest
from .aio import AsyncAuroraP2PClient, AsyncWatch
from .channel import Channel
from .client import AuroraP2PClient
from .confirmation import Confirmation
from .errors import (
    AuroraArgumentError,
    AuroraError,
    AuroraIdentityError,
    AuroraLinkError,
    AuroraProtocolError,
    AuroraRefused,
    AuroraStopped,
    AuroraTimeout,
    AuroraTLSError,
    AuroraUnavailable,
)
from .identity import Identity
from .peer import PeerInfo
from .receiving import AsyncReceivedMessage, ReceivedMessage
from .request_handler import Request
from .room import Room
from .room_receiver import RoomMessage
from .transfer_messages import Progress, Transfer
from .version import __version__
from .watch import PeerEvent, Watch
from .working import Response

__all__ = [
    "AdmissionRequest",
    "AsyncAuroraP2PClient",
    "AsyncReceivedMessage",
    "AsyncWatch",
    "AuroraArgumentError",
    "AuroraError",
    "AuroraIdentityError",
    "AuroraLinkError",
    "AuroraP2PClient",
    "AuroraProtocolError",
    "AuroraRefused",
    "AuroraStopped",
    "AuroraTLSError",
    "AuroraTimeout",
    "AuroraUnavailable",
    "Channel",
    "Confirmation",
    "Identity",
    "PeerEvent",
    "PeerInfo",
    "Progress",
    "ReceivedMessage",
    "Request",
    "Response",
    "Room",
    "RoomMessage",
    "Transfer",
    "Watch",
    "__version__",
]
