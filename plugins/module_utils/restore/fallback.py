# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether another full backup can succeed where one has failed. Pure."""

from __future__ import annotations

import re
from typing import NamedTuple, Optional, Sequence

from ..backup.manifest import PHYSICAL
from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from .plan import RestorePlan

MAX_LOADS = 3
"""How many backups may fail after their files were found intact. Each such attempt can take hours."""
_FILE_ERRORS = frozenset({"stored_damaged", "stored_unreadable", "stored_key_wrong"})
_LOAD_ERRORS = frozenset(
    {"restore_program_failed", "copy_incomplete", "replay_inexact", "replay_failed", "xa_prepare_missing"}
)
_HOST_SYMPTOMS = re.compile(
    r"no space left|disk (is )?full|table '.*' is full|quota exceeded|(errno|error(?: number)?):? 28\b"
    r"|out of memory|cannot allocate memory|permission denied|read-only file system|too many open files",
    re.IGNORECASE,
)
_KILLED = -9


class Failure(NamedTuple):
    """A failed attempt to restore."""

    plan: RestorePlan
    error: HaError

    @property
    def sentence(self) -> str:
        return f"skipped the full backup {self.plan.full.name}: {self.error.message} [{self.error.code}]"

    @property
    def gtid(self) -> GtidSet:
        """Return the transaction that could not be applied; empty for any other failure."""
        return GtidSet.parse(str(self.error.evidence.get("gtid", "")).replace("ANONYMOUS", ""))


def is_host_error(error: HaError) -> bool:
    """Return whether this host caused the error, for example with a full disk. It says nothing about the backup."""
    return (
        error.code in ("restore_place_unusable", "restore_place_taken")
        or error.evidence.get("exit") == _KILLED
        or _HOST_SYMPTOMS.search(error.message) is not None
    )


def next_plan(
    plans: Sequence[RestorePlan], failures: Sequence[Failure], without: GtidSet = EMPTY
) -> Optional[RestorePlan]:
    """Return the first untried plan that can avoid all failures so far, or None.

    :param without: the transactions that the operator skips. A later one that needs them fails with every backup.
    """
    last = failures[-1]
    if not _may_be_the_backup(last) or (without and last.error.code == "replay_failed"):
        return None
    if sum(each.error.code not in _FILE_ERRORS for each in failures) >= MAX_LOADS:
        return None
    tried = {each.plan.full.name for each in failures}
    return next((plan for plan in plans if plan.full.name not in tried and _avoids(plan, failures)), None)


def _may_be_the_backup(failure: Failure) -> bool:
    error = failure.error
    if is_host_error(error):
        return False
    if error.code == "restore_unreachable":
        return "backup" in error.evidence
    if error.code == "own_server_failed":
        # A dump is loaded into an empty server, whose start does not depend on the backup.
        return failure.plan.full.method in PHYSICAL and error.evidence.get("exit") is not None
    # MySQL waits when the disk is full, so a replay that stalls without an error points at the host.
    stalled = error.code == "replay_failed" and "errno" not in error.evidence
    return error.code in _FILE_ERRORS | _LOAD_ERRORS and not stalled


def _avoids(plan: RestorePlan, failures: Sequence[Failure]) -> bool:
    """Return whether the plan reads no damaged binlog, and replays no transaction that two backups could not apply."""
    for failed, error in failures:
        path = str(error.evidence.get("file", ""))
        # A damaged file that is neither the backup's nor a closed binlog is the open binlog, which every plan ends in.
        in_binlog = error.code in _FILE_ERRORS and f"/{failed.full.name}/" not in path
        if in_binlog and (_reads(plan, path) or not _reads(failed, path)):
            return False
    stuck = [each.gtid for each in failures if each.gtid and each.error.code == "replay_failed"]
    return all(gtid <= plan.full.gtids for gtid in stuck if stuck.count(gtid) > 1)


def _reads(plan: RestorePlan, path: str) -> bool:
    return any(path.endswith(f"/{each.entry.epoch}/{each.entry.stored}") for each in plan.files if each.entry)


def final_error(failures: Sequence[Failure]) -> HaError:
    """Return the last error, with the backups that failed before it."""
    *earlier, (plan, error) = failures
    if not earlier:
        return error
    return HaError(
        error.code,
        f"{plan.full.name}: {error.message}; before that, {'; '.join(each.sentence for each in earlier)}",
        evidence={**error.evidence, "skipped": [{"backup": e.plan.full.name, **e.error.as_result()} for e in earlier]},
        next_step=error.next_step,
    )
