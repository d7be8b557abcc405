# SPDX-License-Identifier: BSD-2-Clause
"""What a new option file would do to the server on this host, and ``mysqld --validate-config`` does not see.

``python3 -m ...obstacles`` prints a JSON list of sentences, and changes nothing. A server that is told another place
starts without its data or its logs, and says nothing; with some values it does not start at all.

``look`` asks the host, ``obstacles`` decides by its answers alone.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import glob
import json
import os
import re
import socket
import subprocess
import sys
from typing import Iterator, Mapping, Optional, Sequence

from ..errors import HaError
from .option_files import SECTIONS, parse_option_file, pieces, read
from .session import Login, Session

FIRST_FILES = ("/etc/my.cnf", "/etc/mysql/my.cnf")
DATADIR = "/var/lib/mysql"

_SECTIONS = ("server", *SECTIONS)
_NO_DATA = re.compile(r"(mysql|sys|performance_schema|lost\+found|[#.].*)$")
# The data dictionary notes it among its own properties, which lie in the first megabytes of its file.
_MADE_WITH = re.compile(rb"LCTN=([012]);")
_DICTIONARY_HEAD = 32 * 2**20
_FLAGS_AT = 54
"""In the first page of a tablespace: four bytes, of which the bits 6 to 9 say how large its pages are."""
_USUAL_PAGE = "16384"
_WRITTEN = ("log_error", "pid_file")
_FOUND_IN = {
    "innodb_log_group_home_dir": ("#innodb_redo", "ib_logfile0"),
    "innodb_undo_directory": ("undo_001",),
}
"""Options that name a directory of InnoDB's, and what shows that its files are there."""
_WITHIN = 30.0


@dataclasses.dataclass(frozen=True)
class Change:
    """What the server has, and what it would be told."""

    has: str
    told: str


@dataclasses.dataclass(frozen=True)
class Found:
    """Each is empty where nothing is in the way."""

    unread: str = ""
    data: Optional[Change] = None
    binary_log: Optional[Change] = None
    relay_log: Optional[Change] = None
    socket: Optional[Change] = None
    table_names: Optional[Change] = None
    page_size: Optional[Change] = None
    not_moved: Mapping[str, Change] = dataclasses.field(default_factory=dict)
    unwritable: Mapping[str, str] = dataclasses.field(default_factory=dict)
    unknown_zone: str = ""


def obstacles(found: Found) -> Iterator[str]:
    """Each with its remedy."""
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
                f"Its {what} are at {change.has}; told {change.told}, it would start without them. Set {variable} to"
                f" {change.has} for this host, or stop mysqld and move them first."
            )
    if found.socket:
        yield (
            f"It listens at {found.socket.has}, not at {found.socket.told}. Set server_socket to {found.socket.has} for"
            " this host, or stop mysqld first."
        )
    for change, option in ((found.table_names, "lower_case_table_names"), (found.page_size, "innodb_page_size")):
        if change:
            yield (
                f"Its data directory was made with {option}={change.has}, and mysqld does not start on it with"
                f" {change.told} (server_settings). Where it holds nothing of yours, as when a package has just made"
                " it: stop mysqld and empty it."
            )
    for option, change in found.not_moved.items():
        yield (
            f"Its files of {option} are in {change.has}, not in {change.told} (server_settings): it would not start, or"
            " without them. Stop mysqld and move them first."
        )
    for option, path in found.unwritable.items():
        yield f"The user mysql cannot write {path} ({option} in server_settings): it would not start."
    if found.unknown_zone:
        yield (
            f"It does not know the time zone {found.unknown_zone} (default_time_zone in server_settings), and would not"
            " start. Give an offset, such as '+01:00', until its time zone tables are loaded (mysql_tzinfo_to_sql)."
        )


def look(config: str, draft: str, first_files: Sequence[str], *, included: bool) -> Found:
    """The option files as they are, against what they are with ``draft`` in the place of ``config``.

    :param included: ``config`` is going to be read, whatever the files say now.
    """
    real, text = os.path.realpath(config), read(draft)
    before = [piece for path in first_files for piece in pieces(path, {})]
    after = [piece for path in first_files for piece in pieces(path, {real: text})]
    is_read = real in dict(after)
    has, ours = _options(before), parse_option_file(text)
    told = _options(after if is_read else [*after, (real, text)])
    changed = {name: value for name, value in ours.items() if has.get(name) != value}

    datadir = has.get("datadir", DATADIR)
    holds_data, moves = _holds_data(datadir), not _same(datadir, ours["datadir"])
    stays = holds_data and not moves
    listens = has.get("socket", ours["socket"])
    made_with, names = _made_with(ours["datadir"]), told.get("lower_case_table_names", "0")
    pages, told_pages = _page_size(ours["datadir"]), _in_bytes(told.get("innodb_page_size", _USUAL_PAGE))
    zone = changed.get("default_time_zone", "")
    return Found(
        unread="" if included or is_read else config,
        data=Change(datadir, ours["datadir"]) if holds_data and moves else None,
        binary_log=_renamed(datadir, has.get("log_bin", "binlog"), "*-bin", ours["log_bin"]) if stays else None,
        relay_log=_renamed(datadir, has.get("relay_log", ""), "*-relay-bin", ours["relay_log"]) if stays else None,
        socket=Change(listens, ours["socket"]) if not _same(listens, ours["socket"]) and _listens(listens) else None,
        # 2 is 0 where the file system tells upper from lower case.
        table_names=Change(made_with, names) if {made_with, names} == {"0", "1"} else None,
        page_size=Change(pages, told_pages) if pages and pages != told_pages else None,
        not_moved=dict(_not_moved(datadir, has, told)) if _initialized(datadir) and not moves else {},
        unwritable={name: changed[name] for name in _WRITTEN if _unwritable(changed.get(name, ""), ours["datadir"])},
        unknown_zone=zone if _unknown(zone, ours["datadir"], ours["socket"]) else "",
    )


