# SPDX-License-Identifier: BSD-2-Clause
"""Verify a backup: restore it, catch up with the live primary, compare rows and definitions, remove the copy.

The result is stored next to the backup (``manifest.Proof``) and as a report. Nothing is written to any cluster member;
the primary is only read, as in any consistency check.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import time
from typing import Any, Callable, Iterator, Mapping, Optional, Sequence

from .. import durable_file
from ..backup import manifest, programs, repository_reader
from ..backup.contents import PASS, FullBackup
from ..backup.coverage import current_backups
from ..backup.definitions import read as read_definitions
from ..backup.lineage import Lineage
from ..backup.repository import Repository
from ..consistency import findings
from ..consistency import run as comparison
from ..consistency.report import formatting
from ..errors import HaError
from ..gtid import GtidSet
from ..restore import catch_up
from ..restore import run as restoring
from ..restore.fallback import is_host_error
from ..restore.instance import RestoredCopy
from ..restore.plan import LOADERS, PROGRAMS, missing_programs
from ..restore.plan import RestoreSpec as Target
from ..restore.target import Newest
from ..server.session import Login, Session
from ..server.state import Member
from ..topology.diagnose import primary_of_record
from ..topology.observe import Members
from . import advice, definitions
from .rotation import next_backup

COPY = "restored copy"
_OBSERVE_TIMEOUT = 10.0
_HOST_ERRORS = frozenset(
    {"own_server_failed", "stored_key_missing", "stored_key_wrong", "zstd_missing", "cryptography_missing"}
)
"""Errors of this host's programs and configuration, which do not indicate a bad backup."""

Logger = Callable[[str], None]


@dataclasses.dataclass(frozen=True)
class Timeouts:
    """Timeouts in seconds. ``statement``: one statement; ``still``: no progress."""

    statement: float = 60.0
    still: float = 3600.0


@dataclasses.dataclass(frozen=True)
class Request:
    """What to restore and compare.

    :param into: a dedicated directory for the copy, large enough for all data.
    :param login: the ``backup`` account, which can read everything.
    :param replication: the ``stream`` (binlog archiver) account.
    :param server_id: must be unused in the cluster.
    :param backup: name of the full backup; empty to rotate through the methods.
    :param assertions: checked on the copy and on the primary; see docs/consistency-assertions.md.
    """

    directory: str
    cluster: str
    into: str
    members: Sequence[Member]
    login: Login
    replication: Login
    server_id: int
    backup: str = ""
    include: tuple[str, ...] = ()
    exclude: tuple[str, ...] = ()
    assertions: tuple[Mapping[str, Any], ...] = ()
    key: Optional[bytes] = dataclasses.field(default=None, repr=False)
    workers: int = 4
    program: str = ""
    limits: comparison.Limits = comparison.Limits()
    timeouts: Timeouts = Timeouts()


@dataclasses.dataclass(frozen=True)
class Outcome:
    """``report``: the result, see docs/restore.md; ``compared``: the consistency check's report, if it ran."""

    report: dict[str, Any]
    compared: Optional[dict[str, Any]] = None

    @property
    def passed(self) -> bool:
        return bool(self.report["verdict"] == PASS)


def verify(request: Request, on_progress: Logger) -> Outcome:
    """Restore one backup, compare it with the primary and remove the copy.

    :raises HaError: there is no backup, another verification is running, or the result cannot be stored.
    """
    repository = Repository.open(request.directory, request.cluster)
    with _exclusive_lock(request.into):
        full = _choose_backup(repository, request)
        on_progress(f"restoring {full.name}")
        run = _Run(request, full, on_progress)
        outcome = run.outcome()
        _record_result(repository, full.name, outcome.report)
    return outcome


