"""Schema objects that dump tools are known to lose or mishandle, and how to compare them between two servers."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

SCHEMA = "odd"
OWNER = {"sql_mode": "'ANSI_QUOTES,NO_BACKSLASH_ESCAPES'", "time_zone": "'+05:30'", "transaction_isolation": "1"}
"""Global settings of the server while it is backed up."""

OBJECTS: Mapping[str, tuple[str, ...]] = {
    "defaults": (
        "CREATE TABLE dated (id INT PRIMARY KEY, at TIMESTAMP(6) DEFAULT CURRENT_TIMESTAMP(6),"
        " tag VARCHAR(40) DEFAULT (UUID()), doc JSON, old TEXT CHARSET latin1, twice INT AS (id * 2) STORED)",
        "INSERT INTO dated (id, at, tag, doc, old)"
        r""" VALUES (1, '2001-02-03 04:05:06.7', 'a;\n(''😀\\', '["ü"]', 'é')""",
    ),
    "invisible": (
        "CREATE TABLE hidden (id INT AUTO_INCREMENT PRIMARY KEY INVISIBLE, v INT)",
        "INSERT INTO hidden (id, v) VALUES (7, 1), (9, 2)",
    ),
    "float": ("CREATE TABLE floating (id INT PRIMARY KEY, v FLOAT)", "INSERT INTO floating VALUES (1, 1234567.5)"),
    "texts": (
        "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'",
        "CREATE TABLE `v1.2 ü%` (id INT AUTO_INCREMENT PRIMARY KEY, t TEXT, b BIT(9), d DATE, g POINT SRID 4326)",
        r"INSERT INTO `v1.2 ü%` VALUES (0, 'a\\b'';\r\n(😀', 266, 0, ST_GeomFromText('POINT(1 2)', 4326))",
    ),
    "large_row": (
        "CREATE TABLE large (id INT PRIMARY KEY, v LONGBLOB)",
        "INSERT INTO large VALUES (1, REPEAT('x', 30000000))",
    ),
    "wide_row": (
        "SET innodb_strict_mode = OFF",
        f"CREATE TABLE wide (id INT PRIMARY KEY, {', '.join(f'c{n} TEXT' for n in range(15))}) ROW_FORMAT=COMPACT",
    ),
    "tablespace": (
        "CREATE TABLESPACE `shared space`",
        "CREATE TABLE shared (id INT PRIMARY KEY) TABLESPACE `shared space`",
    ),
    "views": (
        "CREATE USER owner",
        f"GRANT ALL ON {SCHEMA}.* TO owner",
        "CREATE DEFINER = owner FUNCTION twice (n INT) RETURNS INT DETERMINISTIC RETURN 2 * n",
        "CREATE DEFINER = owner VIEW z_inner AS SELECT twice(1) AS n",
        "CREATE DEFINER = owner VIEW a_outer AS SELECT n FROM z_inner",
    ),
    "triggers": (
        "CREATE TABLE fired (id INT PRIMARY KEY, v INT)",
        "CREATE TRIGGER z_first BEFORE INSERT ON fired FOR EACH ROW SET NEW.v = NEW.v + 1",
        "CREATE TRIGGER a_second BEFORE INSERT ON fired FOR EACH ROW SET NEW.v = NEW.v * 2",
        "INSERT INTO fired VALUES (1, 1)",
    ),
    "programs": (
        "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM fired",
        "SET NAMES latin1",
        "CREATE PROCEDURE greet () BEGIN /* why */ SELECT 'grüß'; END",
    ),
}
"""The statements of one session, by subject."""

_DEFINITIONS = (
    "SELECT TRIGGER_NAME, ACTION_ORDER, ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = %s",
    "SELECT ROUTINE_NAME, DEFINER, ROUTINE_DEFINITION FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = %s",
    "SELECT TABLE_NAME, DEFINER, VIEW_DEFINITION FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %s",
    "SELECT EVENT_NAME, EVENT_DEFINITION FROM information_schema.EVENTS WHERE EVENT_SCHEMA = %s",
)


def read(cursor: Any) -> dict[str, str]:
    """Return, by name, the CHECKSUM TABLE of each table and the definition of every other object."""
    found = {}
    for sql in _DEFINITIONS:
        cursor.execute(sql, (SCHEMA,))
        for name, *rest in (row.values() for row in cursor.fetchall()):
            found[name] = str(rest)
    cursor.execute(f"SHOW FULL TABLES FROM {SCHEMA} WHERE Table_type = 'BASE TABLE'")
    for name, _kind in (row.values() for row in cursor.fetchall()):
        cursor.execute(f"CHECKSUM TABLE {SCHEMA}.`{name}`")
        found[name] = str(cursor.fetchone()["Checksum"])
    return found
