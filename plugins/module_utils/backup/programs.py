# SPDX-License-Identifier: BSD-2-Clause
"""Find the local programs for backup, binlog archiving and restore, and pass them their login."""

from __future__ import annotations

import ctypes
import os
import re
import shutil
import signal
from typing import NamedTuple

from ..programs import commands
from ..server.session import Login

_PR_SET_PDEATHSIG = 1
_STANDARD_PATH = "/usr/local/bin:/usr/local/sbin:/usr/bin:/usr/sbin:/bin:/sbin"
_VERSION_WITHIN = 20.0


class Program(NamedTuple):
    """The result of looking for a program on this host.

    :param path: empty if the program is not installed.
    :param version: the version that it reports.
    :param error: why it cannot be run, or empty.
    """

    path: str = ""
    version: str = ""
    error: str = ""


def find(name: str) -> str:
    """Return the path of a program, or "". Standard directories outside a service's PATH are searched too."""
    path = shutil.which(name, path=f"{os.environ.get('PATH', '')}:{_STANDARD_PATH}") or ""
    # mysqld finds its plugins and messages relative to the path it was called by, and crashes on another build's.
    return os.path.realpath(path) if os.path.basename(path) == "mysqld" else path


def program_of(name: str, given: str) -> Program:
    path = find(given or name)
    if not path:
        return Program()
    # Without --no-defaults, mysqld would read the option files of a server on this host.
    command = [path, "--no-defaults", "--version"] if name.startswith("mysql") else [path, "--version"]
    done = commands.run(command, timeout=_VERSION_WITHIN)
    version = "" if done.error else version_in(done.stdout + done.stderr)
    if done.rc and not version:
        return Program(path, error=getattr(done.error, "strerror", "") or done.cause[-300:])
    return Program(path, version)


def version_in(output: str) -> str:
    """Extract the version from the output of ``--version``.

    Examples: ``mysqldump  Ver 8.4.2 for Linux``, ``mysqldump  Ver 10.19 Distrib 10.11.14-MariaDB``, ``mydumper 0.10.0,
    built against MySQL 10.11.14``, ``xtrabackup version 8.0.35-30 based on``.
    """
    found = re.search(r"(?:Distrib|Ver|version|mydumper)\s+v?(\d+\.\d+\.\d+[\w.-]*)", output)
    return found[1] if found else ""


def environment() -> dict[str, str]:
    """Return the environment for a child process, without an operator's own client settings.

    ``~/.mylogin.cnf`` overrides every option file and is read despite ``--no-defaults``. With ``AWS_CA_BUNDLE`` set,
    rclone cannot reach S3 at all.
    """
    ours = {name: value for name, value in os.environ.items() if not name.startswith("MYSQL_")}
    ours.pop("AWS_CA_BUNDLE", None)
    return {**ours, "MYSQL_TEST_LOGIN_FILE": os.devnull}


def die_with_parent() -> None:
    """Have the kernel kill this child when its parent dies. Call it before exec."""
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


def option_file(login: Login, host: str, port: int, groups: str = "") -> str:
    """Return an option file for the MySQL clients.

    :param groups: more groups, in which ``{login}`` stands for the user, password, host and port.
    """

    def value(text: str) -> str:
        for character, escaped in (("\\", "\\\\"), ('"', '\\"'), ("\n", "\\n"), ("\r", "\\r"), ("\t", "\\t")):
            text = text.replace(character, escaped)
        return f'"{text}"'

    lines = [f"user={value(login.user)}", f"password={value(login.password)}", f"host={value(host)}", f"port={port}"]
    tls = [f"ssl-ca={value(login.ca)}"] if login.ca else []
    tls += [f"ssl-cert={value(login.cert)}", f"ssl-key={value(login.key)}"] if login.cert else []
    ours = ["[mysqldump]", f"ssl-mode={'VERIFY_IDENTITY' if login.ca else 'REQUIRED'}"]
    return "\n".join(["[client]", *lines, *tls, *ours, groups.replace("{login}", "\n".join([*lines, ""]))])
