# SPDX-License-Identifier: Apache-2.0
"""Which workers and model servers the query of a job selects, and at which address."""

from __future__ import annotations

import contextlib
from typing import Iterator

import pytest

from harness import Cluster, Node, aurora, wait_until
from model_server import model_server, serving
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


@contextlib.contextmanager
def worker(node: Node, peer_id: str, *words: str) -> Iterator[None]:
    with Running([node], "serve", "--id", peer_id, *words):
        wait_until(lambda: node.post(f"/v1/peers/{peer_id}/ask", {}).ok, 15, "it accepts jobs")
        yield


def worker_for(node: Node, query: str) -> str | int:
    """Sends a job. Returns the worker's id, or the status of the error."""
    response = node.post(f"/v1/ask?{query}", {})
    return response.headers.get("Aurora-Peer", response.status_code)


def test_job_for_a_model_reaches_its_server(node: Node) -> None:
    with model_server("llama") as server, serving(node, "pc", server.url, "--archetype", "gpu"):
        for query in ("archetype=llama", "archetype=gpu&archetype=llama",
                      "archetype=llama&key=k&archetype=gpu&wait=true"):  # fmt: skip
            assert worker_for(node, query) == "pc", query
        assert worker_for(node, "archetype=llama&exclude=pc") == 404
        aurora("--node", node.http, "ask", "llama", "hello")


def test_model_takes_no_jobs_of_a_worker_that_is_away(node: Node) -> None:
    with worker(node, "kai", "--archetype", "other", "--archetype", "review", "--", "cat"):
        pass
    wait_until(lambda: "kai" not in node.peers(), 20, "the worker has gone")
    for _ in range(2):
        with model_server("llama", "review") as server:
            with serving(node, "pc", server.url, "--archetype", "gpu"):
                assert worker_for(node, "archetype=llama") == "pc"
                for query in ("", "archetype=llama&", "archetype=gpu&archetype=llama&"):
                    assert worker_for(node, f"{query}archetype=review") == 404, query
        node.replace(node.program).wait_converged()


def test_model_takes_no_jobs_of_a_worker_whose_id_is_used_again(node: Node) -> None:
    with model_server("review") as server, serving(node, "pc", server.url, "--archetype", "gpu"):
        with worker(node, "kai", "--archetype", "review", "--", "cat"):
            pass
        wait_until(lambda: "kai" not in node.peers(), 20, "the worker has gone")
        assert node.get("/v1/peers/kai/messages?peek=true").ok
        wait_until(lambda: "kai" in node.peers(), 20, "the reader is listed")
        assert worker_for(node, "archetype=review") == 404
        with worker(node, "kai", "--archetype", "other", "--", "cat"):
            assert worker_for(node, "archetype=review") == 404
        wait_until(lambda: "kai" not in node.peers(), 20, "the second worker has gone")
        assert worker_for(node, "archetype=review") == 404


def test_model_takes_no_jobs_from_a_node_that_missed_the_worker(cluster: Cluster) -> None:
    first = cluster.start(1)[0]
    with model_server("llama", "review") as server:
        with serving(first, "pc", server.url, "--archetype", "gpu"):
            assert worker_for(first, "archetype=review") == "pc"  # the node caches this match
            with worker(first, "kai", "--archetype", "review", "--", "cat"):
                pass
            wait_until(lambda: "kai" not in first.peers(), 20, "the worker has gone")
            late = cluster.add("late")
            wait_until(lambda: worker_for(late, "archetype=llama") == "pc", 20, "it has joined")
            wait_until(lambda: worker_for(late, "archetype=review") == 404, 5, "it is refused")
            assert worker_for(late, "archetype=gpu&archetype=review") == 404
            for choice in ("key=a", "to=all"):
                for name, status in (("review", 404), ("llama", 200)):
                    response = late.post(f"/v1/ask?archetype={name}&{choice}", {})
                    assert response.status_code == status, (choice, name)
            assert late.get("/at/review/").status_code == 200


def query_of(size: int, last: str) -> str:
    query = "archetype=echo" + "".join(f"&exclude={number:0100}" for number in range(37))
    return query + "&exclude=".ljust(size - len(query) - len(last), "x") + last


def test_job_query_is_used_in_full_or_rejected(cluster: Cluster) -> None:
    nodes = cluster.start(2)
    with worker(nodes[0], "bob", "--archetype", "echo", "--", "cat"):
        wait_until(lambda: "bob" in nodes[1].peers(), 15, "both nodes know the worker")
        for node in nodes:
            assert worker_for(node, query_of(4096, "&exclude=ada")) == "bob"
            assert worker_for(node, query_of(4096, "&exclude=bob")) == 404
            assert worker_for(node, query_of(4097, "&exclude=bob")) == 400
            for key in ("key=k", "key=" + "k" * 100):
                assert worker_for(node, query_of(4096, "&exclude=ada") + f"&{key}") == "bob"
                assert worker_for(node, f"{key}&" + query_of(4096, "&exclude=bob")) == 404
                assert worker_for(node, f"{key}&" + query_of(4097, "&exclude=ada")) == 400
            assert worker_for(node, "archetype=echo&key=" + "k" * 9000) == 400
    assert nodes[0].post(f"/v1/peers/bob/ask?exclude={'x' * 4096}", {}).status_code == 400


def test_program_may_use_the_wildcard_address_but_a_browser_may_not(node: Node) -> None:
    host = f"0.0.0.0:{node.http.rpartition(':')[2]}"
    with model_server("llama") as server, serving(node, "pc", server.url):
        for agent, status in (("curl/7.88.1", 200), ("Mozilla/5.0", 403)):
            for path in ("/to/pc/", "/at/llama/", "/v1/peers/kai/messages"):
                response = node.get(path, headers={"Host": host, "User-Agent": agent})
                assert response.status_code == status, (agent, path)
