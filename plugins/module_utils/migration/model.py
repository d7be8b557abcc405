# SPDX-License-Identifier: BSD-2-Clause
"""A migration's servers and accounts, and its part of the checkpoint that it shares with ``recovery``."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Callable, Collection, Iterator, Optional, Sequence

from ..backup.full import run as backup
from ..recovery.checkpoint_file import CheckpointFile
from ..recovery.model import Checkpoint
from ..replication.effects import ExecutionOptions
from ..replication.situation import DesiredState
from ..server.session import Login, Session
from ..server.state import WITNESS, Member
from ..topology.observe import Members

WITHIN = 60.0
"""Timeout in seconds for one statement; ``QUICKLY``: the same while no side takes writes."""
QUICKLY = 5.0
STALL = 3600.0
"""Timeout in seconds for work that grows with the data, and makes no progress."""
BACK = "the playbook lossless.mysql_ha.migrate_back"

# Keys of ``Checkpoint.restored``.
ATTACHED = "attached"
"""The members have replicated from the source, so the repository has their timeline."""
PREPARED = "prepared"
"""All services were deployed and checked."""
FENCED = "fenced"
"""The source may have been made read-only. The value is what ``fencing.read_flags`` returned before."""
CUT_OVER = "cut_over"
"""Every member had all transactions of the read-only source."""
CLOSED = "closed"
"""The cutover has not begun to write the first membership record, without which no member becomes writable."""
INTERNAL = "internal"
"""The GTIDs of abandoned cutovers, which changed no application data and which the source lacks."""
EVENTS = "events"
"""The events that a rollback must enable on the source."""
SEQUENCE = "sequence"
"""Counts the changes, to tell which of two copies of the checkpoint is the later one."""

OnProgress = Callable[[str], None]


@dataclasses.dataclass(frozen=True)
class Migration:
    """The servers, accounts and options of one migration.

    :param login: the account on the source; ``admin`` and ``reader``: the collection's accounts on the members.
    :param members: the database servers.
    :param copy: how the source is copied into the temporary repository.
    :param into: the directory of the clone donor, next to which the checkpoint is.
    :param desired: the semi-sync cluster that the cutover opens. None if the caller opens the cluster.
    :param accepted: the names of the obstacles that the operator accepts.
    :param replicates_back: the source is to replicate from the cluster after the cutover.
    """

    source: Member
    login: Login
    members: Sequence[Member]
    admin: Login
    reader: Login
    copy: backup.Request
    into: str
    desired: Optional[DesiredState] = None
    options: ExecutionOptions = ExecutionOptions()
    accepted: Collection[str] = ()
    replicates_back: bool = False

    @property
    def reaches_members(self) -> bool:
        """Return whether this host can log in to the members. The backup host cannot."""
        return bool(self.admin.password or self.admin.cert)

    @property
    def file(self) -> CheckpointFile:
        return CheckpointFile(self.into)

    def record(self, checkpoint: Checkpoint, restored: dict[str, Any], **fields: Any) -> Checkpoint:
        """Store the checkpoint with these keys and fields changed."""
        sequence = checkpoint.restored.get(SEQUENCE, 0) + 1
        return self.file.write(checkpoint, restored={**checkpoint.restored, **restored, SEQUENCE: sequence}, **fields)

    def connect(self) -> contextlib.closing[Session]:
        """Connect to the source."""
        source = self.source
        return contextlib.closing(Session.connect(source.name, source.host, source.port, self.login, within=QUICKLY))

    def pool(self) -> contextlib.closing[Members]:
        """Return a pool of the database servers, their sidecars and the witnesses."""
        desired = self.desired
        port = desired.sidecar_port if desired and desired.acknowledgement == WITNESS else 0
        members = [each.with_sidecar(port) for each in (desired.members if desired else self.members)]
        return contextlib.closing(Members(members, self.admin, connect_within=QUICKLY, witnesses=True))

    @contextlib.contextmanager
    def sessions(self) -> Iterator[list[Session]]:
        """Connect to every database server."""
        with self.pool() as pool:
            yield [pool.session(each.name) for each in self.members]
