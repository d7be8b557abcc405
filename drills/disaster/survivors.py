"""The archiver stops before a total loss, and ``restore_cluster`` takes the last commits from the surviving logs."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from drills.core.checks import Check, check
from drills.disaster import judge
from drills.disaster.stage import RESTORE, Stage, settled
from harness import witnesses
from harness.cluster import Cluster
from harness.playbooks import Run
from harness.servers import DATA
from harness.witnesses import WITNESS_HOST
from lab.process import wait_until

_BREAK = f"rm {DATA}/mysql.ibd; systemctl kill -s KILL mysql; systemctl stop mysql"


def survivors(stage: Stage) -> Iterator[Check]:
    if not isinstance(stage.cluster, Cluster):
        raise AssertionError("an InnoDB Cluster has no witnesses")
    with witnesses.deployed(stage.cluster, witnesses.HOST, stage.directory / "witness") as (_cluster, playbooks):
        stage.playbooks.variables.update(playbooks.variables)
        yield from only_on_witness(stage)
        yield from only_on_dead_servers(stage)


def only_on_witness(stage: Stage) -> Iterator[Check]:
    """All data directories are wiped, and only the witness has row 2."""
    servers, primary = stage.servers, stage.servers.primary()
    if not stage.archive.deployed():
        stage.playbooks.run("backup")
    stage.archive.catch_up(servers)
    stage.archive.take_full_backup()
    stage.hosts.sql(primary, "CREATE DATABASE late; CREATE TABLE late.payment (id INT PRIMARY KEY)")
    stage.cleanups.append(lambda: stage.hosts.sql(servers.primary(), "DROP DATABASE late"))
    _pay(stage, primary, 1)
    stage.archive.catch_up(servers)
    stage.archive.stop()
    _pay(stage, primary, 2)
    servers.wipe()
    repository = stage.archive.files()
    yield _names(stage.playbooks.run(RESTORE, "--check"), ["witness"])
    yield check("foretold", judge.repository_changes(repository, stage.archive.files()), "the repository is unchanged")
    stage.restore()
    yield from _restored(stage, "1,2")


def only_on_dead_servers(stage: Stage) -> Iterator[Check]:
    """No mysqld starts any more. Only relay logs have row 3, and only the primary's binlog has row 4.

    The full backup is still the first one, so this restore also replays what the previous one recovered.
    """
    hosts, primary = stage.hosts, stage.servers.primary()
    replicas = [name for name in stage.servers.names if name != primary]
    stage.archive.stop()
    for name in replicas:
        hosts.inject(name, "applier_held")
    _pay(stage, primary, 3)
    hosts.sql(primary, "FLUSH BINARY LOGS")
    _until_received(stage, primary)
    for name in replicas:
        hosts.run(name, "sh", "-c", _BREAK)
        hosts.heal(name, "applier_held")
    _pay(stage, primary, 4)
    hosts.sql(primary, f"PURGE BINARY LOGS TO '{stage.servers.rows(primary, 'SHOW BINARY LOGS')[-1][0]}'")
    hosts.run(primary, "sh", "-c", _BREAK)
    hosts.run(WITNESS_HOST, "sh", "-ec", f"systemctl stop {witnesses.UNIT}; rm -r {witnesses.DIRECTORY}")
    # The servers still have the UUIDs that the previous restore gave them.
    done = stage.restore(
        mysql_ha_restore_confirm=stage.name, mysql_ha_restore_again=stage.facts["restores"][-1]["run_id"]
    )
    yield _names(done, ["relay log", "binlog"])
    yield from _restored(stage, "1,2,3,4")


def _pay(stage: Stage, primary: str, row: int) -> None:
    stage.hosts.sql(primary, f"INSERT INTO late.payment VALUES ({row})")
    _until_received(stage, primary)


def _until_received(stage: Stage, primary: str) -> None:
    """Wait for every member that runs: a commit waits for only one acknowledgement."""
    committed = GtidSet.parse(stage.servers.executed(primary))

    def behind() -> str:
        states = Cluster(stage.cluster.access, stage.hosts).observe()[0].states
        silent = [] if any(each.witness for each in states.values()) else ["the witness"]
        return ", ".join(silent + [name for name, state in states.items() if committed - state.received])

    wait_until(lambda: not behind(), deadline=60, what="all members receiving the commit", hint=behind, every=0.5)


def _names(done: Run, logs: Sequence[str]) -> Check:
    output = " ".join(done.output.split())
    missing = [f"{done.log} does not name the {log}" for log in logs if f"transactions from the {log}" not in output]
    return check("named", missing, ", ".join(logs))


def _restored(stage: Stage, rows: str) -> Iterator[Check]:
    servers, query = stage.servers, "SELECT GROUP_CONCAT(id ORDER BY id) FROM late.payment"
    wrong = [
        f"{name} has the rows {found}" for name in servers.names if (found := stage.hosts.sql(name, query)) != rows
    ]
    yield check("survived", wrong, f"rows {rows}")
    yield settled("replicated", dataclasses.replace(servers, witnesses=1).problems, "the servers and the witness")
    yield stage.archives(servers)
