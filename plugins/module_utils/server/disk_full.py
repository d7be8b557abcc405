# SPDX-License-Identifier: BSD-2-Clause
"""Detection of a primary whose binlog waits for disk space. All commits then block, while reads continue.

mysqld reports this only in its error log, once every ten minutes, and resumes writing up to a minute after space is
freed.
"""

from __future__ import annotations

from .schema import SCHEMA
from .session import Session

HEARTBEAT_OVERDUE = "h.written_at < NOW(6) - INTERVAL 1500000 MICROSECOND"
"""SQL condition: the heartbeat row ``h``, normally written twice a second, is overdue."""

DISK_FULL_SINCE_HEARTBEAT = (
    "(SELECT COUNT(*) > 0 FROM performance_schema.error_log WHERE ERROR_CODE = 'MY-000035' AND LOGGED > h.written_at"
    " AND LOCATE(CONCAT(SUBSTRING_INDEX(@@GLOBAL.log_bin_basename, '/', -1), '.'), DATA))"
)
"""SQL condition: a disk-full error for the binlog (no other file) was logged after heartbeat row ``h`` was written."""

_QUERY = (
    f"SELECT {DISK_FULL_SINCE_HEARTBEAT} AS waits FROM {SCHEMA}.heartbeat AS h"
    f" WHERE h.server_uuid = @@GLOBAL.server_uuid AND {HEARTBEAT_OVERDUE}"
)


def binlog_waits_for_space(session: Session, *, within: float) -> bool:
    """Return whether the binlog is waiting for disk space.

    :raises StatementFailed: see ``Session.query``.
    """
    return bool(session.one(_QUERY, within=within).get("waits"))
