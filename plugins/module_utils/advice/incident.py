# SPDX-License-Identifier: BSD-2-Clause
"""What the advice for a semi-sync cluster rests on. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..failover.plan import NEVER
from ..refusal import Reason
from ..replication.situation import DesiredState, Situation
from ..server.keeper_report import Reports


@dataclasses.dataclass(frozen=True)
class Stall:
    """Why clients cannot commit on a live primary.

    ``fix``: what ends it without a move, as a sentence. ``is_progressing``: it ends by itself. ``commits``: the primary
    itself still commits, so a switchover may do. ``is_total``: no client commits.
    """

    cause: str
    fix: str = ""
    is_progressing: bool = False
    commits: bool = False
    is_total: bool = True


@dataclasses.dataclass(frozen=True)
class Context:
    """What the caller knows, and the servers do not.

    * ``k``, ``survive``, ``lower_k``, ``user_prefix``: those of the inventory. A ``k`` of 0 is the recorded one.
    * ``lost``: the members that could not be started.
    * ``stuck``: the replicas that appear connected but receive nothing, with the reasons.
    """

    cluster: str
    journal_directory: str = ""
    k: int = 0
    survive: tuple[str, ...] = DesiredState.survive
    lower_k: str = NEVER
    user_prefix: str = DesiredState.user_prefix
    lost: frozenset[str] = frozenset()
    stall: Optional[Stall] = None
    stuck: Mapping[str, str] = dataclasses.field(default_factory=dict)

    @classmethod
    def of(cls, cluster: str, options: Mapping[str, Any]) -> Context:
        """Build it from whichever of these options a module has."""
        return cls(
            cluster,
            options.get("journal_directory", ""),
            options["acknowledgements"],
            tuple(options.get("survive", cls.survive)),
            options.get("lower_k", cls.lower_k),
            options["replication_user_prefix"],
            frozenset(options.get("lost", ())),
        )


@dataclasses.dataclass(frozen=True)
class Incident:
    """One observation of the whole cluster.

    * ``is_locked``: a run holds the cluster lock.
    * ``is_disk_full``: the primary's binlog waits for space.
    * ``may_be_acknowledged``: by member, why clients may have received OK for its errant transactions.
    * ``clones``: the progress of each running clone, by recipient.
    * ``is_interrupted``, ``forced``: this host's failover journal has an unfinished run; its last forced promotion.
    """

    context: Context
    situation: Situation
    keepers: Reports = dataclasses.field(default_factory=dict)
    schema_damage: Sequence[str] = ()
    is_locked: bool = False
    is_disk_full: bool = False
    may_be_acknowledged: Mapping[str, Sequence[Reason]] = dataclasses.field(default_factory=dict)
    clones: Mapping[str, str] = dataclasses.field(default_factory=dict)
    is_interrupted: bool = False
    forced: Optional[Mapping[str, Any]] = None

    @property
    def desired(self) -> DesiredState:
        """Return the desired state of ``site``. The settings of the receivers are taken as they are."""
        seen, context, term = self.situation.observation, self.context, self.situation.term
        desired = DesiredState(
            seen.members,
            k=context.k or max(term.k if term else 1, 1),
            acknowledgement=term.acknowledgement if term else DesiredState.acknowledgement,
            survive=context.survive,
            user_prefix=context.user_prefix,
        )
        receiver = next((s.receiver for s in seen.database_servers.values() if s.receiver and s.receiver.user), None)
        if receiver is None:
            return desired
        return dataclasses.replace(
            desired, connect_retry=receiver.connect_retry, heartbeat_period=receiver.heartbeat_period
        )
