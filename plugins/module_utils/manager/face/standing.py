# SPDX-License-Identifier: BSD-2-Clause
"""How the members of a cluster stand, in words: who answers, who hangs on the primary, who is on the way back. Pure."""

from __future__ import annotations

from typing import Any, Iterator, Mapping

from ...plain_words import mapping, real
from ...topology.lineage import rejoin_command
from .phrases import age, natural, seconds

Fields = Mapping[str, Any]

SETTLES = 60.0
"""Seconds. Who was restarted, re-pointed or replaced follows the primary again by then; before, nothing is advised."""


def silent_members(cluster: Fields) -> tuple[str, ...]:
    """Who gives no answer, but for those that were taken out of service: they are expected not to."""
    return tuple(name for name, member in members(cluster) if not answers(member) and not is_out(member))


def is_out(member: Fields) -> bool:
    """Whether a person took it out of service."""
    return bool(member.get("out_of_service"))


def out_of_service(cluster: Fields) -> dict[str, str]:
    """The members that a person took out of service, and why."""
    return {name: str(member.get("out_of_service")) for name, member in members(cluster) if is_out(member)}


def loose_members(cluster: Fields) -> tuple[str, ...]:
    """Who answers, is in service and receives nothing of the primary: it acknowledges nothing, and may be needed."""
    primary = cluster.get("primary")
    if not primary:
        return ()
    return tuple(
        name
        for name, member in members(cluster)
        if name != primary and answers(member) and not is_out(member) and link(member, cluster)[0] != "on"
    )


def answers(member: Fields) -> bool:
    return member.get("answer") == "ok"


def members(cluster: Fields) -> tuple[tuple[str, Fields], ...]:
    """The primary first, then the others as they are named."""
    found = [(str(name), mapping(member)) for name, member in mapping(cluster.get("members")).items()]
    primary = cluster.get("primary")
    return tuple(sorted(found, key=lambda entry: (entry[0] != primary, natural(entry[0]))))


def traits(member: Fields) -> list[str]:
    """How a replica is configured, where that is not the usual."""
    delay = real(member.get("replication_delay_s"))
    if delay:
        return [f"read replica, delayed by {seconds(delay)}"]
    if member.get("read_replica"):
        return ["read replica"]
    return ["never promoted"] if member.get("never_promote") else []


def link(member: Fields, cluster: Fields) -> tuple[str, str]:
    """How a replica hangs on its source: ``(on | stuck | trying | off | astray | none, words)``.

    A source that answers nobody is known by its server_uuid alone.
    """
    receiver, source, primary = member.get("receiver") or "", member.get("source"), cluster.get("primary")
    if member.get("group_state"):
        return {"ON": "on", "CONNECTING": "trying"}.get(receiver, "off"), str(member["group_state"])
    if source and primary and source not in (primary, cluster.get("primary_uuid")):
        return "astray", f"follows {source}"
    if receiver == "ON":
        return ("stuck", "receives nothing") if member.get("stuck") else ("on", "attached")
    if receiver == "CONNECTING":
        return "trying", "connecting"
    if receiver == "OFF":
        return "off", "stopped"
    return "none", "no source" if answers(member) else "not known"


def idle(cluster: Fields) -> dict[str, float]:
    """Who applies nothing, and for how many seconds."""
    still = {name: real(member.get("applies_nothing_s")) for name, member in members(cluster) if not is_out(member)}
    return {name: lasted for name, lasted in still.items() if lasted is not None}


def loose(cluster: Fields, now: float) -> Iterator[str]:
    """A sentence about each member that receives nothing: what is done to it, or what a person does about it."""
    found = dict(members(cluster))
    advised = []
    for name in loose_members(cluster):
        member = found[name]
        lasted = age(member.get("loose_since"), now)
        since = f" for {seconds(lasted)}" if lasted is not None else ""
        if member.get("doing"):
            yield f"{name} {member['doing']}: it follows the primary by itself when that is done."
        elif member.get("read_replica") and member.get("errant"):
            yield f"Read replica {name} has errant transactions ({member['errant']}). Run: {rejoin_command(name)}"
        elif member.get("stuck"):
            yield f"{name} is attached to the primary and receives nothing: {member['stuck']}."
        elif lasted is not None and lasted < SETTLES:
            yield f"{name} does not follow the primary{since}" + (
                ": its own host brings it back." if member.get("returning") else ": it may be on its way back."
            )
        elif member.get("returning"):
            yield (
                f"{name} came back and does not follow the primary{since}: its log says why"
                " (journalctl -u lossless-mysql-ha-rejoin)."
            )
        else:
            advised.append(name)
    if advised:
        yield (
            f"{', '.join(advised)} {'does' if len(advised) == 1 else 'do'} not follow the primary: run the playbook"
            " lossless.mysql_ha.site."
        )
    for name, still in idle(cluster).items():
        yield (
            f"{name} receives and has applied nothing for {seconds(still)}: its disk may be full, or a lock or a long"
            " transaction holds it up."
            + ("" if found[name].get("read_replica") else " Until then it cannot be promoted.")
        )
    for name, member in found.items():
        if member.get("returning") and link(member, cluster)[0] == "on":
            why = member.get("doing") or "is to be counted again"
            yield f"{name} follows the primary and does not count yet: it {why}."
