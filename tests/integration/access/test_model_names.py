# SPDX-License-Identifier: Apache-2.0
"""The name of a model is an archetype of its worker, but not for permissions or ordinary jobs."""

import contextlib

import pytest

from harness import aurora, secret_file, wait_until
from model_server import model_server
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

CHAT = "/at/review/v1/chat/completions"


def token(node, *rights):
    words = [word for right in rights for word in ("--can", right)]
    return aurora("token", "new", *words, "--data", node.data)


def client(node, *rights):
    return {"Authorization": f"Bearer {token(node, *rights)}"}


@contextlib.contextmanager
def worker(nodes, peer, *words):
    key = token(nodes[0], f"register:*/{peer}")
    with Running(nodes[:1], "--api-key", key, "serve", "--id", peer, *words) as running:
        running.wait_line(f"{peer} serves", of="err")
        wait_until(lambda: all(peer in node.peers() for node in nodes), 5, "it is known")
        yield


@pytest.fixture(name="nodes")
def nodes_with_a_model_server(cluster):
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    nodes = [cluster.add(f"n{i}", ["--key-file", keys, "--access", "write"]) for i in range(2)]
    cluster.wait_all_alive()
    with model_server("llama", "turn", "stun:latest", "review:latest") as server:
        with worker(nodes, "pc", "--archetype", "private", "--http", server.url):
            yield nodes


def test_a_permission_for_a_model_grants_nothing(nodes):
    headers, body = client(nodes[0], "send:review"), {"model": "review"}
    refusals = {"/at/review": 404, "/at/none,review": 404, "/at/private": 403, "/to/pc": 403,
                "/at/private,review": 403, "/at/review,private": 403, "/at/llama": 403,
                "/at/none": 403}  # fmt: skip
    for node in nodes:
        for prefix, status in refusals.items():
            for method, path in (("POST", "/v1/chat/completions"), ("POST", "/api/pull"),
                                 ("DELETE", "/api/delete"), ("GET", "/api/tags"),
                                 ("GET", "/admin?model=review")):  # fmt: skip
                url = node.url(prefix + path)
                response = node.session.request(method, url, json=body, headers=headers, timeout=5)
                assert response.status_code == status, url
                assert "Aurora-Peer" not in response.headers, url
        assert node.post("/v1/peers/pc/messages", {"data": 1}, headers=headers).status_code == 403
        for query in ("archetype=review", "archetype=private&archetype=review"):
            assert node.post(f"/v1/ask?{query}", {}, headers=headers).status_code == 404


def test_a_token_without_read_cannot_tell_which_names_exist(cluster):
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys, "--access", "all"])
    node.session.headers.update(client(node, "admin"))
    node.wait_converged()

    def responses(headers):
        paths = ("/at/secret/x", "/at/idle,secret/x", "/at/secret,idle/x", "/at/idle,other/x",
                 "/at/secret/v1/models", "/to/boss/", "/v1/ask?archetype=secret",
                 "/v1/peers/boss/ask", "/v1/peers/boss/messages")  # fmt: skip
        sent = {(method, path): node.session.request(method, node.url(path), headers=headers,
                                                     json={}, timeout=10)
                for path in paths for method in ("GET", "POST")}  # fmt: skip
        return {request: (one.status_code, one.text) for request, one in sent.items()}

    with model_server("llama") as server, worker([node], "pc", "--http", server.url):
        clients = [client(node, "send:idle"), client(node, "send:*/pc")]
        before = [responses(headers) for headers in clients]
        peer = {"peer_id": "boss", "port": 0, "archetypes": ["secret", "idle,other"]}
        assert node.post("/v1/peers", peer).ok
        wait_until(lambda: "boss" in node.peers(), 5, "it is listed")
        assert [responses(headers) for headers in clients] == before


def test_a_permission_for_the_worker_reaches_its_models_by_name(nodes):
    for right in ("send", "send:private", "send:*/pc"):
        headers = client(nodes[0], right)
        for node in nodes:
            for name in ("review", "REVIEW", "review:latest"):
                response = node.post(f"/at/{name}/api/show", {"model": "review"}, headers=headers)
                assert response.headers["Aurora-Peer"] == "pc", (right, name)
            assert node.get("/at/review/v1/models", headers=headers).headers["Aurora-Peer"] == "pc"


def test_a_token_in_the_path_is_checked_and_not_forwarded(nodes):
    key = token(nodes[0], "send:private")
    for prefix in ("/at/private", "/to/pc"):
        response = nodes[1].get(f"{prefix}/access_token={key}/a?b")
        assert response.json()["path"] == "/a?b" and key not in response.text
        assert ["x-forwarded-prefix", prefix] in response.json()["headers"]
        assert nodes[1].get(f"{prefix}/access_token={key}").json()["path"] == "/"
        assert nodes[1].get(f"{prefix}/access_token={key[:-9]}AAAAAAAAA/a").status_code == 401
    assert nodes[1].get(f"/to/pc/access_token={token(nodes[0], 'read')}/").status_code == 403


def test_redirects_and_destinations_work_with_a_token_in_the_path(nodes):
    key = token(nodes[0], "send:private")
    base = f"/to/pc/access_token={key}"
    own = nodes[1].url("")
    cases = ("/a?b", f"{base}/a?b"), (f"{own}/to/pc/a", f"{own}{base}/a"), ("a", "a")
    for sent, expected in cases:
        headers = {"X-Status": "302", "X-Say": f"Location: {sent}"}
        response = nodes[1].get(f"{base}/headers", headers=headers, allow_redirects=False)
        assert response.headers["Location"] == expected
    headers = {"X-Status": "302", "X-Say": "Location: http://other.test/to/pc/a"}
    response = nodes[1].get(f"{base}/headers", headers=headers, allow_redirects=False)
    assert response.status_code == 502
    response = nodes[1].get(f"{base}/a", headers={"Destination": f"{own}{base}/b"})
    assert ["destination", f"{own}/to/pc/b"] in response.json()["headers"]


def test_a_permission_for_an_archetype_does_not_reach_a_model_of_that_name(nodes):
    headers = client(nodes[0], "send:review")
    with worker(nodes, "kai", "--archetype", "review", "--", "echo", "kai"):
        for node in nodes * 3:
            response = node.post(CHAT, {"model": "review"}, headers=headers)
            assert response.headers["Aurora-Peer"] == "kai"


def test_a_model_attracts_no_jobs_of_an_archetype(nodes):
    headers = client(nodes[0], "send")
    with worker(nodes, "kai", "--archetype", "review", "--", "echo", "kai"):
        for node in nodes * 3:
            for path in ("/v1/ask?archetype=review", "/at/review/", "/at/none,review/"):
                assert node.post(path, {}, headers=headers).headers["Aurora-Peer"] == "kai", path


def test_a_reserved_name_does_not_displace_the_other_models(nodes):
    archetypes = nodes[0].get("/v1/peers/pc").json()["archetypes"]
    assert archetypes == ["private", "llama", "stun:latest", "review:latest", "review"]
