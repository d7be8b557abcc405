# SPDX-License-Identifier: GPL-3.0-or-later
"""The state of one MySQL server: its binlog, the tables of ``lossless_ha``, its replication channel and its flags."""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.relay_log_report import RelayLogReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.acknowledgers import DumpThread
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    OFF,
    Heartbeat,
    OutOfBandHeartbeat,
    ReceiverCheckpoint,
    Rejoin,
    TermRow,
)
from ansible_collections.lossless.mysql_ha.tests.unit.failover.simulated import uuid_of

from .foreign_client import ForeignClient

RUNNING, HUNG, DOWN = "running", "hung", "down"
ACCOUNT_PREFIX = "lossless_repl_"


@dataclasses.dataclass(eq=False)
class Transaction:
    """A transaction. Two with the same GTID are still different ones: a rewound server reuses its numbers.

    ``awaited``: an application waits for its OK. ``acknowledged``: it received one. The other fields are its changes.
    """

    origin: str = ""
    number: int = 0
    written_at: float = 0.0
    awaited: bool = False
    acknowledged: bool = False
    term: TermRow | None = None
    heartbeat: Heartbeat | None = None
    rejoins: tuple[Rejoin, ...] = ()
    account: tuple[str, bool] | None = None

    def __str__(self) -> str:
        return f"db{int(self.origin[:8])}:{self.number}"

    @property
    def gtid(self) -> GtidSet:
        return GtidSet({(self.origin, ""): [(self.number, self.number)]})


def gtid_set(highest: Mapping[str, int]) -> GtidSet:
    """Build a GTID set from the highest number of each origin. Replication is in order, so there are no gaps."""
    return GtidSet({(origin, ""): [(1, number)] for origin, number in highest.items()})


@dataclasses.dataclass(eq=False)
class Dump:
    """A binlog dump thread. ``sent``: how much of the source's binlog its replica has.

    ``acknowledged``: the end of the last transaction that was transmitted. One that the replica already had when it
    connected is skipped, and so not acknowledged. ``uuid``: the one that the replica had then.
    """

    number: int
    replica: Server
    uuid: str
    user: str
    semi_sync: bool
    sent: int = 0
    acknowledged: int = 0
    started_at: float = 0.0


@dataclasses.dataclass(eq=False)
class Channel:
    """A replication channel. ``options`` are those of CHANGE REPLICATION SOURCE; ``relay`` is the unapplied part.

    ``pointed``: the host from which its source was last set, and when.
    """

    options: dict[str, Any] = dataclasses.field(default_factory=dict)
    source_uuid: str = ""
    receiver: str = OFF
    applier: str = OFF
    semi_sync: bool = False
    dump: Dump | None = None
    relay: collections.deque[Transaction] = dataclasses.field(default_factory=collections.deque)
    retrieved: dict[str, int] = dataclasses.field(default_factory=dict)
    first_retrieved: dict[str, int] = dataclasses.field(default_factory=dict)
    retry_at: float = 0.0
    heard_at: float = 0.0
    heartbeats: int = 0
    last_heartbeat_at: float = 0.0
    last_queued: Transaction | None = None
    last_queued_at: float = 0.0
    receiver_error: tuple[int, str] = (0, "")
    applier_error: tuple[int, str] = (0, "")
    pointed: tuple[str, float] = ("", 0.0)

    @property
    def source(self) -> str:
        return self.options["SOURCE_HOST"]

    @property
    def delay(self) -> int:
        return self.options.get("SOURCE_DELAY", 0)

    @property
    def retrieved_gtids(self) -> GtidSet:
        """Return what came through these relay logs, which is not what the server had before."""
        ranges = {origin: (self.first_retrieved[origin], last) for origin, last in self.retrieved.items()}
        return GtidSet({(origin, ""): [each] for origin, each in ranges.items() if each[0] <= each[1]})

    def forget_progress(self) -> None:
        self.heartbeats, self.last_heartbeat_at, self.last_queued, self.last_queued_at = 0, 0.0, None, 0.0

    def delete_relay_logs(self) -> None:
        self.relay.clear()
        self.retrieved.clear()
        self.first_retrieved.clear()
        self.last_queued, self.last_queued_at = None, 0.0

    def cut_relay_log(self, keep: int) -> None:
        """Drop all unapplied transactions but the first ``keep``."""
        while len(self.relay) > keep:
            lost = self.relay.pop()
            self.retrieved[lost.origin] = lost.number - 1
        self.retrieved = {origin: number for origin, number in self.retrieved.items() if number}


class Data:
    """A data directory. ``log[:committed]`` is in the storage engine; the rest waits for acknowledgements.

    ``purged``: how many transactions are in no binlog, as after a clone. ``file_start``: where the last file begins.
    ``is_damaged``: it has a bad page, which a clone copies. ``known_damage``: what the integrity service has found.
    """

    def __init__(self, committed: Iterable[Transaction] = ()) -> None:
        self.is_damaged, self.known_damage = False, ()
        self.log = list(committed)
        self.committed = 0
        self.executed: dict[str, int] = {}
        self.terms: list[TermRow] = []
        self.heartbeats: dict[str, Heartbeat] = {}
        self.rejoins: dict[tuple[int, str], Rejoin] = {}
        self.locked: set[str] = set()
        self.commit(len(self.log))
        self.purged = self.file_start = len(self.log)
        self.purged_gtids = gtid_set(self.executed)

    @property
    def term(self) -> TermRow | None:
        return self.terms[-1] if self.terms else None

    @property
    def waiting(self) -> list[Transaction]:
        return self.log[self.committed :]

    @property
    def rejoin_states(self) -> dict[str, str]:
        return {row.server_uuid: row.state for _key, row in sorted(self.rejoins.items())}

    def check_pages(self) -> tuple[str, ...]:
        self.known_damage = ("page 5 of shop/orders.ibd has a wrong checksum",) * self.is_damaged
        return self.known_damage

    def commit(self, end: int) -> None:
        for each in self.log[self.committed : end]:
            self.executed[each.origin] = each.number
            if each.term:
                self.terms.append(each.term)
            if each.heartbeat:
                self.heartbeats[each.origin] = each.heartbeat
            for row in each.rejoins:
                self.rejoins[row.term, row.server_uuid] = row
            if each.account:
                (self.locked.add if each.account[1] else self.locked.discard)(each.account[0])
        self.committed = end


