# SPDX-License-Identifier: BSD-2-Clause
"""The rejoin service: after mysqld starts, resume replication from the primary if that is safe.

The mysqld unit starts it (``ExecStartPost=``) as a separate unit, so it does not delay startup and is retried while the
peers are unreachable. The keeper starts it on a replica that has missed a failover, or is to be rebuilt. The cases:

* The server is writable: nothing to do.
* It is the primary of the newest term: it resumes writes as soon as that is safe (``reopen.py``).
* It has transactions that the primary lacks: they are archived, and it does not replicate until it is cloned. That
  happens automatically if none was acknowledged to a client (``self_clone.py``).
* It was the primary, and a proven failover dropped a commit that it had completed: the proof is withdrawn
  (``withdraw.py``), and it waits for an operator.
* It has such transactions only in its relay logs, and none was acknowledged to a client: they are archived, the relay
  logs are deleted, and it replicates.
* It is damaged, and the manager has taken it out of service for that: it is cloned.
* Otherwise it replicates with auto-positioning. It acknowledges only if it is a registered semi-sync replica, which
  a demoted primary is not.

A rewound server is then verified: it must have no GTID that the primary lacks, and every row in the rejoin archive must
be identical on both. Until the primary's ``rejoin`` table records that, it neither acknowledges nor is a failover
candidate.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import socket
import time
from typing import Callable, Optional, Sequence

from ..binlog import archive
from ..clone.facts import is_recipient, read_progress
from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..housekeeping import integrity_report, rebuilds, rejoin_activity
from ..housekeeping.anonymous import mark_local_server
from ..replication import receivers, repoint
from ..server.accounts import replication_user
from ..server.executed import read_executed
from ..server.locks import Locks
from ..server.read import read_state
from ..server.session import Login, Session
from ..server.state import DIFFERENT, OFF, ON, PENDING, TO_BE_CLONED, VERIFIED, Fitness, Rejoin, ServerState
from ..service_runner import EXIT_CONFIG, argument_parser
from ..services.fault_points import reach
from ..services.service_log import stdout_log
from ..topology import lineage, reattachment
from ..topology.observe import Members
from . import config, errant, inconclusive, peers, record, relay_discard, reopen, self_clone
from .announce import announce, build_row
from .compare import DIFFERENT as NOT_EQUAL
from .compare import EQUAL, UNKNOWN, compare
from .config import Config
from .plan import NewPrimary, surplus
from .verdict import PeerTimeouts, Replica, Unknown, Verdict
from .withdraw import Finding, ProofCheck

STATEMENT_WITHIN = 10.0
CONNECTED_WITHIN = 30.0
STALLED_AFTER = 60.0
"""Seconds the applier may make no progress. There is no total limit: catch-up time depends on the downtime."""
LOCKED_WITHIN = 5
"""Short, because the lock holder may be waiting for this service's next check."""
_CLONE_ENDS_BEFORE = 60.0
"""If the process start time is unavailable, a clone that ended this many seconds before the start may have caused it.
"""
_START_TICKS = 19
"""Index of ``starttime`` in /proc/PID/stat, counted from the field after the command name."""
EXIT_AGAIN = 75
"""EX_TEMPFAIL from sysexits.h: systemd restarts the unit."""

_VERDICTS = {EQUAL: VERIFIED, NOT_EQUAL: DIFFERENT, UNKNOWN: PENDING}

Log = Callable[[str], None]


