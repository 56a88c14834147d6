# SPDX-License-Identifier: Apache-2.0
"""Sends HTTP requests to the nodes of a cluster, and tries the next node when one fails.

The time and size of each answer are limited. All failures are raised as AuroraError.
"""

from __future__ import annotations

import asyncio
import contextlib
import copy
import functools
import http.client
import io
import json
import os
import re
import ssl
import time
import urllib.parse
from typing import Any, Awaitable, Callable, Mapping, Sequence, TypeVar

from ..base.encoding import json_bytes
from ..base.errors import (
    AuroraArgumentError,
    AuroraError,
    AuroraProtocolError,
    AuroraRefused,
    AuroraTimeout,
    AuroraTLSError,
    AuroraUnavailable,
    NodeTooOld,
    redacted,
    too_old,
)
from ..base.loop import closed_on_error, wait_for
from ..base.version import __version__
from .access_token import AccessToken
from .node_order import NodeOrder
from .route import HEAD_MAX_BYTES, Link, host_of, tls_context
from .websocket import WebSocket

T = TypeVar("T")
Params = Sequence[tuple[str, str]]
Headers = http.client.HTTPMessage
Message = dict[str, Any]

ANSWER_MAX_BYTES = 256 * 1024 * 1024  # the largest response that a node sends
EVENT_MAX_BYTES = 4 * 1024 * 1024  # events from nodes are much smaller
READ_BYTES = 65536
LINKS_KEPT = 8
HASTE_S = 3.0  # connection timeout while there are other nodes to try
PROBE_S = 0.5  # a failover may take 5 s, of which detecting a frozen node takes 4
PROBE_STEP_S = 0.01
UNANSWERED_S = 2.0  # a connection that times out has owed a response for at least this long
UNKNOWN_AUTHORITY = (18, 19, 20, 21)  # OpenSSL's X509_V_ERR_... codes for an unknown issuer
STATUS = re.compile(rb"HTTP/1\.([01]) (\d{3})[^\r\n]*\r\n")
HOST_AND_PORT = re.compile(r"([\w.-]+|\[[0-9a-fA-F:.]+\]):\d+(/.*)?")
HOST_ALONE = re.compile(r"localhost|[\w-]+(\.[\w-]+)+|\[[0-9a-fA-F:.]+\]")
HTTP_PORT = 4780
TOKEN_SEGMENT = re.compile(r"/access_token=([^/?#]*)")


def _checked(url: str) -> str:
    if HOST_AND_PORT.fullmatch(url):
        url = f"http://{url}"
    elif HOST_ALONE.fullmatch(url):
        url = f"http://{url}:{HTTP_PORT}"
    try:
        parts = urllib.parse.urlsplit(url)
        is_fine = parts.scheme in ("http", "https") and bool(parts.hostname)
        is_fine = is_fine and parts.port != 0 and not parts.query and not parts.fragment
    except ValueError:
        is_fine = False
    if not is_fine or not url.isprintable():
        raise AuroraArgumentError(
            f"discovery_url: {redacted(url)!r} is not a valid node URL, "
            "such as http://127.0.0.1:4780"
        )
    return url.rstrip("/")


def urls_of(*given: str | Sequence[str] | None) -> list[str]:
    """Returns the URLs in strings (separated by commas or spaces) and lists, in order and without
    duplicates. Raises AuroraArgumentError for an invalid URL, or if there is none."""
    found: list[str] = []
    for one in given:
        for text in [one] if isinstance(one, str) else list(one or []):
            if not isinstance(text, str):
                raise AuroraArgumentError(f"discovery_url: {redacted(repr(text))} is not a string")
            found += [_checked(url) for url in text.replace(",", " ").split()]
    if not found:
        raise AuroraArgumentError("discovery_url: at least one node URL is required")
    return list(dict.fromkeys(found))


def split_token(urls: Sequence[str]) -> tuple[list[str], str | None]:
    """Returns the URLs without "/access_token=TOKEN", and the first such token. Errors and logs
    quote the URLs, so the token is sent in a header instead."""
    tokens = (token for url in urls for token in TOKEN_SEGMENT.findall(url))
    return urls_of([TOKEN_SEGMENT.sub("", url) for url in urls]), next(tokens, None)


