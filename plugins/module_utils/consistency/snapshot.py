# SPDX-License-Identifier: BSD-2-Clause
"""Open snapshots on a primary and one replica at exactly the same GTID set, so that nothing is in flight.

The replica's applier is stopped. Commits on the primary are blocked briefly (FLUSH TABLES WITH READ LOCK) while a
snapshot is opened and gtid_executed is read. The replica applies exactly up to that set and stops; a snapshot is opened
there too, and the applier is restarted. Both snapshots contain the same transactions, so every mismatch is a real
difference. The replica keeps receiving and acknowledging throughout. The applier of a group member cannot be stopped,
so there the primary's commits stay blocked until the member has caught up and opened its snapshot.

A transaction holds a metadata lock on every table that it has read. DDL waits for that lock, and the application's
reads and writes and the replica's applier queue behind the DDL. The check therefore rolls back to a savepoint after
each chunk, which releases the metadata locks but keeps the snapshot (as mysqldump does; observed on 9.7). Reading a
table that was altered after the snapshot started returns an error.
"""

from __future__ import annotations

import time
from contextlib import contextmanager
from typing import Any, Callable, Iterator, Mapping, Sequence

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..mysql_errors import ER
from ..replication import repoint
from ..server.deadline import Deadline
from ..server.executed import executed, read_executed, wait_executed
from ..server.read_lock import LOCK_TIMEOUT, START_SNAPSHOT, LockPolicy, commits_blocked, release_lock
from ..server.session import Session, StatementFailed
from ..server.state import ON
from . import signals
from .redaction import redact

_LOCK_POLICY = LockPolicy(attempts=5, long_statement=1, alternative="mode whole")
_DENIED = ER.SPECIFIC_ACCESS_DENIED
"""ER_SPECIFIC_ACCESS_DENIED_ERROR: a privilege is missing, and the statement had no effect."""
_TABLES = (
    "SELECT NAME AS name, TABLE_ID AS id FROM information_schema.INNODB_TABLES"
    " WHERE NAME NOT LIKE 'mysql/%' AND NAME NOT LIKE 'sys/%'"
)
_POLL_EVERY = 0.05
_RESTART_TIMEOUT = 120.0
_RESTART_EVERY = 1.0
_MESSAGE_KEYS = frozenset({"error", "applier_error", "receiver_error"})
"""Evidence keys that hold server messages and must be redacted."""


class Snapshots:
    """Two snapshots that contain exactly ``gtids``.

    :param sessions: the snapshot sessions, each with its ``_innodb_tables`` from before the snapshot.
    """

    def __init__(self, gtids: str, sessions: Sequence[tuple[Session, Mapping[str, int]]], statement: float) -> None:
        self.gtids = gtids
        self._sessions = sessions
        self._statement = statement

    def release_tables(self) -> None:
        """Release the metadata locks on the tables read so far, so that waiting DDL can proceed.

        :raises HaError: a connection was lost, and its snapshot with it.
        """
        for session, _tables in self._sessions:
            session.execute("ROLLBACK TO SAVEPOINT nothing_read", within=self._statement)

    def changed(self) -> set[str]:
        """Return the InnoDB names of the tables that have been replaced on either server.

        A snapshot covers only rows. Swapping two tables by RENAME or dropping a partition is visible in it immediately,
        and no statement fails.

        :raises HaError: a query failed.
        """
        found: set[str] = set()
        for session, before in self._sessions:
            now = _innodb_tables(session, self._statement)
            found |= {name for name in {**before, **now} if before.get(name) != now.get(name)}
        return found


def _innodb_tables(session: Session, statement: float) -> dict[str, int]:
    """Return the ID of each table or partition by InnoDB name. The values are current even within a snapshot."""
    return {str(row["name"]): int(row["id"]) for row in session.query(_TABLES, within=statement)}


