# SPDX-License-Identifier: BSD-2-Clause
"""Download what a restore needs from an off-site copy. The role backup runs this with a JSON request on standard input.

The request has the keys of the off-site configuration, and ``download`` with the keys below. The remote is not
contacted if the repository has what is needed.
"""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import sys
from typing import Any, Iterator, Mapping, Optional, Sequence

from ..backup import programs
from ..backup.contents import Contents, FullBackup
from ..backup.coverage import ArchivedBinlog
from ..backup.index import Closed
from ..backup.offsite import config
from ..backup.offsite.bring import ALL, NEWEST, RETAINED, RepositoryDownload, Wanted
from ..backup.offsite.download_plan import following_files, require_backup
from ..backup.offsite.remote_contents import Trust
from ..errors import HaError
from ..gtid import EMPTY, GtidSet, union
from ..refusal import Refusal
from ..server.dialect import version_tuple
from ..services.config_file import Document, Kind
from ..services.service_log import log_plain
from . import timestamps
from .plan import PROGRAMS, HostFacts, RestorePlan, RestoreSpec, decide, files_up_to, is_after_archive
from .request import parse_target
from .target import Moment, Newest

_KEYS: Mapping[str, tuple[Kind, Any]] = {
    "scope": (str, ""),  # all, retained, newest, or empty for what the target needs
    "accept_existing": (bool, False),
    "only_add": (bool, False),
    "since": (str, ""),  # for a binlog search instead of a restore
    "mirror": (bool, False),
    "surviving_logs": (bool, False),
    "until": (str, ""),
    "through": (str, ""),
    "before": (str, ""),
    "without": (list, []),
    "backup": (str, ""),
    "timeline": (int, 0),
}
_SCOPES = {"all": ALL, "retained": RETAINED, "newest": NEWEST}


@dataclasses.dataclass(frozen=True)
class Needs:
    """The backups that a restore needs, as the restore itself will choose them.

    :param mysqld: the version on this host; empty if it is not installed yet, and then any backup is loadable.
    :param surviving_logs: logs on other hosts may reach a target after the end of the archive.
    """

    spec: RestoreSpec
    without: GtidSet = EMPTY
    mysqld: str = ""
    loaders: frozenset[str] = frozenset(PROGRAMS)
    surviving_logs: bool = False

    def choose(self, contents: Contents) -> Sequence[str]:
        """Return the best backup. Unless it has passed restore verification, add the one to fall back to.

        :raises HaError: ``offsite_empty``, or why the restore would be refused.
        """
        require_backup(contents)
        try:
            best = self._best(contents)
        except HaError as error:
            if not (self.surviving_logs and is_after_archive(error)):
                raise
            newest = dataclasses.replace(self.spec, target=Newest())
            return dataclasses.replace(self, spec=newest, surviving_logs=False).choose(contents)
        others = dataclasses.replace(contents, fulls=tuple(full for full in contents.fulls if full is not best))
        fallback = self._best_or_none(others) if best.proven_at is None else None
        return [full.name for full in (best, fallback) if full is not None]

    def choose_files(self, contents: Contents, fulls: Sequence[FullBackup]) -> Iterator[Closed]:
        """Yield the binlog from these backups up to the target."""
        for full in fulls:
            try:
                plan = self._plan(dataclasses.replace(contents, fulls=(full,)))
            except HaError:  # only surviving logs reach the target
                yield from following_files(contents, [full])
                continue
            yield from (file.entry for file in files_up_to(plan.files, self.spec.target) if file.entry)
            if isinstance(self.spec.target, Moment) and self.spec.target.at / 1e6 < full.manifest.finished_at:
                # Only the file before it shows since when the backup's state held.
                files = (file.entry for file in ArchivedBinlog(contents, plan.timeline).files() if file.entry)
                yield from [file for file in files if file.gtids and file.gtids <= full.manifest.gtids][-1:]

    def as_wanted(self) -> Wanted:
        return Wanted(self.choose, self.suffices, choose_files=self.choose_files)

    def suffices(self, contents: Contents) -> bool:
        """Return whether a repository has a backup for the target that has not failed."""
        best = self._best_or_none(contents)
        if best is None or self.without & best.manifest.gtids:
            return False
        return best.proven_at is not None or not any(proof.tried for proof in best.proofs)

    def _best(self, contents: Contents) -> FullBackup:
        name = self._plan(contents).full.name
        return next(full for full in contents.fulls if full.name == name)

    def _plan(self, contents: Contents) -> RestorePlan:
        versions = [full.manifest.server_version for full in contents.fulls] + [e.version for e in contents.epochs]
        mysqld = self.mysqld or max(versions, key=version_tuple, default="")
        # The restore checks its disk space and the key itself.
        verdict = decide(contents, self.spec, HostFacts(mysqld, self.loaders, sys.maxsize, True), self.without)
        if isinstance(verdict, Refusal):
            raise verdict.as_error()
        return verdict

    def _best_or_none(self, contents: Contents) -> Optional[FullBackup]:
        try:
            return self._best(contents)
        except HaError:
            return None


def for_search(since: int) -> Wanted:
    """Ask for the binlog from this time on, in microseconds since the epoch, and for no backup."""

    def files(contents: Contents, _fulls: Sequence[FullBackup] = ()) -> list[Closed]:
        return [entry for entry in contents.entries if isinstance(entry, Closed) and entry.last >= since]

    def suffices(contents: Contents) -> bool:
        removed, absent = contents.removed, contents.absent
        return not any((f.epoch, f.file) in removed or (f.epoch, f.stored) in absent for f in files(contents))

    return Wanted(lambda _contents: (), suffices, choose_files=files)


def _wanted(values: Mapping[str, Any]) -> Wanted:
    found = for_search(timestamps.parse(values["since"])) if values["since"] else _SCOPES.get(values["scope"])
    if found is None:
        target = parse_target(values["until"], values["through"], values["before"])
        spec = RestoreSpec(target, values["backup"], timeline=values["timeline"])
        without = union(GtidSet.parse(text) for text in values["without"])
        needs = Needs(spec, without, surviving_logs=values["surviving_logs"])
        if programs.find("mysqld"):
            loaders = frozenset(filter(programs.find, PROGRAMS))
            needs = dataclasses.replace(needs, mysqld=programs.program_of("mysqld", "").version, loaders=loaders)
        found = needs.as_wanted()
    return dataclasses.replace(
        found, accept_existing=values["accept_existing"], mirror=values["mirror"], only_add=values["only_add"]
    )


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser("mysql-ha-restore-download", description="Download what a restore needs.")
    parser.add_argument("--dry-run", action="store_true", help="print what would be downloaded, and change nothing")
    options = parser.parse_args(arguments)
    os.umask(0o027)
    try:
        document = Document(sys.stdin.read(), "the request", "Correct the backup_offsite_* variables.")
        given = dict(document.data)
        values = document.fields(given.pop("download", {}), (), {}, _KEYS)
        if values["scope"] not in ("", *_SCOPES):
            raise document.invalid(
                ("download", "scope"), "backup_offsite_bring_back must be all, retained, newest or empty"
            )
        settings = config.parse(document, given)
        trust = Trust(settings.public_keys, values["backup"], settings.accept_partial)
        download = RepositoryDownload(
            settings.directory, settings.cluster, settings.remote, report_progress=log_plain, trust=trust
        )
        found = download.download(_wanted(values), dry_run=options.dry_run)
    except HaError as error:
        log_plain(str(error))
        return 1
    sys.stdout.write(json.dumps(found, indent=2) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