def explained(error: BaseException, url: str) -> AuroraError:
    if isinstance(error, AuroraError):
        return error
    if isinstance(error, (asyncio.TimeoutError, TimeoutError)):
        return AuroraTimeout(f"{url}: timed out before the response was complete")
    if isinstance(error, ssl.SSLError):
        return AuroraTLSError(f"{url}: TLS: {_tls_fault(error)}")
    if isinstance(error, OSError):
        return AuroraUnavailable(f"{url}: {error}")
    if isinstance(error, UnicodeError):
        return AuroraArgumentError(f"discovery_url: {redacted(url)}: {error}")
    return AuroraProtocolError(f"{url}: invalid HTTP response: {error!r:.200}")


async def _in_time(url: str, seconds: float, work: Awaitable[T]) -> T:
    """Returns the result, or raises an AuroraError that explains what is wrong with the node."""
    try:
        return await wait_for(work, seconds)
    except Exception as error:
        raise explained(error, url) from error


def _tls_fault(error: ssl.SSLError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        advice = "; for a private certificate authority, pass verify='FILE.pem'"
        return error.verify_message + (advice if error.verify_code in UNKNOWN_AUTHORITY else "")
    if error.reason in ("WRONG_VERSION_NUMBER", "HTTP_REQUEST"):
        return "the server does not support HTTPS; try http://"
    return str(error)


GATEWAY_STATUSES = (502, 503, 504)


class NodeDown(AuroraProtocolError):
    """A proxy has responded in place of its node."""


def parsed(text: bytes | str, url: str) -> dict[str, Any]:
    """Parses a JSON object. Raises AuroraProtocolError for anything else."""
    try:
        value = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise AuroraProtocolError(f"{url}: no JSON: {error}; {text[:60]!r}") from error
    if not isinstance(value, dict):
        raise AuroraProtocolError(f"{url}: the response is not a JSON object: {text[:60]!r}")
    return value


def lacks_parameter(status: object, reason: str) -> bool:
    """True if an error response names a query parameter that the node does not know. Programs
    cannot choose the names of parameters, so that node is too old."""
    return status == 400 and reason.endswith(": unknown query parameter")


def _refusal(status: int, text: bytes, node_url: str, target: str = "") -> AuroraError:
    """Returns the error for an answer whose status is not 200. An answer without {"error": ...}
    does not come from a node. But if it has a status from 502 to 504, it comes from a proxy whose
    node is down, so another node is worth a try."""
    url = node_url + target
    if status >= 400:
        with contextlib.suppress(AuroraProtocolError):
            reason = parsed(text, url).get("error")
            if isinstance(reason, str):
                if lacks_parameter(status, reason):
                    return too_old(node_url)
                return AuroraRefused(url, status, reason)
    if status in GATEWAY_STATUSES:
        return NodeDown(f"{url}: the node behind the proxy is unavailable (status {status})")
    return AuroraProtocolError(f"{url}: not an Aurora node (status {status}): {text[:60]!r}")


def is_outage(error: AuroraError) -> bool:
    """True if the error may pass by itself, unlike that of a wrong URL, certificate or token."""
    if isinstance(error, AuroraRefused):
        return error.status in GATEWAY_STATUSES
    if not isinstance(error, AuroraUnavailable):
        return False
    if error.attempts:
        return any(is_outage(one) for _, one in error.attempts)
    is_wrong_server = isinstance(error, (AuroraProtocolError, AuroraTLSError))
    return isinstance(error, NodeDown) or not is_wrong_server


class NoWebSocket(AuroraUnavailable):
    """The server offers no WebSocket, or a proxy blocks it. Ordinary requests may still work."""


class Reply:
    """The head of an HTTP answer; read() returns its body in parts. Cancelling a read() loses no
    data."""

    def __init__(self, link: Link, head: bytes) -> None:
        line = STATUS.match(head)
        if line is None:
            raise AuroraProtocolError(f"the response is not HTTP: {head[:60]!r}")
        self.link, self.head = link, head
        self.status = int(line.group(2))
        self.headers = http.client.parse_headers(io.BytesIO(head[line.end() :]))
        self._is_chunked = self.headers.get("Transfer-Encoding", "").lower() == "chunked"
        length = self.headers.get("Content-Length")
        self._left = int(length) if length is not None and not self._is_chunked else -1
        if self.status == 204:
            self._left = 0
        is_last = line.group(1) == b"0" or self.headers.get("Connection", "").lower() == "close"
        self.may_follow = not is_last and (self._is_chunked or self._left >= 0)

    async def read(self) -> bytes:
        if self._is_chunked:
            if self._left < 0:
                self._left = int((await self.link.reader.readuntil(b"\r\n")).split(b";")[0], 16)
            data = await self.link.reader.readexactly(self._left + 2)
            self._left = -1
            return data[:-2]
        if self._left == 0:
            return b""
        data = await self.link.reader.read(READ_BYTES if self._left < 0 else self._left)
        if self._left > 0:
            self._left -= len(data)
            if not data:
                raise AuroraProtocolError("the response was cut short")
        return data

    async def whole(self, max_bytes: int) -> bytes:
        """Returns the whole body. Raises AuroraProtocolError if it exceeds `max_bytes`."""
        if self.headers.get("Content-Encoding", "identity") != "identity":
            raise AuroraProtocolError("the response is unexpectedly compressed")
        taken = bytearray()
        while self._left <= max_bytes and len(taken) <= max_bytes:
            part = await self.read()
            if not part:
                return bytes(taken)
            taken += part
        raise AuroraProtocolError(f"the response exceeds {max_bytes} bytes")


class Stream:
    """A stream of Server-Sent Events (WHATWG HTML, section 9.2.6). Supports only the features that
    nodes use."""

    def __init__(self, reply: Reply, url: str) -> None:
        self.url = url
        self.close = reply.link.close
        self._reply = reply
        self._rest = b""

    async def read(self, silence_s: float) -> list[Message]:
        """Returns the next events, in the same form as WebSocket messages, or an empty list if the
        node has ended the stream. Only whole events count as a sign of life, not single bytes."""
        return await _in_time(self.url, silence_s, self._read())

    async def _read(self) -> list[Message]:
        while True:
            data = await self._reply.read()
            messages = self.feed(data)
            if messages or not data:
                return messages

    def feed(self, data: bytes) -> list[Message]:
        """Parses received bytes, and returns the events that are now complete. Raises
        AuroraProtocolError."""
        *events, self._rest = (self._rest + data).replace(b"\r\n", b"\n").split(b"\n\n")
        if max(map(len, [*events, self._rest])) > EVENT_MAX_BYTES:
            raise AuroraProtocolError(f"{self.url}: an event exceeds {EVENT_MAX_BYTES} bytes")
        return [message for message in map(self._message, events) if message]

    def _message(self, event: bytes) -> Message:
        """Parses an event. One without data only carries an id."""
        lines = [line.partition(b":") for line in event.split(b"\n")]
        fields = [(name, value.removeprefix(b" ")) for name, _, value in lines]
        last = {name: value.decode("latin-1") for name, value in fields}
        data = b"\n".join(value for name, value in fields if name == b"data")
        if data:
            kind = last.get(b"event", "message")
            return {**parsed(data, self.url), "type": kind, "id": last.get(b"id")}
        if last.get(b"") in ("complete", "incomplete"):  # a comment
            return {"type": last[b""]}
        return {"type": "keep-alive", "id": last[b"id"]} if b"id" in last else {}


class Nodes:
    """The nodes of a cluster. `timeout` is the limit for a complete response from one node."""

    def __init__(
        self, urls: Sequence[str], verify: bool | str, timeout: float, api_key: str | None,
        api_key_file: str | os.PathLike[str] | None = None, max_bytes: int = ANSWER_MAX_BYTES,
    ) -> None:
        self.urls = list(urls)  # in the order to try them
        self._configured = tuple(urls)
        self._order = NodeOrder()
        self.timeout = timeout
        self._max_bytes = max_bytes  # of a response
        self.next_search = 0.0  # when a lookup may ask all nodes for a complete list again
        self.token = AccessToken(api_key, api_key_file)
        self._tls = functools.lru_cache(None)(functools.partial(tls_context, verify))
        self._idle: dict[str, list[Link]] = {url: [] for url in urls}

    @property
    def knows_others(self) -> bool:
        """True if jobs can go on at another node when theirs stops."""
        return len(self.urls) > 1

    def fresh(self) -> Nodes:
        """Returns a copy without connections, for use in another event loop."""
        other = copy.copy(self)
        other._order, other._idle = self._order.copy(), {url: [] for url in self._idle}
        return other

    def failed(self, url: str, fault: BaseException | None = None) -> None:
        """Makes a node the last one to try. `fault` is what has ended a lasting connection."""
        self._order.failed(url, UNANSWERED_S if isinstance(fault, AuroraTimeout) else 0.0)
        self._sort()

    def worked(self, url: str) -> None:
        """Makes a node the first one to try."""
        self._order.worked(url)
        self._sort()

    def _sort(self) -> None:
        self.urls = self._order.sorted(self._configured)

    async def _next(self, untried: Sequence[str]) -> str:
        """Returns the node to try next. Probes all nodes with forgotten failures before it returns
        one, since each that is still silent would cost a whole timeout. With two nodes, a probe
        could not change the choice."""
        if len(self.urls) > 2 and min(untried, key=self.urls.index) in self._order.forgotten:
            await asyncio.gather(*map(self._probe, self._order.forgotten))
        return min(untried, key=self.urls.index)

    async def _probe(self, url: str) -> None:
        """Time in which this program is too busy to run does not count against the node: the probe
        waits in steps, and a late step counts as two at most."""
        request = asyncio.ensure_future(self.ask("GET", "/health", only=url))
        left_s = PROBE_S
        try:
            while left_s > 0 and not request.done():
                began = time.monotonic()
                await asyncio.wait({request}, timeout=PROBE_STEP_S)
                left_s -= min(time.monotonic() - began, 2 * PROBE_STEP_S)
            if not request.done() or isinstance(request.exception(), AuroraTimeout):
                self._order.forgotten.discard(url)
                self._sort()
        finally:
            request.cancel()
            await asyncio.gather(request, return_exceptions=True)

    async def first(self, question: Callable[[str], Awaitable[T]]) -> T:
        """Calls question(url) for each node in turn until one succeeds.

        If there is only one node, raises its error; otherwise AuroraUnavailable with all
        attempts. A refusal that every node would repeat is raised immediately, unless there is
        another access token to try.
        """
        token = self.token.get()
        try:
            return await self._first(question)
        except AuroraRefused as error:
            if not self.token.replace(token, error):
                raise
            try:
                return await self._first(question)
            except AuroraRefused as again:
                raise (error if self.token.replace(self.token.used, again) else again) from None

    async def _first(self, question: Callable[[str], Awaitable[T]]) -> T:
        attempts: list[tuple[str, AuroraError]] = []
        untried = list(self.urls)
        while untried:
            url = await self._next(untried)
            untried.remove(url)
            try:
                response = await question(url)
                self.worked(url)
                return response
            except AuroraError as error:
                if not error.may_succeed_elsewhere:
                    if isinstance(error, AuroraRefused):
                        self.worked(url)
                    raise
                attempts.append((redacted(url), error))
            self.failed(url)
        if len(attempts) == 1:
            raise attempts[0][1]
        told = "; ".join(str(error) for _, error in attempts)
        are_too_old = all(isinstance(error, NodeTooOld) for _, error in attempts)
        kind = NodeTooOld if are_too_old else AuroraUnavailable
        raise kind(f"all nodes failed: {told}", attempts) from attempts[-1][1]

    async def ask(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | None = None,
        params: Params = (),
        token: str | None = None,
        read: Callable[[Message, Headers, str], Message] = lambda answer, headers, url: answer,
        only: str | None = None,
    ) -> dict[str, Any]:
        """Sends a request, and returns the answer of the first node that succeeds, as converted by
        `read`. With `only`, tries no other node than that. Raises AuroraError."""
        data = b"" if body is None else json_bytes("registration", body)
        headers = {} if token is None else {"Authorization": f"Bearer {token}"}
        if body is not None:
            headers["Content-Type"] = "application/json"
        query = f"?{urllib.parse.urlencode(params)}" if params else ""

        async def ask_one(url: str) -> dict[str, Any]:
            whole_url = url + path + query
            answering = self._exchange(self._idle[url], method, whole_url, headers, data)
            reply, text = await _in_time(url, self.timeout, answering)
            if reply.status == 204 and path.endswith(("/ack", "/reject")):
                return {}
            if reply.status != 200:
                raise _refusal(reply.status, text, url, path + query)
            return read(parsed(text, whole_url), reply.headers, url)

        return await (self.first(ask_one) if only is None else ask_one(only))

    async def _exchange(
        self, idle: list[Link], method: str, url: str, headers: dict[str, str], body: bytes
    ) -> tuple[Reply, bytes]:
        """Sends a request and reads the whole answer. Keeps the connection for the next request."""
        link = idle.pop() if idle else Link(url)
        was_idle = link.is_open
        try:
            # Close the connection on errors. Otherwise the next request would read the rest of this
            # response.
            with closed_on_error(link):
                reply = await self._asked(link, method, url, headers, body)
                text = await reply.whole(self._max_bytes)
        except ConnectionError:
            # The node may have closed the idle connection just as we sent the request. Retrying is
            # safe, because all requests are idempotent.
            if not was_idle:
                raise
            return await self._exchange(idle, method, url, headers, body)
        if reply.may_follow and len(idle) < LINKS_KEPT:
            idle.append(link)
        else:
            link.close()
        return reply, text

    async def _asked(
        self, link: Link, method: str, url: str, headers: dict[str, str], body: bytes = b""
    ) -> Reply:
        if not link.is_open:
            await link.open(self._tls, self.timeout)
        every = {
            "Host": host_of(url),
            "User-Agent": f"aurora-p2p-python/{__version__}",
            "Accept": "*/*",
            **({"Content-Length": str(len(body))} if body else {}),
            **({"X-Api-Key": self.token.used} if self.token.used else {}),
            **link.headers, **headers,
        }  # fmt: skip
        lines = [f"{method} {link.target_of(url)} HTTP/1.1", *map(": ".join, every.items()), "", ""]
        link.writer.write("\r\n".join(lines).encode("latin-1") + body)
        try:
            return Reply(link, await link.reader.readuntil(b"\r\n\r\n"))
        except asyncio.IncompleteReadError as error:
            if error.partial:
                raise
            raise ConnectionResetError("the node has closed the connection") from None

    async def stream(self, url: str, path: str, params: Params) -> Stream:
        """Opens a stream of Server-Sent Events. Raises AuroraError."""
        headers = {"Accept": "text/event-stream", "Cache-Control": "no-store"}
        reply = await self._begun(f"{url}{path}?{urllib.parse.urlencode(params)}", headers)
        with closed_on_error(reply.link):
            if reply.status != 200:
                text = await _in_time(url, self.timeout, reply.whole(HEAD_MAX_BYTES))
                raise _refusal(reply.status, text, url)
            kind = reply.headers.get("Content-Type", "")
            if not kind.startswith("text/event-stream"):
                raise AuroraProtocolError(f"{url}: returned {kind[:60]!r}, not text/event-stream")
        return Stream(reply, url)

    async def upgrade(self, url: str) -> tuple[Link, WebSocket]:
        """Opens a WebSocket. Raises AuroraError, or NoWebSocket if the node answers, but not with
        one."""
        socket = WebSocket()
        reply = await self._begun(url, socket.request_headers())
        if reply.status != 101 or not socket.accept(reply.head):
            reply.link.close()
            if reply.status == 401 and self.token.path:
                raise AuroraRefused(url, 401, "access token: missing, expired or revoked")
            is_for_now = reply.status in (429, 503)  # the node is busy, starting or stopping
            kind = AuroraUnavailable if is_for_now else NoWebSocket
            raise kind(f"{url}: returned {reply.status} instead of opening a WebSocket")
        return reply.link, socket

    async def _begun(self, url: str, headers: dict[str, str]) -> Reply:
        link = Link(url)
        with closed_on_error(link):
            seconds = self.timeout if len(self.urls) == 1 else min(self.timeout, HASTE_S)
            return await _in_time(url, seconds, self._asked(link, "GET", url, headers))

    def close(self) -> None:
        """Closes the idle connections."""
        for idle in self._idle.values():
            while idle:
                idle.pop().close()
