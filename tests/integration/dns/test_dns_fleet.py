# SPDX-License-Identifier: Apache-2.0
"""The DNS server's options, limits and conformance to the RFCs, as dnspython sees them."""

from __future__ import annotations

import contextlib
import re
import socket
import threading
from typing import Any, Iterator, List, Set

import dns.flags
import dns.message
import dns.opcode
import dns.query
import dns.rcode
import pytest

import harness
from harness import run, wait_until
from own_network import own_loopback

TIMEOUT_S = 10


class Server:
    """A node with --dns."""

    def __init__(self, cluster: harness.Cluster, *options: str, host: str = "127.0.0.1",
                 files: int = 0) -> None:  # fmt: skip
        prefix = ["prlimit", f"--nofile={files}"] if files else []
        self.node = cluster.add("dns", ["--dns", f"{host}:0", *options], prefix=prefix)
        self.node.wait_converged()
        found, _ = wait_until(lambda: re.search(r" dns=\S+:(\d+)", self.node.log()), 10, "its port")
        self.host, self.port = host, int(found[1])
        wait_until(lambda: self.ask("aurora", "SOA").answer, 10, "DNS is ready")

    def send(self, query: dns.message.Message) -> dns.message.Message:
        return dns.query.udp(query, self.host, TIMEOUT_S, self.port, one_rr_per_rrset=True)

    def ask(self, name: str, kind: str = "A") -> dns.message.Message:
        return self.send(dns.message.make_query(name, kind, use_edns=0))

    def records(self, name: str, kind: str = "A") -> List[str]:
        return sorted(rrset[0].to_text() for rrset in self.ask(name, kind).answer)

    def wait(self, name: str, expected: List[str]) -> None:
        wait_until(lambda: self.records(name) == expected, 10, f"{name} is {expected}")

    def connect(self) -> socket.socket:
        return socket.create_connection((self.host, self.port), TIMEOUT_S)


def register(node: harness.Node, peer: str, address: str, archetype: str = "web") -> None:
    assert node.register(peer, [archetype], 80, address).status_code == 200


def fail(node: harness.Node, peer: str) -> None:
    harness.aurora("health", peer, "unhealthy", AURORA_NODE=f"http://{node.http}")


def test_nearest_prefers_healthy_peers_in_the_own_zone(cluster: harness.Cluster) -> None:
    server = Server(cluster, "--zone", "eu")
    far = cluster.add("far", ["--zone", "us"]).wait_converged()
    register(server.node, "near", "192.0.2.1")
    register(far, "far", "192.0.2.2")
    server.wait("web.aurora", ["192.0.2.1", "192.0.2.2"])
    server.wait("web.NEAREST.aurora", ["192.0.2.1"])
    assert server.records("_web._tcp.nearest.aurora", "SRV") == ["0 1 80 near.peer.aurora."]
    for above in ["nearest.aurora", "_tcp.nearest.aurora"]:
        assert server.ask(above).rcode() == dns.rcode.NOERROR
    assert server.ask("mail.nearest.aurora").rcode() == dns.rcode.NXDOMAIN
    fail(server.node, "near")
    server.wait("web.nearest.aurora", ["192.0.2.2"])
    register(server.node, "namesake", "192.0.2.3", "web.nearest")
    server.wait("web.nearest.aurora", ["192.0.2.3"])
    assert server.records("_web._tcp.nearest.aurora") == ["192.0.2.2"]


def test_ttl_and_fallback_are_options(cluster: harness.Cluster) -> None:
    server = Server(cluster, "--dns-ttl", "1m", "--dns-fallback", "off")
    register(server.node, "db", "192.0.2.1")
    server.wait("web.aurora", ["192.0.2.1"])
    services = server.ask("web.aurora", "SRV")
    records = server.ask("web.aurora").answer + services.answer + services.additional
    assert [rrset.ttl for rrset in records] == [60, 60, 60]
    fail(server.node, "db")
    server.wait("web.aurora", [])
    for name in ["web.aurora", "web.nearest.aurora"]:
        response = server.ask(name)
        assert (response.rcode(), response.authority[0].ttl) == (dns.rcode.NXDOMAIN, 1)
    assert server.records("db.peer.aurora") == ["192.0.2.1"]


