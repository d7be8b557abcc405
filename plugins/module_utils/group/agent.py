# SPDX-License-Identifier: BSD-2-Clause
"""The work of the group service for one member. ``health.py`` and ``plan.py`` make the decisions.

On a primary it writes the heartbeat, hides lagging members from Router, and restores the scheduled events. On any
member it leaves the group when the server cannot write, and recovers the member, or the whole group, as
``mysql_cluster`` does with ``state: recovered``. MySQL itself never bootstraps a group. It rebuilds a damaged member.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import threading
import time
from typing import Callable, Optional

from ..errors import HaError
from ..flow_control.poller import Poller
from ..housekeeping import rebuilds
from ..housekeeping.audit import Audit
from ..housekeeping.facts import directories, router_certificates
from ..mysql_errors import ER
from ..server import event_states
from ..server.pool import Pool
from ..server.session import Session
from ..server.state import Member
from . import (
    connection_reserve,
    flow_control,
    health,
    heartbeat,
    host,
    metadata,
    notices,
    read,
    recovery,
    service_report,
    settings,
    unappliable,
    unproven_restart,
)
from .config import Config
from .departure import UNLIMITED, Departure
from .desired_state import RECOVERED, DesiredState
from .run import converge
from .stall_watch import StallWatch
from .state import OFFLINE, ONLINE, PREFIX, RECOVERING, SINGLE_PRIMARY, Node, ServiceReport, Snapshot
from .sync_record import SyncRecord

_DONOR_IS_FULL = f"""SELECT 1 FROM performance_schema.replication_connection_status
    WHERE CHANNEL_NAME = '{read.RECOVERY}' AND SERVICE_STATE <> 'ON' AND LAST_ERROR_NUMBER = {ER.CON_COUNT:d}"""
_WITHIN = 2.0
"""Timeout in seconds for a poll, and for a statement that must not hold up the next one."""
_PRIMARY_POLL = 2.0
"""Seconds between two checks of the secondaries and the events by a healthy primary."""
_LONGEST_RETRY = 60.0
_STATE_OF = "SELECT PROCESSLIST_STATE AS state FROM performance_schema.threads WHERE PROCESSLIST_ID = %s"


class _Timer:
    """Measures for how long a condition has held."""

    def __init__(self) -> None:
        self._since: Optional[float] = None

    def held_for(self, holds: object) -> float:
        now = time.monotonic()
        self._since = (now if self._since is None else self._since) if holds else None
        return 0.0 if self._since is None else now - self._since


class Agent:
    """The group service. One thread calls ``tick``, and each of ``workers`` has its own."""

    def __init__(self, config: Config, log: Callable[[str], None]) -> None:
        self._config, self._log, cluster = config, log, config.cluster
        self._peers = read.pool(cluster.members, cluster.login, connect_within=cluster.connect_within)
        self._local = self._local_pool(consistency="EVENTUAL")
        self.audit = Audit(router_certificates)
        self._registered = False
        """Whether the member is in the metadata, or was before they were lost."""
        self._refused = False
        self._recover = True
        """Whether to bring the member back. False while it serves, so that an operator can take it out."""
        self._last: Optional[Node] = None
        self._online: tuple[Member, ...] = ()
        """The other online members at the last check by this primary."""
        self._disk_full = self._unproven_restart = ""
        self._sync_record = SyncRecord()
        self._problems: dict[str, str] = {"recovery": ""}
        self._logged: dict[str, collections.deque[str]] = collections.defaultdict(lambda: collections.deque(maxlen=8))
        self._heartbeats, self._disk = heartbeat.Writer(), host.DiskProbe()
        self._departure = Departure(cluster, config.unit, lambda: self._local_pool(consistency="EVENTUAL"), log)
        self._watch = StallWatch(config, self._heartbeats, self._disk, self._leave, log)
        self._full, self._behind, self._no_quorum = _Timer(), _Timer(), _Timer()
        self._primary_poll_at = self._retry_at = self._rebuild_at = 0.0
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

    @property
    def workers(self) -> dict[str, Callable[[threading.Event], None]]:
        """Return the loops without which the service must not go on, by name. Each runs until its event is set."""
        return {"heartbeat": self._write_heartbeats, "stall-watch": self._watch_stalls, "disk-probe": self._disk.run}

    def _watch_stalls(self, end: threading.Event) -> None:
        def serving() -> Optional[Node]:
            own = self._last
            return own if own and own.has_quorum and self._registered and not self._departure.under_way else None

        self._watch.run(serving, end)

    # --- the heartbeat -----------------------------------------------------------------------------------------------
    def _write_heartbeats(self, end: threading.Event) -> None:
        """Write heartbeats whenever this member is a primary, with the consistency level that applications have."""
        with contextlib.closing(self._local_pool()) as pool:
            self._heartbeats.run(lambda: pool.session(self._config.name), lambda: self._registered, end, UNLIMITED)

    def _heartbeat_problem(self, own: Node) -> str:
        age = health.heartbeat_age(own)
        if not health.admits_writes(own) or (age is not None and age <= health.HEARTBEAT_OVERDUE):
            return ""
        if self._heartbeats.error:
            return f"its heartbeat fails: {self._heartbeats.error}"
        state = self._session().one(_STATE_OF, (self._heartbeats.connection,), within=_WITHIN).get("state")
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
            self._note("connections", connection_reserve.NOTE if self._reserve_connections() else "")
        except HaError as error:
            self._note("connections", error.message)
        try:
            self._refused = False
            self._tick()
            self._note("poll", "")
        except HaError as error:
            self._refused = heartbeat.is_server_full(error)
            self._note("poll", error.message)
            if error.code == "deadline_exceeded" and self._last and self._registered:
                # A member that answers the group, but no query, could otherwise be elected.
                with contextlib.suppress(HaError):
                    self._set_weight(self._last, lagging=True)
                    self._last = dataclasses.replace(
                        self._last, variables={**self._last.variables, "member_weight": "0"}
                    )

    def _reserve_connections(self) -> bool:
        """Make room on a full server while another member joins, or this service cannot connect to the socket."""
        name, own = self._config.name, self._last
        scarce = connection_reserve.is_held() or (own and own.free_connections < connection_reserve.NEEDED)
        refused = self._refused or self._heartbeats.refused
        if refused or (scarce and self._is_member_connecting()):
            return connection_reserve.hold(self._peers.session(name), within=_WITHIN)
        connection_reserve.release(lambda: self._peers.session(name))
        return False

    def _is_member_connecting(self) -> bool:
        """Return whether a join is announced, or MySQL is retrying one because the donors were full."""
        name, own = self._config.name, self._last
        if notices.read(self._peers, [name], notices.JOINING, within=_WITHIN):
            return True
        if not (own and own.state == ONLINE and any(peer.state == RECOVERING for peer in own.view)):
            return False
        others = [each.name for each in self._config.cluster.members if each.name != name]
        answers = self._peers.on_each(others, lambda peer: peer.query(_DONOR_IS_FULL, within=_WITHIN), within=_WITHIN)
        return any(isinstance(rows, list) and rows for rows in answers.values())

    def _note(self, topic: str, problem: str) -> None:
        """Report a problem, or its end. It is logged once, even if its cause alternates between a few errors."""
        if not problem:
            self._logged[topic].clear()
        elif problem not in self._logged[topic]:
            self._logged[topic].append(problem)
            self._log(problem)
        self._problems[topic] = problem

    def _publish(self) -> ServiceReport:
        own = self._last
        report = ServiceReport(
            self._disk_full,
            tuple(filter(None, self._problems.values())),
            self._sync_record.settings,
            self._unproven_restart,
            self.audit.report,
            self._disk.stalled,
            bool(own and own.has_quorum and self._registered and not own.registered),
            self._watch.trouble,
        )
        service_report.publish(self._session(), report, within=_WITHIN)
        return report

    def _read_own(self) -> Node:
        self._disk.directories = paths = directories(self._session(), within=_WITHIN)
        self._disk_full = host.full_directory(paths, host.FREE_ABOVE if self._disk_full else host.FULL_BELOW)
        own = read.node(self._session(), within=_WITHIN)
        self._note("poll", "")
        self._note("sync", self._sync_record.update(own))
        self._note("heartbeat", self._heartbeat_problem(own))
        return dataclasses.replace(own, report=self._publish())

    def _snapshot(self) -> Snapshot:
        return read.snapshot(self._peers, self._config.cluster.name, within=_WITHIN)

    def _is_expelled(self) -> bool:
        """Return whether the group has expelled the local member, judged by a poll of the members.

        Its own view is not enough: after a partition, an expelled member may claim quorum for another ten seconds.
        """
        seen = self._snapshot()
        return self._config.name in seen.nodes and recovery.is_expelled(seen.nodes[self._config.name], seen)

    def _tick(self) -> None:
        own, last = self._read_own(), self._last
        self._last = own
        self._registered = own.registered or (own.has_quorum and (self._registered or bool(own.heartbeats)))
        progressed = last is None or last.server.executed != own.server.executed
        if progressed:
            self._disk.progressed_at = time.monotonic()
        restarted = last is not None and own.restarted_since(last)
        if restarted or (own.state != OFFLINE and not own.has_quorum):
            self._recover = True
        if self._departure.under_way:
            self._recover = True
            self._full.held_for(False)
            self._behind.held_for(False)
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
        if on_time and progressed and not (own.disk_full or duties_due or own.awaits_rebuild):
            self._full.held_for(False)
            self._behind.held_for(False)
            self._set_weight(own, lagging=False)
            return
        seen = self._snapshot()
        node = seen.nodes.get(own.name, own)
        full_for = self._full.held_for(own.disk_full and health.has_peer_with_space(node, seen))
        behind_for = self._behind.held_for(not progressed and health.is_behind(node, seen))
        self._set_weight(
            own, lagging=bool(own.disk_full or own.disk_stalled) or health.lag(node, seen) > health.LAGGING
        )
        if why := health.why_leave(node, seen, full_for, behind_for, self._config.max_write_stall):
            self._leave(own, why)
            self._publish()
        elif self._may_rebuild(node, seen):
            self._recover = True
            self._note("recovery", self._rebuild(own))
        elif duties_due and not own.disk_full:
            self._primary_poll_at = time.monotonic() + _PRIMARY_POLL
            self._do_primary_duties(node, seen)

    def _set_weight(self, own: Node, *, lagging: bool) -> None:
        """Put a member that lags or is unfit last in an election, and restore its priority afterwards."""
        weight, last = own.variables["member_weight"], own.fitness.objection or "lagging" * lagging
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
        for gtid in unappliable.record(self._session(), own, seen, self._peers, within=_WITHIN):
            self._log(f"no other member can apply {gtid}")
        if own.mode == SINGLE_PRIMARY:
            self._note(
                "events", "; ".join(event_states.follow_primary(self._session(), heartbeat.SERVES, within=_WITHIN))
            )

    def _may_rebuild(self, own: Node, seen: Snapshot) -> bool:
        manager = self._config.manager_user
        return health.may_rebuild(own, seen) and not (
            time.monotonic() < self._rebuild_at
            or notices.read(self._peers, list(seen.nodes), notices.HOLD, within=_WITHIN, manager=manager)
        )

    def _rebuild(self, own: Node) -> str:
        """Replace this member's data, and return what still keeps it out."""
        self._log(f"rebuilding this member, because {own.fitness.objection}")
        rebuilds.count_attempt(time.time())
        problem = self._converge(rebuild=frozenset({own.name}))
        # Its reports still show the old data for a few seconds.
        self._rebuild_at = time.monotonic() + _LONGEST_RETRY
        return problem

    def _leave(self, own: Node, why: str) -> None:
        """Start to leave the group. The stall watch calls this too, from its thread."""
        if self._departure.start(own):
            self._recover = True
            self._problems["recovery"] = f"it has left the group, because {why}"
            self._log(f"leaving the group, because {why}")

    # --- a member that is not serving --------------------------------------------------------------------------------
    def _try_recovery(self, own: Node) -> None:
        # A recovery occupies this thread, which must first give back the reserve.
        if time.monotonic() < self._retry_at or connection_reserve.is_held():
            return
        seen = self._snapshot()
        if not seen.metadata or not seen.metadata.instance(own.uuid):
            self._note("recovery", "")
            return
        without_quorum_for = self._no_quorum.held_for(seen.source is None)
        if own.disk_full and seen.source and not own.active:
            self._note("recovery", f"it rejoins once {host.FREE_ABOVE >> 20} MiB are free")
            return
        if own.disk_stalled:
            self._note("recovery", "it rejoins once its disk responds")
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
        is_rebuilt = self._may_rebuild(seen.nodes[own.name], seen)
        self._note("recovery", self._rebuild(own) if is_rebuilt else self._converge())
        self._read_journals(began)

    def _read_journals(self, since: float) -> None:
        try:
            self._unproven_restart = unproven_restart.newest(self._config.cluster, since) or self._unproven_restart
        except HaError as error:
            self._log(error.message)

    def _converge(self, rebuild: frozenset[str] = frozenset()) -> str:
        """Run one recovery, and return what still keeps the member out."""
        config = self._config
        desired = DesiredState(RECOVERED, ca=config.cluster.login.ca, member=config.name, unit=config.unit)
        desired = dataclasses.replace(desired, expendable=rebuild, rebuild=rebuild)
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
