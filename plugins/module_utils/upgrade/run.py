# SPDX-License-Identifier: BSD-2-Clause
"""Check whether the server on this host can be upgraded to another series. Changes nothing."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Collection, Sequence

from ..backup import definitions
from ..refusal import Refusal
from ..server.read import ACTIVE_PLUGINS
from ..server.session import Login, Session
from .checks import Definition, Facts, find_reasons, is_upgraded
from .series import Series

_WITHIN = 600.0
_ACCOUNTS = "SELECT CONCAT(User, '@', Host) AS name, plugin FROM mysql.user WHERE account_locked = 'N'"
_FLOAT_COUNTERS = """SELECT CONCAT_WS('.', TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME) AS name
    FROM information_schema.COLUMNS WHERE DATA_TYPE IN ('float', 'double') AND EXTRA LIKE '%%auto_increment%%'"""
# Without columns, PARTITION BY KEY uses the primary key.
_PREFIX_PARTITIONS = """SELECT DISTINCT CONCAT_WS('.', s.TABLE_SCHEMA, s.TABLE_NAME, s.COLUMN_NAME) AS name
    FROM information_schema.STATISTICS s JOIN information_schema.PARTITIONS p USING (TABLE_SCHEMA, TABLE_NAME)
    WHERE s.SUB_PART IS NOT NULL AND s.INDEX_NAME = 'PRIMARY' AND p.PARTITION_METHOD IN ('KEY', 'LINEAR KEY')
    AND (COALESCE(p.PARTITION_EXPRESSION, '') = '' OR FIND_IN_SET(CAST(s.COLUMN_NAME AS BINARY),
        CAST(REPLACE(p.PARTITION_EXPRESSION, '`', '') AS BINARY)))"""


@dataclasses.dataclass(frozen=True)
class Result:
    """``due``: the server does not run the target series yet. ``warnings``: the reasons that were accepted."""

    version: str
    due: bool
    warnings: Sequence[str] = ()


def check(unix_socket: str, options: Sequence[str], target: Series, accepted: Collection[str]) -> Result:
    """:raises HaError: the server is unreachable, or cannot be upgraded; the evidence has all reasons."""
    login = Login("root", unix_socket=unix_socket)
    with contextlib.closing(Session.connect("this server", "localhost", 0, login, within=_WITHIN)) as session:
        if is_upgraded(session.version, target):
            return Result(session.version, due=False)
        facts = read_facts(session, options)
    reasons = list(find_reasons(facts, target))
    blocking = [each for each in reasons if each.code not in accepted or each.code == "upgrade_path_unsupported"]
    if blocking:
        raise Refusal.of(blocking).as_error()
    return Result(facts.version, due=True, warnings=[f"accepted: {each.message}" for each in reasons])


def read_facts(session: Session, options: Sequence[str]) -> Facts:
    """Read the server's configuration. Definitions are replicated, so they are read only on the primary."""

    def names(statement: str) -> list[str]:
        return [str(row["name"]) for row in session.query(statement, within=_WITHIN)]

    server = session.one("SELECT @@innodb_fast_shutdown AS fast, @@read_only AS read_only", within=_WITHIN)
    accounts = {str(row["name"]): str(row["plugin"]) for row in session.query(_ACCOUNTS, within=_WITHIN)}
    facts = Facts(session.version, options, names(ACTIVE_PLUGINS), str(server["fast"]), accounts)
    if server["read_only"]:
        return facts
    return dataclasses.replace(
        facts,
        float_counters=names(_FLOAT_COUNTERS),
        prefix_partitions=names(_PREFIX_PARTITIONS),
        definitions=[
            Definition(
                each.title, each.statement.decode(errors="replace"), each.sql_mode, each.kind == definitions.TABLE
            )
            for each in definitions.read(session, within=_WITHIN, live=True)
        ],
    )
