# SPDX-License-Identifier: Apache-2.0
"""Finds, awaits and watches other peers."""

from __future__ import annotations

import asyncio
import functools
import itertools
import random
import threading
import time
import weakref
from typing import Any, Awaitable, Callable, Mapping, cast

from . import arguments
from .arguments import Texts
from .errors import AuroraError, AuroraProtocolError, AuroraStopped, log
from .events import Hearer, weakly
from .keeper import RETRY_CAP_S
from .life import Life
from .loop import Changing, Loop, aside, blocking, like, within
from .nodes import Headers, Nodes, Params
from .peer import PeerInfo
from .watch import SERVING, SILENCE_S, PeerEvent, Watch

Chooser = Callable[[], "PeerInfo | None"]
WITH_HEALTH = ("with_health", "true")
LIMIT_MAX = ("limit", "100000")  # the default of 10,000 could leave out all healthy peers


class Finder(Hearer):
    """The part of a client that finds other peers. Works without registering a peer."""

    peer_id: str
    _loop: Loop
    _nodes: Nodes
    _life: Life
    _watches: weakref.WeakSet[Watch]
    _cached: dict[tuple[tuple[str, str], ...], Pool]  # by filter
    _tellers: weakref.WeakSet[threading.Thread]

    async def _tell(self, event: str, told: list[Any]) -> None:
        """Calls callbacks, and waits for them. They run outside the client's event loop, since they
        may use the client."""
        if told and self._callbacks.listed[event]:
            fire = functools.partial(self._callbacks.fire, event)
            await asyncio.wrap_future(aside(lambda: [fire(*one) for one in told]))

    # --- Finding peers ---

    @blocking
    async def discover(
        self,
        archetype: Texts = None,
        *,
        metadata: Mapping[str, Any] | None = None,
        limit: int | None = None,
        include_self: bool = False,
        reputation: bool = False,
        min_reputation: float | None = None,
        health: Texts = None,
    ) -> list[PeerInfo]:
        """Returns the registered peers, sorted by id, without this one.

        archetype: one archetype, or a list of archetypes that a peer must all have.
        metadata: values that a peer's metadata must contain.
        limit: the maximum number of peers, up to 100,000. Default: 10,000; if there are more, a
            warning is logged.
        reputation: sets each peer's `reputation_hint`, which summarizes its recent jobs.
        min_reputation: 0 to 1; only peers with at least this `score` in that hint.
        health: "healthy", "unhealthy", "unknown", a list of these, or "any". Default: any.
        Calls `on_peer_discovered` for each peer. Raises AuroraError.
        """
        exclude = None if include_self else self.peer_id
        params = arguments.filters(archetype, metadata, exclude, min_reputation, health)
        if reputation:
            params.append(("reputation", "true"))
        if limit is not None:
            params.append(("limit", str(limit)))
        return (await self._discover(params))[0]

    async def _discover(self, params: Params) -> tuple[list[PeerInfo], bool]:
        """Returns the peers, and whether the node has applied the filter SERVING."""
        query = [*params, WITH_HEALTH]
        answer = await self._nodes.ask("GET", "/discover", params=query, read=_with_peers)
        await self._tell("on_peer_discovered", [(peer,) for peer in answer["peers"]])
        return answer["peers"], "serving" in answer

    def _choose(
        self,
        archetype: Texts = None,
        *,
        metadata: Mapping[str, Any] | None = None,
        min_reputation: float | None = None,
        health: Texts = None,
        cached: bool = False,
    ) -> PeerInfo | None | Callable[[], Awaitable[PeerInfo | None]]:
        """Returns the result, or else a function that gets it in the client's event loop."""
        key = (*arguments.filters(archetype, metadata, self.peer_id, min_reputation, health),)
        if cached and (pool := self._cached.get(key)) and pool.choose and not pool.watch.is_over:
            return pool.choose()

        async def fetch() -> PeerInfo | None:
            if not cached:
                return _chooser(*await self._discover([*key, SERVING, LIMIT_MAX]))()
            if key not in self._cached or self._cached[key].watch.is_over:
                watch = self._watch_of([*key, SERVING])
                watch._shared = self._life.keeper.spare()
                self._cached[key] = Pool(watch, self._cached.get(key))
            first = self._cached[key].first(or_none=True)
            return await within(self._nodes.timeout, first, lambda: "choose: no node has responded")

        return fetch

    @like(_choose)
    def choose(self, *given: Any, **more: Any) -> PeerInfo | None:
        """Returns one of the matching peers that should get traffic, at random by weight, or None.
        With `cached`, the first call starts a watch for this filter, and later calls use its last
        list, even while no node is reachable. Filters as in discover(). Raises AuroraError."""
        found = self._choose(*given, **more)
        return self._loop.run(found) if callable(found) else found

    @blocking
    async def wait_for(
        self,
        archetype: Texts = None,
        *,
        metadata: Mapping[str, Any] | None = None,
        timeout: float | None = None,
        min_reputation: float | None = None,
        health: Texts = None,
    ) -> PeerInfo:
        """Waits until choose() would find a peer, and returns it. Raises AuroraTimeout after
        `timeout` seconds; without a timeout, waits as long as necessary."""
        patience_s = arguments.seconds("timeout", timeout) if timeout is not None else None
        why = f"no matching peer appeared within {patience_s} s: {archetype or 'any peer'}"
        params = arguments.filters(archetype, metadata, self.peer_id, min_reputation, health)
        with self._watch_of([*params, SERVING]) as watch:
            return cast(PeerInfo, await within(patience_s, Pool(watch).first(), lambda: why))

    @blocking
    async def health_check(self) -> dict[str, Any]:
        """Returns the health of the first reachable node, `{"status": "healthy"}`. Raises
        AuroraError."""
        return await self._nodes.ask("GET", "/health")

    # --- Watching for changes ---

    def _new_watch(
        self,
        archetype: Texts = None,
        *,
        metadata: Mapping[str, Any] | None = None,
        include_self: bool = False,
        silence_timeout: float = SILENCE_S,
        min_reputation: float | None = None,
        health: Texts = None,
    ) -> Watch:
        exclude = None if include_self else self.peer_id
        params = arguments.filters(archetype, metadata, exclude, min_reputation, health)
        return self._watch_of(params, arguments.seconds("silence_timeout", silence_timeout))

    def _watch_of(self, params: Params, silence_s: float = SILENCE_S) -> Watch:
        watch = Watch(self, self._loop, self._nodes, self._life.keeper.current, params, silence_s)
        self._watches.add(watch)
        return watch

    @like(_new_watch)
    def watch(self, *filters: Any, **more: Any) -> Watch:
        """Watches peers appear, change and disappear: an iterator of PeerEvent (see Watch). Filters
        as in discover(). If a node sends nothing for `silence_timeout` seconds, the watch fails
        over to the next one. Raises AuroraError if no node is reachable."""
        return self._new_watch(*filters, **more).connect()

    @blocking
    @like(_new_watch)
    async def start_watch(self, *filters: Any, **more: Any) -> Watch:
        """Like watch(), but a thread turns the events into callbacks: `on_peer_up` (and
        `on_peer_discovered`), `on_peer_update`, `on_peer_down`. Returns the watch, which must not
        be iterated. It runs until you close it or stop the client. If no node can be reached, keeps
        trying."""
        watch = self._new_watch(*filters, **more)
        watch.client = None  # let the client be garbage-collected while the watch is running
        tell = weakly(self._tell_event)
        teller = threading.Thread(
            target=_tell_all, args=(watch, tell), daemon=True, name="aurora-callbacks"
        )
        self._tellers.add(teller)
        teller.start()
        return watch

    def _tell_event(self, event: PeerEvent) -> None:
        if event.kind == "up":
            self._callbacks.fire("on_peer_discovered", event.peer)
        if event.kind != "synced":
            reasons = [event.reason] if event.kind == "down" else []
            self._callbacks.fire(f"on_peer_{event.kind}", event.peer, *reasons)


