# SPDX-License-Identifier: BSD-2-Clause
"""The one function that turns a snapshot of an InnoDB Cluster into the next step. Pure.

The group's planner decides whether a playbook is advised, as in ``plan.py`` for semi-sync.
"""

from __future__ import annotations

import dataclasses
from typing import AbstractSet, Iterator, Optional

from ..group import health, plan, preflight, stall, status
from ..group import steps as planned
from ..group.desired_state import FAILED_OVER, PRESENT, RECOVERED, SWITCHED_OVER, DesiredState
from ..group.state import MULTI_PRIMARY, ONLINE, RECOVERING, Accounts, Instance, Metadata, Node, Snapshot
from ..refusal import Refusal
from ..server.applier_errors import describe_failure
from . import hosts, steps
from .steps import DEPLOY, FIX, RECOVER_CLUSTER, START, WAIT, YOUR_NAME, Advice, Step, listed, sentence

_OVERWRITES = "That overwrites what only {} has; save what you need first (docs/archives.md)."


def advise(snapshot: Snapshot, lost: AbstractSet[str] = frozenset()) -> Advice:
    """Return what to do next. ``lost``: the members that could not be started."""
    rules = _Rules(snapshot, lost)
    found = rules.steps()
    is_outage = rules.status.state not in (*status.SERVING, status.SPLIT_BRAIN)
    otherwise = None
    if is_outage and found and found[0].action == START:
        otherwise = next((step for step in _Rules(snapshot, {*snapshot.silent}).steps() if step.command), None)
    return Advice(found, otherwise, is_outage)


def _as_deployed(snapshot: Snapshot) -> Snapshot:
    """Add what the planner needs and a status does not read: the accounts, and for the manager the metadata.

    Both are taken to be as ``site`` leaves them, unless a member's service reports that it is not registered.
    """
    nodes, metadata = snapshot.nodes.values(), None
    listed_nodes = [each for each in nodes if each.server.in_group and not health.is_unregistered(each)]
    if listed_nodes and not any(each.metadata for each in nodes):
        instances = tuple(Instance(each.uuid, each.address, name=each.name) for each in listed_nodes)
        first = listed_nodes[0]
        metadata = Metadata(preflight.NEWEST_METADATA, snapshot.cluster, first.group_name, first.mode, instances)
    unlocked = {each.recovery_user: False for each in nodes}

    def completed(node: Node) -> Node:
        accounts = node.accounts if node.accounts.locked else Accounts(unlocked, recovery_user=node.recovery_user)
        return dataclasses.replace(node, accounts=accounts, metadata=node.metadata or metadata)

    return dataclasses.replace(snapshot, nodes={each.name: completed(each) for each in nodes})


