# SPDX-License-Identifier: BSD-2-Clause
"""Recheck suspect rows individually until each is identical, confirmed different, or unstable.

**Why one match is sufficient.** Each round reads the rows on the primary (t1), then the primary's gtid_executed (t2),
waits until the replica has applied that set, and reads the rows on the replica (t3). A match means that the replica's
row at t3 equals the primary's row at t1. At t3 the replica has applied everything the primary had at t1, and possibly
more. If no later transaction touched the row, both were compared in the same state. If one did, the replica's row is
what that transaction wrote, and with binlog_row_image=FULL that is the primary's entire row. (Reading in the opposite
order would compare against a later primary, and skipping the wait against an earlier replica. A row that is about to be
overwritten could then match and be judged too early.)

**Why one mismatch proves nothing**, and when it does: see ``settle``.

A replica can also be *ahead*: it may have a transaction that is still waiting for semi-sync acknowledgements on the
primary, or one from a new primary. Before a row is reported as different, the check therefore waits until the primary
has executed all that the replica had, and reads the rows once more.

A row that changes too fast for this is compared under a short shared lock, which blocks writers on the primary. The row
cannot change meanwhile, so it must match once the replica has applied everything from before the lock. A row that does
not exist cannot be locked (a gap lock would block inserts of other rows), so for such a key only a match is conclusive.
The replica cannot be ahead on a locked row: a commit waiting on the primary holds the row lock, so the check waits for
it.
"""

from __future__ import annotations

import dataclasses
import math
import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ..gtid import EMPTY, GtidSet
from ..mysql_errors import ER
from ..rows.confirmation import ROW_CONFIRMED_BY, ROW_PAUSES, Mismatch, MismatchTracker
from ..rows.layout import BYTES, ColumnFacts
from ..server.executed import executed, read_executed, wait_executed
from ..server.session import Session, StatementFailed
from .findings import EXTRA, MISSING, VALUE, Difference
from .queries import Key, Rows, Table

BATCH = 200
_AHEAD_RETRY_TIMEOUT = 0.1
"""Seconds to wait for the primary when the replica has already been found to be ahead."""
_LOCK_ROUNDS = (0.0, 0.05, 0.2, 0.5)
_HELD_OVER = 1.0
"""Extra seconds for which the lock may be held if a server does not respond at all."""


@dataclasses.dataclass(frozen=True)
class Limits:
    """Limits for rechecking rows. Times are in seconds.

    :param statement: per statement. ``catch_up``: for each wait until the replica reaches the primary's GTID set.
    :param lock: the longest time that a hot row may be locked; 0 disables locking.
    :param listed: the number of differences reported in detail.
    :param exact: both servers are read at the same GTID set (``snapshot``), so a single mismatch is conclusive.
    :param errant: each replica's errant GTIDs at the start of the run; the primary will never execute them.
    """

    statement: float = 30.0
    catch_up: float = 60.0
    lock: float = 2.0
    listed: int = 100
    exact: bool = False
    errant: Mapping[str, GtidSet] = dataclasses.field(default_factory=dict)


class Lagging(Exception):
    """The replica did not catch up in time."""


