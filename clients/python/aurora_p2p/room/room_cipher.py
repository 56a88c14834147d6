# SPDX-License-Identifier: Apache-2.0
"""The keys of a room and its members, as clients/PROTOCOL.md specifies.

No password or secret key must appear in logs or errors. The package `cryptography` comes with
aiortc, which only programs that use WebRTC install, so it is imported on first use.
"""

from __future__ import annotations

import base64
import functools
import hashlib
import json
import os
import re
import unicodedata
from typing import Any, Mapping, TYPE_CHECKING

from ..base.encoding import json_text
from ..messaging.signatures import encode_fields

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric import ec

VERSION = 2
ITERATIONS = 600_000
NONCE_BYTES = 12
# A key has only one spelling. Otherwise, a member could pin another one to its victim's ID.
KEY_TEXT = re.compile("B[A-P][A-Za-z0-9+/]{84}[AEIMQUYcgkosw048]=")


def _hkdf(secret: bytes, salt: bytes, info: bytes) -> bytes:
    from cryptography.hazmat.primitives.hashes import SHA256
    from cryptography.hazmat.primitives.kdf.hkdf import HKDF

    key: bytes = HKDF(SHA256(), 32, salt, info).derive(secret)
    return key


def derive_room_key(name: str, password: str | None) -> bytes:
    """With a password, this is slow on purpose, so do not call it in an event loop."""
    name = unicodedata.normalize("NFC", name)
    if password is None:
        return _hkdf(name.encode(), b"aurora-v2:room", b"")
    secret = unicodedata.normalize("NFC", password).encode()
    return hashlib.pbkdf2_hmac("sha256", secret, encode_fields("aurora-v1:room", name), ITERATIONS)


def new_private_key() -> ec.EllipticCurvePrivateKey:
    from cryptography.hazmat.primitives.asymmetric import ec

    return ec.generate_private_key(ec.SECP256R1())


def member_id_of(key: Any) -> str | None:
    """Returns None if the text of the public key is malformed."""
    if not isinstance(key, str) or not KEY_TEXT.fullmatch(key):
        return None
    return hashlib.sha256(base64.b64decode(key)).hexdigest()[:16]


class OwnKey:
    """The key pair of one join. `text` is the public key, as messages carry it."""

    def __init__(self) -> None:
        from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

        self.private = new_private_key()
        point = self.private.public_key().public_bytes(
            Encoding.X962, PublicFormat.UncompressedPoint
        )
        self.text = base64.b64encode(point).decode()
        self.member_id = str(member_id_of(self.text))


class Pair:
    """The keys between this member and another one. Raises ValueError if `other`, its public key,
    is no point of the curve."""

    def __init__(self, own: OwnKey, other: str, room_key: bytes) -> None:
        from cryptography.hazmat.primitives.asymmetric import ec

        self._own, self.other, self._room_key = own, other, room_key
        self._point = ec.EllipticCurvePublicKey.from_encoded_point(
            ec.SECP256R1(), base64.b64decode(other)
        )

    @functools.cached_property
    def _secret(self) -> bytes:
        from cryptography.hazmat.primitives.asymmetric import ec

        secret: bytes = self._own.private.exchange(ec.ECDH(), self._point)
        return secret

    def _derive(self, sender: str, recipient: str) -> bytes:
        info = encode_fields("aurora-v2:pair", sender, recipient)
        return _hkdf(self._secret, self._room_key, info)

    @functools.cached_property
    def sending_key(self) -> bytes:
        return self._derive(self._own.text, self.other)

    @functools.cached_property
    def receiving_key(self) -> bytes:
        return self._derive(self.other, self._own.text)


def _associated_data(group: str, sender_key: str) -> bytes:
    return encode_fields("aurora-v2:message", group, sender_key)


def seal(key: bytes, group: str, own: OwnKey, fields: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the message to publish to `group`."""
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    nonce, text = os.urandom(NONCE_BYTES), json_text("data", fields)
    box = AESGCM(key).encrypt(nonce, text.encode(), _associated_data(group, own.text))
    sealed = base64.b64encode(nonce + box).decode()
    return {"member": own.member_id, "version": VERSION, "key": own.text, "sealed": sealed}


def unseal(key: bytes, group: str, sender_key: str, sealed: Any) -> dict[str, Any] | None:
    """Returns None unless `sealed` was made with this key, for this group and sender."""
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    try:
        data = base64.b64decode(sealed, validate=True)
        nonce, box = data[:NONCE_BYTES], data[NONCE_BYTES:]
        fields = json.loads(AESGCM(key).decrypt(nonce, box, _associated_data(group, sender_key)))
    except (InvalidTag, TypeError, ValueError, RecursionError):
        return None
    return fields if isinstance(fields, dict) else None
