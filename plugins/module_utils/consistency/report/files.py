# SPDX-License-Identifier: BSD-2-Clause
"""Write a run's report as JSON, HTML and metrics. Each file is replaced atomically.

The report directory contains, for a cluster ``ledger`` and a run ``whole``:

* ``ledger-whole.json`` and ``.html``: the latest report, under a fixed name;
* ``ledger-whole-20261128T020005Z.json`` and ``.html``: the last ``keep`` reports, named by start time;
* ``ledger-whole.passed``: the time of the last pass, for the metrics.

These files have mode 0640 because they contain keys and, with ``reveal``, row values. The metrics are in a separate
directory with mode 0644: the collector runs as another user, and they contain only table names and numbers.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import re
import string
from typing import Any, Mapping, Optional

from ...coerce import real, utc
from ...errors import HaError, defect
from ...files import durable_file
from . import formatting, metrics
from . import page as report_page

KEEP = 50
PRIVATE, PUBLIC = 0o640, 0o644
DIRECTORY_MODE = 0o750

RUN = re.compile(r"[a-z][a-z0-9_]*")
"""Valid run names. They have no dash and cannot look like a timestamp, so each file belongs to exactly one run."""

_PLAIN = frozenset(string.ascii_letters + string.digits + "._-")
_STAMP = r"[0-9]{8}T[0-9]{6}Z"


@dataclasses.dataclass(frozen=True)
class Written:
    """The paths of the latest report. ``metrics`` is empty if no metrics were requested."""

    json: str
    page: str
    metrics: str = ""

    def as_result(self) -> dict[str, str]:
        return dataclasses.asdict(self)


@dataclasses.dataclass(frozen=True)
class ReportDestination:
    """The destination of one run's reports.

    :param run: the run's name within the cluster; must match ``RUN``.
    :param metrics_directory: the directory of node_exporter's textfile collector; empty for no metrics.
    :param keep: the number of timestamped reports to retain.
    """

    directory: str
    cluster: str
    run: str = "consistency"
    metrics_directory: str = ""
    keep: int = KEEP

    @property
    def name(self) -> str:
        if not RUN.fullmatch(self.run):
            raise defect(f"invalid run name {self.run!r}")
        return f"{_file_name(self.cluster)}-{self.run}"

    @property
    def path(self) -> str:
        """Return the path of the latest report, without the extension."""
        return os.path.join(self.directory, self.name)


def write(report: Mapping[str, Any], place: ReportDestination) -> Written:
    """Write a report and apply retention.

    The metrics are written first. A failure to write either the metrics or the report does not prevent the other.

    :param report: the result of ``run.run``.
    :raises HaError: ``report_unwritable``. Existing files are kept, except metrics that cannot be replaced: they are
        removed because they are stale. No file is left partly written.
    """
    try:
        _write_metrics(report, place)
    finally:
        _write_report(report, place)
    return Written(f"{place.path}.json", f"{place.path}.html", metrics_path(place))


def _write_metrics(report: Mapping[str, Any], place: ReportDestination) -> None:
    """Write the metrics of a report that is not on disk yet. Raises as ``write``."""
    if not place.metrics_directory:
        return
    passed, read_error = _passed_now(report), None
    if passed is None:
        passed, read_error = _passed_before(place)
    _replace_metrics(metrics.render(report, place.run, passed), place)
    if read_error is not None:
        raise read_error


def _write_report(report: Mapping[str, Any], place: ReportDestination) -> None:
    """Write the report files and, for a pass, its time. Raises as ``write``."""
    document = f"{json.dumps(report, indent=1, ensure_ascii=True)}\n"
    page = report_page.render(report)
    newest = place.path
    dated = f"{newest}-{_stamp(report.get('started_at'))}"
    with _writing(place.directory):
        durable_file.make_directory(place.directory, mode=DIRECTORY_MODE)
    passed = _passed_now(report)
    if passed is not None:
        _replace(f"{newest}.passed", f"{json.dumps(passed)}\n", PRIVATE)
    for base in (dated, newest):
        _replace(f"{base}.json", document, PRIVATE)
        _replace(f"{base}.html", page, PRIVATE)
    _prune(place)


def write_failure(error: HaError, now: float, place: ReportDestination) -> None:
    """Record in the metrics that the check could not run, replacing the verdict of the previous run.

    :raises HaError: ``report_unwritable``: the metrics could not be replaced and were removed; or they were replaced
        without the time of the last pass, which could not be read.
    """
    if not place.metrics_directory:
        return
    passed, read_error = _passed_before(place)
    _replace_metrics(metrics.render_failure(place.cluster, place.run, error.code, now, passed), place)
    if read_error is not None:
        raise read_error


def _passed_now(report: Mapping[str, Any]) -> Optional[float]:
    """Return this run's start time if it passed."""
    return real(report.get("started_at")) if formatting.passed(report) else None


