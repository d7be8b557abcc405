# SPDX-License-Identifier: BSD-2-Clause
"""Check one table in one mode on the primary and its replicas: first its definition, then its rows."""

from __future__ import annotations

import dataclasses
import hashlib
from typing import Any, Callable, Mapping, Optional, Sequence

from ..binlog.statement_names import TableName
from ..errors import HaError
from ..rows.chunks import has_ordered_key
from ..rows.layout import Layout, layout_difference
from ..rows.layout_reader import read_layout
from ..rows.lookup import RowLookupError
from ..server.executed import executed, wait_executed
from ..server.session import Session, StatementFailed
from . import chunk_compare, findings, keyless_compare, recheck, repair
from .checkpoint import State, TablePosition, name_of
from .chunk_compare import ChunkProgress, WholeTable
from .failures import CHANGED, DROPPED, verdict_for_error
from .findings import TableResult
from .queries import Table
from .recent import time_column, window
from .recent.by_binlog import RecentByBinlog
from .recent.by_time import RecentByTime
from .recent.prepare import Recent
from .recent.time_column import Skip
from .tables import INNODB, TableInfo

_SAVE_EVERY = 10.0
"""Seconds between two checkpoints within a table."""
_LAYOUT_PAUSES = (0.0, 0.5, 2.0)
"""Seconds before each read of a table definition that differs: the DDL may still be replicating."""


@dataclasses.dataclass(frozen=True)
class TableContext:
    """What all tables of a run share: limits, the clock and callbacks. See ``run.Limits``.

    ``pause``: whether this invocation should return now; ``until``: the deadline of the whole run, by the clock.
    ``estimate``: see ``Estimate.text``.
    """

    rechecking: recheck.Limits
    differences: int
    rows_without_key: int
    recent: Recent
    until: float
    reveal: bool
    before_range: Callable[[], None]
    pause: Callable[[], bool]
    save: Callable[[State], None]
    log: Callable[[str], None]
    clock: Callable[[], float]
    sleep: Callable[[float], None]
    estimate: Callable[[int], str]


