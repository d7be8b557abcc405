# SPDX-License-Identifier: BSD-2-Clause
"""The work of the group service for one member. ``health.py`` and ``plan.py`` make the decisions.

On a primary it writes the heartbeat, hides lagging members from Router, and restores the scheduled events. On any
member it leaves the group when the server cannot write, and recovers the member, or the whole group, as
``mysql_cluster`` does with ``state: recovered``. MySQL itself never bootstraps a group.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import threading
import time
from typing import Callable, Optional

from ..errors import HaError
from ..flow_control.backlog import DEFAULT_LIMIT
from ..flow_control.poller import Poller
from ..housekeeping.audit import Audit
from ..housekeeping.facts import directories, router_certificates
from ..server import event_states
from ..server.pool import Pool, in_background
from ..server.session import Login, Session
from ..server.state import Member
from . import (
    flow_control,
    health,
    heartbeat,
    host,
    metadata,
    read,
    recovery,
    service_report,
    settings,
    unproven_restart,
)
from .cluster import Cluster
from .desired_state import RECOVERED, DesiredState
from .effects import ExecutionOptions
from .run import converge
from .state import OFFLINE, ONLINE, PREFIX, SINGLE_PRIMARY, Node, ServiceReport, Snapshot
from .sync_record import SyncRecord

_WITHIN = 2.0
"""Timeout in seconds for a poll, and for a statement that must not hold up the next one."""
_UNLIMITED = 86400.0
"""Timeout for a statement that may block as long as the fault lasts. Retrying it would pile up blocked threads."""
_LEAVE_WITHIN = 3.0
"""Seconds after which a member that was told to leave, and is still in the group, is killed."""
_PRIMARY_POLL = 2.0
"""Seconds between two checks of the secondaries and the events by a healthy primary."""
_ELECTION_POLL = 0.2
_LONGEST_RETRY = 60.0
_STATE_OF = "SELECT PROCESSLIST_STATE AS state FROM performance_schema.threads WHERE PROCESSLIST_ID = %s"


@dataclasses.dataclass(frozen=True)
class Config:
    """The member ``name`` of a cluster. ``local``: the login through its socket. ``unit``: the unit of its mysqld.

    ``max_lag``: seconds of lag above which Router stops using a member; 0 for no limit.
    """

    cluster: Cluster
    name: str
    options: ExecutionOptions
    local: Login
    unit: str
    max_lag: float
    max_failover_lag: float = DEFAULT_LIMIT


class _Timer:
    """Measures for how long a condition has held."""

    def __init__(self) -> None:
        self._since: Optional[float] = None

    def held_for(self, holds: object) -> float:
        now = time.monotonic()
        self._since = (now if self._since is None else self._since) if holds else None
        return 0.0 if self._since is None else now - self._since


class Agent:
    """The group service. One thread calls ``tick``, and others run ``write_heartbeats`` and ``control_flow``."""

    def __init__(self, config: Config, log: Callable[[str], None]) -> None:
        self._config, self._log, cluster = config, log, config.cluster
        self._peers = read.pool(cluster.members, cluster.login, connect_within=cluster.connect_within)
        self._local = self._local_pool(consistency="EVENTUAL")
        self.audit = Audit(router_certificates)
        self._registered = False
        self._recover = True
        """Whether to bring the member back. False while it serves, so that an operator can take it out."""
        self._last: Optional[Node] = None
        self._online: tuple[Member, ...] = ()
        """The other online members at the last check by this primary."""
        self._disk_full = self._unproven_restart = ""
        self._sync_record = SyncRecord()
        self._problems: dict[str, str] = {}
        self._logged: dict[str, collections.deque[str]] = collections.defaultdict(lambda: collections.deque(maxlen=8))
        self._heartbeat_error, self._heartbeat_connection = "", 0
        self._full, self._behind, self._no_quorum, self._leaving = _Timer(), _Timer(), _Timer(), _Timer()
        self._stop: Optional[Callable[[], bool]] = None
        """While STOP GROUP_REPLICATION is under way: returns whether it has ended."""
        self._primary_poll_at = self._retry_at = 0.0
        self._retry_delay = 1.0
        self._read_journals(0.0)

    def _local_pool(self, **group_settings: str) -> Pool:
        cluster = self._config.cluster
        session = {settings.variable(name): value for name, value in group_settings.items()}
        return Pool(cluster.members, self._config.local, settings=session, connect_within=_WITHIN)

    def _session(self) -> Session:
        return self._local.session(self._config.name)

    def close(self) -> None:
        self._peers.close()
        self._local.close()

    # --- the heartbeat -----------------------------------------------------------------------------------------------
    def write_heartbeats(self, end: threading.Event) -> None:
        """Write heartbeats whenever this member is a primary, with the consistency level that applications have."""
        with contextlib.closing(self._local_pool()) as pool:
            pause = 0.0
            while not end.wait(pause):
                pause = heartbeat.INTERVAL
                try:
                    session = pool.session(self._config.name)
                    self._heartbeat_connection = session.one("SELECT CONNECTION_ID() AS id", within=_UNLIMITED)["id"]
                    if not (self._registered and heartbeat.write(session, within=_UNLIMITED)):
                        pause = _ELECTION_POLL
                    self._heartbeat_error = ""
                except HaError as error:
                    self._heartbeat_error = error.message

    def _heartbeat_problem(self, own: Node) -> str:
        age = health.heartbeat_age(own)
        if not health.admits_writes(own) or (age is not None and age <= health.HEARTBEAT_OVERDUE):
            return ""
        if self._heartbeat_error:
            return f"its heartbeat fails: {self._heartbeat_error}"
        state = self._session().one(_STATE_OF, (self._heartbeat_connection,), within=_WITHIN).get("state")
        return f"its heartbeat is blocked in the state '{state}'" if state else ""

    # --- flow control ------------------------------------------------------------------------------------------------
    def control_flow(self, end: threading.Event) -> None:
        config = self._config

        def connect(member: Member) -> Session:
            return read.pool([member], config.cluster.login, connect_within=_WITHIN).session(member.name)

        def others() -> tuple[Member, ...]:
            return self._online if self._last and self._last.primary else ()

        with contextlib.closing(self._local_pool(consistency="EVENTUAL")) as pool:
            flow_control.run(lambda: pool.session(config.name), others, Poller(connect), config.max_failover_lag, end)

    # --- one poll ----------------------------------------------------------------------------------------------------
    def tick(self) -> None:
        """Poll the member, and act. An error is logged and reported, and the next tick starts anew."""
        try:
            self._tick()
            self._note("poll", "")
        except HaError as error:
            self._note("poll", error.message)

    def _note(self, topic: str, problem: str) -> None:
        """Report a problem, or its end. It is logged once, even if its cause alternates between a few errors."""
        if not problem:
            self._logged[topic].clear()
        elif problem not in self._logged[topic]:
            self._logged[topic].append(problem)
            self._log(problem)
        self._problems[topic] = problem

    def _publish(self) -> ServiceReport:
        report = ServiceReport(
            self._disk_full,
            tuple(filter(None, self._problems.values())),
            self._sync_record.settings,
            self._unproven_restart,
            self.audit.report,
        )
        service_report.publish(self._session(), report, within=_WITHIN)
        return report

    def _read_own(self) -> Node:
        paths = directories(self._session(), within=_WITHIN)
        self._disk_full = host.full_directory(paths, host.FREE_ABOVE if self._disk_full else host.FULL_BELOW)
        own = read.node(self._session(), within=_WITHIN)
        self._note("poll", "")
        self._note("sync", self._sync_record.update(own))
        self._note("heartbeat", self._heartbeat_problem(own))
        return dataclasses.replace(own, report=self._publish())

    def _snapshot(self) -> Snapshot:
        return read.snapshot(self._peers, self._config.cluster.name, within=_WITHIN)

    def _is_expelled(self) -> bool:
        """After a partition, an expelled member may claim quorum for another ten seconds."""
        seen = self._snapshot()
        return self._config.name in seen.nodes and recovery.is_expelled(seen.nodes[self._config.name], seen)

    def _tick(self) -> None:
        # This comes first, because a server that hangs while leaving may not answer a poll.
        if self._stop and self._last:
            self._finish_leaving(self._last)
        own, last = self._read_own(), self._last
        self._last = own
        self._registered = bool(own.metadata and own.metadata.instance(own.uuid))
        progressed = last is None or last.server.executed != own.server.executed
        restarted = last is not None and own.restarted_since(last)
        if restarted or (own.state != OFFLINE and not own.has_quorum):
            self._recover = True
        if self._stop:
            return
        if own.has_quorum and not (self._recover and (own.server.fenced or self._is_expelled())):
            self._recover, self._retry_delay = False, 1.0
            self._no_quorum.held_for(False)
            self._note("recovery", "")
            if self._registered:
                self._serve(own, progressed)
        elif self._recover:
            self._try_recovery(own)
        elif self._registered:
            how = "To rejoin it, run the playbook lossless.mysql_ha.recover_cluster"
            self._note("recovery", f"Group Replication was stopped on purpose. {how}")

    # --- a member that is online -------------------------------------------------------------------------------------
    def _serve(self, own: Node, progressed: bool) -> None:
        """Watch an online member. While heartbeats arrive on time, a secondary does not poll the others."""
        on_time = bool(own.heartbeats) and own.server.clock - own.heartbeats[-1].written_at <= health.HEARTBEAT_OVERDUE
        duties_due = bool(health.commits(own)) and time.monotonic() >= self._primary_poll_at
        if not own.primary:
            self._note("events", "")
        if on_time and progressed and not own.disk_full and not duties_due:
            self._full.held_for(False)
            self._behind.held_for(False)
            self._set_weight(own, lagging=False)
            return
        seen = self._snapshot()
        node = seen.nodes.get(own.name, own)
        full_for = self._full.held_for(own.disk_full and health.has_peer_with_space(node, seen))
        behind_for = self._behind.held_for(not progressed and health.is_behind(node, seen))
        self._set_weight(own, lagging=bool(own.disk_full) or health.lag(node, seen) > health.LAGGING)
        if why := health.why_leave(node, seen, full_for, behind_for):
            self._leave(why)
        elif duties_due and not own.disk_full:
            self._primary_poll_at = time.monotonic() + _PRIMARY_POLL
            self._do_primary_duties(node, seen)

    def _set_weight(self, own: Node, *, lagging: bool) -> None:
        """Put a member that lags or differs last in an election, and restore its priority afterwards."""
        weight, last = own.variables["member_weight"], "its rows differ" if own.differs else "lagging" * lagging
        wanted = "0" if last else settings.weight(self._peers.member(own.name).priority) if weight == "0" else weight
        if wanted != weight:
            self._session().execute(f"SET GLOBAL {PREFIX}member_weight = %s", (int(wanted),), within=_WITHIN)
            self._log(f"{last or 'caught up'}: member_weight is {wanted}")

    def _do_primary_duties(self, own: Node, seen: Snapshot) -> None:
        online = {name for name, each in seen.nodes.items() if each.state == ONLINE and name != own.name}
        self._online = tuple(each for each in seen.members if each.name in online)
        for uuid, hidden in health.rotation_changes(own, seen, self._config.max_lag).items():
            metadata.set_hidden_for_lag(self._session(), uuid, hidden, within=_WITHIN)
            member = seen.by_uuid(uuid)
            self._log(f"{member.name if member else uuid} {'leaves' if hidden else 'returns to'} Router's rotation")
        if own.mode == SINGLE_PRIMARY:
            self._note(
                "events", "; ".join(event_states.follow_primary(self._session(), heartbeat.SERVES, within=_WITHIN))
            )

    def _leave(self, why: str) -> None:
        """Start to leave the group. The statement may return only when the server can write again."""
        self._log(f"leaving the group, because {why}")
        self._note("recovery", f"it has left the group, because {why}")
        self._recover = True
        self._publish()

        def stop() -> None:
            with contextlib.closing(self._local_pool(consistency="EVENTUAL")) as pool:
                session = pool.session(self._config.name)
                session.execute("STOP GROUP_REPLICATION", within=_UNLIMITED)
                # Not earlier: it kills the commits that wait for space, so mysqld aborts while Router is rerouting.
                session.execute("SET GLOBAL offline_mode = ON", within=_UNLIMITED)

        self._stop = in_background(stop, "leave").done
        self._leaving.held_for(True)

    def _finish_leaving(self, own: Node) -> None:
        if self._stop and self._stop():
            self._stop = None
            for timer in (self._leaving, self._full, self._behind):
                timer.held_for(False)
        elif self._leaving.held_for(True) >= _LEAVE_WITHIN and health.may_be_killed(own, self._snapshot()):
            self._log("it cannot leave the group: killing mysqld")
            host.kill(self._config.unit)

    # --- a member that is not serving --------------------------------------------------------------------------------
    def _try_recovery(self, own: Node) -> None:
        if time.monotonic() < self._retry_at:
            return
        seen = self._snapshot()
        if not seen.metadata or not seen.metadata.instance(own.uuid):
            self._note("recovery", "")
            return
        without_quorum_for = self._no_quorum.held_for(seen.source is None)
        if own.disk_full and seen.source and not own.active:
            self._note("recovery", f"it rejoins once {host.FREE_ABOVE >> 20} MiB are free")
            return
        if own.name not in seen.nodes:
            self._note("recovery", seen.silent[own.name].message)
            return
        if why := health.why_wait(seen.nodes[own.name], seen, without_quorum_for):
            self._note("recovery", f"waiting, because {why}")
            return
        self._note("recovery", "")
        self._publish()
        began = time.time()
        self._note("recovery", self._converge())
        self._read_journals(began)

    def _read_journals(self, since: float) -> None:
        try:
            self._unproven_restart = unproven_restart.newest(self._config.cluster, since) or self._unproven_restart
        except HaError as error:
            self._log(error.message)

    def _converge(self) -> str:
        """Run one recovery, and return what still keeps the member out."""
        config = self._config
        desired = DesiredState(RECOVERED, ca=config.cluster.login.ca, member=config.name, unit=config.unit)
        try:
            report = converge(config.cluster, desired, config.options)
        except HaError as error:
            if error.code == "locked":
                return ""
            problem = str(error)
        else:
            if report.plan:
                self._log("; ".join(report.plan))
            if report.recovery:
                self._log(f"zero loss {report.as_result()['zero_loss']}: {report.recovery.as_result()}")
            own = report.after.nodes.get(config.name)
            if own and own.has_quorum:
                return ""
            problem = "; ".join(report.warnings)
        # Every attempt to join disturbs the group.
        self._retry_at = time.monotonic() + self._retry_delay
        self._retry_delay = min(2 * self._retry_delay, _LONGEST_RETRY)
        return problem
