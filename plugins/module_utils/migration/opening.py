# SPDX-License-Identifier: BSD-2-Clause
"""Turn members that have the same transactions into a semi-sync cluster, and test beforehand that this will work."""

from __future__ import annotations

import dataclasses

from ..errors import HaError
from ..recovery.model import Checkpoint
from ..recovery.new_server import Layout, first_record
from ..refusal import Refusal
from ..replication import receivers, refusals, repoint, steps
from ..replication.plan import Decide, Decision, Settled, next_step
from ..replication.run import converge
from ..replication.situation import DesiredState, Primary, Situation, account_of, apply_out_of_service
from ..server.session import Login
from ..server.state import NoAnswer
from ..services.fault_points import reach
from ..topology.observe import Members
from . import channel
from .model import QUICKLY, WITHIN, Migration

_GONE_AT_THE_CUTOVER = ("other_channels", "errant_transactions")
"""Refusals that hold only while each member replicates from the source, at its own pace."""


def _converge(migration: Migration, desired: DesiredState, checkpoint: Checkpoint, decide: Decide) -> Situation:
    options = dataclasses.replace(migration.options, statement=QUICKLY, connect=QUICKLY, stall=QUICKLY)
    desired = dataclasses.replace(desired, primary=checkpoint.primary)
    return converge(desired.members, migration.admin, desired, options, cluster=checkpoint.cluster, decide=decide).after


def reset_witnesses(pool: Members) -> None:
    """Let witnesses and sidecars forget an earlier cluster of these hosts. They archive its transactions.

    :raises HaError: a database server is, or may be, in a cluster.
    """
    observation = pool.observe([each.name for each in pool.members], within=QUICKLY)
    if observation.silent:
        message = "; ".join(each.message for each in observation.silent.values())
        raise HaError("member_does_not_answer", message, next_step=observation.next_step)
    servers = list(observation.database_servers.values())
    if any(each.term for each in servers):
        message = "the members already have a membership record"
        raise HaError("migration_differs", message, next_step="Start over (docs/migrate-in.md).")
    for name, state in observation.states.items():
        if isinstance(state.sidecar, NoAnswer):
            raise receivers.sidecar_unreachable(name, state.sidecar)
        if session := pool.session(name) if state.witness else pool.sidecar(name):
            receivers.reset(session, lambda received: received - servers[0].executed, within=WITHIN)


def check(migration: Migration, desired: DesiredState, checkpoint: Checkpoint) -> None:
    """Check that convergence accepts the members, and let every replica and witness connect to the first primary.

    :raises HaError: the refusals of a convergence, ``receiver_not_connected``, ``sidecar_unreachable``.
    """

    def decide(situation: Situation, wanted: DesiredState) -> Decision:
        first = Primary(checkpoint.primary, checkpoint.members[checkpoint.primary], "the migration chose it")
        found = refusals.find_reasons(situation, apply_out_of_service(wanted, situation), first)
        reasons = [each for each in found if each.code not in _GONE_AT_THE_CUTOVER]
        return Refusal.of(reasons) if reasons else Settled(first.name)

    with migration.pool() as pool:
        reset_witnesses(pool)
    observation = _converge(migration, desired, checkpoint, decide).observation
    primary, password = observation.states[checkpoint.primary], migration.options.replication_password
    with migration.pool() as pool:
        for name in observation.states:
            state, session = pool.read(name, within=WITHIN), pool.session(name)
            user = account_of(desired, state)
            link = receivers.Link(primary.as_source(pool.member(primary.name), user), user, password, desired.ca)
            if state.witness:
                try:
                    receivers.repoint_member(pool, state, link, acknowledge=False, base=primary.executed, within=WITHIN)
                    repoint.wait_connected(session, primary.server_uuid, within=migration.options.connect)
                finally:
                    receivers.reset(session, receivers.no_errant, within=WITHIN)
            elif name != primary.name:
                channel.probe(session, "", link.target, Login(link.user, password, link.ca))


def connect(migration: Migration, desired: DesiredState, checkpoint: Checkpoint) -> None:
    """Set up semi-sync replication, but write no membership record. Nothing can make a member writable yet."""

    def decide(situation: Situation, wanted: DesiredState) -> Decision:
        step = next_step(situation, wanted)
        return Settled(step.name) if isinstance(step, steps.WriteTerm) else step

    _converge(migration, desired, checkpoint, decide)


def allow_writes(migration: Migration, desired: DesiredState, checkpoint: Checkpoint) -> None:
    """Write the first membership record, in a term above that of any earlier cluster, and open the primary."""

    def decide(situation: Situation, wanted: DesiredState) -> Decision:
        states = situation.observation.states
        if situation.term and situation.term.written_at:
            reach("migration:registered")
        if writable := [name for name, state in states.items() if state.writable]:
            return Settled(writable[0])
        step = next_step(situation, wanted)
        if not isinstance(step, steps.WriteTerm) or situation.term:
            return step
        first = first_record(checkpoint, Layout((), wanted.k, wanted.acknowledgement, False), states[step.name])
        reason = f"migrated from {migration.source.host}"[:255]
        row = dataclasses.replace(
            first, members=step.row.members, reason=reason, inherited=str(states[step.name].executed)
        )
        return dataclasses.replace(step, row=row)

    _converge(migration, desired, checkpoint, decide)
