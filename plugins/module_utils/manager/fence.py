# SPDX-License-Identifier: BSD-2-Clause
"""Fence an old primary whose keeper is not there to do it. While it is writable, the next failover would be refused."""

from __future__ import annotations

import contextlib

from ..errors import HaError
from ..failover.effects import LiveEffects
from ..server.state import TermRow
from ..topology.observe import Members
from .config import ClusterConfig


def fence_old_primary(config: ClusterConfig, name: str, term: TermRow) -> str:
    """Fence the server if it still knows only an earlier term. Return what happened, for the log."""
    within = config.effect_deadline
    with contextlib.closing(Members(config.members, config.login, connect_within=within)) as pool:
        try:
            own = pool.read(name, within=within).term
            if own is None or own.term >= term.term:
                return ""
            LiveEffects(pool, config.name, config.replication, deadline=within).fence(name)
        except HaError as error:
            return f"it is writable, and cannot be fenced: {error.message}"
    return "the manager has fenced it. It rejoins once lossless-mysql-ha-keeper runs there and reaches the others"
