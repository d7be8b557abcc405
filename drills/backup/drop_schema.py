"""Drop a schema under load, and bring it back with the commands of docs/restore.md.

The reference is what the mysql client shows on each member before the DROP. Nothing of the collection is imported.
"""

from __future__ import annotations

import random
import re
import time

from drills.backup import judge
from drills.backup.drill_options import DrillOptions, Outcome
from drills.core.checks import Check, check
from drills.errors import DrillError
from harness import access
from harness.backup_host import HOST
from harness.cluster import Cluster

TRIGGER_LOST = "trigger_lost"
MUTANTS = (TRIGGER_LOST,)
_SCHEMA, _READER, _ROWS = "Drill_HR", "drill_hr_reader", 6_000
_LOGIN = "/var/lib/lossless-mysql-ha-restored/copy/login.cnf"
_SEARCHES = 10
_DROPPED = re.compile(r"DROP DATABASE [^:]*?([0-9a-f-]{36}(?::\w+)?:\d+)")
_COUNTER = re.compile(r"CREATE TABLE (?P<table>`[^`]+`).* AUTO_INCREMENT=(?P<next>\d+)")
_TABLES = ("Dept", "emp", "`Audit, 100%`")
_BEFORE_BACKUP = f"""
    CREATE DATABASE {_SCHEMA} CHARSET latin1 COLLATE latin1_german1_ci; USE {_SCHEMA};
    CREATE USER {_READER} IDENTIFIED BY 'Locked+anyway+1' ACCOUNT LOCK;
    CREATE TABLE Dept (id INT PRIMARY KEY, boss INT, city VARCHAR(20) DEFAULT 'Köln', CONSTRAINT known CHECK (id >= 0));
    CREATE TABLE emp (id INT AUTO_INCREMENT PRIMARY KEY, dept INT, pay DOUBLE, terms JSON,
        FOREIGN KEY (dept) REFERENCES Dept (id));
    ALTER TABLE Dept ADD CONSTRAINT led_by FOREIGN KEY (boss) REFERENCES emp (id);
    CREATE TABLE `Audit, 100%` (id INT AUTO_INCREMENT PRIMARY KEY, emp INT);
    CREATE FUNCTION twice(n DOUBLE) RETURNS DOUBLE DETERMINISTIC RETURN 2 * n;
    CREATE VIEW z_pay AS SELECT id, twice(pay) AS pay FROM emp;
    CREATE VIEW a_top AS SELECT MAX(pay) AS pay FROM z_pay;
    CREATE TRIGGER z_first BEFORE INSERT ON emp FOR EACH ROW SET NEW.pay = twice(NEW.pay);
    CREATE TRIGGER a_second BEFORE INSERT ON emp FOR EACH ROW SET NEW.pay = NEW.pay + 1;
    CREATE TRIGGER audited AFTER INSERT ON emp FOR EACH ROW INSERT INTO `Audit, 100%` (emp) VALUES (NEW.id);
    CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM `Audit, 100%`;
    CREATE EVENT paused ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM emp;
    INSERT INTO Dept (id) VALUES (0), (1), (2);
"""
_AFTER_BACKUP = f"""
    USE {_SCHEMA}; SET cte_max_recursion_depth = {_ROWS};
    INSERT INTO emp (dept, pay, terms)
        WITH RECURSIVE many (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM many WHERE i < {_ROWS})
        SELECT i % 3, RAND({{seed}}), IF(i % 10, NULL, JSON_OBJECT('rate', 1.50, 'since', DATE '2020-01-02')) FROM many;
    UPDATE Dept SET boss = id + 1; ALTER EVENT paused DISABLE; SET sql_mode = 'ANSI_QUOTES';
    CREATE PROCEDURE raise_pay() UPDATE "emp" SET pay = pay + 1; GRANT EXECUTE ON PROCEDURE raise_pay TO {_READER};
"""
_DEFINITIONS = (
    *(f"SHOW CREATE TABLE {table}" for table in _TABLES),
    *(f"SHOW CREATE {each}" for each in ("VIEW z_pay", "VIEW a_top", "FUNCTION twice", "PROCEDURE raise_pay")),
    *(f"SHOW CREATE {each}" for each in ("EVENT nightly", "EVENT paused", f"DATABASE {_SCHEMA}")),
    "SELECT TRIGGER_NAME, EVENT_OBJECT_TABLE, ACTION_TIMING, ACTION_ORDER, ACTION_STATEMENT, DEFINER, SQL_MODE,"
    " CHARACTER_SET_CLIENT FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = DATABASE()",
    "SHOW FULL TABLES",
    f"SHOW GRANTS FOR {_READER}",
)
_CONTENTS = (
    f"CHECKSUM TABLE {', '.join(_TABLES)}",
    "SELECT * FROM a_top",
    "SELECT JSON_TYPE(terms->'$.rate'), JSON_TYPE(terms->'$.since'), COUNT(*) FROM emp GROUP BY 1, 2",
)
_LEFTOVERS = (
    "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME LIKE 'drill\\_hr\\_\\_%'"
    " UNION SELECT User FROM mysql.user WHERE User LIKE 'lossless\\_recover%'"
)


