# SPDX-License-Identifier: BSD-2-Clause
"""The timing of failure detection, derived from ``mysql_ha_failure_timeout``. Pure.

Below the default, every interval shrinks in proportion. Above it, only the thresholds grow. Heartbeats and polls never
become rarer, because the proof needs a heartbeat of the last 3 s, and a crash is to be seen at once.

``replica_net_timeout`` is not derived. A shorter one breaks off large transactions, a longer one lets a reconnecting
receiver delay the failover, and neither the lease nor the manager waits for it.
"""

from __future__ import annotations

import dataclasses
import math
from typing import Mapping

DEFAULT_WRITE_STALL, SHORTEST_WRITE_STALL = 10.0, 3.0
"""``mysql_ha_max_write_stall``, in seconds. A shorter stall cannot be told from the pause of a switchover."""

DEFAULT_TIMEOUT, SHORTEST_TIMEOUT, LONGEST_TIMEOUT = 2.0, 0.8, 60.0
TIMEOUT_RANGE = f"from {SHORTEST_TIMEOUT:g} to {LONGEST_TIMEOUT:g} seconds"

_GROUP_SUSPECTS_AFTER = 5.0
"""Fixed in Group Replication."""
_VIP_EXPIRY = 1.5
"""Seconds after the timeout within which the kernel removes the VIP of a keeper that hangs."""


@dataclasses.dataclass(frozen=True)
class Detection:
    """The derived values, in seconds. ``heartbeat``: the interval of the keeper's and of the replication heartbeat.

    ``lease_wait``: the longest that a primary keeps its clients once its replicas have stopped.
    """

    heartbeat: float
    lease: float
    watchdog: int
    tick: float
    deadline: float
    silence: float
    confirm: float
    late: float
    cut_after: float
    check_interval: float
    check_failures: int
    expel_timeout: int
    lease_wait: float


def is_valid(timeout: float) -> bool:
    return SHORTEST_TIMEOUT <= timeout <= LONGEST_TIMEOUT


def derive(timeout: float) -> Detection:
    """Return the values with which a primary is replaced after it has been unresponsive for ``timeout`` seconds."""

    def scaled(default: float) -> float:
        return round(default * min(timeout / DEFAULT_TIMEOUT, 1.0), 3)

    heartbeat, confirm, check_interval = scaled(0.5), scaled(0.15), scaled(0.3)
    # A short timeout is for lost hosts. It is no reason to give up sooner on a process that is merely slow.
    patient = max(timeout, DEFAULT_TIMEOUT)
    return Detection(
        heartbeat=heartbeat,
        lease=round(timeout - heartbeat, 3),
        watchdog=math.ceil(patient) + 3,
        tick=heartbeat,
        deadline=scaled(0.4),
        silence=round(timeout - confirm, 3),
        confirm=confirm,
        late=scaled(0.25),
        cut_after=patient + 1,
        check_interval=check_interval,
        # An unanswered check takes one interval, and the next begins one interval later.
        check_failures=max(5, math.ceil(timeout / (2 * check_interval)) + 1),
        expel_timeout=max(math.ceil(timeout - _GROUP_SUSPECTS_AFTER), 0),
        lease_wait=timeout + _VIP_EXPIRY,
    )


def contradictions(timeout: float, given: Mapping[str, float]) -> list[str]:
    """Return a message for each pair of values that cannot work together.

    :param given: explicit values by variable name; the manager's thresholds as ``silence`` and ``confirm``.
    """
    derived = derive(timeout)
    lease = given.get("vip_lease", derived.lease)
    silence = given.get("silence", derived.silence)
    failover = silence + given.get("confirm", derived.confirm)
    notice = min(failover, given.get("vip_failover_notice", timeout))
    found = []
    if lease >= notice:
        found.append(
            f"vip_lease ({lease:g} s) must be shorter than vip_failover_notice and the manager's silence + confirm"
            f" ({notice:g} s), or the old primary keeps its clients after a failover"
        )
    for name in ("vip_heartbeat_interval", "replication_heartbeat_period"):
        if 2 * (period := given.get(name, derived.heartbeat)) >= lease:
            found.append(f"{name} ({period:g} s) must be shorter than half of vip_lease ({lease:g} s)")
    if 3 * (tick := given.get("manager_tick", derived.tick)) > silence:
        found.append(f"manager_tick ({tick:g} s) must be at most a third of the manager's silence ({silence:g} s)")
    if 0 < (stall := given.get("mysql_ha_max_write_stall", 0.0)) < timeout:
        found.append(f"mysql_ha_max_write_stall ({stall:g} s) must not be shorter than that")
    return [
        f"With mysql_ha_failure_timeout at {timeout:g} s, {text}. Remove the explicit value, or change the timeout."
        for text in found
    ]
