# SPDX-License-Identifier: BSD-2-Clause
"""The durable history of recoveries and operator actions, written before anything depends on it.

It is one append-only file of JSON lines, each fsynced before the call returns: the start, updates and end of
recoveries, and acknowledgements, pauses and resumes. A line truncated by a crash is ignored. While the history cannot
be written, ``unwritable`` gives the cause, and an operator's requests fail, except for a failover. Failovers and
repairs are kept in memory, and written later. A disk that hangs only delays the records (``state_disk.py``).
"""

from __future__ import annotations

import contextlib
import functools
import json
import os
import threading
import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ..errors import HaError, defect
from ..files import durable_file
from ..files.durable_file import DurableFile
from .policy import (
    AUTOMATIC,
    FAILED,
    FORCED,
    INTERRUPTED,
    MAINTENANCE,
    PROMOTED,
    REFUSED,
    RUNNING,
    WITHDRAWAL,
    Attempt,
    Pause,
)
from .state_disk import DiskHangs, DiskQueue

FILE = "history.jsonl"

MANAGER = "the manager"
"""The name recorded for automatic operations and acknowledgements."""

HOOK_FAILED = "hook_failed"

KEEP = 1000
"""Recoveries to retain, besides open ones. The file is compacted at startup, and when it holds twice as many."""

PROBE_EVERY = 10.0
"""Seconds between two test writes after a write has failed."""


