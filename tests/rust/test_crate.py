# SPDX-License-Identifier: Apache-2.0
"""Tests the Rust client against real nodes, through driver.rs. Run tests/rust/build first."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import pathlib
import select
import socket
import subprocess
import sys
import time
from typing import Any, Callable, Iterator

import pytest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / "integration" / folder)
                for folder in ("support", "access")]

import bulk  # noqa: E402
import manual  # noqa: E402
from certificates import Authority  # noqa: E402
from harness import BUILD, Cluster, Node, aurora, secret_file, wait_until  # noqa: E402
from python_stage import Server, read_request, tls_to  # noqa: E402
from visitor_site import Site, Visitor  # noqa: E402

CALLS = ("register", "heartbeat", "discover", "sample", "health_check")
TOKEN = "a-token-that-must-stay-secret"
cleanup = contextlib.ExitStack()


@pytest.fixture(autouse=True)
def cluster(tmp_path: pathlib.Path) -> Iterator[Cluster]:
    with contextlib.closing(Cluster(tmp_path)) as made, cleanup:
        yield made


@pytest.fixture
def node(cluster: Cluster) -> Node:
    return cluster.add("n0").wait_converged()


def start(name: str, *words: str, **variables: str) -> subprocess.Popen[str]:
    process = subprocess.Popen([BUILD / "rust/target/debug" / name, *words], env=variables,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
    cleanup.enter_context(process)
    cleanup.callback(process.kill)
    return process


def read_line(process: subprocess.Popen[str]) -> str:
    assert select.select([process.stdout], [], [], 30)[0], "the program hangs"
    return process.stdout.readline()


class Client:
    """A Rust client. Each call also checks that errors and Debug output have no URL or token."""

    def __init__(self, endpoint: str, env: dict[str, str] | None = None, **options: Any) -> None:
        options = {"endpoint": endpoint, "heartbeat_interval": 30, "ttl_seconds": 300,
                   "peer_id": "me", "archetypes": ["web"], **options}
        env = env or {}
        self.process = start("driver", json.dumps(options), **env)
        self.warnings: list[str] = []
        self.secrets = ["127.0.0.1", "://", TOKEN, options.get("token"), env.get("AURORA_API_KEY"),
                        endpoint.partition("access_token=")[2].strip("/")]

    def call(self, *words: Any) -> dict[str, Any]:
        print(json.dumps(words), file=self.process.stdin, flush=True)
        result = json.loads(read_line(self.process))
        self.warnings += result["warnings"]
        logged = result["logged"] + str(result["warnings"])
        assert not any(one in logged for one in self.secrets if one), result
        return result

    def ok(self, *words: Any) -> Any:
        result = self.call(*words)
        assert "ok" in result, result
        return result["ok"]

    def error(self, *words: Any, status: int | None = None) -> str:
        result = self.call(*words)
        assert "error" in result and result["status"] == status, result
        return result["error"]

    def ids(self, *archetype: str) -> list[str]:
        return [peer["peer_id"] for peer in self.ok("discover", *archetype)]

    def sample(self, archetype: str | None, size: int) -> list[str]:
        return [peer["peer_id"] for peer in self.ok("sample", archetype, size)]


def mock(status: int, body: str, headers: str = "", missing_bytes: int = 0) -> Server:
    """Starts a server with one response, in which URL stands for its own."""
    def respond(connection: socket.socket, server: Server) -> None:
        read_request(connection)
        text = body.replace("URL", server.url)
        connection.sendall(f"HTTP/1.1 {status} X\r\nContent-Length: {len(text) + missing_bytes}\r\n"
                           f"Connection: close\r\n{headers}\r\n{text}".encode("latin-1"))
        server.closing.wait()

    return cleanup.enter_context(Server(respond))


def recording(status_for: Callable[[str], int]) -> tuple[Server, list[str]]:
    """Starts a server without peers. Returns it, and the heads of the requests that it gets."""
    heads = []

    def respond(connection: socket.socket, _: Server) -> None:
        heads.append(read_request(connection))
        connection.sendall(b'HTTP/1.0 %d X\r\n\r\n{"peers":[]}' % status_for(heads[-1]))

    return cleanup.enter_context(Server(respond)), heads


def token_of(head: str) -> str:
    return head.partition("x-api-key: ")[2].partition("\r")[0]


def secured(cluster: Cluster, *permissions: str) -> tuple[Node, str]:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--access", "all", "--key-file", keys])
    return node, aurora("token", "new", "--data", node.data, *(f"--can={x}" for x in permissions))


def test_released_api_and_serialized_structs() -> None:
    assert start("released_api").wait(30) == 0


def test_example_of_the_guide(cluster: Cluster) -> None:
    node, gone = cluster.start(2)
    gone.register("orphan", ["printer"], health_report={"health": "healthy"}).raise_for_status()
    wait_until(lambda: "orphan" in node.peers(), 10, "the peer has arrived")
    gone.stop()
    wait_until(lambda: node.get("/v1/peers/orphan").json()["status"] == "orphaned", 10, "orphaned")
    node.register("printer-1", ["printer"], 9100, "198.51.100.22")
    node.register("broken", ["printer"], health_report={"health": "unhealthy"}).raise_for_status()
    node.register("drained", ["printer"], health_report={"maintenance": True}).raise_for_status()
    example = start("guide", AURORA_NODE=node.http)
    assert read_line(example) == manual.example("rust-register", "text")
    assert node.peers(archetype="scanner")["scanner-1"]["port"] == 9200


@pytest.mark.parametrize("form", ["http://{}", "http://{}/dev/", " {}\n", "{}/prod"])
def test_register_and_discover(node: Node, form: str) -> None:
    client = Client(form.format(node.http), ttl_seconds=77)
    assert client.ok("health_check") is True
    client.ok("register", "2001:db8::7")
    record = node.get("/v1/peers/me").json()
    assert [record[name] for name in ("address", "port", "archetypes", "ttl_seconds")] == [
        "2001:db8::7", 9000, ["web"], 77]
    node.register("db-1", ["db"], metadata={"zone": ["é", 1]})
    node.register("web-1", ["web"])
    assert client.ids() == client.ids("") == ["db-1", "web-1"]
    assert client.ids("other") == []
    (peer,) = client.ok("discover", "db")
    assert peer == {**node.peers()["db-1"], "health": "unknown", "last_seen": peer["last_seen"]}


def test_special_characters_stay_text(node: Node) -> None:
    names = ["a", "a b", "a+b", "a&limit=1", "a#b", "a%20b", "a/b?c", "a,b", '"\\', "ñ漢🐹"]
    for name in names:
        client = Client(node.http, peer_id=name, archetypes=[name])
        client.ok("register")
        client.ok("heartbeat")
    assert set(node.peers()) == set(names)
    assert list(map(Client(node.http).ids, names)) == [[name] for name in names]


def test_deeply_nested_metadata_does_not_fail_the_lookup(node: Node) -> None:
    node.register("deep", metadata={"a": json.loads("[" * 200 + "]" * 200)}).raise_for_status()
    node.register("plain", metadata={"a": 1})
    assert [peer["metadata"] for peer in Client(node.http).ok("discover")] == [None, {"a": 1}]


def test_list_above_the_limit_of_a_response_is_complete(node: Node) -> None:
    ids = [f"p&+ {number:05}" for number in range(10_002)]
    bulk.send_all(node, (("POST /register?wait=none", {"peer_id": one, "port": 0,
                                                       "archetypes": ["a&b"]}) for one in ids))
    node.register("other")
    wait_until(lambda: node.peers(archetype="pepino"), 10, "the last peer is listed")
    assert len(node.peers(archetype="a&b")) < len(ids)
    assert Client(node.url("/dev"), peer_id=ids[0]).ids("a&b") == ids[1:]


def test_sample_has_only_other_peers_with_the_archetype(node: Node) -> None:
    for name in "me", "web-1", "web-2":
        node.register(name, ["web"])
    node.register("db-1", ["db"])
    client = Client(node.http)
    assert {tuple(client.sample("web", 1)) for _ in range(50)} == {("web-1",), ("web-2",)}
    assert sorted(client.sample(None, 1000)) == ["db-1", "web-1", "web-2"]
    assert client.ok("sample", "db", 5) == client.ok("discover", "db")
    for unusable_id in "", "x" * 200:
        assert len(Client(node.http, peer_id=unusable_id).sample("", 5)) == 4


def test_sample_of_a_node_that_ignores_the_parameter() -> None:
    peers = [{"peer_id": name, "address": "a", "port": 1, "archetypes": [], "last_seen": ""}
             for name in ("a", "b", "c", "me")]
    client = Client(mock(200, json.dumps({"peers": peers})).url)
    samples = {"".join(client.sample(None, 2)) for _ in range(150)}
    assert samples == {"ab", "ac", "ba", "bc", "ca", "cb"}
    for size in 0, 1001:
        assert client.error("sample", None, size).startswith("size:")


def test_repeated_page_is_an_error() -> None:
    server = mock(200, '{"peers":[],"cursor":"a"}', "X-Aurora-Truncated: true\r\n")
    Client(server.url).error("discover")


def test_heartbeat_renews_the_peer_of_another_client(node: Node) -> None:
    assert "register first" in Client(node.http).error("heartbeat")
    client = Client(node.http, registered=True, archetypes=[])
    assert client.error("heartbeat", status=404).startswith("unknown peer")
    node.register("me", ["db"], ttl_seconds=100)

    def remaining_s() -> int:
        return node.get("/v1/peers/me").json()["expires_in"]

    wait_until(lambda: remaining_s() < 98, 10, "the lease ages")
    sent = time.monotonic()
    client.ok("heartbeat")
    assert remaining_s() + time.monotonic() - sent >= 99
    assert node.peers()["me"]["archetypes"] == ["db"]


def test_heartbeat_registers_an_expired_peer_again(node: Node) -> None:
    client = Client(node.http, ttl_seconds=10)
    client.ok("register", "192.0.2.7")
    client.error("register", "not an address", status=400)
    wait_until(lambda: not node.peers(), 30, "the lease expires")
    client.ok("heartbeat")
    assert node.peers(archetype="web")["me"]["address"] == "192.0.2.7"


def test_heartbeat_registers_again_after_503() -> None:
    paths = []

    def respond(connection: socket.socket, _: Server) -> None:
        paths.append(read_request(connection).split()[1])
        status = 503 if paths[-1] == "/heartbeat" else 200
        connection.sendall(b'HTTP/1.0 %d X\r\n\r\n{"peer_id":"me"}' % status)

    client = Client(cleanup.enter_context(Server(respond)).url)
    client.ok("register")
    client.ok("heartbeat")
    assert paths == ["/register", "/heartbeat", "/register"]


def test_refusal_has_the_message_of_the_node(node: Node) -> None:
    client = Client(node.http, ttl_seconds=1)
    expected = node.register("me", ttl_seconds=1).json()["error"]
    assert expected in client.error("register", status=400)
    assert client.ok("serialize")["registered"] is False
    node.post("/v1/peers", {"peer_id": "me", "port": 1}).raise_for_status()
    assert node.register("me").json()["error"] in Client(node.http).error("register", status=401)
    assert Client(node.url("/typo")).error("health_check", status=404).startswith("no such path")


def test_access_token(cluster: Cluster) -> None:
    node, token = secured(cluster, "read", "register:web")
    wrong = {"AURORA_API_KEY": TOKEN}
    for client in (Client(node.http, {"AURORA_API_KEY": token}),
                   Client(node.url(f"/dev/access_token={token}/"), wrong),
                   Client(node.url(f"/access_token={TOKEN}"), wrong, token=f"{token}\n")):
        for call in CALLS:
            client.ok(call)
    for client in Client(node.http), Client(node.http, wrong):
        assert client.error("discover", status=401).startswith("access token")
    client = Client(node.http, token=token, archetypes=["db"])
    client.error("register", status=403)
    assert token not in str(client.ok("serialize"))
    assert Client(node.http, token=f"{TOKEN}\nx").error("discover").startswith("access token")


def test_public_token(cluster: Cluster) -> None:
    node, token = secured(cluster, "public", "read", "register:web")
    admin = aurora("token", "new", "--data", node.data, "--can", "admin")
    ids = [f"p{number:04}" for number in range(2001)]
    line = f"POST /register?wait=none&access_token={admin}"
    bulk.send_all(node, ((line, {"peer_id": one, "port": 0}) for one in ids))
    client = Client(node.url(f"/dev/access_token={token}"))
    for call in "register", "register", "heartbeat":
        client.ok(call)
    assert client.ids() == ids
    assert len(set(client.sample(None, 1000)) & set(ids)) == 1000


def test_sample_is_one_request_for_that_many_peers() -> None:
    server, heads = recording(lambda _: 200)
    Client(server.url).ok("sample", "db", 7)
    (head,) = heads
    assert "sample=7" in head.split()[1].split("&")


def test_token_file_is_read_for_each_request(cluster: Cluster) -> None:
    node, reader = secured(cluster, "read")
    writer = aurora("token", "new", "--data", node.data, "--can", "read", "--can", "register")
    file = cluster.folder / "token"
    client = Client(node.http, {"AURORA_API_KEY_FILE": str(file), "AURORA_API_KEY": ""})
    client.secrets += [reader, writer]
    for _ in range(2):
        client.error("discover", status=401)
    assert len(client.warnings) == 1 and str(file) in client.warnings[0]
    file.write_bytes(f"\ufeff# a comment\r\n\r\n  {reader} and more\r\n".encode())
    client.ok("discover")
    client.error("register", status=403)  # without a token, the status would be 401
    file.write_text(f"\ufeff{writer}", encoding="utf-8")
    client.ok("register")
    client.warnings.clear()
    for text in TOKEN, f"{TOKEN}-2", "":
        file.write_text(text)
        for call in CALLS:
            client.ok(call)
    assert ["refused" in warning for warning in client.warnings] == [True, True, False]
    file.unlink()
    node.session.delete(node.url(f"/v1/peers/me?access_token={writer}")).raise_for_status()
    client.ok("heartbeat")
    assert node.get(f"/v1/peers/me?access_token={writer}").ok


def test_other_tokens_win_over_the_file(tmp_path: pathlib.Path) -> None:
    server, heads = recording(lambda _: 200)
    env = {"AURORA_API_KEY_FILE": str(secret_file(tmp_path / "token", "in-file"))}
    for client in (Client(server.url, env), Client(server.url, {**env, "AURORA_API_KEY": "in-env"}),
                   Client(f"{server.url}/access_token=in-url", env),
                   Client(server.url, env, token="given"), Client(server.url, env, token="")):
        client.ok("discover")
    assert list(map(token_of, heads)) == ["in-file", "in-env", "in-url", "given", ""]


@pytest.mark.parametrize("status, tokens", [(401, [TOKEN, ""]), (403, [TOKEN, ""]), (500, [TOKEN])])
def test_only_a_refused_token_repeats_a_request(
        tmp_path: pathlib.Path, status: int, tokens: list[str]) -> None:
    server, heads = recording(lambda head: status if token_of(head) else 200)
    env = {"AURORA_API_KEY_FILE": str(secret_file(tmp_path / "token", TOKEN))}
    assert ("ok" in Client(server.url, env).call("discover")) == (status != 500)
    assert list(map(token_of, heads)) == tokens


def test_no_token_is_tried_after_the_previous_one(tmp_path: pathlib.Path) -> None:
    statuses = iter([200, 401, 401, 200])
    server, heads = recording(lambda _: next(statuses))
    client = Client(server.url, {"AURORA_API_KEY_FILE": str(tmp_path / "token")})
    for token in "old", "new":
        secret_file(tmp_path / "token", token)
        client.ok("discover")
    assert list(map(token_of, heads)) == ["old", "new", "old", ""]


def test_unusable_token_file_does_not_fail_calls_that_need_no_token(cluster: Cluster) -> None:
    """The variable may be meant for another program."""
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--access", "write", "--key-file", keys])
    secret_file(cluster.folder / "wrong", TOKEN)
    (cluster.folder / "binary").write_bytes(b"\xff\0")
    os.mkfifo(cluster.folder / "pipe")
    for name in "wrong", "binary", "pipe", "missing", ".":
        client = Client(node.http, {"AURORA_API_KEY_FILE": str(cluster.folder / name)})
        assert client.ids() == []
        assert client.error("register", status=401).startswith("access token")


def test_https_verifies_the_certificate(cluster: Cluster) -> None:
    authority = Authority(cluster.folder / "authority")
    trust = {"SSL_CERT_FILE": str(authority.file)}
    good, misnamed = (
        cluster.add(f"n{number}", ["--tls-cert", chain, "--tls-key", key], seeds=[]).url("")
        for number, (chain, key) in enumerate([authority.sign("a"), authority.sign("b", "DNS:b")]))
    client = Client(good, trust)
    for call in CALLS:
        client.ok(call)
    assert "certificate" in Client(good, token=TOKEN).error("discover")
    assert "certificate" in Client(misnamed, trust).error("discover")


def test_frozen_node_times_out_and_stopped_node_is_an_error(node: Node) -> None:
    endpoint = node.url(f"/access_token={TOKEN}")
    node.freeze()
    client = Client(endpoint, timeout_ms=100, registered=True)
    for call in CALLS:
        assert "timed out" in client.error(call)
    assert "timed out" in Client(endpoint).error("discover")
    node.kill()
    assert "refused" in Client(endpoint).error("health_check")


def test_timeout_covers_the_body() -> None:
    server = mock(200, "{", missing_bytes=1)
    assert "timed out" in Client(server.url, timeout_ms=300).error("discover")


def test_invalid_endpoint_fails_each_call(node: Node) -> None:
    for form in ("", "http://", "no url", "ftp://{0}", "http://{0}99999", "http://u:{1}@{0}",
                 "{1}@{0}", "http://:{1}@{0}", "http://{0}?access_token={1}", "http://{0}#{1}",
                 "{0},{0}", "http://{0}/dev,http://{0}/dev"):
        client = Client(form.format(node.http, TOKEN), token=TOKEN)
        for call in CALLS:
            assert client.error(call).startswith("endpoint:"), form


@pytest.mark.parametrize("body", ["<html>URL</html>", "", "\xff", "{}", "[]", '{"peers":"URL"}',
                                  f'{{"error":"cannot forward URL/x with {TOKEN}"}}'])
def test_response_of_another_server_is_an_error(body: str) -> None:
    succeeding, failing = (Client(mock(status, body).url, registered=True, token=TOKEN)
                           for status in (200, 502))
    for call in CALLS:
        assert "JSON" in succeeding.error(call)
        assert "502" in failing.error(call, status=502)


def test_other_status_than_healthy_is_false() -> None:
    assert Client(mock(200, '{"status":"unhealthy"}').url).ok("health_check") is False


def test_redirect_is_not_followed(node: Node) -> None:
    server = mock(307, "", f"Location: {node.url('/health')}\r\n")
    Client(server.url).error("health_check", status=307)


def test_local_node_is_reached_without_the_proxy(node: Node) -> None:
    for endpoint in node.http, node.http.replace("127.0.0.1", "localhost"):
        assert Client(endpoint, {"http_proxy": mock(502, "").url}).ok("health_check")


def test_instances_omit_the_peer_of_a_dead_host(cluster: Cluster) -> None:
    node, dead = cluster.start(2)
    for home, name in (node, "living"), (dead, "lost"):
        home.register(name, ["db"], health_report={"health": "healthy"}).raise_for_status()
    client = Client(node.http)

    def instances() -> list[str]:
        return [peer["peer_id"] for peer in client.ok("instances", "db")]

    wait_until(lambda: instances() == ["living", "lost"], 30, "both are listed")
    dead.kill()
    wait_until(lambda: instances() == ["living"], 60, "the dead host's peer is omitted")
    assert client.ids("db") == ["living", "lost"]


def test_metadata_survives_a_refused_change_and_a_removal(node: Node) -> None:
    client = Client(node.http, metadata={"gpu": "é"})
    client.ok("register", "192.0.2.7")
    assert node.peers()["me"]["metadata"] == {"gpu": "é"}
    client.ok("set_metadata", {"load": 1})
    assert node.peers()["me"]["metadata"] == {"load": 1}
    assert client.error("set_metadata", [1]).startswith("metadata:")
    client.error("set_metadata", {"a": "x" * 9000}, status=413)
    node.session.delete(node.url("/v1/peers/me")).raise_for_status()  # it is unprotected
    client.ok("heartbeat")
    assert node.peers()["me"]["metadata"] == {"load": 1}
    assert "register first" in Client(node.http, registered=True).error("set_metadata", {})


@pytest.mark.parametrize("name", ["me", "a/b?c#%20 ñ"])
def test_deregistered_peer_stays_gone(node: Node, name: str) -> None:
    client = Client(node.url("/dev"), peer_id=name)
    client.ok("register")
    client.error("clone_after_deregister", status=404)
    assert "register first" in client.error("heartbeat")
    client.ok("deregister")
    assert not node.peers()
    Client(node.url("/typo")).error("deregister", status=404)


def test_lease_token_protects_the_peer(node: Node) -> None:
    for _ in "first run", "restart":
        client = Client(node.http, lease_token=TOKEN)
        client.ok("register")
        client.ok("heartbeat")
    assert node.register("me").status_code == 401
    Client(node.http).error("deregister", status=403)
    assert Client(node.http, lease_token="a b").error("register").startswith("lease token:")
    client.ok("deregister")
    assert not node.peers()


def proxy_for(visitor: Callable[[], Visitor]) -> Server:
    """Starts a public site's proxy, which adds the current visitor's address and public token."""
    def forward(connection: socket.socket, _: Server) -> None:
        with connection.makefile("rb") as stream:
            method, path, _version = stream.readline().decode().split()
            headers = http.client.parse_headers(stream)
            body = stream.read(int(headers.get("Content-Length", 0)))
        response = visitor().request(method, path, headers=dict(headers), data=body)
        connection.sendall(b"HTTP/1.0 %d X\r\nContent-Length: %d\r\n\r\n%s"
                           % (response.status_code, len(response.content), response.content))

    return cleanup.enter_context(Server(forward))


def https_to(address: str, folder: pathlib.Path) -> tuple[str, dict[str, str]]:
    """Starts a TLS relay. Returns its URL, and the variables with which a client trusts it."""
    authority = Authority(folder / "authority")
    relay = cleanup.enter_context(Server(tls_to(address.removeprefix("http://"), authority)))
    return f"https://127.0.0.1:{relay.port}/dev", {"SSL_CERT_FILE": str(authority.file)}


@pytest.mark.parametrize("has_token", [True, False])
def test_neighbour_cannot_change_the_peer_of_a_visitor(cluster: Cluster, has_token: bool) -> None:
    site = Site(cluster)
    neighbour = site.visitor("198.51.100.1")
    url, trust = https_to(proxy_for(lambda: neighbour).url, cluster.folder)

    def agent(home: str) -> Client:
        return Client(url, {**trust, "HOME": str(cluster.folder / home)}, peer_id="visitor-a",
                      archetypes=["browser"], token=site.page if has_token else "")

    neighbour.register("visitor-a").raise_for_status()  # as the program's previous release did
    for _ in "first run", "restart":
        client = agent("home")
        client.ok("register", "10.0.0.1")
        assert neighbour.register("visitor-a").status_code in (401, 403)
        assert neighbour.remove("visitor-a").status_code in (401, 403)
        agent("other").error("register", status=403)
        client.ok("set_metadata", {"load": 1})
        client.ok("heartbeat")
    site.node.session.delete(site.node.url("/v1/peers/visitor-a")).raise_for_status()
    client.ok("heartbeat")
    assert neighbour.remove("visitor-a").status_code in (401, 403)
    agent("home").ok("deregister")
    assert not site.node.peers()


def test_visitor_that_cannot_store_a_secret_can_restart(cluster: Cluster) -> None:
    site = Site(cluster)
    for _ in "first run", "restart":
        Client(site.node.http, token=site.page, peer_id="visitor-a",
               archetypes=["browser"]).ok("register")


def test_peer_of_a_client_that_is_no_visitor_is_unprotected(cluster: Cluster) -> None:
    private, token = secured(cluster, "read", "register")
    for node, key in (private, token), (cluster.add("open", seeds=[]), ""):
        url, trust = https_to(node.http, cluster.folder)
        Client(url, {**trust, "HOME": str(cluster.folder)}, token=key).ok("register")
        assert node.get(f"/v1/peers/me?access_token={key}").json()["has_token"] is False


@pytest.mark.parametrize("status, is_sent", [(200, True), (404, True), (429, False), (503, False)])
def test_registration_waits_for_a_site_that_may_be_public(
        tmp_path: pathlib.Path, status: int, is_sent: bool) -> None:
    """A proxy that passes on only some routes may have a web page at the others."""
    def respond(connection: socket.socket, _: Server) -> None:
        is_get = read_request(connection).startswith("GET")
        code, body = (status, b"<html>") if is_get else (200, b'{"peer_id":"me"}')
        connection.sendall(b"HTTP/1.0 %d X\r\nContent-Length: %d\r\n\r\n%s"
                           % (code, len(body), body))

    url, trust = https_to(cleanup.enter_context(Server(respond)).url, tmp_path)
    assert ("ok" in Client(url, trust).call("register")) == is_sent


def test_visitor_moves_and_restarts(cluster: Cluster) -> None:
    site = Site(cluster)
    visitor = site.visitor("198.51.100.1")
    proxy = proxy_for(lambda: visitor)

    def agent(**env: str) -> Client:
        return Client(proxy.url, env, peer_id="visitor-a", archetypes=["browser"])

    first = agent()
    first.ok("register", "10.0.0.1")
    visitor = site.visitor("198.51.100.2")
    assert "silent for its TTL" in agent().error("register", "10.0.0.2", status=401)
    first.ok("register", "10.0.0.2")
    assert site.node.peers()["visitor-a"]["address"] == "10.0.0.2"
    # A restart at the same address needs no file, and one at another address uses the secret.
    home = str(cluster.folder / "home")
    agent(HOME=home).ok("register", "10.0.0.2")
    assert os.stat(f"{home}/.config/aurora-p2p/lease.key").st_mode & 0o777 == 0o600
    visitor = site.visitor("198.51.100.3")
    last = agent(HOME=home)
    last.ok("register", "10.0.0.3")
    visitor = site.visitor("198.51.100.4")
    last.ok("deregister")
    assert not site.node.peers()
