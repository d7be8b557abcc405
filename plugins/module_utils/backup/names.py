# SPDX-License-Identifier: BSD-2-Clause
"""File names. Pure."""

from __future__ import annotations

import re


def binlog_sort_key(name: str) -> tuple[object, ...]:
    """Return a sort key for binlog file names: binlog.1000000 comes after binlog.999999."""
    return tuple(int(part) if part.isdigit() else part for part in re.split(r"(\d+)", name))


def is_safe_path(path: str) -> bool:
    """Return whether an untrusted relative path stays inside its directory."""
    are_names = all(
        part not in ("", ".", "..") and len(part.encode(errors="replace")) < 256 for part in path.split("/")
    )
    return are_names and not re.search(r"[\0\n\r]", path)
