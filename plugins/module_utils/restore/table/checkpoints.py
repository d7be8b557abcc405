# SPDX-License-Identifier: BSD-2-Clause
"""JSON checkpoints of long tasks. A task runs in several module calls, each resuming from a checkpoint. Pure.

The fields of these classes are the keys of the module option ``under_way``.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, TypeVar

from ...rows.lookup import Bound
from ...units import format_size


@dataclasses.dataclass
class Checkpoint:
    """Base checkpoint. ``after``: the key after which to resume; ``done``: the task has finished."""

    after: Bound = None
    rows: int = 0
    done: bool = False


@dataclasses.dataclass
class TransferCheckpoint(Checkpoint):
    """Checkpoint of a transfer to the primary or to a file. ``size``: bytes sent or written."""

    size: int = 0

    @property
    def line(self) -> str:
        return f"{self.rows} rows, {format_size(self.size)}"


@dataclasses.dataclass
class MergeCheckpoint(Checkpoint):
    """Checkpoint of a merge.

    ``rows``: rows examined. ``inserted``: rows that were missing. ``waiting``: this pass deferred rows until their
    parents are inserted. ``earlier``: rows inserted before this pass.
    """

    inserted: int = 0
    waiting: bool = False
    earlier: int = 0

    @property
    def line(self) -> str:
        return f"merging: {self.inserted} rows inserted, {self.rows} examined"


ONLY_RESTORED, ONLY_LIVE, DIFFERENT = "only_restored", "only_live", "different"


@dataclasses.dataclass
class CompareCheckpoint(Checkpoint):
    """Checkpoint and result of a comparison.

    ``restored``, ``live``: row counts. ``examples``: a few keys for each kind of difference. ``by_rows``: the rows
    could be compared, not just counted. ``second``: in the second pass, which finds rows that are only in the live
    table.
    """

    restored: int = 0
    live: int = 0
    only_restored: int = 0
    only_live: int = 0
    different: int = 0
    by_rows: bool = True
    second: bool = False
    examples: dict[str, list[str]] = dataclasses.field(default_factory=dict)

    @property
    def line(self) -> str:
        return f"comparing: {self.restored} rows of the restored table, {self.live} of the live table"

    @property
    def same(self) -> int:
        return self.restored - self.only_restored - self.different


W = TypeVar("W", bound=Checkpoint)


def dump_checkpoint(checkpoint: Checkpoint) -> dict[str, Any]:
    data = dataclasses.asdict(checkpoint)
    if checkpoint.after is not None:
        data["after"] = [{"hex": value.hex()} if isinstance(value, bytes) else value for value in checkpoint.after]
    return data


def load_checkpoint(kind: type[W], data: Optional[Mapping[str, Any]]) -> W:
    if not data:
        return kind()
    known = {field.name: data[field.name] for field in dataclasses.fields(kind)}
    after = known["after"]
    if after is not None:
        known["after"] = tuple(bytes.fromhex(each["hex"]) if isinstance(each, dict) else each for each in after)
    return kind(**known)
