# SPDX-License-Identifier: GPL-3.0-or-later
"""XA statements for tests."""

from __future__ import annotations


def prepare(name: str, *changes: str) -> tuple[str, ...]:
    return (f"XA START '{name}'", *changes, f"XA END '{name}'", f"XA PREPARE '{name}'")


def xid(name: str) -> str:
    """Return the XID as the collection reports it."""
    return f"X'{name.encode().hex()}',X'',1"
