# SPDX-License-Identifier: BSD-2-Clause
"""Verify the off-site copy alone: restore what ``trial_download`` has fetched, and record the result."""

from __future__ import annotations

import dataclasses
import json
import os
import time
from typing import Any

from ..backup import repository_reader
from ..backup.coverage import ArchivedBinlog
from ..backup.manifest import MANIFEST
from ..backup.offsite import names, trial_download
from ..backup.repository import Repository
from ..errors import HaError, os_error
from ..files import durable_file
from . import run

_SERVER_ID_OFFSET = 65536
"""A verification of the local repository may replicate at the same time."""
_NEXT_STEP = "Take a full backup, wait for its upload, and verify again. Check the remote's lifecycle rules."


def verify(request: run.Request, on_progress: run.Logger) -> run.Outcome:
    """Verify the backup that was downloaded from the off-site copy, and record the verdict.

    :raises HaError: the download failed or is incomplete, which is recorded too; and as ``run.verify``.
    """
    repository = Repository.open(request.directory, request.cluster)
    directory = os.path.join(request.directory, trial_download.REPOSITORY)
    try:
        name = _downloaded_backup(repository)
        contents = repository_reader.read(Repository.open(directory, request.cluster))
        full = next(each for each in contents.fulls if each.name == name)
        reach = ArchivedBinlog(contents).reach(full)
        # Replication from the cluster would fill the gap, and hide it.
        if reach.why:
            raise HaError("offsite_damaged", f"the binlog after {name} ends early: {reach.why}", next_step=_NEXT_STEP)
        server_id = (request.server_id + _SERVER_ID_OFFSET) % (1 << 32) or 1
        own = dataclasses.replace(
            request, directory=directory, into=f"{request.into}-offsite", backup=name, server_id=server_id
        )
        outcome = run.verify_download(repository, own, full, on_progress)
    except HaError as error:
        _record(repository, verdict=f"{error.message} [{error.code}]")
        raise
    _record(repository, verdict=outcome.report["verdict"], backup=name, through=reach.span.end)
    return outcome


def _downloaded_backup(repository: Repository) -> str:
    path = os.path.join(repository.directory, trial_download.RESULT)
    try:
        with open(path, "rb") as file:
            found = json.load(file)
    except OSError as error:
        raise HaError(
            "offsite_failed",
            "nothing was downloaded from the off-site copy",
            next_step="Set backup_offsite_remote and run the playbook backup. If that is done, run journalctl -u"
            " lossless-mysql-ha-offsite-trial on the backup host.",
        ) from error
    if "error" in found:
        raise HaError(**found["error"])
    for name, why in found["missing"].items():
        # Unusable metadata is that of another backup, which the catalogue reports.
        if not name.endswith((f"/{MANIFEST}", f"/{names.DIRECTORIES}")):
            raise HaError("offsite_damaged", f"{name}: {why}", evidence={"file": name}, next_step=_NEXT_STEP)
    return str(found["fulls"][0])


def _record(repository: Repository, **result: Any) -> None:
    path = os.path.join(repository.full, repository_reader.OFFSITE_VERIFICATION)
    try:
        durable_file.replace(path, json.dumps({"at": time.time(), **result}) + "\n", mode=0o644).close()
    except OSError as error:
        next_step = "Run this as the user who writes backups."
        raise os_error("repository_unusable", path, error, next_step, path=path) from error
