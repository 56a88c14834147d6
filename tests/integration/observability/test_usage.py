# SPDX-License-Identifier: Apache-2.0
"""GET /v1/usage tells administrators who uses a node, what its workers did, and for whom messages
wait. GET /v1/jobs lists the jobs that wait."""

from __future__ import annotations

import threading
from typing import Any, Iterator

import pytest
import requests

import harness
from aurora_p2p import AuroraError
from python_stage import clients_with

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

SOON_S = 10


@pytest.fixture
def made() -> Iterator[Any]:
    with clients_with(port=0, address="127.0.0.1") as make:
        yield make


def test_administrators_see_who_uses_a_node(cluster: Any, made: Any, tmp_path: Any) -> None:
    keys = harness.secret_file(tmp_path / "keys", harness.aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys])
    token = harness.aurora("token", "new", "--data", node.data, "--can", "admin", "--name", "ops")
    assert node.get("/v1/usage").status_code == 401

    worker = made([node], "bob", archetypes=["echo"])

    @worker.answer
    def echo(data: Any) -> Any:
        if data == "broken":
            raise RuntimeError("out of paper")
        return data

    requester = made([node], auto_register=False)
    assert requester.ask("echo", 1, wait=True) == 1
    with pytest.raises(AuroraError):
        requester.ask("echo", "broken", wait=True)
    node.register("kai")
    assert node.session.delete(node.url("/v1/peers/kai"), timeout=SOON_S).ok
    for text in ("one", "two"):
        assert node.post("/v1/peers/kai/messages", text).ok

    def usage() -> Any:
        return node.get("/v1/usage", headers={"X-Api-Key": token}).json()

    def has_all() -> Any:
        """The node samples only one request in 16, so poll until one of these polls is counted."""
        return [one for one in usage()["clients"] if one["token"] == "ops"]

    ((client,), _) = harness.wait_until(has_all, SOON_S, "an administrator's requests")
    assert client["address"] == "127.0.0.1" and client["requests"] >= 16
    said = usage()
    assert [(job["peer_id"], job["state"]) for job in said["jobs"]] == [
        ("bob", "failed"),
        ("bob", "answered"),
    ]
    assert [(one["to"], one["waiting"]) for one in said["messages"]] == [("kai", 2)]


def test_waiting_jobs_are_listed_without_what_they_say(cluster: Any, made: Any) -> None:
    node = cluster.add("n0")
    path = "/v1/jobs?limit=1"

    def ask(way: str) -> threading.Thread:
        """Submits a job from a new thread. The job waits until a peer can take it."""
        url = node.url(f"{way}wait=1&from=mia")
        more = {"data": "a secret", "timeout": 60}
        thread = threading.Thread(target=requests.post, args=(url,), kwargs=more, daemon=True)
        thread.start()
        return thread

    assert node.get(path).json() == {"jobs": [], "count": 0, "cursor": None}
    first = ask("/v1/ask?archetype=echo&")
    harness.wait_until(lambda: node.get(path).json()["count"] == 1, SOON_S, "the first waits")
    second = ask("/v1/peers/bob/ask?")
    harness.wait_until(lambda: node.get(path).json()["count"] == 2, SOON_S, "the second, too")

    page = node.get(path)
    (job,) = page.json()["jobs"]
    assert (job["from"], job["query"], job["address"]) == ("mia", "archetype=echo", "127.0.0.1")
    assert "secret" not in page.text
    rest = node.get(f"{path}&cursor={page.json()['cursor']}").json()
    assert [one["to"] for one in rest["jobs"]] == ["bob"] and rest["cursor"] is None
    assert rest["jobs"][0]["since"] >= job["since"]

    for wrong in ("limit=0", "limit=1001", "cursor=x", "since=1"):
        answer = node.get(f"/v1/jobs?{wrong}")
        name = "unknown query parameter" if wrong == "since=1" else wrong.split("=", maxsplit=1)[0]
        assert answer.status_code == 400 and answer.json()["error"].startswith(name)

    worker = made([node], "bob", archetypes=["echo"])
    worker.answer(lambda data: data)
    for thread in (first, second):
        thread.join(SOON_S)
    assert node.get(path).json()["count"] == 0


def test_without_a_key_file_the_nodes_own_machine_sees_who_uses_it(cluster: Any) -> None:
    """Without a key file, a node shows its usage only to clients on its own machine, even if it
    listens on all addresses and allows all origins."""
    node = cluster.add("n0", ["--http", "0.0.0.0:0", "--cors-origin", "*"])
    assert node.get("/v1/usage").json()["since"] > "2026", "also before the first request counts"
    for path in ("/v1/usage", "/v1/jobs"):
        assert node.get(path).status_code == 200
        for name, value in {
            "Origin": "https://evil.example",
            "Sec-Fetch-Site": "cross-site",
            "Host": "evil.example",
            "X-Forwarded-For": "192.0.2.7",
        }.items():
            answer = node.get(path, headers={name: value})
            assert answer.status_code == 401, name
