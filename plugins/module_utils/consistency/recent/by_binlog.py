# SPDX-License-Identifier: BSD-2-Clause
"""Mode ``recent_binlog``: compare, row by row, the rows of one table that the binlog shows as changed.

The keys come from the binlog files (``touched``), so finding them puts no load on the servers, and deletes are
detected. Local changes on a replica to rows that are not in the binlog are not detected.
"""

from __future__ import annotations

import functools
import time
from typing import Callable, Iterable, Iterator, Mapping

from ...server.session import Session
from .. import findings
from ..chunk_compare import Limits, WholeTable
from ..queries import Key, Table
from ..recheck import BATCH


class RecentByBinlog(WholeTable):
    """The comparison of the changed rows of one table with a key, on the primary and its replicas.

    :param keys: the distinct keys of the rows, with columns in the order of the table's key. ``number``: their count.
    """

    mode = findings.RECENT_BINLOG

    def __init__(
        self,
        table: Table,
        keys: Iterable[Key],
        number: int,
        primary: Session,
        replicas: Mapping[str, Session],
        limits: Limits,
        *,
        reveal: bool = False,
        before_range: Callable[[], None] = lambda: None,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        super().__init__(
            table, primary, replicas, limits, reveal=reveal, before_range=before_range, clock=clock, sleep=sleep
        )
        self._keys = keys
        self._number = number

    def _compare_chunks(self) -> str:
        for batch in _batches(self._keys):
            if self._clock() >= self._limits.until:
                return "the time limit of the run was reached"
            if all(self._is_finished(replica) for replica in self._replicas.values()):
                return "stopped early: too many differences (max_differences)"
            self._before_range()
            for replica in self._replicas.values():
                if not self._is_finished(replica):
                    self._guarded(replica, functools.partial(replica.recheck.add, batch))
            self._rows += len(batch)
            self._covered = self._rows / max(self._number, 1)
        self._covered = 1.0
        return ""


def _batches(keys: Iterable[Key]) -> Iterator[list[Key]]:
    batch: list[Key] = []
    for key in keys:
        batch.append(key)
        if len(batch) >= BATCH:
            yield batch
            batch = []
    if batch:
        yield batch
