# SPDX-License-Identifier: Apache-2.0
"""WebRTC connections to other peers, with the same handshake as the web client.

docs/reference/webrtc.md describes the messages under "Signalling protocol". aiortc has two
limitations: it cannot withdraw an offer, so a peer whose offer has lost starts again with a new
connection; and it cannot search for a new path when the network changes.
"""

from __future__ import annotations

import asyncio
import functools
import secrets
import weakref
from dataclasses import dataclass, field
from typing import Any, Coroutine, Mapping, MutableMapping, TYPE_CHECKING

import aiortc
import aiortc.sdp

from .channel import Channel
from .errors import AuroraError, AuroraLinkError, log
from .loop import wait_for

if TYPE_CHECKING:
    from .aio import AsyncAuroraP2PClient

# Timeout for gathering ICE candidates. Allows for an unresponsive STUN server, which delays this by
# 5 s, but not for an unresponsive TURN server, which would take far longer.
GATHERING_MAX_S = 7.0
CLOSING_MAX_S = 2.0  # how long closing waits for signalling messages
# Closing waits for sent data as long as the other peer keeps acknowledging some. This limit for a
# pause allows for several retransmissions, which are at least 1 s apart.
STALLED_MAX_S = 10.0

Signal = Mapping[str, Any]
Server = Mapping[str, Any]


def _is_relay(server: Server) -> bool:
    return any(str(url).startswith("turn") for url in server["urls"])


def _configuration(servers: list[Server]) -> aiortc.RTCConfiguration:
    return aiortc.RTCConfiguration([
        aiortc.RTCIceServer(
            # Skip servers with IPv6 addresses, which aiortc cannot parse.
            [url for url in server["urls"] if "[" not in url],
            server.get("username"), server.get("credential"),
        )
        for server in servers
    ])  # fmt: skip


