# SPDX-License-Identifier: Apache-2.0
"""AuroraP2PClient: creates and closes a client, and keeps its peer registered. Its base classes
find peers, and exchange jobs, messages and TCP connections with them."""

from __future__ import annotations

import atexit
import collections
import contextlib
import functools
import os
import threading
import urllib.parse
import weakref
from typing import Any, Callable, Mapping, Sequence, TypeVar

from .base.errors import AuroraArgumentError, AuroraError, AuroraRefused, AuroraStopped, log
from .base.loop import Loop, blocking, join, part_of, within
from .base.weak import weakly
from .call.admission import Admit, check_admit
from .call.linking import Linker
from .call.links import Listener
from .channel.unread import MAX_UNREAD_BYTES, check_max_unread_bytes
from .jobs.asking import Asker
from .jobs.working import Worker
from .messaging.events import Callbacks, Events, Line, Mailbox
from .messaging.handled import Handled
from .messaging.loops import finalize_loops
from .messaging.message_queue import MessageQueue
from .messaging.messaging import Messenger
from .registry import arguments
from .registry.arguments import IdentityLike, Texts
from .registry.confirmation import Confirmation, Wait, wait_of
from .registry.identity import PORTS, TTLS_S, WEIGHTS, check as check_range
from .registry.life import Life, State
from .registry.registration import Registration
from .registry.watch import Watch
from .transport.nodes import Nodes, split_token, urls_of

Me = TypeVar("Me", bound="AuroraP2PClient")

TIMEOUT_S = 5.0
EXIT_S = 2.0  # how long the end of the program waits for the callback of a queued message
ACKNOWLEDGE_S = 0.5  # how long close() lets a callback finish before the connection ends
DEFAULT_PORT = arguments.DEFAULT_PORT
LOCAL_NODE = ("http://127.0.0.1:4780",)

_clients: weakref.WeakSet[AuroraP2PClient] = weakref.WeakSet()
_kept: set[AuroraP2PClient] = set()  # keeps clients alive after start_heartbeat()
# The threads of garbage-collected clients, which may still have acknowledgements to send.
_ending: weakref.WeakSet[threading.Thread] = weakref.WeakSet()


