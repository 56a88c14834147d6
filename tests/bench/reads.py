# SPDX-License-Identifier: Apache-2.0
"""/discover, compared with a static file in nginx, etcd's range reads and Redis, for the same
peers.

Each server runs on the first core and the load on the second, with 64 keep-alive connections and
one request at a time on each. The servers take turns. nginx serves the bytes of our own answer from
a memory file system, to the same load generator (asker.c). etcd stores each peer's JSON under
/ARCHETYPE/ID, and is asked for that prefix over gRPC. Redis stores each peer's JSON as a key that
expires, like a peer, and the ids of an archetype in a set.

/discover returns the records of all live peers of an archetype, to a client that knows no ids. The
equivalent in Redis is `SORT set BY nosort GET peer:*`, so our target is relative to that. MGET and
HVALS are shown without a target, because they do less: MGET needs all ids, and the fields of a hash
cannot expire (Redis 7.0).
"""

import contextlib

from harness import wait_until
from loads import ask, grpc, redis
from measure import ROUNDS, column, helper_server, in_turns, median, progress, with_cpu
from nodes import LASTING, cluster_in, fill, registering, single_node
from rivals import Etcd, Nginx, Redis, memory_folder, optional
from table import row

COUNTS = (10, 100, 1000)
# Numbers of peers whose response can be sent with a single system call, as bare_server requires.
SENT_AT_ONCE = (10, 100)
TYPICAL = 100  # the size of the response in tests/bench/README.md
SECONDS = 2
WRITES_PER_S = 1000
TTL_S = 86400  # TTL of the Redis keys; longer than any run
# Required speed relative to etcd and Redis, by the number of peers in a response.
OF_ETCD = {10: 8, 100: 8, 1000: 8}
OF_REDIS = {10: 1.5, 100: 4, 1000: 5}


def path_of(count):
    return f"/discover?archetype=of-{count}"


def peers_in(answer, count):
    """Splits an answer into the records for etcd and Redis. Returns [(id, JSON)] with the same
    bytes."""
    pieces = answer.split(b'[{"peer_id":"', 1)[1].split(b'],"count"', 1)[0].split(b',{"peer_id":"')
    records = [b'{"peer_id":"' + piece for piece in pieces]
    if len(records) != count:
        raise RuntimeError(f"{len(records)} records in an answer of {count}")
    return [(record.split(b'"', 4)[3], record) for record in records]


def key_of(peer):
    return f"peer:{peer.decode()}"


def as_in_redis(peers, ids):
    """Yields the commands that store each peer as a key that expires, and the set `ids` of their
    ids."""
    for peer, record in peers:
        yield "SET", key_of(peer), record, "EX", TTL_S
        yield "SADD", ids, peer


def fill_rivals(node, count, etcd, store):
    peers = peers_in(node.get(path_of(count)).content, count)
    for peer, record in peers if etcd else ():
        etcd.put(b"/of-%d/%s" % (count, peer), record)
    if store:
        store.ask_all(as_in_redis(peers, f"of-{count}"))
        store.ask_all(("HSET", f"hash-{count}", peer, record) for peer, record in peers)


def speed_rows(what, results, rivals):
    """Makes the rows of the table. `rivals` is {name: (title, demand on the ratio of requests,
    demand on the ratio of the p99)}."""
    rows = []
    for name, (of, rate_demand, delay_demand) in rivals.items():
        ours, theirs = column(results, "here", "rps"), column(results, name, "rps")
        rows.append(row(f"{what} (requests/s)", ours, theirs, of, rate_demand))
        if delay_demand is not None:
            ours, theirs = column(results, "here", "p99_ms"), column(results, name, "p99_ms")
            rows.append(row(f"{what}, p99 (ms)", ours, theirs, of, delay_demand))
        if name in results and "cpu_us" in results[name][0]:
            ours, theirs = column(results, "here", "cpu_us"), column(results, name, "cpu_us")
            rows.append(row(f"{what}, CPU per request (us)", ours, theirs, of))
    return rows


def costed(process, url, seconds):
    return with_cpu(process.pid, lambda: ask(url, seconds))


def bare(body_bytes, seconds):
    """Measures the best that sockets allow: a server that answers with `body_bytes` bytes without
    parsing the request."""
    with helper_server("bare_server", body_bytes) as (pid, url):
        return with_cpu(pid, lambda: ask(f"{url}/", seconds))


def of_redis(store, seconds, *command):
    return with_cpu(store.process.pid, lambda: redis(store.port, seconds, command))


