# SPDX-License-Identifier: BSD-2-Clause
"""Mode ``recent_time``: compare the recently changed rows of one table, selected by a timestamp column.

The window (see ``window``) is read in chunks ordered by timestamp and key, like a whole table: first a checksum per
chunk on both servers, then the rows of chunks that differ. Both servers are queried, so a row is compared if its
timestamp is in the window on either one. That covers changed, missing and extra rows, and rows whose update was lost on
the replica and that still have the old timestamp there. Each such row is rechecked by key, whatever its timestamp is by
then.

Not detected: deletes, changes that leave the timestamp unchanged, and local changes on the replica to rows with an old
timestamp on both servers. Other modes detect these.
"""

from __future__ import annotations

import dataclasses
import datetime
import time
from typing import Callable, Mapping, Optional

from ...errors import HaError
from ...rows.chunks import IntegerKeySplitter
from ...rows.lookup import Bound
from ...server.session import Session
from .. import findings
from ..chunk_compare import ChunkProgress, Limits, ReplicaProgress, WholeTable
from ..findings import TableResult
from ..queries import Table
from .queries import RecentTable
from .time_column import TimeColumn, describe_limitations, span
from .window import SECOND, Window

GLOBAL_ZONE = "@@GLOBAL.time_zone"
_OFFSET = "TIMESTAMPDIFF(SECOND, FROM_UNIXTIME({0}), CONVERT_TZ(FROM_UNIXTIME({0}), '+00:00', {1}))"
_EPOCH = datetime.datetime(1970, 1, 1)


class RecentByTime(WholeTable):
    """The comparison of one table that has a key and a timestamp column, on the primary and its replicas.

    All sessions must be under ``barrier.reading``. The result of ``Window.remember`` is stored per table and replica,
    and is ``finished`` only after a pass, so a lagging replica keeps its window. The other parameters are those of
    ``WholeTable``; ``after`` is valid only for the same window.

    :param window: computed beforehand from the primary's activity.
    :param time_zone: of a DATETIME column, as an offset (``+02:00``) or a name; empty for the primary's time zone.
    """

    mode = findings.RECENT_TIME

    def __init__(
        self,
        table: Table,
        column: TimeColumn,
        window: Window,
        primary: Session,
        replicas: Mapping[str, Session],
        limits: Limits,
        *,
        time_zone: str = "",
        reveal: bool = False,
        after: Bound = None,
        before_range: Callable[[], None] = lambda: None,
        reached: Callable[[ChunkProgress], bool] = lambda reached: False,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        super().__init__(
            table,
            primary,
            replicas,
            limits,
            reveal=reveal,
            after=after,
            before_range=before_range,
            reached=self._step,
            clock=clock,
            sleep=sleep,
        )
        self._plain = table
        self._column = column
        self._window = window
        self._zone = time_zone
        self._on_progress = reached
        self._edges = (window.low, window.high)

    def _compare_chunks(self) -> str:
        if self._column.zoned:
            self._edges = span(*self._edges, self._offsets())
        self._table = RecentTable(self._plain, self._column, *self._edges)
        return super()._compare_chunks()

    def _offsets(self) -> tuple[int, int]:
        """Return the time zone's UTC offset at both ends of the window, in seconds.

        :raises HaError: ``time_zone_unknown``.
        """
        values: list[object] = []
        for edge in self._edges:
            values += [edge // SECOND, edge // SECOND, *([self._zone] if self._zone else [])]
        expression = _OFFSET.format("%s", "%s" if self._zone else GLOBAL_ZONE)
        row = self._query_one(self._primary, (f"SELECT {expression} AS low, {expression} AS high", tuple(values)))
        if row["low"] is None or row["high"] is None:
            # A NULL bound would select no rows on either server, and two empty sets would pass.
            raise HaError(
                "time_zone_unknown",
                f"{self._primary.name} cannot resolve the time zone {self._zone or 'in @@GLOBAL.time_zone'}",
                evidence={"member": self._primary.name, "time_zone": self._zone},
                next_step="Load the time zone tables (mysql_tzinfo_to_sql), or set time_zone to an offset like +02:00.",
            )
        return int(row["low"]), int(row["high"])

    def _counter(self) -> Optional[IntegerKeySplitter]:
        return None

    def _step(self, reached: ChunkProgress) -> bool:
        if reached.upto is not None:
            at = datetime.datetime.fromisoformat(str(reached.upto[0])[:19])
            low, high = self._edges
            seconds = (at - _EPOCH).total_seconds() - low / SECOND
            self._covered = min(max(seconds / max((high - low) / SECOND, 1.0), 0.0), 1.0)
        return self._on_progress(dataclasses.replace(reached, covered=self._covered))

    def _make_result(self, name: str, verdict: str, code: str = "", why: str = "", next_step: str = "") -> TableResult:
        if verdict == findings.PASS and self._window.cut:
            return super()._make_result(
                name,
                findings.SKIPPED,
                "look_back_exceeded",
                f"the window would have to start at {_format_utc(self._window.wanted)}, earlier than look_back allows;"
                f" all rows since {_format_utc(self._window.low)} match. {self._scope}",
                "Look for a long-running transaction, a clock that was set back, or an unresolved difference."
                " Check the table with mode whole, then reset the window:"
                " delete CLUSTER.recent.json in the state directory.",
            )
        return super()._make_result(name, verdict, code, f"{why}. {self._scope}" if why else self._scope, next_step)

    @property
    def _scope(self) -> str:
        return (
            f"[{_format_utc(self._window.low)}, {_format_utc(self._window.high)}): {describe_limitations(self._column)}"
        )

    def _result(self, name: str, replica: ReplicaProgress, stopped: str, seconds: float) -> TableResult:
        result = super()._result(name, replica, stopped, seconds)
        return dataclasses.replace(result, covered=round(result.covered * self._window.covered, 4))


def _format_utc(moment: int) -> str:
    return f"{(_EPOCH + datetime.timedelta(microseconds=moment)).isoformat(timespec='seconds')}Z"
