# SPDX-License-Identifier: BSD-2-Clause
"""Find out what the remote can restore, for the catalogue, and which backups it has begun to expire.

``offsite/history.json`` has the result. Reading a manifest and listing its files is expensive, so
``offsite/surveyed.json`` remembers that for a while. Losing either file is harmless.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import tempfile
from typing import Any, Mapping, Optional, Sequence

from ...files import durable_file
from .. import manifest, repository_reader, signature
from ..catalogue import catalogue
from ..contents import FullBackup
from ..repository import FULL, OFFSITE, Repository
from . import remote_backups
from .download_plan import is_complete, remote_binlog
from .fetch_files import ARCHIVED, Fetcher
from .increments import directory_after
from .local_inventory import INDEX_PATH, LocalInventory
from .plan import RemoteState
from .remote import Remote

CHECK_EVERY = 6 * 3600.0
_CACHE = "surveyed.json"
_MOST_CONFLICTS = 20


@dataclasses.dataclass(frozen=True)
class _Checked:
    """The cached result of checking one backup on the remote.

    :param basis: the copies of its manifest and the key IDs. If they change, the backup is checked again.
    :param summary: its manifest without the lists of files and tables, or "".
    """

    at: float
    basis: list[str]
    ignored: Mapping[str, str]
    summary: str = ""
    complete: bool = False
    authenticated: bool = False


class Survey:
    """Checks which backups on the remote are complete, and publishes what the remote can restore.

    Any method may raise ``OSError``, and ``HaError`` as the remote does.
    """

    def __init__(self, repository: Repository, remote: Remote, public_keys: Mapping[str, str]) -> None:
        self._repository = repository
        self._remote = remote
        self._key_ids = sorted(public_keys)
        self._verifier = signature.Verifier(repository.cluster, public_keys)
        self._backups: dict[str, _Checked] = {}
        with contextlib.suppress(OSError, ValueError, TypeError), open(self._path(_CACHE), "rb") as file:
            self._backups = {name: _Checked(**each) for name, each in dict(json.load(file)).items()}

    def _path(self, name: str) -> str:
        return os.path.join(self._repository.directory, OFFSITE, name)

    def check(self, listed: Mapping[str, int], now: float) -> set[str]:
        """Check the backups that are due, and return those that lack files."""
        known, self._backups = self._backups, {}
        for name, copies in remote_backups.listed_backups(listed).items():
            found, basis = known.get(name), [*copies, *self._key_ids]
            if found is None or found.basis != basis or not 0 <= now - found.at < CHECK_EVERY:
                found = self._check_backup(name, copies, listed, _Checked(now, basis, {}))
            self._backups[name] = found
        self._write(_CACHE, {name: vars(each) for name, each in self._backups.items()})
        return {name for name, each in self._backups.items() if each.summary and not each.complete}

    def forget(self, backup: str) -> None:
        del self._backups[backup]

    def _check_backup(self, name: str, copies: Sequence[str], listed: Mapping[str, int], blank: _Checked) -> _Checked:
        with tempfile.TemporaryDirectory(prefix="mysql-ha-offsite-") as scratch:
            texts = Fetcher(self._remote, listed, scratch, scratch, lambda _line: None).texts(copies)
        found, ignored = remote_backups.choose_manifest(name, texts, self._verifier)
        if found is None:
            return dataclasses.replace(blank, ignored=ignored or {copies[0]: ARCHIVED})
        summary = manifest.text(dataclasses.replace(found.manifest, files=(), tables=()))
        complete = is_complete(found.manifest, self._remote.listing(f"{FULL}/{name}"))
        return _Checked(blank.at, blank.basis, ignored, summary, complete, found.authenticated)

    def publish(
        self, listed: Mapping[str, int], local: LocalInventory, open_file: Optional[Mapping[str, Any]], now: float
    ) -> None:
        """Write the history. ``open_file``: the newest increment, as in the status of the copy."""
        backups = [
            (manifest.parse(each.summary), each.authenticated) for each in self._backups.values() if each.complete
        ]
        suspects = remote_backups.suspects(backups, local.index, self._verifier)
        entries = local.uploaded_entries(RemoteState(listed, {}).length_of(INDEX_PATH))
        status = open_file["status"] if open_file and open_file["directory"] == directory_after(entries) else None
        contents = dataclasses.replace(
            remote_binlog(self._repository.cluster, entries, listed),
            fulls=tuple(FullBackup(full) for full, _authenticated in backups if full.name not in suspects),
            status=repository_reader.parse_status(status) if status else None,
        )
        found = catalogue(contents, 0.0, now)
        conflicts = {name: why for each in self._backups.values() for name, why in each.ignored.items()}
        conflicts.update({remote_backups.manifest_path(name): why for name, why in suspects.items()})
        fulls = [
            {
                **{key: getattr(full, key) for key in ("name", "finished_at", "size", "start", "end")},
                "authenticated": self._backups[full.name].authenticated,
            }
            for full in found.fulls
        ]
        shown = dict(sorted(conflicts.items())[-_MOST_CONFLICTS:])
        history = {"at": now, "covered": list(map(vars, found.covered)), "fulls": fulls, "conflicts": shown}
        self._write(repository_reader.HISTORY, history)

    def _write(self, name: str, values: Mapping[str, Any]) -> None:
        durable_file.replace(self._path(name), json.dumps(values) + "\n", mode=0o640).close()
