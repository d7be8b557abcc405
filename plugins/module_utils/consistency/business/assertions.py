# SPDX-License-Identifier: BSD-2-Clause
"""Parse and validate business assertions, reporting all errors at once. Pure.

An assertion is a read-only statement plus an expectation about its result: equal on both servers, no rows, or numbers
within a tolerance. The caller loads the YAML or JSON and passes in the list of mappings.
"""

from __future__ import annotations

import dataclasses
import decimal
import difflib
import math
import re
import unicodedata
from typing import Any, Iterator, Mapping, Optional

from ...refusal import Reason, Refusal
from ...units import parse_duration
from . import read_only_sql

EQUAL, ZERO_ROWS, TOLERANCE = "equal", "zero_rows", "tolerance"
EXPECTATIONS = (EQUAL, ZERO_ROWS, TOLERANCE)

CRITICAL, WARNING, INFO = "critical", "warning", "info"
SEVERITIES = (CRITICAL, WARNING, INFO)

KEYS = ("name", "sql", "sql_primary", "sql_replica", "expect", "tolerance", "severity", "timeout", "max_rows")

MAX_NAME_LENGTH = 100
MAX_TIMEOUT = 3600
MAX_ROWS = 100_000
MAX_ASSERTIONS = 1000

_AMOUNT = re.compile(r"(?P<number>[0-9]+(?:\.[0-9]+)?)\s*(?P<percent>%?)")


@dataclasses.dataclass(frozen=True)
class Tolerance:
    """The allowed difference between two numbers. Exactly one field is set, and it is greater than zero.

    :param percent: relative to the primary's value.
    """

    absolute: Optional[decimal.Decimal] = None
    percent: Optional[decimal.Decimal] = None


@dataclasses.dataclass(frozen=True)
class Assertion:
    """A validated assertion.

    :param sql_primary: the statement for the primary; ``sql_replica``: for the replicas. Usually identical.
    :param expect: one of ``EXPECTATIONS``; ``TOLERANCE`` requires ``tolerance``.
    :param timeout: seconds for each execution of the statement.
    :param max_rows: a result with more rows is not compared.
    """

    name: str
    sql_primary: str
    sql_replica: str
    expect: str
    severity: str = CRITICAL
    timeout: float = 30.0
    max_rows: int = 1000
    tolerance: Optional[Tolerance] = None


def parse(entries: Any) -> tuple[Assertion, ...]:
    """Parse a list of mappings into assertions, keeping their order.

    :raises HaError: ``assertions_empty``, ``assertion_invalid``, ``assertion_not_a_read``. The message and the evidence
        list every problem.
    """
    if not isinstance(entries, (list, tuple)) or not entries:
        raise Refusal.of((_empty(entries),)).as_error()
    reasons: list[Reason] = []
    found: list[Assertion] = []
    if len(entries) > MAX_ASSERTIONS:
        reasons.append(_reason("the list", "", f"more than {MAX_ASSERTIONS} assertions"))
    names: dict[str, int] = {}
    for number, given in enumerate(entries[:MAX_ASSERTIONS], 1):
        entry = {key: _normalize(key, value) for key, value in given.items()} if isinstance(given, Mapping) else given
        label = _label(entry, number)
        if not isinstance(entry, Mapping):
            reasons.append(_reason(label, "", "must be a mapping"))
            continue
        problems = [*_validate_entry(entry, label)]
        name = entry.get("name")
        if isinstance(name, str):
            first = names.setdefault(name.strip(), number)
            if first != number:
                problems.append(_reason(label, "name", f"assertion number {first} has the same name"))
        reasons += problems
        if not problems:
            found.append(_assertion(entry))
    if reasons:
        raise Refusal.of(reasons).as_error()
    return tuple(found)


def _normalize(key: Any, value: Any) -> Any:
    """Convert the usual spellings of a value. Anything else is returned for the validation to report."""
    if not isinstance(value, str):
        return value
    text = value.lstrip("\ufeff")
    if key == "name":
        return "".join(" " if unicodedata.category(each) == "Zs" else each for each in text)
    if key in ("expect", "severity"):
        word = re.sub("[- ]", "_", text.strip().lower())
        return word if word in (*EXPECTATIONS, *SEVERITIES) else text
    if key == "timeout":
        return parse_duration(text) or text
    if key == "max_rows" and re.fullmatch("[0-9]{1,9}", text.strip()):
        return int(text)
    return text


def _empty(entries: Any) -> Reason:
    what = "is empty" if isinstance(entries, (list, tuple)) else f"is not a list (got {type(entries).__name__})"
    return Reason(
        "assertions_empty",
        f"cannot run mode business: assertions {what}, so nothing would be checked",
        next_step="Add at least one entry to assertions, or remove business from modes.",
    )


def _label(entry: Any, number: int) -> str:
    name = entry.get("name") if isinstance(entry, Mapping) else None
    if isinstance(name, str) and name.strip():
        return f"assertion {name.strip()[:MAX_NAME_LENGTH]!r}"
    return f"assertion number {number}"


def _reason(label: str, key: str, why: str) -> Reason:
    return Reason(
        "assertion_invalid",
        f"{label}: {f'{key}: ' if key else ''}{why}",
        {"assertion": label, "key": key},
        "Fix the listed assertions. docs/consistency-assertions.md describes each key.",
    )


