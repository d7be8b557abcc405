# SPDX-License-Identifier: BSD-2-Clause
"""Reports withdrawn proofs in the history, the failover journal and the after hooks.

The old primary's host records a withdrawal on the primary (``topology/withdrawal.py``). The status is built from the
history, so the alert outlasts a restart of the manager and an outage of the cluster.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import dataclasses
import math
import time
from typing import Any, Callable, Optional, Sequence

from ..errors import HaError
from ..files.journal import amend_report
from ..server.state import WITHDRAWN, TermRow
from ..services.service_log import ERROR, WARNING
from ..topology.observe import Members
from ..topology.withdrawal import Withdrawal
from ..topology.withdrawal_queries import read_withdrawals
from . import readiness
from .config import ClusterConfig
from .history import KEEP, History
from .policy import PROVEN, WITHDRAWAL
from .recover import Cause, entry
from .view import View

TIMEOUT = 2.0
EVERY, EVERY_WHEN_EXPECTED = 300.0, 5.0
"""Seconds between two queries; the latter while an old primary is not back in service or a loss is not accepted."""

Read = Callable[[ClusterConfig, str], Sequence[Withdrawal]]


def read_from_primary(config: ClusterConfig, primary: str) -> Sequence[Withdrawal]:
    with contextlib.closing(Members(config.members, config.login, connect_within=TIMEOUT)) as pool:
        return read_withdrawals(pool.session(primary), within=TIMEOUT)


def _awaits_a_member(term: TermRow) -> bool:
    return any(not (m.acknowledges or m.read_replica or m.server_uuid == term.primary_uuid) for m in term.members)


@dataclasses.dataclass
class _Schedule:
    due: float = -math.inf
    revision: int = 0
    running: Optional[concurrent.futures.Future[None]] = None


class Withdrawals:
    """Queries the primaries in one thread. The main loop calls ``tick``, which never blocks.

    :param notify: runs the after hooks for a history entry.
    """

    def __init__(
        self,
        history: History,
        journal_directory: str,
        notify: Callable[[ClusterConfig, dict[str, Any]], None],
        log: Callable[[int, str], None],
        *,
        read: Read,
        clock: Callable[[], float] = time.monotonic,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self._history = history
        self._journal_directory = journal_directory
        self._notify = notify
        self._log = log
        self._read = read
        self._clock = clock
        self._wall = wall
        self._schedules: dict[str, _Schedule] = {}
        self._worker = concurrent.futures.ThreadPoolExecutor(1, "withdrawals")

    def tick(self, view: View) -> Optional[concurrent.futures.Future[None]]:
        """Start a query if one is due, and return it."""
        term, schedule = view.watched.term, self._schedules.setdefault(view.config.name, _Schedule())
        if term is None or (term.revision == schedule.revision and self._clock() < schedule.due):
            return None
        busy = schedule.running is not None and not schedule.running.done()
        if busy or not readiness.is_reachable(view.watched, view.verdict.primary):
            return None
        schedule.revision, schedule.due = term.revision, self._clock() + EVERY_WHEN_EXPECTED
        schedule.running = self._worker.submit(self._check, view.config, view.verdict.primary, term, schedule)
        return schedule.running

    def close(self) -> None:
        self._worker.shutdown(wait=True, cancel_futures=True)

    def _check(self, config: ClusterConfig, primary: str, term: TermRow, schedule: _Schedule) -> None:
        try:
            self.record(config, self._read(config, primary))
        except HaError as error:
            self._log(WARNING, f"{config.name}: cannot check for withdrawn proofs: {error}")
            return
        if not _awaits_a_member(term) and not self._history.open_withdrawals(config.name):
            schedule.due = self._clock() + EVERY

    def record(self, config: ClusterConfig, found: Sequence[Withdrawal]) -> None:
        """Bring the history up to date with the primary's rows."""
        entries = self._history.entries(config.name, 2 * KEEP)
        known = {(e["old_primary_uuid"], e["old_term"]): e for e in entries if e["trigger"] == WITHDRAWAL}
        for each in found:
            recorded = known.pop((each.server_uuid, each.old_term), None)
            failovers = [e["id"] for e in entries if (e.get("old_term"), e.get("zero_loss")) == (each.old_term, PROVEN)]
            for failover in failovers:
                self._history.remember(failover, zero_loss=WITHDRAWN)
            if recorded is None and (failovers or not each.given_up):
                self._report(config, each)
            elif recorded is not None and recorded["withdrawal"] != each.as_result():
                self._history.remember(recorded["id"], **_fields(each))
        # The row is gone after a restore, or after a clone by an earlier release.
        for gone in known.values():
            if not gone["withdrawal"]["given_up"]:
                ended = {**gone["withdrawal"], "given_up": True, "next_step": ""}
                self._history.remember(gone["id"], withdrawal=ended, next_step="")

    def _report(self, config: ClusterConfig, withdrawal: Withdrawal) -> None:
        self._log(ERROR, f"{config.name}: DATA LOSS: {withdrawal.message}")
        now = self._wall()
        cause = Cause(old_primary=withdrawal.member, old_primary_uuid=withdrawal.server_uuid, term=withdrawal.old_term)
        recorded = entry(config, cause, WITHDRAWAL, WITHDRAWN, now)
        recorded.update(_fields(withdrawal), ended_at=now, zero_loss=WITHDRAWN, run_id=withdrawal.run_id)
        try:
            recorded["journal"] = amend_report(
                self._journal_directory, config.name, withdrawal.run_id, WITHDRAWN, withdrawal.message
            )
        except HaError as error:
            self._log(ERROR, f"{config.name}: the failover's report still says proven: {error}")
        self._history.remember(recorded["id"], **recorded)
        self._notify(config, recorded)


def _fields(withdrawal: Withdrawal) -> dict[str, Any]:
    result = withdrawal.as_result()
    return {
        "withdrawal": result,
        "reasons": [withdrawal.message],
        "codes": [withdrawal.as_reason().code],
        "next_step": result["next_step"],
    }
