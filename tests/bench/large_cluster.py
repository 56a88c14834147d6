# SPDX-License-Identifier: Apache-2.0
"""One real node among thousands of mock members (mock_members.py), while the cluster changes.

During each phase, clients look up a small service over HTTP and DNS every 10 ms, and two more watch
all peers, one of them with serving=true. Everything runs in a new network namespace, which needs
root. AURORA_BENCH_MEMBERS and AURORA_BENCH_PEERS change the sizes."""

import contextlib
import http.client
import multiprocessing
import os
import socket
import time

import dns.message

from beside_releases import NO_HIGHER, RIVAL, programs
from harness import DEFAULT_CLUSTER, NODE, free_port, run, secret_file, wait_until
from measure import Missing, cpu_seconds, memory_bytes, progress
from mock_members import MockCluster
from nodes import LASTING, cluster_in, fill
from own_network import own_loopback
from table import row

PEERS = int(os.environ.get("AURORA_BENCH_PEERS", "200000"))
MEMBERS_COMPARED = int(os.environ.get("AURORA_BENCH_MEMBERS", "1000"))
MEMBERS_MAX = int(os.environ.get("AURORA_BENCH_MEMBERS", "20000"))
SERVICE_PEERS = 100
PEER_NETWORK = "198.18.0.0/15"  # local in the namespace, since checks of loopback never move
PORT = 9000  # of all peers; a check could take an ephemeral one as its source port
GRACE_S = 6  # short, so that the phases include the removal of orphans
DNS_HOLD_S = 0.8  # a starting node deliberately lets queries wait this long for its first sync
LOOKUP_PAUSE_S, POLL_PAUSE_S, SETTLE_S, TIMEOUT_S = 0.01, 0.5, 2, 240
PROCESSES = multiprocessing.get_context("fork")


# --- Clients, each in its own process, so that the mocks do not delay it ---


def time_lookups(look_up, slowest_ms):
    while True:
        began = time.monotonic()
        look_up()
        with slowest_ms.get_lock():
            slowest_ms.value = max(slowest_ms.value, (time.monotonic() - began) * 1000)
        time.sleep(LOOKUP_PAUSE_S)


def http_client(address, slowest_ms):
    connection = http.client.HTTPConnection(address, timeout=TIMEOUT_S)

    def look_up():
        connection.request("GET", "/discover?archetype=wanted")
        response = connection.getresponse()
        assert response.read() and response.status in (200, 503)  # 503 before the first sync

    time_lookups(look_up, slowest_ms)


def dns_client(port, slowest_ms):
    query = dns.message.make_query("wanted.aurora", "A").to_wire()
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.connect(("127.0.0.1", port))
    time.sleep(DNS_HOLD_S)
    time_lookups(lambda: udp.send(query) and udp.recv(2048), slowest_ms)


def watcher(address, query):
    while True:  # the node disconnects a watcher that falls behind
        with socket.create_connection(address.rsplit(":", 1)) as tcp:
            tcp.sendall(f"GET /v1/watch{query} HTTP/1.1\r\nHost: {address}\r\n\r\n".encode())
            with contextlib.suppress(ConnectionError):
                while tcp.recv(1 << 20):
                    pass
        time.sleep(1)


def service(listener):
    while True:
        listener.accept()[0].close()


@contextlib.contextmanager
def running(function, *arguments):
    process = PROCESSES.Process(target=function, args=arguments)
    process.start()
    try:
        yield
        assert process.is_alive(), f"{function.__name__} failed"
    finally:
        process.kill()
        process.join()


# --- The cluster ---


def mock_cluster(members, peers, layout):
    """With the layout "local", each mock has one peer, and the real node gets the others."""
    mocks = MockCluster(members - 1, key=os.urandom(32))  # only clusters with a key move checks
    for number in range(members if layout == "local" else peers):
        home = mocks.members[number % len(mocks.members)]
        address = f"198.{18 + (number >> 16 & 1)}.{number >> 8 & 255}.{number & 255}"
        archetypes = [f"service-{number // SERVICE_PEERS}"]
        home.register(os.urandom(18).hex(), archetypes, address, PORT, layout == "checked")
    return mocks


def wait_for(node, metric, condition):
    def is_met():
        time.sleep(POLL_PAUSE_S)
        lines = node.session.get(node.url("/metrics"), timeout=TIMEOUT_S).text.splitlines()
        prefix = f"aurora_{metric} "
        return any(one.startswith(prefix) and condition(int(one[len(prefix) :])) for one in lines)

    wait_until(is_met, TIMEOUT_S, f"{metric} has the expected value")


