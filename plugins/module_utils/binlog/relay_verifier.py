# SPDX-License-Identifier: BSD-2-Clause
"""Verify the checksums of many small transactions, at the cost of one CRC-32 call for each. Pure.

Every intact event has the same CRC-32 (``CRC32_RESIDUE``), so that of a whole intact transaction depends only on the
lengths of its events. A transaction with the length and the CRC-32 of one that was verified event by event is intact.
"""

from __future__ import annotations

import functools
import re
import struct
import zlib
from typing import Collection, NamedTuple, Optional

from .events import CONTROL_KINDS, CRC32_RESIDUE, GTID_KINDS, HEADER_LENGTH, KIND_AND_LENGTH, Kind

_GTID = struct.Struct("<4xB15x16sq23xBBH4xBH")
"""Of a GTID event: type, UUID, number, the top byte of the commit timestamp, and the first byte and the next two of the
transaction's length, at both of its possible offsets. The timestamp's top bit selects the second.
"""
_TWO_BYTES = 252
_TAGGED_KIND = int(Kind.GTID_TAGGED)
_NOTHING = b"", 0, 0
_MAX_SHAPES = 1 << 16
_MAX_UUIDS = 16
_NOT_INSIDE = frozenset(map(int, CONTROL_KINDS | GTID_KINDS))


def _integer(*sizes: int) -> bytes:
    """Return the pattern of a variable-length integer, with its likeliest sizes first.

    The trailing one bits of its first byte count the bytes that follow.
    """
    choices = []
    for size in dict.fromkeys((*sizes, *range(1, 10))):
        firsts = bytes(first for first in range(256) if (first ^ first + 1).bit_length() == size)
        choices.append(b"[%b]%b" % (re.escape(firsts), b"." * (size - 1)))
    return b"(?:%b)" % b"|".join(choices)


def _tagged_pattern(uuid: bytes) -> re.Pattern[bytes]:
    """Match a GTID_TAGGED event as mysqld writes it (``events.decode_gtid_tagged``): UUID, number, tag and length."""
    return re.compile(
        rb"\x02%(any)b%(any)b\x00%(any)b\x02(%(uuid)b)\x04(%(number)b)\x06(.\w+)"
        rb"\x08%(number)b\x0a%(number)b\x0c%(time)b(?:\x0e%(time)b)?\x10(%(any)b)"
        % {b"any": _integer(), b"uuid": uuid, b"number": _integer(3, 4), b"time": _integer(8)},
        re.DOTALL,
    )


class Verified(NamedTuple):
    """Adjacent intact transactions. The last one starts at ``last``.

    :param origins: for each origin, where its first transaction starts, and its intervals as [first, last].
    """

    last: int
    end: int
    origins: Collection[tuple[int, list[list[int]]]]


class Verifier:
    """Verifier for transactions below 64 KiB. The caller reads all others event by event."""

    def __init__(self) -> None:
        self._shapes: set[int] = set()
        self._patterns: dict[bytes, re.Pattern[bytes]] = {}
        self._last_pattern: Optional[re.Pattern[bytes]] = None

    def verify(self, buffer: bytes, at: int) -> Verified:
        """Verify transactions from ``at`` on, up to the first that is large, incomplete or not intact."""
        unpack, crc32, shapes, untagged = _GTID.unpack_from, zlib.crc32, self._shapes, int(Kind.GTID)
        last, size = at, len(buffer)
        limit = size - _GTID.size
        origins: dict[bytes, tuple[int, list[list[int]]]] = {}
        current, interval = b"", [0, 0]
        while at <= limit:
            kind, origin, number, top, length, wide, later_length, later_wide = unpack(buffer, at)
            if top > 127:
                length, wide = later_length, later_wide
            if kind != untagged:
                origin, number, length = self._read_tagged(buffer, at) if kind == _TAGGED_KIND else _NOTHING
            elif length >= _TWO_BYTES:
                length = wide if length == _TWO_BYTES else 0
            end = at + length
            shape = crc32(buffer[at:end]) << 16 | length
            if end > size or (shape not in shapes and not self._learn(shape, buffer, at, end)):
                break
            if origin != current:
                if origin not in origins:
                    origins[origin] = at, [[number, number - 1]]
                current, interval = origin, origins[origin][1][-1]
            if number == interval[1] + 1:
                interval[1] = number
            else:
                origins[origin][1].append(interval := [number, number])
            last, at = at, end
        return Verified(last, at, origins.values())

    def _read_tagged(self, buffer: bytes, at: int) -> tuple[bytes, int, int]:
        """Return the origin, number and length of a tagged transaction. The length is 0 for anything else."""
        found = self._last_pattern and self._last_pattern.match(buffer, at + HEADER_LENGTH)
        if not found and not (found := self._match_other_uuid(buffer, at + HEADER_LENGTH)):
            return _NOTHING
        uuid, number, tag, encoded = found.groups()
        length = int.from_bytes(encoded, "little") >> len(encoded)
        # Nine bytes are encoded differently, and the lowest bit of the number is its sign.
        if length >> 16 or len(number) > 8 or len(encoded) > 8:
            return _NOTHING
        return uuid + tag, int.from_bytes(number, "little") >> len(number) + 1, length

    def _match_other_uuid(self, buffer: bytes, at: int) -> Optional[re.Match[bytes]]:
        """Match any UUID, and expect it next: a literal is matched much faster than sixteen integers."""
        if found := self._any_uuid.match(buffer, at):
            if found[1] not in self._patterns and len(self._patterns) < _MAX_UUIDS:
                self._patterns[found[1]] = _tagged_pattern(re.escape(found[1]))
            self._last_pattern = self._patterns.get(found[1])
        return found

    @functools.cached_property
    def _any_uuid(self) -> re.Pattern[bytes]:
        return _tagged_pattern(_integer() * 16)

    def _learn(self, shape: int, buffer: bytes, start: int, end: int) -> bool:
        intact = _events_intact(buffer, start, end)
        if intact and len(self._shapes) < _MAX_SHAPES:
            self._shapes.add(shape)
        return intact


def _events_intact(buffer: bytes, start: int, end: int) -> bool:
    at = start
    while at + HEADER_LENGTH <= end:
        kind, length = KIND_AND_LENGTH.unpack_from(buffer, at)
        if zlib.crc32(buffer[at : at + length]) != CRC32_RESIDUE or (kind in _NOT_INSIDE and at > start):
            return False
        at += length
    return start < at == end
