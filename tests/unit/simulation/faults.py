# SPDX-License-Identifier: GPL-3.0-or-later
"""Injects a scenario's faults into a deployment, and ends them."""

from __future__ import annotations

import dataclasses
import itertools
import math
from collections.abc import Callable

from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.member import BRING_BACK, TAKE_OUT
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    CONNECTING,
    DISK,
    OFF,
    ON,
    WITNESS,
    Member,
)

from .deployment import Deployment
from .foreign_client import ForeignClient
from .mysqld import ACCOUNT_PREFIX, HUNG, RUNNING, Data, Server, gtid_set
from .operator_runs import Operator
from .scenario import PRIMARY, ROLES, Fault, is_valid

End = Callable[[], object]
LAG = 1.2
"""Seconds by which a slow receiver or applier is behind."""
PACE = 0.7
"""Seconds for each transaction of an applier that builds a backlog."""
WINDOW = 2.0
"""Seconds for which TCP goes on sending without a response."""
_POLL = 0.25


class Faults:
    """Each kind of fault is a method, which returns the function that ends it, if there is anything to end."""

    def __init__(self, deployment: Deployment, operator: Operator) -> None:
        self._deployment = deployment
        self._operator = operator
        self._world = deployment.world
        self._clock = deployment.world.scheduler
        self._pending = list(deployment.scenario.faults)
        self._lasting = 0
        self._changes = 0

    def run(self) -> None:
        """Inject all faults, and return when the last one has ended."""
        self._world.after_change = self._count_change
        self._schedule()
        while self._pending or self._lasting:
            self._clock.sleep(_POLL)

    def _schedule(self) -> None:
        self._changes, left = 0, len(self._pending)

        def strike_unless_done() -> None:
            if len(self._pending) == left:
                self._strike()

        if self._pending:
            self._clock.at(self._clock.now + self._pending[0].after, strike_unless_done)

    def _count_change(self) -> None:
        self._changes += 1
        if self._pending and self._changes == self._pending[0].at_change:
            self._strike()

    def _strike(self) -> None:
        fault = self._pending.pop(0)
        if fault.target == PRIMARY:
            fault = dataclasses.replace(fault, target=self._world.safety.primary.name)
        what = " ".join(part for part in (fault.kind, fault.target, fault.value) if part)
        self._world.note("FAULT", what)
        self._world.write_unevenly()
        end = getattr(self, fault.kind)(fault)

        def finish() -> None:
            self._world.note("FAULT", f"end of {what}")
            self._lasting -= 1
            end()

        if end is not None and fault.lasts < math.inf:
            self._lasting += 1
            self._clock.at(self._clock.now + fault.lasts, finish)
        self._schedule()

    # --- servers and hosts --------------------------------------------------------------------------------------------
    def crash(self, fault: Fault) -> End:
        host = self._deployment.databases[fault.target]
        host.stop()
        self._reset_connections(fault.target)
        return host.start

    def crash_sidecar(self, fault: Fault) -> End | None:
        sidecar = self._world.servers[fault.target].sidecar
        if sidecar is None:
            return None
        sidecar.stop(cleanly=False)
        return lambda: None if fault.target in self._world.network.off else sidecar.start()

    def restart(self, fault: Fault) -> None:
        self._deployment.databases[fault.target].restart()
        self._reset_connections(fault.target)

    def _reset_connections(self, name: str) -> None:
        self._world.replicate()
        for control in self._deployment.controls.values():
            control.connection_reset(name)

    def hang(self, fault: Fault) -> End:
        server = self._world.servers[fault.target]
        if server.status == RUNNING:
            server.status = HUNG

        def resume() -> None:
            if server.status == HUNG:
                server.status = RUNNING

        return resume

    def power_off(self, fault: Fault) -> End:
        network, deployment = self._world.network, self._deployment
        names = [name for name in network.around(fault.target, fault.value) if name not in network.off]
        network.off.update(names)
        for name in names:
            if name in deployment.databases:
                deployment.databases[name].power_off()
            else:
                deployment.controls[name].stop()
        if self._operator.busy and self._operator.process.host in names:
            self._operator.kill()

        def power_on() -> None:
            network.off.difference_update(names)
            for name in names:
                {**deployment.databases, **deployment.controls}[name].start()

        return power_on

    def slow_receiver(self, fault: Fault) -> End:
        return self._slow(fault, "receive_lag")

    def slow_applier(self, fault: Fault) -> End:
        return self._slow(fault, "apply_lag")

    def _slow(self, fault: Fault, lag: str, seconds: float = LAG) -> End:
        """Slow down a replica or, if the primary is named, all of them by different amounts."""
        servers = self._world.servers
        slowed = list(servers.values()) if servers[fault.target].channel is None else [servers[fault.target]]
        for server in slowed:
            setattr(server, lag, seconds * self._world.chance.choice((0.3, 1, 3)))

        def recover() -> None:
            for server in slowed:
                setattr(server, lag, 0.0)

        return recover

    def backlog(self, fault: Fault) -> End:
        return self._slow(fault, "apply_pace", PACE)

    def stop_receiver(self, fault: Fault) -> End | None:
        server = self._world.servers[fault.target]
        channel = server.channel
        if channel is None or server.is_witness:
            return None
        channel.receiver, channel.dump = OFF, None
        return lambda: setattr(channel, "receiver", CONNECTING) if channel.receiver == OFF else None

    def foreign_client(self, fault: Fault) -> End:
        """Read the binlog with semi-sync. ``value``: the seconds after which the client reconnects, if it does."""
        server = self._world.servers[fault.target]
        server.foreign = ForeignClient(float(fault.value or "inf"))
        return lambda: setattr(server, "foreign", None)

    # --- disks, and members that forget -------------------------------------------------------------------------------
    def reset_replica(self, fault: Fault) -> None:
        """STOP REPLICA, RESET REPLICA, START REPLICA."""
        server = self._world.servers[fault.target]
        channel = server.channel
        if channel is not None and server.status == RUNNING and not server.is_witness:
            channel.delete_relay_logs()
            channel.source_uuid, channel.dump, channel.retry_at = "", None, 0.0
            channel.receiver, channel.applier, channel.semi_sync = CONNECTING, ON, server.replica_enabled

    def shorten_relay_log(self, fault: Fault) -> End:
        """Crash a server whose relay log is then cut at its start: see ``check_relay_logs``."""
        self._deployment.databases[fault.target].relay_log_fault = fault.value
        return self.crash(fault)

    def fill_disk(self, fault: Fault) -> End:
        server = self._world.servers[fault.target]
        server.disk_full = not server.is_witness
        return lambda: setattr(server, "disk_full", False)

    def hang_disk(self, fault: Fault) -> End:
        server = self._world.servers[fault.target]
        server.disk_full = server.disk_hangs = not server.is_witness

        def thaw() -> None:
            server.disk_full = server.disk_hangs = False

        return thaw

    def damage(self, fault: Fault) -> End:
        """Damage a page. The background scan finds it when the fault ends, unless a check of a donor does before."""
        server = self._world.servers[fault.target]
        server.data.is_damaged, server.automatic_rebuild = not server.is_witness, fault.value != "no automatic rebuild"
        if fault.lasts == math.inf:
            server.data.check_pages()
        return server.data.check_pages

    def stop_keeper(self, fault: Fault) -> End:
        server = self._world.servers[fault.target]
        server.keeper_runs, server.published = False, None
        return lambda: setattr(server, "keeper_runs", True)

    def lose_disk(self, fault: Fault) -> End:
        """Power off a host, which returns as a new, empty server. If it is still needed, its disk is rescued."""
        server, power_on = self._world.servers[fault.target], self.power_off(dataclasses.replace(fault, value="host"))

        def replace() -> None:
            if not server.is_witness and self._commits_without(server.name):
                self._replace_disk(server)
            power_on()
            self._deployment.databases[server.name].start()

        return replace

    def empty_disk(self, fault: Fault) -> None:
        """Initialize a server again, and deploy its accounts."""
        server = self._world.servers[fault.target]
        if not server.is_witness:
            self._deployment.databases[server.name].power_off()
            self._replace_disk(server)
            self._operator.deployed = True
            self._reset_connections(server.name)
            self._deployment.databases[server.name].start()

    def set_read_only(self, fault: Fault) -> None:
        server = self._world.servers[fault.target]
        if not server.data.waiting:
            server.read_only = server.super_read_only = True

    def expire_binlogs(self, _fault: Fault) -> None:
        """Every database replica falls back to before the primary's oldest binlog, as if it missed an import."""
        primary = self._world.safety.primary
        data = primary.data
        data.purged, data.purged_gtids = data.committed, gtid_set(data.executed)
        for name in (m.name for m in self._operator.members if m.name != primary.name and not m.witness):
            server = self._world.servers[name]
            server.data = Data(data.log[: data.committed - 1])
            primary.acknowledgements.pop(server.server_id, None)  # it never had the commit that is in transit
            self.reset_replica(Fault("reset_replica", name))

    def lose_other_disks(self, fault: Fault) -> None:
        """All database servers but the target return empty."""
        self._world.replicate()
        for name in (m.name for m in self._operator.members if m.name != fault.target and not m.witness):
            self._replace_disk(self._world.servers[name])
            self._reset_connections(name)
            self._deployment.databases[name].start()

    def _replace_disk(self, server: Server) -> None:
        self._world.note(server.name, "has a new disk")
        self._world.safety.on_lost_disks.update((server.name, each) for each in server.transactions)
        self._deployment.databases[server.name].stop()
        server.uuid, server.data, server.channel = f"{server.uuid[:-1]}2", Data(), None
        server.shut_down_cleanly, self._operator.deployed = True, False

    def _commits_without(self, name: str) -> bool:
        primary = self._world.safety.primary
        others = [m for m in primary.data.term.acknowledgers if m.name != name]
        serves = primary.name != name and self._deployment.databases[primary.name].keeper.holds
        return serves and len(others) >= primary.data.term.k

    # --- the network --------------------------------------------------------------------------------------------------
    def isolate(self, fault: Fault) -> End:
        inside = self._world.network.around(fault.target, fault.value)
        return self._partition(inside, [name for name in self._world.network.places if name not in inside])

    def cut_link(self, fault: Fault) -> End:
        return self._partition([fault.target], [fault.value])

    def cut_replication(self, fault: Fault) -> End:
        return self._partition([fault.target], list(self._world.servers))

    def cut_one_way(self, fault: Fault) -> End:
        """Drop the packets ``to`` or ``from`` a host. Transactions or statements arrive, and get no response."""
        network = self._world.network
        others = [name for name in network.places if name != fault.target]
        links = {(fault.target, name) if fault.value == "to" else (name, fault.target) for name in others}
        network.one_way.update(link for link in links if network.reaches(*link))
        self._clock.at(self._clock.now + WINDOW, lambda: network.one_way.difference_update(links))
        return self._partition([fault.target], others)

    def _partition(self, one: list[str], other: list[str]) -> End:
        partition = self._world.network.partition(one, other)
        return lambda: self._world.network.heal(partition)

    # --- runs ---------------------------------------------------------------------------------------------------------
    def kill_runs(self, fault: Fault) -> End:
        """Kill the operator's run, and the named manager or all of them."""
        controls = [each for each in self._deployment.controls.values() if fault.value in ("", each.name)]
        self._operator.kill()
        for control in controls:
            control.stop()

        def start() -> None:
            for control in controls:
                control.start()

        return start

    def switch_over(self, fault: Fault) -> None:
        self._operator.switch_over(fault.target)

    def interrupt_switchover(self, fault: Fault) -> None:
        """Kill a switchover after ``value`` changes."""
        self._operator.switch_over("auto")
        changes, run = itertools.count(1), self._operator.process

        def count() -> None:
            if next(changes) == int(fault.value) and self._operator.process is run:
                self._operator.kill()

        self._world.after_change = count

    def abandon_switchover(self, fault: Fault) -> None:
        """Leave the primary as a replica of the target, as a switchover does whose journal is on a lost host."""
        self._world.replicate()
        old, target = self._world.safety.primary, self._world.servers[fault.target]
        old.read_only, old.super_read_only, old.source_enabled = True, True, False
        old.channel, target.channel = target.channel, None
        old.channel.options.update(SOURCE_HOST=target.name, SOURCE_USER=f"{ACCOUNT_PREFIX}{old.server_id}")
        self.reset_replica(Fault("reset_replica", old.name))

    def replace_primary(self, fault: Fault) -> None:
        self._operator.fail_over(fault.target)

    def override(self, fault: Fault) -> None:
        """Fail over with ``accept_data_loss`` from the named control host."""
        self._operator.use_control_host(fault.value)
        self._operator.override()

    def take_out(self, fault: Fault) -> None:
        self._operator.operate(TAKE_OUT, fault.target)

    def bring_back(self, fault: Fault) -> None:
        out = [m.name for m in self._world.safety.primary.data.term.members if m.out]
        self._operator.operate(BRING_BACK, out[0] if out else fault.target)

    # --- the inventory ------------------------------------------------------------------------------------------------
    def change_role(self, fault: Fault) -> None:
        members = self._operator.members
        self._deploy(
            [
                dataclasses.replace(m, **ROLES[fault.value]) if m.name == fault.target and not m.witness else m
                for m in members
            ]
        )

    def change_acknowledgement(self, fault: Fault) -> None:
        operator = self._operator
        operator.acknowledgement = DISK if operator.acknowledgement == WITNESS else WITNESS
        operator.change_inventory(operator.members, operator.k)

    def change_k(self, fault: Fault) -> None:
        self._deploy(list(self._operator.members), int(fault.value))

    def add_member(self, fault: Fault) -> None:
        members, scenario = self._operator.members, self._deployment.scenario
        absent = [m for m in (*scenario.members, *scenario.spares) if m.name not in {each.name for each in members}]
        self._deploy([*members, *absent[:1]])

    def remove_member(self, fault: Fault) -> None:
        self._deploy([m for m in self._operator.members if m.name != fault.target])

    def _deploy(self, members: list[Member], k: int = 0) -> None:
        if is_valid(tuple(members), k or self._operator.k):
            self._operator.change_inventory(tuple(members), k or self._operator.k)