class RejoinService:
    """One run of the rejoin service. It connects to the local server, and takes its lock, through the Unix socket."""

    def __init__(self, settings: Config, log: Log, *, now: Callable[[], float], host: str) -> None:
        self._settings = settings
        self._log = log
        self._now = now
        self._host = host
        self._clone: Optional[self_clone.Attempt] = None
        """The automatic clone that is due."""
        self._discard: Optional[relay_discard.Discard] = None
        self._peers = Members(settings.peers, settings.login, connect_within=peers.POLL_TIMEOUT, witnesses=True)
        local_login = Login(settings.root, unix_socket=settings.socket)
        own = [member for member in settings.members if member.name == settings.name]
        self._local = Members(
            own, settings.login, logins={settings.name: local_login}, connect_within=STATEMENT_WITHIN, witnesses=True
        )

    def close(self) -> None:
        self._local.close()
        self._peers.close()

    @property
    def _session(self) -> Session:
        return self._local.session(self._settings.name)

    def run(self) -> int:
        """Run the service and return the exit code: 0, or ``EXIT_AGAIN``."""
        state = read_state(self._session, within=STATEMENT_WITHIN)
        if state.writable:
            self._log("this server is writable: nothing to do")
            return 0
        if reopen.is_still_primary(state):
            resumer = reopen.WriteResumer(self._settings, self._peers, lambda: self._session, self._log)
            if resumer.run():
                return 0
            state = read_state(self._session, within=STATEMENT_WITHIN)
        found = self._ask(state)
        if isinstance(found, Unknown):
            self._log(f"{found.reason.message}; will retry")
            return EXIT_AGAIN
        if not isinstance(found, Replica):
            self._log("no other server is primary; run the playbook lossless.mysql_ha.site to register one")
            return 0
        if not any(member.server_uuid == state.server_uuid for member in found.term.members):
            self._log("this server is not in the membership record; the playbook lossless.mysql_ha.site adds members")
            return 0
        just_cloned = _just_cloned(self._session, state, self._settings.paths.data_directory)
        attempt = self_clone.read(self._settings.records, state.server_uuid)
        if attempt is not None:
            outcome = self._cloner(found).resume(attempt, state, just_cloned)
            if outcome != self_clone.ENDED:
                return EXIT_AGAIN if outcome == self_clone.UNDER_WAY else 0
        elif just_cloned and _awaits_its_run(state, found):
            self._log("this server was just cloned: the run that cloned it will start replication")
            return 0
        pending = self._pending(state)
        if pending is not None and _already_replicating(state, found.primary.server_uuid, False):
            # A convergence run has started replication on it, and holds the lock until it is verified.
            return self._clone_if_due(found) if self._verify(pending, found) else EXIT_AGAIN
        mark_local_server(self._log, as_replica=True)
        self._prepare_discard(state, found)
        # A failover may be about to stop its receiver, or a convergence run to clone it, so the state read before
        # taking the lock may be stale.
        locks = Locks(self._local, self._settings.cluster, within=STATEMENT_WITHIN)
        locks.take([self._settings.name], 1, wait=LOCKED_WITHIN)
        try:
            # Poll only once: if the primary has just died, the failover needs this lock.
            again = peers.ask(self._peers, state.server_uuid, PeerTimeouts(0, 0), self._log, own_term=state.term)
            if not isinstance(again, Replica) or again.term != found.term:
                self._log("the primary has changed in the meantime; will retry")
                return EXIT_AGAIN
            follows = self._rejoin(again)
        finally:
            locks.release()
        self_clone.forget(self._settings.records)
        if not follows:
            return self._clone_if_due(again)
        # Wait without the lock: if the primary has just died, this wait is futile and the failover needs the lock.
        repoint.wait_connected(self._session, again.primary.server_uuid, within=CONNECTED_WITHIN)
        self._log(follows)
        pending = self._pending(state)
        return self._clone_if_due(again) if pending is None or self._verify(pending, again) else EXIT_AGAIN

    def has_given_up(self) -> bool:
        """Return whether ``run`` has left the server idle, and no other run is setting it up after a clone."""
        state = read_state(self._session, within=STATEMENT_WITHIN)
        is_idle = not state.writable and (state.receiver is None or state.receiver.state == OFF)
        return is_idle and not _just_cloned(self._session, state, self._settings.paths.data_directory)

    def _clone_if_due(self, found: Replica) -> int:
        return EXIT_AGAIN if self._clone and self._cloner(found).start(self._clone) == self_clone.UNDER_WAY else 0

    def _clone_rewound(self, pending: record.Record, found: Replica) -> str:
        """Schedule the clone of a rewound server that cannot be verified. Return what happens next, for the log."""
        self._add_rows(pending)
        state = read_state(self._session, within=STATEMENT_WITHIN)
        if self._settings.clone is None or not self_clone.is_allowed(state, EMPTY, found):
            return self._clone_hint
        self._stop_replication()
        self._clone = self_clone.Attempt(state.server_uuid, pending.gtids, pending.archive)
        return "It is cloned automatically"

    def _add_rows(self, pending: record.Record) -> None:
        """Decode what the rewind has archived, if it left that for now. The comparison reports a bad archive."""
        with contextlib.suppress(HaError):
            archive.add_rows(pending.archive)

    def _stop_replication(self) -> None:
        repoint.stop_receiver(self._session, within=STATEMENT_WITHIN)
        repoint.stop_applier(self._session, within=STALLED_AFTER)

    def _prepare_discard(self, state: ServerState, found: Replica) -> None:
        if relay_discard.is_needed(state):
            self._discard = relay_discard.Discard(self._settings, now=self._now())
            self._discard.prepare(self._session, self._peers.session(found.primary.name))

    def _cloner(self, found: Replica) -> self_clone.Cloner:
        return self_clone.Cloner(self._settings, lambda: self._session, self._peers, found, self._log)

    def _ask(self, state: ServerState) -> Verdict:
        return peers.ask(
            self._peers,
            state.server_uuid,
            self._settings.timeouts,
            self._log,
            own_term=state.term,
            directory=self._settings.reports,
        )

    def _rejoin(self, found: Replica) -> str:
        """Start replication if possible. Return the line to log once connected; empty if it does not replicate."""
        # Read this server's GTIDs before the primary's, or transactions replicated in between would look errant.
        state = self._local.read(self._settings.name, within=STATEMENT_WITHIN)
        primary = read_state(self._peers.session(found.primary.name), within=STATEMENT_WITHIN)
        # The poll may have waited seconds for an unreachable peer, while this server was registered or deregistered.
        newer = primary.term if primary.term and primary.term.term == found.term.term else found.term
        found = Replica(max(found.term, newer, key=lambda row: row.revision), primary)
        if primary.offline_mode and self._return_to_successor(state, found):
            return ""
        new_primary = peers.successor(self._peers, found, state.server_uuid, within=STATEMENT_WITHIN)
        if isinstance(state.sidecar, ServerState) and not errant.is_registered(state, found):
            ahead = functools.partial(lineage.ahead, primary=primary, promotions=new_primary.promotions)
            receivers.release_sidecar(self._local, state, ahead, within=STATEMENT_WITHIN)
            state = self._local.read(self._settings.name, within=STATEMENT_WITHIN)
        extra = errant.find(state, new_primary)
        if extra.gtids and self_clone.is_replicating(state) and not errant.is_registered(state, found):
            # No transaction may arrive, or move between the logs, while they are archived.
            self._stop_replication()
            state = read_state(self._session, within=STATEMENT_WITHIN)
            extra = errant.find(state, new_primary)
        if errant.apply_if_unreadable(extra, state, found, self._session, self._settings.paths, stall=None):
            state = read_state(self._session, within=STATEMENT_WITHIN)
            extra = errant.find(state, new_primary)
        finding = self._check_proof(state, new_primary, primary) if extra.applied else Finding()
        if finding.withdrawal is not None and not finding.withdrawal.given_up:
            self._log(f"DATA LOSS: {finding.withdrawal.message}. {finding.withdrawal.next_step}")
            return ""
        gap = primary.purged - state.stored
        if extra.gtids and not self._handle_errant(state, found, extra, finding):
            return ""
        if damage := self._damage_to_remove(state, found):
            self._stop_replication()
            self._clone = self_clone.Attempt(state.server_uuid, "", "", damage=damage)
            return ""
        if not gap:
            return self._start_replication(state, found)
        why = f"{primary.name} has purged the binlogs with {gap}"
        pending = self._pending(state)
        if pending is not None:
            # The comparison after its rewind can never run.
            self._announce(build_row(pending, TO_BE_CLONED, why), primary)
        self._log(f"cannot replicate: {why}. {self._clone_rewound(pending, found) if pending else self._clone_hint}")
        return ""

    def _damage_to_remove(self, state: ServerState, found: Replica) -> str:
        """Return why this server is to be rebuilt now; empty if it is to replicate instead."""
        if not (self._settings.clone and found.term.is_out_for_rebuild(state.server_uuid)):
            return ""
        # Just after a start the keeper has no report, and just after a clone it still has that of the old data.
        is_left_to_operator = state.host_report is not None and not state.host_report.awaits_rebuild
        if is_left_to_operator or found.primary.fitness.objection or rebuilds.are_exhausted(self._now()):
            return ""
        return Fitness(tuple(integrity_report.read().damage)).objection

    def _return_to_successor(self, state: ServerState, found: Replica) -> bool:
        """Acknowledge a new primary whose membership record waits for this replica. Return whether there is one."""
        states = self._peers.observe(within=peers.POLL_TIMEOUT).states.values()
        successor = reattachment.waiting_successor(state, found.term, states)
        if successor is not None:
            self._attach(state, successor, acknowledge=True)
            self._log(f"replicating from {successor.name}, whose promotion waits for this replica")
        return successor is not None

    @property
    def _clone_hint(self) -> str:
        return (
            f"Clone this server: ansible-playbook lossless.mysql_ha.rejoin -e mysql_ha_returning={self._settings.name}"
        )

    # --- with errant transactions ------------------------------------------------------------------------------------
    def _check_proof(self, state: ServerState, new_primary: NewPrimary, primary: ServerState) -> Finding:
        places = (self._settings.paths, self._settings.archive_settings(self._host))
        write = functools.partial(self._announce, primary=primary)
        check = ProofCheck(self._settings.name, state.server_uuid, new_primary, *places, self._now(), write)
        return check.run(executed=state.executed)

    def _handle_errant(self, state: ServerState, found: Replica, extra: errant.Errant, finding: Finding) -> bool:
        """Archive the errant transactions. Return whether they were also discarded, so replication can start."""
        settings, gtids = self._settings, extra.gtids
        archived = errant.archive(
            extra, self._session, settings.paths, settings.archive_settings(self._host), now=self._now(), apply=True
        )
        discards = errant.can_discard(extra, state, found)
        clones = settings.clone is not None and self_clone.is_allowed(state, gtids, found, finding.unacknowledged)
        unacknowledged = (discards or clones) and not errant.find_acknowledgement_risks(
            extra, state, self._peers, found
        )
        if discards and unacknowledged:
            repoint.discard_relay_logs(self._session, within=STATEMENT_WITHIN)
            self._log(f"discarded {gtids} from the relay logs (dropped by a proven failover); archived in {archived}")
            return True
        hint = "" if unacknowledged else f". {self._clone_hint}"
        self._log(f"not replicating: this server has {gtids}, which the primary lacks; archived in {archived}{hint}")
        if unacknowledged:
            self._clone = self_clone.Attempt(state.server_uuid, str(gtids), archived)
        if extra.applied or unacknowledged:
            how = "it is being cloned" if unacknowledged else "run the playbook lossless.mysql_ha.rejoin to clone it"
            why = f"mysqld has committed these transactions; {how}"
            self._announce(
                Rejoin(state.server_uuid, found.term.term, TO_BE_CLONED, str(gtids), archived, why), found.primary
            )
        return False

    # --- without errant transactions ---------------------------------------------------------------------------------
    def _start_replication(self, state: ServerState, found: Replica) -> str:
        clone = read_progress(self._session, within=STATEMENT_WITHIN)
        if is_recipient(self._session, clone, within=STATEMENT_WITHIN):
            self._log("this server is being cloned: that run will start replication")
            return ""  # replication threads can block the restart that ends the clone
        primary, pending = found.primary, self._pending(state)
        if pending is not None:
            self._announce(build_row(pending, PENDING, "rewound; not compared yet"), primary)
        is_uncommitted = state.server_uuid in primary.uncommitted_acknowledgers(found.term)
        acknowledge = errant.is_registered(state, found) and not is_uncommitted and pending is None
        if self._discard is not None and relay_discard.is_needed(state):
            self._discard.finish(self._session, self._peers.session(primary.name))
            self._log(f"discarded the unreadable relay logs; they are saved in {self._discard.directory}")
        if not _already_replicating(state, primary.server_uuid, acknowledge):
            self._attach(state, primary, acknowledge=acknowledge)
        return f"replicating from {primary.name}" + (" as a semi-sync replica" if acknowledge else "")

    def _pending(self, state: ServerState) -> Optional[record.Record]:
        return still_pending(record.read(self._settings.records), state.server_uuid, _cloned_at(self._session))

    def _attach(self, state: ServerState, primary: ServerState, *, acknowledge: bool) -> None:
        settings = self._settings
        user = replication_user(settings.prefix, state.server_id)
        source = primary.as_source(self._peers.member(primary.name), user)
        link = receivers.Link(
            source, user, settings.password, settings.replication_ca, heartbeat_period=settings.heartbeat_period
        )
        receivers.repoint_member(
            self._local, state, link, acknowledge=acknowledge, within=CONNECTED_WITHIN, stall=STALLED_AFTER
        )

    def _verify(self, pending: record.Record, found: Replica) -> bool:
        """Compare this server with the primary, and return whether a verdict was reached.

        Runs without the lock: it may be slow, and nothing depends on this server yet.
        """
        reach("verify:before")
        self._add_rows(pending)
        primary = found.primary
        primary_session = self._peers.session(primary.name)
        repoint.wait_executed(self._session, _executed(primary_session), within=STATEMENT_WITHIN, stall=STALLED_AFTER)
        extra = surplus(_executed(self._session), _executed(primary_session), primary.server_uuid)
        if extra:
            verdict, why = DIFFERENT, f"it has {extra}, which {primary.name} lacks"
        else:
            compared = compare(pending.archive, self._session, primary_session, accept_overwritten=True)
            verdict, why = _VERDICTS[compared.verdict], compared.why
            if verdict == PENDING and compared.for_good:
                verdict = TO_BE_CLONED
            elif verdict == PENDING and inconclusive.count(self._settings.records, pending, self._now()):
                verdict = TO_BE_CLONED
                why += f"; no attempt in {inconclusive.RETRY_FOR / 60:g} minutes was conclusive"
        if verdict == PENDING:
            self._log(f"comparison with {primary.name} is inconclusive: {why}; will retry")
            self._announce(build_row(pending, PENDING, why), primary)
            return False
        if verdict == DIFFERENT:
            repoint.stop_receiver(self._session, within=STATEMENT_WITHIN)
            self._log(f"this server DIFFERS from {primary.name}: {why}. Receiver stopped. {self._clone_hint}")
        if verdict == TO_BE_CLONED:
            self._log(f"cannot compare with {primary.name}: {why}. {self._clone_rewound(pending, found)}")
        self._announce(build_row(pending, verdict, why), primary)
        record.write(dataclasses.replace(pending, state=verdict, why=why), self._settings.records)
        if verdict == VERIFIED:
            self._log(f"verified: {why}. {pending.gtids} were rolled back; their events are in {pending.archive}")
        return True

    def _announce(self, row: Rejoin, primary: ServerState) -> None:
        """Write the row to the primary's ``rejoin`` table."""
        announce(row, self._peers.member(primary.name), self._settings.keeper, within=STATEMENT_WITHIN)