class TableCheck:
    """The check of one table. Call ``compare`` once; ``repair`` then has a plan for each replica that differs."""

    def __init__(self, listed: TableInfo, mode: str, primary: Session, context: TableContext, state: State) -> None:
        self._named = listed.named
        self._listed = listed
        self._mode = mode
        self._primary = primary
        self._context = context
        self._state = state
        self._rechecking = dataclasses.replace(context.rechecking, exact=mode == findings.SNAPSHOT)
        self._primary_layout: Optional[Layout] = None
        self.repair: list[dict[str, Any]] = []
        self._windows: dict[str, window.Window] = {}

    def compare(self, sessions: Mapping[str, Session]) -> dict[str, TableResult]:
        """Return results by replica. A server error becomes a verdict: for all replicas if the primary failed."""
        named, mode, context = self._named, self._mode, self._context
        if context.clock() >= context.until:
            return {name: _timed_out_result(named, name, mode) for name in sessions}
        if self._rechecking.exact and self._listed.engine != INNODB:
            return {name: _without_snapshot(self._listed, name, mode) for name in sessions}
        results: dict[str, TableResult] = {}
        layouts: dict[str, Layout] = {}
        for name, session in sessions.items():
            try:
                outcome, found = self._layout(session)
            except StatementFailed as error:
                outcome, found = self._failed(name, error), None
            if outcome is not None:
                results[name] = outcome
            elif found is not None:
                layouts[name] = found
        # There is more than one layout only if the table was altered between two reads.
        for kind in dict.fromkeys(layouts.values()):
            table = Table(named, kind)
            same = {name: sessions[name] for name in layouts if layouts[name] == kind}
            for name, result in self._rows(table, same).items():
                results[name] = dataclasses.replace(result, mode=mode)
                plan = repair.plan(results[name], kind)
                if plan is not None:
                    self.repair.append(plan)
        return results

    def _rows(self, table: Table, sessions: Mapping[str, Session]) -> dict[str, TableResult]:
        """Compare the rows and return results by replica, unless the table was altered in the meantime."""
        try:
            found = self._compare_in_mode(table, sessions)
        except (HaError, RowLookupError) as error:
            found = {name: self._failed(name, error) for name in sessions}
        self._primary_layout = None
        found = {name: self._recheck_definition(table, sessions[name], result) for name, result in found.items()}
        while self._windows:
            name, time_window = self._windows.popitem()
            after = time_window.remember(finished=found[name].verdict == findings.PASS)
            self._context.recent.remembered.store_window(self._named, name, after)
        return found

    def _failed(self, name: str, error: Exception) -> TableResult:
        return _uncompared_result(
            self._named, name, self._mode, *verdict_for_error(error, exact=self._rechecking.exact)
        )

    def _recheck_definition(self, table: Table, replica_session: Session, result: TableResult) -> TableResult:
        """Recheck the table definition after a pass or an error.

        A pass for the old columns says nothing about the altered table, and an error may only mean that it was dropped.
        """
        if (
            self._rechecking.exact
            or result.verdict not in (findings.PASS, findings.ERROR)
            or not replica_session.usable
        ):
            return result
        try:
            if self._read_primary_layout() == table.layout:
                return result
            outcome, _same = self._layout(replica_session)
        except StatementFailed as error:
            return self._failed(replica_session.name, error)
        return outcome or _uncompared_result(self._named, replica_session.name, self._mode, *CHANGED)

    def _read_primary_layout(self, *, again: bool = False) -> Optional[Layout]:
        """Return the primary's definition. All replicas share one read before the rows, and one after them."""
        if again or self._primary_layout is None:
            self._primary_layout = read_layout(self._primary, self._named, within=self._rechecking.statement)
        return self._primary_layout

    def _layout(self, replica_session: Session) -> tuple[Optional[TableResult], Optional[Layout]]:
        """Return the table definition if both servers agree on it, and otherwise a verdict."""
        named, mode, primary = self._named, self._mode, self._primary
        limits = self._rechecking
        within = limits.statement
        what = ""
        columns: tuple[str, ...] = ()
        for pause in _LAYOUT_PAUSES[: 1 if limits.exact else None]:
            self._context.sleep(pause)
            primary_layout = self._read_primary_layout(again=bool(pause))
            if not limits.exact:
                gtids = executed(primary, within=within)
                if not wait_executed(replica_session, gtids, timeout=limits.catch_up, statement=within):
                    return _lagging_result(named, replica_session.name, mode, limits.catch_up), None
            replica_layout = read_layout(replica_session, named, within=within)
            what, columns = layout_difference(primary_layout, replica_layout)
            if not what:
                # If it was dropped on both servers, there is nothing to compare and no difference.
                return (
                    (None, primary_layout)
                    if primary_layout
                    else (_dropped_result(named, replica_session.name, mode), None)
                )
        if limits.exact:
            # Even in a snapshot, definitions are read as of now, and the DDL may still be replicating.
            if not wait_executed(
                replica_session, executed(primary, within=within), timeout=limits.catch_up, statement=within
            ):
                return _lagging_result(named, replica_session.name, mode, limits.catch_up), None
            if not layout_difference(
                read_layout(primary, named, within=within), read_layout(replica_session, named, within=within)
            )[0]:
                return _uncompared_result(named, replica_session.name, mode, *CHANGED), None
        detail = {
            "only_on_primary": f"the table does not exist on {replica_session.name}",
            "only_on_returning": f"the table exists only on {replica_session.name}",
            "keys": "the unique keys differ",
        }.get(what, f"column definitions differ: {', '.join(columns)}")
        step = "Compare SHOW CREATE TABLE on both servers; rebuild the replica (playbook rebuild)."
        return _uncompared_result(named, replica_session.name, mode, findings.SCHEMA_DIFFERS, what, detail, step), None

    def _compare_in_mode(self, table: Table, sessions: Mapping[str, Session]) -> dict[str, TableResult]:
        if self._mode == findings.RECENT_TIME:
            return self._recent_time(table, sessions)
        if self._mode == findings.RECENT_BINLOG:
            return self._recent_binlog(table, sessions)
        return self._whole(table, sessions)

    # --- recent rows -------------------------------------------------------------------------------------------------
    def _recent_time(self, table: Table, sessions: Mapping[str, Session]) -> dict[str, TableResult]:
        context, named = self._context, self._named
        recent = context.recent
        within = self._rechecking.statement
        column = time_column.time_column(
            named,
            table.layout,
            on_update=self._primary.query(time_column.ON_UPDATE, named, within=within),
            indexes=[
                each.query(time_column.INDEXES, named, within=within) for each in (self._primary, *sessions.values())
            ],
            given=recent.options.time_column,
        )
        if isinstance(column, Skip):
            return {
                name: _uncompared_result(
                    named, name, self._mode, findings.SKIPPED, column.code, column.why, column.next_step
                )
                for name in sessions
            }
        found = {}
        for name, session in sessions.items():
            # Each replica has its own window: that of a replica that was lagging starts earlier.
            time_window = window.window(recent.remembered.window(named, name), recent.activity, recent.options.policy)
            comparison = RecentByTime(
                table,
                column,
                time_window,
                self._primary,
                {name: session},
                self._limits,
                time_zone=recent.options.time_zone,
                reveal=context.reveal,
                before_range=context.before_range,
                clock=context.clock,
                sleep=context.sleep,
            )
            found.update(self._run_with_last_writers(table, comparison))
            self._windows[name] = time_window
        return found

    def _recent_binlog(self, table: Table, sessions: Mapping[str, Session]) -> dict[str, TableResult]:
        context, named = self._context, self._named
        reasons = context.recent.reasons(named)
        touched_keys = context.recent.touched.tables.get(named)
        if touched_keys is not None and touched_keys.columns != table.layout.key:
            reasons = (*reasons, "another_key")
        if reasons:
            found = self._whole(table, sessions)
            outcome = f"compared in full because the binlog does not identify the changed rows ({', '.join(reasons)})"
            found = {
                name: dataclasses.replace(each, why=f"{each.why}; {outcome}" if each.why else outcome)
                for name, each in found.items()
            }
        else:
            comparison = RecentByBinlog(
                table,
                touched_keys or (),
                touched_keys.keys if touched_keys else 0,
                self._primary,
                sessions,
                self._limits,
                reveal=context.reveal,
                before_range=context.before_range,
                clock=context.clock,
                sleep=context.sleep,
            )
            found = self._run_with_last_writers(table, comparison)
        return found

    # --- whole tables ------------------------------------------------------------------------------------------------
    @property
    def _limits(self) -> chunk_compare.Limits:
        return chunk_compare.Limits(self._rechecking, differences=self._context.differences, until=self._context.until)

    def _whole(self, table: Table, sessions: Mapping[str, Session]) -> dict[str, TableResult]:
        context = self._context
        if has_ordered_key(table.layout):
            return self._by_ranges(table, sessions)
        bounds = keyless_compare.Limits(self._rechecking, context.rows_without_key, context.differences, context.until)
        found = {}
        for name, session in sessions.items():
            comparison = keyless_compare.Multiset(
                table,
                self._primary,
                session,
                bounds,
                reveal=context.reveal,
                before_scan=context.before_range,
                clock=context.clock,
                sleep=context.sleep,
            )
            found[name] = comparison.run(self._listed.estimate)
        return found

    def _by_ranges(self, table: Table, sessions: Mapping[str, Session]) -> dict[str, TableResult]:
        context, state = self._context, self._state
        resumable = self._mode in (findings.WHOLE, findings.RECENT_BINLOG)
        name = name_of(self._mode, *self._named)
        kind = hashlib.sha256(repr(table.layout).encode()).hexdigest()
        place = state.place if resumable else None
        if place is not None and (place.table != name or place.layout != kind or {*sessions} - {*place.replicas}):
            place = None  # it is for another table, or does not cover all these replicas
        saved = context.clock()

        def reached(position: ChunkProgress) -> bool:
            nonlocal saved
            pauses = False
            if position.clean and resumable and position.upto is not None:
                state.place = TablePosition(name, kind, sorted(sessions), _encode_key(position.upto), position.rows)
                pauses = context.pause()
            if pauses or context.clock() - saved >= _SAVE_EVERY:
                saved = context.clock()
                state.line = f"{table}: {position.rows} rows, {position.covered:.0%}"
                context.log(state.line + context.estimate(position.rows))
                context.save(state)
            return pauses

        comparison = WholeTable(
            table,
            self._primary,
            sessions,
            self._limits,
            reveal=context.reveal,
            after=_decode_key(place.after) if place else None,
            rows=place.rows if place else 0,
            before_range=context.before_range,
            reached=reached,
            clock=context.clock,
            sleep=context.sleep,
        )
        return self._run_with_last_writers(table, comparison)

    def _run_with_last_writers(self, table: Table, comparison: WholeTable) -> dict[str, TableResult]:
        """Run the comparison and add the last writer's GTID to each difference, if binlog files are available."""
        found = comparison.run()
        for name, result in found.items():
            if self._context.clock() >= self._context.until:
                break  # the last writer is optional information
            try:
                writers = self._context.recent.last_writers(self._named, table.key, comparison.keys[name])
            except HaError as error:
                self._context.log(f"cannot determine the last writer of the differing rows in {table}: {error.message}")
                continue
            detail = tuple(
                dataclasses.replace(each, last_writer=writer) for each, writer in zip(result.differences, writers)
            )
            found[name] = dataclasses.replace(result, differences=detail)
        return found