class Recheck:
    """The recheck of one table's suspect rows between the primary and one replica. ``add`` keys, then ``flush``."""

    def __init__(
        self,
        table: Table,
        primary: Session,
        replica: Session,
        limits: Limits,
        *,
        reveal: bool,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._table = table
        self._primary = primary
        self._replica = replica
        self._limits = limits
        self._reveal = reveal
        self._clock = clock
        self._sleep = sleep
        self._pending: dict[Key, None] = {}
        self._different: set[Key] = set()
        self.differences: list[Difference] = []
        self.keys: list[Key] = []
        self.difference_count = 0
        self.rows = 0
        self.unstable = 0
        self.ahead = 0
        """Rows that differ while the replica is ahead of the primary."""

    @property
    def pending(self) -> int:
        """Return the number of keys that have not been rechecked yet."""
        return len(self._pending)

    def add(self, keys: Sequence[Key]) -> None:
        """Queue keys, and recheck them whenever a batch is full.

        :raises Lagging: the replica did not catch up; the keys of that batch get no result.
        :raises StatementFailed: a query failed.
        """
        for key in keys:
            self._pending[key] = None
            if len(self._pending) >= BATCH:
                self.flush()

    def flush(self) -> None:
        """Recheck the pending keys. Raises as ``add``."""
        # In chunks by time, a row can be in a different chunk on each server.
        keys = [key for key in self._pending if key not in self._different]
        self._pending.clear()
        if not keys:
            return
        self.rows += len(keys)
        settling: MismatchTracker[Key] = MismatchTracker(ROW_CONFIRMED_BY)
        self._rounds(keys, settling)
        different = dict(settling.different)
        if different and not self._limits.exact:
            different = self._confirm_after_primary_catches_up(different)
        if settling.unstable:
            unstable = self._under_lock(list(settling.unstable))
            different.update({key: each for key, each in unstable.items() if each is not None})
            self.unstable += sum(each is None for each in unstable.values())
        if different:
            self._record_differences(different)

    def _rounds(self, keys: Sequence[Key], settling: MismatchTracker[Key]) -> None:
        left = list(keys)
        if self._limits.exact:
            on_primary, on_replica = self._read(self._primary, left), self._read(self._replica, left)
            for _time in range(ROW_CONFIRMED_BY):
                settling.see(on_primary, on_replica)
            return
        for pause in ROW_PAUSES:
            if pause:
                self._sleep(pause)
            on_primary = self._read(self._primary, left)
            self._catch_up(self._limits.catch_up, self._limits.statement)
            settling.see(on_primary, self._read(self._replica, left))
            if settling.settled:
                return
            left = list(settling.open or ())

    def _read(self, session: Session, keys: Sequence[Key]) -> Rows:
        sql, values = self._table.rows_at(keys)
        return self._table.read(session.query(sql, values, within=self._limits.statement))

    def _catch_up(self, timeout: float, statement: float) -> None:
        gtids = executed(self._primary, within=statement)
        if not wait_executed(self._replica, gtids, timeout=timeout, statement=statement):
            raise Lagging(f"{self._replica.name} did not catch up within {timeout:g} s")

    def _confirm_after_primary_catches_up(self, different: dict[Key, Mismatch]) -> dict[Key, Mismatch]:
        """Return the rows that still differ after the primary has executed all that the replica had."""
        timeout = _AHEAD_RETRY_TIMEOUT if self.ahead else self._limits.catch_up
        if is_ahead(self._primary, self._replica, self._limits, timeout):
            self.ahead += len(different)
            return {}
        keys = list(different)
        on_primary = self._read(self._primary, keys)
        self._catch_up(self._limits.catch_up, self._limits.statement)
        on_replica = self._read(self._replica, keys)
        left = {}
        for key, seen in different.items():
            if on_primary.get(key) == on_replica.get(key):
                continue
            if on_primary.get(key) == seen.on_primary:
                left[key] = seen
            else:
                self.unstable += 1
        return left

    # --- hot rows ----------------------------------------------------------------------------------------------------
    def _under_lock(self, keys: Sequence[Key]) -> dict[Key, Optional[Mismatch]]:
        """Compare rows under a shared lock. Return each difference by key, or None if inconclusive; omit matches.

        Rows are locked one at a time, so a writer waits for one row only, and at most ``limits.lock`` seconds.
        """
        found: dict[Key, Optional[Mismatch]] = {}
        for key in keys:
            if self._limits.lock <= 0:
                found[key] = None
                continue
            try:
                mismatch = self._locked(key)
            except Lagging:
                found[key] = None
                continue
            except StatementFailed as error:
                if error.errno not in ER.LOCKED_OR_TIMED_OUT:
                    raise
                found[key] = None
                continue
            if mismatch is not None:
                found[key] = mismatch
        return found

    def _locked(self, key: Key) -> Optional[Mismatch]:
        """Compare one row under a shared lock; return None if it matches.

        :raises Lagging: inconclusive: the lock time limit was reached, or the row does not exist on the primary.
        """
        primary, statement = self._primary, self._limits.statement
        saved_timeout = primary.one("SELECT @@SESSION.wait_timeout AS seconds", within=statement)["seconds"]
        # If this process hangs, the server ends the transaction itself.
        primary.execute("SET SESSION wait_timeout = %s", (math.ceil(self._limits.lock + _HELD_OVER),), within=statement)
        try:
            primary.execute("START TRANSACTION READ ONLY", within=statement)
            return self._while_locked(key)
        finally:
            if primary.usable:
                primary.execute("ROLLBACK", within=statement)
                primary.execute("SET SESSION wait_timeout = %s", (saved_timeout,), within=statement)

    def _while_locked(self, key: Key) -> Optional[Mismatch]:
        sql, values = self._table.rows_at([key], lock=True)
        on_primary = self._table.read(self._primary.query(sql, values, within=self._limits.statement))
        ends = self._clock() + self._limits.lock
        on_replica: Rows = {}
        for pause in _LOCK_ROUNDS:
            if pause:
                self._sleep(pause)
            # A commit from before the lock may not be in gtid_executed yet, so read that again in each round.
            self._catch_up(self._time_left(ends), _HELD_OVER)
            left = self._time_left(ends)
            sql, values = self._table.rows_at([key], within=left)
            on_replica = self._table.read(self._replica.query(sql, values, within=left + _HELD_OVER))
            if on_replica.get(key) == on_primary.get(key):
                return None
        if key not in on_primary:
            raise Lagging("the row does not exist on the primary and cannot be locked")
        return Mismatch(on_primary.get(key), on_replica.get(key), len(_LOCK_ROUNDS))

    def _time_left(self, ends: float) -> float:
        left = ends - self._clock()
        if left <= 0:
            raise Lagging("the row lock time limit was reached")
        return left

    # --- reporting differences ---------------------------------------------------------------------------------------
    def _record_differences(self, different: dict[Key, Mismatch]) -> None:
        self._different.update(different)
        self.difference_count += len(different)
        free_slots = self._limits.listed - len(self.differences)
        if free_slots <= 0:
            return
        keys = list(different)[:free_slots]
        sql, values = self._table.details_at(keys, reveal=self._reveal)
        on_primary, on_replica = (
            {self._table.key_of(row): row for row in session.query(sql, values, within=self._limits.statement)}
            for session in (self._primary, self._replica)
        )
        self.keys += keys
        for key in keys:
            self.differences.append(self._difference(key, different[key], on_primary.get(key), on_replica.get(key)))

    def _difference(self, key: Key, seen: Mismatch, on_primary: Any, on_replica: Any) -> Difference:
        kind = MISSING if seen.on_replica is None else EXTRA if seen.on_primary is None else VALUE
        shown = on_primary or on_replica
        name = self._table.key_text(shown) if shown else _format_key(self._table, key)
        columns = self._table.differing(on_primary, on_replica) if on_primary and on_replica else ()
        reported = columns if kind == VALUE else self._table.columns
        return Difference(
            name,
            kind,
            tuple(column.name for column in columns) if kind == VALUE else (),
            self._table.values(on_primary, reported) if self._reveal and on_primary else None,
            self._table.values(on_replica, reported) if self._reveal and on_replica else None,
        )


def is_ahead(primary: Session, replica: Session, limits: Limits, timeout: float) -> bool:
    """Wait up to ``timeout`` seconds for the primary to execute the replica's GTIDs; return True if it does not.

    The replica's rows may then be newer than those visible on the primary.

    :raises StatementFailed: a query failed.
    """
    replica_gtids = read_executed(replica, within=limits.statement)
    expected = replica_gtids - limits.errant.get(replica.name, EMPTY)
    return not wait_executed(primary, str(expected), timeout=timeout, statement=limits.statement)


def _format_key(table: Table, key: Key) -> dict[str, Optional[str]]:
    """Format the key of a row that has since been deleted, like ``Table.key_text``."""

    def shown(column: ColumnFacts, value: Any) -> str:
        if not isinstance(value, bytes):
            return str(value)
        return value.hex().upper() if column.data_type in BYTES else value.decode("utf-8", "backslashreplace")

    return {column.name: shown(column, value) for column, value in zip(table.key, key)}
