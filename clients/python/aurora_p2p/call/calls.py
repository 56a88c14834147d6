# SPDX-License-Identifier: Apache-2.0
"""All WebRTC calls of one client or room: which sessions start, and which one connect() uses.

docs/reference/webrtc.md has the rules, which the web client shares.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import random
import secrets
import time
from dataclasses import dataclass
from typing import Any, Callable, Mapping

from ..base.errors import PEER_TOO_OLD, AuroraError, AuroraLinkError, log
from ..base.loop import Changing, spawn, wait_for
from ..base.loop_watch import LoopWatch
from ..channel.channel import Channel
from ..channel.unread import UnreadLimit
from ..messaging.signatures import Signal, check_verifiable, is_signed, normalize, round_of, sign
from ..registry.identity import KEY_PREFIX
from .admission import NOT_ADMITTED, is_refusal
from .call import CLOSED, UNKNOWN_SESSION, Call
from .call_reports import failure_report
from .ice_servers import IceServers
from .shared_id import conflict_text, is_id_shared
from .transport import Transport

# How long after its answer a session may search for a path, by the value of `relays`.
PATH_WAIT_S = {"none": 1.25, "one": 2.0}
SHORT_TIMEOUT_S = 10.0  # a shorter timeout leaves no time to try without relays
REDIAL_S = 0.25  # keeps a peer that ends every session from causing a flood of offers
RATE_LIMITED_S = 1.0  # the mean pause after a 429
SEND_MAX_S = 30.0
# Incoming calls that have no channel yet. Those that have started hold sockets, and maybe a relay.
INCOMING_DEADLINE_S = 30.0
INCOMING_STALL_S = 5.0
INCOMING_STARTED_MAX = 64
INCOMING_WAITING_MAX = 1024
INCOMING_PER_CALLER_MAX = 2
# Refusals that a node has not taken yet. They compete with answers for our rate limit.
REFUSALS_MAX = 1024
REFUSALS_PER_CALLER_MAX = 4
SESSION_MAX = 1024  # characters; every reply repeats the session
ENDED_MAX = 4096  # remembered sessions; a late offer of an older one starts a call that expires


@dataclass(eq=False)
class _Waiters:
    """The pending connect() calls to one peer with the same `verify`. They share one attempt."""

    verify: bool
    count: int = 0
    dialling: asyncio.Task[AuroraLinkError | None] | None = None
    is_settled: bool = False  # the attempt has opened a channel, or its failure has been reported


def _may_end(is_verified: bool | None, other: Call) -> bool:
    """An unverified session neither replaces nor ends one that is verified, or has to be."""
    return bool(is_verified) or not (other.is_verified or other.needs_verified)


def _relay_rank(call: Call) -> int:
    """Orders the sessions of one attempt."""
    return 0 if call.relays == "none" else 1 if call.relays == "one" else 2


def ice_servers(fetch: Callable[[], Any]) -> IceServers:
    """Returns a cache of /v1/ice, which a client shares with its rooms."""
    return IceServers(lambda: Calls._past_rate_limit(fetch))


class Calls(Changing):
    """Runs in the program's event loop."""

    def __init__(
        self, transport: Transport, servers: IceServers, unread_limit: UnreadLimit,
        loop_watch: LoopWatch | None = None,
    ) -> None:
        super().__init__()
        self.transport, self.servers, self.unread_limit = transport, servers, unread_limit
        self.loop_watch = loop_watch or LoopWatch()
        self.endings: set[asyncio.Task[None]] = set()  # tasks that close() waits for
        self._tasks: set[asyncio.Task[Any]] = set()  # tasks that close() cancels
        self._calls: dict[str, list[Call]] = {}  # by peer, oldest first
        self._incoming: list[Call] = []  # those without a channel yet, oldest first
        self._undecided: set[Call] = set()  # incoming calls that wait for `admit`, without a slot
        self._ended: dict[int, None] = {}  # hashes, since the other peer picks a session's length
        self._refusals: dict[asyncio.Task[None], str] = {}  # with their recipients
        self._waiters: dict[tuple[str, bool], _Waiters] = {}
        self._is_closed = False
        self._signal_count = 0
        self._probing: asyncio.Task[None] | None = None

    async def wait(self, holds: Callable[[], Any], timeout_s: float) -> bool:
        """Waits until holds() is true. Returns false after the timeout."""
        with contextlib.suppress(asyncio.TimeoutError):
            await wait_for(self.until(holds), timeout_s)
        return bool(holds())

    def _with_peer(self, peer_id: str) -> list[Call]:
        return list(self._calls.get(peer_id, ()))

    def sessions_with(self, peer_id: str) -> list[str]:
        return [call.session for call in self._with_peer(peer_id)]

    def _viable(self, peer_id: str, verify: bool) -> list[Call]:
        """Returns the calls that connect() may use or wait for, with the best one last."""
        calls = [call for call in self._with_peer(peer_id) if call.is_viable]
        calls.sort(key=lambda call: bool(call.is_verified))
        return [call for call in calls if not (verify and call.is_verified is False)]

    # --- Sending signalling messages ---

    @staticmethod
    async def _past_rate_limit(request: Callable[[], Any]) -> Any:
        """Repeats a request for as long as it gets 429."""
        while True:
            try:
                return await request()
            except AuroraError as error:
                causes = [error, *(cause for _, cause in getattr(error, "attempts", ()))]
                if all(getattr(cause, "status", 0) != 429 for cause in causes):
                    raise
            await asyncio.sleep(RATE_LIMITED_S * random.uniform(0.5, 1.5))

    async def send(self, peer_id: str, session: str, fields: Signal) -> None:
        """Waits for the rate limit, and retries once if a node fails."""
        send = functools.partial(self.transport.send, peer_id, {"session": session, **fields})
        try:
            await self._past_rate_limit(send)
        except AuroraError as error:
            if not error.may_succeed_elsewhere:
                raise
            await self._past_rate_limit(send)

    async def try_send(self, peer_id: str, session: str, fields: Signal) -> None:
        """Sends a message whose loss the protocol tolerates."""
        try:
            await wait_for(self.send(peer_id, session, fields), SEND_MAX_S)
        except (AuroraError, asyncio.TimeoutError) as error:
            log.info("%s: %r", peer_id, error)

    def send_end(
        self, peer_id: str, session: str, reason: str, fingerprint: str = ""
    ) -> asyncio.Task[None]:
        identity, signal = self.transport.identity, {"session": session, "end": reason}
        if fingerprint and (identity is not None or self.transport.is_sealed):
            signal["fingerprint"] = fingerprint
        return spawn(self.try_send(peer_id, session, sign(identity, peer_id, signal)), self._tasks)

    # --- Outgoing calls ---

    async def connect(
        self, peer_id: str, timeout: float | None, options: Mapping[str, Any],
        verify: bool | None = None,
    ) -> Channel:
        """By default, a call is verified if `peer_id` is a key."""
        if verify is None:
            verify = str(peer_id).startswith(KEY_PREFIX)
        if verify:
            check_verifiable(str(peer_id))
        waiters = self._waiters.setdefault((peer_id, verify), _Waiters(verify))
        waiters.count += 1
        if not self.transport.is_sealed and (self._probing is None or self._probing.done()):
            self._probing = spawn(self._fail_if_id_is_shared(), self._tasks)
        is_short = timeout is not None and timeout < SHORT_TIMEOUT_S
        opening = asyncio.ensure_future(self._connect(peer_id, waiters, is_short, options))
        try:
            channel = await wait_for(opening, timeout)
            waiters.is_settled = True
            return channel
        except asyncio.TimeoutError:
            error = self._timeout_error(peer_id, timeout)
            if waiters.count == 1:  # otherwise, the attempt goes on
                self._report_failure(peer_id, waiters, error)
            raise error from None
        except asyncio.CancelledError:
            if opening.done() and not opening.cancelled() and not opening.exception():
                opening.result().close()  # the program will never get this channel
            raise
        finally:
            waiters.count -= 1
            if waiters.count == 0:
                self._stop_dialling(peer_id, verify)

    async def _fail_if_id_is_shared(self) -> None:
        own_id = self.transport.own_id()
        # All libraries ignore a signal without a description.
        probe = functools.partial(self.transport.send, own_id, {"session": ""})
        if await is_id_shared(lambda: self._signal_count, probe):
            for call in [call for calls in self._calls.values() for call in calls]:
                if not call.is_incoming and not call.is_answered:
                    call.end(AuroraLinkError(conflict_text(own_id), "conflict"), CLOSED)

    async def _connect(
        self, peer_id: str, waiters: _Waiters, is_short: bool, options: Mapping[str, Any]
    ) -> Channel:
        """Uses a call that is ready, or waits for one that is on its way, or dials. Only the
        failure of its own attempt fails a connect()."""
        own, started_at = None, time.monotonic()
        while not self._is_closed:
            calls = self._viable(peer_id, waiters.verify)
            if ready := [call for call in calls if call.is_ready]:
                if channel := await ready[-1].open(options):
                    return channel
            elif calls or (waiters.dialling and not waiters.dialling.done()):
                await self.next_change()
            elif own is None:
                dialling = self._dial(peer_id, is_short, started_at, waiters.verify)
                own = waiters.dialling = spawn(dialling, self._tasks)
                own.add_done_callback(lambda _: self.changed())
            elif error := own.result():
                self._report_failure(peer_id, waiters, error)
                raise error
            else:
                own = None
                await asyncio.sleep(REDIAL_S)
        raise AuroraLinkError(f"{peer_id}: closed", "aborted")

    def _report_failure(self, peer_id: str, waiters: _Waiters, error: AuroraLinkError) -> None:
        """Only the caller reports a failure, once for all connect() calls that share an attempt."""
        is_callee = any(call.is_incoming and call.is_viable for call in self._with_peer(peer_id))
        is_wanted = error.code != "unknown-peer" or self.transport.reports_unknown_peers
        if waiters.dialling and is_wanted and not (waiters.is_settled or is_callee):
            waiters.is_settled = True
            self.transport.report(failure_report(error))

    async def _dial(
        self, peer_id: str, is_short: bool, started_at: float, verify: bool
    ) -> AuroraLinkError | None:
        """Tries a session without relays, and then one for each TURN host, because a relay that
        responds may still forward nothing. Returns an error if dialling again is pointless."""
        await self.servers.refresh()
        hosts = {relay.host for relay in self.servers.relays()}
        plan = ["none"] + ["one"] * (len(hosts) - 1) if hosts and not is_short else []
        tried_hosts: list[str] = []
        for relays in [*plan, None]:
            if self._is_closed or self._viable(peer_id, verify):
                return None
            call = Call(self, peer_id, secrets.token_hex(8), False, relays, tried_hosts, started_at)
            call.needs_verified = verify
            self._calls.setdefault(peer_id, []).append(call)
            call.start()
            await self.until(lambda: call.is_answered or call.is_ended)
            if relays and not await self.wait(
                lambda: call.has_path or call.is_ended, PATH_WAIT_S[relays]
            ):
                call.end()
                continue
            await self.until(lambda: call.has_opened or call.is_ended)
            if call.has_opened or call.is_unknown or call.error is None:
                return None
            if call.error.code != "no-path":
                break
        return call.error

    def _stop_dialling(self, peer_id: str, verify: bool) -> None:
        if dialling := self._waiters.pop((peer_id, verify)).dialling:
            dialling.cancel()
        if self._probing is not None and not self._waiters:
            self._probing.cancel()
            self._probing = None
        for call in self._with_peer(peer_id):
            if not call.is_incoming and not call.has_opened and call.needs_verified == verify:
                call.end(reason=CLOSED)

    def _timeout_error(self, peer_id: str, timeout: float | None) -> AuroraLinkError:
        call = next(reversed(self._with_peer(peer_id)), None)
        if call is None or call.description is None:
            return AuroraLinkError(f"{peer_id}: no connection within {timeout:g} s", "timeout")
        if call.is_answered and not call.has_opened:
            return AuroraLinkError(f"{peer_id}: {call.no_path()}", "no-path")
        if not (call.is_incoming or call.is_offered or call.is_answered):
            text = f"{peer_id}: no node has delivered the call within {timeout:g} s"
            return AuroraLinkError(text, "timeout")
        return AuroraLinkError(f"{peer_id}: the peer is online but did not respond", "timeout")

    # --- Incoming calls ---

    def receive(self, sender: str, signal: Signal) -> None:
        """Handles a signalling message from another peer. An exception ends at most its call."""
        self._signal_count += 1
        if not isinstance(session := signal.get("session"), str) or len(session) > SESSION_MAX:
            return
        try:
            if (call := self._find(sender, session)) is not None:
                call.receive(normalize(signal))
            else:
                self._receive_without_call(sender, normalize(signal))
        except Exception as error:
            log.exception("%s: cannot handle a signalling message", sender)
            if (call := self._find(sender, session)) is not None:
                call.fail_negotiation(error)

    def _find(self, peer_id: str, session: str) -> Call | None:
        return next((call for call in self._with_peer(peer_id) if call.session == session), None)

    def call_of(self, channel: Channel) -> Call | None:
        return self._find(channel.peer_id, channel._session)

    def _refuse(self, sender: str, session: str, reason: str) -> None:
        """Replies to an offer that gets no call. A caller whose reply is dropped offers again."""
        callers = list(self._refusals.values())
        if len(callers) < REFUSALS_MAX and callers.count(sender) < REFUSALS_PER_CALLER_MAX:
            sending = self.send_end(sender, session, reason)
            self._refusals[sending] = sender
            sending.add_done_callback(self._refusals.pop)

    def _receive_without_call(self, sender: str, signal: Signal) -> None:
        session, description = signal["session"], signal.get("description")
        if self._is_closed or description is None:
            return
        is_first_offer = description["type"] == "offer" and round_of(signal) in (None, 1)
        is_awaited = any((sender, verify) in self._waiters for verify in (False, True))
        if not is_first_offer or hash((sender, session)) in self._ended:
            self._refuse(sender, session, UNKNOWN_SESSION)
        elif not self.transport.accepts(sender, is_awaited):
            self._refuse(sender, session, "not accepting connections")
        elif round_of(signal) is None:
            log.warning("refused a call: %s %s", sender, PEER_TOO_OLD)
            self._refuse(sender, session, f"{sender} {PEER_TOO_OLD}")
        else:
            own_id = self.transport.own_id()
            is_verified = is_signed(sender, own_id, signal)
            if self._resolve_crossing(sender, is_verified):
                self._accept(sender, signal, is_verified)
            else:
                self._remember_ended(sender, session)

    def _resolve_crossing(self, sender: str, is_verified: bool) -> bool:
        """Returns false if our own offer wins over the sender's. Compares the IDs as bytes, so that
        clients in all languages agree. An offer that we have not sent yet always loses."""
        for call in self._with_peer(sender):
            if not call.is_incoming and not call.is_answered:
                if call.description and self.transport.own_id().encode() > sender.encode():
                    call.repeat()
                    return False
                if _may_end(is_verified, call):
                    call.end()
        return True

    def _unfinished(self, sender: str) -> list[Call]:
        calls = self._with_peer(sender)
        return [call for call in calls if call in self._undecided or call in self._incoming]

    @property
    def is_full(self) -> bool:
        """True if no further incoming call or decision may start."""
        admission = self.transport.admission
        count = len(self._incoming) + (len(admission.waiting) if admission else 0)
        return count >= INCOMING_STARTED_MAX + INCOMING_WAITING_MAX

    def _accept(self, sender: str, offer: Signal, is_verified: bool) -> None:
        earlier = self._unfinished(sender)
        if len(earlier) >= INCOMING_PER_CALLER_MAX:
            weakest = min(earlier, key=lambda call: bool(call.is_verified))
            if _may_end(is_verified, weakest):
                weakest.end()
        if self.is_full or len(self._unfinished(sender)) >= INCOMING_PER_CALLER_MAX:
            self._refuse(sender, offer["session"], "too many incoming calls")
            return
        tried_hosts = earlier[-1].tried_hosts if earlier else []
        call = Call(self, sender, offer["session"], True, offer.get("relays"), tried_hosts)
        call.is_verified = is_verified
        self._calls.setdefault(sender, []).append(call)
        spawn(self._expire(call), call.tasks)
        call.receive(offer)
        if (admission := self.transport.admission) is None:
            self._enqueue(call)
            return
        # One connect() may need several sessions, and `admit` may wait for a person.
        shared = [
            one.decision for one in earlier
            if one.is_verified == is_verified and _relay_rank(one) < _relay_rank(call)
        ]
        call.decision = shared[-1] if shared else admission.decide(sender, is_verified)
        self._undecided.add(call)
        spawn(self._await_decision(call), call.tasks)

    async def _await_decision(self, call: Call) -> None:
        assert call.decision is not None
        await asyncio.wait({call.decision})  # unlike `await`, this never cancels the decision
        if is_refusal(call.decision):
            call.end(reason=NOT_ADMITTED)
        else:
            self._undecided.remove(call)
            self._enqueue(call)

    def _enqueue(self, call: Call) -> None:
        """Lets an incoming call wait for a slot."""
        earlier = [one for one in self._with_peer(call.peer_id) if one in self._incoming]
        self._incoming.append(call)
        is_waiting = self.transport.incoming_max and len(self._incoming) > self._started_max()
        if is_waiting and earlier:
            # With so few slots, a session with more relays would wait for the one that it replaces.
            self._incoming.insert(self._incoming.index(earlier[-1]) + 1, self._incoming.pop())
            earlier[-1].end()
        self.admit()

    def _started_max(self) -> int:
        incoming_max = self.transport.incoming_max
        return incoming_max() if incoming_max else INCOMING_STARTED_MAX

    @property
    def incoming_setup_count(self) -> int:
        return sum(call.is_started for call in self._incoming)

    def admit(self) -> None:
        """Starts the calls that have waited longest, in free slots or in place of stalled calls."""
        started = self._incoming[:self._started_max()]
        for call in started:
            if not call.is_started and not self._is_closed:
                call.start()
                spawn(self._mark_stalled(call), call.tasks)
        stalled = [call for call in started if call.is_stalled and not call.has_path]
        if stalled and len(self._incoming) > len(started):
            stalled[0].end(reason=UNKNOWN_SESSION)  # which calls admit() again

    async def _mark_stalled(self, call: Call) -> None:
        await self.until(lambda: call.is_answered)  # our own gathering is not the caller's fault
        await asyncio.sleep(INCOMING_STALL_S)
        call.is_stalled = True
        self.admit()
        self.changed()

    async def _expire(self, call: Call) -> None:
        await asyncio.sleep(INCOMING_DEADLINE_S)
        if not call.has_opened:
            self._give_up(call)

    def _give_up(self, call: Call) -> None:
        call.is_given_up = True
        call.end(reason=UNKNOWN_SESSION)

    def _incoming_failure(self, call: Call) -> AuroraLinkError | None:
        """Returns why an incoming call has ended without a channel. Returns None if the caller has
        merely hung up, or goes on to a session with more relays."""
        lacks_relays = call.relays in PATH_WAIT_S
        if not call.is_given_up:
            code = call.error and call.error.code
            is_ordinary = code == "unavailable" or (code == "no-path" and lacks_relays)
            return None if is_ordinary else call.error
        if lacks_relays and call is not self._calls[call.peer_id][-1]:
            return None
        if call.is_answered and not call.has_path:
            return AuroraLinkError(f"{call.peer_id}: {call.no_path()}", "no-path")
        return AuroraLinkError(f"{call.peer_id}: the call has opened no channel in time", "timeout")

    def announce(self, channel: Channel) -> None:
        """Reports a channel that the other peer has opened."""
        if self._is_closed:
            channel.close()
        self.transport.announce(channel)

    # --- Ending calls ---

    def hang_up(self, peer_id: str, session: str) -> None:
        if (call := self._find(peer_id, session)) is not None:
            call.end(reason=CLOSED)

    def replace_older(self, call: Call) -> None:
        calls = self._with_peer(call.peer_id)
        for older in calls[:calls.index(call)]:
            if _may_end(call.is_verified, older):
                text = f"{call.peer_id}: the peer has reconnected"
                older.end(AuroraLinkError(text, "unavailable"))
        self._free_slot(call)

    def remove(self, call: Call) -> None:
        if call in self._incoming and (error := self._incoming_failure(call)):
            self.transport.incoming_failed(call.peer_id, error)
        self._undecided.discard(call)
        self._calls[call.peer_id].remove(call)
        if not self._calls[call.peer_id]:
            del self._calls[call.peer_id]
        self._remember_ended(call.peer_id, call.session)
        self._free_slot(call)
        self.changed()

    def _free_slot(self, call: Call) -> None:
        if call in self._incoming:
            self._incoming.remove(call)
            self.admit()

    def _remember_ended(self, peer_id: str, session: str) -> None:
        self._ended[hash((peer_id, session))] = None
        if len(self._ended) > ENDED_MAX:
            del self._ended[next(iter(self._ended))]

    async def close(self) -> None:
        """Closes all calls, fails pending connect() calls, and ignores new offers."""
        self._is_closed = True
        self.changed()
        for calls in self._calls.values():
            for call in calls:
                spawn(call.close(), self.endings)
        if self.transport.admission is not None:
            self.transport.admission.close()
        while self.endings:
            await asyncio.wait(set(self.endings))
        self.transport.handler.threads.release()
        for task in self._tasks:
            task.cancel()
