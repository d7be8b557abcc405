# SPDX-License-Identifier: BSD-2-Clause
"""The order in which a restore tries the full backups that reach its target. Pure."""

from __future__ import annotations

from typing import Optional, Sequence

from ..backup.contents import PASS, FullBackup
from ..backup.coverage import ArchivedBinlog
from ..backup.manifest import CLONE, MYDUMPER, MYSQLDUMP, PHYSICAL, XTRABACKUP, Proof
from ..coerce import utc
from ..gtid import GtidSet, union

VERIFIED_BONUS = 2 * 86400.0
"""Seconds by which an unverified backup must be newer than a verified one to be preferred: replay takes time too."""
_FASTEST = (CLONE, XTRABACKUP, MYDUMPER, MYSQLDUMP)


def failed_verification(full: FullBackup) -> Optional[Proof]:
    """Return the backup's last conclusive verification if it failed."""
    last = max((proof for proof in full.proofs if proof.tried), key=lambda proof: proof.at, default=None)
    return last if last is not None and last.verdict != PASS else None


def suits_donor(full: FullBackup) -> bool:
    """Return whether a new member may be seeded from this backup. Of the schema ``mysql``, a dump holds only a part."""
    return full.manifest.method in PHYSICAL and failed_verification(full) is None


def by_preference(fulls: Sequence[FullBackup], *, has_key: bool = True) -> list[FullBackup]:
    """Sort the best first: the newest, with a bonus for verified ones.

    Unsigned ones, whose times and results anyone could have written, follow. Those that failed verification come last.
    Without a key, no signed backup can be verified or read, so a signature earns nothing.
    """
    return sorted(
        fulls,
        key=lambda full: (
            failed_verification(full) is not None,
            has_key and not full.manifest.signature,
            -full.manifest.finished_at - (0.0 if full.proven_at is None else VERIFIED_BONUS),
            _FASTEST.index(full.manifest.method),
        ),
    )


def reaching_furthest(fulls: Sequence[FullBackup], stream: ArchivedBinlog, received: GtidSet) -> list[FullBackup]:
    """Return the backups from which the latest state can be restored.

    :param received: a GTID set that includes the binlog still being received.
    """
    if not fulls:
        return []
    reaches = {full.name: stream.reach(full) for full in fulls}
    leader = max(fulls, key=lambda full: reaches[full.name].span.end)
    end, latest = reaches[leader.name].span.end, final_gtids(leader, stream, received)
    # A backup that has just finished is later than the archiver's last status, even if it holds nothing more.
    return [
        full
        for full in fulls
        if reaches[full.name].span.end == end
        or (not reaches[full.name].why and latest <= final_gtids(full, stream, received))
    ]


def final_gtids(full: FullBackup, stream: ArchivedBinlog, received: GtidSet) -> GtidSet:
    """Return the GTID set of this backup after all archived binlogs that follow it."""
    return full.manifest.gtids | union(
        (received if each.entry is None else each.entry.gtids) - each.without for each in stream.path(full)
    )


def verification_warnings(chosen: FullBackup, candidates: Sequence[FullBackup]) -> tuple[str, ...]:
    """Return a warning if the chosen backup failed verification, or else one for each newer backup that did."""
    proof = failed_verification(chosen)
    if proof is not None:
        return (f"the copy's data may be wrong: its full backup {chosen.name} {_failure(proof)}",)
    newer = [full for full in candidates if full.manifest.finished_at > chosen.manifest.finished_at]
    return tuple(
        f"skipped the full backup {full.name}, which {_failure(proof)}"
        for full in newer
        if (proof := failed_verification(full)) is not None
    )


def _failure(proof: Proof) -> str:
    return f"failed verification on {utc(proof.at)}: {proof.verdict}"
