# SPDX-License-Identifier: Apache-2.0
"""Whatever process dies, each job has one outcome before its deadline. test_jobs.c checks exact
times."""

from __future__ import annotations

import signal
import sys
import time
from concurrent.futures import Future
from datetime import datetime
from typing import Any, Callable, Dict, Iterator, List, Tuple

import pytest

from dialogue import Program
from harness import Cluster, Node, aurora, wait_until
from python_stage import CLIENT, aside, clients_with
from aurora_p2p import AuroraP2PClient, AuroraRefused

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

SOON_S = 20
# Maximum time from a worker's death until another worker has done its jobs, or they are reported as
# lost. The docs promise 0.1 s. Waiting for the dead worker's peer to expire would take longer than
# this.
AT_ONCE_S = 2
WORKER = """
import sys, threading
from aurora_p2p import AuroraP2PClient
client = AuroraP2PClient(sys.argv[1], "bob", 0, ["a"], address="127.0.0.1")
begun, end = {"who"}, threading.Event()
@client.answer(jobs=2)
def work(data):
    if data not in begun:
        begun.add(data)
        print("begins", data, flush=True)
        end.wait()
    return "bob"
sys.stdin.readline()
end.set()
sys.stdin.read()
"""


class Deaths:
    """Two workers and a requester. bob is a process connected to n1 that finishes no new job until
    told to. eve is connected to n2 and answers immediately. The requester uses n0, or n2 when n0 is
    gone, and sends its jobs with a routing `key` that selects bob."""

    def __init__(self, nodes: List[Node], make: Callable[..., AuroraP2PClient]) -> None:
        self.nodes = nodes
        self.done: Dict[Any, float] = {}  # when the worker eve finished each job
        self.bob = Program(
            sys.executable, "-c", WORKER, nodes[1].url(""), env={"PYTHONPATH": str(CLIENT)}
        )
        make(nodes[2:], "eve", archetypes=["a"]).answer(self._work, jobs=8)
        self.requester = make([nodes[0], nodes[2]], auto_register=False)
        wait_until(lambda: len(nodes[0].peers()) == 2, SOON_S, "both are there")
        keys = (f"customer {n}" for n in range(100))
        self.key = next(key for key in keys if self.requester.ask("a", "who", key=key) == "bob")
        self.ended_before = nodes[0].metric("aurora_jobs_total")

    def _work(self, data: Any) -> str:
        self.done[data] = time.monotonic()
        return "eve"

    def ask(self, name: str, **options: Any) -> Future[Tuple[str, float]]:
        """Sends a job. Returns a Future of (its outcome, the monotonic time when it ended)."""

        def outcome() -> Tuple[str, float]:
            try:
                answer = self.requester.ask("a", name, key=self.key, **options)
            except AuroraRefused as error:
                answer = error.outcome
            return answer, time.monotonic()

        return aside(outcome)

    def begin(self, **options: Any) -> Dict[str, Future[Tuple[str, float]]]:
        """Starts three jobs. bob has begun the first two, and the third waits for him."""
        jobs = {"once": self.ask("once", **options)}
        self.bob.says("begins once")
        jobs["again"] = self.ask("again", repeat=True, **options)
        self.bob.says("begins again")
        jobs["waits"] = self.ask("waits", **options)
        wait_until(lambda: self.nodes[1].metric("aurora_jobs_waiting"), SOON_S, "it waits")
        return jobs

    def each_ended_once(self) -> bool:
        count = self.nodes[0].metric("aurora_jobs_total") - self.ended_before
        return count == 3 and self.nodes[0].metric("aurora_jobs_open") == 0


@pytest.fixture
def deaths(cluster: Cluster) -> Iterator[Deaths]:
    with clients_with(port=0, address="127.0.0.1") as make:
        made = Deaths(cluster.start(3), make)
        yield made
        made.bob.close()


def outcomes(jobs: Dict[str, Future[Tuple[str, float]]]) -> Dict[str, str]:
    return {name: job.result(60)[0] for name, job in jobs.items()}


