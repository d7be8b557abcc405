# SPDX-License-Identifier: BSD-2-Clause
"""Remove the collection from one host, and leave its mysqld running with asynchronous replication.

Each step can be repeated. The file that tells how to log in to the server is removed last.
"""

from __future__ import annotations

import contextlib
import functools
import os
import re
import shutil
from pathlib import Path
from typing import Callable, Iterator, NamedTuple, Optional

from ..errors import HaError
from ..housekeeping import config as local_server
from ..housekeeping.config import Config
from ..programs import commands
from ..server.schema import SCHEMA
from ..server.session import get_dialect
from . import paths, uninstall_checks
from .paths import ETC, NAME

UNMANAGED, ASYNCHRONOUS, ABSENT = "unmanaged", "asynchronous", "absent"
_WITHIN, _STOP_WITHIN = 30.0, 600.0
_SCHEMAS = (SCHEMA, "lossless_drill")
_PINNED = f"# pinned by {NAME}-names"
_FILES = (
    f"/usr/lib/{NAME}*",
    f"/var/cache/{NAME}*",
    "/usr/local/bin/mysql-ha",
    "/usr/local/bin/mysql-ha-*",
    "/usr/local/share/man/man1/mysql-ha.1",
    "/usr/local/share/bash-completion/completions/mysql-ha",
    "/etc/lossless-fallback",
    "/etc/mysql/lossless-fallback",
    "/etc/my.cnf.d/lossless-mysqldump.cnf",
    "/etc/mysql/conf.d/lossless-mysqldump.cnf",
    *(f"{ETC}/{each}" for each in ("exporter", "haproxy", "*.password", "*/*.token", "initialize.sql")),
    *paths.CONFIGURATION,
)


class Step(NamedTuple):
    sentence: str
    execute: Callable[[], object]


class Plan(NamedTuple):
    """What is left to do on one host.

    ``role``: ``primary``, ``replica`` or empty. ``warnings``: what the operator must look after from now on.
    """

    role: str
    steps: list[Step]
    warnings: list[str]


def plan(cluster: str, state: str) -> Plan:
    """Return the steps that are left for this host to reach this state.

    :raises HaError: ``uninstall_refused``, or the error of the login to a server that is down.
    """
    uninstall_checks.check_host(cluster)
    server = local_server.load()
    primary = server if server and not _is_read_only(server) else None
    steps, warnings = list(_remove_units(f"{NAME}-manager.service")) if state == UNMANAGED else [], []
    if primary and state != UNMANAGED:
        steps.append(Step("disable semi-sync", functools.partial(_disable_semi_sync, primary)))
    if state == ABSENT:
        steps += _remove_everything(primary)
    if state == ABSENT and server:
        with contextlib.closing(server.connect_as_root()) as session:
            if primary:
                uninstall_checks.check_definers(session, _dropped_users(primary), _SCHEMAS)
            warnings = uninstall_checks.find_warnings(session, is_primary=bool(primary))
    return Plan("primary" if primary else "replica" if server else "", steps, warnings)


def _remove_everything(primary: Optional[Config]) -> Iterator[Step]:
    yield from _remove_units(f"{NAME}-*")
    for path in paths.find(*paths.OPTION_FILE):
        options = plain_options(Path(path).read_text("utf-8"), writable=primary is not None)
        yield Step(f"replace {path} with zz-server.cnf", functools.partial(_replace, path, "zz-server.cnf", options))
    for path in paths.find(paths.DROP_IN):
        unit = re.sub(r"(?m)^(#|(Exec|Environment).*lossless).*\n", "", Path(path).read_text("utf-8"))
        yield Step(f"replace {path} with server.conf", functools.partial(_replace, path, "server.conf", unit))
    if primary:
        yield Step("drop the collection's schemas and accounts", functools.partial(_drop_objects, primary))
    if files := sorted(paths.find(*_FILES), key=lambda path: path == local_server.PATH):
        yield Step("reload systemd, and remove network rules and pinned addresses", _restore_system)
        yield from (Step(f"remove {path}", functools.partial(_remove, path)) for path in files)


