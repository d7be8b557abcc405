# SPDX-License-Identifier: BSD-2-Clause
"""The storage format of repository files: plain, compressed (.zst), encrypted (.enc), or both (.zst.enc).

A file that is only compressed can be read by ``zstd`` and has frames of 1 MiB. An encrypted file is a header followed
by AES-256-GCM frames::

    header   LMHAENC1, flags (1 byte), key ID (8), salt (32), CRC32 of these (4)
    frame    size of the ciphertext, with its highest bit set in the last frame (4), ciphertext, tag (16)

Each file has its own key, derived from the repository key and the header. The nonce is the frame's number and a flag
for the last frame. So a frame that was changed, dropped, moved or taken from another file is detected, and so is a
truncated file. The full specification is in docs/backup-encryption.md.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import hmac
import io
import os
import struct
import zlib
from typing import Any, BinaryIO, Callable, Iterator, Optional, Union

from ..binlog import zstd
from ..errors import HaError, os_error
from .keyring import find_key, key_id, key_not_available, read_key

try:
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM
except ImportError:
    HAS_CRYPTOGRAPHY = False
else:
    HAS_CRYPTOGRAPHY = True

__all__ = [
    "ENC",
    "FRAME",
    "PLAIN",
    "ZST",
    "FileCodec",
    "Writer",
    "key_id_of",
    "name_suffixes",
    "read_chunks",
    "read_key",
    "require_libraries",
]

FRAME = 1 << 20
"""Maximum uncompressed size of a frame in bytes."""
ZST, ENC = ".zst", ".enc"

_MAGIC = b"LMHAENC1"
_HEADER = struct.Struct(">8sB8s32sI")
_LENGTH = struct.Struct(">I")
_LAST = 1 << 31
_COMPRESSED = 1
_TAG = 16
_LARGEST = FRAME + (FRAME >> 7) + 1024
"""Maximum stored size of a frame: incompressible data grows by less than this margin."""
_FIRST_READ = 4096
_HAS_CHECKSUM = 4
"""The checksum flag in the byte after the magic number of a zstd frame."""


@dataclasses.dataclass(frozen=True)
class FileCodec:
    """The compression and encryption of a file. ``key``: see ``read_key``; None for no encryption."""

    key: Optional[bytes] = dataclasses.field(default=None, repr=False)
    compress: bool = False


PLAIN = FileCodec()


def name_suffixes(codec: FileCodec) -> str:
    """Return the file name suffixes for this compression and encryption."""
    return (ZST if codec.compress else "") + (ENC if codec.key is not None else "")


def key_id_of(path: str) -> str:
    """Return the ID of the key that a file is encrypted with; empty if it has no valid header.

    :raises OSError:
    """
    with open(path, "rb", buffering=0) as file:
        fields = _parse_header(file.read(_HEADER.size))
    return fields[1] if fields else ""


class Writer:
    """Writes one file. Not thread-safe.

    ``size`` and ``sha256`` describe the input, ``stored_size`` and ``stored_sha256`` the file on disk, all as of the
    last ``flush`` or ``close``.
    """

    def __init__(self, handle: int, codec: FileCodec = FileCodec(), *, hash_input: bool = True) -> None:
        """Start a file.

        :param handle: an open, empty file. The caller syncs and closes it.
        :param hash_input: the caller needs ``sha256``.
        :raises HaError: ``zstd_missing``, ``cryptography_missing``.
        """
        require_libraries(codec.compress, encrypted=codec.key is not None)
        self._handle = handle
        self._compress = codec.compress
        self._buffer = bytearray()
        self._unwritten = b""
        self._cipher: Optional[_Cipher] = None
        if codec.key is not None:
            self._cipher = _Cipher.new(codec.key, codec.compress)
            self._unwritten = self._cipher.header
        self._ended = False
        self._plain_hash = hashlib.sha256()
        is_plain = not self._compress and self._cipher is None
        self._stored_hash = self._plain_hash if is_plain else hashlib.sha256()
        self._hash_input = hash_input or is_plain
        self.size = 0
        self.stored_size = 0

    @property
    def sha256(self) -> str:
        return self._plain_hash.hexdigest()

    @property
    def stored_sha256(self) -> str:
        return self._stored_hash.hexdigest()

    def write(self, data: Union[bytes, bytearray, memoryview]) -> None:
        """Buffer the data and write every full frame.

        :raises OSError: all of ``data`` is buffered, and ``flush`` retries the write.
        """
        if isinstance(data, bytes) and len(data) == FRAME and not (self._buffer or self._unwritten):
            self._encode(data, last=False)
            return
        self._buffer += data
        while len(self._buffer) >= FRAME:
            self._frame()

    def flush(self) -> None:
        """Write all buffered data to the operating system, so that it survives a crash of this process.

        :raises OSError: the file ends with a complete frame, and the call may be repeated.
        """
        self._write()
        while self._buffer:
            self._frame()

    def close(self) -> None:
        """Flush and write the end marker. Nothing can be written afterwards.

        :raises OSError: as ``flush``.
        """
        self._write()
        while len(self._buffer) > FRAME:
            self._frame()
        if not self._ended and (self._cipher is not None or self._buffer or (self._compress and not self.size)):
            self._frame(last=True)

    def _frame(self, *, last: bool = False) -> None:
        self._write()
        with memoryview(self._buffer) as given:
            data = bytes(given[:FRAME])
        del self._buffer[:FRAME]
        self._encode(data, last=last)

    def _encode(self, data: bytes, *, last: bool) -> None:
        self._ended = last
        self.size += len(data)
        if self._hash_input:
            self._plain_hash.update(data)
        if self._compress:
            data = zstd.frame(data)
        if self._cipher is not None:
            data = self._cipher.encrypt_frame(data, last)
        self._unwritten += data
        self._write()

    def _write(self) -> None:
        """Write the pending bytes. After an error they are kept as they are: a frame is never encrypted twice."""
        left = memoryview(self._unwritten)
        if not left:
            return
        try:
            while left:
                left = left[os.write(self._handle, left) :]
        except OSError:
            with contextlib.suppress(OSError):
                os.ftruncate(self._handle, self.stored_size)
                os.lseek(self._handle, self.stored_size, os.SEEK_SET)
            raise
        if self._stored_hash is not self._plain_hash:
            self._stored_hash.update(self._unwritten)
        self.stored_size += len(self._unwritten)
        self._unwritten = b""


class _TappedFile(io.FileIO):
    """A file that passes each byte to ``tap`` when it is first read."""

    def __init__(self, path: str, tap: Callable[[memoryview], None]) -> None:
        super().__init__(path)
        self._tap, self._tapped = tap, 0

    def readinto(self, buffer: Any) -> int:
        begin, size = self.tell(), super().readinto(buffer) or 0
        if begin + size > self._tapped:
            self._tap(memoryview(buffer)[self._tapped - begin : size])
            self._tapped = begin + size
        return size


def read_chunks(
    path: str,
    key: Optional[bytes] = None,
    *,
    unfinished: bool = False,
    tap: Optional[Callable[[memoryview], None]] = None,
) -> Iterator[bytes]:
    """Yield a file's original content in chunks of up to 1 MiB. The suffixes of its name determine the format.

    :param key: the key for encrypted files. One from ``read_key`` also gives access to the old keys.
    :param unfinished: its writer may have crashed: stop without an error before the first incomplete frame.
    :param tap: receives the stored bytes in order, so that a checksum needs no second read.
    :raises HaError: ``stored_damaged`` with file and offset, ``stored_key_wrong``, ``stored_key_missing``,
        ``stored_unreadable``, ``zstd_missing``, ``cryptography_missing``; for an old key, as ``read_key``.
    """
    encrypted = path.endswith(ENC)
    require_libraries(path.endswith(ZST), encrypted=encrypted)
    try:
        with io.BufferedReader(_TappedFile(path, tap)) if tap else open(path, "rb", buffering=FRAME) as file:
            if encrypted:
                yield from _decrypted(file, key, unfinished)
            elif path.endswith(ZST):
                yield from _decompressed(file, unfinished)
            else:
                yield from iter(lambda: file.read(FRAME), b"")
    except OSError as error:
        next_step = "Check that the file exists and that this user can read it."
        raise os_error("stored_unreadable", path, error, next_step, file=path) from error


class _Cipher:
    """The key of one file and its frame counter."""

    def __init__(self, key: bytes, header: bytes) -> None:
        self.header = header
        self._aes = AESGCM(hmac.new(key, header, hashlib.sha256).digest())
        self._number = 0

    @classmethod
    def new(cls, key: bytes, compress: bool) -> _Cipher:
        fields = (_MAGIC, _COMPRESSED if compress else 0, bytes.fromhex(key_id(key)), os.urandom(32))
        return cls(key, _HEADER.pack(*fields, zlib.crc32(_HEADER.pack(*fields, 0)[:-4])))

    def encrypt_frame(self, data: bytes, last: bool) -> bytes:
        ciphertext: bytes = self._aes.encrypt(self._nonce(last), data, None)
        return _LENGTH.pack(len(ciphertext) | (_LAST if last else 0)) + ciphertext

    def open(self, data: bytes, last: bool) -> bytes:
        """Decrypt and authenticate the next frame.

        :raises InvalidTag: the frame fails authentication.
        """
        opened: bytes = self._aes.decrypt(self._nonce(last), data, None)
        return opened

    def _nonce(self, last: bool) -> bytes:
        self._number += 1
        return self._number.to_bytes(11, "big") + (b"\1" if last else b"\0")


def _parse_header(header: bytes) -> Optional[tuple[int, str]]:
    """Return the flags and the key ID; None if the header is incomplete or damaged."""
    magic, flags, identifier, _salt, crc = _HEADER.unpack(header.ljust(_HEADER.size, b"\0"))
    return (flags, identifier.hex()) if magic == _MAGIC and crc == zlib.crc32(header[:-4]) else None


def _decrypted(file: BinaryIO, given: Optional[bytes], unfinished: bool) -> Iterator[bytes]:
    header = file.read(_HEADER.size)
    fields = _parse_header(header)
    if fields is None:
        if unfinished:
            return
        raise _damaged(file, 0, "the header is damaged")
    flags, identifier = fields
    key = None if given is None else find_key(given, identifier)
    if key is None:
        raise key_not_available(file.name, [identifier], given)
    require_libraries(bool(flags & _COMPRESSED), encrypted=True)
    cipher, last = _Cipher(key, header), False
    while not last:
        begin = file.tell()
        try:
            size = _LENGTH.unpack(_read_exactly(file, _LENGTH.size))[0]
            last = bool(size & _LAST)
            size &= ~_LAST
            if not _TAG <= size <= _LARGEST:
                raise _InvalidFrame("invalid frame length")
            data = cipher.open(_read_exactly(file, size), last)
            if flags & _COMPRESSED:
                data = _one_frame(data)
        except (_InvalidFrame, InvalidTag) as error:
            if unfinished:
                return
            raise _damaged(file, begin, str(error) or "a frame failed authentication") from error
        if data:
            yield data
    if file.read(1) and not unfinished:
        raise _damaged(file, file.tell() - 1, "extra data after the last frame")


def _decompressed(file: BinaryIO, unfinished: bool) -> Iterator[bytes]:
    """Decompress frames of any size. Our own frames are yielded only when complete, after their checksum."""
    begin = 0
    while True:
        out, read, feed = bytearray(), 0, _FIRST_READ
        decompressor = zstd.zstd.ZstdDecompressor()
        while not decompressor.eof:
            data = file.read(feed) if decompressor.needs_input else b""
            read += len(data)
            if decompressor.needs_input and not data:
                if read and not unfinished:
                    raise _damaged(file, begin, "the file ends inside a frame")
                return
            try:
                if feed == _FIRST_READ and len(data) > 4 and not data[4] & _HAS_CHECKSUM:
                    raise zstd.zstd.ZstdError("a frame has no checksum")
                out += decompressor.decompress(data, min(16 * feed, FRAME))
            except zstd.zstd.ZstdError as error:
                if unfinished:
                    return
                raise _damaged(file, begin, str(error)) from error
            # The first read is small: with many small frames, the excess of a large read would be read repeatedly.
            feed = FRAME // 2
            if len(out) > FRAME:
                yield bytes(out[:FRAME])
                del out[:FRAME]
        begin += read - len(decompressor.unused_data)
        file.seek(begin)
        if out:
            yield bytes(out)


class _InvalidFrame(Exception):
    """An invalid frame."""


def _read_exactly(file: BinaryIO, size: int) -> bytes:
    data = file.read(size)
    if len(data) < size:
        raise _InvalidFrame("the file is truncated")
    return data


def _one_frame(data: bytes) -> bytes:
    decompressor = zstd.zstd.ZstdDecompressor()
    try:
        plain: bytes = decompressor.decompress(data, FRAME)
    except zstd.zstd.ZstdError as error:
        raise _InvalidFrame(str(error)) from error
    if not decompressor.eof:
        raise _InvalidFrame("incomplete frame")
    return plain


def _damaged(file: BinaryIO, offset: int, why: str) -> HaError:
    return HaError(
        "stored_damaged",
        f"{file.name}, at byte {offset}: {why}",
        evidence={"file": file.name, "offset": offset},
        next_step="Restore this file from the off-site copy, and check the disk that it was on.",
    )


def require_libraries(compressed: bool, *, encrypted: bool) -> None:
    if compressed and zstd.zstd is None:
        raise HaError(
            "zstd_missing",
            "cannot compress or decompress: libzstd.so.1 is not installed on this host",
            next_step="Install the distribution's libzstd.",
        )
    if encrypted and not HAS_CRYPTOGRAPHY:
        raise HaError(
            "cryptography_missing",
            "cannot encrypt or decrypt: this Python interpreter lacks the package cryptography",
            next_step="Install python3-cryptography on that host.",
        )
