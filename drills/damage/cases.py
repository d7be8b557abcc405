"""The cases of ``damaged_member``. Each begins with a whole cluster, and runs beside a writer."""

from __future__ import annotations

import time

from drills.core.checks import check
from drills.damage.stage import HEALED_WITHIN, INDEX_ROOT, NOTICED_WITHIN, SCHEMA, TABLE_ROOT, TABLES, Stage
from harness.servers import DATA

_STATE = "/var/lib/lossless-mysql-ha"


def bad_page(stage: Stage) -> None:
    """A page of a replica's secondary index is bad. The check names it, and the replica is rebuilt."""
    name = stage.replicas()[0]
    cloned, place = stage.cloned_at(name), f"page {INDEX_ROOT} of {SCHEMA}/t1.ibd"
    stage.overwrite_page(name, "t1", INDEX_ROOT)
    stage.topology.await_whole()
    with stage.with_defect():
        run = stage.playbooks.attempt("consistency", mysql_ha_consistency_modes="pages")
        stage.expect("named", place, lambda: run.status and f"{name} is damaged: {place}" in run.output)
    stage.expect_healed(name, cloned)
    if "group" not in stage.manager.status():
        history = " ".join(stage.hosts.run("control1", "mysql-ha", "history").split())
        stage.expect("named", "in the history", lambda: place in history)


def crashing_applier(stage: Stage) -> None:
    """A replica's applier needs a bad page, and crashes mysqld after each start. The replica is rebuilt."""
    name = stage.replicas()[0]
    cloned = stage.cloned_at(name)
    stage.overwrite_page(name, "t1", TABLE_ROOT)
    stage.topology.await_whole()
    stage.hosts.sql(stage.primary, f"UPDATE {SCHEMA}.t1 SET s = 'changed' WHERE id = 1")
    stage.expect_healed(name, cloned)


def unreadable_file(stage: Stage) -> None:
    """A replica starts with a file that belongs to root. It is rebuilt."""
    name = stage.replicas()[0]
    cloned = stage.cloned_at(name)
    stage.while_stopped(name, f"chown root: {SCHEMA}/t1.ibd")
    stage.expect_healed(name, cloned)


def missing_file(stage: Stage) -> None:
    """Without automatic rebuilds, a replica that lacks a file serves no reads, and is neither elected nor a donor."""
    stage.playbooks.run("site", mysql_ha_automatic_rebuild=False)
    old, (damaged, intact) = stage.primary, stage.replicas()[:2]
    cloned = stage.cloned_at(damaged)
    stage.while_stopped(damaged, f"rm {SCHEMA}/t1.ibd")
    stage.expect_reported(damaged, f"{SCHEMA}/t1.ibd is missing")
    stage.expect("no_reads", damaged, lambda: not stage.topology.serves_reads(damaged), NOTICED_WITHIN)
    refused = stage.playbooks.attempt("switchover", mysql_ha_primary=damaged)
    stage.expect("refusal", "a switchover to it", lambda: refused.status and "target_damaged" in refused.output)
    stage.hosts.kill(old)
    elected = stage.await_successor(old)
    stage.expect("not_elected", f"{elected} was", lambda: elected != damaged)
    stage.hosts.revive()
    stage.expect("moved", f"{old} is back", lambda: stage.topology.serves_reads(old), HEALED_WITHIN)
    stage.playbooks.run("rebuild", mysql_ha_rebuild=old)
    stage.expect("intact", f"{old} was not cloned from it", lambda: stage.is_intact(old) and stage.is_intact(intact))
    stage.expect("kept", "automatic rebuilds are off", lambda: stage.cloned_at(damaged) == cloned)
    stage.playbooks.run("rebuild", mysql_ha_rebuild=damaged)
    stage.expect_healed(damaged, cloned)
    stage.playbooks.run("site")


def damaged_primary(stage: Stage) -> None:
    """A file of the running primary is removed. It loses its role, and is then rebuilt."""
    old = stage.primary
    cloned = stage.cloned_at(old)
    stage.remove_file(old, "t1")
    stage.await_successor(old)
    stage.expect_healed(old, cloned)


