# SPDX-License-Identifier: BSD-2-Clause
"""Compare the results of an assertion and derive its verdict. Pure.

**Equality.** Results are multisets of rows. Order never matters, even with ORDER BY, because ties may come in any
order. Integers and decimals are compared by exact value (1.0 equals 1.00), NULL equals only NULL, and strings and
binary values must match exactly. Floating point values are equal within ``FLOAT_RELATIVE``, because their sums depend
on the order in which rows are read.

**Tolerance.** Rows are paired by their non-numeric columns. The numbers of a pair may differ by the tolerance, in exact
arithmetic. A row on only one server is a difference, however small its numbers are.

**A single mismatch proves nothing.** The replica has applied everything the primary had when it was read, and possibly
more; and a commit is visible shortly before its GTID is in gtid_executed. A difference is therefore confirmed only
after ``CONFIRMED_BY`` consecutive rounds in which the primary's result, read before and after the replica, did not
change (``AssertionRounds``). A single match is sufficient: rejoin/compare.py gives the argument for rows.

A ``zero_rows`` violation on the primary needs no recheck: it was read from one snapshot of committed rows.
"""

from __future__ import annotations

import bisect
import collections
import dataclasses
import decimal
import fractions
import hashlib
import hmac
import math
from typing import Any, Callable, Iterable, Mapping, Optional, Sequence

from ..findings import DIFFERENT, ERROR, LAGGING, PASS, SKIPPED, UNSTABLE
from .assertions import TOLERANCE, ZERO_ROWS, Assertion, Tolerance

VERDICTS = (PASS, DIFFERENT, UNSTABLE, LAGGING, SKIPPED, ERROR)
"""All verdicts. Only ``pass`` counts as success."""

CONFIRMED_BY = 2
"""Consecutive rounds in which a result must differ, with the primary's unchanged, to confirm the difference."""
FLOAT_RELATIVE = 1e-9
MAX_LISTED = 20
"""Maximum number of differences listed; the rest are only counted."""
MAX_SHOWN_LENGTH = 200
"""Maximum number of characters shown of a value."""

# Kinds of differences.
COLUMNS, MISSING, EXTRA, VALUE, VIOLATION = "columns", "missing", "extra", "value", "violation"

Row = tuple[Any, ...]
Cell = tuple[str, Any]
Key = tuple[Any, ...]

_NULL, _NUMBER = "null", "number"


@dataclasses.dataclass(frozen=True)
class Result:
    """One server's result, in the types of ``Session.query_exact``.

    :param more: the result had more rows than the assertion's ``max_rows``.
    """

    columns: tuple[str, ...]
    rows: tuple[Row, ...]
    more: bool = False


@dataclasses.dataclass(frozen=True)
class Difference:
    """A row that does not meet the expectation.

    :param kind: ``columns`` (names or number of columns), ``missing`` (row only on the primary), ``extra`` (only on the
        replica), ``value`` (a pair of rows differs), ``violation`` (a row where none is expected).
    :param columns: the columns that differ; ``names``: all columns of the rows.
    """

    kind: str
    columns: tuple[str, ...]
    names: tuple[str, ...]
    primary: Optional[Row] = None
    replica: Optional[Row] = None


@dataclasses.dataclass(frozen=True)
class Comparison:
    """The outcome of comparing two results, or of checking one.

    :param count: the number of differences; ``differences`` lists at most ``MAX_LISTED``.
    :param incomparable: why no comparison was possible, or empty. If set, ``verdict`` is skipped or error.
    """

    count: int
    differences: tuple[Difference, ...] = ()
    incomparable: str = ""
    verdict: str = ""


@dataclasses.dataclass(frozen=True)
class Verdict:
    """The verdict of one assertion on one server. The field names are JSON keys.

    :param side: ``primary`` or ``replica``; ``member``: the server's name.
    :param verdict: one of ``VERDICTS``.
    :param reason: one sentence; empty for a pass. Contains row values only with ``reveal``.
    :param rounds: how often the server was read.
    :param rows: row count of the last result on each side, if known.
    :param count: the number of differences; ``evidence`` shows at most ``MAX_LISTED``, see ``format_difference``.
    :param errno: the MySQL error number, or 0.
    """

    assertion: str
    expect: str
    severity: str
    side: str
    member: str
    verdict: str
    reason: str = ""
    rounds: int = 0
    rows: Mapping[str, int] = dataclasses.field(default_factory=dict)
    count: int = 0
    evidence: tuple[Mapping[str, Any], ...] = ()
    errno: int = 0

    def as_result(self) -> dict[str, Any]:
        return {
            **dataclasses.asdict(self),
            "rows": dict(self.rows),
            "evidence": [dict(each) for each in self.evidence],
        }


