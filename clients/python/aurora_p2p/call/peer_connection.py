# SPDX-License-Identifier: Apache-2.0
"""Creates and closes aiortc's connections, and works around its faults.

The workarounds need aiortc's private members, which aiortc_members.py lists.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import Any, Callable

import aioice.stun
import aiortc
from aiortc import rtcsctptransport as sctp
from aiortc.utils import uint32_gte

from ..base.errors import log
from ..base.loop import spawn, wait_for
from ..channel import aiortc_members as members
from .ice_gathering import skip_silent_interfaces
from .ice_servers import TURN_PROBE_S, Server, first_responding

GATHERING_MAX_S = 7.0  # 5 s if no interface gets a reply from STUN, and a margin
RELEASE_MAX_S = 2.0  # aiortc would wait a minute to release a relay that no longer responds
RESET_REPEAT_S = 1.0
STREAMS = 256  # the number of streams that every browser accepts
RECEIVED_SHUTDOWN = 2  # OpenSSL's flag

_discarding: set[asyncio.Task[None]] = set()  # the event loop keeps only weak references


async def create(stun: Server | None, relays: list[Server]) -> tuple[Any, Server | None]:
    """Returns a connection that has gathered its candidates, and the relay that it uses: the first
    one that grants an allocation, if any does."""
    relays = list(relays)
    while (relay := await first_responding(relays, TURN_PROBE_S)) is not None:
        relays.remove(relay)
        try:
            return await _gather(stun, relay), relay
        except Exception as error:  # aiortc raises many types of errors
            log.info("%s: %r", relay.url, error)
            # The host's other URLs go last. They probably lead to the same server, and waiting for
            # each of them would use up the time that an incoming call has.
            failed_host = relay.host
            relays.sort(key=lambda one: one.host == failed_host)
    return await _gather(stun, None), None


async def _gather(stun: Server | None, relay: Server | None) -> Any:
    connection = aiortc.RTCPeerConnection(aiortc.RTCConfiguration([
        aiortc.RTCIceServer(one.url, one.username, one.credential) for one in (stun, relay) if one
    ]))
    connection.createDataChannel("").close()  # creates the transports, and sends nothing
    members.check(connection)
    if members.works(members.GATHERING):
        skip_silent_interfaces(connection.sctp.transport.transport._connection)
    gatherer = connection.sctp.transport.transport.iceGatherer
    gathering = asyncio.ensure_future(gatherer.gather())
    try:
        await wait_for(asyncio.shield(gathering), GATHERING_MAX_S)
        if relay and all(one.type != "relay" for one in gatherer.getLocalCandidates()):
            raise ConnectionError("the server granted no allocation")
    except BaseException:
        discarding = spawn(_discard(connection, gathering), _discarding)
        await asyncio.wait({discarding}, timeout=RELEASE_MAX_S)
        raise
    return connection


async def _discard(connection: Any, gathering: asyncio.Future[None]) -> None:
    """If gathering is cancelled, aioice leaves its socket open and its relay allocated. So this
    lets it finish, which takes a minute if the relay has stopped responding."""
    try:
        with contextlib.suppress(Exception):
            await gathering
    finally:
        await close(connection)


async def close(connection: Any) -> None:
    ice = connection.sctp.transport.transport
    if ice.state == "checking":
        # Otherwise, aiortc waits for more candidates for ever, and sends checks on closed sockets.
        await ice.addRemoteCandidate(None)
        for pair in ice._connection._check_list if members.works(members.CHECKS) else ():
            pair.state = pair.State.FAILED
            if check := getattr(pair, "task", None) or getattr(pair, "handle", None):
                check.cancel()
    await asyncio.wait({asyncio.ensure_future(connection.close())}, timeout=RELEASE_MAX_S)


def is_closed_by_peer(connection: Any) -> bool:
    """aiortc reports the peer's DTLS shutdown and a dead path as the same state."""
    dtls = connection.sctp.transport
    ssl = getattr(dtls, "_ssl", None) or getattr(dtls, "ssl", None)
    return ssl is not None and bool(ssl.get_shutdown() & RECEIVED_SHUTDOWN)


def is_relayed(connection: Any) -> bool | None:
    """True if either end of the selected pair is a relay. A remote relay counts as peer-reflexive
    if its first packet has overtaken its candidate, so this compares addresses. Returns None if the
    pair is unknown."""
    if not members.works(members.PATH):
        return None
    ice = connection.sctp.transport.transport._connection
    relays = {(one.host, one.port) for one in ice.remote_candidates if one.type == "relay"}
    return any(
        pair.local_candidate.type == "relay" or pair.remote_addr in relays
        for pair in ice._nominated.values()
    )


