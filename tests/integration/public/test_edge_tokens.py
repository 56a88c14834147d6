# SPDX-License-Identifier: Apache-2.0
"""HAProxy adds the public token to exactly those requests that have no token for Aurora."""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import Iterator

import pytest

from edge_hosts import UPGRADE, EdgeSite
from own_network import own_network  # noqa: F401

pytestmark = pytest.mark.extended("needs root and HAProxy")

OWN_JWT = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm5hIn0.c2lnbmF0dXJl"


@pytest.fixture(name="site")
def site_fixture(tmp_path: Path, own_network: None) -> Iterator[EdgeSite]:  # noqa: F811
    with contextlib.ExitStack() as stack:
        site = EdgeSite(tmp_path, stack, 1, [])
        site.hosts[0].start_proxy([])
        yield site


def test_applications_own_jwt_keeps_the_public_token(site: EdgeSite) -> None:
    (host,) = site.hosts
    for query in (f"token={OWN_JWT}", f"a=b&jwt={OWN_JWT}", "token=/access_token=a",
                  "my_access_token=a", "access_token="):  # fmt: skip
        assert host.request(f"/discover?{query}")[0] == 200, query
    assert host.request(f"/v1/peers/{OWN_JWT}")[0] in (400, 404)
    assert host.request(f"/discover?access_token={OWN_JWT}")[0] == 401


def test_peerjs_pages_connect_with_any_path_and_token(site: EdgeSite) -> None:
    (host,) = site.hosts
    paths = ["", "/", "/my/app", "/install", "/public-health", "/ready", "/a%20b", f"/{OWN_JWT}"]
    for number, path in enumerate(paths):
        assert host.request(f"{path}/mykey/id?ts=1.5")[0] == 200, path
        target = f"{path}/peerjs?key=mykey&id=page{number}&token={OWN_JWT}&version=1.5.5"
        assert host.request(target, UPGRADE)[0] == 101, path


def test_site_with_only_signalling_passes_the_requests_of_the_check(site: EdgeSite) -> None:
    (host,) = site.hosts
    token = {"X-Api-Key": site.new_token("public", "signalling")}
    assert host.request("/v1/ice", token)[0] == 200
    assert host.request("/v1/connect", {**token, **UPGRADE})[0] == 101


def test_auroras_token_in_the_url_is_used(site: EdgeSite) -> None:
    (host,) = site.hosts
    reader, writer = site.new_token("read"), site.new_token("register")
    assert host.request("/v1/catalog/services")[0] == host.request("/metrics")[0] == 403
    for path in ("/metrics?access_token=", "/metrics?a=b&access_token=", "/v1/agent/self?token=",
                 "/v1/catalog/services?stale&token=", "/dev/v1/health/service/web?token=",
                 "/v1/status/leader?token="):  # fmt: skip
        assert host.request(path + reader)[0] == 200, path
    assert host.request(f"/dev/access_token={writer}/discover")[0] == 403
