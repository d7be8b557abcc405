# SPDX-License-Identifier: BSD-2-Clause
"""A clone that the backup host pulls: a mysqld of its own takes the source's data, starts on them, says exactly which
transactions they hold, reads every table, and is shut down. What is left is a data directory that any mysqld of that
series starts on.
"""

from __future__ import annotations

import dataclasses
import os
import shutil
import subprocess
from typing import Union

from ...clone.copy import Begun, CloneLogin, finish, follow, from_donor, prepare
from ...clone.facts import read_clone_facts
from ...clone.progress import Progress
from ...errors import HaError, defect
from ...fault_points import reach
from ...gtid import GtidSet
from ...server.session import Session
from ..manifest import SETTINGS
from ..own_server import RESTART, OwnServer
from ..programs import find
from . import content, write_back
from .copied import Copied, Job
from .running import Running

DATA = "data"
_PLUGIN = "--plugin-load-add=mysql_clone.so"
_KERNEL_READS_AHEAD = "--innodb-read-ahead-threshold=0"
"""This server reads through the page cache. InnoDB's own reading ahead would add a third to the time for each table."""
_WRONG_PATH = 1525
_ITS_OWN = ("auto.cnf", "#innodb_temp")
"""Of the server that took the copy, and made again by any other. So are keys and certificates (.pem), relay logs."""


def take(job: Job) -> Copied:
    """
    :raises HaError: as ``clone/copy.py``; ``own_server_failed``, ``snapshot_inexact``.
    """
    within = job.patience.statement
    source = job.connect()
    try:
        variables = read_clone_facts(source, job.login.user, within=within).variables
        data = os.path.join(job.directory, DATA)
        with OwnServer(job.program, data, {name: variables[name] for name in SETTINGS}) as server:
            job.say("making a data directory for the copy")
            server.initialise()
            # Left to itself it begins with one thread, and adds others over many seconds.
            threads = f"--clone-max-concurrency={job.throttle.threads or job.readers}"
            server.start(_PLUGIN, threads, "--clone-autotune-concurrency=OFF")
            with write_back.meanwhile(data, job.sealing):
                _clone(job, source, server)
            reach("backup:cloned")
            copied = _check(job, server)
            server.stop(within=job.patience.start)
    finally:
        source.close()
    _leave_data_alone(data)
    return copied


def _clone(job: Job, source: Session, server: OwnServer) -> None:
    within, start = job.patience.statement, job.patience.start
    session = server.session(start_within=start)
    uuid = str(session.one("SELECT @@GLOBAL.server_uuid AS uuid", within=within)["uuid"]).lower()
    address = (job.source.host, job.source.replication_port)
    login = CloneLogin(job.login.user, job.login.password, job.login.ca)
    # The threads were given at its start; a limit on them here would have it begin with one again.
    bandwidth = dataclasses.replace(job.throttle, threads=None)
    begun = prepare(session, uuid, source, address, login, throttle=bandwidth, within=within)
    statement = from_donor(session, address, login, within=job.patience.copy).start()

    def connect() -> Session:
        if server.ended == RESTART:
            # Nobody of the source's accounts is asked who we are; and nothing that came along may begin by itself.
            server.start(_PLUGIN, "--skip-grant-tables", _KERNEL_READS_AHEAD)
        return server.connect(within=within)

    def say(line: str, seen: Progress) -> None:
        job.say("starting a server on the copy" if server.starts > 1 or seen.handed_over else line)

    try:
        done: Union[Session, Begun] = follow(
            "the copy",
            begun,
            connect,
            statement=statement,
            statement_within=within,
            clone_within=job.patience.copy,
            restart_within=start,
            say=say,
        )
    except HaError as error:
        if error.evidence.get("errno") != _WRONG_PATH:
            raise
        raise HaError(
            "tablespace_outside",
            f"{job.source.name} has a tablespace outside its data directory, which a clone would put at the same path"
            f" here, outside the backup: {error.evidence['clone'].get('error') or error.message}",
            evidence=error.evidence,
            next_step="Use mydumper or mysqldump; or move it: ALTER TABLE with TABLESPACE = innodb_system, then with"
            " TABLESPACE = innodb_file_per_table. Drop a general tablespace afterwards.",
        ) from error
    if isinstance(done, Begun):
        raise defect("a clone that was to be followed to its end was left")
    cloned = finish(done, begun, within=within)
    held = GtidSet.parse(str(done.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=within)["gtids"]))
    done.close()
    if held != cloned.executed:
        raise HaError(
            "snapshot_inexact",
            f"the copy of {job.source.name} holds other transactions than the clone plugin says",
            evidence={"held": str(held), "said": str(cloned.executed)},
            next_step="Take it again; if it is the same then, report this with the evidence.",
        )


