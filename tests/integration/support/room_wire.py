# SPDX-License-Identifier: Apache-2.0
"""Plays the members of a room by hand. It follows clients/PROTOCOL.md, and shares no
code with the libraries."""

from __future__ import annotations

import base64
import hashlib
import hmac
import itertools
import json
import os
from typing import Any, Callable

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

Json = dict[str, Any]


def fields(*texts: str) -> bytes:
    return b"".join(len(text.encode()).to_bytes(4, "big") + text.encode() for text in texts)


def hkdf(secret: bytes, salt: bytes, info: bytes) -> bytes:
    return hmac.digest(hmac.digest(salt, secret, "sha256"), info + b"\x01", "sha256")


def id_of(key: str) -> str:
    return hashlib.sha256(base64.b64decode(key)).hexdigest()[:16]


class Hand:
    """A member's key pair, and the counter of its messages."""

    def __init__(self, private: ec.EllipticCurvePrivateKey | None = None) -> None:
        self.private = private or ec.generate_private_key(ec.SECP256R1())
        point = self.private.public_key().public_bytes(
            Encoding.X962, PublicFormat.UncompressedPoint)  # fmt: skip
        self.key = base64.b64encode(point).decode()
        self.id, self.numbers = id_of(self.key), itertools.count(1)


def hand_with(is_wanted: Callable[[str], bool]) -> Hand:
    """Returns a member whose ID meets the condition."""
    return next(hand for hand in iter(Hand, None) if is_wanted(hand.id))


class Wire:
    """A room's groups and its key."""

    def __init__(self, name: str, password: str | None = None) -> None:
        self.group = f"aurora-room-{hashlib.sha256(name.encode()).hexdigest()}"
        if password is None:
            self.key = hkdf(name.encode(), b"aurora-v2:room", b"")
        else:
            salt = fields("aurora-v1:room", name)
            self.key = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 600_000)

    def destination(self, recipient_key: str | None) -> str:
        return f"{self.group}-{id_of(recipient_key)}" if recipient_key else self.group

    def _pair_key(self, own: Hand, sender: str, recipient: str) -> bytes:
        other = base64.b64decode(recipient if own.key == sender else sender)
        point = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), other)
        secret = own.private.exchange(ec.ECDH(), point)
        return hkdf(secret, self.key, fields("aurora-v2:pair", sender, recipient))

    def seal(self, hand: Hand, recipient_key: str | None, content: Json) -> Json:
        """Seals for a member's inbox, or without a recipient for the group. A field that is None
        is omitted, even `number`."""
        key = self._pair_key(hand, hand.key, recipient_key) if recipient_key else self.key
        return self.seal_with(key, self.destination(recipient_key), hand, content)

    @staticmethod
    def seal_with(key: bytes, group: str, hand: Hand, content: Json) -> Json:
        content = {"number": next(hand.numbers), **content}
        text = json.dumps({name: value for name, value in content.items() if value is not None})
        nonce, associated = os.urandom(12), fields("aurora-v2:message", group, hand.key)
        box = AESGCM(key).encrypt(nonce, text.encode(), associated)
        sealed = base64.b64encode(nonce + box).decode()
        return {"member": hand.id, "version": 2, "key": hand.key, "sealed": sealed}

    def open(self, hand: Hand | None, data: Json) -> Json:
        """Opens a message to a member, or without one to the group. Omits `number`."""
        key = self._pair_key(hand, data["key"], hand.key) if hand else self.key
        return self.open_with(key, self.destination(hand and hand.key), data)

    @staticmethod
    def open_with(key: bytes, group: str, data: Json) -> Json:
        assert data.keys() == {"member", "version", "key", "sealed"}
        assert (data["member"], data["version"]) == (id_of(data["key"]), 2)
        box = base64.b64decode(data["sealed"])
        associated = fields("aurora-v2:message", group, data["key"])
        content = json.loads(AESGCM(key).decrypt(box[:12], box[12:], associated))
        content.pop("number", None)
        return dict(content)