def _passed_before(place: ReportDestination) -> tuple[Optional[float], Optional[HaError]]:
    """Return ``last_passed``, or None and the read error: incomplete metrics are better than stale ones."""
    try:
        return last_passed(place), None
    except HaError as error:
        return None, error


def last_passed(place: ReportDestination) -> Optional[float]:
    """Return when this run last passed, in seconds since the epoch; None if never or unknown.

    :raises HaError: ``report_unwritable``: the file exists but cannot be read.
    """
    path = f"{place.path}.passed"
    with _writing(path):
        try:
            with open(durable_file.open_file(path, os.O_RDONLY), encoding="utf-8") as found:
                return real(json.load(found))
        except (FileNotFoundError, ValueError):
            # Treat a corrupt file as missing: the metric is absent until the next pass rewrites it.
            return None


def metrics_path(place: ReportDestination) -> str:
    if not place.metrics_directory:
        return ""
    return os.path.join(place.metrics_directory, f"mysql_ha_consistency-{place.name}.prom")


def _replace_metrics(text: str, place: ReportDestination) -> None:
    """Replace the metrics file, or remove it on failure: absent metrics can be alerted on, stale ones cannot."""
    path = metrics_path(place)
    try:
        _replace(path, text, PUBLIC)
    except HaError:
        with _writing(path), contextlib.suppress(FileNotFoundError):
            os.unlink(path)
        raise


def _prune(place: ReportDestination) -> None:
    """Delete all but the newest reports, by the timestamp in their names. Other files are never touched."""
    ours = re.compile(rf"{re.escape(place.name)}-({_STAMP})\.(json|html)")
    with _writing(place.directory):
        found = [match for match in map(ours.fullmatch, os.listdir(place.directory)) if match]
        stamps = sorted({match[1] for match in found}, reverse=True)
        for match in found:
            if match[1] in stamps[place.keep :]:
                with contextlib.suppress(FileNotFoundError):
                    os.unlink(os.path.join(place.directory, match[0]))


def _replace(path: str, text: str, mode: int) -> None:
    with _writing(path):
        durable_file.replace(path, text, mode=mode).close()


@contextlib.contextmanager
def _writing(path: str) -> Any:
    try:
        yield
    except OSError as error:
        raise HaError(
            "report_unwritable",
            f"cannot write the report: {error.filename or path}: {error.strerror or error}",
            evidence={"path": str(error.filename or path), "error": error.strerror or str(error)},
            next_step="Free disk space, or give the user that runs the check write access there; then run it again.",
        ) from error


def _stamp(moment: Any) -> str:
    """Format a time as ``20261128T020005Z``."""
    formatted = utc(moment)
    if formatted == "-":
        return "19700101T000000Z"
    return formatted.removesuffix(" UTC").replace("-", "").replace(":", "").replace(" ", "T") + "Z"


def _file_name(name: str) -> str:
    """Encode a name as a file name prefix that is unique, not hidden, and cannot leave the directory."""
    encoded = "".join(chr(b) if chr(b) in _PLAIN else f"%{b:02X}" for b in name.encode("utf-8", "backslashreplace"))
    return f"%2E{encoded[1:]}" if encoded.startswith(".") else encoded or "%"
