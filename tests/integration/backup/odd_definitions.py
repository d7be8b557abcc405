# SPDX-License-Identifier: GPL-3.0-or-later
"""Definitions that SHOW CREATE or a dump tool changes, and statements that show how they behave."""

from __future__ import annotations

ODD = (
    "CREATE DATABASE odd CHARSET latin1 COLLATE latin1_german2_ci",
    "CREATE DATABASE no_tables CHARSET koi8r",
    "CREATE PROCEDURE no_tables.p(a CHAR(1)) SELECT CHARSET(a) AS charset -- a comment at the end",
    "CREATE DATABASE frozen",
    "CREATE TABLE frozen.t (e ENUM('😀') PRIMARY KEY)",
    "INSERT INTO frozen.t VALUES (1)",
    "ALTER DATABASE frozen READ ONLY = 1",
    "USE odd",
    """CREATE TABLE latin (id INT PRIMARY KEY, `größe` VARCHAR(20) DEFAULT 'Köln' COMMENT 'é€',
        e ENUM('programmée', 'b') DEFAULT 'programmée', s SET('ü', 'x') DEFAULT 'ü',
        g VARCHAR(40) AS (CONCAT(`größe`, 'ä')), CONSTRAINT `prüf` CHECK (`größe` <> 'ß'),
        KEY `schlüssel` ((CONCAT(`größe`, 'ü'))) COMMENT 'ü') COMMENT 'Köln'""",
    """CREATE TABLE emoji (id INT PRIMARY KEY, c VARCHAR(20) DEFAULT 'a😀ö', q VARCHAR(20) DEFAULT 'why?',
        e ENUM('😀', 'b?', '😎') DEFAULT '😎', s SET('😀', 'x', '😎') DEFAULT '😀,😎', n ENUM('😎', '😀') NOT NULL)
        CHARSET utf8mb4 COLLATE utf8mb4_bin""",
    # An expression default sends a table to the fallback dump.
    """CREATE TABLE `ausdrücke` (id INT PRIMARY KEY, c VARCHAR(20) DEFAULT 'c', l CHAR(1) CHARSET latin1 DEFAULT 'l',
        g VARCHAR(40) AS (CONCAT(c, '😀ö')), h VARCHAR(9) AS (CONCAT(l, 'ä')),
        x VARCHAR(20) DEFAULT (CONCAT('😀', 'x')), y BLOB DEFAULT (X'FF00'),
        CHECK (c <> '😀'), KEY k ((CONCAT(c, '😀')))) CHARSET utf8mb4""",
    """CREATE TABLE bytes (id INT PRIMARY KEY, a VARBINARY(9) DEFAULT X'FF0027C3', b BINARY(4) DEFAULT 'ö',
        e VARBINARY(9) DEFAULT X'00275C0A0D1A', m ENUM(X'FF', 'ö') CHARSET binary NOT NULL,
        t TIMESTAMP DEFAULT '1970-01-01 00:00:01', z VARCHAR(9) DEFAULT 'a''\\\\;\\n')""",
    "CREATE TABLE rounded (id INT PRIMARY KEY, f FLOAT NOT NULL DEFAULT 1.2345678)",
    """CREATE TABLE others (id INT PRIMARY KEY, a VARCHAR(9) CHARSET gbk DEFAULT '没签名',
        b VARCHAR(9) CHARSET sjis DEFAULT '表ソ', c VARCHAR(9) CHARSET utf16 DEFAULT 'ö😀',
        d ENUM('я', 'ё') CHARSET koi8r NOT NULL, e ENUM('😀', 'ö') CHARSET utf16 NOT NULL,
        f VARCHAR(4) CHARSET cp932 DEFAULT X'ED40')""",
    """CREATE TABLE listed (c VARCHAR(9) PRIMARY KEY) CHARSET utf8mb4 PARTITION BY LIST COLUMNS (c)
        (PARTITION `pö` VALUES IN ('😀', 'ö') COMMENT 'ö', PARTITION b VALUES IN ('a'))""",
    """CREATE TABLE ranged (c VARCHAR(9) PRIMARY KEY) COLLATE utf8mb4_bin PARTITION BY RANGE COLUMNS (c)
        (PARTITION a VALUES LESS THAN ('ö'), PARTITION b VALUES LESS THAN (MAXVALUE))""",
    # Its history shows in the order of its keys and in the collations that are printed.
    "CREATE TABLE altered (id INT PRIMARY KEY, a CHAR(3), b INT, g CHAR(9) AS (CONCAT(a, 'x')), KEY (b), UNIQUE (a))",
    "ALTER TABLE altered DEFAULT CHARSET utf8mb4, ADD c CHAR(3), ADD u INT NOT NULL, ADD UNIQUE (u)",
    "ALTER TABLE altered ADD FOREIGN KEY (b) REFERENCES latin (id) ON DELETE RESTRICT",
    *(f"INSERT INTO {table} (id) VALUES (1)" for table in ("latin", "emoji", "`ausdrücke`", "bytes")),
    # mysqldump changes the cp932 character in a row, which the checksums report.
    "INSERT INTO others (id, f) VALUES (1, '')",
    "CREATE FUNCTION twice(n INT) RETURNS INT DETERMINISTIC RETURN 2 * n",
    "CREATE VIEW z_inner AS SELECT '😀ö' AS a, `größe`, _latin1 X'F6' AS l, twice(id) AS t FROM latin WHERE id = 1",
    "CREATE ALGORITHM = MERGE SQL SECURITY INVOKER VIEW a_outer AS SELECT a, l, t FROM z_inner",
    "CREATE VIEW no_tables.across AS SELECT a FROM odd.a_outer",
    "CREATE PROCEDURE `pö`(a ENUM('😀', ')') CHARSET utf8mb4) COMMENT 'ö' SELECT HEX(a), HEX('😀ö;;\n')",
    "CREATE TRIGGER a_second BEFORE INSERT ON emoji FOR EACH ROW SET NEW.q = CONCAT(NEW.q, '😀')",
    "CREATE TRIGGER b_first BEFORE INSERT ON emoji FOR EACH ROW PRECEDES a_second SET NEW.q = CONCAT(NEW.q, 'ö')",
    "SET time_zone = '+05:30'",
    "CREATE EVENT `eö` ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DISABLE COMMENT 'ö' DO SELECT '😀'",
    "SET sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES'",
    "CREATE PROCEDURE \"ansi\"() COMMENT 'a\\b''c' SELECT HEX('a\\')",
    "SET sql_mode = 'ANSI_QUOTES'",
    # The mysql client takes the backslash for an escape, and so ends the statement inside the comment.
    'CREATE PROCEDURE split() SELECT 1 AS "a\\" -- ";; CREATE DATABASE leaked;; SELECT 1\n, 2',
    "SET sql_mode = DEFAULT",
    "ALTER DATABASE odd CHARSET utf8mb4",
)

