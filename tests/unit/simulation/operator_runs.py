# SPDX-License-Identifier: GPL-3.0-or-later
"""An operator's runs: the entry points behind the playbooks and ``mysql-ha``, one at a time."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable

from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.incident import Context
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.read import ask
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.steps import Advice
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import alone, force, move_city
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import fail_over
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.target import Target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.maintenance import run_operation
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import run as rejoin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import member as member_operations
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.repoint import DEFAULT_CA, set_delay
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.run import converge
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import DISK, Member

from .connection import Connection
from .control_host import REPLICATION
from .database_host import LOGIN
from .deployment import Deployment
from .mysqld import ACCOUNT_PREFIX, RUNNING
from .scheduler import Process
from .witness import PORT
from .world import CLUSTER


class Operator:
    """``members`` and ``k`` are the inventory; ``deployed``: ``site`` has succeeded since it last changed.

    ``warned``: the last ``site`` said that it left something undone. ``error``: how the last run failed.
    ``unfinished``: repeats a switchover or member operation that was killed or failed. ``unknown_delays``: the
    replicas whose delay the last ``site`` left to the operator.
    """

    def __init__(self, deployment: Deployment) -> None:
        self._deployment = deployment
        self._world = deployment.world
        self._control = next(iter(deployment.controls.values()))
        self.members = deployment.scenario.members
        self.k = deployment.scenario.k
        self.acknowledgement = deployment.scenario.acknowledgement or DISK
        self.deployed = True
        self.warned = False
        self.advice = Advice()
        self.unknown_delays: list[str] = []
        self.process: Process | None = None
        self.error: HaError | None = None
        self.unfinished: Callable[[], None] | None = None

    @property
    def busy(self) -> bool:
        return self.process is not None and self.process.alive

    @property
    def _servers(self) -> tuple[Member, ...]:
        """Return the members that modules are given. They find the witnesses in the membership record."""
        return tuple(m for m in self.members if not m.witness)

    @property
    def host(self) -> str:
        return self._control.name

    def use_control_host(self, name: str) -> None:
        self._control = self._deployment.controls[name]

    def kill(self) -> None:
        if self.busy:
            self._world.scheduler.kill(self.process)

    def _start(self, what: str, work: Callable[[], object], host: str = "") -> None:
        world, host = self._world, host or self._control.name
        if self.busy or host in world.network.off:
            return
        process = self.process = Process(host, "operator")
        self.error = None

        def run() -> None:
            world.note("operator", what)
            try:
                work()
            except HaError as error:
                self.error = error
            world.note("operator", f"{what}: {self.error or 'done'}")
            world.scheduler.kill(process)

        world.scheduler.spawn(process, run)

    def _start_repeatable(self, what: str, work: Callable[[], object]) -> None:
        def run() -> None:
            self.unfinished = lambda: self._start_repeatable(what, work)
            try:
                work()
            except HaError as error:
                if (
                    "reasons" in error.evidence
                    and error.code != "too_few_followers"
                    and not error.evidence.get("steps")
                ):
                    self.unfinished = None  # refused: nothing is half done
                raise
            self.unfinished = None

        self._start(what, run)

    def _desired(self, expendable: frozenset[str] = frozenset()) -> DesiredState:
        return DesiredState(
            self.members,
            self.k,
            self.acknowledgement,
            expendable=expendable,
            user_prefix=ACCOUNT_PREFIX,
            ca=DEFAULT_CA,
            lists_witnesses=True,
            sidecar_port=PORT,
        )

    def ask(self, lost: frozenset[str]) -> None:
        """Read ``advice``, as the playbook ``status`` does."""
        process = self.process = Process(self.host, "operator")

        def run() -> None:
            context = Context(CLUSTER, self._control.journals, self.k, user_prefix=ACCOUNT_PREFIX, lost=lost)
            self.advice = ask(self._servers, LOGIN, context)
            self._world.scheduler.kill(process)

        self._world.scheduler.spawn(process, run)

    def converge(self, k: int) -> None:
        desired = dataclasses.replace(self._desired(), k=k or self.k)
        self._start("converge", lambda: converge(desired.members, LOGIN, desired, ExecutionOptions(), cluster=CLUSTER))

    def continue_in(self, city: str) -> None:
        request, target = Request(alone.MODE, decided_by="the operator"), self._target(self.host)
        self._start(f"continue in {city}", lambda: alone.continue_in(city, request, target, check_only=False))

    def change_inventory(self, members: tuple[Member, ...], k: int) -> None:
        self.members, self.k, self.deployed = members, k, False
        self.site()

    def site(self, expendable: frozenset[str] = frozenset()) -> None:
        """Run the roles ``server``, ``replication`` and ``manager`` in their order."""

        def run() -> None:
            desired, hosts = self._desired(expendable), self._deployment.databases
            for member in desired.members:
                hosts[member.name].members = self._servers
                self._world.accounts.add(hosts[member.name].server.account)
            report = converge(desired.members, LOGIN, desired, ExecutionOptions(), cluster=CLUSTER)
            self.warned = any("then run again" in line or "is unreachable" in line for line in report.warnings)
            self.unknown_delays = [line.split()[0] for line in report.warnings if "remove the delay on the" in line]
            for control in self._deployment.controls.values():
                control.configure(dataclasses.replace(control.cluster, members=desired.members))
            self.deployed = desired == self._desired(expendable)

        self._start(f"site{''.join(f' with {name} expendable' for name in sorted(expendable))}", run)

    def rebuild(self, names: list[str], accepted_by: str = "", k: int = 0) -> None:
        desired = dataclasses.replace(
            self._desired(frozenset(names)), k=k or self.k, rebuild=frozenset(names), accepted_by=accepted_by
        )

        def run() -> None:
            try:
                converge(desired.members, LOGIN, desired, ExecutionOptions(), cluster=CLUSTER)
            except HaError as error:
                if error.code != "primary_must_restart":
                    raise
                primary = self._deployment.databases[error.evidence["reasons"][0]["evidence"]["primary"]]
                primary.restart()
                while primary.server.status != RUNNING:
                    self._world.scheduler.sleep(0.5)
                converge(desired.members, LOGIN, desired, ExecutionOptions(), cluster=CLUSTER)

        self._start(f"rebuild {', '.join(names)}", run)

    def switch_over(self, to: str) -> None:
        self.move_primary(f"switchover to {to}", Request(PLANNED, primary=to))

    def fail_over(self, replace_primary: str = "") -> None:
        self.move_primary(f"failover from {replace_primary}", Request(EMERGENCY, replace_primary=replace_primary))

    def override(self) -> None:
        self.move_primary("override", Request(EMERGENCY, accept_data_loss="the operator"))

    def move_primary(self, what: str, request: Request) -> None:
        def run() -> None:
            journals = self._control.journals
            fail_over(self._servers, LOGIN, REPLICATION, request, cluster=CLUSTER, journal_directory=journals)

        self._start_repeatable(what, run)

    def _target(self, host: str) -> Target:
        return Target(CLUSTER, self._servers, LOGIN, REPLICATION, self._deployment.controls[host].journals)

    def move_to(self, city: str) -> None:
        target = self._target(self._control.name)
        self._start(
            f"move to {city}", lambda: move_city.move_to(city, Request(move_city.MODE), target, check_only=False)
        )

    def force(self, city: str, survivor: str = "", by: str = "the operator", host: str = "") -> None:
        """Promote the standby city, or a last server, from that city's control host."""
        request = Request(force.LAST_SERVER if survivor else force.STANDBY, survivor, decided_by=by)
        host = host or f"control-{city}"
        target = self._target(host)
        self._start(
            f"force {survivor or city}", lambda: force.promote(city, request, target, k=self.k, check_only=False), host
        )

    def operate(self, operation: str, name: str) -> None:
        request = member_operations.Request(operation, name)
        self._start_repeatable(f"{operation} {name}", lambda: run_operation(self._control.cluster, request))

    def stop_replica(self, name: str) -> None:
        def run() -> None:
            Connection(self._world, name, name, 1.0).execute("STOP REPLICA", within=1.0)

        self._start(f"STOP REPLICA on {name}", run)

    def remove_delay(self, name: str) -> None:
        def run() -> None:
            set_delay(Connection(self._world, name, name, 1.0), 0, within=1.0)
            self.unknown_delays.remove(name)

        self._start(f"remove the delay of {name}", run)

    def rejoin(self, name: str, given_up: str = "") -> None:
        def run() -> None:
            config, now = self._deployment.databases[name].config, self._world.scheduler.wall()
            request = rejoin.Request(
                name, config.paths, config.archive_settings(name), given_up=GtidSet.parse(given_up)
            )
            desired = dataclasses.replace(self._desired(), members=self._servers, lists_witnesses=False, sidecar_port=0)
            rejoin.Rejoin(self._servers, LOGIN, request, desired, ExecutionOptions(), check_only=False, now=now).run()

        self._start(f"rejoin {name}", run, name)
