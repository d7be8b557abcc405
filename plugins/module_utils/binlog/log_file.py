# SPDX-License-Identifier: BSD-2-Clause
"""The content of a log file, or of a copy from one, whether or not it is encrypted on disk.

All offsets and sizes are those of the content, like MySQL's positions. Functions raise ``OSError``, and those that need
a key raise ``HaError`` ``binlog_encrypted``.
"""

from __future__ import annotations

import contextlib
import io
import os
from typing import Any, BinaryIO, ContextManager, Iterator, Optional, Protocol, Sequence, Union

from ..errors import HaError
from ..server.log_encryption import KEY_PROGRAM
from . import encryption, log_keys
from .encryption import HEADER_SIZE, FileCipher
from .events import ENCRYPTED_MAGIC, HEADER_LENGTH, MAGIC, Kind
from .log_keys import Key

NO_KEY = "binlog_encrypted"
_CHUNK = 1 << 18
_FIRST_BODY = len(MAGIC) + HEADER_LENGTH


class Source(Protocol):
    size: int

    def read(self, offset: int, length: int) -> bytes: ...


class StoredLog:
    """Random access to an open file. ``key``: what it is encrypted with, if anything.

    :param keys: the keys to try, instead of those on this host.
    """

    def __init__(self, handle: int, path: str, keys: Sequence[Key] = ()) -> None:
        self.handle = handle
        self._keys = keys
        self._start = header_size(handle)
        self.size = content_size(handle)
        self.key: Optional[Key] = None
        self._cipher: Optional[FileCipher] = None
        # A crash while mysqld creates a file leaves no content, so no key is needed.
        if self._start and (self.size or not encryption.START.startswith(os.pread(handle, len(encryption.START), 0))):
            self._unlock(path)

    def read(self, offset: int, length: int) -> bytes:
        data = self.read_stored(offset, length)
        return self._cipher.apply(offset, data) if self._cipher else data

    def read_stored(self, offset: int, length: int) -> bytes:
        """Return bytes without decrypting them. The zeros that a power loss leaves are visible only in these."""
        return os.pread(self.handle, length, self._start + offset)

    def write(self, offset: int, data: Union[bytes, bytearray, memoryview]) -> None:
        """Write content. An encrypted file must not get different content twice at one offset."""
        self.write_stored(offset, self._cipher.apply(offset, bytes(data)) if self._cipher else data)

    def write_stored(self, offset: int, data: Union[bytes, bytearray, memoryview]) -> None:
        done = os.pwrite(self.handle, data, self._start + offset)
        while done < len(data):
            done += os.pwrite(self.handle, data[done:], self._start + offset + done)

    def truncate(self, size: int) -> None:
        os.ftruncate(self.handle, self._start + size)

    def data_end(self, start: int) -> int:
        """Return the offset after the last stored byte that is not zero; ``start`` if there is none from there on."""
        end = self.size
        while end > start:
            begin = max(end - _CHUNK, start)
            if data := self.read_stored(begin, end - begin).rstrip(b"\0"):
                return begin + len(data)
            end = begin
        return start

    def _unlock(self, path: str) -> None:
        stored = os.pread(self.handle, HEADER_SIZE, 0)
        header = encryption.decode_header(stored)
        if header is None:
            raise _no_key(path, "its header is damaged or has an unknown version", "Check this host's disk.")
        if not encryption.AVAILABLE:
            raise _no_key(path, "Python lacks the package cryptography", "Install python3-cryptography on that host.")
        why = f"its key {header.key_name} is in no keyring file that this user can read"
        given = [key for key in self._keys if key.name == header.key_name]
        try:
            for key in given if self._keys else log_keys.candidates(header.key_name):
                self.key, self._cipher = key, header.unlock(key.secret)
                if key.is_archive_key or self._starts_like_a_log():
                    return
                why = f"this host's key {key.name} does not decrypt it"
        except log_keys.KeyUnavailable as error:
            why = str(error)
        if os.pread(self.handle, HEADER_SIZE, 0) == stored:
            raise _no_key(
                path,
                why,
                "Run as root on the host that wrote it, and put back a lost key file. With another keyring than"
                f" component_keyring_file, install {KEY_PROGRAM} (docs/encrypted-binlogs.md).",
            )
        self._unlock(path)  # the master key has just been rotated

    def _starts_like_a_log(self) -> bool:
        """Return whether the decrypted content starts like a log file.

        This tells a wrong key from a damaged file. With a wrong key everything looks damaged, and a repair would
        truncate it.
        """
        first = self.read(0, _FIRST_BODY + 2)
        written = len(self.read_stored(0, len(first)).rstrip(b"\0"))
        described = first[_FIRST_BODY:] == b"\4\0" and first[len(MAGIC) + 4] == Kind.FORMAT_DESCRIPTION
        return described or MAGIC.startswith(first[: min(written, len(MAGIC))])


