# SPDX-License-Identifier: BSD-2-Clause
"""The tables in which a consistency check has found a replica to differ from the primary.

They are recorded on the primary, and stay so until a full comparison passes, the replica is cloned, or they are
dropped. Such a replica serves no reads, is no clone donor, and is elected last.
"""

from __future__ import annotations

from typing import Iterable, NamedTuple

from . import schema
from .session import Session

TABLE = f"{schema.SCHEMA}.differing_table"
_CREATE = f"""CREATE TABLE IF NOT EXISTS {TABLE} (
        server_uuid CHAR(36) CHARACTER SET ascii NOT NULL,
        table_schema VARCHAR(64) COLLATE utf8mb4_0900_bin NOT NULL,
        table_name VARCHAR(64) COLLATE utf8mb4_0900_bin NOT NULL,
        PRIMARY KEY (server_uuid, table_schema, table_name)
    ) ENGINE=InnoDB"""


class Entry(NamedTuple):
    server_uuid: str
    table_schema: str
    table_name: str


def read(session: Session, *, within: float) -> set[Entry]:
    rows = schema.query_if_exists(session, f"SELECT {', '.join(Entry._fields)} FROM {TABLE}", within=within)
    return {Entry(**row) for row in rows or ()}


def add(primary: Session, entries: Iterable[Entry], *, within: float) -> None:
    for entry in entries:
        schema.ensure_table(primary, TABLE, _CREATE, within=within)
        primary.execute(f"INSERT IGNORE INTO {TABLE} VALUES (%s, %s, %s)", entry, within=within)


def remove(primary: Session, entries: Iterable[Entry], *, within: float) -> None:
    for entry in entries:
        primary.execute(f"DELETE FROM {TABLE} WHERE ({', '.join(Entry._fields)}) = (%s, %s, %s)", entry, within=within)


def forget_server(primary: Session, server_uuid: str, *, within: float) -> None:
    remove(primary, (each for each in read(primary, within=within) if each.server_uuid == server_uuid), within=within)


def forget_dropped(primary: Session, *, within: float) -> None:
    exists = "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s"
    entries = read(primary, within=within)
    remove(primary, (each for each in entries if not primary.query(exists, each[1:], within=within)), within=within)
