# SPDX-License-Identifier: Apache-2.0
"""A second implementation of node/storage/identity.c and snapshot.c, which write a node's files.

make.py calls it. README.md describes the output.
"""

import struct
from typing import Any, Dict, List

from nacl.encoding import RawEncoder
from nacl.hash import siphash24

from basis import hash_of

KINDS = {"lease": 1, "lease_end": 2, "member": 3, "member_end": 4, "heartbeat": 5}
HEARD_MS = 1763812900000


def line_of(what: str, value: str, checked: bytes) -> str:
    """Returns a file with one line. Its checksum covers the value's bytes, not its text."""
    return f"aurora-{what} 1 {value} {hash_of('data-file', checked)[:8].hex()}\n"


def identity(seed: bytes, public_key: bytes) -> Dict[str, Any]:
    return dict(name="identity", seed=seed, public_key=public_key,
                line=line_of("identity", seed.hex(), seed))


def epoch(name: str, number: int) -> Dict[str, Any]:
    return dict(name=name, epoch=str(number),
                line=line_of("epoch", str(number), struct.pack("<Q", number)))


def snapshot(statements: Dict[str, bytes]) -> List[Dict[str, Any]]:
    """Makes a snapshot with every kind of entry, including the removal of a lease and a member."""
    alive = statements["alive"]
    # The member's tag: the first 8 bytes of its public key, which follows the signature (64 bytes)
    # and three MessagePack headers (4 bytes).
    tag = alive[68:76]
    entries = [
        ("lease", "lease", 0, statements["record"]),
        ("lease_of_another", "lease", 1, statements["record_bare"]),
        ("heartbeat", "heartbeat", 2, b"peer-1"),
        ("lease_end", "lease_end", 3, b"p"),
        ("member", "member", 4, alive),
        ("member_end", "member_end", 5, tag),
    ]
    vectors, check, before = [], bytes(8), b"AURSNAP1"
    for name, kind, after_ms, content in entries:
        wall_ms = HEARD_MS + after_ms
        entry = struct.pack("<BQI", KINDS[kind], wall_ms, len(content)) + content
        check = siphash24(entry, b"snapshot" + check, RawEncoder)
        vectors.append(dict(name=name, kind=KINDS[kind], wall_ms=str(wall_ms), content=content,
                            written=before + entry + check))
        before = b""
    return vectors