# --- cells ----------------------------------------------------------------------------------------------------------


def cell(value: Any) -> Cell:
    """Tag a value with its kind, so that values of different kinds never compare equal."""
    if value is None:
        return (_NULL, None)
    if isinstance(value, (int, float, decimal.Decimal)):
        # Python compares and hashes these types by exact numeric value.
        return (_NUMBER, value)
    # str, bytes, date, datetime, timedelta: each equals only values of its own type.
    return (type(value).__name__, value)


def _cells(row: Row) -> tuple[Cell, ...]:
    return tuple(cell(value) for value in row)


def _numeric(value: Any) -> bool:
    return cell(value)[0] == _NUMBER


def _close(ours: Any, theirs: Any) -> bool:
    """Return whether two values are equal; floating point values within ``FLOAT_RELATIVE``."""
    if cell(ours) == cell(theirs):
        return True
    if not (_numeric(ours) and _numeric(theirs)) or not (isinstance(ours, float) or isinstance(theirs, float)):
        return False
    return math.isclose(float(ours), float(theirs), rel_tol=FLOAT_RELATIVE, abs_tol=0.0)


def within(primary: Any, replica: Any, tolerance: Tolerance) -> bool:
    """Return whether two numbers are within the tolerance, in exact arithmetic. NULL matches only NULL."""
    if primary is None or replica is None:
        return primary is replica
    ours, theirs = fractions.Fraction(primary), fractions.Fraction(replica)
    if tolerance.percent is not None:
        allowed = abs(ours) * fractions.Fraction(tolerance.percent) / 100
    else:
        allowed = fractions.Fraction(tolerance.absolute or 0)
    return abs(ours - theirs) <= allowed


# --- comparing ------------------------------------------------------------------------------------------------------


def compare(assertion: Assertion, primary: Result, replica: Result) -> Comparison:
    """Compare the two results of an assertion that expects ``equal`` or ``tolerance``."""
    if primary.more or replica.more:
        why = f"not compared: the result has more than {assertion.max_rows} rows (max_rows)"
        return Comparison(0, incomparable=why, verdict=SKIPPED)
    if primary.columns != replica.columns:
        names = tuple(dict.fromkeys((*primary.columns, *replica.columns)))
        return Comparison(1, (Difference(COLUMNS, names, names, primary.columns, replica.columns),))
    if assertion.expect == TOLERANCE and assertion.tolerance is not None:
        return _compare_near(primary, replica, assertion.tolerance)
    return _compare_equal(primary, replica)


def violations(result: Result, *, on_primary: bool) -> Comparison:
    """Return each row of a ``zero_rows`` assertion as a violation."""
    listed = tuple(
        Difference(VIOLATION, result.columns, result.columns, row if on_primary else None, None if on_primary else row)
        for row in result.rows[:MAX_LISTED]
    )
    return Comparison(len(result.rows) + result.more, listed)


def same(ours: Result, theirs: Result) -> bool:
    """Return whether two results of the primary are equal. A truncated result equals nothing."""
    if ours.more or theirs.more or ours.columns != theirs.columns:
        return False
    return not _compare_equal(ours, theirs).count


def _compare_equal(primary: Result, replica: Result) -> Comparison:
    ours, theirs = _without_common(primary.rows, replica.rows)
    floating = [
        index for index in range(len(primary.columns)) if any(isinstance(row[index], float) for row in (*ours, *theirs))
    ]
    if floating:
        ours, theirs = _without_close(ours, theirs, floating)
    if not ours and not theirs:
        return Comparison(0)
    keys = [index for index in range(len(primary.columns)) if not any(_numeric(r[index]) for r in (*ours, *theirs))]
    found = _paired(primary.columns, ours, theirs, keys, _close)
    if found is None:
        found = [
            *(Difference(MISSING, primary.columns, primary.columns, row) for row in ours),
            *(Difference(EXTRA, primary.columns, primary.columns, None, row) for row in theirs),
        ]
    return Comparison(len(found), tuple(found[:MAX_LISTED]))


def _without_common(ours: Sequence[Row], theirs: Sequence[Row]) -> tuple[list[Row], list[Row]]:
    """Return the rows that remain on each side after removing their multiset intersection."""
    counts = collections.Counter(_cells(row) for row in theirs)
    left = []
    for row in ours:
        if counts[_cells(row)] > 0:
            counts[_cells(row)] -= 1
        else:
            left.append(row)
    right = []
    for row in theirs:
        if counts[_cells(row)] > 0:
            counts[_cells(row)] -= 1
            right.append(row)
    return left, right


