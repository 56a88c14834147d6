# SPDX-License-Identifier: Apache-2.0
"""What the Python client and the web client both promise. Each test is one promise and runs with
both clients, in separate programs (drivers.py), against real nodes.

Promises about tabs, reloads and workers are tested in console/ and tests/web, since Python has
none. Each client's own tests check its details.
"""

from __future__ import annotations

import signal
import time
from pathlib import Path
from typing import Any, Callable, Dict, Iterator, List, Tuple

import pytest

from certificates import Authority
from drivers import SOON_S, Driver, Make, Nodes, Refusal, kept, new, record, wait_known
from harness import Cluster, aurora, secret_file, wait_until
from python_stage import unused_port

pytestmark = pytest.mark.extended("needs Node.js")

Programs = Callable[[int], List[Driver]]

BUSY = 2  # factor by which a busy machine may exceed the promised times


@pytest.fixture(scope="module")
def programs(
    kind: str, authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Programs]:
    """Yields a function that returns `count` running client programs, which the test may kill.
    Programs that earlier tests left alive are reused."""
    home = tmp_path_factory.mktemp("programs")
    made: List[Driver] = []

    def running(count: int) -> List[Driver]:
        alive = [program for program in made if program.process.poll() is None]
        new = [Driver(kind, home, authority.file) for _ in range(count - len(alive))]
        made.extend(new)
        return [*alive, *new][:count]

    yield running
    for program in made:
        program.close()


def wait_gone(nodes: Nodes, peer_id: str, within_s: float = SOON_S) -> None:
    wait_until(lambda: not any(record(node, peer_id) for node in nodes), within_s,
               f"{peer_id} is gone everywhere")  # fmt: skip


# --- Registering peers ---


def test_what_is_registered_is_found_with_every_value_as_it_was(nodes: Nodes, make: Make) -> None:
    """Every node finds a registered peer, and returns each value unchanged."""
    said = {"peer_id": new("p/ü 1?#"), "port": 7001, "archetypes": ["b", "a"], "address": "::1",
            "metadata": {"ü": [1, 2.5, True, None, {"deep": "\t🍅"}], "empty": {}}}  # fmt: skip
    client = make(nodes[:1], ttl=60, **said)
    client.register()
    wait_known(nodes, client)
    for node in nodes:
        found = record(node, client.peer_id)
        assert {name: found[name] for name in said} == said and found["ttl_seconds"] == 60


def test_a_changed_registration_keeps_its_token(nodes: Nodes, make: Make) -> None:
    """An update keeps the peer's token, and only its holder can change or delete the peer."""
    client = make(nodes[:1], peer_id=new("p"), protect="open-sesame")
    client.register()
    client.register(archetypes=["changed"], metadata={"n": 2})
    path = f"/v1/peers/{client.peer_id}"
    assert record(nodes[0], client.peer_id)["metadata"] == {"n": 2}
    assert nodes[0].register(client.peer_id).status_code == 401
    assert nodes[0].session.delete(nodes[0].url(path)).status_code == 401
    with pytest.raises(Refusal) as refused:
        make(nodes[:1], peer_id=client.peer_id, protect="another").register()
    assert refused.value.status in (401, 403)
    client.ask("call", "deregister")
    assert record(nodes[0], client.peer_id) is None


def test_metadata_may_have_8_kib(nodes: Nodes, make: Make) -> None:
    """A peer keeps the largest metadata while a WebSocket holds its lease."""
    metadata = {"m": "ü" * 4092}
    client = make(nodes[:1], peer_id=new("p"), metadata=metadata)
    client.register()
    client.start_heartbeat()
    wait_until(lambda: record(nodes[-1], client.peer_id), SOON_S, "the peer")
    assert record(nodes[-1], client.peer_id)["metadata"] == metadata


def test_what_is_refused_is_not_kept(nodes: Nodes, make: Make) -> None:
    """A refused update changes nothing, neither at the node nor in the client."""
    client = make(nodes[:1], peer_id=new("p"), metadata={"n": 1})
    client.register()
    with pytest.raises(Refusal) as refused:
        client.register(metadata={"n": "x" * 8200})
    assert refused.value.field == "metadata"
    client.register(archetypes=["a"])
    assert record(nodes[0], client.peer_id)["metadata"] == {"n": 1}


def test_a_client_may_start_before_its_nodes(cluster: Cluster, make: Make) -> None:
    """A client may start before its nodes. It registers its peer as soon as one answers."""
    port = unused_port()
    client = make([f"http://127.0.0.1:{port}"], peer_id=new("p"), heartbeat_interval=1)
    client.start_heartbeat()
    assert client.state() == "starting"
    waiting = client.begin("call", "wait_registered")
    node = cluster.add("n0", ["--http", f"127.0.0.1:{port}"])
    client.answer(waiting)
    assert record(node, client.peer_id)


