# SPDX-License-Identifier: Apache-2.0
"""A client for Aurora, which lets browsers and programs find each other and connect.

    from aurora_p2p import AuroraP2PClient

    with AuroraP2PClient(archetypes=["printer"], port=9100, check={}) as client:
        client.start_heartbeat()
        for peer in client.discover("scanner"):
            print(peer.peer_id, peer.address, peer.port)
"""

from .aio import AsyncAuroraP2PClient, AsyncWatch
from .base.errors import (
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
from .base.version import __version__
from .call.admission import AdmissionRequest
from .channel.channel import Channel
from .channel.request_handler import Request
from .channel.transfer_messages import Progress, Transfer
from .client import AuroraP2PClient
from .jobs.working import Response
from .messaging.receiving import AsyncReceivedMessage, ReceivedMessage
from .pool.pool import Pool, PoolReply
from .registry.confirmation import Confirmation
from .registry.identity import Identity
from .registry.peer import PeerInfo
from .registry.watch import PeerEvent, Watch
from .room.room import Room
from .room.room_receiver import RoomMessage
from .standalone_room import join_room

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
    "Pool",
    "PoolReply",
    "Progress",
    "ReceivedMessage",
    "Request",
    "Response",
    "Room",
    "RoomMessage",
    "Transfer",
    "Watch",
    "__version__",
    "join_room",
]