def test_jobs_of_a_killed_worker_are_with_others_at_once(deaths: Deaths) -> None:
    jobs = deaths.begin()
    killed = time.monotonic()
    deaths.bob.process.kill()
    assert outcomes(jobs) == {"once": "lost", "again": "eve", "waits": "eve"}
    times = [jobs["once"].result()[1], deaths.done["again"], deaths.done["waits"]]
    print("after", [f"{at - killed:.3f} s" for at in times])
    assert max(times) - killed < AT_ONCE_S and deaths.each_ended_once()


def test_jobs_at_a_killed_node_are_with_others(deaths: Deaths) -> None:
    jobs = deaths.begin()
    deaths.nodes[1].kill()
    assert outcomes(jobs) == {"once": "lost", "again": "eve", "waits": "eve"}
    assert deaths.each_ended_once()


def test_a_requester_whose_node_is_killed_asks_again_only_for_what_may_be_repeated(
    deaths: Deaths,
) -> None:
    jobs = deaths.begin()
    deaths.nodes[0].kill()
    deaths.bob.tell("end them")
    assert outcomes(jobs) == {"once": "lost", "again": "bob", "waits": "lost"}


def test_a_silent_worker_costs_no_more_than_the_deadline(deaths: Deaths) -> None:
    jobs = deaths.begin(timeout=2)
    deaths.bob.process.send_signal(signal.SIGSTOP)
    assert outcomes(jobs) == {"once": "lost", "again": "lost", "waits": "busy"}
    assert deaths.each_ended_once()
    wait_until(lambda: not deaths.nodes[1].metric("aurora_jobs_running"), SOON_S, "it is cut off")


def test_a_worker_whose_jobs_never_end_is_unhealthy_until_it_does_one(deaths: Deaths) -> None:
    node = deaths.nodes[0]

    def health() -> object:
        return node.get("/v1/peers/bob").json().get("health")

    jobs = deaths.begin(timeout=2)
    assert outcomes(jobs) == {"once": "lost", "again": "lost", "waits": "busy"}
    wait_until(lambda: health() == "unhealthy", SOON_S, "its silence is a failure")
    assert "did not finish them in time" in aurora("--node", node.url(""), "why", "bob")
    deaths.bob.tell("end them")
    assert deaths.ask("more").result(60)[0] == "bob"
    wait_until(lambda: health() == "unknown", SOON_S, "it works again")


def test_no_job_is_refused_while_its_only_worker_changes_nodes(cluster: Cluster) -> None:
    nodes = cluster.start(3)
    with clients_with(port=0, address="127.0.0.1") as make:
        make(nodes[1:], "bob", archetypes=["a"]).answer(lambda data: data)
        requester = make(nodes[:1], auto_register=False)
        assert requester.ask("a", "are you there?", wait=True) == "are you there?"
        ends = aside(lambda: aurora("drain", "--data", str(nodes[1].data)))
        answered = 0
        while not ends.done() or answered < 100:
            assert requester.ask("a", answered) == answered
            answered += 1
    print(answered, "answered")


def test_stopping_node_stays_a_member_while_its_worker_moves(cluster: Cluster) -> None:
    """A job that crosses the node's departure is lost, which the test above sees only by chance."""
    nodes = cluster.start(2)
    with clients_with(port=0, address="127.0.0.1") as make:
        make(nodes, "bob", archetypes=["a"]).answer(lambda data: data)
        assert make(nodes[1:], auto_register=False).ask("a", 1, wait=True) == 1
        assert nodes[0].stop(SOON_S) == 0
    wait_until(lambda: nodes[1].said("member.left"), SOON_S, "the node has left")
    lines = nodes[0].said("leaving")[0], nodes[1].said("member.left")[0]
    began, left = (datetime.fromisoformat(line.split("Z")[0]) for line in lines)
    assert (left - began).total_seconds() > 0.4
