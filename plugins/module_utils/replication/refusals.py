# SPDX-License-Identifier: BSD-2-Clause
"""The reasons to refuse a convergence, all reported at once, each with evidence and a next step. Pure.

They are checked before every step, so a reason that arises during a run stops it at that point.
"""

from __future__ import annotations

import collections
from typing import Iterator, Optional, Sequence

from ..gtid import EMPTY, GtidSet
from ..refusal import Reason, make_reason
from ..server import settings
from ..server.applier_errors import advise_on_applier
from ..server.dialect import MAX_COPIES, version_tuple
from ..server.fitness import rebuild_command
from ..server.state import (
    DIFFERENT,
    MIGRATION_CHANNEL,
    NOT_SUPPORTED,
    OFF,
    TO_BE_CLONED,
    Member,
    NoAnswer,
    ServerState,
    TermRow,
    database_servers,
)
from ..server.unfit_tables import check_engines
from ..topology import diagnose, durability, lineage, reattachment, schema_damage
from ..topology.unreplicated import LOAD_THE_DUMP
from ..topology.withdrawal import check_given_up
from . import witness_plan
from .situation import DesiredState, Primary, Situation, account_of

LONGEST_DELAY = 2**31 - 1
"""The maximum of SOURCE_DELAY, in seconds."""


def find_reasons(situation: Situation, desired: DesiredState, primary: Optional[Primary]) -> tuple[Reason, ...]:
    """Return every reason against converging now."""
    reasons = [
        *_invalid_options(situation, desired),
        *_unusable(situation, desired),
        *check_identities(situation, desired),
    ]
    reasons += witness_plan.refusals(situation, desired)
    found = list(check_primary(situation, desired, primary))
    reasons += found
    if primary and not found:
        state = situation.state(primary.name)
        if state is None:
            raise AssertionError("the primary was found among the states")
        reasons += _rebuilds(situation, desired, primary)
        reasons += _candidates(situation, desired, primary)
        reasons += _disaster_levels(situation, desired, primary)
        reasons += _data(situation, desired, primary)
        for member in desired.members:
            seen = situation.state(member.name)
            if seen is not None and desired.serves(member):
                reasons += check_server(situation, desired, member, seen)
                if seen.server_uuid != primary.server_uuid:
                    reasons += check_replica(situation, desired, seen, state)
    return tuple(reasons)


def _invalid_options(situation: Situation, desired: DesiredState) -> Iterator[Reason]:
    names = sorted(desired.names)
    if desired.primary and desired.primary not in desired.names:
        yield make_reason(
            "unknown_primary", f"{desired.primary!r} is not a member", "Name one of the members.", members=names
        )
    unknown = sorted(desired.expendable - desired.names)
    if unknown:
        yield make_reason(
            "unknown_expendable",
            f"expendable names servers that are not members: {', '.join(unknown)}",
            "List only members in expendable.",
            members=names,
        )
    yield from _delays(desired)
    possible = sum(m.acknowledges for m in desired.members) - 1
    if not 1 <= desired.k <= max(possible, 0):
        yield make_reason(
            "acknowledgements_impossible",
            f"k={desired.k} with {max(possible, 0)} semi-sync replicas: no commit could ever be acknowledged",
            "Set acknowledgements (mysql_ha_wait_for_replica_count) between 1 and the number of semi-sync replicas, or"
            " add replicas.",
            k=desired.k,
            n=max(possible, 0),
        )


def _delays(desired: DesiredState) -> Iterator[Reason]:
    for member in desired.members:
        if not 0 <= member.replication_delay <= LONGEST_DELAY:
            yield make_reason(
                "replication_delay_invalid",
                f"{member.name}: a replication delay of {member.replication_delay} s is out of range",
                f"Set replication_delay (mysql_ha_replication_delay) to 0 to {LONGEST_DELAY} seconds.",
                member=member.name,
            )
        elif member.replication_delay and not member.read_replica:
            yield make_reason(
                "delayed_replica_acknowledges",
                f"{member.name} is a delayed semi-sync replica: it could be the only server with an acknowledged"
                " transaction, and a failover would have to wait for its delay",
                "Set acknowledges (mysql_ha_acknowledges) to false for it, or remove the delay.",
                member=member.name,
            )