def every_copy_damaged(stage: Stage) -> None:
    """Each member lacks another file. Writes go on, also after a failover, and no copy is overwritten."""
    stage.manager.pause()
    cloned = {name: stage.cloned_at(name) for name in stage.names}
    for index, name in enumerate(stage.names):
        stage.remove_file(name, TABLES[index % len(TABLES)])
    for name in stage.names:
        stage.expect_reported(name, "is missing")
    stage.manager.resume()
    stage.expect("critical", "the primary is damaged", lambda: "CRITICAL" in stage.status_text(), NOTICED_WITHIN)
    old = stage.primary
    # After a crash, InnoDB would refuse to start without a file for which it has redo records.
    stage.hosts.run(old, "systemctl", "stop", "mysql")
    stage.await_successor(old)
    stage.hosts.run(old, "systemctl", "start", "mysql")
    stage.expect_reported(old, "is missing")
    stage.expect("critical", "after the failover", lambda: "CRITICAL" in stage.status_text(), NOTICED_WITHIN)
    stage.expect("kept", "no member was cloned", lambda: all(stage.cloned_at(n) == cloned[n] for n in stage.names))
    stage.drop_tables()


def table_only_on_recipient(stage: Stage) -> None:
    """A table was dropped without the binlog on all members but one. That one is not overwritten."""
    last = stage.replicas()[0]
    for name in set(stage.names) - {last}:
        stage.unlogged(name, f"DROP TABLE {SCHEMA}.t2")
    refused = stage.playbooks.attempt("rebuild", mysql_ha_rebuild=last)
    stage.expect("refusal", "donor_lacks_tables", lambda: refused.status and f"erase {SCHEMA}.t2" in refused.output)
    stage.expect("kept", f"{last} has the table", lambda: stage.is_intact(last))


def compressed_binlogs(stage: Stage) -> None:
    """A cron job compresses a replica's old binlogs. It is reported, and replicates again after a restart."""
    name = stage.replicas()[0]
    stage.hosts.sql(name, "FLUSH LOCAL BINARY LOGS; FLUSH LOCAL BINARY LOGS")
    kept = stage.hosts.run(name, "tail", "-n", "1", f"{DATA}/binlog.index").rpartition("/")[2]
    stage.hosts.run(name, "sh", "-ec", f"cd {DATA}; head -n -1 binlog.index | xargs gzip -f; systemctl restart mysql")
    # A report from the middle of the compression names an earlier file.
    advice = f"PURGE BINARY LOGS TO '{kept}'"
    stage.expect("reported", advice, lambda: advice in " ".join(stage.status_text().split()), 2 * NOTICED_WITHIN)
    stage.expect("healed", f"{name} replicates", lambda: stage.topology.serves_reads(name), NOTICED_WITHIN)
    stage.hosts.sql(name, advice)
    stage.hosts.run(name, "sh", "-c", f"rm {DATA}/binlog.*.gz")
    stage.expect("healed", advice, lambda: "[binlogs_missing]" not in stage.status_text(), NOTICED_WITHIN)


def differing_setting(stage: Stage) -> None:
    """SET PERSIST on the primary alone is reported by the status, and by a switchover."""
    old, text = stage.primary, "the members differ in time_zone"
    stage.expect("reported", "no setting differs at first", lambda: "settings_differ" not in stage.status_text())
    stage.hosts.sql(old, "SET PERSIST time_zone = '+08:00'")
    try:
        # The manager would take until its next full check.
        for playbook in ("status", "switchover"):
            is_reported = text in stage.playbooks.attempt(playbook).output
            stage.checks.append(check("reported", [] if is_reported else [f"not by {playbook}"], f"{playbook}: {text}"))
    finally:
        stage.hosts.sql(old, "RESET PERSIST time_zone; SET GLOBAL time_zone = DEFAULT")


def reverted_primary(stage: Stage) -> None:
    """The primary's host returns from a snapshot, and lacks transactions that it wrote itself."""
    old = stage.primary
    cloned, directories = stage.cloned_at(old), f"{DATA} {_STATE}"
    stage.manager.pause()
    freeze = "kill -{} $(pidof mysqld)"
    copy = f"{freeze.format('STOP')}; tar -cPSf /var/tmp/snapshot.tar {directories}; {freeze.format('CONT')}"
    stage.hosts.run(old, "sh", "-c", copy)
    time.sleep(5)
    stage.write(f"CREATE TABLE {SCHEMA}.later (id INT PRIMARY KEY); DROP TABLE {SCHEMA}.later")
    stage.hosts.kill(old)
    restore = f"find {directories} -type f -delete; tar -xPf /var/tmp/snapshot.tar; rm /var/tmp/snapshot.tar"
    stage.hosts.run(old, "sh", "-ec", restore)
    stage.manager.resume()
    stage.await_successor(old)
    stage.hosts.revive()
    stage.expect("healed", "it is back", lambda: stage.topology.serves_reads(old), HEALED_WITHIN)
    stage.expect("no_reads", "not before its clone", lambda: stage.cloned_at(old) != cloned)
    stage.expect_healed(old, cloned)
