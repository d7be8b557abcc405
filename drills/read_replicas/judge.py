"""What the cases observed, judged. Pure. A check: {name, holds, said}, as in ``comeback/judge.py``."""

from __future__ import annotations

from collections.abc import Collection

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, ON, ServerState

from drills.comeback.judge import Check, check

TITLES = {
    "follows": "A read replica follows the primary, with its delay, and does not acknowledge",
    "readers": "The reader endpoint reaches the right servers",
    "kept": "The delayed replica has applied nothing and kept what it received",
    "not_promoted": "The delayed replica is not promoted",
    "no_alarm": "The manager reports the roles and raises no alarm",
    "stopped": "A replica that is ahead of the new primary is stopped",
    "named": "The status names the command that brings it back",
    "archived": "What only it had is archived, and is gone from it",
    "whole": "The cluster is lossless, and every member has its role",
    "rows": "Every transaction that a client was told OK for is on every server",
    "round": "The case was carried out",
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
    return check("follows", wrong, f"{replica.name} follows {primary.name}, delay {delay} s")


def readers(reached: Collection[str], expected: Collection[str], when: str) -> Check:
    said = f"{when}: {', '.join(sorted(reached))}"
    wrong = [] if set(reached) == set(expected) else [f"{said}; expected {', '.join(sorted(expected))}"]
    return check("readers", wrong, said)


def kept(before: ServerState, after: ServerState) -> Check:
    wrong = [f"it applied {after.executed - before.executed}"] if after.executed != before.executed else []
    wrong += [f"it lost {lost}"] if (lost := before.received - after.received) else []
    return check("kept", wrong, f"{len(after.unapplied)} transactions wait", seen=bool(after.unapplied))


def stopped(replica: ServerState, surplus: GtidSet) -> Check:
    receives = replica.receiver is not None and replica.receiver.state != OFF
    wrong = [f"{replica.name} has {surplus} and replicates"] if receives else []
    return check("stopped", wrong, f"{replica.name} has {surplus}", seen=bool(surplus))


def archived(replica: ServerState, surplus: GtidSet, found: GtidSet) -> Check:
    wrong = [f"the archive has {found}, not {surplus}"] if found != surplus else []
    wrong += [f"{replica.name} still has {left}"] if (left := replica.received & surplus) else []
    return check("archived", wrong, f"{replica.name}: {surplus}", seen=bool(surplus))
