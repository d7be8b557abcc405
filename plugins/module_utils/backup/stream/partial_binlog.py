# SPDX-License-Identifier: BSD-2-Clause
"""The binlog file that is being received: appended to, and scanned again after any interruption.

Anything after the last complete transaction is truncated and requested again.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
from typing import Iterator, Optional, Union

from ...binlog.events import MAGIC, GtidEvent
from ...errors import HaError
from ...files import durable_file
from ...gtid import GtidSet
from .. import file_codec
from ..file_codec import ENC, FileCodec
from .contents import Contents, GtidCollector, read

ENDING = ".part"
_MODE = 0o644
"""The off-site user reads the file while it grows. The mode of the repository's directory keeps all others out."""
_CHUNK = 1 << 20
Bytes = Union[bytes, bytearray, memoryview]


def received(directory: str, file: str) -> str:
    """Return the path of the file that was recently being received; it may have been closed since."""
    suffixes = ("", file_codec.ZST, file_codec.ENC, file_codec.ZST + file_codec.ENC)
    paths = [os.path.join(directory, file + ending) for ending in (ENDING, ENDING + ENC, *suffixes)]
    return next((path for path in paths if os.path.exists(path)), paths[0])


class _Plain:
    """An unencrypted partial file."""

    def __init__(self, path: str, size: int) -> None:
        self._handle = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | os.O_NOFOLLOW, _MODE)
        os.fchmod(self._handle, _MODE)
        os.ftruncate(self._handle, size)
        self._sha = hashlib.sha256()
        self._size = 0
        while chunk := os.pread(self._handle, _CHUNK, self._size):
            self._sha.update(chunk)
            self._size += len(chunk)

    def write(self, data: Bytes) -> None:
        while data:
            done = os.pwrite(self._handle, data, self._size)
            self._sha.update(data[:done])
            self._size += done
            data = data[done:]

    def sync(self) -> None:
        os.fdatasync(self._handle)

    def digest(self) -> str:
        return self._sha.hexdigest()

    def since(self, position: int) -> Iterator[bytes]:
        while chunk := os.pread(self._handle, _CHUNK, position):
            yield chunk
            position += len(chunk)

    def close(self) -> None:
        os.close(self._handle)


class _Encrypted:
    """An encrypted partial file. It cannot be appended to after a restart, so its complete part is rewritten."""

    def __init__(self, path: str, size: int, key: bytes, source: str) -> None:
        """Write a new encrypted file at ``path`` that starts with the first ``size`` bytes of ``source``.

        :param source: the file to take ``size`` bytes from: ``path``, or the unencrypted file that it replaces.
        """
        temporary = f"{path}.new"
        with contextlib.suppress(FileNotFoundError):
            os.unlink(temporary)
        self._handle = os.open(temporary, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, _MODE)
        self._writer = file_codec.Writer(self._handle, FileCodec(key))
        if size:
            for chunk in file_codec.read_chunks(source, key, unfinished=True):
                self._writer.write(chunk[:size])
                size -= len(chunk[:size])
        self.sync()
        os.rename(temporary, path)
        if source != path:
            durable_file.sync_directory(os.path.dirname(path))
            os.unlink(source)
        self._path, self._key = path, key

    @property
    def prefix(self) -> tuple[int, str]:
        return self._writer.stored_size, self._writer.stored_sha256

    def write(self, data: Bytes) -> None:
        self._writer.write(data)

    def sync(self) -> None:
        self._writer.flush()
        os.fdatasync(self._handle)

    def digest(self) -> str:
        self._writer.close()
        os.fdatasync(self._handle)
        return self._writer.sha256

    def since(self, position: int) -> Iterator[bytes]:
        at = 0
        for chunk in file_codec.read_chunks(self._path, self._key, unfinished=True):
            yield chunk[max(position - at, 0) :]
            at += len(chunk)

    def close(self) -> None:
        os.close(self._handle)


class PartialBinlog:
    """One binlog file that is being received. Not thread-safe."""

    def __init__(self, directory: str, file: str, key: Optional[bytes] = None) -> None:
        """Open or create the partial file, and keep only its valid part. With a key, the file is encrypted.

        :raises OSError: also HaError, as when reading a stored file.
        """
        self.file = file
        plain = os.path.join(directory, file + ENDING)
        self.path = plain + (ENC if key else "")
        # If both files exist, the switch to encryption was interrupted, and nothing was added to the encrypted one.
        source = next((path for path in (plain, plain + ENC) if os.path.exists(path)), self.path)
        has_data = os.path.exists(source) and os.path.getsize(source) > 0
        # Without its key, reading an encrypted file fails. It must not be left behind: it would be recovered later.
        self.contents = read(file_codec.read_chunks(source, key, unfinished=True)) if has_data else Contents()
        valid_size = self.contents.size if has_data and self.contents.previous is not None else 0
        self._body = _Encrypted(self.path, valid_size, key, source) if key else _Plain(self.path, valid_size)
        if not key:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(plain + ENC)
        if not valid_size:
            self.contents = Contents()
            self._body.write(MAGIC)
        self.size = self.contents.size
        """The number of bytes received."""
        self._at = self.size
        self._overlap: Optional[tuple[str, hashlib._Hash]] = None
        self._gathered = GtidCollector()

    @property
    def position(self) -> int:
        """Return the position of the next bytes."""
        return self._at

    @property
    def encrypted_prefix(self) -> tuple[int, str]:
        """Return the size and checksum of what an encrypted file has on disk so far."""
        return self._body.prefix if isinstance(self._body, _Encrypted) else (0, "")

    def expect_resend(self, position: int) -> None:
        """Expect the source to resend from ``position``. The overlap must match what was already received."""
        self._at, self._overlap = position, None
        if position >= self.size:
            return
        local = hashlib.sha256()
        for chunk in self._body.since(position):
            local.update(chunk)
        self._overlap = local.hexdigest(), hashlib.sha256()

    def write(self, data: Bytes) -> None:
        """Append data, after comparing any overlap.

        :raises HaError: ``stream_diverged``.
        :raises OSError: for example, the disk is full.
        """
        if self._overlap is not None:
            local, source_hash = self._overlap
            known = self.size - self._at
            source_hash.update(data[:known])
            self._at += len(data[:known])
            if self._at < self.size:
                return
            if source_hash.hexdigest() != local:
                raise HaError(
                    "stream_diverged",
                    f"{self.file} of the source differs from the file that was received",
                    evidence={"file": self.file, "size": self.size},
                    next_step="Nothing is lost: the archive is kept, and the source's binlog starts a new epoch.",
                )
            self._overlap = None
            data = data[known:]
        if data:
            self._body.write(data)
            self._at += len(data)
            self.size = self._at

    def transaction(self, event: GtidEvent, begins: int) -> None:
        """Record a complete transaction, unless it was resent and is already known."""
        if begins > self.contents.begins:
            self.contents.note(event, begins)
            if event.gtid is not None:
                self._gathered.add(event.gtid)

    def sync(self) -> GtidSet:
        """Sync the file and return the transactions that became durable since the last call.

        :raises OSError: the file's state can no longer be trusted; it must be reopened.
        """
        self._body.sync()
        found = self._gathered.taken()
        if found:
            self.contents.gtids |= found
        return found

    def digest(self) -> str:
        """Return the SHA-256 of the source's file. Nothing can be written afterwards."""
        return self._body.digest()

    def close(self) -> None:
        self._body.close()
