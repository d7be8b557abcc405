# SPDX-License-Identifier: BSD-2-Clause
"""The steps that turn a cluster restore into a migration. They run on the backup host, and each can be repeated.

The source is copied into a temporary repository, from which ``recovery`` seeds the members as for a copy of another
cluster. They then replicate from the source, read-only and not yet a cluster. The cutover makes the source read-only
and records its final GTID set in the checkpoint; ``recovery`` opens the cluster from there.
"""

from __future__ import annotations

import contextlib
import dataclasses
import glob
import os
import re
import shutil
import time
from typing import Any, Callable, Iterator, Sequence

from ..backup import manifest, programs
from ..backup.full import run as backup
from ..backup.full.plan import PRIMARY_UNKNOWN
from ..backup.repository import Repository
from ..consistency import run as comparison
from ..consistency.report import formatting
from ..errors import HaError
from ..fault_points import reach
from ..gtid import GtidSet
from ..recovery.checkpoint_file import CheckpointFile, progress
from ..recovery.model import STARTED
from ..refusal import Refusal
from ..replication.facts import read_facts
from ..server import scheduled_events, xa
from ..server.executed import executed
from ..server.read import ACTIVE_PLUGINS, read_state
from ..server.session import Login, Session, StatementFailed
from ..server.state import Member
from . import channel, preflight
from .channel import WITHIN

CUT_OVER = "cut_over"
"""A key of ``Checkpoint.restored``: the source is read-only, and every member has all its transactions."""
_STALL = 3600.0
_LOCK_WAIT = 5
_LOCK_TIMEOUT = 1205
_CUTOVER_STALL = 30.0
_GLOBAL_GRANT = re.compile(r"GRANT (.+?) ON \*\.\* ")
# The members have their own root account.
_ACCOUNTS = """SELECT CONCAT(User, '@', Host) AS name, plugin, SHA2(authentication_string, 256) AS hash FROM mysql.user
    WHERE account_locked = 'N' AND (User, Host) <> ('root', 'localhost') AND LEFT(User, 9) <> 'lossless_'"""

OnProgress = Callable[[str], None]


@dataclasses.dataclass(frozen=True)
class Migration:
    """A migration.

    :param login: the account on the source; ``admin`` and ``reader``: the collection's accounts on the members.
    :param copy: how the source is copied into the temporary repository.
    :param into: the directory of the clone donor, next to which the checkpoint is.
    """

    source: Member
    login: Login
    members: Sequence[Member]
    admin: Login
    reader: Login
    copy: backup.Request
    into: str

    def connect(self) -> contextlib.closing[Session]:
        source = self.source
        return contextlib.closing(Session.connect(source.name, source.host, source.port, self.login, within=WITHIN))

    @contextlib.contextmanager
    def sessions(self) -> Iterator[list[Session]]:
        """Connect to every member."""
        with contextlib.ExitStack() as stack:
            opened = (Session.connect(m.name, m.host, m.port, self.admin, within=WITHIN) for m in self.members)
            yield [stack.enter_context(contextlib.closing(each)) for each in opened]


def check_source(migration: Migration, source: Session, *, clones: bool = False) -> None:
    """:raises HaError: ``migration_source_unfit``, with all reasons in the evidence."""
    grants = (str(grant) for row in source.query("SHOW GRANTS", within=WITHIN) for grant in row.values())
    privileges = {
        name.strip() for grant in grants for found in _GLOBAL_GRANT.findall(grant) for name in found.split(",")
    }
    mysqld = programs.program_of("mysqld", "").version
    reasons = list(preflight.check_privileges(migration.login.user, privileges))
    if not reasons:
        read = read_facts(source, "", within=_STALL)
        unfit = (*read.without_primary_key, *read.not_innodb)
        state = read_state(source, within=WITHIN)
        facts = preflight.SourceFacts(state, read.clone_active, unfit, read.filters)
        reasons = list(preflight.find_reasons(facts, clones=clones, mysqld=mysqld))
    if reasons:
        raise Refusal.of(reasons).as_error()


def copy_source(
    migration: Migration, uuids: Sequence[str], again: str, on_progress: OnProgress, *, check_only: bool
) -> dict[str, Any]:
    """Copy the source into the temporary repository, unless that or the seeding is done.

    :param uuids: the server UUIDs of the database hosts.
    :param again: the ID of an earlier run that is not to be resumed.
    """
    earlier = CheckpointFile(migration.into).read()
    if earlier and earlier.phase != STARTED and earlier.run_id != again and set(earlier.members.values()) & set(uuids):
        return {"changed": False}
    with migration.connect() as source:
        check_source(migration, source, clones=migration.copy.options.method == manifest.CLONE)
    if glob.glob(os.path.join(glob.escape(migration.copy.directory), "full", "*", manifest.MANIFEST)):
        return {"changed": False}
    if check_only:
        return {"changed": True}
    plan, _made = backup.back_up([migration.source], migration.login, migration.copy, on_progress)
    return {"changed": True, "warnings": [each for each in plan.warnings if each != PRIMARY_UNKNOWN]}


