# SPDX-License-Identifier: BSD-2-Clause
"""zstd support: the standard library on Python 3.14 and later, otherwise the system's libzstd.

No host needs an extra package: dpkg (Debian 12, Ubuntu 22.04 and later), and rpm and systemd (RHEL 8 and later), link
against libzstd.

``zstd`` provides the parts of ``compression.zstd`` used here, ``ZstdDecompressor`` and ``ZstdError``. It is None if
neither implementation is available. ``frame`` compresses.
"""

from __future__ import annotations

import ctypes
from typing import Any, Callable, Optional

_LIBRARY = "libzstd.so.1"
_MAX_CACHED_CONTEXTS = 4
"""Number of contexts cached for reuse. Creating one takes longer than decoding a small transaction."""
_CHECKSUM_FLAG = 201
_new_bytes: Callable[[None, int], bytes] = ctypes.PYFUNCTYPE(ctypes.py_object, ctypes.c_char_p, ctypes.c_ssize_t)(
    ("PyBytes_FromStringAndSize", ctypes.pythonapi)
)
"""Returns uninitialized bytes, which Python's C API allows their creator to fill. A full frame then needs no copy."""


class _Buffer(ctypes.Structure):
    """ZSTD_inBuffer and ZSTD_outBuffer."""

    _fields_ = (("data", ctypes.c_char_p), ("size", ctypes.c_size_t), ("position", ctypes.c_size_t))


def _library() -> Optional[Any]:
    try:
        library = ctypes.CDLL(_LIBRARY)
        pointer, size = ctypes.c_void_p, ctypes.c_size_t
        for name, result, arguments in (
            ("ZSTD_createDStream", pointer, ()),
            ("ZSTD_freeDStream", size, (pointer,)),
            ("ZSTD_initDStream", size, (pointer,)),
            ("ZSTD_decompressStream", size, (pointer, ctypes.POINTER(_Buffer), ctypes.POINTER(_Buffer))),
            ("ZSTD_createCCtx", pointer, ()),
            ("ZSTD_freeCCtx", size, (pointer,)),
            ("ZSTD_CCtx_setParameter", size, (pointer, ctypes.c_int, ctypes.c_int)),
            ("ZSTD_compressBound", size, (size,)),
            ("ZSTD_compress2", size, (pointer, pointer, size, ctypes.c_char_p, size)),
            ("ZSTD_isError", ctypes.c_uint, (size,)),
            ("ZSTD_getErrorName", ctypes.c_char_p, (size,)),
        ):
            function = getattr(library, name)
            function.restype, function.argtypes = result, arguments
    except (OSError, AttributeError):
        return None
    return library


def _take(cached: list[Any]) -> Any:
    """Return a cached context, or None. Another thread may take the last one at any time."""
    try:
        return cached.pop()
    except IndexError:
        return None


class ZstdError(Exception):
    """An error that libzstd reports for invalid data."""


class LibraryZstd:
    """A subset of ``compression.zstd`` implemented with libzstd."""

    ZstdError = ZstdError

    def __init__(self, library: Any) -> None:
        self._library = library
        self._contexts: list[int] = []
        self._compressing: list[int] = []

    def ZstdDecompressor(self) -> _Decompressor:  # pylint: disable=invalid-name
        """Create a decompressor; named as in ``compression.zstd``."""
        return _Decompressor(self._library, self._contexts)

    def frame(self, data: bytes) -> bytes:
        """Compress ``data``; see the module-level ``frame``."""
        library = self._library
        context = _take(self._compressing) or library.ZSTD_createCCtx()
        if not context:
            raise MemoryError("libzstd")
        library.ZSTD_CCtx_setParameter(context, _CHECKSUM_FLAG, 1)
        buffer = _new_bytes(None, library.ZSTD_compressBound(len(data)))
        size = library.ZSTD_compress2(context, buffer, len(buffer), data, len(data))
        if len(self._compressing) < _MAX_CACHED_CONTEXTS:
            self._compressing.append(context)
        else:
            library.ZSTD_freeCCtx(context)
        if library.ZSTD_isError(size):
            raise ZstdError(library.ZSTD_getErrorName(size).decode("ascii", "replace"))
        return buffer[:size]


class _Decompressor:
    """Streaming decompressor for one frame.

    ``eof``: the frame has ended. ``needs_input``: no more output is available without more input. ``unused_data``: the
    input that follows the frame.

    :param contexts: the pool of free contexts.
    """

    def __init__(self, library: Any, contexts: list[int]) -> None:
        self._library = library
        self._contexts = contexts
        context = _take(contexts) or library.ZSTD_createDStream()
        if not context:
            raise MemoryError("libzstd")
        library.ZSTD_initDStream(context)
        self._context: Optional[int] = context
        self._left = b""
        self.eof = False
        self.needs_input = True

    def __del__(self) -> None:
        context, self._context = getattr(self, "_context", None), None
        if context and len(self._contexts) < _MAX_CACHED_CONTEXTS:
            self._contexts.append(context)
        elif context:
            self._library.ZSTD_freeDStream(context)

    @property
    def unused_data(self) -> bytes:
        return self._left if self.eof else b""

    def decompress(self, data: bytes, max_length: int) -> bytes:
        """Return at most ``max_length`` more bytes.

        :raises ZstdError: the data is corrupt.
        """
        pending = self._left + data
        context = self._context
        if context is None:
            raise AssertionError("the context has been released")
        buffer = _new_bytes(None, max_length)
        source, target = _Buffer(pending, len(pending), 0), _Buffer(buffer, max_length, 0)
        while not self.eof:
            before = (source.position, target.position)
            result = self._library.ZSTD_decompressStream(context, ctypes.byref(target), ctypes.byref(source))
            if self._library.ZSTD_isError(result):
                raise ZstdError(self._library.ZSTD_getErrorName(result).decode("ascii", "replace"))
            self.eof = result == 0
            if target.position == target.size or (source.position, target.position) == before:
                break
        self._left = pending[source.position :]
        self.needs_input = not self.eof and target.position < target.size
        return buffer[: target.position]


def _load_zstd() -> Optional[Any]:
    try:  # Python 3.14 and later
        from compression import zstd as own  # type: ignore[import-not-found, unused-ignore]  # novm
    except ImportError:
        library = _library()
        return LibraryZstd(library) if library is not None else None
    return own


zstd: Any = _load_zstd()


def frame(data: bytes) -> bytes:
    """Compress ``data`` into one frame with a checksum, at zstd's default level. Requires ``zstd`` to be available."""
    if isinstance(zstd, LibraryZstd):
        return zstd.frame(data)
    packed: bytes = zstd.compress(data, options={zstd.CompressionParameter.checksum_flag: 1})
    return packed