def _rebuilds(situation: Situation, desired: DesiredState, primary: Primary) -> Iterator[Reason]:
    for member in (each for each in desired.members if each.name in desired.rebuild):
        name, silent = member.name, situation.observation.silent.get(member.name)
        if name == primary.name:
            how = "Run the playbook lossless.mysql_ha.switchover first."
            yield make_reason("member_is_primary", f"cannot rebuild {name}: it is the primary", how, member=name)
        elif silent:
            how = f"{silent.next_step} If mysqld cannot start, move its data directory away, and run site."
            yield make_reason("member_does_not_answer", f"cannot rebuild {silent.message}", how, member=name)
        elif member.witness:
            yield make_reason("unknown_expendable", f"{name} is a witness", "Name a database server.", member=name)


def check_clone_of_registered(
    situation: Situation, term: TermRow, state: ServerState, primary: ServerState, names: Sequence[str]
) -> Optional[Reason]:
    """Check that the primary has all that this replica may have acknowledged, and can be its donor.

    ``_primary_quorum`` has compared a read-only primary's own transactions.
    """
    doubt = reattachment.doubt(state.server_uuid, term, primary, situation.observation.states.values(), locked=True)
    if foreign := reattachment.of_other_primaries(state, term, primary):
        doubt = f"it has received {foreign}, which {primary.name} lacks"
    silent = [m.name for m in term.acknowledgers if m.name in situation.observation.silent]
    if silent and state.term is None:
        doubt = f"it has no membership record left, and {', '.join(silent)} cannot be asked"
    if doubt:
        message = f"cannot clone {state.name}, which may have taken part in a failover from {primary.name}: {doubt}"
        return make_reason("primary_in_doubt", message, "Bring the other semi-sync replicas back.", member=state.name)
    return check_not_blocked(primary, names)


def check_not_blocked(primary: ServerState, names: Sequence[str]) -> Optional[Reason]:
    """Check that a primary without enough replicas can be the clone donor of the members ``names``."""
    if primary.writable or primary.semi_sync.wait_sessions:
        return make_reason(
            "primary_must_restart",
            f"writes on {primary.name} are blocked until a replica is cloned, and a clone waits for blocked commits",
            f"This restarts {primary.name} read-only, and then clones: {rebuild_command(*names)}",
            primary=primary.name,
            members=list(names),
        )
    return None


def _candidates(situation: Situation, desired: DesiredState, primary: Primary) -> Iterator[Reason]:
    """Check that a server can be promoted. This is about the inventory, so members out of service count."""
    others = [m for m in desired.members if m.name != primary.name and not m.read_replica]
    if others and all(m.promotion_obstacle for m in others):
        yield make_reason(
            "nothing_promotable",
            f"no replica could replace {primary.name}: every semi-sync replica is marked never_promote or is a witness",
            "Remove mysql_ha_never_promote from one of them, or add a replica.",
            never=[m.name for m in others],
        )
    first = desired.member(desired.primary)
    if situation.term is None and first is not None and first.promotion_obstacle:
        yield make_reason(
            "never_promoted",
            f"{first.name} is named as the first primary, but is {first.promotion_obstacle}",
            "Name another server, or remove the setting.",
            member=first.name,
        )


def _unusable(situation: Situation, desired: DesiredState) -> Iterator[Reason]:
    """Refuse servers that respond but cannot become members. If skipped, they would never join the cluster.

    A registered member that refuses the login is treated as unreachable, and the others are converged without it.
    """
    if situation.term is None:
        return  # without a membership record, every member must be reachable anyway
    registered = {m.name for m in situation.term.members}
    for name, silent in situation.observation.silent.items():
        if name in desired.names and silent.alive and (silent.kind == NOT_SUPPORTED or name not in registered):
            yield make_reason(
                f"connect_{silent.kind}",
                silent.message,
                f"{silent.next_step} Or remove it from the members.",
                member=name,
                errno=silent.errno,
            )


def check_identities(situation: Situation, desired: DesiredState) -> Iterator[Reason]:
    states = [situation.state(m.name) for m in desired.members]
    for what in ("server_uuid", "server_id"):
        groups: dict[str, list[str]] = collections.defaultdict(list)
        for state in states:
            if state:
                groups[str(getattr(state, what))].append(state.name)
        for value, names in groups.items():
            if len(names) > 1:
                fix = (
                    "Either one server has two names, or a data directory was copied. On a copy, remove auto.cnf and"
                    " restart mysqld."
                    if what == "server_uuid"
                    else "Give each server a unique server_id."
                )
                yield make_reason(
                    f"duplicate_{what}", f"{', '.join(names)} share {what} {value}", fix, members=names, value=value
                )


