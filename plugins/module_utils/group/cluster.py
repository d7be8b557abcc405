# SPDX-License-Identifier: BSD-2-Clause
"""How to connect to an InnoDB Cluster, and reading its status."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Sequence

from ..server.pool import Pool
from ..server.session import Login, Session
from ..server.state import Member
from . import read
from .state import Node, Snapshot


@dataclasses.dataclass(frozen=True)
class Cluster:
    """A cluster's name and how to connect to it. ``lock_wait``: seconds to wait for another run to end."""

    name: str
    members: Sequence[Member]
    login: Login
    connect_within: float = 2.0
    journal_directory: str = "/var/lib/lossless-mysql-ha/journal"
    lock_wait: int = 60

    @property
    def journal_name(self) -> str:
        """Return the name of this cluster's journal.

        It differs from the name of the failover journals, because the manager resumes those.
        """
        return f"{self.name}.group"

    def pool(self) -> contextlib.closing[Pool]:
        return contextlib.closing(read.pool(self.members, self.login, connect_within=self.connect_within))


def read_snapshot(cluster: Cluster, *, within: float) -> Snapshot:
    """Read what the cluster's status needs, without changing anything."""

    def more(session: Session, node: Node) -> Node:
        if node.has_quorum:
            node = read.with_events(session, read.with_filters(session, node, within=within), within=within)
        return read.with_tables(session, node) if node.primary else node

    with cluster.pool() as pool:
        return read.snapshot(pool, cluster.name, within=within, more=more)
