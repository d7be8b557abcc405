# SPDX-License-Identifier: BSD-2-Clause
"""Check whether the server on this host can be upgraded. Changes nothing."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Collection, Iterable, Mapping, Optional, Sequence

from ..backup import definitions
from ..refusal import Refusal
from ..server.deadline import StallTimeout
from ..server.dialect import version_tuple
from ..server.read import ACTIVE_PLUGINS
from ..server.session import Login, Session
from .checks import Definition, Facts, check_release, find_reasons, has_spatial_fix, is_upgraded
from .series import Series

_WITHIN = 600.0
_NO_PATH = "upgrade_path_unsupported"
_ACCOUNTS = "SELECT CONCAT(User, '@', Host) AS name, plugin FROM mysql.user WHERE account_locked = 'N'"
_FLOAT_COUNTERS = """SELECT CONCAT_WS('.', TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME) AS name
    FROM information_schema.COLUMNS WHERE DATA_TYPE IN ('float', 'double') AND EXTRA LIKE '%%auto_increment%%'"""
# Without columns, PARTITION BY KEY uses the primary key.
_PREFIX_PARTITIONS = """SELECT DISTINCT CONCAT_WS('.', s.TABLE_SCHEMA, s.TABLE_NAME, s.COLUMN_NAME) AS name
    FROM information_schema.STATISTICS s JOIN information_schema.PARTITIONS p USING (TABLE_SCHEMA, TABLE_NAME)
    WHERE s.SUB_PART IS NOT NULL AND s.INDEX_NAME = 'PRIMARY' AND p.PARTITION_METHOD IN ('KEY', 'LINEAR KEY')
    AND (COALESCE(p.PARTITION_EXPRESSION, '') = '' OR FIND_IN_SET(CAST(s.COLUMN_NAME AS BINARY),
        CAST(REPLACE(p.PARTITION_EXPRESSION, '`', '') AS BINARY)))"""
_SPATIAL_INDEXES = """SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', INDEX_NAME, ')') AS name
    FROM information_schema.STATISTICS WHERE INDEX_TYPE = 'SPATIAL'"""
_PARTITION_DATES = """SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', PARTITION_NAME, ')') AS name,
    PARTITION_DESCRIPTION AS bounds
    FROM information_schema.PARTITIONS JOIN information_schema.COLUMNS USING (TABLE_SCHEMA, TABLE_NAME)
    WHERE PARTITION_METHOD IN ('RANGE COLUMNS', 'LIST COLUMNS') AND DATA_TYPE IN ('date', 'datetime')
    AND FIND_IN_SET(CAST(COLUMN_NAME AS BINARY), CAST(REPLACE(PARTITION_EXPRESSION, '`', '') AS BINARY))"""
_PERSISTED_CIPHERS = """SELECT CONCAT(VARIABLE_NAME, '=', VARIABLE_VALUE) AS name
    FROM performance_schema.persisted_variables WHERE LOCATE('cipher', VARIABLE_NAME)"""
_FOREIGN_KEYS = """SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', CONSTRAINT_NAME, ')') AS name,
    REFERENCED_TABLE_SCHEMA AS parent_schema, REFERENCED_TABLE_NAME AS parent, REFERENCED_COLUMN_NAME AS col
    FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL ORDER BY ORDINAL_POSITION"""
_INDEXES = """SELECT TABLE_SCHEMA AS parent_schema, TABLE_NAME AS parent, INDEX_NAME AS name, NON_UNIQUE AS non_unique,
    COLUMN_NAME AS col, SUB_PART AS prefix FROM information_schema.STATISTICS ORDER BY SEQ_IN_INDEX"""


@dataclasses.dataclass(frozen=True)
class Result:
    """The result of an upgrade check that found no obstacle.

    :param due: the server does not run the target series yet.
    :param warnings: the objections that were accepted.
    """

    version: str
    due: bool
    warnings: Sequence[str] = ()


def check(
    unix_socket: str, options: Sequence[str], target: Optional[Series], accepted: Collection[str], release: str = ""
) -> Result:
    """Check an upgrade to ``target``, or without one within the server's series.

    :param release: the new release; empty to assume the newest of its series.
    :raises HaError: the server is unreachable, or cannot be upgraded; the evidence has all reasons.
    """
    login = Login("root", unix_socket=unix_socket)
    with contextlib.closing(Session.connect("this server", "localhost", 0, login, within=_WITHIN)) as session:
        running = version_tuple(session.version)
        if target and is_upgraded(session.version, target):
            return Result(session.version, due=False)
        if target is None and has_spatial_fix(running):
            return Result(session.version, due=True)  # no later change within a series needs a check
        facts = read_facts(session, options)
    series, new = target.number if target else running[:2], version_tuple(release)
    reasons = [
        *(find_reasons(facts, target) if target else ()),
        *check_release(facts, new if new[:2] == series else (*series, 999)),
    ]
    blocking = [each for each in reasons if each.code not in accepted or each.code == _NO_PATH]
    if blocking:
        error = Refusal.of(blocking).as_error()
        if error.code != _NO_PATH:
            codes = ",".join(dict.fromkeys(each.code for each in reasons))
            error.next_step += f" To upgrade despite a finding, name its code: -e mysql_ha_upgrade_accept={codes}."
        raise error
    return Result(facts.version, due=True, warnings=[f"accepted: {each.message}" for each in reasons])


def read_facts(session: Session, options: Sequence[str], *, as_primary: bool = False) -> Facts:
    """Read the server's configuration. Definitions are replicated, so most are read only on the primary."""

    def names(statement: str) -> list[str]:
        return [str(row["name"]) for row in session.query(statement, within=StallTimeout(_WITHIN))]

    server = session.one("SELECT @@innodb_fast_shutdown AS fast, @@read_only AS read_only", within=_WITHIN)
    accounts = {str(row["name"]): str(row["plugin"]) for row in session.query(_ACCOUNTS, within=_WITHIN)}
    options = [*options, *names(_PERSISTED_CIPHERS)]
    facts = Facts(session.version, options, names(ACTIVE_PLUGINS), str(server["fast"]), accounts)
    # Whether they are allowed depends on each server's own options.
    facts = dataclasses.replace(facts, nonstandard_keys=_find_nonstandard_keys(session))
    if server["read_only"] and not as_primary:
        return facts
    return dataclasses.replace(
        facts,
        float_counters=names(_FLOAT_COUNTERS),
        prefix_partitions=names(_PREFIX_PARTITIONS),
        spatial_indexes=names(_SPATIAL_INDEXES),
        partition_dates={
            row["name"]: row["bounds"] for row in session.query(_PARTITION_DATES, within=StallTimeout(_WITHIN))
        },
        definitions=[
            Definition(
                each.title, each.statement.decode(errors="replace"), each.sql_mode, each.kind == definitions.TABLE
            )
            for each in definitions.read(session, within=_WITHIN, live=True)
        ],
    )


