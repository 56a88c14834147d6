# SPDX-License-Identifier: Apache-2.0
"""Ten thousand open event streams at one node, with a hundred changes a second."""

import contextlib
import json
import pathlib
import subprocess
import time

from measure import cpu_seconds, helper, memory_bytes, progress
from nodes import ACCUSATIONS, cluster_in, worst_states
from table import row

WATCHERS = 10000
RATE = 100


def threads_of(pid):
    """Returns the CPU seconds of each thread, by name."""
    found = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        fields = (task / "stat").read_text().rsplit(")", 1)
        name = fields[0].split("(", 1)[1]
        found[name] = found.get(name, 0) + sum(int(f) for f in fields[1].split()[11:13]) / 100
    return found


@contextlib.contextmanager
def watchers(node, seconds):
    """Runs the program that opens the streams. The block starts when each has its snapshot. The
    program continues after a line on its input."""
    command = [helper("watchers"), *node.http.rsplit(":", 1), WATCHERS, RATE, seconds]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(list(map(str, command)), **pipes) as load:
        try:
            assert load.stdout.readline() == "ready\n"
            yield load
        finally:
            load.kill()


def watch(folder, seconds):
    """Measures a node with many open event streams. It is in a cluster of three, so that its
    failure detector runs under this load."""
    seconds = int(seconds or 20)
    room = str(WATCHERS * 14 // 10)
    options = ["--http-connections", room, "--http-connections-per-address", room]
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(cluster_in(folder, options))
        node = cluster.start(3)[0]
        pid = node.process.pid
        node.register("a-peer")
        time.sleep(2)  # wait until join traffic has died down
        accusations, before = cluster.metric(ACCUSATIONS), memory_bytes(pid)
        started = time.monotonic()
        load = stack.enter_context(watchers(node, seconds))
        opened_s = time.monotonic() - started
        progress(f"{WATCHERS} watchers have their snapshot after {opened_s:.1f} s")
        assert node.metric("aurora_http_watchers") == WATCHERS
        idle = memory_bytes(pid) - before
        threads, cpu, own_cpu = threads_of(pid), cpu_seconds(pid), cpu_seconds(load.pid)
        load.stdin.write("go\n")
        load.stdin.flush()
        began = time.monotonic()
        worst = worst_states(cluster, lambda: time.monotonic() > began + seconds)
        took_s = time.monotonic() - began
        http = (threads_of(pid)["aurora-http"] - threads["aurora-http"]) / took_s
        cpu, own_cpu = cpu_seconds(pid) - cpu, cpu_seconds(load.pid) - own_cpu
        busy = memory_bytes(pid) - before
        seen = json.loads(load.stdout.readline())
        progress(f"{seen}; the load generator took {own_cpu / took_s:.2f} cores")
        accusations = cluster.metric(ACCUSATIONS) - accusations
    what, all_of_them = f"{WATCHERS} watchers, {RATE} changes/s", "all of them"
    in_time, in_the_end = seen["delivered_in_time"] / seconds, seen["delivered"]
    return [
        row(f"{what}: all opened with their snapshot, s", opened_s),
        row(f"{what}: memory of the node per idle watcher (PSS), B", idle / WATCHERS),
        row(f"{what}: the same while changes come, B", busy / WATCHERS),
        row(f"{what}: events delivered/s", in_time, RATE * WATCHERS, all_of_them),
        row(f"{what}: events delivered in the end", in_the_end, seen["changes"] * WATCHERS,
            all_of_them),
        row(f"{what}: bytes sent, MB/s", seen["bytes"] / 1e6 / seconds),
        row(f"{what}: change to receipt, median, ms", seen["p50_ms"]),
        row(f"{what}: change to receipt, p99, ms", seen["p99_ms"]),
        row(f"{what}: change to receipt, worst, ms", seen["worst_ms"]),
        row(f"{what}: registration beside it, worst, ms", seen["answer_worst_ms"]),
        row(f"{what}: CPU of the node, cores", cpu / took_s),
        row(f"{what}: of this its HTTP thread", http),
        row(f"{what}: watchers that lost their stream", seen["gone"]),
        row(f"{what}: accusations made", accusations),
        row(f"{what}: members seen other than alive, at worst", worst),
    ]
