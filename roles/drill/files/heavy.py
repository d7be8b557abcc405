# SPDX-License-Identifier: GPL-3.0-or-later
"""Additional load for the writer: large transactions and DDL."""

from __future__ import annotations

import itertools
import os
import threading
from dataclasses import dataclass
from typing import Any, Callable

import pymysql
from drill_common import ConfigError, positive, reject_unknown
from drill_mysql import discard

SCHEMA = """CREATE TABLE IF NOT EXISTS lossless_drill.document (
    id BIGINT NOT NULL,
    part INT NOT NULL,
    body MEDIUMBLOB NOT NULL,
    PRIMARY KEY (id, part)
  ) ENGINE=InnoDB"""
INSERT = "INSERT INTO lossless_drill.document (id, part, body) VALUES (%s, %s, %s)"
TRUNCATE = "TRUNCATE lossless_drill.document"
"""Without this, the rows of earlier runs would eventually fill the disks of all servers."""
PART = 1 << 20
READ_TIMEOUT = 120.0
"""Seconds that a client waits for the response to a large commit."""

CHANGES = (
    "CREATE TABLE IF NOT EXISTS lossless_drill.changing (id INT NOT NULL PRIMARY KEY)",
    "ALTER TABLE lossless_drill.changing ADD COLUMN remark VARCHAR(40)",
    "ALTER TABLE lossless_drill.changing ADD INDEX (remark)",
    "DROP TABLE IF EXISTS lossless_drill.changing",
)


@dataclass(frozen=True)
class Large:
    """One kind of large transaction: its size, and the interval in seconds (None: run it once)."""

    megabytes: int
    every: float | None

    def write(self, cursor: Any, identifier: int) -> None:
        """Insert the transaction's rows. They are random bytes, so they do not compress. Raises database errors."""
        for part in range(self.megabytes):
            cursor.execute(INSERT, (identifier, part, pymysql.Binary(os.urandom(PART))))


def large_from(config: dict[str, Any]) -> tuple[Large, ...]:
    """Parse the ``large`` key of a writer's configuration. Raises ConfigError."""
    found = []
    for each in config.get("large") or ():
        if not isinstance(each, dict):
            raise ConfigError('large must be a list of objects such as {"megabytes": 4, "every": 5}')
        reject_unknown(each, ("megabytes", "every"))
        every = None if each.get("every") is None else positive(each, "every", 1)
        found.append(Large(int(positive(each, "megabytes", 4)), every))
    return tuple(found)


def change_tables(every: float, stop: threading.Event, connect: Callable[[], Any]) -> None:
    """Run a DDL statement every `every` seconds until `stop` is set. A statement that fails is skipped."""
    for statement in itertools.cycle(CHANGES):
        if stop.wait(every):
            return
        session = None
        try:
            session = connect()
            with session.cursor() as cursor:
                cursor.execute(statement)
        except (pymysql.err.Error, OSError):
            continue
        finally:
            discard(session)
