# SPDX-License-Identifier: BSD-2-Clause
"""Check a proven failover against its old primary's files, and withdraw the proof if they contradict it."""

from __future__ import annotations

import contextlib
import dataclasses
import os
from typing import Callable, Iterator, Optional, Sequence

from ..binlog.archive import LOG_NAME
from ..binlog.files import BinlogFile
from ..binlog.transactions import Transaction
from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..refusal import Reason, Refusal
from ..server.state import TO_BE_CLONED, Rejoin
from ..topology.withdrawal import Withdrawal
from . import record, stopped_server
from .evidence import Evidence, dropped_commits, find_evidence
from .plan import NewPrimary, NothingToRewind, RewindPlan, StoppedServer, plan_rewind
from .rewind import ArchiveSettings, archive_transactions
from .stopped_server import ServerPaths


@dataclasses.dataclass(frozen=True)
class Finding:
    """The result of checking a proven failover against the old primary's files.

    :param withdrawal: set if the proof is false.
    :param doubts: why clients may have received OK for a dropped transaction, although the proof was not refuted.
    :param unacknowledged: the server's own transactions that the proof shows to be unacknowledged. It is empty if there
        is a withdrawal or a doubt.
    """

    withdrawal: Optional[Withdrawal] = None
    doubts: tuple[Reason, ...] = ()
    unacknowledged: GtidSet = EMPTY

    @property
    def lost(self) -> GtidSet:
        """Return the transactions that an operator has yet to give up."""
        return GtidSet.parse(self.withdrawal.gtids) if self.withdrawal and not self.withdrawal.given_up else EMPTY


@dataclasses.dataclass(frozen=True)
class ProofCheck:
    """The check of one server, on its own host. It can be repeated: the evidence stays in the files until a clone.

    :param announce: writes a row on the primary. None for check mode, which writes no archive either.
    """

    name: str
    server_uuid: str
    new_primary: NewPrimary
    paths: ServerPaths
    archive_settings: ArchiveSettings
    now: float
    announce: Optional[Callable[[Rejoin], None]]

    def plan_rewind(self, stopped: StoppedServer) -> RewindPlan:
        """Plan the rewind of a stopped server, unless its binlog contradicts the proof. Raises like ``run``."""
        plan = plan_rewind(stopped, self.new_primary)
        withdrawal = None if isinstance(plan, NothingToRewind) else self.run(stopped=stopped).withdrawal
        return plan if withdrawal is None else Refusal((withdrawal.as_reason(),))

    def run(self, *, stopped: Optional[StoppedServer] = None, executed: GtidSet = EMPTY) -> Finding:
        """Look for evidence. If there is any, archive the dropped transactions and record the withdrawal.

        :param stopped: the server's files, if it is stopped. :param executed: its GTIDs, if it is running.
        :raises HaError: the binlog cannot be read, or the primary cannot be written to.
        """
        before, kept = self.new_primary.before, self.new_primary.executed
        if before is None:
            return Finding()
        known = next((each for each in self.new_primary.withdrawals if each.old_term == before.term), None)
        if known is not None and (known.archive or known.given_up):
            return Finding(known)
        if not self.new_primary.all_proven or (stopped is None and not executed.of([self.server_uuid]) - kept):
            return Finding(known)
        if stopped is not None and stopped.tail.previous - kept:
            return Finding(known)  # it cannot be rewound, and reading further back would delay the start
        rewind = None if stopped else self._rewind_since(before.term)
        files = stopped or stopped_server.read(self.paths, kept)
        rewound = _read_archived(rewind.archive) if rewind else ()
        tails = (*stopped_server.read_earlier_tails(self.paths, files.tail, kept), files.tail)
        found = find_evidence(self.server_uuid, tails, kept, executed=executed, rewound=rewound)
        if not found.acknowledged:
            doubts = tuple(_doubts(found))
            return Finding(known, doubts, EMPTY if known or doubts else dropped_commits(self.server_uuid, tails, kept))
        archive = rewind.archive if rewind else self._archive(found.dropped)
        withdrawal = Withdrawal(self.name, self.server_uuid, before.term, str(found.dropped), archive, found.sentence)
        self._record(withdrawal)
        return Finding(withdrawal)

    def give_up(self, withdrawal: Optional[Withdrawal]) -> None:
        """Record that an operator has accepted the loss, if there is one."""
        if self.announce is not None and withdrawal is not None and not withdrawal.given_up:
            self.announce(dataclasses.replace(withdrawal, given_up=True).as_row())

    def _rewind_since(self, term: int) -> Optional[record.Record]:
        found = record.read(self.archive_settings.records)
        if found is None or not found.pending or found.server_uuid != self.server_uuid:
            return None
        return found if found.term > term else None

    def _archive(self, gtids: GtidSet) -> str:
        """Return the archive's path. A failure must not hide the loss; a rejoin archives again, and reports it."""
        with contextlib.suppress(HaError):
            apply = self.announce is not None
            return archive_transactions(gtids, self.paths, self.archive_settings, now=self.now, apply=apply)
        return ""

    def _record(self, withdrawal: Withdrawal) -> None:
        """Write the withdrawal, after the ordinary row that must be this server's newest."""
        if self.announce is not None:
            row, term = withdrawal.as_row(), self.new_primary.term.term
            why = "the zero-loss proof is withdrawn: an operator must give these transactions up first"
            self.announce(dataclasses.replace(row, term=term, state=TO_BE_CLONED, detail=why))
            self.announce(row)


def _read_archived(directory: str) -> Sequence[Transaction]:
    with BinlogFile.open(os.path.join(directory, LOG_NAME)) as file:
        return tuple(file.transactions())


def _doubts(found: Evidence) -> Iterator[Reason]:
    if found.released:
        yield Reason(
            "commits_released",
            f"mysqld completed {found.released} in a shutdown or while it ran: a client that was still connected"
            " received OK",
            {"gtids": str(found.released)},
            "Review the archived transactions first.",
        )
