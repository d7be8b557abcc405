# SPDX-License-Identifier: BSD-2-Clause
"""Run one restore verification, started by a timer: ``python3 -m ...module_utils.verification.service --config PATH``.

``--check`` only validates the configuration; ``--backup NAME`` verifies that backup instead of the next in rotation.
The timers use three more names. With these, a used-up time budget is no failure:

* ``after-backup``: verify every new backup;
* ``nightly``: verify the next one, unless that has followed a backup within the last day;
* ``scheduled``: verify the next one.

``offsite`` verifies what ``backup.offsite.trial_download`` has downloaded from the off-site copy.

Exit codes:

* 0: a backup was restored and matches the live cluster;
* 1: it was not restored or does not match; the report gives the cause;
* 75: there was nothing to restore, or the result could not be stored;
* 78: the configuration is invalid.
"""

from __future__ import annotations

import dataclasses
import json
import os
import time
import urllib.parse
from typing import Any, Callable, Mapping, Optional, Sequence

from ..consistency import signals
from ..consistency.report import files, formatting
from ..errors import HaError
from ..files import durable_file
from ..service_runner import EXIT_CONFIG, EXIT_TEMPFAIL, argument_parser
from ..services.service_log import log_escaped
from . import config, offsite, page, run

NOT_PROVEN = 1
NEXT, AFTER_BACKUP, NIGHTLY, SCHEDULED = "next", "after-backup", "nightly", "scheduled"
OFFSITE = "offsite"
REPORT = "restore"
"""Suffix of the report file names, after the cluster name."""
_PROGRESS_INTERVAL = 60.0

Logger = Callable[[str], None]


def work(settings: config.Config, log: Logger, occasion: str = NEXT) -> int:
    """Verify what is due, log the results and write the reports. Return the exit code."""
    request, code, verified = settings.request, 0, set()
    try:
        if occasion == NIGHTLY and not run.is_nightly_run_due(request):
            log("nothing to do: verification follows the full backup")
            return 0
        while True:
            name, passed, unfinished = _verify_one(settings, log)
            if not passed and not (unfinished and occasion != NEXT):
                code = NOT_PROVEN
            # Another schedule may have finished a backup meanwhile. A time budget is granted only once.
            if occasion != AFTER_BACKUP or request.limits.within or name in verified or not run.has_new_backup(request):
                return code
            verified.add(name)
    except HaError as error:
        log(str(error))
        return EXIT_TEMPFAIL


def _verify_one(settings: config.Config, log: Logger) -> tuple[str, bool, bool]:
    is_offsite = settings.request.backup == OFFSITE
    if is_offsite:
        place = dataclasses.replace(settings.place, cluster=f"{settings.place.cluster}-{OFFSITE}", metrics_directory="")
        settings = dataclasses.replace(settings, place=place)
    outcome = (offsite.verify if is_offsite else run.verify)(settings.request, _rate_limited(log))
    log(page.headline(outcome.report))
    if not outcome.passed:
        log(outcome.report["next_step"])
    compared = files.write(outcome.compared, settings.place).page if outcome.compared is not None else ""
    log(f"report: {write(outcome.report, settings.place, compared)}")
    return outcome.report["backup"], outcome.passed, outcome.unfinished


def write(report: Mapping[str, Any], place: files.ReportDestination, compared: str) -> str:
    """Write the latest report as JSON and HTML.

    :param compared: path of the consistency check's HTML report, in the same directory.
    :returns: path of the HTML report.
    :raises HaError: ``report_unwritable``.
    """
    link = urllib.parse.quote(os.path.basename(compared))
    newest = dataclasses.replace(place, run=REPORT).path
    try:
        durable_file.make_directory(place.directory, mode=files.DIRECTORY_MODE)
        for ending, text in ((".json", json.dumps(report, indent=1) + "\n"), (".html", page.render(report, link))):
            durable_file.replace(newest + ending, text, mode=files.PRIVATE).close()
    except OSError as error:
        raise HaError(
            "report_unwritable",
            f"cannot write the report: {error.filename or place.directory}: {error.strerror}",
            evidence={"path": place.directory},
            next_step="Free disk space, or fix the owner of that directory.",
        ) from error
    return f"{newest}.html"


def _rate_limited(log: Logger) -> Logger:
    """Rate-limit progress lines for the systemd journal: log each new activity at once, then at most once a minute."""
    at, last = 0.0, ""

    def log_progress(line: str) -> None:
        nonlocal at, last
        now, what = time.monotonic(), line.partition(":")[0]
        if what != last or now - at >= _PROGRESS_INTERVAL:
            at, last = now, what
            log(line)

    return log_progress


def _log(text: str) -> None:
    log_escaped(formatting.one_line(text))


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        "mysql-ha-verify", "Restore a backup and compare it with the primary.", config_path=config.PATH, check=True
    )
    parser.add_argument("--backup", default=NEXT, help=f"name of the backup (default {NEXT}: the next in rotation)")
    options = parser.parse_args(arguments)
    try:
        settings = config.load(options.config)
    except HaError as error:
        _log(str(error))
        return EXIT_CONFIG
    if options.check:
        return 0
    is_name = options.backup not in (NEXT, AFTER_BACKUP, NIGHTLY, SCHEDULED)
    request = dataclasses.replace(settings.request, backup=options.backup if is_name else "")
    with signals.as_exit():
        return work(dataclasses.replace(settings, request=request), _log, NEXT if is_name else options.backup)


if __name__ == "__main__":
    raise SystemExit(main())
