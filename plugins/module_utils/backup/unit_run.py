# SPDX-License-Identifier: BSD-2-Clause
"""Start the systemd unit of a backup or a verification, and report its progress until it ends."""

from __future__ import annotations

import contextlib
import subprocess
import time
from typing import Any, Callable

from ..errors import HaError
from . import jobs, repository_reader
from .catalogue import catalogue
from .repository import Repository

PROGRESS_DIRECTORY = "/run/lossless-mysql-ha-jobs"
_TEMPLATES = {jobs.BACKUP: "full", jobs.VERIFICATION: "verification"}
_POLL_INTERVAL = 1.0


def unit_of(kind: str, name: str) -> str:
    return f"lossless-mysql-ha-{_TEMPLATES[kind]}@{name.replace('/', '-')}.service"


def needs_backup(directory: str) -> bool:
    """Return whether PITR to the present is possible again only after a full backup."""
    contents = repository_reader.read_after_transfer(Repository(directory, ""))
    return catalogue(contents, 1, time.time()).promise.needs_backup


def run(directory: str, kind: str, name: str, report_progress: Callable[[str], None]) -> dict[str, Any]:
    """Return the exit status and the message of systemctl, and the newest backup afterwards."""
    repository, command = Repository(directory, ""), ["systemctl", "start", unit_of(kind, name)]
    # pylint: disable-next=ansible-bad-function
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        while process.poll() is None:
            lines = [job.line for job in jobs.read(repository) if job.kind == kind and not job.paused]
            if lines:
                report_progress(lines[0])
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(_POLL_INTERVAL)
        message = process.communicate()[1].strip()
    contents = repository_reader.read_after_transfer(repository)
    for damage in contents.damages:
        if kind == jobs.BACKUP and damage.code == "custody_stands":
            raise HaError(damage.code, damage.message, next_step=damage.next_step)
    newest = max(contents.fulls, key=lambda full: full.manifest.finished_at, default=None)
    return {"status": process.returncode, "message": message, "newest_backup": newest.name if newest else ""}