def _not_a_read(label: str, key: str, why: str) -> Reason:
    return Reason(
        "assertion_not_a_read",
        f"{label}: {key}: {why}",
        {"assertion": label, "key": key},
        "Use a single read-only statement. docs/consistency-assertions.md lists what is allowed.",
    )


def _validate_entry(entry: Mapping[Any, Any], label: str) -> Iterator[Reason]:
    unknown = sorted(str(key) for key in entry if key not in KEYS)
    for key in unknown:
        nearest = "".join(f" (did you mean {name}?)" for name in difflib.get_close_matches(key.lower(), KEYS, 1))
        yield _reason(label, key, f"unknown key{nearest}; valid keys are {', '.join(KEYS)}")
    for key, why in (
        ("name", _validate_name(entry.get("name"))),
        ("expect", _validate_choice(entry.get("expect"), EXPECTATIONS)),
        ("severity", _validate_choice(entry.get("severity", CRITICAL), SEVERITIES)),
        ("timeout", _validate_timeout(entry.get("timeout", 30))),
        ("max_rows", _validate_max_rows(entry.get("max_rows", 1))),
        ("tolerance", _validate_tolerance(entry)),
    ):
        if why:
            shown = key != "name" and why.startswith("must be")
            yield _reason(label, key, f"{why}, not {entry[key]!r:.100}" if shown else why)
    yield from _validate_statements(entry, label)


def _validate_statements(entry: Mapping[Any, Any], label: str) -> Iterator[Reason]:
    given = [key for key in ("sql", "sql_primary", "sql_replica") if key in entry]
    if given not in (["sql"], ["sql_primary", "sql_replica"]):
        yield _reason(label, "sql", "set either sql, or both sql_primary and sql_replica")
    for key in given:
        sql = entry[key]
        if not isinstance(sql, str):
            yield _reason(label, key, f"must be a string, not {type(sql).__name__}")
        elif not sql.strip():
            yield _reason(label, key, "is empty")
        else:
            for why in read_only_sql.problems(sql, comparable=entry.get("expect") != ZERO_ROWS):
                yield _not_a_read(label, key, why)


def _validate_name(value: Any) -> str:
    if value is None:
        return "is missing"
    if not isinstance(value, str):
        return f"must be a string, not {type(value).__name__} (put it in quotes)"
    if not value.strip():
        return "is empty"
    if len(value.strip()) > MAX_NAME_LENGTH:
        return f"is longer than {MAX_NAME_LENGTH} characters"
    return "" if value.strip().isprintable() else "contains characters that cannot be printed"


def _validate_choice(value: Any, choices: tuple[str, ...]) -> str:
    if value is None:
        return f"is missing; use one of {', '.join(choices)}"
    if not isinstance(value, str) or value not in choices:
        return f"must be one of {', '.join(choices)}"
    return ""


def _is_number(value: Any) -> bool:
    """Return whether the value is a number. A YAML boolean is not."""
    return isinstance(value, (int, float)) and not isinstance(value, bool)


def _validate_timeout(value: Any) -> str:
    if not _is_number(value) or not 0 < value <= MAX_TIMEOUT:
        return f"must be a number of seconds above 0 and up to {MAX_TIMEOUT}"
    return ""


def _validate_max_rows(value: Any) -> str:
    if not isinstance(value, int) or isinstance(value, bool) or not 1 <= value <= MAX_ROWS:
        return f"must be an integer from 1 to {MAX_ROWS}"
    return ""


def _validate_tolerance(entry: Mapping[Any, Any]) -> str:
    if entry.get("expect") != TOLERANCE:
        return "is only valid with expect: tolerance" if "tolerance" in entry else ""
    if "tolerance" not in entry:
        return "is missing: expect: tolerance requires it"
    return "" if _tolerance(entry["tolerance"]) else 'must be a number above 0, or a percentage such as "0.5%"'


def _tolerance(value: Any) -> Optional[Tolerance]:
    """Parse ``5``, ``0.01``, ``"0.01"`` or ``"0.5%"``; return ``None`` for anything else."""
    if _is_number(value):
        # 0.01 in YAML means exactly 0.01, not the nearest binary fraction.
        amount = decimal.Decimal(repr(value)) if isinstance(value, int) or math.isfinite(value) else decimal.Decimal(0)
        return Tolerance(absolute=amount) if amount > 0 else None
    found = _AMOUNT.fullmatch(value.strip()) if isinstance(value, str) else None
    if found is None or not decimal.Decimal(found["number"]):
        return None
    amount = decimal.Decimal(found["number"])
    return Tolerance(percent=amount) if found["percent"] else Tolerance(absolute=amount)


def _assertion(entry: Mapping[Any, Any]) -> Assertion:
    defaults = {field.name: field.default for field in dataclasses.fields(Assertion)}
    return Assertion(
        name=entry["name"].strip(),
        sql_primary=entry.get("sql", entry.get("sql_primary")).strip(),
        sql_replica=entry.get("sql", entry.get("sql_replica")).strip(),
        expect=entry["expect"],
        severity=entry.get("severity", CRITICAL),
        timeout=float(entry.get("timeout", defaults["timeout"])),
        max_rows=entry.get("max_rows", defaults["max_rows"]),
        tolerance=_tolerance(entry.get("tolerance")) if entry["expect"] == TOLERANCE else None,
    )
