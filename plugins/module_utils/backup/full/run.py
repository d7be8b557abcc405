# SPDX-License-Identifier: BSD-2-Clause
"""One full backup: decided, taken, checked, put away; the manifest comes last, and makes it one.

What a run left that was interrupted has no manifest. Nobody lists it, and the next run removes it.
"""

from __future__ import annotations

import dataclasses
import os
import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ... import durable_file
from ...clone.copy import Throttle
from ...clone.progress import size
from ...errors import HaError
from ...fault_points import reach
from ...refusal import Refusal
from ...server.session import Login, Session
from ...server.state import Member
from ...topology.observe import Members
from .. import background, manifest
from ..manifest import CLONE, MYDUMPER, MYSQLDUMP, XTRABACKUP, Manifest
from ..repository import FULL, Repository, make_directory
from ..stored import Sealing
from . import keep, logical, look, physical
from .copied import Copied, Job, Patience
from .plan import MYSQLPUMP, PROGRAMS, Here, Program, Take, Wanted, decide

_TAKE: Mapping[str, Callable[[Job], Copied]] = {
    CLONE: physical.take,
    MYDUMPER: logical.mydumper,
    MYSQLDUMP: logical.mysqldump,
    XTRABACKUP: physical.xtrabackup,
}


@dataclasses.dataclass(frozen=True)
class Request:
    """What is asked for.

    :param directory: the repository; ``cluster``: whose it is.
    :param key: to encrypt with; see ``stored.read_key``.
    :param checksums: compute one for each table.
    :param threads: how many read tables and compress.
    :param program: the method's program, where it is not found by its name.
    :param catch_up: seconds for a replica to execute what the primary has; who needs more is late.
    """

    directory: str
    cluster: str
    wanted: Wanted = Wanted()
    key: Optional[bytes] = dataclasses.field(default=None, repr=False)
    checksums: bool = True
    threads: int = 2
    program: str = ""
    throttle: Throttle = Throttle()
    patience: Patience = Patience()
    catch_up: float = 10.0


def plan(members: Members, request: Request) -> Take:
    """What would be done.

    :raises HaError: refused, with all reasons in its evidence.
    """
    method = request.wanted.method
    if method == MYSQLPUMP:
        # Whatever the servers say.
        verdict = decide(request.wanted, members.observe([]), {}, Here(Program(), 0))
    else:
        within = request.patience.statement
        observation = members.observe(within=within)
        sources = look.sources(members, observation, within=within, patience=request.catch_up)
        data = (source.clone.variables.get("datadir", "") for source in sources.values())
        here = look.here(request.directory, method, request.program, data)
        verdict = decide(request.wanted, observation, sources, here)
    if isinstance(verdict, Refusal):
        raise verdict.as_error()
    return verdict


def back_up(
    members: Sequence[Member], login: Login, request: Request, say: Callable[[str], None]
) -> tuple[Take, Manifest]:
    """Take one.

    :param say: takes a line for a person, again and again.
    :raises HaError: refused; or it failed, and nothing of it is left.
    """
    repository = Repository.open(request.directory, request.cluster, create=True)
    asked = Members(members, login, connect_within=request.patience.statement)
    try:
        with repository.writing(FULL, request.patience.turn):
            keep.clear(repository.full)
            decided = plan(asked, request)
            return _take(repository, asked, decided, request, say)
    except OSError as error:
        raise HaError(
            "repository_unusable",
            f"{error.filename or repository.full}: {error.strerror}",
            evidence={"directory": repository.full, "errno": error.errno},
            next_step="Make room, or mend that file system; then take the backup again.",
        ) from error
    finally:
        asked.close()


