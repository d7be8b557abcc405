# SPDX-License-Identifier: BSD-2-Clause
"""Check the values of a dataclass that was built from untrusted JSON. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any

_LARGEST = {"int": 1 << 63, "float": 1e11}
"""Every float is a Unix time, which must fit into a date."""


def has_valid_fields(record: Any) -> bool:
    """Return whether every field that is declared as a string or a number is one."""
    return all(_is_valid(getattr(record, field.name), str(field.type)) for field in dataclasses.fields(record))


def _is_valid(value: Any, kind: str) -> bool:
    if kind in _LARGEST:
        return isinstance(value, (int, float)) and 0 <= value < _LARGEST[kind]
    return kind != "str" or isinstance(value, str)
