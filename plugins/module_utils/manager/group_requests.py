# SPDX-License-Identifier: BSD-2-Clause
"""Passes an operator's pause, acknowledgement or failover on to the group services of an InnoDB Cluster.

The manager's account cannot administer a group, so each request is a notice (``group/notices.py``).
"""

from __future__ import annotations

import contextlib
from typing import Any, Iterator, Mapping, Optional

from ..errors import HaError
from ..failover.plan import AUTO
from ..group import notices, read, stall, switchover
from ..refusal import Refusal
from .config import ClusterConfig
from .policy import Pause, Rules, Situation, global_holds

NOTICE_SECONDS = 30.0
"""The lifetime of a notice. Those that stand are renewed in every poll."""


def standing_notices(rules: Rules, pause: Optional[Pause], election: Mapping[str, Any], now: float) -> dict[str, str]:
    """Return the text of each notice that should stand now. ``election`` is the last one."""
    found = {}
    if holds := global_holds(rules, Situation(pause=pause), now):
        found[notices.HOLD] = holds[0]
    if election.get("acknowledged") and now - election["acknowledged"]["at"] < NOTICE_SECONDS:
        found[notices.ACKNOWLEDGED] = election["old_primary"]
    return found


@contextlib.contextmanager
def step_down_requested(config: ClusterConfig, primary: str, to: str, *, within: float) -> Iterator[None]:
    """Ask the primary's group service to leave the group, for the duration of the block.

    :raises HaError: no secondary could take over, or a target was named.
    """
    if to != AUTO:
        raise HaError(
            "group_elects_itself",
            f"{config.name} is an InnoDB Cluster, which elects the new primary itself",
            next_step=f"Omit --to. To choose {to}, run the playbook lossless.mysql_ha.failover with"
            f" -e mysql_ha_replace_primary={primary} -e mysql_ha_primary={to}.",
        )
    with contextlib.closing(read.pool(config.members, config.login, connect_within=within)) as pool:
        snapshot = read.snapshot(pool, config.name, within=within)
        plan = switchover.plan_failover(snapshot, primary, "")
        if isinstance(plan, Refusal):
            raise plan.as_error()
        if plan:
            notices.post(pool, list(snapshot.nodes), notices.STEP_DOWN, primary, NOTICE_SECONDS, within=within)
        yield


def not_replaced(primary: str) -> HaError:
    return HaError(
        "group_primary_stalled",
        f"no other member serves {NOTICE_SECONDS:g} s after the group service of {primary} was asked to step down",
        next_step=stall.fail_over(primary),
    )
