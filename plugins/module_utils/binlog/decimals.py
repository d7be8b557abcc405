# SPDX-License-Identifier: BSD-2-Clause
"""Decode MySQL's binary DECIMAL format, used in rows and inside JSON. Pure."""

from __future__ import annotations

import decimal

from .events import malformed

DIGIT_BYTES = (0, 1, 1, 2, 2, 3, 3, 4, 4, 4)
"""Size in bytes of a digit group, indexed by its number of digits."""


def decimal_size(digits: int, scale: int) -> int:
    """Return the size of a DECIMAL(digits, scale) in bytes."""
    whole = digits - scale
    return whole // 9 * 4 + DIGIT_BYTES[whole % 9] + scale // 9 * 4 + DIGIT_BYTES[scale % 9]


def decode_decimal(data: bytes, digits: int, scale: int) -> decimal.Decimal:
    """Decode a DECIMAL: big-endian groups of nine digits, with the partial groups outermost.

    The first bit is set for a non-negative number. All bits of a negative number are inverted.
    """
    whole = digits - scale
    groups = [whole % 9, *[9] * (whole // 9), *[9] * (scale // 9), scale % 9]
    if len(data) < decimal_size(digits, scale):
        raise malformed("DECIMAL", f"{len(data)} bytes for {digits} digits")
    negative = not data[0] & 0x80
    raw = int.from_bytes(data, "big") ^ (1 << len(data) * 8 - 1)
    if negative:
        raw ^= (1 << len(data) * 8) - 1
    plain = raw.to_bytes(len(data), "big")
    position, text = 0, ""
    for count in groups:
        end = position + DIGIT_BYTES[count]
        if count:
            text += f"{int.from_bytes(plain[position:end], 'big'):0{count}d}"
        position = end
    point = len(text) - scale
    return decimal.Decimal(f"{'-' if negative else ''}{text[:point] or '0'}.{text[point:]}")
