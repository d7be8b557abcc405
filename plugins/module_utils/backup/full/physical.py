# SPDX-License-Identifier: BSD-2-Clause
"""Physical backups, pulled by the backup host with the clone plugin.

A temporary mysqld clones the source, restarts on the data, reports its exact GTID set, reads every table and shuts
down. The result is a data directory on which any mysqld of the same series can start.
"""

from __future__ import annotations

import dataclasses
import os
import shutil
import subprocess
from typing import Optional, Union

from ...clone.copy import CloneLogin, PreparedClone, finish, follow, from_donor, prepare
from ...clone.facts import read_clone_facts
from ...clone.progress import Progress
from ...errors import HaError, defect
from ...fault_points import reach
from ...gtid import GtidSet
from ...server.session import Session
from ..manifest import SETTINGS
from ..programs import find
from ..scratch_mysqld import RESTART, ScratchMysqld
from . import table_checksums, write_back
from .backup_job import BackupJob, BackupResult
from .tool_process import ToolProcess

DATA = "data"
_PLUGIN = "--plugin-load-add=mysql_clone.so"
_KERNEL_READS_AHEAD = "--innodb-read-ahead-threshold=0"
"""This server reads through the page cache. InnoDB's own read-ahead would make reading each table a third slower."""
_WRONG_PATH = 1525
_INSTANCE_FILES = ("auto.cnf", "#innodb_temp")
"""Files of the temporary server that any mysqld recreates. The same goes for .pem files and relay logs."""


def clone_backup(job: BackupJob) -> BackupResult:
    """Take a backup with the clone plugin.

    :raises HaError: as ``clone/copy.py``; ``own_server_failed``, ``snapshot_inexact``.
    """
    within = job.timeouts.statement
    source = job.connect()
    try:
        variables = read_clone_facts(source, job.login.user, within=within).variables
        data = os.path.join(job.directory, DATA)
        with ScratchMysqld(job.program, data, {name: variables[name] for name in SETTINGS}) as server:
            job.report_progress("initializing a data directory for the clone")
            server.initialise()
            # With autotuning, CLONE starts with one thread and takes many seconds to add more.
            threads = f"--clone-max-concurrency={job.throttle.threads or job.readers}"
            server.start(_PLUGIN, threads, "--clone-autotune-concurrency=OFF")
            with write_back.flush_in_background(data, job.codec):
                _clone(job, source, server)
            reach("backup:cloned")
            copied = _check(job, server)
            server.stop(within=job.timeouts.start)
    finally:
        source.close()
    _remove_instance_files(data)
    return copied


def _clone(job: BackupJob, source: Session, server: ScratchMysqld) -> None:
    within, start = job.timeouts.statement, job.timeouts.start
    session = server.session(start_within=start)
    uuid = str(session.one("SELECT @@GLOBAL.server_uuid AS uuid", within=within)["uuid"]).lower()
    address = (job.source.host, job.source.replication_port)
    login = CloneLogin(job.login.user, job.login.password, job.login.ca)
    # The thread count was set at startup; setting it again here would make CLONE start with one thread.
    bandwidth = dataclasses.replace(job.throttle, threads=None)
    begun = prepare(session, uuid, source, address, login, throttle=bandwidth, within=within)
    statement = from_donor(session, address, login, within=job.timeouts.copy).start()

    def connect() -> Session:
        if server.ended == RESTART:
            # The cloned accounts must not be used for our login, and nothing in the cloned data may start by itself.
            server.start(_PLUGIN, "--skip-grant-tables", _KERNEL_READS_AHEAD)
        return server.connect(within=within)

    def report_progress(line: str, seen: Progress) -> None:
        job.report_progress("starting a server on the copy" if server.starts > 1 or seen.handed_over else line)

    try:
        done: Union[Session, PreparedClone] = follow(
            "the copy",
            begun,
            connect,
            statement=statement,
            statement_within=within,
            clone_within=job.timeouts.copy,
            restart_within=start,
            report_progress=report_progress,
        )
    except HaError as error:
        if error.evidence.get("errno") != _WRONG_PATH:
            raise
        raise HaError(
            "tablespace_outside",
            f"{job.source.name} has a tablespace outside its data directory. A clone would write it to the same path"
            f" on this host, outside the backup: {error.evidence['clone'].get('error') or error.message}",
            evidence=error.evidence,
            next_step="Use the method mydumper or mysqldump, or move the table: ALTER TABLE with TABLESPACE ="
            " innodb_system, then with TABLESPACE = innodb_file_per_table. Drop a general tablespace afterwards.",
        ) from error
    if isinstance(done, PreparedClone):
        raise defect("following the clone returned before the clone had finished")
    cloned = finish(done, begun, within=within)
    gtids = GtidSet.parse(str(done.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=within)["gtids"]))
    done.close()
    if gtids != cloned.executed:
        raise HaError(
            "snapshot_inexact",
            f"gtid_executed of the copy of {job.source.name} differs from the GTID set that the clone plugin reports",
            evidence={"held": str(gtids), "said": str(cloned.executed)},
            next_step="Take the backup again. If the error recurs, report it with the evidence.",
        )


