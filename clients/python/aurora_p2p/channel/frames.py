# SPDX-License-Identifier: Apache-2.0
"""Parses what another peer sends in the message, request and transfer protocols.

Each parser checks every field, and returns only the known ones, so other code can trust their
types. A description stays JSON text until it is used, because it is far larger once it is parsed.
"""

from __future__ import annotations

import json
from typing import Any, Dict

FRAME_MAX_BYTES = 64 * 1024  # the largest message that all browsers accept
SMALL_MAX_BYTES = 32 * 1024  # with its description, a frame fits in one message of any browser
NUMBER_MAX = 2**53 - 1  # the largest integer that JavaScript represents exactly
MESSAGE_MAX = 1000  # characters of an error's message
REASON_MAX = 200  # characters of the reason why a channel closes
ERROR_CODES = ("failed", "no-handler", "busy", "too-large", "drain-timeout")
REFUSALS = (None, "no-handler", "draining", "unhealthy")
LANE_TYPES = ("message", "piece", "discard")  # the frames that carry a room's messages
RESPONSE_TYPES = ("progress", "done", "too-large", "dropped")  # and the responses to them
REQUIRED_NUMBERS = {"progress": "size", "part": "seq", "end": "seq", "more": "bytes"}  # by type

Header = Dict[str, Any]


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


_decoder = json.JSONDecoder(parse_constant=_refuse_constant)
_encoder = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"))


def parse_json(data: bytes | str) -> Any:
    """Raises ValueError for anything but strict JSON in UTF-8."""
    try:
        return _decoder.decode(data if isinstance(data, str) else data.decode())
    except RecursionError:
        raise ValueError("the JSON is nested too deeply") from None


def parse_description(text: str | None) -> Any:
    """Takes the `description` that a parser has returned. Raises ValueError."""
    try:
        # Not strict, because a number beyond the range of floats has become "Infinity".
        return None if text is None else json.loads(text)
    except RecursionError:
        raise ValueError("the description is nested too deeply") from None


def parse_content(header: Header, data: bytes) -> tuple[Any, Any]:
    """Returns the data and the description for the program. Raises ValueError."""
    return parse_json(data) if header["json"] else data, parse_description(header["description"])


def printable(text: Any, length_max: int) -> str:
    """Returns "" for anything but a string. Unpaired surrogates would make print() raise."""
    return text[:length_max].encode(errors="replace").decode() if isinstance(text, str) else ""


def encode_frame(header: Header, data: bytes | memoryview = b"") -> bytes:
    return _encoder.encode(header).encode() + b"\n" + data


def parse_frame(frame: str | bytes) -> tuple[Header, bytes] | None:
    """Returns None if the frame is malformed, or has a type that this client does not use."""
    if not isinstance(frame, bytes) or len(frame) > FRAME_MAX_BYTES:
        return None
    line, separator, data = frame.partition(b"\n")
    if not separator:
        return None
    try:
        fields = parse_json(line)
        header = _header(fields, fields)
    except (ValueError, RecursionError):
        return None
    if header is None:
        return None
    if header["type"] == "part":
        header["frame_bytes"] = len(frame)
    is_part = header["type"] in ("piece", "part") or "size" in header
    return (header, data) if is_part or len(data) <= SMALL_MAX_BYTES else None


def parse_control(text: str | bytes) -> dict[str, Any] | None:
    """Returns a control message of the transfer protocol, or None for anything else. An offer's
    `size` or `header` is None if it is invalid."""
    if not isinstance(text, str) or len(text) > FRAME_MAX_BYTES:
        return None
    try:
        return _control(parse_json(text))
    except (ValueError, RecursionError):
        return None


def _control(fields: Any) -> dict[str, Any] | None:
    if not isinstance(fields, dict) or _number(fields.get("id")) is None:
        return None
    kind = fields.get("type")
    message = {"type": kind, "id": fields["id"]}
    if kind == "offer":
        header = _header(fields.get("header"), fields)
        message["size"] = _number(fields.get("size"))
        message["header"] = header if header and "json" in header else None
        message["description"] = _description(fields)
    elif kind == "too-large":
        message["limit"] = _limit(fields)
    elif kind == "close":
        message["reason"] = printable(fields.get("reason"), REASON_MAX) or "the channel was closed"
    elif kind not in ("accept", "done", "cancel"):
        return None
    return message


def _header(fields: Any, described: Any) -> Header | None:
    """`described` is the object that has the description."""
    if not isinstance(fields, dict) or _number(fields.get("id")) is None:
        return None
    kind = fields.get("type")
    header = {"type": kind, "id": fields["id"]}
    if header["id"] == 0 and kind != "goodbye":  # a page that unloads does not number its goodbye
        return None
    numbers = [name for one, name in REQUIRED_NUMBERS.items() if one == kind]
    if kind in ("message", "part") and "size" in fields:
        numbers.append("size")
    for name in numbers:
        header[name] = _number(fields.get(name))
        if header[name] is None:
            return None
    if kind == "request" and _number(fields.get("window")):
        header["window"] = fields["window"]
    if kind in ("request", "reply", "message", "part"):
        header["json"] = fields.get("json") is True
        header["description"] = _description(described)
    elif kind == "error":
        codes = (*ERROR_CODES, "timeout") if "seq" in fields else ERROR_CODES  # only for a stream
        header["code"] = fields["code"] if fields.get("code") in codes else "failed"
        header["message"] = printable(fields.get("message"), MESSAGE_MAX)
        header["limit"] = _limit(fields)
        header["seq"] = _number(fields.get("seq")) or 0
    elif kind == "load-reply":
        header["load"] = _load(fields)
    elif kind not in ("load", "cancel", "end", "more", "goodbye", *LANE_TYPES, *RESPONSE_TYPES):
        return None
    return header


def _load(fields: dict[str, Any]) -> dict[str, Any]:
    refusal, duration = fields.get("refusal"), fields.get("duration")
    is_known = isinstance(duration, (int, float)) and 0 <= duration <= NUMBER_MAX
    return {
        "refusal": refusal if refusal in REFUSALS else "busy",
        "concurrency": _number(fields.get("concurrency")) or 1,
        **{name: _number(fields.get(name)) or 0 for name in ("held", "own", "ahead", "failures")},
        "duration_s": fields["duration"] / 1000 if is_known else None,
    }


def _number(value: Any) -> int | None:
    return value if type(value) is int and 0 <= value <= NUMBER_MAX else None


def _limit(fields: dict[str, Any]) -> int | None:
    """JavaScript sends `maxBytes` as the program has set it, which may be a fraction."""
    limit: Any = fields.get("limit")
    return int(limit) if type(limit) in (int, float) and 0 <= limit <= NUMBER_MAX else None


def _description(fields: dict[str, Any]) -> str | None:
    description = fields.get("description")
    return None if description is None else _encoder.encode(description)
