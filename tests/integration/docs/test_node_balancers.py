# SPDX-License-Identifier: Apache-2.0
"""Runs HAProxy in front of nodes, as the manual and a public site do, but without TLS."""

import contextlib
import http.client
import http.server
import re
import resource
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterator

import pytest

import harness
import manual
from dialogue import Program
from own_network import own_network  # noqa: F401 (a fixture)
from site_templates import narrow_permissions, node_settings, plain_haproxy

pytestmark = pytest.mark.extended("needs root and HAProxy")

HOSTS = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
TIMEOUT_S = 30
# Half of the manual's 10,000 pages, and a margin for uneven shares.
PAGES_PER_SURVIVOR = 6000
UPGRADE = ("GET /v1/connect?access_token={} HTTP/1.1\r\nHost: discovery.example.net\r\n"
           "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
           "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")  # fmt: skip


class NamesItsHost(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\n"
                         + self.connection.getsockname()[0].encode())  # fmt: skip

    do_GET = do_POST


class Backend(http.server.ThreadingHTTPServer):
    request_queue_size = 1024


@pytest.fixture
def stack(own_network: None) -> Iterator[contextlib.ExitStack]:  # noqa: F811
    """Gives the namespace the addresses of the hosts and the visitors, and allows many files."""
    for network in ("10.0.0.0/24", "198.18.0.0/16"):
        harness.run("ip", "route", "add", "local", network, "dev", "lo")
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.ExitStack() as made:
        made.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        yield made


def start_backends(stack: contextlib.ExitStack, handler: type = NamesItsHost) -> None:
    server = stack.enter_context(Backend(("0.0.0.0", 4780), handler))
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    stack.callback(server.shutdown)


def start_haproxy(stack: contextlib.ExitStack, folder: Path, config: str) -> Program:
    file = folder / "haproxy.cfg"
    file.write_text(re.sub("bind .*", "bind 127.0.0.1:80", config))
    haproxy: Program = stack.enter_context(Program("haproxy", "-db", "-f", str(file)))

    def is_listening() -> bool:
        assert haproxy.process.poll() is None, haproxy.lines
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", 80)) == 0

    harness.wait_until(is_listening, TIMEOUT_S, "HAProxy listens")
    return haproxy


def start_public_site(stack: contextlib.ExitStack, folder: Path, node: str) -> None:
    start_haproxy(stack, folder, plain_haproxy(folder, "127.0.0.1:80", node))


def connect(stack: contextlib.ExitStack, visitor: int) -> http.client.HTTPConnection:
    address = f"198.18.{visitor // 250}.{1 + visitor % 250}"
    connection = http.client.HTTPConnection("127.0.0.1", 80, TIMEOUT_S, (address, 0))
    stack.callback(connection.close)
    connection.connect()
    return connection


def host_of(connection: http.client.HTTPConnection) -> str:
    connection.request("POST", "/heartbeat")
    response = connection.getresponse()
    assert response.status == 200
    return response.read().decode()


def test_dead_host_fails_no_request_and_moves_only_its_own_visitors(
    stack: contextlib.ExitStack, tmp_path: Path
) -> None:
    start_backends(stack)
    haproxy = start_haproxy(stack, tmp_path, manual.example("haproxy-for-nodes"))
    visitors = [connect(stack, number) for number in range(60)]
    before = [host_of(visitor) for visitor in visitors]
    assert set(before) == set(HOSTS)

    def assert_only_its_visitors_have_moved() -> None:
        with ThreadPoolExecutor(len(visitors)) as pool:
            after = list(pool.map(host_of, visitors))
        assert [old != new for old, new in zip(before, after)] == [h == HOSTS[2] for h in before]

    harness.run("nft", "table ip dead { chain input { type filter hook input priority 0; "
                f"ip daddr {HOSTS[2]} drop; }}; }}")  # fmt: skip
    assert_only_its_visitors_have_moved()
    haproxy.says("ready/host3 is DOWN")
    assert_only_its_visitors_have_moved()


def test_one_address_gets_1200_connections(stack: contextlib.ExitStack, tmp_path: Path) -> None:
    start_backends(stack)
    start_public_site(stack, tmp_path, f"{HOSTS[0]}:4780")
    for _ in range(1200):
        host_of(connect(stack, 0))
    with pytest.raises(ConnectionError):
        host_of(connect(stack, 0))
    host_of(connect(stack, 1))


def test_surviving_node_holds_its_share_of_10000_pages(
    stack: contextlib.ExitStack, cluster: harness.Cluster, tmp_path: Path
) -> None:
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 20000:
        pytest.skip("needs a hard limit of 20,000 open files")
    keys = harness.secret_file(tmp_path / "keys", harness.aurora("key", "new"))
    settings = [f"--{name}={value}" for name, value in node_settings().items()]
    node = cluster.add("host1", [*settings, "--key-file", keys])
    token = harness.aurora("token", "new", "--data", node.data, *narrow_permissions()).strip()
    start_public_site(stack, tmp_path, node.http)
    for first in range(0, PAGES_PER_SURVIVOR, 250):
        pages = [connect(stack, number).sock for number in range(first, first + 250)]
        for page in pages:
            page.sendall(UPGRADE.format(token).encode())
        assert {page.recv(4096)[:12] for page in pages} == {b"HTTP/1.1 101"}, first


def test_only_harmless_posts_are_repeated(stack: contextlib.ExitStack, tmp_path: Path) -> None:
    received = []

    class NeverResponds(NamesItsHost):
        def do_POST(self) -> None:
            received.append(self.path)
            self.close_connection = True

    start_backends(stack, NeverResponds)
    start_public_site(stack, tmp_path, f"{HOSTS[0]}:4780")
    for path in ("/dev/heartbeat", "/v1/ask"):
        connection = connect(stack, 0)
        connection.request("POST", path)
        assert connection.getresponse().status == 502
    assert received.count("/dev/heartbeat") > 1 and received.count("/v1/ask") == 1
