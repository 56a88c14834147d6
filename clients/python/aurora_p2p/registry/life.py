# SPDX-License-Identifier: Apache-2.0
"""The life cycle of a peer: only this class registers, renews and removes it.

    ended ---> starting ---> registered <---> lost
      ^            |              |            |
      +---------- ending <--------+------------+

`starting`: trying to register the peer, until that succeeds. `lost`: no node is reachable, or the
cluster has forgotten the peer; trying to register it again. The JavaScript client has the same
states.

With heartbeats, the peer is tied to its connection: soon after the connection has closed for any
reason, the node removes the peer, unless it has been registered over another connection.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import time
import urllib.parse
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Awaitable, Callable, Literal, Protocol

from ..base.errors import (
    ROOM_PREFIX,
    AuroraError,
    AuroraRefused,
    AuroraStopped,
    AuroraUnavailable,
    log,
)
from ..base.errors import NodeTooOld
from ..base.loop import now_s, wait_for, within
from ..transport import websocket
from ..transport.connection import Connection, Unheard
from ..transport.keeper import Keeper
from ..transport.nodes import Message, Nodes, is_outage
from . import missing_port
from .arguments import DEFAULT_PORT, can_store_secret
from .confirmation import Confirmation, confirmation_in, write
from .registration import DEFAULT_TTL_S, Registration

State = Literal["starting", "registered", "lost", "ending", "ended"]

KEPT_TTL_S = 15  # short, because the node renews the lease while the connection works
STARTING_S = 1.0
PATIENCE_S = 0.5
LEAVING_S = 2.0
AGAIN_S = 0.25
LOOKUP_S = 5.0  # between lookups of a peer that only its health check renews


class JobWorker(Protocol):
    """Takes jobs over the connection on which the peer is registered."""

    slots: int

    def follow(self, connection: Connection | None) -> None: ...
    def hear(self, message: Message) -> None: ...
    def take(self, slots: int) -> None: ...
    async def finish(self) -> None: ...
    def forget(self) -> None: ...


@dataclass(eq=False, repr=False)
class Life:
    """Registers, renews and removes the client's peer. `_told` is called with each new state and
    its reason, and `_heard` with each message from another peer."""

    _nodes: Nodes
    _registration: Registration
    worker: JobWorker
    _told: Callable[[State, str], Any]
    _heard: Callable[[Message], Any]
    withdraw: Callable[[str], Any]  # called at once with the id of a deleted message
    state: State = "ended"
    why: str = "the peer was never registered"
    is_made: bool = False  # the peer was registered by this client
    has_left: bool = False  # close() removed the peer; `with` or a heartbeat restores it
    is_kept: bool = False  # heartbeats are on
    is_drained: bool = False  # the program has called drain()
    confirmation: Confirmation | None = None  # of the last successful write
    groups: set[str] = field(default_factory=set)  # joined groups; these need no registered peer
    _is_used: bool = False  # keep a connection open even without a registered peer, for groups
    _is_saying: bool = False
    _is_at_public_site: bool | None = None  # None until a node has been asked
    _is_in_block: bool = False
    listens: bool = False  # the program has, or has had, a callback for messages
    _said_role: tuple[bool, int] = (False, 0)  # _role() in the last registration
    _warning: object = None  # the node's warning about the last registration
    _registering: asyncio.Event | None = None  # set when the last registration has ended
    _address: str = ""  # address in the last registration
    _over: Connection | None = None  # connection over which the peer is registered, or None
    _loss_reason: str | None = None  # why the peer has gone, if its node has reported that
    _trouble: Any = None  # last problem that was logged, to avoid repeating it
    _expires: float = math.inf  # when the lease ends, by time.time(), unless a node renews it
    _lookups: asyncio.Task[None] | None = None

    def __post_init__(self) -> None:
        self.keeper = Keeper(self._nodes, self)
        self.why_not = self.keeper.why_not
        self.missing_port = missing_port.MissingPort(
            self._registration, lambda: self.listens or self.worker.slots or self.groups)

    # --- The peer's state ---

    @property
    def is_listed(self) -> bool:
        return self.is_made and time.time() < self._expires

    @property
    def shown_state(self) -> State:
        return "lost" if self.state == "registered" and time.time() >= self._expires else self.state

    def _note_lease(self, expires: Any) -> None:
        left_s = 0.0  # only the response shows the node's default TTL
        with contextlib.suppress(ValueError):
            left_s = datetime.fromisoformat(f"{expires}+00:00").timestamp() - time.time()
        ttl_s = self._registration.ttl or (left_s if left_s > 0 else DEFAULT_TTL_S)
        is_renewed = (self.is_kept and self._over) or self._registration.check is not None
        self._expires = math.inf if is_renewed else time.time() + ttl_s
        if self._lookups is not None:
            self._lookups.cancel()
        self._lookups = asyncio.create_task(self._follow_lease(ttl_s))

    def _warn_of_expiry(self) -> None:
        if self.is_made and not self.is_kept:  # with heartbeats, failed() reports why they fail
            log.warning("%s: the lease has run out; to stay registered, call start_heartbeat()",
                        self._registration.peer_id)

    def _warn_of_removal(self) -> None:
        log.warning("%s: somebody else has removed the peer; to register it again, call register()",
                    self._registration.peer_id)

    async def _follow_lease(self, ttl_s: float) -> None:
        """Once a TTL has passed, only the nodes know whether a check has renewed the lease."""
        await asyncio.sleep(ttl_s)
        if self._registration.check is None:
            self._warn_of_expiry()
            return
        while self.is_made and self._expires:
            try:
                if not (self.is_kept and self._over):
                    await self._nodes.ask("GET", self._path)
                    self._expires = math.inf
            except AuroraError as error:
                status = getattr(error, "status", None)
                if status in (401, 403):  # the token may not read
                    return
                if status == 404 and time.time() < self._expires:
                    self._warn_of_expiry()
                self._expires = min(self._expires, time.time() + (0 if status == 404 else ttl_s))
            await asyncio.sleep(LOOKUP_S)

    def _become(self, state: State, reason: str) -> None:
        if state == self.state or (self.state == "ending" and state != "ended"):
            return
        self.state, self.why = state, reason
        self._trouble = None
        level = logging.WARNING if state == "lost" else logging.INFO
        log.log(level, "%s: %s: %s", self._registration.peer_id, state, reason)
        self._told(state, reason)
        self.keeper.changed()

    def _end_renewals(self) -> None:
        if self._expires == math.inf and self._over and self._registration.check is None:
            self._expires = time.time() + (self._registration.ttl or KEPT_TTL_S)

    def _made(self, connection: Connection | None, expires: Any) -> None:
        self.is_made, self.has_left, self._over = True, False, connection
        self._loss_reason = None
        self._note_lease(expires)
        if self.missing_port.registered():
            asyncio.get_running_loop().call_later(missing_port.GRACE_S, self.missing_port.decide)
        if connection is None and self.is_kept:
            self.keeper.look()  # registered over plain HTTP: try to switch to a WebSocket
        elif self._is_stale(connection):
            self.keeper.look()
        self.worker.follow(connection if self.is_kept else None)
        over = f"connected to {connection.url}" if connection else f"until {expires}"
        self._become("registered", over)

    def _role(self, takes_jobs: bool) -> tuple[bool, int]:
        """Returns whether the program listens for messages, and how many jobs it does at once."""
        return self.listens, self.worker.slots if takes_jobs else 0

    def _is_stale(self, connection: Connection | None) -> bool:
        """True if the program has a new role since the last registration over a connection."""
        return connection is not None and self._said_role != self._role(self.is_kept)

    def _has_peer(self) -> bool:
        """True if heartbeats should keep the peer registered."""
        return self.is_kept and (self.is_made or self.state not in ("ending", "ended"))

    def _is_ours(self) -> bool:
        """True if this client registers the peer itself, instead of renewing what others have
        registered."""
        return self._has_peer() and (self.is_made or self._registration.is_described)

    # --- Registering the peer with a node ---

    async def _say(self, connection: Connection | None, is_kept: bool) -> Message:
        """Registers the peer over this connection, or by plain HTTP. Runs only one registration at
        a time, so that an old one never overwrites a newer one."""
        await self.keeper.until(lambda: not self._is_saying)
        self._is_saying = True
        ends = now_s() + self._nodes.timeout
        try:
            while True:
                try:
                    answer = await self._say_once(connection, is_kept)
                    self._made(connection, answer.get("ttl_expires"))
                    return answer
                except AuroraRefused as error:
                    is_signed = self._registration.identity is not None
                    if not is_signed or error.status != 409 or now_s() > ends:
                        raise
                # Another program with the same key has registered with the same or a higher
                # version. Continue from the version that the cluster knows.
                self._registration.is_outdated(await self._known_version())
        finally:
            self._is_saying = False
            self.keeper.changed()

    async def _known_version(self) -> Any:
        """Returns the version of the peer's registration, or None if there is none."""
        try:
            return (await self._nodes.ask("GET", self._path)).get("peer_version")
        except AuroraRefused as error:
            if error.status != 404:
                raise
            return None

    async def _say_once(self, connection: Connection | None, is_kept: bool) -> Message:
        ended = self._registering = asyncio.Event()
        try:
            return await self._send_registration(connection, is_kept)
        finally:
            ended.set()

    async def _send_registration(self, connection: Connection | None, is_kept: bool) -> Message:
        await self._find_public_site()
        listens, jobs = self._role(is_kept and connection is not None)
        words = await self._registration.words(KEPT_TTL_S if is_kept else None, jobs)
        self._address = words["address"]
        reports = dict(self._registration.reports)

        def say(token: str | None) -> Awaitable[Message]:
            if connection is None:
                route = "/register" if token is None else "/v1/peers"
                return self._write("POST", route, words, token)
            claim: Message = {"protect": False} if token is None else {"lease_token": token}
            said = {**words, **claim, "ends_with_connection": is_kept, "confirms": True}
            return self._write_over(connection, "register", {**said, "listens": listens})

        try:
            answer = await self.with_token(say)
        except AuroraRefused as error:
            if error.status != 413 or jobs == 0:
                raise
            words = await self._registration.words(KEPT_TTL_S)  # the record has no room for `jobs`
            answer = await self.with_token(say)
        self._said_role = listens, jobs
        if reports == self._registration.reports:
            self._registration.written.update(reports)
        return answer

    async def _find_public_site(self) -> None:
        """A public site's proxy adds a public token to requests that have none, so only the node
        knows that we are a visitor. Such a site uses HTTPS, and other nodes are spared the request.
        """
        own, nodes = self._registration, self._nodes
        if (self._is_at_public_site is not None or own.token or own.secret
                or nodes.token.get() or not any(url.startswith("https:") for url in nodes.urls)):
            return
        try:
            is_visitor = (await nodes.ask("GET", "/v1")).get("visitor") is True
            # Programs of the original service never deregister, so with a random lease token,
            # each restart would be refused. They keep the lease that belongs to their address.
            needs_secret = own.always_has_address and own.peer_id != own.random_id
            self._is_at_public_site = is_visitor and (not needs_secret or can_store_secret())
        except AuroraError as error:  # another kind of proxy may not pass this route on
            if is_outage(error) or getattr(error, "status", 0) == 429:
                raise

    async def with_token(self, ask: Callable[[str | None], Awaitable[Message]]) -> Message:
        """Sends a request with the lease's token, and returns the answer."""
        is_visitor = self._is_at_public_site or self._nodes.token.is_public()
        return await ask(await self._registration.lease_token(is_visitor))

    async def _answer(self, connection: Connection, kind: str, members: Message) -> Message:
        answer = connection.ask(kind, members)
        return await within(self._nodes.timeout, answer, lambda: f"{connection.url}: timed out")

    def _written(self, response: Message) -> Message:
        """Keeps a write's confirmation, and logs its warning if that is new."""
        self.confirmation = confirmation_in(response)
        previous, self._warning = self._warning, response.get("warning")
        if self._warning not in (None, previous):
            # A peer that only exchanges messages may have the default port without opening it.
            is_unused = self._registration.port == DEFAULT_PORT and self._registration.check is None
            is_expected = is_unused and "but nothing listens" in str(self._warning)
            level = logging.INFO if is_expected else logging.WARNING
            log.log(level, "%s: %s", self._registration.peer_id, self._warning)
        return response

    async def _write(self, method: str, path: str, body: Any, token: str | None) -> Message:
        response = await write(self._nodes, self._registration.wait, method, path, body, token)
        return self._written(response)

    async def _write_over(self, connection: Connection, kind: str, members: Message) -> Message:
        wait = {} if self._registration.wait is None else {"wait": self._registration.wait}
        return self._written(await self._answer(connection, kind, {**members, **wait}))

    @property
    def _path(self) -> str:
        return f"/v1/peers/{urllib.parse.quote(self._registration.peer_id, safe='')}"

    async def _connected(
        self, asking: Callable[[Connection], Awaitable[Message]]
    ) -> Message | None:
        """Sends a request over the connection and returns the answer. An HTTP request could move
        the peer to another node, away from the connection that gets its messages. Returns None
        if there is no connection, or after an error that is specific to this node; the
        connection is then closed, and the next one is opened elsewhere."""
        connection = await self.keeper.current()
        if connection is None:
            return None
        try:
            return await asking(connection)
        except AuroraError as error:
            if not error.may_succeed_elsewhere:
                raise
            connection.close(AuroraUnavailable(error.message))
            return None

    async def _ask_home(self, kind: str, members: Message) -> Message | None:
        """Sends a request over the peer's connection. Returns None without one, or if it fails."""
        if self._over is None:
            return None
        send = self._write_over if kind == "goodbye" else self._answer
        return await self._connected(lambda connection: send(connection, kind, members))

    async def _make(self) -> Message:
        answer = await self._connected(lambda connection: self._say(connection, self.is_kept))
        return await self._say(None, False) if answer is None else answer

    # --- Methods that the client calls ---

    async def register(self) -> dict[str, Any]:
        """Registers the peer, or changes its registration. Raises AuroraError."""
        if self.state == "ended":
            self._become("starting", "by register()")
        try:
            answer = await self._make()
        except BaseException as error:
            if self.state == "starting" and not self.is_kept:
                self._become("ended", f"not registered: {error}")
            raise
        self._resume()
        return {
            "message": "Peer registered successfully",
            "peer_id": self._registration.peer_id,
            "ttl_expires": answer.get("ttl_expires"),
        }

    async def report(self, kind: str, report: Message) -> None:
        """Sends a health report. A peer that is not registered now gets it with its next
        registration. Raises AuroraError."""
        self._registration.reports[kind] = report if report[kind] else {}
        self._registration.written.discard(kind)
        if self.state == "ended":
            return
        was_registered = self.state == "registered"
        # A registration that is under way lacks the report, which must not overtake it.
        if self._registering and not was_registered:
            await self._registering.wait()
        awaits_node = self.state == "starting" and self.is_kept
        try:
            await self.with_token(
                lambda token: self._write("POST", f"{self._path}/health", report, token)
            )
            self._registration.written.add(kind)
        except AuroraError as error:
            if awaits_node and is_outage(error):
                return
            is_unknown = isinstance(error, AuroraRefused) and error.status == 404
            if not is_unknown or (was_registered and self.state == "registered"):
                raise

    async def renew(self) -> None:
        """Sends a heartbeat. If the network has forgotten the peer, registers it again. Raises
        AuroraError."""
        try:
            if await self._ask_home("heartbeat", {}) is None:
                await self._renew_over_http()
            else:
                self._note_lease(None)
        except AuroraRefused as error:
            if error.status != 404 or not (self._has_peer() or self.is_made or self.has_left):
                raise
            if self._over is not None and await self._was_ended():
                self.is_made, self.has_left, self._over = False, True, None
                self._warn_of_removal()
                self._become("ended", "removed by another program with the same ID")
                self.keeper.close()
                return
            if self._is_in_block and not self.is_kept and await self._was_ended():
                self._expires = 0  # deleted on purpose, so `with` does not restore it
                self._warn_of_removal()
                return
            why = "the lease was lost; registering again"
            if self.state != "starting":
                self._become("starting" if self.state == "ended" else "lost", why)
            await self._make()
        if self.state in ("starting", "lost"):
            self._become("registered", "renewed")

    async def renew_in_block(self) -> None:
        """Sends heartbeats inside `with`, until let_go(). Uses HTTP, because a WebSocket would
        attract direct messages that the program may not read."""
        self._is_in_block, last_s = True, now_s()
        while self._is_in_block:
            every_s = min(self._registration.every_s, (self._expires - time.time()) / 2)
            if self.is_made and self._expires and not self.is_kept and now_s() > last_s + every_s:
                last_s = now_s()
                try:
                    await self.renew()
                except AuroraError as error:
                    self._become("lost" if self.is_made else self.state, f"{error}; retrying")
            await asyncio.sleep(1)

    async def _renew_over_http(self) -> None:
        """A node that is cut off returns 503 instead of 404 for a peer that it does not know, for
        as long as the outage lasts. It still accepts registrations, so the client registers its
        own peer again. It does not replace a peer that another program may have described."""
        try:
            body = {"peer_id": self._registration.peer_id}
            self._note_lease((await self._nodes.ask("POST", "/heartbeat", body)).get("ttl_expires"))
        except AuroraError as error:
            errors = [error, *(one for _, one in getattr(error, "attempts", []))]
            has_503 = any(getattr(one, "status", None) == 503 for one in errors)
            is_new = self._has_peer() and self._registration.peer_id == self._registration.random_id
            if not has_503 or not (self.is_made or self.has_left or self._is_ours() or is_new):
                raise
            await self._make()

    async def _was_ended(self) -> bool:
        """Returns True if another program that shares the peer has removed it on purpose, so that
        we must not register it again."""
        if self._loss_reason is not None:  # a public token may not use the route below
            return self._loss_reason == "left"
        with contextlib.suppress(AuroraError, AttributeError, LookupError, TypeError):
            why = await self._nodes.ask("GET", self._path.replace("/v1/peers/", "/v1/why/"))
            return bool((why.get("events") or [{}])[-1].get("reason") == "left")
        return False

    async def keep(self) -> None:
        """Keeps the peer registered until let_go(), over a connection if a node offers one. Raises
        AuroraArgumentError for a peer that nodes would refuse."""
        if self._registration.is_described:
            await self._registration.words()
        if not websocket.IS_INSTALLED and not self.is_kept:
            log.warning("%s: sending heartbeats over HTTP, so the peer stays listed for its TTL "
                        "after a crash. %s", self._registration.peer_id, websocket.MISSING)
        self.is_kept = True
        if self.state == "ended":
            self._become("starting", "by start_heartbeat()")
        self._resume()
        self.keeper.look()
        # Give the first connection a moment to open: the peer is then registered over it, not over
        # plain HTTP.
        with contextlib.suppress(asyncio.TimeoutError):
            await wait_for(self.keeper.current(), STARTING_S)
        self.worker.follow(self._over)

    async def connected(self) -> Connection:
        """Returns a connection for a request that needs one, and opens it if necessary. If the
        client has a peer, registers it over this connection, and starts its heartbeats. Raises
        AuroraError."""
        if self.state == "ending":
            raise AuroraStopped("stopped")
        websocket.check_installed()
        self._is_used = True
        self.is_kept = self.is_kept or self.is_made
        self._resume()
        while True:
            connection = await self.keeper.connected()
            if self._over is connection or not self._is_ours():
                return connection
            self.keeper.look()
            await self.keeper.until(lambda: self._over is connection or connection.fault)  # noqa

    async def ask(self, kind: str, members: Message, is_safe: bool = False) -> Message:
        """Sends a request, and returns the answer. If a node shuts down without having processed
        the request, sends it to the next one. If `is_safe` is true, the request may be processed
        twice, so retries until a node answers."""
        may_renew, may_switch, nodes_left = kind == "send", True, len(self._nodes.urls)
        while True:
            connection = await self.connected()
            async with connection.room:
                try:
                    return await connection.ask(kind, members)
                except AuroraUnavailable as error:
                    nodes_left -= isinstance(error, NodeTooOld)
                    if nodes_left == 0 or not (is_safe or isinstance(error, Unheard)):
                        raise
                except AuroraRefused as error:
                    # A node that lets anyone read refuses a wrong token only now.
                    if may_switch and error.status == 401 and self.keeper.replace_token(error):
                        may_switch = False
                        continue
                    # After a stall, the lease can have expired although the connection is open.
                    if may_renew and error.status == 409:
                        may_renew = False
                        await self.renew()
                        continue
                    if not (is_safe and error.status == 503):
                        raise
                    await asyncio.sleep(AGAIN_S)  # the node is still starting up

    def _resume(self) -> None:
        if self._has_peer() or self._is_used:
            self.keeper.start(lambda: self._registration.every_s)

    async def let_go(self) -> None:
        """Stops the heartbeats. The peer stays registered until its ttl expires."""
        connection, is_kept = self.keeper.connection, self.is_kept
        self.is_kept = self._is_in_block = False
        self._end_renewals()
        await self.keeper.stop()
        if is_kept and connection is not None and connection is self._over and self.is_made:
            with contextlib.suppress(AuroraError):
                await within(PATIENCE_S, self._say(connection, False), lambda: "silent")
        self.keeper.close()
        if self.state == "starting":
            self._become("ended", "requested by the program")
        self._rest()

    def _rest(self) -> None:
        """Releases the connection, unless groups still need it."""
        self._over, self._is_used = None, bool(self.groups)
        self._resume()

    async def finish(self, leaves: bool) -> None:
        """Closes the client, and removes its peer if `leaves` is true. Raises nothing."""
        self.groups.clear()
        if leaves and (self.is_made or self.state == "starting"):
            with contextlib.suppress(AuroraError, asyncio.TimeoutError):
                await wait_for(self.end(others_keep=True), LEAVING_S)
            self.has_left = True
        self.is_kept = self.is_kept and not leaves
        await self.let_go()
        self._nodes.close()

    async def end(self, others_keep: bool = False) -> None:
        """Removes the peer from the cluster, or, with `others_keep`, only if no other program
        shares it. If this raises AuroraError, the lease expires by itself."""
        # A drained worker may have a successor, which DELETE would remove.
        is_restart = others_keep and self.is_drained and self.is_kept
        if others_keep and self.is_made:
            with contextlib.suppress(AuroraUnavailable):
                # Connect first, because only a message over a connection can ask the node to keep
                # the peer for other programs. A DELETE request always removes it.
                await self.connected()
        was_starting = self.state == "starting"
        if self.state != "ended":
            self._become("ending", "requested by the program")
        # Wait for a registration in progress, which could otherwise arrive late and restore the
        # peer.
        with contextlib.suppress(asyncio.TimeoutError):
            await wait_for(self.keeper.until(lambda: not self._is_saying), PATIENCE_S)
        await self.keeper.stop()
        self.is_made = False
        reason = "the lease will expire on its own"
        try:
            how: Message = {"others_keep": True} if others_keep else {}
            # `exit` keeps the maintenance. Like a health report, it needs a private token.
            if is_restart and self._registration.reports.get("health"):
                how["exit"] = "stopped"
            if await self._ask_home("goodbye", how) is None and not is_restart:
                await self._find_public_site()  # an earlier run may have registered the peer
                await self.with_token(lambda token: self._write("DELETE", self._path, None, token))
            reason = "requested by the program"
        except AuroraError as error:
            if was_starting and getattr(error, "status", None) == 404:
                reason = "stopped before it was registered"
            else:
                reason += f": {error}"
                raise
        finally:
            self._become("ended", reason)
            self._rest()
            if not self._is_used:
                self.keeper.close()

    # --- Methods that Keeper calls ---

    def needs_connection(self) -> bool:
        """Returns False if plain HTTP heartbeats are enough."""
        return self._is_ours() or self._is_used

    async def begin(self, connection: Connection) -> None:
        """Registers the peer and joins all groups again over a new connection."""
        if self._is_ours():
            await self._say(connection, True)
        await self._join_again(connection)
        self._trouble = None

    async def _join_again(self, connection: Connection) -> None:
        """Joins all groups again. Raises AuroraError if another node may succeed."""
        for group, answer in [(one, connection.ask("join", {"group": one})) for one in self.groups]:
            try:
                await answer
                self._heard({"type": "missed", "group": group, "count": None})
            except AuroraRefused as error:
                if error.may_succeed_elsewhere:
                    raise
                shown = f"{ROOM_PREFIX}..." if group.startswith(ROOM_PREFIX) else group
                log.warning("group %s: could not rejoin: %s", shown, error)

    async def beat(self) -> None:
        """Sends a heartbeat, or registers the peer if it is not registered yet or has changed."""
        if not self._has_peer():
            return
        connection = self.keeper.connection
        # A connection keeps its access token. Reconnecting could interrupt a job or a message, so
        # one with other uses switches only when the node closes it.
        is_plain = not (self._is_used or any(self._role(True)))
        if connection and connection.is_idle and is_plain and self.keeper.has_new_token():
            connection.close()
            return
        has_moved = self.is_made and self._address != await self._registration.found_address()
        is_stale = has_moved or self._is_stale(connection)
        if self._is_ours() and (not self.is_made or is_stale or self._over is not connection):
            await self._make()
        else:
            await self.renew()

    def failed(self, error: AuroraError) -> None:
        """Reports an error, after which the keeper tries again."""
        trouble, self.why = getattr(error, "status", "unreachable"), str(error)
        self._end_renewals()
        if self._has_peer() and self.state == "registered":
            self._become("lost", f"{error}; retrying")
        elif trouble != self._trouble:
            peer = f"{self._registration.peer_id} is not registered"
            what = peer if self._has_peer() else "groups: not connected"
            log.warning("%s: %s; retrying", what, error)
        self._trouble = trouble

    async def hear(self, message: Message) -> None:
        """Handles unsolicited messages from the node. If one reports a lost lease, triggers a
        heartbeat, which registers the peer again."""
        if message.get("type") == "message" and "error" in message:  # its data could not be parsed
            # A queued message stays unacknowledged, so that `aurora read` can still print it.
            if "group" in message:
                self._heard({"type": "missed", "group": message["group"], "count": 1})
        elif message.get("type") in ("message", "missed"):
            self._heard(message)
        elif message.get("type") == "withdrawn":
            self.withdraw(str(message.get("message")))
        elif message.get("type") in ("job", "read", "stop", "move", "moved", "working"):
            self.worker.hear(message)
        elif message.get("of") in ("renewal", "heartbeat") and self._over is not None:
            self._loss_reason = message.get("reason", self._loss_reason)
            self.keeper.look()
        elif message.get("of") == "result" or "job" in message:
            log.warning("the node rejected a job's result: %s", message.get("error"))