def whole_answers(folder, seconds, node, rivals, is_brief):
    """If `is_brief`, measures one size, and only what is equivalent to /discover."""
    rows, (nginx, etcd, store) = [], rivals
    for count in (TYPICAL,) if is_brief else COUNTS:
        body_bytes = len(node.get(path_of(count)).content)
        runs = {"here": lambda: costed(node.process, node.url(path_of(count)), seconds)}
        if count in SENT_AT_ONCE:
            runs["bare"] = lambda: bare(body_bytes, seconds)
        if nginx:
            runs["nginx"] = lambda: costed(nginx.process, nginx.url(f"/{count}.json"), seconds)
        if etcd:
            key = Etcd.range_of(b"/of-%d/" % count)
            url = etcd.url("/etcdserverpb.KV/Range")
            runs["etcd"] = lambda: grpc(folder, url, key, seconds, body_bytes * 9 // 10)
        if store:
            discovery = ("SORT", f"of-{count}", "BY", "nosort", "GET", key_of(b"*"))
            runs["redis"] = lambda: of_redis(store, seconds, *discovery)
        if store and not is_brief:
            answer = node.get(path_of(count)).content
            keys = [key_of(peer) for peer, _ in peers_in(answer, count)]
            runs["mget"] = lambda: of_redis(store, seconds, "MGET", *keys)
            runs["hash"] = lambda: of_redis(store, seconds, "HVALS", f"hash-{count}")
        results = in_turns(runs)
        progress(f"{count} peers, requests/s: {figures(results)}")
        shown = {
            "nginx": ("nginx, same bytes", "ratio >= 0.95", "ratio <= 1.2"),
            "etcd": ("etcd, gRPC range", f"ratio >= {OF_ETCD[count]}", None),
            "redis": ("Redis, SORT GET on a set", f"ratio >= {OF_REDIS[count]}", None),
        }
        if not is_brief:
            shown["mget"] = ("Redis, MGET of ids that one knows", "", None)
            shown["hash"] = ("Redis, HVALS of a hash that does not", "", None)
        if "bare" in results:
            shown["bare"] = ("minimal server, no parsing", "", None)
        rows += speed_rows(f"/discover with {count} peers, one core", results, shown)
        if "bare" in results:
            limit, theirs = column(results, "bare", "rps"), column(results, "redis", "rps")
            rows.append(row("  what sockets allow (requests/s)", limit, theirs, shown["redis"][0]))
    return rows


def figures(results):
    return ", ".join(f"{name} {median(column(results, name, 'rps')):,.0f}" for name in results)


def conditional(seconds, node):
    """Compares conditional requests that get a 304 with those that get the whole answer."""
    rows = []
    for count in COUNTS:
        url, etag = node.url(path_of(count)), node.get(path_of(count)).headers["ETag"]

        def unchanged():
            known = {"If-None-Match": etag}
            return with_cpu(node.process.pid, lambda: ask(url, seconds, known, status=304))

        results = in_turns({"here": unchanged, "full": lambda: costed(node.process, url, seconds)})
        for key, unit, demand in (("rps", "throughput (requests/s)", ""),
                                  ("cpu_us", "CPU (us)", "ratio <= 1")):  # fmt: skip
            ours, full = column(results, "here", key), column(results, "full", key)
            what = f"/discover with {count} peers, 304, {unit}"
            rows.append(row(what, ours, full, "whole answers", demand))
    return rows


def while_written(seconds, node):
    """Compares the speed of /discover with and without concurrent updates to the peers that it
    returns. Uses many short rounds, because the machine's speed changes within seconds by more than
    the difference to be measured."""
    rounds, seconds = 4 * ROUNDS, seconds / 4
    rows = []
    for count in COUNTS:

        def written():
            length = int(seconds) + 1
            with registering(node, count, count, WRITES_PER_S, length) as finish:
                seen = ask(node.url(path_of(count)), seconds)
                seen["written"] = finish()["rps"]
            return seen

        results = in_turns(
            {"here": written, "quiet": lambda: ask(node.url(path_of(count)), seconds)}, rounds
        )
        what = f"/discover with {count} peers, {WRITES_PER_S} registrations/s of them"
        ours, quiet = column(results, "here", "rps"), column(results, "quiet", "rps")
        rows.append(row(f"{what} (requests/s)", ours, quiet, "quiet", "ratio >= 0.8"))
        wanted = [WRITES_PER_S] * len(results["here"])
        rows.append(row("  registrations/s meanwhile", column(results, "here", "written"), wanted))
        progress(f"{count} peers, while written: {figures(results)}")
    return rows


@contextlib.contextmanager
def one_node(folder):
    with cluster_in(folder, LASTING) as cluster:
        node = single_node(cluster)
        for count in COUNTS:
            fill(node, count, count)
            wait_until(lambda: len(node.peers(archetype=f"of-{count}")) == count, 5, "all peers")
        yield node


def static_files(stack, node):
    """Saves the node's /discover responses as files in memory for nginx. Returns their folder."""
    root = memory_folder(stack)
    for count in COUNTS:
        (root / f"{count}.json").write_bytes(node.get(path_of(count)).content)
    return root


def reads(folder, seconds, is_brief=True):
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(one_node(folder))
        etcd, store = optional(stack, Etcd, folder), optional(stack, Redis, folder)
        nginx = optional(stack, Nginx, folder, static_files(stack, node))
        for count in COUNTS:
            fill_rivals(node, count, etcd, store)
        return whole_answers(folder, seconds or SECONDS, node, (nginx, etcd, store), is_brief)


def reads_sizes(folder, seconds):
    return reads(folder, seconds, is_brief=False)


def reads_304(folder, seconds):
    with one_node(folder) as node:
        return conditional(seconds or SECONDS, node)


def reads_written(folder, seconds):
    with one_node(folder) as node:
        return while_written(seconds or SECONDS, node)
