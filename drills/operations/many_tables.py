"""The case of ``many_tables``: a thousand schemas of twenty tables each."""

from __future__ import annotations

import functools

from drills.operations.stage import Stage
from harness import many_tables
from harness.archive import Archive
from harness.backup_host import HOST
from harness.manager import CONTROL_HOST
from harness.progress import log_progress

TABLES = 20_000
_COUNT = f"SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA LIKE '{many_tables.PREFIX}%'"


def tenants(stage: Stage) -> None:
    stage.playbooks.run("backup")
    stage.whole()
    primary, replicas = stage.roles()
    with many_tables.dropped_afterwards(stage.cluster, TABLES):
        log_progress(f"importing {TABLES} tables into {primary}")
        many_tables.create(functools.partial(stage.sql, primary), TABLES)
        with stage.writing():
            stage.playbooks.run("rebuild", mysql_ha_rebuild=replicas)
            stage.expect(
                "cloned", f"{TABLES} tables", lambda: {int(stage.sql(n, _COUNT)) for n in replicas} == {TABLES}
            )
            stage.playbooks.run("site")
            stage.fail_over()
            _back_up(stage)
            done = stage.playbooks.run("consistency")
        compared = done.report["counts"]["tables"]
        stage.expect("consistent", f"{compared} tables in {done.seconds:.0f} s", lambda: compared >= TABLES)
        stage.expect("progress", "the consistency check", lambda: " left" in done.output)


def _back_up(stage: Stage) -> None:
    hosts, seen = stage.cluster.hosts, set[str]()

    def read_status() -> None:
        seen.add(" ".join(hosts.run(CONTROL_HOST, "mysql-ha", "backups", check=False).split()))

    log_progress("taking a backup, which starts its verification")
    report = Archive(hosts, HOST).run_schedule(read_status, 3600)
    said = f"{report.get('verdict', 'no report')}: {report.get('tables_compared')} tables in {report.get('seconds')} s"
    stage.expect("verified", said, lambda: report.get("verdict") == "pass" and report["tables_compared"] >= TABLES)
    stage.expect("catalogue", f"{len(seen)} different answers", lambda: not any("timed out" in each for each in seen))
    texts = ("Backup, running", "Verification, running", " left")
    missing = [text for text in texts if text not in " ".join(seen)]
    stage.expect("progress", f"mysql-ha backups; never shown: {missing or 'nothing'}", lambda: not missing)
