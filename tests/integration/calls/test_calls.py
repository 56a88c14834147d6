# SPDX-License-Identifier: Apache-2.0
"""Calls between real Chromium, Firefox and Python peers, on a network without faults.

The order of two peers' IDs decides which one gives way when their offers cross, so the tests name
the device with the `smaller` ID and the one with the `larger` ID.
"""

from __future__ import annotations

import itertools
from datetime import datetime, timezone
from typing import Any

import pytest

from call_lab import Lab, in_release_check, lab, shared_lab  # noqa: F401 (fixtures)
from cpu_share import larger_cpu_share
from releases import TOO_OLD
from rtc_peers import TIMEOUT_S, Channel, Peer, PeerError

pytestmark = pytest.mark.extended("needs root and browsers", minutes=2)

BROWSERS = ["chromium", "firefox"]
KINDS = [*BROWSERS, "python"]


def both_orders(some: list[str], others: list[str]) -> list[tuple[str, str]]:
    return sorted({*itertools.product(some, others), *itertools.product(others, some)})


def pairs(every: list[tuple[str, str]], in_ci: list[tuple[str, str]]) -> list[Any]:
    return [pair if pair in in_ci else in_release_check(*pair) for pair in every]


CURRENT = both_orders(KINDS, KINDS)
RELEASED = both_orders(KINDS, ["chromium-1.11.0", "python-1.11.0"])
ALL = CURRENT + RELEASED + both_orders(KINDS, ["firefox-1.11.0"])


def test_peer_that_is_too_old_is_named_in_both_directions(lab: Lab) -> None:  # noqa: F811
    current, old = lab.peers_on("chromium", f"chromium-{TOO_OLD.version}")
    for caller, callee in ((current, old), (old, current)):
        with pytest.raises(PeerError, match=f"{old.id} runs a library that is too old"):
            caller.connect(callee.id)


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


def check_media(channel: Channel, kinds: list[str]) -> None:
    channel.wait_for(lambda seen: sorted(seen["tracks"]) == kinds, "the tracks arrive")
    if "video" in kinds:
        channel.wait_for(lambda _: any(row.get("framesDecoded") for row in channel.call("stats")),
                         "a video frame is decoded")  # fmt: skip
    channel.ping()


def exchange_media(peers: list[Peer], caller_kinds: list[str], callee_kinds: list[str]) -> None:
    caller, callee = peers
    caller.call("enable_camera", caller_kinds)
    callee.call("enable_camera", callee_kinds)
    check_media(caller.connect(callee.id), callee_kinds)
    check_media(callee.accept(), caller_kinds)


VIDEO = both_orders(BROWSERS, [*BROWSERS, "chromium-1.11.0", "firefox-1.11.0"])


@pytest.mark.parametrize("smaller, larger", pairs(VIDEO, both_orders(["chromium"], ["firefox"])))
def test_both_sides_add_video_at_once(lab: Lab, smaller: str, larger: str) -> None:  # noqa: F811
    exchange_media(lab.peers_on(smaller, larger), ["audio", "video"], ["audio", "video"])


@pytest.mark.parametrize("kinds", [("video", "audio"), ("audio", "video")], ids="-".join)
@pytest.mark.parametrize("smaller, larger", both_orders(BROWSERS, BROWSERS))
def test_sides_add_different_tracks_at_once(
    lab: Lab, smaller: str, larger: str, kinds: tuple[str, str]  # noqa: F811
) -> None:
    """The answer cannot carry the track of the side that gives way, so it must offer again."""
    exchange_media(lab.peers_on(smaller, larger), [kinds[0]], [kinds[1]])


def run_on_connection(channel: Channel, script: str) -> None:
    peer = channel.peer
    peer.runtime.evaluate(f"const {{ connection }} = peers['{peer.id}'].channels[0]; {script}")


def restart_ice(*starters: Channel, ends: tuple[Channel, Channel]) -> None:
    """Each starter in turn restarts ICE, after which a new path must carry data."""
    in_firefox = next(end for end in ends if end.peer.runtime.kind == "firefox")
    printed: dict[Channel, Any] = {}

    def nominated_ports() -> set[int]:
        for end in ends:  # prints each change, because a failed connection has no paths left
            if printed.get(end) != (paths := end.paths()):
                print(datetime.now(timezone.utc).time(), end.peer.id, *paths, sep="\n    ")
            printed[end] = paths
        return {path["local"]["port"] for path in printed[in_firefox]
                if path["is_nominated"]} - {None}  # fmt: skip

    with larger_cpu_share(*(end.peer.runtime.process.pid for end in ends)):
        for starter in starters:
            ends[0].ping()
            before = nominated_ports()
            run_on_connection(starter, "connection.restartIce()")
            in_firefox.wait_for(lambda _: nominated_ports() - before, "a path is new")
        ends[0].ping()


@pytest.mark.parametrize("first, second", both_orders(["chromium"], ["firefox"]))
def test_each_side_restarts_ice(lab: Lab, first: str, second: str) -> None:  # noqa: F811
    caller, callee = lab.peers_on(first, second)
    outgoing, incoming = caller.connect(callee.id), callee.accept()
    restart_ice(incoming, outgoing, ends=(outgoing, incoming))


