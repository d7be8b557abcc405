# SPDX-License-Identifier: BSD-2-Clause
"""The plan that lets a primary go on with only the semi-sync replicas of its own city. Pure.

Convergence lowers k in the membership record first, but that commit needs the lost replicas. So this plan lowers the
wait count first, which releases the waiting commits, then locks the others out and writes the record.

Nothing here can show that the other city has promoted no server. An operator vouches for that.
"""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..errors import defect
from ..refusal import Reason, Refusal
from ..server.state import Member
from . import refusals, steps
from .plan import Decision, Planner, Settled
from .situation import DesiredState, Situation, find_primary


def is_in(member: Member, city: str) -> bool:
    return member.city.strip().casefold() == city.strip().casefold()


def next_step(city: str, decided_by: str, situation: Situation, desired: DesiredState) -> Decision:
    """Return the next step, as ``plan.next_step`` does. Only the members and replication login of ``desired`` apply."""
    term = situation.term
    if term is None:
        raise defect("no membership record")
    desired = dataclasses.replace(desired, k=term.k, acknowledgement=term.acknowledgement)
    primary = find_primary(situation, desired)
    # A restarted primary has no quorum without the other city. That is what the operator overrides.
    reasons = [
        each for each in refusals.check_primary(situation, desired, primary) if each.code != "quorum_not_reached"
    ]
    if reasons:
        return Refusal(tuple(reasons))
    if primary is None:
        raise defect("a step without a primary")
    return _AlonePlanner(situation, desired, primary).alone(city, f"continue alone in {city}, decided by {decided_by}")


class _AlonePlanner(Planner):
    def alone(self, city: str, what: str) -> Decision:
        outside = {uuid for uuid, member in self.registered.items() if not is_in(member, city)}
        stay = {s.server_uuid for s in self._active()} - outside
        if not outside:
            return self._allow_writes_after(what) or Settled(self.primary.name)
        semi, k = self.primary.semi_sync, min(self._k, len(stay))
        if len(self._active()) >= self._k and (len(stay) < self._k or self._active(outside)):
            message = f"{self.primary.name} has {self._k} semi-sync replicas, and reaches the other city"
            return Refusal((Reason("city_not_lost", message, {"k": self._k}, "Nothing was changed. Run status."),))
        if not stay:
            return self._too_few_replicas(
                f"{self.primary.name} cannot continue alone: it needs a semi-sync replica in {city}",
                "Start one there. Without any, no commit would have a second copy.",
            )
        if not self._is_lossless_source() or semi.wait_count != k:
            return steps.Arm(self.primary.name, self.primary.server_uuid, k)
        accounts = self._unclaimed_accounts(stay)
        if accounts:
            names = tuple(sorted(member.name for uuid, member in self.registered.items() if uuid not in stay))
            lock_out = steps.LockOut(self.primary.name, self.primary.server_uuid, accounts, names)
            return self._open_for_administration() or lock_out
        return self._write_record(stay, k, what)

    def _allow_writes_after(self, what: str) -> Optional[Decision]:
        """Open a restarted primary, but only once this procedure has written its record."""
        is_ours = self.term is not None and self.term.reason == what[:255]
        return self._allow_writes() if is_ours and self._is_lossless_source() else None

    def _members(self, uuids: set[str]) -> tuple[Member, ...]:
        """Keep the members of the current record, so that the manager registers them again when they return."""
        return tuple(
            m
            if m.server_uuid == self.primary.server_uuid
            else dataclasses.replace(m, acknowledges=m.server_uuid in uuids)
            for m in (self.term.members if self.term else ())
        )
