# SPDX-License-Identifier: BSD-2-Clause
"""Holds and pending updates with apt and dnf. Only ``refresh`` contacts a repository."""

from __future__ import annotations

import contextlib
import fnmatch
import os
import re
from typing import NamedTuple, Sequence, Union

from ..errors import HaError
from . import files, programs

_MYSQLD = ("/usr/sbin/mysqld", "/usr/libexec/mysqld")
_VERSION_LOCKS = "/etc/dnf/plugins/versionlock.list"


class Update(NamedTuple):
    """A package for which the host's index has another version."""

    name: str
    installed: str
    available: str

    @property
    def changes_series(self) -> bool:
        old, new = (each.split(":")[-1].split(".")[:2] for each in (self.installed, self.available))
        return old != new


def read_lines(path: str) -> list[str]:
    """Return the lines of a file; none if it is missing."""
    with contextlib.suppress(FileNotFoundError), open(path, encoding="utf-8") as file:
        return file.read().splitlines()
    return []


def write_lines(path: str, lines: Sequence[str], *, dry: bool = False) -> bool:
    """Write a file that everyone may read, and return whether that is a change."""
    directory = files.Entry(os.path.dirname(path), "0755", files.ANY_DIRECTORY)
    file = files.Entry(path, "0644", content="".join(f"{line}\n" for line in lines))
    return bool(files.converge([directory, file], dry=dry))


def _run(*argv: str, check: bool = True) -> str:
    ended = programs.run(["env", "LC_ALL=C", *argv])
    if check and ended.rc:
        raise HaError(
            "package_manager_failed",
            f"{argv[0]} failed: {ended.cause}",
            next_step="Wait until no other package manager runs, or fix what it reports, and run again.",
        )
    return ended.stdout


def _of_same_source(owners: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the packages that are built together with ``owners``. A row begins with a name and its source."""
    sources = {row[1] for row in rows if row[0] in owners}
    return sorted({row[0] for row in rows if row[1] in sources})


class Apt:
    """Package holds and updates on Debian and Ubuntu."""

    release_command = "apt-mark unhold"

    def find_server_packages(self) -> list[str]:
        """Return the installed packages of the MySQL server, without clients and libraries.

        apt keeps those back by itself if the server needs their version.
        """
        owners = re.findall(r"(?m)^([^\s:]+)\S*: /", _run("dpkg-query", "--search", *_MYSQLD, check=False))
        return [name for name in _of_same_source(owners, self._list()) if name in owners or "-server" in name]

    def _list(self) -> list[list[str]]:
        fields = "${Package} ${source:Package} ${db:Status-Want} ${db:Status-Status}\n"
        rows = (line.split() for line in _run("dpkg-query", "--show", "--showformat", fields).splitlines())
        return [row for row in rows if row[-1] not in ("not-installed", "config-files")]

    def find_held(self, names: Sequence[str]) -> set[str]:
        return {row[0] for row in self._list() if row[0] in names and row[2] == "hold"}

    def hold(self, names: Sequence[str]) -> None:
        _run("apt-mark", "hold", *names)

    def release(self, names: Sequence[str]) -> None:
        _run("apt-mark", "unhold", *names)

    def refresh(self) -> None:
        _run("apt-get", "--quiet=2", "update", check=False)

    def find_updates(self, names: Sequence[str]) -> list[Update]:
        policy = _run("apt-cache", "policy", *names, check=False)
        found = re.findall(r"(?m)^(\S+):\n +Installed: (\d\S*)\n +Candidate: (\d\S*)", policy)
        return [Update(*each) for each in found if each[1] != each[2]]


class Dnf:
    """Package holds and updates on the RHEL family.

    It edits the list of the plugin versionlock directly, because the plugin's commands would load every repository.
    """

    release_command = "dnf versionlock delete"

    def find_server_packages(self) -> list[str]:
        """Return the installed packages of the MySQL server, including clients and libraries.

        ``dnf upgrade`` fails if their update conflicts with a locked server.
        """
        owners = _run("rpm", "--query", "--queryformat", "%{NAME}\n", "--file", *_MYSQLD, check=False).splitlines()
        rows = [line.split() for line in self._query("%{NAME} %{SOURCERPM}", ["--all"])]
        return [name for name in _of_same_source(owners, rows) if "router" not in name]

    def _query(self, fields: str, names: Sequence[str]) -> list[str]:
        return _run("rpm", "--query", "--queryformat", f"{fields}\n", *names).splitlines()

    def find_held(self, names: Sequence[str]) -> set[str]:
        return {name for line in read_lines(_VERSION_LOCKS) for name in fnmatch.filter(names, _locked_name(line))}

    def hold(self, names: Sequence[str]) -> None:
        locks = self._query("%{NAME}-%{EPOCHNUM}:%{VERSION}-%{RELEASE}.*", names)
        write_lines(_VERSION_LOCKS, [*read_lines(_VERSION_LOCKS), *locks])

    def release(self, names: Sequence[str]) -> None:
        write_lines(_VERSION_LOCKS, [line for line in read_lines(_VERSION_LOCKS) if _locked_name(line) not in names])

    def refresh(self) -> None:
        _run("dnf", "--quiet", "--assumeyes", "--refresh", "makecache", check=False)

    def find_updates(self, names: Sequence[str]) -> list[Update]:
        offered = _run(
            *("dnf", "--quiet", "--cacheonly", "--disableplugin=versionlock", "repoquery", "--upgrades"),
            *("--latest-limit=1", "--queryformat", "%{name} %{version}-%{release}\n", *names),
            check=False,
        )
        found = re.findall(r"(?m)^(\S+) (\d\S*)$", offered)
        return [Update(name, self._query("%{VERSION}-%{RELEASE}", [name])[0], version) for name, version in found]


def _locked_name(line: str) -> str:
    return re.sub(r"^\d+:|-\d+[:.].*", "", line.strip())


Manager = Union[Apt, Dnf]


def detect() -> Manager:
    return Apt() if os.path.exists("/etc/debian_version") else Dnf()
