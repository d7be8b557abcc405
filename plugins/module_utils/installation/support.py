# SPDX-License-Identifier: BSD-2-Clause
"""Collect one host's part of a support bundle. It changes nothing, and a source that fails is only noted."""

from __future__ import annotations

import contextlib
import functools
import json
import os
import stat
from typing import Callable, Iterator

from ..errors import HaError
from ..files.durable_file import read_json_or_empty
from ..housekeeping import config as local_server
from ..programs import commands
from ..version import VERSION
from . import paths, redaction
from .paths import NAME

_WITHIN, _TAIL_BYTES, _LOG_LINES, _JOURNALS = 10.0, 1 << 20, 3000, 20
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
_ERROR_LOGS = ("/var/log/mysql/error.log", "/var/log/mysql/mysqld.log", "/var/log/mysqld.log")

Lines = list[str]


def collect(journal_directory: str, since: int) -> str:
    """Return the host's report, with the logs of the last ``since`` seconds."""
    lines = [f"Collected by lossless.mysql_ha {VERSION}"]
    for title, read in _sources(journal_directory, since):
        try:
            found = read()
        except (HaError, OSError, ValueError) as error:
            found = [f"not available: {redaction.text(str(error))}"]
        lines += ["", f"===== {title}", *found]
    report = "\n".join(lines) + "\n"
    configuration = [read_json_or_empty(path) for path in paths.find(*paths.CONFIGURATION)]
    for secret in sorted(set(redaction.secrets_in(configuration)), key=len, reverse=True):
        report = report.replace(secret, redaction.HIDDEN)
    return report


def _sources(journal_directory: str, since: int) -> Iterator[tuple[str, Callable[[], Lines]]]:
    for command in _SYSTEM:
        yield command, functools.partial(_output, *command.split())
    if os.path.exists(f"{paths.ETC}/manager.json"):
        for command in ("status", "history"):
            yield f"mysql-ha {command}", functools.partial(_ask_manager, command)
    for path in paths.find(*paths.CONFIGURATION, f"/run/{NAME}*/*.json"):
        yield path, functools.partial(_json_file, path)
    for path in paths.find(*paths.OPTION_FILE, paths.DROP_IN, paths.PROXY_CONFIGURATION):
        yield path, functools.partial(_option_file, path)
    for path in sorted(paths.find(f"{journal_directory}/*/*.jsonl"), key=os.path.basename)[-_JOURNALS:]:
        yield path, functools.partial(_failover_journal, path)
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


def _tail(path: str) -> Lines:
    """Other users own some of these directories, so follow no link and open no pipe."""
    with open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as file:
        found = os.fstat(file.fileno())
        if not stat.S_ISREG(found.st_mode):
            return []
        if file.seek(max(found.st_size - _TAIL_BYTES, 0)):
            file.readline()
        return file.read(_TAIL_BYTES).decode(errors="replace").splitlines()


def _json(lines: Lines) -> Lines:
    return json.dumps(redaction.document(json.loads("\n".join(lines))), indent=1).splitlines()


def _json_file(path: str) -> Lines:
    return _json(_tail(path))


def _ask_manager(command: str) -> Lines:
    return _json(_output("/usr/local/bin/mysql-ha", "--json", command))


def _option_file(path: str) -> Lines:
    return redaction.options(_tail(path))


def _failover_journal(path: str) -> Lines:
    found = []
    for line in _tail(path):
        with contextlib.suppress(ValueError):  # a killed run may leave half a line
            found.append(json.dumps(redaction.document(json.loads(line))))
    return found


def _unit_log(unit: str, since: int) -> Lines:
    options = (f"--unit={unit}", f"--since=-{since}s", f"--lines={_LOG_LINES}", "--output=short-iso-precise", "--utc")
    # With --since, some versions of journalctl take the first lines unless they are reversed.
    lines = reversed(_output("journalctl", "--no-pager", "--reverse", *options))
    return [redaction.text(line) for line in lines if line[:1].isdigit() and " mysqld[" not in line]


def _query(sql: str) -> list[dict[str, str]]:
    config = local_server.load()
    if config is None:
        return []
    with contextlib.closing(config.connect_as_root()) as session:
        return [{name: str(value) for name, value in row.items()} for row in session.query(sql, within=_WITHIN)]


def _query_result(sql: str) -> Lines:
    rows = ({row["Variable_name"]: row["Value"]} if "Variable_name" in row else row for row in _query(sql))
    return ["; ".join(f"{name} = {value}" for name, value in redaction.document(row).items()) for row in rows]


def _error_log() -> Lines:
    """A stopped server cannot say where its log is, so the packages' locations are read too."""
    candidates = set(_ERROR_LOGS)
    with contextlib.suppress(HaError):
        candidates |= {os.path.join(*row.values()) for row in _query("SELECT @@datadir, @@log_error")}
    lines = [line for path in paths.find(*sorted(candidates)) for line in _tail(path)]
    return redaction.error_log(lines or _output("journalctl", "--output=cat", f"--lines={_LOG_LINES}", "_COMM=mysqld"))
