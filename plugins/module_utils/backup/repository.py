# SPDX-License-Identifier: BSD-2-Clause
"""The backup repository of one cluster on the backup host: its layout, identity and locks.

repository.json                 format, cluster
stream/index.jsonl              the index of the archived binlog: see ``index``
stream/0001-<server_uuid>/      an epoch: one uninterrupted run of one source's binlog, under the source's file names
full/20261223T011500Z-clone/    a full backup; complete if and only if it has a manifest.json: see ``manifest``
full/schedule-clone.jsonl       the results of scheduled backups: see ``schedule``
offsite/                        the record of the off-site copy; safe to lose: see ``offsite/record``

It belongs to one user or is shared by several: see ``custody``.
"""

from __future__ import annotations

import contextlib
import json
import os
import stat
from typing import Any, Iterator, Optional

from ..errors import HaError
from ..files import durable_file
from ..server.deadline import Deadline

FORMAT = 1
IDENTITY = "repository.json"
STREAM, FULL, OFFSITE = "stream", "full", "offsite"
_LOCK_POLL_INTERVAL = 1.0


class Repository:
    """An opened repository of one cluster."""

    def __init__(self, directory: str, cluster: str) -> None:
        self.directory = directory
        self.cluster = cluster
        self.stream = os.path.join(directory, STREAM)
        self.full = os.path.join(directory, FULL)

    @classmethod
    def open(cls, directory: str, cluster: str = "", *, create: bool = False) -> Repository:
        """Open a repository.

        :param cluster: the cluster that it must belong to; empty accepts any.
        :param create: create it if it does not exist yet.
        :raises HaError: ``repository_missing``, ``repository_foreign``, ``repository_newer``, ``repository_unusable``.
        """
        evidence = {"directory": directory}
        try:
            found = _identity(os.path.join(directory, IDENTITY))
            if found is None and create and cluster:
                _create(directory, cluster)
                found = {"format": FORMAT, "cluster": cluster}
        except (OSError, ValueError) as error:
            raise HaError(
                "repository_unusable",
                f"{directory}: {getattr(error, 'strerror', None) or error}",
                evidence=evidence,
                next_step="Give the service's user a writable directory of its own.",
            ) from error
        if found is None:
            raise HaError(
                "repository_missing",
                f"{directory} holds no repository",
                evidence=evidence,
                next_step="Set mysql_ha_backup_directory to the repository, or run the playbook backup first.",
            )
        evidence.update(cluster=str(found["cluster"]), wanted=cluster)
        if int(found["format"]) > FORMAT:
            raise HaError(
                "repository_newer",
                f"{directory} has format {found['format']}; this release reads up to {FORMAT}",
                evidence=evidence,
                next_step="Update the collection on the backup host.",
            )
        if cluster and found["cluster"] != cluster:
            raise HaError(
                "repository_foreign",
                f"{directory} holds the backups of cluster {found['cluster']}, not of {cluster}",
                evidence=evidence,
                next_step="Give each cluster a directory of its own.",
            )
        return cls(directory, str(found["cluster"]))

    @contextlib.contextmanager
    def writing(self, area: str, timeout: float = 0.0) -> Iterator[None]:
        """Hold the exclusive write lock on ``stream``, ``full`` or ``offsite``.

        :param timeout: seconds to wait for another writer.
        :raises HaError: ``repository_busy``, ``repository_unusable``.
        """
        path = os.path.join(self.directory, area, "lock")
        deadline = Deadline(timeout)
        try:
            handle = deadline.retry(
                lambda: durable_file.lock_file(path),
                _LOCK_POLL_INTERVAL,
                lambda error: isinstance(error, BlockingIOError),
            )
        except BlockingIOError as error:
            raise HaError(
                "repository_busy",
                f"another process is writing to {os.path.dirname(path)}",
                evidence={"lock": path},
                next_step="Wait for it to finish, or run fuser on the lock file to see which process holds it.",
            ) from error
        except OSError as error:
            raise HaError("repository_unusable", f"{path}: {error.strerror}", evidence={"lock": path}) from error
        try:
            yield
        finally:
            os.close(handle)


def shared(directory: str) -> bool:
    """Return whether several users share the directory: then only its owner can delete another user's files.

    :raises OSError:
    """
    return bool(os.stat(directory).st_mode & stat.S_ISVTX)


def make_directory(path: str) -> None:
    """Create a directory for backups. If shared, it is world-readable; the repository's own mode restricts access.

    :raises OSError:
    """
    durable_file.make_directory(path, mode=0o755 if shared(os.path.dirname(path)) else 0o750)


def unrelated_entries(directory: str) -> list[str]:
    """Return the entries of a directory, except lost+found and dot files such as .ansible."""
    return sorted(name for name in os.listdir(directory) if name != "lost+found" and not name.startswith("."))


def _identity(path: str) -> Optional[dict[str, Any]]:
    """Read a repository's identity file. Return None if it does not exist.

    :raises ValueError: the file exists but does not identify a repository.
    """
    try:
        with open(path, encoding="utf-8") as file:
            found = json.load(file)
    except FileNotFoundError:
        return None
    if not isinstance(found, dict) or not isinstance(found.get("format"), int) or "cluster" not in found:
        raise ValueError(f"{IDENTITY} does not describe a repository")
    return found


def _create(directory: str, cluster: str) -> None:
    """Create the directories and the identity file of a new repository.

    :raises ValueError: the directory contains other files.
    """
    durable_file.make_directory(directory, mode=0o750)
    others = set(unrelated_entries(directory)) - {STREAM, FULL, f"{IDENTITY}.new"}
    if others:
        raise ValueError(f"it contains other files: {', '.join(sorted(others)[:3])}")
    for area in (STREAM, FULL):
        durable_file.make_directory(os.path.join(directory, area), mode=0o750)
    text = json.dumps({"format": FORMAT, "cluster": cluster}, ensure_ascii=False)
    durable_file.replace(os.path.join(directory, IDENTITY), f"{text}\n", mode=0o640).close()
