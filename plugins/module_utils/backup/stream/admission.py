# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether a server belongs to the current timeline, and so may be a source of the archive. Pure."""

from __future__ import annotations

import dataclasses

from ...gtid import EMPTY, GtidSet
from ..index import RESET, Closed, Entry, Epoch, Timeline

NEXT_STEP = (
    "Archiving resumes when the primary of the rebuilt cluster is reachable. If the playbook"
    " lossless.mysql_ha.restore_cluster was interrupted, run it again. Keep servers of the replaced cluster stopped."
)


@dataclasses.dataclass(frozen=True)
class Admission:
    """What a source must have, and must not have. On the first timeline every server is admitted.

    :param known: the transactions of all earlier timelines; ``foreign``: those that the current one lacks.
    :param own: the archived transactions that were committed on the current timeline.
    :param source: the server of the timeline's newest epoch. It stays admitted whatever it executes.
    """

    timeline: int = 1
    base: GtidSet = EMPTY
    retired: frozenset[str] = frozenset()
    known: GtidSet = EMPTY
    foreign: GtidSet = EMPTY
    source: str = ""
    own: GtidSet = EMPTY

    def after(self, entry: Entry) -> Admission:
        """Return the rules after one more index entry."""
        if isinstance(entry, Timeline):
            known = self.known | entry.base | entry.discarded
            return Admission(entry.number, entry.base, self.retired | set(entry.retired), known, known - entry.base)
        if self.timeline == 1:
            return self
        if isinstance(entry, Epoch) and entry.reason == RESET:
            return Admission(self.timeline, retired=self.retired, known=self.known, source=entry.server_uuid)
        if isinstance(entry, Epoch):
            return dataclasses.replace(self, source=entry.server_uuid)
        return self.having(entry.gtids) if isinstance(entry, Closed) else self

    def having(self, gtids: GtidSet) -> Admission:
        """Return the admission rules that apply once these transactions are archived.

        They no longer count as foreign then, because an operator may have applied discarded transactions again.
        """
        if self.timeline == 1:
            return self
        return dataclasses.replace(self, foreign=self.foreign - gtids, own=self.own | (gtids - self.known))

    def objection(self, name: str, server_uuid: str, executed: GtidSet) -> str:
        """Return why this server is not on the current timeline; empty if it is."""
        if server_uuid == self.source:
            return ""
        # A surviving group member keeps its UUID when it is cloned into the new group.
        if server_uuid in self.retired and not executed & self.own:
            return f"{name} belongs to the cluster that was replaced before timeline {self.timeline}"
        if executed & self.foreign:
            return f"{name} has {len(executed & self.foreign)} transactions that timeline {self.timeline} discarded"
        if not self.base <= executed:
            return f"{name} lacks {len(self.base - executed)} transactions that timeline {self.timeline} starts from"
        return ""
