# SPDX-License-Identifier: Apache-2.0
"""The file `snapshot` of a data directory, read and written as node/storage/snapshot.h says."""

from __future__ import annotations

import struct
from typing import Iterable, List, NamedTuple

from nacl.encoding import RawEncoder
from nacl.hash import siphash24

MAGIC = b"AURSNAP1"
HEADER = struct.Struct("<BQI")
CHECK_BYTES = 8
LEASE, LEASE_END, MEMBER, MEMBER_END, HEARTBEAT = range(1, 6)


class Entry(NamedTuple):
    kind: int
    wall_ms: int
    content: bytes


def check_of(entry: bytes, before: bytes) -> bytes:
    check: bytes = siphash24(entry, b"snapshot" + before, RawEncoder)
    return check


def read(file: bytes) -> List[Entry]:
    """Returns all entries of a snapshot. Raises ValueError if the file is damaged."""
    entries, check, at = [], bytes(CHECK_BYTES), len(MAGIC)
    if not file.startswith(MAGIC):
        raise ValueError("this is no snapshot")
    while at < len(file):
        kind, wall_ms, length = HEADER.unpack_from(file, at)
        end = at + HEADER.size + length
        check = check_of(file[at:end], check)
        if file[end : end + CHECK_BYTES] != check:
            raise ValueError(f"the entry at byte {at} is damaged")
        entries.append(Entry(kind, wall_ms, file[at + HEADER.size : end]))
        at = end + CHECK_BYTES
    return entries


def write(entries: Iterable[Entry]) -> bytes:
    file, check = [MAGIC], bytes(CHECK_BYTES)
    for kind, wall_ms, content in entries:
        entry = HEADER.pack(kind, wall_ms, len(content)) + content
        check = check_of(entry, check)
        file += [entry, check]
    return b"".join(file)