def xtrabackup(job: Job) -> Copied:
    """By Percona XtraBackup, on the source's own host: copied, prepared, and started once as a clone is.

    Built by its documentation, and not run.

    :raises HaError: ``backup_program_failed``, ``backup_program_missing``, ``own_server_failed``.
    """
    within = job.patience.statement
    data = os.path.join(job.directory, DATA)
    source = job.connect()
    try:
        variables = read_clone_facts(source, job.login.user, within=within).variables
    finally:
        source.close()
    mysqld = find("mysqld")
    if not mysqld:
        raise HaError(
            "backup_program_missing",
            "this host has no mysqld to try the copy with",
            next_step="Run this on the source's own host.",
        )
    limits = [f"--throttle={job.throttle.data}"] if job.throttle.data else []
    for what, arguments in (
        ("copying", ["--backup", f"--datadir={variables['datadir']}", f"--parallel={job.readers}", *limits]),
        ("preparing the copy", ["--prepare"]),
    ):
        job.say(f"xtrabackup is {what}")
        program = Running(job, [*arguments, f"--target-dir={data}"], 0, out=subprocess.DEVNULL)
        try:
            program.start()
            program.ended_well()
        finally:
            program.close()
    with open(os.path.join(data, "xtrabackup_binlog_info"), encoding="utf-8") as file:
        held = position(file.read())
    with OwnServer(mysqld, data, {name: variables[name] for name in SETTINGS}) as server:
        server.start("--skip-grant-tables")
        session = server.session(start_within=job.patience.start)
        executed = GtidSet.parse(str(session.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=within)["gtids"]))
        if held - executed:
            # The server that was copied had the last ones in its binary log only.
            session.execute("SET GLOBAL gtid_purged = %s", (f"+{held - executed}",), within=within)
        session.execute("RESET REPLICA ALL", within=within)
        session.close()
        copied = _check(job, server)
        server.stop(within=job.patience.start)
    _leave_data_alone(data)
    return copied


def position(said: str) -> GtidSet:
    """The transactions in ``xtrabackup_binlog_info``: file, position and set, which may go on in further lines."""
    return GtidSet.parse("".join(said.split("\t", 2)[2:]).replace("\n", ""))


def _check(job: Job, server: OwnServer) -> Copied:
    within = job.patience.statement
    sessions = [server.session(start_within=job.patience.start) for _reader in range(job.readers)]
    try:
        executed = str(sessions[0].one("SELECT @@GLOBAL.gtid_executed AS gtids", within=within)["gtids"])
        tables = content.tables(
            sessions,
            checksums=job.checksums,
            within=within,
            table_within=job.patience.copy,
            said=lambda done, every: job.say(f"reading what the copy holds: {done} of {every} tables"),
        )
        return Copied(GtidSet.parse(executed), tables)
    finally:
        for session in sessions:
            session.close()


def _leave_data_alone(data: str) -> None:
    for name in os.listdir(data):
        if name in _ITS_OWN or name.endswith(".pem") or "-relay-bin." in name:
            path = os.path.join(data, name)
            if os.path.isdir(path):
                shutil.rmtree(path)
            else:
                os.unlink(path)