@dataclass(eq=False)
class Call:
    """The WebRTC connection to one peer, with its channels. `_servers` are STUN and TURN servers.
    If there is no TURN server, `_no_relay` is the reason."""

    _calls: Calls
    peer_id: str
    session: str
    _servers: list[Server]
    _no_relay: str
    is_answered: bool = False  # an offer has been answered, by us or by the other peer
    was_connected: bool = False
    _connection: Any = None
    # Channels that are being opened: the future that connect() awaits, and the channel's label.
    _openings: dict[asyncio.Future[Channel], str] = field(default_factory=dict)
    _channels: set[Channel] = field(default_factory=set)
    _heard_offer: str = ""
    _is_ended: bool = False

    # --- The WebRTC handshake ---

    async def repeat(self) -> None:
        """Sends the current description (again), in case the other peer has missed it."""
        said = self._connection.localDescription
        description = {"type": said.type, "sdp": said.sdp}
        await self._calls.say(self.peer_id, self.session, description=description)

    async def hear(self, signal: Signal) -> None:
        """Handles a description or an ICE candidate from the other peer."""
        description, candidate = signal.get("description"), signal.get("candidate")
        if isinstance(description, dict):
            kind, sdp = str(description.get("type")), str(description.get("sdp"))
            if kind == "offer":
                await self._answer(sdp)
            elif self._connection.signalingState == "have-local-offer":
                self.is_answered = True
                answer = aiortc.RTCSessionDescription(sdp, kind)
                await self._connection.setRemoteDescription(answer)
        elif isinstance(candidate, dict):
            await self._add(candidate)

    async def _answer(self, offer: str) -> None:
        """Handles an offer, whether it is the first or a later one."""
        connection = self._connection
        state = "new" if connection is None else connection.signalingState
        if offer == self._heard_offer:
            await self.repeat()
            return
        if state == "have-local-offer" and not self._calls.gives_way_to(self.peer_id):
            return
        if state == "stable" and _key(offer) != _key(connection.remoteDescription.sdp):
            # Ignore ICE restarts, which aiortc does not support. The old network path may still
            # work.
            return
        self._heard_offer = offer
        description = aiortc.RTCSessionDescription(offer, "offer")
        if state == "stable":
            await connection.setRemoteDescription(description)
            await connection.setLocalDescription(await connection.createAnswer())
        else:
            await self.describe(description)
        self.is_answered = True
        await self.repeat()

    async def describe(self, offer: aiortc.RTCSessionDescription | None = None) -> None:
        """Creates a new connection, and its description with all ICE candidates. If that fails,
        retries without TURN servers, since a single broken one makes it fail."""
        fault: BaseException | None = None
        direct = [server for server in self._servers if not _is_relay(server)]
        for servers in [self._servers, direct] if direct != self._servers else [direct]:
            connection = aiortc.RTCPeerConnection(_configuration(servers))
            before, self._connection = self._connection, connection
            if before is not None:
                await before.close()
            connection.on("datachannel", lambda raw: self._calls.opened(self._keep(raw)))
            connection.on("connectionstatechange", functools.partial(self._changed, connection))
            try:
                if offer is not None:
                    await connection.setRemoteDescription(offer)
                for opening in self._openings:
                    self._open(opening)
                made = connection.createOffer() if offer is None else connection.createAnswer()
                gathering = connection.setLocalDescription(await made)
                await wait_for(gathering, GATHERING_MAX_S)
                return
            except Exception as error:  # aiortc raises many types of errors
                log.info("%s: %r with %s", self.peer_id, error, servers)
                fault = error
        raise AuroraLinkError(f"{self.peer_id}: cannot set up the connection: {fault!r}")

    async def _add(self, candidate: Mapping[str, Any]) -> None:
        try:
            found = aiortc.sdp.candidate_from_sdp(str(candidate["candidate"]).partition(":")[2])
            found.sdpMid = candidate.get("sdpMid")
            found.sdpMLineIndex = candidate.get("sdpMLineIndex")
            await self._connection.addIceCandidate(found)
        except Exception as error:  # not fatal: other candidates may work
            log.debug("%s: ignoring ICE candidate %r: %r", self.peer_id, candidate, error)

    # --- Data channels ---

    def open(self, label: str) -> asyncio.Future[Channel]:
        opening = asyncio.get_running_loop().create_future()
        self._openings[opening] = label
        if self._connection is not None:
            self._open(opening)
        return opening

    def _open(self, opening: asyncio.Future[Channel]) -> None:
        raw = self._connection.createDataChannel(self._openings[opening])

        def opened() -> None:
            del self._openings[opening]
            channel = self._keep(raw)
            if opening.done():
                channel.close()  # connect() has timed out in the meantime
            else:
                opening.set_result(channel)

        raw.on("open", opened)

    def _keep(self, raw: Any) -> Channel:
        channel = Channel(self.peer_id, raw, self._closed)
        self._channels.add(channel)
        return channel

    def _closed(self, channel: Channel) -> None:
        self._channels.discard(channel)
        if not self._channels and not self._openings:
            self._calls.end(self)

    # --- Closing the connection ---

    def _changed(self, connection: Any) -> None:
        self.was_connected |= connection.connectionState == "connected"
        if connection is self._connection and connection.connectionState in ("failed", "closed"):
            self._calls.end(self, self.why_not())

    def why_not(self) -> AuroraLinkError:
        """Returns an error that explains why no channel could be opened, with a hint."""
        if not self.is_answered:
            return AuroraLinkError(f"{self.peer_id}: the peer is online but did not respond")
        relay = "the TURN relay also failed"
        if not any(map(_is_relay, self._servers)):
            relay = f"add a TURN server ({self._no_relay})"
        return AuroraLinkError(f"{self.peer_id}: no network path to the peer: {relay}")

    async def end(self, why: AuroraError | None, is_told: bool) -> None:
        """Closes the connection and its channels. Later calls do nothing."""
        if self._is_ended:
            return
        self._is_ended = True
        try:
            await self._finish(why, is_told)
        finally:
            if self._connection is not None:
                await self._connection.close()

    async def _finish(self, why: AuroraError | None, is_told: bool) -> None:
        """Waits until sent data has arrived, fails pending connect() calls, and notifies the other
        peer."""
        if why is None:
            await asyncio.gather(*(channel.arrived(STALLED_MAX_S) for channel in self._channels))
        for opening in self._openings:
            if not opening.done():
                opening.set_exception(why or AuroraLinkError(f"{self.peer_id}: closed"))
        if is_told:
            try:
                saying = self._calls.say(self.peer_id, self.session, end=str(why or "closed"))
                await wait_for(saying, CLOSING_MAX_S)
            except (AuroraError, asyncio.TimeoutError) as error:
                # Harmless: the other peer notices anyway that the connection has closed.
                log.info("%s: %r", self.peer_id, error)


def _key(sdp: str) -> str:
    """Returns the ICE user name in a description. It changes when a peer searches for a new
    path."""
    return sdp.partition("a=ice-ufrag:")[2].partition("\n")[0].strip()