@pytest.mark.release_check("repeats a race inside Chromium")
def test_restart_survives_stun_overtaking_mdns(lab: Lab) -> None:  # noqa: F811
    """Without a delay, Chromium finds its reflexive candidate first in about one restart of 3."""
    caller, callee = lab.peers_on("firefox", "chromium")
    outgoing, incoming = caller.connect(callee.id), callee.accept()
    with lab.without_delay():
        restart_ice(*[outgoing] * 10, ends=(outgoing, incoming))


# Firefox gives up 5 s after it has applied a restart, if it has no candidate.
LATE_CANDIDATES = """const { prototype } = RTCPeerConnection, { addEventListener } = prototype;
    prototype.addEventListener = function (type, report, options) {
      if (type !== 'icecandidate') return addEventListener.call(this, type, report, options);
      delete prototype.addEventListener;
      addEventListener.call(this, type,
        (event) => (this.isLate ? setTimeout(report, 6000, event) : report(event)));
    };"""


@pytest.mark.release_check("waits for one of Firefox's timers")
@pytest.mark.parametrize("first, second", both_orders(["chromium"], ["firefox"]))
def test_restart_survives_late_candidates(lab: Lab, first: str, second: str) -> None:  # noqa: F811
    caller, callee = lab.peers_on(first, second)
    (caller if first == "chromium" else callee).runtime.evaluate(LATE_CANDIDATES)
    outgoing, incoming = caller.connect(callee.id), callee.accept()
    run_on_connection(outgoing if first == "chromium" else incoming, "connection.isLate = true")
    restart_ice(outgoing, ends=(outgoing, incoming))


@pytest.mark.release_check("starts two further browsers")
def test_restart_survives_checks_that_overtake_their_candidates(lab: Lab) -> None:  # noqa: F811
    caller, callee = lab.peers_on("chromium exposed", "firefox exposed")
    outgoing, incoming = caller.connect(callee.id), callee.accept()
    run_on_connection(outgoing, "connection.addIceCandidate = async () => {}")
    restart_ice(outgoing, ends=(outgoing, incoming))


# Chromium does this by itself if a reply arrives before it has begun to observe a new channel.
EARLY_MESSAGES = """const { prototype } = RTCPeerConnection, { createDataChannel } = prototype;
    prototype.createDataChannel = function (...given) {
      prototype.createDataChannel = createDataChannel;
      const channel = createDataChannel.apply(this, given);
      for (const data of ['one', 'two'])
        queueMicrotask(() => channel.dispatchEvent(new MessageEvent('message', { data })));
      return channel;
    };"""


def test_messages_that_overtake_the_open_event_arrive(lab: Lab) -> None:  # noqa: F811
    caller, callee = lab.peers_on("chromium", "chromium")
    caller.runtime.evaluate(EARLY_MESSAGES)
    outgoing = caller.connect(callee.id)
    outgoing.ping()
    assert outgoing.state()["texts"][:-1] == ["one", "two"]


def test_message_sent_in_the_connection_event_arrives(lab: Lab) -> None:  # noqa: F811
    caller, callee = lab.peers_on("chromium", "chromium")
    callee.runtime.evaluate(
        f"peers['{callee.id}'].client.on('connection', ({{ channel }}) => channel.send('hello'))")
    caller.connect(callee.id)
    with callee.runtime.slow_signalling_thread():
        channels = [caller.connect(callee.id) for _ in range(20)]
    for channel in channels:
        channel.ping()
    assert [channel.state()["texts"][:-1] for channel in channels] == [["hello"]] * len(channels)


def test_further_channel_needs_no_node(lab: Lab) -> None:  # noqa: F811
    caller, callee = lab.peers_on("chromium", "chromium")
    first = caller.connect(callee.id)
    caller.runtime.evaluate(
        f"peers['{caller.id}'].client.on('failover', () => {{ globalThis.isCutOff = true; }})")
    lab.node.freeze()
    try:
        is_cut_off = "return globalThis.isCutOff === true"
        first.wait_for(lambda _: caller.runtime.evaluate(is_cut_off), "the WebSocket closes")
        caller.connect(callee.id).ping()
    finally:
        lab.node.thaw()


# Each kind is once on each side.
RING = [("chromium", "python"), ("python", "firefox"), ("firefox", "chromium")]


@pytest.mark.parametrize("source, target", pairs(CURRENT, RING))
def test_close_delivers_sent_data(lab: Lab, source: str, target: str) -> None:  # noqa: F811
    sender, recipient = lab.peers_on(source, target)
    outgoing, incoming = sender.connect(recipient.id), recipient.accept()
    outgoing.call("send_and_close", 16, 62_500)
    seen = incoming.wait_closed()
    assert (seen["bytes"], seen["close_reason"]) == (1_000_000, None)


@pytest.mark.parametrize("source, target", pairs(CURRENT, [*RING, ("chromium", "chromium")]))
def test_one_channel_per_request(lab: Lab, source: str, target: str) -> None:  # noqa: F811
    client, server = lab.peers_on(source, target)
    requests = [f"ping {number}" for number in range(10)]
    replies = client.call("request_on_new_channels", server.id, TIMEOUT_S / 2, requests)
    assert replies == [f"pong {number}" for number in range(10)]


@pytest.mark.parametrize("browser", BROWSERS)
def test_browser_meets_the_contract_of_the_mock(lab: Lab, browser: str) -> None:  # noqa: F811
    lab.runtime(browser).evaluate("""
        const { checkContract } = await import('/tests/web/rtc/contract.mjs');
        await checkContract(RTCPeerConnection);""")
