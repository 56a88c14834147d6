# SPDX-License-Identifier: Apache-2.0
"""Load balancers stop using failing instances, and no request fails while the nodes restart."""

import contextlib

import pytest

from own_network import own_loopback
from traffic import PORTS, Aurora, Traffic, programs

pytestmark = pytest.mark.extended("needs programs from conda-forge")


def test_load_balancers_follow_failures_and_restarts(tmp_path):
    if programs() is None:
        pytest.skip("the proxies are in conda-forge, and there is no micromamba here")
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_loopback())
        except PermissionError as error:
            pytest.skip(f"no network namespaces here: {error}")
        traffic = Traffic(tmp_path, stack, Aurora, interval_s=1)
        # Each of these waits until exactly the working instances are in use.
        traffic.fault(0, is_crash=False)
        traffic.fault(1, is_crash=True)
        failed = {name: result[0] for name, result in traffic.restart_nodes().items()}
        assert failed == dict.fromkeys(PORTS, 0)