def _sql(cluster: Cluster, member: str, statements: str) -> str:
    return cluster.hosts.sql(member, f"SET NAMES utf8mb4, autocommit = 1, sql_mode = ''; {statements}").strip()


def _observe(cluster: Cluster, primary: str, queries: tuple[str, ...]) -> set[str]:
    """Return each member's output lines, once it has applied everything."""
    gtids = _sql(cluster, primary, "SELECT REPLACE(@@GLOBAL.gtid_executed, '\\n', '')")
    script = f"SELECT WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 60); USE {_SCHEMA}; {'; '.join(queries)}"
    members = [each.name for each in cluster.access.members]
    lines = (f"{name}: {line}" for name in members for line in _sql(cluster, name, script).splitlines())
    # The server adds a column's character set to its collation once that was given explicitly.
    return {re.sub(r"CHARACTER SET \w+ (?=COLLATE)", "", line) for line in lines}


def _with_logged_counters(lines: set[str]) -> set[str]:
    """Give each table its lowest AUTO_INCREMENT counter. Values that a bulk insert only reserved are not logged."""
    counters: dict[str, list[int]] = {}
    tables = {line: found for line in lines if (found := _COUNTER.search(line))}
    for found in tables.values():
        counters.setdefault(found["table"], []).append(int(found["next"]))
    return (lines - set(tables)) | {
        line[: found.start("next")] + str(min(counters[found["table"]])) + line[found.end("next") :]
        for line, found in tables.items()
    }


def _same(name: str, before: set[str], after: set[str]) -> Check:
    wrong = [
        *(f"lost: {line}" for line in sorted(before - after)),
        *(f"new: {line}" for line in sorted(after - before)),
    ]
    return check(name, wrong, f"{len(before)} observations", seen=bool(before))


def _find_drop(began: str) -> str:
    """Return the GTID of the DROP as the playbook lists it. Retry, because the archiver may lag."""
    for _again in range(_SEARCHES):
        wanted = {"mysql_ha_restore_schema": _SCHEMA, "mysql_ha_restore_since": began}
        gtids = _DROPPED.findall(access.play("lossless.mysql_ha.point_in_time", **wanted))
        if gtids:
            return str(gtids[-1])
        time.sleep(1.0)
    raise DrillError(f"the playbook found no DROP DATABASE {_SCHEMA}")


def _lose_trigger(cluster: Cluster) -> None:
    """Drop a trigger from the restored copy, as a recovery that forgets it would."""
    lost = f"SET GLOBAL super_read_only = OFF; DROP TRIGGER {_SCHEMA}.a_second"
    cluster.hosts.run(
        HOST, "runuser", "-u", "lossless-mysql-backup", "--", "mysql", f"--defaults-file={_LOGIN}", "-e", lost
    )


def recover(cluster: Cluster, options: DrillOptions) -> Outcome:
    primary, remove = cluster.primary().name, f"DROP DATABASE IF EXISTS {_SCHEMA}; DROP USER IF EXISTS {_READER};"
    _sql(cluster, primary, remove + _BEFORE_BACKUP)
    try:
        cluster.hosts.run(HOST, "systemctl", "start", "lossless-mysql-ha-full@clone")
        _sql(cluster, primary, _AFTER_BACKUP.format(seed=random.Random(options.seed).randrange(1 << 20)))
        rows, definitions = _observe(cluster, primary, _CONTENTS), _observe(cluster, primary, _DEFINITIONS)
        dropped_at = _sql(cluster, primary, "SELECT UTC_TIMESTAMP()")
        _sql(cluster, primary, f"DROP DATABASE {_SCHEMA}")
        began = time.monotonic()
        playbook, named = "lossless.mysql_ha.recover_schema", {"mysql_ha_restore_schema": _SCHEMA}
        access.play(playbook, **named, mysql_ha_restore_before=_find_drop(dropped_at))
        checks = [judge.table("schema_absent", "", _sql(cluster, primary, f"SHOW DATABASES LIKE '{_SCHEMA}'"))]
        if options.mutant == TRIGGER_LOST:
            _lose_trigger(cluster)
        access.play(playbook, **named, mysql_ha_recover_action="swap")
        seconds = time.monotonic() - began
        checks += [
            _same("schema_rows", rows, _observe(cluster, primary, _CONTENTS)),
            _same("schema_definitions", _with_logged_counters(definitions), _observe(cluster, primary, _DEFINITIONS)),
            judge.table("nobody", "", _sql(cluster, primary, _LEFTOVERS)),
        ]
        return checks, {"rows": _ROWS, "seconds": round(seconds, 1)}
    finally:
        access.play("lossless.mysql_ha.point_in_time", mysql_ha_restore_state="absent")
        _sql(cluster, primary, remove)
