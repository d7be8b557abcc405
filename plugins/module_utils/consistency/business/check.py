# SPDX-License-Identifier: BSD-2-Clause
"""Run business assertions on a primary and its replicas, and return a verdict for each assertion and server.

Each round reads the primary in a READ ONLY snapshot, then its gtid_executed. Each replica must apply that GTID set (the
barrier, supplied by the caller) before it is read in its own READ ONLY snapshot. If the results differ, the primary is
read again and ``verdict.AssertionRounds`` decides whether the difference is confirmed.

All sessions use the same settings regardless of the server defaults: time zone UTC, one sql_mode, one collation. NOW()
is pinned to one timestamp for all reads of an assertion, so "the last day" means the same everywhere.

The server aborts a statement at the assertion's timeout (max_execution_time). If it does not, the connection is dropped
shortly afterwards. An assertion that fails on one server does not stop the other assertions.
"""

from __future__ import annotations

import dataclasses
import math
import secrets
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Callable, Iterator, Mapping, Optional, Sequence

from ...errors import HaError
from ...mysql_errors import ER
from ...rows.session_settings import reading
from ...server.session import Session, StatementFailed
from ..failures import AHEAD
from ..findings import DIFFERENT, ERROR, LAGGING, PASS, SKIPPED, UNSTABLE
from ..redaction import redact
from . import verdict as judge
from .assertions import ZERO_ROWS, Assertion
from .verdict import VERDICTS, AssertionRounds, Comparison, Result, Verdict, ZeroRowsState

Barrier = Callable[[str, str, float], bool]
"""``barrier(replica name, GTID set, seconds)``: whether the replica applied the set within that time."""
Ahead = Callable[[str, float], bool]
"""``ahead(replica name, seconds)``: whether the replica has GTIDs that the primary still lacks after that time."""

PAUSES = (0.0, 0.2, 0.5, 1.0, 2.0)
"""Seconds before each round."""

# Settings that could make two servers return different results for the same rows, in addition to those that ``reading``
# sets. max_execution_time is off so that it does not abort a barrier wait on this session.
_SETTINGS: Mapping[str, Any] = {
    "max_execution_time": 0,
    "sql_mode": "ONLY_FULL_GROUP_BY",  # also turns off ANSI_QUOTES, which read_only_sql relies on
    "transaction_isolation": "REPEATABLE-READ",  # needed for a single snapshot per transaction
    "collation_connection": "utf8mb4_0900_ai_ci",
    "group_concat_max_len": 1 << 20,
    "div_precision_increment": 4,
    "default_week_format": 0,
    "lc_time_names": "en_US",
    "sql_auto_is_null": 0,
    "completion_type": "NO_CHAIN",  # ROLLBACK ends the snapshot without starting a new transaction
}
_SYNTAX = ER.PARSE_ERROR
"""ER_PARSE_ERROR. Its message quotes the assertion's statement, which contains no row values."""
_NOTHING = Comparison(0)


@dataclasses.dataclass(frozen=True)
class Limits:
    """Timeouts in seconds.

    :param within: for the whole run; assertions not started by then are skipped.
    :param catch_up: for each wait until a replica reaches the primary's GTID set.
    :param grace: for auxiliary statements, and for the server to abort a statement that timed out.
    """

    within: float = 600.0
    catch_up: float = 30.0
    grace: float = 5.0


@dataclasses.dataclass(frozen=True)
class Report:
    """All verdicts: one per assertion and replica, plus one for the primary if it was evaluated on its own."""

    verdicts: tuple[Verdict, ...]
    seconds: float

    @property
    def passed(self) -> bool:
        """Return whether there is at least one verdict and all verdicts are ``pass``."""
        return bool(self.verdicts) and all(each.verdict == PASS for each in self.verdicts)

    @property
    def counts(self) -> dict[str, int]:
        """Return the number of results per verdict."""
        return {name: sum(each.verdict == name for each in self.verdicts) for name in VERDICTS}

    def as_result(self) -> dict[str, Any]:
        return {
            "passed": self.passed,
            "counts": self.counts,
            "seconds": self.seconds,
            "assertions": [each.as_result() for each in self.verdicts],
        }


class _TimeUp(Exception):
    """The time limit of the run has expired; the message gives the limit."""


