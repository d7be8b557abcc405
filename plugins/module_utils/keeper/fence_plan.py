# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether to end application sessions or to fence this server. Pure: facts and the time in, an action out.

A primary without its lease cannot get a commit acknowledged, so nothing here protects acknowledged transactions; the
failover did that by stopping the receivers of the semi-sync replicas. These decisions keep applications from waiting
forever and from reading stale data. A step that reverses itself may therefore be taken on weak evidence, while an
irreversible one needs proof. In order:

* ``END_SESSIONS`` reverses itself, because clients reconnect. It requires only an expired lease.
* ``FENCE`` (offline_mode, then super_read_only) also disconnects the binlog dump threads, so no replica can acknowledge
  this server again. The keeper never lifts a fence; a failover, a convergence or a restart does. It requires proof of
  *demotion*: a registered peer has a newer membership record that names another primary. Membership records are
  append-only and replicated, so that fact stays true. And a newer term began by stopping the receivers, so this server
  gets no more acknowledgements.
* Stopped receivers (code ``frozen``) do not prove a demotion. The failover that stopped them may be refused, and then
  starts them again. They could not acknowledge a primary that had gone offline meanwhile, and every write in the
  cluster would wait for an operator. So the keeper only ends sessions, which costs nothing at that point.

``decide`` guarantees the following for any input (``tests/unit/keeper`` checks this, also against mutated copies):

1. with a valid lease nothing is done, whatever a peer reports (a forced promotion ends the lease first);
2. nothing is done to a server that is unreachable, or is read-only and not offline. One that its own latest membership
   record does not name as primary is only ever fenced, and only if it is a semi-sync replica without super_read_only:
   its promotion was interrupted;
3. ``FENCE`` only if the latest record on any peer is newer than the local one and names another server;
4. ``END_SESSIONS`` only after the server has been primary for a whole lease, so that a heartbeat had time to commit;
5. no action makes a server writable or brings it online.
"""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..server.state import OFF
from ..topology import durability
from . import lease

NOTHING = "nothing"
ASK_PEERS = "ask_peers"
END_SESSIONS = "end_sessions"
FENCE = "fence"

PEER_REPORT_MAX_AGE = 3.0
"""Seconds for which a peer's report on its receiver is valid. Peers are polled once a second."""

FROZEN_AFTER = 1.0
"""Seconds for which a receiver must be seen stopped. A shorter stop is a restart of the receiver."""

_NOTHING_TO_FENCE = frozenset({"stopping", "server_gone", "starting", "no_term"})
"""Codes of ``lease.claim`` for which there is nothing to fence."""


@dataclasses.dataclass(frozen=True)
class PeerReport:
    """The last report of one registered peer. ``asked_at``: the local clock before the query was sent.

    ``term``, ``revision``, ``primary_uuid`` and ``proof`` are from its latest membership record; revision 0 means that
    it has none. ``receiver``: ON, CONNECTING or OFF. ``source_uuid``: its replication source. ``off_since``: since when
    every report has shown OFF.
    """

    name: str
    server_uuid: str
    asked_at: float
    term: int = 0
    revision: int = 0
    primary_uuid: str = ""
    proof: str = ""
    receiver: str = OFF
    source_uuid: str = ""
    off_since: Optional[float] = None


@dataclasses.dataclass(frozen=True)
class Tenure:
    """Since when the local server has been the reachable, writable primary of its own latest term."""

    since: float
    server_uuid: str
    term: Optional[int]


@dataclasses.dataclass(frozen=True)
class Facts:
    """Input of ``decide``.

    ``local``: the lease facts. ``reported``: each peer's last report since the lease was lost. ``acknowledgers``: the
    server_uuids of the semi-sync replicas in the local server's latest membership record.
    """

    local: lease.Facts
    tenure: Optional[Tenure] = None
    acknowledgers: frozenset[str] = frozenset()
    reported: tuple[PeerReport, ...] = ()


@dataclasses.dataclass(frozen=True)
class Decision:
    """A fencing decision. ``code`` is a stable identifier, ``text`` is for display.

    ``term``, ``revision``: the local membership record that it is based on. ``deposed_by``: the peer whose record
    proves the demotion.
    """

    action: str
    code: str
    text: str
    term: int = 0
    revision: int = 0
    deposed_by: Optional[PeerReport] = None

    @property
    def is_demoted_and_silent(self) -> bool:
        return self.code == "server_silent" and self.deposed_by is not None


def tenure(local: lease.Facts, timing: lease.Timing, before: Optional[Tenure]) -> Optional[Tenure]:
    """Return the local server's tenure as primary, given the previous value."""
    if lease.claim(local, timing).standing == lease.NOBODY or local.seen is None:
        return None
    seen = local.seen
    if before is not None and (before.server_uuid, before.term) == (seen.server_uuid, seen.term):
        return before
    return Tenure(local.now, seen.server_uuid, seen.term)


