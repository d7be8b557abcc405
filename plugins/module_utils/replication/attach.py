# SPDX-License-Identifier: BSD-2-Clause
"""The plan that starts replication on one freshly cloned, unregistered server. Pure.

The server becomes neither a semi-sync replica nor a failover candidate: replica-side semi-sync stays disabled, and no
membership record names it. A convergence registers it, or ``mysql_member`` brings it back. The stages are those of a
convergence (``plan.Planner``).
"""

from __future__ import annotations

import functools
from typing import Optional

from ..errors import defect
from ..refusal import Refusal
from ..server.state import ServerState
from . import refusals
from .plan import Decide, Decision, Planner, Settled
from .situation import DesiredState, Situation, find_primary


def attach_planner(name: str) -> Decide:
    """Return the planner function that makes this member replicate from the primary."""
    return functools.partial(next_step, name)


def next_step(name: str, situation: Situation, desired: DesiredState) -> Decision:
    """Return the next step, as ``plan.next_step`` does. Only the members and replication login of ``desired`` apply."""
    primary = find_primary(situation, desired)
    reasons = list(refusals.check_primary(situation, desired, primary))
    state = situation.state(name)
    if state is None:
        raise defect("a member that was just cloned is unreachable")
    if primary is None:
        return Refusal(tuple(reasons)) if reasons else Settled("")
    own = situation.state(primary.name)
    if not reasons and own is not None:
        reasons += refusals.check_replica(situation, desired, state, own)
    if reasons:
        return Refusal(tuple(reasons))
    return _AttachPlanner(situation, desired, primary).of(state)


class _AttachPlanner(Planner):
    def of(self, state: ServerState) -> Decision:
        decision = (
            self._disable_misplaced_semi_sync_on(state)
            or self._attach([state], last=True)
            or self._connect([state], 1)
            or self._lift_fences([state])
            or self._set_delays([state])
        )
        return decision or Settled(self.primary.name)

    def _data_to_overwrite(self, state: ServerState) -> Optional[str]:
        """Return None, so that this plan never clones: the server has just been cloned."""
        return None
