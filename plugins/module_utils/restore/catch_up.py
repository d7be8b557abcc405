# SPDX-License-Identifier: BSD-2-Clause
"""Replicate from the live primary into a restored copy, as an isolated asynchronous replica.

The copy acknowledges nothing, because semi-sync is off. No failover can promote it, because it is not in the membership
record and listens on no port.
"""

from __future__ import annotations

import math
import time
from typing import Callable

from ..backup.workers import Meter
from ..errors import HaError
from ..gtid import GtidSet
from ..replication import repoint
from ..server.executed import read_executed, wait_executed
from ..server.read import read_state
from ..server.session import Login, Session
from ..server.state import OFF, Member

_POLL_INTERVAL = 2.0
_CLOSE, _SLOW_ROUNDS = 10.0, 3
_PAGES = """SELECT SUM(VARIABLE_VALUE) AS pages FROM performance_schema.global_status
    WHERE VARIABLE_NAME IN ('Innodb_pages_created', 'Innodb_pages_read')"""


def start_replication(copy: Session, primary: Member, login: Login, *, server_id: int, within: float) -> None:
    """Start replication from the primary and wait until the receiver is connected.

    :param login: the ``stream`` (binlog archiver) or ``replication`` account.
    :param server_id: must be unused in the cluster, because a replica skips events that carry its own server_id.
    :raises HaError: see ``repoint``; the receiver cannot connect.
    """
    copy.execute("SET GLOBAL server_id = %s", (server_id,), within=within)
    state = read_state(copy, within=within)
    repoint.repoint(copy, state, primary, login.user, login.password, ca=login.ca, within=within)
    repoint.wait_connected(copy, within=within)


def wait_until_caught_up(
    copy: Session, primary: Session, *, within: float, stall_timeout: float, on_progress: Callable[[str], None]
) -> GtidSet:
    """Wait until the copy has applied the primary's gtid_executed as of this call.

    :param stall_timeout: seconds without progress before failing.
    :returns: that GTID set.
    :raises HaError: ``copy_stands_still``, ``applier_broken``.
    """
    target_gtids = read_executed(primary, within=within)
    left = len(target_gtids - read_executed(copy, within=within))
    total, last_progress, pages = left, time.monotonic(), None
    meter = Meter(on_progress, f"catching up with {primary.name}", total, "transactions")
    while not wait_executed(copy, str(target_gtids), timeout=_POLL_INTERVAL, statement=within):
        threads = repoint.read_threads(copy, within=within)
        if threads.applier_error:
            raise repoint.applier_broken(copy.name, threads.applier_error, threads.applier_message)
        if threads.receiver == OFF:
            raise _stalled_error(
                f"its receiver has stopped: {threads.receiver_message}", target_gtids - threads.executed
            )
        now_left = len(target_gtids - threads.executed)
        # One ALTER TABLE may take many hours.
        now_pages = copy.one(_PAGES, within=within)["pages"]
        if (now_left, now_pages) != (left, pages):
            left, pages, last_progress = now_left, now_pages, time.monotonic()
        elif time.monotonic() - last_progress > stall_timeout:
            raise _stalled_error(f"it has applied nothing for {stall_timeout:g} s", target_gtids - threads.executed)
        meter.done = total - left
        meter.report()
    return target_gtids


def wait_until_close(catch_up: Callable[[], GtidSet], clock: Callable[[], float] = time.monotonic) -> GtidSet:
    """Catch up until a round takes only seconds. After a long one, the copy lags by as much as it took.

    :raises HaError: ``copy_stands_still``: the lag does not shrink.
    """
    shortest, slow_rounds = math.inf, 0
    while slow_rounds < _SLOW_ROUNDS:
        began = clock()
        reached = catch_up()
        lag = clock() - began
        if lag <= _CLOSE:
            return reached
        shortest, slow_rounds = min(lag, shortest), 0 if lag < shortest else slow_rounds + 1
    raise HaError(
        "copy_stands_still",
        f"the restored copy applies more slowly than the cluster writes: its lag stays above {shortest:.0f} s",
        evidence={"lag_s": round(shortest)},
        next_step="Give the backup host more memory or faster disks, or schedule the backup for a quieter time.",
    )


def _stalled_error(why: str, missing: GtidSet) -> HaError:
    return HaError(
        "copy_stands_still",
        f"the restored copy cannot catch up with the primary: {why}",
        evidence={"missing": str(missing)},
        next_step="Keep the binlog archiver running, so that the copy is never older than the primary's oldest binlog."
        " Then run it again.",
    )
