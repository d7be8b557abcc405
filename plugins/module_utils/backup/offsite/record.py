# SPDX-License-Identifier: BSD-2-Clause
"""The local record of the off-site copy, in the repository's ``offsite/`` directory.

lock              held by the one process that uploads or downloads
read.jsonl        one line per file that was read back, with its checksum and the time
status.json       the state of the remote, for the catalogue

Losing these files is harmless: every remote file is then read back again.
"""

from __future__ import annotations

import contextlib
import json
import os
from typing import Any, Mapping, Optional

from ... import durable_file
from ..repository import OFFSITE, Repository
from ..repository_reader import STATUS

READ = "read.jsonl"


class Record:
    """The checksums that were read back, by remote name. The caller must hold the lock.

    ``whole_at``: when the off-site copy was last complete, according to the previous run.
    """

    def __init__(self, repository: Repository) -> None:
        self._directory = os.path.join(repository.directory, OFFSITE)
        self._read: dict[str, tuple[str, float]] = {}
        self._lines = 0
        path = os.path.join(self._directory, READ)
        if os.path.exists(path):
            for line in durable_file.read_complete_lines(os.open(path, os.O_RDONLY | os.O_CLOEXEC)):
                self._lines += 1
                self._load_line(line)
        self._file = durable_file.DurableFile.open(path, mode=0o640)
        self.whole_at: Optional[float] = None
        status_path = os.path.join(self._directory, STATUS)
        with contextlib.suppress(FileNotFoundError, ValueError, TypeError, KeyError), open(status_path, "rb") as file:
            self.whole_at = json.load(file)["whole_at"]

    def _load_line(self, line: str) -> None:
        try:
            found = json.loads(line)
            self._read[str(found["name"])] = str(found["sha256"]), float(found["at"])
        except (ValueError, TypeError, KeyError):
            return  # a file without a valid line is read back again

    @property
    def read(self) -> dict[str, str]:
        return {name: digest for name, (digest, _at) in self._read.items()}

    def known(self, listed: Mapping[str, int]) -> dict[str, str]:
        """Return the checksums of the files on the remote, and forget the others."""
        self._read = {name: each for name, each in self._read.items() if name in listed}
        if self._lines > 2 * len(self._read):
            self._file.close()
            text = "".join(_line(name, *each) for name, each in self._read.items())
            self._file = durable_file.replace(os.path.join(self._directory, READ), text, mode=0o640)
            self._lines = len(self._read)
        return self.read

    def before(self, moment: float) -> list[str]:
        """Return the files that were last read back before ``moment``, oldest first."""
        return sorted((name for name, (_digest, at) in self._read.items() if at < moment), key=self.at)

    def add(self, digests: Mapping[str, str], at: float) -> None:
        """:raises OSError: none of the checksums was recorded."""
        self._file.append("".join(_line(name, digest, at) for name, digest in digests.items()))
        self._read.update({name: (digest, at) for name, digest in digests.items()})
        self._lines += len(digests)

    def at(self, name: str) -> float:
        """Return when a file was last read back."""
        return self._read[name][1]

    def write_status(self, status: Mapping[str, Any]) -> None:
        """Write the status for the catalogue."""
        path = os.path.join(self._directory, STATUS)
        durable_file.replace(path, json.dumps(status) + "\n", mode=0o640).close()

    def close(self) -> None:
        self._file.close()


def _line(name: str, digest: str, at: float) -> str:
    return json.dumps({"name": name, "sha256": digest, "at": at}, ensure_ascii=False) + "\n"
