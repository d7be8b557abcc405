"""PITR across each event that can lie between a backup and the target. Each case uses its own servers.

Each transaction adds a number to a ledger, so the drill knows independently which numbers a copy must contain.
"""

from __future__ import annotations

import random
import re
import shutil
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from drills.backup import broken_restore, judge, odd_schema
from drills.backup.drill_options import DrillOptions, Outcome
from drills.core.checks import Check
from harness.backup_host import HOST, KILLED, METHODS, PLACE, Backups, backed_up, install_mydumper, source
from harness.backup_job import STREAM_USER
from harness.cluster import Cluster
from harness.hosts import Hosts
from harness.side_server import Server, running
from lab import installation

_LEDGER = "bank.ledger"
_WAYS = ("relay_logs", "mysqlbinlog")
_STEPS = ("read", "loaded", "executed", "complete")


class Stage:
    """Test setup. ``primary`` receives the writes. ``other`` is known to the archiver but not created yet."""

    def __init__(self, hosts: Hosts, primary: Server, other: Server, backups: Backups, seed: int) -> None:
        self.hosts, self.primary, self.other, self.backups = hosts, primary, other, backups
        self.chance = random.Random(seed)

    def commit(self, statement: str) -> str:
        """Commit the statement and return its GTID."""
        before = self.primary.executed()
        self.primary.sql(statement)
        return str(self.primary.executed() - before)

    def write(self, number: int) -> str:
        return self.commit(f"INSERT INTO {_LEDGER} VALUES ({number})")

    def now(self) -> str:
        return str(self.primary.sql("SELECT UTC_TIMESTAMP(6) AS now")[0]["now"])

    def wait_until_archived(self) -> None:
        self.backups.catch_up(self.primary)

    def holds(self, what: str, numbers: list[int], **options: Any) -> Check:
        self.wait_until_archived()
        with self.backups.restored(**options) as (_about, copy):
            copy.execute(f"SELECT number FROM {_LEDGER} ORDER BY number")
            return judge.equal("exact", what, numbers, [row["number"] for row in copy.fetchall()])

    def refused(self, what: str, code: str, place: str = "copy", **options: Any) -> tuple[Check, str]:
        """Attempt a restore that must be refused. Return the check and the error message."""
        found = self.backups.attempt("restore", into=f"{PLACE}/{place}", **options)
        late = ", after data were loaded" if (self.backups.root / place / "data").exists() else ""
        self.backups.do("remove", into=f"{PLACE}/{place}")
        return judge.equal("refused", what, code, found.get("code", "a copy") + late), found.get("msg", "")


def same_second(stage: Stage) -> Iterator[Check]:
    stage.backups.take()
    time.sleep(1.0 - time.time() % 1.0)
    began = stage.now()
    stage.write(2)
    between = stage.now()
    stage.write(3)
    yield judge.equal("round", "both were committed in the same second", began[:19], stage.now()[:19])
    for way in _WAYS:
        yield stage.holds(f"until {between}, by {way}", [1, 2], until=between, replay=way)


def left_out(stage: Stage) -> Iterator[Check]:
    stage.backups.take()
    wrong = stage.commit(f"DELETE FROM {_LEDGER}")
    later = stage.write(2)
    # The mistake goes unnoticed until after the nightly backup.
    stage.backups.take("mysqldump")
    stage.wait_until_archived()
    found = [each["gtid"] for each in stage.backups.do("find", table=_LEDGER)["found"] if each["what"] == "DELETE"]
    yield judge.equal("round", "the search names the DELETE", [wrong], found)
    plan = stage.backups.do("restore", without=[wrong], check=True)["plan"]
    yield judge.equal("foretold", plan[-1], True, _LEDGER in plan[-1] and later in plan[-1])
    for way in _WAYS:
        yield stage.holds(f"without the DELETE, by {way}", [1, 2], without=[wrong], replay=way)


