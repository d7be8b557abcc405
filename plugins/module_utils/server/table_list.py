# SPDX-License-Identifier: BSD-2-Clause
"""List the tables that are unsuitable for lossless replication."""

from __future__ import annotations

from .deadline import StallTimeout
from .schema import SCHEMA
from .session import Session
from .unfit_tables import UnfitTables

SYSTEM = "('mysql', 'sys', 'information_schema', 'performance_schema')"

UNFIT_TABLES = f"""SELECT t.TABLE_SCHEMA AS s, t.TABLE_NAME AS t, t.ENGINE AS engine,
        c.CONSTRAINT_NAME IS NULL AS keyless, IF(t.ENGINE = 'InnoDB', t.TABLE_ROWS, 0) AS n
    FROM information_schema.TABLES t LEFT JOIN information_schema.TABLE_CONSTRAINTS c
        ON c.TABLE_SCHEMA = t.TABLE_SCHEMA AND c.TABLE_NAME = t.TABLE_NAME AND c.CONSTRAINT_TYPE = 'PRIMARY KEY'
    WHERE t.TABLE_TYPE = 'BASE TABLE' AND t.TABLE_SCHEMA NOT IN {SYSTEM} AND t.TABLE_SCHEMA <> '{SCHEMA}'
        AND (c.CONSTRAINT_NAME IS NULL OR t.ENGINE IS NULL OR t.ENGINE <> 'InnoDB')
    ORDER BY s, t"""


def read_tables(session: Session, *, within: float) -> UnfitTables:
    session.execute("SET SESSION information_schema_stats_expiry = 0", within=within)
    unfit = session.query(UNFIT_TABLES, within=StallTimeout(within))
    return UnfitTables(
        without_primary_key={f"{row['s']}.{row['t']}": int(row["n"] or 0) for row in unfit if row["keyless"]},
        not_innodb=tuple(f"{row['s']}.{row['t']} ({row['engine']})" for row in unfit if row["engine"] != "InnoDB"),
    )
