# SPDX-License-Identifier: BSD-2-Clause
"""Rejoin a demoted primary, from its own host: the implementation of ``mysql_rejoin``.

One run does as much as is possible now and reports the next step; the next run continues from the current state.

* mysqld is stopped: unacknowledged transactions are truncated from the binlog if that is allowed (``plan.py``);
  otherwise a copy of the binlog's tail is saved. The caller, which knows the service, must then start mysqld.
* mysqld is running and has transactions that the primary lacks: they are archived, then a clone replaces all data. If a
  client may have received OK for any of them, an operator must first accept their loss by GTID.
* mysqld is running and has them only in its relay logs: they are archived under the same rule, then the relay logs are
  deleted.
* mysqld is running and has no extra transactions: it replicates, is registered, and acknowledges.
"""

from __future__ import annotations

import dataclasses
import functools
from typing import Any, Callable, Optional, Sequence

from ..binlog import archive, log_file
from ..errors import HaError
from ..files import relay_log_report
from ..gtid import EMPTY, GtidSet
from ..housekeeping.anonymous import mark_local_server
from ..refusal import Reason, Refusal
from ..replication import member, repoint
from ..replication import run as converge
from ..replication.effects import ExecutionOptions
from ..replication.plan import Decide
from ..replication.run import Report
from ..replication.situation import DesiredState
from ..server import schema
from ..server.read import read_state
from ..server.session import ConnectFailed, Login
from ..server.state import AUTOMATIC_REBUILD, DIFFERENT, ON, PENDING, REFUSED, TO_BE_CLONED, Member, ServerState
from ..topology.observe import Members
from ..topology.withdrawal import Withdrawal
from . import archive_contents, errant, peers, record, rewind, self_clone, stopped_server
from .announce import announce, build_row
from .plan import NewPrimary, NothingToRewind, Rewind
from .rewind import ArchiveSettings
from .stopped_server import ServerPaths
from .verdict import PeerTimeouts, Replica, Unknown
from .withdraw import Finding, ProofCheck

STATEMENT_WITHIN = 10.0

AUTO, REWIND, CLONE = "auto", "rewind", "clone"
WAYS = (AUTO, REWIND, CLONE)
DISCARD = "discard"
"""A method that ``auto`` may choose: only the relay logs are deleted."""

PRIMARY, START_NEEDED, REJOINED = "primary", "start_needed", "rejoined"
"""Outcomes of a run: the server is the primary; mysqld must be started now; the server has rejoined."""


@dataclasses.dataclass(frozen=True)
class Request:
    """Parameters of a rejoin.

    :param name: the rejoining server.
    :param way: the method. ``rewind`` and ``clone`` allow only that method; ``auto`` chooses one that is possible.
    :param given_up: transactions that an operator accepts as lost although they may have been acknowledged.
    """

    name: str
    paths: ServerPaths
    archive_settings: ArchiveSettings
    way: str = AUTO
    given_up: GtidSet = EMPTY
    timeouts: PeerTimeouts = PeerTimeouts()


@dataclasses.dataclass(frozen=True)
class Result:
    """Result of a rejoin.

    :param way: the method: ``none`` (no extra transactions), ``rewind``, ``discard`` or ``clone``.
    :param why: the reasons against a better method.
    :param steps: what was done, or would be done in check mode, as sentences.
    """

    changed: bool
    state: str
    way: str = "none"
    primary: str = ""
    surplus: GtidSet = EMPTY
    archive: str = ""
    why: tuple[Reason, ...] = ()
    steps: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()

    def as_result(self) -> dict[str, Any]:
        return {
            "state": self.state,
            "way": self.way,
            "primary": self.primary,
            "surplus": str(self.surplus),
            "transactions": len(self.surplus),
            "archive": self.archive,
            "why": [reason.as_result() for reason in self.why],
            "steps": list(self.steps),
        }


