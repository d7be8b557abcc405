# SPDX-License-Identifier: BSD-2-Clause
"""Runs the layout planner on a cluster's entry of ``api.status()``. Pure.

``mysql-ha`` calls it in its own process, so that planning never delays the manager's polls.
"""

from __future__ import annotations

from typing import Any, Iterator, Mapping, Optional

from ..errors import HaError
from ..topology.layout import build_layout
from ..topology.layout_report import plan_layout


def plan_cluster(name: str, status: Mapping[str, Any], k: Optional[int] = None) -> dict[str, Any]:
    """Return the planner's result for the configured members, whether or not they are reachable.

    :param k: plan for this k instead of that of the membership record, or else of the configuration.
    :raises HaError: ``layout_unknown``, and the errors of ``build_layout``.
    """
    options = status.get("layout")
    if not options:
        raise HaError(
            "layout_unknown",
            f"the manager does not report the layout of {name}: it has just started, or is an older release",
            next_step="Try again, update the manager, or run the playbook lossless.mysql_ha.layout.",
        )
    chosen = k or status.get("k") or options["acknowledgements"]
    if not chosen and not options["innodb_cluster"]:
        raise HaError(
            "layout_unknown",
            f"k of {name} is unknown: no member has shown a membership record, and the configuration has no k",
            next_step="Give it with --k.",
        )
    layout = build_layout({**options, "acknowledgements": chosen})
    notes = list(_notes(name, status))
    if not (k or status.get("k") or layout.group):
        notes.append(f"No member has shown a membership record, so k={chosen} is that of the configuration.")
    return plan_layout(name, layout, (), notes)


def _notes(name: str, status: Mapping[str, Any]) -> Iterator[str]:
    """Yield how the cluster differs at present from the healthy one that is planned for."""
    missing = [
        member
        for member, state in status["members"].items()
        if state.get("answer") != "ok"
        or state.get("group_state", "ONLINE") != "ONLINE"
        or (state.get("acknowledges") is False and not state.get("read_replica"))
    ]
    if missing:
        yield (
            f"Unreachable or not in the quorum now: {', '.join(missing)}. The answers hold once all members are back;"
            f" mysql-ha explain {name} shows the present state."
        )
    for hold in (status.get("failover") or {}).get("held_by", ()):
        yield f"This manager would start no failover now: {hold}."
