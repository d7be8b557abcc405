# SPDX-License-Identifier: BSD-2-Clause
"""Find the options with which mysqld would start: from option files, its command line, and ``SET PERSIST``.

mysqld itself says what it reads from option files, as its own user. They are parsed here to name an option's file.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import pwd
import re
from typing import Any, Optional, Sequence

from ..files import durable_file
from ..programs import commands
from ..server import option_files
from ..server.settings import normal
from . import persisted
from .plan import PERSISTED, Difference, Option, compare, last_values, parse_arguments, parse_option
from .unit import WITHIN, Unit

_PRINTED = "would have been started with the following arguments:"
_SELECTS_FILES = ("--no-defaults", "--defaults-file=", "--defaults-extra-file=", "--defaults-group-suffix=")
_OUR_SIGNATURE = ("create_admin_listener_thread", "rpl_semi_sync_source", "clone_ssl_key")
"""Only the collection's file has all of these options."""
_INCLUDED = re.compile(r"^\s*!\s*include(?:dir)?\s+(.*\S)", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Installation:
    """The systemd unit, the program and the option files of the local MySQL server.

    :param config: the collection's option file.
    :param first: the system's ``my.cnf``, which should include ``config``.
    """

    unit: str
    mysqld: str
    config: str
    first: str


@dataclasses.dataclass(frozen=True)
class NextStart:
    """How the options of mysqld's next start compare with the collection's option file.

    :param ours: the values in the collection's file.
    :param by_fallback: ``my.cnf`` does not lead to that file, so mysqld needs the fallback to find it.
    :param paths: the files and directories whose change may change the result.
    :param unasked: why mysqld did not list its options, or empty.
    """

    ours: dict[str, str]
    differences: Sequence[Difference]
    by_fallback: bool
    paths: Sequence[str]
    unasked: str


def prepare(installation: Installation, unit: Unit) -> NextStart:
    """Let mysqld find the collection's option file whatever ``my.cnf`` is, and compare the resulting options.

    :raises HaError: ``persisted_unreadable``.
    """
    ours = _parse_files([installation.config])
    alone = dataclasses.replace(unit, environment={k: v for k, v in unit.environment.items() if k != "MYSQL_HOME"})
    from_files, unasked = _read_files(installation, alone)
    by_fallback = not all(name in last_values(from_files) for name in _OUR_SIGNATURE)
    _set_fallback(installation, needed=by_fallback)
    if os.path.exists(os.path.join(unit.environment.get("MYSQL_HOME", os.devnull), "my.cnf")):
        from_files, unasked = _read_files(installation, unit)
    options = [*from_files, *parse_arguments(unit.arguments, f"the unit {unit.name}")]
    values = last_values(options)
    loads = normal(values.get("persisted_globals_load", "ON")) == "1" and "no_defaults" not in values
    if loads and "datadir" in values:
        options += (parse_option(f"{k}={v}", PERSISTED) for k, v in persisted.read(values["datadir"]).items())
    differences = compare(_resolve_datadir(ours), _resolve_datadir(options))
    paths = [*unit.paths, *_with_includes([*_first_files(installation, unit), installation.config])]
    return NextStart(last_values(ours), differences, by_fallback, paths, unasked)


def _set_fallback(installation: Installation, *, needed: bool) -> None:
    """Create or remove the fallback option file, which includes the directory of the collection's option file.

    The unit's MYSQL_HOME makes mysqld read the fallback. It must exist only while it is needed, or plugins would load
    twice.
    """
    path = option_files.fallback_path(installation.first)
    text = f"!includedir {os.path.dirname(installation.config)}/\n"
    # After a failure, the comparison shows what is missing.
    with contextlib.suppress(OSError):
        if not needed:
            os.unlink(path)
        elif not os.path.exists(path) or option_files.read(path) != text:
            os.makedirs(os.path.dirname(path), exist_ok=True)
            os.chmod(os.path.dirname(path), 0o755)
            durable_file.replace(path, text, mode=0o644).close()
            os.chmod(path, 0o644)


def _read_files(installation: Installation, unit: Unit) -> tuple[list[Option], str]:
    """Return the options in the option files, and mysqld's error if they had to be read without it."""
    selection = [each for each in unit.arguments if each.startswith(_SELECTS_FILES)]
    if "--no-defaults" in selection:
        return [], ""
    parsed, account = _parse_files(_first_files(installation, unit)), _account(unit)
    switch: dict[str, Any] = {}
    if account.pw_uid != os.geteuid():
        groups = os.getgrouplist(account.pw_name, account.pw_gid)
        switch = {"user": account.pw_uid, "group": account.pw_gid, "extra_groups": groups}
    environment = {"HOME": account.pw_dir, **{k: v for k, v in unit.environment.items() if k != "NOTIFY_SOCKET"}}
    command = [unit.program or installation.mysqld, *selection, "--print-defaults"]
    done = commands.run(command, timeout=WITHIN, env=environment, cwd="/", **switch)
    if _PRINTED not in done.stdout:
        return parsed, done.cause
    sources = {each[:2]: each.source for each in parsed}
    printed = [parse_option(each.strip(), "") for each in re.split(r"\s--", done.stdout.partition(_PRINTED)[2])[1:]]
    return [each._replace(source=sources.get(each[:2], "an option file")) for each in printed], ""


def _account(unit: Unit) -> pwd.struct_passwd:
    user = unit.user or "0"
    return pwd.getpwuid(int(user)) if user.isdigit() else pwd.getpwnam(user)


def _first_files(installation: Installation, unit: Unit) -> list[str]:
    named, home = last_values(parse_arguments(unit.arguments, "")), unit.environment.get("MYSQL_HOME")
    if "defaults_file" in named:
        return [named["defaults_file"]]
    own = os.path.join(_account(unit).pw_dir, ".my.cnf")
    later: Sequence[Optional[str]] = (home and os.path.join(home, "my.cnf"), named.get("defaults_extra_file"), own)
    return list(dict.fromkeys((*option_files.FIRST_FILES, installation.first, *filter(None, later))))


def _parse_files(paths: Sequence[str]) -> list[Option]:
    return [
        parse_option(name if value is None else f"{name}={value}", source)
        for path in paths
        for source, text in option_files.read_with_includes(path, {})
        for name, value in option_files.list_options(text, ("server", *option_files.SECTIONS))
    ]


def _with_includes(paths: Sequence[str]) -> list[str]:
    files = {source for path in paths for source, _text in option_files.read_with_includes(path, {})}
    return sorted({*paths, *files, *(each for file in files for each in _INCLUDED.findall(option_files.read(file)))})


def _resolve_datadir(options: Sequence[Option]) -> list[Option]:
    return [each._replace(value=os.path.realpath(each.value)) if each.name == "datadir" else each for each in options]