def xtrabackup_throttle(mib_per_second: Optional[int]) -> list[str]:
    """Return the option for a bandwidth limit. It counts chunks of 10 MiB per second, so that is the lowest limit."""
    return [f"--throttle={max(mib_per_second // 10, 1)}"] if mib_per_second else []


def xtrabackup(job: BackupJob) -> BackupResult:
    """Take a backup with Percona XtraBackup on the source's host: copy, prepare, and start it once like a clone.

    Written from its documentation and never run.

    :raises HaError: ``backup_program_failed``, ``backup_program_missing``, ``own_server_failed``.
    """
    within = job.timeouts.statement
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
            "cannot check the copy: mysqld is not installed on this host",
            next_step="Run this on the source's host.",
        )
    limits = xtrabackup_throttle(job.throttle.data)
    for what, arguments in (
        ("copying", ["--backup", f"--datadir={variables['datadir']}", f"--parallel={job.readers}", *limits]),
        ("preparing the copy", ["--prepare"]),
    ):
        job.report_progress(f"xtrabackup is {what}")
        program = ToolProcess(job, [*arguments, f"--target-dir={data}"], 0, out=subprocess.DEVNULL)
        try:
            program.start()
            program.wait_for_success()
        finally:
            program.close()
    with open(os.path.join(data, "xtrabackup_binlog_info"), encoding="utf-8") as file:
        gtids = parse_binlog_info(file.read())
    with ScratchMysqld(mysqld, data, {name: variables[name] for name in SETTINGS}) as server:
        server.start("--skip-grant-tables")
        session = server.session(start_within=job.timeouts.start)
        executed = GtidSet.parse(str(session.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=within)["gtids"]))
        if gtids - executed:
            # The source had recorded the last GTIDs only in its binlog.
            session.execute("SET GLOBAL gtid_purged = %s", (f"+{gtids - executed}",), within=within)
        session.execute("RESET REPLICA ALL", within=within)
        session.close()
        copied = _check(job, server)
        server.stop(within=job.timeouts.start)
    _remove_instance_files(data)
    return copied


def parse_binlog_info(text: str) -> GtidSet:
    """Parse the GTID set of ``xtrabackup_binlog_info``: file, position and set, which may span several lines."""
    return GtidSet.parse("".join(text.split("\t", 2)[2:]).replace("\n", ""))


def _check(job: BackupJob, server: ScratchMysqld) -> BackupResult:
    within = job.timeouts.statement
    sessions = [server.session(start_within=job.timeouts.start) for _reader in range(job.readers)]
    try:
        executed = str(sessions[0].one("SELECT @@GLOBAL.gtid_executed AS gtids", within=within)["gtids"])
        tables = table_checksums.tables(
            sessions,
            checksums=job.checksums,
            within=within,
            table_within=job.timeouts.copy,
            on_progress=lambda done, total: job.report_progress(f"reading the copy: {done} of {total} tables"),
        )
        return BackupResult(GtidSet.parse(executed), tables)
    finally:
        for session in sessions:
            session.close()


def _remove_instance_files(data: str) -> None:
    for name in os.listdir(data):
        if name in _INSTANCE_FILES or name.endswith(".pem") or "-relay-bin." in name:
            path = os.path.join(data, name)
            if os.path.isdir(path):
                shutil.rmtree(path)
            else:
                os.unlink(path)
