# SPDX-License-Identifier: BSD-2-Clause
"""The values that the steps of a cluster restore exchange. Pure.

They pass between hosts as module results, and the checkpoint is stored, so the field names are JSON keys.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Sequence

from ..gtid import GtidSet

STARTED, SEEDED, REGISTERED, FINISHED = "started", "seeded", "registered", "finished"
"""The phases of a restore. From ``seeded`` on, the new cluster may have taken writes, and no host is wiped again."""
MIGRATION = "migration source"
"""The ``source_cluster`` of a migration, whose members are seeded like a copy but then take over the source's work."""


def _known_fields(kind: Any, values: Mapping[str, Any]) -> dict[str, Any]:
    return {field.name: values[field.name] for field in dataclasses.fields(kind) if field.name in values}


@dataclasses.dataclass(frozen=True)
class HostState:
    """What a database host holds.

    :param cluster: the cluster that the host is configured for; empty on a new host.
    :param has_files: its data directory is not empty.
    :param run_id: the restore that last wiped it.
    :param keyring: its mysqld has a keyring, or gets one from the inventory.
    :param running: mysqld answers. Only then are ``variables`` and the fields after it known.
    :param gtids: its transactions. For a stopped server: those of its closed binlog files, and its very last ones.
    :param has_tables: it has application tables.
    :param primary: its own membership record, or its replication group, names it as primary.
    :param peers: the members in its membership record or group metadata, as ``{name, host, port, server_uuid}``.
    """

    name: str
    host: str
    port: int = 3306
    cluster: str = ""
    has_files: bool = False
    server_uuid: str = ""
    run_id: str = ""
    version: str = ""
    keyring: bool = False
    running: bool = False
    gtids: str = ""
    variables: Mapping[str, str] = dataclasses.field(default_factory=dict)
    has_tables: bool = False
    writable: bool = False
    primary: bool = False
    term: int = 0
    revision: int = 0
    peers: Sequence[Mapping[str, Any]] = ()
    disabled_events: Sequence[Sequence[str]] = ()

    @classmethod
    def of(cls, values: Mapping[str, Any]) -> HostState:
        return cls(**_known_fields(cls, values))

    @property
    def transactions(self) -> GtidSet:
        return GtidSet.parse(self.gtids)

    @property
    def has_data(self) -> bool:
        """Return whether wiping the host could lose data. A server that a package has just initialized has none."""
        return self.has_files and (not self.running or self.has_tables or bool(self.gtids))


@dataclasses.dataclass(frozen=True)
class Order:
    """What the operator asked for.

    :param source_cluster: the cluster that the backups belong to. If it is another one, the restore makes a copy.
    :param asked: the recovery target and the backup, as ``restore.request.Request.asked``.
    :param confirm: the name of the cluster whose data may be overwritten.
    :param again: the ID of an earlier restore that is not to be resumed.
    :param lost: the old members that the operator has declared lost.
    :param elapsed: the seconds since the operator gave the command, which include any download.
    """

    cluster: str
    source_cluster: str
    asked: Mapping[str, Any]
    confirm: str = ""
    again: str = ""
    lost: Sequence[str] = ()
    elapsed: float = 0.0

    @property
    def is_copy(self) -> bool:
        return self.cluster != self.source_cluster


@dataclasses.dataclass(frozen=True)
class Checkpoint:
    """The progress of a restore. Times are Unix times.

    :param retired: the server UUIDs of the cluster that is replaced.
    :param term: the highest term on its servers; ``revision``: their newest membership record.
    :param disabled_events: the events that were disabled on them, as schema and name. They stay disabled.
    :param archived_servers: the UUIDs of its servers whose transactions are all in the repository.
    :param complete: its primary was fenced, and everything that it had committed was archived.
    :param restored: the metadata of the clone donor (``donor.py``).
    :param members: the server UUIDs of the new cluster, by name; ``primary``: the name of its first primary.
    :param recovered: the transactions that were archived from surviving logs; ``unusable``: sentences on the others.
    :param result: the report of a finished restore.
    """

    run_id: str
    cluster: str
    source_cluster: str
    asked: Mapping[str, Any]
    started_at: float
    phase: str = STARTED
    retired: Sequence[str] = ()
    term: int = 0
    revision: int = 0
    disabled_events: Sequence[Sequence[str]] = ()
    archived_servers: Sequence[str] = ()
    complete: bool = False
    restored: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    members: Mapping[str, str] = dataclasses.field(default_factory=dict)
    primary: str = ""
    timeline: int = 0
    result: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    recovered: str = ""
    unusable: Sequence[str] = ()

    @classmethod
    def of(cls, values: Mapping[str, Any]) -> Checkpoint:
        return cls(**_known_fields(cls, values))

    @property
    def is_copy(self) -> bool:
        return self.cluster != self.source_cluster

    @property
    def base(self) -> GtidSet:
        """Return the restored transactions; empty until the backup has been restored."""
        return GtidSet.parse(self.restored.get("gtid_executed", ""))
