# SPDX-License-Identifier: BSD-2-Clause
"""Whether a batch job may write to a cluster, answered as freno does. Pure."""

from __future__ import annotations

from typing import Any, Mapping

from . import readiness

WRITE, WAIT, UNKNOWN = 200, 429, 500
_STALE_AFTER = 5.0


def check(cluster: Mapping[str, Any], threshold: float, now: float) -> dict[str, Any]:
    """Return the result of ``api.throttle()`` for an entry of ``api.status()``.

    A job waits for the slowest replica. It also waits before flow control would begin to slow every other client.
    """
    lags = {
        name: member["lag_s"]
        for name, member in cluster["members"].items()
        if member["lag_s"] is not None and not (member.get("out_of_service") or member.get("replication_delay_s"))
    }
    slowest = max(lags, key=lags.__getitem__, default="")
    failover = cluster.get("failover", {})
    if not lags or now - cluster["updated_at"] > _STALE_AFTER:
        code, message = UNKNOWN, "The replication lag is unknown"
    elif cluster["writes"]["state"] != readiness.OPEN:
        code, message = UNKNOWN, "Writes are unavailable or unsafe"
    elif lags[slowest] > threshold:
        code, message = WAIT, f"Threshold exceeded on {slowest}"
    elif failover.get("max_lag_s") and (failover["backlog_s"] or 0.0) > failover["max_lag_s"] / 3:
        code, message = WAIT, "The backlog is near mysql_ha_max_failover_lag"
    else:
        code, message = WRITE, ""
    return {"StatusCode": code, "Message": message, "Value": lags.get(slowest, 0.0), "Threshold": threshold}
