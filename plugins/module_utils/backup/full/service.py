# SPDX-License-Identifier: BSD-2-Clause
"""A scheduled full backup, run by a systemd timer: ``python3 -m ...module_utils.backup.full.service --config PATH``.

``--check`` validates the configuration. ``--dry-run`` prints the plan or the reasons for a refusal. The result of a
backup is reported in the systemd journal, in the exit status and in the repository.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import signal
import sys
import time
from typing import Callable, Iterator, Optional, Sequence

from ...errors import HaError, os_error
from ...files import durable_file
from ...service_runner import argument_parser, exit_code
from ...services.service_log import log_plain
from ...units import format_size
from .. import schedule
from ..manifest import Manifest
from ..repository import Repository, shared
from . import config, run
from .plan import BackupPlan

_RETRY_AFTER_S = 600.0
"""Seconds between two attempts: enough for a lagging replica or a restarted server to be back."""
_PROGRESS_INTERVAL = 60.0

Log = Callable[[str], None]


def take(settings: config.Config, log: Log, sleep: Callable[[float], object] = time.sleep) -> None:
    """Take one backup and record the result.

    :raises HaError: the error of the last attempt, which is also recorded.
    """
    repository = Repository.open(settings.request.directory, settings.request.cluster, create=True)
    method = settings.request.options.method
    with _recording(repository, settings.schedule, method) as file:
        backup_plan, manifest = _back_up_with_retries(settings, log, sleep)
        file.append(schedule.ended(time.time(), manifest.name))
    for warning in backup_plan.warnings:
        log(warning)
    log(
        f"{manifest.name} of {manifest.source} is complete: {format_size(manifest.size)}, {len(manifest.tables)} tables"
    )


def _back_up_with_retries(
    settings: config.Config, log: Log, sleep: Callable[[float], object]
) -> tuple[BackupPlan, Manifest]:
    left = settings.tries
    while True:
        left -= 1
        try:
            return run.back_up(settings.members, settings.login, settings.request, _rate_limited(log))
        except HaError as error:
            if not left or error.code == "backup_stopped":
                raise
            log(f"{error} Retrying in {_RETRY_AFTER_S / 60:g} minutes.")
        sleep(_RETRY_AFTER_S)


@contextlib.contextmanager
def _recording(repository: Repository, name: str, method: str) -> Iterator[durable_file.DurableFile]:
    """Record the start and a failure in the schedule's file. Its lock shows readers that a backup is running.

    :raises HaError: ``repository_unusable``, and any error of the block.
    """
    path = os.path.join(repository.full, schedule.file_of(name))
    try:
        file = durable_file.DurableFile.open(path, mode=0o644 if shared(repository.full) else 0o640)
        try:
            fcntl.flock(file.fileno(), fcntl.LOCK_EX)
            file.append(schedule.began(method, time.time()))
            try:
                yield file
            except HaError as error:
                file.append(schedule.failed(time.time(), error.code, error.message, error.next_step))
                raise
        finally:
            file.close()
    except OSError as error:
        next_step = "Free up disk space, or correct the owner of that file."
        raise os_error("repository_unusable", path, error, next_step, path=path) from error


def _rate_limited(log: Log) -> Log:
    """Rate-limit progress lines for the systemd journal."""
    last = [time.monotonic()]

    def report(line: str) -> None:
        now = time.monotonic()
        if now - last[0] >= _PROGRESS_INTERVAL:
            last[0] = now
            log(line)

    return report


def _stop(_number: int, _frame: object) -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise HaError("backup_stopped", "the backup was stopped before it finished", next_step="Start it again.")


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-full", "Take one full backup of a cluster.", check=True)
    parser.add_argument("--dry-run", action="store_true", help="print the plan without taking a backup")
    options = parser.parse_args(arguments)
    try:
        settings = config.load(options.config)
        if options.check:
            return 0
        if options.dry_run:
            report = run.report(settings.members, settings.login, settings.request, check_only=True)
            sys.stdout.write("\n".join((*report.values["plan"], *report.warnings, "")))
            return 0
        # On SIGTERM, remove the partial backup immediately: it may be large.
        signal.signal(signal.SIGTERM, _stop)
        take(settings, log_plain)
    except HaError as error:
        log_plain(str(error))
        return exit_code(error, "stored_key")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