def run(
    assertions: Sequence[Assertion],
    primary: Session,
    replicas: Mapping[str, Session],
    barrier: Barrier,
    *,
    ahead: Ahead = lambda name, seconds: False,
    clock: Callable[[], float],
    sleep: Callable[[float], None],
    limits: Limits = Limits(),
    reveal: bool = False,
    salt: Optional[bytes] = None,
) -> Report:
    """Run the assertions in sequence.

    :param replicas: sessions by name. These and the primary's session belong to the caller and must be idle. Their
        settings are restored afterwards; a session is closed if that fails.
    :param barrier: called outside any transaction; may use the replica's session. ``ahead`` may use both sessions.
    :param reveal: show row values in evidence and errors; otherwise only digests, counts and column names.
    :param salt: HMAC key for the digests; by default a new one for each run.
    :returns: the report. A server error is not raised: it becomes the verdict ``error``.
    """
    started = clock()
    if not limits.within > 0:
        raise ValueError("limits.within must be greater than 0")
    key = secrets.token_bytes(16) if salt is None else salt
    runner = _Run(primary, dict(replicas), barrier, ahead, clock, sleep, limits, reveal, key, started)
    with ExitStack() as stack:
        for side in (runner.primary, *runner.replicas.values()):
            stack.enter_context(side.prepared())
        for assertion in assertions:
            runner.one(assertion)
    return Report(tuple(runner.verdicts), round(clock() - started, 3))


class _Server:
    """One server's session, and the error from preparing it, if any."""

    def __init__(self, name: str, session: Session, grace: float) -> None:
        self.name = name
        self.session = session
        self.failed: Optional[HaError] = None
        self._grace = grace

    @contextmanager
    def prepared(self) -> Iterator[None]:
        """Apply the session settings for the duration of the block. If that fails, later reads raise the error."""
        with ExitStack() as stack:
            try:
                stack.enter_context(reading(self.session, statement=self._grace, settings=_SETTINGS))
                stack.callback(self._unpin_now)
            except HaError as error:
                self.failed = error
            yield

    def _unpin_now(self) -> None:
        """Reset the session timestamp so that NOW() advances again."""
        if self.session.usable:
            try:
                self.session.execute("SET SESSION timestamp = DEFAULT", within=self._grace)
            except HaError:
                self.session.close()

    def _set(self, settings: Mapping[str, Any]) -> None:
        assignments = ", ".join(f"SESSION {name} = %s" for name in settings)
        self.session.execute(f"SET {assignments}", tuple(settings.values()), within=self._grace)

    def pin_now(self, moment: Optional[float]) -> None:
        """Pin NOW() to ``moment``, in seconds since the epoch."""
        if moment is None or self.failed or not self.session.usable:
            return
        # Without it, statements with NOW() differ more often and are retried: slower, but never wrong. A lost
        # connection is reported by the next read.
        with suppress(StatementFailed):
            self.session.execute("SET SESSION timestamp = %s", (moment,), within=self._grace)

    def read(self, sql: str, seconds: float, most: int) -> Result:
        """Execute the statement in its own snapshot and return the result.

        :raises HaError: as ``Session.query``, or the error from preparing the session.
        """
        if self.failed:
            raise self.failed
        self._set({"max_execution_time": max(1, int(seconds * 1000)), "lock_wait_timeout": max(1, math.ceil(seconds))})
        self.session.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY", within=self._grace)
        try:
            found = self.session.query_exact(sql, within=seconds + self._grace, most=most)
        finally:
            if self.session.usable:
                self.session.execute("ROLLBACK", within=self._grace)
                # The assertion's timeout must not abort a barrier wait on this session.
                self.session.execute("SET SESSION max_execution_time = 0", within=self._grace)
        return Result(found.columns, found.rows, found.more)

    def value(self, expression: str) -> str:
        if self.failed:
            raise self.failed
        return str(self.session.one(f"SELECT {expression} AS value", within=self._grace)["value"])