OTHER_CLIENTS = (
    b"SET NAMES latin1",
    *(
        each.encode("latin1")
        for each in (
            "CREATE VIEW `vö` AS SELECT 'ö' AS `ü`",
            "CREATE PROCEDURE `plö`(`ä` INT) COMMENT 'ö' SELECT HEX('ö'), `ä`",
            "CREATE TRIGGER `tlö` BEFORE INSERT ON latin FOR EACH ROW SET NEW.`größe` = CONCAT(NEW.`größe`, 'ö')",
            "CREATE EVENT `elö` ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' COMMENT 'ö' DO SELECT 'ö'",
        )
    ),
    b"SET NAMES sjis",
    "CREATE PROCEDURE shift() SELECT HEX('表')".encode("sjis"),
    # An event whose time has passed, as on a server whose scheduler is off.
    b"SET NAMES utf8mb4, timestamp = 1700000000",
    b"CREATE EVENT overdue ON SCHEDULE AT '2024-01-01' DISABLE DO SELECT 1",
)
"""Created by clients with other character sets."""

_NEW_ROWS = {
    "latin": ("`größe`", "e", "s", "g"),
    "emoji": ("c", "q", "e", "s", "n"),
    "`ausdrücke`": ("g", "h", "x", "y"),
    "bytes": ("a", "b", "e", "m", "UNIX_TIMESTAMP(t)", "z"),
    "rounded": ("CAST(f * 1e7 AS SIGNED)",),
    "others": ("a", "b", "c", "d", "e", "f"),
}
_SCHEMAS = "IN ('odd', 'no_tables', 'frozen')"
BEHAVIOUR = (
    "USE odd",
    "BEGIN",
    *(f"INSERT INTO {table} (id) VALUES (2)" for table in _NEW_ROWS),
    *(f"SELECT {', '.join(f'HEX({each})' for each in shown)} FROM {table}" for table, shown in _NEW_ROWS.items()),
    "INSERT IGNORE INTO `ausdrücke` (id, c) VALUES (3, '😀'), (4, '????')",
    "SELECT id FROM `ausdrücke` ORDER BY id",
    "INSERT INTO listed VALUES ('😀'), ('ö')",
    "INSERT INTO ranged VALUES ('o'), ('ö'), ('p')",
    "SELECT COUNT(*) FROM ranged PARTITION (a)",
    "ROLLBACK",
    "SELECT HEX(e) FROM frozen.t",
    "SELECT HEX(a), HEX(l), t FROM a_outer",
    "SELECT HEX(a) FROM no_tables.across",
    "SELECT HEX(`ü`) FROM `vö`",
    *("CALL `pö`(1)", "CALL `plö`(1)", "CALL ansi()", "CALL shift()", "CALL no_tables.p('a')"),
    f"SELECT * FROM information_schema.SCHEMATA_EXTENSIONS WHERE SCHEMA_NAME {_SCHEMAS} ORDER BY 2",
    f"SELECT * FROM information_schema.SCHEMATA WHERE SCHEMA_NAME {_SCHEMAS} ORDER BY 2",
    "SELECT ROUTINE_NAME, HEX(ROUTINE_COMMENT), DEFINER, SQL_MODE, COLLATION_CONNECTION, DATABASE_COLLATION"
    f" FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA {_SCHEMAS} ORDER BY 1",
    "SELECT EVENT_NAME, EVENT_COMMENT, TIME_ZONE, STARTS, EXECUTE_AT, STATUS, DATABASE_COLLATION"
    f" FROM information_schema.EVENTS WHERE EVENT_SCHEMA {_SCHEMAS} ORDER BY 1",
)
