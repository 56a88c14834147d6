# SPDX-License-Identifier: Apache-2.0
"""Many pages at one address work within the guide's limits. classroom.py prints their times."""

import pytest

from classroom import measure
from cpu_share import ONE_AT_A_TIME, larger_cpu_share

pytestmark = [pytest.mark.extended("needs HAProxy and Node.js", minutes=1), ONE_AT_A_TIME]


@pytest.fixture(autouse=True)
def enough_cpu():
    """One process does the work of all pages, whose calls time out as usual."""
    with larger_cpu_share():
        yield


@pytest.mark.parametrize("scenario", ["direct", "relayed"])
def test_sixty_pages_call_five_others_each(cluster, scenario):
    result = measure(cluster, scenario)
    assert (result["connected"], result["failures"]) == (300, {}), result


def test_two_hundred_pages_return_before_their_dead_sockets_time_out(cluster):
    result = measure(cluster, "dead-proxy")
    assert (result["reachable"], result["failures"]) == (200, {}), result
    assert result["sockets"] > 300, result


@pytest.mark.parametrize("scenario", ["room-symmetric", "room-no-udp"])
def test_thirty_members_fill_a_room_and_hold_few_relays(cluster, scenario):
    """A busy machine can delay calls until they try relays, so this allows for some of those."""
    result = measure(cluster, scenario)
    assert (result["connected"], result["failures"]) == (435, {}), result
    assert result["loaded"] > 0 and 0 < result["withRelay"] <= 300, result
