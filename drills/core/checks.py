"""The result of one check: {name, holds, said}. Pure.

``holds`` is the result and ``said`` the message. ``holds`` is None if there was nothing to observe, which is no pass.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

Check = dict[str, Any]


def check(name: str, wrong: Sequence[str], message: str, *, seen: bool = True) -> Check:
    if wrong:
        return {"name": name, "holds": False, "said": "; ".join(wrong)}
    return {"name": name, "holds": True if seen else None, "said": message if seen else "nothing was observed"}


def trouble(message: str) -> Check:
    return check("round", [message], "")


def passed(one: Mapping[str, Any]) -> bool:
    return bool(one["checks"]) and all(found["holds"] is True for found in one["checks"])
