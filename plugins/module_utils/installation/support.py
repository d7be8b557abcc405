# SPDX-License-Identifier: BSD-2-Clause
"""Collect one host's part of a support bundle. It changes nothing, and a source that fails is only noted."""

from __future__ import annotations

import contextlib
import functools
import glob
import json
import os
from typing import Iterator

from ..errors import HaError
from ..files.durable_file import read_json_or_empty
from ..housekeeping import config as local_server
from ..programs import commands
from ..server import option_files
from ..server.deadline import Deadline
from ..version import VERSION
from . import paths, redaction
from .log_files import read_tail, read_with_rotated
from .paths import NAME
from .time_limit import Source, read_within

_WITHIN, _SOURCE_WITHIN, _HOST_WITHIN = 10.0, 20.0, 150.0
"""Seconds for a command or query, for a source, and for all sources. The playbook gives up on a host after 180 s."""
_LOG_LINES, _JOURNALS = 3000, 20
_SYSTEM = (
    "uname -a",
    "cat /etc/os-release",
    "uptime",
    "timedatectl",
    "free -m",
    "df -hl",
    "ip -brief address",
    "nft list table inet lossless_mysql_ha",
    f"systemctl list-units --all --no-pager {NAME}-* mysql*",
)
_QUERIES = (
    "SHOW GLOBAL VARIABLES",
    "SHOW GLOBAL STATUS",
    "SHOW REPLICA STATUS",
    "SELECT * FROM performance_schema.replication_group_members",
    "SELECT ID, USER, HOST, COMMAND, TIME, STATE FROM performance_schema.processlist",
    "SELECT revision, term, primary_uuid, k, proof, reason, written_at FROM lossless_ha.term ORDER BY 1 DESC LIMIT 50",
)
_UNITS_WITH_ROWS = ("consistency", "verif")
"""Their logs name the keys of rows that differ."""

Lines = list[str]


def collect(journal_directory: str, since: int) -> str:
    """Return the host's report, with the logs of the last ``since`` seconds."""
    lines, deadline = [f"Collected by lossless.mysql_ha {VERSION}"], Deadline(_HOST_WITHIN)
    for title, source in _sources(journal_directory, since):
        late = [f"not available: other sources have used up the {_HOST_WITHIN:g} s for this host"]
        lines += ["", f"===== {title}"]
        lines += late if deadline.over else read_within(source, min(_SOURCE_WITHIN, deadline.left))
    report = "\n".join(lines) + "\n"
    configuration = [read_json_or_empty(path) for path in paths.find(*paths.CONFIGURATION)]
    for secret in sorted(set(redaction.secrets_in(configuration)), key=len, reverse=True):
        report = report.replace(secret, redaction.HIDDEN)
    return report


def _sources(journal_directory: str, since: int) -> Iterator[tuple[str, Source]]:
    for command in _SYSTEM:
        yield command, functools.partial(_output, *command.split())
    if os.path.exists(f"{paths.ETC}/manager.json"):
        for command in ("status", "history"):
            yield f"mysql-ha {command}", functools.partial(_ask_manager, command)
    for path in paths.find(*paths.CONFIGURATION, f"/run/{NAME}*/*.json"):
        yield path, functools.partial(_json_file, path)
    for path in paths.find(*paths.OPTION_FILE, paths.DROP_IN, paths.PROXY_CONFIGURATION):
        yield path, functools.partial(_option_file, path)
    yield "failover journals", functools.partial(_failover_journals, journal_directory)
    units = [os.path.basename(path).replace("@.", "@*.") for path in paths.find(f"{paths.UNITS}.service")]
    for unit in units:
        if not any(word in unit for word in _UNITS_WITH_ROWS):
            yield f"journalctl -u {unit}", functools.partial(_unit_log, unit, since)
    if os.path.exists(local_server.PATH):
        yield "journalctl -u mysql", functools.partial(_unit_log, "mysql*.service", since)
        yield "the error log of mysqld", _error_log
        for query in _QUERIES:
            yield query, functools.partial(_query_result, query)


def _output(*command: str) -> Lines:
    done = commands.run(command, timeout=_WITHIN)
    return (done.stdout or done.stderr).splitlines()


def _json(lines: Lines) -> Lines:
    return json.dumps(redaction.document(json.loads("\n".join(lines))), indent=1).splitlines()


def _json_file(path: str) -> Lines:
    return _json(read_tail(path))


def _ask_manager(command: str) -> Lines:
    return _json(_output("/usr/local/bin/mysql-ha", "--json", command))


def _option_file(path: str) -> Lines:
    return redaction.options(read_tail(path))


def _failover_journals(directory: str) -> Iterator[str]:
    for path in sorted(paths.find(f"{glob.escape(directory)}/*/*.jsonl"), key=os.path.basename)[-_JOURNALS:]:
        yield f"----- {path}"
        for line in read_tail(path):
            with contextlib.suppress(ValueError):  # a killed run may leave half a line
                yield json.dumps(redaction.document(json.loads(line)))


def _unit_log(unit: str, since: int) -> Lines:
    options = (f"--unit={unit}", f"--since=-{since}s", f"--lines={_LOG_LINES}", "--output=short-iso-precise", "--utc")
    # With --since, some versions of journalctl take the first lines unless they are reversed.
    lines = reversed(_output("journalctl", "--no-pager", "--reverse", *options))
    return [redaction.text(line) for line in lines if line[:1].isdigit() and " mysqld[" not in line]


def _query(sql: str, within: float = _WITHIN) -> list[dict[str, str]]:
    config = local_server.load()
    if config is None:
        return []
    with contextlib.closing(config.connect_as_root()) as session:
        return [{name: str(value) for name, value in row.items()} for row in session.query(sql, within=within)]


def _query_result(sql: str) -> Lines:
    rows = ({row["Variable_name"]: row["Value"]} if "Variable_name" in row else row for row in _query(sql))
    return ["; ".join(f"{name} = {value}" for name, value in redaction.document(row).items()) for row in rows]


def _error_log() -> Iterator[str]:
    is_in_files = False
    for path, lines in read_with_rotated(_find_error_log()):
        is_in_files |= bool(lines)
        yield from (f"----- {path}", *redaction.error_log(lines))
    if not is_in_files:
        yield from redaction.error_log(_output("journalctl", "--output=cat", f"--lines={_LOG_LINES}", "_COMM=mysqld"))


def _find_error_log() -> str:
    """Ask the server, which also knows its command line, or read the option files if it does not answer."""
    with contextlib.suppress(HaError):
        for row in _query("SELECT @@datadir AS datadir, @@log_error AS log_error", within=2.0):
            return os.path.normpath(os.path.join(row["datadir"], row["log_error"]))
    options: dict[str, str] = {}
    for first in option_files.FIRST_FILES:
        options |= option_files.read_server_options(first)
    return option_files.error_log_path(options)