class AuroraP2PClient(Asker, Messenger, Linker):
    """Registers a peer with an Aurora network, finds other peers, and communicates with them.

    All methods may be called from any thread. All failures raise AuroraError. Times are in seconds.
    See docs/develop/python.md for a guide.

    The peer stays registered inside `with`, and from start_heartbeat() until the program ends. In a
    forked child process, the client starts afresh: it can send requests, and register() its peer.
    """

    _callbacks: Callbacks
    _always_has_address = False

    def __init__(
        self,
        discovery_url: Texts = LOCAL_NODE,
        peer_id: str | None = None,
        port: int | None = None,
        archetypes: Sequence[str] | None = None,
        auto_register: bool = True,
        heartbeat_interval: float = 30,
        *,
        endpoints: Texts = None,
        timeout: float = TIMEOUT_S,
        identity: IdentityLike = None,
        metadata: Mapping[str, Any] | None = None,
        ttl: int | None = None,
        address: str | None = None,
        verify: bool | str = True,
        deregister_on_stop: bool = False,
        protect: bool | str = False,
        api_key: str | None = None,
        check: Mapping[str, Any] | None = None,
        wait: Wait = None,
        weight: int | None = None,
        api_key_file: str | os.PathLike[str] | None = None,
        permanent: bool = False,
        report_calls: bool = True,
        max_unread_bytes: float = MAX_UNREAD_BYTES,
        admit: Admit | None = None,
    ) -> None:
        """
        discovery_url: the URL of a node, or several (a list, or a comma-separated string). Default:
            the local node, which may start later. `auto_register` then starts heartbeats, but only
            if other arguments name or describe a peer.
        peer_id: the peer's ID. Default: a random UUID, or the public key if `identity` is set.
        port: the port on which the peer accepts connections; 0 for none, or to let start_listener()
            choose a free port. Default: 0, or 9000 with `address` or `check`.
        archetypes: up to 16 tags that others use to find the peer.
        auto_register: registers immediately; the constructor then raises an error if that fails.
        heartbeat_interval: seconds between heartbeats, after start_heartbeat(); at most a third of
            the ttl.
        endpoints: additional node URLs.
        timeout: seconds to wait for a complete response from one node. A call tries each node at
            most once, so it takes at most timeout * nodes, plus the time to look up their names.
        identity: None; "file" for the key in the default file (identity.default_path()); the path
            of a key file; or an Identity. The peer's id is then its public key, and the peer signs
            its registration. Needs PyNaCl.
        metadata: any data about the peer; a JSON object of at most 8 KiB.
        ttl: seconds that the registration lasts without a heartbeat, 10 to 86,400.
        address: the address at which others reach this peer. Default: this machine's address if the
            peer has a port or a check. Otherwise, no address is published.
        verify: as in `requests`: whether to verify TLS certificates, or a file or directory of
            trusted CA certificates.
        deregister_on_stop: makes stop() deregister the peer. Leaving a `with` block always does so.
        protect: prevents others from changing or removing the peer, and from receiving its
            messages. True allows only this user's programs on this machine. A string allows only
            programs that pass the same string. With a public access token, False acts like True.
        api_key: the access token, for nodes that require one. Default: AURORA_API_KEY.
        check: a health check that the node runs: {"path": "/health"} for HTTP, or {} for TCP.
            docs/reference/health.md describes its other fields.
        wait: the nodes that must show a registration, deregistration or health report before the
            call returns: "none", "nearby", "all" or a number. Default: the node's --write-wait.
            The call also succeeds if some nodes do not confirm; see `confirmation`.
        weight: the peer's relative share of the traffic, 1 to 1,000. Default: 1.
        api_key_file: without `api_key` and AURORA_API_KEY, a file that always has the current
            access token. Default: AURORA_API_KEY_FILE.
        permanent: keeps a peer with a `check` registered for however long that fails, until it is
            deregistered. Has no effect once the client has a WebSocket, as for start_heartbeat().
        report_calls: whether AsyncAuroraP2PClient reports the outcome of each WebRTC call to its
            node, for the node's metrics. A report has no IDs or addresses.
        max_unread_bytes: the memory that unread messages may take on all WebRTC channels of an
            AsyncAuroraP2PClient and its rooms. Beyond it, the channel with the most is closed.
        admit: a function or coroutine function that decides on each incoming WebRTC call of an
            AsyncAuroraP2PClient. It gets an AdmissionRequest, and returns true to accept the call.
        """
        self._is_local = discovery_url is LOCAL_NODE and endpoints is None
        has_url = self._is_local or discovery_url is not LOCAL_NODE
        urls, url_token = split_token(urls_of(discovery_url if has_url else None, endpoints))
        api_key = url_token or api_key
        self.discovery_url = urls[0]
        has_default_port, has_other_port = port is None, port not in (None, DEFAULT_PORT)
        if port is None:
            is_server = self._always_has_address or address is not None or check is not None
            port = DEFAULT_PORT if is_server else 0
        check_range("port", port, PORTS)
        if ttl is not None:
            check_range("ttl", ttl, TTLS_S)
        if weight is not None:
            check_range("weight", weight, WEIGHTS)
        check_max_unread_bytes(max_unread_bytes)
        check_admit(admit)
        key = arguments.identity_of(identity)
        name = arguments.peer_id_of(peer_id, key)
        self._registration = Registration(
            peer_id=name,
            port=port,
            archetypes=arguments.archetypes_of(archetypes),
            metadata=arguments.metadata_of(metadata),
            ttl=ttl,
            heartbeat_interval=arguments.seconds("heartbeat_interval", heartbeat_interval),
            address=address,
            hosts=[urllib.parse.urlsplit(url).hostname for url in urls],
            is_described=bool(archetypes or metadata or address or has_other_port)
            or check is not None or weight is not None,
            identity=key,
            token=arguments.token_of(protect, name if peer_id or key else None, key),
            secret=arguments.secret_of(protect),
            check=arguments.check_of(check),
            random_id=None if peer_id or key else name,
            wait=wait_of(wait),
            weight=weight,
            is_permanent=bool(permanent),
            has_default_port=has_default_port,
            always_has_address=self._always_has_address,
        )
        seconds, api_key = arguments.seconds("timeout", timeout), arguments.api_key_of(api_key)
        api_key_file = api_key_file or os.environ.get("AURORA_API_KEY_FILE")
        self._nodes = Nodes(urls, verify, seconds, api_key, api_key_file)
        self._deregister_on_stop = deregister_on_stop
        self._reports_calls = bool(report_calls)
        self._max_unread_bytes = max_unread_bytes
        self._admit = admit
        self._is_named = bool(peer_id or key)
        self._callbacks = Callbacks()
        self._signalled: Callable[[str, dict[str, Any]], Any] | None = None
        self._cached = {}  # a forked child inherits the lists
        self._loop = Loop(weakly(self.stop))
        self._begin()
        _clients.add(self)
        if auto_register:
            try:
                self._loop.run(self._auto_register)
            except BaseException:
                self.stop()
                raise

    async def _auto_register(self) -> None:
        if not self._is_local:
            await self._register()
        elif self._is_named or self._registration.is_described:
            await self._start_heartbeat()

    def _begin(self) -> None:
        """Creates everything that has threads or connections, without references that would keep
        this object from being garbage-collected."""
        self._is_listening_later = False
        self._room_groups = {}
        self._listener: Listener | None = None
        self._mailbox = Mailbox(weakly(self._deliver_to_group), weakly(self._drain))
        registration, is_named = self._registration, self._is_named
        self._queue = MessageQueue(
            Handled(lambda: registration.peer_id if is_named else None), self._loop.soon,
            weakly(self._message_callbacks), weakly(self._drain_later),
            weakly(self._acknowledge_late),
        )
        self._callbacks.on_remove = self._queue.wake
        self._receiver = None
        self._delivering = threading.RLock()
        self._states = Line()
        worker = Worker(
            self._registration, weakly(self._work), self._loop, self._nodes.knows_others
        )
        told = weakly(self._tell_state)
        self._life = Life(
            self._nodes, self._registration, worker, told, weakly(self._route),
            self._queue.withdraw,
        )
        self._life.keeper.on_too_old = self._queue.set_fault
        self._life.listens = bool(self._callbacks.listed["on_message"])
        self._watches = weakref.WeakSet()
        self._tellers = weakref.WeakSet()
        self._interactions = collections.deque(maxlen=1000)
        self._abandoned = weakref.finalize(
            self, _abandon, self._loop, self._life, self._queue, self._watches, self._mailbox,
            self._states,
        )
        # No cleanup is needed at exit: the node removes the peer when the program's connection
        # closes.
        self._abandoned.atexit = False

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.peer_id!r}, {self.state}>"

    def begin_anew(self) -> None:
        """Starts afresh in a forked child, which has none of the client's threads."""
        self._abandoned.detach()
        if any(not watch.is_over and watch._has_callbacks for watch in self._watches):
            log.warning("start_watch() does not continue in a forked process; call it again there")
        for watch in self._watches:
            watch.abandon()
        self._nodes.close()
        self._loop.forget(self._life)
        self._begin()

    peer_id: str = part_of("_registration", "peer_id", "This peer's ID.")
    port: int = part_of("_registration", "port", "The port that this peer advertises.")
    archetypes: list[str] = part_of("_registration", "archetypes", "This peer's tags.")
    metadata: dict[str, Any] = part_of("_registration", "metadata", "This peer's metadata.")
    ttl: int | None = part_of("_registration", "ttl", "The lease duration in seconds.")
    weight: int | None = part_of("_registration", "weight", "This peer's share of the traffic.")
    heartbeat_interval: float = part_of(
        "_registration", "heartbeat_interval", "Seconds between heartbeats."
    )
    local_ip: str = part_of(
        "_registration", "local_ip",
        """The given address, or else the local address of the route to the nodes, or of the default
        route. While the machine is offline, this is the last known address. A node on this machine
        may list the peer at a better one.""",
    )
    is_registered: bool = part_of("_life", "is_listed", "Whether this client's peer has a lease.")
    state: State = part_of(
        "_life", "shown_state",
        "`starting`, `registered`, `lost`, `ending` or `ended`: see docs/reference/libraries.md.",
    )
    confirmation: Confirmation | None = part_of(
        "_life", "confirmation",
        """Which nodes confirmed the client's last successful write. None before the first one, and
        with the original service.""",
    )

    @property
    def timeout(self) -> float:
        """Timeout in seconds for a complete response from one node."""
        return self._nodes.timeout

    @timeout.setter
    def timeout(self, seconds: float) -> None:
        self._nodes.timeout = arguments.seconds("timeout", seconds)

    # --- Registration and heartbeats ---

    async def _register(
        self, archetypes: Sequence[str] | None = None, metadata: Mapping[str, Any] | None = None
    ) -> dict[str, Any]:
        """Registers this peer, or updates its registration. The arguments are remembered for later
        registrations. Returns the node's response (`message`, `peer_id`, `ttl_expires`). Raises
        AuroraError. If a node rejects a field, AuroraRefused names it, and the peer remains
        unchanged."""
        before = self.archetypes, self.metadata
        self._queue.is_closed = False
        if archetypes:
            self.archetypes = arguments.archetypes_of(archetypes)
        if metadata is not None:
            self.metadata = arguments.metadata_of(metadata)
        try:
            answer = await self._life.register()
        except (AuroraArgumentError, AuroraRefused):
            self.archetypes, self.metadata = before
            raise
        if self._is_listening_later:
            self._is_listening_later = False
            await self._life.keep()
        return answer

    register = blocking(_register)

    @blocking
    async def set_health(self, health: str, reason: str | None = None) -> None:
        """Reports this peer as "healthy" or "unhealthy". An unhealthy peer gets no traffic while a
        healthy one exists. Raises AuroraError."""
        if health not in ("healthy", "unhealthy"):
            raise AuroraArgumentError(f'health: must be "healthy" or "unhealthy", not {health!r}')
        await self._life.report("health", arguments.report_of("health", health, reason))

    @blocking
    async def set_maintenance(self, enabled: bool = True, reason: str | None = None) -> None:
        """Starts or ends maintenance, during which this peer stays listed, but gets no traffic or
        jobs. Raises AuroraError."""
        if not isinstance(enabled, bool):
            raise AuroraArgumentError(f"enabled: must be True or False, not {enabled!r}")
        await self._life.report("maintenance", arguments.report_of("maintenance", enabled, reason))

    @blocking
    async def deregister(self) -> None:
        """Removes the peer from all nodes, and stops the heartbeats until the next register().
        Raises AuroraError, or AuroraRefused with status 404 if there is no registration."""
        await self._life.worker.finish()
        await self._life.end()

    @blocking
    async def heartbeat(self) -> bool:
        """Renews the registration, or registers the peer again if its lease has expired. Returns
        True, or raises AuroraError. From then on, `with` leaves the heartbeats to the program."""
        self._life._is_in_block = False
        await self._life.renew()
        return True

    async def _start_heartbeat(self, interval: float | None = None) -> None:
        """Registers the peer if necessary, and keeps it registered. Retries failures after random
        delays that grow up to 30 s, or up to the interval. If the program exits for any reason, the
        peer is removed a few seconds later.

        Uses a WebSocket if possible, which also carries messages and one watch. If the WebSocket
        breaks, the client re-registers the peer at another node before it disappears. Without
        WebSockets, the client sends a heartbeat every `interval` seconds, and if the program is
        killed, the peer stays listed until its ttl expires.
        """
        if interval is not None:
            self.heartbeat_interval = arguments.seconds("interval", interval)
        self._queue.is_closed = False
        await self._life.keep()
        _kept.add(self)

    start_heartbeat = blocking(_start_heartbeat)

    @blocking
    async def stop_heartbeat(self) -> None:
        """Stops sending heartbeats and receiving messages. The peer stays listed until its ttl
        expires."""
        await self._life.worker.finish()
        _kept.discard(self)
        await self._life.let_go()

    @blocking
    async def wait_registered(self, timeout: float | None = None) -> None:
        """Waits until the peer is registered. Raises AuroraTimeout after `timeout` seconds."""
        await self._until("registered", timeout)

    @blocking
    async def wait_ended(self, timeout: float | None = None) -> None:
        """Waits until the peer is no longer registered. Raises AuroraTimeout after `timeout`
        seconds."""
        await self._until("ended", timeout)

    async def _until(self, state: State, timeout: float | None) -> None:
        waiting = self._life.keeper.until(lambda: self.state == state)
        seconds = None if timeout is None else arguments.seconds("timeout", timeout)
        await within(seconds, waiting, lambda: f"{self.state}, not {state}: {self._life.why}")

    def handle_requests(self, handler: Any, **limits: Any) -> None:
        """Raises AuroraError, because only AsyncAuroraP2PClient has WebRTC."""
        raise AuroraError("handle_requests: WebRTC needs the asyncio client, AsyncAuroraP2PClient")

    def drain(self, timeout: float = 30.0) -> None:
        """Raises AuroraError, because only AsyncAuroraP2PClient has WebRTC."""
        raise AuroraError("drain: WebRTC needs the asyncio client, AsyncAuroraP2PClient")

    def pool(self, archetype: Texts = None, **more: Any) -> None:
        """Raises AuroraError, because only AsyncAuroraP2PClient has WebRTC."""
        raise AuroraError("pool: WebRTC needs the asyncio client, AsyncAuroraP2PClient")

    # --- Events: callbacks and iterators ---

    def _hears(self, event: str) -> None:
        if event == "on_message":
            self._life.listens = True
            self._drain_later()
        if event in ("on_message", "on_connection"):
            self._listen()

    def _listen(self) -> None:
        """Starts the heartbeats, without which no messages arrive: now, or as soon as the peer is
        registered."""
        self._is_listening_later = not self._life.is_made
        if self._life.is_made:
            self._loop.submit(self._life.keep)

    def states(self) -> Events[tuple[State, str]]:
        """Iterates over this peer's changes of state: `for state, reason in client.states()`."""
        return Events(self, "on_state")

    def _tell_state(self, state: State, reason: str) -> None:
        if self._callbacks.listed["on_state"]:
            self._states.put(self._callbacks.fire, "on_state", state, reason)

    # --- Closing the client ---

    def stop(self) -> None:
        """Stops everything: heartbeats, the listener and its connections, watches, all threads, and
        pending calls in other threads, which raise AuroraStopped. The peer stays listed until its
        ttl expires, unless `deregister_on_stop` is set. The client can be used again afterwards,
        and calling stop() twice is harmless.

        A worker first stops accepting jobs, and waits up to 30 s for running ones. Ctrl-C
        interrupts this wait."""
        self._finish(self._deregister_on_stop)

    def close(self) -> None:
        """Like stop(), but also removes the peer, unless another program shares it."""
        self._finish(leaves=True)

    def _finish(self, leaves: bool) -> None:
        self._life.missing_port.decide()
        try:
            with contextlib.suppress(AuroraStopped):
                self._loop.run(self._life.worker.finish, is_new=False)
        finally:
            self._end(leaves)

    def _end(self, leaves: bool) -> None:
        self._loop.is_closed = True  # keep callbacks from restarting the loop
        _kept.discard(self)
        self._cached = {}
        finalize_loops(self._queue)
        self._queue.close()
        try:
            for watch in list(self._watches):
                watch.close()
            # Drop unread messages, whose callbacks would delay closing.
            threads = [*self._tellers, self._mailbox.close()]
            self._await_callbacks(ACKNOWLEDGE_S)
            self._queue.is_detached = True
            listener, self._listener = self._listener, None
            self._callbacks.of_groups.clear()
            self._loop.soon(self._life.worker.forget)
            is_needed = leaves and self._life.is_made
            ending = self._loop.end(functools.partial(self._life.finish, leaves), is_needed)
            if ending is not None:
                ending.join()
            if listener is not None:
                listener.stop()
            join(*threads, self._mailbox.close(), self._states.close(is_dropped=False))
        finally:
            self._loop.is_closed = False
        for loop in list(self._callbacks.loops):
            loop.close()

    def __enter__(self: Me) -> Me:
        if self._life.has_left:
            self.register()
        self._loop.submit(self._life.renew_in_block)
        return self

    def __exit__(self, *_exception: object) -> None:
        """Calls close()."""
        self.close()


def _abandon(
    loop: Loop, life: Life, queue: MessageQueue, watches: weakref.WeakSet[Watch], *lines: Line
) -> None:
    """Ends a client that was garbage-collected. Must not wait for anything."""

    async def finish() -> None:
        life.missing_port.decide()
        await life.worker.finish()
        await life.finish(life.is_kept)
        for line in lines:
            line.close()  # drops callbacks that were queued in the meantime

    for watch in list(watches):
        watch.close()
    for line in lines:
        line.close()
    thread = loop.end(finish, is_needed=False)
    if thread is not None and queue.has_acknowledged:
        _ending.add(thread)


@atexit.register
def _at_exit() -> None:
    for one in list(_clients):
        one._life.missing_port.decide()
        one._await_callbacks(EXIT_S)
        for claim in one._queue.claims_of_loops():
            one._queue.warn_of_loop(claim)
        if one._queue.has_acknowledged:
            with contextlib.suppress(AuroraError):
                one._loop.run(one._flush, is_new=False)
    join(*_ending, timeout=EXIT_S)


def _in_child() -> None:
    for one in list(_clients):
        one.begin_anew()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_in_child)
