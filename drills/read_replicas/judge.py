"""Checks of the drill read_replicas. Pure. A check is {name, holds, said}, as in ``comeback/judge.py``."""

from __future__ import annotations

from collections.abc import Collection

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, ON, ServerState

from drills.core.checks import Check, check

TITLES = {
    "follows": "A read replica replicates from the primary, with its delay, and does not acknowledge",
    "readers": "The reader endpoint reaches the right servers",
    "kept": "The delayed replica has applied nothing and kept what it received",
    "not_promoted": "The delayed replica is not promoted",
    "no_alarm": "The manager reports the roles and raises no alarm",
    "stopped": "A replica that is ahead of the new primary is stopped",
    "named": "The status shows the command that rejoins it",
    "archived": "Its errant transactions are archived and removed",
    "whole": "The cluster is lossless, and every member has its role",
    "rows": "Every acknowledged transaction is on every server",
    "round": "The case ran to completion",
}


def follows(replica: ServerState, primary: ServerState, delay: int) -> Check:
    receiver, applier = replica.receiver, replica.applier
    wrong = []
    if receiver is None or (receiver.state, receiver.source_uuid) != (ON, primary.server_uuid):
        wrong.append(f"{replica.name} does not receive from {primary.name}")
    if applier is None or (applier.state, applier.delay) != (ON, delay):
        wrong.append(f"{replica.name} does not apply with a delay of {delay} s")
    if replica.semi_sync.replica_enabled or replica.semi_sync.replica_active:
        wrong.append(f"{replica.name} acknowledges")
    return check("follows", wrong, f"{replica.name} replicates from {primary.name}, delay {delay} s")


def readers(reached: Collection[str], expected: Collection[str], when: str) -> Check:
    summary = f"{when}: {', '.join(sorted(reached))}"
    wrong = [] if set(reached) == set(expected) else [f"{summary}; expected {', '.join(sorted(expected))}"]
    return check("readers", wrong, summary)


def kept(before: ServerState, after: ServerState) -> Check:
    wrong = [f"it applied {after.executed - before.executed}"] if after.executed != before.executed else []
    wrong += [f"it lost {lost}"] if (lost := before.received - after.received) else []
    return check("kept", wrong, f"{len(after.unapplied)} transactions wait", seen=bool(after.unapplied))


def stopped(replica: ServerState, errant: GtidSet) -> Check:
    receives = replica.receiver is not None and replica.receiver.state != OFF
    wrong = [f"{replica.name} has {errant} and replicates"] if receives else []
    return check("stopped", wrong, f"{replica.name} has {errant}", seen=bool(errant))


def archived(replica: ServerState, errant: GtidSet, found: GtidSet) -> Check:
    wrong = [f"the archive has {found}, not {errant}"] if found != errant else []
    wrong += [f"{replica.name} still has {left}"] if (left := replica.received & errant) else []
    return check("archived", wrong, f"{replica.name}: {errant}", seen=bool(errant))