def gap(stage: Stage) -> Iterator[Check]:
    stage.backups.take()
    stage.write(2)
    time.sleep(1.0)
    # Like a heartbeat.
    stage.commit("CREATE DATABASE later")
    stage.wait_until_archived()
    stage.backups.stop_stream()
    stage.write(3)
    inside = stage.now()
    stage.write(4)
    newest = stage.primary.sql("FLUSH BINARY LOGS", "SHOW BINARY LOGS")[-1]["Log_name"]
    for sender in stage.primary.sql(f"SELECT ID FROM performance_schema.processlist WHERE USER = '{STREAM_USER}'"):
        stage.primary.shell(f"mysql --no-defaults -uroot -S {stage.primary.socket} -e 'KILL {sender['ID']}' || true")
    stage.primary.sql(f"PURGE BINARY LOGS TO '{newest}'")
    stage.backups.start_stream()
    stage.backups.take()
    time.sleep(1.0)
    stage.write(5)
    stage.wait_until_archived()
    refused, message = stage.refused("a time in the gap", "restore_unreachable", until=inside)
    yield refused
    nearest = re.findall(r"\d{4}-\S+ \S+ UTC", message.partition("nearest")[2])
    yield judge.equal("refused", "suggested restorable times", 2, len(nearest))
    for second, numbers in zip(nearest, ([1, 2], [1, 2, 3, 4]), strict=False):
        yield stage.holds(f"{second}, as suggested", numbers, until=second)


def failover(stage: Stage) -> Iterator[Check]:
    """Restore when the archived binlog has a transaction of the old primary that the new one never received."""
    old, new = stage.primary, stage.other
    stage.backups.take()
    stage.write(2)
    new.create()
    new.start()
    new.sql(
        f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {old.port}, SOURCE_SSL = 1,"
        f" SOURCE_USER = '{STREAM_USER}', SOURCE_PASSWORD = '{stage.backups.password}', SOURCE_AUTO_POSITION = 1",
        *("START REPLICA", f"DO WAIT_FOR_EXECUTED_GTID_SET('{old.executed()}', 60)", "STOP REPLICA"),
    )
    stage.write(101)
    stage.wait_until_archived()
    old.kill(old.pid())
    new.open_writes()
    stage.primary = new
    stage.write(3)
    moment = stage.now()
    stage.write(4)
    for way in _WAYS:
        yield stage.holds(f"across two epochs, by {way}", [1, 2, 3], until=moment, replay=way)


def seeded(stage: Stage) -> Iterator[Check]:
    """Seed and promote a server while the archiver is stopped: its binlog does not show what the archive lacks."""
    old, new = stage.primary, stage.other
    stage.backups.take()
    stage.wait_until_archived()
    stage.backups.stop_stream()
    stage.write(2)
    new.create()
    new.start()
    new.open_writes()
    dump = f"mysqldump --no-defaults -uroot -S {old.socket} --all-databases --single-transaction"
    new.shell(f"set -o pipefail; {dump} | mysql --no-defaults -uroot -S {new.socket}")
    new.sql("FLUSH PRIVILEGES")
    old.kill(old.pid())
    stage.primary = new
    last = stage.write(3)
    stage.backups.start_stream()
    stage.wait_until_archived()
    yield stage.refused("a target after transactions that no binlog has", "restore_unreachable", through=last)[0]


def upgrade(stage: Stage) -> Iterator[Check]:
    """Upgrade to the lab's next release, or only restart the server if the lab has none."""
    server = stage.primary
    taken = [stage.backups.take(method) for method in ("clone", "mysqldump")]
    stage.write(2)
    server.stop()
    if stage.hosts.lab.config.next_mysqld:
        server.program = f"{installation.NEXT}/bin/mysqld"
    server.start()
    stage.write(3)
    last, now = stage.write(4), server.sql("SELECT VERSION() AS version")[0]["version"]
    for full in taken:
        what = f"{full['method']} of {full['server_version']}, archived binlog of {now}"
        yield stage.holds(what, [1, 2, 3], before=last, backup=full["name"], program=server.program)


