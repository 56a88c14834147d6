# SPDX-License-Identifier: Apache-2.0
"""Runs pools and streamed replies in seeded histories of faults. SEED selects others."""

import pytest

import npm
from test_web_module import node_tests


@pytest.mark.extended("needs Node.js")
def test_pages_and_workers_in_simulated_time() -> None:
    npm.install(npm.SHARED, npm.PACKAGES.parent)
    node_tests("pool_histories")
