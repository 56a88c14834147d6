# SPDX-License-Identifier: Apache-2.0
"""Both libraries work with a public token, using their default options."""

from __future__ import annotations

import contextlib
import json
import pathlib
import re
import socket
import threading
from typing import Any, Iterator

import pytest
import requests

from certificates import Authority
from drivers import SOON_S, Driver, Make, Refusal, kept, new, record
from harness import Cluster, Node, aurora, secret_file, wait_until
from python_stage import tls_to

import aurora_p2p_client  # noqa: E402 (python_stage sets the path)

pytestmark = pytest.mark.extended("needs Node.js")

PUBLIC = ("public", "read", "register:browser/visitor-*", "send:browser")


@pytest.fixture
def site(cluster: Cluster, tmp_path: pathlib.Path) -> Node:
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--access", "all", "--key-file", keys, "--trust-proxy", "127.0.0.1"])
    node.session.headers["X-Api-Key"] = token(node, "admin")
    return node


@pytest.fixture
def neighbours(kind: str, authority: Authority, tmp_path: pathlib.Path) -> Iterator[Driver]:
    """A program of another user, who has a different home directory."""
    with Driver(kind, tmp_path, authority.file) as program:
        yield program


def token(node: Node, *permissions: str) -> str:
    words = [f"--can={one}" for one in permissions]
    return str(json.loads(aurora("--data", node.data, "token", "new", "--json", *words))["token"])


class Proxy:
    """A reverse proxy that reports `address` as the client's, and records the requests."""

    def __init__(self, server: Any, node: Node, address: str = "192.0.2.1", key: str = ""):
        self.node, self.address = node, address
        self._more = f"X-Api-Key: {key}\r\n" if key else ""  # as a public site adds it
        self.requests: list[str] = []
        self.server = server(self._relay)
        self.url = self.server.url

    def _forwarded(self, data: bytes) -> bytes:
        line = re.match(rb"([A-Z]+ /[^ ?]*)\S* HTTP/1.1\r\n", data)
        if line is None:
            return data
        self.requests.append(line[1].decode())
        headers = f"X-Forwarded-For: {self.address}\r\n{self._more}"
        return line[0] + headers.encode() + data[line.end():]

    def _relay(self, client: socket.socket, _server: Any) -> None:
        def pump(source: socket.socket, sink: socket.socket, change: Any) -> None:
            with contextlib.suppress(OSError):
                while data := source.recv(65536):
                    sink.sendall(change(data))
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)

        with self.node.dial(None) as node:
            threading.Thread(target=pump, args=(node, client, bytes), daemon=True).start()
            pump(client, node, self._forwarded)


def visitor(**more: Any) -> dict[str, Any]:
    return {"peer_id": new("visitor"), "archetypes": ["browser"], **more}


def removals(node: Node, peer_id: str) -> list[str]:
    events = node.get(f"/v1/why/{peer_id}").json()["events"]
    return [event["reason"] for event in events if event["event"] == "peer.down"]


def test_defaults_are_allowed(site: Node, make: Make, server: Any) -> None:
    key, proxy = token(site, *PUBLIC), Proxy(server, site)
    first = make([proxy.url], api_key=key, **visitor())
    first.register()
    first.heartbeat()
    first.listen("message")
    first.start_heartbeat()
    second = kept(make, [Proxy(server, site, "192.0.2.2").url], api_key=key, **visitor())
    second.send(first.peer_id, "hello")
    first.hears(("message", second.peer_id, "hello"))
    second.join("room")
    assert site.post("/v1/groups/room", {"data": "to all"}).ok
    wait_until(lambda: second.heard, SOON_S, "the group's message arrives")
    assert second.peer_id in [peer["peer_id"] for peer in first.discover("browser")]
    assert first.choose("browser") and first.choose("browser", cached=True)
    assert first.wait_for("browser", timeout=SOON_S)

    second.close()
    wait_until(lambda: not record(site, second.peer_id), SOON_S, "close() removes the peer")
    with pytest.raises(Refusal) as refused:
        first.send(second.peer_id, "too late")
    assert refused.value.status == 404
    first.stop_heartbeat()
    first.deregister()
    assert site.peers() == {}


def test_peer_survives_a_new_address_and_a_renewed_token(
    site: Node, make: Make, server: Any, tmp_path: pathlib.Path
) -> None:
    file, old, proxy = tmp_path / "token", token(site, *PUBLIC), Proxy(server, site)
    file.write_text(old)
    client = kept(make, [proxy.url], api_key_file=str(file), **visitor())
    client.listen("message")
    sender = kept(make, [site], api_key=token(site, *PUBLIC), **visitor())

    def move() -> None:
        proxy.address = "192.0.2.2"
        proxy.server.cut()

    def renew() -> None:
        file.write_text(token(site, *PUBLIC))
        aurora("--data", site.data, "token", "revoke", old)

    for count, change in enumerate((move, renew), 1):
        opened = proxy.requests.count("GET /v1/connect")
        change()
        wait_until(lambda: proxy.requests.count("GET /v1/connect") > opened,  # noqa: B023
                   SOON_S, "it reconnects")  # fmt: skip
        client.send(client.peer_id, "to itself")
        sender.send(client.peer_id, "hello")
        wait_until(lambda: len(client.heard) == 2 * count, SOON_S, "messages arrive")  # noqa: B023
    assert removals(site, client.peer_id) == []