def _take(
    repository: Repository, members: Members, decided: Take, request: Request, say: Callable[[str], None]
) -> tuple[Take, Manifest]:
    started = time.time()
    source = members.member(decided.source)
    name = f"{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime(started))}-{decided.method}"
    directory = os.path.join(repository.full, name)
    sealing = Sealing(request.key, request.wanted.compress)
    settings = ", ".join(f"@@GLOBAL.{name} AS {name}" for name in manifest.SETTINGS)
    about = members.session(source.name).one(
        f"SELECT @@GLOBAL.server_uuid AS uuid, VERSION() AS version, {settings}", within=request.patience.statement
    )

    def connect() -> Session:
        within = request.patience.statement
        return Session.connect(source.name, source.host, source.port, members.login, within=within)

    make_directory(directory)
    try:
        reach("backup:begun")
        copied = _TAKE[decided.method](
            Job(
                source=source,
                login=members.login,
                connect=connect,
                program=decided.program.path,
                directory=directory,
                sealing=sealing,
                throttle=request.throttle,
                checksums=request.checksums,
                readers=request.threads,
                patience=request.patience,
                data=decided.data,
                say=say,
            )
        )
        reach("backup:checked")
        files, data = keep.put_away(
            directory,
            sealing,
            copied.files,
            threads=request.threads,
            said=lambda done, every: say(f"putting it away: {size(done)} of {size(every)}"),
        )
        reach("backup:put_away")
        made = Manifest(
            name=name,
            cluster=repository.cluster,
            method=decided.method,
            tool=f"{PROGRAMS[decided.method]} {decided.program.version}".strip(),
            source=source.name,
            server_uuid=str(about["uuid"]),
            server_version=str(about["version"]),
            gtids=copied.gtids,
            started_at=round(started, 3),
            finished_at=round(time.time(), 3),
            size=sum(file.size for file in files),
            data_size=data + copied.data,
            source_size=decided.data,
            files=files,
            tables=tuple(copied.tables),
            compressed=sealing.compress,
            encrypted=sealing.key is not None,
            settings={name: str(about[name]) for name in manifest.SETTINGS},
        )
        durable_file.replace(os.path.join(directory, manifest.MANIFEST), manifest.text(made), mode=0o640).close()
    except (HaError, OSError):
        # It may be large, and the stream needs the room.
        keep.clear(repository.full)
        raise
    return dataclasses.replace(decided, warnings=decided.warnings + copied.warnings), made


@dataclasses.dataclass(frozen=True)
class Report:
    """For a module: what was, or in check mode would be, done."""

    values: Mapping[str, Any]
    warnings: Sequence[str] = ()


def report(
    members: Sequence[Member],
    login: Login,
    request: Request,
    *,
    check_only: bool,
    pause_after: float = 0.0,
    under_way: Optional[Mapping[str, Any]] = None,
) -> Report:
    """One backup, or a part of the time that it takes.

    :param pause_after: return after so many seconds, while it goes on by itself; 0: not before its end.
    :param under_way: what the call before this one returned under this name.
    :raises HaError: as ``back_up``; ``backup_interrupted``.
    """
    if check_only:
        asked = Members(members, login, connect_within=request.patience.statement)
        try:
            decided = plan(asked, request)
        finally:
            asked.close()
        return Report({**_planned(decided), "backup": {}, **_ended("")}, decided.warnings)

    def work(say: Callable[[str], None]) -> Mapping[str, Any]:
        decided, made = back_up(members, login, request, say)
        directory = os.path.join(request.directory, FULL, made.name)
        return {**_planned(decided), "backup": facts(made, directory), "warnings": list(decided.warnings)}

    if not pause_after:
        values = dict(work(lambda _line: None))
        warnings = values.pop("warnings")
        return Report({**values, **_ended("")}, warnings)
    repository = Repository.open(request.directory, request.cluster, create=True)
    seen = background.part(repository.full, work, run=str((under_way or {}).get("run", "")), seconds=pause_after)
    if seen.result is None:
        return Report({"finished": False, "progress": {"line": seen.line}, "under_way": {"run": seen.run}})
    values = dict(seen.result)
    warnings = [*values.pop("warnings"), *(["a backup was at work already, and was waited for"] if seen.joined else [])]
    return Report({**values, **_ended(seen.line)}, warnings)


def _planned(decided: Take) -> dict[str, Any]:
    return {"plan": [decided.sentence], "passed_over": dict(decided.passed_over)}


def _ended(line: str) -> dict[str, Any]:
    return {"finished": True, "progress": {"line": line}}


def facts(made: Manifest, directory: str) -> dict[str, Any]:
    """A backup in short."""
    return {
        "name": made.name,
        "directory": directory,
        "method": made.method,
        "tool": made.tool,
        "source": made.source,
        "server_version": made.server_version,
        "gtid_executed": str(made.gtids),
        "started_at": made.started_at,
        "finished_at": made.finished_at,
        "bytes": made.size,
        "data_bytes": made.data_size,
        "files": len(made.files),
        "tables": len(made.tables),
        "rows": sum(table.rows for table in made.tables),
        "compressed": made.compressed,
        "encrypted": made.encrypted,
    }