WRONG = [
    ("endpoints", {"endpoints": []}),
    ("endpoints", {"endpoints": ["ftp://host"]}),
    ("endpoints", {"endpoints": ["http://"]}),
    ("port", {"port": 65536}),
    ("port", {"port": "9000"}),
    ("archetypes", {"archetypes": [1]}),
    ("archetypes", {"archetypes": ["x" * 65]}),
    ("metadata", {"metadata": ["x"]}),
    ("metadata", {"metadata": {"half": "\ud800"}}),
    ("metadata", {"metadata": {"long": "x" * 8200}}),
    ("peer_id", {"peer_id": "a\nb"}),
    ("address", {"address": "\t"}),
    ("ttl", {"ttl": 9}),
    ("timeout", {"timeout": 0}),
    ("heartbeat_interval", {"heartbeat_interval": -1}),
]


@pytest.mark.parametrize("field, options", WRONG, ids=[f"{field}-{n}" for n, (field, _)
                                                       in enumerate(WRONG)])  # fmt: skip
def test_errors_name_the_field(driver: Driver, field: str, options: Dict[str, Any]) -> None:
    """An argument that no node would accept raises an error that names it. Nothing is sent."""
    with pytest.raises(Refusal) as wrong:
        driver.create(**{"endpoints": ["http://127.0.0.1:1"], **options}).register()
    assert (wrong.value.code, wrong.value.field) == ("invalid", field)


# --- Staying registered ---


def test_every_state_is_told_with_its_reason(cluster: Cluster, make: Make) -> None:
    """The event `state` reports each state in turn, with a reason."""
    node = cluster.add("n0")
    client = make([node], peer_id=new("p"), heartbeat_interval=1, timeout=1)
    client.listen("state")
    assert client.state() == "ended"
    client.start_heartbeat()
    wait_until(lambda: client.state() == "registered", SOON_S, "registered")
    node.kill()
    wait_until(lambda: client.state() == "lost", SOON_S, "lost")
    node.options += ["--http", node.http]
    node.start()
    wait_until(lambda: client.state() == "registered", 60, "registered again")
    client.deregister()
    # The driver passes events on from another thread, so the last one may follow the reply.
    wait_until(lambda: client.heard[-1][1] == "ended", SOON_S, "the last event has arrived")
    assert [state for _, state, reason in client.heard if reason] == [
        "starting", "registered", "lost", "registered", "ending", "ended"]  # fmt: skip


def test_heartbeats_keep_a_peer(nodes: Nodes, make: Make) -> None:
    """Heartbeats renew a peer's lease. After stop_heartbeat(), the peer expires at the end of its
    ttl."""
    client = kept(make, nodes[:1], peer_id=new("p"), ttl=10)
    first = record(nodes[0], client.peer_id)["last_seen"]
    wait_until(lambda: record(nodes[0], client.peer_id)["last_seen"] > first, SOON_S, "renewed")
    client.stop_heartbeat()
    wait_until(lambda: record(nodes[0], client.peer_id)["expires_in"] < 6, SOON_S, "it runs out")


def test_what_the_network_forgot_is_registered_again(nodes: Nodes, make: Make) -> None:
    """If the cluster has forgotten a peer, its next heartbeat registers it again."""
    client = make(nodes[:1], peer_id=new("p"), metadata={"n": 1}, protect=False)
    client.register()
    nodes[0].session.delete(nodes[0].url(f"/v1/peers/{client.peer_id}")).raise_for_status()
    client.heartbeat()
    assert record(nodes[0], client.peer_id)["metadata"] == {"n": 1}


def test_a_nodes_death_costs_no_peer_its_place(cluster: Cluster, make: Make) -> None:
    """When its node dies, a peer moves to the next one, and watchers notice nothing."""
    nodes = cluster.start(3)
    client = kept(make, nodes[:2], archetypes=["a"])
    watcher = make(nodes[2:])
    watcher.watch("a")
    wait_until(lambda: len(watcher.heard) == 2, SOON_S, "seen")
    home = next(n for n in nodes if n.name == record(nodes[2], client.peer_id)["home"])
    home.kill()
    wait_until(lambda: record(nodes[2], client.peer_id)["home"] != home.name, SOON_S, "moved")
    wait_until(lambda: nodes[2].members()[home.name] == "dead", 60, "its death is known")
    assert record(nodes[2], client.peer_id)["status"] == "live"
    assert "down" not in {event for event, *_ in watcher.heard}