def replicate(migration: Migration, on_progress: OnProgress) -> dict[str, Any]:
    """Let every member replicate from the source, wait until it has caught up, and compare accounts and rows.

    :raises HaError: ``migration_source_unfit``, ``migration_stalled``, ``migration_differs``.
    """
    if os.path.exists(os.path.join(migration.copy.directory, "repository.json")):
        # This refuses the repository of a cluster.
        Repository.open(migration.copy.directory, migration.copy.cluster)
        shutil.rmtree(migration.copy.directory)
    with migration.connect() as source, migration.sessions() as members:
        check_source(migration, source)
        attached = [channel.attach(each, migration.source, migration.login) for each in members]
        on_progress("waiting for the members to catch up")
        _catch_up(source, members, _STALL)
        _compare_accounts(source, members)
    report = comparison.run(
        comparison.Request(
            migration.copy.cluster,
            (migration.source, *migration.members),
            migration.reader,
            primary=migration.source.name,
            replicas=tuple(each.name for each in migration.members),
            now=time.time(),
            logins={migration.source.name: migration.login},
        ),
        log=on_progress,
    )
    if not formatting.passed(report):
        raise HaError(
            "migration_differs",
            f"the members do not match the source: {formatting.headline(report)}",
            evidence={"report": report},
            next_step="Fix what the report names, and run the playbook again. If rows differ, start over"
            " (docs/migrate-in.md).",
        )
    return {"changed": any(attached), "comparison": formatting.headline(report)}


def _compare_accounts(source: Session, members: Sequence[Session]) -> None:
    def accounts(session: Session) -> dict[str, tuple[str, str]]:
        return {
            str(row["name"]): (str(row["plugin"]), str(row["hash"])) for row in session.query(_ACCOUNTS, within=WITHIN)
        }

    wanted = accounts(source)
    for each in members:
        plugins = {str(row["name"]) for row in each.query(ACTIVE_PLUGINS, within=WITHIN)}
        reasons = list(preflight.check_accounts(wanted, accounts(each), plugins))
        if reasons:
            raise Refusal.of(reasons).as_error()


def _catch_up(source: Session, members: Sequence[Session], stall: float) -> GtidSet:
    gtids = GtidSet.parse(executed(source, within=WITHIN))
    for each in members:
        channel.wait_for(each, gtids, stall=stall)
    return gtids


def cut_over(migration: Migration, run_id: str) -> dict[str, Any]:
    """Make the source read-only, wait until every member has exactly its transactions, and detach them.

    If this fails before the final GTID set is recorded, the source takes writes again.

    :raises HaError: ``migration_source_busy``, ``migration_stalled``, ``migration_differs``.
    """
    file = CheckpointFile(migration.into)
    checkpoint = file.of_run(run_id)
    with migration.connect() as source, migration.sessions() as members:
        if not checkpoint.restored.get(CUT_OVER):
            check_source(migration, source)
            _catch_up(source, members, _STALL)
            with _fenced(source):
                reach("migration:fenced")
                final = _catch_up(source, members, _CUTOVER_STALL)
                _require_same(source, members, final)
                disabled = scheduled_events.read_disabled(source, within=WITHIN)
            restored = {**checkpoint.restored, "gtid_executed": str(final), "last_at": time.time(), CUT_OVER: True}
            checkpoint = file.write(checkpoint, restored=restored, disabled_events=disabled)
            reach("migration:recorded")
        else:
            # An operator may have opened the source again since the run was interrupted.
            with _fenced(source):
                _require_same(source, (), checkpoint.base)
        for each in members:
            channel.detach(each)
    return progress(checkpoint)


@contextlib.contextmanager
def _fenced(source: Session) -> Iterator[None]:
    """Make the source read-only, also after a restart. Undo that if the block fails."""
    before = source.one("SELECT @@read_only AS read_only, @@super_read_only AS super_read_only", within=WITHIN)
    try:
        source.execute(f"SET SESSION lock_wait_timeout = {_LOCK_WAIT}", within=WITHIN)
        source.execute("SET PERSIST super_read_only = ON", within=WITHIN)
    except StatementFailed as error:
        if error.errno != _LOCK_TIMEOUT:
            raise
        raise HaError(
            "migration_source_busy",
            f"cannot make the source read-only: a statement or table lock did not end within {_LOCK_WAIT} s",
            next_step="It still takes the writes. Find that session with SHOW PROCESSLIST, and run the playbook again.",
        ) from error
    try:
        yield
    except HaError as error:
        if not before["super_read_only"]:
            source.execute("RESET PERSIST IF EXISTS super_read_only", within=WITHIN)
            name = "super_read_only" if before["read_only"] else "read_only"
            source.execute(f"SET GLOBAL {name} = OFF", within=WITHIN)
            error.next_step = f"The source takes writes again. {error.next_step}"
        raise


def _require_same(source: Session, members: Sequence[Session], final: GtidSet) -> None:
    """Check that no server has more than ``final``, and that the source has no transaction left to commit."""
    for each in (source, *members):
        more = GtidSet.parse(executed(each, within=WITHIN)) - final
        if more:
            raise HaError(
                "migration_differs",
                f"{each.name} has transactions that the other servers lack: {more}",
                evidence={"member": each.name, "more": str(more)},
                next_step="Stop what writes to it, and start over (docs/migrate-in.md).",
            )
    if xa.prepared(source, within=WITHIN):
        raise HaError(
            "migration_source_busy",
            "the source has prepared XA transactions, which could still be committed there",
            next_step="Let the transaction manager finish them, and run the playbook again.",
        )
