"""The commit acknowledgement modes, and switching between them at run time with SET GLOBAL."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_parallel
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members

from harness.cluster import Cluster
from harness.errors import HarnessError

STATEMENT = 15.0
_CATCH_UP = 120.0
_SYNCS = (
    "SELECT COUNT_MISC AS number FROM performance_schema.file_summary_by_event_name"
    " WHERE EVENT_NAME = 'wait/io/file/sql/relaylog'"
)


@dataclass(frozen=True)
class Mode:
    """A commit acknowledgement mode.

    ``sync_relay_log`` applies to the semi-sync replicas: fsync after this many events. A commit is two events, or five
    if it is not ``compressed``, which is a setting of the clients' sessions.
    """

    name: str
    semi_sync: bool
    sync_relay_log: int
    compressed: bool = True


ASYNC = Mode("async", False, 10000)
MODES = (
    ASYNC,
    Mode("memory", True, 10000),
    Mode("disk", True, 1),
    Mode("memory_plain", True, 10000, compressed=False),
    Mode("disk_plain", True, 1, compressed=False),
)


class Switch:
    """Changes the three settings of a mode on the primary and its semi-sync replicas."""

    def __init__(self, pool: Members, primary: str, replicas: Sequence[str]) -> None:
        self.primary = pool.session(primary)
        self.replicas = [pool.session(name) for name in replicas]

    def to(self, mode: Mode) -> None:
        """Wait for the replicas to catch up, then switch to the mode."""
        self.wait_for_replicas()
        for replica in self.replicas:
            replica.execute("SET GLOBAL sync_relay_log = %s", (mode.sync_relay_log,), within=STATEMENT)
        value = "ON" if mode.semi_sync else "OFF"
        self.primary.execute(f"SET GLOBAL rpl_semi_sync_source_enabled = {value}", within=STATEMENT)
        ends = time.monotonic() + STATEMENT
        while self._status("Rpl_semi_sync_source_status") != value:
            if time.monotonic() > ends:
                raise HarnessError(f"semi-sync did not become {value} on {self.primary.name}")
            time.sleep(0.05)

    def compress(self, on: bool) -> None:
        """Turn binlog transaction compression on or off for new sessions."""
        self.primary.execute(f"SET GLOBAL binlog_transaction_compression = {int(on)}", within=STATEMENT)

    def compresses(self) -> bool:
        row = self.primary.one("SELECT @@GLOBAL.binlog_transaction_compression AS compresses", within=STATEMENT)
        return bool(row["compresses"])

    def wait_for_replicas(self) -> None:
        """Wait until every semi-sync replica has executed the primary's transactions."""
        row = self.primary.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=STATEMENT)
        gtids = str(GtidSet.parse(str(row["gtids"])))

        def caught_up(session: Session) -> bool:
            statement = "SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %s) AS late"
            late = session.one(statement, (gtids, _CATCH_UP), within=_CATCH_UP + STATEMENT)
            return not int(late["late"] or 0)

        work = {replica.name: (lambda replica=replica: caught_up(replica)) for replica in self.replicas}
        lagging = [name for name, done in in_parallel(work, within=_CATCH_UP + STATEMENT).items() if done is not True]
        if lagging:
            raise HarnessError(f"{', '.join(lagging)} did not catch up within {_CATCH_UP:g} s")

    def syncs(self) -> int:
        """Return the number of miscellaneous I/O calls (mostly fsync) on the first semi-sync replica's relay log."""
        return int(self.replicas[0].one(_SYNCS, within=STATEMENT)["number"])

    def _status(self, name: str) -> str:
        row = self.primary.one(
            "SELECT VARIABLE_VALUE AS value FROM performance_schema.global_status WHERE VARIABLE_NAME = %s",
            (name,),
            within=STATEMENT,
        )
        return str(row["value"])


@contextmanager
def switched(cluster: Cluster, primary: str, others: Sequence[str]) -> Iterator[Switch]:
    """Allow mode changes inside the block, and restore the settings afterwards, also on an error."""
    pool = Members(cluster.access.members, cluster.access.admin, connect_within=STATEMENT)
    switch = Switch(pool, primary, others)
    compressed = switch.compresses()
    try:
        yield switch
    finally:
        pool.close()
        _restore_settings(cluster, primary, others, compressed)
        cluster.repair()


def _restore_settings(cluster: Cluster, primary: str, others: Sequence[str], compressed: bool) -> None:
    """Restore the settings on new connections, because the old ones may have been interrupted mid-statement."""
    pool = Members(cluster.access.members, cluster.access.admin, connect_within=STATEMENT)
    try:
        switch = Switch(pool, primary, others)
        disk = cluster.access.acknowledgement == "disk"
        switch.compress(compressed)
        switch.to(Mode("original", True, 1 if disk else 10000))
    except HaError as error:
        raise HarnessError(f"cannot restore the settings: {error}. Run the site playbook.") from error
    finally:
        pool.close()
