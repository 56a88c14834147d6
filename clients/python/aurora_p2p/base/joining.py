# SPDX-License-Identifier: Apache-2.0
"""Joins the parts of a job's answer, or of a request's reply."""

from __future__ import annotations

from typing import Any


def join_parts(parts: list[Any]) -> Any:
    """Concatenates strings or bytes, and returns anything else as a list."""
    if parts and all(isinstance(part, str) for part in parts):
        return "".join(parts)
    if parts and all(isinstance(part, bytes) for part in parts):
        return b"".join(parts)
    return parts
