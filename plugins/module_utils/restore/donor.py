# SPDX-License-Identifier: BSD-2-Clause
"""Restore the newest backup as a clone donor, so that provisioning a new member puts no load on existing members.

The donor has no replication source. Its GTID set is therefore known before it is cloned, and it cannot give a new
member a transaction that the cluster lacks; the rest comes from the primary's binlog. The donor is not in the
membership record, is read-only and requires TLS.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import shutil
import socket
import tempfile
from typing import Any, Mapping, Optional, Sequence

from ..backup import programs, repository_reader
from ..backup.coverage import ArchivedBinlog
from ..backup.repository import Repository
from ..backup.scratch_mysqld import ScratchMysqld
from ..errors import HaError, directory_error
from ..files import durable_file
from ..server.session import ConnectFailed
from ..server.state import LOGIN_FAILED
from . import run
from .donor_plan import newest_physical_backup, predict_donor
from .instance import USER, RestoredCopy
from .plan import RestoreSpec
from .target import Newest

DONOR_MARKER = "lent.json"
"""Marker file in the copy's directory, written when the donor is ready to be cloned."""
_CLONE = "Or clone a member (mysql_ha_seed=clone)."


@dataclasses.dataclass(frozen=True)
class Listener:
    """The port on which a donor serves clones, and its TLS files."""

    port: int
    certificate: str
    certificate_key: str
    ca: str


@dataclasses.dataclass(frozen=True)
class Request:
    """What to restore, and how recipients connect to the donor.

    :param backup: name of the full backup; empty for the newest.
    :param port: the port that clone recipients connect to.
    :param certificate: this host's TLS certificate, with its key (``certificate_key``) and CA certificate (``ca``).
    """

    directory: str
    into: str
    port: int
    certificate: str
    certificate_key: str
    ca: str
    cluster: str = ""
    backup: str = ""
    key: Optional[bytes] = dataclasses.field(default=None, repr=False)
    workers: int = 0
    program: str = ""
    timeouts: run.Timeouts = run.Timeouts()


def report(
    request: Request, *, check_only: bool, pause_after: float = 0.0, under_way: Optional[Mapping[str, Any]] = None
) -> run.Report:
    """Build the donor, or return its progress after ``pause_after`` seconds; see ``run.report``.

    :raises HaError: the restore was refused (all reasons are in the evidence) or failed.
    """
    copy, mark = RestoredCopy(request.into), os.path.join(request.into, DONOR_MARKER)
    if not under_way and os.path.exists(mark):
        if copy.pid:
            with open(mark, encoding="utf-8") as file:
                return run.Report(False, {**json.load(file), "plan": [], **_FINISHED})
        # The host was rebooted. The donor's local account was dropped, so it cannot be reused.
        run.remove_copy(request.into, check_only=check_only, within=request.timeouts.start)
    prediction = under_way["told"] if under_way else _predict(request)
    restore_request = _restore_request(request)
    if check_only:
        planned = run.plan(restore_request)
        _precheck(request, copy)
        return run.Report(True, {**prediction, "plan": [planned.sentence], **_FINISHED})
    result = run.report(restore_request, check_only=False, pause_after=pause_after, under_way=under_way)
    if "under_way" in result.values:
        return run.Report(True, {**result.values, "under_way": {**result.values["under_way"], "told": prediction}})
    metadata = result.values["restored"]
    donor = {**prediction["donor"], "gtid_executed": metadata["gtid_executed"]}
    donor_info = {"backup": metadata["backup"], "moment": metadata["moment"], "donor": donor}
    listener = Listener(request.port, request.certificate, request.certificate_key, request.ca)
    serve(copy, metadata["options"], listener, request.program, request.timeouts)
    durable_file.replace(mark, json.dumps(donor_info), mode=0o600).close()
    return run.Report(True, {**donor_info, "warnings": result.warnings, **_FINISHED})


_FINISHED: Mapping[str, Any] = {"finished": True, "progress": {"line": ""}}


