# SPDX-License-Identifier: BSD-2-Clause
"""Keep the off-site binlog within the RPO: ``python3 -m ...module_utils.backup.offsite.follow --config PATH``.

This service uploads the closed binlog files, the index and the open file. Full backups are left to ``copy``, which is
another process, so that they never delay the binlog. It does not connect to the database.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import threading
import time
from typing import Any, Callable, Optional, Sequence

from ...errors import HaError
from ...files import durable_file
from ...service_runner import argument_parser, exit_code
from ...services.service_log import log_plain
from ..names import binlog_sort_key
from ..repository import Repository
from ..repository_reader import STATUS, parse_status
from ..stream.partial_binlog import ENDING, received
from . import config, increments
from .copy import BINLOG, BINLOG_AREA, OUTGOING, Uploader, unusable
from .local_inventory import LocalInventory
from .open_upload import OpenFileUpload
from .record import Record
from .remote import Remote
from .status import StatusWriter

UPLOADS_PER_RPO = 5
"""Uploads within the RPO. One that fails or is slow therefore does not exceed it."""
_RETRY_AFTER = 10.0
"""Maximum seconds until the next attempt after an error, or while a file is being closed."""
_LIST_EVERY = 3600.0
"""Seconds after which the remote is listed again, to notice files that have disappeared from it."""


class BinlogUpload:
    """Uploads the binlog. The caller holds the lock of ``BINLOG_AREA``."""

    def __init__(
        self,
        repository: Repository,
        remote: Remote,
        record: Record,
        rpo: float,
        *,
        log: Callable[[str], None] = lambda _line: None,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._repository = repository
        self._remote = remote
        self._log = log
        self._clock = clock
        self._local = LocalInventory(repository)
        self._status = StatusWriter(record, self._local, rpo, clock)
        self._open = OpenFileUpload(remote, os.path.join(repository.directory, BINLOG_AREA, OUTGOING), clock)
        self._index: Optional[bytes] = None
        """The index, if all of it is on the remote."""
        self._listed_at = 0.0
        self._uploaded: tuple[object, ...] = ()
        self._trouble = self._logged = ""

    def poll(self) -> bool:
        """Upload what is new and write the status. Return False if that should be repeated soon.

        :raises OSError: the status cannot be written.
        """
        newest = None
        try:
            is_done = self._upload_closed_files()
            if is_done:
                is_done, newest = self._upload_open_file()
            trouble = self._trouble
        except (HaError, OSError) as error:
            failure = error if isinstance(error, HaError) else unusable(self._repository, error)
            self._index, is_done, trouble = None, False, failure.message
            self._log_once(str(failure))
        else:
            self._log_once(trouble or "the binlog is being copied off-site")
        self._status.write({BINLOG: trouble}, finished=is_done, open_file=newest)
        return is_done

    def _log_once(self, text: str) -> None:
        if text != self._logged:
            self._logged = text
            self._log(text)

    def _upload_closed_files(self) -> bool:
        """Return whether the whole index is on the remote."""
        self._local.refresh()
        is_due = not 0 <= self._clock() - self._listed_at < _LIST_EVERY
        if is_due:
            self._open.forget()
            self._listed_at, self._uploaded = self._clock(), ()
            self._local.lost.clear()
        if is_due or self._index != self._local.index:
            uploader = Uploader(self._repository, self._remote, self._status, (BINLOG,), report_progress=self._log)
            self._trouble = "; ".join(uploader.run()["troubles"][:3])
            self._index = self._local.index if uploader.has_index() else None
        return self._index is not None

    def _upload_open_file(self) -> tuple[bool, Optional[dict[str, Any]]]:
        """Return False if the index has yet to list a file before the open one; and the new increment, if any."""
        directory = increments.directory_after(self._local.entries)
        status = self._archiver_status()
        if not directory or not status.get("file") or status.get("previous") is None:
            return True, None
        epoch, last = increments.position_of(directory)
        if status["epoch"] != epoch:
            return not status["epoch"], None
        top = os.path.join(self._repository.stream, epoch)
        files = {match[0] for match in (re.match(r".*\.\d+", name) for name in os.listdir(top)) if match}
        following = [file for file in files if not last or binlog_sort_key(file) > binlog_sort_key(last)]
        path = received(top, status["file"])
        if min(following, key=binlog_sort_key, default="") != status["file"] or ENDING not in os.path.basename(path):
            return not following, None
        state = (directory, status["position"], status["durable"], parse_status(status).through)
        if state == self._uploaded:
            return True, None
        try:
            self._open.upload(directory, path, status)
        except FileNotFoundError:
            return False, None  # closed meanwhile
        self._uploaded = state
        return True, {"directory": directory, "status": status}

    def _archiver_status(self) -> dict[str, Any]:
        """Return the archiver's status; empty if there is none, or a crash has left it incomplete."""
        path = os.path.join(self._repository.stream, STATUS)
        with contextlib.suppress(FileNotFoundError, ValueError, TypeError), open(path, "rb") as file:
            return dict(json.load(file))
        return {}


def follow(settings: config.Config, stop: threading.Event, *, once: bool = False) -> bool:
    """Upload until ``stop`` is set. Return whether the last attempt uploaded everything.

    :raises HaError: ``repository_missing``, ``repository_busy``, ``repository_unusable``.
    """
    repository = Repository.open(settings.directory, settings.cluster)
    interval = settings.rpo / UPLOADS_PER_RPO
    try:
        durable_file.make_directory(os.path.join(repository.directory, BINLOG_AREA), mode=0o750)
        with repository.writing(BINLOG_AREA), contextlib.closing(Record(repository)) as record:
            upload = BinlogUpload(repository, settings.remote, record, settings.rpo, log=log_plain)
            while True:
                began = time.monotonic()
                is_done = upload.poll()
                pause = interval if is_done else min(interval / 2, _RETRY_AFTER)
                if once or stop.wait(began + pause - time.monotonic()):
                    return is_done
    except OSError as error:
        raise unusable(repository, error) from error


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-offsite-follow", "Copy the binlog off-site.", config_path=config.PATH)
    parser.add_argument("--once", action="store_true", help="upload what there is now, and exit")
    options = parser.parse_args(arguments)
    os.umask(0o027)
    try:
        settings = config.load(options.config)
        if not settings.rpo:
            raise HaError(
                "config_invalid",
                f"{options.config}: rpo is 0 or missing, so the binlog is copied together with the full backups",
                next_step='Add "rpo": 300 to the file, or set backup_offsite_rpo and run the playbook backup.',
            )
        # SIGTERM ends the process at once, which is safe at any point; rclone dies with it.
        return 0 if follow(settings, threading.Event(), once=options.once) else 1
    except HaError as error:
        log_plain(str(error))
        return exit_code(error)


if __name__ == "__main__":
    raise SystemExit(main())
