# SPDX-License-Identifier: BSD-2-Clause
"""The keeper's status file."""

from __future__ import annotations

import json
import os
import time
from pathlib import Path
from typing import Any, Mapping, Optional

from ..files import atomic_json

PATH = "/run/lossless-mysql-ha/keeper.json"
CONFIG_PATH = "/etc/lossless-mysql-ha/keeper.json"
"""Not in ``config.py``, whose imports a host would compile for each task of ``mysql_vip``."""


def clock() -> float:
    """Return the seconds since boot, including suspend, so that a lease also expires while its host is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def write(path: str, values: Mapping[str, Any]) -> None:
    """Replace the status file atomically, so that a reader sees either the old file or the new one."""
    target = Path(path)
    target.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    temporary = target.with_name(f".{target.name}.{os.getpid()}")
    atomic_json.write(path, values, temporary=str(temporary), mode=0o644, pretty=True)


def read(path: str) -> dict[str, Any]:
    """Return the contents of the status file; empty if it is missing or invalid."""
    try:
        values = json.loads(Path(path).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    return values if isinstance(values, dict) else {}


def age(values: Mapping[str, Any]) -> Optional[float]:
    """Return the seconds since the status was written; ``None`` if its timestamp is missing or in the future."""
    at = values.get("updated_at")
    if not isinstance(at, (int, float)):
        return None
    found = time.time() - at
    return found if found >= 0 else None
