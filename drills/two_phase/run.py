"""Two-phase commit drill: kill -9 at random times under load; after crash recovery the rows must match the binlog.

A server with the collection's settings gets load from eight clients, is killed, and recovers. A second server, empty at
first, replays the new part of the first one's binlog. Both must then have the same rows, definitions and GTIDs, or the
drill fails and stops. Servers and data are reused in every round, so the last comparison covers all of them. Rewinding
an old primary relies on exactly this: a transaction truncated from the binlog is not in the engine either.

A third comparison uses a copy restored from a full backup taken before the first round and from the binlog archived
through every crash. It is made at the end, so it reflects every crash.
"""

from __future__ import annotations

import shutil
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pymysql

from drills.errors import DrillError
from drills.paths import REPORTS
from drills.two_phase import clients, contents, kill_points, load, mutants, recovery, report
from drills.two_phase.binlog import scan
from drills.two_phase.clients import CommitProgress
from drills.two_phase.kill_points import Instant
from drills.two_phase.replay import Replay
from drills.two_phase.settings import REPLAY, SUBJECT
from harness.backup_host import Backups, backed_up
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.machine import Watch
from harness.progress import log_progress
from harness.side_server import Server, running
from lab.errors import LabError

ROUNDS = 50
KEPT = REPORTS / report.SCENARIO
"""Evidence of a failed round: the binlog files that it replayed, and the server's error log."""
BROKEN = ("differences", "left_wrong", "beyond", "released")

_SWITCH = 0.0002
"""Python's thread switch interval in seconds: the thread that watches a file must not wait for eight clients."""


def run(hosts: Hosts, rounds: int, seed: int, *, round_seed: int | None = None, mutant: str = "") -> int:
    """Run the drill and return the exit status: 0 if all checks pass.

    :param round_seed: replay one round with its times and transactions. It uses a new server, so the data of earlier
        rounds is absent.
    """
    log_progress(f"{report.SCENARIO}: {rounds} rounds, seed {seed}" + (f", with the mutant {mutant}" if mutant else ""))
    found = drill(hosts, instants(rounds, seed, round_seed), seed, mutant=mutant)
    report.write(found, REPORTS)
    for one in found["checks"]:
        log_progress(f"{'ok  ' if one['holds'] else 'FAIL'} {one['name']}: {one['said'][:400]}")
    log_progress(f"{found['verdict']}; written: {REPORTS / 'report.json'} and report.html")
    return 0 if found["verdict"] == "pass" else 1


def instants(rounds: int, seed: int, round_seed: int | None = None) -> list[Instant]:
    """Return the kill time of each round."""
    if round_seed is not None:
        return [kill_points.draw(1, round_seed)]
    chosen = enumerate(kill_points.order(seed, rounds), 1)
    return [kill_points.draw(number, kill_points.seed_of(seed, number, aim)) for number, aim in chosen]


def drill(hosts: Hosts, planned: Sequence[Instant], seed: int, *, mutant: str = "") -> dict[str, Any]:
    """Run all rounds and return the report. Nothing is left on the host.

    :raises DrillError: a round could not be completed, for example if mysqld did not restart. Its evidence is kept.
    """
    shutil.rmtree(KEPT, ignore_errors=True)
    for name in ("report.json", "report.html"):
        # Remove the previous drill's report, so that it is not mistaken for this one's.
        (REPORTS / name).unlink(missing_ok=True)
    began_at = time.time()
    switch = sys.getswitchinterval()
    sys.setswitchinterval(_SWITCH)
    try:
        with _servers(hosts) as servers, backed_up(hosts, servers[0]) as backups:
            subject, target = servers
            backups.take()
            one = Rounds(subject, target, mutant)
            for instant in planned:
                found = _run_round(one, instant)
                _log_round(found, len(planned))
                if any(found[key] for key in BROKEN):
                    one.keep(KEPT)
                    break
            trouble = one.index_trouble()
            version = one.version()
            restored = _restored(subject, backups)
    finally:
        sys.setswitchinterval(switch)
    return report.document(
        one.history,
        asked=len(planned),
        seed=seed,
        mutant=mutant,
        server_version=version,
        index_trouble=trouble,
        restored=restored,
        began_at=began_at,
        ended_at=time.time(),
    )


