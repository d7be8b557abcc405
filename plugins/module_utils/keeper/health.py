# SPDX-License-Identifier: BSD-2-Clause
"""Evaluate the health checks on the keeper's status. Pure.

Every deadline in the status is compared with the time of the request, so a check fails on time even when the keeper is
frozen.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

STALE_AFTER = 3.0
"""Seconds after which the keeper's status, or its sample of the replica, no longer counts."""

_SERVER_DOWN = frozenset({"starting", "stopping", "server_gone", "server_silent"})

Status = Mapping[str, Any]


@dataclasses.dataclass(frozen=True)
class Check:
    """The result of one check. ``code`` is stable."""

    passed: bool
    code: str
    text: str


def check_health(status: Status, now: float) -> Check:
    """Check that the keeper runs and that mysqld answers it."""
    if "clock" not in status or not 0 <= now - status["clock"] <= STALE_AFTER:
        return Check(False, "keeper_down", "the keeper is not running; see `systemctl status lossless-mysql-ha-keeper`")
    if status["reason_code"] in _SERVER_DOWN:
        return Check(False, status["reason_code"], status["reason"])
    return Check(True, "running", "the keeper runs and mysqld answers")


def check_primary(status: Status, now: float) -> Check:
    """Check that this host holds the lease now, and that its write port is open."""
    health = check_health(status, now)
    if not health.passed:
        return health
    if status["lease_until"] is None:
        return Check(False, status["reason_code"], status["reason"])
    if now >= status["lease_until"]:
        return Check(False, "lease_expired", "the lease has expired")
    port = status["write_port"]
    if port is not None and not port["open"]:
        return Check(False, "write_port_closed", f"the write port is closed: {port['error'] or port['reason']}")
    return Check(True, status["reason_code"], status["reason"])


def check_replica(status: Status, now: float, max_lag: Optional[float] = None) -> Check:
    """Check that the server is a verified replica of the current primary, at most ``max_lag`` seconds behind."""
    health = check_health(status, now)
    if not health.passed:
        return health
    replica = status["replica"]
    if replica is None or now - replica["sampled_at"] > STALE_AFTER:
        return Check(False, "state_unknown", "the keeper has no recent sample of the replication state")
    if status["writable"] and replica["serving"]:
        return Check(False, "writable", "it is not read-only")
    if replica["serving"] and max_lag is not None and replica["lag"] > max_lag:
        return Check(False, "lagging", f"replication lag is {replica['lag']:.1f} s, above {max_lag:g} s")
    return Check(replica["serving"], replica["reason_code"], replica["reason"])


def replica_lag(status: Status, now: float) -> Optional[float]:
    """Return the replication lag in seconds, if it is known."""
    replica = status.get("replica")
    if replica is None or replica["reason_code"] == "primary" or now - replica["sampled_at"] > STALE_AFTER:
        return None
    lag: Optional[float] = replica["lag"]
    return lag