def decide(facts: Facts, timing: lease.Timing) -> Decision:
    """Decide the fencing action. The table in ``roles/vip/README.md`` documents this function."""
    local = facts.local
    claim = lease.claim(local, timing)
    seen = local.seen
    if seen is None or claim.code in _NOTHING_TO_FENCE:
        return Decision(NOTHING, claim.code, claim.text)
    newer = _demoted_by(facts, seen)
    if claim.code == "not_primary":
        return _decide_for_replica(facts, claim, seen, newer)
    if claim.standing == lease.ENTITLED:
        # A newer record that was read after the lease evidence is no contradiction: the lease just has to expire.
        at = lease.evidence(local, timing)
        if newer is not None and at is not None and newer.asked_at < at:
            return Decision(
                NOTHING,
                "contradiction",
                f"{_describe_record(newer)}, and {claim.text}: a replica is acknowledging a demoted primary",
                deposed_by=newer,
            )
        return Decision(NOTHING, claim.code, claim.text)
    open_primary = seen.term is not None and seen.primary_uuid == seen.server_uuid and (seen.writable or seen.offline)
    if not open_primary:
        return Decision(NOTHING, claim.code, claim.text)
    if claim.code == "server_silent":
        # It cannot be fenced. If it is demoted and stays silent, it is restarted.
        return _decision(seen, ASK_PEERS, claim.code, claim.text, newer)
    if newer is not None:
        return _decision(seen, FENCE, "deposed", f"demoted: {_describe_record(newer)}", newer)
    if seen.offline:
        return _decision(seen, ASK_PEERS, "offline", "the local server is offline, and no peer knows of a newer term")
    if claim.code == "not_acknowledged":
        # Commits return, so no client is blocked. Semi-sync was turned off, and new sessions would be no different.
        return _decision(seen, ASK_PEERS, claim.code, claim.text)
    if facts.tenure is None or local.now - facts.tenure.since < timing.lease:
        return _decision(seen, ASK_PEERS, claim.code, f"{claim.text}; still waiting for a heartbeat")
    return _end_sessions(facts, claim, seen)


def failover_has_begun(facts: Facts) -> bool:
    """Return whether a peer has a newer term, or so many receivers have left this server as a failover stops."""
    seen, count = facts.local.seen, len(facts.acknowledgers)
    if seen is None:
        return False
    left = sum(
        each.receiver == OFF or each.source_uuid not in ("", seen.server_uuid)
        for each in facts.reported
        if each.server_uuid in facts.acknowledgers
    )
    return bool(_demoted_by(facts, seen) or (left and seen.k and left >= durability.freeze_required(count, seen.k)))


def _decide_for_replica(
    facts: Facts, claim: lease.Claim, seen: lease.LocalStatus, newer: Optional[PeerReport]
) -> Decision:
    """Fence a semi-sync replica that a failover has made writable, if another server was promoted instead."""
    if not _was_opened(seen):
        return Decision(NOTHING, claim.code, claim.text)
    if newer is not None and seen.server_uuid in facts.acknowledgers:
        return _decision(seen, FENCE, "deposed", f"not promoted: {_describe_record(newer)}", newer)
    return _decision(seen, ASK_PEERS, claim.code, claim.text)


def _was_opened(seen: lease.LocalStatus) -> bool:
    return seen.writable or (seen.offline and not seen.super_read_only)


def _end_sessions(facts: Facts, claim: lease.Claim, seen: lease.LocalStatus) -> Decision:
    """Return END_SESSIONS with its cause. The peers' reports affect only the explanation for the operator."""
    now = facts.local.now
    fresh = [h for h in facts.reported if 0 <= now - h.asked_at <= PEER_REPORT_MAX_AGE]
    if not fresh:
        return _decision(seen, END_SESSIONS, "peers_silent", f"{claim.text}; no peer has answered")
    stopped = sorted(
        h.name
        for h in fresh
        if h.server_uuid in facts.acknowledgers and h.off_since is not None and now - h.off_since >= FROZEN_AFTER
    )
    count = len(facts.acknowledgers)
    if count and seen.k and len(stopped) >= durability.freeze_required(count, seen.k):
        return _decision(
            seen,
            END_SESSIONS,
            "frozen",
            f"{claim.text}; receivers of {', '.join(stopped)} are stopped: a failover is running or was interrupted",
        )
    reported = ", ".join(f"{h.name}: {h.receiver}" for h in sorted(fresh, key=lambda h: h.name))
    return _decision(seen, END_SESSIONS, claim.code, f"{claim.text}; receivers: {reported}")


def _decision(
    seen: lease.LocalStatus, action: str, code: str, text: str, deposed_by: Optional[PeerReport] = None
) -> Decision:
    """Return a decision based on the latest local membership record. It is void once that record changes."""
    return Decision(action, code, text, seen.term or 0, seen.revision, deposed_by)


def _demoted_by(facts: Facts, seen: lease.LocalStatus) -> Optional[PeerReport]:
    """Return the peer with the latest record, if that is newer than the local one and names another primary."""
    newest = max(facts.reported, key=lambda h: (h.term, h.revision), default=None)
    if newest is None or (newest.term, newest.revision) <= (seen.term or 0, seen.revision):
        return None
    return newest if newest.primary_uuid not in ("", seen.server_uuid) else None


def _describe_record(reported: PeerReport) -> str:
    return (
        f"{reported.name} has term {reported.term}.{reported.revision}, which names {reported.primary_uuid} as primary"
    )


def still_holds(decision: Decision, seen: lease.LocalStatus) -> bool:
    """Return whether the decision still applies to the local server, as re-read on the connection that acts."""
    if (seen.term, seen.revision) != (decision.term, decision.revision):
        return False
    if seen.primary_uuid != seen.server_uuid:
        return decision.action == FENCE and _was_opened(seen)
    return seen.writable or (decision.action == FENCE and seen.offline)
