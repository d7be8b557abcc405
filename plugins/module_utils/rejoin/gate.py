# SPDX-License-Identifier: BSD-2-Clause
"""The pre-start check ("restart gate"): runs as ``ExecStartPre=`` and decides what crash recovery may commit.

A server that did not shut down cleanly may have transactions that were waiting for a semi-sync acknowledgement. Crash
recovery would commit them. If another server was promoted in the meantime they are errant, and once they are committed
only a clone removes them. The check therefore queries the peers first. The cases:

* The last logged transaction came from another server: this was a replica, no client was waiting, and it starts at
  once.
* Another server is primary by a proven promotion, and this one has unacknowledged transactions: they are archived and
  truncated from the binlog, and mysqld starts without them. If the binlog shows that one was acknowledged after all,
  the proof is withdrawn instead (``withdraw.py``).
* Another server is primary and has all of this server's transactions: it starts.
* It is still the primary: it starts read-only, as set in its option file. Recovered transactions count as acknowledged
  only once k semi-sync replicas have them, which is ensured before writes resume (``reopen.py``). A failover may be
  about to start, so the check waits a few seconds, unless k semi-sync replicas have everything in the binlog. In that
  case any promoted replica has it too, and crash recovery cannot commit anything errant.
* The peers are unreachable, or the promotion was not proven: a copy of the binlog's tail is saved, and mysqld starts
  read-only without replication.

Before that, at every start, it reads and repairs the relay logs (``relay_check.py``; in a group,
``torn_group_log.py``). Afterwards it removes a torn tail from the binlog (``torn_binlog.py``).

On a full disk the check first waits for space (``disk_space.py``). It waits for a running failover, otherwise for a
bounded time, and always exits with 0: blocking the start would not help, and a started server is read-only and does not
replicate. Output goes to the systemd journal.
"""

from __future__ import annotations

import functools
import os
import socket
import sys
import time
from typing import Callable, Optional, Sequence

from ..binlog.archive import server_uuid
from ..errors import HaError
from ..refusal import Refusal
from ..server import socket_lock
from ..server.state import PENDING, WAITS_FOR_SPACE, Member, Observation, Rejoin
from ..service_runner import argument_parser
from ..services.fault_points import reach
from ..services.service_log import stdout_log
from ..topology.observe import Members
from . import announce as rejoin_table
from . import config, disk_space, peers, record, relay_check, rewind, stopped_server, torn_binlog, torn_group_log
from .config import Config
from .gate_progress import Progress
from .plan import NewPrimary, NothingToRewind, Rewind, RewindPlan
from .verdict import Replica, StillPrimary, Unknown
from .withdraw import ProofCheck

STATEMENT_WITHIN = 5.0

Log = Callable[[str], None]


def run_check(settings: Config, log: Log, *, now: float, host: str) -> None:
    """Decide whether to rewind, and do what is needed before mysqld starts.

    :raises HaError: the check failed; mysqld may start anyway.
    """
    if os.path.exists(config.GROUP_CONFIG_PATH):
        log("Group Replication member: no unacknowledged transactions in the binlog; starting mysqld")
        return
    paths = settings.paths
    clean = stopped_server.shut_down_cleanly(paths)
    if clean is None:
        log("no binlog yet; starting mysqld")
        return
    if clean:
        log("clean shutdown: there is nothing to rewind; starting mysqld")
        return
    own_uuid = server_uuid(paths.data_directory)
    if stopped_server.ended_as_replica(paths, own_uuid):
        log("this server was a replica: no unacknowledged transactions in the binlog; starting mysqld")
        return
    pool = Members(settings.peers, settings.login, connect_within=peers.POLL_TIMEOUT, witnesses=True)
    try:
        replicated = functools.partial(_all_replicated, paths)
        found = peers.ask(
            pool,
            own_uuid,
            settings.timeouts,
            log,
            cluster=settings.cluster,
            directory=settings.reports,
            skip_settle=replicated,
        )
        if isinstance(found, StillPrimary):
            _log_still_primary(found, log)
        elif isinstance(found, Replica):
            log(f"{found.primary.name} is primary in term {found.term.term} ({found.term.proof})")
            new_primary = peers.successor(pool, found, own_uuid, within=STATEMENT_WITHIN)
            primary = pool.member(found.primary.name)
            plan = _plan(settings, new_primary, primary, now=now, host=host)
            _execute_plan(plan, settings, own_uuid, primary, log, now=now, host=host)
        elif isinstance(found, Unknown):
            log(f"{found.reason.message}: {found.reason.next_step}")
            rewind.save_binlog_tail(settings.paths, settings.records, own_uuid, log)
    finally:
        pool.close()


