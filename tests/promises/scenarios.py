# SPDX-License-Identifier: Apache-2.0
"""Runs the scenarios that use the routes and WebSocket messages, each on a cluster of its own."""

from __future__ import annotations

import asyncio
import concurrent.futures
import pathlib
from typing import Any, Callable, Coroutine

import scenarios_connect as connect
import scenarios_jobs as jobs
import scenarios_other as other
import scenarios_public as public
from harness import Cluster, secret_file
from recorder import Recorder
from shape import Offer, merged

Scenario = Callable[[Recorder, Cluster], Coroutine[Any, Any, None]]

# Each scenario with its number of nodes. The first two mostly wait, for up to 12 s.
SCENARIOS = {
    connect.silence: 1, other.revival: 1, connect.leases: 1, connect.supervision: 1,
    connect.watches: 2, connect.messages: 1, connect.mailboxes: 1, connect.groups: 1,
    connect.moving: 2,
    jobs.over_websockets: 1, jobs.sent_ahead: 1, jobs.over_http: 1, jobs.urls: 1,
    jobs.lent_connections: 1, jobs.catalogue: 1, jobs.mcp: 1,
    other.discovery: 1, other.health: 1, other.history: 1, other.administration: 2,
    other.deleted_messages: 1, other.invitations: 1, other.peerjs: 1, other.y_webrtc: 1,
    other.tracker: 1, other.consul_catalogue: 1, other.strict_catalogue: 0, other.base_urls: 0,
    other.trystero: 1, other.containers: 1, public.visitors: 0, public.calls: 0, public.crowd: 0,
}  # fmt: skip
AT_ONCE = 5
OPTIONS = ["--probe-interval", "0.2", "--suspicion-min", "1"]


async def play(scenario: Scenario, record: Recorder, cluster: Cluster) -> str:
    """Returns "completed", or why the scenario stopped. The comparison then also reports everything
    that the scenario has not reached."""
    try:
        await scenario(record, cluster)
        return "completed"
    except Exception as error:  # a broken promise can cause any error
        return f"stopped by {error!r}".replace("|", "/")
    finally:
        record.close()


def run(scenario: Scenario, folder: pathlib.Path) -> Offer:
    folder.mkdir(parents=True)
    secrets = ["--key-file", secret_file(folder / "key", "5e" * 32 + "\n"),
               "--turn-secret-file", secret_file(folder / "turn", "secret")]  # fmt: skip
    cluster, record = Cluster(folder, OPTIONS + secrets), Recorder()
    try:
        cluster.start(SCENARIOS[scenario])
        outcome = asyncio.run(play(scenario, record, cluster))
    finally:
        cluster.close()
    return {"scenarios": {scenario.__name__: outcome}, "routes": record.routes,
            "websockets": record.sockets}  # fmt: skip


def take(folder: pathlib.Path) -> Offer:
    found: Offer = {}
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        for part in pool.map(lambda each: run(each, folder / each.__name__), SCENARIOS):
            found = merged(found, part)
    return found
