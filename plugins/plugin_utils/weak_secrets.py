# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Warnings about secrets that are easy to guess. They are not refused: a running cluster may depend on them."""

from __future__ import annotations

import re
from typing import Any

_SHORTEST, _FEWEST_DISTINCT = 12, 6
_GUESSABLE = re.compile(r"(?i)(change|replace)[-_ ]?(me|this)|^(.{1,11})\3+$")
_CHOSEN_HERE = re.compile(r"mysql_ha_(secret|\w+_token|(?!root_|source_)\w+_password)")


def find_warnings(name: str, value: Any) -> list[str]:
    """Return a warning for each weak secret in a variable's parsed value. It does not say which rule applies."""
    if name == "mysql_ha_users":
        secrets = {f"The password of {user['name']} in {name}": user.get("password") for user in value}
    elif name == "manager_tokens":
        secrets = {f"The token of {holder} in {name}": token for holder, token in value.items()}
    else:
        secrets = {name: value} if _CHOSEN_HERE.fullmatch(name) else {}
    return [
        f"{subject} is easy to guess. Generate another with: openssl rand -base64 24. To change it on a running"
        " cluster, see docs/variables.md."
        for subject, secret in secrets.items()
        if secret and _is_weak(str(secret))
    ]


def _is_weak(secret: str) -> bool:
    return len(secret) < _SHORTEST or len(set(secret)) < _FEWEST_DISTINCT or bool(_GUESSABLE.search(secret))
