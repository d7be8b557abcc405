# SPDX-License-Identifier: BSD-2-Clause
"""Tell the acknowledgements of a primary's members from foreign ones. Pure."""

from __future__ import annotations

import dataclasses
from typing import Iterable, Optional

from .state import Member, TermRow

FOREIGN = 1000
"""Added to a heartbeat's ``clients`` while a foreign session may acknowledge. That exceeds any n, so the proof of every
release refuses it."""


@dataclasses.dataclass(frozen=True)
class DumpThread:
    """A thread on the primary that sends the binlog to one client.

    :param id: the ID of the client's connection.
    :param uuid: the server UUID that the client states; empty if it states none.
    """

    id: int
    user: str
    host: str
    uuid: str
    acknowledges: bool


@dataclasses.dataclass(frozen=True)
class Acknowledgers:
    """A summary of the dump threads that acknowledge commits.

    :param threads: the number of such threads.
    :param members: the number of members to which they belong.
    :param foreign: the threads that belong to no member.
    """

    threads: int
    members: int
    foreign: tuple[DumpThread, ...] = ()

    def clients(self, *, suspect: bool = False) -> int:
        """Return the value for a heartbeat. ``suspect``: a foreign session matters although none is connected."""
        return self.members + (FOREIGN if self.foreign or suspect else 0)

    def correct(self, counted: int, *, suspect: bool = False) -> int:
        """Return ``clients``, plus the sessions that are in MySQL's count but were not identified."""
        return self.clients(suspect=suspect) + max(counted - self.threads, 0)


def classify(term: Optional[TermRow], dumps: Iterable[DumpThread]) -> Acknowledgers:
    """Compare the dump threads with the membership record. Without one that waits for replicas, count them."""
    acknowledging = [each for each in dumps if each.acknowledges]
    if term is None or not term.k:
        return Acknowledgers(len(acknowledging), len(acknowledging))
    names = _names_by_uuid(term.acknowledgers)
    # The copy of a member's host states the same UUID, and counts as one more.
    members = {(names[each.uuid], each.host) for each in acknowledging if each.uuid in names}
    foreign = tuple(each for each in acknowledging if each.uuid not in names)
    return Acknowledgers(len(acknowledging), len(members), foreign)


def is_deregistered(uuid: str, term: Optional[TermRow], source_uuid: str, last_commit: float) -> bool:
    """Return whether the membership record on a witness's source forbids that witness to acknowledge.

    :param last_commit: the commit time of the witness's last transaction. An older record says nothing: a loaded dump
        may have brought it back, and its repair needs the witness's acknowledgement.
    """
    if term is None or term.written_at <= last_commit or term.entry(source_uuid) is None:
        return False
    # A new primary shows its predecessor's record until its own is acknowledged, possibly by the predecessor's sidecar.
    return uuid.lower() not in _names_by_uuid(term.acknowledgers if term.primary_uuid == source_uuid else term.members)


def _names_by_uuid(members: Iterable[Member]) -> dict[str, str]:
    return {uuid.lower(): m.name for m in members for uuid in (m.server_uuid, m.sidecar_uuid) if uuid}
