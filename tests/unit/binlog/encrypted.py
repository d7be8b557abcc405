# SPDX-License-Identifier: GPL-3.0-or-later
"""Encrypt files as mysqld does, without the code under test."""

from __future__ import annotations

import hashlib
import json
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import log_keys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import log_encryption, reserved_connection
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

NAME, SECRET = "MySQLReplicationKey_3e11fa47-71ca-11e1-9e33-c80aa9429562_1", bytes(range(32))
HEADER = 512


def encrypt(content: bytes, password: bytes = b"p" * 32) -> bytes:
    iv, derived = b"\n" * 16, hashlib.sha512(password).digest()
    wrapped = Cipher(algorithms.AES(SECRET), modes.CBC(iv)).encryptor().update(password)
    header = b"\xfdbin\1\1%c%b\2%b\3%b" % (len(NAME), NAME.encode(), wrapped, iv)
    stream = Cipher(algorithms.AES(derived[:32]), modes.CTR(derived[32:40] + bytes(8))).encryptor()
    return header.ljust(HEADER, b"\0") + stream.update(content)


def write_keyring(path: Path, secret: bytes = SECRET) -> None:
    path.parent.mkdir(exist_ok=True)
    path.write_text(json.dumps({"version": "1.0", "elements": [{"data_id": NAME, "data": secret.hex().upper()}]}))


def use_keyring(monkeypatch, path: Path) -> None:
    """Make this the host's keyring file. The host's other files are then expected next to it."""
    monkeypatch.setattr(log_keys, "DEFAULT_KEYRING", str(path))
    monkeypatch.setattr(log_keys, "KEY_PROGRAM", str(path.with_name("binlog-key")))
    monkeypatch.setattr(log_keys, "MYSQLD_PATHS", ())
    monkeypatch.setattr(log_encryption, "OPTION_FILES", (str(path.with_name("my.cnf")),))
    monkeypatch.setattr(reserved_connection, "CONFIG_PATH", str(path.with_name("rejoin.json")))
    log_keys._from_program.cache_clear()