def _awaits_its_run(state: ServerState, found: Replica) -> bool:
    """Return whether the run that has just cloned the server sets it up. None does that if it is out of service."""
    missed_failover = self_clone.is_replicating(state) and state.term is not None and state.term.term < found.term.term
    return not (missed_failover or relay_discard.is_needed(state) or found.term.is_out_for_rebuild(state.server_uuid))


def _already_replicating(state: ServerState, primary_uuid: str, acknowledge: bool) -> bool:
    """Return whether another run has already set up replication as desired.

    It is then left alone, because a semi-sync replica that reconnects is briefly counted twice.
    """
    applier = state.applier
    return (
        state.follows(primary_uuid)
        and applier is not None
        and applier.state == ON
        and state.semi_sync.replica_enabled == acknowledge
    )


def still_pending(
    rewind_record: Optional[record.Record], server_uuid: str, cloned_at: float
) -> Optional[record.Record]:
    """Return the record of a rewind that is not verified yet; None if a clone has replaced the data since."""
    if rewind_record is None or not rewind_record.pending or rewind_record.server_uuid != server_uuid:
        return None
    return rewind_record if rewind_record.at > cloned_at else None


def _just_cloned(session: Session, state: ServerState, data_directory: str) -> bool:
    """Return whether this start is the restart that completes a clone.

    MySQL records the end of a clone after that restart, so a later start never qualifies, however soon it follows.
    """
    row = session.one("SELECT @@GLOBAL.pid_file AS path", within=STATEMENT_WITHIN)
    began = _process_began(os.path.join(data_directory, str(row["path"])))
    return _cloned_at(session) >= (state.clock - state.uptime - _CLONE_ENDS_BEFORE if began is None else began)


