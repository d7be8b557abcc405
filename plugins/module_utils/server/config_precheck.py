# SPDX-License-Identifier: BSD-2-Clause
"""Pre-check of a new option file for problems that ``mysqld --validate-config`` does not detect.

``python3 -m ...config_precheck`` prints a JSON list of messages and changes nothing. With a changed path, mysqld starts
without its data or logs and reports no error. With some values it does not start at all.

``inspect_host`` collects the facts, and ``describe_problems`` builds the messages from those facts alone.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import glob
import json
import os
import pathlib
import re
import socket
import sys
from typing import Any, Iterator, Mapping, Optional, Sequence

from ..errors import HaError
from ..programs import commands
from .option_files import FIRST_FILES, SECTIONS, parse_option_file, read, read_with_includes
from .session import Login, Session

DATADIR = "/var/lib/mysql"

_SECTIONS = ("server", *SECTIONS)
_NO_DATA = re.compile(r"(mysql|sys|performance_schema|lost\+found|[#.].*)$")
# The data dictionary stores lower_case_table_names in its properties, in the first megabytes of its file.
_LOWER_CASE_PROPERTY = re.compile(rb"LCTN=([012]);")
_DICTIONARY_HEAD = 32 * 2**20
_FLAGS_AT = 54
"""Offset of the four-byte flags in a tablespace's first page. Bits 6 to 9 encode the page size."""
_DEFAULT_PAGE_SIZE = "16384"
_OUTPUT_FILE_OPTIONS = ("log_error", "pid_file")
_LOG_VARIABLES = {"log_bin": "server_binlog_basename", "relay_log": "server_relay_log_basename"}
_INNODB_DIRECTORY_MARKERS = {
    "innodb_log_group_home_dir": ("#innodb_redo", "ib_logfile0"),
    "innodb_undo_directory": ("undo_001",),
}
"""Options that name an InnoDB directory, and the files that show that the directory is in use."""
_LEGACY_SEMI_SYNC_OPTION = re.compile(
    r"^[ \t]*(rpl[_-]semi[_-]sync[_-](master|slave)|(loose[_-])?plugin[_-]load[^#\n]*semisync_(master|slave))",
    re.MULTILINE,
)
_LEGACY_SEMI_SYNC_PLUGINS = (
    "SELECT PLUGIN_NAME AS name FROM information_schema.PLUGINS"
    " WHERE PLUGIN_NAME IN ('rpl_semi_sync_master', 'rpl_semi_sync_slave') ORDER BY PLUGIN_NAME"
)
_WITHIN = 30.0


@dataclasses.dataclass(frozen=True)
class Change:
    """The current and the proposed value of a setting."""

    current: str
    proposed: str


@dataclasses.dataclass(frozen=True)
class PrecheckResult:
    """The problems that the pre-check found. A field is empty if its check passed."""

    unread: str = ""
    data: Optional[Change] = None
    binary_log: Optional[Change] = None
    relay_log: Optional[Change] = None
    socket: Optional[Change] = None
    table_names: Optional[Change] = None
    page_size: Optional[Change] = None
    not_moved: Mapping[str, Change] = dataclasses.field(default_factory=dict)
    unwritable: Mapping[str, str] = dataclasses.field(default_factory=dict)
    log_directories: Mapping[str, str] = dataclasses.field(default_factory=dict)
    unknown_zone: str = ""
    legacy_plugins: Sequence[str] = ()
    legacy_option_files: Sequence[str] = ()


def describe_problems(found: PrecheckResult) -> Iterator[str]:
    """Yield a message for each problem, with its fix."""
    if found.unread:
        yield (
            f"No option file includes {found.unread}, so mysqld would start without this collection's settings. Add the"
            f" line '!includedir {os.path.dirname(found.unread)}/' at the end of my.cnf."
        )
    for change, what, variable in (
        (found.data, "data", "server_datadir"),
        (found.binary_log, "binary logs", "server_binlog_basename"),
        (found.relay_log, "relay logs", "server_relay_log_basename"),
    ):
        if change:
            yield (
                f"The server's {what} are at {change.current}, but would be configured as {change.proposed}, so"
                f" mysqld would start without them. Set {variable} to {change.current} for this host, or stop"
                " mysqld and move them first."
            )
    if found.socket:
        yield (
            f"mysqld listens on {found.socket.current}, not on {found.socket.proposed}. Set server_socket to"
            f" {found.socket.current} for this host, or stop mysqld first."
        )
    for change, option in ((found.table_names, "lower_case_table_names"), (found.page_size, "innodb_page_size")):
        if change:
            yield (
                f"The data directory was initialized with {option}={change.current}, and mysqld cannot start on it with"
                f" {change.proposed} (server_settings). If it contains none of your data, for example right after"
                " package installation, stop mysqld and empty it."
            )
    for option, change in found.not_moved.items():
        yield (
            f"The files for {option} are in {change.current}, not in {change.proposed} (server_settings): mysqld"
            " would fail to start, or start without them. Stop mysqld and move them first."
        )
    for option, path in found.unwritable.items():
        yield f"The user mysql cannot write {path} ({option} in server_settings): mysqld would not start."
    for variable, path in found.log_directories.items():
        yield (
            f"The user mysql cannot write to {path} ({variable}): mysqld would not start. If a disk belongs there,"
            " mount it. Otherwise give mysql that directory and access to its parents, or name a new or empty one."
        )
    if found.unknown_zone:
        yield (
            f"mysqld does not know the time zone {found.unknown_zone} (default_time_zone in server_settings), and would"
            " not start. Use an offset, such as '+01:00', until the time zone tables are loaded (mysql_tzinfo_to_sql)."
            " If a stopped server has them, start it first."
        )
    for plugin in found.legacy_plugins:
        yield (
            f"The deprecated plugin {plugin} is installed, and mysqld cannot start with both it and its replacement."
            f" Run UNINSTALL PLUGIN {plugin} on this server (on a replica, stop the I/O thread first)."
        )
    for path in found.legacy_option_files:
        yield (
            f"{path} loads or configures the deprecated semi-sync plugins, so mysqld would not start. Remove the lines"
            " that name rpl_semi_sync_master, rpl_semi_sync_slave, semisync_master.so or semisync_slave.so."
        )


