# SPDX-License-Identifier: BSD-2-Clause
"""The status of a cluster's members as text: which are reachable, replicating or rejoining. Pure."""

from __future__ import annotations

from typing import Any, Iterator, Mapping

from ...coerce import mapping, real, sequence
from ...units import format_duration
from .formatting import age, natural

Fields = Mapping[str, Any]


def unreachable_members(cluster: Fields) -> tuple[str, ...]:
    """Return the unreachable members, except those out of service, which are expected to be unreachable."""
    return tuple(name for name, member in members(cluster) if not is_reachable(member) and not is_out(member))


def write_state(member: Fields) -> str:
    """Return the member's write state. A group's primary may fail to commit without being read-only."""
    if not is_reachable(member) or not isinstance(member.get("writable"), bool):
        return ""
    if member["writable"]:
        return "writable"
    return "not writable" if member.get("group_state") and member.get("role") == "primary" else "read-only"


def is_out(member: Fields) -> bool:
    """Return whether an operator took the member out of service."""
    return bool(member.get("out_of_service"))


def out_of_service(cluster: Fields) -> dict[str, str]:
    """Return the members that are out of service, with the reasons."""
    return {name: str(member.get("out_of_service")) for name, member in members(cluster) if is_out(member)}


def disconnected_members(cluster: Fields) -> tuple[str, ...]:
    """Return the reachable in-service replicas that receive nothing from the primary, and so cannot acknowledge."""
    primary = cluster.get("primary")
    if not primary:
        return ()
    return tuple(
        name
        for name, member in members(cluster)
        if name != primary and is_reachable(member) and not is_out(member) and link(member, cluster)[0] != "on"
    )


def is_reachable(member: Fields) -> bool:
    return member.get("answer") == "ok"


def members(cluster: Fields) -> tuple[tuple[str, Fields], ...]:
    """Return the members: the primary first, then the others by name."""
    found = [(str(name), mapping(member)) for name, member in mapping(cluster.get("members")).items()]
    primary = cluster.get("primary")
    return tuple(sorted(found, key=lambda entry: (entry[0] != primary, natural(entry[0]))))


def traits(member: Fields) -> list[str]:
    """Describe a replica's non-default configuration."""
    delay = real(member.get("replication_delay_s"))
    if delay:
        return [f"read replica, delayed by {format_duration(delay, coarse=True)}"]
    # A witness of the standby city is registered as a read replica, but serves no reads.
    if member.get("witness"):
        return ["witness"]
    if member.get("read_replica"):
        return ["read replica"]
    flags = (("never_promote", "never promoted"), ("sidecar", "with a sidecar witness"))
    return [text for key, text in flags if member.get(key)]


def link(member: Fields, cluster: Fields) -> tuple[str, str]:
    """Return a replica's link state (on, stuck, trying, off, astray or none) and its label.

    ``astray`` means a wrong replication source. An unreachable source is known only by its server_uuid.
    """
    receiver, source, primary = member.get("receiver") or "", member.get("source"), cluster.get("primary")
    if member.get("group_state"):
        return {"ON": "on", "CONNECTING": "trying"}.get(receiver, "off"), str(member["group_state"])
    if source and primary and source not in (primary, cluster.get("primary_uuid")):
        return "astray", f"wrong source {source}"
    if receiver == "ON":
        label = "applier stopped" if member.get("applier_stopped") else "replicating"
        return ("stuck", "not receiving") if member.get("stuck") else ("on", label)
    if receiver == "CONNECTING":
        return "trying", "connecting"
    if receiver == "OFF":
        return "off", "stopped"
    return "none", "no source" if is_reachable(member) else "unknown"


def stalled_appliers(cluster: Fields) -> dict[str, float]:
    """Return the members whose applier makes no progress, with the duration in seconds."""
    still = {name: real(member.get("applies_nothing_s")) for name, member in members(cluster) if not is_out(member)}
    return {name: lasted for name, lasted in still.items() if lasted is not None}


def failed_candidates(cluster: Fields) -> dict[str, str]:
    """Return the transaction at which each reachable candidate has stopped; nothing if one of them has not."""
    failed = {
        name: str(member.get("failed_transaction") or "")
        for name, member in members(cluster)
        if member.get("role") != "primary" and is_reachable(member) and not is_out(member)
        if not any(member.get(key) for key in ("witness", "read_replica", "never_promote"))
    }
    return failed if all(failed.values()) else {}


def withdrawn_proofs(cluster: Fields) -> tuple[Fields, ...]:
    """Return the withdrawn proofs whose loss no operator has accepted yet."""
    return tuple(map(mapping, sequence(cluster.get("withdrawn_proofs"))))


def describe_replication_problems(cluster: Fields, now: float) -> Iterator[str]:
    """Yield a sentence for each replica with a replication problem, with what its host reports."""
    found = dict(members(cluster))
    for name in disconnected_members(cluster):
        member = found[name]
        lasted = age(member.get("loose_since"), now)
        since = f" for {format_duration(lasted, coarse=True)}" if lasted is not None else ""
        if any(each.get("member") == name for each in withdrawn_proofs(cluster)):
            yield f"{name} is kept as it is, read-only and without replication, until its transactions are given up."
        elif member.get("doing"):
            yield f"{name} {member['doing']}."
        elif member.get("errant"):
            role = "Read replica " if member.get("read_replica") else ""
            yield f"{role}{name} has errant transactions ({member['errant']})."
        elif member.get("stuck"):
            yield f"{name} is connected to the primary but not receiving: {member['stuck']}."
        elif member.get("witness") and member.get("receiver") == "CONNECTING" and member.get("message"):
            yield f"The witness {name} is not receiving{since}, and keeps trying: {member['message']}."
        else:
            yield f"{name} is not replicating from the primary{since}."
    for name, still in stalled_appliers(cluster).items():
        if found[name].get("applier_stopped"):
            yield f"The applier of {name} is stopped. A backup or a consistency check may have paused it."
            continue
        yield (
            f"{name} is receiving but has applied nothing for {format_duration(still, coarse=True)}: its disk"
            " may be full, or a lock or a long transaction is blocking the applier."
            + ("" if found[name].get("read_replica") else " It cannot be promoted until the applier continues.")
        )
    for name, member in found.items():
        if member.get("returning") and link(member, cluster)[0] == "on":
            why = member.get("doing") or "is waiting to be registered"
            yield f"{name} replicates from the primary but is not a semi-sync replica yet: it {why}."