class Rejoin:
    """One rejoin run. ``log`` receives a line for each thing it waits for; ``now`` is in seconds since the epoch."""

    def __init__(
        self,
        members: Sequence[Member],
        login: Login,
        request: Request,
        desired: DesiredState,
        means: ExecutionOptions,
        *,
        check_only: bool,
        now: float,
        connect_timeout: float = 2.0,
        log: Callable[[str], None] = lambda line: None,
    ) -> None:
        self._members = tuple(members)
        self._login = login
        self._request = request
        self._desired = desired
        self._means = means
        self._check_only = check_only
        self._now = now
        self._connect_timeout = connect_timeout
        self._log = log
        self._pool = Members(members, login, connect_within=connect_timeout)
        self._peers = Members(
            [m for m in members if m.name != request.name], login, connect_within=connect_timeout, witnesses=True
        )

    def run(self) -> Result:
        """Run the rejoin.

        :raises HaError: a refusal with its reasons, or a failure. It is safe to run again.
        """
        self._pool.member(self._request.name)
        own = self._own_uuid()
        if self._check_only:
            return self._run(own)
        with self_clone.excluded(self._request.archive_settings.records, own) as cloned:
            result = self._run(own)
        if cloned is None:
            return result
        steps, surplus = ("wait for the automatic clone", *result.steps), GtidSet.parse(cloned.gtids)
        return dataclasses.replace(
            result, changed=True, way=CLONE, surplus=surplus, archive=cloned.archive, steps=steps
        )

    def _run(self, own: str) -> Result:
        try:
            cluster = self._request.archive_settings.cluster
            directory = "" if self._check_only else relay_log_report.DIRECTORY
            found = peers.ask(self._peers, own, self._request.timeouts, self._log, cluster=cluster, directory=directory)
            if isinstance(found, Unknown):
                raise Refusal((found.reason,)).as_error()
            if not isinstance(found, Replica):
                return Result(False, PRIMARY, primary=self._request.name)
            try:
                session = self._pool.session(self._request.name)
                if not self._check_only:
                    mark_local_server(self._log, as_replica=True)
                # Read this server before the primary, or transactions replicated in between would look errant.
                state = read_state(session, within=STATEMENT_WITHIN)
            except ConnectFailed as error:
                if error.kind != REFUSED:
                    raise
                return self._rejoin_stopped(peers.successor(self._peers, found, own, within=STATEMENT_WITHIN))
            primary = read_state(self._peers.session(found.primary.name), within=STATEMENT_WITHIN)
            return self._rejoin_running(state, own, dataclasses.replace(found, primary=primary))
        finally:
            self._peers.close()
            self._pool.close()

    def _own_uuid(self) -> str:
        """Read the server UUID from the data directory, which works whether or not mysqld is running.

        :raises HaError: ``server_unknown``.
        """
        own = archive.server_uuid(self._request.paths.data_directory)
        if not own:
            raise HaError(
                "server_unknown",
                f"cannot identify the server: {self._request.paths.data_directory} has no auto.cnf",
                evidence={"path": self._request.paths.data_directory},
                next_step="Run this as root on the host of the rejoining server, and check the datadir option.",
            )
        return own

    def _proof_check(self, own: str, new_primary: NewPrimary) -> ProofCheck:
        request, primary = self._request, self._peers.member(new_primary.name)
        write = None if self._check_only else functools.partial(announce, primary=primary, login=self._login)
        return ProofCheck(request.name, own, new_primary, request.paths, request.archive_settings, self._now, write)

    # --- mysqld is stopped -------------------------------------------------------------------------------------------
    def _rejoin_stopped(self, new_primary: NewPrimary) -> Result:
        paths = self._request.paths
        try:
            clean = stopped_server.shut_down_cleanly(paths)
        except HaError as error:
            if error.code != log_file.NO_KEY or self._request.way == REWIND:
                raise
            return self._start_needed(new_primary, (f"{error.message}: it is read once mysqld runs",))
        if clean is not False:
            return self._start_needed(new_primary, ("mysqld shut down cleanly: there is nothing to rewind",))
        stopped = stopped_server.read(paths, new_primary.executed)
        way = self._proof_check(stopped.server_uuid, new_primary).plan_rewind(stopped)
        if isinstance(way, NothingToRewind):
            return self._start_needed(new_primary, ("the primary has every transaction in this server's binlog",))
        if isinstance(way, Rewind) and self._request.way != CLONE:
            return self._rewind(way, stopped.server_uuid, new_primary)
        reasons = way.reasons if isinstance(way, Refusal) else ()
        if self._request.way == REWIND:
            raise Refusal(reasons).as_error()
        line = f"save a copy of the tail of {stopped.tail.path}"
        if not self._check_only:
            rewind.save_binlog_tail(paths, self._request.archive_settings.records, stopped.server_uuid, self._log)
        return Result(not self._check_only, START_NEEDED, CLONE, new_primary.name, why=reasons, steps=(line,))

    def _start_needed(self, new_primary: NewPrimary, steps: tuple[str, ...]) -> Result:
        return Result(False, START_NEEDED, primary=new_primary.name, steps=steps)

    def _rewind(self, way: Rewind, own: str, new_primary: NewPrimary) -> Result:
        steps = (
            f"archive {way.surplus}",
            f"truncate {way.path} at {way.offset}: crash recovery rolls back {len(way.surplus)} transactions",
        )
        archived = ""
        if not self._check_only:
            rewind_record = rewind.rewind(
                way,
                own,
                self._request.paths,
                self._request.archive_settings,
                now=self._now,
                announce=functools.partial(self._announce, new_primary.name),
            )
            archived = rewind_record.archive
        return Result(True, START_NEEDED, REWIND, new_primary.name, way.surplus, archived, steps=steps)

    def _announce(self, primary: str, rewind_record: record.Record) -> None:
        row = build_row(rewind_record, PENDING, "being rewound; not compared yet")
        announce(row, self._peers.member(primary), self._login)

    # --- mysqld is running -------------------------------------------------------------------------------------------
    def _rejoin_running(self, state: ServerState, own: str, found: Replica) -> Result:
        if state.server_uuid != own:
            raise HaError(
                "another_server",
                f"{self._request.name} responds, but is not the server in {self._request.paths.data_directory}",
                evidence={"answers": state.server_uuid, "data_directory": self._request.paths.data_directory},
                next_step="Run this on the host of the rejoining server, and check the name and datadir options.",
            )
        new_primary = peers.successor(self._peers, found, own, within=STATEMENT_WITHIN)
        extra = errant.find(state, new_primary).gtids
        check = self._proof_check(own, new_primary)
        finding = check.run(executed=state.executed)
        if finding.withdrawal is not None and finding.lost - self._request.given_up:
            raise _proof_withdrawn(finding.withdrawal)
        if not extra:
            check.give_up(finding.withdrawal)
            return self._rejoin_without_errant(state, found, new_primary)
        if self._request.way == REWIND:
            raise HaError(
                "already_started",
                f"cannot rewind {state.name}: mysqld has been started and has committed {extra}",
                evidence={"member": state.name, "gtids": str(extra)},
                next_step="Set way=auto to clone it.",
            )
        if state.receiver is not None and not errant.is_registered(state, found) and not self._check_only:
            state = self._stop_replication(state)
            session, left = self._pool.session(state.name), errant.find(state, new_primary)
            if errant.apply_if_unreadable(left, state, found, session, self._request.paths, stall=self._means.stall):
                state = read_state(session, within=STATEMENT_WITHIN)
        return self._handle_errant(state, found, check, finding)

    def _rejoin_without_errant(self, state: ServerState, found: Replica, new_primary: NewPrimary) -> Result:
        """Register the server again. If it needs purged binlogs, clone it: the primary has all its transactions."""
        in_service = state.server_uuid not in found.term.out_of_service
        if in_service and state.executed and found.primary.purged - state.received and self._request.way != REWIND:
            report = self._converge(new_primary, None, frozenset({state.name}))
            return self._result(report, CLONE, new_primary, EMPTY, "", ())
        return self._register_again(state.server_uuid, new_primary)

    def _stop_replication(self, state: ServerState) -> ServerState:
        """Stop replication, so that no transactions arrive or move between the logs during archiving."""
        session, stall = self._pool.session(state.name), self._means.stall
        repoint.stop_errant_replica(session, state, within=stall)
        if state.applier and state.applier.state == ON and not state.applier.delay:
            repoint.wait_executed(session, within=STATEMENT_WITHIN, stall=stall)
        return read_state(session, within=STATEMENT_WITHIN)

    def _handle_errant(self, state: ServerState, found: Replica, check: ProofCheck, finding: Finding) -> Result:
        request, session, new_primary = self._request, self._pool.session(state.name), check.new_primary
        errant_gtids = errant.find(state, new_primary)
        extra, why = errant_gtids.gtids, errant.find_acknowledgement_risks(errant_gtids, state, self._peers, found)
        archived = errant.archive(
            errant_gtids, session, request.paths, request.archive_settings, now=self._now, apply=not self._check_only
        )
        why += finding.doubts
        if why and not extra <= request.given_up:
            raise _may_be_acknowledged(state.name, extra | finding.lost, archived, why)
        check.give_up(finding.withdrawal)
        if request.way == CLONE or not errant.can_discard(errant_gtids, state, found):
            report = self._converge(new_primary, None, frozenset({state.name}))
            return self._result(report, CLONE, new_primary, extra, archived, why, f"archive {extra}")
        steps: tuple[str, ...] = (f"archive {extra}", f"delete the relay logs of {state.name}")
        if not self._check_only:
            repoint.discard_relay_logs(session, within=STATEMENT_WITHIN)
            steps += self._register_again(state.server_uuid, new_primary).steps
        return Result(True, REJOINED, DISCARD, new_primary.name, extra, archived, why, steps)

    def _register_again(self, uuid: str, new_primary: NewPrimary) -> Result:
        returned = schema.read_rejoin_states(self._peers.session(new_primary.name), within=STATEMENT_WITHIN)
        if returned.get(uuid) in (DIFFERENT, TO_BE_CLONED):
            # Its extra transactions are already archived, so replacing its data loses nothing.
            report = self._converge(new_primary, None, frozenset({self._request.name}))
            return self._result(report, CLONE, new_primary, EMPTY, "", ())
        own = next((m for m in new_primary.term.members if m.name == self._request.name), None)
        stays_out = own is not None and own.out not in ("", AUTOMATIC_REBUILD)
        operation = member.REPOINT if stays_out else member.BRING_BACK
        decide = functools.partial(member.next_step, member.Request(operation, self._request.name))
        try:
            return self._result(self._converge(new_primary, decide, frozenset()), "none", new_primary, EMPTY, "", ())
        except HaError as error:
            reasons = error.evidence.get("reasons") or [{"code": error.code}]
            if all(reason["code"] != "member_is_empty" for reason in reasons):
                raise
        # A clone to this server was interrupted, so it has no data left to lose.
        return self._result(self._converge(new_primary, None, frozenset()), CLONE, new_primary, EMPTY, "", ())

    def _converge(self, new_primary: NewPrimary, decide: Optional[Decide], expendable: frozenset[str]) -> Report:
        """Run convergence. A clone needs all of it: it deregisters the server first and chooses the donor.

        Other members that are not semi-sync replicas are left alone: two with errant transactions would block each
        other.
        """
        term = new_primary.term
        counted = {m.name for m in term.acknowledgers} | {new_primary.name, self._request.name}
        desired = dataclasses.replace(
            self._desired,
            k=max(term.k, 1),
            acknowledgement=term.acknowledgement,
            primary="",
            expendable=expendable,
            given_up=self._request.given_up,
            untouched=frozenset(m.name for m in term.members) - counted,
        )
        return converge.converge(
            self._members,
            self._login,
            desired,
            self._means,
            cluster=self._request.archive_settings.cluster,
            connect_timeout=self._connect_timeout,
            check_only=self._check_only,
            decide=decide,
        )

    def _result(
        self,
        report: Report,
        way: str,
        new_primary: NewPrimary,
        extra: GtidSet,
        archived: str,
        why: tuple[Reason, ...],
        *before: str,
    ) -> Result:
        steps = (*before, *(str(step["sentence"]) for step in report.steps))
        return Result(report.changed, REJOINED, way, new_primary.name, extra, archived, why, steps, report.warnings)


