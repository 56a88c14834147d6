# SPDX-License-Identifier: Apache-2.0
"""One session with another peer: its offers and answers, its connection and its channels.

docs/reference/webrtc.md has the rules. aiortc cannot search for a new path, so this client makes
only a session's first offer, ignores ICE restarts, and ends the call when its path fails.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import re
import time
from dataclasses import dataclass, field
from typing import Any, Iterator, Mapping, TYPE_CHECKING

import aiortc
import aiortc.sdp

from ..base.errors import PEER_TOO_OLD, AuroraError, AuroraLinkError, log
from ..base.loop import spawn, wait_for
from ..channel import load, message_link, request_link
from ..channel.budget import Budget
from ..channel.channel import Channel
from ..channel.stalled_messages import deliver_stalled_messages
from ..channel.transfers import PROTOCOL, Transfers
from ..channel.unread import MessageQueue
from ..messaging.signatures import Signal, is_signed, round_of, sign
from . import peer_connection
from .call_reports import success_report
from .candidates import Candidate, RemoteCandidates, parse_candidate
from .descriptions import RemoteDescription, TooManySections

if TYPE_CHECKING:
    from .calls import Calls

CLOSING_MAX_S = 2.0  # how long closing waits for the other peer's confirmation, or for a node
# Closing waits for sent data as long as the other peer keeps acknowledging some. This limit for a
# pause allows for several retransmissions, which are at least 1 s apart.
STALLED_MAX_S = 10.0
REPEAT_S = 2.0  # the first interval between the copies of a description
REPEAT_MAX_S = 8.0
DELIVERIES_MAX = 10
IDLE_S = 3.0  # how long a call outlives its last channel
REUSE_S = 1.0  # the part of that time in which we may open another channel
LAST_DATA_S = 0.25  # the `end` of a closing page can overtake its last messages
BACKLOG_MAX = 4  # unhandled descriptions of a session; further ones count as lost

# Reasons in `end` messages that other clients recognize.
CLOSED, UNKNOWN_SESSION, NEGOTIATION_FAILED = "closed", "unknown session", "negotiation failed: "
NO_PATH = re.compile(r"(^|: )no network path to ")
UNVERIFIED_HINT = (
    "the answer is not signed with this ID's key, so somebody else may have sent it. A peer needs "
    "Aurora 1.11.0 or later to sign; pass verify=False to call without verification"
)
AWAY_HINT = (
    "the peer is registered but not connected to a node; it may have stopped, or lost its network"
)
OFFLINE_HINT = "this machine has no network that WebRTC may use; connect it to one"
LOST_HINT = (
    "the connection was lost; the other side may have gone, lost its network, or be blocked"
)


def _fingerprint(sdp: str) -> str:
    return sdp.partition("a=fingerprint:")[2].partition("\n")[0].strip().lower()


def _intervals() -> Iterator[float]:
    interval_s = REPEAT_S
    while True:
        yield interval_s
        interval_s = min(interval_s * 1.5, REPEAT_MAX_S)


@dataclass(eq=False)
class Call:
    """A session. Whatever ends it calls end(), which stops all of its tasks."""

    _calls: Calls
    peer_id: str
    session: str
    is_incoming: bool
    relays: str | None  # the first offer's field of that name
    tried_hosts: list[str]  # relays that earlier sessions of the same attempt have used
    dialled_at: float | None = None  # when connect() was called; None once the call is reported
    needs_verified: bool = False  # an outgoing call of connect() with `verify`
    is_verified: bool | None = None  # None until the other side's first description
    decision: asyncio.Task[bool] | None = None  # of `admit`, on an incoming call
    is_started: bool = False
    is_offered: bool = False  # a node has delivered our first offer
    is_answered: bool = False
    is_stalled: bool = False  # an incoming call that is taking too long
    has_path: bool = False
    has_opened: bool = False  # a channel has opened
    is_ended: bool = False
    is_unknown: bool = False  # the other peer has replied that it does not know the session
    is_given_up: bool = False  # an incoming call for which either side has waited too long
    error: AuroraLinkError | None = None
    description: Signal | None = None  # our latest message with a description
    tasks: set[asyncio.Task[None]] = field(default_factory=set)
    _backlog: asyncio.Queue[Signal] = field(default_factory=lambda: asyncio.Queue(BACKLOG_MAX))
    _connection: Any = None
    _streams: peer_connection.Streams = field(init=False)
    _budget: Budget = field(init=False)
    _transfers: Transfers = field(init=False)
    _link: message_link.MessageLink = field(init=False)
    _requests: request_link.RequestLink = field(init=False)
    _round: int = 0
    _remote_sdp: str = ""
    _first_offer_sdp: str = ""
    _silent_at_count: int | None = None  # the count of received chunks when an opening got no reply
    _ufrag: str = ""  # the other peer's
    _carrier_ids: tuple[str | int, ...] = ()  # as in RemoteDescription
    _has_media: bool = False  # the other peer has offered audio or video
    _candidates: RemoteCandidates = field(default_factory=RemoteCandidates)
    _early_candidates: list[Candidate] = field(default_factory=list)  # wait for the first round
    _sending: asyncio.Task[None] | None = None
    _channels: set[Channel] = field(default_factory=set)
    _openings: int = 0
    _idle_since: float | None = None
    _is_refused: bool = False

    def __post_init__(self) -> None:
        self._budget = Budget(self.peer_id, self.refuse)
        self._link = message_link.MessageLink(self.peer_id, self._create_channel, self._budget)
        self._requests = request_link.RequestLink(
            self.peer_id, self._link, self._calls.transport.handler, lambda: bool(self.is_verified)
        )

    # --- Offers and answers ---

    def start(self) -> None:
        self.is_started = True
        spawn(self._run(), self.tasks)

    def receive(self, signal: Signal) -> None:
        """Takes a normalized message."""
        # The backlog is checked first, because the answer that verifies the call must be applied.
        if ("description" in signal and self._backlog.full()) or not self._is_trusted(signal):
            return
        if self.needs_verified and self.is_verified is False:
            self.end(self._error("unverified", UNVERIFIED_HINT), CLOSED)
        elif signal.get("end") == CLOSED and self.has_opened:
            self.end()  # this message may overtake the closing of the last channel
        elif signal.get("end") == UNKNOWN_SESSION and self.has_opened:
            if not self.is_unknown:
                self.is_unknown = True
                spawn(self._end_after_last_data(), self.tasks)
        elif "end" in signal:
            self._ended_by_peer(signal["end"])
        elif "description" in signal:
            self._backlog.put_nowait(signal)
        elif given := signal.get("candidate"):
            self._receive_candidate(
                parse_candidate(given["candidate"], given["sdpMid"], given["sdpMLineIndex"])
            )

    def _is_trusted(self, signal: Signal) -> bool:
        """The rule: the first answer decides whether an outgoing call is verified. A verified call
        takes only signed messages. While it, or a sealed call, is connected, it takes no message
        that was meant for another connection."""
        sdp = signal.get("description", {}).get("sdp")
        if self.is_verified is None:
            if signal.get("description", {}).get("type") == "answer":
                # Only the signature of round 1 covers our offer.
                self.is_verified = round_of(signal) == 1 and self._is_signed(signal)
            return True
        if self.is_verified and not self._is_signed(signal):
            return False
        if not (self.is_verified or self._calls.transport.is_sealed) or not self._is_connected:
            return True
        fingerprint = signal.get("fingerprint") if sdp is None else _fingerprint(sdp)
        return fingerprint in (None, _fingerprint(self._remote_sdp))

    def _is_signed(self, signal: Signal) -> bool:
        own_id = self._calls.transport.own_id()
        return is_signed(self.peer_id, own_id, signal, self._first_offer_sdp)

    @property
    def _is_connected(self) -> bool:
        """aiortc takes half a minute to notice a dead path. A peer that has restarted must be able
        to end its old call before that, so silence after a request for a channel counts too."""
        if self._connection is None or self._connection.sctp.transport.state != "connected":
            return False
        return self._silent_at_count != self._streams.chunk_count

    async def _run(self) -> None:
        try:
            await self._create_connection()
            if not self.is_incoming:
                relays = {"relays": self.relays} if self.relays else {}
                await self._connection.setLocalDescription(await self._connection.createOffer())
                self._describe("offer", self._connection.localDescription.sdp, 1, **relays)
                spawn(self._repeat_first_offer(), self.tasks)
            while True:
                signal = await self._backlog.get()
                if signal["round"] is not None:
                    await self._receive_description(signal)
                elif not self.is_answered:
                    reason = f"{self.peer_id} {PEER_TOO_OLD}"
                    self.end(AuroraLinkError(reason, "unsupported"), reason)
                    return
        except TooManySections as error:
            self.refuse(error.reason)
        except Exception as error:  # the other peer may have sent anything
            self.fail_negotiation(error)

    def fail_negotiation(self, error: Exception) -> None:
        self.fail("negotiation-failed", f"{NEGOTIATION_FAILED}{error!r:.200}")

    async def _create_connection(self) -> None:
        servers = self._calls.servers
        await servers.refresh()
        relays = [] if self.relays == "none" else servers.relays(self.tried_hosts)
        self._connection, relay = await peer_connection.create(servers.stun, relays)
        if relay is not None and relay.host not in self.tried_hosts:
            self.tried_hosts.append(relay.host)
        self._transfers = Transfers(self.peer_id, self._create_channel)
        self._connection.on("datachannel", self._receive_channel)
        self._streams = peer_connection.Streams(
            self._connection.sctp, self._calls.changed, lambda: self._ended_by_peer(CLOSED)
        )
        self._budget.watch(self._connection.sctp)
        deliver_stalled_messages(self._connection.sctp)
        peer_connection.tolerate_late_consent(self._connection, lambda: self._streams.chunk_count)

    def _describe(self, kind: str, sdp: str, number: int, **more: Any) -> None:
        local = {"type": kind, "sdp": sdp}
        if number == 1:
            more["features"] = [message_link.FEATURE, request_link.FEATURE, load.FEATURE]
            self._first_offer_sdp = self._remote_sdp if self.is_incoming else sdp
        signal = {"session": self.session, "description": local, "round": number, **more}
        identity = self._calls.transport.identity
        self._round = number
        self.description = sign(identity, self.peer_id, signal, self._first_offer_sdp)

    async def _receive_description(self, signal: Signal) -> None:
        kind, sdp = signal["description"]["type"], signal["description"].get("sdp")
        number = signal["round"]
        if sdp is None:
            return  # it is compressed, although this client never announces that it can inflate
        if not self.is_answered:
            if kind == ("offer" if self.is_incoming else "answer"):
                await self._complete_first_round(sdp, signal["features"])
            elif kind == "offer" and number != 1:
                self.repeat()  # we have missed the answer
        elif _fingerprint(sdp) not in self._remote_sdp.lower():
            self.fail("unavailable", UNKNOWN_SESSION)
        elif kind != "offer" or number < self._round:
            return
        elif number == self._round:
            self.repeat()
        elif (offer := RemoteDescription(sdp)).ufrag == self._ufrag:
            self._remote_sdp = sdp
            await self._apply("offer", offer)
            await self._answer(offer, number)
        # Any other offer is an ICE restart, which is ignored. The old path may still work.

    async def _apply(self, kind: str, remote: RemoteDescription) -> None:
        self._ufrag, self._carrier_ids = remote.ufrag, remote.carrier_ids
        self._has_media = remote.has_media
        # mDNS candidates are added separately. On a host without IPv4, aiortc cannot resolve them,
        # and would reject the whole description.
        candidates = remote.candidates()
        mdns = [one for one in candidates if one.is_mdns]
        for candidate in mdns:
            self._receive_candidate(candidate)
        direct = [one for one in candidates if not one.is_mdns and self._candidates.add(one)]
        sdp = remote.for_aiortc(direct, may_be_complete=not (mdns or self._early_candidates))
        await self._connection.setRemoteDescription(aiortc.RTCSessionDescription(sdp, kind))

    async def _answer(self, offer: RemoteDescription, number: int) -> None:
        await self._connection.setLocalDescription(await self._connection.createAnswer())
        sdp = offer.complete_answer(self._connection.localDescription.sdp)
        self._describe("answer", sdp, number)
        self.repeat()

    async def _complete_first_round(self, sdp: str, features: list[str]) -> None:
        """No signature covers `features`, so those of later descriptions are ignored."""
        self._link.is_supported = message_link.FEATURE in features
        self._requests.is_supported = self._link.is_supported and request_link.FEATURE in features
        self._requests.load.is_supported = self._requests.is_supported and load.FEATURE in features
        self._remote_sdp, remote = sdp, RemoteDescription(sdp)
        await self._apply("offer" if self.is_incoming else "answer", remote)
        dtls = self._connection.sctp.transport
        dtls.on("statechange", self._transport_changed)
        dtls.transport.on("statechange", self._transport_changed)
        if self.is_incoming:
            await self._answer(remote, 1)
        self.is_answered = True
        for candidate in self._early_candidates:
            spawn(self._add_candidate(candidate), self.tasks)
        self._early_candidates.clear()
        self._calls.changed()

    def repeat(self) -> None:
        """Sends our latest description, in place of a copy that still waits for the rate limit."""
        assert self.description is not None
        if self._sending is not None:
            self._sending.cancel()
        sending = self._calls.try_send(self.peer_id, self.session, self.description)
        self._sending = spawn(sending, self.tasks)

    @property
    def chunk_count(self) -> int:
        return self._streams.chunk_count

    async def probe(self) -> None:
        """Sends our latest description once, after the other peer has fallen silent. If it has
        restarted, its reply ends this call. Raises the node's refusal if it cannot be reached."""
        assert self.description is not None
        self._silent_at_count = self.chunk_count
        await self._calls.transport.send(self.peer_id, self.description)

    async def _repeat_first_offer(self) -> None:
        """A refusal fails the call, and so does a peer that has never been reachable. After any
        other error, the offer counts as lost."""
        assert self.description is not None
        deliveries, intervals = 0, _intervals()
        while not self._remote_sdp and deliveries < DELIVERIES_MAX:
            try:
                await self._calls.send(self.peer_id, self.session, self.description)
                deliveries += 1
                self.is_offered = True
            except AuroraError as error:
                status = getattr(error, "status", 0)
                is_final = not error.may_succeed_elsewhere or (status == 503 and deliveries == 0)
                if is_final and not self._remote_sdp:
                    code = {404: "unknown-peer", 503: "unavailable"}.get(status, "refused")
                    # The node's text is about messages, and mentions mailboxes, which calls lack.
                    is_away = status == 503 and "not connected" in str(error)
                    failure = self._error(code, AWAY_HINT if is_away else str(error))
                    failure.__cause__ = error
                    self.end(failure)
            await asyncio.sleep(next(intervals))

    def _receive_candidate(self, candidate: Candidate | None) -> None:
        if candidate is None or self.has_path or not self._candidates.add(candidate):
            return
        if self.is_answered:  # in its own task, because an mDNS name can take a second
            spawn(self._add_candidate(candidate), self.tasks)
        else:
            self._early_candidates.append(candidate)

    async def _add_candidate(self, candidate: Candidate) -> None:
        if candidate.section not in self._carrier_ids:
            return
        try:
            ice = self._connection.sctp.transport.transport
            await ice.addRemoteCandidate(aiortc.sdp.candidate_from_sdp(candidate.text))
        except Exception as error:  # not fatal: other candidates may work
            log.debug("%s: ignoring ICE candidate %r: %r", self.peer_id, candidate, error)

    # --- Data channels ---

    @property
    def _lingers(self) -> bool:
        """True if both sides keep the call for IDLE_S after its last channel."""
        return not self._has_media

    @property
    def is_viable(self) -> bool:
        """True if connect() should use this call or wait for it, instead of starting another."""
        if self._idle_since is not None:
            return time.monotonic() - self._idle_since < REUSE_S
        return self.has_opened or (self.is_started and not self.is_stalled)

    @property
    def is_ready(self) -> bool:
        """True if there is a path, and the other peer is not about to end the call."""
        if self.has_opened and not self._lingers:
            return any(channel.is_open for channel in self._channels)
        return self.has_opened or (self.has_path and not self.is_incoming)

    async def open(self, options: Mapping[str, Any]) -> Channel | None:
        """Opens a channel. Returns None if the call ends first."""
        opening: asyncio.Future[Channel] = asyncio.get_running_loop().create_future()
        raw = self._create_channel(**options)
        # On an unordered channel, messages can overtake the confirmation that opens it.
        unread = MessageQueue(raw, self._calls.unread_limit)
        raw.once("open", functools.partial(self._opened, raw, unread, opening))
        raw.on("close", self._calls.changed)
        self._openings += 1
        try:
            for interval_s in _intervals():
                chunk_count = self._streams.chunk_count
                if await self._calls.wait(
                    lambda: self.is_ended or raw.readyState != "connecting", interval_s
                ):
                    break
                self._silent_at_count = chunk_count
                self.repeat()  # if the peer has restarted, its reply ends this call
            if not opening.done() and not self.is_ended:
                raise self._error("refused", "the peer closed the channel before it opened")
            return opening.result() if opening.done() else None
        except asyncio.CancelledError:
            if opening.done():
                opening.result().close()
            raise
        finally:
            opening.cancel()
            self._openings -= 1
            self._check_idle()

    def _create_channel(self, label: str, **options: Any) -> Any:
        raw = self._connection.createDataChannel(label, **options)
        raw.once("open", lambda: self._streams.advance_past(raw.id))
        return raw

    def _receive_channel(self, raw: Any) -> None:
        if not self._budget.admit_channel(raw):
            return
        if raw.protocol == PROTOCOL:
            self._transfers.accept(raw)
        elif raw.protocol == message_link.PROTOCOL and self._link.is_supported:
            self._link.accept(raw)
        elif not self.is_ended:  # the connection is still closing, and the channel would be dead
            self._calls.announce(self._keep(raw, MessageQueue(raw, self._calls.unread_limit)))

    def _opened(self, raw: Any, unread: MessageQueue, opening: asyncio.Future[Channel]) -> None:
        channel = self._keep(raw, unread)
        if unread.has_overflowed:
            unread.on_overflow()
        if opening.cancelled():
            channel.close()  # not earlier, because aiortc cannot close a channel that is opening
            return
        opening.set_result(channel)
        if self.dialled_at is not None:
            connect_s, self.dialled_at = time.monotonic() - self.dialled_at, None
            if (is_relayed := peer_connection.is_relayed(self._connection)) is not None:
                self._calls.transport.report(success_report(is_relayed, connect_s))

    def _keep(self, raw: Any, unread: MessageQueue) -> Channel:
        channel = Channel(
            self.peer_id, raw, self._closed, self._transfers, unread,
            lambda failed, reason: spawn(self._abort(failed, reason), self.tasks),
        )
        channel.close_reason, channel._link = self.error, self._link
        channel._requests, channel._session = self._requests, self.session
        channel.is_verified = bool(self.is_verified)
        self._channels.add(channel)
        self._idle_since = None
        if not self.has_opened and not self.is_ended:
            self.has_opened = True
            self._calls.loop_watch.add_call()
            self._calls.replace_older(self)
        self._calls.changed()
        return channel

    async def _abort(self, channel: Channel, reason: str) -> None:
        """Closes a channel with a reason, after its sent data. Every client understands a reason
        in `end`, but that would also close other channels. While there are any, the reason goes
        over the transfer channel."""
        await channel.arrived(STALLED_MAX_S)
        await self._calls.wait(
            lambda: all(one.raw.readyState == "open" for one in self._channels), CLOSING_MAX_S
        )
        if channel.raw.readyState != "open":
            return
        if not self._openings and all(
            one is channel or (one._aborting and not one._unacknowledged_bytes())
            for one in self._channels
        ):
            self.end(channel.close_reason, reason)
            return
        with contextlib.suppress(asyncio.TimeoutError):
            await wait_for(channel._sender.send_reason(reason), STALLED_MAX_S)
        await channel.arrived(STALLED_MAX_S)
        channel.raw.close()

    def _closed(self, channel: Channel) -> None:
        self._channels.discard(channel)
        self._check_idle()
        self._calls.changed()

    def _check_idle(self) -> None:
        if self._channels or not self.has_opened or self.is_ended or self._idle_since is not None:
            return
        if self._lingers:
            self._idle_since = time.monotonic()
            spawn(self._end_when_idle(self._idle_since), self.tasks)
        elif not self._openings:
            self.end(reason=CLOSED)

    async def _end_when_idle(self, since: float) -> None:
        await asyncio.sleep(IDLE_S)
        if self._idle_since == since:
            self.end()

    # --- Ending the call ---

    def _transport_changed(self) -> None:
        dtls = self._connection.sctp.transport
        if dtls.state == "closed" and peer_connection.is_closed_by_peer(self._connection):
            self._ended_by_peer(CLOSED)
        elif {dtls.state, dtls.transport.state} & {"closed", "failed"}:
            self.fail("no-path", self.no_path())
        elif dtls.transport.state == "completed":
            self.has_path = True
            self._calls.changed()

    @property
    def _is_offline(self) -> bool:
        """True if we have no candidate, as on a machine with only loopback."""
        sdp = self.description["description"]["sdp"] if self.description else None
        return sdp is not None and "a=candidate:" not in sdp

    def no_path(self) -> str:
        servers = self._calls.servers
        if self.has_opened:
            hint = LOST_HINT
        elif self._is_offline:
            hint = OFFLINE_HINT
        elif servers.relays():
            hint = "the TURN relay also failed"
        else:
            hint = f"add a TURN server ({servers.no_relay_because})"
        return f"no network path to the peer: {hint}"

    def _error(self, code: str, text: str) -> AuroraLinkError:
        return AuroraLinkError(f"{self.peer_id}: {text}", code)

    async def _end_after_last_data(self) -> None:
        await asyncio.sleep(LAST_DATA_S)
        self._ended_by_peer(UNKNOWN_SESSION)

    def _ended_by_peer(self, reason: str) -> None:
        self.is_unknown |= reason == UNKNOWN_SESSION
        self.is_given_up |= reason == CLOSED and self.is_stalled
        if reason in (CLOSED, UNKNOWN_SESSION):
            code = "unavailable"
        elif reason.startswith(NEGOTIATION_FAILED):
            code = "negotiation-failed"
        else:
            code = "no-path" if NO_PATH.search(reason) else "refused"
        if code == "no-path" and (self.has_opened or self._is_offline):
            reason = self.no_path()  # a peer whose channel has not opened yet advises a TURN server
        elif code == "no-path":
            reason = reason.replace("this machine", "its machine")
        self.end(self._error(code, reason))

    def fail(self, code: str, reason: str) -> None:
        self.end(self._error(code, reason), reason)

    def refuse(self, reason: str) -> None:
        """Ends the call because of what the other peer has sent. Both sides get the reason."""
        self._is_refused |= not self.is_ended
        self.fail("refused", reason)

    def end(self, error: AuroraLinkError | None = None, reason: str | None = None) -> None:
        """Ends the call once. Open channels get `error`, and the other peer gets `reason`."""
        if self.is_ended:
            return
        self.is_ended, self.error = True, error
        log.debug("%s: session %s has ended: %s", self.peer_id, self.session, error)
        for channel in self._channels:
            if channel.raw.readyState == "open":
                channel.close_reason = channel.close_reason or error
        for task in self.tasks:
            task.cancel()
        self._link.close()
        self._requests.close()
        if self.has_opened:
            self._calls.loop_watch.remove_call()
        self._calls.remove(self)
        spawn(self._release(reason), self._calls.endings)

    async def _release(self, reason: str | None) -> None:
        try:
            if self.tasks:
                await asyncio.wait(set(self.tasks))
            # The reason goes first, because a closed connection only means "unavailable".
            if reason is not None and (self.is_incoming or self.description is not None):
                sdp = self.description["description"]["sdp"] if self.description else ""
                sending = self._calls.send_end(
                    self.peer_id, self.session, reason, _fingerprint(sdp)
                )
                await asyncio.wait({sending}, timeout=CLOSING_MAX_S)
                if self._is_refused or any(channel._aborting for channel in self._channels):
                    # The other peer closes the connection when the reason has reached it.
                    await self._calls.wait(lambda: not self._channels, CLOSING_MAX_S)
        finally:
            if self._connection is not None:
                self._streams.stop_repeating()
                await peer_connection.close(self._connection)

    async def close(self) -> None:
        """Delivers the sent data and closes each channel, so that the other peer sees no error."""
        self._requests.stop_handling()
        await asyncio.gather(*(
            asyncio.wait({channel._aborting}) if channel._aborting
            else channel.arrived(STALLED_MAX_S)
            for channel in self._channels
        ))
        for channel in list(self._channels):
            if not self.is_ended and not channel._unacknowledged_bytes():
                channel.raw.close()
        is_confirmed = self.has_opened and await self._calls.wait(
            lambda: self.is_ended or not (self._channels or self._streams.half_closed),
            CLOSING_MAX_S,
        )
        error = self._error("timeout", "close() gave up waiting, so sent data may be lost")
        reason = UNKNOWN_SESSION if self.has_opened else CLOSED
        self.end(error, None if is_confirmed else reason)
