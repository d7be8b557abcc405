# SPDX-License-Identifier: BSD-2-Clause
"""The planner for a switchover within a running group. It changes nothing but the primary. Pure."""

from __future__ import annotations

from typing import Union

from ..refusal import Refusal, refuse
from ..server.dialect import version_tuple
from . import steps
from .state import MULTI_PRIMARY, ONLINE, Node, Snapshot


def choose_target(snapshot: Snapshot, requested: str) -> Union[Node, Refusal]:
    """Return the requested member, or else the secondary with the highest priority and the most transactions."""
    source = snapshot.source
    if source is None:
        how = "Run the playbook lossless.mysql_ha.recover_cluster."
        return refuse("cluster_does_not_serve", "cannot switch over: no member has quorum", how)
    if source.mode == MULTI_PRIMARY:
        how = "To have one primary, set mysql_ha_group_mode to single_primary and run lossless.mysql_ha.site."
        return refuse("no_switchover_target", "cannot switch over: every member is a primary", how)
    if requested == source.name:
        return source
    online = {peer.server_uuid for peer in source.view if peer.state == ONLINE}
    candidates = [
        each
        for each in snapshot.nodes.values()
        if each is not source and requested in ("", each.name) and each.has_quorum and each.uuid in online
    ]
    if not candidates:
        why = f"{requested} is not a reachable ONLINE member" if requested else "no secondary is reachable and ONLINE"
        return refuse("no_switchover_target", f"cannot switch over: {why}", "Check lossless.mysql_ha.status.")
    oldest = min(version_tuple(peer.version) for peer in source.view if peer.version)
    eligible = [each for each in candidates if version_tuple(each.server.version) <= oldest]
    if not eligible:
        return refuse(
            "switchover_target_too_new",
            f"cannot switch over to {', '.join(each.name for each in candidates)}: a primary must run the group's"
            f" oldest release, {'.'.join(map(str, oldest))}",
            "Finish the upgrade with the playbook lossless.mysql_ha.upgrade.",
        )
    priority = {each.name: each.priority for each in snapshot.members}
    return max(eligible, key=lambda each: (not each.differs, priority[each.name], len(each.server.executed)))


def plan_steps(snapshot: Snapshot, requested: str) -> Union[tuple[steps.Step, ...], Refusal]:
    """Return the steps of the switchover. The target catches up first, because its backlog would block writes."""
    target, source = choose_target(snapshot, requested), snapshot.source
    if isinstance(target, Refusal):
        return target
    if source is None or target is source:
        return ()
    return steps.CatchUp(target.name, source.name), steps.SetPrimary(source.name, target.name)
