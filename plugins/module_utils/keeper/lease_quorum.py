# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether k semi-sync replicas still replicate from this server although no commit returns. Pure: their answers
in, a time out.

A heartbeat can be late for two reasons: too few replicas acknowledge, or something slow is ahead of it, such as a 1 GB
transaction or a backup's global read lock. So the registered semi-sync replicas are polled.

**Why an answer is as good as an acknowledgement.** Before a promotion completes, it must permanently stop the receivers
of n-k+1 of the n registered semi-sync replicas; afterwards they replicate from the new primary or from no server. A
replica that reports its receiver as connected to this server does so *after* it was polled. So if k replicas report
that, each polled at time t or later, at most n-k had been permanently stopped at t, one fewer than a promotion needs.
No promotion had completed at t, which is all that a returned heartbeat proves about the time at which it was sent. The
special cases:

* *a promotion in progress*: the replicas that it has stopped report that, and stop counting immediately. The VIP is
  released at most one lease later, as when heartbeats stop returning;
* *a promotion that was rolled back*: the receivers run again, and count again from the next poll;
* *a promotion for which an operator accepted data loss*, so that fewer than n-k+1 were stopped: the replicas that it
  could not reach still acknowledge, including heartbeats. Polling is stricter here: one replica with a newer membership
  record that names another primary voids all other answers;
* *a different membership record is current* since the poll (other members or another k): the answers are void, because
  they were counted under the old record.

**Why the receiver must also have received something recently.** A receiver reports that it is connected until its read
times out, which takes seconds. An answer therefore counts for the time of the poll minus the time for which the
receiver had received nothing from this server, by the replica's own clock. An idle source sends a replication heartbeat
every half second. A source that is sending a large transaction does not: it reads a whole event before it sends the
first byte, and is seen *sending*; after that the receiver is seen *queueing*. Both count as receiving. This cannot hide
a dead source, because a receiver that gets no data gives up after ``replica_net_timeout`` (2 to 8 s) and reports that.
"""

from __future__ import annotations

import dataclasses
from typing import Optional, Sequence

from ..server.state import ON, Heartbeat

QUEUEING_TIMEOUT = 600.0
"""Seconds for which a receiver may be queueing one transaction while its relay log does not grow.

A compressed transaction is a single event of up to 1 GB. Nothing is written until all of it has arrived, and then it is
synced at once; 1 GB at 2 MB/s takes about this long. Anything longer means that the disk hangs.
"""


@dataclasses.dataclass(frozen=True)
class Answer:
    """The answer of one registered semi-sync replica. ``asked_at``: the local clock before the query was sent.

    ``clock``, ``heard_at`` (when its receiver last got a heartbeat or a transaction) and ``queueing_since`` (0.0 if it
    is not queueing) are on the replica's clock. ``grown_at``: the local clock before the last query after which its
    relay log grew. ``term``, ``revision`` and ``primary_uuid`` are from its latest membership record.
    """

    name: str
    server_uuid: str
    asked_at: float
    receiver: str
    source_uuid: str
    acknowledges: bool
    clock: float = 0.0
    heard_at: float = 0.0
    queueing_since: float = 0.0
    relay_bytes: int = 0
    grown_at: float = 0.0
    term: int = 0
    revision: int = 0
    primary_uuid: str = ""


@dataclasses.dataclass(frozen=True)
class LocalSemiSync:
    """This server's own semi-sync state (``heartbeat``), and the local clock before it was queried.

    ``sending``: the server_uuids of the replicas that it is sending an event to.
    """

    asked_at: float
    heartbeat: Heartbeat
    sending: frozenset[str] = frozenset()


@dataclasses.dataclass(frozen=True)
class Membership:
    """The parts of the current local membership record by which answers are counted."""

    server_uuid: str
    term: int
    revision: int
    k: int
    acknowledgers: frozenset[str]


@dataclasses.dataclass(frozen=True)
class Confirmation:
    """Confirmation that k semi-sync replicas replicated from ``server_uuid`` at ``at`` (local clock) or later.

    ``revision``: the membership record under which they were counted. ``by``: their names.
    """

    at: float
    server_uuid: str
    revision: int
    by: tuple[str, ...] = ()


def track_relay_growth(before: Optional[Answer], answer: Answer) -> Answer:
    """Return the answer with ``grown_at`` set, given the previous answer."""
    if before is None:
        return dataclasses.replace(answer, grown_at=answer.asked_at)
    grown = answer.relay_bytes != before.relay_bytes
    return dataclasses.replace(answer, grown_at=before.asked_at if grown else before.grown_at)


def confirmed_at(answer: Answer, own: LocalSemiSync) -> Optional[float]:
    """Return the time for which the answer proves replication from this server; ``None`` if it proves nothing."""
    if answer.receiver != ON or answer.source_uuid != own.heartbeat.server_uuid or not answer.acknowledges:
        return None
    if answer.server_uuid in own.sending:
        return answer.asked_at
    if answer.queueing_since:
        queueing_for = min(answer.clock - answer.queueing_since, answer.asked_at - answer.grown_at)
        if queueing_for <= QUEUEING_TIMEOUT:
            return answer.asked_at
    if not answer.heard_at:
        return None
    return answer.asked_at - max(answer.clock - answer.heard_at, 0.0)


def confirmation(row: Membership, own: Optional[LocalSemiSync], answers: Sequence[Answer]) -> Optional[Confirmation]:
    """Return the confirmation for the k-th most recent answer; ``None`` if the answers confirm nothing.

    :param own: this server must also report that it waits for k acknowledgements at that time. While no heartbeat
        returns, nothing else would show that semi-sync was turned off.
    """
    if own is None or own.heartbeat.server_uuid != row.server_uuid:
        return None
    if row.k and not (own.heartbeat.source_active and own.heartbeat.wait_count >= row.k):
        return None
    moments = []
    for answer in answers:
        if answer.server_uuid not in row.acknowledgers:
            continue
        newer = (answer.term, answer.revision) > (row.term, row.revision)
        if newer and answer.primary_uuid not in ("", row.server_uuid):
            return None
        at = confirmed_at(answer, own)
        if at is not None:
            moments.append((at, answer.name))
    if len(moments) < row.k:
        return None
    most_recent = sorted(moments, reverse=True)[: row.k]
    oldest = min((at for at, _name in most_recent), default=own.asked_at)
    return Confirmation(
        min(oldest, own.asked_at), row.server_uuid, row.revision, tuple(sorted(name for _at, name in most_recent))
    )
