# SPDX-License-Identifier: Apache-2.0
"""Runs six typical applications, whose users are connected to three nodes."""

from __future__ import annotations

import contextlib
from typing import Any, Iterator, Tuple

import pytest

import apps
import harness
import own_network

pytestmark = [
    pytest.mark.extended("needs a browser", minutes=4),
    pytest.mark.release_check("bundles and runs six applications"),
]


@pytest.fixture(scope="module")
def place(tmp_path_factory: Any) -> Iterator[Tuple[apps.Browser, harness.Cluster]]:
    apps.build()
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_network.own_loopback())
        except PermissionError:
            pytest.skip("network namespaces need root")
        cluster = harness.Cluster(tmp_path_factory.mktemp("apps"))
        stack.callback(cluster.close)
        cluster.start(3)
        yield stack.enter_context(apps.Browser()), cluster


@pytest.mark.parametrize("app", apps.APPS)
def test_users_see_what_they_should(app: str, place: Tuple[apps.Browser, harness.Cluster]) -> None:
    browser, cluster = place
    browser.use(app, cluster.nodes)
