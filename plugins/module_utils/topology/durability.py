# SPDX-License-Identifier: BSD-2-Clause
"""Quorum arithmetic: how many servers may be lost, and how many receivers must be stopped, for RPO 0. Pure.

There are n semi-sync replicas, and the primary waits for k acknowledgements (AFTER_SYNC, no timeout). An acknowledged
transaction is therefore in at least k of the n relay logs.

A replica whose receiver is stopped ("frozen" in results) can neither receive nor acknowledge. With R of the n stopped:

*Revocation.* A commit needs k acknowledgements from the other n - R replicas. It cannot get them exactly when n - R <
k, that is R >= n - k + 1. The old primary is then fenced without being contacted.

*Containment.* A set of R and a set of k among n intersect whenever R + k > n, that is R >= n - k + 1. So every
acknowledged transaction is on some stopped replica, and the union of their GTID sets contains them all. One primary
writes one sequence, so the received sets are ordered and the most advanced replica has the union. The election verifies
this instead of assuming it.

MySQL counts correctly only up to two (``MAX_COPIES``), so a larger k counts as 2 in both arguments.

Both conditions have the same threshold: ``freeze_required``. All quorum sizes are computed in this file.
``tests/unit/topology/test_durability.py`` proves them exhaustively for small n and k.
"""

from __future__ import annotations

import dataclasses
from typing import Iterable, Iterator

from ..server.dialect import MAX_COPIES
from ..server.state import WITNESS, Member, TermRow, database_servers

LEVELS = ("host", "zone", "city")

MAX_GROUP_SIZE = 9
"""The most members that Group Replication allows."""

RPO_SUSPENDED = "RPO 0 is suspended: the primary commits alone until a replica has caught up"


def majority(size: int) -> int:
    """Return the smallest number that is more than half of ``size``."""
    return size // 2 + 1


def guaranteed_copies(k: int) -> int:
    """Return the number of relay logs that certainly have an acknowledged transaction."""
    return min(k, MAX_COPIES)


def freeze_required(n: int, k: int) -> int:
    """Return the number of semi-sync replicas whose receivers must be stopped before a promotion.

    The result is at least 1. With too few replicas no commit could be acknowledged, so the proof needs no stopped
    receiver, but the server to promote must still have its receiver stopped.

    :raises ValueError: if n < 1 or k < 1: nothing can be proven without a semi-sync replica, or without waiting.
    """
    if n < 1 or k < 1:
        raise ValueError(f"nothing can be proven with n={n}, k={k}")
    return max(n - guaranteed_copies(k) + 1, 1)


def locks_required(n: int, k: int) -> int:
    """Return the number of advisory locks that exclude a second run: at least ``freeze_required``, and a majority."""
    return max(freeze_required(n, k), majority(n))


def promotion_known_to(n: int, k: int) -> int:
    """Return how many of the n semi-sync replicas have a new primary's first commit: itself, and those that ack it.

    ``lower_k`` may have lowered k, but only to the number of the other replicas that the failover locked.
    """
    return 1 + max(guaranteed_copies(min(k, locks_required(n, k) - 1)), 1)


def confirmations_required(n: int, k: int) -> int:
    """Return how many semi-sync replicas must confirm that there was no promotion before a restarted primary reopens.

    A proven promotion stopped n - k + 1 receivers, so any k replicas include one of them. A promotion that an operator
    accepted without proof stopped fewer. But the promoted server has a semi-sync replica of its own, and any n - 1
    replicas include one of those two. If n - k + 1 is less than n - 1, that number is enough, because k replicas must
    acknowledge as well.
    """
    return max(k, min(freeze_required(n, k), n - 1))


@dataclasses.dataclass(frozen=True)
class LevelStatement:
    """The effect of losing the primary's host, zone or city.

    ``lost_acknowledgers``: the semi-sync replicas that fail with it. ``may_be_lost``: how many of the n may fail with
    the primary while the rest can still prove that no acknowledged transaction is missing. ``survived``: no more than
    that many fail. ``k_required``: the number of copies that would survive the loss. ``possible``: that k would give
    them: there are enough semi-sync replicas, and it is at most ``MAX_COPIES``. ``no_database_left``: only
    witnesses remain, which no k makes up for.
    """

    level: str
    lost_acknowledgers: tuple[str, ...]
    may_be_lost: int
    survived: bool
    k_required: int
    possible: bool
    no_database_left: bool = False

    @property
    def shortfall(self) -> str:
        """Return why the loss is not survived."""
        if self.no_database_left:
            return "it has every database server"
        if self.k_required > MAX_COPIES:
            return f"{self.k_required} members share this {self.level} or have none set; at most {MAX_COPIES} may"
        return f"needs k={self.k_required}"


