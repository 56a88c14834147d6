# SPDX-License-Identifier: Apache-2.0
"""A relay's health follows from a TURN request to each of its URLs, and all readers agree."""

import signal
import socket
import ssl

import pytest

import releases
from certificates import Authority
from coturn import coturn  # noqa: F401 (a fixture)
from fake_relay import error_for, fake_relay
from harness import secret_file, wait_until
from own_network import own_network  # noqa: F401 (a fixture)

TIMEOUT_S = 60
QUICK = "id=relay interval=1 timeout=1"


def start(cluster, tmp_path, service):
    cluster.options = ["--turn-secret-file", secret_file(tmp_path / "turn", "north")]
    return cluster.add("own", ["--service", service])


def wait_for(node, health):
    def record():
        peer = node.get("/v1/peers/relay").json()
        return peer.get("health") == health and peer

    return wait_until(record, TIMEOUT_S, f"the relay is {health}")[0]


def wait_for_readers(own, other, is_working):
    def readers():
        verdicts = {own.get("/health?relay=127.0.0.1").status_code == 200,
                    bool(other.get("/v1/ice").json().get("ice_servers"))}  # fmt: skip
        if not is_working:  # a problem that recurs stays listed after it has ended
            verdicts.add("TURN request" not in own.get("/v1/problems").text)
        return verdicts

    wait_until(lambda: readers() == {is_working}, TIMEOUT_S, f"all say {is_working}")


def test_relay_is_withdrawn_while_either_transport_is_silent(cluster, tmp_path):
    with fake_relay() as relay:
        own = start(cluster, tmp_path, f"turn 127.0.0.1:{relay.port} {QUICK}")
        other = cluster.add("other")
        for transport in ("udp", "tcp"):
            wait_for_readers(own, other, True)
            relay.silent = {transport}
            wait_for_readers(own, other, False)
            assert "did not answer a TURN request" in wait_for(other, "unhealthy")["health_reason"]
            assert own.get("/v1/ice").json()["ice_servers"], "its own node has no other"
            assert own.get("/health?relay=127.0.0.2").status_code == 200
            assert own.get("/health").status_code == 200
            relay.silent = set()
        wait_for_readers(own, other, True)


def test_lost_datagrams_are_sent_again(cluster, tmp_path):
    with fake_relay() as relay:
        relay.losses = 3
        service = f"turn 127.0.0.1:{relay.port} id=relay interval=120 timeout=10"
        wait_for(start(cluster, tmp_path, service), "healthy")
        assert relay.datagrams >= 4


@pytest.mark.extended("needs root")
def test_relay_passes_at_debians_address_for_the_own_name(own_network, cluster,  # noqa: F811
                                                          tmp_path):  # fmt: skip
    """Like coturn, a server on all addresses responds to 127.0.1.1 from 127.0.0.1."""
    with fake_relay(host="0.0.0.0") as relay:
        node = start(cluster, tmp_path, f"turn 127.0.1.1:{relay.port} {QUICK}")
        wait_for(node, "healthy")
        relay.silent = {"udp"}
        wait_for(node, "unhealthy")


@pytest.mark.parametrize("respond", [bytes, lambda request: error_for(request[:8] + bytes(12))],
                         ids=["echo", "another transaction"])  # fmt: skip
def test_only_a_response_to_the_request_counts(cluster, tmp_path, respond):
    with fake_relay() as relay:
        relay.respond = respond
        node = start(cluster, tmp_path, f"turn 127.0.0.1:{relay.port} {QUICK}")
        wait_for(node, "unhealthy")


def test_tls_relay_is_asked_at_its_own_port(cluster, tmp_path):
    """A public site's line has `check-port`, at which coturn listens behind HAProxy."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*Authority(tmp_path / "ca").sign("relay"))
    with fake_relay(tls) as relay, socket.create_server(("127.0.0.1", 0)) as plain:
        relay.silent = {"udp"}
        node = start(cluster, tmp_path, f"turn 127.0.0.1:{relay.port} archetype=turn-tls "
                                        f"check-port={plain.getsockname()[1]} {QUICK}")  # fmt: skip
        wait_for(node, "healthy")
        relay.silent = {"tcp"}
        wait_for(node, "unhealthy")


@pytest.mark.extended("needs coturn and the previous release")
def test_previous_release_learns_that_coturn_hangs(cluster, tmp_path, coturn):  # noqa: F811
    server = coturn("north")
    own = start(cluster, tmp_path, f"turn 127.0.0.1:{server.port} {QUICK}")
    cluster.program = releases.program(releases.PREVIOUS)
    old = cluster.add("old")
    wait_for(old, "healthy")
    server.process.send_signal(signal.SIGSTOP)
    try:
        # After a timeout, the old node would give a second opinion, and only connect.
        wait_until(lambda: "returned 503" in wait_for(old, "unhealthy")["health_reason"],
                   TIMEOUT_S, "the old node reads an error")  # fmt: skip
        assert own.get("/health?relay=127.0.0.1").status_code == 503
    finally:
        server.process.send_signal(signal.SIGCONT)
    wait_for(old, "healthy")