@dataclass(eq=False)
class Calls:
    """All WebRTC connections of one client, in one event loop. Either side can open them.

    The event `on_connection` reports channels opened by other peers. Without a callback for it, the
    client refuses them.
    """

    _client: AsyncAuroraP2PClient
    _calls: dict[str, Call] = field(default_factory=dict)
    # One lock per peer, to handle its signalling messages one at a time and in order.
    _turns: MutableMapping[str, asyncio.Lock] = field(default_factory=weakref.WeakValueDictionary)
    _tasks: set[asyncio.Task[None]] = field(default_factory=set)
    _endings: set[asyncio.Task[None]] = field(default_factory=set)  # tasks that run Call.end()
    _is_closed: bool = False

    # --- Methods that Call uses ---

    async def say(self, peer_id: str, session: str, **what: Any) -> None:
        """Sends a signalling message, and retries through the next node if one fails."""
        signal = {"rtc": {"session": session, **what}}
        try:
            await self._client.send(peer_id, signal)
        except AuroraError as error:
            if not error.may_succeed_elsewhere:
                raise
            await self._client.send(peer_id, signal)

    def gives_way_to(self, peer_id: str) -> bool:
        """Returns true if our offer loses to the other peer's. Compares the ids as bytes, so that
        clients in all languages agree."""
        return self._client.peer_id.encode("utf-8") < peer_id.encode("utf-8")

    def opened(self, channel: Channel) -> None:
        """Reports a channel that the other peer has opened."""
        if not self._client._callbacks.listed["on_connection"]:
            channel.close()
        self._client._callbacks.fire("on_connection", channel)

    def end(self, call: Call, why: AuroraError | None = None, is_told: bool = True) -> None:
        if self._calls.get(call.peer_id) is call:
            del self._calls[call.peer_id]
        self._begin_task(call.end(why, is_told), self._endings)

    @staticmethod
    def _begin_task(work: Coroutine[Any, Any, None], tasks: set[asyncio.Task[None]]) -> None:
        task = asyncio.ensure_future(work)
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    # --- Outgoing calls ---

    async def connect(self, peer_id: str, timeout: float, label: str) -> Channel:
        try:
            return await wait_for(self._connect(peer_id, label), timeout)
        except asyncio.TimeoutError:
            call = self._calls.get(peer_id)
        if call is None:
            raise AuroraLinkError(f"{peer_id}: no connection within {timeout:g} s")
        why = call.why_not()
        if not call.was_connected:
            self.end(call, why)
        raise why

    async def _connect(self, peer_id: str, label: str) -> Channel:
        async with self._turn(peer_id):
            call = self._calls.get(peer_id)
            if call is not None:
                opening = call.open(label)
            else:
                call = await self._begin(peer_id, secrets.token_hex(8))
                opening = call.open(label)
                try:
                    await call.describe()
                    await call.repeat()
                except BaseException as error:
                    opening.cancel()
                    self.end(call, is_told=False)
                    if isinstance(error, AuroraError):
                        raise AuroraLinkError(f"{peer_id}: {error}") from error
                    raise
        return await opening

    def _turn(self, peer_id: str) -> asyncio.Lock:
        return self._turns.setdefault(peer_id, asyncio.Lock())

    async def _begin(self, peer_id: str, session: str) -> Call:
        servers: list[Server] = []  # without any, only peers on the same network can connect
        try:
            asking = functools.partial(self._client.sync._nodes.ask, "GET", "/v1/ice")
            answer = await self._client._run(asking)
            servers = [{**one, "urls": list(one["urls"])} for one in answer["ice_servers"]]
            no_relay = str(answer.get("no_turn_because") or "none is registered")
        except (AuroraError, KeyError, TypeError) as error:
            no_relay = str(error)
        self._calls[peer_id] = call = Call(self, peer_id, session, servers, no_relay)
        return call

    # --- Incoming calls ---

    def hear(self, sender: str, signal: Signal) -> None:
        """Handles a signalling message from another peer."""
        if not self._is_closed:
            self._begin_task(self._hear(sender, signal), self._tasks)

    async def _hear(self, sender: str, signal: Signal) -> None:
        async with self._turn(sender):
            call = None
            try:
                call = await self._call_of(sender, signal)
                if call is not None and "end" in signal:
                    why = AuroraLinkError(f"{sender}: {signal['end']}")
                    self.end(call, why, is_told=False)
                elif call is not None:
                    await call.hear(signal)
            except Exception as error:  # the other peer may have sent anything
                log.info("%s: %r", sender, error)
                if call is not None:
                    self.end(call, AuroraLinkError(f"{sender}: {error}"))

    async def _call_of(self, sender: str, signal: Signal) -> Call | None:
        """Returns the call that a message belongs to. An offer may start a new one."""
        session, description = str(signal.get("session")), signal.get("description")
        call = self._calls.get(sender)
        if call is not None and call.session == session:
            return call
        if not isinstance(description, dict) or description.get("type") != "offer":
            return None  # a late message for a call that has ended
        if call is not None and not call.is_answered:  # both peers called at the same time
            if not self.gives_way_to(sender):
                await call.repeat()
                return None
            call.session = session
            return call
        if call is not None:
            self.end(call, is_told=False)  # a new session: the other peer has restarted
        if self._client._callbacks.listed["on_connection"]:
            return await self._begin(sender, session)
        await self.say(sender, session, end="not accepting connections")
        return None

    async def close(self) -> None:
        """Closes all connections, notifies the other peers, and refuses new connections."""
        self._is_closed = True
        if self._tasks:  # these may still add calls
            await asyncio.wait(set(self._tasks), timeout=CLOSING_MAX_S)
        for task in self._tasks:
            task.cancel()
        for call in list(self._calls.values()):
            self.end(call)
        if self._endings:
            await asyncio.wait(set(self._endings))
