# SPDX-License-Identifier: Apache-2.0
"""Clients whose only setting is a base URL: an access token in its path, and several sites."""

from __future__ import annotations

import requests

from harness import Cluster, Node, aurora, secret_file
from test_sites import SOCKETS, connect

PEER = {"peer_id": "p", "address": "192.0.2.7", "port": 1, "archetypes": ["web"]}


def secured(cluster: Cluster, *options: str) -> tuple[Node, str]:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--access", "all", "--key-file", keys, *options])
    token = aurora("token", "new", "--data", node.data, "--can", "read", "--can", "register:web")
    return node, token


def test_token_in_path_counts_like_the_header(cluster: Cluster) -> None:
    node, token = secured(cluster, "--log-level", "debug")
    session, seen = requests.Session(), []

    def status(path: str, body: object = None) -> int:
        response = session.request("POST" if body else "GET", node.url(path), json=body, timeout=30)
        seen.append(f"{response.headers} {response.text}")
        return response.status_code

    segment = f"/access_token={token}"
    for base in (f"/dev{segment}", segment, f"/prod{segment}/"):
        assert status(f"{base}/register", PEER) == 200
        assert status(f"{base}/register", {**PEER, "archetypes": ["db"]}) == 403
        assert status(f"{base}/heartbeat", {"peer_id": "p"}) == 200
        assert status(f"{base}/health") == 200
        # A repeated request takes a shortcut through the router.
        assert [status(f"{base}/discover") for _ in range(3)] == [200] * 3
        assert status("/dev/discover") == 401
        assert status(f"{base}/register") == 405
        for other in ("", "/v1/peers", "/v1/kv/x", "/to/web/", "/aurora.js", f"{segment}/health"):
            assert status(base + other) == 404, other
    for wrong in ("", "x", token[:-4]):
        assert status(f"/dev/access_token={wrong}/discover") == 401
    assert status(f"/v1{segment}/discover") == 404
    for path in ("/metrics", "/v1/status"):
        assert status(f"{path}?access_token={token}") == 200
    assert token.split(".")[2][:20] not in f"{seen} {node.log()}"


def test_each_listed_site_is_allowed(cluster: Cluster) -> None:
    options = ["--cors-origin", "https://old.example"]
    options += ["--cors-origin", "HTTPS://A.example:443/, https://www.a.example"]
    node = cluster.add("n0", options)
    listed = ["https://a.example", "https://www.a.example"]
    for site in [*listed, "https://old.example", "https://www.a", ",".join(listed), "null"]:
        headers = {"Origin": site, "Access-Control-Request-Method": "POST"}
        answered = 200 if site in listed else 403
        for method, path, body, more, status in (
            ("OPTIONS", "/register", None, {}, 200),
            ("POST", "/register", PEER, {}, answered),
            ("GET", "/discover", None, {}, answered),
            ("GET", "/v1/watch", None, {}, answered),
            ("GET", "/health", None, {}, 200),
            ("GET", "/discover", None, {"Content-Length": "99999999"}, 413),
        ):
            with requests.request(method, node.url(path), json=body, headers={**headers, **more},
                                  stream=True, timeout=30) as response:
                allowed = response.headers["Access-Control-Allow-Origin"]
                assert (response.status_code, allowed == site) == (status, site in listed), path
                assert response.headers["Vary"] == "Origin"
        for path in SOCKETS:
            assert connect(node, path, site) == (101 if site in listed else 403), path
