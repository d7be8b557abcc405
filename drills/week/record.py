"""What a run of the week has observed. Times are seconds since its start. The field names are JSON keys. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

MANAGER, KEEPERS, ARCHIVER = "manager", "keepers", "archiver"
MEMORY, THREADS, DESCRIPTORS, DISK, FAILOVER = "memory", "threads", "descriptors", "disk", "failover"
CONTROL_FILES, DATABASE_FILES = "files on the manager's host", "files on the database hosts"
WITNESS_FILES = "current files of the sidecars"
BINLOG_ARCHIVE, FULL_BACKUPS, FULL_BACKUP_SIZE = "archived binlog", "full backups", "size of the full backups"


@dataclass(frozen=True)
class Sample:
    """``faults``: how many have begun. ``pids``: by process; 0 if it is down. ``values``: by topic, then by subject."""

    at: float
    faults: int
    pids: Mapping[str, int]
    values: Mapping[str, Mapping[str, float]]


@dataclass
class Incident:
    """One fault and what followed.

    :param outage: the longest time without a commit. :param whole_after: from the fault's start.
    :param operator: why an operator was needed. :param error: why the drill could not play it.
    :param recoveries: the entries that it added to the manager's history.
    """

    kind: str
    at: float
    host: str = ""
    outage: float | None = None
    whole_after: float | None = None
    operator: str = ""
    error: str = ""
    recoveries: list[dict[str, Any]] = field(default_factory=list)

    @property
    def promotions(self) -> list[dict[str, Any]]:
        return [each for each in self.recoveries if each["outcome"] == "promoted"]


@dataclass
class Record:
    """``jobs``: when each scheduled job did its work. ``errors``: what went wrong outside an incident."""

    seed: int
    minutes: float
    elapsed: float = 0.0
    incidents: list[Incident] = field(default_factory=list)
    jobs: dict[str, list[float]] = field(default_factory=dict)
    job_failures: list[str] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    samples: list[Sample] = field(default_factory=list)
