# SPDX-License-Identifier: BSD-2-Clause
"""Check that the account can read every table: information_schema silently omits tables that it cannot.

The check parses SHOW GRANTS, including active roles. See the reference manual, "SHOW GRANTS Statement" and "Privilege
Restriction Using Partial Revokes" (a partial revoke is shown as a REVOKE).
"""

from __future__ import annotations

import re
from typing import Optional, Sequence

from ..server.session import Session
from ..sql_text import BACKTICKED, unquote
from .tables import SYSTEM

_GRANT = re.compile(r"GRANT (?P<what>.+?) ON (?P<where>\S+|`.*?`\.\S+) TO ", re.DOTALL)
_REVOKE = re.compile(rf"REVOKE (?P<what>.+?) ON (?P<schema>{BACKTICKED})\.\* FROM ", re.DOTALL)
_ROLE = re.compile(r"GRANT `.*` TO ", re.DOTALL)
_SCHEMA = re.compile(rf"(?P<schema>{BACKTICKED})\.\*")


def grants(session: Session, *, within: float) -> list[str]:
    """Return the SHOW GRANTS lines of the current account, including its active roles.

    :raises StatementFailed: the query failed.
    """
    grant_lines = _show_grants(session, "", within)
    if not any(_ROLE.match(line) for line in grant_lines):
        return grant_lines
    roles = str(session.one("SELECT CURRENT_ROLE() AS roles", within=within).get("roles") or "NONE")
    # CURRENT_ROLE() returns the names already quoted.
    return grant_lines if roles == "NONE" else _show_grants(session, f" USING {roles}", within)


def _show_grants(session: Session, using: str, within: float) -> list[str]:
    rows = session.query(f"SHOW GRANTS FOR CURRENT_USER(){using}", within=within)
    return [str(value) for row in rows for value in row.values()]


def unreadable_schemas(grant_lines: Sequence[str], include: Sequence[str], exclude: Sequence[str]) -> str:
    """Describe the requested schemas that the account cannot read; empty if it can read them all. Pure.

    :param grant_lines: the output of SHOW GRANTS.
    :param include: with ``exclude``, the run's ``schema.table`` patterns. For a schema named without wildcards, SELECT
        on that schema is sufficient.
    """
    everywhere, schemas, revoked = False, set(), set()
    for line in grant_lines:
        grant = _GRANT.match(line)
        if grant and _allows_select(grant["what"]):
            within = _SCHEMA.fullmatch(grant["where"])
            everywhere |= grant["where"] == "*.*"
            if within:
                # The name is a pattern; other schemas that it may match are irrelevant here.
                schemas.add(unquote(within["schema"]).replace("\\_", "_").replace("\\%", "%"))
        revoke = _REVOKE.match(line)
        if revoke and _allows_select(revoke["what"]):
            revoked.add(unquote(revoke["schema"]))
    included = [_whole_schema(pattern) for pattern in include]
    left_out = {_whole_schema(pattern, alone=True) for pattern in exclude}
    if everywhere:
        hidden = sorted(revoked - set(SYSTEM) - left_out)
        if include and None not in included:
            hidden = [schema for schema in hidden if schema in included]
        return f"the schemas {', '.join(hidden)}" if hidden else ""
    if not include or None in included:
        return "all schemas (SELECT ON *.*)"
    lacking = sorted({schema for schema in included if schema is not None and schema not in schemas})
    return f"the schemas {', '.join(lacking)}" if lacking else ""


def _allows_select(privileges: str) -> bool:
    """Return whether the privileges include SELECT on whole tables."""
    return any(each.strip().upper() in ("SELECT", "ALL PRIVILEGES", "ALL") for each in privileges.split(","))


def _whole_schema(pattern: str, *, alone: bool = False) -> Optional[str]:
    """Return the schema that a pattern names; None if it has wildcards or, with ``alone``, names only some tables."""
    schema, dot, table = pattern.partition(".")
    if re.search(r"[*?\[]", schema) or (alone and dot and table != "*"):
        return None
    return schema