def _restore_request(request: Request) -> run.Request:
    return run.Request(
        request.directory,
        request.into,
        RestoreSpec(Newest(), request.backup, for_donor=True),
        request.cluster,
        key=request.key,
        workers=request.workers,
        program=request.program,
        timeouts=request.timeouts,
    )


def _predict(request: Request) -> dict[str, Any]:
    """Choose the backup, and predict the state of the donor built from it.

    :raises HaError: ``no_backup``; see also ``Repository.open`` and ``run.plan``.
    """
    contents = repository_reader.read(Repository.open(request.directory, request.cluster))
    if not newest_physical_backup(list(filter(ArchivedBinlog(contents).serves, contents.fulls)), request.backup):
        raise HaError(
            "no_backup",
            f"there is no full backup {request.backup}".rstrip() + " taken by clone that can be restored",
            evidence={"directory": request.directory, "there": [full.name for full in contents.fulls]},
            next_step=f"Take one: systemctl start lossless-mysql-ha-full@clone. {_CLONE}",
        )
    name = run.plan(_restore_request(request)).full.name
    version = programs.program_of("mysqld", request.program).version
    return {"backup": name, "donor": predict_donor(contents, name, version).as_dict()}


def _precheck(request: Request, copy: RestoredCopy) -> None:
    """Check in advance for problems that would otherwise appear only after the whole restore.

    :raises HaError: ``port_taken``, ``own_server_failed``, ``restore_place_unusable``.
    """
    if not copy.pid:
        check_port_free(request.port)
    parent = os.path.dirname(request.into)
    try:
        for path in (request.certificate, request.certificate_key, request.ca):
            with open(path, "rb"):
                pass
        place = tempfile.mkdtemp(prefix="probe-", dir=parent)
    except OSError as error:
        next_step = f"Run the playbook, which creates this path, as a user with sudo rights. {_CLONE}"
        raise directory_error("restore_place_unusable", parent, error, next_step) from error
    try:
        # The only way to learn whether AppArmor or SELinux allows this directory is to try it.
        with ScratchMysqld(
            programs.program_of("mysqld", request.program).path, os.path.join(place, "data"), {}
        ) as server:
            server.initialise()
    finally:
        shutil.rmtree(place, ignore_errors=True)


def check_port_free(port: int) -> None:
    """Check that the TCP port can be bound on this host.

    :raises HaError: ``port_taken``.
    """
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("", port))
        except OSError as error:
            raise HaError(
                "port_taken",
                f"cannot listen on port {port} of this host: {error.strerror}",
                evidence={"port": port, "errno": error.errno},
                next_step="If another run is provisioning members, wait for it. If one was interrupted, run it again."
                " Otherwise choose another port (mysql_ha_seed_port).",
            ) from error


def serve(copy: RestoredCopy, options: Sequence[str], listener: Listener, program: str, timeouts: run.Timeouts) -> None:
    """Restart with TLS networking and the clone plugin. Drop the operator's account, so that no member inherits it.

    Safe to repeat, also after a reboot.
    """
    within = timeouts.statement
    network_options = [
        "--skip-networking=OFF",
        "--skip-name-resolve",
        "--bind-address=*",
        f"--port={listener.port}",
        "--require-secure-transport=ON",
        f"--ssl-ca={listener.ca}",
        f"--ssl-cert={listener.certificate}",
        f"--ssl-key={listener.certificate_key}",
        "--plugin-load-add=mysql_clone.so",
        "--loose-group-replication-start-on-boot=OFF",
    ]
    if not copy.runs_with(network_options):
        copy.stop(within=timeouts.start)
        copy.start(programs.program_of("mysqld", program).path, [*options, *network_options], within=timeouts.start)
    try:
        session = copy.session(within=within)
    except ConnectFailed as error:
        if error.kind == LOGIN_FAILED:
            return
        raise
    with contextlib.closing(session):
        session.execute("SET GLOBAL super_read_only = OFF", within=within)
        session.execute(f"DROP USER {USER}@localhost", within=within)
        session.execute("SET GLOBAL super_read_only = ON", within=within)
