# SPDX-License-Identifier: Apache-2.0
"""Calls between real Chromium, Firefox and Python peers, on a network without faults.

The order of two peers' IDs decides which one gives way when their offers cross, so the tests name
the device with the `smaller` ID and the one with the `larger` ID.
"""

from __future__ import annotations

import itertools
from typing import Any

import pytest

from call_lab import Lab, in_release_check, lab, shared_lab  # noqa: F401 (fixtures)

pytestmark = pytest.mark.extended("needs root and browsers", minutes=2)

BROWSERS = ["chromium", "firefox"]
KINDS = [*BROWSERS, "python"]


def both_orders(some: list[str], others: list[str]) -> list[tuple[str, str]]:
    return sorted({*itertools.product(some, others), *itertools.product(others, some)})


def pairs(every: list[tuple[str, str]], in_ci: list[tuple[str, str]]) -> list[Any]:
    return [pair if pair in in_ci else in_release_check(*pair) for pair in every]


CURRENT = both_orders(KINDS, KINDS)
RELEASED = both_orders(KINDS, ["chromium-1.9.0", "python-1.9.0"])
ALL = CURRENT + RELEASED + both_orders(KINDS, ["firefox-1.9.0"])


@pytest.mark.parametrize("caller_id", ["smaller", "larger"])
@pytest.mark.parametrize("smaller, larger", pairs(ALL, CURRENT + RELEASED))
def test_channel_opens_carries_data_and_closes(
    lab: Lab, smaller: str, larger: str, caller_id: str  # noqa: F811
) -> None:
    peers = lab.peers_on(smaller, larger)
    caller, callee = peers if caller_id == "smaller" else reversed(peers)
    outgoing, incoming = caller.connect(callee.id, label="chat"), callee.accept()
    outgoing.ping()
    incoming.ping()
    outgoing.close()
    seen = incoming.wait_closed()
    assert (seen["peer_id"], seen["label"], seen["close_reason"]) == (caller.id, "chat", None)
    assert outgoing.wait_closed()["close_reason"] is None


@pytest.mark.parametrize("smaller, larger", pairs(ALL, CURRENT + RELEASED))
def test_simultaneous_calls_both_succeed(lab: Lab, smaller: str, larger: str) -> None:  # noqa: F811
    one, other = lab.peers_on(smaller, larger)
    for wait in [one.start_connect(other.id), other.start_connect(one.id)]:
        wait().ping()
    assert one.accept().state()["peer_id"] == other.id
    assert other.accept().state()["peer_id"] == one.id