class Server:
    """A server on the host of the same name. ``boots`` identifies the mysqld process.

    ``receive_lag``, ``apply_lag``: seconds by which a fault slows it down. ``contact``: when each semi-sync replica was
    last connected to it; the lease is checked against this. ``apply_pace``: seconds that its applier needs for each
    transaction. ``published``, ``checkpoint_file``: its keeper's receiver checkpoint, in a session and on disk.
    """

    is_witness = False

    def __init__(self, name: str) -> None:
        self.name = self.key = name
        self.sidecar: Server | None = None
        self.sync_relay_log = 1
        self.server_id = int(name[2:])
        self.uuid = uuid_of(self.server_id)
        self.account = f"{ACCOUNT_PREFIX}{self.server_id}"
        self.data = Data()
        self.channel: Channel | None = None
        self.status = RUNNING
        self.boots = 0
        self.started_at = self.cloned_at = 0.0
        self.shut_down_cleanly = False
        self.receive_lag = self.apply_lag = 0.0
        self.apply_pace = self.applied_at = 0.0
        self.disk_full = False
        self.disk_hangs = False
        """With ``disk_full``: nothing says why writes block, and acknowledged commits do not complete either."""
        self.keeper_runs = self.automatic_rebuild = True
        self.rejoin_activity: Callable[[], tuple[str, float, str]] = lambda: ("", 0.0, "")
        self.published: ReceiverCheckpoint | None = None
        self.checkpoint_file: ReceiverCheckpoint | None = None
        self.relay_log_report: RelayLogReport | None = None
        self.contact: dict[str, float] = {}
        self.read_only = self.super_read_only = True
        self.offline = self.source_enabled = self.replica_enabled = False
        self.wait_count, self.no_tx = 1, 0
        self.foreign: ForeignClient | None = None
        self.dumps: dict[str, Dump] = {}
        self.acknowledgements: dict[int, int] = {}
        self.out_of_band: dict[str, OutOfBandHeartbeat] = {}

    @property
    def serves(self) -> bool:
        """Return whether applications can write."""
        return self.status == RUNNING and not self.read_only and not self.offline

    @property
    def clients(self) -> int:
        return sum(dump.semi_sync for dump in self.dumps.values()) + bool(self.foreign and self.foreign.connected)

    @property
    def dump_threads(self) -> list[DumpThread]:
        own = [DumpThread(d.number, d.user, d.replica.name, d.uuid, d.semi_sync) for d in self.dumps.values()]
        return own + (self.foreign.threads if self.foreign else [])

    @property
    def wait_sessions(self) -> int:
        """Only the leader of a group commit waits for acknowledgements. The others wait for it."""
        return min(len(self.data.waiting), 1)

    @property
    def replica_active(self) -> bool:
        return self.channel is not None and self.channel.receiver != OFF and self.channel.semi_sync

    @property
    def transactions(self) -> list[Transaction]:
        return [*self.data.log, *(self.channel.relay if self.channel else ())]

    @property
    def acknowledges(self) -> bool:
        """Return whether it, or its sidecar witness, is running as a semi-sync replica."""
        return self.replica_active or (
            self.sidecar is not None and self.sidecar.status == RUNNING and self.sidecar.replica_active
        )

    def has_gtid(self, transaction: Transaction) -> bool:
        retrieved = self.channel.retrieved.get(transaction.origin, 0) if self.channel else 0
        return transaction.number <= max(retrieved, self.data.executed.get(transaction.origin, 0))

    def end_sessions(self) -> None:
        """Disconnect the applications. Their commits keep waiting, with nobody to receive an OK."""
        for each in self.data.waiting:
            each.awaited = False

    def stop(self, *, cleanly: bool) -> None:
        """End mysqld. Everything that the option file does not set is lost."""
        self.end_sessions()
        self.status, self.shut_down_cleanly = DOWN, cleanly
        self.boots += 1
        self.read_only = self.super_read_only = True
        self.offline = self.source_enabled = self.replica_enabled = False
        self.wait_count, self.no_tx, self.sync_relay_log = 1, 0, 1
        self.dumps, self.out_of_band, self.published = {}, {}, None
        self.acknowledgements, self.foreign = {}, None
        if self.channel:
            self.channel.receiver = self.channel.applier = OFF
            self.channel.receiver_error = self.channel.applier_error = (0, "")
            self.channel.dump = None
            self.channel.forget_progress()

    def recover(self) -> None:
        """Commit everything that is in the binlog, as crash recovery does, and open a new file."""
        self.data.commit(len(self.data.log))
        self.data.file_start = len(self.data.log)
