# SPDX-License-Identifier: BSD-2-Clause
"""Read how systemd would start mysqld: its command, user and environment, with all overrides."""

from __future__ import annotations

import contextlib
import dataclasses
import glob
import os
import re
import shlex
from typing import Iterable, Mapping, Optional, Sequence

from ..errors import HaError
from ..programs import commands
from ..server.option_files import read

WITHIN = 30.0
_PROPERTIES = (
    "ExecStart,ExecStartPre,ExecStop,User,Environment,EnvironmentFiles,UnsetEnvironment,FragmentPath,DropInPaths,"
    "NeedDaemonReload"
)
_GUARDS = {"startup.check": "ExecStartPre", "rejoin.gate": "ExecStartPre", "server.stop_guard": "ExecStop"}
_RELOADED = "/run/systemd/generator"
"""systemd creates this directory anew at each reload."""
_DECIDES_START = re.compile(r"^\s*(Exec|(Unset)?Environment|User)", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Unit:
    """The effective definition of mysqld's systemd unit.

    :param program: the program that the unit starts; empty if it starts a script.
    :param paths: the files and directories that define the unit.
    :param missing_guards: the collection's commands that the unit no longer runs.
    :param stale: a reload of systemd may change how mysqld starts.
    """

    name: str
    program: str
    arguments: Sequence[str]
    user: str
    environment: Mapping[str, str]
    paths: Sequence[str] = ()
    missing_guards: Sequence[str] = ()
    stale: bool = False


def read_unit(name: str, environment: Optional[Mapping[str, str]] = None) -> Unit:
    """Read a unit's effective definition from systemd.

    :param environment: the unit's environment, if the caller runs in that unit.
    :raises HaError: ``unit_unreadable``.
    """
    shown: dict[str, str] = dict.fromkeys(_PROPERTIES.split(","), "")
    for line in _systemctl("show", f"--property={_PROPERTIES}", "--", name).splitlines():
        key, _equals, value = line.partition("=")
        shown[key] = f"{shown.get(key, '')}\n{value}".strip()
    patterns = re.findall(r"(.+) \(ignore_errors=", shown["EnvironmentFiles"])
    variables = dict(_read_environment(shown, patterns) if environment is None else environment)
    words = _expand("".join(re.findall(r"argv\[\]=(.*?) ; ignore_errors=", shown["ExecStart"])), variables)
    at = next((n for n, word in enumerate(words) if os.path.basename(word) in ("mysqld", "mysqld-debug")), None)
    directories = [f"/{root}/systemd/system/{name}.service.d" for root in ("etc", "run", "usr/lib")]
    files = {shown["FragmentPath"], f"/etc/systemd/system/{name}.service", *shown["DropInPaths"].split()}
    files.update(path for each in directories for path in glob.glob(f"{each}/*.conf"))
    return Unit(
        name,
        "" if at is None else words[at],
        words[(at or 0) + 1 :],
        shown["User"],
        {**variables, **_assignments(words[: at or 0])},
        (*sorted(files), *directories, *patterns, _RELOADED),
        [guard for guard, key in _GUARDS.items() if guard not in shown[key]],
        # Enabling any other unit can set this property too.
        shown["NeedDaemonReload"] == "yes" and any(_is_edited(each, shown["DropInPaths"].split()) for each in files),
    )


def _systemctl(*arguments: str) -> str:
    done = commands.run(["systemctl", *arguments], timeout=WITHIN)
    if done.rc:
        raise HaError(
            "unit_unreadable", f"cannot read mysqld's unit: {done.cause}", next_step="Check systemctl status."
        )
    return done.stdout


def _is_edited(path: str, loaded: Sequence[str]) -> bool:
    if not os.path.isfile(path):
        return path in loaded
    reloaded_at = os.stat(_RELOADED).st_ctime if os.path.exists(_RELOADED) else 0.0
    return os.stat(path).st_ctime > reloaded_at and bool(_DECIDES_START.search(read(path)))


def _read_environment(shown: Mapping[str, str], patterns: Sequence[str]) -> dict[str, str]:
    found = _assignments(_systemctl("show-environment").replace("=$'", "='").splitlines())
    found.update(_assignments(_split(shown["Environment"])))
    for path in (path for pattern in patterns for path in sorted(glob.glob(pattern))):
        with contextlib.suppress(OSError):
            found.update(_assignments(read(path).replace("\\\n", "").splitlines()))
    unset = _split(shown["UnsetEnvironment"])
    return {name: value for name, value in found.items() if name not in unset and f"{name}={value}" not in unset}


def _assignments(lines: Iterable[str]) -> dict[str, str]:
    matches = (re.fullmatch(r"""\s*(\w+)\s*=\s*(["']?)(.*?)\2\s*""", line) for line in lines)
    return {match[1]: match[3] for match in matches if match}


def _expand(command: str, variables: Mapping[str, str]) -> list[str]:
    return _split(re.sub(r"\$\{?(\w+)\}?", lambda match: variables.get(match[1], ""), command))


def _split(text: str) -> list[str]:
    try:
        return shlex.split(text)
    except ValueError:
        return text.split()
