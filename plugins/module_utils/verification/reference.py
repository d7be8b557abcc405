# SPDX-License-Identifier: BSD-2-Clause
"""Choose the member that a restored copy replicates from and is compared with. Pure."""

from __future__ import annotations

from ..consistency.preflight import check_replica
from ..errors import HaError
from ..server.state import Observation, ServerState
from ..topology.diagnose import primary_of_record

PRIMARY, REPLICA = "primary", "replica"


def choose(observation: Observation, compare_with: str, backup_source: str) -> str:
    """Return the member's name. The primary never stands in for a replica: the operator wants it spared.

    :param compare_with: ``PRIMARY``, ``REPLICA`` or a name.
    :raises HaError: ``primary_unknown``, ``nothing_to_compare``.
    """
    name, _uuid = primary_of_record(observation)
    causes = [answer.message for answer in observation.silent.values()]
    if not name or name not in observation.states:
        raise HaError(
            "primary_unknown",
            f"the backup was restored, but cannot be compared: {'; '.join(['no primary is reachable', *causes])}",
            next_step="Run it again when the cluster has a reachable primary.",
        )
    if compare_with in (PRIMARY, name):
        return name
    suitable: list[ServerState] = []
    for state in observation.states.values():
        if state.name == name or compare_with not in (REPLICA, state.name):
            continue
        against = [each.why for each in check_replica(observation.states[name], state.name, state)]
        against += ["it is delayed"] if state.applier and state.applier.delay else []
        against += ["it is fenced"] if state.fenced else []
        causes += [f"{state.name}: {each}" for each in against]
        suitable += [] if against else [state]
    if not suitable:
        raise HaError(
            "nothing_to_compare",
            f"the backup was restored, but cannot be compared: {'; '.join(['no replica is suitable', *causes])}",
            next_step="Fix the replica, or change backup_verification_compare_with and run the playbook backup.",
        )
    # The backup's source comes last: if its rows are wrong, the copy has the same ones.
    return min(suitable, key=lambda state: (state.name == backup_source, state.semi_sync.replica_active)).name
