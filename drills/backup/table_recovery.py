"""Table recovery under load: delete rows, then drop the table. Each recovery must restore only what was lost.

The reference is CHECKSUM TABLE, which the server computes independently of the collection.
"""

from __future__ import annotations

import random
import time

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from drills.backup import judge
from drills.backup.drill_options import DrillOptions, Outcome
from drills.backup.methods import Deployed
from drills.backup.stream import until
from drills.errors import DrillError
from harness import access
from harness.backup_host import HOST
from harness.cluster import Cluster

ROW_LOST = "row_lost"
MUTANTS = (ROW_LOST,)
_SCHEMA, _TABLE = "drill_shop", "orders"
_NAME = f"{_SCHEMA}.{_TABLE}"
_ROWS = 20_000
_STREAMED_WITHIN = 60.0
_STATUS = "/var/lib/lossless-mysql-ha-backup/stream/status.json"
_LOGIN = "/var/lib/lossless-mysql-ha-restored/copy/login.cnf"
_MADE = (
    f"DROP DATABASE IF EXISTS {_SCHEMA}; CREATE DATABASE {_SCHEMA};"
    f" CREATE TABLE {_SCHEMA}.customers (id INT PRIMARY KEY);"
    f" INSERT INTO {_SCHEMA}.customers VALUES (0), (1), (2), (3), (4), (5), (6);"
    f" CREATE TABLE {_NAME} (id INT AUTO_INCREMENT PRIMARY KEY, customer INT NOT NULL, total DOUBLE, note VARCHAR(99),"
    f" CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES {_SCHEMA}.customers (id));"
    f" SET cte_max_recursion_depth = {_ROWS};"
    f" INSERT INTO {_NAME} (customer, total, note) WITH RECURSIVE many (i) AS"
    f" (SELECT 1 UNION ALL SELECT i + 1 FROM many WHERE i < {_ROWS}) SELECT i % 7, RAND(), UUID() FROM many;"
)


class Table:
    """The application's table and the operations on it."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._primary = cluster.primary().name

    def sql(self, statement: str) -> str:
        return self._cluster.hosts.sql(self._primary, f"SET autocommit = 1, sql_mode = ''; {statement}").strip()

    def checksum(self, name: str = _TABLE) -> str:
        return self.sql(f"CHECKSUM TABLE {_SCHEMA}.`{name}`").split()[-1]

    def staging_tables(self) -> list[str]:
        """Return the staging tables derived from this table's name."""
        return self.sql(
            f"SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = '{_SCHEMA}'"
            f" AND TABLE_NAME LIKE '{_TABLE}\\_\\_%'"
        ).split()

    def wait_until_archived(self) -> None:
        """Wait until the backup host has archived every transaction executed so far.

        :raises DrillError: the archiver did not catch up in time.
        """
        wanted = self._cluster.primary().executed
        host = Deployed(self._cluster, "clone")

        def archived() -> bool:
            durable = host.run_python(f"import json; print(json.load(open('{_STATUS}')).get('durable', ''))")
            return wanted <= GtidSet.parse(durable.strip())

        if not until(archived, _STREAMED_WITHIN):
            raise DrillError("the binlog archiver did not catch up")

    def differs_on(self) -> list[str]:
        """Return the replicas on which the table differs."""
        gtids, checksum = self._cluster.primary().executed, self.checksum()
        found = []
        for member in self._cluster.access.members:
            caught_up = f"SELECT WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 60); CHECKSUM TABLE {_NAME}"
            if self._cluster.hosts.sql(member.name, caught_up).split()[-1] != checksum:
                found.append(member.name)
        return found


def _recover(moment: str, action: str = "compare") -> None:
    access.play(
        "lossless.mysql_ha.recover_table",
        mysql_ha_restore_table=_NAME,
        mysql_ha_restore_until=moment,
        mysql_ha_recover_action=action,
    )


def _lose_row(cluster: Cluster, moment: str) -> None:
    """Delete a row from the restored copy before the table is recovered from it."""
    access.play("lossless.mysql_ha.point_in_time", mysql_ha_restore_until=moment)
    lost = f"SET GLOBAL super_read_only = OFF; DELETE FROM {_NAME} WHERE id = 1"
    cluster.hosts.run(
        HOST, "runuser", "-u", "lossless-mysql-backup", "--", "mysql", f"--defaults-file={_LOGIN}", "-e", lost
    )


def recover(cluster: Cluster, options: DrillOptions) -> Outcome:
    chance, table = random.Random(options.seed), Table(cluster)
    table.sql(_MADE)
    host = Deployed(cluster, "clone")
    host.start()
    host.finish()
    table.sql(f"UPDATE {_NAME} SET note = 'since the backup' WHERE id % 11 = {chance.randrange(11)}")
    was, moment = table.checksum(), table.sql("SELECT UTC_TIMESTAMP(6)")
    time.sleep(0.1)
    some = chance.randrange(2, 9)
    table.sql(f"DELETE FROM {_NAME} WHERE id % {some} = 0; INSERT INTO {_NAME} (customer, note) VALUES (3, 'since')")
    table.sql(f"UPDATE {_NAME} SET note = 'since' WHERE id = 1")
    live = table.checksum()
    table.wait_until_archived()
    if options.mutant == ROW_LOST:
        _lose_row(cluster, moment)
    try:
        _recover(moment)
        restored = next((name for name in table.staging_tables() if "__restored_" in name), "")
        checks = [
            judge.table("beside", was, table.checksum(restored) if restored else "no table"),
            judge.table("untouched", live, table.checksum()),
        ]
        _recover(moment, "merge")
        lacks = f"SELECT COUNT(*) FROM {_SCHEMA}.`{restored}` LEFT JOIN {_NAME} USING (id) WHERE {_NAME}.id IS NULL"
        kept = f"SELECT COUNT(*) FROM {_NAME} WHERE note = 'since'"
        checks.append(judge.table("merged", "0 2", f"{table.sql(lacks)} {table.sql(kept)}"))
        table.sql(f"DROP TABLE {_NAME}")
        _recover(moment, "swap")
        checks.append(judge.table("swapped", was, table.checksum()))
        checks.append(judge.table("everywhere", "", " ".join(table.differs_on())))
        accounts = table.sql("SELECT User FROM mysql.user WHERE User LIKE 'lossless\\_recover%'")
        checks.append(judge.table("nobody", "", " ".join([accounts, *table.staging_tables()]).strip()))
        return checks, {"rows": _ROWS, "deleted": f"every {some}th"}
    finally:
        access.play("lossless.mysql_ha.point_in_time", mysql_ha_restore_state="absent")
        table.sql(f"DROP DATABASE {_SCHEMA}")