def check_primary(situation: Situation, desired: DesiredState, primary: Optional[Primary]) -> Iterator[Reason]:
    observation = situation.observation
    yield from diagnose.group_replication_refusals(observation)
    # An offline server accepts no application writes. Whether it may be brought online is checked per server.
    writable = sorted(s.name for s in observation.states.values() if s.writable and not s.fenced)
    if len(writable) > 1:
        yield make_reason(
            "several_writable",
            f"several servers are writable (split brain): {', '.join(writable)}",
            "Find out which one the applications used. Restart mysqld on the others, so that they start read-only.",
            writable=writable,
        )
        return
    if situation.term is None:
        yield from _unreachable_before_registration(situation, desired)
    if primary is None and observation.states:
        yield make_reason(
            "primary_not_determined",
            "cannot determine the primary: nothing identifies one, and no server has all transactions of the others",
            "Inspect the servers with mysql_topology_info. Archive a demoted server's transactions, then list it in"
            " expendable (mysql_ha_expendable).",
            executed={name: str(s.executed) for name, s in observation.states.items()},
        )
    if primary is None:
        return
    if situation.state(primary.name) is None or primary.name not in desired.names:
        silent = observation.silent.get(primary.name)
        yield make_reason(
            "primary_does_not_answer" if primary.name in desired.names else "primary_not_a_member",
            f"{primary.name} is the primary of record ({primary.why})"
            + (f" but is unreachable: {silent.message}" if silent else " but is not among the members"),
            _hint_for_missing_primary(silent),
            primary=primary.name,
            server_uuid=primary.server_uuid,
        )
        return
    other_writable = [name for name in writable if name != primary.name]
    if other_writable:
        yield make_reason(
            "writable_stranger",
            f"{', '.join(other_writable)} is writable but is not the primary ({primary.name}: {primary.why})",
            "Find out what was written there. Restart mysqld on it, so that it starts read-only, then run again.",
            writable=writable,
            primary=primary.name,
        )
    state = situation.state(primary.name)
    if state is None:
        raise AssertionError("the primary was found among the states")
    if situation.term and state.writable and (damage := schema_damage.of_record(observation, {})):
        yield make_reason("schema_damaged", damage, schema_damage.NEXT_STEP, primary=primary.name)
    if state.fenced and state.writable:
        yield make_reason(
            "primary_offline",
            f"{primary.name} is the primary ({primary.why}) but is offline: neither clients nor replicas can connect",
            "Find out who set offline_mode. Restart mysqld on it, so that it starts read-only and online, then run"
            " again.",
            primary=primary.name,
            server_uuid=primary.server_uuid,
        )
    if state.receiver and state.receiver.state != OFF:
        yield make_reason(
            "primary_follows",
            f"{primary.name} is the primary but replicates from {state.receiver.source_host}",
            "Find out what it replicates, then run STOP REPLICA on it.",
            source=state.receiver.source_host,
        )
    yield from _primary_quorum(situation, desired, primary, state)


def _hint_for_missing_primary(silent: Optional[NoAnswer]) -> str:
    if silent is None:
        return "Fail over to a remaining member, then remove this one."
    if silent.alive:
        return f"{silent.next_step} If it has lost its data, run the playbook lossless.mysql_ha.repair."
    return "Convergence does not fail over. Run the playbook lossless.mysql_ha.repair."


def _unreachable_before_registration(situation: Situation, desired: DesiredState) -> Iterator[Reason]:
    observation = situation.observation
    evidence = {m.name: observation.silent[m.name].message for m in desired.members if m.name in observation.silent}
    if evidence and not observation.states:
        yield make_reason(
            "member_does_not_answer",
            f"no member is reachable: {'; '.join(evidence.values())}",
            observation.next_step,
            silent=evidence,
        )
    elif evidence:
        yield make_reason(
            "member_does_not_answer",
            f"there is no membership record yet, so every member must be reachable: {'; '.join(evidence.values())}",
            f"{observation.next_step} Or remove it from the members, once you know that it has no data and accepts no"
            " writes.",
            silent=evidence,
        )


