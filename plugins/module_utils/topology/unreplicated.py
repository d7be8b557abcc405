# SPDX-License-Identifier: BSD-2-Clause
"""Transactions that the primary has and cannot send: they are in its ``gtid_purged``, and a member lacks them. Pure.

A dump from another server adds such GTIDs, and loads its rows without logging. Connected replicas notice nothing. So
the keeper's heartbeats carry ``gtid_purged``, which shows the gap also after the primary is lost.
"""

from __future__ import annotations

from typing import Iterable, Mapping

from ..gtid import GtidSet, union
from ..server import stand_in
from ..server.state import Observation, ServerState, TermRow

_MANUAL = "docs/import.md#repairing-an-unlogged-import"
LOAD_THE_DUMP = f"If a dump was loaded on the primary, load the same dump on each replica, as in {_MANUAL}"
FAILOVER_REMEDY = f"{LOAD_THE_DUMP}, and run again. Otherwise bring the old primary back: it has the only copy."


def by_member(observation: Observation) -> dict[str, GtidSet]:
    """Return what each member in service, or its sidecar, lacks and cannot get from the reachable primary."""
    term = observation.term
    primary = observation.by_uuid(term.primary_uuid) if term else None
    if term is None or primary is None:
        return {}
    found = {}
    for member in (*term.acknowledgers, *term.read_replicas):
        state = observation.by_uuid(member.server_uuid)
        if state is not None and not member.out:
            receivers = [each for each in (state, state.recorded_sidecar) if each and each.receiver]
            found[state.name] = union(primary.purged - each.stored for each in receivers)
    return {name: gtids for name, gtids in found.items() if gtids}


def prevents_failover(observation: Observation, primary: ServerState, term: TermRow) -> bool:
    """Return whether every reachable semi-sync database server lacks such transactions."""
    states = (observation.by_uuid(member.server_uuid) for member in term.acknowledging_servers)
    gaps = [primary.purged - state.received for state in states if state]
    return bool(gaps) and all(gaps)


def describe(lacking: Mapping[str, GtidSet]) -> list[str]:
    """Return a sentence for each distinct gap in the result of ``by_member``."""
    gaps = dict.fromkeys(lacking.values())
    return [_describe_gap(gap, [name for name in lacking if lacking[name] == gap]) for gap in gaps]


def _describe_gap(gap: GtidSet, names: list[str]) -> str:
    lack = f"the primary cannot send {gap}{stand_in.explain(gap)} to {', '.join(names)}"
    if stand_in.among(gap):
        return f"{lack}. Clone the database servers among them with the playbook lossless.mysql_ha.rebuild"
    return (
        f"{lack}: these transactions are in none of its binlogs. {LOAD_THE_DUMP}. If the binlogs have expired, run the"
        " playbook lossless.mysql_ha.site"
    )


def missing_on_elected(term: TermRow, elected: ServerState, held: Iterable[ServerState]) -> GtidSet:
    """Return the part of the primary's last reported ``gtid_purged`` that the elected server lacks."""
    beats = [*elected.heartbeats, *(each.heartbeat for state in held for each in state.out_of_band_heartbeats)]
    of_term = (beat for beat in beats if (beat.server_uuid, beat.term) == (term.primary_uuid, term.term))
    return union(GtidSet.parse(beat.purged) for beat in of_term) - elected.received