def _proof_withdrawn(withdrawal: Withdrawal) -> HaError:
    """Return the usual refusal, whose code and evidence callers know, with the exact command."""
    name, reason = withdrawal.member, withdrawal.as_reason()
    error = _may_be_acknowledged(name, GtidSet.parse(withdrawal.gtids), withdrawal.archive, (reason,))
    message = f"refusing to overwrite {name}: {reason.message}"
    return HaError(error.code, message, evidence=error.evidence, next_step=reason.next_step)


def _may_be_acknowledged(name: str, extra: GtidSet, archived: str, why: tuple[Reason, ...]) -> HaError:
    contents = archive_contents.describe(archived)
    return HaError(
        "may_be_acknowledged",
        f"refusing to discard {extra}: only {name} has these transactions, and clients may have received OK for them: "
        + "; ".join(reason.message for reason in why),
        evidence={
            "member": name,
            "gtids": str(extra),
            "archive": archived,
            "contents": contents,
            "reasons": [reason.as_result() for reason in why],
        },
        next_step=f"This may be data loss. Review the rows in {archived or 'its binlogs'} with the data's owners"
        " (mysql-ha-decrypt FILE prints encrypted ones). To accept the loss, pass the GTID set in given_up (playbook:"
        f" -e mysql_ha_given_up=GTIDS) and run again. {contents}".rstrip(),
    )
