# SPDX-License-Identifier: BSD-2-Clause
"""The last resort for a running replica whose applier cannot read its relay logs: save, delete and fetch them again."""

from __future__ import annotations

import os
from typing import Iterable

from ..binlog import log_file
from ..binlog.index import read_index
from ..binlog.relay_writer import read_range
from ..errors import HaError
from ..gtid import GtidSet
from ..replication import repoint
from ..server.applier_errors import RELAY_LOG_UNREADABLE
from ..server.read import read_state
from ..server.session import Session
from ..server.state import OFF, ServerState
from . import relay_store
from .config import Config

WITHIN = 10.0
_INDEX = "SELECT @@GLOBAL.relay_log_index AS path"


def is_needed(state: ServerState) -> bool:
    """Return whether the applier has stopped at an unreadable relay log."""
    applier = state.applier
    return applier is not None and applier.state == OFF and applier.error_number == RELAY_LOG_UNREADABLE


def find_obstacle(retrieved: GtidSet, executed: GtidSet, primary: ServerState, missing_binlogs: Iterable[str]) -> str:
    """Return why the primary may be unable to send the replica's unapplied transactions again; else empty. Pure."""
    lacking, purged = retrieved - executed - primary.executed, primary.purged - executed
    missing = ", ".join(missing_binlogs)
    obstacles = (
        (not primary.writable or primary.offline_mode, "does not accept writes"),
        (lacking, f"has not committed {lacking}"),
        (purged, f"has purged {purged}"),
        (missing, f"lists binlog files that are missing: {missing}"),
    )
    return next((f"{primary.name} {text}" for applies, text in obstacles if applies), "")


class Discard:
    """One attempt, on the replica's host. ``directory``: where the relay logs are saved."""

    def __init__(self, settings: Config, *, now: float) -> None:
        self._settings = settings
        self._now = now
        self._saved: dict[str, int] = {}
        self._as_stored = False
        self.directory = ""

    def prepare(self, replica: Session, primary: Session) -> None:
        """Copy the relay logs while the receiver runs. Call it without the cluster lock, which a failover needs.

        :raises HaError: ``applier_broken``.
        """
        _require_source(replica, primary)
        self._save(replica)

    def finish(self, replica: Session, primary: Session) -> None:
        """Stop the receiver, copy the rest, and delete the relay logs. The caller holds the lock, and re-points it.

        :raises HaError: ``applier_broken``; the relay logs and the receiver are then as before.
        """
        was_receiving = repoint.read_threads(replica, within=WITHIN).receiver != OFF
        repoint.stop_receiver(replica, within=WITHIN)
        try:
            self._save(replica)
            _require_source(replica, primary)
            repoint.discard_relay_logs(replica, within=WITHIN)
        except HaError:
            if was_receiving:
                replica.execute("START REPLICA IO_THREAD FOR CHANNEL ''", within=WITHIN)
            raise

    def _save(self, replica: Session) -> None:
        index = self._settings.relay_log_index or str(replica.one(_INDEX, within=WITHIN)["path"])
        records = self._settings.records
        try:
            paths = list(filter(os.path.exists, read_index(index, self._settings.paths.data_directory)))
            if not self.directory:
                self._as_stored = log_file.lacks_key(*paths)
            size_of = os.path.getsize if self._as_stored else log_file.size_of
            key = None if self._as_stored else log_file.key_for_copy(*paths)
            ranges = [(path, self._saved.get(path, 0), size_of(path)) for path in paths]
            files = {
                relay_store.name_part(path, start): read_range(path, start, end, as_stored=self._as_stored)
                for path, start, end in ranges
                if start < end
            }
            if self.directory:
                relay_store.add(self.directory, files, key)
            else:
                size = sum(end for _path, _start, end in ranges)
                self.directory = relay_store.save(records, relay_store.DISCARDED, files, size, now=self._now, key=key)
                relay_store.prune(self.directory)
        except OSError as error:
            raise _kept(replica, f"they cannot be saved: {error}", f"Free disk space for {records}.") from error
        self._saved = {path: end for path, _start, end in ranges}


def _require_source(replica: Session, primary: Session) -> None:
    # Read the replica first, or what it receives in between would seem to be missing on the primary.
    threads = repoint.read_threads(replica, within=WITHIN)
    # gtid_purged does not show a file that was deleted by hand.
    missing = [str(row["Log_name"]) for row in primary.query("SHOW BINARY LOGS", within=WITHIN) if not row["File_size"]]
    obstacle = find_obstacle(threads.retrieved, threads.executed, read_state(primary, within=WITHIN), missing)
    if obstacle:
        advice = (
            "This is retried. If it lasts, restart mysqld on the replica: its pre-start check keeps what is usable."
        )
        raise _kept(replica, obstacle, advice)


def _kept(replica: Session, why: str, next_step: str) -> HaError:
    return HaError(
        "applier_broken",
        f"{replica.name}: the applier cannot read its relay logs, which are kept because {why}",
        evidence={"member": replica.name, "errno": RELAY_LOG_UNREADABLE},
        next_step=next_step,
    )
