# SPDX-License-Identifier: BSD-2-Clause
"""Find the obstacles to adopting running servers, before any of them is changed. Pure.

It predicts each server's state after its restart with the collection's option file, and applies the rules of
convergence to that. Its own rules are only about what the restart would break.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Mapping, Optional

from ..group.preflight import check_tables
from ..gtid import EMPTY
from ..refusal import Reason, make_reason
from ..replication import refusals
from ..replication.situation import DesiredState, Primary, ServerFacts, Situation, account_of, apply_out_of_service
from ..server import settings
from ..server.state import ON, Observation, SemiSync, ServerState, WitnessTail, database_servers
from ..server.unfit_tables import listed
from .survey import Survey

_IN_THE_OPTION_FILE = (*settings.SETTINGS, settings.SYNC_RELAY_LOG)
_ALSO_FOR_A_GROUP = frozenset(
    {"duplicate_server_uuid", "several_writable", "settings_drift", "replication_filters", "other_channels"}
    | {"replica_older_than_primary", "lower_case_table_names_differ", "errant_transactions"}
    | {"data_without_transactions", "applier_broken"}
)


@dataclasses.dataclass(frozen=True)
class Group:
    """The InnoDB Cluster that the servers are to become. ``migrate``: the operator allows that for replicas in use."""

    mode: str
    migrate: bool


@dataclasses.dataclass(frozen=True)
class Verdict:
    """The result of the adoption check: the obstacles, if any, and the server that must stay writable.

    :param writable: the primary, if it takes writes now and so must take them again after its restart.
    """

    obstacles: tuple[Reason, ...] = ()
    writable: Optional[ServerState] = None


def decide(surveys: Mapping[str, Survey], desired: DesiredState, group: Optional[Group] = None) -> Verdict:
    """Judge the servers that were read. The other members are assumed to be empty."""
    if any(each.is_member for each in surveys.values()):
        return Verdict()
    sources = {each.state.source_uuid for each in surveys.values()} - {""}
    used = {name: each for name, each in surveys.items() if not each.is_empty or each.state.server_uuid in sources}
    roots = [each.state for each in used.values() if not each.state.receiver]
    followed = [each for each in roots if each.server_uuid in sources]
    serving = [each for each in roots if each.writable and used[each.name].tables.count]
    kept = [each for each in serving if each.name not in desired.expendable]
    all_read = all(each.name in surveys for each in database_servers(desired.members))
    primary = min((*followed, *kept, *(serving if all_read else ())), key=lambda each: not each.writable, default=None)
    reasons = [reason for each in used.values() for reason in _check_restart(each, bool(sources))]
    if primary is None:
        states = (each.state for name, each in used.items() if name not in desired.expendable)
        in_use = any(each.writable and each.receiver for each in states)
        return Verdict((_no_primary(used), *reasons) if in_use or (sources and all_read) else ())
    situation = _predict(used, desired, primary, {each.name for each in (primary, *kept) if each.writable})
    chosen = Primary(primary.name, primary.server_uuid, "it is in use")
    found = refusals.find_reasons(situation, apply_out_of_service(desired, situation), chosen)
    reasons += [_with_advice(each) for each in found if group is None or each.code in _ALSO_FOR_A_GROUP]
    if group:
        reasons += check_tables(used[primary.name].tables, group.mode)
        if sources and not group.migrate:
            message = "the servers replicate, and writes stop while they become a group"
            reasons.append(make_reason("migration_not_asked_for", message, "Add -e mysql_ha_migrate=true."))
    return Verdict(tuple(reasons), primary if primary.writable and not primary.fenced else None)


def _no_primary(used: Mapping[str, Survey]) -> Reason:
    links = (
        f"{name} has the source {each.state.receiver.source_host}" for name, each in used.items() if each.state.receiver
    )
    return make_reason(
        "primary_not_determined",
        f"no running server of this run is a primary without a source: {', '.join(links)}",
        "Include the primary. If it has a source itself, run STOP REPLICA and RESET REPLICA ALL on it.",
    )


def _check_restart(survey: Survey, replicates: bool) -> Iterator[Reason]:
    state, name = survey.state, survey.state.name
    if replicates and state.settings["gtid_mode"] != "ON":
        yield make_reason(
            "settings_drift",
            f"{name} has gtid_mode={state.settings['gtid_mode']}, so replication would break at the first restart",
            "Enable GTIDs online on every server (docs/adopt-servers.md).",
        )
    if persisted := [each for each in settings.MUST_NOT_PERSIST if f"@persisted.{each}" in state.settings]:
        yield make_reason(
            "settings_drift",
            f"{name} has persisted {', '.join(persisted)}, which would override the option file",
            f"Run there: {' '.join(f'RESET PERSIST {each};' for each in persisted)}",
        )
    if not survey.has_accounts and any(each and each.state != ON for each in (state.receiver, state.applier)):
        yield make_reason(
            "adoption_replica_stopped",
            f"replication does not run on {name}, so it would not receive the collection's accounts",
            f"Run START REPLICA there. To clone it instead, run STOP REPLICA and RESET REPLICA ALL,"
            f" and add -e mysql_ha_expendable={name}.",
        )
    if survey.named_accounts and not state.receiver:
        yield make_reason(
            "adoption_host_names",
            f"members resolve no host names, so these accounts of {name} could not log in:"
            f" {listed(survey.named_accounts)}",
            "Give each an address or a subnet with RENAME USER, or lock it if it is unused.",
        )


def _with_advice(reason: Reason) -> Reason:
    """Replace a next step that works only on a deployed server."""
    clone = "add -e mysql_ha_expendable=NAME, which replaces that server's data with a clone."
    advice = {
        "settings_drift": "Remove them from its option files or with RESET PERSIST. Then use SET GLOBAL, or restart.",
        "several_writable": "Run SET GLOBAL super_read_only = ON on those that the applications do not use.",
        "primary_offline": "Run SET GLOBAL offline_mode = OFF on it.",
        "errant_transactions": "If they changed no data, run on the primary for each: SET gtid_next = 'GTID'; BEGIN;"
        f" COMMIT; Otherwise save their rows, and {clone}",
        "purged_transactions_needed": f"Seed it again, or {clone}",
        "applier_broken": f"Fix that error, or {clone}",
    }
    return dataclasses.replace(reason, next_step=advice.get(reason.code, reason.next_step))


def _predict(used: Mapping[str, Survey], desired: DesiredState, primary: ServerState, writable: set[str]) -> Situation:
    names = {"lower_case_table_names": primary.settings["lower_case_table_names"]}
    states = {}
    for number, member in enumerate(desired.members, 1):
        empty = ServerState(member.name, member.name, 0, primary.version, EMPTY, settings=names)
        state = used[member.name].state if member.name in used else empty
        values = {name: value for name, value in state.settings.items() if not name.startswith("@persisted.")}
        for each in _IN_THE_OPTION_FILE:
            values[each.name] = state.settings.get(f"@persisted.{each.name}", each.expected)
        states[member.name] = dataclasses.replace(
            state,
            server_id=number,  # the role has checked that the inventory's are unique
            read_only=member.name not in writable,
            semi_sync=SemiSync(source_installed=True, replica_installed=True),
            settings=values,
            witness=WitnessTail() if member.witness else None,
        )
    facts = {
        name: ServerFacts(
            not_innodb=each.tables.not_innodb,
            user_tables=each.tables.count,
            filters=tuple(each.filters),
            applier_error=each.applier_error,
            replication_accounts={account_of(desired, state): False for state in states.values()},
        )
        for name, each in used.items()
    }
    return Situation(Observation(desired.members, states), facts)
