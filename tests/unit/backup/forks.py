# SPDX-License-Identifier: GPL-3.0-or-later
"""A model of a cluster that fails over and is rebuilt from restores. It knows the true state at every time."""

from __future__ import annotations

import dataclasses
import uuid
from typing import NamedTuple, Optional, Union

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import (
    Contents,
    FullBackup,
    Status,
    without_removed,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Gtid
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Reason, Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import (
    Before,
    Moment,
    Newest,
    Target,
    Through,
)

START = 1_769_000_000.0
HOST = plan.HostFacts("8.4.2", frozenset(), 1 << 50)


class Commit(NamedTuple):
    """``empty``: it was skipped, and has only its GTID."""

    gtid: Gtid
    at: float
    empty: bool = False


State = tuple[Commit, ...]


def gtids(commits: State) -> GtidSet:
    return union(commit.gtid.as_set() for commit in commits)


def at(moment: float) -> Moment:
    return Moment(int(moment * 1e6))


class Cluster:
    """``state``: the primary's transactions; ``states``: every state that it had, with its time and timeline."""

    def __init__(self) -> None:
        self.now = START
        self.timeline = 1
        self.state: State = ()
        self.states: list[tuple[float, int, State]] = []
        self.entries: list[index.Entry] = []
        self.backups: dict[str, tuple[FullBackup, State]] = {}
        self.files: dict[tuple[str, str], State] = {}
        self.primary = ""
        self._epochs = 0
        self._open: State = ()
        self._previous = EMPTY
        self._next = 1
        self._own_binlog = 0
        """The number of transactions that the cluster's servers were restored with."""
        self._epoch(index.START)
        self.commit()
        self.back_up()

    # --- events ------------------------------------------------------------------------------------------------------
    def commit(self) -> Commit:
        self.now += 10
        made = Commit(Gtid(self.primary, "", self._next), self.now)
        self._next += 1
        self.state, self._open = (*self.state, made), (*self._open, made)
        self.states.append((self.now, self.timeline, self.state))
        self.now += 10
        return made

    def rotate(self) -> None:
        key = self._epoch_name, f"binlog.{len(self.entries):06}"
        times = [int(commit.at * 1e6) for commit in self._open] or [0]
        summary = self._previous, gtids(self._open), len(self._open), times[0], times[-1]
        self.entries.append(index.Closed(*key, key[1], 100, "", "", *summary))
        self.files[key] = self._open
        self._previous, self._open = gtids(self.state), ()

    def back_up(self, state: Optional[State] = None, server_uuid: str = "") -> str:
        state = self.state if state is None else state
        self.now += 2
        name = f"{self.now:.0f}-clone"
        source = "db2", server_uuid or self.primary, "8.4.2"
        about = manifest.Manifest(name, "c", "clone", "clone", *source, gtids(state), self.now - 1, self.now, 1, 1, ())
        self.backups[name] = FullBackup(about), state
        return name

    def fail_over(self, *, unacknowledged: bool = False) -> None:
        """The new primary sends its last transaction again. It has no binlog from before its timeline."""
        if len(self.state) == self._own_binlog:
            self.commit()
        alone = (Commit(Gtid(self.primary, "", self._next), self.now),) if unacknowledged else ()
        self._open += alone
        self.rotate()
        self._epoch(index.FAILOVER, gtids(alone), gtids(self.state[: self._own_binlog]))
        self._open, self._previous = self.state[-1:], gtids(self.state[:-1])

    def rebuild(
        self,
        state: State,
        parent: int = 0,
        *,
        skipped: GtidSet = EMPTY,
        complete: bool = True,
        by_hand: bool = False,
        server_uuid: str = "",
    ) -> None:
        """Replace the cluster with one that has this state."""
        self.rotate()
        self.now += 30
        base, replaced = gtids(state), gtids(self.state)
        self.timeline += 1
        if not by_hand:
            self.entries.append(
                index.Timeline(
                    self.timeline,
                    parent or self.timeline - 1,
                    base,
                    state[-1].at,
                    self.now,
                    skipped,
                    complete,
                    retired=tuple(each.server_uuid for each in self.entries if isinstance(each, index.Epoch)),
                    replaced=replaced,
                    discarded=replaced - base,
                )
            )
        self._epoch(*((index.FAILOVER, replaced - base) if by_hand else (index.START, EMPTY)), base, server_uuid)
        self._next = 1 + len(base.of([self.primary]))
        self.state, self._previous, self._own_binlog = state, base, len(state)
        self.states.append((self.now, self.timeline, state))
        self.now += 10

    def _epoch(self, reason: str, alone: GtidSet = EMPTY, unlogged: GtidSet = EMPTY, server_uuid: str = "") -> None:
        self._epochs += 1
        self.primary, self._next = server_uuid or str(uuid.UUID(int=self._epochs)), 1
        self._epoch_name = f"{self._epochs:04}-{self.primary}"
        self.entries.append(
            index.Epoch(self._epoch_name, self.primary, "8.4.2", reason, self.now, EMPTY, alone, unlogged)
        )

    def expire(self, expired: Plan) -> None:
        for full in expired.fulls:
            del self.backups[full.name]
        for file in expired.files:
            del self.files[file.epoch, file.file]
            self.entries.append(index.Removed(file.epoch, file.file, self.now))

    # --- observations ------------------------------------------------------------------------------------------------
    @property
    def contents(self) -> Contents:
        status = Status(
            self.now,
            "streaming",
            epoch=self._epoch_name,
            durable=gtids(self.state),
            durable_at=int(self.state[-1].at * 1e6),
            lag_s=0.0,
            previous=self._previous,
        )
        fulls = tuple(full for full, _state in self.backups.values())
        return Contents("c", without_removed(self.entries), fulls, status=status)

    def end_of(self, timeline: int) -> State:
        return [state for _at, number, state in self.states if number == timeline][-1]

    def plan(self, target: Target = Newest(), timeline: int = 0, backup: str = "") -> Union[plan.RestorePlan, Reason]:  # noqa: B008
        found = plan.decide(self.contents, plan.RestoreSpec(target, backup, timeline=timeline), HOST)
        return found.reasons[0] if isinstance(found, Refusal) else found

    def restore(self, target: Target = Newest(), timeline: int = 0, backup: str = "") -> Union[State, Reason]:  # noqa: B008
        """Return the state that the planned restore reaches, transaction by transaction, or why it is refused."""
        found = self.plan(target, timeline, backup)
        return found if isinstance(found, Reason) else self.replay(found, target)

    def replay(self, found: plan.RestorePlan, target: Target) -> State:
        state = self.backups[found.full.name][1]
        for file in found.files:
            for commit in self.files[file.entry.epoch, file.entry.file] if file.entry else self._open:
                if commit.gtid.as_set() <= file.without:
                    break
                if any(commit.gtid == each.gtid for each in state):
                    continue
                if target == Before(commit.gtid) or (isinstance(target, Moment) and commit.at * 1e6 > target.at):
                    return state
                state = (*state, commit._replace(empty=commit.gtid.as_set() <= found.skipped))
                if target == Through(commit.gtid):
                    return state
        return state

    def verify(self, name: str) -> None:
        full, state = self.backups[name]
        self.backups[name] = dataclasses.replace(full, proofs=(manifest.Proof(self.now, "pass"),)), state