def _restored(subject: Server, backups: Backups) -> list[str]:
    """Return the differences between a restored copy and the server."""
    log_progress("restoring the backup and the archived binlog")
    try:
        backups.catch_up(subject)
        with subject.session() as ours, backups.restored() as (_about, theirs):
            return contents.differences(contents.read(ours, load.SCHEMA), contents.read(theirs, load.SCHEMA))
    except (HarnessError, LabError) as error:
        return [str(error)]


def _run_round(rounds: Rounds, instant: Instant) -> dict[str, Any]:
    try:
        return rounds.go(instant)
    except (DrillError, HarnessError, LabError, OSError, ValueError, pymysql.err.MySQLError) as error:
        rounds.keep(KEPT)
        raise DrillError(
            f"round {instant.number} ({instant.aim}, seed {instant.seed}) did not complete: {error}; evidence: {KEPT}"
        ) from error


@contextmanager
def _servers(hosts: Hosts) -> Iterator[tuple[Server, Server]]:
    """Yield the server to kill and the replay server, both new, running and writable."""
    host = hosts.lab.config.db_names[0]
    with running(hosts, host, "subject", SUBJECT) as subject, running(hosts, host, "replay", REPLAY) as target:
        with subject.session() as cursor:
            cursor.execute(f"CREATE DATABASE {load.SCHEMA} CHARACTER SET utf8mb4")
            cursor.execute(f"USE {load.SCHEMA}")
            for statement in load.TABLES:
                cursor.execute(statement)
            cursor.execute(load.accounts().statement)
        yield subject, target