def _without_close(ours: list[Row], theirs: list[Row], floating: list[int]) -> tuple[list[Row], list[Row]]:
    """Remove pairs of rows that differ only by floating point rounding."""

    def key(row: Row) -> Key:
        """Return the part of a row that must match exactly: all but the numbers in floating point columns."""
        return tuple(
            _NUMBER if index in floating and _numeric(value) else cell(value) for index, value in enumerate(row)
        )

    def first(row: Row) -> float:
        return next((float(row[index]) for index in floating if _numeric(row[index])), 0.0)

    groups: dict[Key, list[tuple[float, Row]]] = {}
    for row in theirs:
        groups.setdefault(key(row), []).append((first(row), row))
    for group in groups.values():
        group.sort(key=lambda entry: entry[0])
    left = []
    for row in ours:
        group = groups.get(key(row), [])
        # Search a slightly wider range than _close accepts; _close decides.
        reach = abs(first(row)) * FLOAT_RELATIVE * 2
        index = bisect.bisect_left([number for number, _row in group], first(row) - reach)
        while index < len(group) and group[index][0] <= first(row) + reach:
            if all(_close(a, b) for a, b in zip(row, group[index][1])):
                del group[index]
                break
            index += 1
        else:
            left.append(row)
    return left, [row for group in groups.values() for _number, row in group]


def _compare_near(primary: Result, replica: Result, tolerance: Tolerance) -> Comparison:
    rows = (*primary.rows, *replica.rows)
    numbers = [index for index in range(len(primary.columns)) if _is_numeric_column(row[index] for row in rows)]
    keys = [index for index in range(len(primary.columns)) if index not in numbers]

    def near(ours: Any, theirs: Any) -> bool:
        if all(value is None or _numeric(value) for value in (ours, theirs)):
            return within(ours, theirs, tolerance)
        return cell(ours) == cell(theirs)

    found = _paired(primary.columns, primary.rows, replica.rows, keys, near)
    if found is None:
        why = (
            "cannot pair the rows of the two results: two rows are equal in all non-numeric columns."
            " Add a unique non-numeric column, for example CAST(id AS CHAR)"
        )
        return Comparison(0, incomparable=why, verdict=ERROR)
    return Comparison(len(found), tuple(found[:MAX_LISTED]))


def _is_numeric_column(values: Iterable[Any]) -> bool:
    """Return whether a column contains at least one number and otherwise only NULL."""
    known = [value for value in values if value is not None]
    return bool(known) and all(_numeric(value) for value in known)


def _paired(
    columns: tuple[str, ...],
    ours: Sequence[Row],
    theirs: Sequence[Row],
    keys: Sequence[int],
    alike: Callable[[Any, Any], bool],
) -> Optional[list[Difference]]:
    """Pair rows by the ``keys`` columns and return their differences; ``None`` if the keys are not unique."""
    left, right = _index_by(ours, keys), _index_by(theirs, keys)
    if left is None or right is None:
        return None
    found = []
    for key, row in left.items():
        other = right.get(key)
        if other is None:
            found.append(Difference(MISSING, columns, columns, row))
            continue
        differing = tuple(name for name, a, b in zip(columns, row, other) if not alike(a, b))
        if differing:
            found.append(Difference(VALUE, differing, columns, row, other))
    found += [Difference(EXTRA, columns, columns, None, row) for key, row in right.items() if key not in left]
    return found


def _index_by(rows: Sequence[Row], keys: Sequence[int]) -> Optional[dict[Key, Row]]:
    found = {tuple(cell(row[index]) for index in keys): row for row in rows}
    return found if len(found) == len(rows) else None


# --- rounds ---------------------------------------------------------------------------------------------------------


