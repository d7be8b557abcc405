"""The cluster under test: observe, repair and fail it over, in-process as the modules and the manager do."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import fail_over
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.config import STATUS_PATH
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.run import converge
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import Deadline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.schema import write_rejoin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import MEMORY, Observation, ServerState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import (
    FENCED,
    LOSSLESS,
    PRIMARY,
    WRITABLE_STRANGER,
    Diagnosis,
    diagnose,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.withdrawal_queries import read_withdrawals

from harness import access, keeper, writer
from harness.access import Access, Endpoint
from harness.errors import HarnessError
from harness.hosts import KILLED, Hosts
from harness.paths import WORK
from harness.probe import mysql_responds
from harness.progress import log_progress

REPAIR_SECONDS = 180.0
_VERIFIED_SECONDS = 60.0
"""Verifying a rewound server takes less time than this."""
_POLL_INTERVAL = 0.5


class Cluster:
    """The lab cluster. ``Cluster.open()`` returns it reachable and lossless."""

    def __init__(self, reach: Access, hosts: Hosts) -> None:
        self.access = reach
        self.hosts = hosts

    @classmethod
    def open(cls) -> Cluster:
        cluster = cls(access.read(), Hosts())
        writer.remove_old_logs()
        cluster.repair()
        cluster._ensure_writer_account()
        return cluster

    # --- observation -------------------------------------------------------------------------------------------------
    def observe(self) -> tuple[Observation, Diagnosis]:
        pool = Members(self.access.members, self.access.admin, witnesses=True)
        try:
            observation = pool.observe(within=5.0)
        finally:
            pool.close()
        return observation, diagnose(observation, acknowledgement=self.access.acknowledgement)

    def not_acknowledging(self, observation: Observation) -> list[str]:
        """Return the members that should be registered semi-sync replicas but are not.

        A cluster can be lossless before all of them are: a restarted server resumes replication by itself and is
        registered later.
        """
        term = observation.term
        registered = {member.server_uuid for member in term.members if member.acknowledges} if term else set()
        primary = term.primary_uuid if term else ""
        standbys, found = {member.name for member in term.standbys} if term else set(), []
        for member in (each for each in self.access.members if each.name not in standbys):
            state = observation.states.get(member.name)
            counts = state is not None and (state.server_uuid == primary or state.semi_sync.replica_enabled)
            if member.acknowledges and not (counts and state is not None and state.server_uuid in registered):
                found.append(member.name)
        return found

    def primary(self) -> ServerState:
        """Return the primary of a lossless cluster.

        :raises HarnessError: the cluster is not lossless.
        """

        def settled(found: tuple[Observation, Diagnosis]) -> bool:
            """MySQL counts a reconnected replica twice, until its previous dump thread has ended."""
            return not any(s.term and s.semi_sync.clients > s.term.n for s in found[0].states.values())

        observation, diagnosis = Deadline(3).wait_until(self.observe, _POLL_INTERVAL, settled)
        if diagnosis.verdict != LOSSLESS or diagnosis.primary is None:
            raise HarnessError(f"the cluster is {diagnosis.verdict}: {'; '.join(diagnosis.reasons)}")
        return observation.states[diagnosis.primary]

    @contextmanager
    def session(self, name: str) -> Iterator[Session]:
        """Yield an admin connection to one server."""
        pool = Members(self.access.members, self.access.admin)
        try:
            yield pool.session(name)
        finally:
            pool.close()

    def keeper_status(self, name: str) -> dict[str, Any]:
        """Return the keeper's status file on that host; empty if there is none."""
        return dict(json.loads(self.hosts.run(name, "sh", "-c", f"cat {STATUS_PATH} 2>/dev/null || echo {{}}")))

    def write_port_open(self, name: str) -> bool:
        """Return whether that host accepts a connection from this machine on its write port, if it has one."""
        member = next(member for member in self.access.members if member.name == name)
        return name in self.access.write_ports and mysql_responds(Endpoint(member.host, self.access.write_ports[name]))

    def holds_vip(self, name: str) -> bool:
        """Return whether that host holds the VIP, according to its keeper's status file."""
        entries: dict[str, dict[str, Any]] = self.keeper_status(name).get("addresses", {})
        return any(
            entry["holding"] for address, entry in entries.items() if address.partition("/")[0] == self.access.address
        )

    def vip_acquisition(self, name: str, since: float) -> keeper.Acquisition | None:
        """Return when that host's keeper acquired the VIP (without a VIP: the write port) after Unix time ``since``."""
        journal = keeper.lines(self.hosts.run(name, *keeper.command(since)))
        if self.access.address:
            return keeper.vip_acquisition(journal, self.access.address)
        return keeper.write_port_opening(journal, self.access.write_ports[name])

    # --- repair ------------------------------------------------------------------------------------------------------
    def repair(self) -> None:
        """Repair the cluster from any state: every server runs, replicates and acknowledges, and the VIP is assigned.

        Because this is a lab, servers with errant transactions are cloned, even after a withdrawn proof. So are rewound
        servers that stay unverified for too long.

        :raises HarnessError: the cluster is not lossless within the time limit.
        """
        self.hosts.revive()
        began = time.monotonic()
        deadline = began + REPAIR_SECONDS
        problem = ""
        while True:
            try:
                observation, diagnosis = self.observe()
                missing = self.not_acknowledging(observation)
                lossless = diagnosis.verdict == LOSSLESS and not missing
                reasons = [*diagnosis.reasons, *(f"{name} not registered" for name in missing)]
                if lossless and diagnosis.primary:
                    unreachable_reason = self.unreachable_reason(diagnosis.primary)
                    if not unreachable_reason:
                        return
                    reasons.append(unreachable_reason)
                problem = f"{diagnosis.verdict}: {'; '.join(reasons)}"
                self.restart_old_primaries(diagnosis)
                self._reset_sync_relay_log(observation)
                self._give_up_lost_transactions(diagnosis)
                unverified = missing if time.monotonic() > began + _VERIFIED_SECONDS else []
                self.converge(frozenset(diagnosis.errant) | frozenset(unverified) - {diagnosis.primary or ""})
            except HaError as error:
                problem = str(error)
            if time.monotonic() > deadline:
                raise HarnessError(f"the cluster is not lossless after {REPAIR_SECONDS:g} s: {problem}")
            time.sleep(_POLL_INTERVAL)

    def _give_up_lost_transactions(self, diagnosis: Diagnosis) -> None:
        primary = diagnosis.servers.get(diagnosis.primary or "")
        if not diagnosis.errant or primary is None or primary.verdict != PRIMARY:
            return
        with contextlib.closing(Members(self.access.members, self.access.admin, connect_within=5.0)) as pool:
            session = pool.session(primary.name)
            for each in read_withdrawals(session, within=5.0):
                if not each.given_up:
                    log_progress(f"giving up acknowledged transactions: {each.message}")
                    write_rejoin(session, dataclasses.replace(each, given_up=True).as_row(), within=5.0)

    def restart_old_primaries(self, diagnosis: Diagnosis) -> None:
        """Kill an old primary that has resumed, so that it restarts read-only.

        Either it accepts writes that no replica acknowledges, or its keeper has fenced it, which only a restart undoes
        while commits are blocked.
        """
        for name, server in diagnosis.servers.items():
            if server.verdict in (WRITABLE_STRANGER, FENCED):
                self.hosts.kill(name)
                self.hosts.heal(name, KILLED)

    def converge(self, expendable: frozenset[str]) -> None:
        """Restore replication and semi-sync on every member.

        :param expendable: servers that may be overwritten by a clone, losing their errant transactions.
        :raises HaError: it did not complete; it can be retried.
        """
        reach = self.access
        converge(
            reach.members,
            reach.admin,
            DesiredState(
                reach.members,
                k=reach.k,
                acknowledgement=reach.acknowledgement,
                expendable=expendable,
                user_prefix=reach.replication.user_prefix,
                ca=reach.replication.ca,
                heartbeat_period=reach.replication.heartbeat_period,
                sidecar_port=witness.DEFAULT_PORT,
            ),
            ExecutionOptions(reach.replication.password, reach.clone, restart=120.0),
            cluster=reach.cluster,
        )

    def _reset_sync_relay_log(self, observation: Observation) -> None:
        """Reset sync_relay_log to the deployed value; an interrupted benchmark may have left it changed."""
        for name, state in observation.states.items():
            expected = "10000" if self.access.acknowledgement == MEMORY or state.semi_sync.by_sidecar else "1"
            if state.settings.get("sync_relay_log", expected) != expected:
                with self.session(name) as session:
                    session.execute("SET GLOBAL sync_relay_log = %s", (int(expected),), within=10.0)

    def unreachable_reason(self, primary: str) -> str:
        """Return why applications cannot reach the primary by the VIP, write port or HAProxy; empty if they can."""
        reach = self.access
        if reach.address and not self.holds_vip(primary):
            return f"{primary} does not hold the VIP"
        if primary in reach.write_ports and not self.write_port_open(primary):
            return f"the write port of {primary} is closed"
        if reach.haproxy_writer and not mysql_responds(reach.haproxy_writer):
            return "no server answers on HAProxy's writer port"
        return ""

    def reached(self, primary: str) -> bool:
        return not self.unreachable_reason(primary)

    def end_applications(self) -> None:
        """Close every connection made through the VIP on all hosts, including those whose client is gone.

        A server does not notice a dead client if the VIP moved away first. The write port resets its own connections.
        """
        for member in self.access.members if self.access.address else ():
            self.hosts.run(member.name, "ss", "-K", "src", self.access.address)

    def _ensure_writer_account(self) -> None:
        primary = self.primary()
        member = next(m for m in self.access.members if m.name == primary.name)
        try:
            Session.connect(primary.name, member.host, member.replication_port, self.access.writer, within=2.0).close()
        except HaError:
            access.play("account.yml", bench_primary=primary.name)

    # --- failover ----------------------------------------------------------------------------------------------------
    def fail_over(self, mode: str) -> Report:
        """Run the failover procedure in this process and let it elect the new primary.

        :raises HaError: the failover was refused or failed.
        """
        return fail_over(
            self.access.members,
            self.access.admin,
            self.access.replication,
            Request(mode),
            cluster=self.access.cluster,
            journal_directory=str(WORK / "journal"),
            acknowledgement=self.access.acknowledgement,
        )