def _primary_quorum(
    situation: Situation, desired: DesiredState, primary: Primary, state: ServerState
) -> Iterator[Reason]:
    """Check that enough semi-sync replicas confirm a read-only server before it is treated as the primary."""
    observation, term = situation.observation, situation.term
    silent = sorted(m.name for m in desired.members if m.name in observation.silent)
    evidence = {name: observation.silent[name].message for name in silent}
    if term is None or not term.k or (state.writable and not state.fenced):
        return
    reachable = [m for m in term.acknowledgers if observation.by_uuid(m.server_uuid)]
    # A replica that was re-pointed to another server is no evidence against a promotion, unless so many replicas are
    # reachable that a completed failover must be known to one of them.
    confirming = [m for m in reachable if not _follows_another(observation.by_uuid(m.server_uuid), primary)]
    required = durability.confirmations_required(term.n, term.k) if term.n else 0
    enough = durability.freeze_required(term.n, term.k) if term.n else 0
    if len(confirming) < required and len(reachable) < enough:
        yield make_reason(
            "quorum_not_reached",
            f"{primary.name} is read-only and has no quorum: {len(confirming)} of {term.n} semi-sync replicas are"
            f" reachable and have no other source; {required} are required to rule out a promotion",
            "Bring a semi-sync replica back, or fail over if this primary is not to be used again.",
            answering=[m.name for m in reachable],
            required=required,
            silent=evidence,
        )
    if state.semi_sync.wait_sessions and not state.fenced:
        return  # an earlier run passed this check and began a commit, which replicas receive before it completes
    ahead: dict[str, str] = {}
    for member in reachable:
        seen = observation.by_uuid(member.server_uuid)
        lacking = seen.received.of([primary.server_uuid]) - state.executed if seen else EMPTY
        if lacking:
            ahead[member.name] = str(lacking)
    if ahead:
        yield make_reason(
            "primary_lacks_transactions",
            f"{primary.name} lost transactions that it had sent to {', '.join(sorted(ahead))}",
            "It lost committed transactions. Run the playbook lossless.mysql_ha.repair, which fails over.",
            lacks=ahead,
        )


def _follows_another(state: Optional[ServerState], primary: Primary) -> bool:
    receiver = state.receiver if state else None
    return bool(receiver and receiver.source_uuid and receiver.source_uuid != primary.server_uuid)


def _disaster_levels(situation: Situation, desired: DesiredState, primary: Primary) -> Iterator[Reason]:
    own = desired.member(primary.name)
    if own is None:
        raise AssertionError("the primary was found among the desired members")
    others = [m for m in desired.members if m.name != primary.name and m.acknowledges]
    statement = durability.assess_durability(own, others, desired.k, desired.acknowledgement)
    out = ", ".join(m.name for m in desired.members if m.out and not m.read_replica)
    first = f"Out of service, and so not counted: {out}. Run mysql-ha member bring-back first. Or: " if out else ""
    for level in desired.survive:
        answer = statement.level(level)
        if not answer.survived:
            how = (
                f"Set acknowledgements (mysql_ha_wait_for_replica_count) to {answer.k_required}"
                if answer.possible
                else f"Put a database server into another {level}: a witness cannot be promoted"
                if answer.no_database_left
                else f"Put at most {MAX_COPIES} servers into one {level}: MySQL guarantees no more copies"
                if answer.k_required > MAX_COPIES
                else f"It needs k={answer.k_required} and at least as many semi-sync replicas: add replicas outside it"
            )
            yield make_reason(
                "disaster_level_not_survived",
                f"losing the {level} of {primary.name} would leave no database server to promote"
                if answer.no_database_left
                else f"losing the {level} of {primary.name} could lose acknowledged transactions with k={desired.k}:"
                f" {len(answer.lost_acknowledgers)} of {statement.n} semi-sync replicas are inside it",
                f"{first}{how}, or remove {level} from survive (mysql_ha_survive).",
                level=level,
                k=desired.k,
                k_required=answer.k_required,
                possible=answer.possible,
                inside=list(answer.lost_acknowledgers),
            )


def _data(situation: Situation, desired: DesiredState, primary: Primary) -> Iterator[Reason]:
    facts = situation.facts_of(primary.name)
    if situation.term is None or desired.expendable:
        yield from check_engines(facts)
    lacking = sorted(
        account_of(desired, s)
        for s in (situation.state(m.name) for m in desired.members)
        if s and account_of(desired, s) not in facts.replication_accounts
    )
    if lacking:
        yield make_reason(
            "replication_account_missing",
            f"{primary.name} has no account {', '.join(lacking)}",
            "Run the server role on all members: it creates each replica's account on every server.",
            accounts=lacking,
        )


