# SPDX-License-Identifier: GPL-3.0-or-later
"""Once the faults have ended, the cluster becomes whole by itself, or the product says what an operator must do.

The simulated operator only follows instructions: the advice, those in the managers' status, and those in the result of
the last run. A cluster that they do not repair is a failure.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Iterator

from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.steps import FAILOVER, FIX
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.member import BRING_BACK, TAKE_OUT
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ON, WITNESS, Member

from .deployment import Deployment
from .mysqld import RUNNING, Server
from .operator_runs import Operator
from .repair import Repair
from .safety import Violation
from .world import CLUSTER

PATIENCE = 35.0
"""Seconds that the operator waits before each look at the status: longer than the manager's ``wake_after``."""
LOOKS = 6
"""Together longer than the manager's longest pause between two attempts."""
RUN_WITHIN = 200.0
STEADY = 1.0
"""Seconds for which the cluster must stay whole."""
_POLL = 0.5

Action = tuple[str, Callable[[], object]]


class Liveness:
    """``actions``: what the operator had to do."""

    def __init__(self, deployment: Deployment, operator: Operator) -> None:
        self._deployment = deployment
        self._operator = operator
        self._world = deployment.world
        self.actions: list[str] = []

    def check(self) -> None:
        self._await_run()
        if not self._operator.deployed:
            self._await_whole(5.0, inventory=False)
            self._follow(("finish site", self._operator.site))
        for _look in range(LOOKS):
            if self._await_whole(PATIENCE):
                return
            for action in dict(self._advice()).items():
                if any(self._shortfalls()):
                    self._follow(action)
        if not self._await_whole(PATIENCE):
            shown = " ".join(dict.fromkeys(self._status_lines()))
            raise Violation("not_whole", f"{'; '.join(self._shortfalls())}\nThe managers say: {shown}")

    def _await_run(self) -> None:
        clock = self._world.scheduler
        ends = clock.now + RUN_WITHIN
        while self._operator.busy:
            if clock.now > ends:
                raise Violation("endless", f"the operator's run has not ended after {RUN_WITHIN:g} s without a fault")
            clock.sleep(_POLL)

    def _await_whole(self, seconds: float, *, inventory: bool = True) -> bool:
        clock = self._world.scheduler
        ends, since, acknowledged = clock.now + seconds, clock.now, len(self._world.safety.ledger)
        while clock.now < ends:
            if (inventory and not self._operator.deployed) or any(self._shortfalls()):
                since, acknowledged = clock.now, len(self._world.safety.ledger)
            elif clock.now - since >= STEADY and len(self._world.safety.ledger) > acknowledged:
                self._check_same_data()
                return True
            clock.sleep(_POLL)
        return False

    # --- what is whole ------------------------------------------------------------------------------------------------
    def _in_service(self) -> Iterator[tuple[Member, Server]]:
        primary = self._world.safety.primary
        out = {member.name for member in primary.data.term.members if member.out}
        for member in self._operator.members:
            server = self._world.servers[member.name]
            if server is not primary and server.name not in out:
                yield member, server

    def _shortfalls(self) -> Iterator[str]:
        primary = self._world.safety.primary
        if not primary.serves or not self._deployment.databases[primary.name].keeper.holds:
            yield f"the primary {primary.name} does not serve"
            return
        if not self._operator.deployed:
            yield "the inventory is not deployed"
        yield from (f"{s.name} is writable" for s in self._world.servers.values() if s.serves and s is not primary)
        yield from (f"{s.name} is out for its rebuild" for s in self._out_for_rebuild(primary))
        in_service = (primary, *(server for _member, server in self._in_service()))
        yield from (f"{server.name} is damaged" for server in in_service if server.data.is_damaged)
        registered = {m.name for m in primary.data.term.acknowledgers}
        for member, server in self._in_service():
            channel = server.channel
            if server.status != RUNNING:
                yield f"{server.name} is {server.status}"
            elif channel is None or (channel.source, channel.receiver, channel.applier) != (primary.name, ON, ON):
                yield f"{server.name} does not replicate from {primary.name}"
            elif server.offline:
                yield f"{server.name} replicates, but is offline"
            elif server.source_enabled:
                yield f"{server.name} waits for acknowledgements"
            elif member.acknowledges != (server.name in registered):
                yield f"{server.name} is {'not' if member.acknowledges else 'still'} registered"
            elif member.acknowledges != server.acknowledges:
                yield f"{server.name} {'does not acknowledge' if member.acknowledges else 'acknowledges unregistered'}"
            elif (
                server.sidecar
                and member.acknowledges
                and server.replica_active == (self._operator.acknowledgement == WITNESS)
            ):
                yield f"{server.name} does not acknowledge on {self._operator.acknowledgement}"
            elif channel.delay != member.replication_delay:
                yield f"{server.name} has a delay of {channel.delay} s"

    def _out_for_rebuild(self, primary: Server) -> Iterator[Server]:
        servers = (self._world.servers[member.name] for member in self._operator.members)
        return (each for each in servers if primary.data.term.is_out_for_rebuild(each.uuid))

    def _check_same_data(self) -> None:
        """Check that no replica hides other transactions behind the primary's GTIDs."""
        log = self._world.safety.primary.data.log
        for _member, server in self._in_service():
            own = server.transactions
            if own != log[: len(own)]:
                differing = sorted(map(str, set(own) ^ set(log[: len(own)])))
                raise Violation("diverged", f"{server.name} replicates, but differs from the primary in {differing}")

    # --- the operator -------------------------------------------------------------------------------------------------
    def _status_lines(self) -> Iterator[str]:
        for control in self._deployment.controls.values():
            found = severity.assess(CLUSTER, control.status(), self._world.scheduler.wall())
            yield from (found.headline, *found.why, found.next_step)

    def _advice(self) -> Iterator[Action]:
        operator = self._operator
        for control in self._deployment.controls.values():
            status = control.status()
            if "mysql-ha ack" in " ".join((*status["held_by"], *status["failover"]["held_by"])):
                for entry in control.manager.recoveries(CLUSTER):
                    if severity.is_unacknowledged(entry):
                        control.manager.acknowledge(entry["id"], "the operator")
                yield f"ack on {control.name}", lambda: None
        for name in operator.unknown_delays:
            yield f"remove the delay of {name}", functools.partial(operator.remove_delay, name)
        if operator.unfinished:
            yield "repeat the unfinished run", operator.unfinished
        # site only warns of a damaged replica.
        is_damaged = any(server.data.is_damaged for _member, server in self._in_service())
        if not operator.deployed or (operator.warned and not is_damaged):
            yield "site", operator.site
        else:
            yield "repair", self._repair

    def _repair(self) -> None:
        """Run ``repair``, and consent to what it asks. That must discard no acknowledged transaction."""
        repair = Repair(self._deployment, self._operator, self._await_run)
        advice = repair.run()
        if advice.steps and advice.steps[0].cost:
            repair.take(advice.steps[0])
        self.actions += repair.taken
        if advice.steps and "accept an outage" in advice.steps[0].instruction:
            self._rebuild_in_outage(advice.steps[0].instruction)
        elif advice.steps and advice.steps[0].action == FIX:
            self._operator.site()

    def check_repair(self) -> None:
        """Check that, with the faults still there, ``repair`` ends in a whole cluster or in a step for an operator."""
        self._await_run()
        repair = Repair(self._deployment, self._operator, self._await_run)
        advice = repair.run()
        self.actions += repair.taken
        is_impaired = self._world.network.off or self._world.network.is_partitioned
        consent = next((step for step in (*advice.steps[:1], advice.otherwise) if step and step.cost), None)
        if advice.steps and "accept an outage" in advice.steps[0].instruction:
            self._rebuild_in_outage(advice.steps[0].instruction)
        elif advice.steps and (named := re.search(r"member bring-back \S+ (\S+)$", advice.steps[0].instruction)):
            self._bring_back(named[1])
        elif consent:
            if "mysql_ha_accept_data_loss" in consent.variables and consent.action == FAILOVER:
                self._world.safety.accept_unproven_failover()
            repair.take(consent)
            self.actions.append(repair.taken[-1])
        elif advice.steps and not is_impaired:
            raise Violation("not_whole", f"nothing needs a repair by hand, but the advice is: {advice.text}")
        elif advice.is_outage and any(
            self._world.answers(self._operator.host, s) and not s.is_witness and s.data.log
            for s in self._world.servers.values()
        ):
            raise Violation("dead_end", f"a server could serve, but the advice is: {advice.text}")
        elif not advice.steps and not is_impaired and not self._await_whole(PATIENCE, inventory=False):
            raise Violation("not_whole", f"there is no advice, but {'; '.join(self._shortfalls())}")

    def _bring_back(self, name: str) -> None:
        """Bring back a member as the advice says, and repair again."""
        self._follow((f"bring back {name}", functools.partial(self._operator.operate, BRING_BACK, name)), depth=0)
        if self._operator.error:
            raise Violation("refused_advice", f"bringing back {name} was refused: {self._operator.error}")
        self.check_repair()

    def _rebuild_in_outage(self, instruction: str) -> None:
        """Rebuild the last semi-sync replica, as the advice says."""
        names = re.search(r"mysql_ha_rebuild=([\w,]+)", instruction)[1].split(",")
        for control in (each for each in self._deployment.controls.values() if each.manager):
            control.manager.pause(CLUSTER, "the operator", "rebuild", None)
        primary = self._world.safety.primary
        primary.read_only = primary.super_read_only = True
        self._follow((f"rebuild {names}", functools.partial(self._operator.rebuild, names, "")), depth=0)
        if self._operator.error or any(self._world.servers[name].data.is_damaged for name in names):
            raise Violation("refused_advice", f"{instruction}\nhas not rebuilt them: {self._operator.error}")

    def _follow(self, action: Action, depth: int = 3) -> None:
        """Do something, and then what its error says."""
        self.actions.append(action[0])
        self._operator.error = None
        action[1]()
        self._await_run()
        error = self._operator.error
        if error is None or not depth:
            return
        if error.code in ("no_progress", "defect"):
            raise Violation("endless", f"without a fault: {error}")
        if error.code == "may_be_acknowledged":
            # The review finds no acknowledged transaction. If there is one, discarding it is a violation.
            name, gtids = error.evidence["member"], error.evidence["gtids"]
            self._follow(
                (f"rejoin {name}, giving up its transactions", functools.partial(self._operator.rejoin, name, gtids)),
                depth - 1,
            )
            return
        remedies = dict(
            remedy
            for reason in error.evidence.get("reasons", ())
            for remedy in self._remedies(reason["code"], reason["evidence"], reason["next_step"])
        )
        for remedy in remedies.items():
            self._follow(remedy, depth - 1)

    def _remedies(self, code: str, evidence: dict[str, object], next_step: str) -> Iterator[Action]:
        """Yield the next step of a refusal."""
        operator, name = self._operator, str(evidence.get("member"))
        if "take-out" in next_step and code == "errant_transactions":
            for operation in (TAKE_OUT, BRING_BACK):
                yield f"{operation} {name}", functools.partial(operator.operate, operation, name)
        elif code in ("errant_transactions", "has_to_be_cloned", "rewound_and_different"):
            yield f"rejoin {name}", functools.partial(operator.rejoin, name)
        elif code == "several_writable":
            # The applications used the server that returned the last OK.
            used = self._world.safety.ledger[-1].origin
            for other in evidence["writable"]:
                if self._world.servers[other].uuid != used:
                    yield f"restart {other}", self._deployment.databases[other].restart
        elif code == "writable_stranger":
            for other in set(evidence["writable"]) - {evidence["primary"]}:
                yield f"restart {other}", self._deployment.databases[other].restart
        elif code == "primary_offline":
            yield f"restart {evidence['primary']}", self._deployment.databases[evidence["primary"]].restart
        elif code == "primary_follows":
            yield (
                "STOP REPLICA on the primary",
                functools.partial(operator.stop_replica, self._world.safety.primary.name),
            )
        elif named := re.search(r"mysql_ha_rebuild=([\w,]+)", next_step):
            accepted_by = "the operator" * ("accept_data_loss" in next_step)
            yield f"rebuild {named[1]}", functools.partial(operator.rebuild, named[1].split(","), accepted_by)
        elif named := re.search(r"Put (.+) back in the inventory", next_step):
            original = self._deployment.scenario
            removed = tuple(m for m in (*original.members, *original.spares) if m.name in named[1].split(", "))
            yield named[0], functools.partial(operator.change_inventory, (*operator.members, *removed), operator.k)
        elif named := re.search(r"not counted: (.+?)\. Run mysql-ha member bring-back", next_step):
            for each in named[1].split(", "):
                yield f"bring back {each}", functools.partial(operator.operate, BRING_BACK, each)
        elif code in ("primary_not_a_member", "nothing_promotable", "acknowledgements_impossible"):
            term = self._world.safety.primary.data.term
            for member in term.members:
                if member.out:
                    yield f"bring back {member.name}", functools.partial(operator.operate, BRING_BACK, member.name)
            original = self._deployment.scenario
            known = {m.name for m in (*original.members, *operator.members)}
            members = tuple(m for m in (*original.members, *original.spares) if m.name in known)
            yield "revert the inventory", functools.partial(operator.change_inventory, members, original.k)
