# SPDX-License-Identifier: BSD-2-Clause
"""Binlog file names. Pure."""

from __future__ import annotations

import re


def binlog_sort_key(name: str) -> tuple[object, ...]:
    """Return a sort key for binlog file names: binlog.1000000 comes after binlog.999999."""
    return tuple(int(part) if part.isdigit() else part for part in re.split(r"(\d+)", name))
