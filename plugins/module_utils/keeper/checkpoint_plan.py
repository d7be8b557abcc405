# SPDX-License-Identifier: BSD-2-Clause
"""Compute the next receiver checkpoint from the last one and a sample of the local server. Pure.

A replica may lose transactions that it has acknowledged, for example when its relay log is damaged. Its checkpoint is
then marked: the field ``forgotten`` holds the reason, and is otherwise empty. Next, a live primary supplies a *bound*:
a GTID set that contains every transaction that the replica can have acknowledged before the loss. The mark is cleared
when the replica has received that set.
"""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..files.relay_log_report import RelayLogReport
from ..gtid import EMPTY, GtidSet
from ..server.receiver_checkpoint import find_loss
from ..server.state import Contact, Member, ReceiverCheckpoint, TermRow
from ..topology.semi_sync_report import FRESH_WITHIN

INTERVAL = 1.0
"""Seconds between two checkpoints."""


@dataclasses.dataclass(frozen=True)
class PrimarySample:
    """A server's own heartbeat row, and its ``gtid_executed``, read in that order."""

    server_uuid: str
    term: int
    sequence: int
    source_active: bool
    executed: GtidSet


class Tracker:
    """Tracks whether the local replica may have lost acknowledged transactions, and when it has them again.

    ``checkpoint`` is the newest checkpoint. Until the first sample, it is the one that was stored on disk, or None.
    """

    def __init__(self, checkpoint: Optional[ReceiverCheckpoint]) -> None:
        self.checkpoint = checkpoint
        self._first_of_primary: Optional[PrimarySample] = None

    def primary_to_ask(self, term: TermRow) -> Optional[Member]:
        """Return the member to sample for ``record_primary``, or None unless a marked checkpoint still needs a bound.

        The local membership record may be outdated, so the source of a connected receiver is preferred to the primary
        that the record names. A witness is never returned.
        """
        last = self.checkpoint
        if last is None or not last.forgotten or last.bound:
            return None
        member = term.entry(last.contact.source_uuid if last.contact.connected else term.primary_uuid)
        return None if member is None or member.witness else member

    def record(
        self, sample: ReceiverCheckpoint, report: Optional[RelayLogReport], *, is_primary: bool
    ) -> ReceiverCheckpoint:
        """Compare a sample of the local server with the last checkpoint, and return the new checkpoint.

        :param report: the pre-start check's report on the relay logs, if there is one.
        :param is_primary: the server is writable, and its newest membership record names it as the primary.
        """
        last = self.checkpoint if self.checkpoint and self.checkpoint.server_uuid == sample.server_uuid else None
        if is_primary:
            # Nothing in it changes, so a primary's disk is spared the syncs.
            self.checkpoint = ReceiverCheckpoint(sample.server_uuid, sample.started_at, sample.boot)
            return self.checkpoint
        forgotten, bound = _find_new_loss(last, sample, report), EMPTY
        if forgotten:
            self._first_of_primary = None
        elif last is not None and not (last.bound and last.bound <= sample.stored):
            forgotten, bound = last.forgotten, last.bound
        contact = _last_contact(last, sample, report) if last else sample.contact
        self.checkpoint = dataclasses.replace(sample, forgotten=forgotten, bound=bound, contact=contact)
        return self.checkpoint

    def record_primary(self, primary: PrimarySample) -> None:
        """Take a sample of the primary, and set the bound once it has committed a heartbeat that began after the loss.

        In the binlog, that heartbeat comes after every transaction that the replica had acknowledged. Its commit also
        shows that no other server had been promoted.

        The first sample is taken after the loss, but the heartbeat that follows it may already have been in progress.
        Only the second heartbeat is certain to have begun later, so the sequence number must advance by two.
        """
        first = self._first_of_primary
        if first is None or (first.server_uuid, first.term) != (primary.server_uuid, primary.term):
            self._first_of_primary = primary
        elif self.checkpoint and primary.source_active and primary.sequence >= first.sequence + 2:
            self.checkpoint = dataclasses.replace(self.checkpoint, bound=primary.executed)


def _find_new_loss(
    last: Optional[ReceiverCheckpoint], sample: ReceiverCheckpoint, report: Optional[RelayLogReport]
) -> str:
    if last is None:
        undisturbed = report is None and sample.contact.last_queued_at
        return "" if undisturbed else "its keeper has no checkpoint of what it had received"
    at_start = _find_loss_at_start(last, sample, report) if last.started_at != sample.started_at else ""
    return at_start or find_loss(last, sample.stored, sample.retrieved)


def _find_loss_at_start(last: ReceiverCheckpoint, sample: ReceiverCheckpoint, report: Optional[RelayLogReport]) -> str:
    if report is None or report.server_uuid not in ("", sample.server_uuid):
        return "mysqld has restarted, and no pre-start check has read its relay logs"
    saved = f" (saved in {report.saved})" if report.saved else ""
    if report.damage:
        return f"{report.damage}{saved}"
    if report.complete - sample.stored:
        return f"it has discarded {report.complete - sample.stored} from its relay logs at its start{saved}"
    if not last.synced and last.boot != sample.boot and not report.closed:
        return "its host went down while its relay log was not synced (sync_relay_log)"
    return ""


def _last_contact(last: ReceiverCheckpoint, sample: ReceiverCheckpoint, report: Optional[RelayLogReport]) -> Contact:
    """Return the receiver's last contact with its source.

    A restart clears the receiver's timestamps. Until a transaction arrives, the contact is therefore carried over from
    the last checkpoint, unless the source has changed or the keeper did not watch until mysqld stopped.
    """
    now, before = sample.contact, last.contact
    if now.last_queued_at or not before.last_queued_at or now.source_uuid != before.source_uuid:
        return now
    if last.started_at != sample.started_at:
        if report is None or report.last_committed_at - before.last_queued_committed_at > FRESH_WITHIN:
            # The keeper was not watching until the end, so the contact may have gone on for any time.
            return now
        unseen = INTERVAL if before.connected else 0.0
        before = dataclasses.replace(
            before,
            last_heartbeat_at=max(before.last_heartbeat_at, before.last_queued_at) + unseen,
            last_queued_committed_at=max(before.last_queued_committed_at, report.last_committed_at),
        )
    return dataclasses.replace(
        before,
        connected=now.connected,
        last_heartbeat_at=max(before.last_heartbeat_at, now.last_heartbeat_at),
        out_of_band=now.out_of_band or before.out_of_band,
    )