def test_neighbour_at_the_same_address_cannot_take_the_peer(
    site: Node, make: Make, server: Any, neighbours: Driver
) -> None:
    """The neighbour runs the same library, with the same access token and peer ID."""
    options, proxy = visitor(api_key=token(site, *PUBLIC)), Proxy(server, site)
    client = kept(make, [proxy.url], **options)
    neighbour = neighbours.create([proxy.url], **options)
    for attempt in (neighbour.register, neighbour.deregister):
        with pytest.raises(Refusal) as refused:
            attempt()
        assert refused.value.status in (401, 403)
    assert record(site, client.peer_id)


def test_visitor_without_a_token_is_protected_too(
    site: Node, make: Make, server: Any, neighbours: Driver, authority: Authority
) -> None:
    proxy = Proxy(server, site, key=token(site, *PUBLIC))
    url = f"https://127.0.0.1:{server(tls_to(proxy.url.removeprefix('http://'), authority)).port}"
    options = visitor()
    client = kept(make, [url], **options)
    neighbour = neighbours.create([url], **options)
    for attempt in (neighbour.register, neighbour.deregister):
        with pytest.raises(Refusal) as refused:
            attempt()
        assert refused.value.status in (401, 403)
    assert record(site, client.peer_id)


@pytest.mark.parametrize("can_store, has_fixed_id", [(True, True), (False, True), (False, False)])
def test_original_module_protects_a_peer_unless_a_restart_would_lose_it(
    site: Node, server: Any, authority: Authority, monkeypatch: pytest.MonkeyPatch,
    can_store: bool, has_fixed_id: bool,
) -> None:
    proxy = Proxy(server, site, key=token(site, "public", "read", "register"))
    relay = server(tls_to(proxy.url.removeprefix("http://"), authority))
    url, trust = f"https://127.0.0.1:{relay.port}/dev", str(authority.file)
    if not can_store:
        monkeypatch.setenv("XDG_CONFIG_HOME", str(authority.file))  # it is no directory

    def program(**more: Any) -> Any:
        return aurora_p2p_client.AuroraP2PClient(url, "worker-1" if has_fixed_id else None,
                                                 verify=trust, **more)

    for _ in "first run", "restart":
        with program() as client:
            assert client.heartbeat()
    neighbour = requests.delete(f"{url}/v1/peers/{client.peer_id}", verify=trust, timeout=SOON_S)
    assert neighbour.status_code == (200 if has_fixed_id and not can_store else 401)
    if can_store:
        with program(auto_register=False) as cleaner:
            cleaner.deregister()
        assert site.peers() == {}


def test_refused_first_registration_is_repeated(site: Node, make: Make, server: Any) -> None:
    key, proxy = token(site, *PUBLIC), Proxy(server, site)
    holder = kept(make, [site], api_key=key, protect="another-secret", **visitor())
    client = make([proxy.url], api_key=key, **visitor(peer_id=holder.peer_id))
    client.listen("message")
    client.start_heartbeat()
    wait_until(lambda: len(proxy.requests) > 2, SOON_S, "it tries again")
    assert client.state() == "starting"
    holder.deregister()
    client.wait_registered()
    kept(make, [site], api_key=key, **visitor(peer_id="visitor-0")).send(client.peer_id, "hello")
    client.hears(("message", "visitor-0", "hello"))


@pytest.mark.parametrize("permissions", [PUBLIC, ("public", "register:browser")])
def test_deregistered_peer_stays_removed(
    site: Node, make: Make, server: Any, permissions: tuple[str, ...]
) -> None:
    proxy = Proxy(server, site)
    client = kept(make, [proxy.url], api_key=token(site, *permissions), **visitor())
    url = site.url(f"/v1/peers/{client.peer_id}")
    assert requests.delete(url, headers=site.session.headers, timeout=SOON_S).ok
    client.wait_ended()
    assert site.peers() == {} and proxy.requests == ["GET /v1/connect"]


def test_token_that_may_not_read_registers_again(site: Node, make: Make) -> None:
    client = kept(make, [site], api_key=token(site, "register"))
    url = site.url(f"/v1/peers/{client.peer_id}")
    assert requests.delete(url, headers=site.session.headers, timeout=SOON_S).ok
    wait_until(lambda: removals(site, client.peer_id) and record(site, client.peer_id), SOON_S,
               "it registers again")  # fmt: skip