def inspect_host(config: str, draft: str, first_files: Sequence[str], *, included: bool) -> PrecheckResult:
    """Compare the current options with those that result when ``draft`` replaces ``config``.

    :param included: assume that ``config`` will be read, even if no option file includes it yet.
    """
    real, text = os.path.realpath(config), read(draft)
    before = [piece for path in first_files for piece in read_with_includes(path, {})]
    after = [piece for path in first_files for piece in read_with_includes(path, {real: text})]
    is_read = real in dict(after)
    current, ours = _options(before), parse_option_file(text)
    proposed = _options(after if is_read else [*after, (real, text)])
    changed = {name: value for name, value in ours.items() if current.get(name) != value}

    datadir = current.get("datadir", DATADIR)
    holds_data, moves = _holds_data(datadir), not _same(datadir, ours["datadir"])
    stays = holds_data and not moves
    listens = current.get("socket", ours["socket"])
    made_with, names = _initial_lower_case_table_names(ours["datadir"]), proposed.get("lower_case_table_names", "0")
    pages, proposed_pages = _page_size(ours["datadir"]), _in_bytes(proposed.get("innodb_page_size", _DEFAULT_PAGE_SIZE))
    zone = (changed if _initialized(ours["datadir"]) else ours).get("default_time_zone", "")
    return PrecheckResult(
        unread="" if included or is_read else config,
        data=Change(datadir, ours["datadir"]) if holds_data and moves else None,
        binary_log=_renamed(datadir, current.get("log_bin", "binlog"), "*-bin", ours["log_bin"]) if stays else None,
        relay_log=_renamed(datadir, current.get("relay_log", ""), "*-relay-bin", ours["relay_log"]) if stays else None,
        socket=Change(listens, ours["socket"]) if not _same(listens, ours["socket"]) and _listens(listens) else None,
        # On a case-sensitive file system, 2 behaves like 0.
        table_names=Change(made_with, names) if {made_with, names} == {"0", "1"} else None,
        page_size=Change(pages, proposed_pages) if pages and pages != proposed_pages else None,
        not_moved=dict(_not_moved(datadir, current, proposed)) if _initialized(datadir) and not moves else {},
        unwritable={
            name: changed[name] for name in _OUTPUT_FILE_OPTIONS if _unwritable(changed.get(name, ""), ours["datadir"])
        },
        log_directories={
            variable: os.path.dirname(ours[name])
            for name, variable in _LOG_VARIABLES.items()
            if _is_unusable_for_logs(ours[name], ours["datadir"], in_use=holds_data and name not in changed)
        },
        unknown_zone=zone if _is_unknown_time_zone(zone, ours["datadir"], ours["socket"]) else "",
        legacy_plugins=[row["name"] for row in _query(ours["socket"], _LEGACY_SEMI_SYNC_PLUGINS)],
        legacy_option_files=sorted({path for path, piece in after if _LEGACY_SEMI_SYNC_OPTION.search(piece)}),
    )


def _options(texts: Sequence[tuple[str, str]]) -> Mapping[str, str]:
    return parse_option_file("\n".join(text for _path, text in texts), _SECTIONS)


def _same(one: str, other: str) -> bool:
    return os.path.realpath(one) == os.path.realpath(other)


def _initialized(datadir: str) -> bool:
    return os.path.exists(os.path.join(datadir, "mysql.ibd"))


def _holds_data(datadir: str) -> bool:
    """Return whether the data directory contains a user schema, beyond what the package creates."""
    return _initialized(datadir) and any(
        os.path.isdir(os.path.join(datadir, name)) and not _NO_DATA.match(name) for name in os.listdir(datadir)
    )