class _Run:
    def __init__(
        self,
        primary: Session,
        replicas: Mapping[str, Session],
        barrier: Barrier,
        ahead: Ahead,
        clock: Callable[[], float],
        sleep: Callable[[float], None],
        limits: Limits,
        reveal: bool,
        salt: bytes,
        started: float,
    ) -> None:
        self.primary = _Server(primary.name, primary, limits.grace)
        self.replicas = {name: _Server(name, session, limits.grace) for name, session in replicas.items()}
        self.verdicts: list[Verdict] = []
        self._barrier = barrier
        self._ahead = ahead
        self._clock = clock
        self._sleep = sleep
        self._limits = limits
        self._reveal = reveal
        self._salt = salt
        self._started = started

    def one(self, assertion: Assertion) -> None:
        """Run one assertion on all servers. Each gets a verdict, even after an error."""
        case = _AssertionState(assertion, tuple(self.replicas))
        try:
            self._pin_now()
            for number, pause in enumerate(PAUSES):
                if pause:
                    self._pause(pause)
                if self._round(case, first=not number):
                    break
            else:
                case.settle_pending(UNSTABLE)
        except _TimeUp as error:
            if not case.primary_reported and (assertion.expect == ZERO_ROWS or not self.replicas):
                self._add(assertion, "primary", self.primary.name, SKIPPED, str(error))
            case.settle_pending(SKIPPED, str(error))
        for name in self.replicas:
            self._report_replica(case, name)

    def _pin_now(self) -> None:
        """Pin NOW() on all servers to the primary's current time."""
        self._time_left()
        try:
            # A timestamp that is still pinned would return the previous assertion's time.
            if not self.primary.failed:
                self.primary.session.execute("SET SESSION timestamp = DEFAULT", within=self._limits.grace)
            moment: Optional[float] = float(self.primary.value("UNIX_TIMESTAMP(NOW(6))"))
        except HaError:
            moment = None  # the following read reports the error
        for side in (self.primary, *self.replicas.values()):
            side.pin_now(moment)

    def _time_left(self) -> float:
        left = self._started + self._limits.within - self._clock()
        if left <= 0:
            raise _TimeUp(f"not finished within {self._limits.within:g} s")
        return left

    def _pause(self, seconds: float) -> None:
        if self._time_left() <= seconds:
            raise _TimeUp(f"not finished within {self._limits.within:g} s")
        self._sleep(seconds)

    def _read(self, side: _Server, sql: str, assertion: Assertion) -> Result:
        return side.read(sql, min(assertion.timeout, self._time_left()), assertion.max_rows)

    def _round(self, case: _AssertionState, *, first: bool) -> bool:
        """Run one round; return whether every replica has a verdict."""
        assertion = case.assertion
        try:
            before = self._read(self.primary, assertion.sql_primary, assertion)
            if first:
                self._judge_primary(case, before)
            executed = self.primary.value("@@GLOBAL.gtid_executed")
        except HaError as error:
            self._primary_failed(case, error)
            return True
        unsettled: dict[str, Result] = {}
        for name in case.open:
            replica_result = self._replica(case, name, executed)
            if (
                replica_result is not None
                and not case.observe(name, before, replica_result)
                and not self._is_ahead(case, name)
            ):
                unsettled[name] = replica_result
        if assertion.expect != ZERO_ROWS and unsettled:
            try:
                after = self._read(self.primary, assertion.sql_primary, assertion)
            except HaError as error:
                self._primary_failed(case, error)
                return True
            for name, replica_result in unsettled.items():
                case.confirm(name, before, replica_result, after)
        return not case.open

    def _judge_primary(self, case: _AssertionState, result: Result) -> None:
        assertion = case.assertion
        if assertion.expect == ZERO_ROWS:
            found = judge.violations(result, on_primary=True)
            verdict = DIFFERENT if found.count else PASS
            why = judge.describe_verdict(assertion, verdict, found)
            self._add(assertion, "primary", self.primary.name, verdict, why, found, 1, {"primary": len(result.rows)})
            case.primary_reported = True
        elif not self.replicas:
            why = "there is no replica to compare with"
            self._add(assertion, "primary", self.primary.name, SKIPPED, why)
            case.primary_reported = True

    def _primary_failed(self, case: _AssertionState, error: HaError) -> None:
        message = self._message(error)
        if not case.primary_reported:
            self._add(case.assertion, "primary", self.primary.name, ERROR, message, errno=_errno(error))
        case.settle_pending(SKIPPED, f"the primary could not be read: {message}")

    def _replica(self, case: _AssertionState, name: str, executed: str) -> Optional[Result]:
        """Read the replica's result; return ``None`` if it got a verdict instead (lagging or error)."""
        side = self.replicas[name]
        try:
            if side.failed:
                raise side.failed
            if not self._barrier(name, executed, min(self._limits.catch_up, self._time_left())):
                why = f"the replica did not catch up with the primary within {self._limits.catch_up:g} s"
                case.settle(name, LAGGING, why)
                return None
            return self._read(side, case.assertion.sql_replica, case.assertion)
        except HaError as error:
            case.settle(name, ERROR, self._message(error), _errno(error))
            return None

    def _is_ahead(self, case: _AssertionState, name: str) -> bool:
        """Return whether the replica is ahead of the primary, and record its verdict if so.

        Called before the primary is read again: that read is conclusive only if it includes all that the replica had.
        """
        try:
            if not self._ahead(name, min(self._limits.catch_up, self._time_left())):
                return False
            case.settle(name, UNSTABLE, AHEAD.why)
        except HaError as error:
            case.settle(name, ERROR, self._message(error), _errno(error))
        return True

    # Reporting

    def _message(self, error: HaError) -> str:
        """Return the error message, with quoted text redacted because it may be a row value."""
        if self._reveal or _errno(error) == _SYNTAX:
            return error.message
        return redact(error.message, _errno(error))

    def _report_replica(self, case: _AssertionState, name: str) -> None:
        end = case.outcomes[name]
        settling = case.settling[name]
        counted = end.verdict in (DIFFERENT, UNSTABLE)
        self._add(
            case.assertion,
            "replica",
            name,
            end.verdict,
            end.reason or judge.describe_verdict(case.assertion, end.verdict, settling.comparison),
            settling.comparison if counted else _NOTHING,
            settling.rounds,
            case.rows.get(name),
            end.errno,
        )

    def _add(
        self,
        assertion: Assertion,
        side: str,
        member: str,
        verdict: str,
        reason: str,
        found: Comparison = _NOTHING,
        rounds: int = 0,
        rows: Optional[Mapping[str, int]] = None,
        errno: int = 0,
    ) -> None:
        evidence = tuple(
            judge.format_difference(each, reveal=self._reveal, salt=self._salt) for each in found.differences
        )
        self.verdicts.append(
            Verdict(
                assertion=assertion.name,
                expect=assertion.expect,
                severity=assertion.severity,
                side=side,
                member=member,
                verdict=verdict,
                reason=reason,
                rounds=rounds,
                rows=dict(rows or {}),
                count=found.count,
                evidence=evidence,
                errno=errno,
            )
        )