class _Rules:
    def __init__(self, snapshot: Snapshot, lost: AbstractSet[str]) -> None:
        self._snapshot, self._planned, self._lost = snapshot, _as_deployed(snapshot), lost
        self.status = status.judge(snapshot)
        self._nodes = list(snapshot.nodes.values())
        self._primary = self.status.primary.node if self.status.primary else None

    def steps(self) -> tuple[Step, ...]:
        snapshot, why = self._snapshot, self.status.text
        if self.status.state == status.SPLIT_BRAIN:
            return (Step(FIX, why, "Stop the applications, and compare the rows of both sides."),)
        if not self._nodes and all(each.alive for each in snapshot.silent.values()):
            return (steps.by_hand(preflight.unreachable_members(snapshot)),)
        silent = list(hosts.for_silent(snapshot.silent.values(), self._lost, frozenset()))
        if not self._nodes:
            return steps.in_order([*silent, hosts.for_nothing_left()])
        lost = hosts.for_lost(self._lost & snapshot.silent.keys())
        rest = steps.in_order([*silent, *self._services(), *self._members(), *self._damage(), *self._lag(), *lost])
        urgent = self._for_writes()
        return (urgent, *rest) if urgent else rest

    def _decide(self, desired: DesiredState) -> Optional[plan.Plan]:
        found = plan.decide(self._planned, desired, "")
        return None if isinstance(found, Refusal) else found

    # --- a group with quorum that takes no writes --------------------------------------------------------------------
    def _for_writes(self) -> Optional[Step]:
        primary, snapshot, why = self._primary, self._snapshot, self.status.text
        if full := listed(f"{each.name} ({each.disk_full})" for each in self._nodes if each.disk_full):
            return Step(FIX, "", f"Free disk space on {full}. A member that has left then rejoins by itself.")
        if primary and health.applies_backlog(primary, snapshot):
            instruction = (
                f"Wait for {primary.name} to apply its backlog, and do not restart it. If the backlog does not shrink,"
                " end the session that blocks its applier (SHOW PROCESSLIST)."
            )
            return Step(WAIT, why, instruction)
        if primary and primary.server.offline_mode and len(primary.view) == 1 and len(self._nodes) > 1:
            if any(step.is_automatic for step in self._members()):
                return None
            instruction = (
                f"{primary.name} admits applications once a second member has joined: fix the errors of the others."
                f" To serve with only one copy, run on {primary.name}: SET GLOBAL offline_mode = OFF."
            )
            return Step(FIX, why, instruction)
        if primary and self.status.state == status.NOT_WRITABLE and not health.admits_writes(primary):
            instruction = (
                f"Find out who set offline_mode or super_read_only on {primary.name}. Then run there:"
                " SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF."
            )
            return Step(FIX, why, instruction)
        return self._for_clients(why)

    def _for_clients(self, why: str) -> Optional[Step]:
        """Return the one step that lets clients connect and commit again."""
        primary, nodes = self._primary, self._nodes
        if any(map(health.is_unregistered, nodes)):
            return Step(DEPLOY, "The metadata are missing.", "Write them again, and bootstrap the Routers.")
        if primary and (step := self._for_trouble(primary, why)):
            return step
        stalled = primary if self.status.state == status.NOT_WRITABLE else None
        stalled = stalled if stalled and health.commits(stalled) is False else None
        if stalled and not stalled.heartbeats:
            return Step(WAIT, why, "Wait for the group service to create its heartbeat table.")
        if stalled and stalled.mode != MULTI_PRIMARY and stall.candidates(stalled, self._snapshot):
            return self._fail_over(stalled.name, why)
        if hung := listed(f"{each.name} ({each.disk_stalled})" for each in nodes if each.disk_stalled):
            return Step(FIX, "", f"Repair the storage of {hung}. A member that has left then rejoins by itself.")
        if stalled and (joining := listed(health.may_block_commits(stalled, self._snapshot))):
            return Step(
                WAIT, why, f"Wait for {joining} to join. Until then, the group may lack a majority for commits."
            )
        if stalled:
            how = (
                f"No other member can take over. To see what commits wait for, run on {stalled.name}: SHOW PROCESSLIST."
            )
            return Step(FIX, why, how)
        if full := listed(each.name for each in nodes if each.connections_full):
            how = (
                f"To see which clients hold the connections, run on {full}: SELECT * FROM performance_schema.accounts."
            )
            return Step(FIX, "", how)
        ages = [n.server.clock - n.heartbeats[-1].written_at for n in nodes if n.has_quorum and n.heartbeats]
        is_mute = self.status.primary and not primary and min(ages, default=0) > health.LAGGING
        return self._fail_over(self.status.primary.name, why) if self.status.primary and is_mute else None

    def _for_trouble(self, primary: Node, why: str) -> Optional[Step]:
        """Return the step that the primary's group service asks for. Damage alone can wait for the other members."""
        trouble = primary.trouble
        if not trouble or not trouble.next_step:
            return None
        if trouble.next_step != stall.SWITCH_OVER:
            return Step(WAIT if trouble.next_step == stall.AWAIT_END else FIX, why, trouble.next_step)
        if primary.fitness.damage and not trouble.refuses_clients:
            return None
        why = f"{primary.name}: {sentence(trouble.cause)}"
        return self._switch_over(why) or Step(FIX, why, "No other member can take over, so remove the cause.")

    def _switch_over(self, why: str) -> Optional[Step]:
        return Step(steps.SWITCHOVER, why, "Switch over.") if self._decide(DesiredState(SWITCHED_OVER)) else None

    def _fail_over(self, name: str, why: str) -> Optional[Step]:
        step = Step(steps.FAILOVER, why, "Fail over.", variables={"mysql_ha_replace_primary": name})
        return step if self._decide(DesiredState(FAILED_OVER, replace_primary=name)) else None

    # --- members -----------------------------------------------------------------------------------------------------
    def _services(self) -> Iterator[Step]:
        if names := [each.name for each in self._nodes if not each.report and each.name not in self._lost]:
            yield steps.start(names, steps.GROUP, f"The group service of {listed(names)} is not running.")

    def _members(self) -> Iterator[Step]:
        """Yield what lets the members join that are reachable, but not in a group with quorum."""
        outside = [each for each in self._nodes if not each.has_quorum]
        metadata = self._snapshot.metadata
        new = tuple(each.name for each in outside if metadata and not metadata.instance(each.uuid))
        if new and self._snapshot.source and self._decide(DesiredState(PRESENT)):
            yield Step(DEPLOY, f"{listed(new)} is not in the metadata.", "Add it to the cluster.", new)
        runs, outside = self._snapshot.source is not None, [each for each in outside if each.name not in new]
        # MySQL retries a failed recovery for minutes, and the member is RECOVERING all that time.
        if failed := [each for each in outside if each.applier_failed and runs]:
            failures = (
                f"{n.name} cannot apply {what}." for n in failed for what in map(describe_failure, n.errors) if what
            )
            names = [each.name for each in failed]
            yield self._overwrite(names, " ".join(dict.fromkeys(failures)) or f"{listed(names)} has an applier error.")
        names = [each.name for each in outside if each not in failed]
        if joining := [name for name in names if self._snapshot.nodes[name].state == RECOVERING and runs]:
            yield Step(WAIT, f"{listed(joining)} is catching up.", "Wait for that to end.", tuple(joining))
        if names := [name for name in names if name not in joining]:
            yield from self._recovery(names)

    def _recovery(self, names: list[str]) -> Iterator[Step]:
        runs = self._snapshot.source is not None
        why = f"{listed(names)} is not online." if runs else self.status.text
        found = plan.decide(self._planned, DesiredState(RECOVERED), "")
        if isinstance(found, Refusal):
            yield self._with_consent(names, why) or steps.by_hand(found.reasons[0])
            return
        if any(isinstance(step, planned.Wait) for step in found.steps):
            yield Step(WAIT, why, "Wait until the group has settled.")
            return
        joining = {step.on for step in found.steps if isinstance(step, planned.Join) and step.on in names}
        if joining or not runs:
            yield Step(RECOVER_CLUSTER, why, "Recover the cluster.")
        if runs and (unfit := [name for name in names if name not in joining]):
            yield self._overwrite(unfit, sentence(next(iter(found.warnings), why)))

    def _overwrite(self, names: list[str], why: str) -> Step:
        return self._rebuild(names, why, _OVERWRITES.format(listed(names))) or Step(FIX, why, "", tuple(names))

    def _with_consent(self, names: list[str], why: str) -> Optional[Step]:
        silent = self._snapshot.silent
        if silent.keys() - self._lost or not self._decide(DesiredState(RECOVERED, accept_data_loss="an operator")):
            return None
        cost = f"Acknowledged transactions that {listed(names)} lack are lost."
        cost += f" Make sure that {listed(silent)} stay off." if silent else ""
        variables = {"mysql_ha_accept_data_loss": YOUR_NAME}
        return Step(RECOVER_CLUSTER, why, "Recover the cluster without a proof.", variables=variables, cost=cost)

    def _rebuild(self, names: list[str], why: str, cost: str) -> Optional[Step]:
        step = Step(steps.REBUILD, why, f"Replace the data of {listed(names)} with a clone.", tuple(names), cost=cost)
        if not self._decide(DesiredState(PRESENT, expendable=frozenset(names), rebuild=frozenset(names))):
            return None
        return dataclasses.replace(step, variables={"mysql_ha_rebuild": ",".join(names)})

    def _damage(self) -> Iterator[Step]:
        for node in (each for each in self._nodes if each.fitness.objection and each.state == ONLINE):
            why = f"{node.name}: {node.fitness.objection}."
            if node is self._primary and node.mode != MULTI_PRIMARY:
                step = self._switch_over(why)
            else:
                step = self._rebuild([node.name], why, _OVERWRITES.format(node.name) if node.fitness.differs else "")
            yield step or Step(FIX, why, "See docs/damage.md#if-no-copy-is-intact.", (node.name,))

    def _lag(self) -> Iterator[Step]:
        if names := tuple(each.name for each in self.status.rows if each.lag > health.LAGGING):
            yield Step(
                FIX, "", f"Check {listed(names)} for a lock or a long transaction that blocks the applier.", names
            )
