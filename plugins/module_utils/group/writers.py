# SPDX-License-Identifier: BSD-2-Clause
"""Write ownership in multi-primary mode: which account writes which schema, on which member. Pure.

Primaries do not wait for each other's locks. If two change the same row, one is rolled back, and DDL on one during
writes on another can make their data diverge. Neither happens to a schema that one account writes on one member.
"""

from __future__ import annotations

import re
from typing import Iterator, Sequence

from ..refusal import Reason
from . import steps
from .desired_state import Writer
from .state import MULTI_PRIMARY, Node

EVERYWHERE = "*"


def _covers(pattern: str, schema: str) -> bool:
    """Match a schema name against a pattern as GRANT does."""
    parts = ({"%": ".*", "_": "."}.get(part) or re.escape(part[-1]) for part in re.findall(r"\\?.", pattern))
    return bool(re.fullmatch("".join(parts), schema))


def objections(source: Node, writers: Sequence[Writer]) -> Iterator[Reason]:
    """Yield the conflicts with existing grants. Unlisted accounts with global write access count as administrators."""
    granted = source.accounts.writers
    for each in writers:
        if each.user not in source.accounts.locked:
            yield Reason("writer_unknown", f"there is no account {each.user}", next_step="Create it first.")
        others = {other.user for other in writers} & granted.get(EVERYWHERE, frozenset())
        for schema in each.schemas:
            users = others.union(*(users for pattern, users in granted.items() if _covers(pattern, schema)))
            if users - {each.user}:
                yield Reason(
                    "schema_has_other_writers",
                    f"{schema} belongs to {each.user}, but {', '.join(sorted(users - {each.user}))} may write too",
                    {"schema": schema, "writers": sorted(users)},
                    "Revoke INSERT, UPDATE and DELETE from the others.",
                )


def locks(nodes: Sequence[Node], writers: Sequence[Writer], mode: str) -> list[steps.Step]:
    """Return the account lock steps, locks before unlocks, so that a moving account never writes on two members."""
    found: list[steps.Step] = []
    for each in writers:
        for node in nodes:
            locked = mode == MULTI_PRIMARY and each.member not in ("", node.name)
            if locked != node.accounts.locked.get(each.user, False):
                found.append((steps.LockAccount if locked else steps.UnlockAccount)(node.name, each.user))
    return sorted(found, key=lambda step: isinstance(step, steps.UnlockAccount))