def _renamed(datadir: str, current: str, unnamed: str, proposed: str) -> Optional[Change]:
    """Return the change if the new base name would orphan existing log files.

    :param unnamed: glob for the default base name, which is derived from the host name.
    """
    # mysqld drops an extension: mysql-bin.log means mysql-bin.000001.
    current, proposed = os.path.splitext(current)[0], os.path.splitext(proposed)[0]
    pattern = os.path.join(glob.escape(datadir), f"{glob.escape(current) or unnamed}.[0-9]*")
    names = {os.path.splitext(path)[0] for path in glob.glob(pattern)}
    if not current and "relay" not in unnamed:
        names = {name for name in names if not name.endswith("-relay-bin")}
    if not names or any(_same(name, os.path.join(datadir, proposed)) for name in names):
        return None
    return Change(current or os.path.basename(min(names)), proposed)


def _listens(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(_WITHIN)
        return probe.connect_ex(path) == 0


def _initial_lower_case_table_names(datadir: str) -> str:
    """Return the data directory's lower_case_table_names; empty if the data dictionary is missing or encrypted."""
    with contextlib.suppress(OSError), open(os.path.join(datadir, "mysql.ibd"), "rb") as file:
        found = _LOWER_CASE_PROPERTY.search(file.read(_DICTIONARY_HEAD))
        return found[1].decode() if found else ""
    return ""


def _page_size(datadir: str) -> str:
    """Return the InnoDB page size in bytes; empty if there is no data dictionary yet."""
    with contextlib.suppress(FileNotFoundError), open(os.path.join(datadir, "mysql.ibd"), "rb") as file:
        file.seek(_FLAGS_AT)
        shift = int.from_bytes(file.read(4), "big") >> 6 & 15
        return str(512 << shift) if shift else _DEFAULT_PAGE_SIZE
    return ""


def _in_bytes(size: str) -> str:
    kilobytes = re.match(r"(\d+)k", size, re.IGNORECASE)
    return str(int(kilobytes[1]) << 10) if kilobytes else size


def _not_moved(datadir: str, current: Mapping[str, str], proposed: Mapping[str, str]) -> Iterator[tuple[str, Change]]:
    system = re.split("[:;]", proposed.get("innodb_data_file_path", "ibdata1"))[0]
    for option, markers in {"innodb_data_home_dir": (system,), **_INNODB_DIRECTORY_MARKERS}.items():
        was, then = (os.path.normpath(os.path.join(datadir, each.get(option, ""))) for each in (current, proposed))
        has_files = [any(os.path.exists(os.path.join(place, marker)) for marker in markers) for place in (was, then)]
        if has_files == [True, False]:
            yield option, Change(was, then)


def _unwritable(path: str, datadir: str) -> bool:
    # The systemd unit creates /run/mysqld at start.
    if not os.path.isabs(path) or any(_same(os.path.dirname(path), made) for made in (datadir, "/run/mysqld")):
        return False
    return not _test_as_mysql("-w", path if os.path.exists(path) else os.path.dirname(path))


def _test_as_mysql(test: str, path: str) -> bool:
    return commands.run(["runuser", "-u", "mysql", "--", "test", test, path], cwd="/", timeout=_WITHIN).rc == 0


def _is_unusable_for_logs(basename: str, datadir: str, *, in_use: bool) -> bool:
    """Return whether mysqld cannot write there, and the role must not or cannot change that.

    The role takes over a missing or empty directory. One that is ``in_use`` is then probably an unmounted disk.
    """
    if not _unwritable(basename, datadir):
        return False
    directory = pathlib.Path(basename).parent
    if in_use or directory.is_file() or any(each.name != "lost+found" for each in directory.glob("*")):
        return True
    return not _test_as_mysql("-x", str(next(each for each in directory.parents if each.exists())))


def _is_unknown_time_zone(zone: str, datadir: str, unix_socket: str) -> bool:
    """Return whether mysqld may reject the zone. A new server knows no names, and a stopped one cannot be asked."""
    if zone.upper() in ("", "SYSTEM") or zone[0] in "+-":
        return False
    if not _initialized(datadir) or not _listens(unix_socket):
        return True
    return any(row["at"] is None for row in _query(unix_socket, "SELECT CONVERT_TZ(NOW(), '+00:00', %s) AS at", zone))


def _query(unix_socket: str, statement: str, *arguments: str) -> Sequence[Mapping[str, Any]]:
    """Run a query on the local server. Return no rows if it is unreachable."""
    with contextlib.suppress(HaError):
        session = Session.connect("this server", "localhost", 0, Login("root", unix_socket=unix_socket), within=_WITHIN)
        with contextlib.closing(session):
            return session.query(statement, arguments, within=_WITHIN)
    return ()


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Check a new option file against the MySQL server on this host.")
    parser.add_argument("--config", required=True)
    parser.add_argument("--draft", required=True)
    parser.add_argument("--included", action="store_true", help="assume that an option file includes the file")
    args = parser.parse_args(arguments)
    found = inspect_host(args.config, args.draft, FIRST_FILES, included=args.included)
    sys.stdout.write(json.dumps(list(describe_problems(found))) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
