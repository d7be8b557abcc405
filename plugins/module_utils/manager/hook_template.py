# SPDX-License-Identifier: BSD-2-Clause
"""The values passed to a hook, and their substitution into its body. Pure.

A body is JSON with ``${name}`` placeholders in its strings. Values are substituted before serialization, so they cannot
change its structure.
"""

from __future__ import annotations

import re
from typing import Any, Mapping

_ENTRY_KEYS = (
    *("id", "cluster", "at", "trigger", "verdict", "reasons", "outcome", "old_primary", "new_primary"),
    *("term", "zero_loss", "run_id", "refusal", "codes", "next_step", "journal"),
)
_WITHDRAWAL_KEYS = ("gtids", "archive")
NAMES = ("when", "summary", *_ENTRY_KEYS, *_WITHDRAWAL_KEYS)
_PLACEHOLDER = re.compile(r"\$\{(\w*)\}")


def facts(entry: Mapping[str, Any], when: str) -> dict[str, Any]:
    """Return the values for a hook from a history entry."""
    withdrawal = entry.get("withdrawal") or {}
    if withdrawal:
        what = f"DATA LOSS: {withdrawal['message']}"
    elif entry.get("election") and entry["zero_loss"]:
        what = line(entry["reasons"])
    elif entry["new_primary"]:
        what = f"{entry['new_primary']} is primary instead of {entry['old_primary']}"
        what += f"; zero loss {entry['zero_loss']}" if entry["zero_loss"] else ""
    else:
        what = f"replacing {entry['old_primary']}: {line([entry['outcome'], *entry['refusal']])}"
    return {
        "when": when,
        "summary": f"{entry['cluster']}: {what}",
        **{name: entry[name] for name in _ENTRY_KEYS},
        **{name: withdrawal.get(name) for name in _WITHDRAWAL_KEYS},
    }


def line(value: Any) -> str:
    """Format any value as one line of text."""
    text = "; ".join(map(str, value)) if isinstance(value, (list, tuple)) else "" if value is None else str(value)
    return " ".join(text.split())


def substitute(body: Any, values: Mapping[str, Any]) -> Any:
    """Substitute the placeholders. A string that is only a placeholder keeps the value's type: number, list, null.

    :raises KeyError: an unknown placeholder.
    """
    if isinstance(body, dict):
        return {key: substitute(each, values) for key, each in body.items()}
    if isinstance(body, list):
        return [substitute(each, values) for each in body]
    if not isinstance(body, str):
        return body
    alone = _PLACEHOLDER.fullmatch(body)
    return values[alone[1]] if alone else _PLACEHOLDER.sub(lambda found: line(values[found[1]]), body)