@dataclasses.dataclass(frozen=True)
class _Outcome:
    verdict: str
    reason: str = ""
    errno: int = 0


class _AssertionState:
    """A running assertion: which replicas are pending, and the verdicts of the others."""

    def __init__(self, assertion: Assertion, names: Sequence[str]) -> None:
        self.assertion = assertion
        self.primary_reported = False
        self.rows: dict[str, Mapping[str, int]] = {}
        self.outcomes: dict[str, _Outcome] = {}
        expects_none = assertion.expect == ZERO_ROWS
        self.settling: dict[str, Any] = {
            name: ZeroRowsState(assertion) if expects_none else AssertionRounds(assertion) for name in names
        }

    @property
    def open(self) -> list[str]:
        return [name for name in self.settling if name not in self.outcomes]

    def settle(self, name: str, verdict: str, reason: str = "", errno: int = 0) -> None:
        self.outcomes[name] = _Outcome(verdict, reason, errno)

    def observe(self, name: str, before: Result, replica_result: Result) -> bool:
        """Evaluate one read of a replica; return whether it now has a verdict."""
        self.rows[name] = {"primary": len(before.rows), "replica": len(replica_result.rows)}
        each = self.settling[name]
        arguments = (replica_result,) if isinstance(each, ZeroRowsState) else (before, replica_result)
        return self._ended(name, each.observe(*arguments))

    def confirm(self, name: str, before: Result, replica_result: Result, after: Result) -> None:
        self._ended(name, self.settling[name].confirm(before, replica_result, after))

    def _ended(self, name: str, settled: bool) -> bool:
        if settled:
            self.settle(name, self.settling[name].verdict)
        return settled

    def settle_pending(self, verdict: str, reason: str = "") -> None:
        """Give all pending replicas this verdict. One that has already differed is ``unstable``, never ``skipped``."""
        for name in self.open:
            if verdict == SKIPPED and self.settling[name].comparison.count:
                found = judge.describe_verdict(self.assertion, UNSTABLE, self.settling[name].comparison)
                self.settle(name, UNSTABLE, f"{found}; {reason}")
            else:
                self.settle(name, verdict, reason)


def _errno(error: HaError) -> int:
    return error.errno if isinstance(error, StatementFailed) else 0
