# SPDX-License-Identifier: Apache-2.0
"""HTTPS: TLS versions, renewal of the certificate, and a clear error for each possible fault."""

import contextlib
import json
import os
import shutil
import signal
import socket
import ssl
import time
import warnings

import pytest
import requests

from certificates import Authority
import python_stage  # noqa: F401  (makes aurora_p2p importable)
from harness import BUILD, aurora, run, wait_until
from aurora_p2p import AuroraP2PClient, AuroraRefused, AuroraTLSError, AuroraUnavailable

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "authority")


@pytest.fixture
def options(authority):
    chain, key = authority.sign("node")
    return ["--tls-cert", chain, "--tls-key", key]


@pytest.fixture
def node(cluster, options, authority):
    made = cluster.add("n0", options)
    made.session.trust_env = False
    made.session.verify = str(authority.file)
    return made


@pytest.fixture
def context(authority):
    """Settings for clients that trust the authority."""
    return ssl.create_default_context(cafile=str(authority.file))


@contextlib.contextmanager
def connected(node, context):
    with node.dial() as plain, context.wrap_socket(plain, server_hostname="127.0.0.1") as sock:
        yield sock


def serial_of(node, context):
    """Returns the serial number of the certificate that a new connection gets."""
    with connected(node, context) as sock:
        return sock.getpeercert()["serialNumber"]


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_both_versions_of_tls(node, context, version):
    context.minimum_version = context.maximum_version = version
    context.set_alpn_protocols(["h2", "http/1.1"])
    with connected(node, context) as sock:
        assert sock.version() == version.name.replace("_", ".")
        assert sock.selected_alpn_protocol() == "http/1.1"
        sock.sendall(b"GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
        assert sock.recv(4096).startswith(b"HTTP/1.1 200")


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize("end", ["close_notify", "nonsense"])
def test_the_end_may_come_in_one_packet_with_the_request(node, context, version, end):
    context.minimum_version = context.maximum_version = version
    came, goes = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context.wrap_bio(came, goes, server_hostname="127.0.0.1")
    with node.dial(timeout_s=10) as plain:
        while True:
            try:
                tls.do_handshake()
                break
            except ssl.SSLWantReadError:
                plain.sendall(goes.read())
                came.write(plain.recv(65536))
        tls.write(b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n")
        if end == "close_notify":
            with contextlib.suppress(ssl.SSLError):
                tls.unwrap()
        plain.sendall(goes.read() + (b"" if end == "close_notify" else b"nonsense" * 4))
        with contextlib.suppress(ConnectionResetError):
            while plain.recv(65536):  # raises an exception after a timeout
                pass


def test_older_versions_and_plain_requests_are_refused(node):
    assert requests.get(f"http://{node.http}/health", timeout=5).json() == {
        "error": "this port requires HTTPS; use https:// instead of http://"
    }
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
    context.set_ciphers("ALL:@SECLEVEL=0")
    with node.dial() as plain, pytest.raises(ssl.SSLError):
        context.wrap_socket(plain)


@pytest.mark.parametrize("threads", [1, 3])
def test_all_goes_through_it(cluster, options, authority, threads):
    """Sends large answers and messages, a stream and a WebSocket over TLS. With several threads,
    the node moves streams and WebSockets to the first one."""
    node = cluster.add("n0", [*options, "--http-threads", str(threads)])
    with AuroraP2PClient(node.url(""), "p1", verify=str(authority.file)) as client:
        heard = []
        node.session.trust_env, node.session.verify = False, str(authority.file)
        client.on("message", lambda sender, data: heard.append(len(data)))
        watch = client.watch(include_self=True)
        other = client.watch("many")
        assert next(watch).peer_id == "p1" and next(other).kind == "synced"
        for number in range(600):
            node.register(f"m{number}", ["many"], metadata={"text": "x" * 400})
        assert len(client.discover("many")) == 600
        assert {next(other).kind for _ in range(600)} == {"up"}
        for _ in range(30):
            client.send("p1", "y" * 60000)
        wait_until(lambda: heard == [60000] * 30, 10, "heard")


def test_a_reader_that_is_slow_gets_all_of_it(node, context):
    for number in range(50):
        node.register(f"m{number}", metadata={"text": "x" * 400})
    request, last = (f"GET /discover HTTP/1.1\r\nHost: x\r\n{more}\r\n".encode()
                     for more in ("", "Connection: close\r\n"))
    host, port = node.http.rsplit(":", 1)
    with socket.socket() as plain:
        plain.settimeout(5)
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        plain.connect((host, int(port)))
        with context.wrap_socket(plain, server_hostname=host) as sock:
            sock.sendall(request * 30 + last)
            got = b""
            while part := sock.recv(3000):
                got += part
    answers = got.split(b"HTTP/1.1 200 OK\r\n")[1:]
    bodies = {answer.partition(b"\r\n\r\n")[2] for answer in answers}
    assert len(answers) == 31 and {len(json.loads(body)["peers"]) for body in bodies} == {50}


def test_a_new_certificate_is_taken_and_no_connection_is_lost(node, authority, context, options):
    before = serial_of(node, context)
    with connected(node, context) as kept:
        shutil.copy(authority.sign("other")[1], options[3])
        wait_until(lambda: "certificate.unusable" in node.log(), 10, "the key alone fits not")
        assert serial_of(node, context) == before
        shutil.copy(authority.folder / "other.pem", options[1])
        wait_until(lambda: serial_of(node, context) != before, 10, "the new one")
        kept.sendall(b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n")
        assert kept.recv(4096).startswith(b"HTTP/1.1 200")
    ends_in_days = (node.metric("aurora_http_certificate_end_seconds") - time.time()) / 86400
    assert 29 < ends_in_days < 31
    again = serial_of(node, context)
    stat = os.stat(options[1])
    chain, key = authority.sign("third")
    shutil.copy(key, options[3])
    shutil.copy(chain, options[1])
    os.utime(options[1], ns=(stat.st_atime_ns, stat.st_mtime_ns))
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: serial_of(node, context) != again, 10, "by SIGHUP, too")


def test_a_client_that_speaks_http_2_alone_hears_so_in_the_handshake(node, context):
    context.set_alpn_protocols(["h2"])
    with pytest.raises(ssl.SSLError, match="(?i)no.application.protocol"):
        with connected(node, context):
            pass


def test_a_certificate_needs_its_key(options):
    command = [BUILD / "aurora-node", "--check", *options[:2]]
    said = run(*command, status=2)
    assert "--tls-cert and --tls-key must be used together: --tls-key is missing" in said


# --- Clients that use TLS ---


def test_each_client_says_what_is_wrong(cluster, node, authority):
    chain, key = authority.sign("elsewhere", "DNS:elsewhere.test")
    other = cluster.add("n1", ["--tls-cert", chain, "--tls-key", key])
    plain = cluster.add("n2")
    trusted = str(authority.file)
    cases = [
        (node.url(""), True, "private certificate authority"),
        (f"https://{plain.http}", trusted, "try http://"),
    ]
    for url, verify, words in cases:
        with pytest.raises(AuroraTLSError, match=words):
            AuroraP2PClient(url, auto_register=False, verify=verify).health_check()
        more = ["--ca-file", trusted] if verify is trusted else []
        assert words.split()[-1] in aurora("--node", url, "status", *more, status=2)
    with pytest.raises(AuroraUnavailable, match="(?i)ip address mismatch|not valid for"):
        AuroraP2PClient(other.url(""), auto_register=False, verify=trusted).health_check()
    assert "n0" in aurora("--node", node.url(""), "--ca-file", trusted, "members")
    with pytest.raises(AuroraRefused, match="https://"):
        AuroraP2PClient(f"http://{node.http}", auto_register=False).health_check()


def test_half_a_handshake_holds_nobody_up(node):
    stuck = [node.dial() for _ in range(20)]
    for number, sock in enumerate(stuck):
        sock.sendall(b"\x16\x03\x01" + b"\x02\x00\x01" * (number % 3))
    assert node.get("/health").json() == {"status": "healthy"}
    garbage = node.dial()
    garbage.sendall(b"\x16" + bytes(range(256)) * 9)
    try:
        response = garbage.recv(4096)
    except ConnectionResetError:  # closing with unread input resets a connection
        response = b""
    assert response[:1] in (b"", b"\x15")
    for sock in [*stuck, garbage]:
        sock.close()
    assert node.get("/health").json() == {"status": "healthy"}