def _hint_for_drift(names: Sequence[str]) -> str:
    persisted = [name.partition(" ")[2] for name in names if name.startswith("persisted ")]
    if persisted:
        return f"On that server: {' '.join(f'RESET PERSIST {name};' for name in persisted)} Then run again."
    return "Run the server role on that host: these settings belong in its configuration file."


def check_server(situation: Situation, desired: DesiredState, member: Member, state: ServerState) -> Iterator[Reason]:
    if state.witness:
        return
    filter_drift = settings.filters(state.settings)  # refused below with their own code
    found = settings.drift(state.settings, state.required_mode(desired.acknowledgement))
    drifted = [d for d in found if d.safety and d.spoils != settings.LATER and d not in filter_drift]
    if drifted:
        what = ", ".join(f"{d.name}={d.actual} (must be {d.expected})" for d in drifted)
        yield make_reason(
            "settings_drift",
            f"{state.name}: {what}",
            _hint_for_drift([d.name for d in drifted]),
            member=state.name,
            drift=[{"name": d.name, "expected": d.expected, "actual": d.actual, "why": d.why} for d in drifted],
        )
    if not (state.semi_sync.source_installed and state.semi_sync.replica_installed):
        yield make_reason(
            "semi_sync_missing",
            f"{state.name}: a semi-sync plugin is not installed",
            "Run the server role on that host: both plugins are loaded by the configuration file.",
            member=state.name,
            source=state.semi_sync.source_installed,
            replica=state.semi_sync.replica_installed,
        )
    filters = {f"{d.name}={d.actual}": None for d in filter_drift} | dict.fromkeys(
        situation.facts_of(state.name).filters
    )
    if filters:
        yield make_reason(
            "replication_filters",
            f"{state.name} has replication filters: {', '.join(filters)}",
            "Remove the filters: a filtered replica acknowledges transactions that it discards. That does not restore"
            " the filtered data, so clone it (mysql_clone) or compare it with the primary (mysql_consistency).",
            member=state.name,
            filters=list(filters),
        )
    others = list(state.other_channels)
    if others:
        yield make_reason(
            "other_channels",
            f"{state.name} has additional replication channels: {', '.join(others)}",
            "Use migrate_in until its cutover: the source takes the writes."
            if MIGRATION_CHANNEL in others
            else "Remove them (RESET REPLICA ALL FOR CHANNEL ...). The collection supports only the default channel.",
            member=state.name,
            channels=others,
        )