class Rounds:
    """Runs rounds in turn on the same servers. ``history`` has the format that ``report.document`` reads."""

    def __init__(self, subject: Server, target: Server, mutant: str = "") -> None:
        self.history: list[dict[str, Any]] = []
        self._subject = subject
        self._target = target
        self._replay = Replay(subject, target)
        self._mutant = mutant
        self._fates = [CommitProgress(0, 0) for _number in range(load.CLIENTS)]
        self._files: list[Path] = []

    def go(self, instant: Instant) -> dict[str, Any]:
        with Watch() as watch:
            found = self._round(instant)
        found["condition"] = watch.condition.as_dict()
        self.history.append(found)
        return found

    def _round(self, instant: Instant) -> dict[str, Any]:
        subject = self._subject
        with clients.writing(subject, self._fates, instant.seed) as writers:
            seen = self._kill(instant, writers)
        fates = {client.number: client.fate for client in writers}
        self._files = [path for path in subject.binlogs() if path.name not in self._replay.files]
        dead = {path.name: scan(path.read_bytes()) for path in self._files}
        offset = subject.log_size()
        if instant.aim == kill_points.RECOVERING:
            seen["again_after"] = round(kill_points.kill_during_recovery(subject, instant), 3)
        recovered_in = subject.start()
        alive = {path.name: scan(path.read_bytes()) for path in subject.binlogs() if path.name in dead}
        log = recovery.read_log(subject.log_since(offset))
        if self._mutant in mutants.AFTER_RECOVERY:
            subject.open_writes()
            mutants.AFTER_RECOVERY[self._mutant](subject)
        began = time.monotonic()
        troubles = self._replay.take()
        replayed_in = time.monotonic() - began
        began = time.monotonic()
        differences = troubles + self._compared()
        compared_in = time.monotonic() - began
        numbers = self._numbers()
        wrong, present, absent = clients.beyond(fates, numbers)
        waiting = set(seen.pop("waiting", []))
        if instant.aim == kill_points.NO_ACKNOWLEDGER:
            # Commits queued behind the waiting one are in the binlog too.
            waiting |= {number for number, fate in fates.items() if fate.unknown and numbers.get(number) == fate.sent}
        self._fates = [CommitProgress(numbers.get(number, 0), numbers.get(number, 0)) for number in sorted(fates)]
        subject.open_writes()
        return {
            **instant.as_dict(),
            "transactions": sum(one.transactions for one in dead.values()),
            "largest": max((one.largest for one in dead.values()), default=0),
            "seen": seen,
            "torn": sum(one.torn for one in dead.values()),
            "committed": log.committed,
            "rolled_back": log.rolled_back,
            "trimmed": log.trimmed,
            "waiting": sorted(waiting),
            "there": present,
            "absent": absent,
            "differences": differences,
            "left_wrong": [*log.failed, *recovery.left_wrong(dead, alive)],
            "beyond": wrong,
            "released": released(sorted(waiting), fates, numbers),
            "seconds": {
                "recovery": round(recovered_in, 3),
                "replay": round(replayed_in, 3),
                "compare": round(compared_in, 3),
            },
        }

    def _kill(self, instant: Instant, writers: Sequence[clients.Client]) -> dict[str, Any]:
        subject = self._subject
        pid = subject.pid()
        if self._mutant != mutants.TRANSACTION_CUT:
            return kill_points.kill_at(subject, pid, instant, writers)
        time.sleep(instant.load)
        for client in writers:
            client.stop()
        for client in writers:
            client.join()
        mutants.commit_to_be_cut(subject)
        subject.kill(pid)
        mutants.cut_the_last_transaction(subject)
        return {}

    def _compared(self) -> list[str]:
        with self._subject.session() as ours, self._target.session() as theirs:
            server, replay = contents.read(ours, load.SCHEMA), contents.read(theirs, load.SCHEMA)
            found = contents.differences(server, replay)
            both = server.tables.keys() & replay.tables.keys()
            for name in sorted(both):
                if server.tables[name] != replay.tables[name]:
                    found += contents.differing_rows(ours, theirs, load.SCHEMA, name)
        return found

    def _numbers(self) -> dict[int, int]:
        with self._subject.session(load.SCHEMA) as cursor:
            cursor.execute("SELECT client, number FROM progress")
            return {int(row["client"]): int(row["number"]) for row in cursor.fetchall()}

    def index_trouble(self) -> list[str]:
        """Return the problems that CHECK TABLE reports for any table."""
        with self._subject.session(load.SCHEMA) as cursor:
            cursor.execute("SHOW FULL TABLES WHERE Table_type = 'BASE TABLE'")
            names = ", ".join(f"`{next(iter(row.values()))}`" for row in cursor.fetchall())
            cursor.execute(f"CHECK TABLE {names} EXTENDED")
            return [f"{row['Table']}: {row['Msg_text']}" for row in cursor.fetchall() if row["Msg_text"] != "OK"]

    def version(self) -> str:
        with self._subject.session() as cursor:
            cursor.execute("SELECT VERSION() AS version")
            return str(cursor.fetchone()["version"])

    def keep(self, directory: Path) -> None:
        """Copy the binlogs and the error log for debugging."""
        directory.mkdir(parents=True, exist_ok=True)
        new = [path for path in self._subject.binlogs() if path.name not in self._replay.files]
        for path in (*{*self._files, *new}, self._subject.root / "error.log"):
            shutil.copyfile(path, directory / path.name)


def released(waiting: Sequence[int], fates: Mapping[int, CommitProgress], numbers: Mapping[int, int]) -> list[str]:
    """Return a message for each waiting commit that is missing or returned OK. Pure."""
    found = []
    for client in waiting:
        if not fates[client].unknown:
            found.append(f"client {client} received OK for a commit that no replica acknowledged")
        elif numbers.get(client, 0) < fates[client].sent:
            found.append(f"client {client}: its commit waited, so it was in the binlog, but it is missing")
    return found


def _log_round(found: Mapping[str, Any], rounds: int) -> None:
    seconds = found["seconds"]
    broken = [message for key in BROKEN for message in found[key]]
    log_progress(
        f"{found['number']}/{rounds} {found['aim']}: {found['transactions']} transactions,"
        f" {found['torn']} bytes torn, recovery committed {found['committed']} and rolled back {found['rolled_back']}"
        f" ({seconds['recovery']:.1f} s); replayed in {seconds['replay']:.1f} s: "
        + ("equal" if not broken else f"FAIL, seed {found['seed']}: {'; '.join(broken)}")
    )