def test_a_silent_node_is_left(cluster: Cluster, make: Make) -> None:
    """A client whose node stops answering moves to the next one within 5 s, with its groups."""
    nodes = cluster.start(2)
    client = kept(make, nodes)
    client.listen("missed")
    client.join("room")
    wait_known(nodes, client)
    silent_one, other = sorted(nodes, key=lambda n: n.name != record(n, client.peer_id)["home"])
    silent_one.freeze()
    wait_until(lambda: record(other, client.peer_id)["home"] == other.name, BUSY * 5, "moved")
    assert client.state() == "registered"
    client.hears(("missed", "room", None))


# --- Ending a peer ---

@pytest.fixture(scope="module", autouse=True)
def frozen(
    kind: str, nodes: Nodes, authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Tuple[str, float]]:
    """The peer of a program that is stopped while the other tests run, as if its machine had died.
    Yields its id and when it stopped."""
    with Driver(kind, tmp_path_factory.mktemp("frozen"), authority.file) as program:
        client = kept(program.create, nodes)
        wait_known(nodes, client)
        program.process.send_signal(signal.SIGSTOP)
        yield client.peer_id, time.monotonic()


def test_close_ends_the_peer_for_this_holder_and_deregister_for_all(
    nodes: Nodes, programs: Programs
) -> None:
    """If two programs share a peer, close() removes it only when the last one closes. deregister()
    removes it at once."""
    both, peer_id = programs(2), new("p")
    first, last = [kept(one.create, nodes[:1], peer_id=peer_id) for one in both]
    first.close()
    assert record(nodes[0], peer_id)
    last.close()
    assert record(nodes[0], peer_id) is None
    first, last = [kept(one.create, nodes[:1], peer_id=peer_id) for one in both]
    first.deregister()
    assert record(nodes[0], peer_id) is None
    last.wait_ended()


def test_two_programs_with_one_peer_do_not_fight(nodes: Nodes, make: Make) -> None:
    """If two programs share a peer, both renew it, and the later one gets its messages."""
    peer = {"peer_id": new("p"), "heartbeat_interval": 1}
    early, late = [make(nodes[:1], **peer, archetypes=["kept"], metadata={"n": n}) for n in (0, 1)]
    for client in (early, late):
        client.listen("message")  # first, since a client registers again when it begins to listen
        client.start_heartbeat()
        client.wait_registered()
    first = record(nodes[0], early.peer_id)
    for _ in range(3):
        seen = record(nodes[0], early.peer_id)["last_seen"]
        wait_until(lambda: record(nodes[0], early.peer_id)["last_seen"] > seen,  # noqa: B023
                   SOON_S, "renewed")  # fmt: skip
    now = record(nodes[0], early.peer_id)
    assert (now["metadata"], now["version"]) == ({"n": 1}, first["version"])
    writer = kept(make, nodes[:1])
    writer.send(early.peer_id, "hello")
    late.hears(("message", writer.peer_id, "hello"))
    assert early.heard == []


def test_a_peer_may_outlive_its_client(nodes: Nodes, make: Make) -> None:
    """A running client registers with a ttl of 15 s. stop() raises the ttl, and the peer stays
    until that expires."""
    client = kept(make, nodes[:1])
    assert record(nodes[0], client.peer_id)["ttl_seconds"] == 15
    client.stop()
    assert record(nodes[0], client.peer_id)["ttl_seconds"] > 15


def test_a_killed_program_gets_its_peer_back(nodes: Nodes, programs: Programs) -> None:
    """A program that was killed gets its peer back when it starts again. Other programs cannot take
    it."""
    peer_id = new("p")
    for port in (7001, 7002):
        (program,) = programs(1)
        kept(program.create, nodes[:1], peer_id=peer_id, port=port, protect=True)
        wait_until(lambda: record(nodes[0], peer_id)["port"] == port, SOON_S, "it is back")
        program.ends(signal.SIGKILL)
    assert nodes[0].register(peer_id).status_code == 401


def test_however_a_program_ends_its_peer_is_gone(nodes: Nodes, programs: Programs) -> None:
    """A peer is gone within 4 s of its program's end, be it by SIGKILL, SIGTERM or an exception."""
    ends = programs(3)
    clients = [kept(program.create, nodes) for program in ends]
    wait_known(nodes, *clients)
    ends[0].process.kill()
    ends[1].process.terminate()
    ends[2].begin("end")
    for client in clients:
        wait_gone(nodes, client.peer_id, BUSY * 4)


