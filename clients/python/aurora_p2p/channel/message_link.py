# SPDX-License-Identifier: Apache-2.0
"""Carries headers with data of any size over one call, on channels that the program never sees.

clients/PROTOCOL.md describes the protocol. The link gives a header no meaning, and neither
confirms nor repeats anything.
"""

from __future__ import annotations

import asyncio
import math
import sys
from typing import Any, Awaitable, Callable

from ..base.errors import AuroraLinkError
from ..base.loop import Changing, spawn
from . import aiortc_members as members
from .budget import Budget
from .frames import LANE_TYPES, Header, encode_frame, parse_frame
from .payload import Payload
from .transfer_messages import OnProgress, Turns
from .transfer_receiver import Receiver
from .transfer_sender import Sender
from .unsent import Unsent

PROTOCOL = "aurora-messages"
FEATURE = "messages"
REQUEST_TYPES = ("request", "reply", "error", "cancel", "load", "load-reply", "part", "end", "more")
EARLY_MAX_BYTES = 16 * 1024 * 1024  # of frames that have overtaken the call's first channel
URGENT_PART_MAX_BYTES = 4 * 1024  # such as a model's token, which must not wait behind a file

OnMessage = Callable[[Header, bytes, bool], None]  # the last argument is true for large data
OnFrame = Callable[[Header, bytes, bool], None]  # the last argument is true on the lane for files
OnOffer = Callable[[Header, int], Awaitable[bool]]
OnData = Callable[[Header, int], None]  # gets the number of bytes that have arrived