def _best_of(peers: list[PeerInfo]) -> list[PeerInfo]:
    """Stands in for the filter SERVING, which nodes before 1.6.0 lack."""

    def grade(peer: PeerInfo) -> int:
        if peer.health == "unhealthy":
            return 3
        return 2 if peer.check_pending else 1 if peer.status == "orphaned" else 0

    usable = [peer for peer in peers if not peer.maintenance and not peer.replaced]
    best = min(map(grade, usable), default=0)
    return [peer for peer in usable if grade(peer) == best]


def _chooser(peers: list[PeerInfo], are_serving: bool) -> Chooser:
    peers = peers if are_serving else _best_of(peers)
    sums = list(itertools.accumulate(peer.weight for peer in peers))
    return lambda: random.choices(peers, cum_weights=sums)[0] if peers else None


def _until(ends: float, choose: Chooser) -> Chooser:
    return lambda: choose() if time.monotonic() < ends else None


class Pool(Changing):
    """Follows a watch in the client's event loop. Any thread may call `choose`, once it is set."""

    def __init__(self, watch: Watch, inherited: Pool | None = None) -> None:
        super().__init__()
        self.watch, watch.client = watch, None  # lets the client be garbage-collected
        self.choose: Chooser | None = None
        self._error: AuroraError = AuroraStopped("stopped")
        self._task = asyncio.ensure_future(self._follow(inherited.choose if inherited else None))

    async def _follow(self, inherited: Chooser | None) -> None:
        try:
            if inherited:
                await self.watch.open()
        except AuroraError as error:
            self.choose = inherited if error.may_succeed_elsewhere else None
            self.changed()
        while not self.watch.is_over:
            url, failures = self.watch.url, self.watch._failures
            try:
                await self.watch.fill()
            except AuroraError as error:
                self._error = error
            events = list(iter(self.watch.take, None))
            peers, old = self.watch.peers(), self.choose
            was_outage = self.watch.url == url or self.watch._failures > failures
            is_empty_snapshot = not peers and events and events[-1].kind == "synced"
            if was_outage and is_empty_snapshot and old and old():
                # After an outage, services need this long to register again.
                self.choose = _until(time.monotonic() + RETRY_CAP_S, old)
            elif events and self.watch.is_synced:
                self.choose = _chooser(peers, SERVING in self.watch._params)
            self.changed()

    async def first(self, or_none: bool = False) -> PeerInfo | None:
        await self.until(lambda: self.watch.is_over or self.choose and (or_none or self.choose()))
        if self.watch.is_over or self.choose is None:
            raise self._error
        return self.choose()


def _tell_all(watch: Watch, tell: Callable[[PeerEvent], Any]) -> None:
    try:
        for event in watch:
            tell(event)
    except AuroraError as error:
        log.error("watch: %s", error)


def _with_peers(answer: dict[str, Any], headers: Headers) -> dict[str, Any]:
    """Parses an answer from /discover. Raises AuroraProtocolError if it is malformed."""
    peers = answer.get("peers")
    if not isinstance(peers, list) or not all(isinstance(peer, dict) for peer in peers):
        raise AuroraProtocolError(f"discover: the response has no list of peers: {answer!r:.80}")
    if headers.get("X-Aurora-Truncated") == "true":
        log.warning("discover: only the first %d peers are listed; add a filter", len(peers))
    return {**answer, "peers": [PeerInfo.from_dict(peer) for peer in peers]}