def _process_began(pid_file: str) -> Optional[float]:
    """Return the start time of the process in the PID file, in seconds since the epoch; None if unavailable."""
    try:
        with open(pid_file, encoding="ascii") as stream:
            pid = int(stream.read())
        with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as stream:
            ticks = int(stream.read().rpartition(")")[2].split()[_START_TICKS])
    except (OSError, ValueError, IndexError):
        return None
    return time.time() - (time.clock_gettime(time.CLOCK_BOOTTIME) - ticks / os.sysconf("SC_CLK_TCK"))


def _cloned_at(session: Session) -> float:
    """Return when the last clone to this server completed, in seconds since the epoch; 0 if never."""
    row = session.one(
        "SELECT UNIX_TIMESTAMP(END_TIME) AS ended FROM performance_schema.clone_status"
        " WHERE STATE = 'Completed' AND DESTINATION = 'LOCAL INSTANCE'",
        within=STATEMENT_WITHIN,
    )
    return float(row["ended"] or 0) if row else 0.0


def _executed(session: Session) -> GtidSet:
    return read_executed(session, within=STATEMENT_WITHIN)


_log = stdout_log("rejoin")


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        None, "Resume replication from the primary after mysqld has started.", config_path=config.PATH
    )
    options = parser.parse_args(arguments)
    if not os.path.exists(options.config):
        _log(f"{options.config} does not exist: nothing to do")
        return 0
    try:
        loaded = config.load(options.config)
    except HaError as error:
        _log(str(error))
        return EXIT_CONFIG
    return _run_reported(loaded, rejoin_activity.Reporter(time.monotonic()))


def _run_reported(settings: Config, reporter: rejoin_activity.Reporter) -> int:
    def log(line: str) -> None:
        _log(line)
        reporter.report(rejoin_activity.RUNNING, time.monotonic(), line)

    with contextlib.closing(RejoinService(settings, log, now=time.time, host=socket.gethostname())) as service:
        try:
            mark_local_server(log)
            status = service.run()
            has_given_up = not status and service.has_given_up()
        except HaError as error:
            log(str(error))
            status, has_given_up = EXIT_AGAIN, False
    if status or has_given_up:
        reporter.report(rejoin_activity.RETRYING if status else rejoin_activity.GAVE_UP, time.monotonic())
    else:
        reporter.succeed()
    return status


if __name__ == "__main__":
    raise SystemExit(main())
