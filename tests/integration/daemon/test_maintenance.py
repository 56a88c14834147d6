# SPDX-License-Identifier: Apache-2.0
"""Clients do not notice when nodes are drained and restarted."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import json
import pathlib
import subprocess
import threading
import time
from typing import Any, Iterator, List

import pytest
import requests
import websockets

import harness
import maintenance
import python_stage  # noqa: F401  (makes aurora_p2p importable)
from aurora_p2p import AuroraP2PClient, AuroraUnavailable
from cpu_share import ONE_AT_A_TIME, larger_cpu_share
from harness import wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


@ONE_AT_A_TIME
def test_clients_of_all_kinds_notice_no_restart(tmp_path: pathlib.Path) -> None:
    """Clients rightly give up on a node that gets no CPU for 2 s."""
    cluster = maintenance.started(tmp_path, 3, "--log-level", "debug")
    try:
        with larger_cpu_share():
            faults = maintenance.restart_all(cluster, 100, print)
    finally:
        cluster.close()
        for node in cluster.nodes:  # only the debug level has `peer.down`, with the reason
            lines = [line for line in node.log().splitlines()
                     if " debug " not in line or " peer.down: " in line]  # fmt: skip
            print(f"--- log of {node.name}", *lines, sep="\n")
    assert faults.lines == []


# --- aurora drain ---


def drained(node: Any, *words: str) -> float:
    """Drains the node. Returns how many seconds that took."""
    began = time.monotonic()
    said = harness.aurora("drain", "--data", str(node.data), *words)
    assert "stay listed for 90 s" in said and node.process.wait(5) == 0
    return time.monotonic() - began


def test_load_balancers_have_time_to_notice_where_there_are_some(cluster: Any) -> None:
    asked, alone = cluster.start(2)
    assert asked.get("/ready").ok
    draining = threading.Thread(target=drained, args=(asked, "--notice", "3"))
    draining.start()
    wait_until(lambda: asked.get("/ready").json().get("reason") == "leaving", 3, "it says so")
    assert asked.register("p").ok, "until they have noticed, clients still come"
    draining.join(10)
    assert not asked.is_running()
    assert alone.peers().keys() == {"p"}
    assert drained(alone) < 3, "nobody has asked it"


def test_a_signal_ends_the_notice(node: Any) -> None:
    draining = threading.Thread(target=drained, args=(node, "--notice", "60"))
    draining.start()
    wait_until(lambda: node.get("/ready").status_code == 503, 5, "the notice has begun")
    assert node.stop() == 0
    draining.join(10)


class Worker:
    """A client that sends the first parts of each answer, and waits for the test's permission to
    send the rest."""

    def __init__(self, node: Any, *first: str) -> None:
        self.first = first
        self.begun = threading.Semaphore(0)
        self.may_end = threading.Event()
        self.client = AuroraP2PClient(node.url(""), "w", port=0, archetypes=["slow"])
        self.client.answer(self.work, jobs=3)

    def work(self, _data: Any) -> Iterator[str]:
        yield from self.first
        self.begun.release()
        self.may_end.wait()
        yield "b"

    def has_begun(self) -> bool:
        return self.begun.acquire(timeout=20)

    def close(self) -> None:
        self.may_end.set()
        self.client.close()


def ask(node: Any, query: str = "") -> requests.Response:
    url = node.url(f"/v1/ask?archetype=slow&wait=true{query}")
    return requests.post(url, timeout=30)


def test_clients_get_the_answers_to_their_jobs_before_they_are_sent_away(cluster: Any) -> None:
    leaving, other = cluster.start(2)
    requester = contextlib.closing(AuroraP2PClient(leaving.url(""), auto_register=False))
    pool = concurrent.futures.ThreadPoolExecutor()
    with pool, contextlib.closing(Worker(other, "a")) as worker, requester as client:
        whole = pool.submit(ask, leaving)
        assert worker.has_begun()
        each, connected = pool.submit(ask, leaving, "&to=all"), pool.submit(client.ask, "slow")
        assert worker.has_begun() and worker.has_begun()
        command = [str(harness.BUILD / "aurora"), "drain", "--data", str(leaving.data)]
        with subprocess.Popen([*command, "--notice", "0"], stderr=subprocess.PIPE) as draining:
            assert draining.stderr is not None and b"and 3 jobs" in draining.stderr.readline()
            worker.may_end.set()
            assert whole.result(20).text == "ab" and connected.result(20) == "ab"
            *_, count = parts = [json.loads(line) for line in each.result(20).text.splitlines()]
            assert count == {"answers": 1} and {"from": "w", "data": "b"} in parts
            assert draining.wait(20) == 0


@pytest.mark.parametrize("is_signal", [True, False])
def test_who_waits_for_too_long_is_told_that_no_answer_came(cluster: Any, is_signal: bool) -> None:
    leaving, other = cluster.start(2)
    pool = concurrent.futures.ThreadPoolExecutor()
    with pool, contextlib.closing(Worker(other)) as worker:
        asked = pool.submit(ask, leaving)
        assert worker.has_begun()
        if is_signal:
            assert leaving.stop(timeout_s=20) == 0
        else:
            harness.run(harness.AURORA, "drain", "--data", leaving.data, "--wait", "0", timeout=20)
        assert asked.result(20).status_code == 504 and asked.result().json()["outcome"] == "lost"
        assert "this node stopped before the response" in asked.result().json()["error"]
    (line,) = leaving.said("drain.cut_off")
    assert "jobs=1" in line


# --- Messages that a stopping node has not read ---


class Leaving:
    """Imitates a node that is stopping: closes a WebSocket with `code` as soon as a message arrives
    on it."""

    def __init__(self, code: int) -> None:
        self.code = code
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        serving = asyncio.run_coroutine_threadsafe(self.start(), self.loop)
        self.url = f"http://127.0.0.1:{serving.result(10).sockets[0].getsockname()[1]}"

    async def start(self) -> Any:
        return await websockets.serve(self.serve, "127.0.0.1", 0)

    async def serve(self, connection: Any) -> None:
        async for text in connection:
            if json.loads(text)["type"] == "send":
                await connection.close(self.code, "this node is stopping")
                return
            await connection.send('{"type":"registered","ttl_expires":"","call_reports":true}')


@pytest.fixture
def clients() -> Iterator[List[AuroraP2PClient]]:
    made: List[AuroraP2PClient] = []
    yield made
    for client in made:
        client.close()


@pytest.mark.parametrize("code, is_repeated", [(1012, True), (1001, False)])
def test_only_what_was_not_heard_is_said_again(
    node: Any, clients: List[AuroraP2PClient], code: int, is_repeated: bool
) -> None:
    heard: List[Any] = []
    for name in ("from", "to"):
        clients.append(AuroraP2PClient(node.url(""), name, port=0, address="127.0.0.1"))
    sender, receiver = clients
    receiver.on("message", lambda _sender, data: heard.append(data))
    receiver.start_heartbeat()
    wait_until(lambda: receiver._life.keeper.connection is not None, 5, "it can be written to")
    sender._nodes.urls.insert(0, Leaving(code).url)
    if is_repeated:
        sender.send("to", "hello")
        wait_until(lambda: heard == ["hello"], 5, "it has arrived")
    else:
        with pytest.raises(AuroraUnavailable, match="stopping"):
            sender.send("to", "hello")
