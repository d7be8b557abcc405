# SPDX-License-Identifier: BSD-2-Clause
"""Map an error raised while reading a table to that table's verdict."""

from __future__ import annotations

from typing import NamedTuple

from ..errors import HaError
from ..mysql_errors import ER
from ..server.session import StatementFailed
from . import findings
from .redaction import redact


class TableVerdict(NamedTuple):
    """A verdict with its code, reason and hint, as in ``findings.TableResult``."""

    verdict: str
    code: str
    why: str
    next_step: str


CHANGED = TableVerdict(
    findings.UNSTABLE, "definition_changed", "the table definition changed during the check", "Run the check again."
)
DROPPED = TableVerdict(findings.PASS, "dropped_meanwhile", "the table was dropped on both servers during the check", "")
AHEAD = TableVerdict(
    findings.UNSTABLE,
    "replica_ahead",
    "rows differ, but the replica has transactions that the primary has not executed, so the result is inconclusive",
    "Do not repair anything. Run playbook status to see whether commits on the primary are waiting for semi-sync"
    " acknowledgements or the primary has changed, then run the check again.",
)
_CHANGED_SINCE = frozenset({ER.BAD_DB, ER.BAD_FIELD, ER.NO_SUCH_TABLE, ER.TABLE_DEF_CHANGED})
"""Unknown database, column or table, or changed definition. Within a snapshot they mean DDL after its start."""
_WRONG_VALUE, _TOO_LARGE = ER.WRONG_VALUE_FOR_TYPE, "'larger than max_allowed_packet'"
"""The error that ``canonical`` triggers on purpose, and the text that the server quotes in it."""


def verdict_for_error(error: Exception, *, exact: bool) -> TableVerdict:
    """Return the verdict for an error.

    :param error: an ``HaError``, or ``lookup.RowLookupError`` for unreadable rows. ``exact``: raised within a snapshot.
    """
    if exact and isinstance(error, StatementFailed) and error.errno in _CHANGED_SINCE:
        return CHANGED
    if isinstance(error, StatementFailed):
        ours = error.errno == _WRONG_VALUE and _TOO_LARGE in error.message
        # Any other quoted text may be a row or key value.
        why = error.message if ours else redact(error.message, error.errno)
        return TableVerdict(findings.ERROR, error.code, why, error.next_step)
    if isinstance(error, HaError):
        return TableVerdict(findings.ERROR, error.code, error.message, error.next_step)
    return TableVerdict(findings.ERROR, "rows_unreadable", str(error), "Run CHECK TABLE on this table.")
