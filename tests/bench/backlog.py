# SPDX-License-Identifier: Apache-2.0
"""Measures how long a backlog of queued messages takes to reach a recipient at another node, and
how long a sender waits for `delivered`. Both are compared with the last release."""

import statistics
import time

from harness import wait_until
from measure import in_turns
from nodes import cluster_in
from releases import PREVIOUS, TODAY, program
from table import row

BACKLOG = 1000
ROUNDS = 3
SENDS = 50
TEXT = "x" * 100
MAILBOX = "/v1/peers/kai/messages"


def send(node, number, state):
    response = node.post(MAILBOX + "?from=mia", [number, TEXT])
    assert response.json().get("state") == state, response.text
    return response.json()["message"]


def one_round(folder, release):
    """Returns the seconds until the last message is read, the number of reads, and the median
    seconds of a later request that sends a message."""
    with cluster_in(folder) as cluster:
        cluster.program = program(release, is_optimised=True)
        origin, home = cluster.start(2)
        origin.register("kai")
        origin.session.delete(origin.url("/v1/peers/kai"), timeout=5)
        wait_until(lambda: "kai" not in home.peers(), 5, "kai is offline")
        for number in range(BACKLOG):
            last = send(origin, number, "waiting")
        received, reads, begun = [], 0, time.monotonic()
        while len(received) < BACKLOG:
            page = home.get(MAILBOX + "?wait=3").json()["messages"]
            assert page, f"only {len(received)} messages have arrived"
            received += [message["data"][0] for message in page]
            reads += 1
        seconds = time.monotonic() - begun
        assert received == list(range(BACKLOG))
        path = f"/v1/messages/{last}"  # until it is read, the sender's share of the mailbox is full
        wait_until(lambda: origin.get(path).json()["state"] == "read", 5, "the origin knows it")
        waits = []
        for number in range(SENDS):
            begun = time.monotonic()
            send(origin, number, "delivered")
            waits.append(time.monotonic() - begun)
        return seconds, reads, statistics.median(waits)


def backlog(folder, _seconds):
    seen = in_turns(
        {"ours": lambda: one_round(folder, TODAY), "old": lambda: one_round(folder, PREVIOUS)},
        ROUNDS,
    )

    def column(at, factor=1):
        return [[one[at] * factor for one in seen[who]] for who in ("ours", "old")]

    of = f"release {PREVIOUS.version}"
    what = "time to deliver 1,000 queued messages to another node"
    return [
        row(f"{what} (s)", *column(0), of, demand="value <= 1"),
        row(f"{what} (number of reads)", *column(1), of, demand="value <= 1"),
        row("time to deliver a message to a mailbox on another node (ms)", *column(2, 1e3), of),
    ]