def flipped_bit(stage: Stage) -> Iterator[Check]:
    repository = stage.backups.root / "repository"

    def flipped(what: str, path: Path, at: int, backup: str) -> Check:
        was = path.read_bytes()
        with path.open("r+b", buffering=0) as file:
            file.seek(at)
            file.write(bytes([was[at] ^ (1 << stage.chance.randrange(8))]))
            found = stage.refused(f"{what}, byte {at} of {path.name}", "stored_damaged", backup=backup)[0]
            file.seek(at)
            file.write(was[at : at + 1])
        return found

    names = {method: stage.backups.take(method, compress=method != "clone")["name"] for method in METHODS}
    for method, name in names.items():
        path = max(
            (repository / "full" / name).glob("d*/**/*ledger*"), default=repository / "full" / name / "dump.sql.zst"
        )
        yield flipped(method, path, stage.chance.randrange(path.stat().st_size), name)
    stage.write(2)
    stage.primary.sql("FLUSH BINARY LOGS")
    stage.write(3)
    stage.wait_until_archived()
    stage.backups.stop_stream()
    *_older, closed, received = sorted((repository / "stream").glob("0*/binlog.*"))
    yield flipped("a closed archived binlog", closed, closed.stat().st_size // 2, names["clone"])
    events = stage.primary.sql(f"SHOW BINLOG EVENTS IN '{received.stem}'")
    (begins,) = (each for each in events if each["Event_type"] == "Gtid")
    yield flipped(
        "the binlog being received",
        received,
        stage.chance.randrange(begins["Pos"], begins["End_log_pos"]),
        names["clone"],
    )


def killed(stage: Stage) -> Iterator[Check]:
    stage.backups.take()
    last = stage.write(2)
    stage.write(3)
    stage.wait_until_archived()
    for step in _STEPS:
        ended = stage.backups.attempt("restore", through=last, fault=f"restore:{step}")
        yield judge.equal("broke", f"at {step}", KILLED, ended.get("code"))
        yield stage.holds(f"killed at {step}, and run again", [1, 2], through=last)


def disk_small(stage: Stage) -> Iterator[Check]:
    stage.backups.take()
    stage.primary.shell(f"mkdir {PLACE}/small && mount -t tmpfs -o size=30M small {PLACE}/small")
    try:
        yield stage.refused("30 MiB", "disk_space_short", "small/copy")[0]
    finally:
        stage.primary.shell(f"umount {PLACE}/small")


def odd(stage: Stage) -> Iterator[Check]:
    """Back up and restore the objects of ``odd_schema.py`` with each method."""
    server = stage.primary
    server.sql(f"CREATE DATABASE {odd_schema.SCHEMA} CHARACTER SET utf8mb4")
    for statements in odd_schema.OBJECTS.values():
        server.sql(f"USE {odd_schema.SCHEMA}", *statements)
    with server.session() as cursor:
        was = odd_schema.read(cursor)
    server.sql(*(f"SET GLOBAL {name} = {value}" for name, value in odd_schema.OWNER.items()))
    for method in METHODS:
        rounded = [f"{odd_schema.SCHEMA}.floating"] if method == "mysqldump" else []
        with stage.backups.restored(backup=stage.backups.take(method)["name"]) as (about, copy):
            now = odd_schema.read(copy)
            copy.execute("SELECT @@skip_networking AND @@event_scheduler <> 'ON' AS apart")
            yield judge.equal(
                "apart", method, True, bool(copy.fetchone()["apart"]) and not copy.execute("SHOW REPLICA STATUS")
            )
        different = [f"{odd_schema.SCHEMA}.{name}" for name in sorted(was) if now.get(name) != was[name]]
        yield judge.equal("same", f"{method}, different of {len(was)}", rounded, different)
        yield judge.equal("same", f"{method}, reported as inexact", different, about["inexact"])


def staged(hosts: Hosts, case: Callable[[Stage], Iterator[Check]], seed: int, mutant: str) -> list[Check]:
    """Run the case on a new server whose ledger contains 1."""
    install_mydumper(hosts)
    other = Server(hosts, HOST, "second", source(2, super_read_only="ON"))
    with running(hosts, HOST, "first", source(1)) as first, backed_up(hosts, first, other) as backups:
        if mutant:
            shutil.copy(broken_restore.__file__, backups.root)
            backups.program = f"broken_restore.py {mutant}"
        first.sql("CREATE DATABASE bank", f"CREATE TABLE {_LEDGER} (number INT PRIMARY KEY)")
        stage = Stage(hosts, first, other, backups, seed)
        stage.write(1)
        try:
            return list(case(stage))
        finally:
            other.remove()


def _case(case: Callable[[Stage], Iterator[Check]]) -> Callable[[Cluster, DrillOptions], Outcome]:
    return lambda cluster, options: (staged(cluster.hosts, case, options.seed, options.mutant), {})


CASES: Mapping[str, Callable[[Cluster, DrillOptions], Outcome]] = {
    case.__name__: _case(case)
    for case in (same_second, left_out, gap, failover, seeded, upgrade, flipped_bit, killed, disk_small, odd)
}
