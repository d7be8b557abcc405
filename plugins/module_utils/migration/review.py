# SPDX-License-Identifier: BSD-2-Clause
"""Hold the members against the source: obstacles, accounts and rows."""

from __future__ import annotations

import dataclasses
import sys
import time
from typing import Any, Mapping, Sequence

from ..backup import programs
from ..backup.manifest import MYSQLDUMP
from ..consistency import findings
from ..consistency import run as comparison
from ..consistency.report import formatting
from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..refusal import Reason, Refusal
from ..server.dialect import version_tuple
from ..server.read import ACTIVE_PLUGINS
from ..server.session import Session
from . import accounts, channel, facts, obstacle, preflight
from .model import STALL, WITHIN, Migration, OnProgress
from .obstacle import Obstacle


def predict_obstacles(migration: Migration, hosts: Sequence[Mapping[str, Any]], *, copies: bool) -> list[Obstacle]:
    """Return the obstacles for members that will be deployed on these hosts."""
    here = programs.program_of("mysqld", "").version
    hosts = [{**each, "version": preflight.expected_version(each["version"], here)} for each in hosts]
    with migration.connect() as source:
        return _obstacles(migration, source, [facts.predict_member(source, each) for each in hosts], copies)


def find_obstacles(migration: Migration) -> list[Obstacle]:
    """Return the obstacles for the running members."""
    with migration.connect() as source, migration.sessions() as members:
        return _obstacles(migration, source, [facts.read_member(each) for each in members], False)


def _obstacles(
    migration: Migration, source: Session, targets: Sequence[preflight.Target], copies: bool
) -> list[Obstacle]:
    method = migration.copy.options.method
    found = facts.read_source(source, [each.release for each in targets], floats=copies and method == MYSQLDUMP)
    return preflight.find_obstacles(
        found, targets, method, copies=copies, replicates_back=migration.replicates_back, is_group=not migration.desired
    )


def require_no_obstacles(migration: Migration) -> None:
    found = find_obstacles(migration)
    if obstacle.remaining(found, migration.accepted):
        raise obstacle.refusal(found, migration.accepted)


def compare_accounts(source: Session, members: Sequence[Session]) -> int:
    """Compare the accounts and their grants, and return their number.

    :raises HaError: ``migration_differs``, ``migration_source_unfit``.
    """
    expected = accounts.read(source)
    channel.catch_up(source, members, STALL)
    found = [(each, accounts.read(each)) for each in members]
    # An account that changes meanwhile does so through replication.
    later = accounts.read(source)
    expected = {name: account for name, account in expected.items() if later.get(name) == account}
    reasons: list[Reason] = []
    for member, own in found:
        plugins = {str(row["name"]) for row in member.query(ACTIVE_PLUGINS, within=WITHIN)}
        newer = version_tuple(member.version) > version_tuple(source.version)
        reasons += accounts.compare(expected, member.name, own, plugins, newer=newer)
    if reasons:
        raise Refusal.of(reasons).as_error()
    return len(expected)


def compare_rows(
    migration: Migration, primary: str, replicas: Sequence[str], on_progress: OnProgress, internal: GtidSet = EMPTY
) -> str:
    """Compare all rows, and return the result in one line.

    A table without a key is one checksum, which never matches while the table is being written to. Such a table is
    compared again in snapshots, which block the primary's commits for a moment. So is a large one, which the
    first pass skips: it would scan it many times before giving up.

    :param internal: the GTIDs that only the replicas may have.
    :raises HaError: ``migration_differs``.
    """
    request = comparison.Request(
        migration.copy.cluster,
        tuple(each for each in (migration.source, *migration.members) if each.name in (primary, *replicas)),
        migration.reader,
        primary=primary,
        replicas=tuple(replicas),
        now=time.time(),
        logins={migration.source.name: migration.login},
        not_errant=internal,
        limits=comparison.Limits(statement=STALL),
    )
    report = comparison.run(request, log=on_progress)
    left = formatting.found(report)
    if (
        left
        and report["finished"]
        and all(each.about == formatting.TABLE and each.code in ("rows_restless", "no_key") for each in left)
    ):
        busy = tuple(sorted({each.name for each in left}))
        request = dataclasses.replace(
            request,
            modes=(findings.SNAPSHOT,),
            include=busy,
            admin=migration.admin,
            keeps_applying=True,
            limits=comparison.Limits(statement=STALL, rows_without_key=sys.maxsize),
        )
        report = comparison.run(request, log=on_progress)
    if not formatting.passed(report):
        raise HaError(
            "migration_differs",
            f"the members do not match the source: {formatting.headline(report)}",
            evidence={"report": report},
            next_step="Fix what the report names, and run the playbook again. See also docs/migrate-in.md.",
        )
    return formatting.headline(report)