class MessageLink:
    """Opens each channel on first use. Once the call has ended, it drops everything."""

    def __init__(self, peer_id: str, create_channel: Callable[..., Any], budget: Budget) -> None:
        self.is_supported = False  # by the other peer's client
        self.has_frames = False  # either side has sent one
        self.on_writable: Callable[[], None] = lambda: None
        self.on_close: Callable[[], None] = lambda: None
        self.on_room_frame: OnFrame = lambda *_: None  # set it before listen()
        self.unsent, self._unsent_files = Unsent(budget), Unsent(budget)
        self.unsent.on_writable = self._unsent_files.on_writable = lambda: self.on_writable()
        self._unsent_parts, self._part_turns, self._part_space = Unsent(budget), Turns(), Changing()
        self._unsent_parts.on_writable = self._part_space.changed
        self._peer_id, self._create_channel, self.budget = peer_id, create_channel, budget
        self._early: list[tuple[str | bytes, bool]] = []  # frames that wait for listen()
        self._early_bytes = 0
        self._on_message: OnMessage | None = None
        self._on_offer: OnOffer | None = None
        self._on_progress: OnData = lambda *_: None
        self._sender = Sender(
            peer_id, lambda: create_channel("large", protocol=PROTOCOL), self._closed_error
        )
        self._receiver = Receiver(peer_id)
        self._receiver.closed_error = self._closed_error
        self._receiver.on_offer = self._handle_offer
        self._reading: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._is_closed = False

    @property
    def queued_accept_progress(self) -> int | None:
        """aiortc has one send queue for all channels. While our `accept` waits there, this number
        changes whenever the other side acknowledges data. Otherwise, it is None."""
        raw = self._receiver.raw
        if raw is None or not raw.bufferedAmount or not members.works(members.ACKNOWLEDGED):
            return None
        return int(raw.transport._last_sacked_tsn)

    @property
    def unfinished_part_bytes(self) -> int:
        """What aiortc has of the next part of large data, which takes long on a congested link."""
        raw = self._receiver.raw
        if raw is None or not members.works(members.REASSEMBLY):
            return 0
        stream = raw.transport._inbound_streams.get(raw.id)
        return sum(len(chunk.user_data) for chunk in stream.reassembly) if stream else 0

    @property
    def reading(self) -> asyncio.Task[None] | None:
        """The task that reads the latest offer's data. Cancelling it cancels that transfer."""
        return self._reading

    def _closed_error(self) -> AuroraLinkError:
        return AuroraLinkError(f"{self._peer_id}: the call has ended", "unavailable")

    # --- Sending ---

    def send(
        self, header: Header, payload: Payload | None = None, on_progress: OnProgress = None
    ) -> asyncio.Task[None] | None:
        """For large data, returns the task of its transfer. The caller may cancel that, and must
        retrieve its exception."""
        return self._send(header, payload, on_progress, False)

    def reply(self, header: Header, payload: Payload | None = None) -> asyncio.Task[None] | None:
        """Like send(), for what the other side has caused. That counts towards its budget."""
        sending = self._send(header, payload, None, True)
        if sending is not None and payload is not None:
            self.unsent.add_large_reply(sending, len(payload.view))
        return sending

    def reply_once(self, header: Header) -> None:
        """Like reply(), but replaces the previous such frame if that is still unsent."""
        if not self._is_closed:
            self.open_frames()
            self.unsent.replace_frame(encode_frame(header))

    def _send(
        self, header: Header, payload: Payload | None, on_progress: OnProgress, is_reply: bool
    ) -> asyncio.Task[None] | None:
        assert self.is_supported
        if self._is_closed:
            return None
        if payload is None:
            self._send_frame(encode_frame(header), is_reply)
            return None
        header = {**header, "json": payload.is_json}
        if not payload.is_large:
            header["description"] = payload.description
            self._send_frame(encode_frame(header, payload.view), is_reply)
            return None
        sending = self._sender.send(
            payload.view, payload.description, on_progress, payload.on_sent, header=header
        )
        return spawn(sending, self._tasks)

    def _send_frame(self, frame: bytes, is_reply: bool = False) -> None:
        self.open_frames()
        self.has_frames = True
        self.unsent.add_frame(frame, is_reply)

    def open_frames(self) -> None:
        """Opens the channel for frames ahead of its first use."""
        if not self.unsent.has_channel and not self._is_closed:
            self.accept(self._create_channel("small", protocol=PROTOCOL))

    def is_writable(self, is_file: bool) -> bool:
        """True if a room should send a lane's next frame now, and not wait for on_writable()."""
        if self._is_closed:
            return False
        if is_file and not self._unsent_files.has_channel:
            self._unsent_files.attach(self._create_channel("files", protocol=PROTOCOL))
        return (self._unsent_files if is_file else self.unsent).is_writable

    def send_in_lane(self, is_file: bool, header: Header, data: bytes | memoryview = b"") -> None:
        """A lane's first frame needs a true is_writable()."""
        if is_file:
            self.has_frames = True
            self._unsent_files.add_frame(encode_frame(header, data), False)
        else:
            self._send_frame(encode_frame(header, data), False)

    async def send_part(self, frame: bytes) -> None:
        """Waits until a frame of a streamed reply can leave soon. Streams take turns."""
        if len(frame) <= URGENT_PART_MAX_BYTES and self.unsent.is_idle:
            self._send_frame(frame)
            return
        if not self._unsent_parts.has_channel:
            self._unsent_parts.attach(self._create_channel("parts", protocol=PROTOCOL))
        async with self._part_turns.take():
            await self._part_space.until(lambda: self._unsent_parts.is_writable)
            self._unsent_parts.add_frame(frame, False)

    # --- Receiving ---

    def accept(self, raw: Any) -> None:
        """Takes one of the link's channels."""
        if raw.label == "small":
            if not self.unsent.has_channel:
                self.unsent.attach(raw)
            raw.on("message", self._receive_frame)
        elif raw.label == "parts":
            raw.on("message", self._receive_frame)
        elif raw.label == "files":
            raw.on("message", lambda frame: self._receive_frame(frame, True))
        elif raw.label == "large":
            self._receiver.attach(raw)

    def listen(self, on_message: OnMessage, on_offer: OnOffer, on_progress: OnData) -> None:
        """Passes the requests and replies that have arrived, and those that will, to on_message(),
        with the description in the header. Large data takes no memory until on_offer(), which gets
        its header and size, returns true. Only the first call has an effect."""
        if self._on_message is None:
            self._on_message, self._on_offer, self._on_progress = on_message, on_offer, on_progress
            early, self._early = self._early, []
            for frame, is_file in early:
                self._receive_frame(frame, is_file)
            self._handle_offer()

    def _receive_frame(self, frame: str | bytes, is_file: bool = False) -> None:
        if self._is_closed:
            return
        self.has_frames = True
        if self._on_message is None:
            self._early.append((frame, is_file))
            self._early_bytes += sys.getsizeof(frame)
            if self._early_bytes > EARLY_MAX_BYTES:
                self.budget.exceed(f"{EARLY_MAX_BYTES} bytes of unread frames")
            return
        try:
            parsed = parse_frame(frame)
            if parsed is None or (is_file and parsed[0]["type"] not in LANE_TYPES):
                return
            if parsed[0]["type"] in REQUEST_TYPES:
                self._on_message(*parsed, False)
            else:
                self.on_room_frame(*parsed, is_file)
        except Exception as error:  # after listen(), it would reach the program or its room
            self.budget.fail(error)

    def _handle_offer(self) -> None:
        if self._reading is not None:
            self._reading.cancel()  # otherwise, it would read this offer under an earlier header
        offer = self._receiver.offer
        if offer and offer.header and self._on_offer and not self._is_closed:
            self._reading = spawn(self._read(offer.header, offer.size), self._tasks)

    async def _read(self, header: Header, size: int) -> None:
        assert self._on_message is not None and self._on_offer is not None
        try:
            # The sender may have cancelled the offer already, and receive() would wait for another.
            if await self._on_offer(header, size) and self._receiver.offer is not None:
                transfer = await self._receiver.receive(
                    math.inf, lambda progress: self._on_progress(header, progress.bytes)
                )
                self._on_message(header, transfer.data, True)
        except AuroraLinkError:
            pass  # the sender has cancelled, or is gone
        except Exception as error:
            self.budget.fail(error)

    def close(self) -> None:
        """Call this when the call ends. The channels close with its connection."""
        self._is_closed = True
        self._early.clear()
        self.unsent.clear()
        for task in self._tasks:
            task.cancel()
        self.on_close()