def _plan(settings: Config, new_primary: NewPrimary, primary: Member, *, now: float, host: str) -> RewindPlan:
    def announce(row: Rejoin) -> None:
        rejoin_table.announce(row, primary, settings.keeper)

    stopped = stopped_server.read(settings.paths, new_primary.executed)
    places = (settings.paths, settings.archive_settings(host))
    return ProofCheck(settings.name, stopped.server_uuid, new_primary, *places, now, announce).plan_rewind(stopped)


def _all_replicated(paths: stopped_server.ServerPaths, observation: Observation) -> bool:
    """Return whether k semi-sync replicas have received every transaction in the binlog."""
    term = observation.term
    registered = {member.server_uuid for member in term.acknowledgers} if term else set()
    received = [state.received for state in observation.states.values() if state.server_uuid in registered]
    if term is None or not 0 < term.k <= len(received):
        return False
    # One primary writes one sequence, so a replica that has more transactions has all those of the others.
    return not stopped_server.has_transactions_outside(paths, sorted(received, key=len, reverse=True)[term.k - 1])


def _log_still_primary(found: StillPrimary, log: Log) -> None:
    if found.term is None:
        log("no member has a membership record, so no guarantee applies yet; starting mysqld")
        return
    log(
        f"no other server is primary (term {found.term.term}); starting mysqld read-only. Recovered transactions"
        " count as acknowledged once the semi-sync replicas have them"
    )


def _execute_plan(
    plan: object, settings: Config, own_uuid: str, primary: Member, log: Log, *, now: float, host: str
) -> None:
    def announce(rewind_record: record.Record) -> None:
        try:
            rejoin_table.announce(
                rejoin_table.build_row(rewind_record, PENDING, "being rewound; not compared yet"),
                primary,
                settings.keeper,
            )
        except HaError as error:
            # The rejoin service writes the row once mysqld has started.
            log(f"cannot record the rewind on {primary.name}: {error.message}")

    if isinstance(plan, NothingToRewind):
        log("the primary has all of this server's transactions; starting mysqld")
    elif isinstance(plan, Refusal):
        for reason in plan.reasons:
            log(f"not rewound, {reason.code}: {reason.message}")
        rewind.save_binlog_tail(settings.paths, settings.records, own_uuid, log)
        log(f"starting mysqld read-only, without replication. {plan.reasons[0].next_step}")
    elif isinstance(plan, Rewind):
        log(f"the failover dropped {plan.surplus} ({len(plan.surplus)}); the binlog does not contradict its proof")
        result = rewind.rewind(
            plan, own_uuid, settings.paths, settings.archive_settings(host), now=now, announce=announce, reach=reach
        )
        log(f"archived in {result.archive}; {result.size - result.offset} bytes saved in {result.kept}")
        log(f"{result.file} truncated at {result.offset}: crash recovery will roll them back; starting mysqld")


_log = stdout_log("restart gate")


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        None, "Pre-start check: decide what mysqld's crash recovery may commit.", config_path=config.PATH, check=True
    )
    options = parser.parse_args(arguments)
    if options.check:
        return _check(options.config)
    if not os.path.exists(options.config):
        _log(f"{options.config} does not exist; starting mysqld")
        return 0
    try:
        loaded = config.load(options.config)
        _remove_stale_socket_lock(loaded.socket, _log)
        with Progress(next(each for each in loaded.members if each.name == loaded.name)) as progress:
            _check_logs(loaded, progress)
    except HaError as error:
        _log(f"{error}; starting mysqld anyway, read-only")
    return 0


def _check_logs(settings: Config, progress: Progress) -> None:
    progress.phase = WAITS_FOR_SPACE
    disk_space.wait(dict.fromkeys((settings.paths.data_directory, os.path.dirname(settings.paths.index))), _log)
    progress.phase = "reading the relay logs"
    try:
        if os.path.exists(config.GROUP_CONFIG_PATH):
            torn_group_log.truncate_torn_tail(settings, _log)
        else:
            relay_check.check_relay_logs(settings, _log, now=time.time())
    finally:
        progress.phase = "comparing the binlog with the other members, and archiving what a failover has dropped"
        _check_binlog(settings)


def _check_binlog(settings: Config) -> None:
    try:
        run_check(settings, _log, now=time.time(), host=socket.gethostname())
    finally:
        torn_binlog.truncate_torn_tail(settings.paths, settings.records, _log)


def _remove_stale_socket_lock(path: str, log: Log) -> None:
    try:
        if socket_lock.remove_stale(path):
            log(f"removed stale lock file {path}.lock, which could prevent mysqld from starting")
    except OSError as error:
        log(f"cannot remove a stale {path}.lock: {error}")


def _check(path: str) -> int:
    try:
        config.load(path)
    except HaError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
