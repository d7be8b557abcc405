# SPDX-License-Identifier: BSD-2-Clause
"""The evidence that a semi-sync replica still has all that it acknowledged, for the claim ``kept``. Pure."""

from __future__ import annotations

import dataclasses

from ..gtid import GtidSet
from ..server.state import ServerState


@dataclasses.dataclass(frozen=True)
class Finding:
    """Whether a replica is known to still have everything that it acknowledged. One of the two fields is set.

    :param observed: the kind of evidence.
    :param doubt: why there is no evidence.
    """

    observed: str = ""
    doubt: str = ""


def examine(member: ServerState, inherited: GtidSet) -> Finding:
    """Find out whether a member with stopped receivers counts in the quorum.

    :param inherited: all that the elected server has received.
    """
    if member.witness:
        return Finding(doubt=member.forgotten) if member.forgotten else Finding("witness_files")
    sidecar = member.recorded_sidecar
    if sidecar is None:
        return _examine_server(member, inherited)
    if sidecar.forgotten:
        return Finding(doubt=f"its sidecar witness: {sidecar.forgotten}")
    # Until a new sidecar has received anything, what the member acknowledged is only on its server.
    has_taken_over = (sidecar.receiver and sidecar.receiver.last_queued_at) or sidecar.stored - sidecar.purged
    return Finding("witness_files") if has_taken_over else _examine_server(member, inherited)


def _examine_server(server: ServerState, inherited: GtidSet) -> Finding:
    checkpoint = server.checkpoint
    if server.forgotten:
        covered = checkpoint is not None and checkpoint.bound and checkpoint.bound <= inherited
        return Finding("bound") if covered else Finding(doubt=server.forgotten)
    if checkpoint is not None:
        return Finding("checkpoint")
    # MySQL erases this at a restart, and whenever it deletes the relay logs.
    if server.receiver is not None and server.receiver.last_queued_at:
        return Finding("last_queued")
    return Finding(
        doubt="it has restarted or was reset since it last received anything, and its keeper does not report"
    )