def _no_key(path: str, why: str, next_step: str) -> HaError:
    message = f"cannot read {path}: it is encrypted, and {why}"
    return HaError(NO_KEY, message, evidence={"path": path}, next_step=next_step)


def header_size(handle: int) -> int:
    """Return the number of bytes before the content of an open file."""
    return HEADER_SIZE if os.pread(handle, len(ENCRYPTED_MAGIC), 0) == ENCRYPTED_MAGIC else 0


def content_size(handle: int) -> int:
    return max(os.fstat(handle).st_size - header_size(handle), 0)


def size_of(path: str) -> int:
    with open(path, "rb", buffering=0) as file:
        return content_size(file.fileno())


def is_encrypted(path: str) -> bool:
    """Return whether the file exists and is encrypted."""
    with contextlib.suppress(FileNotFoundError), open(path, "rb", buffering=0) as file:
        return bool(header_size(file.fileno()))
    return False


def key_of(path: str) -> Optional[Key]:
    """Return the key of a file; None if it is missing, empty or not encrypted."""
    with contextlib.suppress(FileNotFoundError), open(path, "rb", buffering=0) as file:
        return StoredLog(file.fileno(), path).key
    return None


def key_for_copy(*paths: str) -> Optional[Key]:
    """Return the key for what is copied out of these files: what was encrypted stays encrypted."""
    return log_keys.archive_key() if any(map(is_encrypted, paths)) else None


def lacks_key(*paths: str) -> bool:
    """Return whether one of these files cannot be decrypted on this host."""
    try:
        for path in paths:
            key_of(path)
    except HaError:
        return True
    return False


def has_data_from(path: str, offset: int) -> bool:
    """Return whether anything but zeros is stored from this offset on."""
    with open(path, "rb") as file:
        file.seek(header_size(file.fileno()) + offset)
        return any(chunk.strip(b"\0") for chunk in iter(lambda: file.read(_CHUNK), b""))


@contextlib.contextmanager
def reading(path: str, keys: Sequence[Key] = ()) -> Iterator[BinaryIO]:
    """Open a file's content as a buffered, seekable stream. For ``keys``, see ``StoredLog``."""
    with open(path, "rb", buffering=_CHUNK) as file:
        yield as_stream(StoredLog(file.fileno(), path, keys)) if header_size(file.fileno()) else file


def as_stream(source: Source) -> BinaryIO:
    return io.BufferedReader(_Reader(source), _CHUNK)


def encrypting(file: BinaryIO, key: Optional[Key]) -> ContextManager[BinaryIO]:
    """Open the stream for the content of a new, empty file. Without a key, that is the file itself."""
    return contextlib.nullcontext(file) if key is None else io.BufferedWriter(_Writer(file, key), _CHUNK)


@contextlib.contextmanager
def writing(file: BinaryIO, key: Optional[Key]) -> Iterator[BinaryIO]:
    """Like ``encrypting``, and sync the file afterwards."""
    with encrypting(file, key) as stream:
        yield stream
    file.flush()
    os.fsync(file.fileno())


class _Reader(io.RawIOBase):
    def __init__(self, source: Source) -> None:
        super().__init__()
        self._source, self._position = source, 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        self._position = offset + (0, self._position, self._source.size)[whence]
        return self._position

    def readinto(self, target: Any) -> int:
        length = min(len(target), self._source.size - self._position)
        data = self._source.read(self._position, length) if length > 0 else b""
        target[: len(data)] = data
        self._position += len(data)
        return len(data)


class _Writer(io.RawIOBase):
    def __init__(self, file: BinaryIO, key: Key) -> None:
        super().__init__()
        header = encryption.new_header(key.name)
        self._file, self._cipher = file, header.unlock(key.secret)
        file.write(header.encode())

    def writable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        return self._file.seek(offset + HEADER_SIZE if whence == os.SEEK_SET else offset, whence) - HEADER_SIZE

    def truncate(self, size: Optional[int] = None) -> int:
        return self._file.truncate(HEADER_SIZE + (self.tell() if size is None else size)) - HEADER_SIZE

    def write(self, data: Any) -> int:
        return self._file.write(self._cipher.apply(self.tell(), bytes(data)))
