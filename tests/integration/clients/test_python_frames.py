# SPDX-License-Identifier: Apache-2.0
"""Properties of the frames and payloads of the Python client's messages, with random input."""

import array
import json
import random

import pytest

from aurora_p2p import AuroraArgumentError
from aurora_p2p.channel.budget import Budget
from aurora_p2p.channel.frames import encode_frame, parse_content, parse_frame
from aurora_p2p.channel.message_link import EARLY_MAX_BYTES, MessageLink
from aurora_p2p.channel.payload import encode_payload

LIMIT = 32 * 1024
PIECES = [b"{", b"}", b"[", b"]", b'"', b":", b",", b"\n", b"\\", b"\xff", b"\0", b"1", b"NaN"]


@pytest.fixture
def rng():
    seed = random.randrange(2**32)
    print("seed", seed)
    return random.Random(seed)


def text(rng):
    return "".join(rng.choices('a\n\r"\\\0\u00e9\u2028\U0001f511{}', k=rng.randrange(6)))


def value(rng, depth):
    leaves = [None, True, rng.randrange(-(2**53), 2**53), rng.random(), text(rng)]
    if depth == 0 or rng.random() < 0.6:
        return rng.choice(leaves)
    return rng.choice([header(rng, depth - 1), [value(rng, depth - 1) for _ in range(2)]])


def header(rng, depth=3):
    return {text(rng): value(rng, depth) for _ in range(rng.randrange(4))}


def request(rng):
    return {**header(rng), "type": "request", "id": 7, "description": header(rng)}


def content(frame):
    parsed = parse_frame(frame)
    return parsed and parse_content(*parsed)


def test_any_description_and_data_survive_a_frame(rng):
    for _ in range(500):
        fields = request(rng)
        data = rng.choice([b"", b"\n", b"\n{}\n", rng.randbytes(200), bytes(LIMIT)])
        frame = encode_frame(fields, memoryview(data))
        assert json.loads(frame[: frame.index(10)]) == fields and frame.endswith(b"\n" + data)
        assert content(frame) == (data, fields["description"])
        assert content(json.dumps(fields).encode() + b"\n" + data) == content(frame)


def test_damaged_frame_is_ignored_or_means_what_it_contains(rng):
    outcomes = set()
    for _ in range(3000):
        frame = bytearray(encode_frame(request(rng), rng.randbytes(5)))
        for _ in range(rng.randrange(1, 4)):
            start = rng.randrange(len(frame) + 1)
            frame[start : start + rng.randrange(3)] = rng.choice([b"", *PIECES])
        parsed = content(bytes(frame))
        outcomes.add(parsed is None)
        if parsed is not None:
            line, data = frame.split(b"\n", 1)
            assert parsed == (data, json.loads(line).get("description"))
    assert outcomes == {True, False}


def test_malformed_frames_are_ignored():
    valid = b'{"type":"done","id":1,"a":%s}\n'
    assert parse_frame(valid % b"1") == ({"type": "done", "id": 1}, b"")
    for frame in ((valid % b"1").decode(), b"", (valid % b"1")[:-1], b"\n", b"[]\n", b"{}\n",
                  valid % b"NaN", valid % b'"\xff"', valid % (b"[" * 60000),
                  valid % b"1" + bytes(LIMIT + 1), valid % (b" " * 2 * LIMIT + b"1")):  # fmt: skip
        assert parse_frame(frame) is None


def test_payload_is_json_or_bytes():
    for data, expected in [("\u00e9", b'"\xc3\xa9"'), (None, b"null"), ((1, True), b"[1,true]")]:
        assert encode_payload(data)[:3] == (expected, True, None)
    assert encode_payload(array.array("H", [257]), [1])[:3] == (b"\1\1", False, [1])
    number = type("int64", (bytes,), {"shape": (), "item": lambda _: 7})()  # as in NumPy
    assert encode_payload(number)[:3] == (b"7", True, None)
    scores = type("ndarray", (), {"shape": (2,), "tolist": lambda _: [0.5, 1]})()
    assert encode_payload({"scores": scores})[:3] == (b'{"scores":[0.5,1]}', True, None)
    assert [encode_payload(bytes(size)).is_large for size in (LIMIT, LIMIT + 1)] == [False, True]
    for data in (float("nan"), {"a": b"1"}, {1}, object(), "\ud800"):
        with pytest.raises(AuroraArgumentError, match="^data: "):
            encode_payload(data)


def test_frames_wait_for_a_listener_up_to_a_limit():
    reasons, got = [], []
    link = MessageLink("peer", None, Budget("peer", reasons.append))
    for number in (1, 2, 3):
        link._receive_frame(encode_frame({"type": "cancel", "id": number}))
    link.listen(lambda fields, *_: got.append(fields["id"]), None, None)
    assert got == [1, 2, 3] and not reasons
    link = MessageLink("peer", None, Budget("peer", reasons.append))
    for _ in range(EARLY_MAX_BYTES // LIMIT):
        link._receive_frame(bytes(LIMIT))
    assert reasons == ["the call exceeds its budget: more than 16777216 bytes of unread frames"]