class History:
    """The history file. Thread-safe. Tests can replace ``clock``, the wall clock."""

    def __init__(self, directory: str, *, clock: Callable[[], float] = time.time) -> None:
        """Lock, read and compact the history in a directory.

        :raises HaError: ``history_unwritable``, ``history_damaged``, ``manager_runs_already``.
        """
        self.path = os.path.join(directory, FILE)
        self.unwritable = ""
        self._probed_at = -PROBE_EVERY
        self._clock = clock
        self._lock = threading.RLock()
        self._entries: dict[str, dict[str, Any]] = {}
        self._of_cluster: dict[str, list[dict[str, Any]]] = {}
        self._unwritten: set[str] = set()
        self._pauses: dict[str, Pause] = {}
        self._file: Optional[DurableFile] = None
        self._disk = DiskQueue()
        self._lock_fd = -1
        try:
            durable_file.make_directory(directory)
            self._lock_fd = durable_file.lock_file(os.path.join(directory, "lock"))
        except BlockingIOError as error:
            self.close()
            raise HaError(
                "manager_runs_already",
                f"another manager on this host uses {directory}",
                evidence={"path": directory},
                next_step="Stop the other manager first. Run a second manager on another host.",
            ) from error
        except OSError as error:
            self.close()
            raise _unwritable(directory, error) from error
        try:
            self._read()
            self._compact()
        except HaError:
            self.close()
            raise

    # --- reading -----------------------------------------------------------------------------------------------------
    def _read(self) -> None:
        try:
            lines = durable_file.read_complete_lines(os.open(self.path, os.O_RDONLY | os.O_CLOEXEC))
            for number, line in enumerate(lines, 1):
                try:
                    self._apply(json.loads(line))
                except (ValueError, KeyError, TypeError) as error:
                    raise HaError(
                        "history_damaged",
                        f"cannot read the history: line {number} of {self.path} is not a valid record",
                        evidence={"path": self.path, "line": number},
                        next_step="Move the file away and restart the manager. It holds only past events and pauses:"
                        " repeat any mysql-ha pause that is still needed.",
                    ) from error
        except FileNotFoundError:
            return
        except OSError as error:
            raise _unwritable(self.path, error) from error

    def _apply(self, record: Mapping[str, Any]) -> None:
        what = record["what"]
        if what in ("recovery", "change"):
            # The start of an entry is missing if a disk that hung then failed to write it.
            if what == "recovery" or "cluster" in record["values"] or record["values"]["id"] in self._entries:
                self._upsert(record["values"])
        elif what == "pause":
            self._pauses[record["cluster"]] = Pause(record["by"], record["reason"], record["at"], record["until"])
        elif what == "resume":
            if record["cluster"]:
                self._pauses.pop(record["cluster"], None)
            else:
                self._pauses.clear()

    def _upsert(self, values: Mapping[str, Any]) -> None:
        known = self._entries.get(values["id"])
        if known is not None:
            known.update(values)
            return
        entry = self._entries[values["id"]] = dict(values)
        self._of_cluster.setdefault(entry["cluster"], []).append(entry)

    def _compact(self) -> None:
        """Replace the file with one that holds only the retained recoveries and the pauses."""
        keep = {*list(self._entries)[-KEEP:], *(e["id"] for each in self._of_cluster.values() for e in _open(each))}
        retained = [entry for name, entry in self._entries.items() if name in keep]
        self._entries.clear()
        self._of_cluster.clear()
        for entry in retained:
            self._upsert(entry)
        lines = [{"what": "recovery", "values": entry} for entry in self._entries.values()]
        lines += [_pause_record(cluster, pause) for cluster, pause in self._pauses.items()]
        try:
            file = durable_file.replace(self.path, "".join(_line(record) for record in lines))
        except OSError as error:
            raise _unwritable(self.path, error) from error
        if self._file is not None:
            self._file.close()
        self._file = file

    # --- writing -----------------------------------------------------------------------------------------------------
    def _append(self, record: Mapping[str, Any]) -> None:
        """Append a record durably, then apply it in memory.

        :raises HaError: ``history_unwritable``; nothing was changed.
        """
        if self._file is None:
            raise defect("write to a closed history")
        try:
            with contextlib.suppress(DiskHangs):
                self._disk.run(functools.partial(self._file.append, _line(record)))
        except OSError as error:
            self.unwritable = f"{self.path}: {error.strerror}"
            raise _unwritable(self.path, error) from error
        self.unwritable = ""
        self._apply(record)
        if len(self._entries) > 2 * KEEP and not self.hangs:
            self._compact()

    @property
    def hangs(self) -> bool:
        """Return whether records are waiting for the disk."""
        return self._disk.hangs

    def problems(self) -> list[str]:
        if self.hangs:
            return [f"the disk of {self.path} hangs"]
        return [f"the history cannot be written: {self.unwritable}"] if self.unwritable else []

    def writable(self) -> bool:
        """Return whether the last write succeeded. After a failure, periodically try to catch up."""
        with self._lock:
            if self.unwritable and abs(time.monotonic() - self._probed_at) >= PROBE_EVERY:
                self._probed_at = time.monotonic()
                try:
                    self._append({"what": "probe", "at": self._clock()})
                    for recovery in sorted(self._unwritten & self._entries.keys()):
                        self.change(recovery)
                except HaError:
                    return False
            return not self.unwritable

    def begin(self, entry: Mapping[str, Any]) -> None:
        """Record the start of a recovery or dry run. ``entry`` is as in ``api.recoveries()``, with an ``id``."""
        with self._lock:
            self._append({"what": "recovery", "values": dict(entry)})

    def change(self, recovery: str, **values: Any) -> None:
        """Record an update to a recovery, or its end."""
        with self._lock:
            # An entry that is only in memory is written whole, because an update alone could not be read back.
            unwritten = self._entries.get(recovery, {}) if recovery in self._unwritten else {}
            self._append({"what": "change", "values": {**unwritten, "id": recovery, **values}})
            self._unwritten.discard(recovery)

    def note(self, recovery: str, **values: Any) -> None:
        """Like ``change``, but ignore a write failure, because the recorded action has already happened."""
        with contextlib.suppress(HaError):
            self.change(recovery, **values)

    def remember(self, recovery: str, **values: Any) -> None:
        """Like ``note``, but keep the values in memory after a write failure, until they can be written."""
        with self._lock:
            try:
                self.change(recovery, **values)
            except HaError:
                self._upsert({"id": recovery, **values})
                self._unwritten.add(recovery)

    def acknowledge(self, recovery: str, by: str) -> Mapping[str, Any]:
        """Record an operator's acknowledgement of a recovery.

        :raises HaError: ``unknown_recovery``.
        """
        with self._lock:
            entry = self._entries.get(recovery)
            if entry is None:
                raise HaError(
                    "unknown_recovery",
                    f"there is no recovery {recovery!r}",
                    next_step="Run mysql-ha history to list the recovery IDs.",
                )
            self.change(recovery, acknowledged={"by": by, "at": self._clock()})
            return dict(self._entries[recovery])

    def acknowledge_before(self, cluster: str, term: int, by: str) -> None:
        """Acknowledge the automatic recoveries that began in an earlier term. A write failure is ignored."""
        self._acknowledge_where(cluster, by, lambda e: e["outcome"] != RUNNING and int(e.get("old_term") or 0) < term)

    def acknowledge_refusals(self, cluster: str, primary_uuid: str) -> None:
        """Acknowledge the refused automatic failovers from this primary. A write failure is ignored.

        A failed hook is left to an operator: it would stop the next failover too, and no health check shows it.
        """

        def is_over(entry: Mapping[str, Any]) -> bool:
            refused = entry["outcome"] == REFUSED and HOOK_FAILED not in (entry.get("codes") or ())
            return refused and entry.get("old_primary_uuid") == primary_uuid

        self._acknowledge_where(cluster, MANAGER, is_over)

    def _acknowledge_where(self, cluster: str, by: str, matches: Callable[[Mapping[str, Any]], bool]) -> None:
        with self._lock:
            for entry in self._of_cluster.get(cluster, ()):
                if entry["trigger"] == AUTOMATIC and not entry.get("acknowledged") and matches(entry):
                    self.note(entry["id"], acknowledged={"by": by, "at": self._clock()})

    def pause(self, clusters: Sequence[str], by: str, reason: str, until: Optional[float]) -> None:
        with self._lock:
            for cluster in clusters:
                self._append(_pause_record(cluster, Pause(by, reason, self._clock(), until)))

    def resume(self, cluster: str, by: str) -> None:
        """Record that a cluster is resumed. An empty name means all clusters."""
        with self._lock:
            self._append({"what": "resume", "cluster": cluster, "by": by, "at": self._clock()})

    def close_interrupted(self) -> list[Mapping[str, Any]]:
        """Fail the recoveries that were running when the previous manager exited, and return them oldest first."""
        with self._lock:
            found = [entry for entry in self._entries.values() if entry.get("outcome") == RUNNING]
            for entry in found:
                self.change(
                    entry["id"],
                    outcome=FAILED,
                    ended_at=self._clock(),
                    codes=[INTERRUPTED],
                    refusal=["the manager exited during this operation"],
                    next_step="Run the operation again: it continues from the current state."
                    if entry["trigger"] == MAINTENANCE
                    else "The next run resumes from the failover journal.",
                )
            return [dict(entry) for entry in found]

    # --- queries -----------------------------------------------------------------------------------------------------
    def entries(self, cluster: str = "", limit: int = 100) -> list[dict[str, Any]]:
        """Return the entries, newest first."""
        with self._lock:
            found = self._of_cluster.get(cluster, []) if cluster else list(self._entries.values())
            return [dict(e) for e in found[::-1][: max(limit, 0)]]

    def last(self, cluster: str) -> Optional[dict[str, Any]]:
        """Return the newest recovery or switchover, or a member operation that is still running."""
        with self._lock:
            for entry in reversed(self._of_cluster.get(cluster, [])):
                if entry["trigger"] not in (MAINTENANCE, WITHDRAWAL) or entry["outcome"] == RUNNING:
                    return dict(entry)
        return None

    def open_withdrawals(self, cluster: str) -> list[dict[str, Any]]:
        """Return the withdrawn proofs whose loss no operator has accepted yet, oldest first."""
        with self._lock:
            found = (e for e in self._of_cluster.get(cluster, ()) if e["trigger"] == WITHDRAWAL)
            return [{**e["withdrawal"], "at": e["at"]} for e in found if not e["withdrawal"]["given_up"]]

    def attempts(self, cluster: str) -> tuple[Attempt, ...]:
        """Return the cluster's entries as input for the policy, oldest first. A group's elections are no attempts."""
        with self._lock:
            return tuple(
                Attempt(
                    trigger=e["trigger"],
                    outcome=e["outcome"],
                    old_primary_uuid=e.get("old_primary_uuid") or "",
                    term=int(e.get("old_term") or 0),
                    ended_at=float(e.get("ended_at") or e["at"]),
                    zero_loss=e.get("zero_loss") or "",
                    codes=tuple(e.get("codes") or ()),
                    acknowledged=bool(e.get("acknowledged")),
                    verdict=e.get("verdict") or "",
                )
                for e in self._of_cluster.get(cluster, ())
                if not e.get("election") and e["trigger"] != FORCED
            )

    def pause_of(self, cluster: str) -> Optional[Pause]:
        """Return the cluster's active pause, or None."""
        with self._lock:
            found = self._pauses.get(cluster)
        return found if found is not None and found.holds(self._clock()) else None

    def close(self) -> None:
        with self._lock:
            if self._file is not None:
                with contextlib.suppress(DiskHangs):
                    self._disk.run(self._file.close)
            if self._lock_fd >= 0:
                os.close(self._lock_fd)
            self._file, self._lock_fd = None, -1


def _open(entries: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Return the entries of one cluster that still need an operator. They raise an alert, or hold back a failover."""
    promotions = [e for e in entries if e.get("trigger") == AUTOMATIC and e.get("outcome") == PROMOTED]
    withdrawals = [e for e in entries if e.get("trigger") == WITHDRAWAL and not e["withdrawal"]["given_up"]]
    return [*(e for e in promotions[-1:] if not e.get("acknowledged")), *withdrawals]


def _pause_record(cluster: str, pause: Pause) -> dict[str, Any]:
    return {
        "what": "pause",
        "cluster": cluster,
        "by": pause.by,
        "reason": pause.reason,
        "at": pause.at,
        "until": pause.until,
    }


def _line(record: Mapping[str, Any]) -> str:
    return json.dumps(record, sort_keys=True, default=str) + "\n"


def _unwritable(path: str, error: OSError) -> HaError:
    return HaError(
        "history_unwritable",
        f"cannot write the history: {path}: {error.strerror}",
        evidence={"path": path, "errno": error.errno},
        next_step="Free disk space or fix the permissions.",
    )