def _choose_backup(repository: Repository, request: Request) -> FullBackup:
    installed = frozenset(filter(programs.find, PROGRAMS))
    able = frozenset(method for method in LOADERS if not missing_programs(method, installed))
    contents = repository_reader.read(repository)
    found = next_backup(current_backups(contents), able, request.backup)
    if found is None and request.backup and next_backup(contents.fulls, able, request.backup):
        raise HaError(
            "timeline_mismatch",
            f"{request.backup} cannot be compared with the cluster: it has changes that a rollback discarded",
            evidence={"backup": request.backup},
            next_step=f"Omit mysql_ha_verify_backup, or name a backup of timeline {Lineage(contents).current}.",
        )
    if found is None:
        raise HaError(
            "backup_unknown" if request.backup else "no_backup",
            f"there is no full backup {request.backup}".rstrip() + " that can be restored",
            evidence={"directory": request.directory},
            next_step="Set mysql_ha_verify_backup to one that mysql-ha backups lists, or take one on the backup host:"
            " systemctl start lossless-mysql-ha-full@clone.",
        )
    return found


@contextlib.contextmanager
def _exclusive_lock(into: str) -> Iterator[None]:
    path = f"{into}.lock"
    try:
        durable_file.make_directory(os.path.dirname(path), mode=0o700)
        handle = durable_file.lock_file(path)
    except BlockingIOError as error:
        raise HaError(
            "verification_runs",
            "another restore verification is running on this host",
            evidence={"lock": path},
            next_step="Wait for it to finish.",
        ) from error
    except OSError as error:
        raise HaError(
            "restore_place_unusable",
            f"{path}: {error.strerror}",
            evidence={"directory": into},
            next_step=advice.UNUSABLE_DIRECTORY,
        ) from error
    try:
        yield
    finally:
        os.close(handle)


def _record_result(repository: Repository, name: str, report: Mapping[str, Any]) -> None:
    proof = manifest.Proof(report["started_at"], report["verdict"], report["restored_gtid"], tried=report["tried"])
    path = os.path.join(repository.full, manifest.proofs_of(name))
    try:
        file = durable_file.DurableFile.open(path, mode=0o644)
        try:
            file.append(manifest.proof_line(proof))
        finally:
            file.close()
    except OSError as error:
        raise HaError(
            "repository_unusable",
            f"{path}: {error.strerror}",
            evidence={"path": path},
            next_step="Run this as the user who writes backups.",
        ) from error