def test_flags_opcodes_and_transfers_follow_the_rfcs(cluster: harness.Cluster) -> None:
    server = Server(cluster)
    for is_set in [True, False]:
        query = dns.message.make_query("aurora", "SOA", use_edns=0, want_dnssec=is_set)
        query.flags |= dns.flags.CD if is_set else 0
        response = server.send(query)
        assert bool(response.flags & dns.flags.CD) == is_set
        assert bool(response.ednsflags & dns.flags.DO) == is_set
    query.set_opcode(dns.opcode.STATUS)
    response = server.send(query)
    assert (response.rcode(), response.edns) == (dns.rcode.NOTIMP, 0)
    for kind in ["AXFR", "IXFR"]:
        query = dns.message.make_query("aurora", kind)
        response = dns.query.tcp(query, server.host, TIMEOUT_S, server.port)
        assert response.rcode() == dns.rcode.REFUSED


def test_each_srv_record_is_unique_and_leads_to_its_peer(cluster: harness.Cluster) -> None:
    server = Server(cluster)
    ids = ["Api-1", "api-1", "API-1", "Solo", ".", ".."]
    addresses = [f"192.0.2.{number}" for number in range(len(ids))]
    register(server.node, "a", "db.example.net", "db")
    register(server.node, "b", "DB.example.net", "db")
    for peer, address in zip(ids, addresses):
        register(server.node, peer, address)
    server.wait("web.aurora", addresses)
    assert len(server.records("db.aurora", "SRV")) == 1
    targets = [record.split()[3] for record in server.records("web.aurora", "SRV")]
    assert "Solo.peer.aurora." in targets
    assert sorted(server.records(target.lower())[0] for target in targets) == addresses
    # Frequent queries come from a cache, which must keep the spellings apart.
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(TIMEOUT_S)
        for peer in ids[:2] * 20:
            query = dns.message.make_query(f"{peer}.peer.aurora", "A")
            client.sendto(query.to_wire(), (server.host, server.port))
        for address in addresses[:2] * 20:
            assert dns.message.from_wire(client.recv(512)).answer[0][0].to_text() == address


def test_txt_record_has_all_keys(cluster: harness.Cluster) -> None:
    server = Server(cluster)
    metadata = {f"{number}": 1 for number in range(50)}
    assert server.node.register("keys", metadata=metadata).status_code == 200
    found, _ = wait_until(lambda: server.records("keys.peer.aurora", "TXT"), 10, "it is listed")
    assert len(found[0].split()) == 1 + len(metadata)


@pytest.fixture(name="namespace")
def fixture_namespace() -> Iterator[None]:
    try:
        with own_loopback():
            yield
    except PermissionError as error:
        pytest.skip(f"no network namespaces here: {error}")


def truncations(client: socket.socket, server: Server, count: int) -> Set[bool]:
    """Sends queries one by one, and returns the values of the TC flag in their responses."""
    query, seen = dns.message.make_query("web.aurora", "A").to_wire(), set()
    with client:
        client.settimeout(TIMEOUT_S)
        for _ in range(count):
            client.sendto(query, (server.host, server.port))
            response = client.recv(512)
            is_truncated = bool(response[2] & 2)
            assert not is_truncated or len(response) <= len(query)
            seen.add(is_truncated)
    return seen