def tolerate_late_consent(connection: Any, received_count: Callable[[], int]) -> None:
    """aiortc ends a connection if six consent checks in a row get no response within 0.5 s. A
    transfer can fill the path's queues for longer than that. So a check also passes if the peer's
    authenticated packets have arrived meanwhile."""
    if not members.works(members.CONSENT):
        return

    async def request(send: Any, *arguments: Any, **options: Any) -> Any:
        is_consent_check = options.get("retransmissions") == 0
        if not is_consent_check:
            return await send(*arguments, **options)
        count = received_count()
        try:
            # aioice's own timeout prints a traceback if it coincides with the response.
            check = send(*arguments, **{**options, "retransmissions": 1})
            return await wait_for(check, aioice.stun.RETRY_RTO)
        except asyncio.TimeoutError:
            if received_count() == count:
                raise aioice.stun.TransactionTimeout() from None
            return None

    for protocol in connection.sctp.transport.transport._connection._protocols:
        protocol.request = functools.partial(request, protocol.request)


class Streams:
    """Repairs how aiortc closes channels. To close one, each side resets its stream (RFC 6525).

    - The peer's reset takes effect only when the data that was sent before it has arrived. Firefox
      relies on that, whereas aiortc would drop the data.
    - Our reset is repeated until the peer responds. aiortc sends it once, and if it is lost, no
      channel of that connection ever closes.
    - A stream is not reused at once, because the peer's reset would close the new channel.
    - Our reset discards the stream's send buffer. aiortc would send it afterwards, and the next
      channel on that stream would receive it.
    """

    def __init__(
        self, transport: Any, on_reset: Callable[[], None], on_abort: Callable[[], None]
    ) -> None:
        self.half_closed: set[int] = set()  # streams that only one side has reset
        self._chunk_count = 0
        self._transport, self._on_reset, self._on_abort = transport, on_reset, on_abort
        self._deferred: Any = None
        self._was_reliable: dict[int, bool] = {}  # for the streams that we have reset
        self._repeating: asyncio.Future[None] | None = None
        if members.works(members.CHUNKS):
            self._handle_chunk = transport._receive_chunk
            transport._receive_chunk = self._receive_chunk
        if members.works(members.RESETS):
            self._handle_param = transport._receive_reconfig_param
            self._transmit_param = transport._send_reconfig_param
            transport._receive_reconfig_param = self._receive_param
            transport._send_reconfig_param = self._send_param

    @property
    def chunk_count(self) -> int:
        """The number of received chunks. If they cannot be counted, it always grows, because a
        call that seems silent accepts signalling messages of other connections."""
        if not members.works(members.CHUNKS):
            self._chunk_count += 1
        return self._chunk_count

    async def _receive_chunk(self, chunk: Any) -> None:
        self._chunk_count += 1
        if isinstance(chunk, (sctp.AbortChunk, sctp.ShutdownChunk)):
            self._on_abort()
        await self._handle_chunk(chunk)
        if self._deferred is not None:
            reset, self._deferred = self._deferred, None
            await self._receive_param(reset)

    async def _receive_param(self, param: Any) -> None:
        if not isinstance(param, sctp.StreamResetOutgoingParam):
            await self._handle_param(param)
        elif param.request_sequence == self._transport._reconfig_response_seq:
            # A repeated reset needs only the response. Its streams may be in use again.
            await self._transmit_param(sctp.StreamResetResponseParam(param.request_sequence, 1))
        elif self._is_early(param):
            self._deferred = param
        else:
            self.half_closed ^= set(param.streams)
            await self._handle_param(param)
            self._on_reset()

    def _discard_buffered(self, streams: list[int]) -> None:
        queue = self._transport._data_channel_queue
        kept = [entry for entry in queue if entry[0].id not in streams]
        queue.clear()
        queue.extend(kept)

    def _is_early(self, reset: Any) -> bool:
        """Only reliable channels wait, because the data of others may never arrive."""
        return not uint32_gte(self._transport._last_received_tsn, reset.last_tsn) and any(
            map(self._is_reliable, reset.streams)
        )

    def _is_reliable(self, stream_id: int) -> bool:
        """aiortc forgets a channel once our own reset is confirmed. Data that arrived after the
        peer's reset would then block the next channel on that stream."""
        raw = self._transport._data_channels.get(stream_id)
        if raw is None:
            return self._was_reliable.get(stream_id, False)
        return raw.maxRetransmits is None and raw.maxPacketLifeTime is None

    async def _send_param(self, param: Any) -> None:
        if isinstance(param, sctp.StreamResetOutgoingParam):
            self.half_closed ^= set(param.streams)
            self._was_reliable.update({one: self._is_reliable(one) for one in param.streams})
            self._discard_buffered(param.streams)
            self.stop_repeating()
            self._repeating = asyncio.ensure_future(self._repeat(param))
        await self._transmit_param(param)

    async def _repeat(self, reset: Any) -> None:
        with contextlib.suppress(ConnectionError):
            await asyncio.sleep(RESET_REPEAT_S)
            while self._transport._reconfig_request is reset:
                await self._transmit_param(reset)
                await asyncio.sleep(RESET_REPEAT_S)

    def stop_repeating(self) -> None:
        if self._repeating is not None:
            self._repeating.cancel()

    def advance_past(self, stream_id: int) -> None:
        """Sets where the search for a free stream starts. Each side uses every second stream."""
        if members.works(members.STREAM_IDS):
            self._transport._data_channel_id = (stream_id + 2) % STREAMS
