# SPDX-License-Identifier: Apache-2.0
"""Ten thousand open event streams at one node, with a hundred changes a second."""

import contextlib
import json
import pathlib
import subprocess
import time

from beside_releases import NO_HIGHER, RIVAL, programs
from harness import NODE
from measure import cpu_seconds, helper, memory_bytes, progress
from nodes import ACCUSATIONS, cluster_in, worst_states
from table import row

WATCHERS = 10000
RATE = 100
SECONDS = 4
ROUNDS = 3
WHAT = f"{WATCHERS:,} watchers, {RATE} changes per second"


def kernel_and_user_ticks(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return int(fields[12]), int(fields[11])


@contextlib.contextmanager
def watchers(address, seconds):
    """Runs the program that opens the streams. The block starts when each has its snapshot. The
    program continues after a line on its input."""
    command = [helper("watchers"), *address.rsplit(":", 1), WATCHERS, RATE, seconds]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(list(map(str, command)), **pipes) as load:
        try:
            assert load.stdout.readline() == "ready\n"
            yield load
        finally:
            load.kill()


def go(load):
    load.stdin.write("go\n")
    load.stdin.flush()


def of_node(folder, path, seconds):
    """Measures a node with many open event streams. It is in a cluster of three, so that its
    failure detector runs under this load."""
    room = str(WATCHERS * 14 // 10)
    options = ["--http-connections", room, "--http-connections-per-address", room]
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(cluster_in(folder, options))
        cluster.program = path
        node = cluster.start(3)[0]
        pid = node.process.pid
        node.register("a-peer")
        time.sleep(2)  # wait until join traffic has died down
        accusations, before = cluster.metric(ACCUSATIONS), memory_bytes(pid)
        started = time.monotonic()
        load = stack.enter_context(watchers(node.http, seconds))
        opened_s = time.monotonic() - started
        progress(f"{WATCHERS} watchers have their snapshot after {opened_s:.1f} s")
        assert node.metric("aurora_http_watchers") == WATCHERS
        idle = memory_bytes(pid) - before
        ticks, cpu, own_cpu = kernel_and_user_ticks(pid), cpu_seconds(pid), cpu_seconds(load.pid)
        go(load)
        began = time.monotonic()
        worst = worst_states(cluster, lambda: time.monotonic() > began + seconds)
        took_s = time.monotonic() - began
        kernel, user = (now - then for now, then in zip(kernel_and_user_ticks(pid), ticks))
        cpu, own_cpu = cpu_seconds(pid) - cpu, cpu_seconds(load.pid) - own_cpu
        busy = memory_bytes(pid) - before
        seen = json.loads(load.stdout.readline())
        progress(f"{seen}; the load generator took {own_cpu / took_s:.2f} cores")
        accusations = cluster.metric(ACCUSATIONS) - accusations
    return {
        **seen,
        "opened_s": opened_s,
        "idle_bytes": idle / WATCHERS,
        "busy_bytes": busy / WATCHERS,
        "cores": cpu / took_s,
        "event_ns": cpu * 1e9 / seen["delivered_in_time"],
        "kernel_percent": 100 * kernel / (kernel + user),
        "worst_states": worst,
        "accusations": accusations,
    }


def of_bare_sender(event_bytes, seconds):
    """Measures bare_sender.c, whose only cost is that of the kernel."""
    command = [helper("bare_sender"), str(event_bytes)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        with watchers(f"127.0.0.1:{int(server.stdout.readline())}", seconds) as load:
            go(load)
            return json.loads(load.stdout.readline())


def by_key(runs):
    return {key: [run[key] for run in runs] for key in runs[0]}


def watch(folder, seconds):
    """The senders take turns, because the delay of a single run varies by half."""
    seconds = int(seconds or SECONDS)
    runs = []
    for _ in range(ROUNDS):
        one = of_node(folder, NODE, seconds)
        runs.append((one, of_bare_sender(one["bytes"] // one["delivered"], seconds)))
    ours, bare = map(by_key, zip(*runs))
    return [
        row(f"{WHAT}: median delay (ms)", ours["p50_ms"], bare["p50_ms"], "send-only loop"),
        row(f"{WHAT}: p99 delay (ms)", ours["p99_ms"], bare["p99_ms"], "send-only loop"),
        row(f"{WHAT}: memory per idle watcher (PSS, bytes)", ours["idle_bytes"]),
    ]


def beside_release(folder, seconds):
    seconds = int(seconds or SECONDS)
    paths = programs().values()
    runs = [[of_node(folder, path, seconds) for path in paths] for _ in range(ROUNDS)]
    ours, old = map(by_key, zip(*runs))

    def compared(title, key, demand=""):
        return row(f"{WHAT}: {title}", ours[key], old[key], RIVAL, demand)

    def never(title, key):
        return row(f"{WHAT}: {title}", max(ours[key]), max(old[key]), RIVAL, "value <= 0")

    return [
        compared("median delay (ms)", "p50_ms", NO_HIGHER),
        compared("p99 delay (ms)", "p99_ms"),
        compared("longest delay (ms)", "worst_ms"),
        compared("node CPU usage (cores)", "cores"),
        compared("CPU time per delivered event (ns)", "event_ns"),
        compared("share of CPU time spent in the kernel (%)", "kernel_percent"),
        compared("time to open all streams (s)", "opened_s"),
        compared("memory per idle watcher (PSS, bytes)", "idle_bytes"),
        compared("memory per busy watcher (PSS, bytes)", "busy_bytes"),
        compared("slowest registration (ms)", "answer_worst_ms"),
        row(f"{WHAT}: events delivered", sum(ours["delivered"]), sum(ours["changes"]) * WATCHERS,
            "all"),
        never("watchers that lost their stream", "gone"),
        never("accusations made", "accusations"),
        never("peak number of members not seen as alive", "worst_states"),
    ]
