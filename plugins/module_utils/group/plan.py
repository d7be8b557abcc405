# SPDX-License-Identifier: BSD-2-Clause
"""From what is seen to what is asked for: the steps, or all reasons against them. Pure.

Nothing is remembered: what a killed run has left is a beginning like any other. Who has done a plan asks for the next,
until one is empty. The order keeps that safe:

* all that can fail without harm comes before the first step that applications feel;
* a group that starts, or goes on after it has lost its quorum, lets no application in while one server alone would hold
  their commits, unless nobody can join without a clone;
* a member leaves the group before it leaves the metadata, which say who has to be read (``recovery.py``).
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Optional, Union

from ..refusal import Reason, Refusal
from ..server.state import ON
from . import preflight, recovery, settings, steps, writers
from .state import MULTI_PRIMARY, OFFLINE, ONLINE, RECOVERING, SINGLE_PRIMARY, UNREACHABLE, Instance, Node, Snapshot
from .steps import Step
from .wish import ABSENT, PRESENT, Wish


@dataclasses.dataclass(frozen=True)
class Plan:
    """``recovery``: where a group goes on that had stopped."""

    steps: tuple[Step, ...] = ()
    warnings: tuple[str, ...] = ()
    recovery: Optional[recovery.Choice] = None


def decide(snapshot: Snapshot, wish: Wish, new_name: str) -> Union[Plan, Refusal]:
    """:param new_name: a UUID, for a group that has no name yet."""
    reasons = [*preflight.of_wish(snapshot, wish), *preflight.of_identity(snapshot, wish)]
    if not snapshot.nodes:
        reasons.append(preflight.nobody_answers(snapshot))
    if reasons:
        return Refusal.of(reasons)
    waiting = _unsettled(snapshot)
    if waiting:
        return Plan((waiting,))
    if wish.state == ABSENT:
        return _dissolve(snapshot, wish)
    if wish.state != PRESENT and not snapshot.metadata:
        return Refusal.of([Reason("no_cluster", "these servers are no InnoDB Cluster", {}, "Use state=present.")])
    return _Planner(snapshot, wish, new_name).decide()


def _unsettled(snapshot: Snapshot) -> Optional[Step]:
    """What the group is about to decide for itself."""
    source = snapshot.source
    if source is None:
        return None
    for peer in source.view:
        node = snapshot.by_uuid(peer.server_uuid)
        if peer.state == UNREACHABLE or (node and not node.active):
            return steps.Wait(source.name, f"{peer.address} is gone, and the group has not expelled it yet")
    if not source.primary or source.server.super_read_only:
        return steps.Wait(source.name, "no primary that takes writes answers")
    return None


def _dissolve(snapshot: Snapshot, wish: Wish) -> Union[Plan, Refusal]:
    """All end read-only, with the same transactions."""
    source, metadata = snapshot.source, snapshot.metadata
    online = [each for each in snapshot.nodes.values() if each.has_quorum]
    expected = {each.server_uuid: each.address for each in (source.view if source else ())}
    expected.update({each.server_uuid: each.address for each in (metadata.instances if metadata else ())})
    away = sorted(where for uuid, where in expected.items() if uuid not in {each.uuid for each in online})
    reasons = list(preflight.of_the_way_back(source.tables)) if source and metadata else []
    if away:
        message = f"{', '.join(away)} are not online, and would go on taking themselves for members"
        reasons.append(Reason("cluster_not_whole", message, {"members": away}, "Recover or remove them first."))
    if reasons:
        return Refusal.of(reasons)
    found: list[Step] = []
    if source:
        if source.mode == MULTI_PRIMARY:
            found += [
                *writers.locks(online, wish.writers, SINGLE_PRIMARY),
                steps.SwitchMode(source.name, SINGLE_PRIMARY),
            ]
        catching_up = [steps.CatchUp(each.name, source.name) for each in online if each is not source]
        found += [*catching_up, steps.Close(source.name), steps.HandBack(source.name), *catching_up]
    leaving = [each for each in snapshot.nodes.values() if each.server.in_group]
    return Plan((*found, *(steps.Leave(each.name) for each in sorted(leaving, key=lambda each: each is source))))


class _Planner:
    """A group is to run. ``source``: its primary, or the member that it starts from."""

    def __init__(self, snapshot: Snapshot, wish: Wish, new_name: str) -> None:
        self.snapshot, self.wish, self.metadata = snapshot, wish, snapshot.metadata
        self.choice = recovery.choose(snapshot, wish)
        self.runs = snapshot.source is not None
        self.source = source = snapshot.source or self.choice.seed
        self.changes = wish.state == PRESENT
        self.now = source.mode if snapshot.formed else SINGLE_PRIMARY
        self.mode = wish.mode or self.now
        if snapshot.formed and source.group_name:
            shared = settings.of_group(source)
        else:
            shared = settings.of_new_group(wish.group_name or new_name, wish.ca)
        self.shared = {**shared, **({"group_name": self.metadata.group_name} if self.metadata else {}), **wish.settings}
        self.staying = [each for each in snapshot.nodes.values() if each.name not in wish.remove]
        self.inside = [each for each in self.staying if each is source or (each.active and source.peer(each.uuid))]
        outside = [each for each in self.staying if each not in self.inside and (self.changes or self._known(each))]
        self.unfit = {
            each.name: [*preflight.of_server(each, source), *preflight.of_data(each, source, snapshot, wish)]
            for each in outside
        }
        for each in (node for node in outside if not self._known(node)):
            self.unfit[each.name] += preflight.of_filters(each)
        fit = [each for each in outside if not self.unfit[each.name]]
        self.joining = sorted(fit, key=lambda each: -len(each.holds))

    def _known(self, node: Node) -> Optional[Instance]:
        return self.metadata.instance(node.uuid) if self.metadata else None

    def decide(self) -> Union[Plan, Refusal]:
        reasons = {each.message: each for each in self._objections()}
        if reasons:
            return Refusal.of(reasons.values())
        warnings = tuple(self._warnings())
        if self.runs:
            return Plan(tuple(self._steps()), warnings)
        survivors = self._survivors()
        running = [each for each in self.snapshot.nodes.values() if each.state != OFFLINE or each.joining]
        stops = tuple(steps.Stop(each.name) for each in running if each not in survivors)
        if stops:
            # What they hold is known when they have stopped.
            return Plan(stops, warnings)
        found = self._force_quorum(survivors) if survivors else self._steps()
        return Plan(tuple(found), warnings, self.choice if self.snapshot.formed else None)

    def _objections(self) -> Iterator[Reason]:
        snapshot, wish, source = self.snapshot, self.wish, self.source
        special = ", ".join(m.name for m in snapshot.members if m.never_promote or m.replication_delay)
        if special:
            message = f"{special}: a group may elect any member, so never_promote and replication_delay cannot be kept"
            yield Reason("cluster_option_invalid", message, {}, "Remove them; a low priority makes election unlikely.")
        if not snapshot.formed:
            yield from preflight.of_new_group(snapshot, wish, source)
            yield from preflight.of_server(source, source)
            yield from preflight.of_filters(source)
        elif not self.runs and not wish.accept_data_loss:
            yield from recovery.objections(self.choice)
        if not self.changes:
            return
        for reasons in self.unfit.values():
            yield from reasons
        known = {each.name for each in self.metadata.instances} if self.metadata else set(snapshot.silent)
        if wish.primary in snapshot.silent or set(snapshot.silent) - known - wish.remove:
            yield preflight.nobody_answers(snapshot)
        elif self.runs:
            registered = set(self.metadata.instances if self.metadata else ()).difference(self._removed())
            yield from preflight.of_view(snapshot, source, {each.server_uuid for each in registered})
        if not snapshot.formed or self.now != self.mode == MULTI_PRIMARY:
            yield from preflight.of_tables(source.tables, self.mode)
        if self.mode == MULTI_PRIMARY:
            yield from (reason for each in self.staying for reason in preflight.of_isolation(each))
            yield from writers.objections(source, wish.writers)
            if wish.primary:
                yield Reason("cluster_option_invalid", "each member is a primary", {}, "Say mode=single_primary too.")
        if not self.staying:
            yield preflight.nobody_answers(snapshot)

    def _warnings(self) -> Iterator[str]:
        yield from (each.message for name, each in self.snapshot.silent.items() if name not in self.wish.remove)
        yield from (f"{each.message}. {each.next_step}" for reasons in self.unfit.values() for each in reasons)
        yield from (each.message for each in preflight.of_tables(self.source.tables, self.mode))
        yield from (reason.message for each in self.inside for reason in preflight.of_filters(each))

    # --- a group that has stopped ------------------------------------------------------------------------------------
    def _survivors(self) -> list[Node]:
        """Those that go on without being stopped: the source's side of a group that has lost its quorum."""
        if self.source.state != ONLINE:
            return []
        heard = {each.server_uuid for each in self.source.view if each.state == ONLINE}
        return [each for each in self.snapshot.nodes.values() if each.uuid in heard and each.state == ONLINE]

    def _contained(self, but: list[Node]) -> tuple[str, ...]:
        left_out = {*self.choice.beyond, *self.wish.expendable, *(each.name for each in but)}
        return tuple(name for name in self.choice.held if name not in left_out)

    def _force_quorum(self, survivors: list[Node]) -> Iterator[Step]:
        yield from (steps.Close(each.name) for each in survivors)
        yield steps.ForceQuorum(self.source.name, tuple(each.name for each in survivors), self._contained(survivors))
        yield from self._distrust()

    def _distrust(self) -> Iterator[Step]:
        compared = {self.snapshot.nodes[name].uuid for name in self.choice.held if name not in self.choice.beyond}
        instances = self.metadata.instances if self.metadata else ()
        doubted = tuple(i.server_uuid for i in instances if i.server_uuid not in compared and i.trusted is None)
        if doubted:
            yield steps.Distrust(self.source.name, doubted, self.source.holds)

    def _bootstrap(self) -> Iterator[Step]:
        source = self.source
        yield self._prepare(source)
        for each in self.joining:
            applier = each.server.applier
            if each.server.follows(source.uuid) and applier and applier.state == ON:
                yield steps.CatchUp(each.name, source.name)
        yield steps.Close(source.name)
        yield steps.Bootstrap(source.name, self._contained([source]), self.shared["start_on_boot"])

    # --- members -----------------------------------------------------------------------------------------------------
    def _steps(self) -> Iterator[Step]:
        source = self.source
        yield from self._probes()
        for each in self.joining:
            if each.state != OFFLINE or each.joining:
                yield steps.Stop(each.name)
            yield self._prepare(each)
        if not self.runs:
            yield from self._bootstrap()
            for step in self._distrust():
                # That changes who may join.
                yield step
                return
        cloned = {each.name: preflight.why_cloned(each, source, self.snapshot) for each in self.joining}
        by_logs = [each for each in self.joining if not cloned[each.name]]
        first = by_logs[:1] if len(self.inside) < 2 else []
        yield from (step for each in first for step in self._join(each))
        yield from (steps.AwaitOnline(each.name) for each in self.inside if each.state == RECOVERING)
        yield from (steps.Open(each.name) for each in self.inside if each.server.offline_mode or not self.runs)
        yield from (step for each in by_logs[len(first) :] for step in self._join(each))
        if not self.metadata:
            yield steps.WriteMetadata(source.name)
        yield from (step for each in self.inside + by_logs for step in self._register(each))
        donor = next((each for each in self.inside if each is not source and self._is_as_source(each)), source)
        for each in self.joining:
            if cloned[each.name]:
                yield steps.Clone(each.name, donor.name, cloned[each.name])
                yield from self._join(each)
                yield from self._register(each)
        if self.changes:
            yield from self._arrange()

    def _is_as_source(self, node: Node) -> bool:
        return node.state == ONLINE and node.server.version == self.source.server.version

    def _probes(self) -> Iterator[Step]:
        """Both ways, as far as that goes: a secondary starts no channel of its own, and no acknowledger may.

        Semi-sync keeps one state for all channels: when a second one stops, the receiver of the first fails.
        """
        new = [each for each in self.joining if not self._known(each)]
        for each in (node for node in new if not node.server.semi_sync.replica_active):
            yield steps.Probe(each.name, tuple(other.name for other in self.inside + new if other is not each))
        if new:
            yield steps.Probe(self.source.name, tuple(each.name for each in new))
        if not self.snapshot.formed:
            # A member logs in at itself, too. A clone gets the source's accounts.
            source = self.source
            by_logs = [each for each in new if not preflight.why_cloned(each, source, self.snapshot)]
            yield steps.ProbeLogin(source.name, tuple(each.recovery_user for each in (source, *by_logs)))
            yield from (steps.ProbeLogin(each.name, (each.recovery_user,)) for each in by_logs)

    def _seeds(self, node: Node) -> str:
        known = {each.local_address for each in self.metadata.instances} if self.metadata else set()
        every = known | {settings.local_address(each, self.shared) for each in self.inside + self.joining}
        every -= {each.local_address for each in self._removed()}
        return ",".join(sorted(every - {"", settings.local_address(node, self.shared)}))

    def _weight(self, node: Node) -> str:
        return settings.weight(next(each.priority for each in self.snapshot.members if each.name == node.name))

    def _prepare(self, node: Node) -> Step:
        own = {"local_address": settings.local_address(node, self.shared), "group_seeds": self._seeds(node)}
        if not self._known(node):
            own["member_weight"] = self._weight(node)
        if self.now == MULTI_PRIMARY:
            own.update(self._auto_increment(self.now).get(node.name, {}))
        return steps.Prepare(node.name, {**self.shared, **own, "start_on_boot": "OFF"})

    def _auto_increment(self, mode: str) -> dict[str, dict[str, str]]:
        return settings.auto_increment(self.staying, len(self.snapshot.members), mode)

    def _join(self, node: Node) -> Iterator[Step]:
        if self.snapshot.trusted(node.uuid) is not None or self.source.accounts.locked.get(node.recovery_user):
            yield steps.Trust(self.source.name, node.name)
        yield steps.Join(node.name, self.shared["start_on_boot"])

    def _register(self, node: Node) -> Iterator[Step]:
        local = settings.local_address(node, self.shared)
        wanted = Instance(node.uuid, node.address, local, node.recovery_user, node.name)
        known = self._known(node)
        if self.changes and (known is None or dataclasses.replace(known, trusted=None) != wanted):
            yield steps.Register(self.source.name, wanted)

    def _removed(self) -> list[Instance]:
        gone = {each.uuid for each in self.snapshot.nodes.values() if each.name in self.wish.remove} | self.wish.remove
        instances = self.metadata.instances if self.metadata else ()
        return [each for each in instances if gone & {each.name, each.address, each.server_uuid}]

    # --- a group that is whole ---------------------------------------------------------------------------------------
    def _arrange(self) -> Iterator[Step]:
        """Settings, mode, primary, and who leaves."""
        source, wish, members = self.source, self.wish, self.inside + self.joining
        for each in self.inside if self.runs else ():
            yield from self._configure(each)
        counting = self._auto_increment(self.mode) if MULTI_PRIMARY in (self.now, self.mode) else {}
        differing = {each.name: settings.differing(each, counting.get(each.name, {})) for each in members}
        beside = [steps.Configure(name, values) for name, values in differing.items() if values]
        locks = writers.locks(members, wish.writers, self.mode) if counting else []
        differs = self.now != self.mode or (self.metadata and self.metadata.mode != self.mode)
        switch = [steps.SwitchMode(source.name, self.mode)] if differs else []
        # Accounts are changed where members take writes; offsets differ as long as several do.
        yield from (*beside, *switch, *locks) if self.mode == MULTI_PRIMARY else (*locks, *switch, *beside)
        primary = wish.primary or (members[0] if source.name in wish.remove else source).name
        if self.mode == SINGLE_PRIMARY and primary != source.name:
            yield steps.SetPrimary(source.name, primary)
        for each in self.snapshot.nodes.values():
            if each.name in wish.remove and each.server.in_group:
                yield steps.Leave(each.name)
        # Who could not be told to leave would come back by itself.
        in_use = {"", *(each.recovery_user for each in self.staying)}
        away = [i for i in self._removed() if not self.snapshot.by_uuid(i.server_uuid) and i.trusted is None]
        if locked := tuple(each.server_uuid for each in away if each.recovery_user not in in_use):
            yield steps.Distrust(primary, locked, source.holds)
        yield from (steps.Unregister(primary, each) for each in self._removed())

    def _configure(self, node: Node) -> Iterator[Step]:
        wanted = {**self.wish.settings, "group_seeds": self._seeds(node), "member_weight": self._weight(node)}
        if settings.differing(node, wanted):
            yield steps.Configure(node.name, settings.differing(node, wanted))
        if node.accounts.recovery_user != node.recovery_user and node.recovery_user in self.source.accounts.locked:
            yield steps.SetRecoveryLogin(node.name)
