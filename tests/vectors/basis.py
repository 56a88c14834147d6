# SPDX-License-Identifier: Apache-2.0
"""The basis of all encodings: MessagePack, hashes, keys and signatures."""

import hashlib
import struct

from nacl.signing import SigningKey

CLUSTER = "vectors"
DOMAINS = {"alive": "alive", "left": "left", "accusation": "accuse", "record": "record",
           "deletion": "delete", "head": "head", "command": "forward", "peer": "peer",
           "records": "records", "later_operation": "later", "later_news": "later"}


# --- MessagePack: the types that Aurora uses, with each value in its shortest form ---

def sized(number, first_marker):
    """Encodes a number after the marker for its size. The markers for 1, 2, 4 and 8 bytes are
    consecutive."""
    for i, form in enumerate((">B", ">H", ">I", ">Q")):
        if number < 1 << (8 << i):
            return bytes([first_marker + i]) + struct.pack(form, number)
    raise ValueError(number)


def pack(value):
    if value is None:
        return b"\xc0"
    if isinstance(value, bool):
        return b"\xc3" if value else b"\xc2"
    if isinstance(value, int):
        return bytes([value]) if value < 0x80 else sized(value, 0xCC)
    if isinstance(value, bytes):
        return sized(len(value), 0xC4) + value
    if isinstance(value, str):
        raw = value.encode()
        return (bytes([0xA0 | len(raw)]) if len(raw) < 32 else sized(len(raw), 0xD9)) + raw
    count = len(value)
    head = bytes([0x90 | count]) if count < 16 else b"\xdc" + struct.pack(">H", count)
    return head + b"".join(item.raw if isinstance(item, Raw) else pack(item) for item in value)


class Raw:
    """Encoded bytes that pack() inserts unchanged: other encodings, and invalid ones."""

    def __init__(self, raw):
        self.raw = raw


# --- Hashes, scopes and signatures: docs/internals/protocol.md, "Keys, hashes and signatures" ---

def hash_of(domain, data):
    return hashlib.blake2b(b"aurora-v1:" + domain.encode() + b"\0" + data, digest_size=32).digest()


SCOPE = hash_of("sign-scope", CLUSTER.encode())[:16]


def key_of(number):
    return SigningKey(bytes((number + i) % 256 for i in range(32)))


HOME, PEER = key_of(0), key_of(100)
HOME_ID, PEER_ID = HOME.verify_key.encode(), "ed25519:" + PEER.verify_key.encode().hex()
TAG = int.from_bytes(HOME_ID[:8], "big")
OTHER = 0x8877665544332211


def sign(key, kind, body):
    scope = b"" if kind == "peer" else SCOPE
    return key.sign(b"aurora-v1:" + DOMAINS[kind].encode() + b"\0" + scope + body).signature
