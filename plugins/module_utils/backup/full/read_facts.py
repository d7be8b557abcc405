# SPDX-License-Identifier: BSD-2-Clause
"""Collect the facts for planning a full backup: the members, the backup host and the repository. Read-only."""

from __future__ import annotations

import contextlib
import grp
import math
import os
import pwd
import re
from typing import Iterable, Union

from ...clone.facts import read_clone_facts, server_uuid_of
from ...errors import HaError
from ...refusal import Reason
from ...server.executed import wait_executed
from ...server.read_lock import CLIENT_THREADS
from ...server.session import Session
from ...server.state import Observation
from ...topology.diagnose import primary_of_record
from ...topology.observe import Members
from .. import tablespace_keyring
from ..disk_space import DiskSpace
from ..jobs import BACKUP
from ..manifest import CLONE
from ..programs import program_of
from ..repository import FULL, Repository, shared
from .plan import PROGRAMS, BackupHost, SourceFacts

_RUNNING_STATEMENTS = (
    "SELECT COUNT(*) AS number FROM performance_schema.threads WHERE PROCESSLIST_COMMAND IN ('Query', 'Execute')"
    f" AND {CLIENT_THREADS}"
)
_RELOAD = re.compile(r"GRANT [A-Z_, ]*\b(RELOAD|ALL PRIVILEGES)\b[A-Z_, ]* ON \*\.\* ")


def read_sources(
    members: Members, observation: Observation, *, within: float, catch_up_timeout: float
) -> dict[str, SourceFacts]:
    """Read the backup-specific facts of the reachable members.

    :param catch_up_timeout: seconds for a replica to apply what the primary had executed.
    """
    name, _uuid = primary_of_record(observation)
    primary_gtids = str(observation.states[name].executed) if name in observation.states and name else ""

    def read_facts(session: Session) -> SourceFacts:
        state = observation.states[session.name]
        late = bool(primary_gtids) and session.name != name and (state.receiver is not None or state.in_quorum)
        if late:
            late = not wait_executed(session, primary_gtids, timeout=catch_up_timeout, statement=within)
        return SourceFacts(
            read_clone_facts(session, members.login.user, within=within),
            late=late,
            at_work=int(session.one(_RUNNING_STATEMENTS, within=within)["number"]),
            may_reload=any(
                _RELOAD.match(str(grant))
                for row in session.query("SHOW GRANTS", within=within)
                for grant in row.values()
            ),
        )

    # Each statement has its own timeout.
    found = members.on_each(list(observation.states), read_facts, within=math.inf)
    return {each: _facts_of(outcome) for each, outcome in found.items() if outcome is not None}


def _facts_of(outcome: Union[SourceFacts, HaError]) -> SourceFacts:
    if isinstance(outcome, SourceFacts):
        return outcome
    return SourceFacts(unknown=Reason(outcome.code, outcome.message, outcome.evidence, outcome.next_step))


def read_backup_host(directory: str, name: str, program: str, data: Iterable[str]) -> BackupHost:
    """Read the facts of the backup host.

    :param name: the program that is needed; ``program``: its path, if that was given.
    :param data: the data directories that the servers report; some may be on this host.
    """
    space = DiskSpace(Repository(directory, ""), BACKUP, os.path.join(directory, FULL))
    found = program_of(name, program)
    return BackupHost(
        found,
        space.free(),
        reserved=space.reserved(),
        owner=_other_writer(directory) if os.path.isdir(directory) else "",
        source=next(filter(None, map(server_uuid_of, filter(None, data))), ""),
        keyring=name != PROGRAMS[CLONE] or tablespace_keyring.is_available(found.path),
    )


def _other_writer(directory: str) -> str:
    """Return the user that should write to the repository, or "" if that is the current user.

    In a repository shared by several users (``custody``), this is the user named like the group with write access.
    """
    full = os.path.join(directory, FULL)
    with contextlib.suppress(OSError, KeyError):
        if shared(full):
            group = os.stat(full).st_gid
            return "" if group == os.getegid() else grp.getgrgid(group).gr_name
    owner = os.stat(directory).st_uid
    try:
        return "" if owner == os.geteuid() else pwd.getpwuid(owner).pw_name
    except KeyError:
        return str(owner)
