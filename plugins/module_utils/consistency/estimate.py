# SPDX-License-Identifier: BSD-2-Clause
"""Estimate the time that a run has left, from the numbers of tables and rows. Pure."""

from __future__ import annotations

from typing import Callable, Mapping, Optional

from ..binlog.statement_names import TableName
from ..units import format_progress

_ROWS_PER_TABLE = 3000
"""Comparing an empty table takes about as long as comparing this many rows."""


class Estimate:
    def __init__(self, rows: Mapping[TableName, int], clock: Callable[[], float]) -> None:
        self._rows, self._clock = rows, clock
        self._total = sum(rows.values()) + _ROWS_PER_TABLE * len(rows)
        self._done = self._earlier = 0
        self._since: Optional[float] = None
        self.last = ""

    def start(self, resumed_rows: int) -> None:
        """Start the clock, unless it is running. All that is done so far came from a checkpoint."""
        if self._since is None:
            self._since, self._earlier = self._clock(), self._done + resumed_rows

    def passed(self, named: TableName) -> None:
        self._done += self._rows[named] + _ROWS_PER_TABLE

    def text(self, rows: int = 0) -> str:
        """Return the end of a progress line. ``rows``: those compared of the current table."""
        if self._since is not None:
            seconds = self._clock() - self._since
            found = format_progress(self._done + rows, self._total, seconds, earlier=self._earlier)
            self.last = f"; in all{found}" if found and rows else found
        return self.last