class _Run:
    """One verification attempt. ``tried``: the result is conclusive about the backup."""

    def __init__(self, request: Request, full: FullBackup, on_progress: Logger) -> None:
        self._request = request
        self._full = full
        self._on_progress = on_progress
        self._phases: dict[str, float] = {}
        self._since = time.monotonic()
        self._restored: Mapping[str, Any] = {}
        self._reached = GtidSet()
        self._tried = False

    def outcome(self) -> Outcome:
        started = time.time()
        compared: Optional[dict[str, Any]] = None
        verdict, next_step = PASS, ""
        try:
            found = self._restore_and_compare()
            self._require_same_timeline()
            compared = found
            self._tried = formatting.passed(compared)
            if not self._tried:
                verdict = formatting.headline(compared) + definitions.summary(compared)
                next_step = advice.after_comparison(compared, self._full.manifest)
                compared = advice.replace_advice(compared, next_step)
                self._tried = formatting.severity_rank(compared["verdict"]) >= formatting.severity_rank(
                    findings.SCHEMA_DIFFERS
                )
        except HaError as error:
            verdict, next_step = f"{error.message} [{error.code}]", advice.after_error(error, conclusive=self._tried)
        finally:
            self._tear_down()
        counts = (compared or {}).get("counts", {})
        about = self._full.manifest
        return Outcome(
            {
                "cluster": self._request.cluster or about.cluster,
                "verdict": verdict,
                "next_step": next_step,
                "tried": self._tried,
                "backup": about.name,
                "method": about.method,
                "backup_taken_at": about.finished_at,
                "backup_size": about.data_size,
                "restored_gtid": str(self._reached),
                "restored_from_stream": int(self._restored.get("transactions", 0)),
                "tables_compared": int(counts.get("tables", 0)),
                "rows_compared": int(counts.get("rows", 0)),
                "differences": int(counts.get("differences", 0)),
                "assertions": len((compared or {}).get("assertions", ())),
                "started_at": started,
                "seconds": round(sum(self._phases.values()), 3),
                "phases": self._phases,
            },
            compared,
        )

    def _end_phase(self, phase: str) -> None:
        now = time.monotonic()
        self._phases[phase] = round(now - self._since, 3)
        self._since = now

    def _restore_and_compare(self) -> dict[str, Any]:
        """Restore the backup, catch up and run the consistency check.

        :raises HaError: the backup cannot be restored or compared.
        """
        request = self._request
        restore_request = restoring.Request(
            request.directory,
            request.into,
            Target(Newest(), self._full.name),
            request.cluster,
            key=request.key,
            workers=request.workers,
            program=request.program,
        )
        restoring.plan(restore_request)
        self._tried = True
        try:
            self._restored = restoring.restore(restore_request, self._on_progress)
        except HaError as error:
            self._tried = error.code not in _HOST_ERRORS and not is_host_error(error)
            raise
        self._tried = False
        self._reached = GtidSet.parse(self._restored["gtid_executed"])
        self._phases.update(self._restored["phases"])
        self._since = time.monotonic()
        members = Members(request.members, request.login, connect_within=request.timeouts.statement)
        copy = RestoredCopy(request.into).session(within=request.timeouts.statement)
        try:
            primary = self._primary(members)
            self._follow(copy, primary, members.session(primary.name))
            different = self._compare_definitions(copy, members.session(primary.name))
            return definitions.add_to_report(self._compare(copy, primary), different)
        finally:
            copy.close()
            members.close()

    def _require_same_timeline(self) -> None:
        """:raises HaError: the cluster was rebuilt meanwhile, so that differences say nothing about the backup."""
        current = Lineage(repository_reader.read(Repository.open(self._request.directory))).current
        if current != self._restored.get("timeline", current):
            raise HaError(
                "timeline_mismatch",
                f"the backup was restored, but cannot be compared: timeline {current} started meanwhile",
                evidence={"timeline": current},
                next_step="Run the playbook lossless.mysql_ha.restore_verification again.",
            )

    def _primary(self, members: Members) -> Member:
        observation = members.observe(within=_OBSERVE_TIMEOUT)
        name, _uuid = primary_of_record(observation)
        if not name or name not in observation.states:
            causes = ["no primary is reachable", *(answer.message for answer in observation.silent.values())]
            raise HaError(
                "primary_unknown",
                f"the backup was restored, but cannot be compared: {'; '.join(causes)}",
                next_step="Run it again when the cluster has a reachable primary.",
            )
        return members.member(name)

    def _follow(self, copy: Session, primary: Member, primary_session: Session) -> None:
        request, within = self._request, self._request.timeouts.statement
        catch_up.start_replication(copy, primary, request.replication, server_id=request.server_id, within=within)
        self._reached = catch_up.wait_until_caught_up(
            copy, primary_session, within=within, stall_timeout=request.timeouts.still, on_progress=self._on_progress
        )
        self._end_phase("catching_up")

    def _compare_definitions(self, copy: Session, primary: Session) -> list[findings.TableResult]:
        request, within = self._request, self._request.timeouts.statement
        self._on_progress("comparing definitions")
        return definitions.compare(
            lambda schemas: read_definitions(primary, schemas, within=within, live=True),
            lambda schemas: read_definitions(copy, schemas, within=within, live=True),
            lambda: catch_up.wait_until_caught_up(
                copy, primary, within=within, stall_timeout=request.timeouts.still, on_progress=self._on_progress
            ),
            name=COPY,
            include=request.include,
            exclude=request.exclude,
            physical=self._full.manifest.method in manifest.PHYSICAL,
        )

    def _compare(self, copy: Session, primary: Member) -> dict[str, Any]:
        request = self._request
        modes = (findings.WHOLE, findings.BUSINESS) if request.assertions else (findings.WHOLE,)
        found = comparison.run(
            comparison.Request(
                request.cluster,
                (primary, Member(COPY, "localhost", 0)),
                request.login,
                primary=primary.name,
                modes=modes,
                include=request.include,
                exclude=request.exclude,
                assertions=request.assertions,
                limits=request.limits,
                now=time.time(),
                logins={COPY: RestoredCopy(request.into).login()},
            ),
            log=self._on_progress,
        )
        self._end_phase("comparing")
        return found

    def _tear_down(self) -> None:
        self._since = time.monotonic()
        try:
            RestoredCopy(self._request.into).remove(within=self._request.timeouts.statement)
        except (HaError, OSError) as error:
            self._on_progress(f"cannot remove the copy in {self._request.into}: {error}")
        self._end_phase("tearing_down")
