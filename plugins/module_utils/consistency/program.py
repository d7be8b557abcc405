# SPDX-License-Identifier: BSD-2-Clause
"""Run one scheduled consistency check: ``python3 -m ...module_utils.consistency.program --config PATH [--check]``.

It logs one line per finding to the systemd journal, writes the report, and exits with

* 0: pass;
* 1: a difference was found, or something could not be compared;
* 75: the check could not run or write its report (no server, no permission, no disk space). A retry may help;
* 78: invalid configuration. A retry does not help.

``--check`` only validates the configuration.
"""

from __future__ import annotations

import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ..errors import HaError
from ..service_runner import EXIT_CONFIG, EXIT_TEMPFAIL, argument_parser, exit_code
from ..services.service_log import ERROR, INFO, WARNING, log
from . import config, run, signals
from .config import Config
from .findings import PASS, SCHEMA_DIFFERS
from .report import files as report_file
from .report import formatting

NO_PASS = 1

_CONFIG_CODES = ("assertion", "unknown_m", "admin_login_needed")
"""Prefixes of the error codes that mean an invalid configuration, besides ``config_``."""

PROGRESS_EVERY = 60.0
"""Seconds between progress lines."""

Log = Callable[[int, str], None]
Compare = Callable[[Config, float, Callable[[str], None]], Mapping[str, Any]]
"""Runs the check for a configuration, a start time (epoch seconds) and a progress callback; returns the report of
``run.run``."""


class Progress:
    """A rate-limited progress logger: there may be thousands of tables."""

    def __init__(self, logger: Log, clock: Callable[[], float]) -> None:
        self._logger = logger
        self._clock = clock
        self._last_logged = clock()

    def __call__(self, line: str) -> None:
        now = self._clock()
        if now - self._last_logged >= PROGRESS_EVERY:
            self._last_logged = now
            self._logger(INFO, line)


def compare(settings: Config, now: float, progress: Callable[[str], None]) -> Mapping[str, Any]:
    """Run the consistency check.

    :raises HaError: the check could not run at all.
    """
    return run.run(
        run.Request(
            settings.cluster,
            settings.members,
            settings.login,
            primary=settings.primary,
            replicas=settings.replicas,
            modes=settings.modes,
            include=settings.include,
            exclude=settings.exclude,
            recent=settings.recent,
            assertions=settings.assertions,
            limits=settings.limits,
            reveal=settings.reveal,
            state_directory=settings.state_directory,
            now=now,
            admin=settings.admin,
            record=True,
        ),
        log=progress,
    )


def work(settings: Config, clock: Callable[[], float], run_check: Compare, logger: Log) -> int:
    """Run the check, log the findings and write the report. Return the exit code."""
    now = clock()
    try:
        report = run_check(settings, now, Progress(logger, clock))
    except HaError as error:
        logger(ERROR, str(error))
        _write_failure_metrics(error, now, settings, logger)
        return exit_code(error, *_CONFIG_CODES, otherwise=EXIT_TEMPFAIL)
    _log_report(report, logger)
    result = 0 if formatting.passed(report) else NO_PASS
    try:
        written = report_file.write(report, settings.place)
    except HaError as error:
        logger(ERROR, str(error))
        return result or EXIT_TEMPFAIL
    logger(INFO, f"report: {written.page}")
    return result


def _log_report(report: Mapping[str, Any], logger: Log) -> None:
    """Log the headline, then one line per finding. Row values are never logged."""
    verdict = report.get("verdict")
    first, *others = formatting.lines(report)
    priority = INFO if formatting.passed(report) else WARNING if verdict == PASS else _priority(verdict)
    logger(priority, f"{report.get('cluster')}: {first}")
    if report.get("unrecorded"):
        logger(ERROR, report["unrecorded"])
    for line in others:
        logger(_priority(line.partition(":")[0]), line)


def _priority(verdict: Any) -> int:
    return ERROR if formatting.severity_rank(verdict) >= formatting.severity_rank(SCHEMA_DIFFERS) else WARNING


def _write_failure_metrics(error: HaError, now: float, settings: Config, logger: Log) -> None:
    try:
        report_file.write_failure(error, now, settings.place)
    except HaError as second:
        logger(ERROR, str(second))


def main(
    arguments: Optional[Sequence[str]] = None,
    run_check: Compare = compare,
    clock: Callable[[], float] = time.time,
    logger: Log = log,
) -> int:
    parser = argument_parser(
        "mysql-ha-consistency", "Check data consistency between a primary and its replicas.", check=True
    )
    options = parser.parse_args(arguments)

    def log_escaped(priority: int, text: str) -> None:
        # Escape every line here: cluster, server and table names may contain line breaks.
        logger(priority, formatting.one_line(text))

    try:
        settings = config.load(options.config)
    except HaError as error:
        log_escaped(ERROR, str(error))
        return EXIT_CONFIG
    if options.check:
        return 0
    with signals.as_exit():
        return work(settings, clock, run_check, log_escaped)


if __name__ == "__main__":
    raise SystemExit(main())
