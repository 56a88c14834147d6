# SPDX-License-Identifier: Apache-2.0
"""Converts the data of a message, which is JSON or bytes, to its wire format."""

from __future__ import annotations

from typing import Any, Callable, NamedTuple

from ..base.encoding import copy_bytes, json_bytes
from ..base.errors import AuroraArgumentError
from .frames import SMALL_MAX_BYTES
from .transfer_sender import copy_description

JSON_TYPES = (type(None), int, float, str, list, tuple, dict)


class Payload(NamedTuple):
    """The data as it was at the program's call."""

    view: memoryview
    is_json: bool
    description: Any
    on_sent: Callable[[], None] = lambda: None  # a channel has the last byte of large data

    @property
    def is_large(self) -> bool:
        return len(self.view) > SMALL_MAX_BYTES


def encode_payload(data: Any, description: Any = None) -> Payload:
    """Raises AuroraArgumentError."""
    description = copy_description(description)
    if getattr(data, "shape", None) == () and hasattr(data, "item"):
        data = data.item()  # NumPy's numbers are also buffers, and would arrive as bytes
    if isinstance(data, JSON_TYPES):
        return Payload(memoryview(json_bytes("data", data)), True, description)
    try:
        memoryview(data).release()
    except (TypeError, ValueError, BufferError):
        raise AuroraArgumentError(
            f"data: must be a JSON value or a buffer, such as bytes, not {type(data).__name__}"
        ) from None
    return Payload(copy_bytes(data), False, description)
