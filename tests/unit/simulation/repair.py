# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook ``repair``: it asks the product for the next step, and takes it through the playbooks' entry points."""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Callable

from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice import steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.steps import Advice, Step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, NEVER, Request

from .deployment import Deployment
from .mysqld import DOWN, RUNNING
from .operator_runs import Operator
from .safety import Violation

OPERATOR = "the operator"
WAIT_WITHIN, CONFIRM_AFTER, STARTED_WITHIN = 150.0, 4.0, 45.0
_POLL = 1.0


class Repair:
    """``taken``: the steps so far. ``await_run`` returns when the operator's run has ended."""

    def __init__(self, deployment: Deployment, operator: Operator, await_run: Callable[[], None]) -> None:
        self._deployment, self._operator, self._await_run = deployment, operator, await_run
        self._world, self._clock = deployment.world, deployment.world.scheduler
        self._lost: set[str] = set()
        self.taken: list[str] = []

    def advice(self) -> Advice:
        self._operator.ask(frozenset(self._lost))
        self._await_run()
        return self._operator.advice

    def run(self) -> Advice:
        """Follow the advice, and return the one that is empty or needs an operator."""
        tried: collections.Counter[object] = collections.Counter()
        while (advice := self._settled_advice()).steps and advice.steps[0].is_automatic:
            step, state = advice.steps[0], self._state(advice.steps[0])
            tried[state] += 1
            if step.action == steps.START and tried[state] > 2:
                self._lost.update(step.members)
            elif tried[state] > 2 and self._world.network.is_partitioned:
                return Advice((dataclasses.replace(step, action=steps.FIX),))
            elif tried[state] > 2:
                raise Violation("endless", f"the same advice in the same state: {step.text}")
            else:
                self.take(step)
        return advice

    def _settled_advice(self) -> Advice:
        ends = self._clock.now + WAIT_WITHIN
        while True:
            advice = self.advice()
            if advice.steps and not advice.steps[0].is_automatic:
                self._clock.sleep(CONFIRM_AFTER)
                advice = self.advice()
            if not advice.steps or advice.steps[0].action != steps.WAIT:
                return advice
            if self._clock.now > ends:
                raise Violation("endless", f"the advice to wait does not end: {advice.text}")
            self._clock.sleep(_POLL)

    def _state(self, step: Step) -> object:
        revisions = (server.data.term.revision for server in self._world.servers.values() if server.data.term)
        return step.action, step.members, step.unit, max(revisions)

    def take(self, step: Step) -> None:
        """Take a step. It may be refused only if the cluster has changed since it was advised."""
        self.taken.append(step.command.partition(" lossless.mysql_ha.")[2] or step.instruction)
        self._world.note("operator", f"advice: {step.text}")
        state, self._operator.error = self._state(step), None
        getattr(self, f"_{step.action}")(step, step.variables)
        self._await_run()
        error = self._operator.error
        # No observation shows which replicas can reach each other.
        if error is not None and "reasons" in error.evidence and not self._world.network.is_partitioned:
            again = self.advice()
            if any(
                self._state(each) == state and each.command == step.command
                for each in (*again.steps[:1], again.otherwise)
                if each
            ):
                raise Violation("refused_advice", f"{step.text}\nwas refused: {error}")

    def _start(self, step: Step, _variables) -> None:
        self._lost.update(name for name in step.members if name in self._world.network.off)
        servers = [self._world.servers[name] for name in step.members if name not in self._lost]
        for server in servers:
            if step.unit == steps.KEEPER:
                server.keeper_runs = True
            elif step.unit == steps.WITNESS and server.sidecar:
                server.sidecar.start()
            else:
                self._deployment.databases[server.name].start()
        self._await_start(servers)

    def _restart(self, step: Step, _variables) -> None:
        for name in step.members:
            self._deployment.databases[name].restart()
        self._await_start([self._world.servers[name] for name in step.members])

    def _await_start(self, servers) -> None:
        ends = self._clock.now + STARTED_WITHIN
        self._clock.sleep(_POLL)
        while any(server.status == DOWN for server in servers) and self._clock.now < ends:
            self._clock.sleep(_POLL)
        self._lost.update(server.name for server in servers if server.status != RUNNING)

    def _converge(self, _step: Step, variables) -> None:
        self._operator.converge(int(variables.get("mysql_ha_wait_for_replica_count", 0)))

    def _deploy(self, _step: Step, _variables) -> None:
        self._operator.site()

    def _failover(self, _step: Step, variables) -> None:
        request = Request(EMERGENCY, replace_primary=variables.get("mysql_ha_replace_primary", ""), lease_wait=3.5)
        request = dataclasses.replace(
            request,
            primary=variables.get("mysql_ha_primary", request.primary),
            lower_k=variables.get("mysql_ha_lower_k", NEVER),
            accept_data_loss=OPERATOR * ("mysql_ha_accept_data_loss" in variables),
        )
        self._operator.move_primary("failover", request)

    def _switchover(self, _step: Step, _variables) -> None:
        self._operator.switch_over("auto")

    def _rejoin(self, step: Step, variables) -> None:
        self._operator.rejoin(step.members[0], variables.get("mysql_ha_given_up", ""))

    def _rebuild(self, step: Step, variables) -> None:
        accepted_by = OPERATOR * ("mysql_ha_accept_data_loss" in variables)
        self._operator.rebuild(
            list(step.members), accepted_by, int(variables.get("mysql_ha_wait_for_replica_count", 0))
        )

    def _continue_alone(self, _step: Step, variables) -> None:
        self._world.safety.k_is_overridden = True
        self._operator.continue_in(variables["mysql_ha_continue_in"])

    def _last_server(self, step: Step, _variables) -> None:
        self._operator.force("", step.members[0], host=self._operator.host)