def test_close_amid_the_registration_leaves_nothing(nodes: Nodes, make: Make) -> None:
    """close() and deregister() also work during a registration, and leave no peer behind."""
    clients = [make(nodes[:1], peer_id=new("short")) for _ in range(20)]
    for number, client in enumerate(clients):
        starting = client.begin("call", "start_heartbeat")
        wait_until(lambda: client.state() != "ended", SOON_S, "starting")  # noqa: B023
        client.ask("call", "close" if number % 2 else "deregister")
        client.answer(starting)
    wait_until(lambda: {client.state() for client in clients} == {"ended"}, SOON_S, "ended")
    assert not [client for client in clients if record(nodes[0], client.peer_id)]


# --- Finding other peers ---


def ids(peers: List[Dict[str, Any]]) -> List[str]:
    return [peer["peer_id"] for peer in peers]


def test_filters_of_discover(nodes: Nodes, make: Make) -> None:
    """discover() finds the peers that match all archetypes and all metadata."""
    a, b = new("a"), new("b")
    for name, archetypes, metadata in (("1", [a, b], {"k": True, "n": "x&y=z"}), ("2", [a], {}),
                                       ("3", [b, a], {"k": False})):  # fmt: skip
        nodes[0].register(f"{a}/{name}", archetypes, metadata=metadata)
    client = make(nodes[:1])
    assert ids(client.discover(a)) == [f"{a}/1", f"{a}/2", f"{a}/3"]
    assert ids(client.discover([a, b])) == [f"{a}/1", f"{a}/3"]
    assert ids(client.discover(a, metadata={"k": True, "n": "x&y=z"})) == [f"{a}/1"]
    assert ids(client.discover(a, limit=2)) == [f"{a}/1", f"{a}/2"]
    assert client.discover(new("nobody")) == []


def test_all_searches_can_leave_out_a_bad_reputation(nodes: Nodes, make: Make) -> None:
    """discover(), choose(), wait_for() and watch() take `min_reputation`. A new peer has 0.7."""
    kind = new("kind")
    nodes[0].register(kind, [kind])
    client = make(nodes[:1])
    assert ids(client.discover(kind, min_reputation=0.7)) == [kind]
    assert client.choose(kind, min_reputation=0.7)["peer_id"] == kind
    assert client.wait_for(kind, min_reputation=0.7)["peer_id"] == kind
    assert client.discover(kind, min_reputation=0.71) == []
    assert client.choose(kind, min_reputation=0.71) is None
    with pytest.raises(Refusal) as late:
        client.wait_for(kind, min_reputation=0.71, timeout=0.2)
    assert late.value.code == "timeout"
    client.watch(kind, min_reputation=0.71)
    wait_until(lambda: client.heard, SOON_S, "synced")
    assert client.heard == [("synced", "")]


def test_choose_follows_weights(nodes: Nodes, make: Make) -> None:
    """A client sets its weight. With equal shares, the light peers would get 32 of 40 choices; with
    these, the chance that they get more than 7 is below 1 in 10^10."""
    kind = new("kind")
    heavy = make(nodes[:1], peer_id=f"{kind}/2", archetypes=[kind], weight=1000)
    heavy.register()
    assert record(nodes[0], heavy.peer_id)["weight"] == 1000
    for number in (0, 1, 3, 4):
        nodes[0].register(f"{kind}/{number}", [kind])
    client = make(nodes[:1])
    assert [client.choose(kind)["peer_id"] for _ in range(40)].count(heavy.peer_id) > 32
    with pytest.raises(Refusal) as refused:
        make(nodes[:1], weight=0).register()
    assert refused.value.field == "weight"


def test_waiting_for_somebody_and_choosing_one(nodes: Nodes, make: Make) -> None:
    """wait_for() returns a peer as soon as one matches, and choose() picks one at random. close()
    ends the wait."""
    scanner = new("scanner")
    client = make(nodes[:1])
    with pytest.raises(Refusal) as late:
        client.wait_for(scanner, timeout=0.2)
    assert late.value.code == "timeout" and client.choose(scanner) is None
    waiting = client.begin("call", "wait_for", scanner, options={"timeout": 50})
    nodes[1].register(f"{scanner}/1", [scanner])
    assert client.answer(waiting)["peer_id"] == f"{scanner}/1"
    nodes[0].register(f"{scanner}/2", [scanner], metadata={"dpi": 600})
    assert client.wait_for(scanner, metadata={"dpi": 600})["peer_id"] == f"{scanner}/2"
    found = {client.choose(scanner)["peer_id"] for _ in range(40)}
    assert found == {f"{scanner}/1", f"{scanner}/2"}
    waiting = client.begin("call", "wait_for", new("nobody"))
    client.close()
    with pytest.raises(Refusal) as ended:
        client.answer(waiting)
    assert ended.value.code == "aborted"


