# SPDX-License-Identifier: Apache-2.0
"""Splits a file object that a handler has returned into parts, or refuses it.

Only a seekable file has a certain end. A pipe or an HTTP response also returns no bytes when its
other side has died, and a read from it may block a thread for ever.
"""

from __future__ import annotations

import functools
import mmap
from collections.abc import Iterator
from typing import Any

FILE_PART_BYTES = 256 * 1024  # iterating over a binary file would yield lines, of any length


def is_file(value: Any) -> bool:
    """Goes by the methods, because wrappers such as tempfile's are not subclasses of IOBase."""
    is_plain_reply = isinstance(value, (dict, mmap.mmap))  # some dicts have every attribute
    return not is_plain_reply and callable(getattr(value, "read", None))


def refusal(file: Any) -> TypeError:
    return TypeError(
        f"a handler can return only a seekable, synchronous file, not {type(file).__name__}; "
        "read it in a generator, and raise an exception there if it ends early"
    )


def file_parts(file: Any) -> Iterator[bytes | str]:
    """Yields at least one part, so that the caller learns the type of an empty file."""
    # SpooledTemporaryFile has no seekable() before Python 3.11.
    if not (file.seekable() if hasattr(file, "seekable") else hasattr(file, "seek")):
        raise refusal(file)
    is_text = isinstance(file.read(0), str)
    read = file.readline if is_text else functools.partial(file.read, FILE_PART_BYTES)
    yield read()
    while part := read():
        yield part
