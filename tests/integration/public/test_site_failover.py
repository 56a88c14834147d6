# SPDX-License-Identifier: Apache-2.0
"""While a host's node is down, its HAProxy passes requests for the site's name to other hosts."""

from __future__ import annotations

import contextlib
import http.client
import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterator

import pytest

from certificates import Authority
from edge_hosts import (ANN, BEN, CONNECTIONS_MAX, NAME, SECRET, TIMEOUT_S, UPGRADE, EdgeHost,
                        EdgeSite)  # fmt: skip
from harness import AURORA, wait_until
from own_network import own_network  # noqa: F401

pytestmark = pytest.mark.extended("needs root and HAProxy")


@pytest.fixture(name="site")
def site_fixture(tmp_path: Path, own_network: None) -> Iterator[EdgeSite]:  # noqa: F811
    with contextlib.ExitStack() as stack:
        yield EdgeSite(tmp_path, stack, 3, [])


def start_pair(site: EdgeSite) -> tuple[EdgeHost, EdgeHost]:
    first, second, _ = site.hosts
    second.start_proxy([first])
    first.start_proxy([second])
    first.wait_for_check(second, "UP", "L7OK")
    return first, second


def answering_node(host: EdgeHost, token: str) -> str:
    status, body = host.request("/v1/status", {"X-Api-Key": token})
    assert status == 200
    return str(json.loads(body)["name"])


def statuses(host: EdgeHost, *requests: tuple[str, dict[str, str]]) -> list[int]:
    """In parallel, because HAProxy tries a stopped node for three seconds."""
    with ThreadPoolExecutor(len(requests)) as pool:
        return list(pool.map(lambda request: host.request(*request)[0], requests))


def test_no_request_fails_after_a_crash(site: EdgeSite) -> None:
    first, *others = site.hosts
    for host in (*others, first):
        host.start_proxy([other for other in site.hosts if other is not host])
    for other in others:
        first.wait_for_check(other, "UP", "L7OK")
    token = site.new_token("read")
    assert {answering_node(first, token) for _ in range(6)} == {"host1"}

    first.node.kill()
    started = time.monotonic()
    assert {answering_node(first, token) for _ in range(20)} == {"host2", "host3"}
    assert time.monotonic() - started < 20, "HAProxy waits a second before it repeats an attempt"
    assert first.request("/peerjs/id?ts=1.5")[0] == 200
    assert first.request("/peerjs?key=peerjs&id=ann&token=a", UPGRADE)[0] == 101

    first.node.start([others[0].node])
    wait_until(lambda: answering_node(first, token) == "host1", TIMEOUT_S, "the node is used again")


def test_draining_node_gets_no_visitors_while_it_still_listens(site: EdgeSite) -> None:
    first, second = start_pair(site)
    second.wait_for_check(first, "UP", "L7OK")
    token = site.new_token("read")
    drain = subprocess.Popen([AURORA, "drain", "--notice", "1h", "--data", first.node.data])
    site.stack.callback(drain.wait)
    site.stack.callback(drain.kill)
    wait_until(lambda: answering_node(first, token) == "host2", TIMEOUT_S, "visitors move")
    status, body = first.request("/ready")
    assert (status, json.loads(body)["reason"]) == (503, "leaving")
    second.wait_for_check(first, "DOWN", "L7STS")


def test_requests_about_this_host_are_not_passed_on(site: EdgeSite) -> None:
    first, _ = start_pair(site)
    first.node.kill()
    for name in (NAME, f"{NAME.upper()}:443"):
        assert first.request("/health", {"Host": name})[0] == 200
    assert statuses(first, ("/ready", {}), ("/dev/ready/?a", {}), ("/public-health", {}),
                    ("/health", {"Host": "host1.example.net"})) == [503] * 4  # fmt: skip

    # After a 401, HAProxy prefers the server that has sent it.
    connection = first.connect()
    assert first.request("/v1/peers", {"X-Api-Key": "wrong"}, over=connection)[0] == 401
    assert first.request("/ready", over=connection)[0] == 503


def test_visitors_keep_their_own_addresses(site: EdgeSite) -> None:
    first, second = start_pair(site)
    first.node.kill()

    def address_seen(peer: str, over: http.client.HTTPConnection, headers: dict[str, str]) -> str:
        body = {"peer_id": peer, "archetypes": ["page"], "port": 1}
        assert first.request("/register", headers, body, over)[0] == 200
        return str(json.loads(second.request(f"/v1/peers/{peer}")[1])["address"])

    forged = {"X-Forwarded-For": "192.0.2.9", "X-Real-IP": "192.0.2.9"}
    assert address_seen("ann", first.connect(ANN), {}) == ANN
    assert address_seen("ben", first.connect(BEN), forged) == BEN
    with contextlib.closing(http.client.HTTPConnection(first.behind, 4779)) as web_server:
        assert address_seen("carl", web_server, {"X-Forwarded-For": f"192.0.2.9, {BEN}"}) == BEN
    # A receiving host's web server adds the address of the passing host.
    passed = {"Aurora-Forwarded": f"{SECRET} ,{ANN}", "X-Forwarded-For": first.address}
    with contextlib.closing(http.client.HTTPConnection(second.behind, 4779)) as web_server:
        assert address_seen("dora", web_server, passed) == ANN
    for host in (first, second):
        assert statuses(host, ("/health", {"Aurora-Forwarded": "guess 192.0.2.9"}),
                        ("/health", {"Aurora-Forwarded": ""}),
                        ("/health", {"Connection": "upgrade, aurora-forwarded"})) == [403] * 3


def test_connection_limit_applies_to_visitors_but_not_to_hosts(site: EdgeSite) -> None:
    first, _ = start_pair(site)
    first.node.kill()
    for visitor in (ANN, BEN):
        for _ in range(CONNECTIONS_MAX):
            assert first.request("/v1/connect", UPGRADE, over=first.connect(visitor))[0] == 101
    with pytest.raises(OSError):
        first.connect(ANN).connect()


def test_request_is_passed_on_only_once(site: EdgeSite) -> None:
    first, second, third = site.hosts
    third.start_proxy([])
    second.start_proxy([third])
    first.start_proxy([second])
    first.wait_for_check(second, "UP", "L7OK")
    second.wait_for_check(third, "UP", "L7OK")
    first.node.kill()
    second.node.kill()
    for _ in ("before the checks notice", "afterwards"):
        assert second.request("/health", {"Aurora-Forwarded": f"{SECRET} {ANN}"})[0] == 503
        first.wait_for_check(second, "DOWN", "L7")
    assert second.statistics(third)["stot"] == "0"
    assert second.request("/health")[0] == 200


@pytest.mark.parametrize("fault, result", [("release", "L7STS"), ("secret", "L7STS"),
                                           ("certified", "L6RSP"), ("authority", "L6RSP")])
def test_unsuitable_host_gets_no_visitors(site: EdgeSite, tmp_path: Path, fault: str,
                                          result: str) -> None:  # fmt: skip
    first, second, third = site.hosts
    faults = {"release": "1.10.0", "secret": "another", "certified": "other.example.net",
              "authority": Authority(tmp_path / "unknown")}  # fmt: skip
    second.start_proxy([], **{fault: faults[fault]})  # type: ignore[arg-type]
    third.start_proxy([])
    first.start_proxy([second, third])
    first.wait_for_check(second, "DOWN", result)
    first.wait_for_check(third, "UP", "L7OK")
    token = site.new_token("read")
    first.node.kill()
    assert {answering_node(first, token) for _ in range(4)} == {"host3"}
    assert answering_node(second, token) == "host2"
