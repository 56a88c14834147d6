# SPDX-License-Identifier: Apache-2.0
"""The plain text of packets: a valid one for each message, and invalid ones."""

from basis import OTHER, TAG, Raw, pack

HEADER = [TAG, 1763812800, OTHER, 1]
U64 = 2**64 - 1
# Placeholders for signed statements, whose contents do not matter when a packet is parsed.
S = [bytes([i]) * 70 for i in range(1, 4)]
BATCH = [TAG, 1763812800, 16, 18, 18, 3, S[:2]]
PEER_ADDRESS = bytes([203, 0, 113, 9]) + b"\x12\x8b"

MESSAGES = [
    ("ping", 1, [0x0123456789ABCDEF, U64, 0]), ("ack", 2, [0x0123456789ABCDEF, 1, 2]),
    ("ping_request", 3, [7, OTHER]), ("nack", 4, [7]), ("news", 5, [S]),
    ("join", 6, [S[0], 99, bytes(40)]),
    ("join_reply", 7, [99, 1763812799, S[0], PEER_ADDRESS, S[1]]),
    ("join_reply_unknown", 7, [99, 0, None, PEER_ADDRESS, S[1]]), ("members_pull", 8, [0]),
    ("members", 9, [0, U64, [[0, 0, [S[0]]], [3, 70000, [S[1], S[2]]]]]),
    ("members_hashes", 10, [1, list(range(32))]),
    ("members_list", 11, [1, 0x80000001, [[TAG, 1763812800, 3, 0], [OTHER, 1, 0, 3]]]),
    ("spread_batch", 12, [1, 0, U64, BATCH]), ("spread_news", 13, [2, TAG, OTHER, S]),
    ("hop_acks", 14, [[1, 2, 300, U64]]), ("announce", 15, [[[TAG, 1763812800, 18]]]),
    ("logs_hashes", 16, [0, [5]]),
    ("logs_list", 17, [2, 1, [[TAG, 1763812800, 18, 18, 0x1122334455667788]]]),
    ("pull", 18, [4, TAG, 1763812800, 16, 65536, False]), ("range", 19, [4, False, True, BATCH]),
    ("range_empty", 19, [4, True, False, [TAG, 1, 0, 0, 0, 0, []]]),
    ("head_pull", 20, [[[TAG, 1763812800], [OTHER, 1]]]),
    ("forward", 25, [S[0]]),
    ("forward_reply", 26, [OTHER, TAG, 1, 2, 299000, 1763812900000]),
    ("ack_moved", 27, [0x0123456789ABCDEF, 1, 2, PEER_ADDRESS]),
    ("manifest", 28, [4, bytes(range(64)), S[0][:64]]),
    ("stream", 31, [1763812800, 3, 5, 200, 1048577, b"xy"]),
    ("stream_ack", 32, [3, 5, 199, 6, 1024]),
    ("confirm", 34, [0x0123456789AB0001, TAG, 1763812800, 18, 0]),
    ("confirmed", 35, [0x0123456789AB0001, True, False, [[TAG, 1763812800, 18]]]),
    ("repeat", 36, [0x8123456789AB0001, b"web-1", 0x1122334455667788]),
    ("join_refused", 37, [0x8123456789AB0002]),
]


def good_packets():
    for name, number, parts in MESSAGES:
        yield name, HEADER, [[number] + parts], True
    yield "spread_batch_with_head", HEADER, [[12, 1, 0, U64, BATCH, S[0]]], True
    yield "spread_batch_with_other", HEADER, [[12, 1, 0, U64, BATCH, 7]], False
    yield "empty", [U64, U64, U64, U64], [], True
    yield "relayed", [*HEADER, PEER_ADDRESS], [[4, 7]], False
    yield "three_messages", HEADER, [[m[1]] + m[2] for m in MESSAGES[:3]], True
    yield "unknown_type_skipped", HEADER, [[200, [[], "x"], None], [4, 7]], False
    yield "later_elements_skipped", HEADER + ["later"], [
        [4, 7, "later", Raw(b"\x81\x01\x02")],
        [19, 4, False, True, BATCH + [[1, 2], "later"], Raw(b"\xca\0\0\0\0")]], False


def bad_packets():
    head, ping = pack(HEADER), pack([1, 1, 2, 3])
    yield "nothing", "no header", b""
    yield ("giant_array", "five bytes that make some decoders reserve 512 MiB",
           bytes.fromhex("dd00ffffff"))
    for marker, width in ((0xDC, 2), (0xDD, 4), (0xDE, 2), (0xDF, 4), (0xC4, 1), (0xC5, 2),
                          (0xC6, 4), (0xC7, 1), (0xC8, 2), (0xC9, 4), (0xD9, 1), (0xDA, 2),
                          (0xDB, 4)):
        yield (f"giant_{marker:02x}", "a length without what it counts",
               head + b"\x92\x01" + bytes([marker]) + b"\xff" * width)
    yield "header_short", "three elements", pack(HEADER[:3])
    yield "header_text", "a sender that is text", pack(["x", 1, 2, 3])
    yield "header_map", "no array", b"\x82\x01\x02\x03\x04"
    yield "stray_number", "a message that is no array", head + b"\x05"
    yield "empty_message", "no type", head + b"\x90"
    yield "type_0", "no such type", head + pack([0, 1])
    yield "type_text", "a type that is text", head + pack(["x", 1])
    yield "nested_too_deep", "8 arrays inside one another", head + b"\x92\x7f" + b"\x91" * 7 + b"\0"
    yield "depth_bomb", "a thousand arrays inside one another", head + b"\x91" * 1000 + b"\0"
    yield "reserved_byte", "0xc1 is never used", head + b"\x92\x7f\xc1"
    yield "truncated_second_message", "the packet is dropped as a whole", head + ping + ping[:-1]
    yield "list_of_129", "more than 128 in a list", head + pack([14, list(range(0, 129))])
    yield "mixed_list", "a number among statements", head + pack([5, [S[0], 7]])
    yield "hash_text", "text among hashes", head + pack([10, 0, [1, "x"]])
    yield ("range_backwards", "v1 before v0",
           head + pack([19, 4, False, True, [1, 1, 2, 1, 1, 0, []]]))
    yield "batch_short", "six elements", head + pack([19, 4, False, True, BATCH[:6]])
    yield "too_long", "1,156 bytes", head + pack([200, bytes(1156 - len(head) - 6)])
    for name, number, parts in MESSAGES:
        yield f"{name}_short", "one element too few", head + pack([number] + parts[:-1])
        for index in range(len(parts)):
            wrong = parts[:index] + [Raw(b"\xff")] + parts[index + 1:]
            yield f"{name}_negative_{index}", "-1 as an element", head + pack([number] + wrong)


def packets_file():
    return {
        "packets": [dict(name=name, is_encoding=is_encoding, plain=pack(header) + b"".join(
            pack(message) for message in messages)) for name, header, messages, is_encoding
                    in good_packets()],
        "bad": [dict(name=name, why=why, plain=plain) for name, why, plain in bad_packets()],
    }
