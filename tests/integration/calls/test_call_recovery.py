# SPDX-License-Identifier: Apache-2.0
"""Calls of a device that sleeps, or changes its network.

These tests mostly wait for real timers. So the device calls a peer with a smaller ID and one with a
larger ID, and both calls suffer the same fault.
"""

from __future__ import annotations

import pytest

from call_lab import Lab, in_release_check, lab, shared_lab  # noqa: F401 (fixtures)
from rtc_peers import Channel, Peer, PeerError

pytestmark = pytest.mark.extended("needs root and browsers", minutes=2)

RECOVERING = [("chromium", "chromium"), in_release_check("chromium", "firefox"),
              in_release_check("chromium", "chromium-1.11.0")]  # fmt: skip
# These pairs may lose a call when the first device moves. Firefox closes a channel that sends from
# a lost address, and aiortc cannot restart ICE.
FRAGILE = [
    in_release_check("firefox", "chromium"),
    in_release_check("chromium", "python"),
    in_release_check("python", "chromium"),
]


def two_calls(
    lab: Lab, mobile: str, desktop: str  # noqa: F811
) -> tuple[Peer, list[Channel], list[Channel]]:
    """Returns the mobile peer, its two channels, and their other ends."""
    smaller, peer, larger = lab.peers_on(desktop, f"{mobile} mobile", desktop)
    local = [peer.connect(smaller.id), peer.connect(larger.id)]
    for channel in local:
        channel.ping()
    return peer, local, [smaller.accept(), larger.accept()]


@pytest.mark.parametrize("mobile, desktop", RECOVERING + FRAGILE)
def test_call_that_ended_during_sleep_closes_and_can_be_repeated(
    lab: Lab, mobile: str, desktop: str  # noqa: F811
) -> None:
    laptop, local, remote = two_calls(lab, mobile, desktop)
    with lab.asleep(laptop.runtime):
        for channel in remote:
            channel.wait_closed()
        # The node holds messages briefly. Once this one has failed, those about the end are lost.
        with pytest.raises(PeerError):
            remote[0].peer.call("send_message", laptop.id, "still there?")
    for channel in local:
        assert channel.wait_closed()["close_reason"]["code"]
    for channel in remote:
        assert channel.state()["close_reason"]["code"]
        laptop.connect(channel.peer.id).ping()


@pytest.mark.parametrize("mobile, desktop", RECOVERING)
def test_channels_survive_a_change_of_network(
    lab: Lab, mobile: str, desktop: str  # noqa: F811
) -> None:
    phone, local, remote = two_calls(lab, mobile, desktop)
    with lab.between_networks(phone.runtime):
        # The other peers react to the broken path with messages that the phone never receives.
        for channel in remote:
            channel.wait_for(lambda seen: seen["connection"] != "connected", "the path breaks")
            channel.send("sent while offline")
    for channel in local:
        channel.ping()
        assert channel.state()["texts"][1] == "sent while offline"


@pytest.mark.parametrize("mobile, desktop", FRAGILE)
def test_call_works_or_ends_after_a_change_of_network(
    lab: Lab, mobile: str, desktop: str  # noqa: F811
) -> None:
    phone, local, remote = two_calls(lab, mobile, desktop)
    with lab.between_networks(phone.runtime):
        for channel in remote:
            channel.send("while offline")
    for channel, other_end in zip(local, remote):
        seen = channel.wait_for(lambda now: now["is_closed"] or "while offline" in now["texts"],
                                "the call works or ends")  # fmt: skip
        if seen["is_closed"]:
            assert seen["close_reason"]["code"]
            other_end.wait_closed()
        phone.connect(other_end.peer.id).ping()