@pytest.mark.extended("needs root")
@pytest.mark.parametrize("limit", ["1", "0"])
def test_rate_limit_truncates_only_for_other_hosts(
    namespace: Any, cluster: harness.Cluster, limit: str
) -> None:
    run("ip", "link", "add", "own", "type", "veth", "peer", "name", "other")
    run("ip", "address", "add", "10.1.0.1/24", "dev", "own")
    run("ip", "link", "set", "own", "up")
    server = Server(cluster, "--dns-rate-limit", limit, host="10.1.0.1")
    with own_loopback():
        run("nsenter", "-n", "-t", server.node.process.pid,
            "ip", "link", "set", "other", "netns", threading.get_native_id())  # fmt: skip
        run("ip", "address", "add", "10.1.0.2/24", "dev", "other")
        run("ip", "link", "set", "other", "up")
        other = socket.socket(type=socket.SOCK_DGRAM)  # keeps its namespace alive
    assert truncations(socket.socket(type=socket.SOCK_DGRAM), server, 1500) == {False}
    assert truncations(other, server, 1500) == {False, limit != "0"}


def framed_query() -> bytes:
    wire = dns.message.make_query("aurora", "SOA").to_wire()
    return len(wire).to_bytes(2, "big") + wire


def expect_responses(connection: socket.socket, count: int) -> None:
    with connection.makefile("rb") as stream:
        for _ in range(count):
            assert dns.message.from_wire(stream.read(int.from_bytes(stream.read(2), "big"))).answer


@pytest.mark.parametrize("pipelined", [1, 5])
def test_burst_of_tcp_connections_gets_all_responses(
    cluster: harness.Cluster, pipelined: int
) -> None:
    server = Server(cluster, files=1024)  # which leaves four connections for DNS
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(server.connect()) for _ in range(48)]
        for connection in connections:
            connection.sendall(framed_query() * pipelined)
        for connection in connections:
            expect_responses(connection, pipelined)


@pytest.mark.parametrize("stall", ["incomplete query", "unread responses"])
def test_stalled_tcp_clients_do_not_lock_out_others(cluster: harness.Cluster, stall: str) -> None:
    server = Server(cluster, files=1024)
    for number in range(100):
        metadata = {"a": "x" * 240, "b": "x" * 240}
        assert server.node.register(f"p{number}", ["web"], metadata=metadata).status_code == 200
    wire = dns.message.make_query("web.aurora", "TXT").to_wire()
    large = (len(wire).to_bytes(2, "big") + wire) * 400  # the responses exceed the socket buffers
    waiting = []
    with contextlib.ExitStack() as stack:
        for _ in range(4):
            stalled = stack.enter_context(server.connect())
            waiting.append(stalled)
            stalled.sendall(b"\0" if stall == "incomplete query" else large)
        connection = stack.enter_context(server.connect())
        connection.settimeout(8)  # less than the 10 s after which idle connections end anyway
        connection.sendall(framed_query())
        expect_responses(connection, 1)
        for stalled in waiting if stall == "unread responses" else []:
            with stalled.makefile("rb") as stream:  # none has lost a query
                assert all(stream.read(int.from_bytes(stream.read(2), "big")) for _ in range(400))


@pytest.mark.parametrize("kind, address, port", [
    ("A", "fe80::1%eth0", 80), ("SRV", "bücher.example", 80), ("SRV", "192.0.2.9", 0)])  # fmt: skip
def test_peer_without_a_record_does_not_hide_the_others(
    cluster: harness.Cluster, kind: str, address: str, port: int
) -> None:
    server = Server(cluster)
    assert server.node.register("odd", ["web"], port, address).status_code == 200
    register(server.node, "failing", "192.0.2.1")
    fail(server.node, "failing")
    register(server.node, "last", "192.0.2.2", "last")
    server.wait("last.aurora", ["192.0.2.2"])
    for name in ["web.aurora", "web.nearest.aurora"]:
        assert len(server.records(name, kind)) == 1


@pytest.mark.parametrize("peer", [".", ".."])
def test_command_reaches_peers_named_like_directories(cluster: harness.Cluster, peer: str) -> None:
    server = Server(cluster)
    register(server.node, peer, "192.0.2.1")
    server.wait("web.aurora", ["192.0.2.1"])
    harness.aurora("maintenance", peer, "on", AURORA_NODE=f"http://{server.node.http}")
    server.wait("web.aurora", [])
