# SPDX-License-Identifier: BSD-2-Clause
"""MySQL's format of an encrypted log file (``binlog_encryption``).

A header of 512 bytes names a key, and holds the file's random password, encrypted with that key in AES-256-CBC. The log
follows in AES-256-CTR, so it can be read from any offset and truncated at any. Positions do not count the header.
"""

from __future__ import annotations

import hashlib
import os
import re
from typing import NamedTuple, Optional

from .events import ENCRYPTED_MAGIC

try:
    from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

    AVAILABLE = True
except ImportError:
    AVAILABLE = False

HEADER_SIZE = 512
START = ENCRYPTED_MAGIC + b"\x01\x01"
"""The magic number, the format's version, and the type of the first field, the key ID."""
_FIELDS = re.compile(re.escape(START) + rb".(\w[\w-]*)\x02(.{32})\x03(.{16})", re.DOTALL)
_BLOCK = 16


class FileCipher:
    """The key stream of one file."""

    def __init__(self, password: bytes) -> None:
        derived = hashlib.sha512(password).digest()
        self._algorithm, self._nonce = algorithms.AES(derived[:32]), derived[32:40]

    def apply(self, offset: int, data: bytes) -> bytes:
        """Encrypt or decrypt the bytes at this position."""
        block, within = divmod(offset, _BLOCK)
        stream = Cipher(self._algorithm, modes.CTR(self._nonce + block.to_bytes(8, "big"))).encryptor()
        stream.update(bytes(within))
        return stream.update(data)


class Header(NamedTuple):
    key_name: str
    encrypted_password: bytes
    iv: bytes

    def unlock(self, secret: bytes) -> FileCipher:
        """Return the file's cipher. A wrong key is not detected here."""
        decryptor = Cipher(algorithms.AES(secret), modes.CBC(self.iv)).decryptor()
        return FileCipher(decryptor.update(self.encrypted_password))

    def encode(self) -> bytes:
        name = self.key_name.encode()
        fields = b"%c%b\x02%b\x03%b" % (len(name), name, self.encrypted_password, self.iv)
        return (START + fields).ljust(HEADER_SIZE, b"\0")


def decode_header(data: bytes) -> Optional[Header]:
    """Decode the start of a file; None if it is damaged, or has another version."""
    found = _FIELDS.match(data)
    return Header(found[1].decode(), found[2], found[3]) if found and data[len(START)] == len(found[1]) else None


def new_header(key_name: str) -> Header:
    """Return the header for a new file. Random bytes decrypt to a random password."""
    return Header(key_name, os.urandom(32), os.urandom(_BLOCK))
