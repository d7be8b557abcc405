# SPDX-License-Identifier: BSD-2-Clause
"""The checkpoint of a comparison or a merge of a selection. Its fields are the keys of ``under_way``. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

from ...binlog.statement_names import TableName
from ..table.checkpoints import CompareCheckpoint, load_checkpoint

COMPARING, MERGING, RECOMPARING = "comparing", "merging", "recomparing"


@dataclasses.dataclass
class Progress:
    """Progress over all tables.

    :param current: the checkpoint of the table in progress.
    :param compared: for each table compared so far, in the snapshot's order, its result; None if it is not staged.
    :param steps: the remaining steps of a merge, each a kind and a list of tables.
    :param position: the number of finished tables of the first step.
    :param inserted: rows inserted by the merge. ``published``: missing tables that it made live.
    :param lines: remarks for the summary.
    """

    phase: str = COMPARING
    changed: bool = False
    current: Optional[dict[str, Any]] = None
    compared: list[Optional[dict[str, Any]]] = dataclasses.field(default_factory=list)
    steps: list[Any] = dataclasses.field(default_factory=list)
    position: int = 0
    inserted: int = 0
    published: int = 0
    created: int = 0
    lines: list[str] = dataclasses.field(default_factory=list)

    @classmethod
    def load(cls, saved: Optional[Mapping[str, Any]]) -> Progress:
        return cls(**(saved or {}))

    def results(self, tables: list[TableName]) -> dict[TableName, CompareCheckpoint]:
        """Return the comparison of each staged table. ``tables``: all tables of the snapshot."""
        return {name: load_checkpoint(CompareCheckpoint, each) for name, each in zip(tables, self.compared) if each}


def may_lack_rows(found: CompareCheckpoint) -> bool:
    """Return whether a live table lacks restored rows, or could not be compared by rows."""
    return bool(found.only_restored or (found.restored and not found.by_rows))
