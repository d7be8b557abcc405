# SPDX-License-Identifier: BSD-2-Clause
"""Reads what the roles need to know about a host. One module call costs more than all of these probes together."""

from __future__ import annotations

import contextlib
import dataclasses
import glob
import hashlib
import os
import stat
from typing import Any, Iterator, Mapping, Optional, Sequence

from ..errors import HaError
from . import files, library, packages, programs


@dataclasses.dataclass(frozen=True)
class Request:
    """The options of the module ``mysql_host_info``."""

    paths: Sequence[str] = ()
    contents: Sequence[str] = ()
    checksums: Sequence[str] = ()
    last_change: Sequence[str] = ()
    packages: Sequence[str] = ()
    units: Sequence[str] = ()
    library: Optional[str] = None
    commands: Mapping[str, Sequence[Any]] = dataclasses.field(default_factory=dict)
    drafts: Mapping[str, str] = dataclasses.field(default_factory=dict)


def gather(request: Request) -> dict[str, Any]:
    """Return the result of the module.

    :raises HaError: ``file_error``, ``invalid_command``.
    """
    for name, argv in request.commands.items():
        if not isinstance(argv, (list, tuple)) or not argv:
            raise HaError("invalid_command", f"the command {name} is not a list", next_step="Write [program, ...].")
    try:
        with _drafts(request.drafts):
            commands = {name: _command(argv) for name, argv in request.commands.items()}
        contents = {path: _read(path) for path in request.contents}
        summed = {path: _read(path) for path in request.checksums}
        return {
            "paths": {path: _describe(path) for path in request.paths},
            "contents": {path: (data or b"").decode(errors="replace") for path, data in contents.items()},
            "checksums": {path: hashlib.sha256(data).hexdigest() for path, data in summed.items() if data is not None},
            "last_change": _last_change(request.last_change),
            "missing_packages": packages.missing(request.packages),
            "units": {name: _unit(name) for name in request.units},
            "library": library.installed_digest(request.library) if request.library else "",
            "commands": commands,
        }
    except OSError as error:
        raise files.file_error(error) from None


@contextlib.contextmanager
def _drafts(drafts: Mapping[str, str]) -> Iterator[None]:
    try:
        for path, content in drafts.items():
            files.converge([files.Entry(path, "0644", content=content)], dry=False)
        yield
    finally:
        for path in drafts:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(path)


def _command(argv: Sequence[Any]) -> dict[str, Any]:
    ended = programs.run([str(word) for word in argv])
    return {"rc": ended.rc, "stdout": ended.stdout, "stderr": ended.stderr}


def _read(path: str) -> Optional[bytes]:
    try:
        with open(path, "rb") as file:
            return file.read()
    except FileNotFoundError:
        return None


def _describe(path: str) -> dict[str, bool]:
    try:
        regular = stat.S_ISREG(os.stat(os.path.expanduser(path)).st_mode)
    except (FileNotFoundError, NotADirectoryError):
        return {"exists": False, "executable": False}
    return {"exists": True, "executable": regular and os.access(path, os.X_OK)}


def _last_change(patterns: Sequence[str]) -> float:
    paths = (path for pattern in patterns for path in glob.iglob(pattern, recursive=True))
    return max((os.lstat(path).st_ctime for path in paths), default=0.0)


def _unit(name: str) -> dict[str, bool]:
    lines = programs.run(["systemctl", "show", "--property=ActiveState,UnitFileState", "--", name]).stdout.split()
    return {"active": "ActiveState=active" in lines, "enabled": "UnitFileState=enabled" in lines}