def test_watch_reports_each_change_once(cluster: Cluster, make: Make) -> None:
    """watch() reports all present peers, then each change once, even if the watched node dies."""
    nodes = cluster.start(3)
    for name in ("stays", "changes", "goes"):
        nodes[1].register(name, ["a"])
    cluster.wait_everywhere(lambda node: len(node.peers()) == 3, SOON_S, "spread")
    client = make(nodes)
    client.watch("a")
    wait_until(lambda: ("synced", "") in client.heard, SOON_S, "the first picture")
    assert sorted(client.heard) == [("synced", ""), *(("up", n) for n in ("changes", "goes",
                                                                          "stays"))]  # fmt: skip
    client.heard.clear()
    nodes[0].freeze()  # so that it misses the following changes
    nodes[1].register("changes", ["a"], metadata={"n": 2})
    nodes[1].session.delete(nodes[1].url("/v1/peers/goes"))
    nodes[1].register("comes", ["a"])
    wait_until(lambda: set(nodes[1].peers()) == {"stays", "changes", "comes"}, SOON_S, "done")
    nodes[0].kill()
    wait_until(lambda: ("synced", "") in client.heard, SOON_S, "the next node")
    nodes[2].register("later", ["a"])
    wait_until(lambda: ("up", "later") in client.heard, SOON_S, "it goes on")
    assert sorted(client.heard) == [
        ("down", "goes", "gone-meanwhile"), ("synced", ""), ("up", "comes"), ("up", "later"),
        ("update", "changes")]  # fmt: skip


def test_asynchronous_callbacks_hear_changes_in_order(nodes: Nodes, make: Make) -> None:
    """Slow asynchronous callbacks get the changes of each peer in order."""
    a, client = new("a"), make(nodes[:1])
    client.follow(a)
    for n in range(10):
        for name in ("1", "2"):
            nodes[0].register(f"{a}/{name}", [a], metadata={"n": n})
    for name in ("1", "2"):
        nodes[0].session.delete(nodes[0].url(f"/v1/peers/{a}%2F{name}")).raise_for_status()
    wait_until(lambda: [event for event, *_ in client.heard].count("down") == 2, SOON_S, "gone")
    for name in ("1", "2"):
        told = [(event, data["n"]) for event, peer, data in client.heard if peer == f"{a}/{name}"]
        assert told[-1] == ("down", 9) and [n for _, n in told[:-1]] == sorted(
            {n for _, n in told[:-1]}), told  # fmt: skip


# --- Access tokens and TLS ---


def test_access_tokens(cluster: Cluster, make: Make, tmp_path: Path) -> None:
    """The client sends its access token, `api_key`. Without one, a node with --access all answers
    with 401."""
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--access", "all", "--key-file", keys])
    with pytest.raises(Refusal) as refused:
        make([node]).discover()
    assert refused.value.status == 401
    token = aurora("token", "new", "--data", node.data, "--can", "read", "--can", "register",
                   "--can", "send")  # fmt: skip
    client = kept(make, [node], api_key=token, archetypes=["a"])
    client.listen("message")
    client.send(client.peer_id, "to itself")
    client.hears(("message", client.peer_id, "to itself"))
    assert len(make([node], api_key=token).discover("a")) == 1


def test_tls(cluster: Cluster, make: Make, authority: Authority, tmp_path: Path) -> None:
    """All traffic can use TLS. A certificate that is not trusted causes an error that says so."""
    trusted, other = [
        cluster.add(name, ["--tls-cert", chain, "--tls-key", key], seeds=[])
        for name, (chain, key) in (("n0", authority.sign("n0")),
                                   ("n1", Authority(tmp_path / "other").sign("n1")))
    ]  # fmt: skip
    client = kept(make, [trusted])
    client.listen("message")
    client.send(client.peer_id, "to itself")
    client.hears(("message", client.peer_id, "to itself"))
    with pytest.raises(Refusal, match="authority") as failed:
        make([other]).discover()
    assert failed.value.code == "unreachable"


# --- The slowest test ---


def test_the_peer_of_a_dead_machine_is_gone(nodes: Nodes, frozen: Tuple[str, float]) -> None:
    """If its machine dies or loses its network, a peer is gone within 15 s."""
    peer_id, since = frozen
    wait_gone(nodes, peer_id, max(BUSY * 15 + since - time.monotonic(), 0))