def plain_options(text: str, *, writable: bool) -> str:
    """Return the option file for a server that starts without the collection's units."""
    dropped = "#|skip_log_bin|skip_replica_start" + (r"|(super_)?read_only\b" if writable else "")
    return re.sub(rf"(?m)^({dropped}).*\n", "", text).replace("[mysqld_lossless]", "[mysqld]")


def _remove_units(pattern: str) -> Iterator[Step]:
    def remove() -> None:
        _systemctl("stop", pattern)
        for path in found:
            _remove(path)
        _systemctl("daemon-reload")

    if found := paths.find(f"/etc/systemd/system/*/{pattern}", f"/etc/systemd/system/{pattern}"):
        yield Step(f"stop and remove the units {pattern}", remove)


def _systemctl(*arguments: str) -> None:
    done = commands.run(["systemctl", *arguments], timeout=_STOP_WITHIN)
    if done.rc:
        message = f"systemctl {' '.join(arguments)} failed: {done.stderr.strip()}"
        raise HaError("uninstall_failed", message, next_step="Fix that, and run again.")


def _remove(path: str) -> None:
    if os.path.isdir(path) and not os.path.islink(path):
        shutil.rmtree(path)
    else:
        Path(path).unlink(missing_ok=True)


def _replace(path: str, name: str, text: str) -> None:
    """Write a sibling with the same owner and mode, and remove the original once that is on disk."""
    found, target = os.stat(path), Path(path).with_name(name)
    if target.exists() and not text.startswith(target.read_text("utf-8")):
        raise HaError("uninstall_failed", f"{target} already exists", next_step="Rename it, and run again.")
    with open(target, "w", encoding="utf-8") as file:
        os.fchown(file.fileno(), found.st_uid, found.st_gid)
        os.fchmod(file.fileno(), found.st_mode)
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    os.unlink(path)


def _restore_system() -> None:
    _systemctl("daemon-reload")
    # Each fails where there is nothing to remove.
    for command in (
        "nft delete table inet lossless_mysql_ha",
        "nft delete table inet lossless_mysql_ha_hold",
        "ip link delete mysqlha0",
        f"systemctl reset-failed {NAME}-*",
    ):
        commands.run(command.split(), timeout=_WITHIN)
    lines = Path("/etc/hosts").read_bytes().splitlines(keepends=True)
    if len(kept := [line for line in lines if _PINNED.encode() not in line]) < len(lines):
        with open("/etc/hosts", "r+b") as file:  # it may be a bind mount
            file.writelines(kept)
            file.truncate()


def _is_read_only(server: Config) -> bool:
    with contextlib.closing(server.connect_as_root()) as session:
        return bool(session.one("SELECT @@read_only OR @@offline_mode AS closed", within=_WITHIN)["closed"])


def _disable_semi_sync(primary: Config) -> None:
    with contextlib.closing(primary.connect_as_root()) as session:
        name = get_dialect(session, within=_WITHIN).semi_sync_variable("rpl_semi_sync_source_enabled")
        session.execute(f"SET GLOBAL {name} = OFF", within=_WITHIN)


def _dropped_users(primary: Config) -> tuple[str, ...]:
    """Return the collection's user names, except those of replication, which the replicas go on using."""
    return (*primary.own_users, "lossless_drill")


def _drop_objects(primary: Config) -> None:
    with contextlib.closing(primary.connect_as_root()) as session:
        for schema in _SCHEMAS:
            session.execute(f"DROP DATABASE IF EXISTS {schema}", within=_WITHIN)
        users = (_dropped_users(primary),)
        for row in session.query("SELECT User, Host FROM mysql.user WHERE User IN %s", users, within=_WITHIN):
            session.execute("DROP USER IF EXISTS %s@%s", (row["User"], row["Host"]), within=_WITHIN)
