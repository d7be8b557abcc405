# SPDX-License-Identifier: BSD-2-Clause
"""Sign the metadata of an encrypted repository, and verify it. docs/backup-encryption.md has the format.

The signing key is derived from the repository key. The users that upload and download get only the public key, with
which they can neither decrypt nor sign. The algorithm is ECDSA on P-256, because FIPS mode may lack Ed25519.
"""

from __future__ import annotations

import functools
import hmac
import json
import re
from typing import Any, Mapping, Optional

from .file_codec import require_libraries
from .keyring import find_key, key_id

try:
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives.asymmetric import ec
    from cryptography.hazmat.primitives.hashes import SHA256
except ImportError:
    pass  # require_libraries reports it

MANIFEST, INDEX, STATUS, PROOF = "manifest", "index", "status", "proof"
"""What is signed. A signature is valid for one of these, in one cluster."""
PUBLIC_KEY = re.compile(r"04[0-9a-f]{128}")
_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
_LAST_MEMBER = re.compile(rb', "signature": "([0-9a-f]{16}:[0-9a-f]{2,144})"\}\n?\Z')
_LONGEST_MEMBER = 200
_UNSIGNED_STATUS = ("state", "message", "uploaded_at", "signature")
"""Uploads and downloads change these."""


@functools.lru_cache(maxsize=16)
def _private_key(key: bytes) -> ec.EllipticCurvePrivateKey:
    require_libraries(False, encrypted=True)
    number = int.from_bytes(hmac.digest(key, b"lossless.mysql_ha signing key", "sha512"), "big")
    return ec.derive_private_key(number % (_ORDER - 1) + 1, ec.SECP256R1())


def public_key(key: bytes) -> str:
    """Return the public key of a repository key, as an uncompressed point in hexadecimal."""
    point = _private_key(key).public_key().public_numbers()
    return f"04{point.x:064x}{point.y:064x}"


def _message(cluster: str, purpose: str, data: bytes) -> bytes:
    return f"{cluster}\0{purpose}\0".encode() + data


def _sign(key: bytes, cluster: str, purpose: str, data: bytes) -> str:
    return f"{key_id(key)}:{_private_key(key).sign(_message(cluster, purpose, data), ec.ECDSA(SHA256())).hex()}"


def sign_json(key: Optional[bytes], cluster: str, purpose: str, text: str) -> str:
    """Add the member ``signature`` to the text of a JSON object. Without a key, return the text as it is."""
    if key is None:
        return text
    body, _brace, newline = text.rpartition("}")
    return f'{body}, "signature": "{_sign(key, cluster, purpose, body.encode())}"}}{newline}'


def sign_status(key: bytes, cluster: str, status: Mapping[str, Any]) -> dict[str, Any]:
    return {**status, "signature": _sign(key, cluster, STATUS, _status_text(status))}


def _status_text(status: Mapping[str, Any]) -> bytes:
    return json.dumps({name: status[name] for name in sorted(status) if name not in _UNSIGNED_STATUS}).encode()


def proof_of(backup: str) -> str:
    """Return the purpose of the verification results of one backup."""
    return f"{PROOF} {backup}"


def _split(text: bytes) -> tuple[bytes, str]:
    match = _LAST_MEMBER.search(text, max(len(text) - _LONGEST_MEMBER, 0))
    return (text[: match.start()], match[1].decode()) if match else (text, "")


def signer_of(text: bytes) -> str:
    """Return the ID of the key that a JSON object claims to be signed with; empty if it is not signed."""
    return _split(text[-_LONGEST_MEMBER:])[1].partition(":")[0]


class Verifier:
    """Verifies the signatures of one cluster, with public keys by key ID, or with a repository key and its old keys."""

    def __init__(
        self, cluster: str, public_keys: Optional[Mapping[str, str]] = None, key: Optional[bytes] = None
    ) -> None:
        self._cluster = cluster
        self._public_keys = dict(public_keys or {})
        self._key = key

    def knows(self, identifier: str) -> bool:
        if identifier and identifier not in self._public_keys and self._key is not None:
            found = find_key(self._key, identifier)
            self._public_keys[identifier] = public_key(found) if found else ""
        return bool(self._public_keys.get(identifier))

    def accepts(self, purpose: str, text: bytes) -> bool:
        """Return whether the text is a result of ``sign_json`` with one of the keys."""
        return self._verify(purpose, *_split(text))

    def accepts_status(self, status: Mapping[str, Any]) -> bool:
        return self._verify(STATUS, _status_text(status), str(status.get("signature", "")))

    def _verify(self, purpose: str, data: bytes, signature: str) -> bool:
        identifier, _colon, value = signature.partition(":")
        if not self.knows(identifier):
            return False
        require_libraries(False, encrypted=True)
        point = bytes.fromhex(self._public_keys[identifier])
        try:
            public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), point)
            public.verify(bytes.fromhex(value), _message(self._cluster, purpose, data), ec.ECDSA(SHA256()))
        except (InvalidSignature, ValueError):
            return False
        return True
