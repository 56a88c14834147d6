# SPDX-License-Identifier: Apache-2.0
"""Transfers between real Chromium, Firefox and Python peers."""

from __future__ import annotations

import itertools
from typing import Any, Callable

import pytest

import manual
from call_lab import Lab, in_release_check, lab, shared_lab  # noqa: F401 (fixtures)
from rtc_peers import Channel, PeerError

pytestmark = pytest.mark.extended("needs root and browsers", minutes=2)

KINDS = ["chromium", "firefox", "python"]
PAIRS = list(itertools.product(KINDS, KINDS))
RING = [("chromium", "python"), ("python", "firefox"), ("firefox", "chromium")]
RING_IN_CI = [pair if pair in RING else in_release_check(*pair) for pair in PAIRS]


def connected(lab: Lab, *devices: str, **options: Any) -> tuple[Channel, Channel]:  # noqa: F811
    caller, callee = lab.peers_on(*devices)
    return caller.connect(callee.id, **options), callee.accept()


def transfer(source: Channel, target: Channel, size: int, closes_client: bool = False) -> None:
    sent = source.start_sending(size)
    assert target.receive_bytes(closes_client=closes_client) == size
    sent()


def code_of(action: Callable[[], Any]) -> str | None:
    with pytest.raises(PeerError) as raised:
        action()
    return raised.value.code


@pytest.mark.parametrize("source, target", PAIRS)
def test_transfers_leave_the_channel_usable(
    lab: Lab, source: str, target: str  # noqa: F811
) -> None:
    outgoing, incoming = connected(lab, source, target)
    sent = outgoing.start_sending(1001)
    assert code_of(lambda: incoming.receive_bytes(1000)) == code_of(sent) == "too-large"
    sent = outgoing.start_sending(20_000_000, cancels=True)
    assert (code_of(incoming.receive_bytes), code_of(sent)) == ("cancelled", "aborted")
    transfer(outgoing, incoming, 0)
    returned = incoming.start_sending(300_001)
    transfer(outgoing, incoming, 1_000_003)
    assert outgoing.receive_bytes() == 300_001
    returned()
    outgoing.ping()
    for end in outgoing, incoming:
        (seen,) = end.peer.call("channels")
        assert seen["bytes"] == 0 and len(seen["texts"]) <= 1


@pytest.mark.parametrize("source, target", [in_release_check(*pair) for pair in PAIRS
                                            if pair[0] != pair[1]])  # fmt: skip
def test_100_mb_arrive_intact(lab: Lab, source: str, target: str) -> None:  # noqa: F811
    with lab.without_delay():
        transfer(*connected(lab, source, target), 100_000_000)


@pytest.mark.parametrize("source, target", RING_IN_CI)
def test_receiver_may_close_at_once_despite_loss(
    lab: Lab, source: str, target: str  # noqa: F811
) -> None:
    outgoing, incoming = connected(lab, source, target)
    lab.network.loss = 0.03
    try:
        transfer(outgoing, incoming, 200_000, closes_client=True)
    finally:
        lab.network.loss = 0


@pytest.mark.parametrize("source, target", RING_IN_CI)
def test_closing_the_channel_fails_both_sides(
    lab: Lab, source: str, target: str  # noqa: F811
) -> None:
    outgoing, incoming = connected(lab, source, target)
    transfer(outgoing, incoming, 1)
    sent = outgoing.start_sending(1)
    waiting = outgoing.peer.runtime.start("receive_bytes", outgoing.peer.id, 0, 1, False)
    outgoing.ping()
    outgoing.peer.connect(incoming.peer.id).ping()  # keeps the call, whose end would fail them too
    incoming.close()
    assert code_of(sent) == code_of(waiting) == code_of(incoming.receive_bytes) == "unavailable"


@pytest.mark.parametrize("browser", ["chromium", "firefox"])
def test_receiving_loop_ends_with_the_call(lab: Lab, browser: str) -> None:  # noqa: F811
    outgoing, _ = connected(lab, browser, "chromium")
    assert outgoing.peer.runtime.evaluate(f"""
        const [channel] = peers['{outgoing.peer.id}'].channels, codes = [];
        setTimeout(() => channel.connection.close());
        while (channel.readyState === 'open' && codes.length < 9)
          await channel.receiveBytes().catch(({{ code }}) => codes.push(code));
        return codes;""") == ["unavailable"]


def test_guide_sends_a_tensor_over_an_unreliable_channel(lab: Lab) -> None:  # noqa: F811
    ends = connected(lab, "chromium", "firefox", ordered=False, maxRetransmits=0)
    send, receive = (
        f"const [channel] = peers['{end.peer.id}'].channels;\n{block.text}"
        for end, block in zip(ends, manual.blocks("transfer-tensor"))
    )
    sent = ends[0].peer.runtime.start("evaluate", send)
    seen = ends[1].peer.runtime.evaluate(f"{receive}\nreturn [tensor.length, description]")
    assert seen == [1000 * 1000, {"shape": [1000, 1000]}]
    sent()