def _encode_key(key: Sequence[Any]) -> list[Any]:
    """Encode a key for JSON."""
    return [{"hex": value.hex()} if isinstance(value, bytes) else value for value in key]


def _decode_key(stored: Sequence[Any]) -> tuple[Any, ...]:
    return tuple(bytes.fromhex(value["hex"]) if isinstance(value, dict) else value for value in stored)


def _uncompared_result(
    named: TableName, replica: str, mode: str, verdict: str, code: str = "", why: str = "", next_step: str = ""
) -> TableResult:
    """Build the result for a table that was not compared."""
    return TableResult(named.schema, named.table, replica, mode, verdict, code, why, next_step, covered=0.0)


def _timed_out_result(named: TableName, replica: str, mode: str) -> TableResult:
    why = "the time limit of the run was reached"
    return _uncompared_result(
        named, replica, mode, findings.SKIPPED, "not_finished", why, "Run the check again to resume."
    )


def _without_snapshot(listed: TableInfo, replica: str, mode: str) -> TableResult:
    why = f"the storage engine ({listed.engine or 'none'}) does not support consistent snapshots"
    step = "Use mode whole while the table is not written to, or convert it (ALTER TABLE ... ENGINE=InnoDB)."
    return _uncompared_result(listed.named, replica, mode, findings.SKIPPED, "no_snapshot", why, step)


def _lagging_result(named: TableName, replica: str, mode: str, timeout: float) -> TableResult:
    why = f"the replica did not catch up within {timeout:g} s"
    return _uncompared_result(
        named,
        replica,
        mode,
        findings.LAGGING,
        "replica_late",
        why,
        "Check replication lag with SHOW REPLICA STATUS, then run the check again.",
    )


def _dropped_result(named: TableName, replica: str, mode: str) -> TableResult:
    return dataclasses.replace(_uncompared_result(named, replica, mode, *DROPPED), covered=1.0)
