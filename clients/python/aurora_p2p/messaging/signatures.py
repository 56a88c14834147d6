# SPDX-License-Identifier: Apache-2.0
"""Signs and verifies signalling messages, as clients/PROTOCOL.md specifies."""

from __future__ import annotations

import hashlib
import re
from typing import Any, Mapping

from ..base.errors import AuroraLinkError
from ..registry.identity import KEY_PREFIX, Identity

Signal = Mapping[str, Any]

DOMAIN = "aurora-v1:call"
KEY_ID = re.compile(f"{KEY_PREFIX}([0-9a-f]{{64}})")
SIGNATURE = re.compile("[0-9a-f]{128}")
NUMBER_MAX = 2**53 - 1  # JavaScript's largest exact integer


def _utf8(text: str) -> bytes:
    """JSON can carry unpaired surrogates. Replacing them would give two texts one encoding."""
    return text.encode(errors="surrogatepass")


def encode_fields(*texts: str) -> bytes:
    return b"".join(len(data).to_bytes(4, "big") + data for data in map(_utf8, texts))


def whole_number(value: Any) -> int | None:
    return value if type(value) is int and 0 <= value <= NUMBER_MAX else None


def _text(value: Any, otherwise: str = "") -> str:
    return value if isinstance(value, str) else otherwise


def round_of(signal: Signal) -> int | None:
    return whole_number(signal.get("round")) or None


def normalize(signal: Signal) -> Signal:
    """Returns a message whose fields all have the right type, with only the first of its meanings,
    which is the one that a signature covers. It keeps the hints `relays` and `features`, and a
    candidate's media section. A malformed message has no meaning."""
    kept = {name: _text(signal.get(name)) for name in ("session", "signature")}
    if "end" in signal:
        reason = _text(signal["end"], "the peer gave a malformed reason")
        return {**kept, "end": reason, "fingerprint": _text(signal.get("fingerprint"))}
    if (failed := whole_number(signal.get("failed"))) is not None:
        return {**kept, "failed": failed}
    if isinstance(given := signal.get("description"), dict):
        return {**kept, **_description_fields(signal, given)}
    if isinstance(given := signal.get("candidate"), dict):
        candidate = {name: _text(given.get(name)) for name in ("candidate", "sdpMid")}
        index = whole_number(given.get("sdpMLineIndex"))
        return {**kept, "candidate": {**candidate, "sdpMLineIndex": index}}
    return kept


def _description_fields(signal: Signal, given: Signal) -> Signal:
    kind, number = given.get("type"), round_of(signal)
    relays, features = signal.get("relays"), signal.get("features")
    form = "deflated" if "deflated" in given and number not in (None, 1) else "sdp"
    if kind not in ("offer", "answer") or not isinstance(given.get(form), str):
        return {}
    return {
        "description": {"type": kind, form: given[form]}, "round": number,
        "relays": relays if relays in ("none", "one") else None,
        "features": list(map(_text, features)) if isinstance(features, list) else [],
    }


def _meaning(signal: Signal, offer_sdp: str) -> tuple[str, str, str, str] | None:
    """Returns the type, round, body and binding of a normalized message."""
    if "end" in signal:
        return "end", "", signal["end"], signal["fingerprint"]
    if "failed" in signal:
        return "failed", str(signal["failed"]), "", ""
    if "candidate" in signal:
        return "candidate", "", signal["candidate"]["candidate"], ""
    if (description := signal.get("description")) is None:
        return None
    kind, number = description["type"], str(signal["round"] or "")
    if "deflated" in description:
        return kind, number, description["deflated"], "deflated"
    is_bound = (kind, number) == ("answer", "1")
    binding = hashlib.sha256(_utf8(offer_sdp)).hexdigest() if is_bound else ""
    return kind, number, description["sdp"], binding


def _signed_bytes(sender: str, recipient: str, signal: Signal, offer_sdp: str) -> bytes | None:
    meaning = _meaning(signal, offer_sdp)
    return meaning and encode_fields(DOMAIN, sender, recipient, signal["session"], *meaning)


def sign(identity: Identity | None, recipient: str, signal: Signal, offer_sdp: str = "") -> Signal:
    """Adds the signature, if there is an identity. An answer of round 1 needs `offer_sdp`."""
    if identity is None:
        return signal
    data = _signed_bytes(identity.peer_id, recipient, normalize(signal), offer_sdp)
    assert data is not None
    return {**signal, "signature": signature_of(identity, data)}


def signature_of(identity: Identity, data: bytes) -> str:
    return str(identity._key.sign(data).signature.hex())


def is_signed(sender: str, recipient: str, signal: Signal, offer_sdp: str = "") -> bool:
    """True if a normalized message has a valid signature by the key in the sender's ID."""
    if not signal["signature"]:
        return False
    data = _signed_bytes(sender, recipient, signal, offer_sdp)
    return data is not None and has_signed(sender, data, signal["signature"])


def has_signed(peer_id: Any, data: bytes, signature: Any) -> bool:
    """True if the ID is a key, and the signature is that key's, in hexadecimal."""
    key = KEY_ID.fullmatch(_text(peer_id))
    if key is None or not SIGNATURE.fullmatch(_text(signature)):
        return False
    # aiortc depends on this package. PyNaCl is only installed for programs with an identity.
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

    try:
        public_key = Ed25519PublicKey.from_public_bytes(bytes.fromhex(key[1]))
        public_key.verify(bytes.fromhex(signature), data)
    except (InvalidSignature, UnsupportedAlgorithm, ValueError):
        return False
    return True


def check_verifiable(peer_id: str) -> None:
    """Raises AuroraLinkError unless is_signed() can succeed for this peer."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

    if (key := KEY_ID.fullmatch(peer_id)) is None:
        text = f"{peer_id}: cannot be verified, because the ID is not an identity's key"
        raise AuroraLinkError(text, "unverified")
    try:
        Ed25519PublicKey.from_public_bytes(bytes.fromhex(key[1]))
    except UnsupportedAlgorithm as error:
        raise AuroraLinkError(
            f"{peer_id}: cannot be verified, because the package cryptography has no Ed25519 here. "
            "Upgrade it, or pass verify=False to call without verification", "unverified"
        ) from error