def check_replica(
    situation: Situation, desired: DesiredState, state: ServerState, primary: ServerState
) -> Iterator[Reason]:
    if state.witness:
        return  # whatever it has can be archived
    lost = (each for each in situation.facts_of(primary.name).withdrawals if not each.is_covered_by(desired.given_up))
    barred = [*lineage.check_not_retired(state, situation.term), *check_given_up(state.server_uuid, lost)]
    if barred:
        yield from barred
        return
    if version_tuple(state.version)[:2] < version_tuple(primary.version)[:2]:
        yield make_reason(
            "replica_older_than_primary",
            f"{state.name} runs {state.version}, older than {primary.name} ({primary.version})",
            "Upgrade the replicas first: an older server may not be able to read a newer server's binlog.",
            member=state.name,
            versions={state.name: state.version, primary.name: primary.version},
        )
    names = "lower_case_table_names"
    if state.settings.get(names) != primary.settings.get(names):
        yield make_reason(
            "lower_case_table_names_differ",
            f"{state.name} and {primary.name} differ in {names}",
            "It can only be set when a server is initialized. Initialize the replica again.",
            member=state.name,
        )
    if state.fenced and state.writable:
        yield make_reason(
            "fenced_not_read_only",
            f"{state.name} is a fenced (offline) old primary with waiting commits",
            "Restart mysqld on it (systemctl restart), so that it starts read-only and online. Its keeper could not set"
            " super_read_only, which waits for those commits. Their clients are disconnected and received no OK.",
            member=state.name,
            wait_sessions=state.semi_sync.wait_sessions,
        )
        return
    if state.semi_sync.source_enabled and state.semi_sync.wait_sessions and not state.receiver:
        yield make_reason(
            "commits_wait",
            f"{state.name} is not the primary, but has waiting commits",
            "Kill those sessions first (fence it). Disabling semi-sync would return OK to their clients.",
            member=state.name,
            wait_sessions=state.semi_sync.wait_sessions,
        )
    source = situation.facts_of(state.name).cloning
    if source:
        yield make_reason(
            "clone_in_progress",
            f"{state.name} is being cloned from {source}",
            "Wait for the clone to finish (mysql_clone shows its progress), then run again.",
            member=state.name,
            source=source,
        )
        return
    if state.name in desired.expendable or situation.facts_of(state.name).wiped_by_clone:
        return
    errant_gtids = errant(situation, state, primary)
    if errant_gtids:
        yield make_reason(
            "errant_transactions",
            f"{state.name} has errant transactions: {errant_gtids}",
            f"Archive them and rejoin it: {lineage.rejoin_command(state.name)}"
            if situation.term and state.server_uuid in {m.server_uuid for m in situation.term.read_replicas}
            else f"Only its sidecar has them. Run mysql-ha member take-out for {state.name}, then bring-back."
            if not errant_gtids & state.stored
            else f"Archive them from its binlogs and decide what to do with the rows. Then list {state.name} in"
            " expendable (mysql_ha_expendable).",
            member=state.name,
            gtids=str(errant_gtids),
        )
        return
    tables = unlogged_tables(situation, state)
    if tables:
        yield make_reason(
            "data_without_transactions",
            f"{state.name} has {tables} tables but no GTIDs",
            "Their data cannot be verified against the primary. To become a replica it must be cloned, which overwrites"
            f" them. If that is acceptable, list {state.name} in expendable (mysql_ha_expendable).",
            member=state.name,
            tables=tables,
        )
        return
    returned = situation.facts_of(primary.name).returns.get(state.server_uuid)
    if returned in (DIFFERENT, TO_BE_CLONED):
        found = "its rows differ from those of" if returned == DIFFERENT else "it cannot be verified against"
        yield make_reason(
            "rewound_and_different" if returned == DIFFERENT else "has_to_be_cloned",
            f"{state.name} returned after a failover, and {found} {primary.name}",
            f"See lossless_ha.rejoin and journalctl -u lossless-mysql-ha-rejoin on {state.name}. Then list it in"
            " expendable (mysql_ha_expendable) to replace its data with a clone.",
            member=state.name,
        )
        return
    gap = primary.purged - state.stored
    if gap and state.executed:
        yield make_reason(
            "purged_transactions_needed",
            f"{state.name} lacks {gap}, which {primary.name} has purged from its binlogs",
            f"{LOAD_THE_DUMP}."
            f" Otherwise list {state.name} in expendable (mysql_ha_expendable) to replace its data with a clone,"
            f" or run: {rebuild_command(*_lacking_purged(situation, desired, primary))}",
            member=state.name,
            gtids=str(gap),
        )
    broken = state.applier
    if broken and broken.error_number and broken.state == OFF:
        error = situation.facts_of(state.name).applier_error or broken.error
        yield make_reason(
            "applier_broken",
            f"{state.name}: the applier stopped: {error} ({broken.error_number})",
            advise_on_applier(state.name, broken.error_number),
            member=state.name,
            errno=broken.error_number,
            error=error,
        )


def _lacking_purged(situation: Situation, desired: DesiredState, primary: ServerState) -> list[str]:
    states = (situation.state(each.name) for each in database_servers(desired.members))
    return [state.name for state in states if state and primary.purged - state.stored]


def unlogged_tables(situation: Situation, state: ServerState) -> int:
    """Count the tables of a server that has no source and no GTID. They were created while GTIDs were off."""
    if state.received or (state.receiver and state.receiver.source_host):
        return 0
    return situation.facts_of(state.name).user_tables


def errant(situation: Situation, state: ServerState, primary: ServerState) -> GtidSet:
    """Return the server's errant GTIDs, including those that it received but has not executed.

    Those in a sidecar witness that is about to be emptied do not count: they are archived then.
    """
    registered = situation.term and any(m.server_uuid == state.server_uuid for m in situation.term.acknowledgers)
    with_sidecar = registered and not witness_plan.sidecar_missed_failover(situation, state, primary)
    gtids = state.received if with_sidecar else state.stored
    return lineage.ahead(gtids, primary, situation.facts_of(primary.name).promotions)