def _find_nonstandard_keys(session: Session) -> list[str]:
    """Return the foreign keys whose parent table exists, and has no unique key of exactly the referenced columns."""
    foreign_keys = _group_columns(session.query(_FOREIGN_KEYS, within=StallTimeout(_WITHIN)))
    if not foreign_keys:
        return []
    indexes = session.query(_INDEXES, within=StallTimeout(_WITHIN))
    parents = {(row["parent_schema"], row["parent"]) for row in indexes}
    unique_keys = _group_columns(row for row in indexes if not row["non_unique"])
    unique = {(schema, table, columns) for (schema, table, _name), columns in unique_keys.items()}
    return [
        name
        for (schema, table, name), columns in foreign_keys.items()
        if (schema, table) in parents and (schema, table, columns) not in unique
    ]


def _group_columns(rows: Iterable[Mapping[str, Any]]) -> dict[tuple[str, str, str], tuple[str, ...]]:
    """Return the columns of each key. A prefix or an expression is the empty name, which no column has."""
    keys: dict[tuple[str, str, str], tuple[str, ...]] = {}
    for row in rows:
        key = (row["parent_schema"], row["parent"], row["name"])
        keys[key] = (*keys.get(key, ()), "" if row.get("prefix") else (row["col"] or "").lower())
    return keys
