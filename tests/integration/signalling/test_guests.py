# SPDX-License-Identifier: Apache-2.0
"""Unmodified clients of PeerJS, y-webrtc and WebTorrent connect through different nodes."""

import secrets
import types

import pytest

import guests
import harness
from guests import KINDS, meet
from python_stage import relay_to

pytestmark = pytest.mark.extended("needs a browser")

ROUNDS = 10


@pytest.fixture(scope="module")
def loopback():
    try:
        with guests.own_loopback():
            yield
    except PermissionError:
        pytest.skip("network namespaces need root")


@pytest.fixture(scope="module")
def places(loopback):
    with guests.Client() as one, guests.Client() as other:
        yield one, other


@pytest.fixture
def clients(places):
    """Two idle clients."""
    yield places
    for client in places:
        client.stop()


@pytest.fixture(scope="module")
def calm(loopback, tmp_path_factory):
    """A cluster for the tests in which no node dies."""
    made = harness.Cluster(tmp_path_factory.mktemp("calm"))
    yield made.start(3)
    made.close()


def test_the_clients_own_servers_do_the_same(clients):
    with guests.own_servers() as server:
        for kind in KINDS:
            meet(kind, clients, [server, server])


@pytest.mark.parametrize("kind", KINDS)
def test_two_that_start_at_the_same_moment_meet(kind, clients, calm):
    """y-webrtc announces itself only once, so nodes must not lose that announcement."""
    for number in range(ROUNDS):
        meet(kind, clients, [calm[number % 3], calm[(number + 1) % 3]], at_once=True)


def first_alive(nodes):
    """Relays to the first running node, as a load balancer does."""

    def behave(client, server):
        relay_to(next(node for node in nodes if node.is_running()).http)(client, server)

    return behave


# Not tested with WebTorrent, whose clients take minutes to reconnect to a tracker.
@pytest.mark.parametrize("kind", ["peerjs", "y-webrtc"])
def test_a_client_comes_back_through_another_node(kind, clients, cluster, server):
    nodes = cluster.start(3)
    balancer = types.SimpleNamespace(http=f"127.0.0.1:{server(first_alive(nodes)).port}")
    room = secrets.token_hex(20)
    first, second = clients
    first.start(kind, [balancer], room, "first")
    first.hears("ready")
    nodes[0].kill()
    first.hears("lost")
    if kind == "peerjs":
        first.say(reconnect=True)  # PeerJS' documentation tells programs to reconnect
    first.hears("ready")
    second.start(kind, nodes[2:], room, "second", calls=True)
    assert second.hears("heard")["text"] == "first"
