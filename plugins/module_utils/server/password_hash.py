# SPDX-License-Identifier: BSD-2-Clause
"""Compute what MySQL stores for a password, so that a host can create an account without learning its password.

A hash begins with its *setting*: the scheme, the number of rounds and the salt. That part is not secret.
"""

from __future__ import annotations

import hashlib
import re
import secrets
import string

PLUGIN = "caching_sha2_password"
"""The plugin of ``new_setting``."""
_NATIVE = "*"
_SETTING = re.compile(r"\$A\$(?!00[0-4])(?P<rounds>[0-9A-F]{3})\$[^$]{20}|\$5\$[^$]{20}\$|\*")
_ALPHABET = f"./{string.digits}{string.ascii_uppercase}{string.ascii_lowercase}"


def new_setting() -> str:
    return "$A$005$" + "".join(secrets.choice(_ALPHABET) for _each in range(20))


def setting_of(stored: str) -> str:
    """Return the setting of an ``authentication_string``; empty if it is not from one of MySQL's password plugins."""
    found = _SETTING.match(stored)
    return found[0] if found else ""


def compute(password: str, setting: str) -> str:
    """Return the ``authentication_string``; empty for an invalid setting."""
    found = _SETTING.fullmatch(setting)
    if not found:
        return ""
    if setting == _NATIVE:
        inner = hashlib.sha1(password.encode(), usedforsecurity=False).digest()
        return setting + hashlib.sha1(inner, usedforsecurity=False).hexdigest().upper()
    salt = setting.rstrip("$")[-20:].encode()
    return setting + _encode(_sha_crypt(password.encode(), salt, 1000 * int(found["rounds"] or "5", 16)))


def _sha_crypt(key: bytes, salt: bytes, rounds: int) -> bytes:
    """Return the digest of SHA-crypt. ``crypt(3)`` cannot do it: it cuts the salt to 16 bytes."""

    def digest(*parts: bytes) -> bytes:
        return hashlib.sha256(b"".join(parts)).digest()

    def stretch(block: bytes, like: bytes) -> bytes:
        return (block * (len(like) // len(block) + 1))[: len(like)]

    other = digest(key, salt, key)
    by_bit = (other if len(key) >> bit & 1 else key for bit in range(len(key).bit_length()))
    result = digest(key, salt, stretch(other, key), *by_bit)
    key, salt = stretch(digest(key * len(key)), key), stretch(digest(salt * (16 + result[0])), salt)
    for number in range(rounds):
        first, last = (key, result) if number % 2 else (result, key)
        result = digest(first, salt if number % 3 else b"", key if number % 7 else b"", last)
    return result


def _encode(digest: bytes) -> str:
    """Return SHA-crypt's base64, which permutes the bytes and begins with the lowest bits."""
    order = [(21 * group + offset) % 30 for group in range(10) for offset in (20, 10, 0)]
    number = int.from_bytes(bytes(digest[index] for index in (*order, 30, 31)), "little")
    return "".join(_ALPHABET[number >> shift & 63] for shift in range(0, 256, 6))