class AssertionRounds:
    """The state of one assertion on one replica across rounds.

    :ivar verdict: empty until decided.
    :ivar comparison: the latest comparison.
    """

    def __init__(self, assertion: Assertion) -> None:
        self.assertion = assertion
        self.verdict = ""
        self.comparison = Comparison(0)
        self.rounds = 0
        self._mismatches = 0
        self._last_primary: Optional[Result] = None

    def observe(self, primary: Result, replica: Result) -> bool:
        """Compare the primary's result from before the barrier with the replica's result.

        :returns: True if they match or are incomparable. On False, read the primary again and call ``confirm``.
        """
        self.rounds += 1
        self.comparison = compare(self.assertion, primary, replica)
        if self.comparison.incomparable:
            self.verdict = self.comparison.verdict
        elif not self.comparison.count:
            self.verdict = PASS
        return bool(self.verdict)

    def confirm(self, before: Result, replica: Result, after: Result) -> bool:
        """Evaluate a mismatch against a second read of the primary; return whether the verdict is decided."""
        late = compare(self.assertion, after, replica)
        if not late.incomparable and not late.count:
            # The replica had already applied the primary's newer transactions.
            self.verdict = PASS
        elif not same(before, after):
            self._mismatches, self._last_primary = 0, None
        else:
            unchanged = self._last_primary is not None and same(self._last_primary, before)
            self._mismatches = self._mismatches + 1 if unchanged else 1
            self._last_primary = before
            if self._mismatches >= CONFIRMED_BY:
                self.verdict = DIFFERENT
        return bool(self.verdict)


class ZeroRowsState:
    """The state of a ``zero_rows`` assertion on one replica: a violation must appear in every round.

    A replica that commits in a different order can briefly show a state that never existed on the primary.
    """

    def __init__(self, assertion: Assertion) -> None:
        self.assertion = assertion
        self.verdict = ""
        self.comparison = Comparison(0)
        self.rounds = 0

    def observe(self, replica: Result) -> bool:
        """Evaluate one read; return whether the verdict is decided."""
        self.rounds += 1
        found = violations(replica, on_primary=False)
        if found.count:
            self.comparison = found
            if self.rounds >= CONFIRMED_BY:
                self.verdict = DIFFERENT
        else:
            # A violation that disappeared was really seen, so this is not a pass.
            self.verdict = PASS if self.rounds == 1 else UNSTABLE
        return bool(self.verdict)


def describe_verdict(assertion: Assertion, verdict: str, comparison: Comparison) -> str:
    """Return the sentence that explains a verdict."""
    if comparison.incomparable:
        return comparison.incomparable
    many = f"{comparison.count} row{'' if comparison.count == 1 else 's'}"
    if verdict == PASS:
        return ""
    if assertion.expect == ZERO_ROWS:
        if verdict == UNSTABLE:
            return f"{many} returned unexpectedly, gone on recheck"
        return f"{many} returned, none expected" + ("" if comparison.count <= assertion.max_rows else " (or more rows)")
    if verdict == UNSTABLE:
        return f"{many} differed, not confirmed: the result on the primary kept changing"
    if comparison.differences and comparison.differences[0].kind == COLUMNS:
        return "the results have different columns"
    return f"{many} of the result differ" if comparison.count > 1 else "1 row of the result differs"


# --- evidence -------------------------------------------------------------------------------------------------------


def format_difference(difference: Difference, *, reveal: bool, salt: bytes) -> dict[str, Any]:
    """Format a difference for the report: ``{kind, columns, primary, replica}``.

    Each side is a digest of the row or, with ``reveal``, the truncated values by column. The digest is keyed with the
    run's ``salt``: it is stable within a run, and a value such as a balance cannot be recovered by brute force.
    """
    entry: dict[str, Any] = {"kind": difference.kind, "columns": list(difference.columns)}
    for side, row in (("primary", difference.primary), ("replica", difference.replica)):
        if row is None:
            continue
        if difference.kind == COLUMNS:
            entry[side] = [str(name)[:MAX_SHOWN_LENGTH] for name in row]
        elif reveal:
            entry[side] = [{"column": name, "value": _text(value)} for name, value in zip(difference.names, row)]
        else:
            entry[side] = digest(row, salt)
    return entry


def digest(row: Row, salt: bytes) -> str:
    """Return 32 hex digits for a row. Equal rows have equal digests, unless their floats differ by rounding."""
    framed = b""
    for value in row:
        kind, _value = cell(value)
        content = (_exact(value) if kind == _NUMBER else _untruncated(value)).encode("utf-8", "surrogatepass")
        framed += f"{kind}:{len(content)}:".encode() + content
    return hmac.new(salt, framed, hashlib.sha256).hexdigest()[:32]


def _exact(value: Any) -> str:
    return str(fractions.Fraction(value))


def _untruncated(value: Any) -> str:
    return value.hex() if isinstance(value, bytes) else str(value)


def _text(value: Any) -> Optional[str]:
    """Return the truncated value as text; None for NULL."""
    if value is None:
        return None
    return _untruncated(value)[:MAX_SHOWN_LENGTH]
