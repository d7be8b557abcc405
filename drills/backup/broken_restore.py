"""Run a job of ``harness/backup_job.py`` with an injected defect.

Usage, in the directory of that file: ``python3 broken_restore.py MUTANT FILE``.
"""

from __future__ import annotations

import runpy
import sys
from collections.abc import Mapping
from typing import Any, NamedTuple
from unittest import mock

_LIBRARY = "ansible_collections.lossless.mysql_ha.plugins.module_utils"


class Mutant(NamedTuple):
    """The case that must detect the defect, the patch target in module_utils, and its replacement."""

    case: str
    name: str
    instead: Any


def _whole_seconds(event: Any) -> int:
    return int(event.original_commit_timestamp) // 1_000_000 * 1_000_000


def _metadata_too_soon(copy: Any) -> Any:
    return {} if copy.exists() else None


def _no_errant_gtids(_sets: Any) -> Any:
    return sys.modules[f"{_LIBRARY}.gtid"].EMPTY


MUTANTS: Mapping[str, Mutant] = {
    "whole_seconds": Mutant("same_second", "restore.target.committed_at", _whole_seconds),
    "nothing_left_out": Mutant("left_out", "restore.replay.skip_transactions", mock.Mock()),
    "gap_unseen": Mutant("gap", "restore.plan._reaches", mock.Mock(return_value=True)),
    "surplus_replayed": Mutant("failover", "backup.coverage.union_of", _no_errant_gtids),
    "hole_unseen": Mutant(
        "seeded", "backup.coverage._History.path", lambda history, _held, first: range(first, len(history.files))
    ),
    "ends_at_restart": Mutant("upgrade", "backup.coverage._History.path", lambda _history, _held, number: [number]),
    "unchecked": Mutant("flipped_bit", "restore.backup_files.BackupFiles._require", mock.Mock()),
    "half_counts": Mutant("killed", "restore.instance.RestoredCopy.metadata", _metadata_too_soon),
    "room_unasked": Mutant("disk_small", "backup.disk_space.DiskSpace.free", lambda _space: 1 << 50),
    "mydumper_believed": Mutant("odd", "backup.full.fallback_dump.COLUMNS_LOST_BY_MYDUMPER", "FALSE"),
}


if __name__ == "__main__":
    _mutant = MUTANTS[sys.argv.pop(1)]
    with mock.patch(f"{_LIBRARY}.{_mutant.name}", _mutant.instead):
        runpy.run_module("backup_job", run_name="__main__")