@dataclasses.dataclass(frozen=True)
class DurabilityStatement:
    """The failures that the cluster survives without data loss, given k, n and the members' locations."""

    n: int
    k: int
    freeze_required: int
    may_be_lost_with_primary: int
    writes_continue_with: int
    acknowledgement: str
    levels: tuple[LevelStatement, ...]

    def level(self, name: str) -> LevelStatement:
        return next(statement for statement in self.levels if statement.level == name)


def format_acknowledgement(mode: str) -> str:
    """Describe where an acknowledged transaction is stored, such as ``on disk``."""
    return "on disk, by sidecar witnesses" if mode == WITNESS else f"on {mode}"


def format_term(term: TermRow) -> str:
    """Format a membership record for the first line of a status."""
    where = format_acknowledgement(term.acknowledgement)
    return f"term {term.term}.{term.revision}, k={term.k} of n={term.n}, acknowledged {where}"


def format_durability(statement: DurabilityStatement, *, doubted: bool = False) -> list[str]:
    """Format the durability statement for an operator. ``doubted``: see ``Diagnosis.lossless_doubted``."""
    survived = "survived once the findings of the status are fixed" if doubted else "survived without loss"
    where = format_acknowledgement(statement.acknowledgement)
    lines = [f"k={statement.k} of n={statement.n} acknowledgements, {where}"]
    for level in statement.levels:
        answer = survived if level.survived else f"not survived ({level.shortfall})"
        lines.append(f"loss of the primary's {level.level}: {answer}")
    return lines


def _colocated(level: str, primary: Member, acknowledgers: Iterable[Member]) -> tuple[str, ...]:
    """Return the semi-sync replicas that fail together with the primary's host, zone or city.

    Zone names are scoped to their city. All unnamed locations count as one, because servers that are not declared to be
    apart cannot be assumed to be. Names are compared case-insensitively for the same reason.
    """
    if level == "host":
        return tuple(m.name for m in acknowledgers if m.host == primary.host)
    if level == "zone":
        return tuple(m.name for m in acknowledgers if _location(m) == _location(primary))
    return tuple(m.name for m in acknowledgers if _location(m)[0] == _location(primary)[0])


def _location(member: Member) -> tuple[str, str]:
    return member.city.strip().casefold(), member.zone.strip().casefold()


def assess_durability(
    primary: Member, acknowledgers: Iterable[Member], k: int, acknowledgement: str = "disk"
) -> DurabilityStatement:
    """Compute which losses the cluster survives without data loss, for each failure domain.

    A failure domain with ``a`` semi-sync replicas in it is survived exactly when the other n - a still reach
    ``freeze_required``: n - a >= n - k + 1, that is k > a.
    """
    others = tuple(acknowledgers)
    n = len(others)
    required = freeze_required(n, k) if n and k else 0
    may_be_lost = max(min(guaranteed_copies(k), n) - 1, 0)
    levels = []
    for level in LEVELS:
        inside = _colocated(level, primary, others)
        k_required = len(inside) + 1
        outside = [m for m in others if m.name not in inside]
        no_database_left = bool(outside) and not database_servers(outside)
        levels.append(
            LevelStatement(
                level=level,
                lost_acknowledgers=inside,
                may_be_lost=may_be_lost,
                survived=bool(n and 1 <= k <= n and len(inside) <= may_be_lost) and not no_database_left,
                k_required=k_required,
                possible=k_required <= min(n, MAX_COPIES) and not no_database_left,
                no_database_left=no_database_left,
            )
        )
    return DurabilityStatement(
        n=n,
        k=k,
        freeze_required=required,
        may_be_lost_with_primary=may_be_lost,
        writes_continue_with=k,
        acknowledgement=acknowledgement,
        levels=tuple(levels),
    )


def missing_reserve(n: int, k: int, connected: int) -> str:
    """Return a warning if exactly k replicas acknowledge, otherwise an empty string.

    :param connected: the semi-sync replicas that are connected to the primary.
    """
    if not k or min(n, connected) != k:
        return ""
    return f"no reserve: k={k} with {k} acknowledging, so the loss of one more semi-sync replica blocks writes"


def availability_risks(term: TermRow) -> Iterator[str]:
    """Yield the availability risks of a membership record. ``assess_durability`` covers the risk of data loss."""
    n, k = term.n, term.k
    if not k:
        yield RPO_SUSPENDED
        return
    if n == k:
        yield f"losing one more semi-sync replica blocks writes: {k} of {n} must acknowledge"
    if n and not term.acknowledging_servers:
        yield "no failover is possible: only witnesses acknowledge"
    elif n - 1 < k:
        only = "" if n == 1 else f", unless lower_k allows {n - 1}"
        yield f"no failover can complete: a new primary would have {n - 1} semi-sync replicas and wait for {k}{only}"
