# SPDX-License-Identifier: Apache-2.0
"""Notices that another program gets the signals for this client's peer ID.

Nodes deliver a peer's messages to the connection that has registered last. So the calls of any
other connection get no answer, and would only time out.
"""

from __future__ import annotations

import asyncio
from typing import Any, Awaitable, Callable

from ..base.errors import AuroraError

SILENCE_S = 3.0  # nearly all calls are answered sooner, and so cause no probe
# The node's receipt may overtake the probe itself. Steps are counted instead of reading the clock,
# because a blocked event loop receives nothing.
ARRIVAL_STEP_S, ARRIVAL_STEPS = 0.1, 10


def conflict_text(own_id: str) -> str:
    return (f"another program has registered as {own_id}, and gets the answers to its calls; "
            "stop that one, or give each its own ID")  # fmt: skip


async def is_id_shared(
    signal_count: Callable[[], int], probe: Callable[[], Awaitable[Any]]
) -> bool:
    """If no signal arrives for a while, calls probe(), which sends one to our own ID."""
    count = signal_count()
    await asyncio.sleep(SILENCE_S)
    if signal_count() != count:
        return False
    try:
        await probe()
    except AuroraError:  # a probe that the node refuses proves nothing
        return False
    for _ in range(ARRIVAL_STEPS):
        await asyncio.sleep(ARRIVAL_STEP_S)
    return signal_count() == count