def _options(texts: Sequence[tuple[str, str]]) -> Mapping[str, str]:
    return parse_option_file("\n".join(text for _path, text in texts), _SECTIONS)


def _same(one: str, other: str) -> bool:
    return os.path.realpath(one) == os.path.realpath(other)


def _initialized(datadir: str) -> bool:
    return os.path.exists(os.path.join(datadir, "mysql.ibd"))


def _holds_data(datadir: str) -> bool:
    """More than a package makes: a schema."""
    return _initialized(datadir) and any(
        os.path.isdir(os.path.join(datadir, name)) and not _NO_DATA.match(name) for name in os.listdir(datadir)
    )


def _renamed(datadir: str, has: str, unnamed: str, told: str) -> Optional[Change]:
    """:param unnamed: what a log that has no name is called, after its host."""
    # mysqld drops an extension: mysql-bin.log means mysql-bin.000001.
    has, told = os.path.splitext(has)[0], os.path.splitext(told)[0]
    pattern = os.path.join(glob.escape(datadir), f"{glob.escape(has) or unnamed}.[0-9]*")
    names = {os.path.splitext(path)[0] for path in glob.glob(pattern)}
    if not has and "relay" not in unnamed:
        names = {name for name in names if not name.endswith("-relay-bin")}
    if not names or any(_same(name, os.path.join(datadir, told)) for name in names):
        return None
    return Change(has or os.path.basename(min(names)), told)


def _listens(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(_WITHIN)
        return probe.connect_ex(path) == 0


def _made_with(datadir: str) -> str:
    """Empty where that cannot be told: there is no dictionary yet, or it is encrypted."""
    with contextlib.suppress(OSError), open(os.path.join(datadir, "mysql.ibd"), "rb") as file:
        found = _MADE_WITH.search(file.read(_DICTIONARY_HEAD))
        return found[1].decode() if found else ""
    return ""


def _page_size(datadir: str) -> str:
    """In bytes. Empty where there is no dictionary yet."""
    with contextlib.suppress(FileNotFoundError), open(os.path.join(datadir, "mysql.ibd"), "rb") as file:
        file.seek(_FLAGS_AT)
        shift = int.from_bytes(file.read(4), "big") >> 6 & 15
        return str(512 << shift) if shift else _USUAL_PAGE
    return ""


def _in_bytes(size: str) -> str:
    kilobytes = re.match(r"(\d+)k", size, re.IGNORECASE)
    return str(int(kilobytes[1]) << 10) if kilobytes else size


def _not_moved(datadir: str, has: Mapping[str, str], told: Mapping[str, str]) -> Iterator[tuple[str, Change]]:
    system = re.split("[:;]", told.get("innodb_data_file_path", "ibdata1"))[0]
    for option, signs in {"innodb_data_home_dir": (system,), **_FOUND_IN}.items():
        was, then = (os.path.normpath(os.path.join(datadir, each.get(option, ""))) for each in (has, told))
        there = [any(os.path.exists(os.path.join(place, sign)) for sign in signs) for place in (was, then)]
        if there == [True, False]:
            yield option, Change(was, then)


def _unwritable(path: str, datadir: str) -> bool:
    # The unit makes /run/mysqld when it starts.
    if not os.path.isabs(path) or any(_same(os.path.dirname(path), made) for made in (datadir, "/run/mysqld")):
        return False
    command = ["runuser", "-u", "mysql", "--", "test", "-w", path if os.path.exists(path) else os.path.dirname(path)]
    return subprocess.run(command, cwd="/", capture_output=True, check=False, timeout=_WITHIN).returncode != 0


def _unknown(zone: str, datadir: str, unix_socket: str) -> bool:
    """A new server knows no zone by its name. Of one that does not answer it cannot be told."""
    if zone.upper() in ("", "SYSTEM") or zone[0] in "+-":
        return False
    if not _initialized(datadir):
        return True
    with contextlib.suppress(HaError):
        session = Session.connect("this server", "localhost", 0, Login("root", unix_socket=unix_socket), within=_WITHIN)
        with contextlib.closing(session):
            return session.one("SELECT CONVERT_TZ(NOW(), '+00:00', %s) AS at", [zone], within=_WITHIN)["at"] is None
    return False


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="What a new option file would do to the server on this host.")
    parser.add_argument("--config", required=True)
    parser.add_argument("--draft", required=True)
    parser.add_argument("--included", action="store_true", help="the file is going to be read in any case")
    given = parser.parse_args(arguments)
    found = look(given.config, given.draft, FIRST_FILES, included=given.included)
    sys.stdout.write(json.dumps(list(obstacles(found))) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
