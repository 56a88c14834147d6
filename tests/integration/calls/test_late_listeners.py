# SPDX-License-Identifier: Apache-2.0
"""Applications in real Chromium and Firefox that listen late, and set their own handlers."""

from __future__ import annotations

import contextlib
from typing import Any

import pytest

from call_lab import Lab, lab, shared_lab  # noqa: F401 (fixtures)
from harness import TimedOut, wait_until
from rtc_peers import TIMEOUT_S, Peer

pytestmark = pytest.mark.extended("needs root and browsers", minutes=1)

# Replaces the driver's application, which listens at once.
LATE_APPLICATION = """
    peer.client.off('connection');
    peer.late = [];
    peer.accept = (channel) => {
      channel.connection.ondatachannel = () => {};
      peer.late.push(channel);
      for (const data of ['one', new Uint8Array(2), 'three']) channel.send(data);
    };
    peer.client.on('connection', ({ channel }) => peer.accept(channel));"""
ADD_TRACKS = """
    const { connection } = peer.late[0], canvas = document.createElement('canvas');
    canvas.getContext('2d');
    const stream = canvas.captureStream(0);
    peer.removed = connection.addTransceiver(stream.getTracks()[0], { streams: [stream] });
    connection.addTransceiver('audio', { streams: [stream] });
    return stream.id;"""
DIRECTIONS = "return peer.late[0].connection.getTransceivers().map((one) => one.currentDirection)"
LISTEN = """
    const [first, closed] = peer.late, seen = peer.lateSeen = { open: [], closed: [], tracks: [] };
    const textOf = ({ data }) => data.byteLength ?? data;
    first.onmessage = (event) => seen.open.push(textOf(event));
    first.connection.ontrack = ({ track, streams, receiver }) => seen.tracks.push(
      [track.kind, streams[0].id, streams[0].getTracks().length, receiver.track === track]);
    for (let i = 0; i < 3; i++)
      seen.closed.push(textOf(await new Promise((resolve) => {
        closed.addEventListener('message', resolve, { once: true });
      })));"""


def evaluate(peer: Peer, body: str) -> Any:
    return peer.runtime.evaluate(f"const peer = peers['{peer.id}']; {body}")


def wait_for(peer: Peer, body: str, expected: Any) -> None:
    with contextlib.suppress(TimedOut):  # the assertion shows the difference
        wait_until(lambda: evaluate(peer, body) == expected, TIMEOUT_S, body)
    assert evaluate(peer, body) == expected, f"{peer.id}: {body}"


def test_messages_and_tracks_wait_for_late_listeners(lab: Lab) -> None:  # noqa: F811
    caller, callee = both = lab.peers_on("chromium", "firefox")
    for peer in both:
        evaluate(peer, LATE_APPLICATION)
    for count in (1, 2):
        evaluate(caller, f"peer.accept(await peer.client.connect('{callee.id}'))")
        wait_for(callee, "return peer.late.length", count)

    stream_ids = {}
    for sender, recipient in (caller, callee), (callee, caller):
        stream_ids[recipient] = evaluate(sender, ADD_TRACKS)
        wait_for(sender, f"{DIRECTIONS}.slice(-2)", ["sendonly", "sendonly"])
        evaluate(sender, "peer.late[0].connection.removeTrack(peer.removed.sender)")
        wait_for(sender, "return peer.removed.currentDirection", "inactive")
    evaluate(caller, "peer.late[1].close()")

    for peer in both:
        wait_for(peer, "return peer.late[1].readyState", "closed")
        evaluate(peer, LISTEN)
        messages = ["one", 2, "three"]
        wait_for(peer, "return peer.lateSeen", {
            "open": messages, "closed": messages,
            "tracks": [["audio", stream_ids[peer], 1, True]]})  # fmt: skip
