# SPDX-License-Identifier: BSD-2-Clause
"""The local record of the off-site copy, in the repository's ``offsite/`` directory.

lock              held by the one process that uploads full backups, or downloads
binlog/lock       held by the one process that uploads the binlog
read.jsonl        one line per file that was read back, with its checksum and the time
read-NAME.jsonl   the same for the files of one full backup, so that the binlog's upload never loads them
status.json       the state of the remote, for the catalogue
record.lock       held briefly by the process that changes one of these

Losing these files is harmless: every remote file is then read back again.
"""

from __future__ import annotations

import contextlib
import fcntl
import itertools
import json
import os
from typing import Any, Callable, Iterable, Iterator, Mapping

from ...files import durable_file
from ..repository import OFFSITE, Repository
from ..repository_reader import STATUS
from . import names

READ = "read.jsonl"


class Record:
    """The checksums that were read back, by remote name. Both uploading processes share it.

    Any method may raise ``OSError``.
    """

    def __init__(self, repository: Repository, backup: str = "") -> None:
        """Open the repository's record of uploaded files.

        :param backup: the name of a full backup, to open the separate record of that backup's files instead.
        """
        self._backup = backup
        self._directory = os.path.join(repository.directory, OFFSITE)
        self._path = self._path_of(backup)
        self._read: dict[str, tuple[str, float]] = {}
        self._lines = self._offset = 0
        self._file = durable_file.DurableFile.open(self._path, mode=0o640)

    def _path_of(self, backup: str) -> str:
        return os.path.join(self._directory, f"read-{backup}.jsonl" if backup else READ)

    @contextlib.contextmanager
    def _locked(self) -> Iterator[None]:
        """Hold the lock, with the other process's lines loaded."""
        handle = durable_file.open_file(os.path.join(self._directory, "record.lock"), os.O_RDWR | os.O_CREAT)
        try:
            fcntl.flock(handle, fcntl.LOCK_EX)
            self._reopen()
            if self._load():
                self._compact()
            yield
        finally:
            os.close(handle)

    def _reopen(self) -> None:
        """Reopen the record file, and forget what was read from it if it has been replaced.

        The other uploading process may have replaced the file, and a DurableFile assumes that it is the only writer.
        """
        old, self._file = self._file, durable_file.DurableFile.open(self._path, mode=0o640)
        if not os.path.sameopenfile(old.fileno(), self._file.fileno()):
            self._read, self._lines, self._offset = {}, 0, 0
        old.close()

    def _load(self) -> bool:
        """Load the new lines. Return whether any was moved to its backup's record: earlier releases had only one."""
        has_moved = False
        for backup, lines in itertools.groupby(self._new_lines(), key=lambda line: names.backup_of(line[0])):
            if backup != self._backup and not self._backup:
                with contextlib.closing(durable_file.DurableFile.open(self._path_of(backup), mode=0o640)) as file:
                    file.append("".join(_line(*line) for line in lines))
                has_moved = True
            else:
                self._apply(lines)
        return has_moved

    def _new_lines(self) -> Iterator[tuple[str, str, float]]:
        with open(self._path, "rb") as file:
            file.seek(self._offset)
            for text in file:
                if not text.endswith(b"\n"):
                    return
                self._lines, self._offset = self._lines + 1, self._offset + len(text)
                # A file without a valid line is read back again.
                with contextlib.suppress(ValueError, TypeError, KeyError):
                    line = json.loads(text)
                    yield str(line["name"]), str(line["sha256"] or ""), float(line["at"])

    def _apply(self, lines: Iterable[tuple[str, str, float]]) -> None:
        for name, digest, at in lines:
            if digest:
                self._read[name] = digest, at
            else:
                self._read.pop(name, None)

    def _compact(self) -> None:
        text = "".join(_line(name, *each) for name, each in self._read.items())
        durable_file.replace(self._path, text, mode=0o640).close()
        self._reopen()
        self._load()

    @property
    def read(self) -> dict[str, str]:
        with self._locked():
            return self._digests()

    def _digests(self) -> dict[str, str]:
        return {name: digest for name, (digest, _at) in self._read.items()}

    def forget(self, gone: Iterable[str]) -> None:
        """Forget files that are no longer on the remote."""
        with self._locked():
            self._append(dict.fromkeys(gone, ""), 0.0)
            if self._lines > 2 * len(self._read):
                self._compact()

    def keep_backups(self, backups: Iterable[str]) -> None:
        """Delete the records of all other full backups."""
        needed = set(map(self._path_of, backups))
        for name in os.listdir(self._directory):
            if name.startswith("read-") and os.path.join(self._directory, name) not in needed:
                os.unlink(os.path.join(self._directory, name))

    def before(self, moment: float) -> list[str]:
        """Return the files that were last read back before ``moment``, oldest first."""
        return sorted((name for name, (_digest, at) in self._read.items() if at < moment), key=self.at)

    def add(self, digests: Mapping[str, str], at: float) -> None:
        with self._locked():
            self._append(digests, at)

    def _append(self, digests: Mapping[str, str], at: float) -> None:
        if digests:
            self._file.append("".join(_line(name, digest, at) for name, digest in digests.items()))
            self._load()

    def at(self, name: str) -> float:
        """Return when a file was last read back."""
        return self._read[name][1]

    def update_status(self, update: Callable[[dict[str, Any], dict[str, str]], dict[str, Any]]) -> dict[str, Any]:
        """Replace the status for the catalogue with ``update(previous status, checksums)``, and return it."""
        path = os.path.join(self._directory, STATUS)
        with self._locked():
            previous: dict[str, Any] = {}
            with contextlib.suppress(FileNotFoundError, ValueError, TypeError), open(path, "rb") as file:
                previous = dict(json.load(file))
            status = update(previous, self._digests())
            durable_file.replace(path, json.dumps(status) + "\n", mode=0o640).close()
        return status

    def close(self) -> None:
        self._file.close()


def _line(name: str, digest: str, at: float) -> str:
    """Format a line. An empty checksum withdraws an earlier one."""
    return json.dumps({"name": name, "sha256": digest, "at": at}, ensure_ascii=False) + "\n"
