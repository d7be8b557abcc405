"""Restore a table that was dropped under load; restore and compare the backup of each method.

Both drills act like an operator: they run the playbooks and use what the previous playbook printed.
"""

from __future__ import annotations

import json
import random
import re
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

from drills.backup import judge
from drills.backup.drill_options import DrillOptions, Outcome
from drills.backup.methods import deployed, newly_listed
from harness import access
from harness.backup_host import HOST
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.progress import log_progress
from lab.config import CHECKOUT

TOO_LATE, CHANGED_BEHIND = "too_late", "changed_behind"
_TABLE = "lossless_drill.orders"
_WRITES = (2.0, 8.0)
_DROPPED = re.compile(r"DROP\s+TABLE\s[^:]*?([0-9a-f-]{36}(?::\w+)?:\d+)")
_LOGIN = re.compile(r"--defaults-file=(\S+?)[\"'\s]")


def drop_table(cluster: Cluster, options: DrillOptions) -> Outcome:
    """Write rows, drop the table at a random time, and restore it. The lab's writer keeps running."""
    chance = random.Random(options.seed)
    (host, *_others) = deployed(cluster)
    host.start()
    host.finish()
    name = cluster.primary().name
    with _writing(cluster, name) as session:
        session.execute(f"DROP TABLE IF EXISTS {_TABLE}", within=60.0)
        session.execute(f"CREATE TABLE {_TABLE} (id INT PRIMARY KEY, v DOUBLE)", within=60.0)
        rows, ends = 0, time.monotonic() + chance.uniform(*_WRITES)
        while time.monotonic() < ends:
            rows += 1
            session.execute(f"INSERT INTO {_TABLE} VALUES (%s, %s)", (rows, rows / 7), within=60.0)
        session.execute(f"DROP TABLE {_TABLE}", within=60.0)
    began = time.monotonic()
    gtids = _find_drop_gtids(_TABLE)
    dropped = gtids[-1]
    wanted = (
        {"mysql_ha_restore_through": dropped} if options.mutant == TOO_LATE else {"mysql_ha_restore_before": dropped}
    )
    output = access.play("lossless.mysql_ha.point_in_time", **wanted)
    seconds = time.monotonic() - began
    login = _LOGIN.search(output)
    if login is None:
        raise HarnessError(f"the playbook did not print how to connect to the copy: {output[-500:]}")
    ask = f"SELECT CONCAT(COUNT(*), ' ', COALESCE(SUM(id = ROUND(v * 7)), 0), ' ', COALESCE(MAX(id), 0)) FROM {_TABLE}"
    command = ["runuser", "-u", "lossless-mysql-backup", "--", "mysql", f"--defaults-file={login[1]}", "-BNe", ask]
    found = cluster.hosts.run(HOST, *command, check=False).strip()
    access.play("lossless.mysql_ha.point_in_time", mysql_ha_restore_state="absent")
    log_progress(f"{rows} rows were dropped, and restored after {seconds:.0f} s")
    return [judge.back(rows, found)], {"rows": rows, "seconds": round(seconds, 1)}


@contextmanager
def _writing(cluster: Cluster, name: str) -> Iterator[Session]:
    """Open a session with the application's account. On a new lab, the writer may not have created the schema yet."""
    (member,) = (each for each in cluster.access.members if each.name == name)
    session = Session.connect(name, member.host, member.replication_port, cluster.access.writer, within=10.0)
    try:
        session.execute("CREATE DATABASE IF NOT EXISTS lossless_drill", within=60.0)
        yield session
    finally:
        session.close()


def _find_drop_gtids(table: str) -> list[str]:
    """Return the GTIDs that dropped the table, as the playbook lists them. Retry, because the archiver may lag."""
    for _again in range(10):
        gtids = _DROPPED.findall(access.play("lossless.mysql_ha.point_in_time", mysql_ha_restore_table=table))
        if gtids:
            return gtids
        time.sleep(1.0)
    raise HarnessError(f"the playbook found no DROP of {table}")


def verification(cluster: Cluster, options: DrillOptions) -> Outcome:
    """Verify each method that the backup host can restore. The reports are written to ``build/restore/``."""
    reports, checks, phases = CHECKOUT / "build" / "restore", [], {}
    shutil.rmtree(reports, ignore_errors=True)
    hosts = deployed(cluster)
    name = cluster.primary().name
    with _writing(cluster, name) as session:
        session.execute("CREATE TABLE IF NOT EXISTS lossless_drill.still (id INT PRIMARY KEY, v INT)", within=60.0)
        session.execute("INSERT IGNORE INTO lossless_drill.still VALUES (1, 1)", within=60.0)
        for host in hosts:
            before = set(host.listed())
            host.start()
            host.finish()
            backup = next(iter(newly_listed(host, before)))
            if options.mutant == CHANGED_BEHIND:
                _update_unlogged(cluster, name, "v + 1")
            wanted = {"mysql_ha_verify_backup": backup, "mysql_ha_report_directory": str(reports)}
            trouble = ""
            try:
                access.play("lossless.mysql_ha.restore_verification", **wanted)
            except HarnessError as error:
                trouble = str(error)
            found = _report(reports)
            checks.append(judge.restored(host.method, found, trouble))
            phases[host.method] = found.get("phases", {})
        if options.mutant == CHANGED_BEHIND:
            _update_unlogged(cluster, name, "1")
    return checks, {"phases": phases}


def _update_unlogged(cluster: Cluster, name: str, value: str) -> None:
    """Change a row without writing to the binlog."""
    cluster.hosts.sql(name, f"SET autocommit = 1, sql_log_bin = 0; UPDATE lossless_drill.still SET v = {value}")


def _report(reports: Path) -> dict[str, Any]:
    """Return the newest report, and copy it to a name that does not depend on the cluster's name."""
    for ending in ("json", "html"):
        for path in reports.glob(f"*-restore.{ending}"):
            shutil.copyfile(path, reports / f"report.{ending}")
    path = reports / "report.json"
    found: dict[str, Any] = json.loads(path.read_text()) if path.exists() else {}
    return found
