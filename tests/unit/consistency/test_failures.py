# SPDX-License-Identifier: GPL-3.0-or-later
"""The verdict for an error, inside and outside a snapshot."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.failures import CHANGED, verdict_for_error
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import canonical
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import RowLookupError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column


def failed(errno: int) -> StatementFailed:
    return StatementFailed("sql_error", "it said no", errno=errno, next_step="look")


# The errors of 9.7 for a SELECT after DDL within a snapshot: DROP DATABASE; DROP or RENAME COLUMN; DROP TABLE; TRUNCATE
# or another ALTER.
@pytest.mark.parametrize("errno", [1049, 1054, 1146, 1412])
def test_ddl_error_in_snapshot_means_definition_changed(errno: int) -> None:
    assert verdict_for_error(failed(errno), exact=True) == CHANGED
    assert verdict_for_error(failed(errno), exact=False) == ("error", "sql_error", "it said no", "look")


@pytest.mark.parametrize("error", [failed(1142), failed(0), HaError("sql_error", "it said no", next_step="look")])
def test_other_error_in_snapshot_is_an_error(error: HaError) -> None:
    assert verdict_for_error(error, exact=True) == ("error", "sql_error", "it said no", "look")


def test_quoted_row_value_is_redacted() -> None:
    """The error for a key with invalid characters quotes that key."""
    said = StatementFailed("sql_error", "r1: Invalid utf8mb4 character string: '\\xFFcanary' (1300)", errno=1300)
    for exact in (True, False):
        assert verdict_for_error(said, exact=exact).why == "r1: Invalid utf8mb4 character string: '...' (1300)"
    gone = StatementFailed("sql_error", "r1: Table 'bank.customer' doesn't exist (1146)", errno=1146)
    assert verdict_for_error(gone, exact=False).why == gone.message


def test_deliberate_max_allowed_packet_error_is_not_redacted() -> None:
    quoted = "'larger than max_allowed_packet'"
    assert f"BIN_TO_UUID({quoted})" in canonical.digest([column("c")])
    text = f"r1: Incorrect string value: {quoted} for function bin_to_uuid (1411)"
    ours = StatementFailed("sql_error", text, errno=1411)
    assert verdict_for_error(ours, exact=True).why == ours.message
    theirs = StatementFailed("sql_error", "r1: 'larger than max_allowed_packet' (1300)", errno=1300)
    assert verdict_for_error(theirs, exact=True).why == "r1: '...' (1300)"


def test_unreadable_rows_are_an_error() -> None:
    said = verdict_for_error(RowLookupError("two rows have the same key"), exact=False)
    assert (said.verdict, said.code, said.why) == ("error", "rows_unreadable", "two rows have the same key")