@contextmanager
def at_one_gtid(
    primary: Session,
    replica: Session,
    primary_admin: Session,
    replica_admin: Callable[[], Session],
    *,
    statement: float,
    catch_up: float,
    in_group: bool = False,
    not_errant: GtidSet = EMPTY,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> Iterator[Snapshots]:
    """Keep both sessions in snapshots at the same GTID set for the duration of the block.

    :param primary: a REPEATABLE READ session; it sees what was committed before the snapshot and nothing newer.
        ``replica``: the same on the replica.
    :param primary_admin: a session that may take the global read lock (RELOAD).
    :param replica_admin: returns a session that may stop the applier (REPLICATION_SLAVE_ADMIN), reconnecting if needed.
    :param catch_up: seconds for the replica to reach the GTID set.
    :param in_group: both are members of a replication group, or the applier must keep running for another reason.
    :param not_errant: with ``in_group``, transactions that only the replica may have.
    :raises HaError: ``snapshot_not_locked``, ``errant_transactions``, ``replica_late``, ``replica_stands_still``,
        ``applier_still_on``, ``replica_moved``: the applier is back in its previous state. ``applier_left_stopped``,
        ``applier_broken``: the applier is not running.
    """
    try:
        # Read the IDs before the snapshots, so that a change in between is reported and never missed.
        primary_tables = _innodb_tables(primary, statement)
        if in_group:
            replica_tables = _innodb_tables(replica, statement)
            gtids = _open_in_group(primary, replica, primary_admin, statement, catch_up, sleep, not_errant)
        else:
            with _applier_stopped(
                primary, replica_admin, statement=statement, catch_up=catch_up, clock=clock, sleep=sleep
            ) as ran:
                replica_tables = _innodb_tables(replica, statement)
                with commits_blocked(primary_admin, _LOCK_POLICY, statement, sleep):
                    gtids = _open(primary, primary_admin, statement)
                _apply_until(replica_admin(), gtids, statement, catch_up, clock, sleep, ran=ran)
                replica.execute(START_SNAPSHOT, within=statement)
                _verify_applier_stayed_stopped(replica_admin(), gtids, statement)
        for session in (primary, replica):
            session.execute("SAVEPOINT nothing_read", within=statement)
        yield Snapshots(gtids, ((primary, primary_tables), (replica, replica_tables)), statement)
    finally:
        for session in (primary, replica):
            release_lock(session, "ROLLBACK", statement)


@contextmanager
def _applier_stopped(
    primary: Session,
    replica_admin: Callable[[], Session],
    *,
    statement: float,
    catch_up: float,
    clock: Callable[[], float],
    sleep: Callable[[float], None],
) -> Iterator[bool]:
    """Stop the applier and yield whether it was running; always restart it. Leave a stopped applier alone."""
    if repoint.read_threads(replica_admin(), within=statement).applier != ON:
        yield False
        return
    # Let it catch up first: that keeps the stop short, and avoids stopping it in the middle of a long transaction.
    if not wait_executed(replica_admin(), executed(primary, within=statement), timeout=catch_up, statement=statement):
        raise _lagging_error(replica_admin().name, f"the primary's transactions within {catch_up:g} s")
    denied = False
    with signals.as_exit():
        try:
            try:
                repoint.stop_applier(replica_admin(), within=statement)
            except StatementFailed as error:
                denied = error.errno == _DENIED
                raise
            yield True
        finally:
            if not denied:
                with signals.deferred():
                    _restart_applier(replica_admin, statement, clock, sleep)


def _lagging_error(name: str, what: str, **evidence: Any) -> HaError:
    return HaError(
        "replica_late",
        f"cannot take a snapshot: {name} did not apply {what}",
        evidence={"member": name, **evidence},
        next_step="Check the receiver and applier with SHOW REPLICA STATUS, then run the check again.",
    )


def _verify_applier_stayed_stopped(replica: Session, gtids: str, statement: float) -> None:
    """Verify that no other client started the applier before the snapshot was opened.

    A commit is visible shortly before its GTID is in gtid_executed, so a running applier alone is an error.
    """
    threads = repoint.read_threads(replica, within=statement)
    moved = threads.executed - GtidSet.parse(gtids)
    if moved or threads.applier == ON:
        raise HaError(
            "replica_moved",
            f"cannot take a snapshot on {replica.name}:"
            " another client started the applier while it had to stay stopped",
            evidence={"member": replica.name, "gtids": str(moved), "applier": threads.applier},
            next_step="Find out what started the applier, then run the check again.",
        )


def _restart_applier(
    replica_admin: Callable[[], Session],
    statement: float,
    clock: Callable[[], float],
    sleep: Callable[[float], None],
) -> None:
    """Restart the applier without an UNTIL condition, reconnecting if necessary."""

    def restart() -> None:
        # Stop first: if an earlier STOP is still pending, START has no effect and the applier stops afterwards.
        repoint.stop_applier(replica_admin(), within=statement)
        repoint.start_applier(replica_admin(), within=statement)

    try:
        deadline = Deadline(_RESTART_TIMEOUT, clock, sleep)
        deadline.retry(restart, _RESTART_EVERY, lambda e: isinstance(e, HaError) and e.code != "applier_broken")
    except HaError as error:
        message = redact(error.message, int(error.evidence.get("errno", 0)))
        evidence = {key: redact(str(value)) if key in _MESSAGE_KEYS else value for key, value in error.evidence.items()}
        if error.code == "applier_broken":
            raise HaError(error.code, message, evidence=evidence, next_step=error.next_step) from error
        raise HaError(
            "applier_left_stopped",
            f"cannot restart the applier that was stopped for the snapshot: {message}",
            evidence={"error": error.code, **evidence},
            next_step="Run START REPLICA SQL_THREAD on the replica now: it applies nothing until then.",
        ) from error


def _open_in_group(
    primary: Session,
    member: Session,
    admin: Session,
    statement: float,
    catch_up: float,
    sleep: Callable[[float], None],
    not_errant: GtidSet,
) -> str:
    """Open both snapshots while the primary's commits are blocked; return their GTID set."""
    if not wait_executed(member, executed(primary, within=statement), timeout=catch_up, statement=statement):
        raise _lagging_error(member.name, f"the primary's transactions within {catch_up:g} s")
    with commits_blocked(admin, _LOCK_POLICY, statement, sleep):
        gtids = _open(primary, admin, statement)
        if not wait_executed(member, gtids, timeout=LOCK_TIMEOUT, statement=statement):
            raise _lagging_error(member.name, f"the primary's last transactions within {LOCK_TIMEOUT} s")
        member.execute(START_SNAPSHOT, within=statement)
        if moved := read_executed(member, within=statement) - GtidSet.parse(gtids) - not_errant:
            raise HaError(
                "replica_moved",
                f"cannot take a snapshot on {member.name}: it has applied {moved}, which the primary lacks",
                evidence={"member": member.name, "gtids": str(moved)},
                next_step="Check whether the primary has changed, then run the check again.",
            )
    return gtids


def _open(primary: Session, admin: Session, statement: float) -> str:
    """Open the primary's snapshot, and return its GTID set. Commits must be blocked."""
    primary.execute(START_SNAPSHOT, within=statement)
    return executed(admin, within=statement)


def _apply_until(
    replica: Session,
    gtids: str,
    statement: float,
    catch_up: float,
    clock: Callable[[], float],
    sleep: Callable[[float], None],
    *,
    ran: bool,
) -> None:
    """Make the replica apply exactly these GTIDs. ``ran``: its applier was stopped for the snapshot.

    With UNTIL SQL_AFTER_GTIDS, MySQL 8.0 applies with a single thread regardless of its settings, and may be many times
    slower than usual. The backlog does not grow, so this times out only after ``catch_up`` seconds without progress.
    """
    target = GtidSet.parse(gtids)
    applied = repoint.read_threads(replica, within=statement).executed
    if applied - target:
        raise HaError(
            "errant_transactions",
            f"{replica.name} has errant transactions {applied - target}, which the primary does not have",
            evidence={"member": replica.name, "gtids": str(applied - target)},
            next_step="Archive them (mysql_binlog_archive), then run playbook rejoin for this server.",
        )
    if target - applied and not ran:
        raise HaError(
            "replica_stands_still",
            f"cannot take a snapshot: {replica.name} lacks {target - applied} and its applier is stopped",
            evidence={"member": replica.name, "gtids": str(target - applied)},
            next_step="Run START REPLICA SQL_THREAD on it, or run the check while there are no writes.",
        )
    if target - applied:
        replica.execute(
            "START REPLICA SQL_THREAD UNTIL SQL_AFTER_GTIDS = %s FOR CHANNEL ''", (gtids,), within=statement
        )
    stall = Deadline(catch_up, clock, sleep)

    def has_stopped(seen: repoint.Threads) -> bool:
        nonlocal applied
        if seen.executed != applied:
            applied = seen.executed
            stall.restart()
        return seen.applier != ON and (applied == target or bool(seen.applier_error))

    threads = stall.wait_until(lambda: repoint.read_threads(replica, within=statement), _POLL_EVERY, has_stopped)
    if threads.executed == target and threads.applier != ON:
        return
    lacks = f"{target - threads.executed} of the snapshot within {catch_up:g} s"
    cause = f" (error {threads.applier_error}: {redact(threads.applier_message)})" if threads.applier_error else ""
    raise _lagging_error(replica.name, lacks + cause, applier=threads.applier, receiver=threads.receiver)