def phases(node, mocks, peers):
    """Yields the name of each phase at its end, or None after a step that is not measured."""
    remote = sum(len(member.records) for member in mocks.members)
    wait_for(node, "synced", bool)
    wait_for(node, 'logs{state="behind"}', lambda count: count == 0 or mocks.advertise_logs())
    wait_for(node, "peers", lambda count: count == remote)
    wait_for(node, "converged", bool)
    yield "the node joins"
    node.register("wanted-1", ["wanted"], address="198.18.0.1").raise_for_status()
    if peers > remote:
        fill(node, 1, peers - remote)
    yield None
    mocks.is_isolated = True
    wait_for(node, "cut_off", bool)
    time.sleep(GRACE_S)
    yield "the node is isolated"
    mocks.is_isolated = False
    wait_for(node, "converged", bool)
    wait_for(node, "peers", lambda count: count == peers + 1)
    yield "the node returns"
    # From now on, the checks pass, so the node takes over its share of them.
    with socket.create_server(("", PORT), backlog=4096) as listener, running(service, listener):
        failing, leaving = mocks.members[2::10], mocks.members[1::2]
        mocks.fail(failing)
        wait_for(node, 'members{state="dead"}', lambda count: count == len(failing))
        time.sleep(GRACE_S)
        yield "10% fail"
        mocks.leave(leaving)
        wait_for(node, 'members{state="left"}', lambda count: count == len(leaving))
        time.sleep(GRACE_S)
        yield "half leave"


def measure(folder, path, mocks, peers):
    """Returns {phase: {"http", "dns", "cpu", "memory"}} for one node program."""
    slowest_ms = {"http": PROCESSES.Value("d"), "dns": PROCESSES.Value("d")}
    results, cpu_before, dns_port = {}, 0, free_port()
    options = [*LASTING, "--write-wait", "none",  # mocks confirm too slowly for the local layout
               "--key-file", secret_file(folder / "key", mocks.key.hex()),
               "--dns", f"127.0.0.1:{dns_port}", "--orphan-grace", f"{GRACE_S}s"]  # fmt: skip
    with mocks.serving(), cluster_in(folder, options) as cluster, contextlib.ExitStack() as clients:
        cluster.program, cluster.name = path, DEFAULT_CLUSTER
        node = cluster.add("real", seeds=[mocks.seed])
        clients.enter_context(running(http_client, node.http, slowest_ms["http"]))
        clients.enter_context(running(dns_client, dns_port, slowest_ms["dns"]))
        for query in "", "?serving=true":
            clients.enter_context(running(watcher, node.http, query))
        for phase in phases(node, mocks, peers):
            time.sleep(SETTLE_S)
            wait_for(node, "synced", bool)  # a stall that has begun belongs to this phase
            cpu = cpu_seconds(node.process.pid)
            result = {"cpu": cpu - cpu_before, "memory": memory_bytes(node.process.pid) / 1e6}
            cpu_before = cpu
            for name, slowest in slowest_ms.items():
                with slowest.get_lock():
                    result[name], slowest.value = slowest.value, 0
            if phase is not None:
                results[phase] = result
                progress(f"{phase}: " + ", ".join(f"{k} {v:.2f}" for k, v in result.items()))
    return results


def measure_all(folder, paths, members, peers, layout):
    if os.geteuid() != 0:
        raise Missing("right to create a network namespace", command="only root has it")
    with own_loopback():
        run("ip", "route", "add", "local", PEER_NETWORK, "dev", "lo")
        mocks = mock_cluster(members, peers, layout)
        return [measure(folder, path, mocks, peers) for path in paths]


# --- Tables ---

FIGURES = {"http": "slowest HTTP lookup (ms)", "dns": "slowest DNS lookup (ms)",
           "cpu": "CPU time (s)", "memory": "memory (PSS, MB)"}  # fmt: skip


def overall(results, key):
    return (sum if key == "cpu" else max)(phase[key] for phase in results.values())


def rows(title, ours, theirs, rival, demands):
    for key, figure in FIGURES.items():
        for phase in ours:
            yield row(f"{title}, {phase}: {figure}", ours[phase][key], theirs[phase][key], rival)
        what = f"{title}, all phases: {figure}"
        yield row(what, overall(ours, key), overall(theirs, key), rival, demands.get(key, ""))


def beside_release(layout):
    def part(folder, _seconds):
        paths = programs().values()
        ours, theirs = measure_all(folder, paths, MEMBERS_COMPARED, PEERS, layout)
        demands = {"http": NO_HIGHER, "dns": NO_HIGHER}
        title = f"{MEMBERS_COMPARED:,} members, {layout}"
        return rows(title, ours, theirs, RIVAL, demands)

    return part


def growth(layout):
    def part(folder, _seconds):
        [small] = measure_all(folder, [NODE], MEMBERS_MAX // 10, PEERS // 10, layout)
        [large] = measure_all(folder, [NODE], MEMBERS_MAX, PEERS, layout)
        title = f"{MEMBERS_MAX:,} members, {layout}"
        return rows(title, large, small, "a tenth of the size", {"cpu": "ratio <= 15"})

    return part
